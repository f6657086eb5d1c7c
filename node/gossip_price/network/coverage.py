"""Work out which pairs to request from the sources, and whether they can provide them."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from gossip_price.network.conversions import Derived
from gossip_price.network.sources import Source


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
