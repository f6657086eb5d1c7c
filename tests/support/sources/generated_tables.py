"""Generated settings for one price, with exchanges, contracts, spare endpoints and conversions.

The real source code observes them on a simulated clock. HTTP and the contracts are imitated.
"""

from __future__ import annotations

import asyncio
import json
import random
from contextlib import aclosing
from dataclasses import dataclass
from fractions import Fraction
from unittest.mock import patch

import httpx

from gossip_price.adapters.sources import observer
from gossip_price.markets.price_bounds import parse_bounds
from gossip_price.markets.source_mapping import parse_source
from gossip_price.network.bands import add_edges
from support.sources.price_observer import ONE, make_observer
from support.sources.simulated_loop import simulate

PAIR = "ACME-ETH"
RATE = "WETH-ETH"
#: The published pair if `PAIR` is only a component.
INVERSE = "ETH-ACME"
REDEMPTION = "getRate()"
ROUNDS = 5
#: The right price and the right rate are both about 1.
WRONG = (Fraction(1, 100), Fraction(14, 10))
_INTERVAL_S = 600
_OTHERS = [f"C{number}-ETH" for number in range(20)]


@dataclass
class Feed:
    """A source. For each pair that it may be asked for, `answers` has one for each round.

    An answer is a price, or `down`, `stale` or `unlisted`. `origin` is the contract that the source
    reads with `function`, or else its name.
    """

    name: str
    origin: str
    answers: dict
    function: str = ""
    is_converted: bool = False

    def write(self):
        source = {"name": self.name, "url": f"https://{self.name}/"}
        if self.function:
            (pair,) = self.answers
            call = {"address": self.origin, "function": self.function, "decimals": 18}
            return source | {"chain": {"id": 1, "markets": [{"pair": pair, "call": call}]}}
        source |= {"path": ["{pair}", "price"], "timePath": ["{pair}", "time"]}
        return source | ({"quotes": {"ETH": "WETH"}} if self.is_converted else {})


