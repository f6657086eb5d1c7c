"""py-libp2p's GossipSub router, with this project's forwarding rule.

The library maintains the mesh: GRAFT, PRUNE and backoff. Its size is unlimited, so it holds every
subscriber that has not pruned this node. A message goes only to the mesh peers that `forwarding.py`
selects. The library's message cache has no size limit and serves a message any number of times, so
IHAVE and IWANT use the cache of the built-in stack.
"""

from __future__ import annotations

import time
from collections import UserDict
from collections.abc import Callable, Container, Iterable, Mapping
from typing import Any, Final

import trio
from libp2p.peer.id import ID
from libp2p.pubsub.gossipsub import GossipSub

from gossip_price.adapters.libp2p.advertising import Advertiser
from gossip_price.adapters.libp2p.counters import Counters
from gossip_price.adapters.libp2p.delimited import encode_delimited
from gossip_price.adapters.libp2p.forwarding import Forwarding, Plan
from gossip_price.adapters.libp2p.gossip_rules import PROTOCOLS, MessageRules, compute_message_id
from gossip_price.adapters.libp2p.gossip_streams import Peer
from gossip_price.adapters.libp2p.identity import format_peer_id
from gossip_price.adapters.libp2p.library.guest import Service
from gossip_price.adapters.libp2p.mesh import BACKOFF_MAX_S, BACKOFF_S, BACKOFF_SLACK_S, PRUNED_MAX
from gossip_price.adapters.libp2p.message_cache import IHAVE_INTERVAL_S, REPLAY_S, MessageCache
from gossip_price.adapters.libp2p.schemas import PubsubFrame

_UNLIMITED: Final = 2**31
#: CPU time charged per byte sent to a new subscriber. Sending is otherwise free for the recipient,
#: which could subscribe again and again.
REPLAY_COST_S: Final = 5e-9


class ProcessId(ID):  # type: ignore[misc]  # The library is untyped.
    """The peer ID of one process. To the library, a duplicate instance is then another peer."""

    def __eq__(self, other: object) -> bool:
        return self is other

    def __hash__(self) -> int:
        return id(self)


class _Backoffs(UserDict[object, int]):
    """The library's backoffs of one topic, keyed by peer ID so that they outlast a connection."""

    def __contains__(self, peer_id: object) -> bool:
        return super().__contains__(str(peer_id))

    def __getitem__(self, peer_id: object) -> int:
        return super().__getitem__(str(peer_id))

    def __setitem__(self, peer_id: object, until_s: int) -> None:
        super().__setitem__(str(peer_id), until_s)
        if len(self) > PRUNED_MAX:
            del self[next(iter(self))]

    def __delitem__(self, peer_id: object) -> None:
        super().__delitem__(str(peer_id))


