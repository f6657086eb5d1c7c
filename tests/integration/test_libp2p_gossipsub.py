"""GossipSub conformance, as seen by a scripted peer that behaves like other implementations."""

from __future__ import annotations

import asyncio
import itertools
import json
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, field, replace
from types import SimpleNamespace
from typing import Any

import pytest

from gossip_price.adapters.libp2p import mesh, message_cache
from gossip_price.adapters.libp2p.announcement import (
    encode_announcement,
    make_announce_topic,
    make_message_topic,
)
from gossip_price.adapters.libp2p.builtin.yamux import Stream
from gossip_price.adapters.libp2p.delimited import encode_delimited
from gossip_price.adapters.libp2p.identity import Identity
from gossip_price.adapters.libp2p.schemas import PubsubFrame, PubsubMessage
from gossip_price.network.multiaddrs import Address
from support.p2p.p2p_network import NETWORK, QUICK, RunningNode, peer_id, run_node, secret, until
from support.p2p.p2p_peer import MESHSUB, listen, run_peer

TOPIC = make_message_topic(NETWORK)
ANNOUNCEMENTS = make_announce_topic(NETWORK)
UNLISTED = 99
FIXED = replace(QUICK, connections_wanted=0)
_SEQUENCE = itertools.count(time.time_ns())


def sign(number: int, data: bytes, topic: str = TOPIC) -> Any:
    """Return a message that test node `number` has signed."""
    identity = Identity(secret(number))
    seqno = next(_SEQUENCE).to_bytes(8, "big")
    message = PubsubMessage(from_id=identity.id, data=data, seqno=seqno, topicIDs=[topic])
    message.signature = identity.sign(b"libp2p-pubsub:" + message.SerializeToString())
    return message


def announce(number: int, port: int, *hears: int) -> Any:
    """Return the announcement of test node `number`, with a loopback address."""
    data = encode_announcement([Address("ip4", "127.0.0.1", port)], map(peer_id, hears))
    return sign(number, data, ANNOUNCEMENTS)


@dataclass
class Subscriber:
    """A scripted peer's stream to the node, and the frames that it has received."""

    number: int
    node: RunningNode
    stream: Stream
    frames: list[Any] = field(default_factory=list)

    def send(self, **fields: Any) -> None:
        assert self.stream.write(encode_delimited(PubsubFrame(**fields)))

    async def sync(self) -> None:
        """Wait until the node has processed everything sent so far."""
        message = sign(self.number, b"sync %d" % next(_SEQUENCE))
        self.send(publish=[message])
        await until(lambda: message.data in self.node.payloads)

    def list_control(self, kind: str) -> list[Any]:
        found = [each for frame in self.frames for each in getattr(frame.control, kind)]
        return [each for each in found if kind == "iwant" or each.topicID == TOPIC]

    def list_ids(self, kind: str) -> list[bytes]:
        return [id_ for each in self.list_control(kind) for id_ in each.messageIDs]

    @property
    def payloads(self) -> set[bytes]:
        return {message.data for frame in self.frames for message in frame.publish}


@asynccontextmanager
async def subscribe(number: int, node: RunningNode) -> AsyncIterator[Subscriber]:
    frames: list[Any] = []
    async with run_peer(number, node, {MESHSUB: listen(frames)}) as (host, name):
        peer = Subscriber(number, node, await host.open(name, [MESHSUB]), frames)
        peer.send(subscriptions=[{"subscribe": True, "topicid": TOPIC}])
        await until(lambda: any(frame.subscriptions for frame in frames))
        await peer.sync()
        yield peer


def get_id(message: Any) -> bytes:
    return bytes(message.from_id + message.seqno)


async def test_complete_response_to_an_iwant_is_delivered_without_a_ban() -> None:
    messages = {get_id(each): each for each in (sign(2, b"%d" % n) for n in range(600))}
    async with run_node(1, tuning=FIXED) as node, subscribe(2, node) as peer:
        for count in (512, 88):
            peer.frames.clear()
            peer.send(control={"ihave": [{"topicID": TOPIC, "messageIDs": list(messages)}]})
            await until(lambda: len(peer.list_ids("iwant")) > 0)
            assert len(peer.list_ids("iwant")) == count
            peer.send(publish=[messages[id_] for id_ in peer.list_ids("iwant")])
            await peer.sync()
        assert node.payloads >= {each.data for each in messages.values()}
        assert node.count("bans") == 0


