"""Keeps a member from signing a rival of a handover that its database already has (HAND-4).

The journal normally prevents that (EPOCH-3), but a restored network has an old network file and new
journals. The database is not trusted, so only a quorum's valid signatures count.
"""

from __future__ import annotations

from typing import Final

from gossip_price.core import events as ev
from gossip_price.core.step import StepEffects
from gossip_price.network.document import Document
from gossip_price.network.epochs import EpochChain
from gossip_price.proofs.handover import is_handed_over

#: Other members may store a handover at any time, and a failed read has to be repeated.
_REREAD_MS: Final = 30_000


class HandoverGuard:
    """Reads the stored handovers, and decides which of its own a member may sign."""

    def __init__(self, restored: ev.RestoredState, effects: StepEffects) -> None:
        self._effects = effects
        self._has_database = False
        self._forced: bytes | None = None
        #: None until the first attempt to connect has ended.
        self._is_connected: bool | None = None
        self._is_journal_new = restored.epoch is None or restored.is_new
        #: The hash of the file's newest epoch at the latest read, whether or not that succeeded.
        self._checked = b""
        self._read_ms = 0
        #: Successors that a quorum signed but the file lacked, by the hash of their predecessor.
        self._successors: dict[bytes, Document] = {}

    def use_database(self, forced: bytes | None) -> None:
        """Start guarding all handovers but the one from the epoch with the hash `forced`."""
        self._has_database = True
        self._forced = forced
        self.remember()

    def remember(self) -> None:
        """Journal whether the database is still unread, so that a restart does not skip that."""
        if self._has_database:
            self._effects.remember(ev.NewJournalRecord(self._is_journal_new))

    def connect(self, chain: EpochChain, mono_ms: int) -> None:
        """Read from a new connection, which may lead to a restored database."""
        self._is_connected = True
        self._checked = b""
        self.read(chain, mono_ms)

    def disconnect(self) -> None:
        """Record that the database is unavailable."""
        self._is_connected = False

    def read(self, chain: EpochChain, mono_ms: int) -> None:
        """Request the stored successors of the file's epochs, if the database is connected."""
        if self._has_database and self._is_connected:
            self._read_ms = mono_ms
            self._effects.append(ev.ReadHandovers(tuple(one.hash for one in chain.documents)))

    def reread(self, chain: EpochChain, mono_ms: int) -> None:
        """Read again, unless the latest read was recent."""
        if mono_ms >= self._read_ms + _REREAD_MS:
            self.read(chain, mono_ms)

    def take(self, event: ev.HandoversRead, chain: EpochChain) -> None:
        """Verify and keep the result of a read."""
        self._checked = event.newest
        if event.found is None:
            return
        known = self.find_successor(chain)
        self._successors = {}
        for successor, handover in event.found:
            before = chain.find(bytes.fromhex(successor.previous[2:]))
            if before is not None and is_handed_over(before, successor, handover):
                self._successors[before.hash] = successor
        if self._is_journal_new:
            self._is_journal_new = False
            self.remember()
        if (found := self.find_successor(chain)) and found != known:
            self._effects.emit_diagnostic(
                ev.DiagnosticKind.FILE_OUTDATED, round=found.start, id=found.hash, count=found.epoch
            )

    def allows(self, document: Document, following: Document, chain: EpochChain) -> bool:
        """Return whether this member may sign the handover from `document` to `following` now."""
        if not self._has_database or document.hash == self._forced:
            return True
        if self._is_journal_new or self._successors.get(document.hash, following) != following:
            return False
        # With an intact journal, a database that is down or failing delays nothing.
        return self._checked == chain.newest.hash or self._is_connected is False

    def find_successor(self, chain: EpochChain) -> Document | None:
        """Return the stored epoch that shows the network file to be outdated, if there is one.

        Only the two newest epochs count, because the keys of older ones may have been retired.
        """
        for document in chain.documents[-2:]:
            found = self._successors.get(document.hash)
            if found and chain.find(found.hash) is None and document.hash != self._forced:
                return found
        return None

    def is_waiting(self, chain: EpochChain) -> bool:
        """Return whether the next handover has to wait for the first read of a new journal."""
        is_forced = any(one.hash == self._forced for one in chain.documents[-2:])
        return self._has_database and self._is_journal_new and not is_forced
