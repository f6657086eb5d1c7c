"""The guarantees and the cost of `pool` markets, on generated chains and markets.

The members' price sources are real. The chain and its endpoint are imitations, on a simulated
clock. POOL_SEEDS=N runs more seeds.
"""

from __future__ import annotations

import math
import os
import random
from itertools import accumulate, pairwise

import pytest
import yaml

from support.sources import rpc_provider
from support.sources.pool_chain import (
    BLOCK_GAPS,
    LATEST,
    LIQUIDITY,
    PRUNED,
    Chain,
    PoolProvider,
    make_market,
    make_source,
    run_members,
)
from support.sources.preset_world import START_S, Member, World

PAIR = "P0-USDC"
SEEDS = range(int(os.environ.get("POOL_SEEDS", "3")))
pytestmark = [pytest.mark.slow, pytest.mark.parametrize("seed", SEEDS)]
on_any_chain = pytest.mark.parametrize("blocks", BLOCK_GAPS)


def make_chain(seed, blocks, until_s):
    """Return a random generator, and a chain whose pool has another price in every block."""
    rng = random.Random(f"{seed} {blocks}")  # noqa: S311  # seeded
    chain = Chain(rng, blocks, until_s)
    trend = rng.choice([-1e-4, 0, 1e-4])
    steps = (trend + rng.gauss(0, 3e-4) for _ in chain.times_s)
    walk = [math.exp(total) for total in accumulate(steps)]
    chain.state = lambda _pool, block: (walk[block], LIQUIDITY)
    return rng, chain


def choose_code(rng):
    return rng.choice([rpc_provider.CODE, b""])


@on_any_chain
def test_one_excursion_neither_stops_the_price_nor_takes_it_out_of_range(seed, blocks):
    window_s = [600, 180, 100][seed % 3]
    rng, chain = make_chain(seed, blocks, 3 * window_s)
    # Each pool has its own excursion, from a block up to the last one that is early enough.
    excursions = []
    for _ in range(12):
        first = chain.find_block(rng.uniform(0, window_s))
        back = chain.find_block(math.ceil(chain.times_s[first] + window_s / 3) - 1)
        factor = rng.choice([1e-12, 0.01, 0.9, 1.1, 100, 1e12])
        excursions.append((range(first, back), factor, rng.choice([0, 1, LIQUIDITY, 10**30])))
    usual = chain.state

    def state(pool, block):
        held, factor, liquidity = excursions[pool]
        price, _ = usual(pool, block)
        return (price * factor, liquidity) if block in held else usual(pool, block)

    chain.state = state
    markets = [make_market(pool, window=window_s) for pool in range(len(excursions))]
    (member,) = run_members(PoolProvider(chain=chain), markets, 50, 3 * window_s, seed=seed)

    period_s = math.ceil(window_s / 9)
    for round_s, seen in member.rounds.items():
        end_s = round_s - 15 - (START_S + round_s - 15) % period_s
        window = range(chain.find_block(end_s - 9 * period_s), chain.find_block(end_s) + 1)
        for pool, (held, _, _) in enumerate(excursions):
            others = [block for block in window if block not in held]
            low, high = (pick(others, key=lambda one: usual(0, one)) for pick in (min, max))
            price = seen.prices[f"P{pool}-USDC"]
            assert chain.get_units(pool, low) <= price <= chain.get_units(pool, high)


@on_any_chain
def test_lasting_move_is_in_every_round_after_seven_minutes(seed, blocks):
    rng, chain = make_chain(seed, blocks, 900)
    moves = [(chain.find_block(rng.uniform(0, 300)), rng.choice([0.25, 4])) for _ in range(16)]
    chain.state = lambda pool, block: (moves[pool][1] if block >= moves[pool][0] else 1, LIQUIDITY)
    markets = list(map(make_market, range(len(moves))))
    (member,) = run_members(PoolProvider(chain=chain), markets, 15, 900, seed=seed)
    for pool, (block, price) in enumerate(moves):
        late = [at for at in member.rounds if at >= max(30, chain.times_s[block] + 420)]
        assert {member.rounds[at].prices[f"P{pool}-USDC"] for at in late} == {price * 10**18}


