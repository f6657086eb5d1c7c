"""Count the requests for `pool` markets, and the rounds lost in a crash: `make bench-pools`.

The price source is real. The chain and its endpoint are imitations on a simulated clock, with
Multicall3 unless a row says otherwise, and respond after 50 to 300 ms.
"""

from __future__ import annotations

import random
import sys
from itertools import product
from pathlib import Path
from typing import Final

sys.path.insert(0, str(Path(__file__).parents[1] / "tests"))

from gossip_price.core.observations import compute_price
from support.sources.pool_chain import (
    BLOCK_GAPS,
    Chain,
    PoolProvider,
    make_crash,
    make_market,
    make_source,
    run_members,
)
from support.sources.preset_world import Member, World
from support.sources.rpc_provider import CODE

WARM_UP_S: Final = 1_200
HOURS: Final = 4
#: A node has read its first samples within this time.
START_S: Final = 5
CRASHES: Final = 20
#: The rounds that count are those of half an hour, once the window lies within the crash.
CRASH_ROUNDS: Final = range(720, 2_520, 60)


def count_requests(blocks: str, pools: int, code: bytes, interval_s: int) -> tuple[int, int]:
    """Return the requests after a start, and those per hour from then on."""
    end_s = WARM_UP_S + HOURS * 3_600
    chain = Chain(random.Random(0), blocks, end_s)
    markets = list(map(make_market, range(pools)))
    (member,) = run_members(PoolProvider(chain=chain, code=code), markets, interval_s, end_s + 1)
    for round_s, seen in member.rounds.items():
        assert round_s == 0 or seen.prices["P0-USDC"] == chain.compute_median(round_s)
    sent_s = member.requests["chain"]
    steady = sum(WARM_UP_S <= time_s < end_s for time_s in sent_s)
    return sum(time_s < START_S for time_s in sent_s), round(steady / HOURS)


def observe_crash(number: int, fall: float, *, is_shared: bool) -> list[list[int]]:
    """Return the observations of four members in each round of a crash."""
    rng = random.Random(number)
    world = World(None, CRASH_ROUNDS.step, seed=number)
    chain = make_crash(rng, "2 s", CRASH_ROUNDS.stop, fall)
    world.providers["chain"] = PoolProvider(chain=chain)
    seeds = [rng.randbytes(32)] * 4 if is_shared else [rng.randbytes(32) for _ in range(4)]
    sources = [make_source([make_market()])]
    members = [Member(sources, options={"pool_seed": seed}) for seed in seeds]
    world.run(members, ["P0-USDC"], CRASH_ROUNDS.stop)
    observed = ([one.rounds[at].prices["P0-USDC"] for one in members] for at in CRASH_ROUNDS)
    return [[price for price in prices if price] for prices in observed]


def print_lost_rounds() -> None:
    """Print the share of rounds in which three of four members do not agree."""
    print("| Seeds | Fall per minute | Lost with `maxDeviation: 1%` | With `5%` |")
    print("|---|---|---|---|")
    for is_shared, fall in product((True, False), (0.01, 0.03, 0.1)):
        crashes = (observe_crash(number, fall, is_shared=is_shared) for number in range(CRASHES))
        rounds = [observed for crash in crashes for observed in crash]
        lost = (sum(not compute_price(one, 3, limit) for one in rounds) for limit in (100, 500))
        shares = " | ".join(f"{count / len(rounds):.0%}" for count in lost)
        print(f"| {'Shared' if is_shared else 'One each'} | {fall:.0%} | {shares} |")


def print_requests() -> None:
    """Print the requests for each kind of chain."""
    rows = [(blocks, 1, CODE) for blocks in BLOCK_GAPS]
    rows += [("2 s", 32, CODE), ("2 s", 1, b""), ("2 s", 8, b"")]
    print("| Blocks | Pools | After a start | Per hour, 1 min rounds | Per hour, 10 min rounds |")
    print("|---|---|---|---|---|")
    for blocks, pools, code in rows:
        _, short = count_requests(blocks, pools, code, 60)
        start, long = count_requests(blocks, pools, code, 600)
        label = f"{pools}" if code else f"{pools}, without Multicall3"
        print(f"| {blocks} | {label} | {start} | {short} | {long} |")


if __name__ == "__main__":
    print_requests()
    print()
    print_lost_rounds()
