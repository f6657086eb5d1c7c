"""Merges recent prices and database rows into one paginated price history.

Rounds since this process started are served without the database, unless it has one that this node
lacks. From there back, the journal and the database are merged. While the database is unavailable,
the journal is used as far back as it is complete, and requests for older prices fail instead of
returning incomplete results. Rows that fail verification are never served. Searches for a pair's
newest price skip rounds that are ahead of the clock.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from functools import lru_cache
from typing import Final, NamedTuple, Protocol

from msgspec import structs

from gossip_price.core.periods import select_periods
from gossip_price.formats.rfc3339 import format_s
from gossip_price.network.document import Document
from gossip_price.network.epochs import EpochChain
from gossip_price.ports import StoreUnavailableError
from gossip_price.proofs.handover import Handover
from gossip_price.proofs.proof import EpochBook, UnprovenError
from gossip_price.proofs.types import Key, Report, StoredRow
from gossip_price.readmodel.archive.epochs import KnownEpochs
from gossip_price.readmodel.archive.found import FoundPrice, HistoryRow, make_band
from gossip_price.readmodel.archive.gaps import Gaps
from gossip_price.readmodel.archive.older import read_verified_row, try_read_verified_row
from gossip_price.readmodel.archive.proven import ProvenPrices, ProvenReport
from gossip_price.readmodel.archive.recent import RecentPage, RecentPrices, Wanted
from gossip_price.readmodel.archive.settled import LEAVES_MAX

#: Maximum prices per page. With four members that is 1.4 MB, half of it epochs.
PAGE_MAX: Final = 500
#: Maximum signatures per page, which shortens pages in large networks (8 prices, or 1 MB, with 256
#: members). Verifying this many takes 0.1 s.
PAGE_SIGNATURES_MAX: Final = 2_048
#: Maximum number of pages of invalid rows to skip when searching for a valid price, and their size.
_INVALID_PAGES_MAX: Final = 4
_INVALID_PAGE: Final = 50
#: A page without edges reads three rows for each price, and this many more, because the rows of a
#: round are in random order. It is short only if that was not enough.
_SPARE_ROWS: Final = 64
#: Maximum prices of one pair that are read from one round, which normally has one report.
_ROUND_PRICES_MAX: Final = 8


class OlderUnavailableError(Exception):
    """The requested data can only be read from the database, which is unavailable."""


class InvalidRowError(Exception):
    """A database row failed verification. `reason` is the verifier's reason code."""

    def __init__(self, reason: str, detail: str) -> None:
        super().__init__(f"{reason}: {detail}")
        self.reason = reason


class Page(NamedTuple):
    """A page of prices, newest first.

    `next` is the cursor of the following page, or None on the last one. `unproven` counts the
    database rows that were omitted because they failed verification.
    """

    prices: tuple[FoundPrice, ...]
    next: Key | None
    unproven: int = 0


class History(Protocol):
    """Read access to the database, whose rows are untrusted until verified.

    Every method raises StoreUnavailableError if the database is unavailable.
    """

    async def read_page(
        self, pair: str | None, before: Key, from_round: int, limit: int
    ) -> Sequence[HistoryRow]:
        """Return up to `limit` rows that precede the (round, ID) key `before`, newest first."""

    async def find(self, id_: bytes) -> HistoryRow | None:
        """Return the row with this price ID, or None."""

    async def read_pairs(self, wanted: Mapping[Report, Collection[str]]) -> Sequence[HistoryRow]:
        """Return the rows of the `wanted` pairs of each report, and possibly others."""

    async def read_epochs(self) -> Mapping[Document, Handover]:
        """Return the stored epochs that match their hashes, with their handovers."""


