"""py-libp2p's Pubsub, which signs messages and tracks subscriptions, connected to its streams.

The library knows one stream per peer ID, opens it in a race with itself, and forgets a peer's
subscriptions when a write fails. `GossipStreams` therefore manages the streams of each process.
Frames are processed in order, in a task that is charged to the sender.
"""

from __future__ import annotations

import time
from collections import deque
from collections.abc import Callable, Mapping
from typing import Any

import base58
import trio
from libp2p.network.stream.exceptions import StreamEOF
from libp2p.pubsub.pubsub import Pubsub

from gossip_price.adapters.libp2p import stack
from gossip_price.adapters.libp2p.counters import Counters
from gossip_price.adapters.libp2p.delimited import MessageSplitter, decode
from gossip_price.adapters.libp2p.gossip_rules import (
    FRAME_BYTES_MAX,
    PROTOCOLS,
    MessageRules,
    Topic,
    compute_message_id,
)
from gossip_price.adapters.libp2p.gossip_streams import GossipStreams, Peer
from gossip_price.adapters.libp2p.library.guest import Service
from gossip_price.adapters.libp2p.library.host import Host
from gossip_price.adapters.libp2p.library.router import ProcessId, Router
from gossip_price.adapters.libp2p.library.stream import Session, Stream, TrioStream
from gossip_price.adapters.libp2p.limits import ProtocolError
from gossip_price.adapters.libp2p.message_cache import IDS_MAX
from gossip_price.adapters.libp2p.schemas import PubsubFrame


class _Pubsub(Service, Pubsub):  # type: ignore[misc]  # The library is untyped.
    def __init__(self, host: Any, router: Router, rules: MessageRules, topics: set[str]) -> None:
        super().__init__(host, router, allowed_topics=topics)
        self.seen_messages.stop()  # This cache has its own thread and no size limit.
        self._rules = rules

    async def push_msg(self, msg_forwarder: Any, msg: Any) -> None:
        """Route a message that the library has just signed."""
        msg.ClearField("key")  # The specification omits a key that the peer ID contains.
        self._rules.mark_seen(compute_message_id(msg))
        await self.router.publish(msg_forwarder, msg)


