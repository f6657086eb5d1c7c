"""The index that finds the round of a packed price from its id.

A B-tree over 32-byte ids would be several times larger than the packed prices. This index stores 5
bytes per price in rows keyed by day and by the id's first 10 bits. A lookup reads one row per day
and returns candidate rounds, whose reports the caller must check.
"""

from __future__ import annotations

from collections import defaultdict
from typing import Final

from gossip_price.adapters.postgres.connection import Connection
from gossip_price.network.document import DAY_S

#: An entry locates a round to within this many seconds, so that a time of day fits in two bytes.
WINDOW_S: Final = 2
_TAG_BYTES: Final = 3
ENTRY_BYTES: Final = _TAG_BYTES + 2
BUCKETS: Final = 1_024
#: Appending rewrites a row, so a row of this size is closed and another is started.
ROW_BYTES: Final = 16_384
#: The part of a row that is read. Only a tampered row is larger.
READ_BYTES: Final = 1_000_000
#: A year of 200 pairs at 5 s gives 0.07 false candidates per lookup, so only a tampered index
#: reaches this limit.
_CANDIDATES_MAX: Final = 64

_APPEND: Final = f"""
WITH given AS (
    SELECT * FROM unnest($1::bigint[], $2::bigint[], $3::bytea[]) AS given (day, bucket, entries)
), appended AS (
    UPDATE packed_ids AS i SET entries = i.entries || given.entries FROM given
    WHERE i.bucket = given.bucket AND i.day = given.day AND octet_length(i.entries) < {ROW_BYTES}
    RETURNING i.day, i.bucket
)
INSERT INTO packed_ids (day, bucket, entries)
SELECT day, bucket, entries FROM given
WHERE (day, bucket) NOT IN (SELECT day, bucket FROM appended)
"""  # noqa: S608  # only a constant is interpolated

_FIND: Final = f"""
SELECT day, substr(entries, 1, {READ_BYTES}) AS entries FROM packed_ids
WHERE bucket = $1 AND position($2::bytea IN entries) > 0
LIMIT {_CANDIDATES_MAX}
"""  # noqa: S608  # only constants are interpolated


class IdBatch:
    """Collects the ids of newly packed prices, to be written with one statement."""

    def __init__(self) -> None:
        self._entries: defaultdict[tuple[int, int], bytearray] = defaultdict(bytearray)

    def add(self, round_: int, id_: bytes) -> None:
        """Add one price."""
        bucket, entry = make_entry(round_, id_)
        self._entries[round_ // DAY_S, bucket] += entry

    async def write(self, connection: Connection) -> None:
        """Append the collected entries to the index."""
        days = [day for day, _ in self._entries]
        buckets = [bucket for _, bucket in self._entries]
        await connection.execute(_APPEND, days, buckets, list(map(bytes, self._entries.values())))


def make_entry(round_: int, id_: bytes) -> tuple[int, bytes]:
    """Return the bucket and the entry of a price."""
    window = (round_ % DAY_S // WINDOW_S).to_bytes(2, "big")
    return _get_bucket(id_), id_[-_TAG_BYTES:] + window


async def find_windows(connection: Connection, id_: bytes) -> list[int]:
    """Return the start times of the WINDOW_S-second windows that may contain the price `id_`."""
    tag = id_[-_TAG_BYTES:]
    windows: set[int] = set()
    for day, entries in await connection.fetch(_FIND, _get_bucket(id_), tag):
        at = entries.find(tag)
        while at >= 0 and len(windows) < _CANDIDATES_MAX:
            if at % ENTRY_BYTES == 0:
                window = int.from_bytes(entries[at + _TAG_BYTES : at + ENTRY_BYTES], "big")
                windows.add(day * DAY_S + window * WINDOW_S)
            at = entries.find(tag, at + ENTRY_BYTES - at % ENTRY_BYTES)
    return sorted(windows)


def _get_bucket(id_: bytes) -> int:
    return int.from_bytes(id_[:2], "big") >> 6
