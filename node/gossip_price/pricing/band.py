"""Compute a pair's band: the quartiles of its sources' bids, last trades and asks.

The range of each factor is carried through the steps of the price: from the conversion rates to the
requested pairs, and from those to the derived pairs.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Mapping
from decimal import Decimal
from typing import Final, NamedTuple

from gossip_price.markets.conversions import ARITHMETIC, multiply
from gossip_price.markets.plan import Plan
from gossip_price.markets.price_policy import BAND_FLOOR_BP, OUTVOTING, UNBOUNDED
from gossip_price.markets.table import Row
from gossip_price.pricing.aggregation import Aggregate
from gossip_price.pricing.combining import Combination
from gossip_price.pricing.dead_markets import clamp_to_book, is_thin
from gossip_price.pricing.quotes import Quote, get_live_quote
from gossip_price.proofs.types import PRICE_DECIMALS, PRICE_MAX, SourcePrice

#: The highest default floor of a band that has lost sources.
DEGRADED_FLOOR_MAX_BP: Final = 100


class _Range(NamedTuple):
    """The uncertainty of a price.

    `is_degraded` means that the pair or one of its factors has three or more sources, but fewer
    are live. The range then understates how far the markets disagree.
    """

    low: Decimal
    high: Decimal
    price: Decimal
    is_degraded: bool


#: The rate of a quote that needs no conversion.
_EXACT: Final = _Range(Decimal(1), Decimal(1), Decimal(1), is_degraded=False)


def observe_edges(prices: Combination, max_deviation_bp: int) -> dict[str, SourcePrice]:
    """Return the observation of each edge in the plan. It fails if and as its pair does."""
    plan = prices.plan
    rates: dict[str, _Range] = {}
    for least, rows in plan.rates_by_least.items():
        # A rate's range does not depend on `least`, provided that it has a price.
        rates |= _find_ranges(plan, rows.values(), prices.get_rates(least), {})
    banded = map(plan.prices.__getitem__, plan.band_parts)
    ranges = _find_ranges(plan, banded, prices.aggregated, rates)
    # Members that have lost sources must still agree with those that have not. The floor therefore
    # takes only half of the deviation, and applies once however many factors are degraded.
    degraded_bp = max(BAND_FLOOR_BP, min(max_deviation_bp // 2, DEGRADED_FLOOR_MAX_BP))
    edges = {}
    for pair, names in plan.bands.items():
        seen = prices.aggregated[pair].seen
        units = (0, 0)
        if seen.price:
            low, high = (ARITHMETIC.scaleb(one, PRICE_DECIMALS) for one in ranges[pair][:2])
            default_bp = degraded_bp if ranges[pair].is_degraded else BAND_FLOOR_BP
            floor_bp = plan.bounds.get(pair, UNBOUNDED).band_floor or default_bp
            margin = -(-seen.price * floor_bp // 10_000)
            units = (
                max(min(math.floor(low), seen.price - margin), 1),
                min(max(math.ceil(high), seen.price + margin), PRICE_MAX),
            )
        for name, price in zip(names, units, strict=True):
            edges[name] = SourcePrice(name, price, 0, seen.sources, seen.reason, seen.detail)
    return edges


def _find_ranges(
    plan: Plan, rows: Iterable[Row], outcomes: Mapping[str, Aggregate], rates: Mapping[str, _Range]
) -> dict[str, _Range]:
    """Return the ranges of the `rows` with a price, and of the pairs derived from them."""
    ranges = {}
    for row in rows:
        pair = row.pair
        outcome = outcomes[pair]
        bounds = plan.bounds.get(pair, UNBOUNDED)
        if outcome.price is None:
            continue
        quotes = []
        for name, result in outcome.results.items():
            # Omitting outliers and wide spreads would hide the uncertainty of a crash.
            quote = get_live_quote(result)
            if quote and not is_thin(quote, bounds) and name not in outcome.spares:
                rate = plan.by_source[name].rates.get(pair)
                quotes.append((quote, rates[rate] if rate else _EXACT))
        has_lost = outcome.live < OUTVOTING <= row.independent
        is_degraded = has_lost or any(rate.is_degraded for _, rate in quotes)
        ranges[pair] = _Range(*_find_quartiles(outcome.price, quotes), outcome.price, is_degraded)
    for pair, factors in plan.factors.items():
        if all(part in ranges for part, _ in factors) and (price := outcomes[pair].price):
            lows = {part: ranges[part][:2][is_inverted] for part, is_inverted in factors}
            highs = {part: ranges[part][:2][not is_inverted] for part, is_inverted in factors}
            is_degraded = any(ranges[part].is_degraded for part, _ in factors)
            ranges[pair] = _Range(
                multiply(factors, lows), multiply(factors, highs), price, is_degraded
            )
    return ranges


def _find_quartiles(price: Decimal, quotes: list[tuple[Quote, _Range]]) -> tuple[Decimal, Decimal]:
    """Return the lower quartile at the lowest rates, and the upper one at the highest rates.

    A quarter of the values, rounded down, is dropped from each end. Interpolation would let a
    dropped value move the result. Weights can put the price outside the quartiles, so they are
    widened to include it, with the uncertainty of the most certain rate.
    """
    values = [(value, rate) for quote, rate in quotes for value in _list_values(quote)]
    lows = sorted(_rescale(value, rate.low, rate.price) for value, rate in values)
    highs = sorted(_rescale(value, rate.high, rate.price) for value, rate in values)
    dropped = len(values) // 4
    rates = {rate for _, rate in quotes}
    return (
        min(lows[dropped], max(_rescale(price, rate.low, rate.price) for rate in rates)),
        max(highs[-1 - dropped], min(_rescale(price, rate.high, rate.price) for rate in rates)),
    )


def _list_values(quote: Quote) -> list[Decimal]:
    """Return the bid, last trade and ask in the units of the price, or the price three times."""
    if quote.book is None or quote.last is None:
        return [quote.price] * 3
    bid, ask = quote.book
    # The price was scaled and converted from this value, so the others keep their ratio to it.
    origin = clamp_to_book(quote.last, quote.book)
    ratios = (
        (origin, one) if quote.is_inverted else (one, origin) for one in (bid, quote.last, ask)
    )
    return [_rescale(quote.price, *ratio) for ratio in ratios]


def _rescale(value: Decimal, new: Decimal, old: Decimal) -> Decimal:
    """Return `value` with its factor `old` replaced by `new`."""
    return value if new == old else ARITHMETIC.divide(ARITHMETIC.multiply(value, new), old)