class Archive:
    """Serves verified prices and epochs from this node's own data and from the database.

    `get_handover` returns the signatures that approve the successor of the epoch with a given hash.
    `first_epoch` is the number of the network's first format 2 epoch. Earlier epochs and their
    prices are not served.
    """

    def __init__(
        self,
        recent: RecentPrices,
        proven: ProvenPrices,
        history: History,
        gaps: Gaps,
        *,
        get_chain: Callable[[], EpochChain],
        get_handover: Callable[[bytes], Handover],
        first_epoch: int = 1,
    ) -> None:
        self._first_epoch = first_epoch
        self.recent = recent
        self._history = history
        self.gaps = gaps
        self._get_chain = get_chain
        self.proven = proven
        self.epochs = KnownEpochs(
            history.read_epochs,
            get_chain=get_chain,
            get_handover=get_handover,
            first_epoch=first_epoch,
            wall_ms=proven.wall_ms,
        )

    def list_pairs(self, *, has_edges: bool = True) -> Collection[str]:
        """Return the sorted pairs of all epochs in the network file."""
        return _list_pairs(self._get_chain().documents, Wanted(None, has_edges))

    def get_documents(self) -> Sequence[Document]:
        """Return the epochs in the network file."""
        return self._get_chain().documents

    def get_version(self) -> object:
        """Return a hashable value that changes whenever this node's own prices may have changed.

        It also changes with each second of the clock, because the database sends no events and the
        clock decides which rounds are ahead.
        """
        return self.recent.changes, self._get_chain().documents, self.proven.wall_ms() // 1000

    async def read_page(
        self, pair: str | None, before: Key, from_round: int, limit: int, *, has_edges: bool = False
    ) -> Page:
        """Return the newest prices before the (round, ID) key `before`, back to `from_round`.

        The page size is limited by `limit`, PAGE_MAX, PAGE_SIGNATURES_MAX and LEAVES_MAX. A page of
        a rarely priced pair may be empty and still have a cursor. A page of all pairs omits the
        edges of bands, unless `has_edges`. Raises OlderUnavailableError.
        """
        from_round = max(from_round, self.get_begin())
        documents = self._get_chain().documents
        members = max(len(document.members) for document in documents)
        limit = min(limit, PAGE_MAX, max(1, PAGE_SIGNATURES_MAX // members))
        if pair is not None:
            limit = min(limit, LEAVES_MAX // max(len(document.pairs) for document in documents))
        wanted = Wanted(pair, has_edges or pair is not None)
        recent, gaps = await self._read_recent(wanted, before, from_round, limit)
        if recent.stopped_at is None:
            return await self._complete(recent, wanted, before, from_round, limit, gaps=gaps)
        page = await self._complete(recent, wanted, before, recent.stopped_at, limit, gaps=gaps)
        return page._replace(next=page.next or (recent.stopped_at, bytes(32)))

    async def find_before(self, pair: str, end_round: int) -> FoundPrice | None:
        """Return the pair's newest valid price in a round before `end_round`, or None.

        Raises OlderUnavailableError, or InvalidRowError if a newer row is invalid.
        """
        before = min((end_round, b""), self.recent.get_end())
        begin = self.get_begin()
        recent, gaps = await self._read_recent(Wanted(pair), before, begin, 1)
        # Unlike a page, this has no cursor, so the database takes over where the search stopped.
        complete_from = max(recent.complete_from, recent.stopped_at or 0)
        page = await self._complete(
            RecentPage(recent.prices, complete_from), Wanted(pair), before, begin, 1, gaps=gaps
        )
        if page.unproven:
            raise InvalidRowError("unproven", f"the row for {pair} at that time is invalid")
        return page.prices[0] if page.prices else None

    async def find_in_round(self, pair: str, round_: int) -> list[FoundPrice]:
        """Return a pair's proven prices in one round, signed in the epoch that scheduled it.

        Raises OlderUnavailableError, or InvalidRowError if the round has only invalid rows.
        """
        if (active := self.epochs.find_active(round_)) is None:
            return []
        kept = (one for one in self.proven.reports if one.round == round_ and one.get_price(pair))
        prices = [one.make_price(pair) for one in kept if one.document.hash == active.hash]
        if prices:
            return prices
        page = await self.read_page(pair, (round_ + 1, b""), round_, _ROUND_PRICES_MAX)
        if page.unproven and not page.prices:
            raise InvalidRowError("unproven", f"the row for {pair} in round {round_} is invalid")
        return [one for one in page.prices if one.document.hash == active.hash]

    def select_conclusive(self, newest: Mapping[str, ProvenReport]) -> dict[str, ProvenReport]:
        """Return the pairs' newest reports in memory after which no other price can be stored."""
        gaps = self.gaps.list_due()
        last_lacking = gaps[-1][-1] if gaps else 0
        return {
            pair: report
            for pair, report in newest.items()
            if report.round >= last_lacking and self.proven.is_conclusive(report)
        }

    def is_final(self, price: FoundPrice, time_s: int) -> bool:
        """Return whether a price is of the last round scheduled at or before `time_s`.

        A future time has no final price, because a new epoch may still change the schedule. Nor
        is an outdated epoch's price final: its members may follow another schedule (EPOCH-5).
        """
        document = self.epochs.find_active(time_s)
        return (
            time_s * 1000 <= self.proven.wall_ms()
            and document is not None
            and document.hash == price.document.hash
            and document.get_round(time_s) == price.row.report.round
        )

    async def find_stored(self, pair: str, from_round: int) -> FoundPrice | None:
        """Return the pair's newest valid price in the database, back to `from_round`, or None.

        Raises StoreUnavailableError, or InvalidRowError if only invalid rows were found.
        """
        before = self.recent.get_end()
        limit = 1
        for _ in range(1 + _INVALID_PAGES_MAX):
            rows = await self._history.read_page(pair, before, from_round, limit)
            book = await self.epochs.make_book(rows)
            for row in rows:
                if (price := try_read_verified_row(row, book)) is not None:
                    return (await self._add_bands([price], book))[0]
                await asyncio.sleep(0)
            if len(rows) < limit:
                return None
            before = rows[-1].key
            limit = _INVALID_PAGE
        raise InvalidRowError("unproven", f"all of the latest rows for {pair} are invalid")

    async def read_stored(self, from_round: int, limit: int) -> Page:
        """Return the newest prices in the database. Raises StoreUnavailableError."""
        rows = await self._history.read_page(None, self.recent.get_end(), from_round, limit)
        return await self._merge((), rows, limit, is_cut=len(rows) == limit)

    async def _read_recent(
        self, wanted: Wanted, before: Key, from_round: int, limit: int
    ) -> tuple[RecentPage, Sequence[range]]:
        """Return this node's own prices for a page, and the gaps that they may have."""
        while True:
            drops = self.gaps.drops
            gaps = self.gaps.list_due()
            recent = await self.recent.read_page(wanted, before, from_round, limit)
            # A read that drops a damaged report opens a gap. Each report is dropped only once.
            if self.gaps.drops == drops:
                return recent, gaps

    async def _complete(
        self,
        recent: RecentPage,
        wanted: Wanted,
        before: Key,
        from_round: int,
        limit: int,
        *,
        gaps: Sequence[range],
    ) -> Page:
        """Make a page of the recent prices, with database rows for rounds that they may lack."""
        live_from = max(self.recent.live_from, recent.complete_from)
        first = recent.prices[-1].key[0] if len(recent.prices) == limit else from_round
        gaps = select_periods(gaps, first, before[0] + bool(before[1]))
        try:
            stored_end = await self.gaps.find_stored_end(select_periods(gaps, live_from))
            live_from = max(live_from, stored_end)
            live = [price for price in recent.prices if price.key[0] >= live_from]
            if len(live) == limit or from_round >= live_from:
                return _make_page(live, limit)
            begin = min(before, (live_from, b""))
            count = limit - len(live)
            if not wanted.has_edges and any(one.bands for one in self.get_documents()):
                count = 3 * count + _SPARE_ROWS
            rows = await self._history.read_page(wanted.pair, begin, from_round, count)
            return await self._merge(
                recent.prices, rows, limit, is_cut=len(rows) == count, has_edges=wanted.has_edges
            )
        except StoreUnavailableError as error:
            complete_from = max(recent.complete_from, self.gaps.find_overdue_end(gaps))
            complete = [price for price in recent.prices if price.key[0] >= complete_from]
            if len(complete) < limit and from_round < complete_from:
                return _end_early(complete, complete_from, error)
            return _make_page(complete, limit)

    async def find(self, id_: bytes) -> FoundPrice | None:
        """Return the settled price with this ID after verifying it, or None if none exists.

        Raises OlderUnavailableError if the database is needed but unavailable, and InvalidRowError
        if the row fails verification.
        """
        price = await self.recent.find(id_)
        if price is not None and price.is_proven():
            return price
        try:
            row = await self._history.find(id_)
            if row is None:
                return None
            book = await self.epochs.make_book([row])
            return (await self._add_bands([read_verified_row(row, book)], book))[0]
        except StoreUnavailableError as error:
            raise OlderUnavailableError(
                f"the price is not among the recent ones, and {error}"
            ) from error
        except UnprovenError as error:
            raise InvalidRowError(error.reason, error.detail) from error

    def get_begin(self) -> int:
        """Return the network's first round, or 0 if the network file omits the first epoch."""
        first = self._get_chain().documents[0]
        return first.start if first.epoch == self._first_epoch else 0

    async def _merge(
        self,
        recent: Iterable[FoundPrice],
        rows: Sequence[HistoryRow],
        limit: int,
        *,
        is_cut: bool,
        has_edges: bool = True,
    ) -> Page:
        """Merge recent prices and database rows by ID, preferring this node's own copy.

        If `is_cut`, the database may have older rows, so the page ends with the last of `rows`.
        Raises StoreUnavailableError.
        """
        book = await self.epochs.make_book(rows)
        found: dict[bytes, tuple[Key, FoundPrice | None]] = {
            price.row.id: (price.key, price) for price in recent
        }
        for row in rows:
            if row.id not in found:
                price = try_read_verified_row(row, book)
                if has_edges or price is None or price.row.pair not in _find_edges(price.document):
                    found[row.id] = (row.key, price)
                await asyncio.sleep(0)
        end = rows[-1].key if is_cut else None
        covered = (one for one in found.values() if end is None or one[0] >= end)
        ordered = sorted(covered, key=lambda one: one[0], reverse=True)[:limit]
        prices = await self._add_bands([price for _, price in ordered if price is not None], book)
        cursor = ordered[-1][0] if len(ordered) == limit else end
        return Page(tuple(prices), cursor, len(ordered) - len(prices))

    async def _add_bands(self, prices: list[FoundPrice], book: EpochBook) -> list[FoundPrice]:
        """Add the bands of verified database rows, if both edges' rows are valid too.

        Raises StoreUnavailableError.
        """
        wanted: dict[Report, list[str]] = {}
        for price in prices:
            if price.lacks_band:
                wanted.setdefault(price.row.report, []).extend(price.document.bands[price.row.pair])
        if not wanted:
            return prices
        edges: dict[Report, dict[str, StoredRow]] = {report: {} for report in wanted}
        for row in await self._history.read_pairs(wanted):
            if (edge := try_read_verified_row(row, book)) and edge.row.report in edges:
                edges[edge.row.report][edge.row.pair] = edge.row
            await asyncio.sleep(0)
        return [
            structs.replace(
                one, band=make_band(one.document, one.row.pair, edges[one.row.report].get)
            )
            if one.lacks_band
            else one
            for one in prices
        ]


@lru_cache(maxsize=2)
def _list_pairs(documents: tuple[Document, ...], wanted: Wanted) -> Collection[str]:
    return dict.fromkeys(sorted({pair for one in documents for pair in wanted.select(one)})).keys()


@lru_cache(maxsize=16)
def _find_edges(document: Document) -> frozenset[str]:
    return frozenset(document.pairs).difference(document.listed_pairs)


def _make_page(prices: Sequence[FoundPrice], limit: int) -> Page:
    return Page(tuple(prices), prices[-1].key if len(prices) == limit else None)


def _end_early(
    prices: Sequence[FoundPrice], complete_from: int, error: StoreUnavailableError
) -> Page:
    """Return a short page whose cursor leads to the unavailable range.

    Raises OlderUnavailableError if the page would be empty.
    """
    if not prices:
        which = f"prices before {since}" if (since := format_s(complete_from)) else "prices"
        raise OlderUnavailableError(f"cannot read {which}: {error}") from error
    return Page(tuple(prices), prices[-1].key)
