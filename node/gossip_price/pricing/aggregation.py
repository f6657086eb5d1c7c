"""Aggregate several sources' quotes for a pair into one price or a failure reason.

Only a dead market or a missing rate makes a quote unusable. Every other rule merely *doubts* a
quote, for its spread or its price. Among three or more usable quotes a doubted one is reported but
counts, because in a crash it may be the right one, and removing it would leave the median to a
minority. Fewer cannot outvote a wrong quote, so the doubted ones are removed.

Outliers are always measured against the unweighted median, because otherwise a venue with most of
the volume could make all others outliers.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from decimal import Decimal
from operator import attrgetter
from typing import Final, NamedTuple

from msgspec import Struct
from msgspec.structs import replace

from gossip_price.markets.conversions import ARITHMETIC, Factor, multiply
from gossip_price.markets.price_policy import (
    OUTLIER_LIMIT_BP,
    OUTVOTING,
    UNBOUNDED,
    PriceBounds,
    shorten,
)
from gossip_price.pricing.dead_markets import find_thin
from gossip_price.pricing.quotes import (
    Quote,
    QuoteResult,
    QuoteResults,
    SourceError,
    check_range,
    get_live_quote,
    is_unlisted,
    to_units,
)
from gossip_price.pricing.reasons import Reason
from gossip_price.proofs.types import SourcePrice

#: How far the lower of exactly two quotes of a conversion rate may be from the higher. If one is
#: wrong, half of this distance enters every converted price.
RATE_DISTANCE_MAX: Final = Decimal("0.01")
#: If the two middle quotes differ by more than this factor, the sources form two camps, such as two
#: assets under one symbol, and the mean is the price of neither.
MIDDLE_RATIO_MAX: Final = 2


class Aggregate(Struct, frozen=True, gc=False):
    """The outcome of aggregating one pair's quotes.

    `price` is unrounded, or None if there is no price. `seen` is the same outcome in the form that
    the state machine takes. `results` has each source's converted quote or what is wrong with it.
    A quote can be reported there and still count, if `seen.sources` names its source. `live` is the
    number of quotes behind a price, including any outliers that were dropped. `spares` names the
    endpoints that were omitted, because another one gave their contract's quote.
    """

    price: Decimal | None
    seen: SourcePrice
    results: QuoteResults
    live: int = 0
    spares: Collection[str] = ()


class _Comparison(NamedTuple):
    """How a pair's live quotes relate to their unweighted median."""

    #: The prices of all live quotes, in ascending order.
    prices: Sequence[Decimal]
    median: Decimal
    outliers: Mapping[str, SourceError]
    #: The quotes that are not outliers.
    near: Mapping[str, Quote]
    #: The quotes that count towards `min_sources`.
    counted: Mapping[str, Quote]


def convert(result: QuoteResult, rate: str, outcome: Aggregate) -> QuoteResult:
    """Convert a source's quote to the pair's quote currency, at the price of the pair `rate`.

    Without a price in the rate's `outcome`, the quote fails with `no_rate`; a rate is never assumed
    to be 1.
    """
    if isinstance(result, SourceError):
        # A rejected quote is still displayed, but only if it can be converted.
        shown = result.quote and convert(result.quote, rate, outcome)
        quote = shown if isinstance(shown, Quote) else None
        return SourceError(result.reason, result.detail, quote=quote)
    if outcome.price is None:
        detail = f"the conversion rate {rate} is unavailable: {outcome.seen.detail}"
        return SourceError(Reason.NO_RATE, detail)
    price = ARITHMETIC.multiply(result.price, outcome.price)
    try:
        check_range(price)
    except SourceError as error:
        return error.with_traceback(None)
    return replace(result, price=price)


def aggregate(
    pair: str,
    results: QuoteResults,
    min_sources: int,
    *,
    is_rate: bool = False,
    is_weighted: bool = False,
    bounds: PriceBounds = UNBOUNDED,
) -> Aggregate:
    """Return the median of the live quotes, or a failure if there are fewer than `min_sources`."""
    live = {name: result for name, result in results.items() if isinstance(result, Quote)}
    if thin := find_thin(live, bounds):
        live = _omit(live, thin)
        results = {**results, **thin}

    if is_rate and not bounds.outlier_limit and (apart := _find_rates_apart(live)):
        spread_bp = _measure_spread_bp(_sort_prices(live))
        return _explain(pair, (), min_sources, {**results, **apart}, spread_bp)

    if doubted := _find_doubted(live, bounds):
        results = {**results, **doubted}
        if len(live) < OUTVOTING:
            live = _omit(live, doubted)
    if not live:
        return _explain(pair, live, min_sources, results)

    comparison = _compare(live, bounds)
    if comparison.outliers:
        results = {**results, **comparison.outliers, **doubted}
    spread_bp = _measure_spread_bp(comparison.prices)
    if violation := bounds.find_violation(comparison.median):
        return _fail(pair, Reason.OUT_OF_RANGE, f"the median {violation}", results, spread_bp)
    if len(comparison.counted) < min_sources:
        return _explain(pair, comparison.counted, min_sources, results, spread_bp)
    if camps := _describe_camps(comparison.prices):
        return _fail(pair, Reason.OUTLIER, camps, results, spread_bp)

    price = _choose_price(comparison, is_weighted=is_weighted)
    if violation := bounds.find_violation(price):
        return _fail(pair, Reason.OUT_OF_RANGE, f"the median {violation}", results, spread_bp)
    seen = SourcePrice(pair, to_units(price), spread_bp, tuple(sorted(comparison.counted)))
    return Aggregate(price, seen, results, len(live))


