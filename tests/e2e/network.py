"""Drives a PriceNetwork through kubectl, the Kubernetes API, its database and its nodes' API.

Test networks are based on examples/network.yaml, with shorter rounds and the simulated price feed
that runs in the cluster.
"""

from __future__ import annotations

import base64
import json
import urllib.error
import urllib.request
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any, Final

import yaml
from prometheus_client.parser import text_string_to_metric_families

from e2e.api import Object, get_condition
from e2e.cluster import Cluster
from e2e.database import Database
from e2e.port_forward import PortForward
from e2e.price_feed import make_source
from e2e.programs import ROOT, run
from e2e.waiting import eventually
from support.kube.upgrade_wait import read_upgrade_wait

INTERVAL_S: Final = 15
SETTLE_S: Final = 5
#: Labels of every test network's namespace. The first selects it for artefact collection, and the
#: second enforces Pod Security.
NAMESPACE_LABELS: Final = {
    "gossip-price.test/e2e": "network",
    "pod-security.kubernetes.io/enforce": "restricted",
}
#: Readiness timeout. It allows for all of a network's pods starting together on two shared cores.
READY_S: Final = 300.0
_NODE_LABEL: Final = "gossip-price.io/node"


def make_network(name: str = "eth-usd", **spec: Any) -> Object:
    """Return examples/network.yaml with short rounds, and with `spec` merged into its spec."""
    resource: Object = yaml.safe_load((ROOT / "examples" / "network.yaml").read_text())
    resource["metadata"]["name"] = name
    resource["spec"]["price"] |= {"interval": f"{INTERVAL_S}s", "sources": [make_source("feed")]}
    resource["spec"]["consensus"] |= {"settle": f"{SETTLE_S}s"}
    for part, override in spec.items():
        default = resource["spec"].get(part)
        is_merged = isinstance(default, dict) and isinstance(override, dict)
        resource["spec"][part] = {**default, **override} if is_merged else override
    return resource


