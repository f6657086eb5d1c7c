"""Limits on the memory, tasks, forwarding and processing time that a single peer can cause."""

from __future__ import annotations

import asyncio
import socket
import time
from contextlib import ExitStack, suppress
from dataclasses import replace
from typing import Any

import pytest
from libp2p.pubsub.pb import rpc_pb2

from gossip_price.adapters.libp2p import connector
from gossip_price.adapters.libp2p.announcement import make_message_topic
from gossip_price.adapters.libp2p.builtin.channel import Channel
from gossip_price.adapters.libp2p.builtin.negotiation import propose
from gossip_price.adapters.libp2p.builtin.noise import PROTOCOL as NOISE
from gossip_price.adapters.libp2p.builtin.noise import Noise
from gossip_price.adapters.libp2p.builtin.yamux import PROTOCOL as YAMUX
from gossip_price.adapters.libp2p.builtin.yamux import Session, Stream
from gossip_price.adapters.libp2p.identity import Identity
from gossip_price.adapters.libp2p.limits import make_dht_protocol_id
from gossip_price.adapters.rate_limiter import LeakyBucket
from gossip_price.network.multiaddrs import Address
from hostile.attacker import Identity as Author
from hostile.attacker import make_frame
from support.p2p.p2p_network import (
    DOCUMENT,
    NETWORK,
    QUICK,
    RunningNode,
    peer_id,
    publish_until_received,
    run_node,
    run_star,
    secret,
    until,
)
from support.p2p.p2p_peer import MESHSUB, dial, listen, make_host, make_round_trip, run_peer

TOPIC = make_message_topic(NETWORK)
NON_MEMBER = 99
#: Nodes dial only their bootstrap node.
STAR = replace(QUICK, connections_wanted=0)


def sign(number: int, data: bytes, at_ns: int | None = None) -> Any:
    """Return a message signed by test node `number`, with a sequence number just after `at_ns`."""
    identity = Author(secret(number), DOCUMENT)
    if at_ns is not None:
        identity._sequence = at_ns
    return identity.sign_message(data)


@pytest.mark.slow
async def test_malformed_dht_response_is_not_counted_as_bug() -> None:
    requested = 0

    async def respond(stream: Stream) -> None:
        nonlocal requested
        requested += 1
        stream.write(b"\x04\xff\xff\xff\xff")

    async with run_node(1) as node, run_peer(2, node, {make_dht_protocol_id(NETWORK): respond}):
        await until(lambda: requested >= 2)
        assert node.count("bugs") == 0


async def test_malformed_handshake_is_not_counted_as_bug() -> None:
    async with run_node(1) as node:
        reader, writer = await asyncio.open_connection("127.0.0.1", node.port)
        writer.write(b"\x13/multistream/1.0.0\n\x07/noise\n" + b"\0\x30" + bytes(range(48)))
        await reader.readuntil(b"/noise\n")
        writer.write(b"\0\x60" + bytes(96))
        await reader.read()
        writer.close()
        assert node.count("bugs") == 0


async def test_pending_handshake_limit_applies_to_simultaneous_connections() -> None:
    tuning = replace(QUICK, pending_per_ip=8, upgrade_timeout_s=60.0)
    async with run_node(1, tuning=tuning) as node:
        with ExitStack() as stack:
            sockets = [
                stack.enter_context(socket.create_connection(("127.0.0.1", node.port)))
                for _ in range(40)  # The loop is blocked, so it accepts them all in one iteration.
            ]
            for each in sockets:
                each.setblocking(False)
            await until(lambda: sum(map(is_closed_by_peer, sockets)) == 32)


def is_closed_by_peer(ours: socket.socket) -> bool:
    try:
        while ours.recv(1024):
            pass
    except BlockingIOError:
        return False
    except ConnectionError:
        pass
    return True


