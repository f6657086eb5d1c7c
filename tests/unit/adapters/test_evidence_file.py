"""The evidence file's limits and damage, and how it gives way to the journal."""

from __future__ import annotations

import hashlib
import sqlite3
from contextlib import closing

import pytest

from gossip_price.adapters.evidence.file import EvidenceError, EvidenceFile
from gossip_price.adapters.journal import volume
from support.journal.journal_cases import make_proven, open_journal

KIB = 2**10
MIB = 2**20


def make_body(round_, size=KIB):
    return hashlib.shake_128(b"%d" % round_).digest(size)


def fill(file, rounds):
    """Give each round two entries."""
    for start in rounds[::20]:
        file.append([(one, make_body(one)) for one in range(start, start + 20) for _ in "ab"])


def set_volume(monkeypatch, directory, total, taken=0):
    def measure(_path):
        free = total - taken - sum(one.stat().st_size for one in directory.iterdir())
        return volume.os.statvfs_result((1, 1, total, free, free, 0, 0, 0, 0, 0))

    monkeypatch.setattr(volume.os, "statvfs", measure)


@pytest.mark.parametrize(
    ("limit", "total", "taken"),
    [
        (280 * KIB, 1024 * MIB, 0),
        (64 * MIB, 4000 * KIB, 0),
        (64 * MIB, 1024 * MIB, 1008 * MIB - 280 * KIB),
    ],
    ids=["setting", "share of the volume", "free space"],
)
def test_keeps_the_newest_whole_rounds_within_each_limit(
    tmp_path, monkeypatch, limit, total, taken
):
    fill(EvidenceFile(tmp_path / "j", 64 * MIB), range(1000, 1300))  # a clock that was ahead
    set_volume(monkeypatch, tmp_path, total, taken)
    fill(file := EvidenceFile(tmp_path / "j", limit), range(200))
    assert 240 * KIB < (tmp_path / "j.evidence").stat().st_size <= 280 * KIB
    assert file.read(file.oldest - 1) == (0, [])
    for round_ in range(file.oldest, 200):
        assert file.read(round_) == (round_, [make_body(round_)] * 2)
    assert file.read(2000)[0] == 199


def test_reports_a_round_that_does_not_fit_and_a_deleted_file(tmp_path):
    fill(file := EvidenceFile(tmp_path / "j", 64 * KIB), range(20))
    EvidenceFile(tmp_path / "j", 0).append([])
    assert not list(tmp_path.iterdir())
    with pytest.raises(EvidenceError, match="was deleted"):
        file.read(5)
    with pytest.raises(EvidenceError, match="does not fit"):
        file.append([(1, make_body(1, MIB))])


@pytest.mark.parametrize("page", range(6))
def test_damage_is_reported_and_recording_resumes(tmp_path, page):
    fill(file := EvidenceFile(tmp_path / "j", 128 * KIB), range(40))
    with (tmp_path / "j.evidence").open("r+b") as opened:
        opened.seek(page * 8 * KIB)
        opened.write(make_body(page) * 8)
    with pytest.raises(EvidenceError, match="damaged"):
        fill(file, range(40, 140))
    fill(file, range(140, 160))
    assert file.read(150) == (150, [make_body(150)] * 2)


@pytest.mark.slow
def test_locked_file_is_not_taken_for_a_damaged_one(tmp_path):
    fill(file := EvidenceFile(tmp_path / "j", MIB), range(20))
    with closing(sqlite3.connect(tmp_path / "j.evidence")) as other:
        other.execute("BEGIN EXCLUSIVE")
        with pytest.raises(EvidenceError, match="locked"):
            file.read(5)
    assert file.read(5)[0] == 5


def test_changed_bit_costs_only_its_round(tmp_path):
    fill(file := EvidenceFile(tmp_path / "j", MIB), range(20))
    data = bytearray((path := tmp_path / "j.evidence").read_bytes())
    data[data.rindex(make_body(10))] ^= 1
    path.write_bytes(data)
    with pytest.raises(EvidenceError, match="damaged"):
        file.read(10)
    assert file.read(11) == (11, [make_body(11)] * 2)


def test_journal_drops_nothing_for_space_that_evidence_holds(tmp_path, monkeypatch):
    (tmp_path / "j.evidence").write_bytes(bytes(3 * MIB))
    set_volume(monkeypatch, tmp_path, 4 * MIB)
    with closing(open_journal(tmp_path / "j")) as journal:
        for round_ in range(60):
            journal.write([make_proven(round_, round_, signers=40, observers=50)])
        assert journal.get_usage()[2:] == (0, 0, 0)


@pytest.mark.parametrize(("failures", "is_kept"), [(1, True), (2, False)])
def test_journal_deletes_evidence_only_if_its_reserve_is_not_enough(tmp_path, failures, is_kept):
    fill(EvidenceFile(tmp_path / "j", MIB), range(20))
    full = sqlite3.OperationalError("database or disk is full")
    full.sqlite_errorcode = sqlite3.SQLITE_FULL
    errors = [full] * failures

    def write():
        with journal.transaction():
            if errors:
                raise errors.pop()

    with closing(open_journal(tmp_path / "j")) as journal:
        journal._file.retry_if_full(write)
    assert (tmp_path / "j.evidence").exists() == is_kept
