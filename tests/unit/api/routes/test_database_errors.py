"""The history routes while the real Postgres reader fails, with a socket's path in its error."""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from pathlib import Path

import httpx
import pytest

from gossip_price.adapters.postgres import history
from gossip_price.api import make_app
from gossip_price.parsing.pyth_feeds import make_pyth_feed
from gossip_price.runtime import node_site
from support.api.api_node import ApiNode, connect
from support.api.summary_node import format_time
from support.api.wired_node import make_site, refuse_database
from support.protocol.networks import PAIR, make_network

NETWORK = make_network(4, pairs=(PAIR, f"{PAIR}HIGH", f"{PAIR}LOW"))
FEED = make_pyth_feed(PAIR).id.hex()
OLD_S = NETWORK.round(1)
NOW_MS = NETWORK.round(9) * 1000
SOCKET = "/nonexistent/private"
#: The status of each route, for a node whose journal is newer than the network.
STATUSES = {
    "/api/v1/prices": 503,
    "/api/v1/prices/latest": 503,
    "/api/v1/prices/latest?state=proven": 503,
    f"/api/v1/prices/at?pair={PAIR}&time={format_time(OLD_S)}": 503,
    f"/api/v1/prices/0x{'ab' * 32}": 503,
    f"/api/v1/udf/history?symbol={PAIR}&resolution=1&from=0&to={OLD_S}": 503,
    f"/hermes/v2/updates/price/{OLD_S}?ids[]={FEED}": 503,
    f"/hermes/v2/updates/price/latest?ids[]={FEED}": 503,
    f"/api/v1/udf/symbols?symbol={PAIR}": 200,
    f"/api/v1/candles?pair={PAIR}": 200,
    f"/api/v1/rounds?pair={PAIR}": 200,
    "/api/v1/pairs": 200,
    "/api/v1/epochs": 200,
}


@pytest.fixture(autouse=True)
def clock(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(node_site, "read_wall_ms", lambda: NOW_MS)


@asynccontextmanager
async def open_node(directory: Path, url: Callable[[], str]) -> AsyncIterator[httpx.AsyncClient]:
    node = ApiNode(NETWORK, directory)
    node.journal.close()
    (directory / "journal.db").unlink()
    node.wall_ms = NOW_MS
    node.start()
    site = make_site(node, url)
    try:
        yield connect(make_app(site.routes))
    finally:
        await site.aclose()
        node.journal.close()


def list_reasons(caplog: pytest.LogCaptureFixture) -> list[str]:
    return [vars(one)["reason"] for one in caplog.records if one.msg == "history_read_failed"]


@pytest.mark.parametrize("cooldown_s", [0, 60])
async def test_only_the_log_has_the_error_and_clients_cannot_flood_it(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    caplog: pytest.LogCaptureFixture,
    cooldown_s: int,
) -> None:
    monkeypatch.setattr(history, "COOLDOWN_S", cooldown_s)
    async with open_node(tmp_path, lambda: f"postgresql://reader@/prices?host={SOCKET}") as client:
        responses = {path: await client.get(path) for path in STATUSES}
    assert {path: one.status_code for path, one in responses.items()} == STATUSES
    assert [path for path, one in responses.items() if SOCKET in one.text] == []
    for response in responses.values():
        assert response.is_success or "the database is unavailable" in response.text
    (reason,) = list_reasons(caplog)
    assert SOCKET in reason


async def test_node_without_a_database_says_so_and_logs_no_failure(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    async with open_node(tmp_path, refuse_database) as client:
        response = await client.get("/api/v1/prices")
    assert response.json()["detail"].endswith(": this node has no database")
    assert list_reasons(caplog) == []
