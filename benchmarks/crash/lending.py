"""The generated crash for a lending market's assets, of which 20 are rates from contracts.

The four members have the settings of lending-market.yaml, and share one JSON-RPC provider's limit.
"""

from __future__ import annotations

import math
import random
import statistics
from pathlib import Path
from typing import Final, NamedTuple

from replay import LATENCY_S, QUORUM, STARTS
from trades import HOUR_S, generate_trades, list_trades

from gossip_price.core.observations import compute_price
from gossip_price.pricing.quotes import Quote
from gossip_price.spec.parse import load_yaml, parse_network
from support.sources.preset_world import Member, World, make_ticker
from support.sources.rpc_provider import CODE, Provider
from support.sources.wire_formats import VENUES, Ticker

MANIFEST: Final = load_yaml((Path(__file__).parent / "lending-market.yaml").read_text())
SPEC: Final = parse_network(MANIFEST).spec
EXCHANGES: Final = [source.name for source in SPEC.price.sources if not source.chain]
RATES: Final = [rate for rate, _ in SPEC.price.derived.values()]


class Condition(NamedTuple):
    """The provider's limit, whether its chain has Multicall3, and the share of failed requests."""

    name: str
    per_second: int = 15
    has_multicall: bool = True
    failing: float = 0


CONDITIONS: Final = (
    Condition("Multicall3"),
    Condition("Multicall3, 10% fail", failing=0.1),
    Condition("single calls", has_multicall=False),
    Condition("single calls", 25, has_multicall=False),
)


class Losses(NamedTuple):
    """The shares of the members' rates and of prices that are lost, and the requests per round."""

    rates: float
    prices: float
    requests: float


class Exchanges:
    """The manifest's exchanges. A coin trades on as many as leave its `minSources` a majority."""

    def __init__(self) -> None:
        self._coins = [pair.partition("-")[0] for pair in SPEC.price_bounds]
        self._trades = generate_trades(len(EXCHANGES), len(self._coins))
        rng = random.Random(0)
        self._listing = {}
        for coin, bounds in zip(self._coins, SPEC.price_bounds.values(), strict=True):
            # Coinbase lists every coin, which is the worst case for its rate limit.
            coinbase, *others = (name for name in EXCHANGES if VENUES[name].quote != coin)
            count = min(2 * bounds.min_sources - 2, len(others))
            self._listing[coin] = {coinbase, *rng.sample(others, count)}

    def list_tickers(self, name: str, time_s: float) -> dict[str, Ticker]:
        """Return an exchange's tickers. Stablecoins keep their peg."""
        trades = list_trades(self._trades, f"x{EXCHANGES.index(name)}", time_s)
        return {
            coin: make_ticker(1 if "USD" in coin or coin == "DAI" else price, traded_s)
            for coin, (price, traded_s) in zip(self._coins, trades.values(), strict=True)
            if name in self._listing[coin]
        }


def make_members(first_s: int) -> list[Member]:
    """Return members with the manifest's settings, which start shortly before `first_s`."""
    price = SPEC.price
    options = {
        "min_sources": price.min_sources,
        "bounds": SPEC.price_bounds,
        "derived": price.derived,
    }
    return [
        Member(
            MANIFEST["spec"]["price"]["sources"],
            ((first_s - rounds * price.interval, math.inf),),
            options=options,
        )
        for rounds in STARTS
    ]


def measure(exchanges: Exchanges, condition: Condition) -> Losses:
    """Replay the hour, which begins while the members start, and count from its third round."""
    price = SPEC.price
    world = World(exchanges.list_tickers, price.interval, LATENCY_S)
    code = CODE if condition.has_multicall else b""
    world.providers["rpc"] = Provider(condition.per_second, code, limiter="sliding")
    world.fault = lambda *_: "overloaded" if world.rng.random() < condition.failing else None
    first_s = 2 * price.interval
    members = make_members(first_s)
    world.run(members, SPEC.pairs, HOUR_S, price.max_deviation)
    starts_s = range(first_s, HOUR_S, price.interval)
    lost_rates = []
    lost_prices = []
    for start_s in starts_s:
        seen = [member.rounds[start_s] for member in members]
        for rate in RATES:
            lost_rates += [not isinstance(one.results["rpc", rate], Quote) for one in seen]
        for pair in SPEC.pairs:
            observed = [one.prices[pair] for one in seen if one.prices[pair]]
            lost_prices.append(not compute_price(observed, QUORUM, price.max_deviation))
    requests = sum(sent_s >= first_s for member in members for sent_s in member.requests["rpc"])
    per_round = requests / len(members) / len(starts_s)
    return Losses(statistics.mean(lost_rates), statistics.mean(lost_prices), per_round)


def report_lending() -> Losses:
    """Print a row for each condition, and return the first."""
    print(f"\nlending market with {len(SPEC.pairs)} pairs and {len(RATES)} contract rates")
    print(f"{'shared RPC limit':30}  rates lost  prices lost  requests per member and round")
    exchanges = Exchanges()
    rows = [measure(exchanges, condition) for condition in CONDITIONS]
    for condition, row in zip(CONDITIONS, rows, strict=True):
        label = f"{condition.per_second}/s  {condition.name}"
        print(f"{label:30}{row.rates:12.2%}{row.prices:13.2%}{row.requests:10.1f}")
    return rows[0]
