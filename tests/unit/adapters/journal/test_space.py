"""What the journal drops when it is short of space, and how much work one call does."""

from __future__ import annotations

import sqlite3
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from gossip_price.adapters.journal import space, volume
from gossip_price.adapters.journal.space import STEP_ROWS_MAX, VOTES_KEPT
from gossip_price.adapters.journal.store import LOAD_REPORTS_MAX, SqliteJournal
from gossip_price.core.events import Forget, LeftToOthers, Record, RoundRecord, StoredRecord
from gossip_price.core.limits import JOURNAL_AGE_S
from gossip_price.ports import JournalError
from support.journal.journal_cases import make_id, make_proven, make_vote, open_journal

MAX_BYTES = 2 * 1024 * 1024


@pytest.fixture
def journal(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[SqliteJournal]:
    """A journal with room for about 300 reports without observations, or 100 with them."""
    monkeypatch.setattr(space, "OBSERVED_KEPT", 20)
    with closing(open_journal(tmp_path / "journal", max_bytes=MAX_BYTES)) as opened:
        yield opened


def write_rounds(
    journal: SqliteJournal, rounds: range, then: type[StoredRecord | LeftToOthers] | None = None
) -> None:
    for start in rounds[::5]:
        batch = range(start, start + 5)
        journal.write([make_proven(one, one, signers=40, observers=50) for one in batch])
        if then is not None:
            journal.write([then(make_id(one)) for one in batch])


def list_rounds(journal: SqliteJournal, condition: str = "true") -> list[int]:
    with journal.transaction() as connection:
        statement = f"SELECT round FROM proven WHERE {condition} ORDER BY round"  # noqa: S608
        return [round_ for (round_,) in connection.execute(statement)]


def measure_files(directory: Path) -> int:
    return sum(file.stat().st_size for file in directory.iterdir())


@pytest.mark.slow
def test_outage_drops_observations_then_stored_reports_then_pending_reports(
    journal: SqliteJournal, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    write_rounds(journal, range(100), StoredRecord)
    write_rounds(journal, range(100, 140))
    assert list_rounds(journal, "observations IS NOT NULL") == list(range(100, 140))

    write_rounds(journal, range(140, 250))
    observed = list_rounds(journal, "observations IS NOT NULL")
    assert observed == list(range(observed[0], 250))
    assert journal.get_usage().dropped_observations == observed[0] - 100 > 0
    assert (list_rounds(journal), journal.get_dropped_before()) == (list(range(250)), 0)

    write_rounds(journal, range(250, 360))
    usage = journal.get_usage()
    assert (usage.dropped_stored > 0, usage.dropped_pending) == (True, 0)
    assert list_rounds(journal) == list(range(usage.dropped_stored, 360))

    write_rounds(journal, range(360, 700))
    usage = journal.get_usage()
    assert (usage.dropped_stored, usage.dropped_pending > 0) == (100, True)
    assert list_rounds(journal) == list(range(100 + usage.dropped_pending, 700))
    assert journal.get_dropped_before() == 100 + usage.dropped_pending
    assert usage.used_bytes > 0.9 * usage.capacity_bytes
    assert measure_files(tmp_path) <= MAX_BYTES

    assert [vars(one)["kind"] for one in caplog.records] == ["observations", "stored", "pending"]
    journal.close()
    logged = [vars(one)["count"] for one in caplog.records if vars(one)["kind"] == "pending"]
    assert sum(logged) == usage.dropped_pending
    with closing(open_journal(tmp_path / "journal")) as reopened:
        assert reopened.get_dropped_before() == 100 + usage.dropped_pending


@pytest.mark.slow
@pytest.mark.parametrize("then", [StoredRecord, LeftToOthers])
def test_refused_report_outlasts_newer_finished_reports(
    journal: SqliteJournal, tmp_path: Path, then: type[StoredRecord | LeftToOthers]
) -> None:
    write_rounds(journal, range(5))
    write_rounds(journal, range(5, 500), then)
    assert list_rounds(journal, "stored = 0") == list(range(5))
    assert journal.get_usage().dropped_stored > 0
    assert measure_files(tmp_path) <= MAX_BYTES
    journal.write([StoredRecord(make_id(0))])
    write_rounds(journal, range(500, 520), then)
    assert list_rounds(journal)[:4] == [1, 2, 3, 4]


def test_journal_stays_within_a_volume_that_is_smaller_than_its_limit(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def measure(*_: object) -> volume.Space:
        own = measure_files(tmp_path)
        return volume.Space(2 * MAX_BYTES, MAX_BYTES - own, own)

    monkeypatch.setattr(volume, "measure_space", measure)
    with closing(open_journal(tmp_path / "journal")) as journal:
        write_rounds(journal, range(400))
        assert journal.get_usage().dropped_pending > 0
        assert measure_files(tmp_path) <= MAX_BYTES


def test_lower_limit_keeps_the_reports_that_fit_the_existing_file(tmp_path: Path) -> None:
    with closing(open_journal(tmp_path / "journal")) as journal:
        write_rounds(journal, range(300))
    size = (tmp_path / "journal").stat().st_size
    with closing(open_journal(tmp_path / "journal", max_bytes=MAX_BYTES)) as journal:
        write_rounds(journal, range(300, 400))
        assert list_rounds(journal) == list(range(400))
    assert (tmp_path / "journal").stat().st_size < 1.05 * size


def test_no_second_vote_is_accepted_after_votes_were_dropped_for_space(
    journal: SqliteJournal,
) -> None:
    journal.write([make_vote(round_, 1) for round_ in range(VOTES_KEPT + 50)])
    write_rounds(journal, range(200))
    with journal.transaction() as connection:
        assert connection.execute("SELECT min(round) FROM votes").fetchone()[0] > 0
    for round_ in (0, 49, 50, VOTES_KEPT + 49):
        with pytest.raises(JournalError, match="cannot vote"):
            journal.write([make_vote(round_, 2)])
    assert len(journal.load().votes) == VOTES_KEPT


def test_expired_reports_and_votes_are_deleted_over_several_writes(tmp_path: Path) -> None:
    count = 3 * STEP_ROWS_MAX + 1
    records: list[Record] = []
    for one in range(count + 1):
        records += [make_vote(one, one), make_proven(one, one), StoredRecord(make_id(one))]
    with closing(open_journal(tmp_path / "journal")) as journal:
        journal.write([*records, Forget(count)])
        assert list_rounds(journal)[0] == STEP_ROWS_MAX
        for _ in range(3):
            journal.write([RoundRecord(1)])
        assert list_rounds(journal) == [count]
        assert journal.load().votes == (make_vote(count, count),)
        assert journal.get_dropped_before() == 0


def test_load_counts_the_pending_reports_that_it_does_not_read(tmp_path: Path) -> None:
    recent = [make_proven(JOURNAL_AGE_S + one, one) for one in range(1, LOAD_REPORTS_MAX + 2)]
    with closing(open_journal(tmp_path / "journal")) as journal:
        journal.write([make_proven(0, 0, last_signed_ms=7), *recent])
        state = journal.load()
    assert state.proven == tuple(recent[1:])
    assert list(state.on_disk) == [(JOURNAL_AGE_S + 1, make_id(1))]
    assert (state.overflow, state.overflow_signed_ms) == (2, 7)


def test_damaged_old_report_is_not_read_at_startup_and_is_reported_when_read(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    path = tmp_path / "journal"
    with closing(open_journal(path)) as journal:
        write_rounds(journal, range(20), StoredRecord)
    with closing(sqlite3.connect(path)) as connection:
        (signed,) = connection.execute("SELECT signed FROM proven WHERE round = 5").fetchone()
    pages = [path.read_bytes()[at : at + 4096] for at in range(0, path.stat().st_size, 4096)]
    path.write_bytes(b"".join(b"\xff" * 4096 if signed[:80] in one else one for one in pages))
    with closing(open_journal(path)) as journal:
        assert len(journal.load().on_disk) == 20
        for _ in range(2):
            with pytest.raises(JournalError, match=r"damaged.*move it aside"):
                journal.read_proven([make_id(5)])
    assert caplog.messages == ["journal_damaged"]
