"""The API behind two nginx proxies that are configured from examples/nginx.conf."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

import httpx
import pytest
from starlette.responses import Response
from starlette.routing import Route

from gossip_price.adapters.rate_limiter import KeyedBuckets
from gossip_price.api import AppServer, make_app, make_price_routes
from gossip_price.api.http.rate_limit import Limits
from support.api.api_node import ApiNode
from support.api.nginx import run_nginx
from support.localnet.live_network import find_free_ports
from support.protocol.networks import make_network

NETWORK = make_network(4)
#: Each client may send this many requests to the node, because the limiter's clock stands still.
BURST = 5
STREAM = "/api/v1/prices/stream?brief=true"


@pytest.fixture
def node(tmp_path: Path) -> ApiNode:
    node = ApiNode(NETWORK, tmp_path)
    node.settle(NETWORK.signed(0))
    return node


@asynccontextmanager
async def serve(node: ApiNode, without: str = "") -> AsyncIterator[str]:
    """Yield the URL of the outer proxy. `without` is omitted from the inner one."""
    app = make_app(
        make_price_routes(node.archive),
        limits=Limits(trusted_proxies=("127.0.0.1",)),
        limiter=KeyedBuckets(1, BURST, 10, lambda: 0),
    )
    port = find_free_ports(3)
    server = AppServer(f"127.0.0.1:{port}", app)
    await server.start()
    try:
        with (
            run_nginx(port + 1, port, without=without),
            # With its default of HTTP/1.0, nginx holds a response until its buffer is full.
            run_nginx(port + 2, port + 1, without="proxy_http_version 1.1;") as url,
        ):
            yield url
    finally:
        node.proven.close()
        await server.aclose()
        node.journal.close()


def connect(url: str, address: str = "127.0.0.2") -> httpx.AsyncClient:
    transport = httpx.AsyncHTTPTransport(local_address=address)
    return httpx.AsyncClient(base_url=url, transport=transport, timeout=30)


async def read_two_rounds(node: ApiNode, url: str) -> list[bool]:
    """Return whether each event of a stream has the round that was proven last."""
    found: list[bool] = []
    async with connect(url) as client, client.stream("GET", STREAM) as response:
        events = (line async for line in response.aiter_lines() if line.startswith("data: "))
        for index in (0, 1):
            found.append(f'"round":{NETWORK.round(index)}' in await anext(events))
            node.prove(NETWORK.signed(index + 1))
    return found


async def test_each_event_passes_through_both_proxies(node: ApiNode) -> None:
    async with serve(node) as url:
        assert await read_two_rounds(node, url) == [True, True]


async def test_a_stream_stalls_unless_the_inner_proxy_passes_the_header(node: ApiNode) -> None:
    async with serve(node, without="proxy_pass_header X-Accel-Buffering;") as url:
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(read_two_rounds(node, url), 1)


async def test_the_cache_serves_latest_prices_beyond_the_rate_limit(node: ApiNode) -> None:
    async with serve(node) as url, connect(url) as client:
        responses = [await client.get("/api/v1/prices/latest") for _ in range(2 * BURST)]
    assert {one.status_code for one in responses} == {200}
    assert any("HIT" in one.headers["x-cache-status"] for one in responses)


async def test_each_client_has_its_own_rate_limit(node: ApiNode) -> None:
    async with serve(node) as url, connect(url) as greedy, connect(url, "127.0.0.3") as other:
        # `/epochs` is never served from the cache alone. The client's own header is not believed.
        responses = [
            await greedy.get("/api/v1/epochs", headers={"x-forwarded-for": f"192.0.2.{n}"})
            for n in range(BURST + 1)
        ]
        assert [one.status_code for one in responses] == [200] * BURST + [429]
        assert (await other.get("/api/v1/epochs")).status_code == 200


async def test_evidence_is_refused_in_any_spelling_unless_published() -> None:
    served = ("/evidence/v1/round?pair=ETH-USD", "/%65vidence/v1/round", "/evidence%2Fv1%2fround")
    normalised = ("//evidence/v1/round", "/api/../evidence/v1/round", "/a/%2e%2e/evidence/v1/round")
    unknown = ("/Evidence/v1/round", "/%2565vidence/v1/round", "/evidence/v1/round%3F/../../..")

    async def fetch_statuses(url: str, targets: tuple[str, ...]) -> set[int]:
        async with connect(url) as client:
            # The extension keeps httpx from normalising the path.
            sent = (client.get("/", extensions={"target": one.encode()}) for one in targets)
            return {(await one).status_code for one in sent}

    port = find_free_ports(3)
    app = make_app([Route("/evidence/v1/round", lambda _: Response())])
    server = AppServer(f"127.0.0.1:{port}", app)
    await server.start()
    try:
        with run_nginx(port + 1, port) as url:
            assert await fetch_statuses(url, served + normalised) == {403}
            assert await fetch_statuses(url, unknown) == {404}
        with run_nginx(port + 2, port, without="location /evidence { return 403; }") as url:
            assert await fetch_statuses(url, served) == {200}
    finally:
        await server.aclose()
