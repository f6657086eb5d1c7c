"""A libp2p host: authenticated connections to peers, and protocol handlers for their streams.

    TCP ─▶ multistream-select ─▶ Noise ─▶ gating ─▶ multistream-select ─▶ Yamux ─▶ streams

An inbound connection must authenticate within the upgrade timeout (5 s by default) and can buffer
only a few kilobytes until then. When too many handshakes are pending, the oldest is evicted, so
idle sockets cannot lock out other peers.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Coroutine, Iterable, Sequence
from functools import partial
from typing import Any, Final, Generic, TypeVar
from weakref import WeakSet

from gossip_price.adapters.libp2p.channel import Channel
from gossip_price.adapters.libp2p.config import Tuning
from gossip_price.adapters.libp2p.counters import Counters
from gossip_price.adapters.libp2p.identify import (
    IDENTIFY,
    IDENTIFY_PUSH,
    encode_identify,
    read_identify,
)
from gossip_price.adapters.libp2p.identity import Identity
from gossip_price.adapters.libp2p.listeners import close_servers, open_server
from gossip_price.adapters.libp2p.negotiation import accept, propose
from gossip_price.adapters.libp2p.noise import PROTOCOL as NOISE
from gossip_price.adapters.libp2p.noise import Noise
from gossip_price.adapters.libp2p.yamux import PROTOCOL as YAMUX
from gossip_price.adapters.libp2p.yamux import Session, Stream
from gossip_price.adapters.rate_limiter import KeyedBuckets
from gossip_price.network.multiaddrs import Address

log = logging.getLogger(__name__)

PING: Final = "/ipfs/ping/1.0.0"
_PING_BYTES: Final = 32
#: Timeouts for negotiating a stream's protocol, and for an idle ping or DHT stream.
NEGOTIATION_S: Final = 5.0
IDLE_S: Final = 60.0
#: Time allowed at shutdown for connections to flush their write buffers.
CLOSE_TIMEOUT_S: Final = 0.5
#: Two peers that dial each other simultaneously get two connections. Beyond that the oldest is
#: closed, because a peer that reconnects may leave dead connections behind.
CONNECTIONS_PER_PEER_MAX: Final = 2

#: Rate limit for inbound handshakes per IP address. The burst lets a whole network start behind one
#: address, and the rate is per second. A handshake costs about 3 ms, even if the peer is refused.
HANDSHAKES_BURST: Final = 512
HANDSHAKES_RATE: Final = 4

Handler = Callable[[Stream], Awaitable[None]]
Handshake = TypeVar("Handshake")


class PendingHandshakes(Generic[Handshake]):
    """Tracks and limits the inbound handshakes in progress, per IP address and in total."""

    def __init__(self, per_ip: int, total: int) -> None:
        self._per_ip = per_ip
        self._total = total
        self._by_ip: dict[str, dict[Handshake, None]] = {}

    def enter(self, ip: str, handshake: Handshake) -> Handshake | None:
        """Register a new handshake and return the one that it evicts, if any.

        If the IP address is at its limit, its oldest handshake is evicted. Otherwise, if the total
        is at its limit, the oldest handshake of the address with the most is evicted. A responsive
        peer finishes in milliseconds, so it is rarely the oldest.
        """
        full = len(self._by_ip.get(ip, ())) >= self._per_ip
        crowded = sum(map(len, self._by_ip.values())) >= self._total
        victim = None
        if full or crowded:
            most = max(self._by_ip, key=lambda each: len(self._by_ip[each]))
            victim = next(iter(self._by_ip[ip if full else most]))
            self.leave(ip if full else most, victim)
        self._by_ip.setdefault(ip, {})[handshake] = None
        return victim

    def leave(self, ip: str, handshake: Handshake) -> None:
        """Remove a finished handshake. Does nothing if it was already removed."""
        handshakes = self._by_ip.get(ip, {})
        handshakes.pop(handshake, None)
        if not handshakes:
            self._by_ip.pop(ip, None)


class Host:
    """Listens, dials, upgrades connections and dispatches streams, all on one event loop."""

    def __init__(
        self,
        identity: Identity,
        *,
        tuning: Tuning,
        counters: Counters,
        may_connect: Callable[[str], bool],
        on_connection: Callable[[Session], None],
        on_addresses: Callable[[str, list[str]], None] = lambda _peer, _addresses: None,
    ) -> None:
        """Create a host that calls `on_connection(session)` when a connection opens or closes.

        It calls `on_addresses(peer, addresses)` when a peer pushes new listen addresses.
        """
        self.identity = identity
        self.sessions: dict[str, list[Session]] = {}
        self._tuning = tuning
        self._counters = counters
        self._may_connect = may_connect
        self._on_connection = on_connection
        self._on_addresses = on_addresses
        self._announced: Sequence[Address] = ()
        #: For each identified peer, the protocols of this host that it does not serve.
        self._lacking: dict[str, frozenset[str]] = {}
        self._noise = Noise(identity)
        self._handshakes = KeyedBuckets(HANDSHAKES_RATE, HANDSHAKES_BURST)
        self._pending = PendingHandshakes[Channel](tuning.pending_per_ip, tuning.pending_total)
        self._channels: WeakSet[Channel] = WeakSet()
        self._servers: list[asyncio.Server] = []
        self._tasks: set[asyncio.Task[None]] = set()
        self._handlers: dict[str, Handler] = {
            PING: _serve_pings,
            IDENTIFY: self._send_identify,
            IDENTIFY_PUSH: self._receive_push,
        }

    def serve(self, protocol: str, handler: Handler) -> None:
        """Register a handler for inbound streams of `protocol`. A stream closes when it returns."""
        self._handlers[protocol] = handler

    async def listen(self, addresses: Iterable[Address]) -> list[Address]:
        """Listen on the addresses and return them with their bound ports.

        Raises OSError, with the address in its message, if one cannot be bound.
        """
        listening = []
        for address in addresses:
            server, bound = await open_server(self._make_channel, address)
            self._servers.append(server)
            listening.append(bound)
        return listening

    async def dial(self, peer: str, address: Address) -> None:
        """Connect to `address` and verify that it belongs to `peer`.

        Raises OSError or ValueError.
        """
        loop = asyncio.get_running_loop()
        _, channel = await loop.create_connection(Channel, address.host, address.port)
        self._channels.add(channel)
        try:
            async with asyncio.timeout(self._tuning.upgrade_timeout_s):
                await propose(channel, [NOISE])
                found, process = await self._noise.secure(channel, is_initiator=True)
                if found != peer:
                    raise ConnectionError(f"peer id mismatch: expected {peer}, got {found}")
                await propose(channel, [YAMUX])
            self._start_session(channel, peer, process, is_inbound=False)
        except BaseException as error:
            channel.abort(repr(error))
            raise

    def _make_channel(self) -> Channel:
        channel = Channel(self._accept_connection)
        self._channels.add(channel)
        return channel

    def _accept_connection(self, channel: Channel) -> None:
        """Apply the handshake limits to an inbound connection and start upgrading it."""
        ip = channel.host
        if not self._handshakes.get(ip).take(1):
            channel.abort("handshake rate limit exceeded")
            return
        victim = self._pending.enter(ip, channel)
        if victim is not None:
            victim.abort("evicted because too many handshakes are pending")
        self.start(self._upgrade_inbound(channel, ip))

    async def _upgrade_inbound(self, channel: Channel, ip: str) -> None:
        try:
            async with asyncio.timeout(self._tuning.upgrade_timeout_s):
                await accept(channel, (NOISE,))
                peer, process = await self._noise.secure(channel, is_initiator=False)
                if not self._may_connect(peer):
                    channel.close(f"connection gating refused {peer}")
                    return
                await accept(channel, (YAMUX,))
            self._start_session(channel, peer, process, is_inbound=True)
        except BaseException as error:
            channel.abort(repr(error))
            raise
        finally:
            self._pending.leave(ip, channel)

    def _start_session(
        self, channel: Channel, peer: str, process: bytes, *, is_inbound: bool
    ) -> None:
        # Check again: since the handshake, the peer may have been banned or a limit reached.
        if not self._may_connect(peer):
            raise ConnectionError(f"connection gating refused {peer}")
        session = Session(channel, peer, process, is_inbound=is_inbound, accept=self._accept_stream)
        self.sessions.setdefault(peer, []).append(session)
        session.on_closed = partial(self._forget, session)
        session.start()
        if not session.is_closed:
            self._on_connection(session)
        for old in self.sessions.get(peer, [])[:-CONNECTIONS_PER_PEER_MAX]:
            old.abort("replaced by a newer connection")

    def _forget(self, session: Session) -> None:
        sessions = self.sessions[session.peer]
        sessions.remove(session)
        if not sessions:
            del self.sessions[session.peer]
            self._lacking.pop(session.peer, None)
        self._on_connection(session)

    def list_sessions(self) -> list[Session]:
        """Return all open connections. A peer can have two after simultaneous dials."""
        return [session for sessions in self.sessions.values() for session in sessions]

    # --- streams --------------------------------------------------------------------------------

    async def open(
        self, peer: str, protocols: Sequence[str], process: bytes | None = None
    ) -> Stream:
        """Open a stream to a connected peer and negotiate one of `protocols`.

        If `process` is given, only connections with that remote Noise key are used. Raises
        ConnectionError or TimeoutError.
        """
        sessions = [s for s in self.sessions.get(peer, ()) if process in (None, s.process)]
        if not sessions:
            raise ConnectionError(f"{peer} is not connected")
        # Use the newest connection, because an older one may be dead after a reconnect.
        stream = sessions[-1].open()
        try:
            async with asyncio.timeout(NEGOTIATION_S):
                await propose(stream, protocols)
        except BaseException:
            stream.reset()
            raise
        return stream

    def _accept_stream(self, stream: Stream) -> None:
        task = self.start(self._serve(stream))
        # Cancel the handler when the stream closes, because its response can no longer be sent.
        stream.on_closed = partial(_cancel, task)

    async def _serve(self, stream: Stream) -> None:
        with stream:
            try:
                async with asyncio.timeout(NEGOTIATION_S):
                    protocol = await accept(stream, self._handlers)
                await self._handlers[protocol](stream)
            finally:
                stream.on_closed = _do_nothing

    def start(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        """Run peer-related work in a task whose failure is logged and affects no other peer."""
        task = asyncio.create_task(self._guard(work))
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        # The task may be cancelled before it starts.
        task.add_done_callback(lambda _: work.close())
        return task

    async def _guard(self, work: Coroutine[Any, Any, None]) -> None:
        try:
            await work
        except (OSError, ValueError, TimeoutError) as error:
            log.debug("peer task failed: %r", error)
        except Exception:  # A bug triggered by a peer's input must not stop the node.
            self._counters.bugs += 1
            log.exception("peer_handler_failed")

    # --- identify -------------------------------------------------------------------------------

    @property
    def announced(self) -> Sequence[Address]:
        """The addresses that identify reports. A change is pushed to the connected peers."""
        return self._announced

    @announced.setter
    def announced(self, addresses: Sequence[Address]) -> None:
        if addresses != self._announced:
            self._announced = addresses
            for peer in self.sessions:
                if self.may_serve(peer, IDENTIFY_PUSH):
                    self.start(self._push(peer))

    def may_serve(self, peer: str, protocol: str) -> bool:
        """Return False if identify showed that a peer does not serve a protocol of this host.

        Listing protocols is optional, so a peer that lists none may serve any.
        """
        return protocol not in self._lacking.get(peer, ())

    async def request_addresses(self, peer: str) -> list[str]:
        """Identify a peer, record its protocols and return its addresses. Raises OSError."""
        with await self.open(peer, [IDENTIFY]) as stream:
            return await self._receive_identify(stream)

    async def _receive_push(self, stream: Stream) -> None:
        addresses = await self._receive_identify(stream)
        if addresses:
            self._on_addresses(stream.session.peer, addresses)

    async def _receive_identify(self, stream: Stream) -> list[str]:
        found, peer = await read_identify(stream), stream.session.peer
        if found.protocols and peer in self.sessions:
            self._lacking[peer] = frozenset(self._handlers) - found.protocols
        return found.addresses

    async def _push(self, peer: str) -> None:
        with await self.open(peer, [IDENTIFY_PUSH]) as stream:
            await self._send_identify(stream)

    async def _send_identify(self, stream: Stream) -> None:
        observed = stream.session.remote_address
        stream.write(encode_identify(self.identity, self._handlers, self._announced, observed))

    # --- shutdown -------------------------------------------------------------------------------

    async def aclose(self) -> None:
        """Stop listening and close all connections, aborting those that do not flush in time."""
        await close_servers(self._servers)
        for session in self.list_sessions():
            session.close("shutting down")
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        closing: list[asyncio.Task[Any]] = [
            asyncio.create_task(channel.closed.wait()) for channel in self._channels
        ]
        if closing:
            await asyncio.wait(closing, timeout=CLOSE_TIMEOUT_S)
        for channel in self._channels:
            channel.abort_socket()
        await asyncio.sleep(0)  # Let the event loop close the sockets.
        for task in closing:
            task.cancel()


async def _serve_pings(stream: Stream) -> None:
    while True:
        async with asyncio.timeout(IDLE_S):
            if not await stream.has_more():
                return
            stream.write(await stream.read(_PING_BYTES))
            await stream.drain()


def _cancel(task: asyncio.Task[None]) -> None:
    task.cancel()


def _do_nothing() -> None: ...
