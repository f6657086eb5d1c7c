"""Work out which pairs to request from the sources, and whether they can provide them."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Final

from gossip_price.markets.ambiguity import explain_ambiguity
from gossip_price.markets.conversions import Derived, find_factors, order_derived
from gossip_price.markets.price_policy import PriceBounds
from gossip_price.markets.sources import Source

#: A warning quotes the reasons of at most this many sources.
_REASONS_MAX: Final = 3


def assign_pairs(
    sources: Iterable[Source], bounds: Mapping[str, PriceBounds]
) -> tuple[Source, ...]:
    """Return the sources, each with the pairs that name it and those that name only others."""
    lists = {pair: limits.sources for pair, limits in bounds.items() if limits.sources}
    if not lists:
        return tuple(sources)
    assigned = []
    for source in sources:
        named_by = frozenset(pair for pair, names in lists.items() if source.name in names)
        assigned.append(replace(source, named_by=named_by, unassigned=frozenset(lists) - named_by))
    return tuple(assigned)


def resolve_derived(derived: Derived, sources: Iterable[Source]) -> Derived:
    """Return `derived` with components reversed where a symbol would otherwise change its meaning.

    In a table of currency rates, RON is a token as a base and the leu as a quote. ETH-RON must then
    use USD-RON instead of RON-USD. A pair that becomes its own component is no longer derived.
    Raises ValueError if no orientation keeps the meanings, or if the result has a cycle.
    """
    two_meanings = {code for source in sources for code in source.list_two_meanings()}
    resolved = {}
    for pair, parts in derived.items():
        currency, _, quote = pair.partition("-")
        is_base = True  # whether the previous pair has `currency` as its base
        oriented = []
        for part, is_inverted in find_factors(pair, parts):
            following = part.split("-")[0 if is_inverted else 1]
            is_forward = not is_inverted
            if currency in two_meanings:
                is_forward = is_base
            elif following == quote and quote in two_meanings:
                is_forward = True
            oriented.append(f"{currency}-{following}" if is_forward else f"{following}-{currency}")
            currency = following
            is_base = not is_forward
        if quote in two_meanings and is_base:
            raise ValueError(
                f"{pair}: {quote} would denote a token in {oriented[-1]} but is a currency here;"
                " derive the pair through another currency, such as USD"
            )
        if oriented != [pair]:
            resolved[pair] = tuple(oriented)
    order_derived(resolved)
    return resolved


def list_requested_pairs(
    pairs: Iterable[str], sources: Iterable[Source], derived: Derived
) -> tuple[str, ...]:
    """Return the pairs to request from the sources in order to price all of `pairs`.

    A derived pair is replaced by its inputs. The rates needed to convert a source's quote currency
    are added.
    """
    requested: dict[str, None] = {}

    def add(pair: str) -> None:
        for part in derived.get(pair, ()):
            add(part)
        if pair not in derived:
            requested[pair] = None

    for pair in pairs:
        add(pair)
    for source in sources:
        for pair in tuple(requested):
            if (rate := source.find_rate(pair)) and not source.find_exclusion(pair):
                add(rate)
    return tuple(requested)


def provides_rate(source: Source, pair: str) -> bool:
    """Return whether a source is asked for a conversion rate, and needs no other to convert it."""
    # Unless the rate names it, a source with one price would return that of another pair.
    can_have_it = source.names_base or pair in source.named_by
    return can_have_it and source.find_rate(pair) == "" and not source.find_exclusion(pair)


def find_coverage_problem(
    pairs: Iterable[str], sources: Sequence[Source], derived: Derived
) -> str | None:
    """Return an error message if the sources cannot price all of `pairs`, otherwise None.

    This happens if a source would return the same price for different pairs, if no source can
    provide a pair, or if no source provides the rate that converts another source's quote currency.
    `derived` is the result of `resolve_derived`.
    """
    requested = list_requested_pairs(pairs, (), derived)
    sources = [source.reserve(requested) for source in sources]
    for source in sources:
        if source.is_ambiguous(requested):
            return explain_ambiguity(source, requested)
    for pair in requested:
        if sources and all(source.find_rate(pair) is None for source in sources):
            return f"no source provides {pair}; add one that does, such as coinbase or kraken"
        for source in sources:
            rate = source.find_rate(pair)
            if (
                rate
                and not source.find_exclusion(pair)
                and not all(
                    any(provides_rate(other, part) for other in sources)
                    for part in list_requested_pairs([rate], (), derived)
                )
            ):
                theirs, _, ours = rate.partition("-")
                return (
                    f"{source.name} quotes prices in {theirs} instead of {ours}, and no other"
                    f" source provides the {rate} rate; add one that does, such as coinbase or"
                    " kraken"
                )
    return None


def list_excluded(pairs: Iterable[str], sources: Sequence[Source], derived: Derived) -> list[str]:
    """Return a warning for each needed pair that no source will be asked for.

    These are not errors, because the network's other pairs still get prices.
    """
    requested = list_requested_pairs(pairs, (), resolve_derived(derived, sources))
    sources = [source.reserve(requested) for source in sources]
    warnings = []
    for pair in requested:
        reasons = {one.name: one.find_exclusion(pair) for one in sources if one.is_assigned(pair)}
        if reasons and all(reasons.values()):
            shown = [f"{name}: {reason}" for name, reason in reasons.items()][:_REASONS_MAX]
            warnings.append(
                f"{pair} will have no price ({'; '.join(shown)}); correct the symbol, set the"
                " source's aliases or add another source"
            )
    return warnings
