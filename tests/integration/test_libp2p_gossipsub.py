"""GossipSub conformance, as seen by a scripted peer that behaves like other implementations."""

from __future__ import annotations

import asyncio
import itertools
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, field, replace
from typing import Any

import pytest

from gossip_price.adapters.libp2p import mesh
from gossip_price.adapters.libp2p.announcement import make_message_topic
from gossip_price.adapters.libp2p.builtin.yamux import Stream
from gossip_price.adapters.libp2p.delimited import encode_delimited
from gossip_price.adapters.libp2p.identity import Identity
from gossip_price.adapters.libp2p.schemas import PubsubFrame, PubsubMessage
from support.p2p.p2p_network import NETWORK, QUICK, RunningNode, run_node, secret, until
from support.p2p.p2p_peer import MESHSUB, listen, run_peer

TOPIC = make_message_topic(NETWORK)
FIXED = replace(QUICK, connections_wanted=0)
_SEQUENCE = itertools.count(time.time_ns())


def sign(number: int, data: bytes) -> Any:
    """Return a message that test node `number` has signed."""
    identity = Identity(secret(number))
    seqno = next(_SEQUENCE).to_bytes(8, "big")
    message = PubsubMessage(from_id=identity.id, data=data, seqno=seqno, topicIDs=[TOPIC])
    message.signature = identity.sign(b"libp2p-pubsub:" + message.SerializeToString())
    return message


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
        peer.send(publish=[sign(2, b"batch")] * 5000)
        await peer.sync()
        assert b"batch" in node.payloads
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
