"""Quotes and contracts' prices survive markets that rarely trade or are delisted.

Each seed draws markets with anything from a trade a second to four a day, which members read
through the presets. QUIET_SEEDS=N runs more seeds.
"""

from __future__ import annotations

import math
import os
import random

import pytest

from gossip_price.pricing.quotes import Quote
from support.sources.preset_world import ERRORS, Member, World, make_ticker
from support.sources.quiet_markets import QuietMarkets, draw_gap_s
from support.sources.rpc_provider import Provider, make_chain_source, make_market

pytestmark = pytest.mark.slow

SEEDS = range(int(os.environ.get("QUIET_SEEDS", "6")))
COINBASE = "coinbase-exchange"
BUSY = ("bitstamp", "cryptocom", "bitfinex")
END_S = 720
POOL = make_chain_source("rpc", [make_market(0, "VAULT-ETH", function="price_oracle()")])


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


@pytest.mark.parametrize("may_stream", [True, False])
@pytest.mark.parametrize("seed", SEEDS)
def test_thin_market_stops_a_contracts_price_only_in_an_outage(seed, may_stream):
    rng = random.Random(seed)  # noqa: S311  # seeded
    coins = ["ETH", *(f"C{number}" for number in range(rng.randint(5, 60)))]
    gaps_s = {coin: draw_gap_s(rng) for coin in coins} | {"ETH": 1}
    if not may_stream:
        gaps_s = dict.fromkeys(coins[:30], 5)  # each round's few requests must find a live market
    markets = draw_markets(rng, gaps_s | {"VAULT-ETH": math.exp(rng.uniform(10, 12))})
    markets.delisted_s["VAULT-ETH"] = rng.uniform(300, 480) if seed % 2 else math.inf

    def list_tickers(name, time_s):
        ticker = make_ticker(1 + time_s / 10**5, time_s)
        if name != COINBASE:
            return dict.fromkeys(coins, ticker)
        # The market trades at first, so that the member counts on it.
        return markets.list_tickers(name, time_s) | ({"VAULT-ETH": ticker} if time_s < 250 else {})

    world = World(list_tickers, 60, seed=seed)
    world.providers["rpc"] = Provider()
    fault = rng.choice([*ERRORS, "hanging"])
    world.fault = lambda name, time_s: fault if name == COINBASE and time_s > 490 else None
    sources = [COINBASE, *BUSY, POOL]
    derived = {"VAULT-USD": ["VAULT-ETH", "ETH-USD"]}
    options = {"min_sources": 3, "derived": derived, "may_stream": may_stream}
    member = Member(sources, options=options)
    world.run([member], ["VAULT-USD", *(f"{coin}-USD" for coin in gaps_s)], END_S)

    lost = [start_s for start_s, seen in member.rounds.items() if not seen.prices["VAULT-USD"]]
    assert all(start_s > 490 for start_s in lost)
    if markets.is_listed("VAULT-ETH", END_S):
        assert lost[-2:] == [600, 660]  # the last quotes have expired


@pytest.mark.parametrize("trouble", ["depeg", "overloaded", "hanging"])
def test_skipped_request_hides_neither_a_depeg_nor_an_outage(trouble):
    coins = ["ETH", *(f"C{number}" for number in range(40))]

    def list_tickers(name, time_s):
        tickers = dict.fromkeys(coins, make_ticker(1, time_s))
        if name == COINBASE:
            tickers["VAULT-ETH"] = make_ticker(0.8 if trouble == "depeg" else 1, time_s)
        return tickers

    world = World(list_tickers, 15)
    world.providers["rpc"] = Provider()
    world.fault = lambda name, time_s: trouble if name == COINBASE and time_s > 230 else None
    sources = [COINBASE, *BUSY, POOL]
    derived = {"VAULT-USD": ["VAULT-ETH", "ETH-USD"]}
    member = Member(sources, options={"min_sources": 3, "derived": derived, "may_stream": False})
    world.run([member], ["VAULT-USD", *(f"{coin}-USD" for coin in coins)], 400)
    skipped = [
        seen.prices["VAULT-USD"]
        for start_s, seen in member.rounds.items()
        if start_s > 230 and "rate_limit" in str(seen.results[COINBASE, "VAULT-ETH"])
    ]
    assert set(skipped) == {0}
