"""Merging a write-ahead log by hand gives the same file as SQLite's own checkpoint."""

from __future__ import annotations

import os
import shutil
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest

from gossip_price.adapters.journal.rescue import rescue
from gossip_price.ports import JournalError
from support.journal.journal_cases import make_proven, make_vote, open_journal


@pytest.fixture
def path(tmp_path: Path) -> Path:
    """A journal whose log holds transactions, followed by the frames of an earlier cycle."""
    (tmp_path / "live").mkdir()
    with closing(open_journal(tmp_path / "live/journal", max_bytes=8 * 1024 * 1024)) as journal:
        for number in range(25):
            journal.write([make_vote(number, number), make_proven(number, number, signers=99)])
        shutil.copytree(tmp_path / "live", tmp_path / "copy")
    return tmp_path / "copy/journal"


@pytest.mark.parametrize("damaged_at", [None, 5, 100, 50_000])
def test_rescue_matches_sqlite(path: Path, tmp_path: Path, damaged_at: int | None) -> None:
    wal = path.with_name("journal-wal")
    if damaged_at is not None:
        raw = bytearray(wal.read_bytes())
        raw[damaged_at + 8] ^= 1
        wal.write_bytes(raw)
    before = path.read_bytes()
    expected = shutil.copytree(path.parent, tmp_path / "expected") / "journal"
    with closing(sqlite3.connect(expected)) as connection:
        connection.execute("PRAGMA wal_checkpoint(TRUNCATE)")
    rescue(path)
    assert path.read_bytes() == expected.read_bytes()
    has_commits = damaged_at in (None, 50_000)
    assert (path.read_bytes() != before, wal.exists()) == (has_commits, not has_commits)


def test_interrupted_rescue_is_reported_instead_of_losing_votes(
    path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail_without_log(_: int) -> None:
        if not path.with_name("journal-wal").exists():
            raise OSError

    with monkeypatch.context() as patch:
        patch.setattr(os, "fsync", fail_without_log)
        with pytest.raises(OSError):  # noqa: PT011 - the injected error
            rescue(path)
    with pytest.raises(JournalError, match=r"damaged.*interrupted.*move it aside"):
        open_journal(path)
