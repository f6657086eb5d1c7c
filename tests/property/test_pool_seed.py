"""What the seed of `pool` markets achieves, against generated traders and crashes.

The members' price sources are real. The chain and its endpoint are imitations, on a simulated
clock. POOL_SEEDS=N runs more seeds.
"""

from __future__ import annotations

import asyncio
import math
import os
import random
from bisect import bisect
from itertools import accumulate

import pytest

from gossip_price.core.observations import compute_price
from support.sources.pool_chain import (
    BLOCK_GAPS,
    LIQUIDITY,
    Chain,
    PoolProvider,
    make_crash,
    make_market,
    make_source,
)
from support.sources.preset_world import START_S, Member, World, now_s
from support.sources.price_observer import ONE

PAIR = "P0-USDC"
SEEDS = range(int(os.environ.get("POOL_SEEDS", "3")))
pytestmark = [pytest.mark.slow, pytest.mark.parametrize("seed", SEEDS)]


def run(chain, members, interval_s, end_s, seed):
    world = World(None, interval_s, seed=seed)
    world.providers = {name: PoolProvider(chain=chain) for name in ("chain", "spare")}
    world.run(members, [PAIR], end_s)


def make_member(pool_seed, lives=((0, math.inf),), names=("chain",), **changes):
    sources = [make_source([make_market(**changes)], name) for name in names]
    return Member(sources, lives, options={"pool_seed": pool_seed})


@pytest.mark.parametrize("blocks", BLOCK_GAPS)
def test_members_with_one_seed_lose_no_round_of_a_crash_across_restarts(seed, blocks):
    rng = random.Random(f"{seed} {blocks}")  # noqa: S311  # seeded
    chain = make_crash(rng, blocks, 1_500)
    pool_seed = rng.randbytes(32)
    # They restart one at a time, as in a rollout.
    stops_s = accumulate(rng.uniform(130, 300) for _ in range(4))
    members = [
        make_member(pool_seed, ((0, stop_s), (stop_s + rng.uniform(5, 60), math.inf)))
        for stop_s in stops_s
    ]
    run(chain, members, 60, 1_500, seed)
    for round_s in range(0, 1_500, 60):
        observed = [one.rounds[round_s].prices[PAIR] for one in members if round_s in one.rounds]
        right = chain.compute_median(round_s, seed=pool_seed)
        assert set(observed) == {right}, round_s
        assert compute_price(observed, 3, 100) == right


def test_process_without_a_seed_uses_one_for_all_its_sources_and_manifests(seed):
    chain = make_crash(random.Random(seed), "2 s", 1_200)  # noqa: S311  # seeded
    both = make_member(None, names=("chain", "spare"))
    reloaded = make_member(None)
    run(chain, [both, reloaded], 60, 1_200, seed)
    for round_s, seen in both.rounds.items():
        assert seen.results["chain", PAIR].price == seen.results["spare", PAIR].price
        assert seen.prices[PAIR] == reloaded.rounds[round_s].prices[PAIR] > 0


#: The blocks of a second that a trader attacks, and whether the pool is held after each.
TRICKS = {
    "pads the hold": [True] * 30 + [False],
    "holds the last block": [False] * 3 + [True],
}


@pytest.mark.parametrize("trick", TRICKS)
@pytest.mark.parametrize("place", ["start", "end", "spread"])
def test_trader_who_adds_blocks_wins_no_more_than_the_seconds_held_allow(seed, trick, place):
    rng = random.Random(f"{seed} {trick} {place}")  # noqa: S311  # seeded
    period_s, windows = 10, 60
    end_s = 9 * period_s * windows
    attacked = {"start": (1, 2), "end": (9, 0), "spread": rng.sample(range(period_s), 2)}[place]
    chain = Chain(rng, "2 s", 0)
    blocks = [
        (time_s, is_held)
        for time_s in range(-200, end_s)
        for is_held in (TRICKS[trick] if (START_S + time_s) % period_s in attacked else [False])
    ]
    chain.times_s = [time_s for time_s, _ in blocks]
    chain.state = lambda _pool, block: (64 if blocks[block][1] else 1, LIQUIDITY)
    member = make_member(rng.randbytes(32), window=9 * period_s)
    run(chain, [member], 9 * period_s, end_s, seed)

    prices = [seen.prices[PAIR] for seen in member.rounds.values()]
    assert len(prices) == windows
    assert set(prices) <= {ONE, 64 * ONE}
    # A fifth of the seconds wins 2% of the windows. Seven of 60 would happen once in 6,000 runs.
    assert prices.count(64 * ONE) < 7


def test_trader_who_knows_the_seed_wins_with_five_blocks(seed):
    rng = random.Random(seed)  # noqa: S311  # seeded
    chain = Chain(rng, "2 s", 1)
    known, other = rng.randbytes(32), rng.randbytes(32)
    held = rng.sample(chain.list_samples(0, seed=known), 5)
    chain.state = lambda _pool, block: (64 if block in held else 1, LIQUIDITY)
    members = make_member(known), make_member(other)
    run(chain, members, 60, 1, seed)
    assert [one.rounds[0].prices[PAIR] for one in members] == [64 * ONE, ONE]


def test_request_counter_shows_a_sample_only_once_it_has_left_the_window(seed):
    rng = random.Random(seed)  # noqa: S311  # seeded
    member = make_member(rng.randbytes(32), window=180)
    world = World(None, 300, seed=seed)
    world.providers["chain"] = PoolProvider(chain=Chain(rng, "2 s", 601))
    counts, watchers = {}, []

    async def watch(node):
        for time_s in range(310, 600):
            await asyncio.sleep(time_s - now_s())
            counts[time_s] = sum(node.get_counters().requests.values())

    world.inspect = lambda node: watchers or watchers.append(asyncio.create_task(watch(node)))
    world.run([member], [PAIR], 601)
    assert counts[599] > counts[310]
    paced_s = [at for at in member.requests["chain"] if at % 300 > 5]
    in_rounds = sum(at % 300 <= 5 and at < 600 for at in member.requests["chain"])
    for time_s, count in counts.items():
        assert bisect(paced_s, time_s - 181) <= count - in_rounds <= bisect(paced_s, time_s - 180)
