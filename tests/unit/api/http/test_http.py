from __future__ import annotations

import asyncio
import logging
import signal
import socket
import time
from collections.abc import AsyncIterator
from contextlib import aclosing, suppress
from typing import Any

import httpx
import pytest
from prometheus_client import CollectorRegistry, Gauge
from starlette.requests import Request
from starlette.responses import PlainTextResponse, Response
from starlette.routing import Route

from gossip_price.api import HttpServer
from gossip_price.api.http import server
from gossip_price.api.http.rate_limit import Limits

#: Larger than the kernel's socket buffers.
LARGE = "x" * 16_000_000
#: Includes 127.0.0.1, but not 127.0.0.2.
PROXIES = ("fd00::/8", "127.0.0.0/31")
also_as_proxy = pytest.mark.parametrize("proxies", [(), PROXIES], ids=["client", "proxy"])


class FakeHealth:
    """A fake `Health` whose problems the test sets."""

    def __init__(self) -> None:
        self.live: dict[str, str] = {}
        self.ready: dict[str, str] = {}

    def find_live_problems(self) -> dict[str, str]:
        return self.live

    def find_ready_problems(self) -> dict[str, str]:
        return self.ready


async def hello(_request: Request) -> Response:
    return PlainTextResponse("hello")


async def large(_request: Request) -> Response:
    return PlainTextResponse(LARGE)


async def broken(_request: Request) -> Response:
    raise RuntimeError("internal bug")


@pytest.fixture
def health() -> FakeHealth:
    return FakeHealth()


@pytest.fixture
def connections_max() -> int:
    return server.CONNECTIONS_MAX


@pytest.fixture
def proxies() -> tuple[str, ...]:
    return ()


@pytest.fixture
async def client(
    health: FakeHealth,
    connections_max: int,
    proxies: tuple[str, ...],
    monkeypatch: pytest.MonkeyPatch,
) -> AsyncIterator[httpx.AsyncClient]:
    monkeypatch.setattr(server, "CONNECTIONS_MAX", connections_max - 5)
    registry = CollectorRegistry()
    Gauge("gossip_price_peers", "Connected peers.", registry=registry).set(3)
    routes = [Route("/api/v1/hello", hello), Route("/large", large), Route("/broken", broken)]
    limits = Limits(streams_max=5, trusted_proxies=proxies)
    served = HttpServer("127.0.0.1:0", health, registry, routes, limits=limits)
    await served.start()
    async with httpx.AsyncClient(base_url=served.url, trust_env=False, timeout=20) as connected:
        yield connected
    await served.aclose()


@pytest.mark.parametrize("path", ["/livez", "/readyz"])
async def test_probes_return_ok_when_healthy(client: httpx.AsyncClient, path: str) -> None:
    response = await client.get(path)
    assert (response.status_code, response.json()) == (200, {"status": "ok"})
    assert response.headers["cache-control"] == "no-store"


async def test_unready_process_lists_problems_and_stays_live(
    client: httpx.AsyncClient, health: FakeHealth
) -> None:
    health.ready = {"peers": "0 connected, needs 1", "journal": "the disk is full"}
    response = await client.get("/readyz")
    assert response.status_code == 503
    assert response.json() == {"status": "unready", "problems": health.ready}
    assert (await client.get("/livez")).status_code == 200


async def test_liveness_probe_fails_for_stuck_process(
    client: httpx.AsyncClient, health: FakeHealth
) -> None:
    health.live = {"engine": "no progress for 60 s"}
    response = await client.get("/livez")
    assert (response.status_code, response.json()["status"]) == (503, "dead")


async def test_metrics_are_prometheus_text(client: httpx.AsyncClient) -> None:
    response = await client.get("/metrics")
    assert response.headers["content-type"].startswith("text/plain; version=")
    assert response.headers["content-type"].count("charset") == 1
    assert "gossip_price_peers 3.0\n" in response.text


