"""Give a contract one quote beside a pair's other sources, however many endpoints read it."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from decimal import Decimal

from msgspec.structs import replace

from gossip_price.markets.price_policy import OUTLIER_LIMIT_BP, PriceBounds
from gossip_price.markets.table import Row
from gossip_price.pricing.aggregation import (
    Aggregate,
    aggregate,
    compute_median,
    find_outliers,
    measure_distance,
)
from gossip_price.pricing.dead_markets import is_thin
from gossip_price.pricing.quotes import Quote, QuoteResult, QuoteResults
from gossip_price.pricing.reasons import Reason
from gossip_price.proofs.types import SourcePrice


def aggregate_row(
    row: Row, results: QuoteResults, bounds: PriceBounds, *, is_weighted: bool
) -> Aggregate:
    """Aggregate a row's results, with one quote for each of `row.endpoints`.

    The other endpoints' quotes stay in the outcome's results, where a wrong one is an outlier.
    """

    def combine(given: QuoteResults) -> Aggregate:
        return aggregate(
            row.pair, given, row.needed, is_rate=row.is_rate, is_weighted=is_weighted, bounds=bounds
        )

    if not row.endpoints:
        return combine(results)

    usable = {
        name: result
        for name, result in results.items()
        if isinstance(result, Quote) and not is_thin(result, bounds)
    }
    groups = [{name: usable[name] for name in group if name in usable} for group in row.endpoints]
    groups = [group for group in groups if len(group) > 1]
    if sum(map(len, groups)) == len(usable) and (split := _find_split(row, groups, bounds)):
        detail = (
            f"the endpoints {', '.join(split)} disagree, and no other quote shows which is right"
        )
        seen = SourcePrice(row.pair, 0, reason=Reason.OUTLIER, detail=detail)
        return Aggregate(None, seen, {**results, **split})

    prices = sorted(quote.price for quote in usable.values())
    spares: dict[str, Quote] = {}
    for group in groups:
        kept = _choose_endpoint(group, compute_median(prices), bounds)
        spares |= {name: quote for name, quote in group.items() if name != kept}

    outcome = combine({name: result for name, result in results.items() if name not in spares})
    shown = {**results, **outcome.results}
    if outcome.price is not None:
        limit_bp = bounds.outlier_limit or OUTLIER_LIMIT_BP
        shown |= find_outliers(spares, sorted([outcome.price, *prices]), outcome.price, limit_bp)
    return replace(outcome, results=shown, spares=tuple(spares))


def _choose_endpoint(quotes: Mapping[str, Quote], median: Decimal, bounds: PriceBounds) -> str:
    """Return a contract's middle endpoint, or of two the one nearer to the `median` of all quotes.

    Their mean would let one wrong endpoint move the price. A tie goes to the lower valid price.
    """

    def rank(name: str) -> tuple[Decimal, bool]:
        price = quotes[name].price
        return measure_distance(price, median), bounds.find_violation(price) is not None

    return min(_find_middle(quotes), key=rank)


def _find_split(
    row: Row, groups: Sequence[Mapping[str, Quote]], bounds: PriceBounds
) -> dict[str, QuoteResult]:
    """Return the errors of the middle endpoints if they disagree for every contract.

    One wrong provider then has as many quotes as the right one, so their median decides nothing.
    """
    errors: dict[str, QuoteResult] = {}
    for group in groups:
        middle = aggregate(row.pair, _find_middle(group), 1, is_rate=row.is_rate, bounds=bounds)
        if middle.seen.reason != Reason.OUTLIER:
            return {}
        errors |= middle.results
    return errors


def _find_middle(quotes: Mapping[str, Quote]) -> dict[str, Quote]:
    """Return the one or two middle quotes, the lower first."""
    ordered = sorted(quotes.items(), key=lambda item: item[1].price)
    return dict(ordered[(len(ordered) - 1) // 2 : len(ordered) // 2 + 1])
