"""Server-sent events over a real socket: streaming, resuming, gaps and slow clients."""

from __future__ import annotations

import asyncio
import json
import socket
from collections.abc import AsyncIterator
from typing import Any

import httpx
import pytest
from prometheus_client import CollectorRegistry

from gossip_price.api import HttpServer, make_event_routes
from gossip_price.api.http import streaming
from gossip_price.readmodel.live import EventRing, TooManySubscribersError
from gossip_price.readmodel.live.events import SUBSCRIBERS_MAX

URL = "/api/v1/events"
PAIR = "ETH-USD"


def publish(ring: EventRing, name: str, **data: Any) -> None:
    """Publish an event whose data is the same for all pairs."""
    ring.append(name, lambda pair: data)


class Healthy:
    def find_live_problems(self) -> dict[str, str]:
        return {}

    def find_ready_problems(self) -> dict[str, str]:
        return {}


class Reader:
    """An event stream client. `read` returns the next event as (name, ID, data)."""

    def __init__(self, response: httpx.Response) -> None:
        self.response = response
        self._lines = response.aiter_lines()

    async def read(self) -> tuple[str, str, Any]:
        fields: dict[str, str] = {}
        async with asyncio.timeout(20):
            async for line in self._lines:
                name, _, value = line.partition(": ")
                if line:
                    fields[name] = value
                elif "data" in fields:
                    return fields["event"], fields["id"], json.loads(fields["data"])
                else:
                    fields = {}
        raise EOFError


@pytest.fixture
async def ring() -> EventRing:
    return EventRing(1_000, size=8)


@pytest.fixture
async def server(ring: EventRing) -> AsyncIterator[HttpServer]:
    server = HttpServer(
        "127.0.0.1:0", Healthy(), CollectorRegistry(), make_event_routes(ring, lambda: [PAIR])
    )
    await server.start()
    yield server
    ring.close()
    await server.aclose()


@pytest.fixture
async def client(server: HttpServer) -> AsyncIterator[httpx.AsyncClient]:
    async with httpx.AsyncClient(base_url=server.url, trust_env=False, timeout=20) as client:
        yield client


async def wait_for_subscribers(ring: EventRing, count: int) -> None:
    async with asyncio.timeout(20):
        while len(ring._subscribers) != count:  # noqa: ASYNC110  # no event signals this
            await asyncio.sleep(0.01)


async def test_streams_new_events(client: httpx.AsyncClient, ring: EventRing) -> None:
    publish(ring, "proven", round=0)  # Published before the client subscribes.
    async with client.stream("GET", URL) as response:
        assert response.headers["content-type"] == "text/event-stream; charset=utf-8"
        assert response.headers["cache-control"] == "no-store"
        reader = Reader(response)
        await wait_for_subscribers(ring, 1)
        publish(ring, "proven", round=1)
        publish(ring, "settled", round=1)
        assert await reader.read() == ("proven", "1000-2", {"round": 1})
        assert await reader.read() == ("settled", "1000-3", {"round": 1})
    await wait_for_subscribers(ring, 0)


async def test_resumes_after_last_event_id(client: httpx.AsyncClient, ring: EventRing) -> None:
    for number in range(1, 6):
        publish(ring, "proven", round=number)
    async with client.stream("GET", URL, headers={"last-event-id": "1000-3"}) as response:
        reader = Reader(response)
        assert [(await reader.read())[1] for _ in range(2)] == ["1000-4", "1000-5"]


async def test_stream_starts_with_an_id_to_resume_from(
    client: httpx.AsyncClient, ring: EventRing
) -> None:
    publish(ring, "proven", round=1)
    async with client.stream("GET", URL) as response:
        head = await anext(response.aiter_bytes())
    assert head == b"retry: 2000\nid: 1000-1\n\n"


@pytest.mark.parametrize(
    "event_id",
    ["1000-1", "999-19", "1000-21", "2000-20"],
    ids=["evicted", "earlier process", "future event", "later process"],
)
async def test_sends_gap_event_when_it_cannot_resume(
    client: httpx.AsyncClient, ring: EventRing, event_id: str
) -> None:
    for number in range(1, 21):
        publish(ring, "proven", round=number)
    async with client.stream("GET", URL, headers={"last-event-id": event_id}) as response:
        reader = Reader(response)
        name, id_, data = await reader.read()
        assert (name, id_) == ("gap", "1000-20")
        assert "reload your data" in data["detail"]
        publish(ring, "proven", round=21)
        assert (await reader.read())[1] == "1000-21"


async def test_resumes_from_oldest_buffered_event(
    client: httpx.AsyncClient, ring: EventRing
) -> None:
    for number in range(1, 21):
        publish(ring, "proven", round=number)
    async with client.stream("GET", URL, headers={"last-event-id": "1000-12"}) as response:
        assert (await Reader(response).read())[1] == "1000-13"


@pytest.mark.parametrize("event_id", ["x", "1-", "-1", "1000-١", "1" * 50, "1-2-3"])
async def test_rejects_malformed_last_event_id(client: httpx.AsyncClient, event_id: str) -> None:
    response = await client.get(URL, headers=[(b"last-event-id", event_id.encode())])
    assert (response.status_code, response.json()["parameter"]) == (400, "Last-Event-ID")


