"""Pruned votes stay refused, and a clock that was ahead rules out no other rounds."""

from __future__ import annotations

import sqlite3
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from gossip_price.adapters.journal.store import SqliteJournal
from gossip_price.core.events import UNKNOWN_VOTE, Backdate, BootRecord, Forget
from gossip_price.core.pruned_votes import RANGES_MAX, PrunedVotes
from gossip_price.ports import JournalError
from support.journal.journal_cases import CREATED_MS, make_id, make_vote, open_journal

NOW = CREATED_MS // 1000
AHEAD = NOW + 365 * 86_400


@pytest.fixture
def journal(tmp_path: Path) -> Iterator[SqliteJournal]:
    with closing(open_journal(tmp_path / "journal.db")) as opened:
        yield opened


def open_released(path: Path, bound: int, *votes: int) -> SqliteJournal:
    """Open a journal with the pruning bound that release a0bdc29 writes."""
    with closing(open_journal(path)) as journal:
        journal.write([make_vote(round_, 1) for round_ in votes])
    with closing(sqlite3.connect(path)) as connection, connection:
        connection.execute("INSERT OR REPLACE INTO meta VALUES ('forgotten_before', ?)", (bound,))
    return open_journal(path)


def test_pruning_by_a_wrong_clock_refuses_only_the_deleted_rounds(journal: SqliteJournal) -> None:
    journal.write([make_vote(NOW, 1), make_vote(AHEAD, 2), Forget(AHEAD + 1)])
    assert journal.read_vote(NOW) == journal.read_vote(AHEAD) == UNKNOWN_VOTE
    assert journal.read_vote(NOW + 15) is None
    journal.write([make_vote(NOW + 15, 3)])
    assert journal.read_vote(NOW + 15) == make_id(3)
    for round_ in (NOW, AHEAD):
        with pytest.raises(JournalError, match="pruned"):
            journal.write([make_vote(round_, 4)])


def test_lower_bound_covers_every_deleted_vote(tmp_path: Path) -> None:
    with closing(open_journal(tmp_path / "journal.db")) as journal:
        journal.write([make_vote(NOW, 1), Forget(AHEAD)])
    with closing(sqlite3.connect(tmp_path / "journal.db")) as connection:
        query = "SELECT value FROM meta WHERE name = 'forgotten_before'"
        assert connection.execute(query).fetchone() == (NOW + 1,)


def test_released_bound_from_a_wrong_clock_is_lowered(tmp_path: Path) -> None:
    with closing(open_released(tmp_path / "journal.db", AHEAD)) as journal:
        assert journal.load().doubtful_before == AHEAD
        journal.write([Backdate(CREATED_MS - 5, NOW + 5), make_vote(NOW + 5, 1)])
        assert journal.load().journal_created_ms == CREATED_MS - 5
        assert journal.read_vote(NOW + 4) == UNKNOWN_VOTE


def test_released_bound_that_votes_follow_is_never_lowered(tmp_path: Path) -> None:
    with closing(open_released(tmp_path / "journal.db", NOW, NOW + 15)) as journal:
        assert journal.load().doubtful_before == 0
        journal.write([Backdate(0, 0)])
        assert journal.read_vote(NOW - 15) == UNKNOWN_VOTE


def test_keeps_the_latest_boot_time(journal: SqliteJournal) -> None:
    journal.write([BootRecord(9), BootRecord(5)])
    assert journal.load().boot_ms == 9


@given(st.lists(st.lists(st.integers(0, 500), max_size=30), max_size=5))
def test_ranges_are_bounded_and_cover_every_deleted_round(batches: list[list[int]]) -> None:
    pruned = PrunedVotes()
    for batch in batches:
        pruned = pruned.add(batch)
    assert len(pruned.ranges) <= RANGES_MAX
    assert all(pruned.covers(one) and one < pruned.end for batch in batches for one in batch)


def test_gap_before_a_wrong_clock_stays_open() -> None:
    pruned = PrunedVotes().add(range(0, 15_000, 15)).add(range(AHEAD, AHEAD + 15_000, 15))
    assert not pruned.covers(15_000)
