"""Upgrade a format 1 journal, and read the reports in it that may be missing from Postgres."""

from __future__ import annotations

import sqlite3
from collections.abc import Iterable, Sequence
from typing import Final, NamedTuple

import msgspec

from gossip_price.core.events import RestoredState
from gossip_price.legacy.documents import Format1Document
from gossip_price.legacy.prices import Format1Price, Format1Report, verify_format1
from gossip_price.proofs.proof import Signatures, UnprovenError

#: Statements that free the table and index names that format 2 uses.
SET_ASIDE: Final = (
    # A member signs only rounds that start after the journal's creation time. Advancing that time
    # prevents a format 2 vote in a round that has a format 1 vote.
    "UPDATE meta SET value = max(value, (SELECT coalesce(max(round), 0) * 1000 + 1 FROM votes))"
    " WHERE name = 'birth_ms'",
    "DROP INDEX votes_by_round",
    "DROP INDEX proven_by_round",
    "DROP INDEX IF EXISTS proven_by_pair",
    "ALTER TABLE votes RENAME TO format1_votes",
    "ALTER TABLE proven RENAME TO format1_proven",
    "CREATE INDEX format1_pending ON format1_proven (id) WHERE stored < 2",
)
# `stored` is 2 once this node has written or read the row itself.
_PENDING: Final = (
    "SELECT id, entry, last_signed_ms, sources, spread_bp FROM format1_proven"
    " WHERE stored < 2 AND id > ? ORDER BY id LIMIT 256"
)
_ENTRY: Final = msgspec.msgpack.Decoder(tuple[Format1Report, list[tuple[int, bytes]]])


class PendingReport(NamedTuple):
    """A proven report that this node has not seen in the database."""

    id: bytes
    report: Format1Report
    signatures: Signatures
    last_signed_ms: int
    sources: list[str]
    spread_bp: int | None


def resume(state: RestoredState, documents: Iterable[Format1Document]) -> RestoredState:
    """Clear the journaled epoch if it is one of `documents`, which the state machine cannot see.

    Any other epoch is kept, so the state machine still refuses an outdated network file.
    """
    if state.epoch is not None and any(one.hash == state.epoch.hash for one in documents):
        return msgspec.structs.replace(state, epoch=None)
    return state


def list_voted_rounds(connection: sqlite3.Connection) -> list[int]:
    """Return the rounds that have a format 1 vote."""
    if not _has_format1(connection):
        return []
    return [round_ for (round_,) in connection.execute("SELECT DISTINCT round FROM format1_votes")]


def read_pending(
    connection: sqlite3.Connection, documents: Sequence[Format1Document], after: bytes
) -> dict[bytes, PendingReport | None]:
    """Return the next batch by id. None marks a damaged report, or one of an unknown epoch."""
    if not _has_format1(connection):
        return {}
    by_hash = {document.hash: document for document in documents}
    batch: dict[bytes, PendingReport | None] = {}
    for id_, entry, last_signed_ms, sources, spread_bp in connection.execute(_PENDING, (after,)):
        try:
            report, signed = _ENTRY.decode(entry)
            document = by_hash[report.epoch]
            signatures = [
                (document.members[index].address, "0x" + signature.hex())
                for index, signature in sorted(signed)
            ]
            verify_format1(Format1Price(id_, report, signatures, {}), document)
            names = msgspec.msgpack.decode(sources, type=list[str])
            batch[id_] = PendingReport(id_, report, signatures, last_signed_ms, names, spread_bp)
        except (msgspec.MsgspecError, LookupError, ValueError, UnprovenError):
            batch[id_] = None
    return batch


def mark_stored(connection: sqlite3.Connection, reports: Iterable[PendingReport]) -> None:
    """Record that the database has these reports."""
    ids = [(report.id,) for report in reports]
    connection.executemany("UPDATE format1_proven SET stored = 2 WHERE id = ?", ids)


class Format1Pruner:
    """Deletes the format 1 votes and stored reports, in one pass of small steps.

    The votes are not needed, because the journal refuses their rounds from when it is opened.
    """

    def __init__(self) -> None:
        #: The last rowid of `format1_proven` that was visited, or None once the pass has ended.
        self._after: int | None = 0

    def prune(self, connection: sqlite3.Connection, rows: int) -> bool:
        """Visit up to `rows` rows, and return whether there were any."""
        if self._after is not None and _has_format1(connection):
            if connection.execute(
                "DELETE FROM format1_votes WHERE key IN (SELECT key FROM format1_votes LIMIT ?)",
                (rows,),
            ).rowcount:
                return True
            (last,) = connection.execute(
                "SELECT max(rowid) FROM"
                " (SELECT rowid FROM format1_proven WHERE rowid > ? ORDER BY rowid LIMIT ?)",
                (self._after, rows),
            ).fetchone()
            if last is not None:
                connection.execute(
                    "DELETE FROM format1_proven WHERE rowid > ? AND rowid <= ? AND stored >= 2",
                    (self._after, last),
                )
                self._after = last
                return True
        self._after = None
        return False


def _has_format1(connection: sqlite3.Connection) -> bool:
    return bool(connection.execute("PRAGMA table_info (format1_proven)").fetchall())
