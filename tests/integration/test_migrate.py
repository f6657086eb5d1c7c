"""Schema migration and the `migrate` command, against a real Postgres."""

from __future__ import annotations

import asyncio
import re
import subprocess
from pathlib import Path

import asyncpg
import pytest

from gossip_price.adapters.postgres.migrate import migrate
from gossip_price.adapters.postgres.schema import SCHEMA_NEEDED
from gossip_price.cli import run

MIGRATIONS = sorted(
    (Path(__file__).parents[2] / "node/gossip_price/adapters/postgres/migrations/versions").glob(
        "r*.py"
    )
)
NEWEST = MIGRATIONS[-1].stem[:5]

SERVER_DATABASE_SCRIPT = Path(__file__).parents[2] / "deploy/server/lib/database.sh"
#: The tables that `./manage restore` deliberately omits, and why.
NOT_RESTORED = {
    "alembic_version": "the new database has been migrated, perhaps further than the dump",
    "meta": "the new database needs its own store ID, so that members fill it",
    "maintenance": "the progress of compaction and retention holds for one database only",
    "stale_candles": "triggers mark the periods of the restored prices",
    "quarantine": "its rows are no valid prices",
}


def list_restored_tables() -> list[str]:
    script = 'source "$0" && echo "${PRICE_TABLES[@]}"'
    output = subprocess.check_output(["bash", "-c", script, SERVER_DATABASE_SCRIPT], text=True)
    return output.split()


async def test_concurrent_migrations_apply_the_schema_once(empty_url: str) -> None:
    done = await asyncio.gather(*(migrate(empty_url) for _ in range(6)))
    assert sorted(str(migration.before) for migration in done) == ["None"] + [NEWEST] * 5
    assert {migration.after for migration in done} == {NEWEST}
    assert len({migration.store_id for migration in done}) == 1


async def test_each_database_gets_a_distinct_store_id(empty_url: str, postgres_url: str) -> None:
    assert (await migrate(empty_url)).store_id != (await migrate(postgres_url)).store_id


async def test_a_newer_schema_is_left_alone(postgres_url: str, sql: asyncpg.Connection) -> None:
    await sql.execute("UPDATE alembic_version SET version_num = 'r9999'")
    done = await migrate(postgres_url)
    assert (done.before, done.after) == ("r9999", "r9999")


@pytest.mark.parametrize("revision", ["0002", "ae1027a6acf7"])
async def test_foreign_schema_is_left_unchanged_with_a_remedy(
    revision: str, empty_url: str, capsys: pytest.CaptureFixture[str]
) -> None:
    connection = await asyncpg.connect(empty_url)
    await connection.execute("CREATE TABLE alembic_version (version_num text)")
    await connection.execute("INSERT INTO alembic_version VALUES ($1)", revision)
    code = await asyncio.to_thread(run, ["migrate", "--database", empty_url])
    tables = await connection.fetch("SELECT tablename FROM pg_tables WHERE schemaname = 'public'")
    await connection.close()
    assert (code, [table["tablename"] for table in tables]) == (1, ["alembic_version"])
    message = capsys.readouterr().err
    assert f"(revision {revision})" in message
    assert "remedy: use an empty database" in message


async def test_failed_migration_changes_nothing(empty_url: str) -> None:
    connection = await asyncpg.connect(empty_url)
    await connection.execute("CREATE TABLE meta (unrelated text)")
    code = await asyncio.to_thread(run, ["migrate", "--database", empty_url])
    tables = await connection.fetch("SELECT tablename FROM pg_tables WHERE schemaname = 'public'")
    await connection.close()
    assert code == 1
    assert [table["tablename"] for table in tables] == ["meta"]


async def test_users_own_object_is_kept_and_postpones_the_revision(empty_url: str) -> None:
    connection = await asyncpg.connect(empty_url)
    await connection.execute("CREATE VIEW price_history AS SELECT 7 AS mine")
    done = await migrate(empty_url)
    assert (done.after, await connection.fetchval("TABLE price_history")) == ("r0001", 7)
    assert "needs the name price_history; rename" in done.notices[0]
    await connection.execute("ALTER VIEW price_history RENAME TO mine")
    await connection.close()
    assert (await migrate(empty_url)).after == NEWEST


