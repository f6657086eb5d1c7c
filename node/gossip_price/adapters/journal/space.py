"""Keeps the journal within its retention and its capacity, by deleting in small steps.

A journal that is short of space drops the following, each oldest first:

1. what an upgrade from format 1 left and no longer needs;
2. old votes, whose rounds the journal then refuses to vote in;
3. the observations of pending reports, except the newest;
4. reports that are stored or left to other writers;
5. the remaining observations;
6. pending reports.
"""

from __future__ import annotations

import logging
import sqlite3
import time
from collections import Counter
from contextlib import closing
from typing import Final, NamedTuple

from gossip_price.adapters.journal.file import JournalFile, advance_meta, read_meta
from gossip_price.adapters.journal.votes import delete_votes
from gossip_price.legacy.journal import Format1Pruner

log = logging.getLogger(__name__)

#: The newest votes, which are loaded at startup and never dropped for space.
VOTES_KEPT: Final = 1_024
#: The newest reports, which are never dropped for space.
REPORTS_KEPT: Final = 16
#: The newest reports, whose observations outlast stored reports. In normal operation this covers
#: the time that a report takes to settle and be confirmed.
OBSERVED_KEPT: Final = 256
#: Limits of one step, which bound the time for which a write blocks the event loop.
STEP_ROWS_MAX: Final = 128
_STEP_BYTES_MAX: Final = 1024 * 1024
#: Steps before a small write. They free more than it adds, so an overfull journal converges.
_STEPS: Final = 8
#: Space in the write-ahead log that deleting a row may take.
_ROW_WAL_BYTES: Final = 32 * 1024
_SLACK_BYTES_MAX: Final = 1024 * 1024
#: Small writes, with up to `_SMALL_BYTES` of reports, take a few pages each. This many may follow a
#: measurement that found `_AMPLE_BYTES` to spare.
_UNMEASURED_MAX: Final = 8
_SMALL_BYTES: Final = 8 * 1024
_AMPLE_BYTES: Final = 1024 * 1024
_LOG_EVERY_S: Final = 600

_REPORT_BYTES: Final = "length(signed) + coalesce(length(observations), 0)"
_DETAILS: Final = {
    "observations": "the reports are kept, but may be stored without each member's own price"
    " (the column `observed`)",
    "stored": "the journal keeps fewer days of prices than usual",
    "pending": "these reports were dropped before this node saw them in the database, so they"
    " are lost unless another member stores them",
}


class JournalUsage(NamedTuple):
    """The journal's space, and the number of reports affected by a lack of it since startup."""

    used_bytes: int = 0
    capacity_bytes: int = 0
    dropped_stored: int = 0
    dropped_pending: int = 0
    dropped_observations: int = 0


class _Step(NamedTuple):
    """The most rows to change, and the bytes after which to stop."""

    rows: int
    size: int


