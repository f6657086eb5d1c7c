"""The guarantees of docs/reference/pricing.md, from sources' responses to a member's observation.

Each seed draws exchanges, their faults and the node's settings. The expectations are computed from
what was drawn, without the pricing code. PRICING_SEEDS=N runs more seeds.
"""

from __future__ import annotations

import asyncio
import json
import os
import random
from collections import Counter
from dataclasses import dataclass
from unittest.mock import patch

import httpx
import pytest

from gossip_price.adapters.sources import observer
from gossip_price.markets.price_bounds import parse_bounds
from gossip_price.markets.source_mapping import parse_source
from gossip_price.network.bands import add_edges, name_edges
from support.sources.price_observer import ONE, make_observer
from support.sources.simulated_loop import simulate

SEEDS = int(os.environ.get("PRICING_SEEDS", "600"))
RATE = "USDT-USD"
COINS = ("AAA-USD", "BBB-USD")
CROSS = "AAA-BBB"
#: The price before the crash, at which halted markets stay.
BEFORE = {RATE: 1, "AAA-USD": 100, "BBB-USD": 20}
FAULTS = ("wrong", "halted", "halted", "thin", "no volume", "old", "one side", "unlisted")
START_S = 1_000
ROUNDING = 1e-9


@dataclass
class Market:
    source: str
    is_tether: bool
    fault: str | None
    price: float
    spread: float
    volume: float

    @property
    def values(self):
        return [self.price * (1 + side * self.spread / 2) for side in (-1, 0, 1)]

    def make_ticker(self, source):
        values = [one / source["scale"] for one in self.values]
        bid, last, ask = sorted(1 / one for one in values) if source["inverted"] else values
        volume = self.volume * (self.price if source["inverted"] else source["scale"])
        ticker = {"last": last, "volume": 0 if self.fault == "no volume" else volume}
        if self.spread or self.fault == "one side":
            ticker |= {"bid": 0 if self.fault == "one side" else bid, "ask": ask}
        return ticker | {"time": 1 if self.fault == "old" else START_S}


