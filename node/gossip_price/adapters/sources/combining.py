"""Turn the sources' results into prices: conversion rates, then requested and derived pairs."""

from __future__ import annotations

from collections.abc import Mapping
from functools import cached_property
from itertools import filterfalse
from typing import Final

from gossip_price.adapters.sources.plan import Plan
from gossip_price.adapters.sources.pricing import Aggregate, aggregate, convert, derive
from gossip_price.adapters.sources.response import Quote, QuoteResult, is_unlisted
from gossip_price.network.price_policy import UNBOUNDED, PriceBounds

#: A conversion rate is a factor of several sources' quotes, so one source alone must not set it.
RATE_SOURCES: Final = 2

ResultsBySource = Mapping[str, Mapping[str, QuoteResult]]
"""Results by source name and pair. Those that have not arrived yet are missing."""


class Combination:
    """The prices that follow from `by_source`, which must not change while this object is in use.

    `bounds` has the limits of the pairs that have any, and `min_sources` is the default of theirs.
    """

    def __init__(
        self,
        plan: Plan,
        by_source: ResultsBySource,
        min_sources: int,
        bounds: Mapping[str, PriceBounds],
        *,
        is_weighted: bool,
    ) -> None:
        self._plan = plan
        self._by_source = by_source
        self._min_sources = min_sources
        self._bounds = bounds
        self._is_weighted = is_weighted
        self._rates: dict[int, dict[str, Aggregate]] = {}

    @cached_property
    def direct(self) -> dict[str, Quote]:
        """The quotes that need no aggregation, because the only source's quote is final."""
        given = next(iter(self._by_source.values()))
        return {
            pair: quote
            for pair in self._plan.direct
            if isinstance(quote := given.get(pair), Quote) and pair not in self._bounds
        }

    @cached_property
    def aggregated(self) -> dict[str, Aggregate]:
        """The outcome of each requested and derived pair, except for those in `direct`."""
        pairs = filterfalse(self.direct.__contains__, self._plan.all_pairs)
        return self._add_derived({pair: self._aggregate(pair) for pair in pairs})

    def has_price(self, pair: str) -> bool:
        """Return whether one of the observed pairs has a price."""
        return pair in self.direct or self.aggregated[pair].price is not None

    def list_uses(self, pair: str) -> list[Aggregate]:
        """Return a requested pair's outcome as a price, as a conversion rate, or as both."""
        uses = [self._aggregate(pair)] if pair in self._plan.required else []
        if pair in self._plan.rate_parts:
            needed = max(map(self._count_rate_sources, self._plan.required))
            uses.append(self._get_rates(needed)[pair])
        return uses

    def list_rate_sources(self, pair: str) -> list[str]:
        """Return the sources that offer a rate without conversion, or have not responded."""
        return [
            name
            for name, planned in self._plan.by_source.items()
            if pair in planned.requested
            and pair not in planned.rates
            and not is_unlisted(self._by_source[name].get(pair))
        ]

    def _aggregate(self, pair: str) -> Aggregate:
        results = {}
        for name, given in self._by_source.items():
            if (result := given.get(pair)) is not None:
                if rate := self._plan.by_source[name].rates.get(pair):
                    rates = self._get_rates(self._count_rate_sources(pair))
                    result = convert(result, rate, rates.get(rate))
                results[name] = result
        bounds = self._bounds.get(pair, UNBOUNDED)
        # A pair that serves only as a rate is aggregated here for display.
        needed = self._get_min_sources(pair) if pair in self._plan.required else 1
        # A contract's rate may have no other source. For a pair that is only a component of others,
        # it is therefore enough that all its on-chain sources have a quote.
        if (on_chain := self._plan.on_chain.get(pair)) and not bounds.min_sources:
            checked = aggregate(pair, results, 1, bounds=bounds).results
            if all(isinstance(checked.get(name), Quote) for name in on_chain):
                needed = min(needed, len(on_chain))
        return aggregate(pair, results, needed, is_weighted=self._is_weighted, bounds=bounds)

    def _get_min_sources(self, pair: str) -> int:
        return self._bounds.get(pair, UNBOUNDED).min_sources or self._min_sources

    def _count_rate_sources(self, pair: str) -> int:
        """Return how many sources must agree on a rate that converts the quotes of `pair`."""
        return min(RATE_SOURCES, self._get_min_sources(pair))

    def _get_rates(self, needed: int) -> dict[str, Aggregate]:
        """Return the conversion rates on which `needed` sources, or the only one, must agree."""
        if needed not in self._rates:
            parts = {pair: self._aggregate_rate(pair, needed) for pair in self._plan.rate_parts}
            self._rates[needed] = self._add_derived(parts)
        return self._rates[needed]

    def _aggregate_rate(self, pair: str, needed: int) -> Aggregate:
        names = self.list_rate_sources(pair)
        given = {name: one for name in names if (one := self._by_source[name].get(pair))}
        bounds = self._bounds.get(pair, UNBOUNDED)._replace(drop_outliers=True)
        needed = max(needed if len(names) > 1 else 1, bounds.min_sources or 1)
        return aggregate(pair, given, needed, is_weighted=self._is_weighted, bounds=bounds)

    def _add_derived(self, outcomes: dict[str, Aggregate]) -> dict[str, Aggregate]:
        for pair, factors in self._plan.factors.items():
            if all(factor.pair in outcomes for factor in factors):
                outcomes[pair] = derive(pair, factors, outcomes, self._bounds.get(pair, UNBOUNDED))
        return outcomes
