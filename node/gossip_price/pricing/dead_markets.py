"""Decide whether a quote comes from a market that is trading, in the order of the checks."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from decimal import Decimal
from typing import Final, NamedTuple
from zlib import crc32

from msgspec.structs import replace

from gossip_price.markets.conversions import ARITHMETIC
from gossip_price.markets.price_policy import SPREAD_MAX_BP, PriceBounds, shorten
from gossip_price.markets.sources import LISTED_MAX, Source
from gossip_price.parsing.durations import format_duration
from gossip_price.pricing.quotes import Quote, QuoteResult, SourceError, get_live_quote
from gossip_price.pricing.reasons import Reason
from gossip_price.pricing.unchanged import SourceTimers, TablePrices, measure_age_ms
from gossip_price.proofs.types import Now

#: In a live market, a trade or an order changes the price or the book, or raises the volume,
#: well within this time.
FROZEN_MS: Final = 3_600_000
#: A book whose ask exceeds its bid by more than this factor does not determine a price.
_BOOK_RATIO_MAX: Final = 2
#: Exchanges use a larger tick only for prices at which it is a negligible part of the spread.
_TICK_MAX: Final = Decimal("0.01")
#: A price this close to 1 is taken for a stablecoin's, which can stay unchanged for a day.
_PEG_TOLERANCE: Final = Decimal("0.005")
#: The name of the table that a stream's prices form.
STREAM: Final = "stream"


def clamp_to_book(last: Decimal, book: tuple[Decimal, Decimal] | None) -> Decimal:
    """Return a market's price. A last trade outside the book is older than the nearer order."""
    return min(max(last, book[0]), book[1]) if book is not None and all(book) else last


def is_near_one(price: Decimal) -> bool:
    """Return whether a price may be a stablecoin's, so that it need not change."""
    return abs(price - 1) <= _PEG_TOLERANCE


def check_market(quote: Quote, bounds: PriceBounds, *, is_unchanged: bool) -> Quote:
    """Return the quote, marked if its book is wide. Raises `SourceError` for a dead market."""
    if quote.volume == 0:
        detail = "the 24-hour volume is zero, so the price is at least a day old"
        raise SourceError(Reason.STALE, detail, quote=quote)
    if is_unchanged and not is_near_one(quote.price):
        raise SourceError(Reason.STALE, "the price has not changed in 24 hours", quote=quote)
    if quote.book is None:
        return quote
    bid, ask = quote.book
    if not bid:
        raise SourceError(Reason.ILLIQUID, "the order book has an empty side", quote=quote)
    middle = (ask + bid) / 2
    limit_bp = bounds.max_spread or SPREAD_MAX_BP
    excess = ask - bid - middle * limit_bp / 10_000
    if excess <= 0 or excess <= _find_tick(bid, ask):
        return quote
    detail = (
        f"bid and ask ({shorten(bid)}, {shorten(ask)}) are {(ask - bid) / middle:.1%} apart; the"
        f" limit is {limit_bp / 100:g}% plus one tick"
    )
    if bounds.max_spread or ask > bid * _BOOK_RATIO_MAX:
        raise SourceError(Reason.ILLIQUID, detail, quote=quote)
    # In a panic, the markets that still trade have wide books and the halted ones have tight books.
    return replace(quote, wide=f"{detail}, so it counts only among three or more markets")


def _find_tick(low: Decimal, high: Decimal) -> Decimal:
    """Infer the smallest price step from the last digits of a bid and an ask.

    Some exchanges pad prices with zeros, but round orders also end in zeros. Trailing zeros are
    therefore ignored only as far as the step stays within a fifth of the ask.
    """

    def find_step(*prices: Decimal) -> Decimal:
        return Decimal(1).scaleb(min(int(price.as_tuple().exponent) for price in prices))

    unpadded = find_step(low.normalize(ARITHMETIC), high.normalize(ARITHMETIC))
    return min(unpadded, max(find_step(low, high), high / 5), _TICK_MAX)


def shows_trading(before: Quote, after: Quote) -> bool:
    """Return whether a market was active between two quotes. A rolling volume falls by itself."""
    has_risen = before.volume and after.volume and after.volume > before.volume
    return bool(has_risen) or after.price != before.price or after.book != before.book


def summarise_table(prices: Collection[str]) -> TablePrices:
    """Return a checksum of each price, or one of all if there are more than a request can list.

    Unlike `hash`, this gives the same result in every process.
    """
    if len(prices) > LISTED_MAX:
        return (sum(_list_checksums(set(prices))),)
    return _list_checksums(prices)


def _list_checksums(texts: Collection[str]) -> tuple[int, ...]:
    lines = "\n".join(texts).encode(errors="replace").split(b"\n")
    return tuple(map(crc32, lines))


def _has_table_moved(before: TablePrices, after: TablePrices) -> bool:
    """Return whether a price was replaced. Adding or removing a market is no sign of trading."""
    if len(before) == len(after):
        return set(before) != set(after)
    shorter, longer = sorted((before, after), key=len)
    return not set(shorter).issubset(longer)


class _Book(NamedTuple):
    """A pair's last book, when it was last received, and when it replaced another (monotonic)."""

    sides: tuple[Decimal, Decimal]
    seen_ms: int
    changed_ms: int | None


