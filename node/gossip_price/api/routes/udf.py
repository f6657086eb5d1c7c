"""`/api/v1/udf/`: candles in the UDF protocol of TradingView's charting library.

The library parses the body whatever the HTTP status, so errors have the protocol's own form.
Unknown parameters are ignored, because the library adds some depending on its version.
"""

from __future__ import annotations

import asyncio
import re
from collections.abc import Awaitable, Callable, Collection
from typing import Final, cast

import msgspec
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import BaseRoute, Route

from gossip_price.api.http.cacheable import CURRENT, NO_STORE, encode_body, respond
from gossip_price.api.http.problems import ECHO_CHARS_MAX, ProblemError
from gossip_price.api.routes.candles import explain_partial
from gossip_price.api.routes.prices import RETRY_S
from gossip_price.formats.responses.history import (
    UdfBars,
    UdfConfig,
    UdfError,
    UdfExchange,
    UdfMatch,
    UdfSymbol,
    UdfSymbolType,
)
from gossip_price.network.bands import omit_edges
from gossip_price.network.document import INTEGER_MAX
from gossip_price.proofs.proof import format_price
from gossip_price.proofs.types import PRICE_DECIMALS
from gossip_price.readmodel.candles import (
    CANDLES_MAX,
    RESOLUTIONS,
    Chart,
    Charts,
    ChartsBusyError,
    Resolution,
)

PREFIX: Final = "/api/v1/udf/"
EXCHANGE: Final = "gossip-price"
SYMBOL_TYPE: Final = "crypto"
SEARCH_DEFAULT: Final = 30
SEARCH_MAX: Final = 1_000

_MINUTES: Final = {"1": "1m", "5": "5m", "15": "15m", "30": "30m", "60": "1h", "240": "4h"}
_ADVERTISED: Final = {**_MINUTES, "1D": "1d", "1W": "1w", "1M": "1M"}
#: Our name for each UDF resolution. Older versions of the library omit the multiplier 1.
UDF_RESOLUTIONS: Final = {**_ADVERTISED, "D": "1d", "W": "1w", "M": "1M"}

#: A chart shows this many significant digits. With more than 15 decimals, `pricescale` would not
#: be a safe integer in JavaScript.
_DIGITS: Final = 6
_DECIMALS_MIN: Final = 2
_DECIMALS_MAX: Final = 15
_DECIMALS_UNKNOWN: Final = 8
#: The library sends negative times when it pages far back. A fraction is ignored.
_NUMBER: Final = re.compile(r"(-?[0-9]{1,16})(\.[0-9]{1,20})?")
_SEPARATORS: Final = re.compile(r"[-/_\s]")

_CONFIG: Final = UdfConfig(
    supported_resolutions=list(_ADVERTISED),
    supports_search=True,
    supports_group_request=False,
    supports_marks=False,
    supports_timescale_marks=False,
    supports_time=True,
    exchanges=[UdfExchange(value=EXCHANGE, name=EXCHANGE, desc="Prices signed by the network")],
    symbols_types=[UdfSymbolType(name="Crypto", value=SYMBOL_TYPE)],
)


def make_udf_routes(
    charts: Charts, list_pairs: Callable[[], Collection[str]], wall_s: Callable[[], int]
) -> list[BaseRoute]:
    """Return the UDF routes, served from `charts`. `wall_s` is the clock."""

    async def config(_request: Request) -> UdfConfig:
        return _CONFIG

    async def time(_request: Request) -> int:
        return wall_s()

    async def symbols(request: Request) -> UdfSymbol:
        pair = _get_pair(request, list_pairs())
        return _describe_symbol(pair, await charts.find_last_price(pair))

    async def search(request: Request) -> list[UdfMatch]:
        return _search(request, omit_edges(list_pairs()))

    async def history(request: Request) -> UdfBars:
        return await _read_history(request, charts, _get_pair(request, list_pairs()))

    return [
        _make_route(config, CURRENT),
        _make_route(symbols, CURRENT),
        _make_route(search, CURRENT),
        _make_route(history, CURRENT),
        _make_route(time, NO_STORE),
    ]


def _make_route(handler: Callable[[Request], Awaitable[object]], lifetime: str) -> Route:
    async def serve(request: Request) -> Response:
        headers = {"cache-control": NO_STORE}
        try:
            return await respond(request, await encode_body(await handler(request)), lifetime)
        except ChartsBusyError as error:
            status = 503
            detail = str(error)
            headers["retry-after"] = RETRY_S
        except ProblemError as error:
            status = error.status_code
            detail = error.detail
            headers.update(error.headers or {})
        body = msgspec.json.encode(UdfError(s="error", errmsg=detail))
        return Response(body, status, headers, "application/json")

    return Route(PREFIX + handler.__name__, serve, methods=["GET"])


def _describe_symbol(pair: str, price: int | None) -> UdfSymbol:
    decimals = _DECIMALS_UNKNOWN if price is None else _DIGITS + PRICE_DECIMALS - len(str(price))
    return UdfSymbol(
        name=pair,
        ticker=pair,
        description=pair.replace("-", " / "),
        type=SYMBOL_TYPE,
        exchange=EXCHANGE,
        listed_exchange=EXCHANGE,
        session="24x7",
        timezone="Etc/UTC",
        format="price",
        minmov=1,
        pricescale=10 ** min(max(decimals, _DECIMALS_MIN), _DECIMALS_MAX),
        supported_resolutions=list(_ADVERTISED),
        has_intraday=True,
        intraday_multipliers=list(_MINUTES),
        has_daily=True,
        daily_multipliers=["1"],
        has_weekly_and_monthly=True,
        weekly_multipliers=["1"],
        monthly_multipliers=["1"],
        visible_plots_set="ohlc",
        data_status="streaming",
    )


