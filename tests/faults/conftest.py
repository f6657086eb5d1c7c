"""Shared Postgres fixtures for the fault tests, and the summary table at the end of a run."""

from __future__ import annotations

import asyncio
import tempfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import asyncpg
import pytest

from faults.fault_table import LINES, format_table
from faults.transports import transport  # noqa: F401  # a shared fixture
from gossip_price.adapters.postgres.migrate import migrate
from gossip_price.localnet.postgres import EmbeddedPostgres


@pytest.fixture
def work_dir() -> Iterator[Path]:
    """A temporary directory with a short path, because Unix socket paths have a length limit."""
    with tempfile.TemporaryDirectory(prefix="gp-f-") as directory:
        yield Path(directory)


@pytest.fixture(scope="session")
def postgres() -> Iterator[EmbeddedPostgres]:
    """A Postgres server that syncs every commit to disk, as in production."""
    with tempfile.TemporaryDirectory(prefix="gp-f-") as directory:
        server = EmbeddedPostgres(Path(directory))
        server.start()
        try:
            yield server
        finally:
            server.stop()


@pytest.fixture(scope="session")
def template(postgres: EmbeddedPostgres) -> str:
    """The name of a migrated database that tests use as a template."""

    async def make() -> None:
        connection = await asyncpg.connect(postgres.get_url("postgres"))
        await connection.execute("CREATE DATABASE faults_template")
        await connection.close()
        await migrate(postgres.get_url("faults_template"))

    with ThreadPoolExecutor(1) as pool:
        pool.submit(asyncio.run, make()).result()
    return "faults_template"


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    if LINES:
        terminalreporter.section("faults")
        terminalreporter.write_line(format_table(LINES))
