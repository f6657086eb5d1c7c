"""The API behind Varnish with its built-in configuration."""

from __future__ import annotations

import asyncio
import os
import shutil
from collections.abc import AsyncIterator
from contextlib import aclosing, asynccontextmanager, closing, suppress
from pathlib import Path

import httpx
from prometheus_client import CollectorRegistry, Gauge

from gossip_price.api import AppServer, make_app, make_price_routes
from gossip_price.api.http.app import make_metrics_routes
from support.api.api_node import ApiNode
from support.localnet.live_network import find_free_ports
from support.protocol.networks import make_network

NETWORK = make_network(4)
PATHS = (
    "/api/v1/prices",
    "/api/v1/prices/latest",
    "/api/v1/prices/latest?state=proven&maxAge=3600",
    "/metrics",
)


@asynccontextmanager
async def run_varnish(directory: Path, backend: str) -> AsyncIterator[httpx.AsyncClient]:
    program = shutil.which("varnishd", path=f"{os.environ['PATH']}:/usr/sbin")
    assert program, "Varnish is not installed; run `scripts/check-prerequisites proxy`"
    address = f"127.0.0.1:{find_free_ports(1)}"
    options = ["-F", "-j", "none", "-T", "none", "-s", "malloc,16m", "-n", directory]
    process = await asyncio.create_subprocess_exec(program, *options, "-a", address, "-b", backend)
    try:
        async with httpx.AsyncClient(
            base_url=f"http://{address}", trust_env=False, timeout=60
        ) as client:
            async with asyncio.timeout(120):
                while process.returncode is None:
                    with suppress(httpx.TransportError):
                        await client.get("/")
                        break
                    await asyncio.sleep(0.05)
            assert process.returncode is None, "Varnish has exited"
            yield client
    finally:
        with suppress(ProcessLookupError):
            process.terminate()
        await process.wait()


async def test_responses_are_cached_but_never_served_after_they_expire(tmp_path: Path) -> None:
    node = ApiNode(NETWORK, tmp_path)
    registry = CollectorRegistry()
    node.settle(NETWORK.signed(0))
    gauge = Gauge("rounds", "Settled rounds.", registry=registry)
    app = make_app([*make_price_routes(node.archive), *make_metrics_routes(registry)])
    server = AppServer("127.0.0.1:0", app)
    await server.start()
    with closing(node.journal), closing(node.proven):
        async with aclosing(server), run_varnish(tmp_path / "cache", server.address) as client:

            async def read(path: str) -> str:
                return (await client.get(path)).raise_for_status().text

            async with asyncio.timeout(60):
                # A cache hit also has the ID of the request that stored the response.
                while len((await client.get(PATHS[1])).headers["x-varnish"].split()) < 2:
                    pass
            before = {path: await read(path) for path in PATHS}
            node.settle(NETWORK.signed(1))
            gauge.inc()
            await asyncio.sleep(1.2)
            assert [path for path in PATHS if await read(path) == before[path]] == []
