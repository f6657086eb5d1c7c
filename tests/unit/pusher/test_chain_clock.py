"""The heartbeat on a chain whose clock differs from the members'."""

from __future__ import annotations

import pytest

from gossip_price.pusher.poll import Pusher
from support.evm.push_world import PushWorld


def play(world: PushWorld, pusher: Pusher, seconds: int, *, is_idle: bool) -> list[int]:
    """Prove an unchanged price in each round, and return the times of the updates."""
    start = world.chain.now_s()
    for _ in range(seconds // 15):
        world.now += 15
        world.prove(3000)
        if not is_idle:
            world.chain.mine()
        assert not world.run(pusher, 2, 0)
    return [one.time - start for one in world.chain.received]


@pytest.mark.parametrize("is_idle", [False, True])
@pytest.mark.parametrize(
    ("version", "lag_s", "updates"), [(3, 3000, [15, 135]), (2, 60, [60]), (1, 3000, [120])]
)
def test_price_is_renewed_after_the_chain_catches_up(
    make_world, version, lag_s, updates, is_idle
) -> None:
    world = make_world(version=version)
    world.chain.now_s = lambda: world.now - lag_s
    world.chain.submit(world.prove(3000))
    world.chain.now_s = lambda: world.now
    world.chain.mine()
    pusher = world.start(heartbeat_s=120)
    pusher.poll()
    assert play(world, pusher, 150, is_idle=is_idle) == updates


@pytest.mark.parametrize("is_idle", [False, True])
@pytest.mark.parametrize("version", [1, 3])
@pytest.mark.parametrize(
    ("lead_s", "every_s"), [(-3000, 120), (0, 120), (2, 120), (30, 90), (119, 60), (3000, 120)]
)
def test_steady_skew_causes_no_useless_updates(
    make_world, version, lead_s, every_s, is_idle
) -> None:
    world = make_world(version=version)
    world.chain.now_s = lambda: world.now + lead_s
    world.chain.submit(world.prove(3000))
    pusher = world.start(heartbeat_s=120)
    pusher.poll()
    assert play(world, pusher, 2 * every_s, is_idle=is_idle) == [every_s, 2 * every_s]
