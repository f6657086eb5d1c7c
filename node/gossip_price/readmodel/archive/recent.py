"""Recent settled prices, read from this node's journal and memory without the database.

Diagnostic events indicate which reports have settled and which are stored. No method reads
more than a fixed number of reports, however long the journal is.
"""

from __future__ import annotations

import asyncio
from bisect import bisect_left
from collections.abc import Callable, Collection, Iterator
from contextlib import suppress
from itertools import islice
from typing import Any, Final, NamedTuple, Protocol

from gossip_price.core.events import Diagnostic, DiagnosticKind, RestoredState
from gossip_price.core.limits import JOURNAL_AGE_S
from gossip_price.network.document import INTEGER_MAX, Document
from gossip_price.network.epochs import EpochChain
from gossip_price.ports import JournalError
from gossip_price.proofs.merkle import compute_leaf
from gossip_price.proofs.types import (
    Key,
    ProvenRecord,
    compute_price_id,
    pack_prices,
    unpack_prices,
)
from gossip_price.readmodel.archive.found import FoundPrice
from gossip_price.readmodel.archive.settled import LEAVES_MAX, SettledReport, index_pairs
from gossip_price.readmodel.horizon import compute_horizon

#: Maximum settled reports to track for the case that the journal cannot be written (a full disk).
#: An hour at 15 s has 240, and the state machine keeps few more than that in memory.
KEYS_MAX: Final = 4_096
#: Maximum number of reports whose storage time is remembered.
STORED_MAX: Final = 4_096
#: Maximum entries (4 MB) in the index from price ID to report. Other IDs need a database query.
IDS_MAX: Final = 16_384
#: Maximum reports that a search reads in addition to those that it returns.
LOOK_MAX: Final = 1_024
#: Settled reports searched for the latest prices before the journal's index is used. The index
#: lacks reports that are only in memory, and may point to one that has not settled.
LATEST_LOOK: Final = 32
#: Reports per journal read.
_BATCH: Final = 16
#: A key after all others.
END: Final[Key] = (INTEGER_MAX, b"")
_NEVER: Final = INTEGER_MAX
#: The events after which a read can give another result.
_CHANGES: Final = frozenset(
    {
        DiagnosticKind.PROVEN,
        DiagnosticKind.COSIGNED,
        DiagnosticKind.SETTLED,
        DiagnosticKind.STORED,
        DiagnosticKind.CLOCK_STEPPED,
    }
)

_Index = dict[bytes, tuple[bytes, str]]
"""The report ID and pair by price ID."""


class ReportJournal(Protocol):
    """The journal queries that `RecentPrices` needs."""

    def find_proven(self, id_: bytes) -> tuple[ProvenRecord, bool] | None:
        """Return the proven report with this ID and whether it is stored, or None.

        Raises JournalError.
        """

    def find_latest(self, epoch: bytes, place: int) -> tuple[ProvenRecord, bool] | None:
        """Return an epoch's newest report with a price at `place`, or None if none is known.

        Raises JournalError.
        """

    def get_dropped_before(self) -> int:
        """Return the round before which reports may have been dropped to free space."""

    def read_newest(
        self, before: Key, from_round: int, limit: int
    ) -> tuple[tuple[ProvenRecord, bool], ...]:
        """Return proven reports before the (round, ID) key `before`, newest first.

        Each is paired with whether it is stored. Raises JournalError.
        """


class Wanted(NamedTuple):
    """The prices of a page: those of `pair`, or else of all pairs, with or without the edges."""

    pair: str | None
    has_edges: bool = True

    def select(self, document: Document) -> tuple[str, ...]:
        """Return the pairs to read from a report of this epoch."""
        if self.pair is not None:
            return (self.pair,)
        return document.pairs if self.has_edges else document.listed_pairs


class RecentPage(NamedTuple):
    """Prices, newest first. This node's records are complete from round `complete_from` on.

    If the search stopped at its limit, `stopped_at` is the oldest round that it covered.
    """

    prices: list[FoundPrice]
    complete_from: int
    stopped_at: int | None = None


