"""Bring a database to this version's schema: once, however many start it at the same time.

Everything happens in one transaction under an advisory lock, so that a migration that is killed
leaves nothing behind; the lock is the transaction's own, which also holds behind pgbouncer.

Who runs it owns the tables. Where the server has the roles DATABASE_writer and DATABASE_reader,
nodes and readers may log in as those, or as members of them, and do nothing but their work.
"""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final, NamedTuple, cast

from alembic import command
from alembic.config import Config
from alembic.script import ScriptDirectory
from sqlalchemy import Connection, text
from sqlalchemy.ext.asyncio import create_async_engine
from sqlalchemy.pool import NullPool

from gossip_price.adapters.postgres.connection import open_connection
from gossip_price.adapters.postgres.schema import find_foreign
from gossip_price.legacy import migration as format1
from gossip_price.legacy.rows import REVISION as FORMAT1_REVISION

#: The first 8 bytes of keccak-256("gossip-price migrate") as a signed bigint.
_LOCK_KEY: Final = -2_192_040_318_571_686_482
#: Others' migrations are awaited this long; a big table's index takes its time.
_LOCK_WAIT_S: Final = 300
_STATEMENT_TIMEOUT_S: Final = 3_600.0

_MIGRATIONS: Final = Path(__file__).parent / "migrations"

_READ: Final = "SELECT ON alembic_version, epochs, meta, prices, quarantine"
#: By the end of the role's name. A writer changes no price: what is false it moves to quarantine,
#: where it can neither change nor delete it.
_RIGHTS: Final = {
    "reader": (_READ,),
    "writer": (
        _READ,
        "INSERT, UPDATE (handover) ON epochs",
        "UPDATE (network_id) ON meta",
        # SELECT … FOR UPDATE asks for the right to change a column, whichever.
        "INSERT, DELETE, UPDATE (writer) ON prices",
        "INSERT ON quarantine",
    ),
}
# None for who does not own the tables, and has nothing to give.
_ROLES: Final = """
SELECT format('%I', rolname) FROM pg_roles
WHERE rolname = current_database() || :suffix
  AND pg_has_role((SELECT relowner FROM pg_class WHERE oid = 'prices'::regclass), 'USAGE')
"""


class ForeignSchemaError(Exception):
    """The database has tables that no revision of ours has made; says what to do."""


class Migration(NamedTuple):
    """What was done: revisions before (None: an empty database) and after, and the store's id.

    `roles` are those that received privileges; `notices` describe changes that affect queries.
    """

    before: str | None
    after: str
    store_id: bytes
    roles: tuple[str, ...]
    notices: tuple[str, ...] = ()


async def migrate(url: str) -> Migration:
    """Run the revisions that `url`'s database lacks. A newer schema is left alone.

    Raises ForeignSchemaError, DatabaseUrlError, and what asyncpg and SQLAlchemy raise
    (`SQLAlchemyError`, `OSError`, `asyncpg.PostgresError`) when the database cannot be reached or
    refuses.
    """

    async def connect() -> Any:
        return await open_connection(url, command_timeout_s=_STATEMENT_TIMEOUT_S)

    # async_creator: the URL is read in connection.py alone, not a second time by SQLAlchemy.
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
        command.upgrade(config, "head")
    after = cast("str", _read_revision(connection))
    store_id: bytes = connection.execute(text("SELECT store_id FROM meta")).scalar_one()
    return Migration(before, after, store_id, tuple(_grant(connection)), notices)


def _grant(connection: Connection) -> Iterator[str]:
    """Give the roles that there are their rights; yield their names."""
    schema = connection.execute(text("SELECT format('%I', current_schema())")).scalar_one()
    additional = format1.PRIVILEGES if format1.is_upgraded(connection) else {}
    for suffix, rights in _RIGHTS.items():
        role = connection.execute(text(_ROLES), {"suffix": f"_{suffix}"}).scalar()
        if role is not None:
            for right in (f"USAGE ON SCHEMA {schema}", *rights, *additional.get(suffix, ())):
                connection.exec_driver_sql(f"GRANT {right} TO {role}")
            yield role


def _read_revision(connection: Connection) -> str | None:
    if connection.execute(text("SELECT to_regclass('alembic_version')")).scalar() is None:
        return None
    revision: str | None = connection.execute(
        text("SELECT version_num FROM alembic_version")
    ).scalar()
    return revision
