"""Record how each price followed from the quotes, compactly enough to keep for every round.

These types are stored. A new field goes last, with a default.
"""

from __future__ import annotations

from decimal import Decimal

from msgspec import Struct

from gossip_price.pricing.combining import Combination
from gossip_price.pricing.quotes import Quote, get_quote


class TracedResult(Struct, array_like=True, gc=False):
    """A source's `quote` as it was read, the pair that is its conversion `rate`, and any fault."""

    source: str
    is_counted: bool
    quote: Quote | None
    rate: str = ""
    reason: str = ""
    detail: str = ""


class Step(Struct, array_like=True, gc=False):
    """A pair's price, or why it has none. `inputs` has the key of each component and rate."""

    pair: str
    price: Decimal | None
    reason: str
    detail: str
    results: list[TracedResult]
    inputs: dict[str, str]


def trace(outcome: Combination) -> dict[str, Step]:
    """Return the steps of an observation. The key of a price or component is its pair.

    A rate has another key, because it follows other rules than the price of the same pair.
    """
    plan = outcome.plan
    rates = {name: one.rates for name, one in plan.by_source.items()}
    steps: dict[str, Step] = {}

    def add(pair: str, rate_sources: int = 0) -> str:
        key = f"{pair}/{rate_sources}" if rate_sources else pair
        if key in steps:
            return key
        found = outcome.get_rates(rate_sources).get(pair) if rate_sources else outcome.find(pair)
        if found is None:
            return key
        seen, results = found.seen, []
        for name, result in found.results.items():
            given, rate = outcome.by_source[name][pair], rates[name].get(pair, "")
            results.append(
                traced := TracedResult(name, name in seen.sources, get_quote(given), rate)
            )
            if not isinstance(result, Quote):
                traced.reason, traced.detail = result.reason, result.detail
        inputs = {one.pair: add(one.pair, rate_sources) for one in plan.factors.get(pair, ())}
        for rate in {one.rate: None for one in results if one.rate}:
            inputs[rate] = add(rate, outcome.count_rate_sources(pair))
        steps[key] = Step(pair, found.price, seen.reason, seen.detail, results, inputs)
        return key

    for pair in plan.pairs:
        add(pair)
    return steps
