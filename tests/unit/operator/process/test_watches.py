"""Watch failures stay with their watch, are retried with backoff, and reach probes and metrics."""

from __future__ import annotations

import asyncio
import json
from types import SimpleNamespace

import aiohttp
import pytest
from aiohttp import web
from aiohttp.test_utils import TestServer

from gossip_price_operator.cluster.kube import REQUEST_TIMEOUT_S, read_retry_after
from gossip_price_operator.process import watch_health, watch_session
from gossip_price_operator.process.metrics import OperatorMetrics, make_registry
from gossip_price_operator.process.watch_health import DEAD_AFTER_S, WATCHED_KINDS, WatchHealth
from gossip_price_operator.process.watch_session import WatchSession

LIST = "/api/v1/namespaces/a/secrets"
STREAM = f"{LIST}?watch=true"
EVENT = {"type": "ADDED", "object": {"metadata": {"annotations": {"large": "x" * 2**18}}}}
GONE = {"type": "ERROR", "object": {"code": 410}}


def encode(*events):
    return b"".join(json.dumps(event).encode() + b"\n" for event in events)


class Server:
    """Answers every request with `status` and `body`, and then ends the response or hangs."""

    def __init__(self):
        self.status = 200
        self.body = b""
        self.headers = {}
        self.hangs = False
        self.accepted = []
        self.resynced = []
        self.health = WatchHealth(["a", "b"], self.resynced.append)
        self.watch = self.health.watches["a", "secrets"]

    async def respond(self, request):
        self.accepted.append(request.headers["Accept"])
        response = web.StreamResponse(status=self.status, headers=self.headers)
        await response.prepare(request)
        await response.write(self.body)
        if self.hangs:
            await asyncio.Event().wait()
        return response

    async def request(self, path):
        self.watch.pause_s = 0
        return await self.session.request(url=self.url + path)

    async def read_stream(self):
        return await read_events(await self.request(STREAM))


async def read_events(reply):
    return [json.loads(line) async for line in reply.content.iter_chunked(1)]


@pytest.fixture
async def server():
    server = Server()
    app = web.Application()
    app.router.add_get("/{path:.*}", server.respond)
    async with TestServer(app) as running, aiohttp.ClientSession() as session:
        server.url = str(running.make_url("/behind/a/gateway"))
        server.session = WatchSession(session, server.url, server.health)
        yield server


@pytest.fixture
def clock(monkeypatch):
    clock = SimpleNamespace(now_s=0.0, monotonic=lambda: clock.now_s)
    monkeypatch.setattr(watch_health, "time", clock)
    return clock


async def test_only_metadata_is_requested(server):
    server.body = encode({"metadata": {}, "items": None})
    assert await (await server.request(LIST)).json() == {"metadata": {}, "items": []}
    server.body = encode(EVENT)
    assert await server.read_stream() == [EVENT]
    assert server.accepted == [
        f"application/json;as=PartialObjectMetadata{suffix};g=meta.k8s.io;v=v1"
        for suffix in ("List", "")
    ]
    assert (server.watch.problem, server.resynced) == (None, [])


@pytest.mark.parametrize(
    ("status", "body", "problem"),
    [
        (403, b'{"message": "no Role"}', "403 no Role"),
        (404, b"404 page not found", "404 Not Found"),
        (200, b"<html>", "no valid response"),
        (200, b"{}", "not a list"),
    ],
)
async def test_failed_list_looks_like_a_lost_connection(server, status, body, problem):
    server.status = status
    server.body = body
    with pytest.raises(aiohttp.ClientConnectionError):
        await server.request(LIST)
    assert problem in server.watch.problem


async def test_list_that_hangs_times_out(server, monkeypatch):
    monkeypatch.setattr(watch_session, "REQUEST_TIMEOUT_S", 0.01)
    server.hangs = True
    with pytest.raises(aiohttp.ClientConnectionError, match="TimeoutError"):
        await server.request(LIST)


