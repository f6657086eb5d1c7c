"""Limits on Yamux frames, protocol negotiation, the message cache, and state over time."""

from __future__ import annotations

import asyncio
import gc
import struct
from collections import Counter, deque
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, field, replace
from types import BuiltinFunctionType, FunctionType, ModuleType

import pytest

from gossip_price.adapters.libp2p import message_cache
from gossip_price.adapters.libp2p.announcement import make_message_topic
from gossip_price.adapters.libp2p.builtin.channel import Channel
from gossip_price.adapters.libp2p.builtin.host import PING
from gossip_price.adapters.libp2p.builtin.negotiation import propose
from gossip_price.adapters.libp2p.builtin.noise import PROTOCOL as NOISE
from gossip_price.adapters.libp2p.builtin.noise import Noise
from gossip_price.adapters.libp2p.builtin.yamux import PROTOCOL as YAMUX
from gossip_price.adapters.libp2p.delimited import encode_delimited
from gossip_price.adapters.libp2p.identity import Identity
from gossip_price.adapters.libp2p.limits import (
    PROPOSALS_MAX,
    STREAMS_MAX,
    WINDOW_BYTES,
    make_dht_protocol_id,
)
from gossip_price.adapters.libp2p.schemas import DhtMessage, PubsubFrame
from support.p2p.p2p_network import NETWORK, QUICK, RunningNode, peer_id, run_node, secret, until
from support.p2p.p2p_peer import MESHSUB, dial, listen, make_host, make_round_trip, run_peer

TOPIC = make_message_topic(NETWORK)
#: No background loop runs during a test, because each keeps its latest objects alive.
QUIET = replace(QUICK, connections_wanted=0, announce_soon_s=600.0, ping_interval_s=600.0)
HEADER = struct.Struct("!BBHII")
DATA, WINDOW, SESSION_PING = range(3)
SYN = 1
ACK = 2
FIN = 4
RST = 8


@dataclass
class RawPeer:
    """An upgraded connection on which a test writes Yamux frames."""

    channel: Channel
    received: bytearray = field(default_factory=bytearray)

    def send(self, kind: int, flags: int, stream_id: int, body: bytes = b"") -> None:
        self.channel.write(HEADER.pack(0, kind, flags, stream_id, len(body)) + body)

    def list_streams(self, flag: int) -> list[int]:
        """Return the stream of each received frame that has the flag."""
        found = []
        offset = 0
        while offset + HEADER.size <= len(self.received):
            _, kind, flags, stream_id, length = HEADER.unpack_from(self.received, offset)
            offset += HEADER.size + (length if kind == DATA else 0)
            if flags & flag and kind != SESSION_PING:
                found.append(stream_id)
        return found

    async def sync(self) -> None:
        """Wait until the node has read everything sent so far."""
        value = 1000 + len(self.received)
        self.channel.write(HEADER.pack(0, SESSION_PING, SYN, 0, value))
        await until(lambda: HEADER.pack(0, SESSION_PING, ACK, 0, value) in self.received)


@asynccontextmanager
async def connect(node: RunningNode) -> AsyncIterator[RawPeer]:
    loop = asyncio.get_running_loop()
    _, channel = await loop.create_connection(Channel, "127.0.0.1", node.port)
    try:
        await propose(channel, [NOISE])
        await Noise(Identity(secret(2))).secure(channel, is_initiator=True)
        await propose(channel, [YAMUX])
        peer = RawPeer(channel)
        channel.attach(peer.received.extend, lambda _reason: None)
        yield peer
    finally:
        channel.abort("done")


def make_lines(*texts: str) -> bytes:
    return b"".join(bytes([len(text) + 1]) + text.encode() + b"\n" for text in texts)


async def test_streams_beyond_the_limit_are_reset() -> None:
    ids = list(range(1, 2 * (STREAMS_MAX + 3), 2))
    async with run_node(1) as node, connect(node) as peer:
        for stream_id in ids:
            peer.send(WINDOW, SYN, stream_id)
        await peer.sync()
        assert peer.list_streams(RST)[:3] == ids[STREAMS_MAX:]


@pytest.mark.parametrize(
    "header",
    [
        HEADER.pack(0, DATA, SYN, 1, 16 * WINDOW_BYTES),
        HEADER.pack(0, WINDOW, SYN, 2, 0),
        HEADER.pack(0, 9, 0, 0, 0),
        HEADER.pack(1, WINDOW, SYN, 1, 0),
    ],
    ids=["beyond the window", "the node's own stream id", "unknown type", "unknown version"],
)
async def test_invalid_yamux_frame_closes_the_connection(header: bytes) -> None:
    async with run_node(1) as node, connect(node) as peer:
        peer.channel.write(header)
        await until(lambda: peer.channel.reason is not None, seconds=4)  # before a ping timeout
        assert node.count("bugs") == node.count("bans") == 0


async def test_stream_id_that_is_reused_after_a_reset_causes_no_error() -> None:
    async with run_node(1) as node, connect(node) as peer:
        for _ in range(20):
            peer.send(WINDOW, SYN, 1)
            peer.send(WINDOW, RST, 1)
        await peer.sync()
        assert node.count("bugs") == 0


async def test_stream_that_opens_and_closes_in_one_frame_gets_one_fin() -> None:
    async with run_node(1) as node, connect(node) as peer:
        peer.send(DATA, SYN | FIN, 1, make_lines("/multistream/1.0.0", PING) + b"p" * 32)
        await until(lambda: 1 in peer.list_streams(FIN))
        await peer.sync()
        assert b"p" * 32 in peer.received
        assert peer.list_streams(FIN).count(1) == 1
        assert 1 not in peer.list_streams(RST)


