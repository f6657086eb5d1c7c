from __future__ import annotations

import tempfile
from dataclasses import dataclass, field
from pathlib import Path

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from gossip_price.core.events import (
    Forget,
    HandoverRecord,
    LeftToOthers,
    Record,
    RoundRecord,
    StoredRecord,
    VoteRecord,
)
from gossip_price.ports import JournalError
from gossip_price.proofs.types import Observation, ProvenRecord
from support.journal.journal_cases import make_id, make_proven, make_vote, open_journal
from support.project.property_settings import examples

ROUNDS = st.integers(0, 6)
NUMBERS = st.integers(0, 4)
RECORDS = st.one_of(
    st.builds(make_vote, ROUNDS, NUMBERS),
    # An id always has the same round, because the round is hashed into the id.
    st.builds(
        lambda number, signers, observers: make_proven(
            number, number, signers, observers=observers
        ),
        ROUNDS,
        st.integers(1, 4),
        st.sampled_from([0, 3]),
    ),
    st.builds(HandoverRecord, NUMBERS.map(make_id), NUMBERS, NUMBERS.map(make_id)),
    st.builds(StoredRecord, ROUNDS.map(make_id)),
    st.builds(LeftToOthers, ROUNDS.map(make_id)),
    st.builds(RoundRecord, ROUNDS),
    st.builds(Forget, ROUNDS),
)


def with_observations(record: ProvenRecord, observations: tuple[Observation, ...]) -> ProvenRecord:
    signed = msgspec.structs.replace(record.signed, observations=observations)
    return msgspec.structs.replace(record, signed=signed)


class RefusedError(Exception):
    """The model rejected a record."""


@dataclass
class Model:
    """An in-memory reference model of the journal."""

    votes: dict[int, VoteRecord] = field(default_factory=dict)
    proven: dict[bytes, ProvenRecord] = field(default_factory=dict)
    stored: set[bytes] = field(default_factory=set)
    left: set[bytes] = field(default_factory=set)
    handovers: dict[tuple[bytes, int], HandoverRecord] = field(default_factory=dict)
    highest: int = 0
    #: The rounds whose votes were deleted. Voting in them could contradict those votes.
    pruned: set[int] = field(default_factory=set)

    def put(self, record: Record) -> None:
        match record:
            case VoteRecord(round=round_, id=id_):
                if round_ in self.pruned:
                    raise RefusedError
                if self.votes.setdefault(round_, record).id != id_:
                    raise RefusedError
            case ProvenRecord(id=id_):
                # Replaying an older proof never removes signers.
                known = self.proven.get(id_, record)
                if len(record.signed.signatures) >= len(known.signed.signatures):
                    # A record without observations keeps the known observations.
                    seen = record.signed.observations or known.signed.observations
                    self.proven[id_] = with_observations(record, seen)
                    if self.is_done(id_):
                        self.drop_observations(id_)
            case StoredRecord(id=id_) if id_ in self.proven:
                self.stored.add(id_)
                self.drop_observations(id_)
            case LeftToOthers(id=id_) if id_ in self.proven:
                self.left.add(id_)
                self.drop_observations(id_)
            case HandoverRecord():
                self.handovers.setdefault((record.epoch, record.member), record)
            case RoundRecord(highest=highest):
                self.highest = highest
            case Forget(before_round=before):
                self.pruned |= {round_ for round_ in self.votes if round_ < before}
                self.votes = {k: v for k, v in self.votes.items() if k >= before}
                gone = {
                    id_
                    for id_, record in self.proven.items()
                    if record.signed.report.round < before and self.is_done(id_)
                }
                for id_ in gone:
                    del self.proven[id_]
                    self.stored.discard(id_)
                    self.left.discard(id_)

    def is_done(self, id_: bytes) -> bool:
        return id_ in self.stored or id_ in self.left

    def drop_observations(self, id_: bytes) -> None:
        self.proven[id_] = with_observations(self.proven[id_], ())

    def copy(self) -> Model:
        return Model(
            dict(self.votes),
            dict(self.proven),
            set(self.stored),
            set(self.left),
            dict(self.handovers),
            self.highest,
            set(self.pruned),
        )


@pytest.mark.slow
@examples(60)
@given(st.lists(st.tuples(st.lists(RECORDS, max_size=6), st.booleans()), max_size=8))
def test_journal_matches_the_model_across_reopening(
    batches: list[tuple[list[Record], bool]],
) -> None:
    with tempfile.TemporaryDirectory() as directory:
        path = Path(directory) / "journal.db"
        journal = open_journal(path)
        model = Model()
        for records, reopen in batches:
            attempt = model.copy()
            try:
                for record in records:
                    attempt.put(record)
                model = attempt
                refused = False
            except RefusedError:
                refused = True
            try:
                journal.write(records)
                assert not refused
            except JournalError:
                assert refused
            if reopen:
                journal.close()
                journal = open_journal(path, now_ms=1)
        memory = journal.load()
        proven = journal.read_proven(list(model.proven))
        journal.close()
    assert {vote.round: vote for vote in memory.votes} == model.votes
    assert {record.id: record for record in proven} == model.proven
    waiting = {id_: one for id_, one in model.proven.items() if not model.is_done(id_)}
    assert {record.id: record for record in memory.proven} == waiting
    assert {id_ for _, id_ in memory.on_disk} == model.proven.keys() - waiting.keys()
    rounds = [model.proven[id_].signed.report.round for id_ in model.stored]
    assert memory.stored_round == max(rounds, default=0)
    assert {(one.epoch, one.member): one for one in memory.handovers} == model.handovers
    assert memory.highest_round == model.highest
