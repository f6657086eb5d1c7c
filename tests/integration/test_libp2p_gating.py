"""Connection gating, bans, and resilience against malformed input from admitted peers."""

from __future__ import annotations

import asyncio
import socket
from contextlib import ExitStack
from dataclasses import replace

import pytest
from libp2p.pubsub.pb import rpc_pb2

from gossip_price.adapters.libp2p.announcement import make_message_topic
from support.p2p.p2p_hostile import send_frames, send_invalid_yamux_frames, visit
from support.p2p.p2p_network import (
    MEMBERS,
    NETWORK,
    QUICK,
    peer_id,
    publish_until_received,
    run_node,
    run_star,
    until,
)

NON_MEMBER = 99


@pytest.mark.slow
async def test_accepts_noise_and_refuses_plaintext() -> None:
    async with run_node(1) as node:
        assert await visit(node.address, [2]) == [True]
        assert await visit(node.address, [2], plaintext=True) == [False]


@pytest.mark.slow
async def test_refuses_inbound_connection_from_non_member() -> None:
    async with run_node(1) as node:
        assert await visit(node.address, [NON_MEMBER]) == [False]
        assert node.transport.get_peers() == frozenset()
        assert node.count("refused_peers") >= 1


async def test_dial_fails_on_peer_id_mismatch() -> None:
    async with run_node(1) as node:
        peerstore = {peer_id(3): (node.address.split("/p2p/")[0],)}
        async with run_node(2, known_peers=peerstore) as dialer:
            await until(lambda: dialer.count("dial_failures") >= 1)
            assert dialer.transport.get_peers() == frozenset()


async def test_does_not_dial_non_member() -> None:
    async with run_node(NON_MEMBER, allowed=MEMBERS | {peer_id(NON_MEMBER)}) as non_member:
        peerstore = {
            peer_id(NON_MEMBER): (non_member.address,),
            peer_id(3): ("/ip4/127.0.0.1/tcp/1",),
        }
        async with run_node(2, known_peers=peerstore) as node:
            await until(lambda: node.count("dial_failures") >= 2)
            assert non_member.count("refused_peers") == 0
            assert node.count("redials") == node.count("dials") - 1


async def test_admit_disconnects_removed_peers_and_accepts_added_ones() -> None:
    async with run_star(2) as (hub, leaver):
        hub.transport.admit(frozenset({peer_id(3)}))
        await until(lambda: peer_id(2) not in hub.transport.get_peers())
        async with run_node(3, bootstrap=(hub.address,)) as newcomer:
            await publish_until_received(newcomer, [hub], b"here")
        hub.transport.admit(MEMBERS)
        await until(lambda: peer_id(2) in hub.transport.get_peers())
        await publish_until_received(leaver, [hub], b"back")


@pytest.mark.slow
async def test_open_network_admits_non_members_and_reserves_room_for_members() -> None:
    crowded = replace(QUICK, non_members_max=0)
    async with run_node(1, open_access=True) as node:
        assert await visit(node.address, [NON_MEMBER]) == [True]
    async with run_node(1, open_access=True, tuning=crowded) as node:
        assert await visit(node.address, [NON_MEMBER, 2]) == [False, True]


@pytest.mark.slow
async def test_penalized_peer_is_disconnected_and_banned_temporarily() -> None:
    tuning = replace(QUICK, ban_s=1.0)
    async with run_star(2, tuning=tuning) as (hub, offender):
        hub.transport.penalize(peer_id(2), "a test")
        await until(lambda: peer_id(2) not in hub.transport.get_peers())
        assert hub.count("bans") == 1
        assert peer_id(2) not in hub.transport.get_peers()
        await until(lambda: hub.count("refused_peers") >= 1)
        await publish_until_received(offender, [hub], b"served")


def _message(author: bytes, key: bytes) -> bytes:
    message = rpc_pb2.Message(
        topicIDs=[make_message_topic(NETWORK)],
        from_id=author,
        key=key,
        data=b"x",
        seqno=b"1",
        signature=b"s",
    )
    return bytes(rpc_pb2.RPC(publish=[message]).SerializeToString())


@pytest.mark.slow
@pytest.mark.parametrize(
    "frame",
    [
        b"\xff\xff\xff\xff",
        _message(author=b"", key=b"k"),
        _message(author=b"\x12\x20ab", key=b"\xff" * 8),
    ],
    ids=["no protobuf", "no author", "no key"],
)
async def test_node_survives_malformed_pubsub_frames(frame: bytes) -> None:
    assert len(frame) < 128
    async with run_star(2) as (hub, honest):
        await visit(hub.address, [3], send_frames(frame))
        await publish_until_received(honest, [hub], b"alive")
        assert hub.count("malformed") >= 1


async def test_node_survives_invalid_yamux_frames() -> None:
    async with run_star(2) as (hub, honest):
        await visit(hub.address, [3], send_invalid_yamux_frames)
        await publish_until_received(honest, [hub], b"alive")


@pytest.mark.slow
async def test_closed_connections_release_their_slots() -> None:
    # If slots leaked, only the first 8 of the 12 peers could connect.
    tuning = replace(QUICK, connections_max=8)
    async with run_node(1, tuning=tuning) as node:
        assert await visit(node.address, list(range(2, 14))) == [True] * 12


@pytest.mark.slow
async def test_idle_sockets_do_not_lock_out_members() -> None:
    tuning = replace(QUICK, connections_max=8, pending_per_ip=8, upgrade_timeout_s=60.0)
    async with run_node(1, tuning=tuning) as node:
        with ExitStack() as stack:
            for _ in range(40):
                stack.enter_context(socket.create_connection(("127.0.0.1", node.port)))
            assert await visit(node.address, [2, 3]) == [True, True]


@pytest.mark.slow
async def test_refused_non_members_leave_no_connections() -> None:
    async with run_node(1) as node:
        refused = await asyncio.gather(*(visit(node.address, [NON_MEMBER + n]) for n in range(4)))
        assert refused == [[False]] * 4
        await until(lambda: node.transport.get_peers() == frozenset())
