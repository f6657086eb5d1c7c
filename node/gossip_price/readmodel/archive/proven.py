"""The newest proven reports, settled or not, and the subscribers that wait for them.

Recording a report does not depend on the number of pairs, and reading one needs neither the journal
nor the database. Proofs are built on demand, one pair at a time.
"""

from __future__ import annotations

import asyncio
from bisect import insort
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Final, NamedTuple

from msgspec import structs

from gossip_price.core.events import Diagnostic, DiagnosticKind
from gossip_price.network.document import Document
from gossip_price.network.epochs import EpochChain
from gossip_price.parsing.api_limits import STREAMS_DEFAULT
from gossip_price.proofs.merkle import PriceTree, compute_leaf
from gossip_price.proofs.proof import make_rows
from gossip_price.proofs.types import ProvenRecord, StoredRow, compute_price_id, make_price_tree
from gossip_price.readmodel.archive.found import FoundPrice, Rank, make_band
from gossip_price.readmodel.archive.settled import SettledReport, index_pairs, read_packed_price
from gossip_price.readmodel.horizon import compute_horizon

#: Maximum reports kept. An unsettled report shares its data with the state machine.
REPORTS_MAX: Final = 256
#: This many of the newest reports are kept after they settle, for subscribers that are behind.
SETTLED_MAX: Final = 16
_LOWEST: Final[Rank] = (-1, -1)
_ID_BYTES: Final = 32


class TooManyStreamsError(Exception):
    """The limit of subscribers is reached."""


class ProvenReport:
    """A proven report and its progress. `number` counts reports in order of arrival."""

    def __init__(self, record: ProvenRecord, document: Document, number: int) -> None:
        self.record = record
        self.document = document
        self.number = number
        self.round = record.signed.report.round
        self.rank: Rank = (document.start, self.round)
        self.is_settled = False
        self.stored_ms: int | None = None
        self._places = index_pairs(document)
        #: A row without observations, from which the other pairs' rows are derived.
        self._template: StoredRow | None = None
        self._ids = b""

    def update(self, record: ProvenRecord) -> None:
        """Replace the record with one that has more signatures."""
        self.record = record
        self._template = None

    def get_price(self, pair: str) -> int:
        """Return the pair's price, or 0 if the report has none."""
        place = self._places.get(pair)
        return 0 if place is None else read_packed_price(self.record.signed.prices, place)

    def make_price(self, pair: str) -> FoundPrice:
        """Return the price of a pair that the report has, with its proof and band."""
        band = make_band(
            self.document, pair, lambda edge: self._make_row(edge) if self.get_price(edge) else None
        )
        is_stored = self.is_settled and self.stored_ms is not None
        stored_ms = self.stored_ms if is_stored else None
        row = self._make_row(pair)
        return FoundPrice(row, self.document, is_stored, stored_ms, self.is_settled, band)

    def _make_row(self, pair: str) -> StoredRow:
        record = self.record
        document = self.document
        price = self.get_price(pair)
        if self._template is None:
            bare = structs.replace(record, signed=structs.replace(record.signed, observations=()))
            (self._template,) = make_rows(bare, document, b"", pair)
        leaf = compute_leaf(pair, price)
        place = self._places[pair]
        observed = tuple(
            (document.addresses[one.member], read_packed_price(one.prices, place))
            for one in record.signed.observations
        )
        return structs.replace(
            self._template,
            id=compute_price_id(record.id, leaf),
            pair=pair,
            price=price,
            proof=self._tree.make_proof(leaf),
            observed=observed or None,
        )

    async def find(self, id_: bytes) -> FoundPrice | None:
        """Return the price with this ID, or None."""
        if not self._ids:
            ids = []
            for pair in self.document.pairs:
                ids.append(
                    compute_price_id(self.record.id, compute_leaf(pair, self.get_price(pair)))
                )
                await asyncio.sleep(0)
            self._ids = b"".join(ids)
        place, offset = divmod(self._ids.find(id_), _ID_BYTES)
        if offset or not self.get_price(pair := self.document.pairs[place]):
            return None
        return self.make_price(pair)

    @property
    def _tree(self) -> PriceTree:
        return make_price_tree(self.document.pairs, self.record.signed.prices)


