"""Postgres fixtures, and the choice of transport for the libp2p tests.

There is one embedded server per session and a fresh database per test.
"""

from __future__ import annotations

import asyncio
import itertools
import os
import tempfile
from collections.abc import AsyncIterator, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

import asyncpg
import pytest

from gossip_price.adapters.postgres.migrate import migrate
from gossip_price.localnet import postgres
from gossip_price.localnet.postgres import EmbeddedPostgres
from gossip_price.localnet.postgres_programs import Programs, _read_version
from support.p2p.p2p_plugin import pytest_configure, pytest_generate_tests, transport  # noqa: F401

_numbers = itertools.count(1)
#: Privileges granted to this role in the template database carry over to every copy.
_WRITER = "migrated_template_writer"


@contextmanager
def _make_directory() -> Iterator[Path]:
    """Create a directory that servers can traverse when root runs them as nobody.

    A standby connects to its primary's socket by path, and pytest's own directories are private.
    """
    with tempfile.TemporaryDirectory(prefix="gp-test-") as directory:
        Path(directory).chmod(0o711)
        yield Path(directory)


@pytest.fixture
def place() -> Iterator[Path]:
    """A temporary directory for a test that runs its own server."""
    with _make_directory() as directory:
        yield directory


@pytest.fixture(scope="session")
def postgres_server() -> Iterator[EmbeddedPostgres]:
    """The session's Postgres server. Tests fail instead of skipping if it cannot start."""
    with _make_directory() as directory, pytest.MonkeyPatch.context() as patch:
        # Nodes support versions that `up` would not choose.
        if given := os.environ.get("TEST_POSTGRES"):
            programs = Programs(_read_version(Path(given, "postgres")), Path(given))
            usual = postgres.choose_programs
            own = directory.resolve()
            patch.setattr(
                postgres, "choose_programs", lambda at: programs if at.parent == own else usual(at)
            )
        yield from _run_server(directory)


def _run_server(directory: Path) -> Iterator[EmbeddedPostgres]:
    server = EmbeddedPostgres(
        directory,
        # Test data need not be durable. %d adds the database name to each log line.
        settings={"fsync": "off", "log_line_prefix": "[%d] "},
    )
    server.start()
    try:
        yield server
    finally:
        server.stop()


@pytest.fixture(scope="session")
def migrated_template(postgres_server: EmbeddedPostgres) -> str:
    """The name of a migrated database that tests use as a template."""

    async def make() -> None:
        await _execute(postgres_server, "CREATE DATABASE migrated_template")
        await _execute(postgres_server, f"CREATE ROLE {_WRITER} LOGIN")
        await migrate(postgres_server.get_url("migrated_template"))

    # Use a separate thread, because pytest-asyncio's loop may be running in this one.
    with ThreadPoolExecutor(1) as pool:
        pool.submit(asyncio.run, make()).result()
    return "migrated_template"


@pytest.fixture
async def empty_url(postgres_server: EmbeddedPostgres) -> AsyncIterator[str]:
    """The URL of a fresh database without any table."""
    async for url in _make_database(postgres_server, "template0"):
        yield url


@pytest.fixture
async def postgres_url(
    postgres_server: EmbeddedPostgres, migrated_template: str
) -> AsyncIterator[str]:
    """The URL of a fresh, migrated database, with a node's unprivileged writer role."""
    async for url in _make_database(postgres_server, migrated_template):
        yield url.replace("//postgres@", f"//{_WRITER}@")


@pytest.fixture
async def copy_url(postgres_server: EmbeddedPostgres, migrated_template: str) -> AsyncIterator[str]:
    """A second database with the store ID of `postgres_url`, as after a recovery."""
    async for url in _make_database(postgres_server, migrated_template):
        yield url


@pytest.fixture
async def sql(postgres_url: str) -> AsyncIterator[asyncpg.Connection]:
    """A superuser connection to the test's database."""
    connection = await asyncpg.connect(postgres_url, user="postgres")
    yield connection
    await connection.close()


@pytest.fixture
def postgres_log(postgres_server: EmbeddedPostgres) -> Path:
    """The server's log file."""
    return postgres_server.log


async def _make_database(server: EmbeddedPostgres, template: str) -> AsyncIterator[str]:
    name = f"test_{next(_numbers)}"
    await _execute(server, f"CREATE DATABASE {name} TEMPLATE {template}")
    yield server.get_url(name)
    await _execute(server, f"DROP DATABASE {name} WITH (FORCE)")


async def _execute(server: EmbeddedPostgres, statement: str) -> None:
    connection = await asyncpg.connect(server.get_url("postgres"))
    try:
        await connection.execute(statement)
    finally:
        await connection.close()
