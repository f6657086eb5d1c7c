"""No read of the journal returns a damaged report, and none loses an intact one."""

# ruff: noqa: S608  # statements are built from test constants

from __future__ import annotations

import random
import sqlite3
from contextlib import closing, suppress

import pytest
from msgspec.structs import replace

from gossip_price.adapters.journal import reports
from gossip_price.core.events import ReportDropped, StoredRecord, VoteRecord
from gossip_price.network.document import INTEGER_MAX
from gossip_price.network.epochs import EpochChain
from gossip_price.ports import JournalError
from support.journal.journal_cases import open_journal
from support.protocol.networks import PRICE, make_network

NETWORK = make_network(4, pairs=("BTC-USD", "ETH-USD", "SOL-USD"))
CHAIN = EpochChain([NETWORK.document])
END = (INTEGER_MAX, b"")
#: Every other report has a signature to spare. The first half is stored.
RECORDS = [
    NETWORK.record(NETWORK.signed(index, PRICE + index, (0, 1, 2, 3)[: 3 + index % 2]))
    for index in range(8)
]
STORED = 4
KEPT = [
    replace(record, signed=replace(record.signed, observations=())) if index < STORED else record
    for index, record in enumerate(RECORDS)
]
VOTES = tuple(VoteRecord(record.signed.report.round, record.id) for record in RECORDS)
COLUMNS = ("id", "round", "signed", "observations", "signed_crc", "observations_crc")
FORGET_CHECKSUMS = "UPDATE proven SET signed_crc = NULL, observations_crc = NULL"

READS = {
    "load": lambda journal: journal.load().proven,
    "newest": lambda journal: [record for record, _ in journal.read_newest(END, 0, 99)],
    "pending": lambda journal: journal.read_pending((0, b""), 99),
    "peers": lambda journal: journal.read_proven([record.id for record in RECORDS]),
    "id": lambda journal: [found[0] for one in RECORDS if (found := journal.find_proven(one.id))],
    "latest": lambda journal: (journal.find_latest(NETWORK.document.hash, 0) or ())[:1],
}


def reopen(path, chain=CHAIN):
    return closing(open_journal(path, chain=chain, now_ms=NETWORK.round(9) * 1000))


@pytest.fixture
def path(tmp_path):
    path = tmp_path / "journal"
    with reopen(path) as journal:
        journal.write([*VOTES, *RECORDS, *(StoredRecord(one.id) for one in RECORDS[:STORED])])
    return path


def execute(path, statement, *values):
    with closing(sqlite3.connect(path)) as connection, connection:
        return connection.execute(statement, values).fetchall()


def flip(value, bit):
    if isinstance(value, int):
        return value ^ 1 << bit % 63
    return (int.from_bytes(value) ^ 1 << bit % (8 * len(value))).to_bytes(len(value))


def damage(path, index, part, column="signed"):
    """Flip a bit of the bytes `part` in a column of a report."""
    id_ = RECORDS[index].id
    [(value,)] = execute(path, f"SELECT {column} FROM proven WHERE id = ?", id_)
    assert part in value
    flipped = value.replace(part, flip(part, 40), 1)
    execute(path, f"UPDATE proven SET {column} = ? WHERE id = ?", flipped, id_)


def is_genuine(record):
    """Return whether a record has a quorum, and nothing but what was signed."""
    signed = record.signed
    return any(
        (one.id, one.signed.report, one.signed.prices) == (record.id, signed.report, signed.prices)
        and set(signed.signatures) <= set(one.signed.signatures)
        and len(signed.signatures) >= NETWORK.document.minimum_signers
        and signed.observations in ((), one.signed.observations)
        for one in RECORDS
    )


@pytest.mark.parametrize("has_checksums", [True, False])
@pytest.mark.parametrize("read", READS)
def test_flipped_bit_in_a_value_affects_only_its_report(path, read, has_checksums):
    if not has_checksums:
        execute(path, FORGET_CHECKSUMS)
    original = path.read_bytes()
    rng = random.Random(read)  # noqa: S311  # seeded
    for _ in range(25):
        path.write_bytes(original)
        index = rng.randrange(len(RECORDS))
        column = rng.choice([*COLUMNS, *["signed"] * 6])
        [(value,)] = execute(path, f"SELECT {column} FROM proven WHERE rowid = ?", index + 1)
        flipped = value and flip(value, rng.getrandbits(32))
        execute(path, f"UPDATE proven SET {column} = ? WHERE rowid = ?", flipped, index + 1)
        with reopen(path) as journal:
            assert all(map(is_genuine, READS[read](journal))), (index, column)
            left = READS["newest"](journal)
            assert journal.load().votes == VOTES
        assert all(map(is_genuine, left))
        assert all(one in left for one in KEPT if one is not KEPT[index])
        if column not in ("id", "round", "signed"):
            assert len(left) == len(RECORDS), "the report itself is intact"