class Freshness:
    """Finds one source's quotes that are too old, or that it keeps repeating as if they were new.

    A timestamp may be at most `max_age_s` in the future, and as far in the past unless the source
    has its own limit. `timers` says since when the source's values are unchanged. In the methods,
    `cached_ms` is the age of the response.
    """

    def __init__(self, source: Source, max_age_s: float, timers: SourceTimers) -> None:
        self.max_age_ms = source.get_max_age_ms(max_age_s)
        self._ahead_max_ms = int((max_age_s + source.delay_s) * 1_000)
        self._frozen_ms = max(FROZEN_MS, (source.max_age_s or 0) * 1_000)
        self._timers = timers
        self._is_custom = source.is_custom
        self._is_dated_by_book = source.is_dated_by_book
        self._books: dict[str, _Book] = {}
        self._started_ms = 0

    def start_query(self, mono_ms: int) -> None:
        """Forget the books from before an outage, because a change from them may be as old."""
        oldest_ms = self._started_ms - self.max_age_ms
        self._started_ms = mono_ms
        self._books = {pair: one for pair, one in self._books.items() if one.seen_ms >= oldest_ms}

    def date(self, pair: str, quote: Quote, cached_ms: int, now: Now) -> Quote:
        """Return a new quote, dated by the last change of its book where the source allows that."""
        if not self._is_dated_by_book or quote.book is None or quote.time_ms is None:
            return quote
        sides, _, changed_ms = self._books.get(pair, (quote.book, 0, None))
        if sides != quote.book:
            changed_ms = now.mono_ms - cached_ms
        self._books[pair] = _Book(quote.book, now.mono_ms, changed_ms)
        if changed_ms is None:
            return quote
        return replace(quote, time_ms=max(quote.time_ms, now.wall_ms - (now.mono_ms - changed_ms)))

    def remember_book(self, pair: str, quote: Quote, seen_ms: int) -> None:
        """Keep an earlier quote's book unless one is known, so that `date` can see a change."""
        if self._is_dated_by_book and quote.book is not None:
            self._books.setdefault(pair, _Book(quote.book, seen_ms, None))

    def recheck(self, pair: str, result: QuoteResult, cached_ms: int, now: Now) -> QuoteResult:
        """Return a result that was received earlier, or the reason why it is not valid now.

        A quote with a wide spread is checked too, because it counts towards a band.
        """
        if quote := get_live_quote(result):
            try:
                self.check(pair, quote, cached_ms, now)
            except SourceError as error:
                return error.with_traceback(None)
        return result

    def check(self, pair: str, quote: Quote, cached_ms: int, now: Now) -> None:
        """Raise `SourceError` if a quote is stale or dated in the future."""
        if cached_ms > self.max_age_ms:
            detail = f"the response is {cached_ms // 1_000} s old by its Date or Age header"
            raise SourceError(Reason.STALE, detail, quote=quote)
        age_ms = cached_ms if quote.time_ms is None else now.wall_ms - quote.time_ms
        if age_ms > self.max_age_ms:
            detail = f"the price's timestamp is {age_ms // 1_000} s old"
            raise SourceError(Reason.STALE, detail, quote=quote)
        if age_ms < -self._ahead_max_ms:
            detail = f"the price's timestamp is {-age_ms // 1_000} s in the future"
            raise SourceError(Reason.AHEAD, detail)
        if quote.book is not None or quote.volume is not None:
            age_ms = measure_age_ms(self._timers.tickers, pair, quote, shows_trading, now.mono_ms)
            if age_ms > self._frozen_ms:
                detail = (
                    f"the price and book have not changed for {age_ms // 60_000} minutes, and the"
                    " volume has not risen"
                )
                raise SourceError(Reason.STALE, detail, quote=quote)

    def find_frozen(
        self,
        names: Sequence[str],
        prices: TablePrices,
        results: Mapping[str, QuoteResult],
        limit_s: int,
        mono_ms: int,
    ) -> dict[str, QuoteResult]:
        """Return an error for each quote if a table's `prices` are the same for too long.

        The table's timer is the first of `names` that has one.
        """
        tables = self._timers.tables
        name = next(filter(tables.__contains__, names), names[0])
        before = tables[name].value if name in tables else ()
        if len(prices) < len(before) and not _has_table_moved(before, prices):
            prices = before  # a market that is missing now may return with another price
        age_ms = measure_age_ms(tables, name, prices, _has_table_moved, mono_ms)
        if age_ms <= limit_s * 1_000:
            return {}
        detail = f"no price has changed for {format_duration(age_ms // 1_000)}"
        if self._is_custom:
            detail += (
                "; if that is normal, raise the source's staleAfter, or set `staleAfter: never` on"
                " it for a peg"
            )
        return {
            pair: SourceError(Reason.STALE, detail, quote=quote)
            for pair, result in results.items()
            if (quote := get_live_quote(result))
        }


def is_thin(quote: Quote, bounds: PriceBounds) -> bool:
    """Return whether a quote has a volume, and it is below the pair's minimum."""
    return bool(bounds.min_volume and quote.volume and quote.volume < bounds.min_volume)


def find_thin(quotes: Mapping[str, Quote], bounds: PriceBounds) -> dict[str, SourceError]:
    """Return an error for each quote whose volume is below the pair's minimum."""
    least = bounds.min_volume
    return {
        name: SourceError(
            Reason.ILLIQUID,
            f"the daily volume {one.volume:f} is below minVolume {least:f}",
            quote=one,
        )
        for name, one in quotes.items()
        if least and is_thin(one, bounds)
    }
