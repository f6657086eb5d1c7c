"""`/api/v1/pairs`: every pair's latest price and its price a day earlier, without proofs."""

from __future__ import annotations

import asyncio
from functools import lru_cache
from typing import Final

from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import BaseRoute, Route

from gossip_price.api.http.body_cache import BodyCache, Built
from gossip_price.api.http.cacheable import encode_body, respond
from gossip_price.api.http.parameters import Parameters
from gossip_price.formats.responses import history as responses
from gossip_price.formats.rfc3339 import format_s
from gossip_price.proofs.proof import format_price
from gossip_price.readmodel.candles import PairBoard, PairSummary

#: Memory for the encoded response, which is enough for the largest network.
_CACHE_BYTES: Final = 16 * 1024 * 1024
#: Most pairs share the same two rounds.
_format_round: Final = lru_cache(maxsize=16)(format_s)


def make_pair_routes(board: PairBoard) -> list[BaseRoute]:
    """Return the `/api/v1/pairs` route. Its body is encoded once for each change of `board`."""
    cache = BodyCache(_CACHE_BYTES)
    newest: tuple[PairSummary, ...] = ()
    changes = 0

    async def pairs(request: Request) -> Response:
        nonlocal newest, changes
        Parameters(request, ())
        summaries = await board.read()
        if summaries is not newest:
            newest = summaries
            changes += 1
        built = await cache.get(b"", changes, lambda: _build(summaries))
        return await respond(request, built.body)

    return [Route("/api/v1/pairs", pairs, methods=["GET"])]


async def _build(summaries: tuple[PairSummary, ...]) -> Built:
    described = []
    for summary in summaries:
        described.append(_describe(summary))
        await asyncio.sleep(0)
    return Built(await encode_body(responses.PairList(described)))


def _describe(summary: PairSummary) -> responses.PairSummary:
    latest = summary.latest
    previous = summary.previous
    return responses.PairSummary(
        pair=summary.pair,
        price=None if latest is None else format_price(latest.price),
        confidence=None if summary.confidence is None else format_price(summary.confidence),
        time=None if latest is None else _format_round(latest.round),
        previous=None if previous is None else format_price(previous.price),
        previous_time=None if previous is None else _format_round(previous.round),
        sources=summary.sources,
    )
