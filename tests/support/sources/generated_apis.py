"""Generated custom APIs and manifests, observed by the real source code on a simulated clock.

Every entry of an API has its own number, so a quote shows from which entry it was read. HTTP is
imitated.
"""

from __future__ import annotations

import asyncio
import json
import random
from contextlib import aclosing
from unittest.mock import patch

import httpx

from gossip_price.adapters.sources import observer
from gossip_price.spec.parse import SpecError, make_resource, parse_network
from support.sources.price_observer import ONE, make_observer
from support.sources.simulated_loop import simulate

COINS = ["BTC", "ETH", "USDT", "ACME", "BETA"]
CURRENCIES = ["USD", "EUR"]
PAIRS = ["BTC-USD", "ETH-USD", "ETH-EUR", "WETH-USD", "ACME-USD", "ACME-EUR", "BETA-USD"]
ALIASES = {"WETH": "ETH"}
NAMESAKE = "namesake"
NUMBERS = {
    f"{coin}-{currency}": 100 + 10 * row + column
    for row, coin in enumerate([*COINS, NAMESAKE])
    for column, currency in enumerate(CURRENCIES)
}
ROUNDS = 4
#: Each shape's path to an entry. The last two do not name the asset.
SELECTORS = {
    "list": "symbol={base}",
    "map": "{base}",
    "list or its only entry": "symbol={base}|*",
    "first": "0",
    "only": "*",
}


def name_market(pair):
    base, _, quote = pair.partition("-")
    return f"{ALIASES.get(base, base)}-{quote}"


class Api:
    """An API whose entries change in each round, and a manifest that reads it."""

    def __init__(self, seed):
        self.rng = rng = random.Random(seed)  # noqa: S311  # seeded
        self.shape = rng.choice([*SELECTORS, "list", "map"])
        self.names_asset = "{base}" in SELECTORS[self.shape]
        self.has_list = not self.names_asset or rng.random() < 0.8
        #: The only currency, or None if each entry has all of them.
        self.currency = rng.choice(["USD", "USD", "EUR", None])
        self.rejects_unknown = rng.random() < 0.4
        self.pairs = rng.sample(PAIRS, rng.choice([1, 1, 2, 2, 3, 4]))
        self.naming = [pair for pair in self.pairs if rng.random() < 0.25]
        self.needs_rate = rng.random() < 0.4
        self.dropped = self.doubled = None
        #: The API's entries in each round, which all of that round's responses share.
        self.entries = []

    def make_manifest(self):
        api = {
            "name": "api",
            "url": "https://api/?ids={pairs}" if self.has_list else "https://api/",
            "each": "{base}",
            "path": ["data", SELECTORS[self.shape], "price" if self.currency else "{quote}"],
            "aliases": ALIASES,
        }
        sources = [api, {"name": "other", "url": "https://other/", "path": ["{pair}"]}]
        if self.needs_rate:
            sources.append(sources[1] | {"name": "tether", "quotes": {"USD": "USDT"}})
        entries = [
            {"name": pair, "sources": ["api"]} if pair in self.naming else pair
            for pair in self.pairs
        ]
        return make_resource({"pairs": entries, "price": {"sources": sources}})

    def find_own_market(self, pair):
        """Return the market of the pair's own entry. An API with one currency has no other."""
        base, _, quote = name_market(pair).partition("-")
        return f"{base}-{self.currency or quote}"

    def start_round(self):
        rng = self.rng
        self.dropped, self.doubled, repeated = rng.sample([*COINS, None, None, None], 3)
        if not self.names_asset:
            self.doubled = None  # an index cannot tell a namesake from the asset
        self.entries = [
            (coin, coin) for coin in (*COINS, repeated) if coin not in (self.dropped, None)
        ]
        if self.doubled:
            self.entries.append((self.doubled, NAMESAKE))
        rng.shuffle(self.entries)

    def handle(self, request):
        status, body = self._respond(request.url) if request.url.host == "api" else (503, "")
        return httpx.Response(status, stream=httpx.ByteStream(body.encode()))

    def _respond(self, url):
        wanted = url.params["ids"].split(",") if "ids" in url.params else None
        if wanted and self.rejects_unknown and self.dropped in wanted:
            return 400, '{"error": "unknown symbol"}'
        entries = [
            self._make_entry(symbol, asset)
            for symbol, asset in self.entries
            if wanted is None or symbol in wanted
        ]
        if self.shape != "map":
            return 200, json.dumps({"data": entries})
        # JSON allows a key to be repeated.
        fields = ", ".join(f'"{entry["symbol"]}": {json.dumps(entry)}' for entry in entries)
        return 200, f'{{"data": {{{fields}}}}}'

    def _make_entry(self, symbol, asset):
        prices = {currency: NUMBERS[f"{asset}-{currency}"] for currency in CURRENCIES}
        return {"symbol": symbol} | ({"price": prices[self.currency]} if self.currency else prices)


def observe(api):
    """Return each round's faults, warnings and results of `api`, or None for a refused manifest.

    `read` has the market whose number each pair got, and `errors` the reasons of the others.
    """
    try:
        spec = parse_network(api.make_manifest()).spec
    except SpecError:
        return None
    markets = {number * ONE: market for market, number in NUMBERS.items()}

    async def main(loop):
        options = {"clock": loop, "sleep": asyncio.sleep, "bounds": spec.price_bounds}
        rounds = []
        async with aclosing(make_observer(*spec.price.sources, **options)) as node:
            for number in range(ROUNDS):
                # After an hour, the node requests every unlisted pair again.
                await asyncio.sleep(number * 4_000 + 1 - loop.time())
                api.start_round()
                await node.probe(api.pairs, 5)
                own = [one for one in node.describe() if one.source == "api"]
                rounds.append(
                    {
                        "dropped": api.dropped,
                        "doubled": api.doubled,
                        "warnings": [one for one in node.warnings if one.startswith("api ")],
                        "read": {one.pair: markets[one.price] for one in own if one.price},
                        "errors": {one.pair: one.detail for one in own if not one.price},
                    }
                )
        return rounds

    transport = httpx.MockTransport(api.handle)
    with patch.object(observer, "make_client", lambda *_: httpx.AsyncClient(transport=transport)):
        return simulate(main)
