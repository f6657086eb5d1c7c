"""Compare the rules by which nodes price a pair, and keep those of a pair that is being removed.

A pair reaches all nodes at once, in an epoch, but its rules reach them one by one, in a rollout. A
node that has the pair without its rules can sign another token's price, or one in another unit.
"""

from __future__ import annotations

import hashlib
import json
from collections.abc import Collection, Mapping
from collections.abc import Set as AbstractSet
from dataclasses import replace
from typing import Final, NamedTuple
from urllib.parse import urlsplit

from pydantic import BaseModel

from gossip_price.markets.plan import Plan
from gossip_price.markets.price_bounds import (
    BOUNDED_PAIRS_MAX,
    BOUNDS_BYTES_MAX,
    find_bounds_problems,
    format_bounds,
    format_limits,
    parse_bounds,
)
from gossip_price.markets.price_policy import UNBOUNDED
from gossip_price.markets.readings import digest_readings
from gossip_price.markets.source_mapping import (
    DERIVED_MAX,
    EXCLUSIONS_MAX,
    format_source,
    parse_sources,
)
from gossip_price.markets.sources import Source
from gossip_price.spec.parts import NetworkSpec, PairSpec, get_name
from gossip_price_operator.model.values import Pricing

#: A source's fields that have entries for individual pairs or symbols.
_BY_PAIR: Final = dict.fromkeys(("aliases", "exclude", "quotes", "chain"))


class _Quote(NamedTuple):
    """A source's fields for all pairs, and its market, contract and conversion rate for one."""

    common: Mapping[str, object]
    market: str
    contract: object
    rate: str | None


class _Rules:
    """A node's `Pricing` for these pairs. Raises ValueError or TypeError if it is malformed."""

    def __init__(self, pricing: Pricing, pairs: Collection[str]) -> None:
        variables = dict(pricing)
        bounds = parse_bounds(variables.pop("GP_PRICE_BOUNDS", "{}"))
        sources = parse_sources(variables.pop("GP_SOURCES", ""))
        derived = dict(json.loads(variables.pop("GP_DERIVED", "{}")))
        #: The variables that apply to all pairs alike.
        self.general = variables
        min_sources = int(variables.get("GP_MINSOURCES", 1))
        self.plan = Plan(sorted(pairs), sources, derived, min_sources, bounds)
        self._quotes: dict[str, dict[str, _Quote]] = {}
        for source in sources:
            common = format_source(source) | _BY_PAIR
            for pair in self.plan.by_source[source.name].requested:
                market = source.find_market(pair).fill_element("{pair}")
                chain = source.chain
                contract = chain and (chain.id, chain.max_block_age, chain.find_market(market))
                quote = _Quote(common, market, contract, source.find_rate(pair))
                self._quotes.setdefault(pair, {})[source.name] = quote

    def find_quotes(self, pair: str) -> dict[str, _Quote]:
        """Return how each source that is asked for the pair finds its quote, by source name."""
        return self._quotes.get(pair, {})

    def describe(self, pair: str) -> object:
        """Return everything that decides the pair's price."""
        plan = self.plan
        return self.general, {
            one: (
                plan.bounds.get(one),
                plan.derived.get(one),
                self.find_quotes(one),
                row.needed if (row := plan.find_row(one)) else None,
            )
            for one in plan.list_inputs(pair)
        }


def _parse(pricing: Pricing, pairs: Collection[str]) -> _Rules | None:
    try:
        return _Rules(pricing, pairs)
    except (ValueError, TypeError):  # of format 1, or changed by another client
        return None


def _parse_sources(pricing: Pricing) -> Collection[Source]:
    try:
        return parse_sources(dict(pricing).get("GP_SOURCES", ""))
    except ValueError:
        return ()


def is_simulated(pricing: Pricing) -> bool:
    """Return whether any source provides simulated prices."""
    return any(source.simulated for source in _parse_sources(pricing))


def list_source_hosts(pricing: Pricing) -> set[str]:
    """Return the hosts from which the sources get their quotes."""
    return {urlsplit(source.url).netloc for source in _parse_sources(pricing)}


def list_restricted(pricing: Pricing, pairs: Collection[str]) -> list[str]:
    """Return the pairs with limits, also on a component, or that `keep_rules` left no source."""
    rules = _parse(pricing, pairs) if pairs else None
    if rules is None:
        return []
    plan = rules.plan
    return [
        pair
        for pair in pairs
        if not plan.list_components(pair).isdisjoint(plan.bounds)
        or not (pair in plan.derived or rules.find_quotes(pair))
    ]


def list_changed(running: Pricing, wanted: Pricing, pairs: Collection[str]) -> list[str]:
    """Return those of the pairs whose rules differ, or cannot be compared."""
    if not pairs or running == wanted:
        return []
    old, new = _parse(running, pairs), _parse(wanted, pairs)
    return [
        pair for pair in pairs if not (old and new and old.describe(pair) == new.describe(pair))
    ]


def hash_reading(pricing: Pricing, pair: str) -> str:
    """Return a hash of where and how a pair is read. Naming a source corrects no price."""
    rules = _parse(pricing, [pair])
    if rules is None:
        return hash_settings(pricing)
    return digest_readings(rules.plan, with_names=False)[pair]


