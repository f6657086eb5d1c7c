"""Migrate a database to this release's schema. Concurrent runs are safe.

The migration runs in one transaction under an advisory lock, so an interrupted run changes nothing.
The lock is scoped to the transaction, which also works behind PgBouncer.

The role that runs the migration owns the tables. If the roles DATABASE_writer and DATABASE_reader
exist (DATABASE is the database's name), they are granted only the privileges that nodes and readers
need. Clients can log in as those roles or as members of them.
"""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final, NamedTuple, cast

from alembic import command
from alembic.config import Config
from alembic.script import ScriptDirectory
from sqlalchemy import Connection, text
from sqlalchemy.exc import DBAPIError, SQLAlchemyError
from sqlalchemy.ext.asyncio import create_async_engine
from sqlalchemy.pool import NullPool

from gossip_price.adapters.postgres.connection import open_connection
from gossip_price.adapters.postgres.migrations.versions import r0002_history, r0003_faster_inserts
from gossip_price.adapters.postgres.schema import find_foreign
from gossip_price.legacy import migration as format1
from gossip_price.legacy.rows import REVISION as FORMAT1_REVISION

#: The first 8 bytes of keccak-256("gossip-price migrate") as a signed bigint.
_LOCK_KEY: Final = -2_192_040_318_571_686_482
#: How long to wait for a concurrent migration, which may be indexing a large table.
_LOCK_WAIT_S: Final = 300
_STATEMENT_TIMEOUT_S: Final = 3_600.0
#: Attempts to lock `prices`, five minutes in all. Each outlasts the default `deadlock_timeout`,
#: after which autovacuum gives way.
_ATTEMPTS: Final = 30
_ATTEMPT_MS: Final = 2_000
_PAUSE_S: Final = 8.0
_LOCK_NOT_AVAILABLE: Final = "55P03"

_MIGRATIONS: Final = Path(__file__).parent / "migrations"

_READ: Final = "SELECT ON alembic_version, epochs, meta, prices, quarantine"
_READ_HISTORY: Final = (
    "SELECT ON packed_reports, packed_pairs, packed_ids, price_history, candles, stale_candles,"
    " maintenance"
)
#: Privileges by role name suffix. A writer cannot update a price. It can move an invalid row to the
#: quarantine table, where it can neither update nor delete it.
_PRIVILEGES: Final = {
    "reader": (_READ,),
    "writer": (
        _READ,
        "INSERT, UPDATE (handover) ON epochs",
        "UPDATE (network_id) ON meta",
        # SELECT … FOR UPDATE requires the UPDATE privilege on at least one column.
        "INSERT, DELETE, UPDATE (writer) ON prices",
        "INSERT ON quarantine",
    ),
}
_HISTORY_PRIVILEGES: Final = {
    "reader": (_READ_HISTORY,),
    "writer": (
        _READ_HISTORY,
        "INSERT, DELETE ON packed_reports, packed_pairs, stale_candles",
        "INSERT, UPDATE, DELETE ON packed_ids, candles",
        "UPDATE ON maintenance",
    ),
}
# The other relations that pg_dump reads. Scheduled dumps use the reader's role.
_DUMPED: Final = """
SELECT name FROM unnest(
    ARRAY['quarantine_number_seq', 'format1_quarantine_number_seq', 'format1_meta']) AS name
WHERE to_regclass(name) IS NOT NULL
"""
# Returns no row unless the current user owns the tables and can therefore grant privileges.
_ROLES: Final = """
SELECT format('%I', rolname) FROM pg_roles
WHERE rolname = current_database() || :suffix
  AND pg_has_role((SELECT relowner FROM pg_class WHERE oid = 'prices'::regclass), 'USAGE')
"""


class ForeignSchemaError(Exception):
    """The database contains another program's tables. The message includes the remedy."""


class Migration(NamedTuple):
    """The result of a migration: the schema revisions before and after, and the store id.

    `before` is None for an empty database. `roles` are the roles that were granted privileges, and
    `notices` describe changes that affect queries.
    """

    before: str | None
    after: str
    store_id: bytes
    roles: tuple[str, ...]
    notices: tuple[str, ...] = ()


