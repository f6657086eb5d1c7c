"""Replay a market crash through four members, and measure prices and bands: `make bench-crash`.

Each member is the node's own price source, with its retries and aggregation, and their prices are
combined by the protocol's rule. Only the exchanges and the clock are simulated. An exchange
answers with its last trades at the moment when a request reaches it.
"""

from __future__ import annotations

import argparse
import csv
import math
import statistics
from itertools import groupby
from pathlib import Path
from typing import Final

from panic import report_panic
from replay import QUORUM, Exchanges, Observed, Scenario, replay
from trades import HOUR_S, STEP_S, Trades, generate_trades, list_last, list_medians, read_trades

from gossip_price.core.observations import compute_price
from gossip_price.markets.sources import Source
from gossip_price.network.bands import compute_confidence, name_edges

#: A file's calm hour starts this long after its first trade, when its markets have a last price.
WARM_UP_S: Final = 60
DEVIATIONS_BP: Final = (100, 200, 300, 500)
LOST_MAX: Final = 0.01
CONTAINED_MIN: Final = 0.99
#: Euler's adapter for Pyth reverts if the confidence exceeds this share of the price.
CONFIDENCE_MAX: Final = 0.05

SCENARIOS: Final = (
    Scenario("no failures"),
    Scenario("10% fail", failing=0.1),
    Scenario("10% fail, no retries", failing=0.1, retries=False),
    Scenario("no failures, dropOutliers", drop_outliers=True),
    Scenario("two members lack an exchange", lacking=(None, None, 2, 2)),
)


