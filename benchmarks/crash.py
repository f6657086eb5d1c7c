"""Replay a market crash through four members, and measure prices and bands: `make bench-crash`.

Each member is the node's own price source, with its retries and aggregation, and their prices are
combined by the protocol's rule. Only the exchanges and the clock are simulated. An exchange
answers with its last trades at the moment when a request reaches it.
"""

from __future__ import annotations

import argparse
import asyncio
import csv
import gzip
import json
import math
import random
import selectors
import statistics
from bisect import bisect
from contextlib import ExitStack
from itertools import groupby
from pathlib import Path
from typing import Any, Final, NamedTuple
from unittest.mock import AsyncMock, patch

import httpx

from gossip_price.adapters.sources import HttpPriceSource, observer
from gossip_price.adapters.sources.retries import Retries
from gossip_price.core.observations import compute_price
from gossip_price.markets.price_policy import PriceBounds
from gossip_price.markets.sources import Source
from gossip_price.network.bands import compute_confidence, name_edges
from gossip_price.proofs.types import Now

MEMBERS: Final = 4
QUORUM: Final = 3
HOUR_S: Final = 3_600
STEP_S: Final = 10
#: A file's calm hour starts this long after its first trade, when its markets have a last price.
WARM_UP_S: Final = 60
#: The observation deadlines for intervals of 50 s or more (OBS-1).
DEADLINES_S: Final = (5, 18)
LATENCY_S: Final = (0.05, 0.6)
DEVIATIONS_BP: Final = (100, 200, 300, 500)
LOST_MAX: Final = 0.01
#: Euler's adapter for Pyth reverts if the confidence exceeds this share of the price.
CONFIDENCE_MAX: Final = 0.05

Trades = dict[str, dict[str, tuple[list[float], list[float]]]]
"""The times in seconds and the prices of the trades, by exchange and coin."""
Observed = dict[str, list[list[int]]]
"""The members' prices in each round, by pair."""


class Scenario(NamedTuple):
    """The members' settings, and the fraction of their requests that fail."""

    name: str
    failing: float = 0
    retries: bool = True
    drop_outliers: bool = False
    has_bands: bool = False


SCENARIOS: Final = (
    Scenario("no failures"),
    Scenario("10% fail", failing=0.1),
    Scenario("10% fail, no retries", failing=0.1, retries=False),
    Scenario("no failures, dropOutliers", drop_outliers=True),
)


def read_trades(path: Path) -> Trades:
    """Read a CSV file, optionally gzipped, with the columns venue, coin, ms and price."""
    trades: Trades = {}
    with (gzip.open if path.suffix == ".gz" else open)(path, "rt", encoding="utf-8-sig") as file:
        rows = [
            (int(row["ms"]) / 1_000, row["venue"], row["coin"].upper(), float(row["price"]))
            for row in csv.DictReader(file, restval="")
        ]
    for time_s, venue, coin, price in sorted(rows, key=lambda row: row[0]):
        times, prices = trades.setdefault(venue, {}).setdefault(coin, ([], []))
        times.append(time_s)
        prices.append(price)
    if len(trades) < 3 or max(rows)[0] - min(rows)[0] < HOUR_S:
        raise ValueError("it needs at least three exchanges and an hour of trades")
    return trades


def generate_trades(exchanges: int, *, is_calm: bool = False) -> Trades:
    """Return a calm hour, or one in which ten coins fall by 40 to 70% and exchanges drift apart."""
    trades: Trades = {}
    for coin in range(10):
        rng = random.Random(coin)
        depth, walk, market = rng.uniform(0.5, 1.2), 0.0, []
        for second in range(HOUR_S + 1):
            # A fall that takes ten minutes, and a slower, partial recovery.
            stress = math.exp(-(((second - 900) / (300 if second < 900 else 1_800)) ** 2))
            stress *= not is_calm
            walk += rng.gauss(0, 0.0002 + 0.002 * stress)
            market.append((stress, walk - depth * stress))
        for exchange in range(exchanges):
            rng = random.Random(f"{coin} {exchange}")
            times, prices = trades.setdefault(f"x{exchange}", {}).setdefault(f"C{coin}", ([], []))
            offset, activity = 0.0, rng.uniform(0.2, 1)
            for second, (stress, level) in enumerate(market):
                offset = 0.997 * offset + rng.gauss(0, 0.0001 + 0.012 * stress)
                if not second or rng.random() < activity:
                    times.append(second + rng.random() * bool(second))
                    prices.append(float(f"{math.exp(level + offset):.6g}"))
    return trades


