"""Periodic tasks wake a process together, and keep their periods."""

import asyncio
from itertools import pairwise

import pytest

from gossip_price.system.ticks import wait_for_tick
from support.sources.simulated_loop import simulate


def test_tasks_that_start_apart_share_their_ticks():
    async def list_ticks(loop, start_s, period_s):
        await asyncio.sleep(start_s)
        ticks = []
        while loop.time() < 60:
            await wait_for_tick(period_s)
            ticks.append(loop.time())
            await asyncio.sleep(0.3)  # the work takes time
        return ticks

    async def main(loop):
        return await asyncio.gather(list_ticks(loop, 0, 2.5), list_ticks(loop, 1.7, 5))

    short, long = simulate(main)
    assert all(later - earlier == pytest.approx(5) for earlier, later in pairwise(long))
    assert all(pytest.approx(tick) in short for tick in long[:-1])


@pytest.mark.parametrize("stall_s", [0, 2.4, 2.6, 4.99, 3600.1])
def test_wait_after_a_stall_is_within_half_a_period_of_the_usual(stall_s):
    async def main(loop):
        await wait_for_tick(5)
        await asyncio.sleep(stall_s)
        resumed_s = loop.time()
        await wait_for_tick(5)
        return loop.time() - resumed_s

    assert 2.5 <= simulate(main) <= 7.5