async def migrate(url: str) -> Migration:
    """Apply the missing revisions to the database at `url`. A newer schema is left unchanged.

    Raises ForeignSchemaError or DatabaseUrlError. If the database is unreachable or rejects a
    statement, raises `SQLAlchemyError`, `OSError` or `asyncpg.PostgresError`.
    """

    async def connect() -> Any:
        return await open_connection(url, command_timeout_s=_STATEMENT_TIMEOUT_S)

    # With async_creator, SQLAlchemy never parses the URL; only connection.py does.
    engine = create_async_engine("postgresql+asyncpg://", async_creator=connect, poolclass=NullPool)
    try:
        async with engine.begin() as connection:
            return await connection.run_sync(_upgrade)
    finally:
        await engine.dispose()


def _upgrade(connection: Connection) -> Migration:
    connection.execute(text(f"SET LOCAL lock_timeout = '{_LOCK_WAIT_S}s'"))
    connection.execute(text("SELECT pg_advisory_xact_lock(:key)"), {"key": _LOCK_KEY})
    before = _read_revision(connection)
    is_format1 = before == FORMAT1_REVISION and format1.needs_upgrade(connection)
    foreign = None if is_format1 else find_foreign(before)
    if foreign is not None:
        raise ForeignSchemaError(foreign)
    config = Config()
    # ConfigParser reads % in a path as the start of a variable.
    config.set_main_option("script_location", str(_MIGRATIONS).replace("%", "%%"))
    config.attributes["connection"] = connection
    head = cast("str", ScriptDirectory.from_config(config).get_current_head())
    notices: tuple[str, ...] = ()
    if is_format1:
        notices = format1.upgrade(connection, lambda: command.upgrade(config, "r0001"))
    if is_format1 or before is None or before < head:
        # A name conflict must not block the upgrade of nodes, which also work on r0001.
        is_due = is_format1 or (before or "") < r0002_history.revision
        conflicts = r0002_history.find_conflicts(connection) if is_due else []
        if before and before < r0003_faster_inserts.revision and not (is_format1 or conflicts):
            _lock_prices(connection)
        command.upgrade(config, "r0001" if conflicts else "head")
        notices += tuple(
            f"revision r0002 (candles and compaction) was not applied, because it needs the name"
            f" {name}; rename that object or move it to another schema, and migrate again"
            for name in conflicts
        )
    after = cast("str", _read_revision(connection))
    store_id: bytes = connection.execute(text("SELECT store_id FROM meta")).scalar_one()
    return Migration(before, after, store_id, tuple(_grant(connection, after)), notices)


def _lock_prices(connection: Connection) -> None:
    """Lock `prices` exclusively, in short attempts, because a waiting request blocks all others."""
    for _ in range(_ATTEMPTS):
        try:
            with connection.begin_nested():
                connection.exec_driver_sql(f"SET LOCAL lock_timeout = {_ATTEMPT_MS}")
                connection.exec_driver_sql("LOCK TABLE prices")
                connection.exec_driver_sql(f"SET LOCAL lock_timeout = '{_LOCK_WAIT_S}s'")
        except DBAPIError as error:
            if getattr(error.orig, "sqlstate", None) != _LOCK_NOT_AVAILABLE:
                raise
            connection.exec_driver_sql(f"SELECT pg_sleep({_PAUSE_S})")
        else:
            return
    raise SQLAlchemyError(
        "cannot lock the table prices, because a dump, an export or a long transaction is using it;"
        " migrate again when that has ended"
    )


def _grant(connection: Connection, revision: str) -> Iterator[str]:
    """Grant privileges to the reader and writer roles that exist, and yield their names."""
    schema = connection.execute(text("SELECT format('%I', current_schema())")).scalar_one()
    additional = format1.PRIVILEGES if format1.is_upgraded(connection) else {}
    for suffix, privileges in _PRIVILEGES.items():
        role = connection.execute(text(_ROLES), {"suffix": f"_{suffix}"}).scalar()
        if role is not None:
            for privilege in (
                f"USAGE ON SCHEMA {schema}",
                *privileges,
                *additional.get(suffix, ()),
                *(_HISTORY_PRIVILEGES[suffix] if revision >= r0002_history.revision else ()),
            ):
                connection.exec_driver_sql(f"GRANT {privilege} TO {role}")
            if suffix == "reader":
                for name in connection.execute(text(_DUMPED)).scalars().all():
                    connection.exec_driver_sql(f"GRANT SELECT ON {name} TO {role}")
            yield role


def _read_revision(connection: Connection) -> str | None:
    if connection.execute(text("SELECT to_regclass('alembic_version')")).scalar() is None:
        return None
    revision: str | None = connection.execute(
        text("SELECT version_num FROM alembic_version")
    ).scalar()
    return revision