class Case:
    """The settings and the sources' answers of one seed."""

    def __init__(self, seed):
        self.rng = rng = random.Random(seed)  # noqa: S311  # seeded
        self.feeds = []
        self.is_published = rng.random() < 0.6
        has_conversions = rng.random() < 0.4
        for number in range(rng.choice([0, 1, 1, 2, 2, 3, 3, 4, 5])):
            self._add_exchange(f"e{number}", has_conversions and number and rng.random() < 0.6)
        for _ in range(rng.choice([0, 0, 0, 1, 1, 2]) if self.feeds else rng.randint(1, 2)):
            self._add_contract(PAIR)
        if has_conversions and rng.random() < 0.4:
            self._add_contract(RATE)
        #: Whether there is also an API with one price, which no pair names.
        self.has_ambiguous = rng.random() < 0.2
        self.min_sources = min(rng.choice([1, 1, 1, 2, 3]), len(self.feeds))
        self.limits = {pair: self._draw_limits(pair) for pair in (PAIR, RATE)}
        self.published = PAIR if self.is_published else INVERSE
        self._round = 0

    def _add_exchange(self, name, is_converted):
        answers = {PAIR: self._draw_answers(self.rng.choices(["", "down", "unlisted"], [7, 1, 2]))}
        if not is_converted:
            answers[RATE] = self._draw_answers(self.rng.choices(["", "unlisted"], [4, 1]))
            answers[RATE] = [
                "down" if own == "down" else "stale" if rate == "down" else rate
                for own, rate in zip(answers[PAIR], answers[RATE], strict=True)
            ]
        self.feeds.append(Feed(name, name, answers, is_converted=bool(is_converted)))

    def _draw_answers(self, lasting):
        rng = self.rng
        kinds = rng.choices(["right", "down", "stale", "wrong"], [76, 10, 8, 6], k=ROUNDS)
        return [lasting[0] or self._draw_price(kind) for kind in kinds]

    def _draw_price(self, kind):
        """Right prices differ a little, so that the result shows which of them counted."""
        if kind in ("down", "stale"):
            return kind
        noise = 1 + Fraction(self.rng.randrange(10**5), 10**8)
        return noise * (self.rng.choice(WRONG) if kind == "wrong" else 1)

    def _add_contract(self, pair):
        rng = self.rng
        address = f"0x{100 + len(self.feeds):040}"
        function = rng.choice([REDEMPTION, "price_oracle()", "last_price()"])
        stored = [
            self._draw_price(kind) for kind in rng.choices(["right", "wrong"], [9, 1], k=ROUNDS)
        ]
        for _ in range(rng.randint(1, 3)):
            kinds = rng.choices(["same", "right", "down", "wrong"], [60, 20, 14, 6], k=ROUNDS)
            answers = [
                price if kind == "same" else self._draw_price(kind)
                for kind, price in zip(kinds, stored, strict=True)
            ]
            self.feeds.append(Feed(f"rpc{len(self.feeds)}", address, {pair: answers}, function))

    def _draw_limits(self, pair):
        """Return limits for GP_PRICE_BOUNDS."""
        rng = self.rng
        names = [feed.name for feed in self.feeds if pair in feed.answers]
        limits = {}
        has_contract = any(feed.function and pair in feed.answers for feed in self.feeds)
        if names and rng.random() < (0.7 if has_contract else 0.2):
            names = rng.sample(names, rng.choice([len(names), rng.randint(1, len(names))]))
            limits["sources"] = names
        if names and (rng.random() < 0.2 or (limits and len(names) < self.min_sources)):
            limits["minSources"] = rng.randint(1, min(3, len(names)))
        return limits

    def observe(self, *, restarts=False):
        """Return each round's price, low edge and high edge in units, or zeros."""
        sources = [feed.write() for feed in self.feeds]
        sources += [{"name": "one", "url": "https://one/", "path": ["price"]}] * self.has_ambiguous
        pairs = add_edges([self.published], [self.published])
        settings = {
            "min_sources": self.min_sources,
            "bounds": parse_bounds(self.limits),
            "derived": {} if self.is_published else {INVERSE: [PAIR]},
        }

        async def main(loop):
            seen = []
            lives = [[one] for one in range(ROUNDS)] if restarts else [range(ROUNDS)]
            for rounds in lives:
                parsed = map(parse_source, sources)
                node = make_observer(*parsed, clock=loop, sleep=asyncio.sleep, **settings)
                async with aclosing(node):
                    for self._round in rounds:
                        await asyncio.sleep(self._now_s - loop.time())
                        seen.append([one.price for one in await node.probe(pairs, 5)])
            return seen

        def make_client(*_):
            return httpx.AsyncClient(transport=httpx.MockTransport(self._handle))

        with patch.object(observer, "make_client", make_client):
            return simulate(main)

    @property
    def _now_s(self):
        return 20_000 + self._round * _INTERVAL_S

    def _handle(self, request):
        feed = next(one for one in self.feeds if one.name == request.url.host)
        answers = {pair: given[self._round] for pair, given in feed.answers.items()}
        if "down" in answers.values():
            return httpx.Response(451, stream=httpx.ByteStream(b""))
        if feed.function:
            body = {"result": self._call(json.loads(request.content)["method"], *answers.values())}
        else:
            body = {pair: {"price": 1, "time": self._now_s} for pair in _OTHERS}
            for pair, answer in answers.items():
                market = "ACME-WETH" if feed.is_converted else pair
                if answer == "stale":
                    body[market] = {"price": 1, "time": self._now_s - 9_000}
                elif answer != "unlisted":
                    body[market] = {"price": f"{answer:.12f}", "time": self._now_s}
        return httpx.Response(200, stream=httpx.ByteStream(json.dumps(body).encode()))

    def _call(self, method, price):
        return {
            "eth_chainId": "0x1",
            "eth_getCode": "0x",
            "eth_getBlockByNumber": {"number": hex(self._round + 1), "timestamp": hex(self._now_s)},
            "eth_call": f"0x{int(price * ONE):064x}",
        }[method]
