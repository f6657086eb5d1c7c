"""The generated crash with widening books, a halted exchange and a USDT depeg.

The members have the settings of examples/production.yaml, and a band for each coin. Each source
keeps its quote currency, but all respond in one format.
"""

from __future__ import annotations

import math
import random
import statistics
from pathlib import Path
from typing import Final, NamedTuple

from replay import QUORUM, Exchanges, Scenario, replay
from trades import HOUR_S, STEP_S, compute_stress, generate_trades, list_last

from gossip_price.core.observations import compute_price
from gossip_price.markets.sources import Source
from gossip_price.network.bands import name_edges
from gossip_price.spec.parse import load_yaml, parse_network

MANIFEST: Final = Path(__file__).parents[2] / "examples/production.yaml"
#: From this time on, the first exchange repeats its last tickers, including that of USDT.
HALT_S: Final = 300
#: At the bottom of the crash: the fall of USDT, how far an exchange's rate can be from that, and
#: the range of the books' spreads.
DEPEG: Final = 0.09
RATE_SCATTER: Final = 0.03
SPREADS: Final = (0.02, 0.15)
CALM_SPREAD: Final = 0.0005
SCENARIOS: Final = (
    Scenario("the same sources"),
    Scenario("the same sources, 10% fail", failing=0.1),
    Scenario("one member lacks an exchange", lacking=(None, None, None, 6)),
    Scenario("two lack the same exchange", lacking=(None, None, 6, 6)),
    Scenario("each lacks another exchange", lacking=(0, 2, 4, 6)),
)


class Shares(NamedTuple):
    """The share of prices that were lost, and three shares of those that were signed.

    For `outside`, a USDT price ranges over the trading exchanges' rates, as in the safety
    guarantee. `outside_exact` takes the generator's own rate instead, which no exchange quotes.
    """

    lost: float
    outside: float
    outside_exact: float
    contained: float


def compute_rate_error(at: int, time_s: float) -> float:
    """Return an exchange's USDT rate as a multiple of the generator's."""
    return 1 + RATE_SCATTER * compute_stress(time_s) * math.sin(time_s / 60 + 2 * at)


class Panic:
    """The manifest's exchanges during the crash."""

    def __init__(self) -> None:
        self._price = parse_network(load_yaml(MANIFEST.read_text())).spec.price
        self._trades = generate_trades(len(self._price.sources))
        self._venues = list(self._trades)
        self._coins = list(self._trades[self._venues[0]])
        rng = random.Random(0)
        self._spreads = [
            {coin: rng.uniform(*SPREADS) for coin in (*self._coins, "USDT")} for _ in self._venues
        ]

    def _respond(self, at: int, time_s: float) -> object:
        time_s = time_s if at else min(time_s, HALT_S)
        stress, last = compute_stress(time_s), list_last(self._trades, self._venues[at], time_s)
        tether = 1 - DEPEG * stress
        if self._price.sources[at].quotes:
            last = {coin: price / tether for coin, price in last.items()}
        else:
            last["USDT"] = tether * compute_rate_error(at, time_s)
        tickers = {}
        for coin, price in last.items():
            half = price * (CALM_SPREAD + self._spreads[at][coin] * stress) / 2
            tickers[coin] = {"last": price, "bid": price - half, "ask": price + half}
        return tickers

    def measure(self, scenario: Scenario) -> Shares:
        """Compare the reports with the trading exchanges' dollar prices at each round's start."""
        paths = {"bid_path": ("{base}", "bid"), "ask_path": ("{base}", "ask")}
        sources = [
            Source(
                one.name, f"http://localhost/{at}", ("{base}", "last"), quotes=one.quotes, **paths
            )
            for at, one in enumerate(self._price.sources)
        ]
        exchanges, limit = Exchanges(sources, self._respond, self._coins), self._price.max_deviation
        observed = replay(
            exchanges, scenario._replace(has_bands=True), self._price.min_sources, limit
        )
        lost, outside, exact, contained = columns = [], [], [], []
        for number, time_s in enumerate(range(0, HOUR_S, STEP_S)):
            trading = range(1 if time_s > HALT_S else 0, len(sources))
            last = {at: list_last(self._trades, self._venues[at], time_s) for at in trading}
            rates = [compute_rate_error(at, time_s) for at in trading if not sources[at].quotes]
            factors = [
                (at, one) for at in trading for one in (rates if sources[at].quotes else [1])
            ]
            for coin in self._coins:
                price, low, high = (
                    compute_price(observed[pair][number], QUORUM, limit) / 10**18
                    for pair in (f"{coin}-USD", *name_edges(f"{coin}-USD"))
                )
                lost.append(not price)
                if price:
                    market = [last[at][coin] for at in trading]
                    quoted = [last[at][coin] * factor for at, factor in factors]
                    outside.append(not min(quoted) <= price <= max(quoted))
                    exact.append(not min(market) <= price <= max(market))
                    contained.append(0 < low <= statistics.median(market) <= high)
        return Shares(*(statistics.mean(one or [math.nan]) for one in columns))


def report_panic() -> Shares:
    """Print a row for each scenario, and return the first."""
    print(f"\n{MANIFEST.name} with widening books, a halted exchange and a USDT depeg")
    headings = ("lost", "outside the range", "at the exact rate", "median in the band")
    print(f"{'members':30}" + "".join(f"{one:>20}" for one in headings))
    rows = list(map(Panic().measure, SCENARIOS))
    for scenario, row in zip(SCENARIOS, rows, strict=True):
        print(f"{scenario.name:30}" + "".join(f"{one:20.2%}" for one in row))
    return rows[0]
