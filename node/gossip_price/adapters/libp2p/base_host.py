"""The bookkeeping that both hosts share: handshakes, sessions, tasks and identify results."""

from __future__ import annotations

import asyncio
import logging
from abc import ABC, abstractmethod
from collections.abc import Callable, Coroutine, Iterable, Sequence
from functools import partial
from typing import Any, ClassVar

from gossip_price.adapters.libp2p.config import Tuning
from gossip_price.adapters.libp2p.counters import Counters
from gossip_price.adapters.libp2p.identify import IDENTIFY_PUSH, read_identify
from gossip_price.adapters.libp2p.identity import Identity
from gossip_price.adapters.libp2p.limits import (
    CONNECTIONS_PER_PEER_MAX,
    HANDSHAKES_BURST,
    HANDSHAKES_RATE,
)
from gossip_price.adapters.libp2p.stack import Session, Stream
from gossip_price.adapters.rate_limiter import KeyedBuckets
from gossip_price.network.multiaddrs import Address

log = logging.getLogger(__name__)


class PendingHandshakes[Handshake]:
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


class BaseHost[SessionT: Session, Handshake](ABC):
    """The part of `stack.Host` that does not depend on how a connection is implemented."""

    #: The errors that a peer can cause. Any other is a bug.
    _peer_errors: ClassVar[tuple[type[Exception], ...]] = (OSError, ValueError)

    def __init__(
        self,
        identity: Identity,
        *,
        tuning: Tuning,
        counters: Counters,
        may_connect: Callable[[str], bool],
        on_connection: Callable[[SessionT], None],
        on_addresses: Callable[[str, list[str]], None],
    ) -> None:
        """Create a host that calls `on_connection(session)` when a connection opens or closes.

        It calls `on_addresses(peer, addresses)` when a peer pushes new listen addresses.
        """
        self.identity = identity
        self.sessions: dict[str, list[SessionT]] = {}
        self._tuning = tuning
        self._counters = counters
        self._may_connect = may_connect
        self._on_connection = on_connection
        self._on_addresses = on_addresses
        self._announced: Sequence[Address] = ()
        #: For each identified peer, the protocols of this host that it does not serve.
        self._lacking: dict[str, frozenset[str]] = {}
        self._handshakes = KeyedBuckets(HANDSHAKES_RATE, HANDSHAKES_BURST)
        self._pending = PendingHandshakes[Handshake](tuning.pending_per_ip, tuning.pending_total)
        self._servers: list[asyncio.Server] = []
        self._tasks: set[asyncio.Task[None]] = set()

    # --- sessions ---------------------------------------------------------------------------------

    def _check_gate(self, peer: str) -> None:
        if not self._may_connect(peer):
            raise ConnectionError(f"connection gating refused {peer}")

    def _add_session(self, session: SessionT, start: Callable[[], object]) -> None:
        """Register a session and call `start`, which may close it at once."""
        self.sessions.setdefault(session.peer, []).append(session)
        session.on_closed = partial(self._forget, session)
        start()
        if not session.is_closed:
            self._on_connection(session)
        for old in self.sessions.get(session.peer, [])[:-CONNECTIONS_PER_PEER_MAX]:
            old.abort("replaced by a newer connection")

    def _forget(self, session: SessionT) -> None:
        sessions = self.sessions[session.peer]
        sessions.remove(session)
        if not sessions:
            del self.sessions[session.peer]
            self._lacking.pop(session.peer, None)
        self._on_connection(session)

    def list_sessions(self) -> list[SessionT]:
        """Return all open connections. A peer can have two after simultaneous dials."""
        return [session for sessions in self.sessions.values() for session in sessions]

    def get_session(self, peer: str, process: bytes | None = None) -> SessionT:
        """Return the newest connection, since an older one may be dead. Raises ConnectionError."""
        for session in reversed(self.sessions.get(peer, ())):
            if process in (None, session.process):
                return session
        raise ConnectionError(f"{peer} is not connected")

    # --- tasks ------------------------------------------------------------------------------------

    def start(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        """Run peer-related work in a task whose failure is logged and affects no other peer."""
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._end_task)
        return task

    def _end_task(self, task: asyncio.Task[None]) -> None:
        self._tasks.discard(task)
        if not task.cancelled() and (error := task.exception()) is not None:
            self._report(error)

    def _report(self, error: BaseException) -> None:
        if isinstance(error, BaseExceptionGroup):
            for each in error.exceptions:
                self._report(each)
        elif isinstance(error, self._peer_errors):
            log.debug("peer task failed: %r", error)
        else:  # A bug triggered by a peer's input must not stop the node.
            self._counters.bugs += 1
            log.error("peer_handler_failed", exc_info=error)

    async def _cancel_tasks(self) -> None:
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)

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
                    self._start_push(peer)

    def may_serve(self, peer: str, protocol: str) -> bool:
        """Return False if identify showed that a peer does not serve a protocol of this host.

        Listing protocols is optional, so a peer that lists none may serve any.
        """
        return protocol not in self._lacking.get(peer, ())

    async def _receive_push(self, stream: Stream) -> None:
        addresses = await self._receive_identify(stream)
        if addresses:
            self._on_addresses(stream.session.peer, addresses)

    async def _receive_identify(self, stream: Stream) -> list[str]:
        found = await read_identify(stream)
        peer = stream.session.peer
        if found.protocols and peer in self.sessions:
            self._lacking[peer] = frozenset(self._list_protocols()) - found.protocols
        return found.addresses

    @abstractmethod
    def _list_protocols(self) -> Iterable[str]:
        """Return the protocols that this host serves."""

    @abstractmethod
    def _start_push(self, peer: str) -> None:
        """Send this host's identify message to a connected peer in the background."""
