"""Check one day of `packed_ids` against the packed reports.

The index is ordered by id and the reports by time. The check therefore first collects the expected
entries in memory, and then compares them with the stored ones. Both take several steps.
"""

# ruff: noqa: S608  # only constants are interpolated

from __future__ import annotations

from collections import defaultdict
from collections.abc import Awaitable, Callable, Mapping
from typing import Final

from gossip_price.adapters.postgres.connection import Connection
from gossip_price.adapters.postgres.derived.fault import Fault, format_day
from gossip_price.adapters.postgres.packed import read_packed
from gossip_price.adapters.postgres.packed_ids import (
    BUCKETS,
    ENTRY_BYTES,
    READ_BYTES,
    ROW_BYTES,
    make_entry,
)
from gossip_price.network.document import DAY_S, Document
from gossip_price.proofs.merkle import PriceTree, compute_leaves
from gossip_price.proofs.packed import PackedReport, decode_cells
from gossip_price.proofs.types import compute_price_id

#: Entries held in memory, which is 20 MB. A larger day is read once for each share of the buckets.
ENTRIES_MAX: Final = 4_000_000
#: Entries compared in one step, and prices hashed between two pauses.
STEP_ENTRIES: Final = 100_000
_PAUSE_PRICES: Final = 100
_SMALLINT_MAX: Final = 2**15 - 1

_IN_DAY: Final = "packed_reports WHERE round >= $1 AND round <= $2"
_COUNT_CELLS: Final = f"SELECT coalesce(sum(octet_length(prices) / width), 0) FROM {_IN_DAY}"
_SUM_ROUNDS: Final = f"SELECT count(*), coalesce(sum(round), 0) FROM {_IN_DAY}"
_READ: Final = f"""
SELECT bucket, substr(entries, 1, {READ_BYTES}) FROM packed_ids
WHERE day = $1::bigint AND bucket BETWEEN $2 AND $3
"""
_DELETE: Final = "DELETE FROM packed_ids WHERE day = $1::bigint AND bucket = ANY ($2)"
_INSERT: Final = "INSERT INTO packed_ids (day, bucket, entries) VALUES ($1, $2, $3)"


