"""An in-memory journal on a simulated disk that can fill up, be lost or lose power.

It stores and rejects the same records as the real journal (`adapters.journal.store`). A power cut
discards records that were written but not yet synced.
"""

from __future__ import annotations

from collections.abc import Sequence

from gossip_price.core import events as ev
from gossip_price.core.pruned_votes import PrunedVotes
from gossip_price.ports import JournalError
from gossip_price.proofs.types import Key, ProvenRecord


class PowerCutError(Exception):
    """The process was killed during a loop iteration."""


class SimulatedJournal:
    """An in-memory journal that rejects conflicting votes, like the real one.

    Writes fail while `full` is set. Setting `cut` to (count, reaches_disk) kills the process in the
    transaction that follows `count` more; `reaches_disk` decides whether that transaction commits.
    """

    def __init__(self, journal_created_ms: int) -> None:
        self.journal_created_ms = journal_created_ms
        self.highest = 0
        self.boot_ms = 0
        self.pruned = PrunedVotes()
        self.votes: dict[int, ev.VoteRecord] = {}
        self.proven: dict[bytes, ProvenRecord] = {}
        self.stored: set[bytes] = set()
        self.left: set[bytes] = set()
        self.epoch: ev.EpochRecord | None = None
        self.handovers: dict[tuple[bytes, int], ev.HandoverRecord] = {}
        self.is_new = False
        self.complete: ev.CompleteRecord | None = None
        self.full = False
        #: Maximum pending reports that `load` returns in full.
        self.loaded_max = 256
        self.votes_loaded_max = 1_024
        self.transactions = 0
        self.cut: tuple[int, bool] | None = None
        #: The drops of which no state machine has been notified yet.
        self.unreported: list[ev.ReportDropped] = []
        self._unsynced: list[ev.Record] = []

    def load(self) -> ev.RestoredState:
        self.sync()
        votes = [vote for _, vote in sorted(self.votes.items())]
        proven = sorted(self.proven.values(), key=_get_key)
        pending = self.read_pending((0, b""), len(proven))
        overflow = pending[: -self.loaded_max]
        loaded = pending[-self.loaded_max :]
        ids = {one.id for one in loaded}
        return ev.RestoredState(
            self.journal_created_ms,
            self.highest,
            tuple(votes[-self.votes_loaded_max :]),
            loaded,
            tuple(_get_key(one) for one in proven if one.id not in ids),
            max((self.proven[id_].signed.report.round for id_ in self.stored), default=0),
            self.epoch,
            tuple(record for _, record in sorted(self.handovers.items())),
            len(overflow),
            overflow[0].last_signed_ms if overflow else 0,
            pruned_before=self.pruned.end,
            boot_ms=self.boot_ms,
            is_new=self.is_new,
            complete=self.complete,
        )

    def write(self, records: Sequence[ev.Record]) -> None:
        self._spend_power(records)
        if self.full:
            raise JournalError("database or disk is full")
        self._refuse_contradictions(records)
        self.transactions += 1
        self._unsynced += records
        self.sync()

    def read_vote(self, round_: int) -> bytes | None:
        self.sync()
        if self.pruned.covers(round_):
            return ev.UNKNOWN_VOTE
        return self.votes[round_].id if round_ in self.votes else None

    def read_proven(self, ids: Sequence[bytes]) -> tuple[ProvenRecord, ...]:
        self.sync()
        return tuple(self.proven[id_] for id_ in sorted(ids) if id_ in self.proven)

    def read_newest(
        self, before: Key, from_round: int, limit: int
    ) -> tuple[tuple[ProvenRecord, bool], ...]:
        self.sync()
        found = [one for one in self.proven.values() if (from_round, b"") < _get_key(one) < before]
        newest = sorted(found, key=_get_key, reverse=True)[:limit]
        return tuple((one, one.id in self.stored) for one in newest)

    def read_pending(self, after: Key, limit: int) -> tuple[ProvenRecord, ...]:
        self.sync()
        pending = [self.proven[id_] for id_ in self.proven.keys() - self.stored - self.left]
        found = [one for one in pending if _get_key(one) > after]
        return tuple(sorted(found, key=_get_key)[:limit])

    def sync(self) -> None:
        """Make the written records durable."""
        for record in self._unsynced:
            self._apply(record)
        self._unsynced.clear()

    def lose_power(self) -> None:
        """Discard the records that were not synced."""
        self._unsynced.clear()

    def drop(self, position: int) -> ev.ReportDropped | None:
        """Drop a report as damaged, if any exists. `position` counts from the newest and wraps."""
        self.sync()
        keys = sorted(map(_get_key, self.proven.values()), reverse=True)
        if not keys:
            return None
        round_, id_ = keys[position % len(keys)]
        dropped = ev.ReportDropped(round_, id_, is_stored=id_ in self.stored)
        self._delete(id_)
        self.unreported.append(dropped)
        return dropped

    def _refuse_contradictions(self, records: Sequence[ev.Record]) -> None:
        for record in records:
            if isinstance(record, ev.VoteRecord):
                known = self.votes.get(record.round)
                if known is not None and known.id != record.id:
                    raise JournalError(f"already voted for another report in round {record.round}")
                if self.pruned.covers(record.round):
                    raise JournalError(f"cannot vote in round {record.round}, which was pruned")

    def _apply(self, record: ev.Record) -> None:  # noqa: PLR0912  # one case per record type
        match record:
            case ev.VoteRecord():
                self.votes.setdefault(record.round, record)
            case ProvenRecord():
                before = self.proven.get(record.id)
                if before is None or _count_signers(before) <= _count_signers(record):
                    self.proven[record.id] = record
            case ev.StoredRecord():
                if record.id in self.proven:
                    self.stored.add(record.id)
            case ev.LeftToOthers():
                if record.id in self.proven:
                    self.left.add(record.id)
            case ev.RoundRecord():
                self.highest = record.highest
            case ev.BootRecord():
                self.boot_ms = max(self.boot_ms, record.boot_ms)
            case ev.Backdate():
                self.journal_created_ms = min(self.journal_created_ms, record.created_ms)
            case ev.EpochRecord():
                self.epoch = record
            case ev.HandoverRecord():
                self.handovers.setdefault((record.epoch, record.member), record)
            case ev.NewJournalRecord():
                self.is_new = record.is_new
            case ev.CompleteRecord():
                self.complete = record
            case ev.Forget():
                self._forget(record.before_round)

    def _forget(self, before: int) -> None:
        self.pruned = self.pruned.add(round_ for round_ in self.votes if round_ < before)
        self.votes = {round_: vote for round_, vote in self.votes.items() if round_ >= before}
        # Keep reports that are not yet stored, because this node may have the only copy.
        done = self.stored | self.left
        for id_ in [i for i in done if self.proven[i].signed.report.round < before]:
            self._delete(id_)

    def _delete(self, id_: bytes) -> None:
        del self.proven[id_]
        self.stored.discard(id_)
        self.left.discard(id_)

    def _spend_power(self, records: Sequence[ev.Record]) -> None:
        if self.cut is None:
            return
        left, reaches_disk = self.cut
        self.cut = (left - 1, reaches_disk) if left else None
        if not left:
            if reaches_disk:
                self.write(records)
            raise PowerCutError

    def load_peers(self) -> dict[str, tuple[str, ...]]:
        return {}

    def write_peers(self, peers: dict[str, tuple[str, ...]]) -> None:
        """Discard the peer addresses, which the simulated network does not need."""

    def close(self) -> None:
        """Do nothing, because the restarted process reuses this journal object."""


def _count_signers(record: ProvenRecord) -> int:
    return len(record.signed.signatures)


def _get_key(record: ProvenRecord) -> Key:
    return record.signed.report.round, record.id
