"""The generated crash with widening books, a halted exchange and a USDT depeg.

The members have the settings of examples/production.yaml, and a band for each coin.
"""

from __future__ import annotations

import math
import random
import statistics
from pathlib import Path
from typing import Final, NamedTuple

from replay import QUORUM, Exchanges, Markets, Scenario, replay
from trades import HOUR_S, compute_stress, generate_trades, list_last, list_trades

from gossip_price.core.observations import compute_price
from gossip_price.network.bands import name_edges
from gossip_price.spec.parse import load_yaml, parse_network

MANIFEST: Final = Path(__file__).parents[2] / "examples/production.yaml"
PRICE: Final = parse_network(load_yaml(MANIFEST.read_text())).spec.price
NAMES: Final = [one.name for one in PRICE.sources]
#: From this time on, one exchange repeats its last tickers, including that of USDT. It is one
#: whose timestamps do not reveal that.
HALT_S: Final = 300
HALTED: Final = NAMES.index("bitstamp")
#: The values of `maxDeviation` for which losses are shown.
DEVIATIONS_BP: Final = (300, PRICE.max_deviation, 1_000)
#: At the bottom of the crash: the fall of USDT, how far an exchange's rate can be from that, and
#: the range of the books' spreads.
DEPEG: Final = 0.09
RATE_SCATTER: Final = 0.03
SPREADS: Final = (0.02, 0.15)
CALM_SPREAD: Final = 0.0005
SCENARIOS: Final = (
    Scenario("the same sources", 15),
    Scenario("the same sources"),
    Scenario("the same sources", 600),
    Scenario("the same sources, 10% fail", failing=0.1),
    Scenario("one member lacks an exchange", lacking=((), (), (), (6,))),
    Scenario("two lack the same exchange", lacking=((), (), (6,), (6,))),
    Scenario("each lacks another exchange", lacking=((0,), (2,), (4,), (6,))),
    Scenario("different sets of five", lacking=((0, 4), (1, 5), (2, 6), (3, 4))),
)


class Shares(NamedTuple):
    """The share of prices that were lost at each limit, and three shares of those signed.

    For `outside`, a USDT price ranges over the trading exchanges' rates, as in the safety
    guarantee. `outside_exact` takes the generator's own rate instead, which no exchange quotes.
    """

    lost: dict[int, float]
    outside: float
    outside_exact: float
    contained: float
    age_s: float


def compute_rate_error(at: int, time_s: float) -> float:
    """Return an exchange's USDT rate as a multiple of the generator's."""
    return 1 + RATE_SCATTER * compute_stress(time_s) * math.sin(time_s / 60 + 2 * at)


class Panic:
    """The manifest's exchanges during the crash."""

    def __init__(self) -> None:
        self._trades = generate_trades(len(PRICE.sources))
        self._venues = list(self._trades)
        self._coins = list(self._trades[self._venues[0]])
        rng = random.Random(0)
        self._spreads = [
            {coin: rng.uniform(*SPREADS) for coin in (*self._coins, "USDT")} for _ in self._venues
        ]

    def _list_markets(self, at: int, time_s: float) -> Markets:
        time_s = min(time_s, HALT_S) if at == HALTED else time_s
        stress = compute_stress(time_s)
        last = list_trades(self._trades, self._venues[at], time_s)
        tether = 1 - DEPEG * stress
        if PRICE.sources[at].quotes:
            last = {coin: (price / tether, traded_s) for coin, (price, traded_s) in last.items()}
        else:
            last["USDT"] = tether * compute_rate_error(at, time_s), time_s
        return {
            coin: (*trade, CALM_SPREAD + self._spreads[at][coin] * stress)
            for coin, trade in last.items()
        }

    def measure(self, scenario: Scenario) -> Shares:
        """Compare the reports with the trading exchanges' dollar prices at each round's start."""
        sources = PRICE.sources
        limit = PRICE.max_deviation
        exchanges = Exchanges(NAMES, self._list_markets, self._coins)
        observed, age_s, _ = replay(exchanges, scenario, PRICE.min_sources, limit)
        rounds = [one for coin in self._coins for one in observed[f"{coin}-USD"]]
        lost = {
            bp: statistics.mean(not compute_price(one, QUORUM, bp) for one in rounds)
            for bp in DEVIATIONS_BP
        }
        outside, exact, contained = columns = [], [], []
        for number, time_s in enumerate(range(0, HOUR_S, scenario.interval_s)):
            trading = [at for at in range(len(sources)) if at != HALTED or time_s <= HALT_S]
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
                if price:
                    market = [last[at][coin] for at in trading]
                    quoted = [last[at][coin] * factor for at, factor in factors]
                    outside.append(not min(quoted) <= price <= max(quoted))
                    exact.append(not min(market) <= price <= max(market))
                    contained.append(0 < low <= statistics.median(market) <= high)
        return Shares(lost, *(statistics.mean(one or [math.nan]) for one in columns), age_s)


def report_panic() -> list[Shares]:
    """Print a row for each scenario, and return those of 15 s and 60 s rounds without failures."""
    print(f"\n{MANIFEST.name} with widening books, a halted exchange and a USDT depeg")
    headings = [f"lost at {bp // 100}%" for bp in DEVIATIONS_BP]
    headings += ["outside", "exact rate", "in the band", "age, 99%"]
    print(f"{'rounds and members':37}" + "".join(f"{one:>13}" for one in headings))
    rows = list(map(Panic().measure, SCENARIOS))
    for scenario, (lost, *shares, age_s) in zip(SCENARIOS, rows, strict=True):
        shown = "".join(f"{one:13.2%}" for one in (*lost.values(), *shares))
        print(f"{scenario.label}{shown}{age_s:11.1f} s")
    return rows[:2]
