"""The pusher on generated chains that limit a transaction's size or ask for more than its limit.

The pusher is real. The chain and the nodes are imitations, on a virtual clock.
"""

from __future__ import annotations

import math
import random
import re
from contextlib import closing, contextmanager

import pytest

from gossip_price.pusher.loop import PushLoop
from support.evm.evm_rpc import GWEI, RpcError, decode_transaction
from support.evm.push_world import FEE_MAX, LARGE_FEE_MAX, PushWorld, name_pairs

SEND = "eth_sendRawTransaction"


class Run:
    """A pusher that polls every `every_s` seconds or, with `has_loop`, when its loop would."""

    def __init__(self, world, *, every_s=5, has_loop=False, **options):
        self.world = world
        self.chain = world.chain
        self.pusher = world.start(heartbeat_s=10**9, **options)
        self.loop = PushLoop(self.pusher, every_s, str, lambda: world.now)
        self.every_s = every_s
        self.has_loop = has_loop

    def step(self):
        self.pusher.poll()
        delay_s = self.loop.choose_delay()[0] if self.has_loop else self.every_s
        self.world.now += math.ceil(delay_s)
        self.chain.mine()

    def wait(self, seconds):
        end = self.world.now + seconds
        while self.world.now < end:
            self.step()

    def deliver(self, dollars):
        """Return how many transactions an update of all pairs takes."""
        before = len(self.chain.list_mined(succeeded=True))
        self.world.now += 15
        self.world.prove(dollars)
        pairs = self.world.active.document.pairs
        for _ in range(50 + 20 * len(pairs)):
            self.step()
            if all(self.world.dollars(pair) == dollars for pair in pairs):
                return len(self.chain.list_mined(succeeded=True)) - before
        raise AssertionError(f"the prices never arrive: {self.pusher.status}")


@contextmanager
def open_world(pairs):
    with closing(PushWorld(name_pairs(pairs))) as world:
        world.chain.auto_mine = False
        world.chain.evict_s = math.inf
        world.chain.submit(world.prove(3000))
        yield world


def choose_pace(rng):
    return {"every_s": rng.choice([1, 5, 60, 600, 86_400]), "has_loop": rng.random() < 0.5}


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(10))
def test_updates_are_whole_again_minutes_after_a_restart_of_the_chain(seed):
    rng = random.Random(seed)  # noqa: S311  # seeded
    with open_world(rng.choice([2, 7, 40])) as world:
        run = Run(world, every_s=rng.choice([1, 5, 30]), has_loop=rng.random() < 0.5)
        world.chain.fail(SEND, "exceeds block gas limit")
        world.now += 15
        world.prove(3030)
        run.wait(rng.choice([1, 20, 120, 900]))
        del world.chain.overrides[SEND]
        for rise in range(8):  # some pair is always due while the updates are split
            world.prove(4000 + 100 * rise)
            run.wait(30)
        assert run.deliver(3060) == 1


def test_split_also_ends_if_the_price_moves_back_during_the_restart():
    with open_world(8) as world:
        run = Run(world)
        world.chain.fail(SEND, "exceeds block gas limit")
        for dollars in (3030, 3000):
            world.now += 15
            world.prove(dollars)
            run.wait(60)
        del world.chain.overrides[SEND]
        run.wait(120)
        assert run.deliver(3060) == 1


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(12))
def test_real_size_limit_delivers_at_any_pace(seed):
    rng = random.Random(seed)  # noqa: S311  # seeded
    with open_world(rng.choice([8, 20])) as world:
        world.chain.transaction_gas_max = rng.choice([80_000, 100_000, 150_000])
        run = Run(world, **choose_pace(rng))
        assert run.deliver(3030) > 1
        world.now += rng.choice([0, 100, 4000])
        assert run.deliver(3060) > 1


def test_fee_cap_is_not_rediscovered_within_the_hour():
    with open_world(8) as world:
        world.chain.fee_cap = 100_000 * 21 * GWEI
        run = Run(world)
        assert run.deliver(3030) > 1
        world.now += 3000
        before = len(world.chain.received)
        assert run.deliver(3060) == len(world.chain.received) - before > 1


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(16))
def test_minimum_above_the_limit_is_named_and_the_advice_delivers(seed):
    rng = random.Random(seed)  # noqa: S311  # seeded
    minimum_gwei = rng.choice([101, 110, 500, 4250])
    is_rejecting = rng.random() < 0.3
    options = {"large_move_fee_max": rng.choice([None, 10 * LARGE_FEE_MAX]), "every_s": 30}

    def check_and_send(send, raw):
        if is_rejecting and decode_transaction(raw)["maxFeePerGas"] < minimum_gwei * GWEI:
            raise RpcError("provided fee < minimum global fee: insufficient fee")
        return send(raw)

    with open_world(1) as world:
        chain = world.chain
        chain.base_fee = rng.choice([None, 0, 7])
        chain.tip = 0
        chain.block_tip_min = minimum_gwei * GWEI - (chain.base_fee or 0)
        chain.overrides = {"eth_gasPrice": lambda _: hex(minimum_gwei * GWEI), SEND: check_and_send}
        details = []
        for _ in range(2):  # after a restart, the pending offer is unknown
            run = Run(world, **options)
            for _ in range(80):
                world.prove(3030)
                run.step()
                details += run.pusher.status.problems.values()

        assert details
        assert all(f"asks for {minimum_gwei} gwei" in detail for detail in details)
        advised = [int(one) for one in re.findall(r"--fee-max to (\d+)", str(details))]
        assert all(gwei >= minimum_gwei for gwei in advised)
        assert all(one.tip <= FEE_MAX for one in chain.received)
        fee_max = min(advised, default=minimum_gwei) * GWEI
        assert Run(world, fee_max=fee_max, **options).deliver(3060) == 1