def list_last(trades: Trades, venue: str, time_s: float) -> dict[str, float]:
    """Return an exchange's last price of each coin that it has traded by then."""
    found = (
        (coin, prices, bisect(times, time_s)) for coin, (times, prices) in trades[venue].items()
    )
    return {coin: prices[count - 1] for coin, prices, count in found if count}


def list_medians(trades: Trades, start_s: int) -> dict[str, list[float]]:
    """Return the exchanges' median at the start of each round, for the coins in the first."""
    rounds = [
        [list_last(trades, venue, time_s) for venue in trades]
        for time_s in range(start_s, start_s + HOUR_S, STEP_S)
    ]
    return {
        coin: [statistics.median(one[coin] for one in last if coin in one) for last in rounds]
        for coin in sorted(set().union(*rounds[0]))
    }


class _SkippingSelector(selectors.DefaultSelector):
    """Advances a simulated clock instead of waiting."""

    now_s = 0.0

    def select(self, timeout: float | None = None) -> Any:
        self.now_s += timeout or 0
        return []


class SimulatedLoop(asyncio.SelectorEventLoop):
    """An event loop that never waits, and the members' clock."""

    def __init__(self) -> None:
        self._skipping = _SkippingSelector()
        super().__init__(self._skipping)

    def time(self) -> float:
        """Return the simulated time in seconds."""
        return self._skipping.now_s

    def now(self) -> Now:
        """Return the simulated time as a node's clock does."""
        return Now(ms := int(self.time() * 1_000), ms)


async def replay(
    loop: SimulatedLoop, trades: Trades, coins: list[str], start_s: int, scenario: Scenario
) -> Observed:
    """Return what the members observe in the hour from `start_s`."""
    rng, venues, shift_s = random.Random(0), list(trades), 0.0

    async def respond(request: httpx.Request) -> httpx.Response:
        await asyncio.sleep(rng.uniform(*LATENCY_S))
        last = list_last(trades, venues[int(request.url.path[1:])], loop.time() + shift_s)
        status = 503 if rng.random() < scenario.failing else 200
        return httpx.Response(status, stream=httpx.ByteStream(json.dumps(last).encode()))

    pairs = [f"{coin}-USD" for coin in coins]
    if scenario.has_bands:
        pairs += [edge for pair in pairs for edge in name_edges(pair)]
    sources = [Source(f"s{at}", f"http://localhost/{at}", ("{base}",)) for at in range(len(venues))]
    client = httpx.AsyncClient(transport=httpx.MockTransport(respond))
    observed: Observed = {pair: [] for pair in pairs}
    with ExitStack() as patches:
        patches.enter_context(patch.object(observer, "make_client", return_value=client))
        if not scenario.retries:
            patches.enter_context(patch.object(Retries, "wait", AsyncMock(return_value=False)))
        members = [
            HttpPriceSource(
                sources,
                min_sources=len(sources) // 2 + 1,
                bounds=dict.fromkeys(pairs, PriceBounds(drop_outliers=scenario.drop_outliers)),
                max_age_s=60,
                timeout_s=5,
                clock=loop,
                jitter=rng.random,
            )
            for _ in range(MEMBERS)
        ]
        for time_s in range(start_s, start_s + HOUR_S, STEP_S):
            shift_s = time_s - loop.time()
            seen = await asyncio.gather(*(one.observe(pairs, *DEADLINES_S) for one in members))
            for pair, *prices in zip(pairs, *seen, strict=True):
                observed[pair].append([one.price for one in prices if one.price])
    return observed


def run_replay(trades: Trades, coins: list[str], start_s: int, scenario: Scenario) -> Observed:
    """Run `replay` on a simulated clock."""
    with asyncio.Runner(loop_factory=SimulatedLoop) as runner:
        loop: Any = runner.get_loop()
        return runner.run(replay(loop, trades, coins, start_s, scenario))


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
    """Run the benchmark. Returns 1 if it loses too many prices without any failed request."""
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
    print(
        f"\n{'met' if lost <= LOST_MAX else 'MISSED'}: at most {LOST_MAX:.0%} lost in the first row"
    )
    return lost > LOST_MAX


if __name__ == "__main__":
    raise SystemExit(main())
