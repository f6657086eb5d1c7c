"""The epochs that this node knows: its network file, completed from the database."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Mapping
from typing import Final, NamedTuple

from gossip_price.network.document import Document
from gossip_price.network.epochs import EpochChain
from gossip_price.ports import StoreUnavailableError
from gossip_price.proofs.epoch_book import EpochBook
from gossip_price.proofs.handover import Handover
from gossip_price.proofs.notation import parse_hash
from gossip_price.readmodel.archive.found import HistoryRow

#: Minimum time between database reads for the epoch list, which clients poll.
REREAD_MS: Final = 5_000
#: The same after a failure, which may have taken seconds.
RETRY_MS: Final = 30_000


class EpochList(NamedTuple):
    """Epochs with their handover signatures. `is_partial` means that the oldest are missing."""

    epochs: Mapping[Document, Handover | None]
    is_partial: bool


class KnownEpochs:
    """This node's epochs, and the ancestors and handovers that only the database has.

    `read_table` reads the database's epochs, or raises StoreUnavailableError. `get_handover`
    returns the signatures that approve the successor of the epoch with a given hash.
    """

    def __init__(
        self,
        read_table: Callable[[], Awaitable[Mapping[Document, Handover]]],
        *,
        get_chain: Callable[[], EpochChain],
        get_handover: Callable[[bytes], Handover],
        first_epoch: int,
        wall_ms: Callable[[], int],
    ) -> None:
        self._read = read_table
        self._get_chain = get_chain
        self._get_handover = get_handover
        self._first_epoch = first_epoch
        self._wall_ms = wall_ms
        #: Database epochs that our own chain vouches for. The network file may omit old epochs.
        self._table_epochs: dict[Document, Handover | None] = {}
        #: The times at which the database is not read again. A clock that steps back leaves it.
        self._paused_ms = range(0)
        self._reading = asyncio.Lock()

    async def read_list(self) -> EpochList:
        """Return the known epochs, after asking the database for anything that this node lacks."""
        found = self._merge()
        is_short = any(
            len(handover or ()) < document.minimum_signers
            for document, handover in found.epochs.items()
            if document.epoch < self._get_chain().newest.epoch
        )
        if not (is_short or found.is_partial):
            return found
        async with self._reading:
            if self._wall_ms() not in self._paused_ms:
                pause_ms = REREAD_MS
                try:
                    await self._read_table()
                except StoreUnavailableError:
                    pause_ms = RETRY_MS
                now_ms = self._wall_ms()
                self._paused_ms = range(now_ms, now_ms + pause_ms)
        return self._merge()

    def find_active(self, time_s: int) -> Document | None:
        """Return the epoch active at `time_s` among those read so far, or None."""
        started = (one for one in self._table_epochs if one.start <= time_s)
        active = self._get_chain().get_active(time_s)
        return active or max(started, key=lambda one: one.start, default=None)

    async def find_first_round(self, time_s: int) -> int | None:
        """Return the first round at or after `time_s`, or None if its epoch is unknown."""
        if (document := self.find_active(time_s)) is None:
            known = await self.read_list()
            if (document := self.find_active(time_s)) is None:
                return None if known.is_partial else min(one.start for one in known.epochs)
        # The next epoch starts on a round boundary of this one, so rounding up cannot pass it.
        return document.get_round(time_s + document.interval - 1)

    async def make_book(self, rows: Iterable[HistoryRow]) -> EpochBook:
        """Return the trusted epochs for verifying `rows`. Raises StoreUnavailableError."""
        documents = self._get_chain().documents
        book = EpochBook(self._table_epochs | dict.fromkeys(documents), {documents[-1].hash})
        if all(_names_epoch_in(row, book) for row in rows):
            return book
        return await self._read_table()

    def _merge(self) -> EpochList:
        epochs = dict(self._table_epochs)
        for document in self._get_chain().documents:
            own = self._get_handover(document.hash)
            stored = epochs.get(document) or ()
            # The database's signatures are unverified, so they never replace a quorum.
            is_enough = len(own) >= min(document.minimum_signers, len(stored))
            epochs[document] = own if is_enough else stored
        return EpochList(epochs, min(one.epoch for one in epochs) > self._first_epoch)

    async def _read_table(self) -> EpochBook:
        """Read the epochs in the database, and cache those that our own chain vouches for."""
        documents = self._get_chain().documents
        found: Mapping[Document, Handover | None] = await self._read()
        book = EpochBook(dict.fromkeys(documents) | dict(found), {documents[-1].hash})
        self._table_epochs = {one: found[one] for one in book.list_trusted() if one in found}
        return book


def _names_epoch_in(row: HistoryRow, book: EpochBook) -> bool:
    try:
        return parse_hash(row.claim.epoch or "") in book
    except ValueError:
        return True  # The row is malformed, so loading more epochs would not help.
