"""The stream of proven prices: its order, slow clients, shared encoding and priority."""

from __future__ import annotations

import asyncio
import json
from collections.abc import AsyncIterator, Iterator
from contextlib import AsyncExitStack, asynccontextmanager
from pathlib import Path
from typing import Any

import httpx
import pytest
from starlette.types import Message

from gossip_price.api.http import streaming
from gossip_price.api.http.pacer import CLIENT_BURST_S, STREAMS, Pacer
from gossip_price.api.routes import price_fanout
from gossip_price.network.epochs import EpochChain
from gossip_price.proofs.types import SignedReport
from gossip_price.readmodel.archive import ProvenPrices, ProvenReport
from gossip_price.verifier import verify
from support.api.api_node import ApiNode, connect
from support.protocol.networks import PRICE, make_network

BTC, ETH = PAIRS = ("BTC-USD", "ETH-USD")
NETWORK = make_network(4, pairs=PAIRS)
PATH = "/api/v1/prices/stream"


class Listener:
    """Calls the app as a server would, and blocks its writes while `is_reading` is clear."""

    def __init__(self, app: Any, query: str) -> None:
        self.chunks: asyncio.Queue[bytes] = asyncio.Queue()
        self.is_reading = asyncio.Event()
        self.has_left = asyncio.Event()
        self.is_reading.set()
        self.is_blocked = asyncio.Event()
        self.overruns = 0
        scope = {"type": "http", "method": "GET", "path": PATH, "headers": []}
        hooks = {"abort": self.has_left.set, "write": self._write}
        hooks["is_blocked"] = lambda: not self.is_reading.is_set()
        scope |= {"query_string": query.encode(), "state": hooks}
        self.task = asyncio.create_task(app(scope, self._receive, self._send))

    async def read(self) -> dict[str, Any]:
        """Return the data of the next event."""
        async with asyncio.timeout(20):
            while not (chunk := await self.chunks.get()).startswith(b"event: prices\ndata: "):
                pass
        return dict(json.loads(chunk.partition(b"data: ")[2]))

    async def read_rounds(self) -> dict[str, int]:
        """Return the round index of each price in the next event."""
        return {
            one["pair"]: (one["report"]["round"] - NETWORK.round(0)) // NETWORK.document.interval
            for one in (await self.read())["prices"]
        }

    async def _receive(self) -> Message:
        await self.has_left.wait()
        return {"type": "http.disconnect"}

    async def _send(self, message: Message) -> None:
        # Like uvicorn, wait for earlier data to drain before writing.
        if not self.is_reading.is_set():
            self.is_blocked.set()
            await self.is_reading.wait()
        if message.get("body"):
            self._write(message["body"])

    def _write(self, data: bytes) -> None:
        self.overruns += not self.is_reading.is_set()
        self.chunks.put_nowait(data)
        self.on_write()

    def on_write(self) -> None:
        """Called after each write. Tests replace it."""


@asynccontextmanager
async def listen(app: Any, query: str = "") -> AsyncIterator[Listener]:
    listener = Listener(app, query)
    assert await listener.chunks.get() == b"retry: 2000\n\n"
    yield listener
    listener.has_left.set()
    await listener.task
    assert not listener.overruns, "a blocked client was written to"


@pytest.fixture
def node(tmp_path: Path) -> Iterator[ApiNode]:
    node = ApiNode(NETWORK, tmp_path)
    yield node
    assert len(node.proven._subscribers) == 0
    node.journal.close()


def make_report(index: int, btc: int = PRICE, eth: int = PRICE) -> SignedReport:
    return NETWORK.signed(index, prices=(btc, eth))


async def test_streams_current_then_newer_prices_and_ends_at_shutdown(node: ApiNode) -> None:
    node.prove(make_report(0))
    async with node.serve() as url, httpx.AsyncClient(trust_env=False, timeout=20) as client:
        head = await client.head(url + PATH)
        assert head.headers["content-type"] == "text/event-stream; charset=utf-8"
        query = {"pair": ETH, "encoding": "evm"}
        async with client.stream("GET", url + PATH, params=query) as response:
            assert response.headers["x-accel-buffering"] == "no"
            events = (line async for line in response.aiter_lines() if line.startswith("data: "))
            for index in (0, 1):
                data = json.loads((await anext(events))[6:])
                latest = f"{url}/api/v1/prices/latest"
                assert data == (await client.get(latest, params=query | {"state": "proven"})).json()
                assert data["prices"][0]["report"]["round"] == NETWORK.round(index)
                verify(data["prices"][0], "0x" + NETWORK.document.hash.hex())
                if not index:
                    await settle_tasks()
                    node.prove(make_report(1))
            node.proven.close()
            assert [line async for line in events] == []


