"""Count the fee markets that block the pusher's wallet, and measure what the pusher pays.

    make bench-fees
    make bench-fees ARGS='--seeds 100 --baseline 1fec713'

The real pusher runs on a virtual clock against a model of geth's pool, so the results are the same
on every host. The command exits with 1 if a wallet is blocked, an offer exceeds its limit, or
transactions cost 10% more than the market's price on average although suggestions are accurate.
"""

from __future__ import annotations

import argparse
import logging
import subprocess
import sys
from collections.abc import Sequence
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from pathlib import Path
from statistics import fmean
from tempfile import TemporaryDirectory
from typing import Final

sys.path[:0] = [str(Path(__file__).parents[1] / "tests")]

from compat.source_tree import extract_release
from support.evm.fee_market import SUGGESTIONS, Outcome, play

_MEAN_RATIO_MAX: Final = 1.1
_COLUMNS: Final = ("runs", "blocked", "over limit", "mined", "late blocks", "mean", "worst")


def list_ratios(outcomes: Sequence[Outcome]) -> list[float]:
    """Return the price of each mined transaction as a multiple of the market's."""
    return [paid / needed for outcome in outcomes for paid, needed in outcome.prices]


def print_row(name: str, outcomes: Sequence[Outcome]) -> None:
    """Print the totals of some runs."""
    ratios = list_ratios(outcomes)
    cells = (
        len(outcomes),
        sum(outcome.is_blocked for outcome in outcomes),
        sum(len(outcome.excessive) for outcome in outcomes),
        len(ratios),
        sum(outcome.late_blocks for outcome in outcomes),
        f"{fmean(ratios):.3f}" if ratios else "-",
        f"{max(ratios):.2f}" if ratios else "-",
    )
    print(f"{name:<30}" + "".join(f"{cell:>12}" for cell in cells), flush=True)


def run(seeds: range) -> bool:
    """Print the table, and return whether it meets the targets."""
    with ProcessPoolExecutor(initializer=logging.disable) as pool:
        calm = list(pool.map(partial(play, is_calm=True), seeds[::10]))
        spiking = list(pool.map(play, seeds))

    print(" " * 30 + "".join(f"{column:>12}" for column in _COLUMNS))
    print_row("calm", calm)
    groups = {kind: [one for one in spiking if one.suggestions == kind] for kind in SUGGESTIONS}
    for kind, outcomes in groups.items():
        print_row(f"spikes, {kind} suggestions", outcomes)

    if any(outcome.is_blocked or outcome.excessive for outcome in calm + spiking):
        return False
    return fmean(list_ratios(groups["accurate"] or calm)) < _MEAN_RATIO_MAX


def run_baseline(commit: str, seeds: range) -> None:
    """Print the table for the pusher of another commit."""
    with TemporaryDirectory() as directory:
        tree = extract_release(commit, Path(directory))
        command = [sys.executable, __file__, f"--first={seeds.start}", f"--seeds={len(seeds)}"]
        subprocess.run(command, env=tree.environment(), check=False)  # noqa: S603  this script


def main() -> int:
    """Run the benchmark, and return the exit code."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--seeds", type=int, default=1000, help="runs with spikes (default: 1000)")
    parser.add_argument("--first", type=int, default=0, help="first seed (default: 0)")
    parser.add_argument("--baseline", metavar="COMMIT", help="also run this commit, 0.4.0 or later")
    options = parser.parse_args()
    seeds = range(options.first, options.first + options.seeds)
    if options.baseline:
        print(options.baseline, flush=True)
        run_baseline(options.baseline, seeds)
        print("this checkout")
    return 0 if run(seeds) else 1


if __name__ == "__main__":
    sys.exit(main())
