"""An in-process node API: the real app and journal, a fake database and a manual clock."""

from __future__ import annotations

import json
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from functools import cache
from pathlib import Path

import httpx
from msgspec import structs
from starlette.types import ASGIApp

from gossip_price.adapters.clock import SystemClock
from gossip_price.adapters.journal.store import SqliteJournal
from gossip_price.adapters.sources import HttpPriceSource
from gossip_price.api import (
    AppServer,
    make_app,
    make_docs_routes,
    make_event_routes,
    make_hermes_routes,
    make_price_routes,
    make_round_routes,
    make_source_routes,
)
from gossip_price.core.events import Diagnostic, DiagnosticKind, StoredRecord
from gossip_price.formats.price_json import make_observed
from gossip_price.markets.presets import PRESETS
from gossip_price.markets.sources import Source
from gossip_price.network.document import Document
from gossip_price.network.epochs import EpochChain
from gossip_price.network.keys import format_address
from gossip_price.ports import Clock, StoreUnavailableError
from gossip_price.proofs.handover import Handover
from gossip_price.proofs.proof import format_price
from gossip_price.proofs.types import (
    ClaimedRow,
    Key,
    ProvenRecord,
    SignedReport,
    StoredRow,
    unpack_prices,
)
from gossip_price.readmodel.archive import Archive, Gaps, HistoryRow, ProvenPrices, RecentPrices
from gossip_price.readmodel.live import EventRing, LiveBoard
from support.protocol.networks import SampleNetwork

#: Rendering the API reference is slow, and its routes have no state.
_get_docs_routes = cache(make_docs_routes)


class Table:
    """A fake prices table. Tests can alter its rows, or make it unavailable with `is_up`."""

    def __init__(self) -> None:
        self.rows: dict[bytes, HistoryRow] = {}
        self.epochs: dict[Document, Handover] = {}
        self.is_up = True
        self.reads = 0

    def add(self, *rows: StoredRow, **changes: object) -> None:
        """Insert `rows`, overriding the columns named in `changes`."""
        for row in rows:
            made = make_history_row(row)
            self.rows[row.id] = structs.replace(made, claim=structs.replace(made.claim, **changes))

    async def read_page(
        self, pair: str | None, before: Key, from_round: int, limit: int
    ) -> Sequence[HistoryRow]:
        self._record_read()
        found = [
            row
            for row in self.rows.values()
            if pair in (None, row.claim.pair)
            and from_round <= (row.claim.round or 0)
            and (row.claim.round or 0, row.id) < before
        ]
        return sorted(found, key=lambda row: (row.claim.round or 0, row.id), reverse=True)[:limit]

    async def find(self, id_: bytes) -> HistoryRow | None:
        self._record_read()
        return self.rows.get(id_)

    async def read_pairs(self, wanted) -> Sequence[HistoryRow]:
        """Return the pairs' rows of all rounds, as an untrusted database may."""
        self._record_read()
        pairs = {pair for pairs in wanted.values() for pair in pairs}
        return [row for row in self.rows.values() if row.claim.pair in pairs]

    async def select_stored(self, ranges: Sequence[range]) -> set[range]:
        self._record_read()
        return {one for one in ranges if any(row.key[0] in one for row in self.rows.values())}

    async def read_epochs(self) -> Mapping[Document, Handover]:
        self._record_read()
        return self.epochs

    def _record_read(self) -> None:
        self.reads += 1
        if not self.is_up:
            raise StoreUnavailableError("the database is unavailable")


