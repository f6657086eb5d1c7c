from __future__ import annotations

import sqlite3
import stat
import subprocess
import sys
from pathlib import Path

import msgspec
import pytest

from gossip_price.adapters.journal import store as journal_module
from gossip_price.adapters.journal.store import SqliteJournal
from gossip_price.core.events import (
    CompleteRecord,
    EpochRecord,
    Forget,
    HandoverRecord,
    LeftToOthers,
    NewJournalRecord,
    Record,
    RestoredState,
    RoundRecord,
    StoredRecord,
)
from gossip_price.network.epochs import EpochChain
from gossip_price.ports import ForeignJournalError, Journal, JournalError
from support.journal.journal_cases import (
    ADDRESS,
    CHAIN,
    CREATED_MS,
    make_id,
    make_proven,
    make_vote,
    open_journal,
)


@pytest.fixture
def path(tmp_path: Path) -> Path:
    return tmp_path / "journal.db"


def test_new_journal_contains_only_its_creation_time(path: Path) -> None:
    journal: Journal = open_journal(path)
    state = journal.load()
    journal.close()
    assert state == RestoredState(CREATED_MS, highest_round=0)


def test_reopening_keeps_the_creation_time(path: Path) -> None:
    open_journal(path).close()
    reopened = open_journal(path, now_ms=CREATED_MS + 1_000_000)
    assert reopened.load().journal_created_ms == CREATED_MS
    reopened.close()


def test_empty_file_is_initialised_as_a_new_journal(path: Path) -> None:
    path.touch()
    journal = open_journal(path)
    assert journal.load().journal_created_ms == CREATED_MS
    journal.close()


