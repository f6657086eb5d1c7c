"""Keeps one inbound and one outbound pubsub stream with each connected process.

Duplicate instances share a peer ID, so processes are distinguished by their Noise keys. go-libp2p
uses a new key for each connection, and after simultaneous dials it looks like two processes. Unlike
two processes, it opens only one stream and resets all but the newest of ours. A closed stream is
therefore reopened only to a process that has a stream to this node, or if its peer ID has no other.
"""

from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from functools import partial
from typing import Final

from gossip_price.adapters.libp2p.gossip_rules import PROTOCOLS
from gossip_price.adapters.libp2p.stack import Host, Session, Stream

log = logging.getLogger(__name__)

#: Delay before reopening an outbound stream that closed or failed to open. It doubles up to the
#: maximum until a stream stays open that long, because some peers do not support pubsub.
RETRY_S: Final = 1.0
RETRY_MAX_S: Final = 30.0


@dataclass(eq=False)
class Peer:
    """One connected process. A duplicate instance or a restart can give a peer ID two of them."""

    name: str
    process: bytes
    #: The outbound stream, the task that is opening one, and the delay before the latest attempt.
    stream: Stream | None = None
    opening: asyncio.Task[None] | None = None
    retry_s: float = 0.0
    #: The stream on which the peer sends to this node.
    inbound_stream: Stream | None = None
    topics: set[str] = field(default_factory=set)
    #: Set when one of the peer's own messages had to be fetched from another peer with IWANT, which
    #: suggests that its link is dead or works in one direction only.
    is_link_broken: bool = False


class GossipStreams[S: Stream]:
    """The pubsub streams of one host."""

    def __init__(
        self,
        host: Host[S],
        *,
        read: Callable[[Peer, S], Awaitable[None]],
        greet: Callable[[Peer], None],
        on_changed: Callable[[str], None],
    ) -> None:
        """Register the pubsub protocols on `host`.

        `read(peer, stream)` processes an inbound stream, and is cancelled when the stream closes.
        `greet(peer)` must send this node's subscriptions. `on_changed(peer_id)` is called when a
        stream opens or closes or a process disconnects.
        """
        self._host = host
        self._read = read
        self._greet = greet
        self._on_changed = on_changed
        #: Connected processes by peer ID, usually one each.
        self.peers: dict[str, list[Peer]] = {}
        for protocol in PROTOCOLS:
            host.serve(protocol, self._handle_stream)

    def handle_connection(self, session: Session) -> None:
        """Open a stream on a new connection, or remove a process whose last connection closed."""
        name = session.peer
        peer = self._find_peer(session)
        if not session.is_closed:
            if peer is None:
                peer = Peer(name, session.process)
                self.peers.setdefault(name, []).append(peer)
            self._open(peer, wait_s=0)
        elif peer is not None and not self._is_connected(peer):
            if peer.opening is not None:
                peer.opening.cancel()
            self.peers[name].remove(peer)
            if not self.peers[name]:
                del self.peers[name]
            self._reopen(name)
            self._on_changed(name)

    def _find_peer(self, session: Session) -> Peer | None:
        peers = self.peers.get(session.peer, ())
        return next((peer for peer in peers if peer.process == session.process), None)

    def _is_connected(self, peer: Peer) -> bool:
        sessions = self._host.sessions.get(peer.name, ())
        return any(session.process == peer.process for session in sessions)

    def _open(self, peer: Peer, wait_s: float) -> None:
        """Start opening the outbound stream after `wait_s`, cancelling any earlier attempt."""
        if peer.opening is not None:
            peer.opening.cancel()
        peer.retry_s = wait_s
        peer.opening = self._host.start(self._open_with_retry(peer))

    async def _open_with_retry(self, peer: Peer) -> None:
        while True:
            await asyncio.sleep(peer.retry_s)
            try:
                stream = await self._host.open(peer.name, PROTOCOLS, peer.process)
                break
            except OSError as error:
                log.debug("cannot open a pubsub stream to %s: %r", peer.name, error)
                peer.retry_s = _increase(peer.retry_s)
        before = peer.stream
        peer.stream = stream
        peer.opening = None
        stream.on_closed = partial(self._handle_closed, peer, stream, time.monotonic())
        if before is not None:
            before.reset()
        if stream.reason is not None:  # The reset arrived together with the negotiation's response.
            stream.on_closed()
            return
        self._on_changed(peer.name)
        self._greet(peer)

    def _handle_closed(self, peer: Peer, stream: Stream, opened_s: float) -> None:
        if peer.stream is stream:
            peer.stream = None
            if time.monotonic() - opened_s > RETRY_MAX_S:
                peer.retry_s = 0.0
            self._reopen(peer.name)
            self._on_changed(peer.name)

    def _reopen(self, name: str) -> None:
        """Schedule the outbound streams that the processes of a peer ID lack."""
        peers = self.peers.get(name, ())
        for peer in peers:
            if peer.stream or peer.opening or not self._is_connected(peer):
                continue
            if peer.inbound_stream or not any(other.stream or other.opening for other in peers):
                self._open(peer, _increase(peer.retry_s))

    async def _handle_stream(self, stream: S) -> None:
        """Process a peer's inbound stream until it closes or a newer stream replaces it."""
        peer = self._find_peer(stream.session)
        if peer is None:
            return  # The peer has disconnected.
        before = peer.inbound_stream
        peer.inbound_stream = stream
        if before is not None:
            before.reset()
        if peer.stream is None and (peer.opening is None or peer.retry_s > RETRY_S):
            self._open(peer, wait_s=0)  # The peer evidently supports pubsub on this connection.
        # go-libp2p forgets this node's subscriptions when it has to replace its own stream.
        for each in self.peers[peer.name]:
            self._greet(each)
        self._on_changed(peer.name)
        try:
            await self._read(peer, stream)
        finally:
            if peer.inbound_stream is stream:
                peer.inbound_stream = None
                self._on_changed(peer.name)


def _increase(retry_s: float) -> float:
    return min(max(2 * retry_s, RETRY_S), RETRY_MAX_S)