class IdCheck:
    """The check of the day from `first` to `last`. Call `take_step` until `is_done`.

    Extra entries are tolerated if the day is expiring, or if it has an invalid report, whose
    entries cannot be computed.
    """

    def __init__(self, first: int, last: int, *, is_expiring: bool, repairs: bool) -> None:
        self._first = first
        self._last = last
        self._repairs = repairs
        self._keeps_extra = is_expiring
        #: The buckets that are left to compare in the current share, and the size of a share.
        self._share = range(0)
        self._share_size = 0
        self._position = first
        self._expected: defaultdict[int, bytearray] = defaultdict(bytearray)
        #: The number of reports read and the sum of their rounds.
        self._seen = (0, 0)
        self._has_fault = False
        self.is_done = False

    async def take_step(
        self,
        connection: Connection,
        documents: Mapping[bytes, Document],
        find_last: Callable[[Connection, int, int], Awaitable[int]],
        pause: Callable[[], Awaitable[None]],
    ) -> list[Fault]:
        """Collect or compare some entries. `find_last` shortens a range of rounds to one step."""
        if not self._share:
            await self._start_share(connection)
        if self._position <= self._last:
            last = await find_last(connection, self._position, self._last)
            await self._collect(connection, documents, last, pause)
            if last < self._last:
                return []
        if tuple(*await connection.fetch(_SUM_ROUNDS, self._first, self._last)) != self._seen:
            self.is_done = True  # Compaction or retention changed the day between two steps.
            return []
        is_new = await self._compare(connection, pause) and not self._has_fault
        self._has_fault |= is_new
        self.is_done = self._share.start == BUCKETS
        detail = (
            f"the index of price IDs for {format_day(self._first)} differs from the compacted"
            " prices"
        )
        return [Fault("packed_ids", detail)] if is_new else []

    async def _start_share(self, connection: Connection) -> None:
        if not self._share_size:
            cells = await connection.fetchval(_COUNT_CELLS, self._first, self._last)
            self._share_size = max(1, BUCKETS * ENTRIES_MAX // max(1, cells))
        self._share = range(self._share.stop, min(BUCKETS, self._share.stop + self._share_size))
        self._position = self._first
        self._seen = (0, 0)

    async def _collect(
        self,
        connection: Connection,
        documents: Mapping[bytes, Document],
        last: int,
        pause: Callable[[], Awaitable[None]],
    ) -> None:
        hashed = 0
        async for packed in read_packed(connection, self._position, min(last + 1, 2**63 - 1)):
            self._seen = (self._seen[0] + 1, self._seen[1] + packed.round)
            ids = _compute_ids(packed, documents.get(packed.epoch))
            self._keeps_extra |= not ids
            for id_ in ids:
                bucket, entry = make_entry(packed.round, id_)
                if bucket in self._share:
                    self._expected[bucket] += entry
            if (hashed := hashed + len(ids) + 1) >= _PAUSE_PRICES:
                hashed = 0
                await pause()
        self._position = last + 1

    async def _compare(self, connection: Connection, pause: Callable[[], Awaitable[None]]) -> bool:
        """Compare the next buckets of the share, and return whether any of them differs."""
        size = max(map(len, self._expected.values()), default=0) // ENTRY_BYTES
        count = max(1, STEP_ENTRIES // max(1, size))
        buckets = self._share[:count]
        self._share = self._share[count:]
        expected = {one: bytes(self._expected.pop(one)) for one in buckets if one in self._expected}
        missing = {bucket: _split(entries) for bucket, entries in expected.items()}
        extra: set[int] = set()
        # The first and last step include the buckets that no id has.
        bounds = (
            buckets.start or -_SMALLINT_MAX - 1,
            buckets[-1] if buckets.stop < BUCKETS else _SMALLINT_MAX,
        )
        day = self._first // DAY_S
        compared = 0
        async for bucket, entries in connection.cursor(_READ, day, *bounds, prefetch=50):
            stored = _split(entries)
            if not self._keeps_extra and not stored <= _split(expected.get(bucket, b"")):
                extra.add(bucket)
            missing.get(bucket, set()).difference_update(stored)
            if (compared := compared + len(stored) + 1) >= 20 * _PAUSE_PRICES:
                compared = 0
                await pause()
        added = {bucket: b"".join(sorted(left)) for bucket, left in missing.items() if left}
        if self._repairs and (extra or added):
            added |= {bucket: expected.get(bucket, b"") for bucket in extra}
            await connection.execute(_DELETE, day, list(extra))
            size = ROW_BYTES - ROW_BYTES % ENTRY_BYTES
            rows = [
                (day, bucket, entries[at : at + size])
                for bucket, entries in added.items()
                for at in range(0, len(entries), size)
            ]
            await connection.executemany(_INSERT, rows)
        return bool(extra or added)


def _compute_ids(packed: PackedReport, document: Document | None) -> list[bytes]:
    """Return the ids of a report's prices, or none if the prices do not lead to its root."""
    if document is None or len(packed.prices) != packed.width * len(document.pairs):
        return []
    try:
        leaves = compute_leaves(document.pairs, decode_cells(packed.width, packed.prices))
        report_id = packed.report.compute_id(document.separator)
    except (ValueError, OverflowError):
        return []
    # `make_price_tree` would push the trees of current rounds out of its cache.
    if not leaves or PriceTree(leaves).root != packed.root:
        return []
    return [compute_price_id(report_id, leaf) for leaf in leaves]


def _split(entries: bytes) -> set[bytes]:
    return {entries[at : at + ENTRY_BYTES] for at in range(0, len(entries), ENTRY_BYTES)}
