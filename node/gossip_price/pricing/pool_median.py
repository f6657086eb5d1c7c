"""The price of a `pool` market: the median of its state at one block from each of nine periods.

The periods are fixed in UTC. An excursion that is shorter than three periods touches at most four
of them. The other five samples then still give a price, and the median lies among theirs.

A secret seed selects a second in each period, and one of the blocks whose states held in it.
Nothing from the chain enters that choice, because a trader can predict hashes and add blocks. The
chance of being sampled is thus at most the share of the seconds in which the trader held the pool.
"""

from __future__ import annotations

import hmac
from collections.abc import Iterator, Sequence
from decimal import Context, Decimal
from itertools import count
from math import ceil
from statistics import median_low
from typing import Final, NamedTuple

from gossip_price.pricing.quotes import SourceError
from gossip_price.pricing.reasons import Reason

SAMPLES: Final = 9
#: How many samples must meet `minLiquidity`.
LIQUID_SAMPLES_MIN: Final = SAMPLES // 2 + 1
#: The window ends at least this long before a round, so that every endpoint has its blocks.
DELAY_S: Final = 15
_AMOUNT_DIGITS: Final = Context(prec=3)


class Period(NamedTuple):
    """The Unix times after `start_s`, up to and including `end_s`."""

    start_s: int
    end_s: int


class Instant(NamedTuple):
    """The second in which a period is sampled. `pick` chooses among that second's blocks."""

    time_s: int
    pick: int


class PoolState(NamedTuple):
    """A pool at one block. All values are 0 if it has no price.

    `price` is in whole tokens, and `liquidity` in the pool's own units. `depth` is the number of
    whole quote tokens in a Uniswap v2 pool with this price and liquidity.
    """

    price: Decimal = Decimal(0)
    liquidity: int = 0
    depth: Decimal = Decimal(0)


def compute_period_s(window_s: int) -> int:
    """Return the length of a window's periods."""
    return ceil(window_s / SAMPLES)


def list_periods(window_s: int, round_s: int) -> list[Period]:
    """Return the periods that price a round at this Unix time, oldest first."""
    period_s = compute_period_s(window_s)
    end_s = (round_s - DELAY_S) // period_s * period_s
    starts = range(end_s - SAMPLES * period_s, end_s, period_s)
    return [Period(start_s, start_s + period_s) for start_s in starts]


def draw_instant(seed: bytes, period: Period) -> Instant:
    """Return a period's instant. Members agree on it, so a release must not change this."""
    digest = hmac.digest(seed, f"{period.start_s} {period.end_s}".encode(), "sha256")
    pick, age_s = divmod(int.from_bytes(digest), period.end_s - period.start_s)
    return Instant(period.end_s - age_s, pick)


def list_instants(seed: bytes, window_s: int, round_s: int) -> list[Instant]:
    """Return the instants that price a round at this Unix time, oldest first."""
    return [draw_instant(seed, period) for period in list_periods(window_s, round_s)]


def draw_instants(seed: bytes, window_s: int, from_s: int) -> Iterator[Instant]:
    """Yield the instants after the Unix time `from_s`, without end."""
    period_s = compute_period_s(window_s)
    for start_s in count(from_s // period_s * period_s, period_s):
        instant = draw_instant(seed, Period(start_s, start_s + period_s))
        if instant.time_s > from_s:
            yield instant


def choose_block(first: int, last: int, instant: Instant) -> int:
    """Return the sample among the blocks `first` to `last`, whose states held in its second.

    If it were always the last, a trader would need to hold only one of each second's blocks.
    """
    return last - instant.pick % (last - first + 1)


def compute_pool_price(states: Sequence[PoolState], floor: int) -> Decimal:
    """Return the lower median of the samples that meet the floor, or raise `SourceError`.

    `states` must have all samples, because the median of fewer would be cheaper to move.
    """
    typical = find_median_liquidity(states)
    if floor <= 1:
        raise SourceError(Reason.SETTINGS, _suggest_floor(typical))
    prices = [state.price for state in states if state.liquidity >= floor]
    if len(prices) < LIQUID_SAMPLES_MIN:
        detail = (
            f"{len(prices)} of {SAMPLES} samples meet the minLiquidity of {floor}, but"
            f" {LIQUID_SAMPLES_MIN} must; their median is {typical.liquidity}"
        )
        raise SourceError(Reason.ILLIQUID, detail)
    return median_low(prices)


def find_median_liquidity(states: Sequence[PoolState]) -> PoolState:
    """Return the sample with the median liquidity."""
    return sorted(states, key=lambda state: state.liquidity)[len(states) // 2]


def describe_depth(depth: Decimal) -> str:
    """Explain a liquidity by its depth, because the raw number depends on the tokens' decimals."""
    return f"as in a v2 pool with {_AMOUNT_DIGITS.normalize(depth):,f} quote tokens"


def _suggest_floor(typical: PoolState) -> str:
    fault = "without a floor on its liquidity, an almost empty pool would set the price"
    floor = typical.liquidity // 2
    if floor <= 1:
        return f"{fault}; set `minLiquidity` once the pool has liquidity"
    return (
        f'{fault}; set `minLiquidity: "{floor}"`, which is half of the window\'s median,'
        f" {describe_depth(typical.depth / 2)}"
    )