class ApiNode:
    """A node's API. Set `wall_ms` to move its clock, and call `prove` or `settle` to add prices."""

    def __init__(self, network: SampleNetwork, directory: Path, *, chain: EpochChain | None = None):
        self.network = network
        self.chain = chain or EpochChain([network.document])
        self.table = Table()
        self.has_database = True
        self.handovers: dict[bytes, Handover] = {}
        self.wall_ms = network.document.start * 1000
        self._path = directory / "journal.db"
        self.start()

    def start(self) -> None:
        """Open the journal and create fresh in-memory state, as at process start."""
        self.journal = SqliteJournal(
            self._path,
            address=self.network.document.addresses[0],
            chain=self.chain,
            now_ms=self.wall_ms,
        )
        restored = self.journal.load()
        self.proven_memory = {record.id: record for record in restored.proven}
        self.proven = ProvenPrices(
            restored.proven,
            get_chain=lambda: self.chain,
            find_proven=self.find_proven,
            wall_ms=lambda: self.wall_ms,
        )
        self.recent = RecentPrices(
            self.journal,
            restored,
            get_chain=lambda: self.chain,
            find_settled=self.find_settled,
            wall_ms=lambda: self.wall_ms,
        )
        self.memory: dict[bytes, ProvenRecord] = {}
        self.ring = EventRing(self.wall_ms)
        self.board = LiveBoard(
            self.ring,
            get_chain=lambda: self.chain,
            find_settled=self.find_settled,
            wall_ms=lambda: self.wall_ms,
        )
        self.gaps = Gaps(
            restored,
            self.table.select_stored if self.has_database else None,
            get_chain=lambda: self.chain,
            wall_ms=lambda: self.wall_ms,
        )
        self.journal.watch_drops(lambda dropped: self.gaps.take_dropped(dropped.round))
        self.archive = Archive(
            self.recent,
            self.proven,
            self.table,
            self.gaps,
            get_chain=lambda: self.chain,
            get_handover=lambda epoch: self.handovers.get(epoch, ()),
        )

    def restart(self) -> None:
        """Simulate a process restart, which keeps only the journal and the database."""
        self.journal.close()
        self.start()

    def find_proven(self, id_: bytes) -> ProvenRecord | None:
        """Fake the state machine's lookup of a proven report."""
        return self.proven_memory.get(id_)

    def find_settled(self, id_: bytes) -> ProvenRecord | None:
        """Fake the state machine's lookup of a settled report."""
        return self.memory.get(id_)

    def make_app(self, *, cors_origins: Sequence[str] = ()) -> ASGIApp:
        """Return the ASGI app with the price, round, event, source and docs routes."""
        routes = [
            *make_price_routes(self.archive),
            *make_hermes_routes(self.archive),
            *make_round_routes(self.board),
            *make_event_routes(self.ring, self.board.list_pairs),
            *make_source_routes(
                cache(lambda: [make_source(PRESETS["coinbase"])]), self.board.list_pairs
            ),
            *_get_docs_routes(),
        ]
        return make_app(routes, cors_origins=cors_origins)

    @asynccontextmanager
    async def serve(self, address: str = "127.0.0.1:0") -> AsyncIterator[str]:
        """Serve the API on a socket, which streams need, and yield its URL."""
        server = AppServer(address, self.make_app())
        await server.start()
        try:
            yield server.url
        finally:
            self.proven.close()
            self.ring.close()
            await server.aclose()

    def observe(self, *notes: Diagnostic) -> None:
        """Deliver diagnostic events to the node's read models."""
        for note in notes:
            self.proven.observe(note)
            self.recent.observe(note)
            self.gaps.observe(note)
            self.board.observe(note)

    def prove(self, *reports: SignedReport) -> None:
        """Record these reports as proven but not yet settled, and send them to price streams."""
        for signed in reports:
            self.wall_ms = max(self.wall_ms, signed.report.round * 1000)
            record = self.network.record(signed)
            self.proven_memory[record.id] = record
            self.journal.write([record])
            self.observe(make_diagnostic(DiagnosticKind.PROVEN, self.network, signed))

    def settle(self, *reports: SignedReport, stored: bool = False) -> None:
        """Record these reports as proven and settled, and also as stored if `stored` is set."""
        self.prove(*reports)
        for signed in reports:
            record = self.network.record(signed)
            self.memory[record.id] = record
            self.observe(make_diagnostic(DiagnosticKind.SETTLED, self.network, signed))
            if stored:
                writer = self.network.document.addresses[0]
                self.table.add(*self.network.rows(signed))
                self.journal.write([StoredRecord(record.id)])
                self.observe(
                    make_diagnostic(DiagnosticKind.STORED, self.network, signed, member=writer)
                )


def make_source(*sources: Source, clock: Clock | None = None) -> HttpPriceSource:
    """Return a price source that queries `sources` and needs one valid result."""
    return HttpPriceSource(
        sources, min_sources=1, max_age_s=60, timeout_s=5, clock=clock or SystemClock()
    )


def connect(app: ASGIApp, host: str = "127.0.0.1") -> httpx.AsyncClient:
    """Return an in-process HTTP client for `app` whose requests come from `host`."""
    transport = httpx.ASGITransport(app, client=(host, 1234))
    return httpx.AsyncClient(transport=transport, base_url="http://node")


def make_diagnostic(
    kind: DiagnosticKind, network: SampleNetwork, signed: SignedReport, *, member: bytes = b""
) -> Diagnostic:
    """Return the diagnostic event that the state machine would emit for a report."""
    report = signed.report
    document = network.document
    return Diagnostic(
        kind,
        epoch=report.epoch,
        round=report.round,
        id=network.compute_id(report),
        prices=unpack_prices(signed.prices),
        member=member,
        proposer=document.addresses[signed.signatures[0].member],
        count=len(signed.signatures),
        needed=document.minimum_signers,
    )


def make_history_row(row: StoredRow) -> HistoryRow:
    """Convert a stored row to the form in which the database returns it."""
    signatures = [
        {"signer": format_address(signer), "signature": "0x" + one.hex()}
        for signer, one in row.signatures
    ]
    claim = ClaimedRow(
        id="0x" + row.id.hex(),
        price=format_price(row.price),
        first_signer=format_address(row.first_signer),
        signatures=json.dumps(signatures),
        pair=row.pair,
        round=row.report.round,
        epoch="0x" + row.report.epoch.hex(),
        prices="0x" + row.report.prices.hex(),
        proof=tuple("0x" + one.hex() for one in row.proof),
    )
    return HistoryRow(
        id=row.id,
        claim=claim,
        observed=None if row.observed is None else json.dumps(make_observed(row.observed)),
        stored_ms=row.last_signed_ms + 30_000,
        last_signed_ms=row.last_signed_ms,
        writer=format_address(row.writer),
    )