@pytest.mark.parametrize("part", ["seqno", "key", "signature"])
async def test_rejects_message_with_oversized_metadata(part: str) -> None:
    async with run_node(1) as node, run_peer(2, node) as (host, peer):
        message = sign(2, b"small")
        setattr(message, part, bytes(100_000))
        stream = await host.open(peer, [MESHSUB])
        stream.write(make_frame(message))
        stream.write(make_frame(sign(2, b"next")))
        await until(lambda: b"next" in node.payloads)
        assert node.payloads == {b"next"}
        assert node.count("malformed") == 1


async def test_does_not_request_oversized_message_ids() -> None:
    frames: list[Any] = []
    async with run_node(1) as node, run_peer(2, node, {MESHSUB: listen(frames)}) as (host, peer):
        stream = await host.open(peer, [MESHSUB])
        await until(lambda: bool(frames))  # The node can request only once it has its own stream.
        control = rpc_pb2.ControlMessage()
        honest = b"an id of the usual length"
        control.ihave.add(topicID=TOPIC, messageIDs=[bytes(100_000), honest])
        stream.write(make_frame(control=control))
        await until(lambda: any(frame.control.iwant for frame in frames))
        (requested,) = [each for frame in frames for each in frame.control.iwant]
        assert list(requested.messageIDs) == [honest]


@pytest.mark.slow
async def test_rejected_message_is_not_advertised_in_ihave() -> None:
    def admit(_author: str, data: bytes) -> bool:
        return data != b"bad"

    frames: list[Any] = []
    async with (
        run_node(1, admit, tuning=STAR) as node,
        run_peer(3, node, {MESHSUB: listen(frames)}) as (host, peer),
        run_peer(2, node) as (author, _),
    ):
        (await host.open(peer, [MESHSUB])).write(make_frame(subscribe=[TOPIC]))
        bad = sign(2, b"bad")
        good = sign(2, b"good")
        (await author.open(peer, [MESHSUB])).write(make_frame(bad, good))
        good_id = good.from_id + good.seqno
        await until(lambda: good_id in list_advertised_ids(frames))
        assert bad.from_id + bad.seqno not in list_advertised_ids(frames)


def list_advertised_ids(frames: list[Any]) -> set[bytes]:
    return {id_ for frame in frames for each in frame.control.ihave for id_ in each.messageIDs}


async def test_replay_window_cannot_be_moved_back_in_small_steps() -> None:
    async with run_node(1, tuning=STAR) as node, run_peer(3, node) as (host, peer):
        now = time.time_ns()
        step = 50 * 10**9
        stream = await host.open(peer, [MESHSUB])
        for number in range(4):
            stream.write(make_frame(sign(2, b"%d" % number, now - number * step)))
        stream.write(make_frame(sign(3, b"end")))
        await until(lambda: b"end" in node.payloads)
        assert node.payloads == {b"0", b"1", b"end"}


async def test_author_rate_limit_applies_to_forwarded_messages() -> None:
    async with run_node(1, tuning=STAR) as node, run_peer(3, node) as (host, peer):
        stream = await host.open(peer, [MESHSUB])
        identity = Author(secret(2), DOCUMENT)
        for _ in range(8):
            stream.write(make_frame(*(identity.sign_message(b"more") for _ in range(200))))
        stream.write(make_frame(sign(3, b"end")))
        await until(lambda: b"end" in node.payloads)
        assert node.count("excess") > 0


async def test_new_inbound_gossip_stream_replaces_the_old_one() -> None:
    async with run_node(1) as node, run_peer(2, node) as (host, peer):
        older = await host.open(peer, [MESHSUB])
        older.write(b"\xff\xff\x20" + bytes(1000))  # An incomplete frame occupies memory.
        newer = await host.open(peer, [MESHSUB])
        await until(lambda: older.reason is not None)
        newer.write(make_frame(sign(2, b"heard")))
        await until(lambda: b"heard" in node.payloads)