class JournalSpace:
    """Deletes from `file` what has expired or does not fit. Methods raise JournalError."""

    def __init__(self, file: JournalFile) -> None:
        self._file = file
        self._format1 = Format1Pruner()
        self._used_bytes = self._capacity_bytes = 0
        self._step_rows = 1
        #: How many more small writes need no measurement.
        self._unmeasured = 0
        self._dropped: Counter[str] = Counter()
        self._logged: Counter[str] = Counter()
        self._log_after_s: dict[str, float] = {}
        #: Rounds before this one have expired but are not all deleted yet; 0 if there are none.
        self._expired_before = 0
        #: All reports before this round are pending, so searches for other reports skip them.
        self._finished_from = 0
        with file.transaction(synced=False) as connection:
            #: Reports before this round may have been dropped for space.
            self.dropped_before = read_meta(connection, "dropped_before")
            self._measure(connection)

    def get_usage(self) -> JournalUsage:
        """Return the usage as of the last measurement, which a few small writes may follow."""
        dropped = (self._dropped[kind] for kind in ("stored", "pending", "observations"))
        return JournalUsage(self._used_bytes, self._capacity_bytes, *dropped)

    def note_finished(self, round_: int) -> None:
        """Record that a report of this round is no longer pending."""
        self._finished_from = min(self._finished_from, round_)

    def note_rollback(self) -> None:
        """Discard what a failed transaction may have made untrue."""
        self._finished_from = self._unmeasured = 0

    def expire(self, connection: sqlite3.Connection, before_round: int = 0) -> None:
        """Delete some of the votes and finished reports before `before_round`.

        Later calls delete the rest. Pending reports stay, because this may be their only copy.
        """
        before = self._expired_before = before_round or self._expired_before
        if before:
            step = _Step(self._step_rows, _STEP_BYTES_MAX)
            votes = delete_votes(connection, before, step.rows)
            reports = self._delete_finished(connection, before, step)
            if votes < step.rows and not (reports and self._has_finished(connection, before)):
                self._expired_before = 0

    def make_room(self, incoming_bytes: int) -> None:
        """Drop data until a write of `incoming_bytes` fits, in a bounded number of steps."""
        if incoming_bytes <= _SMALL_BYTES and self._unmeasured:
            self._unmeasured -= 1
            return
        # Rows do not fill their pages.
        needed = 2 * incoming_bytes
        for _ in range(_STEPS + 2 * needed // (self._step_rows * 4096)):
            with self._file.transaction(synced=False) as connection:
                self._measure(connection)
                excess = self._used_bytes + needed - self._capacity_bytes
                self._unmeasured = _UNMEASURED_MAX if -excess >= _AMPLE_BYTES else 0
                if excess <= 0:
                    break
                step = _Step(self._step_rows, min(excess, _STEP_BYTES_MAX))
                dropped = self._drop(connection, step)
                self.dropped_before = read_meta(connection, "dropped_before")
            if dropped is None:
                break
            self._dropped.update(dropped)
        self.log_drops()

    def log_drops(self, *, is_final: bool = False) -> None:
        """Log the drops that are not logged yet, at most every ten minutes for each kind."""
        for kind, count in (self._dropped - self._logged).items():
            now_s = time.monotonic()
            if is_final or now_s >= self._log_after_s.get(kind, now_s):
                self._log_after_s[kind] = now_s + _LOG_EVERY_S
                self._logged[kind] += count
                detail = (
                    f"{_DETAILS[kind]}; to keep more, enlarge the journal's volume and raise"
                    " GP_JOURNAL_MAX_SIZE"
                )
                log.log(
                    logging.ERROR if kind == "pending" else logging.WARNING,
                    "journal_dropped",
                    extra={"kind": kind, "count": count, "detail": detail},
                )

    def _measure(self, connection: sqlite3.Connection) -> None:
        self._used_bytes, budget = self._file.measure(connection)
        self._capacity_bytes = budget.file_bytes - min(_SLACK_BYTES_MAX, budget.file_bytes // 32)
        self._step_rows = min(STEP_ROWS_MAX, budget.wal_bytes // _ROW_WAL_BYTES)

    def _drop(self, connection: sqlite3.Connection, step: _Step) -> dict[str, int] | None:
        """Take one step, and return the reports that it affected, or None if nothing is left."""
        if self._format1.prune(connection, step.rows):
            return {}
        # Votes are too small to make room for a report, so they do not take a step of their own.
        delete_votes(connection, _find_round(connection, "votes", VOTES_KEPT), step.rows)
        count = _strip(connection, _find_round(connection, "proven", OBSERVED_KEPT), step)
        if count is not None:
            return {"observations": count}
        before = _find_round(connection, "proven", REPORTS_KEPT)
        if count := self._delete_finished(connection, before, step):
            advance_meta(connection, "dropped_before", self._finished_from + 1)
            return {"stored": count}
        if (count := _strip(connection, before, step)) is not None:
            return {"observations": count}
        last = _find_step_end(connection, "stored = 0", range(before), step)
        if last is None:
            return None
        advance_meta(connection, "dropped_before", last + 1)
        statement = "DELETE FROM proven WHERE round <= ? AND stored = 0"
        return {"pending": connection.execute(statement, (last,)).rowcount}

    def _delete_finished(self, connection: sqlite3.Connection, before: int, step: _Step) -> int:
        first = self._finished_from
        last = _find_step_end(connection, "stored <> 0", range(first, before), step)
        if last is None:
            self._finished_from = max(first, before)
            return 0
        self._finished_from = last
        statement = "DELETE FROM proven WHERE round BETWEEN ? AND ? AND stored <> 0"
        return connection.execute(statement, (first, last)).rowcount

    def _has_finished(self, connection: sqlite3.Connection, before: int) -> bool:
        rounds = range(self._finished_from, before)
        return _find_step_end(connection, "stored <> 0", rounds, _Step(1, 0)) is not None


def _find_round(connection: sqlite3.Connection, table: str, newest: int) -> int:
    """Return the oldest round among the `newest` rows of a table, or 0 if it has fewer."""
    statement = f"SELECT round FROM {table} ORDER BY round DESC LIMIT 1 OFFSET ?"  # noqa: S608 - our own names
    row = connection.execute(statement, (newest - 1,)).fetchone()
    return 0 if row is None else int(row[0])


def _find_step_end(
    connection: sqlite3.Connection,
    condition: str,
    rounds: range,
    step: _Step,
    size: str = _REPORT_BYTES,
) -> int | None:
    """Return the last round of a step over the matching reports, or None if none matches."""
    statement = (
        f"SELECT round, {size} FROM proven"  # noqa: S608 - our own expressions
        f" WHERE round >= ? AND round < ? AND {condition} ORDER BY round LIMIT ?"
    )
    last = None
    total = 0
    with closing(connection.execute(statement, (rounds.start, rounds.stop, step.rows))) as rows:
        for round_, length in rows:
            last = round_
            total = total + length
            if total >= step.size:
                break
    return last


def _strip(connection: sqlite3.Connection, before: int, step: _Step) -> int | None:
    """Remove the next observations before a round. Return from how many reports, or None if done.

    No index covers observations, so the position is saved to visit each report only once.
    """
    first = read_meta(connection, "observed_from")
    size = "coalesce(length(observations), 0)"
    last = _find_step_end(connection, "stored = 0", range(first, before), step, size)
    advance_meta(connection, "observed_from", before if last is None else last + 1)
    if last is None:
        return None
    return connection.execute(
        "UPDATE proven SET observations = NULL"
        " WHERE round BETWEEN ? AND ? AND stored = 0 AND length(observations) > 0",
        (first, last),
    ).rowcount
