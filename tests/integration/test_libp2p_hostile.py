"""Small versions of the attacks in tests/hostile, against one transport with one honest peer.

The attacker is a stock py-libp2p host or a raw socket in a separate process.
"""

from __future__ import annotations

import asyncio
import os
from typing import NamedTuple

import pytest

from hostile.attack_process import Attack, AttackProcess, Order
from hostile.memory import PeakMemory
from support.p2p.p2p_network import (
    DOCUMENT,
    RunningNode,
    peer_id,
    publish_until_received,
    run_star,
    secret,
)

pytestmark = pytest.mark.slow

#: Allowed memory growth of this process, which runs both the hub and the honest peer.
GROWTH_MB_MAX = 48
#: Allowed round-trip time. It is generous because frames block the loop and the host may be busy.
ROUND_TRIP_S_MAX = 4.0


class Impact(NamedTuple):
    grown_mb: int
    #: The longest round trip between the two honest nodes.
    round_trip_s: float


async def attack(
    hub: RunningNode, honest: RunningNode, attack: Attack, seconds: float = 4.0
) -> Impact:
    """Attack the hub as member 3 while the honest nodes exchange messages; return the impact."""
    loop = asyncio.get_running_loop()
    round_trips: list[float] = []
    nodes = [{"p2p": hub.address}]
    document = DOCUMENT.canonical.decode()
    order = Order(attack.name, attack.options, nodes, document, secret(3).hex(), "", seconds)
    with AttackProcess(order) as process:
        await asyncio.to_thread(process.wait_ready)
        memory = PeakMemory(os.getpid())
        process.begin()
        while process.is_running():
            begin = loop.time()
            payload = f"word {len(round_trips)}:".encode()
            await publish_until_received(honest, [hub], payload)
            await publish_until_received(hub, [honest], payload)
            round_trips.append(loop.time() - begin)
        process.wait()
    return Impact(memory.read_mb() - memory.before_mb, max(round_trips))


async def test_oversized_multistream_message_is_not_buffered() -> None:
    """Each of 20 unauthenticated connections sends 8 MB of a message declared as 16 MB."""
    endless = Attack("send_endless_lines", {"announced": 16 << 20, "connections": 20})
    async with run_star(2) as (hub, honest):
        assert (await attack(hub, honest, endless)).grown_mb < GROWTH_MB_MAX


async def test_frame_with_thousands_of_messages_does_not_stall_gossip() -> None:
    tiny = Attack("send_tiny_messages", {"messages": 4500})
    async with run_star(2) as (hub, honest):
        assert (await attack(hub, honest, tiny)).round_trip_s < ROUND_TRIP_S_MAX


async def test_padded_message_does_not_disconnect_honest_peers() -> None:
    padded = Attack("flood", {"kind": "padded", "rate": 2})
    async with run_star(2) as (hub, honest):
        (before,) = honest.transport.get_connections()
        await attack(hub, honest, padded)
        since = {each.peer: each.since_ms for each in honest.transport.get_connections()}
        assert since.get(peer_id(1)) == before.since_ms


async def test_repeated_iwant_does_not_grow_memory() -> None:
    wanted = Attack("want_one_message", {"times": 2688})
    async with run_star(2) as (hub, honest):
        assert (await attack(hub, honest, wanted)).grown_mb < GROWTH_MB_MAX


async def test_data_beyond_the_receive_window_is_not_buffered() -> None:
    beyond = Attack("ignore_window", {"megabytes": 150})
    async with run_star(2) as (hub, honest):
        assert (await attack(hub, honest, beyond)).grown_mb < GROWTH_MB_MAX


async def test_abandoned_streams_do_not_stall_gossip_or_grow_memory() -> None:
    left = Attack("open_streams", {"rate": 2000, "half_negotiated": True})
    async with run_star(2) as (hub, honest):
        impact = await attack(hub, honest, left)
        assert impact.grown_mb < GROWTH_MB_MAX
        assert impact.round_trip_s < ROUND_TRIP_S_MAX
