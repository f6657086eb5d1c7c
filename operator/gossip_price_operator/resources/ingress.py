"""The Ingress and the HTTPRoute that publish a network's API and dashboard."""

from __future__ import annotations

from typing import Final

from gossip_price.spec.ingress import HttpRoutePart, IngressPart, RoutePart
from gossip_price_operator.model import names
from gossip_price_operator.model.values import HTTP_PORT, Inputs, Manifest
from gossip_price_operator.resources.metadata import make_metadata

#: The published paths. They leave out the metrics and probes, which have no rate limit.
PREFIXES: Final = ("/api", "/hermes", "/page", "/docs")
FILES: Final = ("/", "/openapi.json", "/docs.css", "/docs.svg")


def make_ingress(inputs: Inputs, part: IngressPart) -> Manifest:
    """Return the Ingress for the Service of the nodes or the read replicas."""
    backend = {"service": {"name": _get_service(inputs, "Ingress"), "port": {"number": HTTP_PORT}}}
    # ingress-nginx refuses a path with a dot unless its type is ImplementationSpecific.
    types = {path: "ImplementationSpecific" if "." in path else "Exact" for path in FILES}
    types |= dict.fromkeys(_list_prefixes(part), "Prefix")
    paths = [{"path": path, "pathType": kind, "backend": backend} for path, kind in types.items()]
    spec: Manifest = {"rules": [{"host": part.host, "http": {"paths": paths}}]}
    if part.class_name is not None:
        spec["ingressClassName"] = part.class_name
    if part.tls_secret_name is not None:
        spec["tls"] = [{"hosts": [part.host], "secretName": part.tls_secret_name}]
    return {
        "apiVersion": "networking.k8s.io/v1",
        "kind": "Ingress",
        "metadata": _make_metadata(inputs, part),
        "spec": spec,
    }


def make_http_route(inputs: Inputs, part: HttpRoutePart) -> Manifest:
    """Return the HTTPRoute for the Service of the nodes or the read replicas."""
    types = dict.fromkeys(FILES, "Exact") | dict.fromkeys(_list_prefixes(part), "PathPrefix")
    rule: Manifest = {
        "matches": [{"path": {"type": kind, "value": path}} for path, kind in types.items()],
        "backendRefs": [{"name": _get_service(inputs, "HTTPRoute"), "port": HTTP_PORT}],
    }
    if part.request_timeout is not None:
        rule["timeouts"] = {"request": part.request_timeout}
    parents = [one.model_dump(by_alias=True, exclude_none=True) for one in part.parent_refs]
    return {
        "apiVersion": "gateway.networking.k8s.io/v1",
        "kind": "HTTPRoute",
        "metadata": _make_metadata(inputs, part),
        "spec": {"parentRefs": parents, "hostnames": [part.host], "rules": [rule]},
    }


def read_backend(network: str, live: Manifest) -> str:
    """Return the component to which a route points: the nodes only if all its paths do."""
    services = set()
    for rule in live["spec"].get("rules") or ():
        paths = (rule.get("http") or {}).get("paths") or ()
        backends = [path["backend"].get("service") or {} for path in paths]
        services |= {one.get("name") for one in (*backends, *rule.get("backendRefs", ()))}
    return names.NODE if services == {names.nodes(network)} else names.REPLICA


def _list_prefixes(part: RoutePart) -> tuple[str, ...]:
    return (*PREFIXES, "/evidence") if part.publish_evidence else PREFIXES


def _get_service(inputs: Inputs, kind: str) -> str:
    is_replica = inputs.choose_backend(kind) == names.REPLICA
    return names.replicas(inputs.name) if is_replica else names.nodes(inputs.name)


def _make_metadata(inputs: Inputs, part: RoutePart) -> Manifest:
    return make_metadata(inputs, names.nodes(inputs.name), names.NODE, annotations=part.annotations)
