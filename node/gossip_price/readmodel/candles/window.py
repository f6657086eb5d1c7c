"""The prices of this node's most recent settled reports, kept in memory without their proofs."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from functools import lru_cache
from typing import Final, NamedTuple, Protocol

from gossip_price.core.events import Diagnostic, DiagnosticKind
from gossip_price.network.document import Document
from gossip_price.network.epochs import EpochChain
from gossip_price.ports import JournalError
from gossip_price.proofs.types import PRICE_BYTES, Key, Prices, ProvenRecord, pack_prices
from gossip_price.readmodel.archive import SettledReport
from gossip_price.readmodel.candles.values import Point
from gossip_price.readmodel.horizon import compute_horizon
from gossip_price.readmodel.newest_prices import NewestPrices

#: The window's limits. The first bounds the work of a request, and the second bounds memory.
REPORTS_MAX: Final = 2_048
BYTES_MAX: Final = 4 * 1024 * 1024
#: Reports per journal read at startup. A pending report comes with its large observations.
_BATCH: Final = 32


class NewestReports(Protocol):
    """The journal query that `PriceWindow` needs. It raises JournalError."""

    def read_newest(
        self, before: Key, from_round: int, limit: int
    ) -> tuple[tuple[ProvenRecord, bool], ...]:
        """Return proven reports before the (round, ID) key `before`, newest first."""


class _Origin(NamedTuple):
    round: int


class _Entry(NamedTuple):
    round: int
    id: bytes
    places: Mapping[str, int]
    prices: bytes

    def get_price(self, pair: str) -> int:
        place = self.places.get(pair)
        if place is None:
            return 0
        return int.from_bytes(self.prices[place * PRICE_BYTES : (place + 1) * PRICE_BYTES])


class PriceWindow:
    """The newest reports' prices, and each pair's latest price even if it is older than those.

    The window is filled from `journal` once, so no request reads the journal. `latest` holds the
    pairs' newest prices from before the restart. `changes` increases with every new report.
    Rounds that are ahead of the clock `wall_s` are omitted.
    """

    def __init__(
        self,
        journal: NewestReports,
        latest: Mapping[str, Point],
        get_chain: Callable[[], EpochChain],
        wall_s: Callable[[], int],
    ) -> None:
        self._wall_s = wall_s
        self._get_chain = get_chain
        self._entries: list[_Entry] = []
        self._size = 0
        self._latest: NewestPrices[_Origin] = NewestPrices(wall_s, prefers_higher=True)
        self.changes = 0
        self.add_latest(latest)
        # The engine reports a failing journal. The window then fills as rounds settle.
        with suppress(JournalError):
            self._restore_reports(journal)
        self._restore_latest()

    def add_latest(self, latest: Mapping[str, Point]) -> None:
        """Add the pairs' latest prices from before the restart, unless newer ones are known."""
        for pair, (round_, price) in latest.items():
            self._latest.add(pair, price, _Origin(round_))
        self.changes += 1

    def observe(self, diagnostic: Diagnostic) -> None:
        """Add a report when it settles."""
        if diagnostic.kind is not DiagnosticKind.SETTLED:
            return
        document = self._get_chain().find(diagnostic.epoch)
        if document is not None:
            self._settle(diagnostic.round, diagnostic.id, document, diagnostic.prices)

    def replay(self, report: SettledReport) -> None:
        """Add a report from the journal."""
        self._settle(report.round, report.record.id, report.document, report.prices)

    def get_horizon(self) -> int:
        """Return the first round that is ahead of the clock."""
        return compute_horizon(self._wall_s())

    def get_latest(self, pair: str) -> Point | None:
        """Return the pair's newest price, or None if this node knows none."""
        found = self._latest.get(pair)
        return None if found is None else Point(found[1].round, found[0])

    def iterate(self, pair: str, begin: int, end: int) -> Iterator[Point]:
        """Yield the pair's prices in the rounds from `begin` until before `end`, by round."""
        entries = self._entries
        for index in range(bisect_left(entries, (begin,)), bisect_left(entries, (end,))):
            if price := entries[index].get_price(pair):
                yield Point(entries[index].round, price)

    def _settle(self, round_: int, id_: bytes, document: Document, prices: Prices) -> None:
        horizon = self.get_horizon()
        # Rounds that are ahead would stay the newest, and make the window evict current ones.
        while self._entries and self._entries[-1].round >= horizon:
            self._size -= len(self._entries.pop().prices)
        if round_ < horizon:
            self._add(round_, id_, document, pack_prices(prices))
            self._latest.add_report(document.pairs, prices, _Origin(round_))

    def _add(self, round_: int, id_: bytes, document: Document, prices: bytes) -> bool:
        """Insert a report in round order, and return whether that evicted none."""
        entries = self._entries
        index = bisect_left(entries, (round_, id_))
        if index == len(entries) or entries[index].id != id_:
            entries.insert(index, _Entry(round_, id_, _index_pairs(document), prices))
            self._size += len(prices)
        self.changes += 1
        count = len(entries)
        while len(entries) > REPORTS_MAX or self._size > BYTES_MAX:
            self._size -= len(entries.pop(0).prices)
        return len(entries) == count

    def _restore_reports(self, journal: NewestReports) -> None:
        key: Key = (self.get_horizon(), b"")
        for _ in range(0, REPORTS_MAX, _BATCH):
            rows = journal.read_newest(key, 0, _BATCH)
            for record, _ in rows:
                report = record.signed.report
                prices = record.signed.prices
                key = (report.round, record.id)
                document = self._get_chain().find(report.epoch)
                if document is not None and not self._add(*key, document, prices):
                    return
            if len(rows) < _BATCH:
                return

    def _restore_latest(self) -> None:
        """Update the latest prices from the window, whose newest reports may not have settled."""
        for pair in self._get_chain().newest.pairs:
            for entry in reversed(self._entries):
                latest = self.get_latest(pair)
                if latest is not None and entry.round < latest.round:
                    break
                self._latest.add(pair, entry.get_price(pair), _Origin(entry.round))


@lru_cache(maxsize=8)
def _index_pairs(document: Document) -> Mapping[str, int]:
    return {pair: place for place, pair in enumerate(document.pairs)}