async def test_reset_in_the_frame_that_acknowledges_a_stream_is_noticed() -> None:
    async with run_node(1) as node, connect(node) as peer:
        await until(lambda: len(peer.list_streams(SYN)) >= 2)  # pubsub and identify
        before = set(peer.list_streams(SYN))
        request = asyncio.create_task(node.transport.request(peer_id(2), b"?", 15))
        while not request.done():
            for stream_id in set(peer.list_streams(SYN)) - before:
                peer.send(WINDOW, ACK | RST, stream_id)
            await asyncio.sleep(0.02)
        assert "reset" in str(request.exception())


async def test_negotiation_ends_after_too_many_proposals() -> None:
    async with run_node(1) as node, connect(node) as peer:
        for stream_id, count in ((1, PROPOSALS_MAX - 1), (3, PROPOSALS_MAX)):
            lines = make_lines("/multistream/1.0.0", *["/unknown"] * count, PING)
            peer.send(DATA, SYN, stream_id, lines + b"%d" % stream_id * 32)
        await until(lambda: 3 in peer.list_streams(RST) and b"1" * 32 in peer.received)
        assert b"3" * 32 not in peer.received


async def test_message_cache_keeps_only_the_newest_bytes(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(message_cache, "CACHE_BYTES_MAX", 250_000)
    frames: list[PubsubFrame] = []
    async with run_node(1) as node:
        for number in range(5):
            await node.transport.publish(bytes([number]) * 100_000)
        async with run_peer(2, node, {MESHSUB: listen(frames)}) as (host, peer):
            hello = PubsubFrame(subscriptions=[{"subscribe": True, "topicid": TOPIC}])
            (await host.open(peer, [MESHSUB])).write(encode_delimited(hello))
            await until(lambda: 4 in list_first_bytes(frames))
            assert list_first_bytes(frames) == {3, 4}


def list_first_bytes(frames: list[PubsubFrame]) -> set[int]:
    return {message.data[0] for frame in frames for message in frame.publish}


# --- state over time ----------------------------------------------------------------------------


def count_items(root: object) -> Counter[str]:
    """Count by type the objects that `root` keeps alive, and the items of its containers."""
    gc.collect()
    shared = (type, ModuleType, FunctionType, BuiltinFunctionType, asyncio.AbstractEventLoop)
    counts: Counter[str] = Counter()
    seen = {id(root)}
    waiting = [root]
    while waiting:
        each = waiting.pop()
        # trio removes cancelled timeouts from its heap only when there are a thousand.
        if type(each).__module__ == "logging" or type(each).__name__ == "Deadlines":
            continue
        is_container = isinstance(each, dict | list | set | deque)
        counts[type(each).__name__] += len(each) if is_container else 1
        for other in gc.get_referents(each):
            if id(other) not in seen and not isinstance(other, (*shared, int, float, str, bytes)):
                seen.add(id(other))
                waiting.append(other)
    return counts


async def use_every_protocol(node: RunningNode, number: int) -> None:
    """Connect as test node `number`, subscribe, graft, ping, query the DHT and disconnect."""
    frames: list[PubsubFrame] = []
    host = make_host(number, {MESHSUB: listen(frames)})
    try:
        peer = await dial(host, node)
        hello = PubsubFrame(subscriptions=[{"subscribe": True, "topicid": TOPIC}])
        gossip = await host.open(peer, [MESHSUB])
        gossip.write(encode_delimited(hello))
        # py-libp2p does not graft a peer that has grafted it first.
        await until(lambda: any(frame.control.graft for frame in frames))
        gossip.write(encode_delimited(PubsubFrame(control={"graft": [{"topicID": TOPIC}]})))
        await make_round_trip(host, peer)
        stream = await host.open(peer, [make_dht_protocol_id(NETWORK)])
        stream.write(encode_delimited(DhtMessage(type=DhtMessage.FIND_NODE, key=b"key")))
        await stream.read(1)
    finally:
        await host.aclose()
    await until(lambda: not node.transport.get_peers())


async def assert_no_growth(node: RunningNode, before: Counter[str], rounds: int) -> None:
    """Assert that, once closing has finished, nothing has grown by an item per round."""
    for _ in range(30):
        grown = count_items(node.transport) - before
        if max(grown.values(), default=0) < rounds:
            return
        await asyncio.sleep(0.3)
    pytest.fail(f"after {rounds} rounds the transport holds more of these: {grown}")


@pytest.mark.slow
async def test_nothing_is_kept_of_peers_that_have_left() -> None:
    async with run_node(1, open_access=True, tuning=QUIET) as node:
        await use_every_protocol(node, 100)
        await asyncio.sleep(0.3)
        before = count_items(node.transport)
        for number in range(101, 121):
            await use_every_protocol(node, number)
        await assert_no_growth(node, before, 20)


@pytest.mark.slow
async def test_nothing_is_kept_of_the_streams_of_a_lasting_connection() -> None:
    async def echo(_peer: str, data: bytes) -> bytes:
        return data

    async with (
        run_node(1, respond=echo, tuning=QUIET) as node,
        run_node(2, respond=echo, bootstrap=(node.address,), tuning=QUIET) as other,
    ):
        await until(lambda: bool(node.transport.get_peers() and other.transport.get_peers()))
        for number in range(41):
            await node.transport.request(peer_id(2), b"?", 15)
            await other.transport.request(peer_id(1), b"?", 15)
            await node.transport.find_duplicates()
            if number == 0:
                before = count_items(node.transport)
        await assert_no_growth(node, before, 40)