async def test_messages_beyond_the_frame_limit_are_ignored_without_a_ban() -> None:
    async with run_node(1, tuning=FIXED) as node, subscribe(2, node) as peer:
        peer.send(publish=[sign(2, b"batch")] * 511 + [sign(2, b"last"), sign(2, b"beyond")])
        await peer.sync()
        assert node.payloads & {b"last", b"beyond"} == {b"last"}
        assert node.count("bans") == 0


async def test_frame_over_one_mebibyte_is_delivered_except_for_oversized_messages() -> None:
    sizes = (400_000, 1_100_000, 400_001, 400_002)
    async with run_node(1, tuning=FIXED) as node, subscribe(2, node) as peer:
        peer.send(publish=[sign(2, bytes(size)) for size in sizes])
        await peer.sync()
        assert {len(data) for data in node.payloads} & set(sizes) == set(sizes) - {1_100_000}
        assert node.count("bans") == 0


async def test_other_topics_and_newer_control_messages_are_ignored() -> None:
    others = [f"other/{number}" for number in range(1000)]
    wanted = get_id(sign(2, b"wanted"))
    control = {
        "ihave": [{"topicID": topic, "messageIDs": [b"other"]} for topic in others]
        + [{"topicID": TOPIC, "messageIDs": [wanted]}],
        "graft": [{"topicID": others[0]}],
        "idontwant": [{"messageIDs": [wanted]}],
        "extensions": {"testExtension": True},
    }
    async with run_node(1, tuning=FIXED) as node, subscribe(2, node) as peer:
        peer.send(subscriptions=[{"subscribe": True, "topicid": topic} for topic in others])
        peer.stream.write(b"\x00" + b"\x05\x52\x03new")  # An empty frame, then unknown field 10.
        peer.send(control=control)
        await until(lambda: peer.list_ids("iwant") == [wanted])
        assert not any(frame.control.prune for frame in peer.frames)
        assert node.count("bans") == 0


async def test_only_validly_signed_messages_of_a_direct_peer_are_delivered() -> None:
    unsigned, altered, wrong_key, padded, keyed = (sign(2, b"%d" % n) for n in range(5))
    unsigned.ClearField("signature")
    altered.data = b"altered"
    wrong_key.key = Identity(secret(3)).public_key
    padded.MergeFromString(b"\x52\x03new")
    keyed.key = Identity(secret(2)).public_key
    async with run_node(1, tuning=FIXED) as node, subscribe(2, node) as peer:
        peer.send(publish=[unsigned, altered, wrong_key, padded, keyed])
        await peer.sync()
        await until(lambda: keyed.data in node.payloads)
        assert [data for data in node.payloads if not data.startswith(b"sync")] == [keyed.data]
        assert (node.count("malformed"), node.count("bans")) == (4, 0)


@pytest.mark.slow
async def test_peer_that_pruned_gets_only_own_messages_and_ids_even_after_reconnecting() -> None:
    async with run_node(1, tuning=FIXED) as node, subscribe(3, node) as author:
        async with subscribe(2, node) as peer:
            await until(lambda: len(peer.list_control("graft")) == 1)
            author.send(publish=[sign(3, b"in the mesh")])
            await until(lambda: b"in the mesh" in peer.payloads)
            peer.send(control={"prune": [{"topicID": TOPIC, "backoff": 60}]})
            await peer.sync()
        async with subscribe(2, node) as peer:
            outside = sign(3, b"outside the mesh")
            author.send(publish=[outside])
            await node.transport.publish(b"own")
            await until(lambda: get_id(outside) in peer.list_ids("ihave"))
            assert b"own" in peer.payloads
            assert outside.data not in peer.payloads
            assert peer.list_control("graft") == []
            peer.send(control={"graft": [{"topicID": TOPIC}]})
            await until(lambda: [each.backoff for each in peer.list_control("prune")] == [60])