class Position(NamedTuple):
    """How far a subscriber has read: a value of `ProvenPrices.number`, and each pair's last rank.

    It is never modified, so subscribers that are equally far can share it. There is no queue, and a
    slow subscriber skips to the newest prices.
    """

    number: int
    ranks: Mapping[str, Rank]


class ProvenPrices:
    """Follows proven reports through diagnostic events, except those ahead of the clock.

    `restored` are the journal's pending reports at startup, which settle again. `find_proven` looks
    up a report in the state machine's memory, and `wall_ms` is the clock. `streams_max` limits the
    subscribers.
    """

    def __init__(
        self,
        restored: Iterable[ProvenRecord],
        *,
        get_chain: Callable[[], EpochChain],
        find_proven: Callable[[bytes], ProvenRecord | None],
        wall_ms: Callable[[], int],
        streams_max: int = STREAMS_DEFAULT,
    ) -> None:
        self._streams_max = streams_max
        self._get_chain = get_chain
        self._find_proven = find_proven
        self.wall_ms = wall_ms
        self._live_from = -(-wall_ms() // 1000)
        self._horizon = compute_horizon(wall_ms() / 1000)
        #: Newest first. Of two reports with the same rank, the one that arrived first is first.
        self._reports: list[ProvenReport] = []
        self._by_id: dict[bytes, ProvenReport] = {}
        #: Increases when a report arrives, and when reports are forgotten because of the clock.
        self.number = 0
        #: The highest rank of any report that is no longer kept.
        self._dropped = _LOWEST
        self._subscribers: set[asyncio.Event] = set()
        self._watchers: list[asyncio.Event] = []
        self._arrival = self.watch()
        #: When a report of the current round last became the newest, in Unix milliseconds.
        self.fresh_ms = 0
        self.is_closed = False
        for record in restored:
            self._add(record)

    @property
    def reports(self) -> Sequence[ProvenReport]:
        """The kept reports, newest first."""
        self.follow_clock()
        return tuple(self._reports)

    def get_epoch(self, ahead_s: int = 0) -> Document:
        """Return the epoch that is active `ahead_s` seconds from now, or else the first."""
        return self._get_chain().get_current(self.wall_ms() // 1000 + ahead_s)

    def has_ended(self, document: Document) -> bool:
        """Return whether a later epoch has started, so that contracts refuse this one's prices."""
        return document.epoch < self.get_epoch().epoch

    def has_report(self, document: Document) -> bool:
        """Return whether a report of this epoch or a later one is kept."""
        return any(one.document.epoch >= document.epoch for one in self.reports)

    async def wait_for_report(self, document: Document, timeout_s: float) -> None:
        """Wait until `has_report` is true, the timeout passes or `close` is called."""
        with suppress(TimeoutError):
            async with asyncio.timeout(timeout_s):
                while not (self.has_report(document) or self.is_closed):
                    self._arrival.clear()
                    await self._arrival.wait()

    def observe(self, diagnostic: Diagnostic) -> None:
        """Record that a report was proven, signed again, settled or stored."""
        report = self._by_id.get(diagnostic.id)
        # A report that was ahead when it was proven may no longer be when it settles.
        if report is None and diagnostic.kind in (DiagnosticKind.PROVEN, DiagnosticKind.SETTLED):
            report = self._publish(self._find_proven(diagnostic.id))
        if report is None:
            return
        match diagnostic.kind:
            case DiagnosticKind.COSIGNED:
                self._refresh(report)
            case DiagnosticKind.SETTLED:
                self._refresh(report)
                report.is_settled = True
                self._trim(report)
            case DiagnosticKind.STORED:
                report.stored_ms = report.stored_ms or self.wall_ms()

    def replay(self, settled: SettledReport) -> None:
        """Add a report from the journal, and send it to the subscribers for which it is new."""
        if settled.record.id not in self._by_id and (report := self._publish(settled.record)):
            report.is_settled = True
            report.stored_ms = settled.stored_ms
            self._trim(report)

    async def find_newest(self, pairs: Collection[str]) -> dict[str, ProvenReport]:
        """Return the newest kept report with a price, for each pair that has one."""
        self.follow_clock()
        found: dict[str, ProvenReport] = {}
        wanted = list(pairs)
        for report in tuple(self._reports):
            found |= {pair: report for pair in wanted if report.get_price(pair)}
            wanted = [pair for pair in wanted if pair not in found]
            if not wanted:
                break
            await asyncio.sleep(0)
        return found

    def is_conclusive(self, report: ProvenReport) -> bool:
        """Return whether every newer report that this node knows is also kept here.

        Otherwise the journal or the database may have newer prices.
        """
        return report.round >= self._live_from and report.rank > self._dropped

    async def find_unsettled(self, id_: bytes) -> FoundPrice | None:
        """Return the price with this ID if its report has not settled, or None."""
        for report in tuple(self._reports):
            if not report.is_settled and (price := await report.find(id_)) is not None:
                return price
        return None

    def watch(self) -> asyncio.Event:
        """Return an event that each new report sets. Events are set in order of creation."""
        self._watchers.append(event := asyncio.Event())
        return event

    def join(self) -> asyncio.Event:
        """Add a subscriber, and return an event that `close` sets. Raises TooManyStreamsError."""
        if len(self._subscribers) >= self._streams_max:
            raise TooManyStreamsError(
                f"the limit of {self._streams_max} price streams is reached; retry later, or use"
                " another node"
            )
        self._subscribers.add(wakeup := asyncio.Event())
        return wakeup

    def leave(self, wakeup: asyncio.Event) -> None:
        """Remove the subscriber for which `join` returned `wakeup`."""
        self._subscribers.remove(wakeup)

    async def find_due(
        self, pairs: Sequence[str] | None, position: Position
    ) -> tuple[dict[ProvenReport, list[str]], Position]:
        """Return the pairs with a newer price than at `position`, by report, and the next position.

        `pairs` is None for the listed pairs of each report's epoch.
        """
        self.follow_clock()
        number = self.number
        ranks = {pair: rank for pair, rank in position.ranks.items() if rank[1] < self._horizon}
        due = {}
        for report in [one for one in self._reports if one.number > position.number]:
            newer = [
                pair
                for pair in (report.document.listed_pairs if pairs is None else pairs)
                if report.rank > ranks.get(pair, _LOWEST) and report.get_price(pair)
            ]
            if newer:
                due[report] = newer
                ranks |= dict.fromkeys(newer, report.rank)
            await asyncio.sleep(0)
        return due, Position(number, ranks)

    def close(self) -> None:
        """Wake all subscribers and waiting requests, so that they end."""
        self.is_closed = True
        for wakeup in (*self._subscribers, self._arrival):
            wakeup.set()

    def follow_clock(self) -> None:
        """Update the horizon. If the clock went back, forget the rounds that are now ahead."""
        before = self._horizon
        self._horizon = compute_horizon(self.wall_ms() / 1000)
        if self._horizon >= before:
            return
        for report in [one for one in self._reports if one.round >= self._horizon]:
            self._drop(report)
        # The forgotten reports may have displaced any that are left.
        self._live_from = self._horizon
        self._dropped = _LOWEST
        self.number += 1

    def _publish(self, record: ProvenRecord | None) -> ProvenReport | None:
        report = None if record is None else self._add(record)
        if report is None:
            return None
        now_ms = self.wall_ms()
        if report is self._reports[0] and now_ms < (report.round + report.document.interval) * 1000:
            self.fresh_ms = now_ms
        for event in self._watchers:
            event.set()
        return report

    def _add(self, record: ProvenRecord) -> ProvenReport | None:
        self.follow_clock()
        document = self._get_chain().find(record.signed.report.epoch)
        if document is None or record.signed.report.round >= self._horizon:
            return None
        self.number += 1
        report = self._by_id[record.id] = ProvenReport(record, document, self.number)
        insort(self._reports, report, key=lambda one: (-one.rank[0], -one.rank[1]))
        if len(self._reports) > SETTLED_MAX:
            self._trim(self._reports[SETTLED_MAX])
        if len(self._reports) > REPORTS_MAX:
            self._drop(self._reports[-1])
        return self._by_id.get(record.id)

    def _refresh(self, report: ProvenReport) -> None:
        report.update(self._find_proven(report.record.id) or report.record)

    def _trim(self, report: ProvenReport) -> None:
        if report.is_settled and report not in self._reports[:SETTLED_MAX]:
            self._drop(report)

    def _drop(self, report: ProvenReport) -> None:
        self._reports.remove(report)
        del self._by_id[report.record.id]
        self._dropped = max(self._dropped, report.rank)
