"""Give a contract one quote beside a pair's other sources, however many endpoints read it."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from decimal import Decimal

from msgspec.structs import replace

from gossip_price.markets.price_policy import OUTLIER_LIMIT_BP, PriceBounds
from gossip_price.markets.table import Row
from gossip_price.pricing.aggregation import (
    Aggregate,
    compute_median,
    find_outliers,
    measure_distance,
)
from gossip_price.pricing.dead_markets import is_thin
from gossip_price.pricing.quotes import Quote, QuoteResults


def aggregate_without_spares(
    row: Row,
    results: QuoteResults,
    bounds: PriceBounds,
    aggregate: Callable[[QuoteResults], Aggregate],
) -> Aggregate:
    """Return what `aggregate` makes of `results`, with one quote for each of `row.endpoints`.

    The other endpoints' quotes stay in the outcome's results, where a wrong one is an outlier.
    """
    usable = {
        name: result
        for name, result in results.items()
        if isinstance(result, Quote) and not is_thin(result, bounds)
    }
    prices = {name: quote.price for name, quote in usable.items()}
    spares = {name: usable[name] for group in row.endpoints for name in _list_spares(group, prices)}
    if spares and len(usable) == 2 and row.needed == 1:
        # No other quote shows which of the two endpoints is right, so they must agree.
        together = aggregate(results)
        if together.price is None:
            return together

    outcome = aggregate({name: one for name, one in results.items() if name not in spares})
    shown = {**results, **outcome.results}
    if outcome.price is not None:
        ordered = sorted([outcome.price, *prices.values()])
        limit_bp = bounds.outlier_limit or OUTLIER_LIMIT_BP
        shown |= find_outliers(spares, ordered, outcome.price, limit_bp)
    return replace(outcome, results=shown, spares=tuple(spares))


def _list_spares(endpoints: Sequence[str], prices: Mapping[str, Decimal]) -> list[str]:
    """Return a contract's endpoints that have a price, except for the middle one.

    Of two middle ones, the contract keeps the one nearer to the median of all prices, or else the
    lower. Their mean would let one wrong endpoint move the price.
    """
    ordered = sorted((name for name in endpoints if name in prices), key=prices.__getitem__)
    if not ordered:
        return []
    median = compute_median(sorted(prices.values()))
    middle = ordered[(len(ordered) - 1) // 2 : len(ordered) // 2 + 1]
    kept = min(middle, key=lambda name: measure_distance(prices[name], median))
    return [name for name in ordered if name != kept]
