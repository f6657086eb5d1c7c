"""Forwarding around dead links, along chains, and for authors that send to only some peers."""

from __future__ import annotations

from contextlib import AsyncExitStack
from dataclasses import replace
from functools import partial

import pytest

from support.p2p.p2p_network import (
    QUICK,
    RunningNode,
    peer_id,
    publish_until_received,
    run_node,
    until,
)
from support.p2p.p2p_relay import run_relay

#: Nodes dial only their bootstrap nodes, and pings are too rare to detect a dead link in a test.
FIXED = replace(QUICK, connections_wanted=0, ping_interval_s=60.0)


def is_connected(node: RunningNode, *numbers: int) -> bool:
    return node.transport.get_peers() == {peer_id(number) for number in numbers}


@pytest.mark.slow
async def test_no_message_is_lost_when_a_link_dies_silently() -> None:
    async with (
        run_node(1, tuning=FIXED) as author,
        run_relay(author.port) as relay,
        run_node(2, bootstrap=(author.address,), tuning=FIXED) as honest,
    ):
        by_relay = f"/ip4/127.0.0.1/tcp/{relay.port}/p2p/{peer_id(1)}"
        async with run_node(3, bootstrap=(by_relay, honest.address), tuning=FIXED) as cut_off:
            await until(partial(is_connected, cut_off, 1, 2))
            await publish_until_received(author, [honest, cut_off], b"path")
            relay.is_open = False
            for number in range(5):
                data = b"behind a dead link %d" % number
                await author.transport.publish(data)
                await until(partial(_has, cut_off, data), seconds=5)
            assert is_connected(cut_off, 1, 2)  # The dead link has not been detected yet.


def _has(node: RunningNode, data: bytes) -> bool:
    return data in node.payloads


@pytest.mark.transports("builtin", "py-libp2p", "mixed")
async def test_message_crosses_a_chain_of_nodes_and_keeps_its_author() -> None:
    async with AsyncExitStack() as stack:
        nodes = [await stack.enter_async_context(run_node(1, tuning=FIXED))]
        for number in range(2, 7):
            bootstrap = (nodes[-1].address,)
            node = run_node(number, bootstrap=bootstrap, tuning=FIXED)
            nodes.append(await stack.enter_async_context(node))
        await publish_until_received(nodes[0], nodes[1:], b"along")
        assert {author for author, _ in nodes[-1].received} == {peer_id(1)}


@pytest.mark.slow
async def test_message_reaches_peer_that_its_author_skips() -> None:
    async with (
        run_node(1, tuning=FIXED) as author,
        run_node(2, bootstrap=(author.address,), tuning=FIXED) as favoured,
        run_node(3, bootstrap=(author.address, favoured.address), tuning=FIXED) as ignored,
    ):
        await publish_until_received(author, [favoured, ignored], b"path")
        (peer,) = author.transport._gossip._streams.peers[peer_id(3)]
        peer.stream = None  # Stay connected, but send nothing to node 3.
        await author.transport.publish(b"not for everybody")
        await until(partial(_has, ignored, b"not for everybody"))


@pytest.mark.slow
async def test_gossip_resumes_after_partition_heals() -> None:
    async with AsyncExitStack() as stack:
        quick = replace(QUICK, ping_interval_s=0.2)
        # The relay is the only path, because both nodes announce a dead address.
        dead = ("/ip4/127.0.0.1/tcp/1",)
        left = await stack.enter_async_context(run_node(1, tuning=quick, announce=dead))
        relay = await stack.enter_async_context(run_relay(left.port))
        bridge = f"/ip4/127.0.0.1/tcp/{relay.port}/p2p/{peer_id(1)}"
        right = await stack.enter_async_context(
            run_node(2, bootstrap=(bridge,), tuning=quick, announce=dead)
        )
        await publish_until_received(left, [right], b"whole")
        relay.is_open = False
        await until(lambda: not left.transport.get_peers() and not right.transport.get_peers())
        await left.transport.publish(b"said while apart")
        relay.is_open = True
        await publish_until_received(left, [right], b"one again")
        await publish_until_received(right, [left], b"both ways")
