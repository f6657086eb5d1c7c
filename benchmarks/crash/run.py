"""Replay a market crash through four members, and measure prices and bands: `make bench-crash`.

Each member is the node's own price source with unmodified presets, and their prices are combined by
the protocol's rule. The exchanges and the clock are simulated. An exchange speaks its own format,
enforces its rate limit, and answers with its last trades at the moment when a request reaches it.
"""

from __future__ import annotations

import argparse
import csv
import math
import statistics
from collections.abc import Sequence
from itertools import groupby
from pathlib import Path
from typing import Final, NamedTuple

from jumps import LIMITS_BP, measure_withheld
from lending import report_lending
from panic import NAMES, PRICE, report_panic
from quiet import report_quiet
from replay import QUORUM, Observed, Scenario, peaks, replay, serve_trades
from trades import HOUR_S, Trades, generate_trades, list_medians, read_trades, repeat_coins

from gossip_price.core.observations import compute_price
from gossip_price.markets.presets import PRESETS
from gossip_price.network.bands import compute_confidence, name_edges, omit_edges

#: A file's calm hour starts this long after its first trade, when its markets have a last price.
WARM_UP_S: Final = 60
#: The step at which the market is compared with the latest price.
STEP_S: Final = 10
THREE: Final = ("coinbase-exchange", "gemini", "binance")
DEVIATIONS_BP: Final = (100, 200, 300, 500)
#: An hour of 60 s rounds has only 600 prices, so the target is for the mean of this many runs.
RUNS: Final = 10
LOST_MAX: Final = 0.01
CONTAINED_MIN: Final = 0.99
#: Euler's adapter for Pyth reverts if the confidence exceeds this share of the price.
CONFIDENCE_MAX: Final = 0.05

SCENARIOS: Final = (
    Scenario("no failures", 15),
    Scenario("no failures"),
    Scenario("no failures", 600),
    Scenario("10% fail", failing=0.1),
    Scenario("no streams", 15, streams=False),
    Scenario("no streams", streams=False),
    Scenario("no streams", 600, streams=False),
    Scenario("10% fail, no retries", failing=0.1, retries=False),
    Scenario("dropOutliers", drop_outliers=True),
    Scenario("two members lack an exchange", lacking=((), (), (2,), (2,))),
)


