"""Refuse lists of pairs and bands that an epoch would not record as they were meant."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator

from gossip_price.network.bands import add_edges, find_bands, name_edges
from gossip_price.network.document import PAIR_PATTERN


def find_band_problems(listed: Collection[str], banded: Collection[str], how: str) -> Iterator[str]:
    """Yield an error for each band that cannot be named, and each that nobody asked for.

    `banded` are those of the `listed` pairs that should have a band. `how` says how to ask for one.
    """
    for pair in banded:
        if name := next((one for one in name_edges(pair) if not PAIR_PATTERN.fullmatch(one)), None):
            yield (
                f"{pair} cannot have a band, because the band is signed under names such as {name},"
                " whose part after the dash is longer than 12 characters; use a shorter symbol with"
                " the sources' aliases, or omit the band"
            )
    yield from find_named_edges(listed, banded)
    for pair, edges in find_bands(add_edges(listed, banded)).items():
        if pair not in banded:
            yield (
                f"the names {' and '.join(edges)} are reserved for the band of {pair}; if they are"
                f" markets, omit one of the three pairs; if you want a band, omit both and {how}"
            )


def find_named_edges(names: Iterable[str], banded: Iterable[str]) -> Iterator[str]:
    """Yield an error for each of `names` that is an edge of the band of a `banded` pair."""
    owners = {edge: pair for pair in banded for edge in name_edges(pair)}
    for name in sorted(owners.keys() & names):
        yield (
            f"{name} is an edge of the band of {owners[name]} (its low or high price), and cannot"
            " be used as a pair; omit it, or remove the band"
        )