def record_calls(monkeypatch: pytest.MonkeyPatch, owner: type, name: str) -> list[Any]:
    """Return a list that receives the first argument of each call of a method."""
    calls = []
    method = getattr(owner, name)

    def record(self: Any, *arguments: Any) -> Any:
        calls.append(arguments[0])
        return method(self, *arguments)

    monkeypatch.setattr(owner, name, record)
    return calls


async def settle_tasks() -> None:
    """Let streams that have sent their prices return to waiting."""
    for _ in range(200):
        await asyncio.sleep(0)


async def test_http_1_0_client_gets_no_chunked_encoding(node: ApiNode) -> None:
    node.prove(make_report(0))
    async with node.serve() as url, asyncio.timeout(20):
        reader, writer = await asyncio.open_connection("127.0.0.1", httpx.URL(url).port)
        writer.write(f"GET {PATH} HTTP/1.0\r\n\r\n".encode())
        assert b"chunked" not in await reader.readuntil(b"retry: 2000\n\n")
        for index in (1, 2, 3):
            assert (await reader.readuntil(b"}\n\n")).startswith(b"event: prices\ndata: {")
            await settle_tasks()
            if index < 3:
                node.prove(make_report(index))
        node.proven.close()
        assert await reader.read() == b""
        writer.close()


async def test_sends_only_prices_that_are_newer_for_their_pair(node: ApiNode) -> None:
    node.table.is_up = False
    async with listen(node.make_app()) as listener:
        node.prove(make_report(5, btc=0))
        assert await listener.read_rounds() == {ETH: 5}
        node.prove(make_report(3))  # Catch-up.
        assert await listener.read_rounds() == {BTC: 3}
        node.prove(make_report(2), make_report(5, eth=PRICE + 1))  # A second report of round 5.
        assert await listener.read_rounds() == {BTC: 5}
        node.settle(make_report(5, btc=0), stored=True)
        node.prove(make_report(6))
        assert await listener.read_rounds() == {BTC: 6, ETH: 6}


async def test_starts_with_the_database_price_and_not_an_older_caught_up_one(node: ApiNode) -> None:
    node.table.add(*NETWORK.rows(make_report(5)))
    node.wall_ms = NETWORK.round(7) * 1000
    node.restart()
    node.prove(make_report(1))
    async with listen(node.make_app()) as listener:
        assert await listener.read_rounds() == {BTC: 5, ETH: 5}
        node.prove(make_report(2))
        node.prove(make_report(6, btc=0))
        assert await listener.read_rounds() == {ETH: 6}


async def test_omits_prices_older_than_max_age(node: ApiNode) -> None:
    node.prove(make_report(0))
    node.wall_ms = NETWORK.round(3) * 1000
    async with listen(node.make_app(), "maxAge=10&brief=true") as listener:
        node.prove(make_report(1), make_report(3, btc=0))
        (price,) = (await listener.read())["prices"]
        assert (price["report"]["round"], "document" in price) == (NETWORK.round(3), False)
        node.prove(make_report(4))
        assert await listener.read_rounds() == {BTC: 4, ETH: 4}


async def test_follows_an_epoch_that_renames_a_pair(node: ApiNode) -> None:
    document = NETWORK.document
    second = make_network(
        4,
        pairs=(ETH, "XBT-USD"),
        network_id=document.network_id,
        epoch=2,
        previous="0x" + document.hash.hex(),
        start=NETWORK.round(2),
    )
    app = node.make_app()
    async with listen(app) as every, listen(app, f"pair={BTC},{ETH}") as named:
        node.chain = EpochChain([document, second.document])
        node.network = second
        node.prove(second.signed(0))
        assert await every.read_rounds() == {ETH: 2, "XBT-USD": 2}
        assert await named.read_rounds() == {ETH: 2}
        # Members on the outdated epoch cannot replace a price of the new one.
        node.network = NETWORK
        node.prove(make_report(3, btc=0))
        node.network = second
        node.prove(second.signed(1, PRICE * 2))
        assert [one["price"] for one in (await named.read())["prices"]] == ["5000"]


