"""Work out from the settings what to request from each source, and the table of what prices need.

The node, `gossip-price sources`, the warnings and the operator all read this one result.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from types import MappingProxyType
from typing import NamedTuple

from gossip_price.markets.conversions import Derived, find_factors, order_derived
from gossip_price.markets.coverage import (
    assign_pairs,
    list_requested_pairs,
    provides_rate,
    resolve_derived,
)
from gossip_price.markets.price_policy import UNBOUNDED, PriceBounds
from gossip_price.markets.sources import Source
from gossip_price.markets.table import Row, count_rate_sources, make_price_row, make_rate_row
from gossip_price.markets.withholding import Withheld, find_withheld
from gossip_price.network.bands import find_bands, omit_edges


class SourcePlan(NamedTuple):
    """One source's part of an observation.

    `unavailable` says for each other pair and component why it is not `requested`, unless that pair
    names other sources. `rates` has the conversion rate of each requested pair that needs one.
    """

    requested: tuple[str, ...]
    unavailable: Mapping[str, Withheld]
    rates: Mapping[str, str]


class Plan:
    """Everything about observing `pairs` that does not depend on the responses.

    `bounds` has the limits of the pairs, components and conversion rates that have any, and
    `min_sources` is `price.minSources`. Raises ValueError as `resolve_derived` does.
    """

    def __init__(
        self,
        pairs: Sequence[str],
        sources: Sequence[Source],
        derived: Derived,
        min_sources: int = 1,
        bounds: Mapping[str, PriceBounds] = MappingProxyType({}),
    ) -> None:
        self.with_edges = tuple(pairs)
        self.bands = find_bands(pairs)
        #: The pairs without the edges of their bands, which no source is asked for.
        self.pairs = omit_edges(pairs)
        self.bounds = bounds
        self.derived = derived = resolve_derived(derived, sources)
        #: The factors of each derived pair, in dependency order.
        self.factors = {pair: find_factors(pair, derived[pair]) for pair in order_derived(derived)}

        required = list_requested_pairs(self.pairs, (), derived)
        self.sources = [source.reserve(required) for source in assign_pairs(sources, bounds)]
        possible_rates = list_requested_pairs(required, self.sources, derived)[len(required) :]
        #: The quotes that the rules for ambiguous sources and redemption rates withhold.
        self.withheld = find_withheld(self.sources, required, possible_rates)
        self.by_source = {one.name: self._plan_prices(one, required) for one in self.sources}
        rates = list_requested_pairs(self._list_rates(), (), derived)
        for source in self.sources:
            self._add_rates(source, [rate for rate in rates if rate not in required])

        #: The pairs that are requested from any source: those in `prices`, then the other `rates`.
        self.all_pairs = tuple(dict.fromkeys((*required, *rates)))
        asked = self._list_asked()
        #: The rows of the pairs that are not derived, and of the components of those that are.
        self.prices = self._make_price_rows(required, asked, min_sources)
        #: The rows of the conversion rates, by `count_rate_sources` of the converted pair.
        self.rates_by_least = self._make_rate_rows(asked)
        #: The rows of the conversion rates, each for the converted pair that needs the most.
        self.rates: dict[str, Row] = {}
        for least in sorted(self.rates_by_least):
            self.rates |= self.rates_by_least[least]

        #: The pairs in `prices` whose quotes form a band.
        self.band_parts = frozenset(list_requested_pairs(self.bands, (), derived))
        #: Those pairs and their conversion rates.
        self.band_factors = frozenset(list_requested_pairs(self.bands, self.sources, derived))
        #: The pairs whose price is the only source's quote.
        self.direct = self._list_direct()

    def find_row(self, pair: str) -> Row | None:
        """Return a pair's row as a price, or else as a conversion rate. A derived pair has none."""
        return self.prices.get(pair) or self.rates.get(pair)

    def list_rows(self) -> list[Row]:
        """Return the whole table. A pair that is also a conversion rate has two rows."""
        return [*self.prices.values(), *self.rates.values()]

    def count_rate_sources(self, pair: str) -> int:
        """Return the key in `rates_by_least` of the rates that convert the quotes of `pair`."""
        return count_rate_sources(self.bounds.get(pair, UNBOUNDED))

    def list_inputs(self, pair: str) -> set[str]:
        """Return a pair with its components and conversion rates, including the derived ones."""
        inputs = self.list_components(pair)
        for part in tuple(inputs):
            for planned in self.by_source.values():
                if rate := planned.rates.get(part):
                    inputs |= self.list_components(rate)
        return inputs

    def list_components(self, pair: str) -> set[str]:
        """Return a pair with its components, including the derived ones."""
        return {pair}.union(*map(self.list_components, self.derived.get(pair, ())))

    def _plan_prices(self, source: Source, required: Sequence[str]) -> SourcePlan:
        assigned = tuple(filter(source.is_assigned, required))
        unavailable = _find_unavailable(source, assigned, self.derived, self.withheld[source.name])
        requested = tuple(pair for pair in assigned if pair not in unavailable)
        rates = {pair: rate for pair in requested if (rate := source.find_rate(pair))}
        return SourcePlan(requested, unavailable, rates)

    def _list_rates(self) -> Iterator[str]:
        for planned in self.by_source.values():
            yield from planned.rates.values()

    def _add_rates(self, source: Source, rates: Sequence[str]) -> None:
        """Request the conversion rates that are not requested as prices anyway."""
        planned = self.by_source[source.name]
        added = (
            rate
            for rate in rates
            if provides_rate(source, rate)
            and rate not in self.withheld[source.name]
            and not source.is_ambiguous([*planned.requested, rate])
        )
        self.by_source[source.name] = planned._replace(requested=(*planned.requested, *added))

    def _list_asked(self) -> dict[str, list[Source]]:
        """Return each pair's sources, without those that are only there for comparison."""
        asked: dict[str, list[Source]] = {pair: [] for pair in self.all_pairs}
        for source in self.sources:
            if not source.is_reference:
                for pair in self.by_source[source.name].requested:
                    asked[pair].append(source)
        return asked

    def _make_price_rows(
        self, required: Sequence[str], asked: Mapping[str, Sequence[Source]], min_sources: int
    ) -> dict[str, Row]:
        published = set(self.pairs)
        ambiguous = Counter(
            pair
            for planned in self.by_source.values()
            for pair, cause in planned.unavailable.items()
            if cause.is_undecided
        )
        return {
            pair: make_price_row(
                pair,
                asked[pair],
                self.bounds.get(pair, UNBOUNDED),
                min_sources=min_sources,
                ambiguous=ambiguous[pair],
                is_published=pair in published,
            )
            for pair in required
        }

    def _make_rate_rows(self, asked: Mapping[str, Sequence[Source]]) -> dict[int, dict[str, Row]]:
        used: dict[int, dict[str, None]] = {}
        for planned in self.by_source.values():
            for pair, rate in planned.rates.items():
                used.setdefault(self.count_rate_sources(pair), {})[rate] = None
        rows: dict[int, dict[str, Row]] = {least: {} for least in used}
        for least, rates in used.items():
            for rate in list_requested_pairs(rates, (), self.derived):
                rows[least][rate] = make_rate_row(
                    rate,
                    [source for source in asked[rate] if not source.find_rate(rate)],
                    self.bounds.get(rate, UNBOUNDED),
                    least=least,
                    is_published=rate in self.pairs,
                )
        return rows

    def _list_direct(self) -> tuple[str, ...]:
        if len(self.sources) != 1:
            return ()
        (only,) = self.by_source.values()
        components = (part for parts in self.derived.values() for part in parts)
        others = {*only.rates, *components, *self.bands, *self.bounds}
        return tuple(pair for pair in only.requested if pair not in others)


def _find_unavailable(
    source: Source, required: Sequence[str], derived: Derived, withheld: Mapping[str, Withheld]
) -> dict[str, Withheld]:
    unavailable = {}
    is_ambiguous = source.is_ambiguous(required)
    for pair in required:
        if exclusion := source.find_exclusion(pair):
            unavailable[pair] = Withheld(exclusion)
        elif (rate := source.find_rate(pair)) and pair in list_requested_pairs([rate], (), derived):
            # Converting would turn this source's quote into a copy of the other sources' price.
            unavailable[pair] = Withheld(
                f"its conversion rate {rate} is derived from {pair} itself"
            )
        elif pair in withheld:
            unavailable[pair] = withheld[pair]
        elif is_ambiguous:
            detail = "the source's url and path do not distinguish between the configured pairs"
            unavailable[pair] = Withheld(detail, is_undecided=True)
    return unavailable
