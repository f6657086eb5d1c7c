"""The journal's SQLite file: its lock, its connection, its owner and its errors."""

from __future__ import annotations

import fcntl
import logging
import os
import sqlite3
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any, Final
from urllib.parse import quote

from gossip_price.adapters.journal import rescue, schema
from gossip_price.adapters.journal.volume import (
    Budget,
    JournalVolume,
    delete_evidence,
    locate_evidence,
)
from gossip_price.ports import ForeignJournalError, JournalError
from gossip_price.system.atomic_file import sync_directory

log = logging.getLogger(__name__)

#: SQLite reports an exceeded quota, and some full disks, as an I/O error.
_NO_SPACE_CODES: Final = (sqlite3.SQLITE_FULL, sqlite3.SQLITE_IOERR)
_RECREATE_REMEDY: Final = (
    "remedy: move it aside together with the other files whose names start with its name; the node"
    " then creates a new journal and signs only rounds that start afterwards"
)


class _NoSpaceError(JournalError):
    """A write failed, possibly because the volume is full."""


class JournalFile:
    """The open and locked file `path`, which is created or upgraded as needed.

    `owner` holds the `meta` rows that bind the file to a node. Raises JournalError.
    """

    def __init__(self, path: Path, owner: dict[str, bytes], now_ms: int, max_bytes: int) -> None:
        self._path = path
        self._owner = owner
        self._volume = JournalVolume(path, max_bytes)
        self._connection: sqlite3.Connection | None = None
        #: The log size that the connection is configured for.
        self._wal_bytes = 0
        #: Whether the connection's commits wait for fsync.
        self._is_synced = True
        self.is_damaged = False
        self._lock: int | None = _acquire_lock(path)
        try:
            _make_file(path)
            self.retry_if_full(lambda: self._open(now_ms))
        except BaseException:
            self.close()
            raise

    def close(self) -> None:
        """Close the file and release its lock. Calling this again has no effect."""
        if self._lock is not None:
            self._volume.release_reserve()
            self._drop_connection()
            os.close(self._lock)
            self._lock = None

    def measure(self, connection: sqlite3.Connection) -> tuple[int, Budget]:
        """Return the bytes in use and the budget, and apply the budget to the log and reserve."""
        page_bytes, pages, free_pages = (
            connection.execute(f"PRAGMA {name}").fetchone()[0]
            for name in ("page_size", "page_count", "freelist_count")
        )
        budget = self._volume.plan(pages * page_bytes)
        if budget.wal_bytes != self._wal_bytes:
            connection.execute(f"PRAGMA wal_autocheckpoint = {budget.wal_bytes // page_bytes}")
            connection.execute(f"PRAGMA journal_size_limit = {budget.wal_bytes}")
            self._wal_bytes = budget.wal_bytes
        self._volume.keep_reserve(budget.wal_bytes)
        return (pages - free_pages) * page_bytes, budget

    def retry_if_full(self, write: Callable[[], None]) -> None:
        """Call `write`. If the volume is full, free the reserve, evidence and log, and retry."""
        try:
            return write()
        except _NoSpaceError:
            self._volume.release_reserve()
        if locate_evidence(self._path).is_file():
            with suppress(_NoSpaceError):
                return write()
            delete_evidence(self._path)
        try:
            with self._translate_errors():
                self._connection = self._connect()
                self._connection.execute("PRAGMA wal_checkpoint(TRUNCATE)")
                self._drop_connection()
        except _NoSpaceError as error:
            is_full = getattr(error.__cause__, "sqlite_errorcode", 0) == sqlite3.SQLITE_FULL
            with self._translate_errors():
                # On a shared volume, another program could take the space that the rescue frees.
                if not is_full or not self._volume.is_dedicated():
                    raise
                rescue.rescue(self._path)
            detail = (
                "the journal had filled its volume; its write-ahead log was merged to make room"
            )
            log.warning("journal_rescued", extra={"detail": detail})
        return write()

    def report_damage(self, cause: str) -> JournalError:
        """Return the error for a damaged file. The first is logged, as readers may carry on."""
        error = JournalError(f"journal {self._path} is damaged ({cause}); {_RECREATE_REMEDY}")
        if not self.is_damaged:
            self.is_damaged = True
            log.error("journal_damaged", extra={"reason": str(error)})
        return error

    @contextmanager
    def transaction(self, *, synced: bool = True) -> Iterator[sqlite3.Connection]:
        """Open a write transaction; if `synced`, the commit waits for fsync.

        Raises JournalError.
        """
        if self._lock is None:
            raise JournalError(f"journal {self._path} is closed")
        with self._translate_errors():
            if self._connection is None:
                self._connection = self._connect()
                self._check_owner(self._connection)
            connection = self._connection
            if synced != self._is_synced:
                connection.execute(f"PRAGMA synchronous = {'FULL' if synced else 'NORMAL'}")
                self._is_synced = synced
            connection.execute("BEGIN IMMEDIATE")
            try:
                yield connection
                connection.execute("COMMIT")
            except BaseException:
                if connection.in_transaction:
                    connection.execute("ROLLBACK")
                raise

    @contextmanager
    def _translate_errors(self) -> Iterator[None]:
        try:
            yield
        except (sqlite3.Error, OSError) as error:
            # After an I/O error the connection may cache pages that are not on disk, so it must not
            # be reused.
            self._drop_connection()
            code = getattr(error, "sqlite_errorcode", 0) & 0xFF
            if code in (sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB):
                raise self.report_damage(str(error)) from error
            kind = _NoSpaceError if code in _NO_SPACE_CODES else JournalError
            raise kind(f"journal {self._path}: {_explain(error, code)}") from error

    def _open(self, now_ms: int) -> None:
        with self._translate_errors():
            self._connection = connection = self._connect()
            if schema.is_blank(connection):
                self._create(connection, now_ms)
            self._check_file(connection)
            with self.transaction():
                schema.upgrade(connection)
            # The creation time is durable only once the directory entry is synced too.
            sync_directory(self._path.parent)

    def _connect(self) -> sqlite3.Connection:
        if rescue.was_interrupted(self._path):
            raise self.report_damage("its recovery from a full volume was interrupted")
        # With mode=rw, a deleted file causes an error instead of being recreated empty.
        connection = sqlite3.connect(
            f"file:{quote(str(self._path))}?mode=rw",
            uri=True,
            timeout=1.0,
            isolation_level=None,
            check_same_thread=False,
        )
        try:
            # Setting EXCLUSIVE before the first access avoids the shared-memory file and keeps
            # other readers out.
            connection.execute("PRAGMA locking_mode = EXCLUSIVE")
            (mode,) = connection.execute("PRAGMA journal_mode = WAL").fetchone()
            if mode != "wal":
                raise JournalError(
                    f"journal {self._path}: the file system does not support SQLite's WAL mode;"
                    " remedy: put the journal on a local or block-storage volume"
                )
            connection.execute("PRAGMA synchronous = FULL")
            # Damage is found when a page is read, because checking the whole file takes too long.
            connection.execute("PRAGMA cell_size_check = ON")
            # A round touches few pages, and the operating system caches the others. This is KiB.
            connection.execute("PRAGMA cache_size = -512")
            # Otherwise some builds write zeros to the log for every page that is freed.
            connection.execute("PRAGMA secure_delete = OFF")
        except BaseException:
            connection.close()
            raise
        self._wal_bytes = 0
        self._is_synced = True
        return connection

    def _create(self, connection: sqlite3.Connection, now_ms: int) -> None:
        meta = {"birth_ms": now_ms, "highest_round": 0, "forgotten_before": 0, **self._owner}
        connection.execute("BEGIN IMMEDIATE")
        schema.create(connection)
        connection.executemany("INSERT INTO meta VALUES (?, ?)", meta.items())
        connection.execute("COMMIT")

    def _check_file(self, connection: sqlite3.Connection) -> None:
        problem = schema.find_incompatibility(connection)
        if problem is not None:
            raise ForeignJournalError(f"journal {self._path}: {problem}")
        # These tables are small, and protect against signing twice.
        for table in ("meta", "votes"):
            (verdict,) = connection.execute(f"PRAGMA quick_check({table})").fetchone()
            if verdict != "ok":
                raise self.report_damage(" ".join(str(verdict).split())[:200])
        self._check_owner(connection)

    def _check_owner(self, connection: sqlite3.Connection) -> None:
        found = dict(connection.execute("SELECT name, value FROM meta"))
        for name, expected in self._owner.items():
            if found.get(name) != expected:
                raise ForeignJournalError(
                    f"journal {self._path} belongs to {name.replace('_id', ' ID')}"
                    f" 0x{_to_hex(found.get(name))}, but this node uses 0x{expected.hex()};"
                    " remedy: use a separate journal file for each signing key and network"
                )

    def _drop_connection(self) -> None:
        if self._connection is not None:
            # Closing runs a checkpoint. If that fails, the data stays in the -wal file.
            with suppress(sqlite3.Error):
                self._connection.close()
            self._connection = None


