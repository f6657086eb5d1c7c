"""The responses of the candle, pair and UDF routes."""

from __future__ import annotations

from typing import Annotated, Literal

from msgspec import UNSET, Meta, Struct, UnsetType

from gossip_price.network.status_response import Count, Decimal, Pair, ResponseBody, Time

_Complete = Annotated[
    bool,
    Meta(
        description="False if the database is unavailable and only this node's recent prices were"
        " used, or if the request covers more prices than the node aggregates at once, so that"
        " older candles may be missing."
    ),
]


class Candle(ResponseBody):
    """The first, highest, lowest and last price of a period. It is not signed."""

    time: Annotated[Time, Meta(description="The start of the period.")]
    open: Decimal
    high: Decimal
    low: Decimal
    close: Decimal
    count: Annotated[int, Meta(ge=1, description="The number of rounds with a price.")]


class CandleList(ResponseBody):
    """A pair's candles, oldest first. Periods without a price are omitted."""

    pair: Pair
    resolution: str
    candles: list[Candle]
    complete: _Complete
    detail: Annotated[str, Meta(description="Why `complete` is false.")] | UnsetType = UNSET


class PairSummary(ResponseBody):
    """A pair's latest and earlier price, without proofs."""

    pair: Pair
    price: Annotated[Decimal | None, Meta(description="Null if this node knows no price.")]
    confidence: Annotated[
        Decimal | None,
        Meta(
            description="The larger distance from `price` to the low or the high of its band. Null"
            " if it has no band."
        ),
    ]
    time: Time | None
    previous: Annotated[
        Decimal | None,
        Meta(description="The first known price of the past 24 hours, or null if there is none."),
    ]
    previous_time: Time | None
    sources: Annotated[
        Count | None,
        Meta(
            description="The number of sources that this node last used. Null before its first"
            " query."
        ),
    ]


class PairList(ResponseBody):
    """All pairs of the current epoch."""

    pairs: list[PairSummary]


class UdfExchange(Struct):
    """An entry of the symbol search's exchange filter."""

    value: str
    name: str
    desc: str


class UdfSymbolType(Struct):
    """An entry of the symbol search's type filter."""

    name: str
    value: str


class UdfConfig(Struct):
    """The UDF features that this node supports."""

    supported_resolutions: list[str]
    supports_search: bool
    supports_group_request: bool
    supports_marks: bool
    supports_timescale_marks: bool
    supports_time: bool
    exchanges: list[UdfExchange]
    symbols_types: list[UdfSymbolType]


class UdfSymbol(Struct):
    """How a chart requests and displays a pair."""

    name: Pair
    ticker: Pair
    description: str
    type: str
    exchange: str
    listed_exchange: str
    session: str
    timezone: str
    format: str
    minmov: int
    pricescale: Annotated[int, Meta(description="10 to the power of the decimals to display.")]
    supported_resolutions: list[str]
    has_intraday: bool
    intraday_multipliers: list[str]
    has_daily: bool
    daily_multipliers: list[str]
    has_weekly_and_monthly: bool
    weekly_multipliers: list[str]
    monthly_multipliers: list[str]
    visible_plots_set: str
    data_status: str


class UdfMatch(Struct):
    """A result of the symbol search."""

    symbol: Pair
    ticker: Pair
    full_name: str
    description: str
    exchange: str
    type: str


class UdfBars(Struct, rename={"next_time": "nextTime", "low": "l"}):
    """Candles as columns, oldest first: start in Unix seconds, open, high, low and close."""

    s: Literal["ok", "no_data"]
    complete: _Complete
    t: list[int] | UnsetType = UNSET
    o: list[float] | UnsetType = UNSET
    h: list[float] | UnsetType = UNSET
    low: list[float] | UnsetType = UNSET
    c: list[float] | UnsetType = UNSET
    next_time: (
        Annotated[int, Meta(description="The closest earlier candle, in Unix milliseconds.")]
        | UnsetType
    ) = UNSET


class UdfError(Struct):
    """An error of a UDF endpoint."""

    s: Literal["error"]
    errmsg: str