@pytest.mark.slow
async def test_reset_gossip_stream_is_reopened_after_a_delay() -> None:
    opened = 0

    async def reset(stream: Stream) -> None:
        nonlocal opened
        opened += 1
        await stream.read(1)
        stream.reset()

    async with run_node(1) as node, run_peer(2, node, {MESHSUB: reset}) as (host, peer):
        await until(lambda: opened == 1)
        await make_round_trip(host, peer)
        assert opened == 1
        await until(lambda: opened == 2)


async def test_repeated_reconnects_leak_no_tasks(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async with run_node(1) as node:
        host = make_host(2)
        monkeypatch.setattr(host, "_accept_stream", lambda _stream: None)  # never negotiates
        for _ in range(20):
            await dial(host, node)
        tasks = node.transport._host._tasks
        await until(lambda: len(tasks) <= 5)  # Only two connections remain.
        await host.aclose()
        await until(lambda: not tasks)


async def test_peer_that_disconnects_during_stream_negotiation_is_removed() -> None:
    async def negotiate_and_close(stream: Stream) -> None:
        stream.session.close("test disconnect")

    async with run_node(1) as node:
        for _ in range(5):
            async with run_peer(2, node, {MESHSUB: negotiate_and_close}):
                await until(lambda: not node.transport.get_peers())
        await until(lambda: not node.transport._host._tasks)
        assert node.transport._gossip._streams.peers == {}


async def test_dial_tries_next_resolved_address_after_timeout(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent:
        async with run_node(1) as node:
            ports = (silent.getsockname()[1], node.port)

            async def resolve(_address: Address) -> list[Address]:
                return [Address("ip4", "127.0.0.1", port) for port in ports]

            monkeypatch.setattr(connector, "resolve", resolve)
            named = f"/dns/node.example/tcp/1/p2p/{peer_id(1)}"
            tuning = replace(QUICK, dial_timeout_s=0.5)
            async with run_node(2, bootstrap=(named,), tuning=tuning) as dialer:
                await until(lambda: peer_id(1) in dialer.transport.get_peers())


async def test_slow_reader_is_disconnected_at_total_buffer_limit(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def never_read(_stream: Stream) -> None:
        await asyncio.Event().wait()

    tuning = replace(QUICK, ping_interval_s=0.1)
    async with run_star(2, tuning=tuning) as (hub, honest):
        monkeypatch.setattr("gossip_price.adapters.libp2p.transport.BUFFERED_BYTES_MAX", 1 << 20)
        async with run_peer(3, hub, {MESHSUB: never_read}) as (host, peer):
            (await host.open(peer, [MESHSUB])).write(make_frame(subscribe=[TOPIC]))
            await publish_until_received(honest, [hub], b"path")
            for number in range(5):
                await publish_to(honest, hub, bytes([number]) * 400_000)
            await until(lambda: peer_id(3) not in hub.transport.get_peers())
            assert peer_id(2) in hub.transport.get_peers()
            await publish_until_received(hub, [honest], b"go on")


async def test_thousands_of_empty_frames_are_ignored() -> None:
    async with run_node(1) as node, run_peer(2, node) as (host, peer):
        (await host.open(peer, [MESHSUB])).write(bytes(100_000) + make_frame(sign(2, b"end")))
        await until(lambda: b"end" in node.payloads)
        assert node.count("bans") == 0


def get_cpu_limiter(session: Any) -> LeakyBucket:
    return (session._channel if isinstance(session, Session) else session.tasks).cpu_limiter


async def test_reconnecting_does_not_reset_processing_time_limit() -> None:
    async with run_node(1) as node:
        limiters = set()
        for _ in range(2):
            async with run_peer(2, node):
                await until(lambda: peer_id(2) in node.transport.get_peers())
                (session,) = node.transport._host.sessions[peer_id(2)]
                limiters.add(get_cpu_limiter(session))
            await until(lambda: not node.transport.get_peers())
        assert len(limiters) == 1


async def test_handshake_rate_limit_applies_per_ip_address(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("gossip_price.adapters.libp2p.base_host.HANDSHAKES_BURST", 8)
    monkeypatch.setattr("gossip_price.adapters.libp2p.base_host.HANDSHAKES_RATE", 0.001)
    async with run_node(1, listen=("/ip4/0.0.0.0/tcp/0",)) as node:
        with ExitStack() as stack:
            for source, is_refused in (*[("127.0.0.2", False)] * 8, ("127.0.0.2", True)):
                reader, writer = await asyncio.open_connection(
                    "127.0.0.1", node.port, local_addr=(source, 0)
                )
                stack.callback(writer.close)
                assert await read_greeting(reader) == (b"" if is_refused else GREETING)
            async with run_peer(2, node):  # from 127.0.0.1
                await until(lambda: peer_id(2) in node.transport.get_peers())


GREETING = b"\x13/multistream/1.0.0\n"


async def read_greeting(reader: asyncio.StreamReader) -> bytes:
    try:
        return await reader.read(len(GREETING))
    except ConnectionError:
        return b""


@pytest.mark.slow
async def test_disconnecting_slow_reader_during_publish_does_not_affect_others(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def open_the_window(stream: Stream) -> None:
        stream.session.send(1, 0, stream._id, 2**31)
        await asyncio.Event().wait()

    monkeypatch.setattr("gossip_price.adapters.libp2p.builtin.channel.UNSENT_MAX", 1 << 20)
    async with (
        run_star(2) as (hub, honest),
        run_peer(3, hub, {MESHSUB: open_the_window}) as (host, peer),
    ):
        (await host.open(peer, [MESHSUB])).write(make_frame(subscribe=[TOPIC]))
        await publish_until_received(hub, [honest], b"path")
        host.sessions[peer][0]._channel._transport.pause_reading()
        number = 0
        while peer_id(3) in hub.transport.get_peers():
            number += 1
            await publish_to(honest, hub, b"%d" % number + bytes(500_000))
        assert peer_id(2) in hub.transport.get_peers()


async def test_non_member_limit_applies_to_concurrent_handshakes() -> None:
    tuning = replace(QUICK, non_members_max=1)
    async with run_node(1, open_access=True, tuning=tuning) as node:
        authenticated = [await authenticate(node, NON_MEMBER + number) for number in range(3)]
        for channel in authenticated:
            with suppress(ConnectionError):
                await propose(channel, [YAMUX])
                await channel.read(1)  # Wait for the first Yamux byte or the disconnect.
        assert len(node.transport.get_peers()) == 1
        for channel in authenticated:
            channel.abort("done")
        await until(lambda: not node.transport.get_peers())


async def authenticate(node: RunningNode, number: int) -> Channel:
    """Connect and complete the Noise handshake, but do not negotiate the multiplexer."""
    loop = asyncio.get_running_loop()
    _, channel = await loop.create_connection(Channel, "127.0.0.1", node.port)
    await propose(channel, [NOISE])
    await Noise(Identity(secret(number))).secure(channel, is_initiator=True)
    return channel


async def test_reading_is_paused_for_peer_that_floods_pings() -> None:
    async with run_node(1) as node, run_peer(2, node) as (host, peer):
        await until(lambda: peer_id(2) in node.transport.get_peers())
        (session,) = node.transport._host.sessions[peer_id(2)]
        session.set_cpu_limiter(LeakyBucket(rate=1e-6, burst=0.05))
        stream = await host.open(peer, ["/ipfs/ping/1.0.0"])
        for _ in range(10_000):
            stream.write(bytes(32 * 100))
            try:
                await asyncio.wait_for(stream.read(32 * 100), 0.5)
            except TimeoutError:
                if get_cpu_limiter(session).get_delay_s(0):
                    break
        else:
            pytest.fail("the node answered every ping")
        assert not session.is_closed
        async with run_peer(3, node) as (other, _):
            await make_round_trip(other, peer)


async def publish_to(receiver: RunningNode, sender: RunningNode, data: bytes) -> None:
    await sender.transport.publish(data)
    await until(lambda: data in receiver.payloads)