def run_replay(trades: Trades, coins: list[str], start_s: int, scenario: Scenario) -> Observed:
    """Replay last trades without books, with a majority as `minSources`."""
    venues = list(trades)
    sources = [Source(f"s{at}", f"http://localhost/{at}", ("{base}",)) for at in range(len(venues))]
    exchanges = Exchanges(
        sources, lambda at, time_s: list_last(trades, venues[at], time_s), coins, start_s
    )
    return replay(exchanges, scenario, min_sources=len(sources) // 2 + 1)


def measure_excess(medians: list[float], interval_s: int) -> float:
    """Return by what fraction a round's price can exceed the market before it is replaced."""
    every = interval_s // STEP_S
    starts = range(0, len(medians), every)
    return max(medians[at] / min(medians[at : at + every + 1]) - 1 for at in starts)


def report(title: str, trades: Trades, start_s: int, scenarios: tuple[Scenario, ...]) -> float:
    """Print a table for one set of trades, and return the first scenario's loss at the default."""
    medians, losses = list_medians(trades, start_s), []
    count = len(trades)
    print(f"\n{title}: {len(medians)} coins, {count} exchanges, minSources {count // 2 + 1}")
    limits = "".join(f"{limit // 100:>7}%" for limit in DEVIATIONS_BP)
    print(f"{'lost at maxDeviation':28}{limits}   longest gap   error: median, 99%, largest")
    for scenario in scenarios:
        observed = run_replay(trades, list(medians), start_s, scenario)
        by_limit = [
            {
                coin: [compute_price(one, QUORUM, limit) for one in observed[f"{coin}-USD"]]
                for coin in medians
            }
            for limit in DEVIATIONS_BP
        ]
        lost = [statistics.mean(not p for row in one.values() for p in row) for one in by_limit]
        runs = (run for row in by_limit[0].values() for run in groupby(row, bool))
        gap_s = STEP_S * max((len(list(run)) for has, run in runs if not has), default=0)
        errors = sorted(
            abs(price / 10**18 / median - 1)
            for coin, row in by_limit[0].items()
            for price, median in zip(row, medians[coin], strict=True)
            if price
        ) or [math.nan]
        quantiles = (errors[len(errors) // 2], errors[len(errors) * 99 // 100], errors[-1])
        print(
            f"{scenario.name:28}{''.join(f'{one:8.2%}' for one in lost)}{gap_s:12} s  "
            + "".join(f"{one:9.2%}" for one in quantiles)
        )
        losses.append(lost[0])
    for interval_s in (600, 60):
        excess = {coin: measure_excess(row, interval_s) for coin, row in medians.items()}
        worst = sorted(excess, key=excess.__getitem__, reverse=True)[:2]
        shown = ", ".join(f"{coin} {excess[coin]:.0%}" for coin in worst)
        print(f"latest price above the median with {interval_s} s rounds, at most: {shown}")
    return losses[0]


def report_bands(title: str, trades: Trades, start_s: int, scenario: Scenario) -> None:
    """Print how often a report has a price and both edges, and their confidence over the price."""
    coins = list(list_medians(trades, start_s))
    observed = run_replay(trades, coins, start_s, scenario._replace(has_bands=True))
    for limit in (500, 100):
        agreed = {
            pair: [compute_price(one, QUORUM, limit) for one in rounds]
            for pair, rounds in observed.items()
        }
        rounds = [
            values
            for pair in (f"{coin}-USD" for coin in coins)
            for values in zip(*map(agreed.__getitem__, (pair, *name_edges(pair))), strict=True)
        ]
        widths = sorted(compute_confidence(*one) / one[0] for one in rounds if all(one))
        priced, present = statistics.mean(one[0] > 0 for one in rounds), len(widths) / len(rounds)
        widths = widths or [math.nan]
        above = statistics.mean(one > CONFIDENCE_MAX for one in widths)
        shown = (priced, present, widths[len(widths) // 2], widths[len(widths) * 99 // 100], above)
        print(
            f"{f'{len(trades)} {title}':20}{scenario.name:12}{limit // 100:12}%"
            + "".join(f"{one:10.2%}" for one in shown)
        )


def main() -> int:
    """Run the benchmark. Returns 1 if it misses a target."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("file", nargs="?", type=Path, help=read_trades.__doc__)
    parser.add_argument(
        "--start",
        type=int,
        metavar="SECONDS",
        help="start of the replayed hour (default: the file's last hour, from a multiple of 600)",
    )
    options = parser.parse_args()
    crashes = {count: generate_trades(count) for count in (3, 7)}
    sets = [("generated", crashes[3], 0, SCENARIOS)]
    banded = []
    if options.file:
        try:
            trades = read_trades(options.file)
        except KeyError as error:
            parser.error(
                f"{options.file} has no column {error}; expected venue, coin, ms and price"
            )
        except (OSError, EOFError, ValueError, csv.Error) as error:
            parser.error(f"cannot replay {options.file}: {error}")
        end_s = max(times[-1] for coins in trades.values() for times, _ in coins.values())
        start_s = int(end_s - HOUR_S) // 600 * 600 if options.start is None else options.start
        if start_s + HOUR_S > end_s or not list_medians(trades, start_s):
            parser.error(f"{options.file} has no hour of trades from {start_s} s; change --start")
        sets.insert(0, (f"{options.file.name} from {start_s} s", trades, start_s, SCENARIOS))
        first_s = min(times[0] for coins in trades.values() for times, _ in coins.values())
        if (calm_s := int(first_s) + WARM_UP_S) + HOUR_S <= start_s:
            banded.append(("recorded, calm", trades, calm_s, SCENARIOS[:1]))
        banded.append(("recorded, crash", trades, start_s, SCENARIOS[:2]))
    sets.append(("generated", crashes[7], 0, SCENARIOS[:3]))
    for count, crash in crashes.items():
        banded.append(("generated, calm", generate_trades(count, is_calm=True), 0, SCENARIOS[:1]))
        banded.append(("generated, crash", crash, 0, SCENARIOS[:2]))
    print(f"A round every {STEP_S} s. Gaps and errors are at the default maxDeviation of 1%.")
    lost, *_ = [report(*one) for one in sets]
    print("\nBands: reports with the price, and with both edges too; confidence over the price")
    headings = ("price", "band", "median", "99%", f"above {CONFIDENCE_MAX:.0%}")
    print(
        f"{'exchanges':20}{'requests':12} maxDeviation" + "".join(f"{one:>10}" for one in headings)
    )
    for title, trades, start_s, scenarios in banded:
        for scenario in scenarios:
            report_bands(title, trades, start_s, scenario)
    panic = report_panic()
    targets = {
        f"at most {LOST_MAX:.0%} lost in the first row": lost <= LOST_MAX,
        f"production.yaml loses at most {LOST_MAX:.0%}": panic.lost <= LOST_MAX,
        "none of its prices is outside the trading exchanges' range": panic.outside == 0,
        f"{CONTAINED_MIN:.0%} of its bands contain their median": panic.contained >= CONTAINED_MIN,
    }
    print()
    for target, is_met in targets.items():
        print(f"{'met' if is_met else 'MISSED'}: {target}")
    return not all(targets.values())


if __name__ == "__main__":
    raise SystemExit(main())
