"""Count the requests that a member sends for `pool` markets: `make bench-pools`.

The price source is real. The chain and its endpoint are imitations on a simulated clock, with
Multicall3 unless a row says otherwise, and respond after 50 to 300 ms.
"""

from __future__ import annotations

import random
import sys
from pathlib import Path
from typing import Final

sys.path.insert(0, str(Path(__file__).parents[1] / "tests"))

from support.sources.pool_chain import BLOCK_GAPS, Chain, PoolProvider, make_market, run_members
from support.sources.rpc_provider import CODE

WARM_UP_S: Final = 1_200
HOURS: Final = 4
#: A node has read its first samples within this time.
START_S: Final = 5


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


def main() -> None:
    """Print a table."""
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
    main()
