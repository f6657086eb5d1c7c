"""Aggregate several sources' quotes for a pair into one price or a failure reason.

Quotes are converted to the pair's quote currency, and those that are out of bounds or outliers are
rejected. The price is the median of the rest, optionally weighted by volume. Outliers are always
measured against the unweighted median, because otherwise a venue with most of the volume could make
all others outliers.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from decimal import Decimal
from operator import attrgetter
from typing import Final

from msgspec import Struct

from gossip_price.adapters.sources.response import Quote, SourceError, check_range, to_units
from gossip_price.core.types import SourcePrice
from gossip_price.network.conversions import ARITHMETIC, Factor, multiply
from gossip_price.network.price_policy import UNBOUNDED, PriceBounds

#: A quote that deviates from the median by more than this fraction is an outlier. A fixed fraction
#: is used instead of standard deviations, because one bad quote among three inflates the standard
#: deviation enough to pass.
OUTLIER_SHARE: Final = Decimal("0.05")

QuoteResults = Mapping[str, Quote | SourceError]
"""The results for one pair, by source name."""


class Aggregate(Struct, frozen=True, gc=False):
    """The outcome of aggregating one pair's quotes.

    `price` is unrounded, or None if there is no price. `seen` is the same outcome in the form that
    the state machine takes. `results` has each source's converted quote or the reason for rejecting
    it.
    """

    price: Decimal | None
    seen: SourcePrice
    results: QuoteResults


def convert(
    result: Quote | SourceError, rate: str, prices: Mapping[str, Decimal]
) -> Quote | SourceError:
    """Convert a source's quote to the pair's quote currency, at the price of the pair `rate`.

    `prices` has the known rates. A quote whose rate is unknown fails with `no_rate`; a rate is
    never assumed to be 1.
    """
    if isinstance(result, SourceError):
        # A rejected quote is still displayed, but only if it can be converted.
        shown = result.quote and convert(result.quote, rate, prices)
        quote = shown if isinstance(shown, Quote) else None
        return SourceError(result.reason, result.detail, quote=quote)
    if rate not in prices:
        return SourceError("no_rate", f"the conversion rate {rate} is unavailable")
    price = ARITHMETIC.multiply(result.price, prices[rate])
    try:
        check_range(price)
    except SourceError as error:
        return error.with_traceback(None)
    return Quote(price, result.time_ms, result.volume, result.book)


def aggregate(
    pair: str,
    results: QuoteResults,
    min_sources: int,
    *,
    is_weighted: bool = False,
    bounds: PriceBounds = UNBOUNDED,
) -> Aggregate:
    """Return the median of the valid quotes, or a failure if there are fewer than `min_sources`."""
    # Bounds come first, so that an out-of-bounds price cannot make a valid one an outlier.
    if bounds is not UNBOUNDED:
        results = {name: _apply_bounds(one, bounds) for name, one in results.items()}
    good = {name: one for name, one in results.items() if isinstance(one, Quote)}
    prices = sorted([one.price for one in good.values()])
    if len(prices) > 1 and (outliers := _find_outliers(good, prices)):
        results = {**results, **outliers}
        good = {name: one for name, one in good.items() if name not in outliers}
        prices = sorted([one.price for one in good.values()])
    if len(good) < min_sources:
        return Aggregate(None, _explain(pair, len(good), min_sources, results), results)
    median = _compute_weighted_median(good.values()) if is_weighted else compute_median(prices)
    spread_bp = round(ARITHMETIC.divide((prices[-1] - prices[0]) * 10_000, median))
    seen = SourcePrice(pair, to_units(median), spread_bp, tuple(sorted(good)))
    return Aggregate(median, seen, results)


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

    It fails if any component has no price.
    """
    prices: dict[str, Decimal] = {}
    names: set[str] = set()
    for part, _ in factors:
        price, seen = parts[part].price, parts[part].seen
        if price is None:
            detail = f"component {part} has no price: {seen.detail}"
            return Aggregate(None, SourcePrice(pair, 0, reason=seen.reason, detail=detail), {})
        prices[part] = price
        names.update(seen.sources)
    price = multiply(factors, prices)
    if violation := bounds.find_violation(price):
        return Aggregate(None, SourcePrice(pair, 0, reason="out_of_range", detail=violation), {})
    try:
        seen = SourcePrice(pair, to_units(price), sources=tuple(sorted(names)))
    except SourceError as error:
        return Aggregate(None, SourcePrice(pair, 0, reason=error.reason, detail=error.detail), {})
    return Aggregate(price, seen, {})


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


def _apply_bounds(result: Quote | SourceError, bounds: PriceBounds) -> Quote | SourceError:
    if isinstance(result, Quote) and (violation := bounds.find_violation(result.price)):
        return SourceError("out_of_range", violation, quote=result)
    return result


def _find_outliers(
    quotes: Mapping[str, Quote], ordered: Sequence[Decimal]
) -> dict[str, SourceError]:
    """Return an error for each quote that is too far from the median of their sorted prices."""
    median = compute_median(ordered)
    allowed = ARITHMETIC.multiply(median, OUTLIER_SHARE)
    if abs(ARITHMETIC.subtract(ordered[-1], ordered[0])) <= allowed:
        return {}
    return {
        name: SourceError(
            "outlier", f"{one.price:f} is too far from the median {median:f}", quote=one
        )
        for name, one in quotes.items()
        if abs(ARITHMETIC.subtract(one.price, median)) > allowed
    }


def _explain(pair: str, good: int, needed: int, results: QuoteResults) -> SourcePrice:
    """Return a failed price with the sources' common reason, or else `too_few_sources`."""
    failures = {name: one for name, one in results.items() if isinstance(one, SourceError)}
    reasons = {error.reason for error in failures.values()}
    reason = reasons.pop() if len(reasons) == 1 else "too_few_sources"
    details = "; ".join(f"{name}: {error}" for name, error in sorted(failures.items()))
    return SourcePrice(
        pair, 0, reason=reason, detail=f"{good} of {needed} required sources ({details})"
    )
