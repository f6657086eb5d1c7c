"""The first five guarantees of docs/reference/pricing.md, over many rounds and through the presets.

Each seed draws a network of four members, and a brief fault of one of its exchanges. What the rate
limits allow is computed here, without the node's schedule. A lending market has 100 exchange pairs
and 32 contract markets. PRESET_SEEDS=N and LENDING_SEEDS=N run more seeds of each kind.
"""

from __future__ import annotations

import json
import math
import os
import random
from collections import Counter

import msgspec
import pytest
from msgspec import to_builtins

from gossip_price.adapters.sources.source_json import describe_sources
from gossip_price.markets.price_policy import PriceBounds
from gossip_price.network.bands import add_edges, name_edges
from gossip_price.pricing.quotes import Quote
from gossip_price.pricing.trace import trace
from support.sources import rpc_provider
from support.sources.preset_world import ERRORS, START_S, Member, World, make_ticker
from support.sources.price_observer import ONE
from support.sources.wire_formats import VENUES

SEEDS = int(os.environ.get("PRESET_SEEDS", "18"))
LENDING_SEEDS = int(os.environ.get("LENDING_SEEDS", "2"))
COINS = "BTC ETH SOL ADA XRP DOGE LINK AVAX DOT LTC UNI AAVE".split()  # noqa: SIM905
FAULTS = (*ERRORS, "hanging", "malformed", "lagging", "closed", "missing")
RATE = "USDT-USD"
ROUNDING = 1e-8


