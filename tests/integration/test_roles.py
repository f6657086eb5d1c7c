"""The roles that deploy/roles.sql creates have exactly the privileges they need."""

from __future__ import annotations

import asyncio
import os
import subprocess
from collections.abc import AsyncIterator
from pathlib import Path

import asyncpg
import pytest

from gossip_price.adapters.network_file import write_network
from gossip_price.adapters.postgres.migrate import migrate
from gossip_price.adapters.postgres.store import PostgresStore
from gossip_price.cli import run
from gossip_price.localnet.postgres import EmbeddedPostgres
from gossip_price.network.document import NetworkFile
from gossip_price_operator.model.database_roles import ROLES, make_roles_script
from support.protocol.networks import make_network

SCRIPT = Path(__file__).resolve().parents[2] / "deploy" / "roles.sql"
PASSWORDS = {f"PRICES_{role}_PASSWORD": "a'b \\c" for role in ("OWNER", "WRITER", "READER")}
NETWORK = make_network(4)


def make_roles(server: EmbeddedPostgres, administrator: str) -> str:
    """Run the script, and return what it wrote to standard error."""
    url = server.get_url("postgres").replace("//postgres@", f"//{administrator}@")
    command = ["psql", "--set=ON_ERROR_STOP=1", f"--file={SCRIPT}", url]
    done = subprocess.run(
        command, env={**os.environ, **PASSWORDS}, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stderr
    return done.stderr


@pytest.fixture
async def url(postgres_server: EmbeddedPostgres) -> AsyncIterator[str]:
    """A `postgresql://{role}@…` URL template for a database created by a non-superuser."""
    admin = await asyncpg.connect(postgres_server.get_url("postgres"))
    await admin.execute("CREATE ROLE clerk LOGIN CREATEROLE CREATEDB")
    warnings = make_roles(postgres_server, "clerk")
    if admin.get_server_version().major < 15:
        # Only a superuser can close the schema there, with the statements that the script prints.
        superuser = await asyncpg.connect(postgres_server.get_url("prices"))
        await superuser.execute(warnings.splitlines()[-1])
        await superuser.close()
    yield postgres_server.get_url("prices").replace("//postgres@", "//{role}@")
    await admin.execute("DROP DATABASE prices WITH (FORCE)")
    await admin.execute("DROP ROLE prices_owner, prices_writer, prices_reader, clerk")
    await admin.close()


def test_published_script_matches_managed_database_script() -> None:
    assert make_roles_script(dict.fromkeys(ROLES, "secret")).endswith(SCRIPT.read_text())


async def test_owner_migrates_writer_inserts_and_reader_verifies(
    url: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    done = await migrate(url.format(role="prices_owner"))
    assert done.roles == ("prices_reader", "prices_writer")
    up = asyncio.Event()
    store = PostgresStore(lambda: url.format(role="prices_writer"), jitter=lambda: 0.5)
    store.set_epochs([NETWORK.document])
    await store.start(lambda store_id: up.set(), pytest.fail)
    try:
        async with asyncio.timeout(20):
            await up.wait()
        await store.insert(NETWORK.rows(NETWORK.signed()))
    finally:
        await store.aclose()
    file = tmp_path / "network.json"
    write_network(file, NetworkFile((NETWORK.document,)))
    verify = ["verify", "--database", url.format(role="prices_reader"), "--network", str(file)]
    assert await asyncio.to_thread(run, verify) == 0
    assert "all proven" in capsys.readouterr().out


@pytest.mark.slow
@pytest.mark.parametrize(
    ("role", "statement"),
    [
        ("reader", "DELETE FROM prices"),
        ("reader", "INSERT INTO quarantine DEFAULT VALUES"),
        ("reader", "CREATE TABLE mine ()"),
        ("writer", "UPDATE prices SET price = 1"),
        ("writer", "DELETE FROM quarantine"),
        ("writer", "UPDATE quarantine SET reason = ''"),
        ("writer", "DROP TABLE prices"),
        ("writer", "CREATE TABLE mine ()"),
        ("owner", "CREATE ROLE friend"),
    ],
)
async def test_role_is_denied_statements_outside_its_purpose(
    url: str, role: str, statement: str
) -> None:
    await migrate(url.format(role="prices_owner"))
    connection = await asyncpg.connect(url.format(role=f"prices_{role}"))
    try:
        with pytest.raises(asyncpg.InsufficientPrivilegeError):
            await connection.execute(statement)
    finally:
        await connection.close()


async def test_rerunning_script_sets_passwords_and_keeps_schema(
    url: str, postgres_server: EmbeddedPostgres
) -> None:
    await migrate(url.format(role="prices_owner"))
    make_roles(postgres_server, "clerk")
    again = await migrate(url.format(role="prices_owner"))
    assert again.before == again.after
    password = PASSWORDS["PRICES_OWNER_PASSWORD"]
    await (await asyncpg.connect(url.format(role="prices_owner"), password=password)).close()


async def test_migrate_as_reader_reports_permission_denied(
    url: str, capsys: pytest.CaptureFixture[str]
) -> None:
    code = await asyncio.to_thread(run, ["migrate", "--database", url.format(role="prices_reader")])
    assert code == 1
    assert "permission denied" in capsys.readouterr().err
