"""The interface between the transport and an implementation of the libp2p protocols.

The transport, the dial loop and the sync protocol use only these types. The built-in stack
implements them on asyncio, and the other on py-libp2p.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Coroutine, Iterable, Mapping, Sequence
from typing import Any, NamedTuple, Protocol

from gossip_price.adapters.libp2p.identity import Identity
from gossip_price.adapters.rate_limiter import LeakyBucket
from gossip_price.network.multiaddrs import Address

#: Receives a peer ID and addresses at which that peer may be listening.
Hint = Callable[[str, Iterable[str]], None]


class Session(Protocol):
    """An authenticated, multiplexed connection."""

    #: Called once when the connection closes.
    on_closed: Callable[[], None]

    @property
    def peer(self) -> str:
        """The remote peer ID."""

    @property
    def process(self) -> bytes:
        """The peer's static Noise key, which distinguishes two processes with one peer ID."""

    @property
    def is_inbound(self) -> bool:
        """Whether the peer dialed this node."""

    @property
    def since_ms(self) -> int:
        """The Unix time at which the connection opened."""

    @property
    def ping_ms(self) -> float | None:
        """The latest round-trip time, or None before the first ping is answered."""

    @property
    def is_closed(self) -> bool:
        """Whether the connection has closed."""

    @property
    def unsent(self) -> int:
        """The number of bytes waiting to be sent."""

    @property
    def buffered(self) -> int:
        """The total number of unsent and unread bytes."""

    def abort(self, reason: str) -> None:
        """Close the connection immediately."""

    def set_cpu_limiter(self, cpu_limiter: LeakyBucket) -> None:
        """Replace the default non-member limit on the connection's CPU time."""

    def charge(self, spent_s: float) -> None:
        """Charge CPU time to the peer's limit."""

    def check_liveness(self) -> int:
        """Ping the peer if due, and return the number of consecutive unanswered pings."""


class Stream(Protocol):
    """A stream whose protocol has been negotiated."""

    #: The reason for closing, or None while the stream is open.
    reason: str | None
    #: Called once when the stream closes.
    on_closed: Callable[[], None]

    @property
    def session(self) -> Session:
        """The connection that carries the stream."""

    async def read(self, count: int) -> bytes:
        """Read exactly `count` bytes. Raises ConnectionError if the stream ends first."""

    async def has_more(self) -> bool:
        """Wait for input, and return False if the peer closed its side without sending more."""

    def write(self, data: bytes) -> bool:
        """Queue bytes for sending, and return False if they were dropped."""

    async def drain(self) -> None:
        """Wait until the queued bytes have been sent."""

    def leave(self) -> None:
        """Half-close after the queued bytes, and reset if the peer does not close in time."""

    def reset(self) -> None:
        """Close both directions immediately."""


class Host[S: Stream](Protocol):
    """Listens, dials and opens streams."""

    identity: Identity
    #: The addresses that identify reports.
    announced: Sequence[Address]

    @property
    def sessions(self) -> Mapping[str, Sequence[Session]]:
        """The open connections by peer ID, oldest first."""

    def list_sessions(self) -> Sequence[Session]:
        """Return all open connections."""

    def serve(self, protocol: str, handler: Callable[[S], Awaitable[None]]) -> None:
        """Register a handler for inbound streams. It is cancelled if its stream is reset."""

    async def listen(self, addresses: Iterable[Address]) -> list[Address]:
        """Listen on the addresses and return them with their bound ports. Raises OSError."""

    async def dial(self, peer: str, address: Address) -> None:
        """Connect to `peer` at `address`. Raises OSError or ValueError."""

    async def open(self, peer: str, protocols: Sequence[str], process: bytes | None = None) -> S:
        """Open a stream to a connected peer, or to one of its processes. Raises OSError."""

    def start(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        """Run peer-related work in a task whose failure is logged and affects no other peer."""

    async def request_addresses(self, peer: str) -> list[str]:
        """Request a peer's listen addresses with the identify protocol. Raises OSError."""

    async def aclose(self) -> None:
        """Stop listening and close all connections."""


class Router(Protocol):
    """Publishes and forwards gossip messages."""

    def publish(self, topic: str, data: bytes) -> None:
        """Sign a message and queue it for every connected subscriber of the topic."""

    def handle_connection(self, session: Session) -> None:
        """Update the router after a connection opens or closes."""

    def learn(self, peer: str, hears: frozenset[str]) -> None:
        """Record the direct peers that a connected peer announced."""

    def list_direct_peers(self) -> list[str]:
        """Return the peers whose own messages currently appear to reach this node directly."""

    def close(self) -> None:
        """Stop the router's timers."""


class Discovery(Protocol):
    """Finds peers in the DHT."""

    async def find_neighbours(self, hint: Hint) -> None:
        """Look up this node's own id, and call `hint(peer, addresses)` for each result."""


class Stack(NamedTuple):
    """One implementation's parts, connected to each other."""

    host: Host[Stream]
    router: Router
    discovery: Discovery
