"""Count the rounds that recurring faults cost, with and without stand-ins for absent leaders.

    make bench-faults
    make bench-faults ARGS='--seeds 200 --first 1000'

Each seed of each fault runs three times in the simulator: with the rules of 0.3.0 patched into
every honest member, into one of them, and into none. The counts are the same on every host. The
command exits with 1 if a checker fails, or if stand-ins cost rounds in total.
"""

from __future__ import annotations

import argparse
import sys
from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from pathlib import Path
from typing import Final

sys.path[:0] = [str(Path(__file__).parents[1] / "tests")]

from sim.delivery import HAZARDS, ROUNDS, list_honest, make_hazard, simulate

_NETWORKS: Final = ("all older", "one older", "none older")


def count(hazard: str, seed: int) -> Counter[tuple[str, str]]:
    """Return the lost and the skipped rounds of one scenario, for each kind of network."""
    plan = make_hazard(hazard, seed)
    counts = Counter[tuple[str, str]]()
    honest = list_honest(plan)
    for network, older in zip(_NETWORKS, (honest, [honest[seed % len(honest)]], []), strict=True):
        delivery, violations = simulate(plan, older)
        if violations:
            raise SystemExit(f"{hazard}, seed {seed}, {network}: {violations[0]}")
        counts[network, "lost"] = len(delivery.lost)
        counts[network, "skipped"] = len(delivery.skipped)
    return counts


def describe(name: str, counts: Counter[tuple[str, str]]) -> str:
    """Return one row of the table."""
    cells = (f"{counts[one, 'lost']} / {counts[one, 'skipped']}" for one in _NETWORKS)
    return f"{name:<20}" + "".join(f"{cell:>14}" for cell in cells)


def run(seeds: range) -> bool:
    """Print the table, and return whether stand-ins cost no rounds in total."""
    print(f"Rounds lost / missing from a stream, of {len(seeds) * ROUNDS:,} for each fault")
    print(" " * 20 + "".join(f"{one:>14}" for one in _NETWORKS))
    total = Counter[tuple[str, str]]()
    with ProcessPoolExecutor() as pool:
        for hazard in HAZARDS:
            counts = sum(pool.map(partial(count, hazard), seeds), Counter())
            print(describe(hazard, counts), flush=True)
            total += counts
    print(describe("total", total))
    before, *after = (total[one, "lost"] for one in _NETWORKS)
    return max(after) <= before


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0] if __doc__ else "")
    parser.add_argument("--seeds", type=int, default=50)
    parser.add_argument("--first", type=int, default=0)
    options = parser.parse_args()
    sys.exit(not run(range(options.first, options.first + options.seeds)))
