"""Runs an ASGI app with uvicorn in the current event loop.

This module adds connection limits, timeouts and graceful shutdown. It installs no signal handlers
and writes no access log.
"""

from __future__ import annotations

import asyncio
import contextlib
import heapq
import socket
import struct
import time
from collections import Counter
from collections.abc import Callable, Generator, Sequence
from email.utils import formatdate
from functools import lru_cache, partial
from ipaddress import IPv4Network, IPv6Network, ip_address, ip_network
from typing import Any, Final, cast

from prometheus_client import CollectorRegistry
from starlette.routing import BaseRoute
from starlette.types import ASGIApp
from uvicorn.config import Config
from uvicorn.protocols.http.h11_impl import H11Protocol
from uvicorn.server import Server

from gossip_price.api.http.app import (
    Health,
    make_app,
    make_metrics_routes,
    make_probe_routes,
)
from gossip_price.api.http.pacer import TOTAL_SHARE, Pacer
from gossip_price.api.http.rate_limit import DEFAULT_LIMITS, Limits

#: Maximum open connections, besides one for each allowed price stream. Beyond it, idle connections
#: are evicted. Event streams cannot use all (`SUBSCRIBERS_MAX`), so there are others to evict.
CONNECTIONS_MAX: Final = 512
#: One eviction frees up to this share of the connections, because it has to look at all of them.
_EVICTED_SHARE: Final = 1 / 64
#: Maximum connections accepted in one batch. It is far below CONNECTIONS_MAX so that a request is
#: read before a flood of later connections can evict it.
BACKLOG: Final = 128
#: Maximum combined size of the request line and headers.
HEAD_BYTES_MAX: Final = 16 * 1024
#: Timeout for receiving the first request on a new connection.
REQUEST_S: Final = 10
#: Keep-alive timeout for a connection that is idle after a response.
IDLE_S: Final = 5
#: The same for a trusted proxy, which responds with 502 if we close a connection as it reuses it.
#: Load balancers keep idle connections for 60 s (AWS) to 600 s (Google Cloud).
PROXY_IDLE_S: Final = 620
#: Timeout for the client to read a response and send its next request.
RESPONSE_S: Final = 30
#: Maximum total size of response data buffered for slow clients, not counting those with less than
#: asyncio's 64 KiB. A page of prices is about 1 MB.
UNREAD_BYTES_MAX: Final = 32 * 1024 * 1024
#: Event loop iterations between accepting a connection and its `connection_made` call.
_ACCEPT_ITERATIONS: Final = 4
#: Time that requests in progress get to finish at shutdown.
GRACE_S: Final = 1


class AppServer:
    """An HTTP server for `app` that listens on `address` ("host:port").

    An IPv6 host goes in brackets. Port 0 selects a free port. `streams_max` is added to the
    connection limit. The addresses and ranges in `trusted_proxies` may stay idle for PROXY_IDLE_S.
    """

    def __init__(
        self,
        address: str,
        app: ASGIApp,
        *,
        streams_max: int = 0,
        trusted_proxies: Sequence[str] = (),
    ) -> None:
        proxies = [ip_network(one) for one in trusted_proxies]
        protocol = partial(_Protocol, CONNECTIONS_MAX + streams_max, set(), proxies)
        self._host, self._port = _parse_address(address)
        self._ready = asyncio.Event()
        self._stopping = asyncio.Event()
        self._server = _Server(
            Config(
                app,
                http=cast("type[_Protocol]", protocol),
                ws="none",
                lifespan="off",
                interface="asgi3",
                log_config=None,
                access_log=False,
                proxy_headers=False,
                server_header=False,
                date_header=False,
                backlog=BACKLOG,
                h11_max_incomplete_event_size=HEAD_BYTES_MAX,
                timeout_keep_alive=IDLE_S,
                timeout_graceful_shutdown=GRACE_S,
            ),
            self._ready,
            self._stopping,
        )
        self._running: asyncio.Task[None] | None = None

    @property
    def address(self) -> str:
        """The listen address as "host:port". It has the bound port once the server has started."""
        host = f"[{self._host}]" if ":" in self._host else self._host
        return f"{host}:{self._port}"

    @property
    def port(self) -> int:
        """The configured port, or the bound port once the server has started."""
        return self._port

    @property
    def url(self) -> str:
        """The base URL of the server."""
        return f"http://{self.address}"

    async def start(self) -> None:
        """Start listening, and return once the server accepts requests.

        Raises OSError if the address is in use or does not belong to this host.
        """
        family = socket.AF_INET6 if ":" in self._host else socket.AF_INET
        try:
            listener = socket.create_server((self._host, self._port), family=family)
        except OSError as error:
            raise OSError(error.errno, f"cannot listen on {self.address}: {error}") from error
        self._port = listener.getsockname()[1]
        self._running = asyncio.create_task(self._server.serve(sockets=[listener]), name="http")
        ready = asyncio.create_task(self._ready.wait())
        await asyncio.wait({ready, self._running}, return_when=asyncio.FIRST_COMPLETED)
        ready.cancel()
        if self._running.done():
            self._running.result()

    async def aclose(self) -> None:
        """Stop the server, giving requests in progress up to GRACE_S to finish."""
        if self._running is not None:
            self._stopping.set()
            await self._running
            self._running = None