class Case:
    listed = COINS
    sizes = (1, 1, 3, 3, 5, 10, 12)
    intervals_s = (1, 2, 5, 7, 10, 15, 30, 60, 600)
    venues = tuple(VENUES)
    streaming = 0.5

    def __init__(self, seed):
        rng = random.Random(seed)  # noqa: S311 - the cases must be reproducible
        self.interval_s = interval_s = rng.choice(self.intervals_s)
        self.coins = self.listed[: rng.choice(self.sizes)]
        self.pairs = [f"{coin}-USD" for coin in self.coins]
        self.may_stream = rng.random() < self.streaming
        self.faulty = self.venues[seed % len(self.venues)]
        self.fault = rng.choice(FAULTS)
        # Three exchanges with USD markets keep a majority for the rate.
        tight = rng.choice(["coinbase-exchange", "kraken"])
        names = [self.faulty, tight, "bitstamp", "cryptocom", rng.choice(self.venues)]
        self.names = list(dict.fromkeys(names))
        self.has_rate = any(VENUES[name].quote == "USDT" for name in self.names)
        self.levels = {name: rng.uniform(0.98, 1.02) for name in self.names}
        self.end_s = max(90, 14 * interval_s)
        self.from_s = rng.uniform(0.3, 0.5) * self.end_s
        self.until_s = self.from_s + rng.uniform(1, 3) * interval_s
        self.world = World(self.list_tickers, interval_s, (0.02, rng.uniform(0.05, 0.45)), seed)
        self.world.fault = self.find_fault
        self.world.inspect = check_evidence
        self.members = [
            Member(
                self.names,
                ((rng.uniform(0, 0.2 * self.end_s), math.inf),),
                rng.choice([0, 0, rng.uniform(-1, 1) * self.world.timing.skew_s]),
                {"may_stream": self.may_stream, "min_sources": 2},
            )
            for _ in range(4)
        ]
        self.restart_s = rng.choice([math.inf, rng.uniform(0.75, 0.85) * self.end_s])
        if self.restart_s < math.inf:
            self.members[0].lives = ((0, self.restart_s), (self.restart_s + 6, math.inf))

    def find_fault(self, name, time_s):
        return self.fault if name == self.faulty and self.from_s <= time_s < self.until_s else None

    def list_tickers(self, name, time_s):
        """Return prices that fall all the time, so that each shows when it was read."""
        level = self.levels[name] * (1 - 0.1 * time_s / self.end_s)
        prices = {coin: (100 + at) * level for at, coin in enumerate(self.listed)}
        if VENUES[name].quote == "USD":
            prices["USDT"] = 0.95 + level / 100
        if self.find_fault(name, time_s) == "missing":
            del prices[self.coins[-1]]
        return {coin: make_ticker(price, time_s) for coin, price in prices.items()}

    def count_cycle(self, name, pair):
        """Return in how many rounds a quarter of the limit allows a request for the pair."""
        venue = VENUES[name]
        if name == "coinbase-exchange":
            free = 2 * math.ceil(self.world.timing.deadline_s) - self.has_rate
            return 1 if pair == RATE else math.ceil(len(self.pairs) / free)
        if self.interval_s >= venue.window_s:
            return 1
        return math.ceil((venue.window_s // self.interval_s + 1) / (venue.requests // 4))


class LendingCase(Case):
    """Adds tokens whose rate comes from one to three endpoints, the first with a brief fault."""

    listed = (*COINS, *(f"C{number}" for number in range(100 - len(COINS))))
    sizes = (100,)
    intervals_s = (15, 30, 60)
    #: The aggregators have no IDs for these coins.
    venues = tuple(name for name in VENUES if name not in ("coingecko", "coinmarketcap"))
    streaming = 0.8

    def __init__(self, seed):
        super().__init__(seed)
        rng = random.Random(f"rpc {seed}")  # noqa: S311 - the cases must be reproducible
        self.rpc_fault = rng.choice([*ERRORS, "hanging", "malformed"])
        self.derived = {
            f"T{number}-USD": (f"T{number}-{coin}", f"{coin}-USD")
            for number, coin in enumerate(rng.choices(self.coins[:4], k=32))
        }
        rates = [rate for rate, _ in self.derived.values()]
        markets = [
            rpc_provider.make_market(number, rate, is_pool=rng.random() < 0.2)
            for number, rate in enumerate(rates)
        ]
        for name in ("rpc", "spare", "third")[: rng.randint(1, 3)]:
            self.world.providers[name] = self._draw_provider(rng)
        endpoints = [rpc_provider.make_chain_source(name, markets) for name in self.world.providers]
        named = PriceBounds(sources=tuple(self.world.providers))
        pools = {market["pair"]: named for market in markets if "uniswapV3" in market}
        for member in self.members:
            member.sources = self.names + endpoints
            member.options["bounds"] = pools
            member.options["derived"] = self.derived

    def _draw_provider(self, rng):
        """Return a provider whose limit leaves time for all of the members' requests."""
        provider = rpc_provider.Provider(
            per_second=15,
            limiter=rng.choice(rpc_provider.LIMITERS),
            refusal=rng.choice(rpc_provider.REFUSALS),
        )
        if self.interval_s == 60:
            provider.faults[rng.randrange(32)] = rng.choice(rpc_provider.SENDER_FAULTS)
            if rng.random() < 0.3:
                provider.code = b""
                provider.per_second = 100
        return provider

    def find_fault(self, name, time_s):
        if name == "rpc" and self.from_s <= time_s < self.until_s:
            return self.rpc_fault
        return super().find_fault(name, time_s)


def check_evidence(node):
    msgspec.msgpack.encode(trace(node.outcome))
    assert "internal error" not in json.dumps(to_builtins(describe_sources(node)))


def check_quote(case, member, round_, name, pair):
    """Assert freshness and recovery, and return which of them applied."""
    seen = member.rounds[round_]
    time_s = round_ - member.lead_s
    interval_s = case.interval_s
    cycle = case.count_cycle(name, pair)
    is_after = False
    if any(one == name and at_s < time_s + 5 for one, at_s in case.world.throttled):
        return None
    if name == case.faulty and time_s + 5 >= case.from_s:
        # The first round after the fault may fail, or the first turn if the limit spaces them.
        if time_s < case.until_s + (2 * cycle - 1) * interval_s + 2 * (cycle > 1):
            return None
        is_after = True
    up_s = min(time_s - from_s for from_s, _ in member.lives if from_s <= time_s)
    fits_stream = len(case.pairs) < 20 or name == "coinbase-exchange"
    is_streamed = case.may_stream and VENUES[name].stream_host and fits_stream
    oldest_s = (cycle - 1) * interval_s
    if is_streamed and up_s > 3 * interval_s + 8 and not is_after:
        oldest_s = 1
    elif up_s < oldest_s or oldest_s >= 60 - abs(member.lead_s):
        return None  # the pair's turn has not come, or its quote expires before the next
    elif (is_after or up_s < max(2, cycle) * VENUES[name].window_s) and VENUES[name].window_s >= 10:
        # A retry, or a request at start-up, may have taken one turn of a budget without slack.
        venue = VENUES[name]
        if venue.requests // 4 * interval_s <= venue.window_s + interval_s:
            oldest_s += cycle * interval_s
    assert seen.ages_s.get((name, pair), math.inf) <= oldest_s + bool(is_streamed), (
        name, pair, seen.results[name, pair]
    )  # fmt: skip
    return "recovery" if is_after else "spread quote" if oldest_s > 1 else "fresh quote"


def check_price(case, seen, pair):
    """Assert safety, availability and the band, counting the faulty exchange as wrong."""

    def list_right(one):
        quotes = {name: seen.results.get((name, one)) for name in case.names if name != case.faulty}
        return {name: float(q.price) for name, q in quotes.items() if isinstance(q, Quote)}

    right = list_right(pair)
    rates = list_right(RATE).values()
    if len(right) < 3 or (case.has_rate and len(rates) < 2):
        return None
    values = sorted(
        price * rate
        for name, price in right.items()
        for rate in ((min(rates), max(rates)) if VENUES[name].quote == "USDT" else (1, 1))
    )
    price, low, high = (seen.prices[one] / ONE for one in (pair, *name_edges(pair)))
    assert values[0] * (1 - ROUNDING) <= price <= values[-1] * (1 + ROUNDING)
    # At most two of five sources fit beyond a quartile, in part.
    assert 0 < low <= min(price * 0.9995, values[3]) * (1 + ROUNDING)
    assert high >= max(price * 1.0005, values[-4]) * (1 - ROUNDING)
    return "price and band"


def check_token(case, member, round_, number):
    """Assert all five guarantees for a token whose price is a contract's rate times a coin's."""
    seen = member.rounds[round_]
    time_s = round_ - member.lead_s
    token = f"T{number}-USD"
    rate, coin = case.derived[token]
    is_during_fault = case.from_s - 5 <= time_s < case.until_s
    values = []
    for name in case.world.providers:
        quote = seen.results[name, rate]
        if name == "rpc" and is_during_fault and not isinstance(quote, Quote):
            continue
        assert isinstance(quote, Quote), (name, rate, quote)
        assert quote.time_ms / 1_000 > START_S + time_s - 1
        values.append(rpc_provider.compute_rate(number, quote.time_ms // 1_000))
    if not (values and seen.prices[coin]):
        assert not seen.prices[token]
        return None
    factor = seen.prices[token] / seen.prices[coin]
    assert min(values) * (1 - ROUNDING) <= factor <= max(values) * (1 + ROUNDING)
    low, high = (seen.prices[edge] / factor for edge in name_edges(token))
    coin_low, coin_high = (seen.prices[edge] for edge in name_edges(coin))
    assert 0 < low <= coin_low * (1 + ROUNDING)
    assert high >= coin_high * (1 - ROUNDING)
    return "token"


def check_rounds(case, tokens=()):
    """Run the case, assert the guarantees in every round, and count how often each applied."""
    applied = Counter()
    pairs = [*case.pairs, *tokens]
    case.world.run(case.members, add_edges(pairs, pairs), case.end_s)
    # A node forgets at a restart which requests it has sent.
    assert not [one for one in case.world.throttled if one[1] < case.restart_s]
    quoted = {*case.pairs, RATE}
    for member in case.members:
        for round_, seen in member.rounds.items():
            keys = [
                (name, pair) for name, pair in seen.results if name in VENUES and pair in quoted
            ]
            try:
                applied.update(check_quote(case, member, round_, *key) for key in keys)
                applied.update(check_price(case, seen, pair) for pair in case.pairs)
                applied.update(check_token(case, member, round_, at) for at in range(len(tokens)))
            except AssertionError as error:
                error.add_note(f"round {round_}, lives {member.lives}, lead {member.lead_s}")
                raise
    return applied


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(SEEDS))
def test_guarantees_hold_in_every_round(seed):
    assert check_rounds(Case(seed))["fresh quote"]


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(LENDING_SEEDS))
def test_guarantees_hold_for_a_lending_market(seed):
    case = LendingCase(seed)
    applied = check_rounds(case, case.derived)
    assert applied["fresh quote"]
    assert applied["token"]