class RecentPrices:
    """Serves settled prices from this node's journal and memory.

    `remembered` is the journal's content at startup. `find_settled` looks up a report in the state
    machine's memory, and `wall_ms` is the clock. `live_from` is the time in Unix seconds at which
    the process started or its clock last stepped back, so it has followed every round since then.
    """

    def __init__(
        self,
        journal: ReportJournal,
        remembered: RestoredState,
        *,
        get_chain: Callable[[], EpochChain],
        find_settled: Callable[[bytes], ProvenRecord | None],
        wall_ms: Callable[[], int],
    ) -> None:
        self._journal = journal
        self._get_chain = get_chain
        self._find_settled = find_settled
        self._wall_ms = wall_ms
        self._journal_created_s = -(-remembered.journal_created_ms // 1000)
        self.live_from = -(-wall_ms() // 1000)
        #: Counts the changes to proven reports, the steps of the clock, and replayed reports.
        self.changes = 0
        #: Proven reports that may still gain signers. Restored ones settle soon after startup.
        self._unsettled = {record.id for record in remembered.proven}
        #: The sorted (round, ID) keys of the reports that have settled since this process started.
        self._keys: list[Key] = []
        self._is_journal_readable = True
        self._stored_ms: dict[bytes, int] = {}
        #: The index is built on the first lookup.
        self._reports: _Index | None = None
        #: The reports that settled after the last lookup, as far as the index has room for them.
        self._unindexed: list[tuple[bytes, Document, bytes]] = []
        self._is_indexed = False
        self._index_lock = asyncio.Lock()

    @property
    def complete_from(self) -> int:
        """The round from which this node's records are complete, as of the latest read."""
        if not self._is_journal_readable:
            # Memory is complete only after its oldest round, which may be partly evicted.
            return max(self.live_from, self._keys[0][0] + 1) if self._keys else _NEVER
        expired_s = self._wall_ms() // 1000 - JOURNAL_AGE_S
        # A clock that was ahead may have dated the journal in the future.
        created_s = min(self._journal_created_s, self.live_from)
        return max(created_s, expired_s, self._journal.get_dropped_before())

    def get_end(self) -> Key:
        """Return the key before which prices are served. Later rounds are ahead of the clock."""
        return compute_horizon(self._wall_ms() / 1000), b""

    def observe(self, diagnostic: Diagnostic) -> None:
        """Record that a report was proven, settled or stored."""
        self.changes += diagnostic.kind in _CHANGES
        match diagnostic.kind:
            case DiagnosticKind.PROVEN:
                self._unsettled.add(diagnostic.id)
            case DiagnosticKind.SETTLED:
                self._unsettled.discard(diagnostic.id)
                key = (diagnostic.round, diagnostic.id)
                place = bisect_left(self._keys, key)
                if self._keys[place : place + 1] != [key]:
                    self._keys.insert(place, key)
                    del self._keys[:-KEYS_MAX]
                document = self._get_chain().find(diagnostic.epoch)
                if self._reports is not None and document is not None:
                    self._unindexed.append(
                        (diagnostic.id, document, pack_prices(diagnostic.prices))
                    )
                    del self._unindexed[: -1 - IDS_MAX // len(document.pairs)]
            case DiagnosticKind.STORED:
                self._stored_ms.setdefault(diagnostic.id, self._wall_ms())
                _trim(self._stored_ms, STORED_MAX)
            case DiagnosticKind.CLOCK_STEPPED if diagnostic.ms < 0:
                self.live_from = -(-self._wall_ms() // 1000)

    def walk(self, before: Key, from_round: int) -> Iterator[tuple[int, SettledReport | None]]:
        """Yield the round and report of each key before `before`, newest first, to `from_round`.

        The report is None if it has not settled or its epoch is unknown. The caller must limit the
        number of items that it takes.
        """
        while True:
            try:
                rows = self._journal.read_newest(before, from_round, _BATCH)
                self._is_journal_readable = True
            except JournalError:
                rows = ()
                self._is_journal_readable = False
            found = {(row[0].signed.report.round, row[0].id): row for row in rows}
            last = min(found) if len(rows) == _BATCH else (from_round, b"")
            # Memory has the reports that the journal failed to record.
            kept = self._keys[bisect_left(self._keys, last) : bisect_left(self._keys, before)]
            for key in sorted({*found, *kept}, reverse=True):
                row = found.get(key)
                yield key[0], self._find_in_memory(key[1]) if row is None else self._to_report(*row)
            if len(rows) < _BATCH:
                return
            before = last

    async def read_page(
        self, wanted: Wanted, before: Key, from_round: int, limit: int
    ) -> RecentPage:
        """Return the `limit` newest prices before the key `before`, back to `from_round`."""
        prices: list[FoundPrice] = []
        pair = wanted.pair
        stopped_at = await self._collect(prices, wanted, before, from_round, limit)
        complete_from = self.complete_from
        if pair is not None and stopped_at is not None:
            latest = self._find_indexed(pair)
            if latest is None:
                # Only a report written by an older release can have a price, so use the database.
                complete_from = max(complete_from, stopped_at)
                stopped_at = None
            elif (round_ := latest[0].signed.report.round) < stopped_at:
                before = round_ + 1, b""
                stopped_at = await self._collect(prices, wanted, before, from_round, limit)
        prices.sort(key=lambda price: price.key, reverse=True)
        return RecentPage(prices[:limit], complete_from, stopped_at)

    def iter_latest(self, pairs: Collection[str]) -> Iterator[tuple[SettledReport, list[str]]]:
        """Yield reports, newest first, each with the pairs for which it has the latest price.

        Items without pairs are included, so that the caller can yield to the event loop regularly.
        """
        wanted = list(pairs)
        end = self.get_end()
        reports = (report for _, report in islice(self.walk(end, 0), LOOK_MAX) if report)
        report = None
        for report, priced in _take_priced(islice(reports, LATEST_LOOK), wanted):
            yield report, priced
        older: dict[bytes, tuple[SettledReport, list[str]]] = {}
        hidden = []
        for pair in wanted:
            row = self._find_indexed(pair)
            if row is not None and row[0].signed.report.round >= end[0]:
                hidden.append(pair)
            elif row is not None and (indexed := self._to_report(*row)) is not None:
                older.setdefault(indexed.record.id, (indexed, []))[1].append(pair)
            if report is not None:
                yield report, []
        # The index knows only a pair's highest round, so it cannot help if that round is ahead.
        for report, priced in _take_priced(reports, hidden):
            if priced:
                older.setdefault(report.record.id, (report, []))[1].extend(priced)
            yield report, []
        yield from sorted(older.values(), key=lambda one: one[0].round, reverse=True)

    def list_latest(self, pairs: Collection[str]) -> list[FoundPrice]:
        """Return the latest prices without yielding to the event loop, for use at startup.

        The oldest are omitted if their proofs would exceed LEAVES_MAX.
        """
        reports = ((report, priced) for report, priced in self.iter_latest(pairs) if priced)
        return [
            price
            for report, priced in islice(reports, LEAVES_MAX // len(pairs))
            for price in report.list_prices(priced)
        ]

    async def find(self, id_: bytes) -> FoundPrice | None:
        """Return the settled price with this ID, or None if it is not among the recent ones."""
        report_id, pair = (await self._require_index()).get(id_, (None, ""))
        if report_id is None or report_id in self._unsettled:
            return None
        try:
            found = self._journal.find_proven(report_id)
        except JournalError:
            found = None
        report = self._find_in_memory(report_id) if found is None else self._to_report(*found)
        prices = report.list_prices((pair,)) if report is not None else []
        return next((price for price in prices if price.row.id == id_), None)

    async def _collect(
        self, prices: list[FoundPrice], wanted: Wanted, before: Key, from_round: int, limit: int
    ) -> int | None:
        """Extend `prices` to at least `limit`. Return the last round read if LOOK_MAX ended that.

        Each round is read completely, because prices within a round are ordered by price ID and not
        by report.
        """
        last = before[0]
        skipped = 0
        # The previous page may have ended in the middle of a round, so read that round again.
        for round_, report in self.walk((last + 1, b"") if before[1] else before, from_round):
            if round_ < last and len(prices) >= limit:
                break
            if round_ < last and skipped >= LOOK_MAX:
                return last
            last = round_
            if report is not None and (
                listed := report.list_prices(wanted.select(report.document))
            ):
                prices += [price for price in listed if price.key < before]
            else:
                skipped += 1
            await asyncio.sleep(0)
        return None

    def _find_indexed(self, pair: str) -> tuple[ProvenRecord, bool] | None:
        """Return the newest report with a price of `pair` that the journal's index knows."""
        complete_from = self.complete_from
        for document in reversed(self._get_chain().documents):
            place = index_pairs(document).get(pair)
            with suppress(JournalError):
                if place is not None and (row := self._journal.find_latest(document.hash, place)):
                    return row
            if document.start <= complete_from:
                break
        return None

    async def _require_index(self) -> _Index:
        """Return the index from price ID to report ID, building it on the first call."""
        async with self._index_lock:
            if self._reports is None or not self._is_indexed:
                # `observe` queues the reports that settle meanwhile.
                self._reports = {}
                newest_first: _Index = {}
                for _, report in islice(self.walk(END, 0), LOOK_MAX):
                    if report is not None:
                        if (
                            len(newest_first) + len(report.document.pairs) > IDS_MAX
                            and newest_first
                        ):
                            break
                        prices = unpack_prices(report.record.signed.prices)
                        _index(newest_first, report.record.id, report.document, prices)
                    await asyncio.sleep(0)
                self._reports = dict(reversed(newest_first.items())) | self._reports
                self._is_indexed = True
            while self._unindexed:
                id_, document, packed = self._unindexed.pop(0)
                _index(self._reports, id_, document, unpack_prices(packed))
                await asyncio.sleep(0)
            return self._reports

    def _find_in_memory(self, id_: bytes) -> SettledReport | None:
        """Look up a report in the state machine's memory, which works even if the journal fails."""
        record = self._find_settled(id_)
        return None if record is None else self._to_report(record, False)

    def _to_report(self, record: ProvenRecord, is_stored: bool) -> SettledReport | None:
        document = self._get_chain().find(record.signed.report.epoch)
        if document is None or record.id in self._unsettled:
            return None
        if not record.signed.observations:
            # The journal drops observations once they are stored, but memory has recent ones.
            record = self._find_settled(record.id) or record
        stored_ms = self._stored_ms.get(record.id)
        return SettledReport(record, document, is_stored or stored_ms is not None, stored_ms)


def _take_priced(
    reports: Iterator[SettledReport], wanted: list[str]
) -> Iterator[tuple[SettledReport, list[str]]]:
    """Yield each report with the pairs of `wanted` that it prices, and remove those from it."""
    while wanted and (report := next(reports, None)):
        priced = {pair: None for pair in wanted if report.get_price(pair)}
        wanted[:] = [pair for pair in wanted if pair not in priced]
        yield report, list(priced)


def _index(reports: _Index, id_: bytes, document: Document, prices: tuple[int, ...]) -> None:
    for pair, price in zip(document.pairs, prices, strict=True):
        if price:
            reports[compute_price_id(id_, compute_leaf(pair, price))] = id_, pair
    _trim(reports, IDS_MAX)


def _trim(mapping: dict[bytes, Any], size: int) -> None:
    """Remove the oldest entries until at most `size` remain."""
    for key in list(islice(mapping, max(0, len(mapping) - size))):
        del mapping[key]
