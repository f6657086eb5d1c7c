"""Pubsub streams with peers that use several connections, or do not support pubsub."""

from __future__ import annotations

import asyncio
from contextlib import AsyncExitStack
from typing import Any

import pytest

from gossip_price.adapters.libp2p import gossip_streams
from gossip_price.adapters.libp2p.announcement import make_message_topic
from gossip_price.adapters.libp2p.builtin.yamux import Stream
from gossip_price.adapters.libp2p.delimited import encode_delimited
from gossip_price.adapters.libp2p.schemas import PubsubFrame
from support.p2p.p2p_network import NETWORK, run_node, until
from support.p2p.p2p_peer import MESHSUB, listen, run_peer

RETRY_S = 0.01


@pytest.fixture(autouse=True)
def _retry_quickly(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(gossip_streams, "RETRY_S", RETRY_S)


@pytest.mark.parametrize("sending", [0, 1])
async def test_two_connections_of_one_go_process_settle_on_one_stream(sending: int) -> None:
    """Like go-libp2p, the peer has a Noise key per connection and keeps only the newest stream."""
    streams: list[Stream] = []
    frames: list[object] = []

    async def keep_newest(stream: Stream) -> None:
        if streams:
            streams[-1].reset()
        streams.append(stream)
        await listen(frames)(stream)

    async with run_node(1) as node, AsyncExitStack() as stack:
        connections = [
            await stack.enter_async_context(run_peer(2, node, {MESHSUB: keep_newest}))
            for _ in range(2)
        ]
        host, name = connections[sending]
        subscription = {"subscribe": True, "topicid": make_message_topic(NETWORK)}
        outbound = await host.open(name, [MESHSUB])
        outbound.write(encode_delimited(PubsubFrame(subscriptions=[subscription])))
        await node.transport.publish(b"settled")
        await until(lambda: "settled" in str(frames))
        await asyncio.sleep(30 * RETRY_S)
        assert len(streams) <= 3
        assert streams[-1].session is outbound.session
        # The other connection takes over when this one closes.
        await host.aclose()
        await until(lambda: streams[-1].reason is None)


async def test_refused_stream_is_retried_with_backoff() -> None:
    attempts: list[float] = []

    async def refuse(stream: Stream) -> None:
        attempts.append(asyncio.get_running_loop().time())
        stream.reset()

    async with run_node(1) as node, run_peer(2, node, {MESHSUB: refuse}):
        await until(lambda: len(attempts) >= 6)
        assert attempts[5] - attempts[4] >= 15 * RETRY_S


async def test_subscriptions_are_repeated_when_the_peer_replaces_its_stream() -> None:
    frames: list[Any] = []
    async with run_node(1) as node, run_peer(2, node, {MESHSUB: listen(frames)}) as (host, name):
        await until(lambda: any(frame.subscriptions for frame in frames))
        frames.clear()
        await host.open(name, [MESHSUB])
        await until(lambda: any(frame.subscriptions for frame in frames))
