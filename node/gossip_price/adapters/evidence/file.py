"""The evidence file: compressed entries by round, in SQLite, within a size limit.

Each call reopens the file, because the journal may delete it at any time (`journal.volume`).
"""

from __future__ import annotations

import sqlite3
import sys
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Final

from gossip_price.adapters.journal.volume import delete_evidence, locate_evidence, measure_space
from gossip_price.parsing.quantities import MIB

if sys.version_info >= (3, 14):
    from compression import zstd
else:
    from backports import zstd

#: The journal takes up to 90% of the same volume.
VOLUME_PERCENT_MAX: Final = 7
#: The file shrinks to keep this much free, which is more than the journal needs for its next write.
_FREE_BYTES: Final = 16 * MIB
#: Deleting takes space for the rollback journal, so each transaction deletes at most about this.
_STEP_BYTES: Final = MIB // 4
#: SQLite does not notice damage inside a body, so each has a checksum.
_COMPRESSION: Final[dict[int, int]] = {
    zstd.CompressionParameter.compression_level: 1,
    zstd.CompressionParameter.checksum_flag: 1,
}
_SCHEMA: Final = """
    PRAGMA page_size = 8192;
    PRAGMA auto_vacuum = FULL;
    BEGIN;
    CREATE TABLE entries (round INTEGER NOT NULL, body BLOB NOT NULL);
    CREATE INDEX entries_by_round ON entries (round);
    COMMIT;
"""
#: What SQLite reports for a damaged header, page or schema.
_DAMAGE_CODES: Final = (
    sqlite3.SQLITE_NOTADB,
    sqlite3.SQLITE_CORRUPT,
    sqlite3.SQLITE_READONLY,
    sqlite3.SQLITE_ERROR,
)


class EvidenceError(Exception):
    """Evidence was lost, or cannot be read. The message has no path, as the API shows it."""


class EvidenceFile:
    """The evidence beside the file `journal`. Calls block, and must not overlap."""

    def __init__(self, journal: Path, max_bytes: int) -> None:
        self._journal = journal
        self._path = locate_evidence(journal)
        self.max_bytes = max_bytes
        #: As of the last call: the earliest round, the file's size, and the size that is allowed.
        self.oldest: int | None = None
        self.size = self.limit = 0

    def append(self, entries: Sequence[tuple[int, bytes]]) -> None:
        """Add (round, body) entries, and drop the oldest rounds to fit. Raises EvidenceError."""
        if not self.max_bytes:
            delete_evidence(self._journal)
            return
        rows = [(round_, zstd.compress(body, options=_COMPRESSION)) for round_, body in entries]
        with self._open() as connection:
            total, free, own = measure_space(self._path.parent, (self._path,))
            spare = max(0, own + free - min(_FREE_BYTES, total // 8))
            self.limit = min(self.max_bytes, total * VOLUME_PERCENT_MAX // 100, spare)
            self._shrink(connection, self.limit - sum(len(body) for _, body in rows))
            with connection:
                connection.executemany("INSERT INTO entries VALUES (?, ?)", rows)
            self._shrink(connection, self.limit)  # rows take more than their bodies
        if rows and self.oldest is None:
            raise EvidenceError(
                f"one round's evidence does not fit in {self.limit} bytes; free or enlarge the"
                " journal's volume, or raise GP_EVIDENCE_MAX_SIZE"
            )

    def read(self, unix_s: int) -> tuple[int, list[bytes]]:
        """Return the last round that starts by `unix_s`, and its bodies. Raises EvidenceError."""
        with self._open() as connection:
            rows = connection.execute(
                "SELECT round, CAST(body AS BLOB) FROM entries"
                " WHERE round = (SELECT max(round) FROM entries WHERE round <= ?) ORDER BY rowid",
                (unix_s,),
            ).fetchall()
        try:
            return int(rows[0][0]) if rows else 0, [zstd.decompress(body) for _, body in rows]
        except (zstd.ZstdError, TypeError) as error:
            raise EvidenceError(f"the round's entry is damaged ({error})") from error

    def _shrink(self, connection: sqlite3.Connection, size: int) -> None:
        """Delete whole rounds in the order of arrival, which holds even if the clock was wrong."""
        while (excess := min(self._path.stat().st_size - size, _STEP_BYTES)) > 0:
            oldest = connection.execute(
                "SELECT round, coalesce(length(body), 0) FROM entries ORDER BY rowid LIMIT 256"
            ).fetchall()
            if not oldest:
                return
            with connection:
                changes = connection.total_changes
                for round_, length in oldest:
                    connection.execute("DELETE FROM entries WHERE round = ?", (round_,))
                    if (excess := excess - length) <= 0:
                        break
                if connection.total_changes == changes:
                    raise sqlite3.DatabaseError("the evidence file's index lacks a round")

    @contextmanager
    def _open(self) -> Iterator[sqlite3.Connection]:
        try:
            self._path.touch(0o600)
            with closing(sqlite3.connect(self._path, timeout=1)) as connection:
                connection.execute("PRAGMA secure_delete = OFF")
                if not connection.execute("PRAGMA page_count").fetchone()[0]:
                    if self.oldest is not None:
                        self.oldest = None
                        self.size = 0
                        raise EvidenceError("the file was deleted, as happens on a full volume")
                    connection.executescript(_SCHEMA)
                yield connection
                first = "SELECT CAST(round AS INTEGER) FROM entries ORDER BY rowid LIMIT 1"
                (self.oldest,) = connection.execute(first).fetchone() or (None,)
                self.size = self._path.stat().st_size
        except OSError as error:
            raise EvidenceError(f"{error.strerror}; check the journal's volume") from error
        except (sqlite3.Error, UnicodeError) as error:
            if getattr(error, "sqlite_errorcode", sqlite3.SQLITE_ERROR) & 0xFF not in _DAMAGE_CODES:
                raise EvidenceError(f"{error}; check the journal's volume") from error
            delete_evidence(self._journal)
            self.oldest = None
            self.size = 0
            raise EvidenceError(
                f"the file was damaged ({error}), and was replaced with an empty one"
            ) from error
