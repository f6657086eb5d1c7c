"""Commands, routes and nodes behind a real PgBouncer in transaction mode."""

from __future__ import annotations

import asyncio
import json
import os
import signal
import sys
import time
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from pathlib import Path

import asyncpg
import httpx
import pytest

from compat.format1.recorded import EPOCH_2, STORED_ROWS, restore_database
from gossip_price.adapters.postgres import audit
from gossip_price.adapters.postgres.connection import open_connection
from gossip_price.adapters.postgres.insert import format_time
from gossip_price.api.routes.udf import PREFIX as UDF
from gossip_price.network.document import NetworkFile
from gossip_price.proofs.types import Correction, DigestQuery, RowRange
from integration.conftest import empty_url, place, postgres_server
from support.localnet.live_network import (
    DEADLINE_S,
    LiveNetwork,
    find_free_ports,
    make_environment,
    run_command,
)
from support.postgres.pgbouncer import run_pgbouncer
from support.postgres.stored_history import store_rows
from support.protocol.networks import make_network
from support.sources.certificates import make_certificate

__all__ = ["empty_url", "place", "postgres_server"]

DAY_S = 86_400
START = int(time.time()) // DAY_S * DAY_S - 2 * DAY_S
NETWORK = make_network(4, interval=600, pairs=("BTC-USD", "ETH-USD"), start=START)
#: Enough rounds for a cursor to need several fetches.
ROWS = NETWORK.many_rows(60)
SERVERS = 2


@pytest.fixture
async def pooled_url(empty_url: str, place: Path) -> AsyncIterator[str]:
    """A pool in which consecutive transactions run on different server connections."""
    settings = {"default_pool_size": SERVERS, "server_round_robin": 1}
    with run_pgbouncer(place / "pool", empty_url, find_free_ports(1), **settings) as url:
        await list_prepared_statements(url)  # opens every server connection
        yield url


async def list_prepared_statements(url: str) -> list[str]:
    """Return the statements that clients have left on the pool's server connections."""
    found = []
    async with AsyncExitStack() as stack:
        for _ in range(SERVERS):
            connection = await asyncpg.connect(url, statement_cache_size=0)
            stack.push_async_callback(connection.close)
            await stack.enter_async_context(connection.transaction())
            found += await connection.fetch("SELECT statement FROM pg_prepared_statements")
    return [statement for (statement,) in found]


def run(command: str, url: str, *arguments: str) -> str:
    done = run_command(command, "--database", url, *arguments)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@asynccontextmanager
async def run_listener(directory: Path, url: str) -> AsyncIterator[httpx.AsyncClient]:
    """Run a node whose journal is empty, so that every price comes from the database."""
    (directory / "network.json").write_bytes(NetworkFile((NETWORK.document,)).encode())
    (directory / "identity.key").touch(0o600)
    (directory / "identity.key").write_text(os.urandom(32).hex())
    address = f"127.0.0.1:{find_free_ports(1)}"
    settings = {
        "GP_NETWORK_FILE": str(directory / "network.json"),
        "GP_IDENTITYKEY_FILE": str(directory / "identity.key"),
        "GP_JOURNAL_FILE": str(directory / "journal.sqlite"),
        "GP_CONNECTIONADDR": "/ip4/127.0.0.1/tcp/0",
        "GP_HTTPADDR": address,
        "GP_DATABASEURL": url,
        "GP_SOURCES": json.dumps(
            [{"name": "unused", "url": f"http://{address}/{{pair}}", "path": ["price"]}]
        ),
    }
    node = await asyncio.create_subprocess_exec(
        sys.executable, "-m", "gossip_price", "node", env=make_environment() | settings
    )
    try:
        async with httpx.AsyncClient(
            base_url=f"http://{address}", timeout=DEADLINE_S, trust_env=False
        ) as client:
            async with asyncio.timeout(DEADLINE_S):
                while not await is_serving(client):
                    assert node.returncode is None
                    await asyncio.sleep(0.1)
            yield client
    finally:
        node.terminate()
        await node.wait()


async def is_serving(client: httpx.AsyncClient) -> bool:
    try:
        return (await client.get("/api/v1/epochs")).is_success
    except httpx.ConnectError:
        return False


async def test_statements_survive_a_change_of_server_connection(pooled_url: str) -> None:
    async def use_pool(number: int) -> set[int]:
        connection = await open_connection(pooled_url)
        # asyncpg looks these types up between describing a statement and executing it.
        for kind in ("bigint", "smallint", "numeric"):
            query = f"SELECT $1::{kind}[] || {number}::{kind}"
            assert await connection.fetchval(query, [7]) == [7, number]
        async with connection.transaction():
            cursor = connection.cursor("SELECT generate_series(1, $1::int)", 5, prefetch=2)
            found = [await connection.fetchval("SELECT -$1::int", one) async for (one,) in cursor]
        assert found == [-1, -2, -3, -4, -5]
        servers = {await connection.fetchval("SELECT pg_backend_pid()") for _ in range(4)}
        await connection.close()
        return servers

    assert len(await use_pool(0)) == SERVERS
    await asyncio.gather(*map(use_pool, range(1, 9)))
    assert await list_prepared_statements(pooled_url) == []


