"""Pod template parts shared by all workloads: security, probes, spreading and user overrides.

`merge` applies the spec's pod fields and `podTemplate` to a generated template. It is a subset of
Kubernetes' strategic merge patch, without directives:

- Mappings are merged recursively.
- Lists are merged by `name` if every element has one, or else by `mountPath`. Mounts of a volume
  that one list mounts several times are distinguished by `mountPath`.
- Other lists, such as tolerations, are appended to the generated list.
- Any other value replaces the generated one. `make_pod_template` then removes null fields.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Any, Final

from gossip_price.parsing.signer_uri import SignerUri
from gossip_price.spec.pods import PodPart, SpreadPart
from gossip_price_operator.model import names
from gossip_price_operator.model.values import HTTP_PORT, Inputs, Manifest
from gossip_price_operator.resources.metadata import inherit

#: An arbitrary non-root UID that does not need to exist on the host or in the image.
USER: Final = 65532
#: A deleted pod keeps serving for this long, until proxies have stopped sending it requests.
_DRAIN_S: Final = 5
#: A node then shuts down within this time.
_SHUTDOWN_S: Final = 3
#: Covers both, and allows for a slow disk.
NODE_GRACE_S: Final = 30
#: Decrypting a keystore with geth's standard scrypt parameters briefly takes 256 MiB.
_KEYSTORE_MEMORY: Final = "512Mi"
#: Keys that identify list elements in a merge. The first key that every element has is used.
_MERGE_KEYS: Final = ("name", "mountPath")
#: Anti-affinity weights by topology key. Hosts fail more often than zones.
_SPREAD_WEIGHTS: Final = {"kubernetes.io/hostname": 100, "topology.kubernetes.io/zone": 50}
#: Fields that another pod must copy from the node pods to run wherever they can run.
_PLACEMENT_FIELDS: Final = (
    "nodeSelector", "tolerations", "priorityClassName", "runtimeClassName", "schedulerName",
    "securityContext", "imagePullSecrets", "dnsPolicy", "dnsConfig", "hostAliases",
)  # fmt: skip


def make_container_security() -> Manifest:
    """Return a container security context that meets the `restricted` Pod Security Standard."""
    return {
        "allowPrivilegeEscalation": False,
        "capabilities": {"drop": ["ALL"]},
        "readOnlyRootFilesystem": True,
    }


def make_pod_security(inputs: Inputs, user: int = USER) -> Manifest:
    """Return a pod security context that uses `user` as the UID, GID and volume group."""
    ids = {"runAsUser": user, "runAsGroup": user, "fsGroup": user}
    return {
        "runAsNonRoot": True,
        # OpenShift assigns a UID range per namespace and rejects pods that request another UID.
        **({} if inputs.capabilities.chooses_users else ids),
        "fsGroupChangePolicy": "OnRootMismatch",
        "seccompProfile": {"type": "RuntimeDefault"},
    }


def fit_resources(defaults: Manifest, signer: SignerUri | None) -> Manifest:
    """Return a container's default resources, with enough memory to open its signer."""
    if signer is None or signer.scheme != "keystore":
        return defaults
    return {**defaults, "limits": {**defaults["limits"], "memory": _KEYSTORE_MEMORY}}


def make_http_probes() -> Manifest:
    """Return the startup, liveness and readiness probes of a node, bootstrap or pusher.

    Startup may take two minutes, to import libp2p on a busy host and read a long journal. After
    that, the container is restarted if its liveness probe fails for a minute.
    """

    def probe(path: str, period_s: int, failures: int) -> Manifest:
        return {
            "httpGet": {"path": path, "port": "http"},
            "periodSeconds": period_s,
            "timeoutSeconds": 5,
            "failureThreshold": failures,
        }

    return {
        "startupProbe": probe("/livez", 2, 60),
        "livenessProbe": probe("/livez", 20, 3),
        "readinessProbe": probe("/readyz", 5, 2),
    }


def make_drain(override: Manifest, container: str) -> Manifest:
    """Return the container fields that delay SIGTERM until the pod receives no more requests.

    There are none if the user's `override` has its own hook, which cannot be merged with another,
    or a grace period that would leave no time to shut down.
    """
    pod = override["spec"]
    for given in pod.get("containers") or ():
        match given:
            case {"name": name, "lifecycle": {"preStop": _}} if name == container:
                return {}
    if pod.get("terminationGracePeriodSeconds") in range(_DRAIN_S + _SHUTDOWN_S):
        return {}
    # The `sleep` action is disabled by default in Kubernetes 1.29.
    return {"lifecycle": {"preStop": {"exec": {"command": ["sleep", str(_DRAIN_S)]}}}}


def make_ports(*, p2p: int) -> list[Manifest]:
    """Return the HTTP and peer-to-peer container ports of a node or bootstrap."""
    return [
        {"name": "http", "containerPort": HTTP_PORT, "protocol": "TCP"},
        {"name": "p2p", "containerPort": p2p, "protocol": "TCP"},
    ]


