"""The network as this node sees it: `/api/v1/network`."""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from typing import Final

import msgspec
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import BaseRoute, Route

from gossip_price.api.http.parameters import Parameters
from gossip_price.core.sync.missed_rounds import COMPLETE, Completeness
from gossip_price.formats.responses.network import Network, Verdict
from gossip_price.network.status_response import StatusDegraded, StatusNetworkFile
from gossip_price.readmodel.network_view import (
    NetworkFacts,
    describe_completeness,
    describe_network,
    find_degraded,
)

#: A response is cached for this multiple of the time it took to build (0.2 s for 256 members).
#: Building therefore uses at most a twentieth of the event loop, regardless of the request rate.
CACHE_FACTOR: Final = 20


class NetworkPage:
    """A short-lived cache of the `/api/v1/network` response. `mono_s` is a monotonic clock."""

    def __init__(
        self, gather: Callable[[], NetworkFacts], mono_s: Callable[[], float] = time.monotonic
    ) -> None:
        self._gather = gather
        self._mono_s = mono_s
        self._described: Network
        self._body = b""
        self._degraded: Sequence[StatusDegraded] = ()
        self._completeness = COMPLETE
        self._fresh_until_s = 0.0

    def read(self) -> bytes:
        """Return the JSON body, rebuilding it if the cache has expired."""
        self._refresh()
        return self._body

    def read_with(self, verdict: Verdict) -> bytes:
        """Return the body with the verdict, which is computed from the rest of it."""
        self._refresh()
        described = self._described
        if verdict != (described.faults, described.idle, described.withheld):
            described.faults, described.idle, described.withheld = verdict
            self._body = msgspec.json.encode(self._described)
        return self._body

    def find_degraded(self) -> Sequence[StatusDegraded]:
        """Return the members' problems, from the same cached snapshot as the response."""
        self._refresh()
        return self._degraded

    def describe_file(self) -> StatusNetworkFile | None:
        """Return the state of the network file, from that snapshot too."""
        self._refresh()
        return self._described.network_file

    def describe_completeness(self) -> Completeness:
        """Return the rounds that this node's history may lack, from that snapshot."""
        self._refresh()
        return self._completeness

    def _refresh(self) -> None:
        began_s = self._mono_s()
        if self._body and began_s < self._fresh_until_s:
            return
        facts = self._gather()
        described = describe_network(facts)
        self._completeness = describe_completeness(facts)
        self._body = msgspec.json.encode(described)
        self._degraded = find_degraded(described)
        self._described = described
        ended_s = self._mono_s()
        self._fresh_until_s = ended_s + CACHE_FACTOR * (ended_s - began_s)


def make_network_routes(
    page: NetworkPage, find_verdict: Callable[[], Verdict] = lambda: Verdict([])
) -> list[BaseRoute]:
    """Return the `/api/v1/network` route, served from `page`."""

    async def network(request: Request) -> Response:
        Parameters(request, ())
        headers = {"cache-control": "no-store"}
        body = page.read_with(find_verdict())
        return Response(body, media_type="application/json", headers=headers)

    return [Route("/api/v1/network", network, methods=["GET"])]
