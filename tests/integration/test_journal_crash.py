"""The journal under SIGKILL and on a full disk, tested in child processes.

SIGKILL shows that transactions are atomic and that acknowledged writes survive the process.
Surviving a power failure depends on SQLite's fsync, so
`test_votes_are_synced_after_an_unsynced_peerstore_write` only checks that it is enabled.
"""

from __future__ import annotations

import random
import subprocess
import sys
from pathlib import Path

import pytest

from gossip_price.adapters.journal.space import VOTES_KEPT
from gossip_price.core.events import RoundRecord
from gossip_price.ports import JournalError
from support.journal import journal_child
from support.journal.journal_cases import make_id, make_proven, make_vote, open_journal

ENVIRONMENT = {"PYTHONPATH": ":".join(sys.path)}
DEADLINE_S = 60


def run_until_killed(path: Path, first: int, lines: int) -> list[int]:
    """Kill the child after it has acknowledged `lines` batches; return all it acknowledged."""
    child = subprocess.Popen(
        [sys.executable, journal_child.__file__, str(path), str(first)],
        env=ENVIRONMENT,
        stdout=subprocess.PIPE,
        text=True,
    )
    assert child.stdout is not None
    with child, child.stdout as stdout:
        acknowledged = [int(stdout.readline()) for _ in range(lines)]
        child.kill()
        acknowledged += [int(line) for line in stdout if line.endswith("\n")]
        child.wait(DEADLINE_S)
    return acknowledged


@pytest.mark.slow
def test_acknowledged_writes_survive_sigkill(tmp_path: Path) -> None:
    path = tmp_path / "journal.db"
    rng = random.Random(20240501)  # noqa: S311 - a seed, not a secret
    first = 1
    journal_created_ms = None
    for _ in range(8):
        # Some kills come before the WAL's first checkpoint at 1000 pages, some after it.
        acknowledged = run_until_killed(path, first, rng.choice([1, 2, rng.randrange(3, 400)]))
        journal = open_journal(path, now_ms=1)
        state = journal.load()
        pending = journal.read_pending((0, b""), 10_000)
        journal.close()
        assert journal_created_ms in (None, state.journal_created_ms)
        journal_created_ms = state.journal_created_ms
        last = acknowledged[-1]
        # The child may have committed one more batch before it could acknowledge it.
        assert state.highest_round in (last, last + 1)
        known = range(1, state.highest_round + 1)
        assert state.votes == tuple(make_vote(number, number) for number in known[-VOTES_KEPT:])
        assert pending == tuple(make_proven(number, number) for number in known)
        first = state.highest_round + 1


def test_conflicting_vote_is_rejected_after_sigkill(tmp_path: Path) -> None:
    path = tmp_path / "journal.db"
    (*_, last) = run_until_killed(path, 1, 5)
    journal = open_journal(path)
    with pytest.raises(JournalError, match=make_id(last).hex()):
        journal.write([make_vote(last, last + 1)])
    journal.close()


FULL_DISK = """
import resource, sys
from pathlib import Path
from support.journal.journal_cases import make_proven, make_vote, open_journal
from gossip_price.ports import JournalError

path, hard = Path(sys.argv[1]), resource.getrlimit(resource.RLIMIT_FSIZE)[1]
journal = open_journal(path)
resource.setrlimit(resource.RLIMIT_FSIZE, (200_000, hard))
number, errors = 1, []
while len(errors) < 3:  # a write may succeed after one failure, as reopening empties the WAL
    assert number < 10_000
    try:
        journal.write([make_vote(number, number), make_proven(number, number, signers=30)])
    except JournalError as error:
        errors.append(error)
    else:
        number, errors = number + 1, []
print(*errors, sep="\\n")
assert len(journal.load().votes) == number - 1, "a failed write must not persist"
resource.setrlimit(resource.RLIMIT_FSIZE, (hard, hard))
journal.write([make_vote(number, number + 1)])
journal.close()
print(number)
"""


def test_writes_fail_on_a_full_disk_and_recover_when_space_is_freed(
    tmp_path: Path,
) -> None:
    """A 200 kB file size limit makes writes fail in the kernel, as on a full disk."""
    path = tmp_path / "journal.db"
    output = subprocess.run(
        [sys.executable, "-c", FULL_DISK, str(path)],
        env=ENVIRONMENT,
        capture_output=True,
        text=True,
        check=True,
        timeout=DEADLINE_S,
    ).stdout.splitlines()
    *errors, number = output
    assert len(errors) == 3
    assert all(str(path) in error and "the node cannot sign until" in error for error in errors)
    journal = open_journal(path)
    votes = journal.load().votes
    journal.close()
    refused = int(number)
    assert [vote.round for vote in votes] == list(range(1, refused + 1))
    # The failed batch left no vote, so the round accepted a vote for another report.
    assert votes[-1].id == make_id(refused + 1)


def test_failed_creation_on_a_full_disk_records_no_creation_time(
    tmp_path: Path,
) -> None:
    program = (
        "import resource, sys; from pathlib import Path\n"
        "from support.journal.journal_cases import open_journal\n"
        "resource.setrlimit(resource.RLIMIT_FSIZE, (512, 512))\n"
        "from gossip_price.ports import JournalError\n"
        "try: open_journal(Path(sys.argv[1]), now_ms=1)\n"
        "except JournalError as error: print(error)"
    )
    path = tmp_path / "journal.db"
    output = subprocess.run(
        [sys.executable, "-c", program, str(path)],
        env=ENVIRONMENT,
        capture_output=True,
        text=True,
        check=True,
        timeout=DEADLINE_S,
    ).stdout
    assert str(path) in output
    journal = open_journal(path)
    journal.write([RoundRecord(5)])
    assert journal.load().journal_created_ms != 1
    journal.close()
