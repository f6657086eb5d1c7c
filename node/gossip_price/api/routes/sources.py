"""`/api/v1/sources`: the latest results from this node's price sources."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from typing import Final

import msgspec
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import BaseRoute, Route

from gossip_price.adapters.sources import HttpPriceSource
from gossip_price.adapters.sources.source_json import describe_together
from gossip_price.api.http.parameters import Parameters
from gossip_price.formats.responses.sources import SourceAnswers

#: The response of a node without sources. It has every field that released clients require.
_NO_SOURCES: Final = msgspec.json.encode(
    SourceAnswers(asked_at=None, needed=1, answers=[], counted={}, warnings=[], available=False)
)


class SourcesPage:
    """Caches the `/api/v1/sources` response for each pair until the sources are queried again."""

    def __init__(self, get_sources: Callable[[], Sequence[HttpPriceSource]]) -> None:
        self._get_sources = get_sources
        self._queried_ms: list[int | None] = []
        self._bodies: dict[str | None, bytes] = {}

    def read(self, pair: str | None) -> bytes:
        """Return the JSON body for `pair`, or for all pairs if it is None."""
        sources = self._get_sources()
        queried_ms = [source.observed_ms for source in sources]
        if queried_ms != self._queried_ms:
            self._queried_ms = queried_ms
            self._bodies.clear()
        body = self._bodies.get(pair)
        if body is None:
            described = describe_together(sources, pair)
            described.available = True
            body = self._bodies[pair] = msgspec.json.encode(described)
        return body


def make_source_routes(
    get_sources: Callable[[], Sequence[HttpPriceSource]] | None,
    list_pairs: Callable[[], Collection[str]],
) -> list[BaseRoute]:
    """Return the `/api/v1/sources` route. `get_sources` is None without a signing key."""
    page = None if get_sources is None else SourcesPage(get_sources)

    async def sources(request: Request) -> Response:
        pair = Parameters(request, ("pair",)).get_pair(list_pairs())
        body = _NO_SOURCES if page is None else page.read(pair)
        return Response(body, media_type="application/json", headers={"cache-control": "no-store"})

    return [Route("/api/v1/sources", sources, methods=["GET"])]