class Router(Service, GossipSub):  # type: ignore[misc]  # The library is untyped.
    """Forwards and advertises validated messages."""

    def __init__(
        self,
        own: str,
        processes: Mapping[Any, Peer],
        rules: MessageRules,
        counters: Counters,
        *,
        unsampled: Container[str],
        on_mesh_changed: Callable[[], None],
    ) -> None:
        """Create a router for the connected `processes`, which are keyed by the library's ids.

        `unsampled` is passed to the `Advertiser`.
        """
        super().__init__(
            PROTOCOLS,
            degree=_UNLIMITED,
            degree_low=_UNLIMITED,
            degree_high=_UNLIMITED,
            heartbeat_interval=IHAVE_INTERVAL_S,
            prune_back_off=BACKOFF_S,
            px_peers_count=0,  # Peer exchange would let any peer make this node dial others.
            adaptive_gossip_enabled=False,
        )
        self.scorer = None  # A low score would silence a member.
        self.forwarding = Forwarding(own)
        self.cache = MessageCache()
        self._own = own
        self._processes = processes
        self._rules = rules
        self._counters = counters
        self._on_mesh_changed = on_mesh_changed
        self._advertiser = Advertiser(
            self.cache, plan=self._plan, get_subscribers=self._get_subscribers, unsampled=unsampled
        )

    # --- sending --------------------------------------------------------------------------------

    # The library passes `priority`, but frames leave in the order in which they are queued.
    def send_rpc(self, peer_id: Any, rpc: Any, priority: bool = False) -> None:  # noqa: ARG002
        """Queue a frame on the peer's stream. The library's own queue loses bursts."""
        self._send([peer_id], rpc)

    async def emit_control_message(self, control_msg: Any, to_peer: Any) -> None:
        """Send a control message without the peer record that only py-libp2p attaches."""
        self._send([to_peer], PubsubFrame(control=control_msg))

    def _send(self, ids: Iterable[Any], rpc: Any) -> None:
        peers = [peer for id_ in ids if (peer := self._processes.get(id_))]
        frame = encode_delimited(rpc) if peers else b""
        for peer in peers:
            if peer.stream is not None and not peer.stream.write(frame):
                self._counters.dropped += 1

    async def publish(self, msg_forwarder: Any, pubsub_msg: Any) -> None:
        """Cache a validated message and send it to the subscribers that need it."""
        author = format_peer_id(pubsub_msg.from_id)
        topic = pubsub_msg.topicIDs[0]
        self.cache.add(compute_message_id(pubsub_msg), topic, author, pubsub_msg)
        self._advertiser.add(author, topic)
        recipients = self.pubsub.peer_topics.get(topic, ())
        if msg_forwarder is not self.pubsub.my_id:
            # Other processes with the author's peer ID get it too, and so detect each other.
            names = {*self._plan(author, topic).forward, author}
            recipients = [
                each for each in recipients if str(each) in names and each != msg_forwarder
            ]
        if recipients:
            self._send(recipients, PubsubFrame(publish=[pubsub_msg]))

    async def send_recent_messages(self, peer_id: Any, topic: str) -> None:
        """Send this node's own recent messages to a new subscriber."""
        peer = self._processes.get(peer_id)
        if peer is None or peer.stream is None:
            return
        for cached in self.cache.list_recent(REPLAY_S):
            if cached.author == self._own and cached.topic == topic:
                peer.stream.session.charge(cached.size * REPLAY_COST_S)
                self.send_rpc(peer_id, PubsubFrame(publish=[cached.message]))

    def _get_subscribers(self, topic: str) -> frozenset[str]:
        ids = self.pubsub.peer_topics.get(topic, ())
        return frozenset(str(each) for each in ids if each in self.peer_protocol)

    def _plan(self, author: str, topic: str) -> Plan:
        subscribers = self._get_subscribers(topic)
        plan = self.forwarding.plan(author, subscribers)
        pruned = subscribers.difference(map(str, self.mesh.get(topic, ())))
        return plan.exclude(pruned) if pruned else plan

    # --- control messages -----------------------------------------------------------------------

    async def join(self, topic: str) -> None:
        """Create a topic's mesh."""
        self.back_off[topic] = _Backoffs()
        await super().join(topic)

    async def on_peer_subscribed(self, peer_id: Any, topic: str) -> None:
        """Graft a subscriber, unless it has left since the library scheduled this call."""
        if peer_id in self.pubsub.peer_topics.get(topic, ()):
            await super().on_peer_subscribed(peer_id, topic)
            self._on_mesh_changed()

    async def handle_rpc(self, rpc: Any, sender_peer_id: Any) -> None:
        """Process the control messages of GossipSub 1.1. Others and other topics are ignored."""
        control = rpc.control
        peer = self._processes[sender_peer_id]
        ihaves = (each for each in control.ihave if each.topicID in self.mesh)
        if peer.stream and (missing := self.cache.request(peer.name, ihaves, self._rules.seen)):
            await self.emit_iwant(missing, sender_peer_id)
        for message in self.cache.serve(peer, control.iwant):
            self.send_rpc(sender_peer_id, PubsubFrame(publish=[message]))
        for graft in self._list_per_topic(control.graft):
            await self.handle_graft(graft, sender_peer_id)
        for prune in self._list_per_topic(control.prune):
            prune.backoff = min(prune.backoff, BACKOFF_MAX_S)
            await self.handle_prune(prune, sender_peer_id)
        if control.graft or control.prune:
            self._on_mesh_changed()

    def _list_per_topic(self, messages: Iterable[Any]) -> Iterable[Any]:
        return {each.topicID: each for each in messages if each.topicID in self.mesh}.values()

    async def heartbeat(self) -> None:
        """Graft peers whose backoff has ended and send IHAVEs, until cancelled."""
        while True:
            now_s = time.monotonic()
            due_s = min(self._advertiser.due_s or float("inf"), now_s + self.heartbeat_interval)
            await trio.sleep(max(0, due_s - now_s))
            if grafts := self.mesh_heartbeat()[0]:
                self.manager.run_task(self._graft, grafts)
            if self._advertiser.due_s is not None and self._advertiser.due_s <= time.monotonic():
                for names, frame in self._advertiser.take():
                    self._send([each for each in self._processes if str(each) in names], frame)

    async def _graft(self, grafts: Mapping[Any, list[str]]) -> None:
        await trio.sleep(BACKOFF_SLACK_S + 1)  # The library rounds a backoff down to a second.
        for peer_id, topics in grafts.items():
            for topic in topics:
                if peer_id in self.mesh[topic]:
                    await self.emit_graft(topic, peer_id)
        self._on_mesh_changed()
