"""Quotes survive markets that rarely trade or are delisted.

Each seed draws markets with anything from a trade a second to four a day, which members read
through the presets. QUIET_SEEDS=N runs more seeds.
"""

from __future__ import annotations

import math
import os
import random

import pytest

from gossip_price.pricing.quotes import Quote
from support.sources.preset_world import Member, World
from support.sources.quiet_markets import QuietMarkets, draw_gap_s

pytestmark = pytest.mark.slow

SEEDS = range(int(os.environ.get("QUIET_SEEDS", "6")))
COINBASE = "coinbase-exchange"
BUSY = ("bitstamp", "cryptocom", "bitfinex")
END_S = 720


def draw_markets(rng, gaps_s):
    """Return markets with prices near 1, of which a tenth are delisted at some time."""
    markets = QuietMarkets(rng, gaps_s, END_S, lambda _coin, time_s: 1 + time_s / 10**5)
    delisted = [coin for coin in gaps_s if coin != "ETH" and rng.random() < 0.1]
    markets.delisted_s = {coin: rng.uniform(-100, END_S) for coin in delisted}
    return markets


@pytest.mark.parametrize("seed", SEEDS)
def test_listed_markets_have_quotes_within_the_rate_limit(seed):
    rng = random.Random(seed)  # noqa: S311  # seeded
    least_s = (1, 1, 100)[seed % 3]  # without any busy market, the stream is mostly silent
    size = rng.randint(11, 100 if least_s == 1 else 70)
    gaps_s = {f"C{number}": draw_gap_s(rng, least_s) for number in range(size)}
    markets = draw_markets(rng, gaps_s)
    names = [COINBASE, rng.choice(["kraken", *BUSY])]
    world = World(markets.list_tickers, 60, (0.05, 0.6), seed)
    members = [
        Member(names, ((rng.uniform(0, 50), math.inf),), rng.uniform(-2, 2)) for _ in range(4)
    ]
    world.run(members, [f"{coin}-USD" for coin in gaps_s], END_S)

    assert not world.throttled
    for member in members:
        sent_s = member.requests[COINBASE]
        assert all(late - early > 0.99 for early, late in zip(sent_s, sent_s[2:], strict=False))
    for name in names:
        has_quote = []
        for member in members:
            for start_s in range(180, END_S, 60):
                for coin in gaps_s:
                    result = member.rounds[start_s].results[name, f"{coin}-USD"]
                    if markets.is_listed(coin, start_s + 10):
                        has_quote.append(isinstance(result, Quote))
                    elif not markets.is_listed(coin, start_s - 65):
                        assert not isinstance(result, Quote), (name, coin, start_s)
        assert has_quote.count(False) < 0.01 * len(has_quote), name
