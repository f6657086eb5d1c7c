"""Work out which pairs to request from the sources, and whether they can provide them."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from itertools import combinations
from typing import Final
from urllib.parse import urlsplit

from gossip_price.markets.conversions import Derived, find_factors, order_derived
from gossip_price.markets.presets import PRESETS
from gossip_price.markets.sources import Source

#: A warning quotes the reasons of at most this many sources.
_REASONS_MAX: Final = 3
_EXCHANGE_BY_HOST: Final = {
    urlsplit(source.url).hostname: name.partition("-")[0] for name, source in PRESETS.items()
}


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
            currency, is_base = following, not is_forward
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


def _provides_rate(source: Source, pair: str) -> bool:
    return source.names_base and source.find_rate(pair) == "" and not source.find_exclusion(pair)


def find_coverage_problem(
    pairs: Iterable[str], sources: Sequence[Source], derived: Derived
) -> str | None:
    """Return an error message if the sources cannot price all of `pairs`, otherwise None.

    This happens if a source would return the same price for different pairs, if no source can
    provide a pair, or if no source provides the rate that converts another source's quote currency.
    `derived` is the result of `resolve_derived`.
    """
    requested = list_requested_pairs(pairs, (), derived)
    for source in sources:
        if source.is_ambiguous(requested):
            return (
                f"{source.name} would return the same price for different pairs; add {{base}},"
                f" {{quote}} or {{pair}} to its url or path"
            )
    for pair in requested:
        if sources and all(source.find_rate(pair) is None for source in sources):
            return f"no source provides {pair}; add one that does, such as coinbase or kraken"
        for source in sources:
            rate = source.find_rate(pair)
            if (
                rate
                and not source.find_exclusion(pair)
                and not all(
                    any(_provides_rate(other, part) for other in sources)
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


def list_provider_warnings(
    pairs: Iterable[str], sources: Sequence[Source], derived: Derived
) -> list[str]:
    """Return a warning for each way in which one provider counts as several sources.

    `derived` is the result of `resolve_derived`.
    """
    warnings = [
        f"{one.name} and {other.name} have the same provider but count as two sources; remove one,"
        " or raise minSources by one"
        for one, other in combinations(sources, 2)
        if _get_provider(one) == _get_provider(other)
    ]
    rates = dict.fromkeys(
        rate
        for pair in list_requested_pairs(pairs, (), derived)
        for source in sources
        if (rate := source.find_rate(pair)) and not source.find_exclusion(pair)
    )
    for part in list_requested_pairs(rates, (), derived):
        names = [source.name for source in sources if _provides_rate(source, part)]
        if len(names) == 1:
            warnings.append(explain_sole_rate(names[0], part))
    return warnings


def explain_sole_rate(name: str, rate: str) -> str:
    """Return the warning for a conversion rate that only the source `name` lists."""
    return (
        f"only {name} lists the conversion rate {rate}, so it controls every converted price; add"
        " another source that lists it"
    )


def _get_provider(source: Source) -> object:
    """Return a value that is equal for two sources if they are known to share their prices."""
    if source.chain is not None:
        return source.chain.id, source.chain.markets
    exchange = _EXCHANGE_BY_HOST.get(urlsplit(source.url).hostname)
    # One endpoint may be split between two sources by `exclude`, for assets in different units.
    return exchange or (source.url, source.path, source.aliases, source.quotes, source.scale)


def list_excluded(pairs: Iterable[str], sources: Sequence[Source], derived: Derived) -> list[str]:
    """Return a warning for each needed pair that no source will be asked for.

    These are not errors, because the network's other pairs still get prices.
    """
    return [
        f"{pair} will have no price ({'; '.join(reasons[:_REASONS_MAX])}); correct the symbol, set"
        " the source's aliases or add another source"
        for pair in list_requested_pairs(pairs, (), resolve_derived(derived, sources))
        if all(source.find_exclusion(pair) for source in sources)
        and (reasons := [f"{one.name}: {one.find_exclusion(pair)}" for one in sources])
    ]