async def test_head_is_get_without_a_body(client: httpx.AsyncClient) -> None:
    response = await client.head("/readyz")
    assert (response.status_code, response.content) == (200, b"")


async def test_serves_additional_routes(client: httpx.AsyncClient) -> None:
    assert (await client.get("/api/v1/hello")).text == "hello"


HINTS = {
    404: "unknown path; see /docs for the API reference",
    405: "method not allowed; use GET or HEAD",
}


@pytest.mark.parametrize(
    ("method", "path", "status", "title"),
    [
        ("GET", "/nothing", 404, "Not Found"),
        ("GET", "/livez/", 404, "Not Found"),
        ("POST", "/livez", 405, "Method Not Allowed"),
        ("DELETE", "/metrics", 405, "Method Not Allowed"),
    ],
)
async def test_unknown_path_or_method_returns_problem_json(
    client: httpx.AsyncClient, method: str, path: str, status: int, title: str
) -> None:
    response = await client.request(method, path)
    assert response.status_code == status
    assert response.headers["content-type"] == "application/problem+json"
    assert response.json() == {
        "type": "about:blank",
        "title": title,
        "status": status,
        "detail": f"{method} {path}: {HINTS[status]}",
    }


async def test_unexpected_exception_is_logged_and_hidden_behind_500(
    client: httpx.AsyncClient, caplog: pytest.LogCaptureFixture
) -> None:
    with caplog.at_level(logging.ERROR):
        response = await client.get("/broken")
    assert response.status_code == 500
    assert "internal bug" not in response.text
    assert "internal bug" in caplog.text


async def test_rejects_oversized_request_headers(client: httpx.AsyncClient) -> None:
    reader, writer = await asyncio.open_connection("127.0.0.1", client.base_url.port)
    writer.write(b"GET /livez HTTP/1.1\r\nx: " + b"x" * 17_000)  # never terminated
    assert (await reader.read()).startswith(b"HTTP/1.1 400 ")
    writer.close()


WHOLE = b"GET /livez HTTP/1.1\r\nhost: node\r\n\r\n"
WITH_BODY = b"GET /livez HTTP/1.1\r\nhost: node\r\ncontent-length: 999999\r\n\r\n"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("opening", "trickle"),
    [
        (b"", b""),
        (b"GET /livez HTTP/1.1\r\nx: ", b""),
        (b"GET /livez HTTP/1.1\r\nx: ", b"x"),
        (WHOLE + b"GET /livez HTTP/1.1\r\nx: ", b""),
        (WHOLE + b"GET /livez HTTP/1.1\r\nx: ", b"x"),
        (WITH_BODY, b"x"),
    ],
    ids=["silent", "half", "trickled", "second half", "second trickled", "trickled body"],
)
@also_as_proxy
async def test_disconnects_client_that_never_completes_a_request(
    client: httpx.AsyncClient, monkeypatch: pytest.MonkeyPatch, opening: bytes, trickle: bytes
) -> None:
    monkeypatch.setattr(server, "REQUEST_S", 0.1)
    monkeypatch.setattr(server, "RESPONSE_S", 0.1)
    reader, writer = await asyncio.open_connection("127.0.0.1", client.base_url.port)
    writer.write(opening)
    await wait_for_close(reader, writer, trickle)


async def wait_for_close(
    reader: asyncio.StreamReader, writer: asyncio.StreamWriter, trickle: bytes = b""
) -> None:
    async with asyncio.timeout(20):
        with suppress(ConnectionError):
            while not reader.at_eof():
                writer.write(trickle)
                with suppress(TimeoutError):
                    await asyncio.wait_for(reader.read(1_000), 0.01)
    writer.close()