class Network:
    """A handle to a PriceNetwork by namespace and name. The resource need not exist yet."""

    def __init__(self, cluster: Cluster, namespace: str, name: str = "eth-usd") -> None:
        self.cluster = cluster
        self.namespace = namespace
        self.name = name
        #: The managed database. Tests that use an external database replace this attribute.
        self.database = Database(
            cluster, namespace, f"{name}-postgres", f"{name}-postgres", "reader-url"
        )

    # --- PriceNetwork resource ---

    def make_namespace(self) -> None:
        """Create the namespace, with Pod Security `restricted` enforced."""
        metadata = {"name": self.namespace, "labels": NAMESPACE_LABELS}
        self.cluster.apply({"apiVersion": "v1", "kind": "Namespace", "metadata": metadata})

    def apply(self, resource: Object) -> None:
        self.kubectl("apply", "-f", "-", stdin=json.dumps(resource))

    def kubectl(self, *arguments: str, stdin: str | None = None, deadline_s: float = 300) -> str:
        """Run kubectl in the network's namespace."""
        return self.cluster.kubectl(
            "-n", self.namespace, *arguments, stdin=stdin, deadline_s=deadline_s
        )

    def get(self) -> Object:
        return self.cluster.api.get("pricenetworks", self.name, self.namespace)

    def patch_spec(self, **spec: Any) -> None:
        """Update the spec with a JSON merge patch."""
        self.cluster.api.patch("pricenetworks", self.name, self.namespace, {"spec": spec})

    def wait(self, wanted: str = "condition=Ready", deadline_s: float = READY_S) -> None:
        """Run `kubectl wait` on the resource. On failure, include its status in the error."""
        try:
            self.kubectl(
                *("wait", f"pn/{self.name}", f"--for={wanted}", f"--timeout={deadline_s:.0f}s"),
                deadline_s=deadline_s + 30,
            )
        except AssertionError as error:
            raise AssertionError(f"{error}; {json.dumps(self.get().get('status'))}") from None

    def wait_for_upgrade(self) -> None:
        """Run the documented commands that wait for a new operator and its default images."""
        commands = read_upgrade_wait(self.namespace, self.name)
        run("sh", "-c", commands, environ={"KUBECONFIG": str(self.cluster.kubeconfig)})

    def wait_for_stop(self) -> tuple[int, str]:
        """Wait until a rollout stops, and return the number of the broken node and the message.

        That can be any node, because one whose source has just timed out is updated first.
        """
        message = self.wait_condition("Stalled", "True", "RolloutStopped")["message"]
        assert message.startswith("node "), message
        return int(message.split()[1]), message

    def wait_condition(
        self, name: str, status: str, reason: str | None = None, deadline_s: float = READY_S
    ) -> Object:
        """Wait until a condition has the given status and reason for the current generation."""

        def poll() -> Object | None:
            resource = self.get()
            found = get_condition(resource, name)
            is_current = found.get("observedGeneration") == resource["metadata"]["generation"]
            matches = found.get("status") == status and reason in (None, found.get("reason"))
            return found if is_current and matches else None

        try:
            return eventually(f"{name} is {status} ({reason})", poll, deadline_s)
        except AssertionError as error:
            raise AssertionError(f"{error}; {json.dumps(self.get().get('status'))}") from None

    @property
    def is_ready(self) -> bool:
        """Whether the Ready condition is True for the current generation."""
        resource = self.get()
        ready = get_condition(resource, "Ready")
        is_current = ready.get("observedGeneration") == resource["metadata"]["generation"]
        return is_current and ready.get("status") == "True"

    # --- Owned objects ---

    def list_pods(self, component: str | None = None) -> list[Object]:
        """Return the network's pods, except those that are terminating."""
        labels = {"app.kubernetes.io/instance": self.name}
        labels |= {"app.kubernetes.io/component": component} if component else {}
        pods = self.cluster.api.list("pods", self.namespace, labels)
        return [pod for pod in pods if not pod["metadata"].get("deletionTimestamp")]

    def find_node_pods(self) -> dict[int, Object]:
        """Return the node pods by node number."""
        labelled = ((pod["metadata"]["labels"], pod) for pod in self.list_pods("node"))
        return {int(labels[_NODE_LABEL]): pod for labels, pod in labelled if _NODE_LABEL in labels}

    def count_ready_nodes(self) -> int:
        return sum(is_pod_ready(pod) for pod in self.find_node_pods().values())

    def get_document(self) -> str:
        """Return the network file that the operator publishes, as JSON text."""
        name = f"{self.name}-epochs"
        found = self.cluster.api.get("configmaps", name, self.namespace)
        document: str = found["data"]["network.json"]
        return document

    def read_identities(self) -> dict[str, str]:
        """Return the peer ID in each identity Secret's annotations, by Secret name."""
        labels = {"app.kubernetes.io/instance": self.name}
        secrets = self.cluster.api.list("secrets", self.namespace, labels)
        key = "gossip-price.io/peer-id"
        annotated = ((secret["metadata"]["name"], secret) for secret in secrets)
        return {
            name: secret["metadata"]["annotations"][key]
            for name, secret in annotated
            if key in (secret["metadata"].get("annotations") or {})
        }

    def read_secret(self, name: str) -> dict[str, str]:
        """Return a Secret's decoded data."""
        data: Mapping[str, str] = self.cluster.api.get("secrets", name, self.namespace)["data"]
        return {key: base64.b64decode(text).decode() for key, text in data.items()}

    def fetch(self, pod: str, path: str = "/api/v1/status", deadline_s: float = 60) -> str:
        """Send a GET request to a pod and return the response body, retrying on errors."""
        forward = PortForward(self.cluster, self.namespace, f"pod/{pod}", 8080)

        def poll() -> str | None:
            try:
                url = f"http://127.0.0.1:{forward.open()}{path}"
                with urllib.request.urlopen(url, timeout=10) as response:
                    text: str = response.read().decode()
                    return text
            except OSError as error:
                if isinstance(error, urllib.error.HTTPError):
                    error.close()
                forward.close()
                return None

        try:
            return eventually(f"{pod} responds to {path}", poll, deadline_s)
        finally:
            forward.close()

    def read_metric(self, pod: str, name: str) -> list[tuple[Mapping[str, str], float]]:
        """Return the labels and value of each series of a node's metric."""
        families = text_string_to_metric_families(self.fetch(pod, "/metrics"))
        samples = (sample for family in families for sample in family.samples)
        return [(sample.labels, sample.value) for sample in samples if sample.name == name]

    def fetch_status(self, pod: str) -> Object:
        """Return the node's response to GET /api/v1/status."""
        status: Object = json.loads(self.fetch(pod))
        return status

    def read_transports(self) -> list[str]:
        """Return the transport that each node reports, in the order of their numbers."""
        pods = sorted(self.find_node_pods().items())
        return [self.fetch_status(pod["metadata"]["name"])["transport"] for _, pod in pods]


@contextmanager
def open_network(cluster: Cluster, namespace: str, name: str = "eth-usd") -> Iterator[Network]:
    """Yield a handle in a new namespace. Afterwards, start deleting the namespace."""
    network = Network(cluster, namespace, name)
    network.make_namespace()
    try:
        yield network
    finally:
        cluster.kubectl("delete", "namespace", namespace, "--wait=false", "--ignore-not-found")


def is_pod_ready(pod: Object) -> bool:
    conditions = (pod.get("status") or {}).get("conditions") or ()
    return any(item["type"] == "Ready" and item["status"] == "True" for item in conditions)
