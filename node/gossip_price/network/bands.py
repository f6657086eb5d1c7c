"""Bands: two ordinary pairs, the edges, that say how uncertain the price of a third pair is.

This module alone knows their names. The epoch has no field for bands, because released
verifiers would reject it: a pair has a band if the document also lists both of its edges.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple


class Edges(NamedTuple):
    """The names of the two pairs that form a band."""

    low: str
    high: str


def name_edges(pair: str) -> Edges:
    """Return the edges of a pair's band, such as ETH-USDLOW and ETH-USDHIGH for ETH-USD."""
    return Edges(f"{pair}LOW", f"{pair}HIGH")


def find_bands(pairs: Iterable[str]) -> dict[str, Edges]:
    """Return the edges of each pair that has a band among `pairs`. An edge has none of its own."""
    free = set(pairs)
    bands = {}
    for pair in sorted(free):
        if pair in free and free.issuperset(edges := name_edges(pair)):
            bands[pair] = edges
            free.difference_update(edges)
    return bands


def add_edges(pairs: Iterable[str], banded: Iterable[str]) -> tuple[str, ...]:
    """Return `pairs`, followed by the edges of those that are `banded`."""
    return (*pairs, *(edge for pair in banded for edge in name_edges(pair)))


def omit_edges(pairs: Iterable[str]) -> tuple[str, ...]:
    """Return `pairs` in their order, without the edges of the bands among them."""
    pairs = tuple(pairs)
    edges = {edge for band in find_bands(pairs).values() for edge in band}
    return tuple(pair for pair in pairs if pair not in edges)


def compute_confidence(price: int, low: int, high: int) -> int:
    """Return the larger distance from a price to the edges of its band.

    Each of the three is a median of its own, so the edges need not enclose the price.
    """
    return max(abs(price - low), abs(high - price))