async def test_only_a_trusted_proxy_outlasts_the_timeouts_while_idle(
    health: FakeHealth, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def connect(host: str) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        reader, writer = await asyncio.open_connection(
            "127.0.0.1", served.port, local_addr=(host, 0)
        )
        writer.write(b"GET /livez HTTP/1.1\r\nhost: node\r\nx-forwarded-for: 127.0.0.1\r\n\r\n")
        await reader.readuntil(b"}")
        return reader, writer

    assert server.PROXY_IDLE_S > 600
    monkeypatch.setattr(server, "IDLE_S", 0.05)
    monkeypatch.setattr(server, "RESPONSE_S", 0.05)
    limits = Limits(trusted_proxies=PROXIES)
    served = HttpServer("127.0.0.1:0", health, CollectorRegistry(), limits=limits)
    await served.start()
    async with aclosing(served):
        reader, writer = await connect("127.0.0.1")
        for _ in range(2):
            writer.write(WHOLE)
            await reader.readuntil(b"}")
            # This client's timeouts start after the proxy's, so they also expire after them.
            await wait_for_close(*await connect("127.0.0.2"))
        writer.write(b"GET /livez HTTP/1.1\r\nx: ")
        await wait_for_close(reader, writer, trickle=b"x")
        monkeypatch.setattr(server, "PROXY_IDLE_S", 0.1)
        await wait_for_close(*await connect("127.0.0.1"))


def hold(port: int, count: int, sent: bytes = b"", host: str = "127.0.0.1") -> list[socket.socket]:
    """Open `count` connections, send `sent` on each, and leave them open without reading."""
    held = []
    for _ in range(count):
        held.append(socket.create_connection(("127.0.0.1", port), source_address=(host, 0)))
        held[-1].sendall(sent)
    return held


def is_open(held: socket.socket) -> bool:
    held.setblocking(False)
    try:
        return held.recv(1) != b""
    except BlockingIOError:
        return True
    except ConnectionError:
        return False


@pytest.mark.parametrize("sent", [b"", b"GET /livez HTTP/1.1\r\nx: "], ids=["silent", "half"])
@pytest.mark.parametrize("connections_max", [20])
@also_as_proxy
async def test_probes_respond_when_connection_limit_is_exhausted(
    client: httpx.AsyncClient, sent: bytes
) -> None:
    port = client.base_url.port or 0
    scraper = hold(port, 1, host="127.0.0.2")
    flood = await asyncio.to_thread(hold, port, 30, sent)
    for path in ("/livez", "/readyz", "/metrics"):
        assert (await client.get(path, headers={"connection": "close"})).status_code == 200
    held = [is_open(one) for one in flood]
    assert not any(held[:10]), "the oldest connections are evicted first"
    assert held[-1]
    assert is_open(scraper[0]), "the address with most connections is evicted first"
    for one in (*scraper, *flood):
        one.close()


@pytest.mark.parametrize("connections_max", [128])
async def test_eviction_frees_several_idle_connections_in_a_large_server(
    client: httpx.AsyncClient,
) -> None:
    flood = await asyncio.to_thread(hold, client.base_url.port or 0, 128)
    assert (await client.get("/livez")).status_code == 200
    assert [is_open(one) for one in flood] == [False] * 2 + [True] * 126
    for one in flood:
        one.close()


async def wait_for_reset(held: list[socket.socket]) -> None:
    """Wait until one connection is reset. Polls SO_ERROR, since reading would drain it."""
    async with asyncio.timeout(20):
        # no event signals this
        while not any(one.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) for one in held):  # noqa: ASYNC110
            await asyncio.sleep(0.01)
    for one in held:
        one.close()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("header", "count"),
    [(b"", 1), (b"", 2), (b"connection: close\r\n", 1)],
    ids=["one request", "pipelined", "connection close"],
)
@also_as_proxy
async def test_disconnects_client_that_does_not_read_response(
    client: httpx.AsyncClient, monkeypatch: pytest.MonkeyPatch, header: bytes, count: int
) -> None:
    monkeypatch.setattr(server, "RESPONSE_S", 0.1)
    request = b"GET /large HTTP/1.1\r\nhost: node\r\n" + header + b"\r\n"
    await wait_for_reset(hold(client.base_url.port or 0, 1, count * request))


