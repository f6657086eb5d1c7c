"""The fields of a node's errors, and the parsing of its event stream."""

from __future__ import annotations

import asyncio
from contextlib import closing

import httpx
import pytest
from hypothesis import given
from hypothesis import strategies as st

from gossip_price.adapters.node_api import NodeApi, NodeError
from gossip_price.formats.event_stream import EventParser

STREAM = b"event: prices\r\ndata: [1,\r\ndata:2]\r\n\r\nretry: 5\n: idle\ndata: 3\n\ndata: cut"


def make_api(status: int, body: bytes, headers: dict[str, str] | None = None) -> NodeApi:
    response = httpx.Response(status, headers=headers, stream=httpx.ByteStream(body))
    return NodeApi(
        "http://node", httpx.MockTransport(lambda _: response).handle_async_request, 9, 99
    )


@given(st.integers(1, len(STREAM)))
def test_events_do_not_depend_on_the_chunks(size: int) -> None:
    parser = EventParser(20)
    chunks = [STREAM[at : at + size] for at in range(0, len(STREAM), size)]
    events = [event for chunk in chunks for event in parser.feed(chunk) if event]
    assert events == [(b"prices", b"[1,\n2]\n"), (b"", b"3\n")]


@pytest.mark.parametrize("body", [b"x" * 100, b"data: 123456789\n" * 10])
async def test_line_or_event_above_the_limit_ends_the_stream(body: bytes) -> None:
    with pytest.raises(NodeError, match="exceeds the limit"):
        await anext(make_api(200, body).stream_prices(["ETH-USD"]))


async def test_stream_yields_only_prices() -> None:
    events = make_api(200, STREAM).stream_prices(["ETH-USD"])
    assert await anext(events) == b"[1,\n2]\n"
    with pytest.raises(NodeError, match="closed the stream"):
        await anext(events)


async def test_status_and_delay_are_fields() -> None:
    api = make_api(429, b'{"detail": "slow down"}', {"retry-after": "7"})
    with pytest.raises(NodeError, match="status 429: slow down") as caught:
        await api.request("epochs", {})
    assert (caught.value.status, caught.value.retry_after_s) == (429, 7)


async def test_unchanged_response_keeps_its_connection() -> None:
    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with closing(writer):
            for _ in range(2):
                await reader.readuntil(b"\r\n\r\n")
                port = writer.get_extra_info("peername")[1]
                writer.write(b"HTTP/1.1 304 \r\ncontent-encoding: gzip\r\nport: %d\r\n\r\n" % port)

    server = await asyncio.start_server(serve, "127.0.0.1", 0)
    async with server, httpx.AsyncHTTPTransport() as transport:
        url = f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}"
        api = NodeApi(url, transport.handle_async_request, 9, 99)
        (_, first), (body, second) = [await api.request("epochs", {}, '"a"') for _ in range(2)]
    assert (body, second.headers["port"]) == (b"", first.headers["port"])