@pytest.mark.slow
async def test_two_hundred_subscribers_receive_the_same_event(
    client: httpx.AsyncClient, server: HttpServer, ring: EventRing
) -> None:
    async def listen() -> tuple[str, str, Any]:
        reader, writer = await asyncio.open_connection("127.0.0.1", server.port)
        writer.write(f"GET {URL} HTTP/1.1\r\nhost: node\r\n\r\n".encode())
        text = (await reader.readuntil(b'"round":7}')).decode()
        writer.close()
        return text.partition("event: ")[2].partition("\n")[0], "", None

    listening = [asyncio.create_task(listen()) for _ in range(200)]
    await wait_for_subscribers(ring, 200)
    assert (await client.get("/livez")).status_code == 200
    publish(ring, "proven", round=7)
    assert {name for name, _, _ in await asyncio.gather(*listening)} == {"proven"}
    await wait_for_subscribers(ring, 0)


async def test_subscriber_over_limit_gets_503_with_retry_after(
    client: httpx.AsyncClient, ring: EventRing
) -> None:
    subscribers = [ring.join(PAIR) for _ in range(SUBSCRIBERS_MAX)]
    refused = await client.get(URL)
    assert (refused.status_code, refused.headers["retry-after"]) == (503, "10")
    ring.leave(subscribers[0])
    async with client.stream("GET", URL) as response:
        assert response.status_code == 200
        with pytest.raises(TooManySubscribersError):
            ring.join(PAIR)


async def test_slow_client_is_disconnected_without_blocking_others(
    client: httpx.AsyncClient,
    server: HttpServer,
    ring: EventRing,
    monkeypatch: pytest.MonkeyPatch,
    caplog: pytest.LogCaptureFixture,
) -> None:
    monkeypatch.setattr(streaming, "SEND_TIMEOUT_S", 0.3)
    stuck = socket.create_connection(("127.0.0.1", server.port))
    stuck.sendall(f"GET {URL} HTTP/1.1\r\nhost: node\r\n\r\n".encode())
    await wait_for_subscribers(ring, 1)
    async with client.stream("GET", URL) as response:
        reader = Reader(response)
        await wait_for_subscribers(ring, 2)
        filler = "x" * 1_000_000  # Large enough to fill the kernel's buffers quickly.
        async with asyncio.timeout(20):
            while len(ring._subscribers) == 2:
                publish(ring, "proven", filler=filler)
                assert (await reader.read())[0] == "proven"
        publish(ring, "settled")
        assert (await reader.read())[0] == "settled"
    stuck.close()
    assert caplog.records == []


async def test_subscriber_behind_the_whole_buffer_cannot_continue(
    ring: EventRing,
) -> None:
    subscriber = ring.join(PAIR)
    for number in range(9):
        publish(ring, "proven", round=number)
    assert subscriber.take() is None


async def test_each_subscriber_receives_prices_of_its_pair(ring: EventRing) -> None:
    routes = make_event_routes(ring, lambda: ["BTC-USD", PAIR])
    server = HttpServer("127.0.0.1:0", Healthy(), CollectorRegistry(), routes)
    await server.start()
    async with httpx.AsyncClient(base_url=server.url, trust_env=False, timeout=20) as client:
        assert (await client.get(URL)).json()["parameter"] == "pair"
        async with (
            client.stream("GET", f"{URL}?pair=BTC-USD") as bitcoin,
            client.stream("GET", f"{URL}?pair={PAIR}") as ether,
        ):
            await wait_for_subscribers(ring, 2)
            ring.append(
                "proven", lambda pair, prices: {"price": prices[pair]}, {PAIR: 1, "BTC-USD": 2}
            )
            results = [await Reader(response).read() for response in (bitcoin, ether)]
    assert [data for _, _, data in results] == [{"price": 2}, {"price": 1}]
    ring.close()
    await server.aclose()


async def test_idle_stream_sends_keepalive_comments(
    client: httpx.AsyncClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(streaming, "KEEPALIVE_S", 0.01)
    async with client.stream("GET", URL) as response:
        lines = response.aiter_lines()
        async with asyncio.timeout(20):
            while await anext(lines) != ": keepalive":
                pass


async def test_closing_the_buffer_flushes_and_ends_streams(
    client: httpx.AsyncClient, ring: EventRing
) -> None:
    async with client.stream("GET", URL) as response:
        await wait_for_subscribers(ring, 1)
        publish(ring, "stored")
        ring.close()
        text = (await response.aread()).decode()
    assert "event: stored" in text


async def test_head_request_does_not_subscribe(client: httpx.AsyncClient, ring: EventRing) -> None:
    response = await client.head(URL)
    assert (response.status_code, len(ring._subscribers)) == (200, 0)
    assert response.headers["content-type"] == "text/event-stream; charset=utf-8"


def test_buffer_drops_old_events_that_hold_too_many_bytes() -> None:
    ring = EventRing(1_000, bytes_max=100)
    for held_bytes in (40, 0, 40, 20):
        ring.append("observation", dict, held_bytes=held_bytes)
    assert (ring.first, ring.last) == (1, 4)
    ring.append("observation", dict, held_bytes=41)
    assert (ring.first, ring.last) == (4, 5)
    assert ring.read("", 2, 5) is None
