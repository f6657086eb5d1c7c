"""Let four members observe imitated exchanges through the presets for an hour."""

from __future__ import annotations

import math
import sys
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Final, NamedTuple
from unittest.mock import AsyncMock, patch

from trades import HOUR_S, Trades, list_trades

from gossip_price.adapters.sources.retries import Retries
from gossip_price.markets.price_policy import MAX_DEVIATION_BP, PriceBounds
from gossip_price.network.bands import add_edges

sys.path.insert(1, str(Path(__file__).parents[2] / "tests"))

from support.sources.preset_world import Member, World, make_ticker
from support.sources.wire_formats import VENUES

QUORUM: Final = 3
LATENCY_S: Final = (0.05, 0.6)
#: When each member starts, in rounds before the hour. Two start a round earlier.
STARTS: Final = (1.9, 1.4, 0.8, 0.3)
CALM_SPREAD: Final = 0.0002

Markets = dict[str, tuple[float, float, float]]
"""The last price, its time and the book's spread, by coin."""

#: The largest share of each exchange's limit that the members together have used in any replay.
peaks: dict[str, float] = {}


class Scenario(NamedTuple):
    """The members' settings, and the fraction of their requests that fail."""

    name: str
    interval_s: int = 60
    failing: float = 0
    retries: bool = True
    streams: bool = True
    drop_outliers: bool = False
    #: For each member, the positions of the sources that it lacks.
    lacking: tuple[tuple[int, ...], ...] = ((), (), (), ())
    seed: int = 0

    @property
    def label(self) -> str:
        """The start of the scenario's row in a table."""
        return f"{self.interval_s:3} s  {self.name:30}"


class Exchanges(NamedTuple):
    """The presets' names, and a function that returns the markets for a position and a time."""

    names: Sequence[str]
    list_markets: Callable[[int, float], Markets]
    coins: Sequence[str]
    start_s: int = 0


class Observed(NamedTuple):
    """The members' prices in each round by pair, and the 99th percentile of their quotes' age.

    `rounds` has the same prices by round and member, with 0 for none.
    """

    prices: dict[str, list[list[int]]]
    age_s: float
    rounds: list[list[Mapping[str, int]]]


def serve_trades(trades: Trades, names: Sequence[str], start_s: int) -> Exchanges:
    """Return exchanges with a narrow book around each last trade, and USDT at one dollar."""
    venues = list(trades)

    def list_markets(at: int, time_s: float) -> Markets:
        last = list_trades(trades, venues[at], time_s)
        if VENUES[names[at]].quote == "USD":
            last["USDT"] = 1, time_s
        return {coin: (*trade, CALM_SPREAD) for coin, trade in last.items()}

    return Exchanges(names, list_markets, sorted(set().union(*trades.values())), start_s)


def replay(
    exchanges: Exchanges, scenario: Scenario, min_sources: int, deviation_bp: int = MAX_DEVIATION_BP
) -> Observed:
    """Return the prices and bands that the members observe in the exchanges' hour."""
    interval_s = scenario.interval_s
    listed = [f"{coin}-USD" for coin in exchanges.coins]
    pairs = add_edges(listed, listed)
    first_s = 2 * interval_s
    shift_s = exchanges.start_s - first_s

    def list_tickers(name: str, time_s: float) -> object:
        markets = exchanges.list_markets(exchanges.names.index(name), time_s + shift_s)
        return {
            coin: make_ticker(price, traded_s - shift_s, spread)
            for coin, (price, traded_s, spread) in markets.items()
        }

    world = World(list_tickers, interval_s, LATENCY_S, scenario.seed)
    world.fault = lambda *_: "overloaded" if world.rng.random() < scenario.failing else None
    bounds = dict.fromkeys(listed, PriceBounds(drop_outliers=scenario.drop_outliers))
    members = [
        Member(
            [name for at, name in enumerate(exchanges.names) if at not in lacking],
            ((first_s - rounds * interval_s, math.inf),),
            options={"min_sources": min_sources, "bounds": bounds, "may_stream": scenario.streams},
        )
        for rounds, lacking in zip(STARTS, scenario.lacking, strict=True)
    ]
    with ExitStack() as patches:
        if not scenario.retries:
            patches.enter_context(patch.object(Retries, "wait", AsyncMock(return_value=False)))
        world.run(members, pairs, first_s + HOUR_S, deviation_bp)
    peaks.update({name: max(one, peaks.get(name, 0)) for name, one in world.peaks.items()})
    rounds = [[one.rounds[first_s + at] for one in members] for at in range(0, HOUR_S, interval_s)]
    ages_s = sorted(age for seen in rounds for one in seen for age in one.ages_s.values())
    prices = {
        pair: [[one.prices[pair] for one in seen if one.prices[pair]] for seen in rounds]
        for pair in pairs
    }
    by_member: list[list[Mapping[str, int]]] = [[one.prices for one in seen] for seen in rounds]
    return Observed(prices, max(0, ages_s[len(ages_s) * 99 // 100]), by_member)