def _compare(live: Mapping[str, Quote], bounds: PriceBounds) -> _Comparison:
    """Find the outliers among one or more quotes, and decide whether they count."""
    prices = _sort_prices(live)
    median = compute_median(prices)
    outliers = find_outliers(live, prices, median, bounds.outlier_limit or OUTLIER_LIMIT_BP)
    near = _omit(live, outliers) if outliers else live
    drops_outliers = bounds.drop_outliers or len(live) < OUTVOTING
    counted = near if drops_outliers else live
    return _Comparison(prices, median, outliers, near, counted)


def _describe_camps(ordered: Sequence[Decimal]) -> str | None:
    """Return an explanation if the two middle prices are too far apart to be averaged."""
    low = ordered[(len(ordered) - 1) // 2]
    high = ordered[len(ordered) // 2]
    if high > ARITHMETIC.multiply(low, MIDDLE_RATIO_MAX):
        both = f"{shorten(low)} and {shorten(high)}"
        return f"the middle quotes {both} differ by more than a factor of two"
    return None


def _choose_price(comparison: _Comparison, *, is_weighted: bool) -> Decimal:
    """Return the weighted median without the outliers, or the median of the counted quotes."""
    if is_weighted and comparison.near:
        return _compute_weighted_median(comparison.near.values())
    if len(comparison.counted) < len(comparison.prices):
        return compute_median(_sort_prices(comparison.counted))
    return comparison.median


def price_directly(name: str, quotes: Mapping[str, Quote]) -> dict[str, SourcePrice]:
    """Return what `aggregate` sees for pairs that have no bounds and only the source `name`."""
    names = (name,)
    return {pair: SourcePrice(pair, to_units(one.price), 0, names) for pair, one in quotes.items()}


def derive(
    pair: str,
    factors: Sequence[Factor],
    parts: Mapping[str, Aggregate],
    bounds: PriceBounds = UNBOUNDED,
) -> Aggregate:
    """Compute a derived pair's price from its components.

    It fails if any component has no price. Its sources are those of the component with the fewest,
    because they alone can move it.
    """
    prices: dict[str, Decimal] = {}
    for part, _ in factors:
        price = parts[part].price
        seen = parts[part].seen
        if price is None:
            return _fail(pair, seen.reason, f"component {part} has no price: {seen.detail}", {})
        prices[part] = price
    price = multiply(factors, prices)
    if violation := bounds.find_violation(price):
        return _fail(pair, Reason.OUT_OF_RANGE, violation, {})
    names = min((parts[part].seen.sources for part in prices), key=len)
    try:
        return Aggregate(price, SourcePrice(pair, to_units(price), sources=names), {})
    except SourceError as error:
        return _fail(pair, error.reason, error.detail, {})


def list_outliers(outcome: Aggregate, bounds: PriceBounds) -> list[str]:
    """Return the sources that are outliers, including those that are reported as doubted."""
    errors = {name: one for name, one in outcome.results.items() if isinstance(one, SourceError)}
    if not errors:
        return []
    doubted = {
        name: one.quote
        for name, one in errors.items()
        if one.quote
        and (one.quote.wide or one.reason is Reason.OUT_OF_RANGE)
        and get_live_quote(one)
    }
    far: Collection[str] = ()
    if doubted and outcome.price:
        ordered = sorted([outcome.price, *(one.price for one in doubted.values())])
        limit_bp = bounds.outlier_limit or OUTLIER_LIMIT_BP
        far = find_outliers(doubted, ordered, outcome.price, limit_bp)
    return [name for name, one in errors.items() if one.reason is Reason.OUTLIER or name in far]


def compute_median(ordered: Sequence[Decimal]) -> Decimal:
    """Return the unrounded median of one or more sorted prices, averaging the middle two."""
    middle, is_odd = divmod(len(ordered), 2)
    return ordered[middle] if is_odd else _average(ordered[middle - 1], ordered[middle])


def _compute_weighted_median(quotes: Collection[Quote]) -> Decimal:
    """Return the median of one or more quotes, each weighted by its volume.

    A quote without a volume gets the smallest volume that any other quote reports.
    """
    least = min((one.volume for one in quotes if one.volume), default=Decimal(1))
    weights = [(one.price, one.volume or least) for one in sorted(quotes, key=attrgetter("price"))]
    half = sum(weight for _, weight in weights) / 2
    passed = Decimal(0)
    for position, (price, weight) in enumerate(weights):
        passed += weight
        if passed == half:
            return _average(price, weights[position + 1][0])
        if passed > half:
            return price
    raise AssertionError("unreachable: the total weight exceeds half of itself")


def _average(one: Decimal, other: Decimal) -> Decimal:
    return ARITHMETIC.divide(ARITHMETIC.add(one, other), 2)


def _omit(quotes: Mapping[str, Quote], names: Collection[str]) -> dict[str, Quote]:
    return {name: one for name, one in quotes.items() if name not in names}


def _sort_prices(quotes: Mapping[str, Quote]) -> list[Decimal]:
    return sorted([quote.price for quote in quotes.values()])


def measure_distance(one: Decimal, other: Decimal) -> Decimal:
    """Return the exact distance between two prices."""
    return ARITHMETIC.abs(ARITHMETIC.subtract(one, other))


def _measure_spread_bp(ordered: Sequence[Decimal]) -> int:
    return round(ARITHMETIC.divide((ordered[-1] - ordered[0]) * 10_000, compute_median(ordered)))


def _find_rates_apart(quotes: Mapping[str, Quote]) -> dict[str, SourceError]:
    """Return an error for each of exactly two quotes of a conversion rate if they disagree."""
    if len(quotes) != 2:
        return {}
    low, high = _sort_prices(quotes)
    if high - low <= high * RATE_DISTANCE_MAX:
        return {}
    both = f"{shorten(low)} and {shorten(high)}"
    detail = f"the only two quotes, {both}, are over {RATE_DISTANCE_MAX:.0%} apart"
    return {name: SourceError(Reason.OUTLIER, detail, quote=one) for name, one in quotes.items()}


def _find_doubted(quotes: Mapping[str, Quote], bounds: PriceBounds) -> dict[str, SourceError]:
    """Return an error for each quote that has a wide book or is outside the price bounds."""
    doubted = {}
    for name, one in quotes.items():
        if one.wide:
            doubted[name] = SourceError(Reason.ILLIQUID, one.wide, quote=one)
        elif bounds is not UNBOUNDED and (violation := bounds.find_violation(one.price)):
            doubted[name] = SourceError(Reason.OUT_OF_RANGE, violation, quote=one)
    return doubted


def find_outliers(
    quotes: Mapping[str, Quote], ordered: Sequence[Decimal], median: Decimal, limit_bp: int
) -> dict[str, SourceError]:
    """Return an error for each quote that is too far from the median of their sorted prices."""
    allowed = ARITHMETIC.scaleb(ARITHMETIC.multiply(median, limit_bp), -4)
    if ARITHMETIC.subtract(ordered[-1], ordered[0]) <= allowed:
        return {}
    return {
        name: SourceError(
            Reason.OUTLIER,
            f"{shorten(one.price)} is too far from the median {shorten(median)}",
            quote=one,
        )
        for name, one in quotes.items()
        if measure_distance(one.price, median) > allowed
    }


def _explain(
    pair: str, counted: Collection[str], needed: int, results: QuoteResults, spread_bp: int = 0
) -> Aggregate:
    """Return a failure with the other sources' common reason, or else `too_few_sources`."""
    failures = {
        name: one
        for name, one in results.items()
        if isinstance(one, SourceError) and name not in counted
    }
    reasons = {error.reason for error in failures.values()}
    reason = reasons.pop() if len(reasons) == 1 else Reason.TOO_FEW_SOURCES
    # A status shortens a long explanation, so the real failures come first.
    names = sorted(failures, key=lambda name: (is_unlisted(failures[name]), name))
    details = "; ".join(f"{name}: {failures[name]}" for name in names)
    detail = f"{len(counted)} of {needed} required sources" + (f" ({details})" if details else "")
    return _fail(pair, reason, detail, results, spread_bp)


def _fail(
    pair: str, reason: str, detail: str, results: QuoteResults, spread_bp: int = 0
) -> Aggregate:
    return Aggregate(None, SourcePrice(pair, 0, spread_bp, reason=reason, detail=detail), results)
