"""Configured limits, and the client that they apply to behind proxies."""

from __future__ import annotations

import asyncio
import logging
import resource

import httpx
import pytest
from starlette.responses import PlainTextResponse, StreamingResponse
from starlette.routing import Route

from gossip_price.api import AppServer, make_app
from gossip_price.api.http import pacing, rate_limit
from gossip_price.api.http.rate_limit import Limits, find_client, make_client_buckets
from gossip_price.config.settings import Settings
from gossip_price.runtime.open_files import fit_open_files
from support.api.api_node import connect

PROXIES = ("10.0.0.0/8", "192.0.2.1", "fd00::/8")


async def who(request):
    return PlainTextResponse(find_client(request.scope))


def make_site(limits):
    limiter = make_client_buckets(lambda: 0, limits)
    return make_app([Route("/api/v1/who", who)], limits=limits, limiter=limiter)


async def ask(app, peer, *forwarded):
    headers = [("x-forwarded-for", one) for one in forwarded]
    return await connect(app, peer).get("/api/v1/who", headers=headers)


@pytest.mark.parametrize(
    ("peer", "forwarded", "client"),
    [
        ("10.1.1.1", ["198.51.100.7"], "198.51.100.7"),
        ("fd00::1", ["198.51.100.7"], "198.51.100.7"),
        ("10.1.1.1", [], "10.1.1.1"),
        ("10.1.1.1", [""], "10.1.1.1"),
        ("192.0.2.2", ["198.51.100.7"], "192.0.2.2"),
        ("127.0.0.1", ["198.51.100.7"], "127.0.0.1"),
        # What precedes the first untrusted address is the client's own claim.
        ("10.1.1.1", ["203.0.113.9, 198.51.100.7"], "198.51.100.7"),
        ("10.1.1.1", ["10.9.9.9, 198.51.100.7, 192.0.2.1"], "198.51.100.7"),
        ("10.1.1.1", ["203.0.113.9", "198.51.100.7"], "198.51.100.7"),
        ("10.1.1.1", ["198.51.100.7:4711"], "198.51.100.7"),
        ("10.1.1.1", ["[2001:db8:1:2::9]:4711"], "2001:0db8:0001:0002"),
        ("10.1.1.1", ["fe80::1%eth0"], "fe80:0000:0000:0000"),
        ("10.1.1.1", ["10.2.2.2"], "10.2.2.2"),
        pytest.param("10.1.1.1", ["x" * 10_000], "x" * 64, id="long text"),
    ],
)
async def test_client_is_the_nearest_untrusted_address(peer, forwarded, client):
    app = make_site(Limits(trusted_proxies=PROXIES))
    assert (await ask(app, peer, *forwarded)).text == client


async def test_server_does_not_trust_the_loopback_address_as_uvicorn_would():
    server = AppServer("127.0.0.1:0", make_site(Limits()))
    await server.start()
    async with httpx.AsyncClient(base_url=server.url, trust_env=False) as client:
        response = await client.get("/api/v1/who", headers={"x-forwarded-for": "198.51.100.7"})
    await server.aclose()
    assert response.text == "127.0.0.1"


@pytest.mark.parametrize("proxies", [PROXIES, ()], ids=["trusted", "untrusted"])
async def test_clients_share_a_limit_only_behind_an_untrusted_proxy(monkeypatch, proxies):
    monkeypatch.setattr(rate_limit, "BURST", 1)
    app = make_site(Limits(rate=1, trusted_proxies=proxies))
    for _ in range(rate_limit.BURST_S):
        assert (await ask(app, "10.1.1.1", "198.51.100.7")).status_code == 200
    detail = (await ask(app, "10.1.1.1", "198.51.100.7")).json()["detail"]
    assert "rate limit of 1 requests per second" in detail
    assert ("GP_TRUSTEDPROXIES" in detail) == (not proxies)
    assert (await ask(app, "10.1.1.1", "198.51.100.8")).status_code == (200 if proxies else 429)


async def test_price_streams_have_their_own_slots_and_one_client_cannot_take_all(monkeypatch):
    monkeypatch.setattr(pacing, "REQUESTS_MAX", 1)
    monkeypatch.setattr(rate_limit, "BURST", 3)
    monkeypatch.setattr(rate_limit, "BURST_S", 0)
    opened = asyncio.Semaphore(0)
    closing = asyncio.Event()

    async def events():
        opened.release()
        await closing.wait()
        yield b""

    async def stream(_request):
        return StreamingResponse(events(), media_type="text/event-stream")

    path = "/api/v1/prices/stream"
    routes = [Route(path, stream), Route("/api/v1/who", who)]
    app = make_app(routes, limiter=make_client_buckets(limits=Limits(rate=100_000)))
    held = [asyncio.create_task(connect(app, host).get(path)) for host in "aaab"]
    async with asyncio.timeout(20):
        for _ in held:
            await opened.acquire()
        assert "in progress" in (await connect(app, "a").get(path)).json()["detail"]
    assert (await ask(app, "b")).status_code == 200
    closing.set()
    assert [(await one).status_code for one in held] == [200] * 4
    assert (await connect(app, "a").get(path)).status_code == 200


@pytest.mark.parametrize(
    ("soft", "hard", "raised", "streams"),
    [
        (1_024, 524_288, 4_096, 2_048),
        (256, resource.RLIM_INFINITY, 4_096, 2_048),
        (65_536, 65_536, 65_536, 2_048),
        (1_024, 3_000, 3_000, 952),
        (1_024, 1_024, 1_024, 192),
    ],
)
def test_streams_fit_the_limit_on_open_files(monkeypatch, caplog, soft, hard, raised, streams):
    limit = [soft, hard]
    monkeypatch.setattr(resource, "getrlimit", lambda _kind: tuple(limit))
    monkeypatch.setattr(resource, "setrlimit", lambda _kind, new: limit.__setitem__(slice(2), new))
    with caplog.at_level(logging.WARNING):
        assert fit_open_files(Settings.model_construct()).max_streams == streams
    assert limit == [raised, hard]
    assert caplog.messages == ([] if streams == 2_048 else ["streams_limited"])
