"""A trader who knows every hash and can add blocks wins no more windows than chance allows.

The trader holds a Uniswap v2 pair at a hundredfold price, and wins a window if the source quotes
that price. The attacks defeat the rule `last - hash(last) % (last - first + 1)` over a period's
blocks. The trader does not know the seed, so each seed makes a new window of one attacked chain.
"""

from __future__ import annotations

from contextlib import contextmanager
from itertools import accumulate
from math import comb

import pytest

from chain.pool_chain import BLOCK_S, observe, place_multicall, start_chain, wait
from chain.pools import UniswapV2
from gossip_price.pricing.pool_median import list_instants, list_periods
from support.sources.price_observer import ONE

WINDOW_S = 180
START_S = 1_700_000_000
ROUND_S = START_S + 220
PERIODS = list_periods(WINDOW_S, ROUND_S)
#: How many of the nine samples set the median.
MAJORITY = 5
HELD_PRICE = 100
SEEDS = [f"seed {number}".encode() for number in range(50)]
#: The share of all lists of seeds with which chance alone would stay within the bound.
CONFIDENCE = 0.999


class Trader:
    """Trades in a pair whose fair price is 1, and records the seconds in which it held it."""

    def __init__(self, chain):
        self.chain = chain
        self.pool = UniswapV2(chain, price=1)
        self.held_s = set()

    @contextmanager
    def hold(self, from_s, until_s, *, hash_divisor=1):
        """Swap at one Unix time, and reverse the swap at another, after the body's blocks."""
        self._grind_swap(from_s, hash_divisor)
        yield
        self.chain.set_next_time(until_s)
        self.pool.move_to(1)
        self.held_s.update(range(from_s, until_s + 1))

    def add_blocks(self, time_s, blocks):
        self.chain.set_next_time(time_s)
        self.chain.request("anvil_mine", blocks)

    async def count_wins(self, seeds):
        """Return under how many seeds the round has the trader's price."""
        self.add_blocks(ROUND_S, 1)
        market = self.pool.to_market(window=f"{WINDOW_S}s")
        wins = 0
        for seed in seeds:
            seen = await observe(self.chain, market, pool_seed=seed)
            price = round(seen.price / ONE)
            assert price in (1, HELD_PRICE), seen
            wins += price == HELD_PRICE
        return wins

    def compute_chance(self):
        """Return the chance of a win if each period's sample is held as often as its seconds."""
        by_samples_held = [1]
        for period in PERIODS:
            seconds = range(period.start_s + 1, period.end_s + 1)
            share = len(self.held_s.intersection(seconds)) / len(seconds)
            outcomes = zip([*by_samples_held, 0], [0, *by_samples_held], strict=True)
            by_samples_held = [same * (1 - share) + fewer * share for same, fewer in outcomes]
        return sum(by_samples_held[MAJORITY:])

    def _grind_swap(self, time_s, hash_divisor):
        """Vary the swap's amount until its block's hash is a multiple of the divisor."""
        for attempt in range(1_000):
            snapshot = self.chain.request("evm_snapshot")
            self.chain.set_next_time(time_s)
            self.pool.move_to(HELD_PRICE + attempt / 10_000)
            header = self.chain.request("eth_getBlockByNumber", "latest", False)
            if int(header["hash"], 16) % hash_divisor == 0:
                return
            self.chain.request("evm_revert", snapshot)
        pytest.fail("no swap had a suitable hash")


def compute_bound(chance):
    """Return the most wins that chance allows: the binomial distribution's quantile."""
    windows = len(SEEDS)
    masses = (
        comb(windows, wins) * chance**wins * (1 - chance) ** (windows - wins)
        for wins in range(windows + 1)
    )
    return next(wins for wins, total in enumerate(accumulate(masses)) if total >= CONFIDENCE)


@pytest.fixture
def trader(anvil):
    with start_chain(anvil, start_s=START_S) as chain:
        place_multicall(chain)
        yield Trader(chain)


def grind_last_blocks(trader):
    """With a block every 2 s, hold five periods' last blocks, each of which its hash selects."""
    chain = trader.chain
    for period in PERIODS[::2]:
        wait(chain, period.end_s - BLOCK_S - chain.get_time_s())
        # The block from before the period also holds in it.
        blocks = (period.end_s - period.start_s) // BLOCK_S + 1
        with trader.hold(period.end_s, period.end_s + BLOCK_S, hash_divisor=blocks):
            pass
    wait(chain, ROUND_S - BLOCK_S - chain.get_time_s())


def pad_one_second(trader):
    """With blocks on demand, hold nearly all of each period's blocks, in its last second."""
    for period in PERIODS:
        with trader.hold(period.end_s, period.end_s):
            trader.add_blocks(period.end_s, 50)


def pad_three_seconds(trader):
    """Hold nearly all of each period's blocks, in its first three seconds."""
    for period in PERIODS:
        with trader.hold(period.start_s + 1, period.start_s + 3):
            for offset_s in (1, 2, 3):
                trader.add_blocks(period.start_s + offset_s, 15)


def pad_half_of_the_seconds(trader):
    """Hold five seconds in ten. The added blocks fill the seconds of the swap and the reversal."""
    for from_s in range(PERIODS[0].start_s + 1, PERIODS[-1].end_s, 10):
        until_s = from_s + 4
        with trader.hold(from_s, until_s):
            trader.add_blocks(from_s, 15)
            trader.add_blocks(until_s, 15)


@pytest.mark.parametrize(
    ("attack", "bound"), [(grind_last_blocks, 1), (pad_one_second, 1), (pad_three_seconds, 3)]
)
async def test_brief_holds_win_almost_no_window(trader, attack, bound):
    attack(trader)
    assert compute_bound(trader.compute_chance()) == bound
    assert await trader.count_wins(SEEDS) <= bound


async def test_half_of_the_seconds_win_at_most_about_half_of_the_windows(trader):
    pad_half_of_the_seconds(trader)
    assert trader.compute_chance() == pytest.approx(0.5)
    assert 0 < await trader.count_wins(SEEDS) <= compute_bound(0.5)


async def test_trader_who_knows_the_seed_wins_with_five_brief_swaps(trader):
    seed = SEEDS[0]
    for instant in list_instants(seed, WINDOW_S, ROUND_S)[::2]:
        with trader.hold(instant.time_s - 1, instant.time_s + 1):
            pass
    assert trader.compute_chance() < 0.001
    assert await trader.count_wins([seed]) == 1