@on_any_chain
def test_only_samples_that_meet_the_floor_count_and_five_must(seed, blocks):
    rng, chain = make_chain(seed, blocks, 1_200)
    floor = LIQUIDITY // 2
    # With these prices, the reserves give exactly the liquidity.
    states = [
        [(4 ** rng.randint(-5, 5), floor - 32 * (rng.random() < 0.45)) for _ in chain.times_s]
        for _ in range(8)
    ]
    chain.state = lambda pool, block: states[pool][block]
    chain.get_reserves = lambda pool, block: exact_reserves(*states[pool][block])
    markets = list(map(make_market, range(len(states))))
    provider = PoolProvider(chain=chain, code=choose_code(rng))
    (member,) = run_members(provider, markets, 120, 1_200, seed=seed)
    outcomes = set()
    for round_s, seen in member.rounds.items():
        for pool, by_block in enumerate(states):
            liquid = [one for one in chain.list_samples(round_s) if by_block[one][1] >= floor]
            prices = sorted(chain.get_units(pool, block) for block in liquid)
            pair = f"P{pool}-USDC"
            outcomes.add(len(prices) >= 5)
            if len(prices) >= 5:
                assert seen.prices[pair] == prices[(len(prices) - 1) // 2]
            else:
                assert seen.results["chain", pair].reason == "illiquid"
    assert outcomes == {True, False}


def exact_reserves(price, liquidity):
    root = round(32 * math.sqrt(price))
    return liquidity * 32 // root, liquidity * root // 32


@pytest.mark.parametrize("floor", [None, "0", "1"])
def test_pool_without_a_floor_suggests_half_of_the_median_liquidity(seed, floor):
    rng, chain = make_chain(seed, "random", 100)
    depths = [rng.randrange(1, 1_000) * 10**21 for _ in chain.times_s]
    chain.state = lambda _pool, block: (4, depths[block])
    chain.get_reserves = lambda _pool, block: exact_reserves(4, depths[block])
    market = make_market(minLiquidity=floor)
    if floor is None:
        del market["pool"]["minLiquidity"]
    (member,) = run_members(PoolProvider(chain=chain), [market], 60, 1)
    error = member.rounds[0].results["chain", PAIR]
    median = sorted(depths[block] for block in chain.list_samples(0))[4]
    advice = yaml.safe_load(error.detail.split("`")[1])
    assert (error.reason, advice) == ("settings", {"minLiquidity": str(median // 2)})
    # At a price of 4, a pool holds twice its liquidity in quote units.
    assert f"with {median // 10**18:,} quote tokens" in error.detail
    (member,) = run_members(PoolProvider(chain=chain), [make_market(**advice)], 60, 1)
    assert member.rounds[0].prices[PAIR] == 4 * 10**18


@on_any_chain
def test_one_unreadable_sample_stops_only_the_rounds_that_need_it(seed, blocks):
    rng, chain = make_chain(seed, blocks, 1_500)
    lost = chain.list_samples(420)[0]

    def fail(method, params, time_s):
        if method == "eth_call" and params[1] == hex(lost) and time_s > 5:
            raise rpc_provider.CallError(PRUNED["geth"])

    provider = PoolProvider(chain=chain, code=choose_code(rng), intercept=fail)
    (member,) = run_members(provider, [make_market()], 60, 1_500, seed=seed)
    for round_s, seen in member.rounds.items():
        expected = 0 if lost in chain.list_samples(round_s) else chain.compute_median(round_s)
        assert seen.prices[PAIR] == expected, round_s


@on_any_chain
def test_members_have_one_price_despite_lag_skew_restarts_and_faults(seed, blocks):
    rng, chain = make_chain(seed, blocks, 1_000)
    window_s = rng.choice([60, 180, 600])
    world = World(None, rng.choice([15, 60]), seed=seed)
    world.fault = lambda name, time_s: "overloaded" if name == "d" and time_s % 170 < 45 else None
    members = []
    for name in "abcd":
        lead_s = rng.uniform(-4, 4)
        lag_s = rng.choice([0, 8, 14.9]) - lead_s
        world.providers[name] = PoolProvider(chain=chain, lag_s=lag_s, code=choose_code(rng))
        restart_s = rng.uniform(200, 700)
        lives = (rng.uniform(5, 100), restart_s), (restart_s + rng.uniform(20, 90), math.inf)
        members.append(Member([make_source([make_market(window=window_s)], name)], lives, lead_s))
    world.run(members, [PAIR], 1_000)
    for name, member in zip("abcd", members, strict=True):
        priced = {at: seen.prices[PAIR] for at, seen in member.rounds.items() if seen.prices[PAIR]}
        assert priced == {at: chain.compute_median(at, window_s) for at in priced}
        assert len(priced) >= len(member.rounds) * (0.5 if name == "d" else 0.85)


@pytest.mark.parametrize("depth", [1, 2])
def test_reorganisations_cost_no_round(seed, depth):
    rng, chain = make_chain(seed, "12 s", 3_600)
    slots_s = chain.times_s
    # As on Ethereum, later slots reuse the numbers of the orphaned blocks.
    firsts = [first for first in range(0, len(slots_s) - 4, 4) if rng.random() < 0.7]
    orphans = {
        first + offset: slots_s[first + depth] for first in firsts for offset in range(depth)
    }

    def reorganise(_method, _params, time_s):
        kept = (slot for slot in range(len(slots_s)) if time_s < orphans.get(slot, math.inf))
        chain.times_s = [slots_s[slot] for slot in kept]

    provider = PoolProvider(chain=chain, code=choose_code(rng), intercept=reorganise)
    (member,) = run_members(provider, [make_market(window="3m")], 60, 3_600, seed=seed)
    assert [at for at, seen in member.rounds.items() if not seen.prices[PAIR]] == []


def test_member_whose_endpoint_was_far_behind_rejoins_the_others_at_once(seed):
    _, chain = make_chain(seed, "2 s", 600)
    provider = PoolProvider(chain=chain)
    provider.intercept = lambda _, __, time_s: setattr(provider, "lag_s", 55 * (time_s < 295))
    (member,) = run_members(provider, [make_market(window=180)], 60, 600, seed=seed)
    for round_s in range(300, 600, 60):
        assert member.rounds[round_s].prices[PAIR] == chain.compute_median(round_s, 180)


@on_any_chain
@pytest.mark.parametrize("pruned", [*PRUNED, "latest", "latest with the number"])
def test_endpoint_without_past_state_gives_no_wrong_quote_and_names_the_remedies(
    seed, blocks, pruned
):
    rng, chain = make_chain(seed, blocks, 900)
    code = [rpc_provider.CODE, b""][seed % 2]
    provider = PoolProvider(chain=chain, code=code, kept=rng.choice([1, 3]), pruned=pruned)
    (member,) = run_members(provider, [make_market()], 60, 900, seed=seed)
    for round_s, seen in member.rounds.items():
        result = seen.results["chain", PAIR]
        if seen.prices[PAIR]:  # a quiet chain can have all samples among its last blocks
            assert seen.prices[PAIR] == chain.compute_median(round_s)
        else:
            assert "use another endpoint or a shorter window" in result.detail
    assert not member.rounds[0].prices[PAIR]


@on_any_chain
@pytest.mark.parametrize("pruned", LATEST)
def test_dated_reserves_give_the_right_price_or_none_on_any_endpoint(seed, blocks, pruned):
    rng, chain = make_chain(seed, blocks, 600)
    # The first pool changes every second, the second every few minutes, and the third never.
    gaps_s = 1, rng.randint(100, 400), math.inf
    ages_s = [time_s - chain.times_s[0] for time_s in chain.times_s]
    chain.state = lambda pool, block: (2 + ages_s[block] // gaps_s[pool] / 1e4, LIQUIDITY)
    provider = PoolProvider(chain=chain, code=choose_code(rng), pruned=pruned, is_dated=True)
    provider.kept = rng.choice([1, 3])
    provider.has_current_time = rng.random() < 0.5
    (member,) = run_members(provider, list(map(make_market, range(3))), 60, 600, seed=seed)
    for round_s, seen in member.rounds.items():
        for pool in range(3):
            right = chain.compute_median(round_s, pool=pool)
            assert seen.prices[f"P{pool}-USDC"] in (0, right), (round_s, pool)
    assert "returned a later state" in member.rounds[0].results["chain", PAIR].detail
    # Reserves that have not changed are right, but only the time or the number admits them.
    assert bool(member.rounds[0].prices["P2-USDC"]) == (pruned != "latest")


@on_any_chain
def test_past_state_with_the_current_time_prices_only_dated_reserves(seed, blocks):
    rng, chain = make_chain(seed, blocks, 300)
    for is_dated in (True, False):
        provider = PoolProvider(chain=chain, code=choose_code(rng), has_current_time=True)
        provider.is_dated = is_dated
        (member,) = run_members(provider, [make_market()], 60, 300, seed=seed)
        for round_s, seen in member.rounds.items():
            assert seen.prices[PAIR] == (chain.compute_median(round_s) if is_dated else 0)


@on_any_chain
def test_passing_errors_never_admit_the_latest_state(seed, blocks):
    rng, chain = make_chain(seed, blocks, 900)

    def fail(method, _params, _time_s):
        if method == "eth_call" and rng.random() < 0.2:
            raise rpc_provider.CallError("request timed out")

    provider = PoolProvider(chain=chain, code=b"", pruned="latest", intercept=fail)
    provider.kept = chain.find_block(0) - chain.find_block(-rng.choice([150, 300, 450]))
    (member,) = run_members(provider, [make_market()], 60, 900, seed=seed)
    for round_s, seen in member.rounds.items():
        assert seen.prices[PAIR] in (0, chain.compute_median(round_s)), round_s


@pytest.mark.parametrize("pools", [1, 4, 8])
def test_samples_that_expire_while_they_are_read_give_no_wrong_quote(seed, pools):
    _, chain = make_chain(seed, "250 ms", 900)
    provider = PoolProvider(chain=chain, code=b"", kept=128, pruned="latest")
    markets = [make_market(pool, window="3m") for pool in range(pools)]
    (member,) = run_members(provider, markets, 60, 900, seed=seed)
    for round_s, seen in member.rounds.items():
        assert set(seen.prices.values()) <= {0, chain.compute_median(round_s, 180)}, round_s


def test_128_blocks_of_state_give_a_short_window_at_once_and_a_long_one_later(seed):
    rng, chain = make_chain(seed, "2 s", 900)
    provider = PoolProvider(chain=chain, kept=128, code=choose_code(rng))
    markets = [make_market(0, window="3m"), make_market(1)]
    start_s = rng.choice([1, 45, 55, 59.9])
    (member,) = run_members(provider, markets, 60, 900, starts_s=[start_s], seed=seed)
    for round_s, seen in member.rounds.items():
        assert seen.prices[PAIR] == chain.compute_median(round_s, 180)
    assert "lacks the state of block" in member.rounds[60].results["chain", "P1-USDC"].detail
    assert member.rounds[840].prices["P1-USDC"] == chain.compute_median(840)


@pytest.mark.parametrize(
    ("blocks", "kept"),
    [
        ("2 s", 32),
        ("12 s", 32),
        ("random", 32),
        ("on demand", 32),
        ("250 ms", 128),
        ("bursts", 128),
    ],
)
def test_few_states_give_a_price_after_one_window(seed, blocks, kept):
    rng, chain = make_chain(seed, blocks, 1_800)
    provider = PoolProvider(chain=chain, kept=kept, code=choose_code(rng))
    (member,) = run_members(provider, [make_market()], rng.choice([15, 60]), 1_800, seed=seed)
    for round_s, seen in member.rounds.items():
        # The window, one more period and the delay.
        if round_s >= 603 + 67 + 15:
            assert seen.prices[PAIR] == chain.compute_median(round_s), round_s


@pytest.mark.parametrize("blocks", ["2 s", "12 s", "250 ms", "random"])
def test_four_members_fit_in_five_requests_a_second(seed, blocks):
    rng, chain = make_chain(seed, blocks, 3_100)
    world = World(None, 600, seed=seed)
    limits = {
        "limiter": rpc_provider.LIMITERS[seed % 3],
        "refusal": rng.choice(rpc_provider.REFUSALS),
    }
    world.providers["chain"] = PoolProvider(chain=chain, per_second=5, **limits)
    # With a price from elsewhere, a member does not wait beyond the round's first deadline.
    world.providers["other"] = rpc_provider.Provider()
    rates = [rpc_provider.make_market(at, f"R{at}-ETH") for at in range(rng.choice([1, 3]))]
    markets = [*rates, make_market(0), make_market(1)]
    other = rpc_provider.make_chain_source("other", [rpc_provider.make_market(9, "OTHER-ETH")])
    start_s = 600 - rng.choice([1, 5, 11, 16, 30, 60, 300])
    members = [
        Member([make_source(markets), other], ((start_s + rng.random() / 2, math.inf),))
        for _ in range(4)
    ]
    world.run(members, [*(market["pair"] for market in markets), "OTHER-ETH"], 3_001)
    for member in members:
        for round_s, seen in member.rounds.items():
            assert all(seen.prices[rate["pair"]] for rate in rates), round_s
            if round_s > 600:
                assert seen.prices[PAIR] == chain.compute_median(round_s), round_s


@pytest.mark.parametrize("interval_s", [60, 600])
@pytest.mark.parametrize(("blocks", "per_period"), [("2 s", 6), ("250 ms", 10)])
def test_pools_share_few_paced_requests_per_period_and_two_per_round(
    seed, interval_s, blocks, per_period
):
    _, chain = make_chain(seed, blocks, 1_900)
    markets = list(map(make_market, range([1, 32, 5][seed % 3])))
    (member,) = run_members(PoolProvider(chain=chain), markets, interval_s, 1_801, seed=seed)
    sent_s = [time_s for time_s in member.requests["chain"] if 600 <= time_s < 1_800]
    between_s = [time_s for time_s in sent_s if time_s % interval_s > 5]
    assert len(sent_s) - len(between_s) == 2 * 1_200 / interval_s
    assert len(between_s) <= per_period * 1_200 / 67
    assert min(later - earlier for earlier, later in pairwise(between_s)) >= 1