class Gossip:
    """The pubsub service of one host, for a fixed set of topics. See `stack.Router`."""

    def __init__(
        self,
        host: Host,
        topics: Mapping[str, Topic],
        counters: Counters,
        *,
        penalize: Callable[[str, str], None],
        on_direct_peers_changed: Callable[[], None],
    ) -> None:
        """Register the pubsub protocols on `host`. The arguments are those of the built-in one."""
        self._host = host
        self._topics = topics
        self._counters = counters
        self._penalize = penalize
        self._on_direct_peers_changed = on_direct_peers_changed
        self._direct_peers: list[str] = []
        #: Each connected process and the id by which the library knows it.
        self._ids: dict[Peer, Any] = {}
        self._processes: dict[Any, Peer] = {}
        self._outbox: deque[tuple[str, bytes]] = deque()
        self._published = trio.Event()
        self._joined = trio.Event()
        self._rules = MessageRules(host.identity, topics, counters)
        self._router = Router(
            host.identity.peer,
            self._processes,
            self._rules,
            counters,
            unsampled=list(topics)[:-1],
            on_mesh_changed=self._check_direct_peers,
        )
        self._pubsub = _Pubsub(host.library, self._router, self._rules, set(topics))
        self._streams = GossipStreams(
            host, read=self._read, greet=self._start_greeting, on_changed=self._update_processes
        )

    async def run(self) -> None:
        """Join the topics, then publish and run the router's heartbeat until cancelled."""

        async def run_in_trio() -> None:
            for topic in self._topics:
                await self._pubsub.subscribe(topic)
            self._joined.set()
            async with trio.open_nursery() as nursery:
                nursery.start_soon(self._router.heartbeat)
                nursery.start_soon(self._run_publisher)

        await self._host.tasks.call(run_in_trio)

    def close(self) -> None:
        """Do nothing, because `run` has the only timer."""

    # --- publishing -----------------------------------------------------------------------------

    def publish(self, topic: str, data: bytes) -> None:
        """Sign a message and send it to every connected subscriber of the topic."""
        self._outbox.append((topic, data))
        self._published.set()

    @property
    def is_publishing(self) -> bool:
        """Whether a published message has yet to reach the send queues."""
        return bool(self._outbox)

    async def _run_publisher(self) -> None:
        while True:
            await self._published.wait()
            self._published = trio.Event()
            while self._outbox:
                # Sequence numbers are timestamps. The library's would repeat after a quick restart.
                self._pubsub.counter = max(self._pubsub.counter, time.time_ns())
                await self._pubsub.publish(*self._outbox.popleft())

    # --- peers ----------------------------------------------------------------------------------

    def handle_connection(self, session: stack.Session) -> None:
        """Open a pubsub stream on a new connection, or remove a peer whose last one closed."""
        self._streams.handle_connection(session)

    def learn(self, peer: str, hears: frozenset[str]) -> None:
        """Record the direct peers that a connected peer announced."""
        if peer in self._streams.peers:
            self._router.forwarding.learn(peer, hears)

    def list_direct_peers(self) -> list[str]:
        """Return the mesh peers whose own messages currently appear to reach this node directly."""
        mesh = self._router.mesh.get(list(self._topics)[-1], ())
        return sorted(
            {
                peer.name
                for peer, id_ in self._ids.items()
                if id_ in mesh and peer.inbound_stream and not peer.is_link_broken
            }
        )

    def _check_direct_peers(self) -> None:
        if (peers := self.list_direct_peers()) != self._direct_peers:
            self._direct_peers = peers
            self._on_direct_peers_changed()

    def _update_processes(self, name: str) -> None:
        """Update the library's tables after a change in the streams of a peer ID."""
        connected = self._streams.peers.get(name, [])
        for peer in [each for each in self._ids if each.name == name and each not in connected]:
            id_ = self._ids.pop(peer)
            for topic in self._topics:
                self._pubsub.handle_subscription(id_, PubsubFrame.SubOpts(topicid=topic))
            self._remove_stream(id_)
            del self._processes[id_]
        for peer in connected:
            if peer not in self._ids:
                id_ = ProcessId(base58.b58decode(name))
                self._ids[peer] = id_
                self._processes[id_] = peer
            if peer.stream is None and self._ids[peer] in self._pubsub.peers:
                self._remove_stream(self._ids[peer])
        if not connected:
            self._router.forwarding.forget(name)
        self._check_direct_peers()
        self._on_direct_peers_changed()  # A new peer needs this node's announcement.

    def _remove_stream(self, id_: Any) -> None:
        self._pubsub.peers.pop(id_, None)
        self._router.remove_peer(id_)

    def _start_greeting(self, peer: Peer) -> None:
        if isinstance(peer.stream, Stream):
            peer.stream.session.tasks.spawn(self._greet, peer)

    async def _greet(self, peer: Peer) -> None:
        """Send this node's subscriptions, then graft a subscriber and send it recent messages."""
        await self._joined.wait()
        if peer.stream is None or (id_ := self._ids.get(peer)) is None:
            return
        hello = self._pubsub.get_hello_packet()
        hello.ClearField("senderRecord")  # Only py-libp2p knows this field.
        self._router.send_rpc(id_, hello)
        self._remove_stream(id_)  # The peer's mesh may no longer have this node.
        self._pubsub.peers[id_] = peer.stream
        self._router.add_peer(id_, PROTOCOLS[0])
        for topic, subscribers in self._pubsub.peer_topics.items():
            if id_ in subscribers:
                await self._router.on_peer_subscribed(id_, topic)
                await self._router.send_recent_messages(id_, topic)

    # --- receiving ------------------------------------------------------------------------------

    async def _read(self, peer: Peer, stream: Stream) -> None:
        await stream.session.tasks.call(self._read_frames, peer, stream)

    async def _read_frames(self, peer: Peer, stream: Stream) -> None:
        await self._joined.wait()
        frames: deque[bytes] = deque()
        reader = TrioStream(stream)
        splitter = MessageSplitter(frames.append, FRAME_BYTES_MAX)
        try:
            while True:
                splitter.feed(await reader.read())
                while frames:
                    frame = decode(PubsubFrame, frames.popleft())
                    await self._handle_frame(peer, frame, stream.session)
                    if frames:
                        await stream.session.pause()
        except StreamEOF:
            return
        except ProtocolError as error:  # Frames are never relayed, so this peer is at fault.
            self._counters.malformed += 1
            self._penalize(peer.name, f"invalid pubsub frame: {error}")
            raise

    async def _handle_frame(self, peer: Peer, frame: Any, session: Session) -> None:
        if (id_ := self._ids.get(peer)) is None:
            return  # The peer has disconnected.
        known = {each.topicid: each for each in frame.subscriptions if each.topicid in self._topics}
        for topic, subscription in known.items():
            self._pubsub.handle_subscription(id_, subscription)
            if not subscription.subscribe:
                self._router.mesh[topic].discard(id_)
                self._check_direct_peers()
        self._counters.excess += max(0, len(frame.publish) - IDS_MAX)
        for number, message in enumerate(frame.publish[:IDS_MAX]):
            if number:
                await session.pause()
            await self._handle_message(peer, id_, message)
        if frame.HasField("control") and id_ in self._processes:
            await self._router.handle_rpc(frame, id_)

    async def _handle_message(self, forwarder: Peer, id_: Any, message: Any) -> None:
        """Validate, deliver and forward one message."""
        # Even a duplicate shows that the link works, because a forwarder's copy can arrive first.
        if forwarder.is_link_broken and message.from_id == id_.to_bytes():
            forwarder.is_link_broken = False
            self._check_direct_peers()
        author = self._rules.validate(message, forwarder.name)
        if author is None:
            return
        was_requested = self._router.cache.finish_request(compute_message_id(message))
        if was_requested and author != forwarder.name:
            for peer in self._streams.peers.get(author, ()):
                peer.is_link_broken = peer.inbound_stream is not None
            self._check_direct_peers()
        self._topics[message.topicIDs[0]].deliver(author, message.data)
        await self._router.publish(id_, message)
