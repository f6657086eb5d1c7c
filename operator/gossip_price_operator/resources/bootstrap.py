"""Manifests for the bootstraps, which run as a StatefulSet to get stable DNS names.

A bootstrap has only a peer identity key, with no journal, database or signing key. Every pod mounts
the keys of all bootstraps and selects its own by pod name, so adding a replica does not change the
pod template or restart a pod.
"""

from __future__ import annotations

from typing import Final

from gossip_price.network.transports import make_transport_variables
from gossip_price_operator.model import names
from gossip_price_operator.model.values import P2P_PORT, Inputs, Manifest
from gossip_price_operator.resources.keys import IDENTITY_KEY
from gossip_price_operator.resources.metadata import add_template_hash, make_metadata
from gossip_price_operator.resources.node import (
    KEYS_PATH,
    NETWORK_PATH,
    make_address_env,
    make_network_volume,
    make_tmp_volume,
)
from gossip_price_operator.resources.pods import (
    NODE_GRACE_S,
    make_container_security,
    make_http_probes,
    make_override,
    make_pod_template,
    make_ports,
)

DEFAULT_RESOURCES: Final = {
    "requests": {"cpu": "50m", "memory": "128Mi"},
    "limits": {"memory": "256Mi"},
}
#: The upper bound of `bootstrap.replicas`.
REPLICAS_MAX: Final = 9


def make_bootstrap(inputs: Inputs) -> Manifest:
    """Return the bootstraps' StatefulSet."""
    part = inputs.spec.bootstrap
    name = names.bootstrap(inputs.name)
    selector = names.make_selector(inputs.name, names.BOOTSTRAP)
    variables = make_transport_variables(inputs.spec.transport, None)
    template = make_pod_template(
        inputs,
        make_override(part),
        component=names.BOOTSTRAP,
        container={
            "name": "bootstrap",
            "image": part.image or inputs.defaults.node_image,
            "imagePullPolicy": inputs.defaults.image_pull_policy,
            "args": ["node"],
            "env": [
                *make_address_env(inputs),
                {"name": "GP_BOOTSTRAP", "value": "true"},
                {"name": "GP_IDENTITYKEY_FILE", "value": f"{KEYS_PATH}/$(POD_NAME)/{IDENTITY_KEY}"},
                *({"name": key, "value": value} for key, value in variables.items()),
            ],
            "ports": make_ports(p2p=P2P_PORT),
            "resources": part.resources or DEFAULT_RESOURCES,
            "securityContext": make_container_security(),
            "volumeMounts": [
                {"name": "keys", "mountPath": KEYS_PATH, "readOnly": True},
                {"name": "network", "mountPath": NETWORK_PATH, "readOnly": True},
                {"name": "tmp", "mountPath": "/tmp"},  # noqa: S108  # private to the pod
            ],
            **make_http_probes(),
            # Lets the status say why the transport does not start.
            **({"terminationMessagePolicy": "FallbackToLogsOnError"} if variables else {}),
        },
        volumes=[_make_keys_volume(inputs), make_network_volume(inputs), make_tmp_volume()],
        spec={"serviceAccountName": name, "terminationGracePeriodSeconds": NODE_GRACE_S},
    )
    return add_template_hash(
        {
            "apiVersion": "apps/v1",
            "kind": "StatefulSet",
            "metadata": make_metadata(inputs, name, names.BOOTSTRAP),
            "spec": {
                "replicas": part.replicas,
                "revisionHistoryLimit": 2,
                "serviceName": name,
                # Bootstraps are independent, so all can restart together after an outage.
                "podManagementPolicy": "Parallel",
                "updateStrategy": {"type": "RollingUpdate"},
                "selector": {"matchLabels": selector},
                "template": template,
            },
        }
    )


def _make_keys_volume(inputs: Inputs) -> Manifest:
    """Return a volume with each bootstrap's key in a directory named after its pod.

    The Secrets are optional because they exist only for replicas that have been created.
    """
    sources = []
    for ordinal in range(REPLICAS_MAX):
        name = names.bootstrap_identity(inputs.name, ordinal)
        items = [{"key": IDENTITY_KEY, "path": f"{name}/{IDENTITY_KEY}"}]
        sources.append({"secret": {"name": name, "items": items, "optional": True}})
    return {"name": "keys", "projected": {"sources": sources, "defaultMode": 0o440}}


def make_bootstrap_addresses(inputs: Inputs) -> tuple[str, ...]:
    """Return the multiaddresses of this network's bootstraps, ordered by ordinal.

    In-cluster names end in `svc` and rely on the pod's DNS search list, so they work with any
    cluster domain. External addresses, if any, follow the in-cluster ones.
    """
    service = names.bootstrap(inputs.name)
    ours = {
        names.bootstrap_identity(inputs.name, ordinal): identity.peer_id
        for ordinal, identity in sorted(inputs.bootstraps.items())
        if ordinal < inputs.spec.bootstrap.replicas
    }
    within = (
        f"/dns/{name}.{service}.{inputs.namespace}.svc/tcp/{P2P_PORT}/p2p/{peer_id}"
        for name, peer_id in ours.items()
    )
    return (*within, *(address for name in ours for address in inputs.addresses.get(name, ())))


def make_bootstrap_service(inputs: Inputs) -> Manifest:
    """Return the headless Service that gives each bootstrap a DNS name, even while unready."""
    name = names.bootstrap(inputs.name)
    return {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": make_metadata(inputs, name, names.BOOTSTRAP),
        "spec": {
            "clusterIP": "None",
            "publishNotReadyAddresses": True,
            "selector": names.make_selector(inputs.name, names.BOOTSTRAP),
            "ports": [
                {"name": "p2p", "port": P2P_PORT, "targetPort": "p2p", "protocol": "TCP"},
            ],
        },
    }
