"""Reconcile a network's Ingress and HTTPRoute, after its other objects and independently of them.

Routes are read by name and are not watched. An operator that lacks the Gateway API or the RBAC
permissions therefore reports a problem only for the networks that ask for a route.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.applying import Memory, Writer, get_key
from gossip_price_operator.cluster.drift import is_ours
from gossip_price_operator.cluster.gather import Gathered, gather_named
from gossip_price_operator.cluster.kube import Kind, Kube, KubeError
from gossip_price_operator.cluster.workloads import is_owned
from gossip_price_operator.model import names
from gossip_price_operator.model.values import Blocker, Inputs, Manifest
from gossip_price_operator.resources.ingress import make_http_route, make_ingress, read_backend
from gossip_price_operator.status.route import ObservedRoute, find_urls

_NO_GATEWAY_API: Final = Blocker(
    "GatewayApiMissing",
    f"the cluster does not serve HTTPRoutes of {k.HTTP_ROUTE.api_version}; remedy: install the"
    " Gateway API's CRDs and a controller for them, or use spec.ingress instead of spec.httpRoute",
)
_SUSPENDED: Final = Blocker(
    "Suspended", "the network is paused or stalled; remedy: see its Ready condition"
)


async def fetch_backends(kube: Kube, inputs: Inputs) -> dict[str, str]:
    """Return the component to which each route points, if there are or were read replicas.

    A route that cannot be read is omitted, and reported by `Routes`. Raises KubeError only for
    failures that affect all objects.
    """
    backends: dict[str, str] = {}
    for kind, part in ((k.INGRESS, inputs.spec.ingress), (k.HTTP_ROUTE, inputs.spec.http_route)):
        if part is None or not inputs.replicas.count:
            continue
        try:
            live = await kube.get(kind, inputs.namespace, names.nodes(inputs.name))
        except KubeError as error:
            if error.is_general:
                raise
            continue
        if live is not None and is_ours(live):
            backends[kind.kind] = read_backend(inputs.name, live)
    return backends


@dataclass(frozen=True)
class Routes:
    """One reconciliation of a network's routes. Without `may_write`, it only observes them."""

    kube: Kube
    inputs: Inputs
    gathered: Gathered
    writer: Writer
    memory: Memory
    may_write: bool

    async def reconcile(self) -> list[ObservedRoute]:
        """Write or delete the routes, and return the state of those in the spec.

        Raises KubeError only for failures that affect all objects.
        """
        inputs = self.inputs
        spec = self.inputs.spec
        wanted = {
            k.INGRESS: None if spec.ingress is None else make_ingress(inputs, spec.ingress),
            k.HTTP_ROUTE: (
                None if spec.http_route is None else make_http_route(inputs, spec.http_route)
            ),
        }
        observed = []
        for kind, manifest in wanted.items():
            if manifest is not None:
                self.memory.absent_routes.discard(kind)
                url = find_urls(spec)[kind.kind]
                found = await self._update(manifest)
                backend = "" if isinstance(found, Blocker) else read_backend(inputs.name, found)
                observed.append(ObservedRoute(url, found, backend))
            elif self.may_write and kind not in self.memory.absent_routes:
                await self._remove(kind)
        return observed

    async def _update(self, manifest: Manifest) -> Manifest | Blocker:
        kind, _ = key = get_key(manifest)
        try:
            # Discovery comes first, because RBAC permissions do not help without the CRD.
            if kind == k.HTTP_ROUTE and not await self.kube.serves(kind):
                return _NO_GATEWAY_API
            await gather_named(self.kube, self.gathered, [key])
        except KubeError as error:
            if error.is_general:
                raise
            return _explain(kind, error)
        writer = self.writer.fork()
        if self.may_write:
            await writer.apply(manifest)
        failures = (Blocker(wait.reason, wait.message, wait.cause) for wait in writer.waits)
        return next(failures, None) or self.gathered.get(*key) or _SUSPENDED

    async def _remove(self, kind: Kind) -> None:
        """Delete a route that has left the spec. A failed deletion is reported for the network."""
        key = (kind, names.nodes(self.inputs.name))
        try:
            await gather_named(self.kube, self.gathered, [key])
        except KubeError as error:
            if error.is_general:
                raise
            if error.status != 403:
                return  # try again in the next reconciliation
        live = self.gathered.get(*key)
        if live is not None and is_owned(live, self.inputs.uid):
            await self.writer.delete(live, "the spec no longer requires it")
        else:
            self.memory.absent_routes.add(kind)


def _explain(kind: Kind, error: KubeError) -> Blocker:
    detail = f"cannot read the {kind.kind}: {error.message}"
    if error.status != 403:
        return Blocker("Retrying", detail)
    remedy = (
        f"upgrade the operator's chart, or grant it get, create, patch and delete on {kind.plural}"
    )
    return Blocker("Refused", f"{detail}; remedy: {remedy}")
