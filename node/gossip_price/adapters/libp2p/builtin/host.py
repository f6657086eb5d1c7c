"""A libp2p host: authenticated connections to peers, and protocol handlers for their streams.

    TCP ─▶ multistream-select ─▶ Noise ─▶ gating ─▶ multistream-select ─▶ Yamux ─▶ streams

An inbound connection must authenticate within the upgrade timeout (5 s by default) and can buffer
only a few kilobytes until then. When too many handshakes are pending, the oldest is evicted, so
idle sockets cannot lock out other peers.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Sequence
from functools import partial
from typing import Any, Final
from weakref import WeakSet

from gossip_price.adapters.libp2p.base_host import BaseHost
from gossip_price.adapters.libp2p.builtin.channel import Channel
from gossip_price.adapters.libp2p.builtin.negotiation import accept, propose
from gossip_price.adapters.libp2p.builtin.noise import PROTOCOL as NOISE
from gossip_price.adapters.libp2p.builtin.noise import Noise
from gossip_price.adapters.libp2p.builtin.yamux import PROTOCOL as YAMUX
from gossip_price.adapters.libp2p.builtin.yamux import Session, Stream
from gossip_price.adapters.libp2p.config import Tuning
from gossip_price.adapters.libp2p.counters import Counters
from gossip_price.adapters.libp2p.identify import (
    IDENTIFY,
    IDENTIFY_PUSH,
    encode_identify,
)
from gossip_price.adapters.libp2p.identity import Identity
from gossip_price.adapters.libp2p.limits import (
    CLOSE_TIMEOUT_S,
    IDLE_S,
    NEGOTIATION_S,
    NotAdmittedError,
    ProtocolError,
    UnsupportedProtocolError,
    WrongPeerError,
)
from gossip_price.adapters.libp2p.listeners import close_servers, open_server
from gossip_price.network.multiaddrs import Address

PING: Final = "/ipfs/ping/1.0.0"
_PING_BYTES: Final = 32

Handler = Callable[[Stream], Awaitable[None]]


class Host(BaseHost[Session, Channel]):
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
        super().__init__(
            identity,
            tuning=tuning,
            counters=counters,
            may_connect=may_connect,
            on_connection=on_connection,
            on_addresses=on_addresses,
        )
        self._noise = Noise(identity)
        self._channels: WeakSet[Channel] = WeakSet()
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
        try:
            for address in addresses:
                server, bound = await open_server(self._make_channel, address)
                self._servers.append(server)
                listening.append(bound)
        except OSError:
            await self.aclose()
            raise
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
                    raise WrongPeerError(f"peer ID mismatch: expected {peer}, got {found}")
                await _propose_multiplexer(channel)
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
        self._check_gate(peer)
        session = Session(channel, peer, process, is_inbound=is_inbound, accept=self._accept_stream)
        self._add_session(session, session.start)

    # --- streams --------------------------------------------------------------------------------

    async def open(
        self, peer: str, protocols: Sequence[str], process: bytes | None = None
    ) -> Stream:
        """Open a stream to a connected peer and negotiate one of `protocols`.

        If `process` is given, only connections with that remote Noise key are used. Raises
        ConnectionError or TimeoutError.
        """
        stream = self.get_session(peer, process).open()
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

    # --- identify ---------------------------------------------------------------------------------

    async def request_addresses(self, peer: str) -> list[str]:
        """Identify a peer, record its protocols and return its addresses. Raises OSError."""
        with await self.open(peer, [IDENTIFY]) as stream:
            return await self._receive_identify(stream)

    def _list_protocols(self) -> Iterable[str]:
        return self._handlers

    def _start_push(self, peer: str) -> None:
        self.start(self._push(peer))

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
        await self._cancel_tasks()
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


async def _propose_multiplexer(channel: Channel) -> None:
    try:
        await propose(channel, [YAMUX])
    except (ProtocolError, UnsupportedProtocolError):
        raise
    except ConnectionError as error:
        raise NotAdmittedError(str(error)) from error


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