def read_meta(connection: sqlite3.Connection, name: str) -> int:
    """Return a number from `meta`, or 0 if it has no such row."""
    row = connection.execute("SELECT value FROM meta WHERE name = ?", (name,)).fetchone()
    return 0 if row is None else int(row[0])


def advance_meta(connection: sqlite3.Connection, name: str, value: int) -> None:
    """Raise a number in `meta` to at least `value`."""
    connection.execute(
        "INSERT INTO meta VALUES (?, ?)"
        " ON CONFLICT (name) DO UPDATE SET value = excluded.value WHERE excluded.value > value",
        (name, value),
    )


def is_in_use(path: Path) -> bool:
    """Return whether another process has locked the journal. Opening it reports other failures."""
    try:
        os.close(_acquire_lock(path))
    except JournalError as error:
        return isinstance(error.__cause__, BlockingIOError)
    return False


def _acquire_lock(path: Path) -> int:
    """Lock `<path>.lock` and return its descriptor. The kernel unlocks it on process exit."""
    lock = path.with_name(path.name + ".lock")
    try:
        descriptor = os.open(lock, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
    except OSError as error:
        raise JournalError(f"journal {path}: {lock}: {error.strerror}") from error
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError as error:
        os.close(descriptor)
        raise JournalError(
            f"journal {path}: in use by another process ({lock} is locked); remedy: stop that"
            " process, or give this node a separate journal and key"
        ) from error
    return descriptor


def _make_file(path: Path) -> None:
    """Create an empty file with mode 0600 if none exists. SQLite's -wal inherits the mode."""
    try:
        os.close(os.open(path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600))
    except OSError as error:
        raise JournalError(f"journal {path}: {error.strerror}") from error


def _to_hex(value: Any) -> str:
    return value.hex() if isinstance(value, bytes) else "?"


def _explain(error: sqlite3.Error | OSError, code: int) -> str:
    """Describe a SQLite or I/O error, with its remedy or its effect on signing."""
    if code == sqlite3.SQLITE_FULL:
        return f"the disk is full ({error}); the node cannot sign until space is freed"
    if code == sqlite3.SQLITE_READONLY:
        return (
            f"the file or its directory is read-only ({error}); the node cannot sign until both"
            " are writable"
        )
    if code == sqlite3.SQLITE_BUSY:
        return (
            f"another program has the file open ({error}); the node cannot sign until that program"
            " closes it"
        )
    return f"{error}; the node cannot sign until the journal is writable"
