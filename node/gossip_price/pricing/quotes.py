"""What a source can return for a pair, a quote or a failure, and the range of valid prices."""

from __future__ import annotations

from collections.abc import Mapping
from decimal import Context, Decimal
from typing import Final

from msgspec import Struct

from gossip_price.markets.conversions import ARITHMETIC
from gossip_price.pricing.reasons import Reason
from gossip_price.proofs.types import PRICE_DECIMALS, PRICE_MAX

#: With 13 digits, an inverted rate has a relative error below 10^-12. More digits would only expose
#: the rate's rounding: 0.0003407122231277 inverts to exactly 2935.02825.
_INVERSION: Final = Context(prec=13)
#: Prices in this range are valid however they are rounded.
LOWEST: Final = ARITHMETIC.scaleb(1, -PRICE_DECIMALS)
HIGHEST: Final = ARITHMETIC.scaleb(PRICE_MAX, -PRICE_DECIMALS)
_UNITS: Final = Decimal(10**PRICE_DECIMALS)
_ONE: Final = Decimal(1)


class SourceError(Exception):
    """A source did not provide a usable price.

    `detail` is a readable explanation. `retry_after_s` is the source's Retry-After delay. `quote`
    is the rejected quote, if the source sent one. `status` is the HTTP status of a refused request,
    and otherwise 0.
    """

    def __init__(
        self,
        reason: Reason,
        detail: str,
        *,
        retry_after_s: int = 0,
        status: int = 0,
        quote: Quote | None = None,
    ) -> None:
        super().__init__(f"{reason}: {detail}")
        self.reason = reason
        self.detail = detail
        self.retry_after_s = retry_after_s
        self.status = status
        self.quote = quote


class Quote(Struct, frozen=True, gc=False, array_like=True):
    """A price from one source, in whole units of the quote currency.

    `time_ms` is the source's timestamp in Unix ms, and `volume` is the 24-hour volume in the base
    currency. `book` is the best bid and ask and `last` the last trade, as the source wrote them:
    unscaled, unconverted, and for the opposite pair if `is_inverted`. Each is None if the source
    does not report it, and `last` also without a book. `wide` describes a spread above the default
    limit, and is otherwise empty. Quotes are stored in a `trace`, so a new field goes last.
    """

    price: Decimal
    time_ms: int | None = None
    volume: Decimal | None = None
    book: tuple[Decimal, Decimal] | None = None
    last: Decimal | None = None
    is_inverted: bool = False
    wide: str = ""


QuoteResult = Quote | SourceError
"""A source's result for one pair: a quote, or the failure."""

QuoteResults = Mapping[str, QuoteResult]
"""The results for one pair, by source name."""


def get_quote(result: QuoteResult) -> Quote | None:
    """Return the quote that the source sent, even if it was rejected."""
    return result.quote if isinstance(result, SourceError) else result


def get_live_quote(result: QuoteResult) -> Quote | None:
    """Return the quote of a market that is trading, even if its price or spread was rejected."""
    if isinstance(result, Quote):
        return result
    is_live = result.reason in (Reason.OUTLIER, Reason.OUT_OF_RANGE, Reason.ILLIQUID)
    return result.quote if is_live and result.quote and all(result.quote.book or ()) else None


def is_unlisted(result: QuoteResult | None) -> bool:
    """Return whether a result says that the source does not list the pair."""
    return isinstance(result, SourceError) and result.reason is Reason.UNLISTED


def is_idle(result: QuoteResult) -> bool:
    """Return whether a quote does not count because its conversion rate is halted or closed."""
    return isinstance(result, SourceError) and result.reason in (Reason.HALTED, Reason.CLOSED)


def adjust(price: Decimal, scale: Decimal | None, *, is_inverted: bool) -> Decimal:
    """Return a pair's price, given the price of the source's market for it."""
    if is_inverted:
        price = invert_rate(price)
    return ARITHMETIC.multiply(price, scale) if scale else price


def invert_rate(rate: Decimal) -> Decimal:
    """Return the price of a pair, given the rate of the opposite pair."""
    return _INVERSION.divide(_ONE, rate)


def to_units(price: Decimal) -> int:
    """Convert a price to units of 10^-18, rounding half to even.

    Raises `SourceError` if the result is outside 1 to PRICE_MAX.
    """
    units = round(ARITHMETIC.multiply(price, _UNITS))
    if not 1 <= units <= PRICE_MAX:
        raise SourceError(
            Reason.OUT_OF_RANGE,
            f"{price:.10g} is outside the range 10^-18 to {PRICE_MAX // 10**PRICE_DECIMALS}",
        )
    return units


def check_range(price: Decimal) -> None:
    """Raise `SourceError` if `to_units` would."""
    if not LOWEST <= price <= HIGHEST:
        to_units(price)
