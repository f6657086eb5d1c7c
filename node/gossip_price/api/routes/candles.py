"""`/api/v1/candles`: unsigned open, high, low and close prices of one pair."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection
from typing import Final

from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import BaseRoute, Route

from gossip_price.api.http.cacheable import encode_body, respond
from gossip_price.api.http.parameters import Parameters
from gossip_price.api.http.problems import ProblemError
from gossip_price.api.routes.prices import RETRY_S
from gossip_price.formats.responses import history as responses
from gossip_price.formats.rfc3339 import format_s, format_valid_s
from gossip_price.proofs.proof import format_price
from gossip_price.readmodel.candles import (
    CANDLES_MAX,
    RESOLUTIONS,
    Candle,
    Chart,
    Charts,
    ChartsBusyError,
)

LIMIT_DEFAULT: Final = 500
RESOLUTION_DEFAULT: Final = "1h"


def make_candle_routes(
    charts: Charts, list_pairs: Callable[[], Collection[str]]
) -> list[BaseRoute]:
    """Return the `/api/v1/candles` route, served from `charts`."""

    async def candles(request: Request) -> Response:
        parameters = Parameters(request, ("pair", "resolution", "from", "to", "limit"))
        pair = parameters.require_pair(list_pairs())
        resolution = parameters.get_choice("resolution", RESOLUTIONS) or RESOLUTION_DEFAULT
        begin, end = parameters.get_span("from", "to")
        limit = parameters.get_limit(LIMIT_DEFAULT, CANDLES_MAX)
        try:
            chart = await charts.read(pair, RESOLUTIONS[resolution], begin, end, limit)
        except ChartsBusyError as error:
            raise ProblemError(503, str(error), headers={"retry-after": RETRY_S}) from error
        described = []
        for candle in chart.candles:
            described.append(_describe(candle))
            await asyncio.sleep(0)
        response = responses.CandleList(pair, resolution, described, complete=chart.is_complete)
        if not chart.is_complete:
            response.detail = explain_partial(chart)
        return await respond(request, await encode_body(response))

    return [Route("/api/v1/candles", candles, methods=["GET"])]


def explain_partial(chart: Chart) -> str:
    """Return why a chart is not complete, and how to get the rest."""
    if chart.cut_at is None:
        return "the database is unavailable, so only this node's recent prices were used"
    problem = "the request reached the limit on prices that are aggregated on demand"
    if chart.candles:
        return f"{problem}; request older candles with to={format_s(chart.cut_at)}"
    return (
        f"{problem}; use another resolution or an earlier `to`, or run `gossip-price migrate` and"
        " retry when the nodes have computed the stored candles"
    )


def _describe(candle: Candle) -> responses.Candle:
    return responses.Candle(
        time=format_valid_s(candle.start),
        open=format_price(candle.open),
        high=format_price(candle.high),
        low=format_price(candle.low),
        close=format_price(candle.close),
        count=candle.rounds,
    )
