"""Compute the RouteReady condition and `status.url`. Neither affects readiness."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from gossip_price.spec.parts import NetworkSpec
from gossip_price_operator.model import names
from gossip_price_operator.model.conditions import (
    Condition,
    Truth,
    make_condition_factory,
    make_printable,
    shorten,
)
from gossip_price_operator.model.values import Blocker, Manifest

ROUTE_READY: Final = "RouteReady"
AWAITING_REPLICAS: Final = "AwaitingReplicas"
_condition: Final = make_condition_factory(ROUTE_READY)
#: The conditions that a Gateway's controller sets on each route that names the Gateway.
_REQUIRED: Final = ("Accepted", "ResolvedRefs")
_SEE_REPLICAS: Final = "; remedy: if this lasts, see the ReplicasReady condition"
_NO_REPLICA: Final = _condition(
    Truth.FALSE, AWAITING_REPLICAS, f"no read replica is ready, so requests fail{_SEE_REPLICAS}"
)


@dataclass(frozen=True)
class ObservedRoute:
    """A route of the spec: its URL, and either the current object or why there is none.

    `backend` is the component to which the current object points.
    """

    url: str
    found: Manifest | Blocker
    backend: str = ""


def find_urls(spec: NetworkSpec) -> dict[str, str]:
    """Return the URL of each route in the spec, by kind."""
    urls = {}
    if spec.ingress is not None:
        scheme = "https" if spec.ingress.tls_secret_name else "http"
        urls["Ingress"] = f"{scheme}://{spec.ingress.host}/"
    if spec.http_route is not None:
        urls["HTTPRoute"] = f"{spec.http_route.scheme.value}://{spec.http_route.host}/"
    return urls


def check_routes(
    spec: NetworkSpec, routes: Sequence[ObservedRoute], replicas_ready: int
) -> list[Condition]:
    """Return RouteReady, or nothing for a network without routes."""
    problems = [one for route in routes for one in _find_problems(route, replicas_ready)]
    backends = {route.backend for route in routes}
    if spec.read_replicas is not None and names.NODE in backends:
        message = f"the route points to the members until a read replica is ready{_SEE_REPLICAS}"
        problems.append(_condition(Truth.FALSE, AWAITING_REPLICAS, message))
    elif spec.read_replicas is not None and routes and not replicas_ready:
        problems.append(_NO_REPLICA)
    if problems:
        return [min(problems, key=lambda one: one.truth is not Truth.FALSE)]
    urls = " and ".join(dict.fromkeys(route.url for route in routes))
    message = f"the API and dashboard are published at {urls}"
    if spec.read_replicas is None and not spec.sets_trusted_proxies:
        message += (
            "; all clients of a proxy share one rate limit; to serve many clients, set"
            " spec.readReplicas, or set spec.api.trustedProxies to the proxies' addresses"
        )
    return [_condition(Truth.TRUE, "Published", message)] if routes else []


def describe_routes(routes: Sequence[ObservedRoute]) -> dict[str, str]:
    """Return the status field `url`, if a route exists."""
    return next(({"url": one.url} for one in routes if not isinstance(one.found, Blocker)), {})


def _find_problems(route: ObservedRoute, replicas_ready: int) -> Iterator[Condition]:
    found = route.found
    if isinstance(found, Blocker):
        yield _condition(Truth.FALSE, found.reason, found.message, cause=found.cause)
    elif found["kind"] == "HTTPRoute":
        for parent in found["spec"].get("parentRefs") or ():
            yield from _check_parent(found, parent, route.backend, replicas_ready)
    elif not ((found.get("status") or {}).get("loadBalancer") or {}).get("ingress"):
        yield _condition(
            Truth.UNKNOWN,
            "Pending",
            f"no controller has given Ingress {found['metadata']['name']} an address; remedy: if"
            " this lasts, compare spec.ingress.className with kubectl get ingressclass",
        )


def _read_reported(live: Manifest, parent: Manifest) -> dict[str, Manifest]:
    """Return the conditions that a Gateway has set on this generation of a route, by type."""
    namespace = live["metadata"]["namespace"]
    generation = live["metadata"].get("generation")

    def identify(reference: Manifest) -> list[object]:
        rest = (reference.get(key) for key in ("name", "sectionName", "port"))
        return [reference.get("namespace") or namespace, *rest]

    return {
        one.get("type"): one
        for entry in (live.get("status") or {}).get("parents") or ()
        if identify(entry.get("parentRef") or {}) == identify(parent)
        for one in entry.get("conditions") or ()
        if one.get("observedGeneration", generation) == generation
    }


def _check_parent(
    live: Manifest, parent: Manifest, backend: str, replicas_ready: int
) -> Iterator[Condition]:
    reported = _read_reported(live, parent)
    namespace = parent.get("namespace") or live["metadata"]["namespace"]
    gateway = f"Gateway {namespace}/{parent['name']}"
    route = f"HTTPRoute {live['metadata']['name']}"
    for name in _REQUIRED:
        entry = reported.get(name, {})
        if entry.get("status") != "False":
            continue
        cause = shorten(make_printable(f"{entry.get('reason')}: {entry.get('message')}"))
        detail = f"{gateway} does not serve {route} ({cause})"
        refusal = _condition(Truth.FALSE, "NotAccepted", detail)
        # The route's only reference is to its backend's Service.
        is_about_backend = name == "ResolvedRefs" or entry.get("reason") == "BackendNotFound"
        if not is_about_backend:
            yield refusal.with_remedy(
                "compare spec.httpRoute with the hostname and allowedRoutes of the Gateway's"
                " listeners"
            )
        elif backend == names.REPLICA and not replicas_ready:
            yield _NO_REPLICA
        else:
            related = "ReplicasReady" if backend == names.REPLICA else "Ready"
            yield refusal.with_remedy(
                "check that the route's Service exists and has ready pods, and see the"
                f" {related} condition"
            )
    if reported.get("Accepted", {}).get("status") != "True":
        yield _condition(
            Truth.UNKNOWN,
            "Pending",
            f"{gateway} has not accepted {route} yet; remedy: if this lasts, compare"
            " spec.httpRoute.parentRefs with kubectl get gateways --all-namespaces",
        )
