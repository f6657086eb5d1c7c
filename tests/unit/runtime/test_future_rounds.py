"""What a fully wired node serves after the clocks of a quorum were ahead and were corrected."""

from __future__ import annotations

import asyncio
import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import httpx
import pytest

from gossip_price.api import AppServer, make_app
from gossip_price.core.events import Diagnostic, DiagnosticKind
from gossip_price.formats.rfc3339 import format_s
from gossip_price.readmodel.archive import proven, recent
from gossip_price.readmodel.candles import window
from gossip_price.runtime import node_site
from gossip_price.runtime import site as common_site
from support.api.api_node import connect
from support.api.wired_node import WiredNode
from support.protocol.networks import make_network

ETH, RARE = PAIRS = ("ETH-USD", "XRP-USD")
NETWORK = make_network(1, pairs=PAIRS)
#: The index of the round 8 hours after the first. Each price is its round's index.
AHEAD = 8 * 240
NEVER = "9000-01-01T00:00:00Z"


@pytest.fixture
async def node(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[WiredNode]:
    """A node that has settled round 1, and then three rounds while its clock was ahead."""
    # The rounds that are ahead fill everything that is kept in memory.
    monkeypatch.setattr(proven, "SETTLED_MAX", 2)
    monkeypatch.setattr(window, "REPORTS_MAX", 3)
    monkeypatch.setattr(recent, "LATEST_LOOK", 2)
    for module in (node_site, common_site):
        monkeypatch.setattr(module, "read_wall_ms", lambda: node.wall_ms)
    node = WiredNode(NETWORK, tmp_path)
    node.start_site()
    settle(node, 1, AHEAD, AHEAD + 1, AHEAD + 2, has_rare=True)
    node.site.poll()
    yield node
    await node.site.aclose()
    node.journal.close()


def settle(node: WiredNode, *indices: int, has_rare: bool = False) -> None:
    for index in indices:
        prices = (index * 10**18, index * 10**18 * has_rare)
        node.settle(NETWORK.signed(index, prices=prices), stored=True)


def set_clock(node: WiredNode, index: int, seconds: int = 0) -> None:
    before = node.wall_ms
    node.wall_ms = (NETWORK.round(index) + seconds) * 1000
    node.observe(Diagnostic(DiagnosticKind.CLOCK_STEPPED, ms=node.wall_ms - before))


def restart(node: WiredNode) -> None:
    node.restart()
    node.start_site()


async def get(node: WiredNode, path: str, **headers: str) -> Any:
    response = await connect(make_app(node.site.routes)).get(f"/api/v1/{path}", headers=headers)
    return response.raise_for_status().json()


async def read_newest(node: WiredNode, pair: str = ETH) -> set[int]:
    """Return the distinct prices that the routes give as a pair's newest."""
    lists = [f"{path}pair={pair}" for path in ("prices?", "prices/latest?")]
    lists += [f"{lists[0]}&to={NEVER}", f"{lists[1]}&state=proven"]
    found = [(await get(node, path))["prices"][0]["price"] for path in lists]
    found.append((await get(node, f"prices/at?pair={pair}&time={NEVER}"))["price"])
    for path, field in (("status", "prices"), ("pairs", "pairs")):
        prices = {one["pair"]: one["price"] for one in (await get(node, path))[field]}
        found.append(prices[pair])
    if pair == ETH:
        found.append((await get(node, f"candles?pair={ETH}&resolution=1d"))["candles"][-1]["close"])
        udf = await get(node, f"udf/history?symbol={ETH}&resolution=D&from=0&to=9000000000")
        found.append(udf["c"][-1])
    return set(map(int, found))


@asynccontextmanager
async def listen(node: WiredNode, path: str, **headers: str) -> AsyncIterator[AsyncIterator[Any]]:
    """Yield the data of a stream's events."""
    server = AppServer("127.0.0.1:0", make_app(node.site.routes))
    await server.start()
    url = f"{server.url}/api/v1/{path}"
    try:
        async with (
            asyncio.timeout(20),
            httpx.AsyncClient(trust_env=False, verify=False) as client,  # noqa: S501  no TLS
            client.stream("GET", url, headers=headers) as response,
        ):
            lines = response.aiter_lines()
            yield (json.loads(line[6:]) async for line in lines if line.startswith("data: "))
    finally:
        await node.site.aclose()
        await server.aclose()


async def read_price(events: AsyncIterator[Any]) -> int:
    return int((await anext(events))["prices"][0]["price"])


@pytest.mark.parametrize("is_restarted", [False, True])
async def test_every_read_skips_rounds_until_30_s_before_their_time(
    node: WiredNode, is_restarted: bool
) -> None:
    assert await read_newest(node) == {AHEAD + 2}
    set_clock(node, 2)
    if is_restarted:
        restart(node)
    node.site.poll()
    assert await read_newest(node) == {1}
    settle(node, 2, 3, 4)
    assert await read_newest(node) == {4}
    assert await read_newest(node, RARE) == {1}
    assert (await get(node, "status"))["settledRound"] == NETWORK.round(4)
    for seconds, newest in ((-31, 4), (-30, AHEAD), (-15, AHEAD + 1)):
        set_clock(node, AHEAD, seconds)
        node.site.poll()
        assert await read_newest(node) == {newest}


async def test_next_round_is_served_without_the_database_by_a_node_started_ahead(
    node: WiredNode, tmp_path: Path
) -> None:
    node.journal.close()
    (tmp_path / "journal.db").unlink()
    node.start()
    node.start_site()
    settle(node, AHEAD + 3)
    set_clock(node, 2)
    settle(node, 2)
    assert await read_newest(node) == {2}
    since = format_s(NETWORK.round(2))
    assert (await get(node, f"prices?from={since}"))["next"] is None


async def test_round_that_settles_while_it_is_ahead_is_not_served(node: WiredNode) -> None:
    set_clock(node, 3)
    settle(node, 3)
    node.settle_late(NETWORK.signed(AHEAD + 4))
    assert await read_newest(node) == {3}
    assert (await get(node, f"rounds?pair={ETH}"))["rounds"][0]["round"] == NETWORK.round(3)


async def test_skipped_prices_are_served_by_id_and_on_request(node: WiredNode) -> None:
    set_clock(node, 2)
    prices = (await get(node, f"prices?pair={ETH}", prefer="wait=1, include-future"))["prices"]
    assert [int(one["price"]) for one in prices] == [AHEAD + 2, AHEAD + 1, AHEAD, 1]
    assert (await get(node, f"prices/{prices[0]['id']}"))["verified"]


async def test_open_price_stream_follows_the_correction_and_the_skipped_round(
    node: WiredNode,
) -> None:
    async with listen(node, f"prices/stream?pair={ETH}") as events:
        assert await read_price(events) == AHEAD + 2
        set_clock(node, 2)
        settle(node, 2)
        assert await read_price(events) == 2
        node.site.poll()
        set_clock(node, AHEAD, -30)
        node.site.poll()
        assert await read_price(events) == AHEAD


async def test_new_price_stream_starts_before_the_skipped_rounds(node: WiredNode) -> None:
    set_clock(node, 2)
    async with listen(node, f"prices/stream?pair={ETH}") as events:
        assert await read_price(events) == 1


async def test_resumed_event_stream_omits_the_skipped_rounds(node: WiredNode) -> None:
    set_clock(node, 2)
    settle(node, 2)
    first = {"last-event-id": f"{NETWORK.round(0) * 1000}-0"}
    async with listen(node, f"events?pair={ETH}", **first) as events:
        rounds = set()
        while NETWORK.round(2) not in rounds:
            rounds.add((await anext(events)).get("round"))
    assert rounds == {NETWORK.round(1), None, NETWORK.round(2)}


async def test_event_id_from_the_future_gives_a_gap_and_then_new_rounds(node: WiredNode) -> None:
    future = {"last-event-id": f"{node.wall_ms}-5"}
    set_clock(node, 2)
    restart(node)
    async with listen(node, f"events?pair={ETH}", **future) as events:
        assert "reload" in (await anext(events))["detail"]
        settle(node, 2)
        assert (await anext(events))["round"] == NETWORK.round(2)


async def test_deviations_and_jumps_follow_the_correction(node: WiredNode) -> None:
    set_clock(node, 2)
    node.site.poll()
    assert node.site.last_proven.get_prices()[ETH] == 10**18
    jumps = node.site.get_jumps()[ETH]
    member = NETWORK.document.addresses[0]
    about: Any = {"epoch": NETWORK.document.hash, "round": NETWORK.round(2), "member": member}
    node.observe(Diagnostic(DiagnosticKind.OBSERVED, prices=(3 * 10**18, 0), **about))
    settle(node, 2)
    assert node.site.get_jumps()[ETH] == jumps + 1
    assert node.site.get_deviations()[member].ratio == 0.5