class HttpServer(AppServer):
    """The HTTP server of a node process: probes, metrics and any additional `routes`.

    Requests give way to the protocol while `is_agreeing` returns true, and otherwise use at most
    `share` of the event loop's time.
    """

    def __init__(
        self,
        address: str,
        health: Health,
        registry: CollectorRegistry,
        routes: Sequence[BaseRoute] = (),
        *,
        cors_origins: Sequence[str] = (),
        is_agreeing: Callable[[], bool] = lambda: False,
        limits: Limits = DEFAULT_LIMITS,
        share: float = TOTAL_SHARE,
    ) -> None:
        own = [*make_probe_routes(health), *make_metrics_routes(registry)]
        pacer = Pacer(is_agreeing, share=share)
        app = make_app([*own, *routes], cors_origins=cors_origins, limits=limits, pacer=pacer)
        super().__init__(
            address, app, streams_max=limits.streams_max, trusted_proxies=limits.trusted_proxies
        )


class _Protocol(H11Protocol):
    """An HTTP connection with the read and write deadlines for which uvicorn has no public API.

    H11Protocol is internal to uvicorn: pyproject.toml bounds the version, and every name added
    here is mangled so that it cannot collide with one of uvicorn's.

    A streaming handler can drop its connection with `state["abort"]`. A normal close would wait
    indefinitely for a client that does not read. Unless `state["is_blocked"]` returns true, it can
    also continue a response of unknown length with `state["write"]`, which is cheaper than `send`.

    `paused` is shared by the connections of a server, and holds those whose writes are waiting.
    """

    def __init__(
        self,
        connections_max: int,
        paused: set[_Protocol],
        proxies: Sequence[IPv4Network | IPv6Network],
        **arguments: Any,
    ) -> None:
        super().__init__(**arguments)
        self.__connections_max = connections_max
        self.__paused = paused
        self.__proxies = proxies

    # matches uvicorn's signature
    def connection_made(self, transport: asyncio.Transport) -> None:  # type: ignore[override]
        super().connection_made(transport)
        # Headers and body are separate writes, so Nagle's algorithm would hold the body until the
        # client's delayed ACK. asyncio sets this only on listeners created with IPPROTO_TCP.
        with contextlib.suppress(OSError):  # The client may already have disconnected.
            transport.get_extra_info("socket").setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        hooks = {"abort": self.__abort, "is_blocked": self.__is_blocked, "write": self.__write}
        self.app_state = {**self.app_state, **hooks}
        self.__host = self.client[0] if self.client else ""
        address = ip_address(self.__host) if self.__host and self.__proxies else None
        self.__is_proxy = address is not None and any(address in one for one in self.__proxies)
        if self.__is_proxy:
            self.timeout_keep_alive = PROXY_IDLE_S
        self.__deadline = self.loop.call_later(REQUEST_S, self.__abort_if_slow)
        if len(self.connections) > self.__connections_max:
            self.__evict()

    def connection_lost(self, exc: Exception | None) -> None:
        self.__deadline.cancel()
        self.__paused.discard(self)
        super().connection_lost(exc)

    def data_received(self, data: bytes) -> None:
        if self.__is_idle_proxy:
            self.__reset_deadline()  # a proxy's time for a request starts with its first byte
        super().data_received(data)

    def handle_events(self) -> None:
        # uvicorn refreshes this header on a timer, which would wake an idle process.
        self.server_state.default_headers = [(b"date", _format_date(int(time.time())))]
        super().handle_events()

    def on_response_complete(self) -> None:
        self.__reset_deadline()
        super().on_response_complete()

    def pause_writing(self) -> None:
        """Start the timeout for a slow client, and enforce UNREAD_BYTES_MAX across all clients."""
        super().pause_writing()
        self.__reset_deadline()
        self.__paused.add(self)
        unread = {one: one.transport.get_write_buffer_size() for one in self.__paused}
        if sum(unread.values()) > UNREAD_BYTES_MAX:
            max(unread, key=lambda one: unread[one]).__abort()

    def resume_writing(self) -> None:
        self.__paused.discard(self)
        super().resume_writing()

    @property
    def __is_busy(self) -> bool:
        """Whether a request has been received and its response is not yet complete."""
        return self.cycle is not None and not self.cycle.response_complete

    @property
    def __is_idle_proxy(self) -> bool:
        """Whether a trusted proxy has taken its last response and has sent nothing more."""
        return (
            self.__is_proxy
            and self.timeout_keep_alive_task is not None
            and not self.transport.get_write_buffer_size()
            and not self.conn.trailing_data[0]
        )

    def __is_blocked(self) -> bool:
        return self.flow.write_paused or self.transport.is_closing()

    def __write(self, data: bytes) -> None:
        """Send a non-empty part of the body. Like h11, use chunks unless the client is HTTP/1.0."""
        is_chunked = self.scope["http_version"] >= "1.1"
        self.transport.write(
            b"".join((b"%x\r\n" % len(data), data, b"\r\n")) if is_chunked else data
        )

    def __abort(self) -> None:
        """Reset the connection immediately, discarding unsent data."""
        self.connections.discard(self)
        # Without a zero linger time, the kernel would try to deliver buffered data for minutes.
        with contextlib.suppress(OSError):  # The socket may already be closed.
            self.transport.get_extra_info("socket").setsockopt(
                socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0)
            )
        self.transport.abort()

    def __reset_deadline(self) -> None:
        self.__deadline.cancel()
        self.__deadline = self.loop.call_later(RESPONSE_S, self.__abort_if_slow)

    def __abort_if_slow(self) -> None:
        """Abort the connection at its deadline, unless the delay is caused by our own handler."""
        if self.__is_idle_proxy:
            return  # uvicorn's keep-alive timer is running
        if not self.__is_busy or self.flow.write_paused:
            self.__abort()

    def __evict(self) -> None:
        """Evict other connections to make room for this one, but at most one that is busy.

        Prefer idle connections, then the address with the most connections, then the earliest
        deadline.
        """
        others = [cast("_Protocol", one) for one in self.connections if one is not self]
        per_host = Counter(one.__host for one in others)
        first, *rest = heapq.nsmallest(
            max(1, int(len(others) * _EVICTED_SHARE)),
            others,
            key=lambda one: (one.__is_busy, -per_host[one.__host], one.__deadline.when()),
        )
        first.__abort()
        for one in rest:
            if not one.__is_busy:
                one.__abort()