@pytest.mark.parametrize(
    ("body", "problem"),
    [
        (encode({"type": "ERROR", "object": {"code": 504}}), "504"),
        (encode({"type": "ADDED", "object": {}}), "not a watch event"),
        (b"<html>\n", "invalid data"),
        (b"", "ended immediately"),
        (None, "silent"),
    ],
)
async def test_broken_stream_is_down_until_it_delivers(server, monkeypatch, body, problem):
    with monkeypatch.context() as patch:
        patch.setattr(watch_session, "_STREAM_MIN_S", 3_600)
        patch.setattr(watch_session, "SILENCE_MAX_S", 0.01 if body is None else 60)
        server.body = body or b""
        server.hangs = body is None
        assert await server.read_stream() == [GONE]
    server.body = encode(EVENT)
    server.hangs = False
    reply = await server.request(STREAM)
    assert problem in server.watch.problem
    assert await read_events(reply) == [EVENT]
    assert (server.watch.problem, server.resynced) == (None, ["a"])


async def test_expired_resource_version_is_no_failure_but_causes_one_resync(server):
    server.body = encode(GONE)
    assert await server.read_stream() == [GONE]
    assert server.watch.problem is None
    server.body = encode(EVENT)
    for _ in range(2):
        await server.read_stream()
    assert server.resynced == ["a"]


async def test_retry_waits_for_retry_after(server, monkeypatch):
    server.status = 429
    server.headers = {"Retry-After": "45"}
    assert await server.read_stream() == [GONE]
    slept = []

    async def sleep(seconds):
        slept.append(seconds)

    fake = SimpleNamespace(sleep=sleep, timeout=asyncio.timeout)
    monkeypatch.setattr(watch_session, "asyncio", fake)
    await server.session.request(url=server.url + STREAM)
    assert slept == [45]


async def test_rejected_credentials_reach_kopf_and_new_login_ends_open_streams(server):
    server.body = encode(EVENT)
    server.hangs = True
    lines = (await server.request(STREAM)).content.iter_chunked(1)
    await anext(lines)
    server.status = 401
    server.hangs = False
    assert (await server.request("/api/v1/namespaces/b/secrets")).status == 401
    await server.session.close()
    assert [line async for line in lines] == []
    assert server.watch.problem is None


def test_watch_that_fails_for_an_hour_backs_off_and_is_never_dead(clock):
    health = WatchHealth(["a", "b"], lambda _namespace: None)
    watch = health.watches["b", "jobs"]
    pauses = []
    while clock.now_s < 3_600:
        watch.record_request()
        watch.record_failure("403 no Role")
        pauses.append(watch.pause_s)
        clock.now_s += watch.pause_s
        assert health.find_dead() is None
    assert pauses[0] <= 1
    assert all(15 <= pause_s <= 30 for pause_s in pauses[5:])
    for other in health.watches.values():
        if other is not watch:
            other.record_open()
    assert health.find_problem() == "1 of 24 watches are down; jobs in b: 403 no Role"
    watch.record_open()
    assert health.find_problem() is None


def test_no_regular_wait_counts_as_dead():
    longest_retry_s = read_retry_after({"Retry-After": "3600"})
    assert max(longest_retry_s, REQUEST_TIMEOUT_S, watch_session.SILENCE_MAX_S) < DEAD_AFTER_S
    assert watch_session.STREAM_S < watch_session.SILENCE_MAX_S


def test_metric_exists_from_startup_and_shows_dead_watches(clock):
    health = WatchHealth([], print)
    registry = make_registry()
    OperatorMetrics(registry).show_watches(health)

    def read():
        labels = ({"watched_namespace": "*", "kind": kind.kind} for kind in WATCHED_KINDS)
        return {registry.get_sample_value("gossip_price_operator_watch_up", one) for one in labels}

    assert (read(), health.find_dead()) == ({0}, None)
    clock.now_s += DEAD_AFTER_S + 1
    assert health.find_dead() == "the API watches did not start"
    for watch in health.watches.values():
        watch.record_open()
    assert (read(), health.find_dead()) == ({1}, None)
    clock.now_s += DEAD_AFTER_S + 1
    assert read() == {0}
    assert health.find_dead() == "the watch of pricenetworks in all namespaces stopped"
    health.record_exit("a bug")
    for watch in health.watches.values():
        watch.record_open()
    assert (read(), health.find_problem()) == ({0}, "the API watches stopped: a bug")


async def test_stream_that_opens_during_a_new_login_ends_without_an_exception(server, monkeypatch):
    """An exception would make kopf end every watch."""
    get = aiohttp.ClientSession.get

    async def get_and_close(*arguments, **options):
        response = await get(*arguments, **options)
        await server.session.close()
        return response

    monkeypatch.setattr(aiohttp.ClientSession, "get", get_and_close)
    server.hangs = True
    assert await server.read_stream() in ([], [GONE])