@pytest.mark.slow
async def test_node_grafts_again_after_the_backoff(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(mesh, "BACKOFF_SLACK_S", 0)
    async with run_node(1, tuning=FIXED) as node, subscribe(2, node) as peer:
        await until(lambda: len(peer.list_control("graft")) == 1)
        pruned_s = time.monotonic()
        peer.send(control={"prune": [{"topicID": TOPIC, "backoff": 1}]})
        async with asyncio.timeout(15):
            while len(peer.list_control("graft")) < 2:
                await node.transport.publish(b"traffic")
                await peer.sync()
                await asyncio.sleep(0.2)
        assert time.monotonic() >= pruned_s + 1


async def test_refused_authors_and_content_are_dropped_without_blaming_the_forwarder() -> None:
    async with (
        run_node(1, lambda _author, data: data != b"invalid", tuning=FIXED) as node,
        subscribe(2, node) as forwarder,
    ):
        node.transport.penalize(peer_id(3), "a test")
        for number in (UNLISTED, 3, 4):
            forwarder.send(publish=[sign(number, b"valid"), announce(number, node.port)])
        forwarder.send(publish=[sign(5, b"invalid"), sign(5, b"{}", ANNOUNCEMENTS)])
        await forwarder.sync()
        assert {author for author, _ in node.received} == {peer_id(2), peer_id(4)}
        assert (node.count("announcements"), node.count("bans")) == (1, 1)


async def test_frame_that_is_not_protobuf_bans_its_sender() -> None:
    async with run_node(1, tuning=FIXED) as node, subscribe(2, node) as peer:
        peer.stream.write(b"\x04\xff\xff\xff\xff")
        await until(lambda: peer.stream.reason is not None)
        assert node.count("bans") == 1


async def test_new_subscriber_gets_the_recent_messages_of_the_node(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    now_s = time.monotonic()  # The message stays recent however slow the host is.
    monkeypatch.setattr(message_cache, "time", SimpleNamespace(monotonic=lambda: now_s))
    async with run_node(1, tuning=FIXED) as node:
        await node.transport.publish(b"earlier")
        async with subscribe(2, node) as peer:
            await until(lambda: b"earlier" in peer.payloads)


async def test_message_is_forwarded_to_a_duplicate_instance_of_its_author() -> None:
    async with (
        run_node(1, tuning=FIXED) as node,
        subscribe(2, node) as author,
        subscribe(2, node) as duplicate,
    ):
        author.send(publish=[sign(2, b"same key")])
        await until(lambda: b"same key" in duplicate.payloads)


async def test_announcement_stops_forwarding_only_to_its_author() -> None:
    async with (
        run_node(1, tuning=FIXED) as node,
        subscribe(2, node) as forwarder,
        subscribe(3, node) as announcer,
        subscribe(4, node) as other,
    ):
        await until(lambda: all(peer.list_control("graft") for peer in (announcer, other)))
        forwarder.send(publish=[announce(3, node.port, 1, 5), sign(5, b"heard"), sign(6, b"last")])
        await until(lambda: b"last" in announcer.payloads & other.payloads)
        assert b"heard" in other.payloads - announcer.payloads


def list_announcements(peer: Subscriber) -> list[Any]:
    messages = {get_id(each): each for frame in peer.frames for each in frame.publish}
    return [json.loads(each.data) for each in messages.values() if ANNOUNCEMENTS in each.topicIDs]


async def test_node_announces_periodically() -> None:
    tuning = replace(FIXED, announce_interval_s=0.001, announce_soon_s=0.001)
    async with run_node(1, tuning=tuning) as node, subscribe(2, node) as peer:
        peer.send(subscriptions=[{"subscribe": True, "topicid": ANNOUNCEMENTS}])
        await until(lambda: len(list_announcements(peer)) > 20)


async def test_node_announces_a_change_of_its_direct_peers_or_addresses() -> None:
    tuning = replace(FIXED, announce_interval_s=600.0, announce_soon_s=0.001)
    async with run_node(1, tuning=tuning) as node, subscribe(2, node) as peer:
        peer.send(subscriptions=[{"subscribe": True, "topicid": ANNOUNCEMENTS}])
        await peer.sync()
        async with subscribe(3, node):
            await until(lambda: any(peer_id(3) in one["hears"] for one in list_announcements(peer)))
            added = f"/dns4/localhost/tcp/{node.port}"
            node.transport.announce([f"{added}/p2p/{peer_id(1)}"])
            await until(lambda: added in list_announcements(peer)[-1]["addresses"])


async def test_open_network_dials_a_listener_that_announces(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("gossip_price.adapters.libp2p.transport.DIAL_DELAY_S", 0)
    async with (
        run_node(UNLISTED, tuning=FIXED) as listener,
        run_node(1, open_access=True) as node,
        subscribe(2, node) as forwarder,
    ):
        forwarder.send(publish=[announce(UNLISTED, listener.port)])
        await until(lambda: peer_id(UNLISTED) in node.transport.get_peers())
