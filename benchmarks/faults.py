"""Count the rounds that recurring faults cost, in this checkout and in the last release.

    make bench-faults
    make bench-faults ARGS='--seeds 200 --first 1000'

Each version runs its own simulator on the same seeds, so the counts are the same on every host. The
command exits with 1 if a checker fails, or if this checkout loses more rounds in total. It needs
the git history.
"""

from __future__ import annotations

import argparse
import json
import sys
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from os import cpu_count
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

sys.path[:0] = [str(Path(__file__).parents[1] / "tests")]

from compat.source_tree import CURRENT, LAST_RELEASE, SourceTree, extract_release
from sim.delivery import HAZARDS, ROUNDS

_COUNT: Final = """
import json, sys
sys.path.insert(0, sys.argv[1])
from sim.delivery import make_hazard, simulate

delivery, violations = simulate(make_hazard(sys.argv[2], int(sys.argv[3])))
assert not violations, violations[0]
print(json.dumps({"lost": len(delivery.lost), "skipped": len(delivery.skipped)}))
"""


def count(tree: SourceTree, hazard: str, seed: int) -> Counter[str]:
    """Return the lost and the skipped rounds of one scenario."""
    return Counter(json.loads(tree.python("-c", _COUNT, tree.path / "tests", hazard, str(seed))))


def describe(name: str, counts: list[Counter[str]]) -> str:
    """Return one row of the table."""
    cells = (f"{one['lost']} / {one['skipped']}" for one in counts)
    return f"{name:<20}" + "".join(f"{cell:>14}" for cell in cells)


def run(release: SourceTree, seeds: range) -> bool:
    """Print the table, and return whether this checkout loses no more rounds in total."""
    print(f"Rounds lost / missing from a stream, of {len(seeds) * ROUNDS:,} for each fault")
    print(f"{'':<20}{LAST_RELEASE:>14}{'here':>14}")
    released = Counter[str]()
    current = Counter[str]()
    with ThreadPoolExecutor(cpu_count()) as pool:
        for hazard in HAZARDS:
            before = sum(pool.map(partial(count, release, hazard), seeds), Counter())
            after = sum(pool.map(partial(count, CURRENT, hazard), seeds), Counter())
            print(describe(hazard, [before, after]), flush=True)
            released += before
            current += after
    print(describe("total", [released, current]))
    return current["lost"] <= released["lost"]


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0] if __doc__ else "")
    parser.add_argument("--seeds", type=int, default=50)
    parser.add_argument("--first", type=int, default=0)
    options = parser.parse_args()
    with TemporaryDirectory() as directory:
        last = extract_release(LAST_RELEASE, Path(directory))
        sys.exit(not run(last, range(options.first, options.first + options.seeds)))