async def test_commands_routes_and_audit_read_both_tiers(pooled_url: str, place: Path) -> None:
    assert "created the schema" in run("migrate", pooled_url)
    await store_rows(pooled_url, [NETWORK.document], ROWS[:-2])
    run("compact", pooled_url, "--compact-after", "1h")
    await store_rows(pooled_url, [NETWORK.document], ROWS[-2:])

    connection = await open_connection(pooled_url)
    query = DigestQuery(START, START + DAY_S, rows_max=500, reports_max=500, signers_max=4)
    digests, packed = await audit.read_digests(connection, query, DEADLINE_S)
    assert (len(digests), len(packed)) == (1, 59)
    assert len(await audit.read_packed(connection, [ROWS[0].report], DEADLINE_S)) == 1
    found, _ = await audit.read_rows(connection, RowRange((0, b""), None, 500), DEADLINE_S)
    row = next(row for row in ROWS if row.id == found.id)
    correction = Correction(row.id, found.version, "test", row, row.writer)
    assert await audit.correct(connection, [correction]) == ((row.id,), (row.id,))
    await connection.close()

    async with run_listener(place, pooled_url) as client:

        async def get(path: str) -> dict:
            response = await client.get(path)
            assert response.status_code == 200, response.text
            return response.json()

        period = f"from={START}&to={START + DAY_S}"
        oldest = f"0x{ROWS[0].id.hex()}"
        assert len((await get("/api/v1/prices?limit=200"))["prices"]) == len(ROWS)
        assert oldest in json.dumps(await get(f"/api/v1/prices/{oldest}"))
        at = f"pair={ROWS[0].pair}&time={format_time(ROWS[0].report.round * 1000)}"
        assert (await get(f"/api/v1/prices/at?{at}"))["id"] == oldest
        assert len((await get("/api/v1/prices/latest"))["prices"]) == 2
        assert len((await get("/api/v1/pairs"))["pairs"]) == 2
        assert (await get("/api/v1/candles?pair=ETH-USD&resolution=1d"))["candles"]
        assert (await get(f"{UDF}history?symbol=ETH-USD&resolution=60&{period}"))["s"] == "ok"
        trust = NETWORK.document.hash.hex()
        assert json.loads(run("verify", pooled_url, "--json", "--trust", trust))["rows"] == len(
            ROWS
        )
        run("export", pooled_url, str(place / "prices.csv"))
    assert (place / "prices.csv").read_text().count("-USD,") == len(ROWS)
    assert await list_prepared_statements(pooled_url) == []


async def test_format1_database_is_migrated_and_verified(pooled_url: str, empty_url: str) -> None:
    await restore_database(empty_url)
    assert "upgraded the schema" in run("migrate", pooled_url)
    assert (
        json.loads(run("verify", pooled_url, "--json", "--trust", EPOCH_2))["rows"] == STORED_ROWS
    )
    assert await list_prepared_statements(pooled_url) == []


@pytest.mark.long
def test_network_stores_through_neons_url_and_keeps_signing_when_it_refuses_the_server(
    empty_url: str, place: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """All nodes share one server connection, behind TLS and SCRAM."""
    certificate = make_certificate(place)
    certificate.chmod(0o644)
    trust_store = place / "system.pem"
    trust_store.write_bytes(certificate.read_bytes())
    monkeypatch.setenv("SSL_CERT_FILE", str(trust_store))
    monkeypatch.setenv("HOME", str(place))
    settings = {
        "default_pool_size": 1,
        "client_tls_sslmode": "require",
        "client_tls_cert_file": certificate,
        "client_tls_key_file": certificate,
    }
    port = find_free_ports(5)
    with run_pgbouncer(place / "pool", empty_url, port + 4, **settings) as pooled:
        url = f"{pooled}?sslmode=require&channel_binding=require"
        options = ("--nodes", "3", "--interval", "2s", "--settle", "1s", "--database", url)
        with LiveNetwork(
            *options, "--port", str(port), "--data", str(place / "data"), port=port
        ) as network:
            network.wait_for_stored(1)
            trust_store.write_bytes(make_certificate(place / "data").read_bytes())
            before = network.mark()
            network.find_node(1).send_signal(signal.SIGKILL)
            reason = "is enforced as sslmode=verify-full"
            refusal = network.wait_for(
                lambda events: [one for one in events[before:] if reason in json.dumps(one)],
                "refusal of the server",
            )[0]
            assert refusal["node"] == "node-1"
            # The quorum needs all three members.
            refused_s = time.time()
            network.wait_for(
                lambda events: max(network.get_rounds("stored", events)) > refused_s, "newer price"
            )
            network.wait_for_reason(f"http://127.0.0.1:{port + 1}", "cannot reach its database")
            assert network.stop() == 0
