"""Compute a pair's band: the quartiles of its sources' bids, last trades and asks."""

from __future__ import annotations

import math
from collections.abc import Mapping
from decimal import Decimal

from gossip_price.markets.conversions import ARITHMETIC, multiply
from gossip_price.markets.price_policy import BAND_FLOOR_BP, UNBOUNDED, PriceBounds
from gossip_price.pricing.aggregation import Aggregate
from gossip_price.pricing.dead_markets import is_thin
from gossip_price.pricing.plan import Plan
from gossip_price.pricing.quotes import Quote, get_live_quote
from gossip_price.proofs.types import PRICE_DECIMALS, PRICE_MAX, SourcePrice


def observe_edges(
    plan: Plan, outcomes: Mapping[str, Aggregate], bounds: Mapping[str, PriceBounds]
) -> dict[str, SourcePrice]:
    """Return the observation of each edge in `plan`. It fails if and as its pair does."""
    ranges = {
        pair: _find_quartiles(outcomes[pair], bounds.get(pair, UNBOUNDED))
        for pair in plan.band_parts
        if outcomes[pair].seen.price
    }
    for pair, factors in plan.factors.items():
        if all(part in ranges for part, _ in factors):
            lows = {part: ranges[part][is_inverted] for part, is_inverted in factors}
            highs = {part: ranges[part][not is_inverted] for part, is_inverted in factors}
            ranges[pair] = multiply(factors, lows), multiply(factors, highs)
    edges = {}
    for pair, names in plan.bands.items():
        seen, prices = outcomes[pair].seen, (0, 0)
        if seen.price:
            low, high = (ARITHMETIC.scaleb(one, PRICE_DECIMALS) for one in ranges[pair])
            floor_bp = bounds.get(pair, UNBOUNDED).band_floor or BAND_FLOOR_BP
            margin = -(-seen.price * floor_bp // 10_000)
            prices = (
                max(min(math.floor(low), seen.price - margin), 1),
                min(max(math.ceil(high), seen.price + margin), PRICE_MAX),
            )
        for name, price in zip(names, prices, strict=True):
            edges[name] = SourcePrice(name, price, 0, seen.sources, seen.reason, seen.detail)
    return edges


def _find_quartiles(outcome: Aggregate, bounds: PriceBounds) -> tuple[Decimal, Decimal]:
    """Return the quartiles of a pair that has a price, widened to include that price.

    A quarter of the values, rounded down, is dropped from each end. Interpolation would let a
    dropped value move the result.
    """
    # Outliers and wide spreads are common in a crash, and omitting them would hide the uncertainty.
    quotes = filter(None, map(get_live_quote, outcome.results.values()))
    values = sorted(
        value for one in quotes if not is_thin(one, bounds) for value in _list_values(one)
    )
    dropped = len(values) // 4
    ends = sorted(filter(None, (values[dropped], outcome.price, values[-1 - dropped])))
    return ends[0], ends[-1]


def _list_values(quote: Quote) -> list[Decimal]:
    """Return the bid, last trade and ask in the units of the price, or the price three times."""
    if quote.book is None or quote.last is None:
        return [quote.price] * 3
    bid, ask = quote.book
    # The price was scaled and converted from this value, so the others keep their ratio to it.
    origin = min(max(quote.last, bid), ask)
    ratios = (
        (origin, one) if quote.is_inverted else (one, origin) for one in (bid, quote.last, ask)
    )
    return [ARITHMETIC.divide(ARITHMETIC.multiply(quote.price, a), b) for a, b in ratios]