def _search(request: Request, pairs: Collection[str]) -> list[UdfMatch]:
    """Return the pairs that contain the query, ignoring separators. Prefix matches come first."""
    given = request.query_params
    limit = min(_get_count(request, "limit") or SEARCH_DEFAULT, SEARCH_MAX)
    for name, only in (("type", SYMBOL_TYPE), ("exchange", EXCHANGE)):
        if given.get(name, "").lower() not in ("", only):
            return []
    query = _SEPARATORS.sub("", _strip_exchange(given.get("query", "")))
    places = ((pair.replace("-", "").find(query), pair) for pair in pairs)
    found = sorted((place > 0, pair) for place, pair in places if place >= 0)
    return [
        UdfMatch(
            symbol=pair,
            ticker=pair,
            full_name=f"{EXCHANGE}:{pair}",
            description=pair.replace("-", " / "),
            exchange=EXCHANGE,
            type=SYMBOL_TYPE,
        )
        for _, pair in found[:limit]
    ]


async def _read_history(request: Request, charts: Charts, pair: str) -> UdfBars:
    resolution = _get_resolution(request)
    countback = _get_count(request, "countback")
    # `countback` takes priority over `from`.
    begin = 0 if countback else _get_time(request, "from")
    end = _get_time(request, "to")
    if not countback and begin > end:
        raise ProblemError(400, "from: later than `to`; the range must not end before it starts")
    limit = min(countback or CANDLES_MAX, CANDLES_MAX)
    chart = await charts.read(pair, resolution, begin, end, limit)
    if chart.candles:
        return await _describe_bars(chart)
    if chart.is_complete and begin > 0:
        chart = await charts.read(pair, resolution, 0, begin, 1)
    if chart.candles:
        # The library's adapter passes this value on as it is, and bar times are milliseconds there.
        return UdfBars(s="no_data", complete=True, next_time=chart.candles[0].start * 1000)
    # `no_data` makes the library stop paging. Without a database, that is right only once it has
    # received this node's own prices.
    if chart.is_local and (await charts.read(pair, resolution, end, INTEGER_MAX, 1)).candles:
        return UdfBars(s="no_data", complete=False)
    if not chart.is_complete:
        raise ProblemError(503, explain_partial(chart), headers={"retry-after": RETRY_S})
    return UdfBars(s="no_data", complete=True)


async def _describe_bars(chart: Chart) -> UdfBars:
    """Return the candles as columns."""
    opens = []
    highs = []
    lows = []
    closes = []
    for candle in chart.candles:
        opens.append(_make_number(candle.open))
        highs.append(_make_number(candle.high))
        lows.append(_make_number(candle.low))
        closes.append(_make_number(candle.close))
        await asyncio.sleep(0)
    times = [candle.start for candle in chart.candles]
    return UdfBars(
        s="ok", complete=chart.is_complete, t=times, o=opens, h=highs, low=lows, c=closes
    )


def _make_number(price: int) -> float:
    """Return a value that is encoded as a JSON number with all digits, which a float would lose."""
    return cast(float, msgspec.Raw(format_price(price)))


def _strip_exchange(symbol: str) -> str:
    return symbol.upper().removeprefix(f"{EXCHANGE.upper()}:")


def _get_pair(request: Request, pairs: Collection[str]) -> str:
    symbol = _require(request, "symbol")
    pair = _strip_exchange(symbol)
    if pair not in pairs:
        raise ProblemError(404, f"unknown_symbol {symbol[:ECHO_CHARS_MAX]!r}; see {PREFIX}search")
    return pair


def _get_resolution(request: Request) -> Resolution:
    text = _require(request, "resolution")
    if text not in UDF_RESOLUTIONS:
        raise _make_error("resolution", text, f"one of: {', '.join(UDF_RESOLUTIONS)}")
    return RESOLUTIONS[UDF_RESOLUTIONS[text]]


def _get_time(request: Request, name: str) -> int:
    text = _require(request, name)
    match = _NUMBER.fullmatch(text)
    if match is None:
        raise _make_error(name, text, "a time in Unix seconds")
    return int(match[1])


def _get_count(request: Request, name: str) -> int | None:
    text = request.query_params.get(name)
    if text is None:
        return None
    match = _NUMBER.fullmatch(text)
    if match is None or int(match[1]) < 0:
        raise _make_error(name, text, "a positive integer")
    return int(match[1])


def _require(request: Request, name: str) -> str:
    text = request.query_params.get(name)
    if not text:
        raise ProblemError(400, f"{name}: missing parameter; see /docs for the API reference")
    return text


def _make_error(name: str, text: str, expected: str) -> ProblemError:
    problem = f"invalid value {text[:ECHO_CHARS_MAX]!r}"
    return ProblemError(400, f"{name}: {problem}; expected {expected}")
