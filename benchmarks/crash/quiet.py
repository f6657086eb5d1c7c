"""Markets that rarely trade, on an exchange that streams only trades. No request fails."""

from __future__ import annotations

import math
import random
import statistics
from typing import Final, NamedTuple

from lending import RATES, SPEC, Exchanges, make_members
from replay import LATENCY_S, QUORUM, STARTS, peaks
from trades import HOUR_S

from gossip_price.core.observations import compute_price
from support.sources.preset_world import Member, World
from support.sources.quiet_markets import QuietMarkets, draw_gap_s
from support.sources.rpc_provider import Provider, compute_rate
from support.sources.wire_formats import Ticker

COINBASE: Final = "coinbase-exchange"
INTERVAL_S: Final = 60
SIZES: Final = (20, 50, 100)
#: A quiet market counts as live once two responses show a change, so earlier rounds are omitted.
FIRST_S: Final = 4 * INTERVAL_S
THIN: Final = "CBETH-ETH"
THIN_GAP_S: Final = 3_000


class QuietLosses(NamedTuple):
    """The largest share of missing quotes, and the rounds without CBETH-USD."""

    missing: float
    lost_rounds: int


def report_quotes(size: int) -> float:
    """Print and return the share of Coinbase's quotes that four members lack."""
    rng = random.Random(size)
    gaps_s = {f"C{number}": draw_gap_s(rng) for number in range(size)}
    world = World(QuietMarkets(rng, gaps_s, HOUR_S).list_tickers, INTERVAL_S, LATENCY_S)
    members = [Member([COINBASE], (((2 - one) * INTERVAL_S, math.inf),)) for one in STARTS]
    world.run(members, [f"{coin}-USD" for coin in gaps_s], HOUR_S)
    peaks[COINBASE] = max(peaks.get(COINBASE, 0), world.peaks[COINBASE])
    seen = [one.rounds[start_s] for one in members for start_s in one.rounds if start_s >= FIRST_S]
    missing = statistics.mean(not price for one in seen for price in one.prices.values())
    requests = sum(sent_s >= FIRST_S for one in members for sent_s in one.requests[COINBASE])
    print(f"{size:3} markets  missing {missing:.2%}; {requests / len(seen):.0f} requests per round")
    return missing


def report_thin_rate() -> int:
    """Print and return the lending market's rounds without CBETH-USD.

    Coinbase's markets are quiet, and it delists its thin CBETH-ETH market after 45 minutes.
    """
    exchanges = Exchanges()
    rng = random.Random(0)
    prices = {coin: one.last for coin, one in exchanges.list_tickers(COINBASE, 0).items()}
    gaps_s = {coin: draw_gap_s(rng) for coin in prices} | {"ETH": 1, THIN: THIN_GAP_S}
    prices[THIN] = compute_rate(RATES.index(THIN), 0)
    coinbase = QuietMarkets(rng, gaps_s, HOUR_S, lambda coin, at_s: prices[coin] * (1 + at_s / 1e6))
    coinbase.delisted_s[THIN] = 0.75 * HOUR_S

    def list_tickers(name: str, time_s: float) -> dict[str, Ticker]:
        return (coinbase if name == COINBASE else exchanges).list_tickers(name, time_s)

    world = World(list_tickers, SPEC.price.interval, LATENCY_S)
    world.providers["rpc"] = Provider()
    members = make_members(2 * SPEC.price.interval)
    world.run(members, SPEC.pairs, HOUR_S, SPEC.price.max_deviation)
    starts_s = range(FIRST_S, HOUR_S, SPEC.price.interval)
    lost = 0
    for start_s in starts_s:
        observed = [price for one in members if (price := one.rounds[start_s].prices["CBETH-USD"])]
        lost += not compute_price(observed, QUORUM, SPEC.price.max_deviation)
    print(f"lending market with a thin {THIN}: no CBETH-USD in {lost} of {len(starts_s)} rounds")
    return lost


def report_quiet() -> QuietLosses:
    """Print and return the results of both replays."""
    print(f"\nquiet markets on {COINBASE} with {INTERVAL_S} s rounds")
    return QuietLosses(max(map(report_quotes, SIZES)), report_thin_rate())


if __name__ == "__main__":
    report_quiet()