def _make_anti_affinity(selector: Mapping[str, str]) -> Manifest:
    """Return a preferred anti-affinity that spreads the selected pods across hosts and zones.

    Anti-affinity terms are scored independently. With two topologySpreadConstraints, the scheduler
    would skip every host that lacks either label, so a cluster without zones would get no
    spreading.
    """
    return {
        "preferredDuringSchedulingIgnoredDuringExecution": [
            {
                "weight": weight,
                "podAffinityTerm": {
                    "topologyKey": key,
                    "labelSelector": {"matchLabels": dict(selector)},
                },
            }
            for key, weight in _SPREAD_WEIGHTS.items()
        ]
    }


def make_override(part: PodPart) -> Manifest:
    """Combine a spec section's scheduling fields and `podTemplate` into one template override."""
    fields: Manifest = {
        "affinity": part.affinity,
        "tolerations": list(part.tolerations),
        "priorityClassName": part.priority_class_name,
    }
    if isinstance(part, SpreadPart):
        fields["topologySpreadConstraints"] = list(part.topology_spread_constraints)
    given = {name: value for name, value in fields.items() if value}
    override: Manifest = merge({"spec": given}, part.pod_template)
    return override


def make_placement(nodes: PodPart) -> Manifest:
    """Return the nodes' override, reduced to its metadata and placement fields, for another pod.

    Pod anti-affinity and spread constraints are left out, because they could make the other pod
    unschedulable when every host already runs a node.
    """
    override = make_override(nodes)
    given = override["spec"]
    spec = {name: given[name] for name in _PLACEMENT_FIELDS if name in given}
    if node_affinity := given.get("affinity", {}).get("nodeAffinity"):
        spec["affinity"] = {"nodeAffinity": node_affinity}
    return {**override, "spec": spec}


def make_pod_template(
    inputs: Inputs,
    override: Manifest,
    *,
    component: str,
    number: int | None = None,
    container: Manifest,
    volumes: Sequence[Manifest],
    spec: Mapping[str, Any],
) -> Manifest:
    """Return a single-container pod template with the user's `override` merged into it."""
    labels = names.make_selector(inputs.name, component, number)
    # Omit the node number so that anti-affinity applies between all of the network's nodes.
    kind = names.make_selector(inputs.name, component)
    pod: Manifest = {
        "automountServiceAccountToken": False,
        "enableServiceLinks": False,
        "securityContext": make_pod_security(inputs),
        "containers": [container],
        "volumes": list(volumes),
        "affinity": {"podAntiAffinity": _make_anti_affinity(kind)},
        **spec,
    }
    if inputs.defaults.image_pull_secrets:
        pod["imagePullSecrets"] = [{"name": name} for name in inputs.defaults.image_pull_secrets]
    template = merge({"metadata": inherit(inputs.spec, {}), "spec": pod}, override)
    # Selector labels are merged last, because overriding them would break the workload.
    template = merge(template, {"metadata": {"labels": labels}})
    if spreads := template["spec"].get("topologySpreadConstraints"):
        # A constraint without a selector would match no pods.
        template["spec"]["topologySpreadConstraints"] = [
            {"labelSelector": {"matchLabels": kind}, **spread} for spread in spreads
        ]
    cleaned: Manifest = _drop_nulls(template)
    return cleaned


def escape(text: str) -> str:
    """Escape `$` in a variable or argument, because Kubernetes expands `$(NAME)` and `$$`."""
    return text.replace("$", "$$")


def merge(ours: Any, theirs: Any) -> Any:
    """Merge `theirs` into `ours` by the rules in the module docstring, modifying neither."""
    if isinstance(ours, Mapping) and isinstance(theirs, Mapping):
        merged = {key: merge(ours[key], theirs[key]) for key in ours if key in theirs}
        return {**ours, **theirs, **merged}
    if isinstance(ours, Sequence) and isinstance(theirs, Sequence) and not _is_text(ours, theirs):
        return _merge_lists(ours, theirs)
    return theirs


def _drop_nulls(value: Any) -> Any:
    if isinstance(value, Mapping):
        return {key: _drop_nulls(item) for key, item in value.items() if item is not None}
    return [_drop_nulls(item) for item in value] if isinstance(value, list) else value


def _merge_lists(ours: Sequence[Any], theirs: Sequence[Any]) -> list[Any]:
    both = [*ours, *theirs]
    key = next(
        (
            key
            for key in _MERGE_KEYS
            if all(isinstance(element, Mapping) and _is_text(element.get(key)) for element in both)
        ),
        None,
    )
    if key is None:
        return [*ours, *(element for element in theirs if element not in ours)]
    counts = Counter(element[key] for element in ours) | Counter(one[key] for one in theirs)

    def identify(element: Mapping[str, Any]) -> tuple[str, str]:
        return element[key], str(element.get("mountPath")) if counts[element[key]] > 1 else ""

    merged = {identify(element): element for element in ours}
    for element in theirs:
        name = identify(element)
        merged[name] = merge(merged[name], element) if name in merged else element
    return list(merged.values())


def _is_text(*values: object) -> bool:
    return any(isinstance(value, str | bytes) for value in values)