class Hour(NamedTuple):
    """An hour of trades, and the preset that serves each of its venues."""

    title: str
    trades: Trades
    names: Sequence[str]
    start_s: int = 0

    def replay(self, scenario: Scenario) -> Observed:
        """Replay the hour with a majority as `minSources`."""
        exchanges = serve_trades(self.trades, self.names, self.start_s)
        return replay(exchanges, scenario, min_sources=len(self.names) // 2 + 1)


def measure_excess(medians: list[float], interval_s: int) -> float:
    """Return by what fraction a round's price can exceed the market before it is replaced."""
    every = interval_s // STEP_S
    starts = range(0, len(medians), every)
    return max(medians[at] / min(medians[at : at + every + 1]) - 1 for at in starts)


def report(hour: Hour, scenarios: Sequence[Scenario]) -> None:
    """Print a table for one hour, with one run of each scenario."""
    print(f"\n{hour.title}: {', '.join(hour.names)}")
    limits = "".join(f"{limit // 100:>7}%" for limit in DEVIATIONS_BP)
    print(
        f"{'lost at maxDeviation':37}{limits}   longest gap  error: median, 99%, largest  age, 99%"
    )
    replays = list(map(hour.replay, scenarios))
    for scenario, (observed, age_s, _) in zip(scenarios, replays, strict=True):
        medians = list_medians(hour.trades, hour.start_s, scenario.interval_s)
        by_limit = [
            {
                coin: [compute_price(one, QUORUM, limit) for one in observed[f"{coin}-USD"]]
                for coin in medians
            }
            for limit in DEVIATIONS_BP
        ]
        lost = [statistics.mean(not p for row in one.values() for p in row) for one in by_limit]
        runs = (run for row in by_limit[0].values() for run in groupby(row, bool))
        gap_s = scenario.interval_s * max(
            (len(list(run)) for has, run in runs if not has), default=0
        )
        errors = sorted(
            abs(price / 10**18 / median - 1)
            for coin, row in by_limit[0].items()
            for price, median in zip(row, medians[coin], strict=True)
            if price
        ) or [math.nan]
        quantiles = (errors[len(errors) // 2], errors[len(errors) * 99 // 100], errors[-1])
        print(
            f"{scenario.label}{''.join(f'{one:8.2%}' for one in lost)}{gap_s:12} s  "
            + "".join(f"{one:9.2%}" for one in quantiles)
            + f"{age_s:8.1f} s"
        )
    medians = list_medians(hour.trades, hour.start_s, STEP_S)
    for interval_s in (600, 60):
        excess = {coin: measure_excess(row, interval_s) for coin, row in medians.items()}
        worst = sorted(excess, key=excess.__getitem__, reverse=True)[:2]
        shown = ", ".join(f"{coin} {excess[coin]:.0%}" for coin in worst)
        print(f"latest price above the median with {interval_s} s rounds, at most: {shown}")
    report_bands(replays[0].prices, list(medians))
    report_withheld(scenarios, replays)


def report_withheld(scenarios: Sequence[Scenario], replays: Sequence[Observed]) -> None:
    """Print the share of the prices that the check against the last proven price costs."""
    limits = "".join(f"{limit // 100:>7}%" for limit in LIMITS_BP)
    print(f"{'withheld at maxJump':37}{limits}")
    for scenario, observed in zip(scenarios, replays, strict=True):
        shares = (measure_withheld(observed, scenario.interval_s, limit) for limit in LIMITS_BP)
        print(f"{scenario.label}{''.join(f'{share:8.2%}' for share in shares)}")


def report_mean(hour: Hour, scenario: Scenario) -> float:
    """Print and return the mean loss at the default, over runs with different latencies."""
    losses = []
    ages_s = []
    for seed in range(RUNS):
        observed, age_s, _ = hour.replay(scenario._replace(seed=seed))
        rounds = (one for pair in omit_edges(list(observed)) for one in observed[pair])
        losses.append(
            statistics.mean(not compute_price(one, QUORUM, DEVIATIONS_BP[0]) for one in rounds)
        )
        ages_s.append(age_s)
    mean = statistics.mean(losses)
    print(
        f"{scenario.label}lost {mean:.2%} ({min(losses):.2%} to {max(losses):.2%});"
        f" age, 99%: {max(ages_s):.1f} s"
    )
    return mean


def report_size(hour: Hour, coins: int) -> float:
    """Print the losses with so many coins and 60 s rounds, and return that at the widest limit."""
    repeated = hour._replace(trades=repeat_coins(hour.trades, coins))
    observed, age_s, _ = repeated.replay(Scenario("no failures"))
    rounds = [one for pair in omit_edges(list(observed)) for one in observed[pair]]
    lost = {
        limit: statistics.mean(not compute_price(one, QUORUM, limit) for one in rounds)
        for limit in DEVIATIONS_BP
    }
    shown = ", ".join(f"{share:.2%} at {limit // 100}%" for limit, share in lost.items())
    print(f"{coins:3} coins  lost {shown}; age, 99%: {age_s:.1f} s")
    return lost[DEVIATIONS_BP[-1]]


def report_bands(observed: dict[str, list[list[int]]], coins: list[str]) -> None:
    """Print how often a report has a price and both edges, and their confidence over the price."""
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
        present = len(widths) / len(rounds)
        widths = widths or [math.nan]
        above = statistics.mean(one > CONFIDENCE_MAX for one in widths)
        print(
            f"bands of the first row at {limit // 100}%: {present:.2%} present; confidence: median"
            f" {widths[len(widths) // 2]:.2%}, 99% {widths[len(widths) * 99 // 100]:.2%},"
            f" above {CONFIDENCE_MAX:.0%} in {above:.2%}"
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
    sets = []
    if options.file:
        try:
            trades = read_trades(options.file)
        except KeyError as error:
            parser.error(
                f"{options.file} has no column {error}; expected venue, coin, ms and price"
            )
        except (OSError, EOFError, ValueError, csv.Error) as error:
            parser.error(f"cannot replay {options.file}: {error}")
        # The preset `coinbase` has exchange rates and not trades.
        names = ["coinbase-exchange" if one == "coinbase" else one for one in trades]
        if unknown := sorted(set(names) - PRESETS.keys()):
            parser.error(f"no preset is named {', '.join(unknown)}; rename the file's venues")
        series = [times for coins in trades.values() for times, _ in coins.values()]
        first_s = min(one[0] for one in series)
        end_s = max(one[-1] for one in series)
        start_s = int(end_s - HOUR_S) // 600 * 600 if options.start is None else options.start
        if not first_s <= start_s <= end_s - HOUR_S:
            parser.error(f"{options.file} has no hour of trades from {start_s} s; change --start")
        sets.append((Hour(f"recorded from {start_s} s", trades, names, start_s), SCENARIOS))
        if (calm_s := int(first_s) + WARM_UP_S) + HOUR_S <= start_s:
            sets.append((Hour("recorded, calm", trades, names, calm_s), SCENARIOS[:1]))
    for presets, count in ((THREE, 4 if sets else len(SCENARIOS)), (NAMES, 4)):
        crash, calm = (generate_trades(len(presets), is_calm=one) for one in (False, True))
        sets.append((Hour("generated crash", crash, presets), SCENARIOS[:count]))
        sets.append((Hour("generated, calm", calm, presets), SCENARIOS[1:2]))
    print("Gaps and errors are at the default maxDeviation of 1%. The age is that of the quotes.")
    first = sets[0][0]
    print(f"\n{first.title}, mean and range of {RUNS} runs")
    lost = [report_mean(first, one) for one in SCENARIOS[:3]]
    for hour, scenarios in sets:
        report(hour, scenarios)
    panic = report_panic()
    print(f"\n{first.title}, with its coins repeated")
    lost_by_size = [report_size(first, coins) for coins in (30, 100)]
    lending = report_lending()
    quiet = report_quiet()
    print("\nPeak use of each limit:", ", ".join(f"{name} {peaks[name]:.0%}" for name in peaks))
    targets = {
        f"at most {LOST_MAX:.0%} lost on average at 15 s and 60 s": max(lost[:2]) <= LOST_MAX,
        f"production.yaml loses at most {LOST_MAX:.0%}": all(
            one.lost[PRICE.max_deviation] <= LOST_MAX for one in panic
        ),
        "none of its prices is outside the trading exchanges' range": not any(
            one.outside for one in panic
        ),
        f"{CONTAINED_MIN:.0%} of its bands contain their median": all(
            one.contained >= CONTAINED_MIN for one in panic
        ),
        f"30 and 100 coins lose at most {LOST_MAX:.0%} at 5%": max(lost_by_size) <= LOST_MAX,
        "the lending market loses no contract rate": not lending.rates,
        f"it loses at most {LOST_MAX:.0%} of its prices": lending.prices <= LOST_MAX,
        f"under {LOST_MAX:.0%} of quiet markets' quotes are missing": quiet.missing < LOST_MAX,
        "a thin market costs CBETH-USD no round": not quiet.lost_rounds,
        "four members on one address stay within every exchange's limit": max(peaks.values()) <= 1,
    }
    print()
    for target, is_met in targets.items():
        print(f"{'met' if is_met else 'MISSED'}: {target}")
    return not all(targets.values())


if __name__ == "__main__":
    raise SystemExit(main())