async def test_unread_responses_use_bounded_memory(
    client: httpx.AsyncClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(server, "UNREAD_BYTES_MAX", 2 * len(LARGE))
    request = b"GET /large HTTP/1.1\r\nhost: node\r\n\r\n"
    await wait_for_reset(hold(client.base_url.port or 0, 4, request))


async def test_accepted_connections_send_without_delay(
    client: httpx.AsyncClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    options: list[int] = []
    complete = server._Protocol.on_response_complete

    def record(protocol: server._Protocol) -> None:
        accepted = protocol.transport.get_extra_info("socket")
        options.append(accepted.getsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY))
        complete(protocol)

    monkeypatch.setattr(server._Protocol, "on_response_complete", record)
    await client.get("/livez")
    assert list(map(bool, options)) == [True]


async def test_an_idle_server_sets_no_timer(
    health: FakeHealth, monkeypatch: pytest.MonkeyPatch
) -> None:
    loop = asyncio.get_running_loop()
    timers = list[asyncio.TimerHandle]()
    call_at = loop.call_at

    def diagnostic(*args: Any, **named: Any) -> asyncio.TimerHandle:
        timers.append(call_at(*args, **named))
        return timers[-1]

    idle = HttpServer("127.0.0.1:0", health, CollectorRegistry())
    monkeypatch.setattr(loop, "call_at", diagnostic)
    await idle.start()
    for _ in range(10):
        await asyncio.sleep(0)
    assert timers == []
    monkeypatch.undo()
    await idle.aclose()


async def test_date_header_is_current_after_idle_period(
    client: httpx.AsyncClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert len((await client.get("/livez")).headers.get_list("date")) == 1
    monkeypatch.setattr(time, "time", lambda: 1_795_628_630.5)
    response = await client.get("/livez")
    assert response.headers["date"] == "Wed, 25 Nov 2026 17:43:50 GMT"


async def test_address_in_use_error_names_the_address(health: FakeHealth) -> None:
    first = HttpServer("127.0.0.1:0", health, CollectorRegistry())
    await first.start()
    second = HttpServer(first.address, health, CollectorRegistry())
    with pytest.raises(OSError, match=f"cannot listen on {first.address}"):
        await second.start()
    await second.aclose()
    await first.aclose()


@pytest.mark.parametrize("address", ["8080", "localhost", "a:b", ":80", "a:70000", "a:-1", ""])
def test_rejects_malformed_listen_address(health: FakeHealth, address: str) -> None:
    with pytest.raises(ValueError, match="expected host:port"):
        HttpServer(address, health, CollectorRegistry())


@pytest.mark.parametrize("turns", range(6))
async def test_connection_accepted_during_shutdown_is_closed(
    health: FakeHealth, turns: int
) -> None:
    closing = HttpServer("127.0.0.1:0", health, CollectorRegistry())
    await closing.start()
    with socket.create_connection(("127.0.0.1", closing.port)) as late:
        for _ in range(turns):  # Accepting takes several event loop iterations.
            await asyncio.sleep(0)
        await closing.aclose()
        late.setblocking(False)
        with suppress(ConnectionResetError):
            assert late.recv(1) == b""


async def test_server_leaves_signal_handlers_alone_and_releases_port(
    health: FakeHealth,
) -> None:
    before = {number: signal.getsignal(number) for number in (signal.SIGINT, signal.SIGTERM)}
    first = HttpServer("127.0.0.1:0", health, CollectorRegistry())
    await first.start()
    assert {number: signal.getsignal(number) for number in before} == before
    _, idle = await asyncio.open_connection("127.0.0.1", first.port)
    await first.aclose()
    idle.close()
    again = HttpServer(first.address, health, CollectorRegistry())
    await again.start()
    await again.aclose()
