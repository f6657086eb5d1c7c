"""A frozen market is stale on time and a moving one never is, whatever happens to the node.

Markets move, rest and freeze, while the node restarts, crashes, loses its record, gets new pairs
and has its clock set.
"""

from __future__ import annotations

import asyncio
import math
import random
from collections import Counter
from dataclasses import dataclass

import pytest

from gossip_price.adapters.sources.unchanged_file import UnchangedFile
from gossip_price.markets.price_bounds import parse_bounds
from support.sources.exchanges import Exchanges

MINUTE, HOUR, DAY = 60, 3_600, 86_400
CRASH_LOSS_S = 10 * MINUTE
STEPS = 150


@dataclass
class Market:
    """A pair that is alone in its rule, and what the node has observed of it."""

    source: str
    limit_s: int
    price: int
    is_frozen: bool = False
    #: Moves between two prices, so that an outdated record can have the current one.
    is_bouncing: bool = False
    changed_s: int = 0
    #: From when the node must count the price as unchanged, or None from its next observation.
    counted_s: int | None = None
    stale_s: float = -math.inf

    def move(self, now_s):
        if not self.is_frozen:
            self.price = self.price ^ 1 if self.is_bouncing else self.price + 1
            self.changed_s = now_s
            self.counted_s = None

    def may_look_frozen(self, now_s, gap_s, event):
        """Return whether the price may have returned to one that the node last knew as old.

        That takes a running node's gap beyond the limit, or a crash that loses the end of a rest.
        """
        if event == "crash":
            return self.is_bouncing and now_s - gap_s - self.stale_s < CRASH_LOSS_S
        return self.is_bouncing and event != "restart" and gap_s > self.limit_s


SOURCES = [
    {"name": "table", "url": "https://table/", "path": ["{base}"]},
    {"name": "list", "url": "https://list/?ids={pairs}", "each": "{base}", "path": ["{base}"]},
    {"name": "flat", "url": "https://flat/", "path": ["{base_lower}"]},
    {"name": "ticker", "url": "https://ticker/{base}", "path": ["last"], "volumePath": ["volume"]},
]


class World:
    def __init__(self, monkeypatch, path, seed):
        self.random = random.Random(seed)  # noqa: S311
        self.servers = Exchanges(monkeypatch)
        self.servers.reply = self.reply
        self.path = path
        self.now_s = 0
        self.markets = {
            "ROW-USD": Market("table", 7 * DAY, 1_000),
            "OWN-USD": Market("table", 2 * HOUR, 2_000),
            "BOUNCE-USD": Market("table", 3 * MINUTE, 3_000, is_bouncing=True),
            "LIST-USD": Market("list", HOUR, 4_000),
            "FLAT-USD": Market("flat", HOUR, 5_000),
            "TICKER-USD": Market("ticker", HOUR, 6_000),
        }
        #: The pairs that epochs have added, with their sources. Their prices never change.
        self.added = {}
        self.start()

    def reply(self, url):
        prices = {pair: one.price for pair, one in self.markets.items() if one.source == url.host}
        for number, (pair, source) in enumerate(self.added.items()):
            if source == url.host:
                prices[pair] = 100 + number
        by_base = {pair.removesuffix("-USD"): price for pair, price in prices.items()}
        return {
            "table": by_base | {"BUSY": 10_000 + self.now_s},
            "list": by_base,
            "flat": {base.lower(): price for base, price in by_base.items()} | {"at": self.now_s},
            "ticker": {"last": by_base.get(url.path[1:]), "volume": 5},
        }[url.host]

    def start(self):
        self.file = UnchangedFile(self.path, self.servers.clock)
        self.replace_sources()

    def replace_sources(self):
        limits = {pair: {"sources": [source]} for pair, source in self.added.items()}
        limits |= {pair: {"sources": [one.source]} for pair, one in self.markets.items()}
        limits["OWN-USD"]["staleAfter"] = "2h"
        limits["BOUNCE-USD"]["staleAfter"] = "3m"
        self.pairs = sorted(limits)
        self.node = self.servers.start_node(
            *SOURCES, bounds=parse_bounds(limits), unchanged=self.file.record
        )

    def wait(self, seconds):
        self.now_s += seconds
        self.servers.advance(seconds)

    async def observe(self):
        """Return the pairs without a price, after the periodic work has finished too."""
        for market in self.markets.values():
            if not market.is_bouncing and self.random.random() < 0.04:
                market.is_frozen = not market.is_frozen
            market.move(self.now_s)
            if market.counted_s is None:
                market.counted_s = self.now_s
        seen = await self.node.observe(self.pairs, 20)
        others = asyncio.all_tasks()
        self.file.poll()
        await asyncio.gather(*asyncio.all_tasks() - others)
        return {one.pair: one.reason for one in seen if not one.price}

    async def disturb(self, gap_s):
        """Let `gap_s` pass, and return what has happened to the node."""
        event = self.random.choice(["none"] * 8 + ["restart", "crash", "epoch", "clock"] * 2)
        if event == "restart":
            await self.file.aclose()
            if self.random.random() < 0.15:
                self.damage()
        elif event == "crash":
            for market in self.markets.values():
                is_saved = self.now_s - market.counted_s >= CRASH_LOSS_S
                market.counted_s = market.counted_s + CRASH_LOSS_S if is_saved else None
        elif event == "epoch":
            source = self.random.choice(SOURCES)["name"]
            self.added[f"A{999 - len(self.added)}-USD"] = source
            self.replace_sources()
        elif event == "clock":
            self.servers.clock.wall_ms += self.random.choice([-30, 30]) * DAY * 1_000
        self.wait(gap_s)
        if event in ("restart", "crash"):
            for market in self.markets.values():
                if market.counted_s is not None:
                    market.counted_s += gap_s
            self.servers.clock.mono_ms = self.random.randrange(10**10)
            self.start()
        return event

    def damage(self):
        content = bytearray(self.path.read_bytes())
        position = self.random.randrange(2, len(content))
        if self.random.random() < 0.5:
            content[position] ^= 0xFF
        else:
            del content[position:]
        self.path.write_bytes(content)
        for market in self.markets.values():
            market.counted_s = None


@pytest.mark.parametrize("seed", range(8))
async def test_only_frozen_markets_are_stale_and_those_on_time(monkeypatch, tmp_path, seed):
    world = World(monkeypatch, tmp_path / "journal.unchanged", seed)
    gaps_s = [MINUTE] * 6 + [2 * MINUTE, 10 * MINUTE, 25 * MINUTE, 3 * DAY]
    checked = Counter()
    gap_s = 0
    event = "none"
    for step in range(STEPS):
        unpriced = await world.observe()
        for pair, market in world.markets.items():
            is_excused = market.may_look_frozen(world.now_s, gap_s, event)
            if world.now_s - market.counted_s > market.limit_s:
                assert unpriced.get(pair) == "stale", (step, pair)
                checked["stale"] += 1
            elif world.now_s - market.changed_s <= market.limit_s and not is_excused:
                assert pair not in unpriced, (step, pair)
                checked["resting" if market.is_frozen else "moving"] += 1
            if pair in unpriced:
                market.stale_s = world.now_s
        gap_s = world.random.choice(gaps_s)
        event = await world.disturb(gap_s)
    assert checked.keys() == {"stale", "resting", "moving"}