def test_flipped_bit_anywhere_in_a_page_of_reports_is_never_returned(path):
    """SQLite may refuse the page, and its index may no longer agree with the rows."""
    original = path.read_bytes()
    pages = sorted({original.index(record.signed.prices) // 4096 for record in RECORDS})
    rng = random.Random(0)  # noqa: S311  # seeded
    for _ in range(150):
        raw = bytearray(original)
        raw[rng.choice(pages) * 4096 + rng.randrange(4096)] ^= 1 << rng.randrange(8)
        path.write_bytes(raw)
        with reopen(path) as journal:
            for read in rng.sample(sorted(READS), len(READS)):
                with suppress(JournalError):
                    assert all(map(is_genuine, READS[read](journal)))


SIGNED = RECORDS[6].signed


@pytest.mark.parametrize(
    ("part", "reason"),
    [
        (SIGNED.prices, "wrong_root"),
        (SIGNED.report.prices, "wrong_id"),
        (SIGNED.report.epoch, "wrong_id"),
        (SIGNED.signatures[1].signature, "bad_signature"),
        (b"\x94\x93\xc4\x20" + SIGNED.report.epoch[:2], "malformed"),
    ],
    ids=["prices", "root", "epoch", "signature", "encoding"],
)
def test_report_is_dropped_once_and_can_be_written_again(path, caplog, part, reason):
    damage(path, 6, part)
    dropped = []
    with reopen(path) as journal:
        state = journal.load()
        journal.watch_drops(dropped.append)
        assert state.proven == (*RECORDS[4:6], RECORDS[7])
        assert (len(state.on_disk), state.overflow) == (STORED, 0)
    with reopen(path) as journal:
        assert journal.find_proven(RECORDS[6].id) is None
        with pytest.raises(JournalError):
            journal.write([VoteRecord(SIGNED.report.round, bytes(32))])
        journal.write([RECORDS[6]])
        assert journal.find_proven(RECORDS[6].id) == (RECORDS[6], False)
    assert dropped == [ReportDropped(SIGNED.report.round, RECORDS[6].id, is_stored=False)]
    assert [(one.message, one.reason) for one in caplog.records] == [("report_damaged", reason)]


def test_report_outlasts_damage_to_what_it_can_spare(path, caplog):
    damage(path, 5, RECORDS[5].signed.signatures[0].signature)
    damage(path, 6, SIGNED.prices, "observations")
    execute(path, "UPDATE proven SET last_signed_ms = -last_signed_ms WHERE rowid = 8")
    for _ in range(2):
        with reopen(path) as journal:
            _, fewer, unobserved, undated = journal.load().proven
        assert fewer.signed.signatures == RECORDS[5].signed.signatures[1:]
        assert unobserved.signed == replace(SIGNED, observations=())
        assert undated.last_signed_ms == NETWORK.round(7) * 1000
    assert [one.reason for one in caplog.records] == ["bad_observation", "bad_signature"]


def test_round_far_ahead_is_not_loaded(path):
    execute(path, "UPDATE proven SET round = round + (1 << 40) WHERE rowid = 2")
    with reopen(path) as journal:
        assert journal.load().stored_round == NETWORK.round(STORED - 1)


@pytest.mark.parametrize("is_writable", [True, False])
def test_page_stays_full_because_a_short_one_means_the_end(path, caplog, is_writable):
    for index in (2, 3):
        damage(path, index, RECORDS[index].signed.prices)
    if not is_writable:
        refusal = "BEGIN SELECT raise(ABORT, 'disk full'); END"
        execute(path, f"CREATE TRIGGER refuse BEFORE DELETE ON proven {refusal}")
    dropped = []
    with reopen(path) as journal:
        journal.watch_drops(dropped.append)
        for _ in range(2):
            page = journal.read_newest((NETWORK.round(5), b""), 0, 2)
            assert page == ((KEPT[4], False), (KEPT[1], True))
    assert [(one.id, one.is_stored) for one in dropped] == [(KEPT[n].id, True) for n in (3, 2)]
    assert caplog.messages == ["report_damaged"] * 2


def test_report_without_a_checksum_is_verified_only_once(path, monkeypatch, caplog):
    execute(path, FORGET_CHECKSUMS)
    with reopen(path) as journal:
        assert READS["newest"](journal) == KEPT[::-1]
    monkeypatch.delattr(reports, "check_form")
    with reopen(path) as journal:
        assert READS["newest"](journal) == KEPT[::-1]
    assert not caplog.messages


def test_written_reports_need_no_verification(path, monkeypatch):
    monkeypatch.delattr(reports, "check_form")
    longer = NETWORK.record(NETWORK.signed(6, PRICE + 6, (0, 1, 2, 3), observers=()))
    with reopen(path) as journal:
        journal.write([longer, NETWORK.record(NETWORK.signed(7, PRICE + 7, observers=(0,)))])
        assert len(READS["newest"](journal)) == len(RECORDS)


def test_report_of_an_unknown_epoch_is_kept_until_it_can_be_verified(path):
    execute(path, FORGET_CHECKSUMS)
    damage(path, 6, SIGNED.prices)
    later = NETWORK.follow(start_index=20).document
    with reopen(path, EpochChain([later])) as journal:
        assert len(READS["newest"](journal)) == len(RECORDS)
        assert READS["peers"](journal) == ()
        journal.set_epochs(EpochChain([NETWORK.document, later]))
        assert READS["newest"](journal) == [KEPT[7], *KEPT[5::-1]]


def test_report_of_an_unsupported_protocol_is_kept(path, monkeypatch):
    damage(path, 6, SIGNED.prices)
    monkeypatch.setattr(reports, "PROTOCOLS_KNOWN", frozenset())
    with reopen(path) as journal:
        assert journal.find_proven(RECORDS[6].id) is not None
