"""Routes signed pubsub messages in GossipSub RPC frames.

    author   ──message──▶ every connected subscriber (flood publishing)
    receiver ──message──▶ mesh peers with no direct link to the author (forwarding.py, mesh.py)
    receiver ──IHAVE────▶ a sample of peers, a second later, with message ids (advertising.py)
    peer     ──IWANT────▶ the sender of the IHAVE, for the messages that it lacks

Forwarding to every mesh peer would deliver each message about six times. Message handling is
synchronous: received bytes are parsed, validated, delivered and forwarded before the next socket
read. The wire format follows libp2p's pubsub and GossipSub 1.1 specifications. Only a frame that is
not valid protobuf is penalized, and whatever exceeds a limit is ignored.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Iterable, Mapping
from functools import partial
from typing import Any

from gossip_price.adapters.libp2p.advertising import Advertiser
from gossip_price.adapters.libp2p.builtin.host import Host
from gossip_price.adapters.libp2p.builtin.yamux import Stream
from gossip_price.adapters.libp2p.counters import Counters
from gossip_price.adapters.libp2p.delimited import MessageSplitter, decode, encode_delimited
from gossip_price.adapters.libp2p.forwarding import Forwarding, Plan
from gossip_price.adapters.libp2p.gossip_rules import (
    FRAME_BYTES_MAX,
    MessageRules,
    Topic,
    compute_message_id,
)
from gossip_price.adapters.libp2p.gossip_streams import GossipStreams, Peer
from gossip_price.adapters.libp2p.identity import format_peer_id
from gossip_price.adapters.libp2p.limits import ProtocolError
from gossip_price.adapters.libp2p.mesh import BACKOFF_S, Mesh
from gossip_price.adapters.libp2p.message_cache import IDS_MAX, REPLAY_S, MessageCache
from gossip_price.adapters.libp2p.schemas import PubsubFrame
from gossip_price.adapters.libp2p.stack import Session


class Gossip:
    """The pubsub router of one host, for a fixed set of topics."""

    def __init__(
        self,
        host: Host,
        topics: Mapping[str, Topic],
        counters: Counters,
        *,
        penalize: Callable[[str, str], None],
        on_direct_peers_changed: Callable[[], None],
    ) -> None:
        """Register the pubsub protocols on `host`.

        The last of `topics` is the main one, and any other carries announcements.
        `penalize(peer, reason)` is called for a peer that sends an invalid frame.
        `on_direct_peers_changed()` is called when the result of `list_direct_peers` may have
        changed.
        """
        self._own = host.identity.peer
        self._topics = topics
        self._counters = counters
        self._penalize = penalize
        self._on_direct_peers_changed = on_direct_peers_changed
        self._streams = GossipStreams(
            host,
            read=self._read,
            greet=self._send_subscriptions,
            on_changed=self._on_peer_changed,
        )
        self._peers = self._streams.peers
        self._subscribers: dict[str, frozenset[str]] = {}
        self._rules = MessageRules(host.identity, topics, counters)
        self._forwarding = Forwarding(self._own)
        self._meshes = {topic: Mesh() for topic in topics}
        self._cache = MessageCache()
        self._advertiser = Advertiser(
            self._cache,
            plan=self._plan,
            get_subscribers=self._get_subscribers,
            unsampled=list(topics)[:-1],
        )
        self._heartbeat: asyncio.TimerHandle | None = None

    def publish(self, topic: str, data: bytes) -> None:
        """Sign a message and send it to every connected subscriber of the topic."""
        message = self._rules.sign(topic, data)
        self._cache_message(compute_message_id(message), topic, self._own, message)
        frame = encode_delimited(PubsubFrame(publish=[message]))
        for peers in self._peers.values():
            for peer in peers:
                if topic in peer.topics:
                    self._write(peer, frame)

    def learn(self, peer: str, hears: frozenset[str]) -> None:
        """Record the direct peers that a connected peer announced."""
        if peer in self._peers:
            self._forwarding.learn(peer, hears)

    def list_direct_peers(self) -> list[str]:
        """Return the peers whose own messages currently appear to reach this node directly.

        A peer that pruned this node is omitted, because it may publish only to its mesh.
        """
        main = list(self._topics)[-1]
        return [
            name
            for name, peers in self._peers.items()
            if name not in self._meshes[main].pruned
            and any(p.inbound_stream and main in p.topics and not p.is_link_broken for p in peers)
        ]

    def handle_connection(self, session: Session) -> None:
        """Open a pubsub stream on a new connection, or remove a peer whose last one closed."""
        self._streams.handle_connection(session)

    def close(self) -> None:
        """Cancel the heartbeat."""
        if self._heartbeat is not None:
            self._heartbeat.cancel()

    def _write(self, peer: Peer, frame: bytes) -> None:
        if peer.stream is not None and not peer.stream.write(frame):
            self._counters.dropped += 1

    # --- subscriptions --------------------------------------------------------------------------

    def _on_peer_changed(self, name: str) -> None:
        """Update what depends on a peer's streams, subscriptions and mesh membership."""
        if name not in self._peers:
            self._forwarding.forget(name)
        self._subscribers.clear()
        self._on_direct_peers_changed()

    def _get_subscribers(self, topic: str) -> frozenset[str]:
        subscribers = self._subscribers.get(topic)
        if subscribers is None:
            subscribers = self._subscribers[topic] = frozenset(
                name
                for name, peers in self._peers.items()
                if any(topic in peer.topics and peer.stream for peer in peers)
            )
        return subscribers

    def _send_subscriptions(self, peer: Peer) -> None:
        hello = PubsubFrame()
        for topic in self._topics:
            hello.subscriptions.add(subscribe=True, topicid=topic)
        self._write(peer, encode_delimited(hello))
        self._welcome(peer, peer.topics)

    def _handle_subscriptions(self, peer: Peer, subscriptions: Iterable[Any]) -> None:
        before = set(peer.topics)
        for each in subscriptions:
            if each.topicid in self._topics:
                (peer.topics.add if each.subscribe else peer.topics.discard)(each.topicid)
        if peer.topics != before:
            self._welcome(peer, peer.topics - before)
            self._on_peer_changed(peer.name)

    def _welcome(self, peer: Peer, topics: set[str]) -> None:
        """Graft a new subscriber of `topics`, and send it this node's own recent messages."""
        if peer.stream is None or not topics:
            return
        for topic in topics:
            if self._meshes[topic].graft(peer.name, time.monotonic()):
                self._write(peer, _encode_graft(topic))
        for cached in self._cache.list_recent(REPLAY_S):
            if cached.author == self._own and cached.topic in topics:
                self._write(peer, encode_delimited(PubsubFrame(publish=[cached.message])))

    # --- receiving ------------------------------------------------------------------------------

    async def _read(self, peer: Peer, stream: Stream) -> None:
        frames = MessageSplitter(partial(self._handle_frame, peer), FRAME_BYTES_MAX)

        def on_data(data: bytes) -> None:
            try:
                frames.feed(data)
            except ProtocolError as error:  # Frames are never relayed, so this peer is at fault.
                self._counters.malformed += 1
                self._penalize(peer.name, f"invalid pubsub frame: {error}")
                raise

        stream.pipe(on_data)
        await asyncio.get_running_loop().create_future()  # Cancelled when the stream closes.

    def _handle_frame(self, peer: Peer, data: bytes) -> None:
        """Process one RPC frame. Raises ProtocolError, which closes the connection, if invalid."""
        frame = decode(PubsubFrame, data)
        if frame.subscriptions:
            self._handle_subscriptions(peer, frame.subscriptions)
        messages = frame.publish
        if len(messages) > IDS_MAX:
            self._counters.excess += len(messages) - IDS_MAX
        for message in messages[:IDS_MAX]:
            self._handle_message(peer, message)
        if frame.HasField("control"):
            self._handle_control(peer, frame.control)

    def _handle_message(self, forwarder: Peer, message: Any) -> None:
        """Validate, deliver and forward one message."""
        # Even a duplicate shows that the link works, because a forwarder's copy can arrive first.
        if forwarder.is_link_broken and _is_author(forwarder, message):
            forwarder.is_link_broken = False
            self._on_direct_peers_changed()
        author = self._rules.validate(message, forwarder.name)
        if author is None:
            return
        id_ = compute_message_id(message)
        topic = message.topicIDs[0]
        if self._cache.finish_request(id_) and author != forwarder.name:
            self._mark_link_broken(author)
        self._cache_message(id_, topic, author, message)
        self._topics[topic].deliver(author, message.data)
        # Also forward to other processes with the author's peer ID, so that duplicate instances
        # detect each other.
        recipients = [
            peer
            for name in (*self._plan(author, topic).forward, author)
            for peer in self._peers.get(name, ())
            if peer is not forwarder and topic in peer.topics
        ]
        if recipients:
            frame = encode_delimited(PubsubFrame(publish=[message]))
            for peer in recipients:
                self._write(peer, frame)

    def _mark_link_broken(self, author: str) -> None:
        for peer in self._peers.get(author, ()):
            if peer.inbound_stream and not peer.is_link_broken:
                peer.is_link_broken = True
                self._on_direct_peers_changed()

    def _plan(self, author: str, topic: str) -> Plan:
        plan = self._forwarding.plan(author, self._get_subscribers(topic))
        pruned = self._meshes[topic].pruned
        return plan.exclude(pruned) if pruned else plan

    # --- control messages -----------------------------------------------------------------------

    def _handle_control(self, peer: Peer, control: Any) -> None:
        """Process the control messages of GossipSub 1.1. Others and other topics are ignored."""
        ihaves = (each for each in control.ihave if each.topicID in self._topics)
        if missing := self._cache.request(peer.name, ihaves, self._rules.seen):
            request = PubsubFrame()
            request.control.iwant.add(messageIDs=missing)
            self._write(peer, encode_delimited(request))
        for message in self._cache.serve(peer, control.iwant):
            self._write(peer, encode_delimited(PubsubFrame(publish=[message])))
        if control.graft or control.prune:
            self._update_meshes(peer, control)

    def _update_meshes(self, peer: Peer, control: Any) -> None:
        now_s = time.monotonic()
        grafts = {each.topicID for each in control.graft}
        backoffs = {each.topicID: each.backoff for each in control.prune}
        for topic, mesh in self._meshes.items():
            was_pruned = peer.name in mesh.pruned
            if topic in grafts and not mesh.handle_graft(peer.name, now_s):
                refusal = PubsubFrame()
                refusal.control.prune.add(topicID=topic, backoff=BACKOFF_S)
                self._write(peer, encode_delimited(refusal))
            if topic in backoffs:
                mesh.handle_prune(peer.name, backoffs[topic], now_s)
            if was_pruned != (peer.name in mesh.pruned):
                self._on_direct_peers_changed()

    # --- heartbeat ------------------------------------------------------------------------------

    def _cache_message(self, id_: bytes, topic: str, author: str, message: Any) -> None:
        self._cache.add(id_, topic, author, message)
        if self._advertiser.add(author, topic):
            self._schedule_heartbeat()

    def _schedule_heartbeat(self) -> None:
        self.close()
        if self._advertiser.due_s is not None:
            delay_s = self._advertiser.due_s - time.monotonic()
            self._heartbeat = asyncio.get_running_loop().call_later(delay_s, self._run_heartbeat)

    def _run_heartbeat(self) -> None:
        """Refill the meshes and send IHAVEs. This runs only after messages, so idling is free."""
        for topic, mesh in self._meshes.items():
            if grafted := mesh.refill(self._get_subscribers(topic), time.monotonic()):
                self._write_to_all(grafted, _encode_graft(topic))
                self._on_direct_peers_changed()
        for recipients, frame in self._advertiser.take():
            self._write_to_all(recipients, encode_delimited(frame))
        self._schedule_heartbeat()

    def _write_to_all(self, names: Iterable[str], frame: bytes) -> None:
        for name in names:
            for peer in self._peers.get(name, ()):
                self._write(peer, frame)


def _encode_graft(topic: str) -> bytes:
    frame = PubsubFrame()
    frame.control.graft.add(topicID=topic)
    return encode_delimited(frame)


def _is_author(peer: Peer, message: Any) -> bool:
    try:
        return format_peer_id(message.from_id) == peer.name
    except ValueError:
        return False
