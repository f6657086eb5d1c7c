"""A fault-injecting HTTP proxy between the operator and the API server.

It forwards requests and streams watches. A test can return errors, drop the connection before or
after a request is executed, or delay watch events.
"""

from __future__ import annotations

import asyncio
import socket
from collections.abc import AsyncIterator, Callable, Coroutine
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass
from typing import Any

import aiohttp
from aiohttp import web

from support.kube.kube_api import eventually
from support.kube.kube_cluster import Cluster

WRITES = frozenset({"POST", "PUT", "PATCH", "DELETE"})


@dataclass(frozen=True)
class ProxiedRequest:
    """A request that the proxy received."""

    method: str
    path: str
    is_watch: bool

    @property
    def is_write(self) -> bool:
        return self.method in WRITES and "/leases" not in self.path


@dataclass(frozen=True)
class Fault:
    """A fault to inject into a request.

    A `status` of 0 drops the connection. With `is_after`, the request is executed first. A
    `status` of 200 sends `stream` and then hangs.
    """

    status: int = 0
    is_after: bool = False
    retry_after: str = ""
    stream: bytes = b""


Rule = Callable[[ProxiedRequest], Fault | None]


class Proxy:
    """The proxy, which tests control through its attributes.

    `rule` chooses a fault for each request, `after_write` is called after each successful write,
    and `watch_delay_s` delays watch events.
    """

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._streams: set[asyncio.Task[None]] = set()
        self._session: aiohttp.ClientSession | None = None
        self._sockets: list[socket.socket] = []
        self.url = ""
        self.rule: Rule = lambda _request: None
        self.after_write: Callable[[ProxiedRequest], None] = lambda _request: None
        self.is_cut = False
        self.watch_delay_s = 0.0
        self.requests: list[ProxiedRequest] = []
        #: Raw chunks of all watch responses, in arrival order.
        self.streamed: list[bytes] = []

    def cut(self) -> None:
        """Close all watches and drop every further request."""
        self.is_cut = True
        for stream in self._streams:
            stream.cancel()

    def reconnect(self) -> None:
        self.is_cut = False

    @asynccontextmanager
    async def run(self) -> AsyncIterator[Proxy]:
        app = web.Application(client_max_size=2**24)
        app.router.add_route("*", "/{path:.*}", self._handle)
        runner = web.AppRunner(app, access_log=None, shutdown_timeout=0.1)
        connector = aiohttp.TCPConnector(ssl=False, limit=0, socket_factory=self._make_socket)
        async with aiohttp.ClientSession(
            connector=connector, auto_decompress=False, trust_env=False
        ) as session:
            self._session = session
            await runner.setup()
            site = web.TCPSite(runner, "127.0.0.1", 0)
            await site.start()
            self.url = f"http://127.0.0.1:{runner.addresses[0][1]}"
            try:
                yield self
            finally:
                self.cut()
                await runner.cleanup()
        await eventually("the proxy's connections to the API server are closed", self._is_closed)

    def _make_socket(self, address: aiohttp.AddrInfoType) -> socket.socket:
        self._sockets.append(made := socket.socket(*address[:3]))
        return made

    async def _is_closed(self) -> bool:
        # A watch that was cut closes only once the API server has answered its TLS shutdown. If the
        # event loop ended first, a later test would fail with a ResourceWarning.
        return all(one.fileno() == -1 for one in self._sockets)

    async def _handle(self, request: web.Request) -> web.StreamResponse:
        proxied_request = ProxiedRequest(
            request.method, request.path, request.query.get("watch") == "true"
        )
        self.requests.append(proxied_request)
        fault = Fault() if self.is_cut else self.rule(proxied_request)
        if fault is not None and fault.status == 200:
            return await self._hang(request, fault.stream)
        if fault is not None and not fault.is_after:
            return self._fail(request, fault)
        assert self._session is not None
        headers = {
            key: value
            for key, value in request.headers.items()
            if key.lower() not in ("host", "connection", "content-length", "transfer-encoding")
        }
        async with self._session.request(
            request.method,
            self._cluster.url + request.path_qs,
            headers=headers,
            data=await request.read() or None,
            timeout=aiohttp.ClientTimeout(total=None),
        ) as upstream:
            if proxied_request.is_watch and upstream.status == 200:
                return await self._stream(request, upstream)
            body = await upstream.read()
        if fault is not None:
            return self._fail(request, fault)
        if proxied_request.is_write and upstream.status < 300:
            self.after_write(proxied_request)
        kept = {
            key: value
            for key, value in upstream.headers.items()
            if key.lower() in ("content-type", "content-encoding", "retry-after")
        }
        return web.Response(status=upstream.status, body=body, headers=kept)

    async def _stream(
        self, request: web.Request, upstream: aiohttp.ClientResponse
    ) -> web.StreamResponse:
        response = web.StreamResponse(headers={"content-type": "application/json"})
        if "content-encoding" in upstream.headers:
            response.headers["content-encoding"] = upstream.headers["content-encoding"]
        await response.prepare(request)

        async def pass_on() -> None:
            async for chunk in upstream.content.iter_any():
                self.streamed.append(chunk)
                await asyncio.sleep(self.watch_delay_s)
                await response.write(chunk)
            await response.write_eof()

        return await self._run_stream(request, response, pass_on())

    async def _hang(self, request: web.Request, data: bytes) -> web.StreamResponse:
        response = web.StreamResponse(headers={"content-type": "application/json"})
        await response.prepare(request)
        await response.write(data)
        return await self._run_stream(request, response, asyncio.sleep(3_600))

    async def _run_stream(
        self, request: web.Request, response: web.StreamResponse, body: Coroutine[Any, Any, None]
    ) -> web.StreamResponse:
        task = asyncio.create_task(body)
        self._streams.add(task)
        try:
            with suppress(asyncio.CancelledError, aiohttp.ClientError, ConnectionError):
                await task
                return response
        finally:
            task.cancel()
            self._streams.discard(task)
        if request.transport is not None:
            request.transport.abort()
        return response

    def _fail(self, request: web.Request, fault: Fault) -> web.StreamResponse:
        if fault.status == 0:
            if request.transport is not None:
                request.transport.abort()
            return web.Response(status=502)
        body = {
            "kind": "Status",
            "apiVersion": "v1",
            "status": "Failure",
            "message": "fault injected by the test",
            "code": fault.status,
        }
        headers = {"retry-after": fault.retry_after} if fault.retry_after else {}
        return web.json_response(body, status=fault.status, headers=headers)