async def test_slow_reader_skips_to_the_newest_and_delays_nobody(node: ApiNode) -> None:
    app = node.make_app()
    async with listen(app) as slow, listen(app) as fast:
        slow.on_write = slow.is_reading.clear
        for index in range(4):
            node.prove(make_report(index, btc=0 if index == 3 else PRICE))
            assert (await fast.read_rounds())[ETH] == index
            await slow.is_blocked.wait()
        slow.on_write = slow.is_reading.set
        slow.is_reading.set()
        rounds = [await slow.read_rounds() for _ in range(3)]
        assert rounds == [{BTC: 0, ETH: 0}, {ETH: 3}, {BTC: 2}]
        await settle_tasks()
        node.prove(make_report(4))
        assert await slow.read_rounds() == await fast.read_rounds() == {BTC: 4, ETH: 4}


async def test_client_that_blocks_within_a_round_gets_the_rest_of_it(node: ApiNode) -> None:
    async with listen(node.make_app()) as listener:
        await settle_tasks()
        listener.on_write = listener.is_reading.clear
        node.prove(make_report(1, eth=0), make_report(2, btc=0))
        assert await listener.read_rounds() == {ETH: 2}
        await asyncio.wait_for(listener.is_blocked.wait(), 20)
        listener.on_write = listener.is_reading.set
        listener.is_reading.set()
        assert await listener.read_rounds() == {BTC: 1}