async def test_migration_behind_a_dump_lets_other_statements_pass(
    empty_url: str, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    module = "gossip_price.adapters.postgres.migrate"
    monkeypatch.setattr(f"{module}._ATTEMPT_MS", 50)
    monkeypatch.setattr(f"{module}._PAUSE_S", 0.01)
    await migrate(empty_url)
    dump, node = [await asyncpg.connect(empty_url) for _ in range(2)]
    await node.execute("UPDATE alembic_version SET version_num = 'r0002'")
    await dump.execute("BEGIN; LOCK TABLE prices IN ACCESS SHARE MODE")
    monkeypatch.setattr(f"{module}._ATTEMPTS", 1)
    assert await asyncio.to_thread(run, ["migrate", "--database", empty_url]) == 1
    assert "nothing was changed: cannot lock the table prices" in capsys.readouterr().err
    monkeypatch.setattr(f"{module}._ATTEMPTS", 1_000)
    migrating = asyncio.create_task(migrate(empty_url))
    waiting = "SELECT count(*) FROM pg_locks WHERE relation = 'prices'::regclass AND NOT granted"
    async with asyncio.timeout(30):
        while not await node.fetchval(waiting):  # noqa: ASYNC110  # polls the server
            await asyncio.sleep(0.01)
        assert await node.execute("DELETE FROM prices") == "DELETE 0"
    assert not migrating.done()
    await asyncio.gather(dump.close(), node.close())
    assert (await migrating).after == NEWEST


async def test_every_table_and_column_has_a_comment(sql: asyncpg.Connection) -> None:
    uncommented = await sql.fetch(
        """
        SELECT c.relname, a.attname FROM pg_class c
        JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum >= 0 AND NOT a.attisdropped
        WHERE c.relnamespace = 'public'::regnamespace AND c.relkind = 'r'
          AND c.relname <> 'alembic_version' AND col_description(c.oid, a.attnum) IS NULL
        UNION ALL
        SELECT relname, NULL FROM pg_class
        WHERE relnamespace = 'public'::regnamespace AND relkind = 'r'
          AND obj_description(oid) IS NULL
        """
    )
    assert uncommented == []


async def test_one_server_restores_or_deliberately_omits_every_table(
    sql: asyncpg.Connection,
) -> None:
    tables = await sql.fetch(
        "SELECT tablename FROM pg_tables"
        " WHERE schemaname NOT IN ('pg_catalog', 'information_schema')"
    )
    decided = [*list_restored_tables(), *NOT_RESTORED]
    assert sorted(table["tablename"] for table in tables) == sorted(decided), (
        "each table must be in either PRICE_TABLES of deploy/server/lib/database.sh or NOT_RESTORED"
    )


@pytest.mark.parametrize("module", MIGRATIONS, ids=lambda path: path.stem)
def test_revisions_are_additive(module: Path) -> None:
    # Replacing a constraint in one statement is allowed. A test must show that it is equivalent.
    text = re.sub(r"DROP CONSTRAINT (\S+), ADD CONSTRAINT \1", "", module.read_text())
    # A quoted TRUNCATE by itself names a trigger's event.
    assert re.search(r"\b(DROP|RENAME|TRUNCATE |DELETE FROM|ALTER COLUMN)\b", text) is None
    assert "def downgrade" not in text


@pytest.mark.parametrize("column", ["id", "epoch", "prices", "first_signer"])
async def test_faster_constraint_accepts_exactly_the_values_of_the_released_one(
    column: str, sql: asyncpg.Connection
) -> None:
    digit, count = ("[0-9a-fA-F]", 40) if column == "first_signer" else ("[0-9a-f]", 64)
    definition = await sql.fetchval(
        "SELECT pg_get_expr(conbin, conrelid) FROM pg_constraint WHERE conname = $1",
        f"prices_{column}_check",
    )
    assert "octet_length" in definition
    good = "0x" + ("0123456789abcdef" * 4)[:count]
    values = ["", "0x", good, good[:-1], good + "0", good + "\n"] + [
        good[:at] + other + good[at + replaced :]
        for at in range(len(good))
        for other in "0xXaAgG \né"
        for replaced in (0, 1, 2)
    ]
    verdicts = await sql.fetch(
        f"SELECT {definition}, {column} ~ $2 FROM unnest($1::text[]) AS {column}",  # noqa: S608
        *(values, f"^0x{digit}{{{count}}}$"),
    )
    assert {tuple(verdict) for verdict in verdicts} == {(True, True), (False, False)}


def test_revisions_are_consecutive_and_include_the_required_one() -> None:
    assert MIGRATIONS[-1].stem >= SCHEMA_NEEDED
    assert [path.stem[:5] for path in MIGRATIONS] == [
        f"r{number:04}" for number in range(1, len(MIGRATIONS) + 1)
    ]


async def test_command_reports_its_result(
    empty_url: str, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("GP_DATABASEURL", empty_url.replace("postgresql://", "postgres://"))
    assert await asyncio.to_thread(run, ["migrate"]) == 0
    assert f"created the schema at revision {NEWEST}" in capsys.readouterr().out
    assert await asyncio.to_thread(run, ["migrate"]) == 0
    assert "already" in capsys.readouterr().out


async def test_the_command_reads_a_mounted_url(
    postgres_url: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    secret = tmp_path / "url"
    secret.write_text(postgres_url + "\n")
    monkeypatch.delenv("GP_DATABASEURL", raising=False)
    monkeypatch.setenv("GP_DATABASEURL_FILE", str(secret))
    assert await asyncio.to_thread(run, ["migrate"]) == 0


def test_command_names_a_url_file_that_is_not_utf8(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "url").write_bytes(b"postgresql://\xff")
    monkeypatch.delenv("GP_DATABASEURL", raising=False)
    monkeypatch.setenv("GP_DATABASEURL_FILE", str(tmp_path / "url"))
    assert run(["migrate"]) == 2
    assert (
        f"GP_DATABASEURL_FILE: {tmp_path / 'url'} (not UTF-8 or UTF-16;" in capsys.readouterr().err
    )


@pytest.mark.parametrize(
    ("url", "message"),
    [
        (None, "no database URL: pass --database, or set GP_DATABASEURL or GP_DATABASEURL_FILE"),
        ("", "the database URL is empty"),
        ("mysql://h/d", "the database URL does not begin with postgresql://"),
        (
            "postgresql://postgres@/d?host=/nowhere",
            "cannot connect to Postgres at the socket in /nowhere (No such file or directory):"
            " start it",
        ),
    ],
)
def test_command_explains_an_unusable_database_url(
    url: str | None,
    message: str,
    capsys: pytest.CaptureFixture[str],
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.delenv("GP_DATABASEURL", raising=False)
    monkeypatch.delenv("GP_DATABASEURL_FILE", raising=False)
    assert run(["migrate", *(() if url is None else ("--database", url))]) == 2
    assert f"gossip-price migrate: {message}" in capsys.readouterr().err
