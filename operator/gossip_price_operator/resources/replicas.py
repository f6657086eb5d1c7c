"""Manifests for the read replicas: listeners that serve the API without any member's secrets.

They run as a StatefulSet, which never starts two pods with one name and thus one identity. The
journal is only a cache, so it needs no volume that would tie a pod to a Kubernetes node.
"""

from __future__ import annotations

import base64
from collections.abc import Iterator, Sequence
from typing import Final

from gossip_price.markets.presets import make_coinbase_like
from gossip_price.markets.source_mapping import format_sources
from gossip_price.network.transports import make_transport_variables
from gossip_price.spec.node_settings import SERVING, make_variables
from gossip_price.spec.serving import READ_REPLICAS_MAX, ReadReplicasPart
from gossip_price_operator.model import names
from gossip_price_operator.model.values import P2P_PORT, Database, Inputs, Manifest
from gossip_price_operator.resources.database_secret import DATABASE_PATH, make_database_volume
from gossip_price_operator.resources.disruption import make_single_budget
from gossip_price_operator.resources.journal import JOURNAL_PATH
from gossip_price_operator.resources.metadata import add_template_hash, compute_hash, make_metadata
from gossip_price_operator.resources.monitoring import make_own_monitor
from gossip_price_operator.resources.network_policy import make_replica_policy
from gossip_price_operator.resources.node import (
    KEYS_PATH,
    NETWORK_PATH,
    make_address_env,
    make_keys_volume,
    make_network_volume,
    make_tmp_volume,
)
from gossip_price_operator.resources.pods import (
    NODE_GRACE_S,
    make_container_security,
    make_drain,
    make_http_probes,
    make_override,
    make_pod_template,
    make_ports,
    merge,
)
from gossip_price_operator.resources.service import make_replicas_service, make_service_account

#: The limit is higher than a node's, to leave room for streams and cached responses.
DEFAULT_RESOURCES: Final = {
    "requests": {"cpu": "100m", "memory": "192Mi"},
    "limits": {"memory": "512Mi"},
}
#: RFC 1918, RFC 6598 and RFC 4193: the ranges from which clusters assign pod and host addresses.
PRIVATE_RANGES: Final = "10.0.0.0/8,172.16.0.0/12,192.168.0.0/16,100.64.0.0/10,fc00::/7"
#: The journal's limit is well below its volume's, at which the kubelet would evict the pod.
_JOURNAL_SIZE: Final = "256Mi"
_JOURNAL_VOLUME_SIZE: Final = "512Mi"
#: Makes a replica label its prices as simulated. It is never queried, and stands in for the real
#: sources, which may have credentials.
_SIMULATED: Final = make_coinbase_like("simulated", "http://unused.invalid", simulated=True)


def list_replica_pods(network: str) -> list[str]:
    """Return the names of all possible replica pods, which are also the keys of their Secret."""
    return [f"{names.replicas(network)}-{ordinal}" for ordinal in range(READ_REPLICAS_MAX)]


def make_replica_keys(inputs: Inputs, keys: Sequence[bytes]) -> Manifest:
    """Return the Secret with an identity key for every possible replica. It is never updated."""
    return {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": make_metadata(inputs, names.replicas(inputs.name), names.REPLICA),
        "type": "Opaque",
        "data": {
            pod: base64.b64encode(key.hex().encode() + b"\n").decode()
            for pod, key in zip(list_replica_pods(inputs.name), keys, strict=True)
        },
    }


def render_replicas(inputs: Inputs, part: ReadReplicasPart, reader: Database) -> Iterator[Manifest]:
    """Yield the replicas' objects in the order in which they must be applied."""
    name = names.replicas(inputs.name)
    if inputs.spec.access.has_policies:
        yield make_replica_policy(inputs, part, reader)
    yield make_service_account(inputs, name, names.REPLICA)
    yield make_replicas_service(inputs)
    yield _make_stateful_set(inputs, part, reader)
    yield make_single_budget(inputs, name, names.REPLICA)
    if inputs.spec.monitoring.pod_monitor and inputs.capabilities.pod_monitor:
        yield make_own_monitor(inputs, name, names.REPLICA)


def _make_stateful_set(inputs: Inputs, part: ReadReplicasPart, reader: Database) -> Manifest:
    name = names.replicas(inputs.name)
    # A pod reads its key at startup, so a regenerated Secret must replace it.
    keys = {names.SECRETS_HASH: compute_hash(inputs.replicas.peer_ids)}
    override = merge(make_override(part), {"metadata": {"annotations": keys}})
    template = make_pod_template(
        inputs,
        override,
        component=names.REPLICA,
        container={
            "name": "replica",
            "image": part.image or inputs.node_image,
            "imagePullPolicy": inputs.defaults.image_pull_policy,
            "args": ["node"],
            "env": _make_env(inputs),
            "ports": make_ports(p2p=P2P_PORT),
            "resources": part.resources or DEFAULT_RESOURCES,
            "securityContext": make_container_security(),
            # Lets the status quote the error of a replica that exits.
            "terminationMessagePolicy": "FallbackToLogsOnError",
            **make_drain(override, "replica"),
            "volumeMounts": [
                {"name": "keys", "mountPath": KEYS_PATH, "readOnly": True},
                {"name": "network", "mountPath": NETWORK_PATH, "readOnly": True},
                {"name": "database", "mountPath": DATABASE_PATH, "readOnly": True},
                {"name": "journal", "mountPath": JOURNAL_PATH},
                {"name": "tmp", "mountPath": "/tmp"},  # noqa: S108  # private to the pod
            ],
            **make_http_probes(),
        },
        volumes=[
            make_keys_volume(name),
            make_network_volume(inputs),
            make_database_volume(reader),
            {"name": "journal", "emptyDir": {"sizeLimit": _JOURNAL_VOLUME_SIZE}},
            make_tmp_volume(),
        ],
        spec={"serviceAccountName": name, "terminationGracePeriodSeconds": NODE_GRACE_S},
    )
    return add_template_hash(
        {
            "apiVersion": "apps/v1",
            "kind": "StatefulSet",
            "metadata": make_metadata(inputs, name, names.REPLICA),
            "spec": {
                "replicas": part.count,
                "revisionHistoryLimit": 2,
                "serviceName": name,
                # A pod that cannot start must not delay the creation of the others.
                "podManagementPolicy": "Parallel",
                "updateStrategy": {"type": "RollingUpdate"},
                "selector": {"matchLabels": names.make_selector(inputs.name, names.REPLICA)},
                "template": template,
            },
        }
    )


def _make_env(inputs: Inputs) -> list[Manifest]:
    spec = inputs.spec
    variables = {
        "GP_IDENTITYKEY_FILE": f"{KEYS_PATH}/$(POD_NAME)",
        "GP_JOURNAL_FILE": f"{JOURNAL_PATH}/journal.sqlite",
        "GP_JOURNAL_MAX_SIZE": _JOURNAL_SIZE,
        "GP_DATABASEURL_FILE": f"{DATABASE_PATH}/url",
        **make_transport_variables(spec.transport, None),
        **make_variables(spec, SERVING),
    }
    if spec.has_route and not spec.sets_trusted_proxies:
        variables["GP_TRUSTEDPROXIES"] = PRIVATE_RANGES
    if any(source.simulated for source in spec.price.sources):
        variables["GP_SOURCES"] = format_sources([_SIMULATED])
    given = ({"name": name, "value": value} for name, value in variables.items())
    return [*make_address_env(inputs), *given]
