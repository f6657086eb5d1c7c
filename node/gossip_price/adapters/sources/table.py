"""Recognise the readings of a request that are bare prices under the keys of one JSON object.

Coinbase's exchange rates have this form. Such prices need no path, book or time check of their own.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from gossip_price.markets.sources import Reading


class Table(NamedTuple):
    """Readings that differ from `sample` only in their pair and the last key of their path."""

    sample: Reading
    key_by_pair: dict[str, str]


def find_table(readings: Sequence[Reading]) -> Table | None:
    """Return the readings that form a table with the last one, or None if it is no bare price."""
    if not readings or not _is_bare(sample := readings[-1]):
        return None
    shape = _get_shape(sample)
    alike = (one for one in readings if _is_bare(one) and _get_shape(one) == shape)
    return Table(sample, {one.pair: one.path[-1] for one in alike})


def _is_bare(reading: Reading) -> bool:
    others = (reading.time_path, reading.volume_path, reading.bid_path, reading.change_path)
    return not any(others) and not reading.scale and "|" not in reading.path[-1]


def _get_shape(reading: Reading) -> object:
    return reading.path[:-1], reading.echoes, reading.is_inverted
