"""The journal's SQLite schema, its version and its migrations.

The version is SQLite's `user_version`. To change the schema, add an entry to `MIGRATIONS`; new
journals are created at version 2 and take the same steps. Never edit released statements.
"""

from __future__ import annotations

import sqlite3
from typing import Final

from gossip_price.legacy.journal import SET_ASIDE

#: "gpj1": distinguishes a journal from other SQLite files.
APPLICATION_ID: Final = 0x67706A31

_REPORT_TABLES: Final = (
    "CREATE TABLE votes (round INTEGER PRIMARY KEY, id BLOB NOT NULL)",
    # Observations are far larger than the rest, and are needed only until the rows are stored.
    "CREATE TABLE proven (id BLOB PRIMARY KEY, round INTEGER NOT NULL,"
    " stored INTEGER NOT NULL DEFAULT 0, last_signed_ms INTEGER NOT NULL, signed BLOB NOT NULL,"
    " observations BLOB)",
    # Includes `stored`, so that start-up does not read reports that are already stored.
    "CREATE INDEX proven_by_round ON proven (round, id, stored)",
    "CREATE TABLE handovers (epoch BLOB, member INTEGER, signature BLOB NOT NULL,"
    " PRIMARY KEY (epoch, member)) WITHOUT ROWID",
)
_VERSION_2: Final = (
    "CREATE TABLE meta (name TEXT PRIMARY KEY, value NOT NULL) WITHOUT ROWID",
    *_REPORT_TABLES,
    "CREATE TABLE peers (peer TEXT PRIMARY KEY, addresses BLOB NOT NULL) WITHOUT ROWID",
)

#: The statements that lead to each version from the one before it.
MIGRATIONS: Final = {2: (*SET_ASIDE, *_REPORT_TABLES)}
#: Columns of `proven` that may be NULL or outdated. They need no new version, which would prevent a
#: rollback.
_CHECKSUMS: Final = ("signed_crc", "observations_crc")


def is_blank(connection: sqlite3.Connection) -> bool:
    """Return whether the file is new, or its creation was interrupted."""
    has_tables = connection.execute("SELECT count(*) FROM sqlite_schema").fetchone()[0]
    return not has_tables and not _read_pragma(connection, "application_id")


def create(connection: sqlite3.Connection) -> None:
    """Create a version 2 journal inside the caller's transaction."""
    for statement in _VERSION_2:
        connection.execute(statement)
    connection.execute(f"PRAGMA application_id = {APPLICATION_ID}")
    connection.execute("PRAGMA user_version = 2")


def find_incompatibility(connection: sqlite3.Connection) -> str | None:
    """Return why this release cannot open the file, or None if it can."""
    if _read_pragma(connection, "application_id") != APPLICATION_ID:
        return "this is another program's file"
    version = _read_version(connection)
    if not 1 <= version <= max(MIGRATIONS):
        return (
            f"its schema version is {version}, but this release supports 1 to {max(MIGRATIONS)};"
            " run the release of gossip-price that wrote it, or a newer one"
        )
    return None


def upgrade(connection: sqlite3.Connection) -> None:
    """Apply the missing migrations inside the caller's transaction."""
    for version in range(_read_version(connection) + 1, max(MIGRATIONS) + 1):
        for statement in MIGRATIONS[version]:
            connection.execute(statement)
        connection.execute(f"PRAGMA user_version = {version}")
    columns = {name for _, name, *_ in connection.execute("PRAGMA table_info (proven)")}
    for name in _CHECKSUMS:
        if name not in columns:
            connection.execute(f"ALTER TABLE proven ADD COLUMN {name} INTEGER")


def _read_version(connection: sqlite3.Connection) -> int:
    # An older release wrote version 2 without recording the number.
    return _read_pragma(connection, "user_version") or 2


def _read_pragma(connection: sqlite3.Connection, name: str) -> int:
    return int(connection.execute(f"PRAGMA {name}").fetchone()[0])
