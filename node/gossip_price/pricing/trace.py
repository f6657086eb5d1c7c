"""Record how each price followed from the quotes, compactly enough to keep for every round.

Steps are stored, so a new field goes last, with a default.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from decimal import Decimal

from msgspec import Struct
from msgspec.structs import replace

from gossip_price.pricing.combining import Combination
from gossip_price.pricing.quotes import Quote
from gossip_price.proofs.types import SourcePrice


class Step(Struct, array_like=True, gc=False):
    """A pair's price, or why it has none.

    `quotes` has the quote of each of the `sources` as it was read. By source, `rates` has the pair
    that converts it, and `faults` a reason and a detail. `inputs` has the key of each component's
    and rate's step.
    """

    pair: str
    price: Decimal | None
    reason: str
    detail: str
    sources: tuple[str, ...]
    counted: tuple[str, ...]
    rates: dict[str, str]
    inputs: dict[str, str]
    faults: dict[str, tuple[str, str]]
    quotes: list[Quote | None]


def trace(*outcomes: Combination, withheld: Iterable[SourcePrice] = ()) -> dict[str, Step]:
    """Return the steps of an observation. The key of a price or component is its pair.

    A rate has another key, because it follows other rules than the price of the same pair. For the
    same reason, several outcomes do not share the keys of their inputs. The failures in `withheld`
    replace their pairs' prices.
    """
    steps = _trace_one(outcomes[0]) if len(outcomes) == 1 else _trace_several(outcomes)
    for failure in withheld:
        step = steps[failure.pair]
        steps[failure.pair] = replace(
            step, price=None, reason=failure.reason, detail=failure.detail
        )
    return steps


def is_rate(key: str) -> bool:
    """Return whether the step with this key is a conversion rate."""
    return "/" in key


def _trace_several(outcomes: Sequence[Combination]) -> dict[str, Step]:
    merged = {}
    for index, outcome in enumerate(outcomes):
        steps = _trace_one(outcome)
        own_keys = {pair: pair for pair in outcome.plan.pairs}
        for key, step in steps.items():
            for name, input_key in step.inputs.items():
                step.inputs[name] = own_keys.get(input_key, f"{input_key}#{index}")
            merged[own_keys.get(key, f"{key}#{index}")] = step
    return merged


def _trace_one(outcome: Combination) -> dict[str, Step]:
    steps: dict[str, Step] = {}
    for pair in outcome.plan.pairs:
        _add_step(steps, outcome, pair, 0)
    return steps


def _add_step(steps: dict[str, Step], outcome: Combination, pair: str, rate_sources: int) -> str:
    """Add a pair and its inputs, and return its key. `rate_sources` is 0 unless it is a rate."""
    key = f"{pair}/{rate_sources}" if rate_sources else pair
    if key in steps:
        return key
    found = outcome.get_rates(rate_sources).get(pair) if rate_sources else outcome.find(pair)
    if found is None:
        return key
    seen = found.seen
    sources = tuple(found.results)
    step = steps[key] = Step(
        pair, found.price, seen.reason, seen.detail, sources, seen.sources, {}, {}, {}, []
    )
    for factor in outcome.plan.factors.get(pair, ()):
        step.inputs[factor.pair] = _add_step(steps, outcome, factor.pair, rate_sources)
    for name, result in found.results.items():
        given = outcome.by_source[name][pair]
        step.quotes.append(given if isinstance(given, Quote) else given.quote)
        if not isinstance(result, Quote):
            step.faults[name] = result.reason, result.detail
        if rate := outcome.plan.by_source[name].rates.get(pair):
            step.rates[name] = rate
            if rate not in step.inputs:
                step.inputs[rate] = _add_step(
                    steps, outcome, rate, outcome.plan.count_rate_sources(pair)
                )
    return key