class World:
    """A crash, the exchanges' markets in it, and one member's settings."""

    def __init__(self, seed):
        self.rng = rng = random.Random(seed)  # noqa: S311 - the cases must be reproducible
        self.sources = {f"s{at}": self._draw_source(f"s{at}") for at in range(rng.randint(1, 10))}
        #: How many requests to each source are still to fail.
        self.failures = {name: rng.choice([0] * 8 + [1, 99]) for name in self.sources}
        self.answered = set()
        truth = {pair: price * rng.choice([1, 0.91, 0.6]) for pair, price in BEFORE.items()}
        self.markets = {pair: list(self._draw_markets(pair, truth)) for pair in BEFORE}
        self.min_sources = rng.randint(1, len(self.sources) // 2 + 1)
        self.deviation_bp = rng.choice([20, 100, 300])
        is_tuned = rng.random() < 0.5
        self.is_weighted = is_tuned and rng.random() < 0.2
        self.limits = {pair: self._draw_limits(pair) if is_tuned else {} for pair in BEFORE}
        self.limits[CROSS] = {}

    def _draw_source(self, name):
        rng = self.rng
        return {
            "name": name,
            "url": f"https://{name}/",
            "path": ["{pair}", "last"],
            **{f"{key}Path": ["{pair}", key] for key in ("bid", "ask", "volume", "time")},
            "quotes": rng.choice([{}, {"USD": "USDT"}]),
            "scale": rng.choice([1, 1, 1_000]),
            "inverted": rng.random() < 0.1,
            "pollInterval": rng.choice([None] * 9 + [60]),
        }

    def _draw_markets(self, pair, truth):
        rng = self.rng
        scatter = rng.choice([0.001, 0.03, 0.3])
        faulty = rng.choice([0, 0.3, 0.5])
        wrong = rng.choice([0.001, 0.5, 0.96, 1.04, 2.5, 1_000])
        for name, source in self.sources.items():
            is_tether = bool(source["quotes"])
            fault = rng.choice(FAULTS) if rng.random() < faulty else None
            price = truth[pair] * rng.uniform(1 - scatter, 1 + scatter)
            price /= truth[RATE] if is_tether else 1
            price = BEFORE[pair] if fault == "halted" else price * wrong if fault else price
            spread = rng.choice([0, 0.001] + [0.001, 0.07, 0.07, 0.5, 0.8] * (not fault))
            volume = 1 if fault == "thin" else rng.choice([100, 10**6])
            if not (is_tether and pair == RATE):
                yield Market(name, is_tether, fault, price, spread, volume)

    def _draw_limits(self, pair):
        rng = self.rng
        names = list(self.sources)
        limits = {
            "minPrice": f"{BEFORE[pair] * rng.choice([0.1, 0.61, 0.95]):f}",
            "maxPrice": f"{BEFORE[pair] * rng.choice([0.96, 1.1]):f}",
            "sources": rng.sample(names, rng.randint(self.min_sources, len(names))),
            "minSources": rng.randint(1, self.min_sources),
            "minVolume": 10,
            "outlierLimit": rng.choice([100, 2_000]),
            "dropOutliers": True,
            "maxSpread": rng.choice([100, 1_000]),
            "bandFloor": rng.choice([1, 200]),
        }
        return {name: value for name, value in limits.items() if rng.random() < 0.2}

    async def _respond(self, request):
        name = request.url.host
        await asyncio.sleep(self.rng.uniform(0.05, 0.6))
        self.failures[name] -= 1
        if self.failures[name] >= 0:
            return httpx.Response(502, stream=httpx.ByteStream(b""))
        self.answered.add(name)
        body = {f"OTHER{number}": {} for number in range(20)} | {
            pair + "T" * one.is_tether: one.make_ticker(self.sources[name])
            for pair, markets in self.markets.items()
            for one in markets
            if one.source == name and one.fault != "unlisted"
        }
        return httpx.Response(200, stream=httpx.ByteStream(json.dumps(body).encode()))

    async def observe(self, loop):
        """Run one observation, and keep its prices and each source's result."""
        await asyncio.sleep(START_S)
        client = httpx.AsyncClient(transport=httpx.MockTransport(self._respond))
        with patch.object(observer, "make_client", return_value=client):
            node = make_observer(
                *map(parse_source, self.sources.values()),
                min_sources=self.min_sources,
                bounds=parse_bounds({pair: one for pair, one in self.limits.items() if one}),
                derived={CROSS: COINS},
                is_weighted=self.is_weighted,
                clock=loop,
                sleep=asyncio.sleep,
            )
        pairs = (*COINS, CROSS)
        seen = await node.observe(add_edges(pairs, pairs), 2, 2, self.deviation_bp)
        self.prices = {one.pair: one.price / ONE for one in seen}
        self.answers = {(one.pair, one.source): one for one in node.describe()}
        await node.aclose()

    def list_listing(self, pair):
        """Return the markets that the node asks for, unless it knows that they are unlisted."""
        return [
            one
            for one in self.markets[pair]
            if one.source in self.limits[pair].get("sources", self.sources)
            and not (one.fault == "unlisted" and one.source in self.answered)
        ]

    def list_trading(self, pair):
        """Return the markets that count towards the band."""
        dead = ("no volume", "old", "one side", "thin" * ("minVolume" in self.limits[pair]))
        return [
            one
            for one in self.list_listing(pair)
            if one.source in self.answered
            and one.fault not in dead
            and (not one.is_tether or self.answers[pair, one.source].price)
        ]

    def list_usable(self, pair):
        # At a spread of two thirds, the ask is twice the bid.
        explicit = self.limits[pair].get("maxSpread", 0) / 10_000
        usable = [one for one in self.list_trading(pair) if one.spread <= (explicit or 2 / 3)]
        return [one for one in usable if len(usable) >= 3 or one.spread <= (explicit or 0.05)]

    def find_right_range(self, pair):
        """Return where safety puts the price, or None unless most of each factor is right."""
        if pair == CROSS:
            return divide(*map(self.find_right_range, COINS))
        usable = self.list_usable(pair)
        limits = self.limits[pair]
        right = [one for one in usable if not one.fault]
        rate = self.find_right_range(RATE) if any(one.is_tether for one in usable) else (1, 1)
        if 2 * len(right) <= len(usable) or rate is None:
            return None
        prices = [one.price * (end if one.is_tether else 1) for one in right for end in rate]
        is_weakened = self.is_weighted or "dropOutliers" in limits
        slack = is_weakened * limits.get("outlierLimit", 500) / 10_000
        return min(prices) * (1 - slack), max(prices) * (1 + slack)

    def must_have_price(self, pair):
        if pair == CROSS:
            return all(self.prices[one] for one in COINS)
        limits = self.limits[pair]
        ends = self.find_right_range(pair)
        right = sum(not one.fault for one in self.list_usable(pair))
        needed = limits.get("minSources", 2 if pair == RATE else self.min_sources)
        is_limited = limits.keys() & {"minPrice", "maxPrice", "dropOutliers"}
        return ends and ends[1] < 2 * ends[0] and right >= max(3, needed) and not is_limited

    def has_lone_quote(self, pair):
        """Return whether one quote is left of several sources, and no minimum allows that."""
        if pair == CROSS or "minSources" in self.limits[pair]:
            return False
        is_down = any(one.source not in self.answered for one in self.list_listing(pair))
        return is_down and len(self.list_usable(pair)) == 1

    def find_uncertainty(self, pair):
        """Return the extremes that the quartiles of the pair and of its factors allow."""
        if pair == CROSS:
            return divide(*map(self.find_uncertainty, COINS))
        trading = self.list_trading(pair)
        ends = []
        for rate in self.find_uncertainty(RATE) if any(one.is_tether for one in trading) else [1]:
            values = sorted(
                v * (rate if one.is_tether else 1) for one in trading for v in one.values
            )
            ends += values[len(values) // 4], values[-1 - len(values) // 4]
        return min(ends), max(ends)

    def has_lost_sources(self, pair):
        if pair == CROSS:
            return any(map(self.has_lost_sources, COINS))
        usable = self.list_usable(pair)
        is_converted = any(one.is_tether for one in usable)
        has_lost = len(usable) < 3 <= len(self.list_listing(pair))
        return has_lost or (is_converted and self.has_lost_sources(RATE))


def divide(above, below):
    return above and below and (above[0] / below[1], above[1] / below[0])


def encloses(ends, *values):
    return all(ends[0] * (1 - ROUNDING) <= one <= ends[1] * (1 + ROUNDING) for one in values)


def check(world, pair):
    """Assert the guarantees for a pair, and yield the name of each that applied."""
    price = world.prices[pair]
    band = [world.prices[edge] for edge in name_edges(pair)]
    if world.must_have_price(pair):
        assert price
        yield "availability"
    if world.must_have_price(RATE):
        assert "no_rate" not in {one.reason for one in world.answers.values()}
        yield "availability of the rate"
    if world.has_lone_quote(pair):
        assert not price
        yield "lone quote"
    if not price:
        assert band == [0, 0]
        return
    if ends := world.find_right_range(pair):
        assert encloses(ends, price)
        is_contested = pair != CROSS and any(one.fault for one in world.list_usable(pair))
        yield "safety against a minority" if is_contested else "safety"
    default_bp = min(world.deviation_bp / 2, 100) if world.has_lost_sources(pair) else 5
    floor = price * world.limits[pair].get("bandFloor", default_bp) / 10_000
    assert encloses(band, price - floor, price + floor, *world.find_uncertainty(pair))
    yield "band" if default_bp == 5 else "band that has lost sources"


@pytest.mark.slow
def test_safety_availability_and_band():
    applied = Counter()
    for seed in range(SEEDS):
        world = World(seed)
        simulate(world.observe)
        for pair in (*COINS, CROSS):
            try:
                applied.update(check(world, pair))
            except AssertionError as error:
                error.add_note(f"seed {seed}, {pair}: {vars(world)}")
                raise
    assert len(applied) == 7
    assert min(applied.values()) > SEEDS / 10, applied
