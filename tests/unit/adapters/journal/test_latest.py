"""Finding the newest price of a pair, and the pending reports, without reading the journal."""

from __future__ import annotations

import random
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest

from gossip_price.adapters.journal import latest
from gossip_price.adapters.journal.store import SqliteJournal
from gossip_price.core.events import Forget, LeftToOthers, StoredRecord
from gossip_price.proofs.types import (
    ProvenRecord,
    Report,
    Signature,
    SignedReport,
    pack_prices,
    unpack_prices,
)
from support.journal.journal_cases import make_id, make_proven, open_journal

EPOCH = make_id(1)


def make_report(round_: int, *prices: int, epoch: bytes = EPOCH, number: int = 0) -> ProvenRecord:
    id_ = make_id(round_ * 1_000 + number)
    signed = SignedReport(
        Report(epoch, round_, id_), pack_prices(prices), (Signature(0, bytes(65)),)
    )
    return ProvenRecord(id_, signed, 0)


def find_round(journal: SqliteJournal, place: int, epoch: bytes = EPOCH) -> int | None:
    found = journal.find_latest(epoch, place)
    return None if found is None else found[0].signed.report.round


def write_as_older_release(path: Path, records: list[ProvenRecord]) -> None:
    """Add reports, and leave the index as it was."""
    with closing(sqlite3.connect(path)) as connection:
        saved = connection.execute("SELECT * FROM meta WHERE name = 'latest'").fetchall()
    with closing(open_journal(path)) as journal:
        journal.write(records)
    with closing(sqlite3.connect(path)) as connection, connection:
        connection.execute("DELETE FROM meta WHERE name = 'latest'")
        connection.executemany("INSERT INTO meta VALUES (?, ?)", saved)


@pytest.mark.parametrize("seed", range(5))
def test_latest_report_matches_a_scan_in_any_order_of_arrival(tmp_path: Path, seed: int) -> None:
    rng = random.Random(seed)  # noqa: S311 - a seed, not a secret
    epochs = (EPOCH, make_id(2))
    written = []
    with closing(open_journal(tmp_path / "journal")) as journal:
        for number in range(30):
            prices = [rng.choice((0, 0, 256)) for _ in range(4)]
            record = make_report(
                rng.randrange(15), *prices, epoch=rng.choice(epochs), number=number
            )
            journal.write([record])
            written.append(record)
            for epoch, place in [(epoch, place) for epoch in epochs for place in range(4)]:
                priced = [
                    (one, False)
                    for one in sorted(written, key=lambda one: one.id)
                    if one.signed.report.epoch == epoch and unpack_prices(one.signed.prices)[place]
                ]
                assert journal.find_latest(epoch, place) == (priced[-1] if priced else None)


def test_old_price_is_found_beyond_the_rebuild_limit_until_it_expires(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(latest, "REBUILD_BYTES_MAX", 0)
    first = make_report(1, 5, 5)
    with closing(open_journal(tmp_path / "journal")) as journal:
        journal.write(
            [first, StoredRecord(first.id), *(make_report(n, 5, 0) for n in range(2, 50))]
        )
    with closing(open_journal(tmp_path / "journal")) as journal:
        assert journal.find_latest(EPOCH, 1) == (first, True)
        journal.write([Forget(2)])
        assert [find_round(journal, place) for place in (-1, 0, 1, 2)] == [None, 49, None, None]


@pytest.mark.parametrize("round_", [20, 40])
def test_report_written_by_an_older_release_is_found(tmp_path: Path, round_: int) -> None:
    path = tmp_path / "journal"
    with closing(open_journal(path)) as journal:
        journal.write([make_report(10, 5, 5), make_report(30, 5, 0)])
    write_as_older_release(path, [make_report(round_, 5, 5)])
    with closing(open_journal(path)) as journal:
        assert find_round(journal, 1) == round_
        journal.write([make_report(50, 5, 0)])
        assert find_round(journal, 1) == round_


def test_outdated_price_is_not_returned_if_the_rebuild_missed_a_newer_one(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(latest, "REBUILD_BYTES_MAX", 1_000)
    path = tmp_path / "journal"
    open_journal(path).close()
    write_as_older_release(path, [make_report(n, 5, 5 * (n == 10)) for n in range(10, 50)])
    with closing(open_journal(path)) as journal:
        journal.write([make_report(5, 5, 5)])
        assert (find_round(journal, 0), find_round(journal, 1)) == (49, None)


def test_pending_reports_are_read_oldest_first_page_by_page(tmp_path: Path) -> None:
    records = [make_proven(number // 2, number) for number in range(8)]
    with closing(open_journal(tmp_path / "journal")) as journal:
        journal.write([*reversed(records), StoredRecord(make_id(0)), LeftToOthers(make_id(3))])
        assert journal.read_pending((0, b""), 3) == (records[1], records[2], records[4])
        assert journal.read_pending((2, make_id(4)), 9) == tuple(records[5:])
