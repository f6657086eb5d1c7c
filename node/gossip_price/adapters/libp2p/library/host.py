"""py-libp2p's host: its swarm, Noise handshake, protocol negotiation, identify and ping.

    TCP ─▶ multistream-select ─▶ Noise ─▶ gating ─▶ multistream-select ─▶ Yamux ─▶ swarm

This module upgrades each connection step by step, because the library's upgrader has no gate for
peer IDs and no limits. The swarm has no transports and none of its background services run.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Sequence
from contextlib import suppress
from functools import partial
from typing import Any, Final
from weakref import WeakSet

import trio
from libp2p.crypto import secp256k1, x25519
from libp2p.exceptions import BaseLibp2pError
from libp2p.host.basic_host import BasicHost
from libp2p.host.ping import ID as PING
from libp2p.host.ping import handle_ping
from libp2p.identity.identify.identify import identify_handler_for
from libp2p.network.config import ConnectionConfig
from libp2p.network.swarm import Swarm
from libp2p.peer.id import ID
from libp2p.peer.peerstore import PeerStore
from libp2p.protocol_muxer.multiselect import Multiselect
from libp2p.security.noise.exceptions import PeerIDMismatchesPubkey
from libp2p.security.noise.transport import PROTOCOL_ID as NOISE
from libp2p.security.noise.transport import Transport as Noise
from libp2p.stream_muxer.yamux.yamux import PROTOCOL_ID as YAMUX
from multiaddr import Multiaddr

from gossip_price.adapters.libp2p.base_host import BaseHost
from gossip_price.adapters.libp2p.config import Tuning
from gossip_price.adapters.libp2p.counters import Counters
from gossip_price.adapters.libp2p.identify import IDENTIFY, IDENTIFY_PUSH
from gossip_price.adapters.libp2p.identity import Identity, format_peer_id
from gossip_price.adapters.libp2p.library.guest import GUEST, Service, Tasks
from gossip_price.adapters.libp2p.library.negotiation import accept, propose
from gossip_price.adapters.libp2p.library.session import Session
from gossip_price.adapters.libp2p.library.stream import Stream, TrioStream
from gossip_price.adapters.libp2p.library.tcp import READ_BYTES, Socket
from gossip_price.adapters.libp2p.limits import (
    CLOSE_TIMEOUT_S,
    NotAdmittedError,
    ProtocolError,
    WrongPeerError,
)
from gossip_price.adapters.libp2p.listeners import close_servers, open_server
from gossip_price.network.multiaddrs import Address

#: The swarm's own connection limits are never reached, because they would not favour members.
_UNLIMITED: Final = 2**31


class _Swarm(Service, Swarm):  # type: ignore[misc]  # The library is untyped.
    pass


class Host(BaseHost[Session, Socket]):
    """Listens, dials, upgrades connections and dispatches streams. See `stack.Host`."""

    _peer_errors = (*BaseHost._peer_errors, BaseLibp2pError, trio.TooSlowError)

    def __init__(
        self,
        identity: Identity,
        secret: bytes,
        *,
        tuning: Tuning,
        counters: Counters,
        may_connect: Callable[[str], bool],
        on_connection: Callable[[Session], None],
        on_addresses: Callable[[str, list[str]], None],
    ) -> None:
        """Create a host for `identity`, whose private key is `secret`."""
        super().__init__(
            identity,
            tuning=tuning,
            counters=counters,
            may_connect=may_connect,
            on_connection=on_connection,
            on_addresses=on_addresses,
        )
        #: The trio tasks that belong to no connection.
        self.tasks = Tasks(self._report)
        self._sockets: WeakSet[Socket] = WeakSet()
        self._is_running = False
        keys = secp256k1.create_new_key_pair(secret)
        self._noise = Noise(keys, noise_privkey=x25519.create_new_key_pair().private_key)
        self.library = self._make_library_host(keys)
        self._send_identify = identify_handler_for(self.library)
        self.library.set_stream_handler(PING, handle_ping)  # The default one never forgets a peer.
        self.serve(IDENTIFY_PUSH, self._receive_push)

    def _make_library_host(self, keys: Any) -> Any:
        own = ID(self.identity.id)
        peerstore = PeerStore()
        peerstore.add_key_pair(own, keys)
        config = ConnectionConfig(
            max_connections=_UNLIMITED,
            high_watermark=_UNLIMITED,
            max_connections_per_peer=_UNLIMITED,
        )
        swarm = _Swarm(own, peerstore, upgrader=None, connection_config=config)
        host = BasicHost(
            swarm,
            addrs_factory=lambda _: _convert_addresses(self._announced),
            disable_identify_address_discovery=True,
        )
        swarm.set_stream_handler(self._accept_stream)
        return host

    async def listen(self, addresses: Iterable[Address]) -> list[Address]:
        """Start the library, listen on the addresses and return them with their bound ports.

        Raises OSError, with the address in its message, if one cannot be bound.
        """
        # These would store whatever each peer says about itself, without a limit.
        self.library.get_network().notifees.clear()
        await GUEST.enter()
        self._is_running = True
        listening = []
        try:
            for address in addresses:
                server, bound = await open_server(partial(Socket, self._accept_connection), address)
                self._servers.append(server)
                listening.append(bound)
        except OSError:
            await self.aclose()
            raise
        return listening

    # --- connections ----------------------------------------------------------------------------

    async def dial(self, peer: str, address: Address) -> None:
        """Connect to `address` and verify that it belongs to `peer`. Raises OSError."""
        loop = asyncio.get_running_loop()
        _, socket = await loop.create_connection(Socket, address.host, address.port)
        self._sockets.add(socket)
        await self._upgrade(socket, peer)

    def _accept_connection(self, socket: Socket) -> None:
        """Apply the handshake limits to an inbound connection and start upgrading it."""
        self._sockets.add(socket)
        ip = socket.host
        if not self._is_running or not self._handshakes.get(ip).take(1):
            socket.abort()
            return
        if (victim := self._pending.enter(ip, socket)) is not None:
            victim.abort()
        task = self.start(self._upgrade(socket, None))
        task.add_done_callback(lambda _: self._pending.leave(ip, socket))

    async def _upgrade(self, socket: Socket, dialed: str | None) -> None:
        try:
            async with asyncio.timeout(self._tuning.upgrade_timeout_s):
                secured = await self.tasks.call(self._shake_hands, socket, dialed)
            # Check again: since the handshake, the peer may have been banned or a limit reached.
            self._check_gate(_get_peer(secured))
        except BaseException:
            socket.abort()
            raise
        session = Session(socket, secured, self._report)
        self._add_session(session, partial(session.tasks.spawn, self._run_session, session))

    async def _shake_hands(self, socket: Socket, dialed: str | None) -> Any:
        """Negotiate and perform the Noise handshake, then negotiate Yamux."""
        await _agree(socket, NOISE)
        try:
            if dialed is None:
                secured = await self._noise.secure_inbound(socket)
            else:
                secured = await self._noise.secure_outbound(socket, ID.from_base58(dialed))
        except PeerIDMismatchesPubkey as error:
            raise WrongPeerError(str(error)) from error
        except Exception as error:  # The handshake raises the exceptions of several libraries.
            raise ProtocolError(f"Noise handshake failed: {error!r}") from error
        self._check_gate(_get_peer(secured))
        socket.read_max = READ_BYTES
        try:
            await _agree(secured, YAMUX)
        except Exception as error:  # So does decryption.
            if dialed is not None and socket.closed.is_set():
                raise NotAdmittedError("connection closed by the peer") from error
            raise ProtocolError(f"multiplexer negotiation failed: {error!r}") from error
        return secured

    async def _run_session(self, session: Session) -> None:
        swarm = self.library.get_network()
        try:
            await swarm.add_conn(session.muxer, "inbound" if session.is_inbound else "outbound")
            await session.muxer.event_closed.wait()
        finally:
            session.abort("closed by the multiplexer")
            for connection in swarm.get_connections(session.muxer.peer_id):
                if connection.muxed_conn is session.muxer:
                    swarm.remove_conn(connection)

    # --- streams --------------------------------------------------------------------------------

    async def open(
        self, peer: str, protocols: Sequence[str], process: bytes | None = None
    ) -> Stream:
        """Open a stream to a connected peer, or to one of its processes. Raises OSError."""
        session = self.get_session(peer, process)
        return await session.tasks.call(session.open, protocols, discard=Stream.reset)

    def serve(self, protocol: str, handler: Callable[[Stream], Awaitable[None]]) -> None:
        """Register an asyncio handler for inbound streams. A stream closes when it returns."""

        async def run(stream: Stream) -> None:
            try:
                await handler(stream)
            except BaseException:
                stream.reset()
                raise

        async def handle(stream: TrioStream) -> None:
            task = self.start(run(stream.stream))
            done = trio.Event()
            task.add_done_callback(lambda _: done.set())
            try:
                await done.wait()
            finally:
                task.cancel()

        self.library.set_stream_handler(protocol, handle)

    async def _accept_stream(self, accepted: Any) -> None:
        """Serve an inbound stream until its handler returns or the stream is reset."""
        sessions = self.sessions.get(str(accepted.muxed_conn.peer_id), ())
        session = next((each for each in sessions if each.muxer is accepted.muxed_conn), None)
        if session is None:
            return
        stream = Stream(session, accepted.muxed_stream)
        try:
            with trio.CancelScope() as scope:
                stream.on_closed = scope.cancel
                wrapped = TrioStream(stream)
                handler = await accept(wrapped, self.library.get_mux())
                await handler(wrapped)
                await wrapped.close()
        except Exception as error:  # noqa: BLE001  # It would end the whole connection.
            self._report(error)
        finally:
            stream.reset()

    # --- identify -------------------------------------------------------------------------------

    async def request_addresses(self, peer: str) -> list[str]:
        """Identify a peer, record its protocols and return its addresses. Raises OSError."""
        stream = await self.open(peer, [IDENTIFY])
        try:
            return await self._receive_identify(stream)
        finally:
            stream.leave()

    def _list_protocols(self) -> Iterable[str]:
        return tuple(self.library.get_mux().get_protocols())

    def _start_push(self, peer: str) -> None:
        for session in self.sessions[peer]:
            session.writers.spawn(self._push, session)

    async def _push(self, session: Session) -> None:
        await self._send_identify(TrioStream(await session.open([IDENTIFY_PUSH])))

    # --- shutdown -------------------------------------------------------------------------------

    async def aclose(self) -> None:
        """Stop listening and close all connections, aborting those that do not flush in time."""
        if not self._is_running:
            return
        self._is_running = False
        await close_servers(self._servers)
        self.tasks.cancel()
        for session in self.list_sessions():
            await session.close()
        await self._cancel_tasks()
        closing = [asyncio.create_task(socket.closed.wait()) for socket in self._sockets]
        if closing:
            await asyncio.wait(closing, timeout=CLOSE_TIMEOUT_S)
        for socket in self._sockets:
            socket.abort()
        await asyncio.sleep(0)  # Let the event loop close the sockets.
        for waiter in closing:
            waiter.cancel()
        await GUEST.leave()


def _get_peer(secured: Any) -> str:
    return format_peer_id(secured.get_remote_peer().to_bytes())


def _convert_addresses(addresses: Iterable[Address]) -> list[Multiaddr]:
    """Return the addresses that the library accepts. It refuses DNS names that violate IDNA."""
    converted = []
    for address in addresses:
        with suppress(ValueError):
            converted.append(Multiaddr(str(address)))
    return converted


async def _agree(connection: Any, protocol: str) -> None:
    """Negotiate the only protocol that this host supports for a step of the upgrade."""
    if connection.is_initiator:
        await propose(connection, [protocol])
    else:
        await accept(connection, Multiselect({protocol: None}))