async def test_disconnects_a_client_that_stops_reading_after_a_price(
    node: ApiNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(streaming, "SEND_TIMEOUT_S", 0.01)
    async with listen(node.make_app()) as listener, asyncio.timeout(streaming.KEEPALIVE_S / 2):
        await settle_tasks()
        listener.on_write = listener.is_reading.clear
        node.prove(make_report(1))
        await listener.has_left.wait()
    assert await listener.read_rounds() == {BTC: 1, ETH: 1}


async def test_failure_to_encode_ends_the_stream(
    node: ApiNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    listener = Listener(node.make_app(), "")
    await settle_tasks()
    monkeypatch.delattr(ProvenReport, "make_price")
    node.prove(make_report(1))
    with pytest.raises(AttributeError, match="make_price"):
        await asyncio.wait_for(listener.task, 20)


async def test_work_depends_on_the_distinct_requests_and_not_on_the_subscribers(
    node: ApiNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    node.prove(make_report(0))
    app = node.make_app()
    queries = ["", f"pair={ETH}", f"pair={ETH}&maxAge=99"] * 5
    async with AsyncExitStack() as stack:
        listeners = [await stack.enter_async_context(listen(app, one)) for one in queries]
        for listener in listeners:
            await listener.read()
        await settle_tasks()
        made = record_calls(monkeypatch, ProvenReport, "make_price")
        compared = record_calls(monkeypatch, ProvenPrices, "find_due")
        node.prove(make_report(1))
        for listener, query in zip(listeners, queries, strict=True):
            assert await listener.read_rounds() == ({ETH: 1} if query else {BTC: 1, ETH: 1})
    assert (sorted(made), compared) == ([BTC, ETH], [(ETH,), None])


async def test_subscribers_with_other_options_get_their_own_events(node: ApiNode) -> None:
    app = node.make_app()
    queries = ("", "brief=true", "encoding=evm")
    async with AsyncExitStack() as stack:
        listeners = [await stack.enter_async_context(listen(app, one)) for one in queries]
        await settle_tasks()
        node.prove(make_report(1))
        events = [await listener.read() for listener in listeners]
    found = [("document" in one["prices"][0], "calldata" in one) for one in events]
    assert found == [(True, False), (False, False), (True, True)]


async def test_streams_that_open_together_share_a_search(
    node: ApiNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    node.table.add(*NETWORK.rows(make_report(5)))
    node.wall_ms = NETWORK.round(7) * 1000
    node.restart()
    is_answered = asyncio.Event()
    read_page = node.table.read_page

    async def read_slowly(*arguments: Any) -> Any:
        await is_answered.wait()
        return await read_page(*arguments)

    monkeypatch.setattr(node.table, "read_page", read_slowly)
    app = node.make_app()
    query = f"pair={ETH}"
    async with listen(app, query) as first, listen(app, query) as second:
        await settle_tasks()
        is_answered.set()
        assert await first.read_rounds() == await second.read_rounds() == {ETH: 5}
    assert node.table.reads == 1


async def test_disconnects_a_client_that_does_not_read(
    node: ApiNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(streaming, "SEND_TIMEOUT_S", 0.01)
    monkeypatch.setattr(streaming, "KEEPALIVE_S", 0.01)
    async with listen(node.make_app()) as listener:
        assert await listener.chunks.get() == b": keepalive\n\n"
        listener.is_reading.clear()
        await listener.has_left.wait()


async def test_subscribers_share_events_of_at_most_100_prices(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    network = make_network(4, pairs=tuple(f"P{number:03}-USD" for number in range(130)))
    node = ApiNode(network, tmp_path)
    made = record_calls(monkeypatch, ProvenReport, "make_price")
    app = node.make_app()
    query = "brief=true&encoding=evm"
    async with listen(app, query) as first, listen(app, query) as second:
        await settle_tasks()
        node.prove(network.signed(0))
        for listener in (first, second):
            events = [await listener.read() for _ in range(2)]
            assert [(len(one["prices"]), len(one["calldata"])) for one in events] == [
                (100, 1),
                (30, 1),
            ]
    assert sorted(made) == sorted(network.document.pairs * 2)  # For the JSON and the calldata.
    node.journal.close()


async def test_refuses_subscribers_beyond_the_limit(node: ApiNode) -> None:
    node.proven = node.archive.proven = ProvenPrices(
        (), get_chain=lambda: node.chain, find_proven=node.find_proven, wall_ms=int, streams_max=1
    )
    app = node.make_app()
    async with listen(app):
        response = await connect(app).get(PATH)
    assert (response.status_code, response.headers["retry-after"]) == (503, "10")


async def test_new_price_does_not_wait_for_an_exhausted_budget(
    node: ApiNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    pacer = Pacer(now_s=lambda: 0.0)
    monkeypatch.setattr("gossip_price.api.http.app.Pacer", lambda: pacer)
    node.prove(make_report(0))
    async with listen(node.make_app()) as listener:
        await listener.read()
        await settle_tasks()
        pacer.charge("another client", 60)
        waiting = pacer.request_turn("another client")
        node.prove(make_report(1))
        assert await listener.read_rounds() == {BTC: 1, ETH: 1}
        assert waiting.cancel()
        node.proven.close()
        await asyncio.wait_for(listener.task, 20)


async def test_large_stream_waits_for_the_budget_but_its_end_does_not(
    node: ApiNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    pacer = Pacer(now_s=lambda: 0.0)
    monkeypatch.setattr("gossip_price.api.http.app.Pacer", lambda: pacer)
    monkeypatch.setattr(price_fanout, "PRIORITY_PAIRS_MAX", 1)
    async with listen(node.make_app()) as listener:
        await settle_tasks()
        pacer.charge("another client", 60)
        node.prove(make_report(1))
        await settle_tasks()
        node.proven.close()
        await asyncio.wait_for(listener.task, 20)
    assert listener.chunks.empty()


@pytest.mark.parametrize(("spent_s", "first"), [(0, STREAMS), (1.1 * CLIENT_BURST_S, "client")])
async def test_streams_go_before_requests_while_within_their_budget(spent_s, first) -> None:
    pacer = Pacer(now_s=lambda: 0.0)
    pacer.charge(STREAMS, spent_s)
    turns = {client: pacer.request_turn(client) for client in ("client", STREAMS)}
    await turns[first]
    assert [client for client, turn in turns.items() if turn.done()] == [first]


async def test_priority_ends_on_time() -> None:
    now_s = 0.0
    pacer = Pacer(now_s=lambda: now_s)
    pacer.charge("client", 60)
    expired, preferred = (pacer.request_turn("client", priority_s=one) for one in (0.1, 0.3))
    now_s = 0.2
    await preferred
    assert not expired.done()
    now_s = 1_000.0
    await expired
