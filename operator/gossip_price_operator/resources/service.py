"""The Services of the nodes' HTTP API, and the ServiceAccounts of a network's pods."""

from __future__ import annotations

from gossip_price_operator.model import names
from gossip_price_operator.model.values import HTTP_PORT, Inputs, Manifest
from gossip_price_operator.resources.metadata import make_metadata


def make_nodes_service(inputs: Inputs) -> Manifest:
    """Return the Service that routes API and dashboard requests to any ready node."""
    return make_http_service(inputs, names.nodes(inputs.name), names.NODE)


def make_replicas_service(inputs: Inputs) -> Manifest:
    """Return the Service that routes API and dashboard requests to any ready read replica."""
    service = make_http_service(inputs, names.replicas(inputs.name), names.REPLICA)
    selector = names.make_selector(inputs.name, names.REPLICA)
    return {**service, "spec": {**service["spec"], "selector": selector}}


def make_http_service(
    inputs: Inputs, name: str, component: str, number: int | None = None
) -> Manifest:
    """Return a Service of `component` for the HTTP port of all nodes, or of node `number`."""
    return {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": make_metadata(inputs, name, component),
        "spec": {
            "type": "ClusterIP",
            "selector": names.make_selector(inputs.name, names.NODE, number),
            "ports": [{"name": "http", "port": HTTP_PORT, "targetPort": "http", "protocol": "TCP"}],
        },
    }


def make_service_account(inputs: Inputs, name: str, component: str) -> Manifest:
    """Return a ServiceAccount that mounts no token, because network pods never call Kubernetes."""
    return {
        "apiVersion": "v1",
        "kind": "ServiceAccount",
        "metadata": make_metadata(inputs, name, component),
        "automountServiceAccountToken": False,
    }