def hash_sources(pricing: Pricing, pair: str) -> str:
    """Return a hash of all fields of a pair's sources. Other pairs do not affect it."""
    rules = _parse(pricing, [pair])
    if rules is None:
        return hash_settings(pricing)
    inputs = {}
    for one in rules.plan.list_inputs(pair):
        inputs[one] = (rules.plan.derived.get(one), rules.find_quotes(one))
    return hash_settings((rules.general.get("GP_WEIGHTS"), inputs))


def hash_limits(pricing: Pricing, pair: str) -> str:
    """Return a hash of the limits of a pair and its inputs. Other pairs do not affect it."""
    rules = _parse(pricing, [pair])
    if rules is None:
        return hash_settings(pricing)
    inputs = {}
    for one in rules.plan.list_inputs(pair):
        inputs[one] = format_limits(rules.plan.bounds.get(one, UNBOUNDED))
    return hash_settings((rules.general.get("GP_MINSOURCES"), inputs))


def hash_settings(value: object) -> str:
    """Return a hash that is stored, so a field that a later release adds must not change it."""
    text = json.dumps(value, sort_keys=True, default=_dump_model)
    return hashlib.sha256(text.encode()).hexdigest()[:16]


def _dump_model(model: BaseModel) -> object:
    return model.model_dump(mode="json", exclude_defaults=True)


def keep_rules(
    spec: NetworkSpec,
    running: Pricing,
    wanted: Pricing,
    *,
    removed: Collection[str],
    staying: Collection[str],
) -> NetworkSpec | None:
    """Return the spec for nodes that still sign the `removed` pairs, or None if it is too large.

    Those pairs keep their limits and formulas. A source that would quote them differently than
    before excludes them, so they can lose their last prices but never get a wrong one. The result
    stays the same once `running` is itself the result. For that, `removed` must also have the pairs
    whose rules are unchanged, because they can decide whether a source is ambiguous.
    """
    old, later = _parse(running, removed), _parse(wanted, staying)
    if old is None or later is None:
        return spec
    inputs = set().union(*map(old.plan.list_components, removed))
    # The others are needed with their new rules.
    own = inputs.difference(*map(later.plan.list_inputs, staying))
    kept, unusable = _restore_limits(spec, old.plan, own=own, shared=inputs - own - {*staying})
    derived = kept.price.derived
    restored = {
        "GP_DERIVED": json.dumps(derived),
        "GP_PRICE_BOUNDS": format_bounds(kept.price_bounds),
    }
    new = _parse((*wanted, *restored.items()), removed)
    excluded: dict[str, list[str]] = {source.name: [] for source in spec.price.sources}
    listed_with_limits = spec.price_bounds.keys() & spec.listed_pairs
    for pair in sorted(own - derived.keys() - listed_with_limits):
        same = _list_same_sources(old, new, pair, staying) if new and pair not in unusable else []
        for name in excluded.keys() - same:
            excluded[name].append(pair)
    sources = tuple(
        replace(one, exclude=tuple(dict.fromkeys((*one.exclude, *excluded[one.name]))))
        for one in spec.price.sources
    )
    kept = kept.model_copy(update={"price": kept.price.model_copy(update={"sources": sources})})
    fits = (
        all(len(one.exclude) <= EXCLUSIONS_MAX for one in sources)
        and len(derived) <= DERIVED_MAX
        and len(kept.price_bounds) <= BOUNDED_PAIRS_MAX
        and len(format_bounds(kept.price_bounds)) <= BOUNDS_BYTES_MAX
    )
    return kept if fits else None


def _restore_limits(
    spec: NetworkSpec, old: Plan, *, own: AbstractSet[str], shared: AbstractSet[str]
) -> tuple[NetworkSpec, set[str]]:
    """Return the spec with the old formulas of the `own` pairs, and the old limits that it lacks.

    Also returns the pairs whose old sources or minimum the spec's sources cannot meet.
    """
    price = spec.price
    derived = {pair: parts for pair, parts in price.derived.items() if pair not in own}
    derived |= {pair: tuple(old.derived[pair]) for pair in sorted(own & old.derived.keys())}
    components = tuple(entry for entry in price.components if get_name(entry) not in own)
    price = price.model_copy(update={"derived": derived, "components": components})
    spec = spec.model_copy(update={"price": price})
    entries = list(spec.pair_entries)
    unusable = set()
    for pair in sorted((own | shared) & (old.bounds.keys() - spec.price_bounds.keys())):
        bounds = old.bounds[pair]
        if any(find_bounds_problems({pair: bounds}, price.sources, derived)):
            bounds = bounds.price_only
            unusable.add(pair)
        entries.append(PairSpec.model_construct(name=pair, **bounds._asdict()))
    return spec.model_copy(update={"pair_entries": tuple(entries)}), unusable


def _list_same_sources(old: _Rules, new: _Rules, pair: str, staying: Collection[str]) -> list[str]:
    """Return the sources whose quotes of the pair mean and count the same under both rules.

    Excluding the others can lower what the pair needs, so there are none unless they are enough.
    """
    after = dict(new.find_quotes(pair))
    for source in new.plan.sources:
        # A source that cannot tell the pairs apart goes to the one that stays.
        successors = source.named_by.intersection(staying)
        if successors and source.list_missing_placeholders({pair, *successors}):
            after.pop(source.name, None)
    same = [
        name
        for name, quote in old.find_quotes(pair).items()
        if (old.general, quote) == (new.general, after.get(name))
        and (not quote.rate or old.describe(quote.rate) == new.describe(quote.rate))
    ]
    row = old.plan.find_row(pair)
    return same if row and not row.must_name and row.count_quotes(same) >= row.needed else []