class _Server(Server):
    """A uvicorn server that runs in an existing event loop and installs no signal handlers."""

    def __init__(self, config: Config, ready: asyncio.Event, stopping: asyncio.Event) -> None:
        super().__init__(config)
        self.__ready = ready
        self.__stopping = stopping

    async def startup(self, sockets: list[socket.socket] | None = None) -> None:
        await super().startup(sockets)
        self.__ready.set()

    async def main_loop(self) -> None:
        """Wait for the stop event. uvicorn's own loop would poll ten times a second."""
        await self.__stopping.wait()

    async def shutdown(self, sockets: list[socket.socket] | None = None) -> None:
        """Stop accepting, let accepted connections register, then shut down.

        asyncio would otherwise leak a connection that is accepted during shutdown.
        """
        loop = asyncio.get_running_loop()
        for listener in sockets or ():
            loop.remove_reader(listener.fileno())
        for _ in range(_ACCEPT_ITERATIONS):
            await asyncio.sleep(0)
        await super().shutdown(sockets)

    @contextlib.contextmanager
    def capture_signals(self) -> Generator[None]:
        yield


@lru_cache(maxsize=1)
def _format_date(unix_s: int) -> bytes:
    return formatdate(unix_s, usegmt=True).encode()


def _parse_address(address: str) -> tuple[str, int]:
    host, _, port = address.rpartition(":")
    host = host.removeprefix("[").removesuffix("]")
    if not host or not (port.isascii() and port.isdecimal()) or int(port) > 65_535:
        raise ValueError(
            f"invalid listen address {address!r}: expected host:port, such as 127.0.0.1:8080"
        )
    return host, int(port)
