"""Services that expose each node and bootstrap to peers outside the cluster.

Each pod needs its own Service, because a libp2p connection is made to a specific peer ID. The
external address comes from the Service's status or from the pod's Kubernetes node. Nodes read their
address from the network file and announce it, so a new address causes no restart.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final

from gossip_price.network.multiaddrs import make_address, parse_multiaddr
from gossip_price.spec.parts import ExposePart, ExposeType
from gossip_price_operator.model import names
from gossip_price_operator.model.values import P2P_PORT, Identity, Inputs, Manifest
from gossip_price_operator.resources.metadata import make_metadata

#: Limit per load balancer. Peers keep four addresses per node, and one is the pod's own.
_ADDRESSES_MAX: Final = 3


def make_exposing_services(inputs: Inputs, numbers: Iterable[int]) -> Iterator[Manifest]:
    """Yield a Service per node in `numbers` and per bootstrap, if `nodes.expose` is set."""
    expose = inputs.spec.nodes.expose
    if expose is None:
        return
    for number in sorted(numbers):
        selector = names.make_selector(inputs.name, names.NODE, number)
        yield _make_service(inputs, expose, names.node(inputs.name, number), selector)
    for ordinal in range(inputs.spec.bootstrap.replicas):
        name = names.bootstrap_identity(inputs.name, ordinal)
        selector = names.make_selector(inputs.name, names.BOOTSTRAP)
        selector["statefulset.kubernetes.io/pod-name"] = name
        yield _make_service(inputs, expose, name, selector)


def _make_service(
    inputs: Inputs, expose: ExposePart, name: str, selector: dict[str, str]
) -> Manifest:
    number = selector.get(names.NODE_LABEL)
    annotations = dict(expose.annotations)
    if addresses := inputs.addresses.get(name):
        annotations[names.MULTIADDRESS] = ",".join(addresses)
    return {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": make_metadata(
            inputs,
            name,
            selector[names.COMPONENT],
            number=None if number is None else int(number),
            annotations=annotations,
        ),
        "spec": {
            "type": expose.type.value,
            # A node becomes ready only after peers connect, possibly through this Service.
            "publishNotReadyAddresses": True,
            "selector": selector,
            "ports": [{"name": "p2p", "port": P2P_PORT, "targetPort": "p2p", "protocol": "TCP"}],
        },
    }


def find_multiaddresses(
    inputs: Inputs, services: Iterable[Mapping[str, Any]], pods: Iterable[Mapping[str, Any]]
) -> dict[str, tuple[str, ...]]:
    """Compute `Inputs.addresses`, the external multiaddresses by Service name, from live
    objects.
    """
    expose = inputs.spec.nodes.expose
    if expose is None:
        return {}
    services_by_name = {live["metadata"]["name"]: live for live in services}
    # Ignore terminating pods. If a node still has two pods, the newer one sorts last and wins.
    active_pods = [pod for pod in pods if not pod["metadata"].get("deletionTimestamp")]
    active_pods.sort(key=lambda pod: str(pod["metadata"].get("creationTimestamp") or ""))
    host_ips = {
        _get_service_name(inputs, pod): pod.get("status", {}).get("hostIP") for pod in active_pods
    }
    return {
        name: tuple(
            f"{make_address(host, port)}/p2p/{identity.peer_id}"
            for host, port in _find_endpoints(
                expose, services_by_name.get(name, {}), host_ips.get(name)
            )
        )
        for name, identity in _list_exposed(inputs).items()
    }


def _list_exposed(inputs: Inputs) -> dict[str, Identity]:
    """Return the identities of the exposed nodes and bootstraps, by Service name."""
    nodes = range(inputs.spec.nodes.count)
    bootstraps = range(inputs.spec.bootstrap.replicas)
    return {
        **{names.node(inputs.name, n): one for n, one in inputs.nodes.items() if n in nodes},
        **{
            names.bootstrap_identity(inputs.name, n): one
            for n, one in inputs.bootstraps.items()
            if n in bootstraps
        },
    }


def _find_endpoints(
    expose: ExposePart, service: Mapping[str, Any], host_ip: str | None
) -> list[tuple[str, int]]:
    """Return a Service's external hosts and ports, or nothing until they are assigned."""
    if service.get("spec", {}).get("type") != expose.type.value:
        return []
    if expose.type is ExposeType.LOAD_BALANCER:
        ingress = service.get("status", {}).get("loadBalancer", {}).get("ingress") or ()
        hosts = [each.get("ip") or each.get("hostname") for each in ingress]
        return [(host, P2P_PORT) for host in hosts if host][:_ADDRESSES_MAX]
    port = service["spec"]["ports"][0].get("nodePort")
    host = expose.host or host_ip or _read_host(service)
    return [(host, port)] if host and port else []


def _read_host(service: Mapping[str, Any]) -> str | None:
    """Return the host in the Service's annotation, for use while its pod is being replaced.

    A node port on the previous host also routes to the replacement pod.
    """
    annotation = (service["metadata"].get("annotations") or {}).get(names.MULTIADDRESS, "")
    try:
        return parse_multiaddr(annotation).host
    except ValueError:
        return None  # the annotation is missing or was edited


def _get_service_name(inputs: Inputs, pod: Mapping[str, Any]) -> str:
    """Return the name of the Service that exposes a pod. For a bootstrap, this is the pod name."""
    number = (pod["metadata"].get("labels") or {}).get(names.NODE_LABEL)
    return str(pod["metadata"]["name"]) if number is None else names.node(inputs.name, int(number))
