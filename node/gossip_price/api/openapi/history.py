"""OpenAPI descriptions of the candle, pair and UDF endpoints."""

from __future__ import annotations

from typing import Final

from gossip_price.api.http.parameters import TIME_FORMAT
from gossip_price.api.openapi.endpoint import IF_NONE_MATCH, Endpoint, Parameter
from gossip_price.api.routes import candles, udf
from gossip_price.formats.responses import history as responses
from gossip_price.readmodel.candles import CANDLES_MAX, RESOLUTIONS

_TEXT: Final = {"type": "string"}
_TIME: Final = {"type": "string", "format": "date-time"}
_INTEGER: Final = {"type": "integer"}
_SYMBOL: Final = Parameter(
    "symbol", f"A pair, optionally prefixed with `{udf.EXCHANGE}:`.", _TEXT, required=True
)

HISTORY_ENDPOINTS: Final = (
    Endpoint(
        "/api/v1/candles",
        "listCandles",
        "List a pair's candles, oldest first",
        "The newest `limit` candles that start in the range. Each covers its whole period. Periods"
        " are in UTC, and weeks start on Monday. Candles are unsigned aggregates. To get older"
        " ones, pass the first candle's `time` as `to`.",
        responses.CandleList,
        (
            Parameter("pair", "One of the network's pairs.", _TEXT, required=True),
            Parameter(
                "resolution",
                f"The length of a period: {', '.join(RESOLUTIONS)}. `1m` is a minute and `1M` a"
                " calendar month.",
                # Client generators derive the same constant name from the enum values 1m and 1M.
                {
                    "type": "string",
                    "pattern": f"^({'|'.join(RESOLUTIONS)})$",
                    "default": candles.RESOLUTION_DEFAULT,
                },
            ),
            Parameter(
                "from", f"Only candles that start at or after this time, as {TIME_FORMAT}.", _TIME
            ),
            Parameter("to", "Only candles that start before this time.", _TIME),
            Parameter(
                "limit",
                "Maximum number of candles.",
                {
                    "type": "integer",
                    "minimum": 1,
                    "maximum": CANDLES_MAX,
                    "default": candles.LIMIT_DEFAULT,
                },
            ),
            IF_NONE_MATCH,
        ),
        (400, 404, 429, 503),
    ),
    Endpoint(
        "/api/v1/pairs",
        "listPairs",
        "List all pairs with their latest price and that of 24 hours ago",
        "Every pair of the current epoch, without proofs. This endpoint also works while the"
        " database is unavailable.",
        responses.PairList,
        (IF_NONE_MATCH,),
        (400, 404, 429),
    ),
    Endpoint(
        udf.PREFIX + "config",
        "getUdfConfig",
        "Get the TradingView UDF configuration",
        "The endpoints under `/api/v1/udf` are a data feed for TradingView's charting library."
        " They ignore unknown parameters.",
        responses.UdfConfig,
        (IF_NONE_MATCH,),
        (404, 429),
    ),
    Endpoint(
        udf.PREFIX + "symbols",
        "getUdfSymbol",
        "Describe a pair for TradingView",
        "`pricescale` is chosen to show six significant digits of the latest price.",
        responses.UdfSymbol,
        (_SYMBOL, IF_NONE_MATCH),
        (400, 404, 429, 503),
    ),
    Endpoint(
        udf.PREFIX + "search",
        "searchUdfSymbols",
        "Search pairs for TradingView",
        "The pairs that contain `query`, ignoring case and separators.",
        list[responses.UdfMatch],
        (
            Parameter("query", "Part of a pair's name. Default: all pairs.", _TEXT),
            Parameter("type", f"Empty or `{udf.SYMBOL_TYPE}`.", _TEXT),
            Parameter("exchange", f"Empty or `{udf.EXCHANGE}`.", _TEXT),
            Parameter(
                "limit",
                f"Maximum number of results. At most {udf.SEARCH_MAX} are returned.",
                {"type": "integer", "default": udf.SEARCH_DEFAULT},
            ),
            IF_NONE_MATCH,
        ),
        (400, 404, 429),
    ),
    Endpoint(
        udf.PREFIX + "history",
        "getUdfHistory",
        "List a pair's candles for TradingView",
        f"The newest candles of the range, at most {CANDLES_MAX}. They have no volume.",
        responses.UdfBars,
        (
            _SYMBOL,
            Parameter(
                "resolution",
                f"One of {', '.join(udf.UDF_RESOLUTIONS)}. Plain numbers are minutes.",
                _TEXT,
                required=True,
            ),
            Parameter(
                "from",
                "Only candles that start at or after this Unix time. Required without `countback`.",
                _INTEGER,
            ),
            Parameter(
                "to", "Only candles that start before this Unix time.", _INTEGER, required=True
            ),
            Parameter("countback", "The number of candles. If set, `from` is ignored.", _INTEGER),
            IF_NONE_MATCH,
        ),
        (400, 404, 429, 503),
    ),
    Endpoint(
        udf.PREFIX + "time",
        "getUdfTime",
        "Get this node's time for TradingView",
        "The time in Unix seconds.",
        int,
        problems=(404, 429),
    ),
)