def test_pending_reports_are_read_back_page_by_page_by_round_and_id(path: Path) -> None:
    journal = open_journal(path)
    in_order = [make_proven(600 * (n // 2), n, last_signed_ms=n) for n in range(2, 8)]
    journal.write(list(reversed(in_order)))
    read: list[object] = []
    after = (0, bytes(32))
    while page := journal.read_pending(after, 4):
        assert len(page) <= 4
        read += page
        after = (page[-1].signed.report.round, page[-1].id)
    assert read == in_order
    journal.close()
    with pytest.raises(JournalError):
        journal.read_pending(after, 4)


def test_proven_reports_are_read_newest_first_with_whether_they_are_stored(path: Path) -> None:
    journal = open_journal(path)
    in_order = [make_proven(600 * (n // 2), n, observers=0) for n in range(2, 8)]
    journal.write([*in_order, StoredRecord(make_id(7))])
    newest = list(reversed(in_order))
    end = (1 << 53, b"")
    assert journal.read_newest(end, 0, 2) == ((newest[0], True), (newest[1], False))
    rest = journal.read_newest((1800, make_id(6)), 1200, 10)
    assert [record for record, _ in rest] == newest[2:4]
    assert journal.find_proven(make_id(7)) == (newest[0], True)
    assert journal.find_proven(make_id(8)) is None
    journal.close()
    with pytest.raises(JournalError, match="closed"):
        journal.read_newest(end, 0, 1)


def test_proven_reports_are_read_back_by_id(path: Path) -> None:
    journal = open_journal(path)
    one, two, three = (make_proven(600 * n, n, last_signed_ms=n) for n in (1, 2, 3))
    journal.write([three, one, two])
    assert journal.read_proven([make_id(3), make_id(9), make_id(1)]) == (one, three)
    assert journal.read_proven([]) == ()
    journal.close()
    with pytest.raises(JournalError):
        journal.read_proven([make_id(1)])


def test_the_newest_epoch_is_remembered_and_a_new_journal_has_none(path: Path) -> None:
    journal = open_journal(path)
    assert journal.load().epoch is None
    journal.write([EpochRecord(1, make_id(1)), EpochRecord(2, make_id(2))])
    journal.close()
    journal = open_journal(path)
    assert journal.load().epoch == EpochRecord(2, make_id(2))
    journal.close()


def test_records_persist_after_reopening(path: Path) -> None:
    journal = open_journal(path)
    votes = (make_vote(600, 1), make_vote(1200, 2))
    proven = (make_proven(600, 1, last_signed_ms=5), make_proven(1200, 2, last_signed_ms=6))
    handovers = tuple(HandoverRecord(make_id(1), member, bytes(65)) for member in range(3))
    journal.write([*votes, *proven, *reversed(handovers), RoundRecord(1200)])
    journal.close()
    journal = open_journal(path)
    state = journal.load()
    journal.close()
    assert (state.votes, state.proven, state.handovers) == (votes, proven, handovers)
    assert state.highest_round == 1200


def test_conflicting_vote_rolls_back_its_whole_batch(path: Path) -> None:
    journal = open_journal(path)
    journal.write([make_vote(600, 1)])
    before = journal.load()
    with pytest.raises(JournalError, match=f"in round 600.*{make_id(1).hex()}"):
        journal.write([RoundRecord(9000), make_vote(1200, 3), make_proven(1, 9), make_vote(600, 2)])
    assert journal.load() == before
    journal.write([make_vote(1200, 4)])  # the journal is still usable
    journal.close()


def test_conflicting_votes_in_one_batch_are_rejected(path: Path) -> None:
    journal = open_journal(path)
    with pytest.raises(JournalError, match="already voted for"):
        journal.write([make_vote(600, 1), make_vote(600, 2)])
    assert journal.load().votes == ()
    journal.close()


def test_repeating_the_same_vote_is_allowed(path: Path) -> None:
    journal = open_journal(path)
    journal.write([make_vote(600, 1)])
    journal.write([make_vote(600, 1), make_vote(600, 1)])
    assert journal.load().votes == (make_vote(600, 1),)
    journal.close()


def test_the_highest_round_follows_a_clock_correction(path: Path) -> None:
    journal = open_journal(path)
    journal.write([RoundRecord(1200)])
    journal.write([RoundRecord(600)])
    assert journal.load().highest_round == 600
    journal.close()


def test_additional_signatures_update_a_report_and_keep_it_stored(path: Path) -> None:
    journal = open_journal(path)
    journal.write([make_proven(600, 1, signers=3), StoredRecord(make_id(1))])
    later = make_proven(600, 1, signers=4, last_signed_ms=9, observers=0)
    journal.write([later])
    assert journal.find_proven(make_id(1)) == (later, True)
    journal.close()


@pytest.mark.parametrize("done", [StoredRecord(make_id(1)), LeftToOthers(make_id(1))])
def test_observations_are_kept_until_the_rows_are_written(path: Path, done: Record) -> None:
    journal = open_journal(path)
    journal.write([make_proven(600, 1, observers=4)])
    journal.write([make_proven(600, 1, observers=0, last_signed_ms=9)])
    assert journal.load().proven == (make_proven(600, 1, observers=4, last_signed_ms=9),)
    journal.write([done])
    assert journal.read_proven([make_id(1)]) == (
        make_proven(600, 1, observers=0, last_signed_ms=9),
    )
    journal.close()


def test_load_reads_only_the_keys_of_finished_reports(path: Path) -> None:
    """A week of 200 pairs takes 400 MB, which exceeds a node's memory budget."""
    journal = open_journal(path)
    week = [make_proven(5 * number, number) for number in range(1, 1_001)]
    done = [StoredRecord(one.id) for one in week[:600]] + [
        LeftToOthers(one.id) for one in week[600:998]
    ]
    journal.write([*week, *done])
    state = journal.load()
    journal.close()
    assert state.proven == tuple(week[998:])
    assert state.on_disk == tuple((one.signed.report.round, one.id) for one in week[:998])
    assert state.stored_round == week[599].signed.report.round


def test_load_reads_only_the_newest_pending_reports(
    path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    journal = open_journal(path)
    backlog = [make_proven(5 * number, number, signers=8) for number in range(1, 101)]
    journal.write(backlog)
    monkeypatch.setattr(journal_module, "LOAD_BYTES_MAX", 20_000)
    state = journal.load()
    journal.close()
    count = len(state.proven)
    assert 10 < count < 20_000 // (8 * 65)
    assert state.proven == tuple(backlog[-count:])
    assert [id_ for _, id_ in state.on_disk] == [one.id for one in backlog[:-count]]
    assert state.stored_round == 0


def test_pending_reports_are_never_pruned(path: Path) -> None:
    journal = open_journal(path)
    journal.write([make_vote(600, 1), make_vote(1200, 4)])
    journal.write([make_proven(600, 1), make_proven(600, 2), make_proven(600, 3)])
    journal.write([make_proven(1200, 4), StoredRecord(make_id(4))])
    journal.write([StoredRecord(make_id(1)), LeftToOthers(make_id(2))])
    journal.write([Forget(before_round=1200)])
    state = journal.load()
    assert state.proven == (make_proven(600, 3),)
    assert state.on_disk == ((1200, make_id(4)),)
    assert state.votes == (make_vote(1200, 4),)
    journal.close()


def test_report_left_to_other_writers_is_not_marked_stored_and_is_pruned(path: Path) -> None:
    journal = open_journal(path)
    journal.write([make_proven(600, 1), LeftToOthers(make_id(1))])
    assert journal.load().stored_round == 0
    journal.write([make_proven(600, 2), StoredRecord(make_id(2))])
    journal.write([LeftToOthers(make_id(2)), make_proven(600, 3), LeftToOthers(make_id(3))])
    journal.write([StoredRecord(make_id(3))])
    found = [journal.find_proven(make_id(number)) for number in (1, 2, 3)]
    assert [one is not None and one[1] for one in found] == [False, True, True]
    newest = journal.read_newest((601, bytes(32)), 0, 9)
    assert {record.id: is_stored for record, is_stored in newest} == {
        make_id(1): False, make_id(2): True, make_id(3): True
    }  # fmt: skip
    journal.write([Forget(before_round=1200)])
    assert journal.load().on_disk == ()
    journal.close()


def test_vote_in_a_pruned_round_is_rejected(path: Path) -> None:
    journal = open_journal(path)
    journal.write([make_vote(600, 1), Forget(before_round=1200)])
    with pytest.raises(JournalError, match="round 600: its votes have been pruned"):
        journal.write([make_vote(600, 2)])
    journal.close()


def test_write_peers_replaces_the_whole_peerstore(path: Path) -> None:
    journal = open_journal(path)
    journal.write_peers({"16Uiu2a": ("/ip4/127.0.0.1/tcp/1",), "16Uiu2b": ()})
    journal.write_peers({"16Uiu2a": ("/ip4/127.0.0.1/tcp/2", "/ip4/127.0.0.1/tcp/1")})
    journal.close()
    journal = open_journal(path)
    assert journal.load_peers() == {"16Uiu2a": ("/ip4/127.0.0.1/tcp/2", "/ip4/127.0.0.1/tcp/1")}
    journal.close()


def test_votes_are_synced_after_an_unsynced_peerstore_write(path: Path) -> None:
    journal = open_journal(path)
    assert journal._file._connection is not None  # the pragma is visible only on this connection
    journal.write_peers({})
    assert journal._file._connection.execute("PRAGMA synchronous").fetchone() == (1,)
    journal.write([make_vote(600, 1)])
    assert journal._file._connection.execute("PRAGMA synchronous").fetchone() == (2,)
    assert journal._file._connection.execute("PRAGMA journal_mode").fetchone() == ("wal",)
    journal.close()


def test_only_safety_critical_records_are_synced_immediately(path: Path) -> None:
    journal = open_journal(path)
    assert journal._file._connection is not None  # the pragma is visible only on this connection
    cases: list[tuple[list[Record], int]] = [
        ([RoundRecord(600)], 1),
        ([StoredRecord(make_id(1)), LeftToOthers(make_id(1))], 1),
        ([HandoverRecord(make_id(1), 0, bytes(65))], 1),
        ([RoundRecord(1200), make_vote(1200, 1)], 2),
        ([make_proven(600, 1)], 2),
    ]
    for records, level in cases:
        journal.write(records)
        assert journal._file._connection.execute("PRAGMA synchronous").fetchone() == (level,)
    journal.close()


def test_journal_files_are_readable_only_by_their_owner(path: Path) -> None:
    journal = open_journal(path)
    journal.write([make_vote(600, 1)])
    files = sorted(path.parent.iterdir())
    assert [file.name for file in files] == [
        f"journal.db{ending}" for ending in ("", "-wal", ".lock", ".reserve")
    ]
    assert [stat.S_IMODE(file.stat().st_mode) for file in files] == [0o600] * 4
    journal.close()


def test_second_process_is_rejected_with_the_lock_path(path: Path) -> None:
    journal = open_journal(path)
    program = (
        "import sys; from pathlib import Path\n"
        "from support.journal.journal_cases import open_journal\n"
        "from gossip_price.ports import JournalError\n"
        "try: open_journal(Path(sys.argv[1]))\n"
        "except JournalError as error: print(error)"
    )
    environment = {"PYTHONPATH": ":".join(sys.path)}
    child = [sys.executable, "-c", program, str(path)]
    output = subprocess.run(
        child, env=environment, capture_output=True, text=True, check=True
    ).stdout
    assert "in use by another process" in output
    assert f"{path}.lock" in output
    journal.close()
    output = subprocess.run(
        child, env=environment, capture_output=True, text=True, check=True
    ).stdout
    assert output == ""


OTHER_CHAIN = EpochChain([msgspec.structs.replace(CHAIN.newest, network_id="0x" + "11" * 32)])


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({"address": bytes(20)}, "belongs to address 0x000102.*this node uses 0x0000"),
        ({"chain": OTHER_CHAIN}, "belongs to network ID 0x.*this node uses 0x1111"),
    ],
)
def test_a_journal_of_another_key_or_network_is_refused(
    path: Path, changes: dict[str, bytes], expected: str
) -> None:
    open_journal(path).close()
    with pytest.raises(ForeignJournalError, match=expected):
        open_journal(path, **changes)
    open_journal(path).close()  # the failed open released the lock


def test_corrupt_file_is_reported_with_a_remedy(path: Path) -> None:
    path.write_bytes(b"not a database at all, " * 100)
    with pytest.raises(JournalError, match=r"damaged.*move it aside.*new journal.*only rounds"):
        open_journal(path)
    assert path.read_bytes().startswith(b"not a database")


def test_corrupt_votes_are_detected_on_open(path: Path) -> None:
    journal = open_journal(path)
    journal.write([make_proven(600, number, signers=100) for number in range(50)])
    journal.close()
    raw = bytearray(path.read_bytes())
    raw[8192:20480] = b"\xff" * 12288
    path.write_bytes(raw)
    with pytest.raises(JournalError, match=r"damaged.*move it aside"):
        open_journal(path)


@pytest.mark.parametrize(
    ("statement", "expected"),
    [
        ("PRAGMA user_version = 99", "schema version is 99.*run the release.*that wrote it"),
        ("PRAGMA application_id = 7", "another program's file"),
    ],
)
def test_a_file_of_another_version_or_program_is_refused(
    path: Path, statement: str, expected: str
) -> None:
    open_journal(path).close()
    connection = sqlite3.connect(path)
    connection.execute(statement)
    connection.close()
    with pytest.raises(ForeignJournalError, match=expected):
        open_journal(path)


def test_missing_directory_is_named_in_the_error(path: Path) -> None:
    with pytest.raises(JournalError, match=r"nowhere/journal.db.*No such file"):
        open_journal(path.parent / "nowhere" / "journal.db")


def test_closed_journal_rejects_writes(path: Path) -> None:
    journal = open_journal(path)
    journal.close()
    journal.close()
    with pytest.raises(JournalError, match="is closed"):
        journal.write([])


def test_file_removed_after_an_error_is_not_recreated(path: Path) -> None:
    journal = open_journal(path)
    journal.write([make_vote(600, 1)])
    journal._file._drop_connection()  # as after an I/O error
    path.rename(path.with_name("elsewhere.db"))
    with pytest.raises(JournalError, match="unable to open"):
        journal.write([make_vote(600, 2)])
    assert not path.exists()
    journal.close()


def test_sqlite_lock_held_by_another_program_is_reported(path: Path) -> None:
    open_journal(path).close()
    connection = sqlite3.connect(path, isolation_level=None)
    connection.execute("BEGIN EXCLUSIVE")
    with pytest.raises(JournalError, match="another program has the file open"):
        SqliteJournal(path, address=ADDRESS, chain=CHAIN, now_ms=CREATED_MS)
    connection.close()


def test_latest_record_of_complete_rounds_is_restored(path: Path) -> None:
    journal = open_journal(path)
    assert journal.load().complete is None
    newer = CompleteRecord(b"b" * 32, ((10, 20), (30, 50)))
    journal.write([CompleteRecord(b"a" * 32, ((10, 20),)), newer])
    journal.close()
    journal = open_journal(path)
    assert journal.load().complete == newer
    journal.close()


@pytest.mark.parametrize("value", [b"\xc1", b"\x01", "text", 5])
def test_unreadable_record_of_complete_rounds_counts_as_none(path: Path, value: object) -> None:
    journal = open_journal(path)
    with journal.transaction() as connection:
        connection.execute("INSERT INTO meta VALUES ('complete', ?)", (value,))
    assert journal.load().complete is None
    journal.close()


def test_journal_stays_new_across_restarts_until_the_database_is_read(path: Path) -> None:
    for is_new in (True, False):
        journal = open_journal(path)
        journal.write([NewJournalRecord(is_new)])
        journal.close()
        journal = open_journal(path)
        assert journal.load().is_new is is_new
        journal.close()
