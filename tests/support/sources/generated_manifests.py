"""Generated manifests without limits, observed by the real source code on a simulated clock.

Each has exchanges that fail at random, and at most one of the `MISTAKES`. HTTP and the contracts
are imitated.
"""

from __future__ import annotations

import asyncio
import json
import random
from contextlib import aclosing
from typing import NamedTuple
from unittest.mock import patch

import httpx

from gossip_price.adapters.sources import observer
from gossip_price.crypto import keccak256
from gossip_price.spec.parse import make_resource, parse_network
from support.sources.price_observer import ONE, make_observer
from support.sources.simulated_loop import simulate

#: Each mistake, and the YAML that its explanation must contain.
MISTAKES = {
    "leftover source": "sources: [",
    "unnamed token source": "sources: [",
    "list without a currency": "exclude: [",
    "list without a base": "exclude: [",
    "frozen API": "staleAfter: never",
    "several results": "result: 0",
    "stopped feed": "maxAge: 25h",
    "pool without a floor": 'minLiquidity: "',
    "rate beside markets": "sources: [",
}
_WITH_MARKET_CONTRACT = ("several results", "stopped feed", "pool without a floor")
_NEED_NO_EXCHANGE = ("frozen API", *_WITH_MARKET_CONTRACT)
ROUNDS = 6
INTERVAL_S = 1_800
#: The market falls by a third in this round, over an hour after a frozen source's last change.
CRASH = 3
LIQUIDITY = 10**24
_START_S = 20_000
_WINDOW_S = 1_800
_FUNCTIONS = ("token0()", "token1()", "decimals()", "liquidity()", "observe(uint32[])")
_BY_SELECTOR = {keccak256(name.encode())[:4].hex(): name for name in _FUNCTIONS}


class Seen(NamedTuple):
    """A round. `verdict` is right, wrong or absent, and `states` has each exchange's state."""

    verdict: str
    states: dict
    explanation: str


class Case:
    """The sources of one pair, in the manifest that `write` returns."""

    def __init__(self, seed):
        self.rng = rng = random.Random(seed)  # noqa: S311  # seeded
        self.mistake = rng.choice([None] * len(MISTAKES) + list(MISTAKES))
        self.pair = {
            "list without a currency": "ACME-EUR",
            "list without a base": "ACME-EUR",
            "rate beside markets": "ACME-ETH",
        }.get(self.mistake, "ACME-USD")
        least = 0 if self.mistake in _NEED_NO_EXCHANGE else 1
        most = 3 if self.mistake else 8
        self.exchanges = [f"e{number}" for number in range(rng.randint(least, most))]
        self.own = [f"own{number}" for number in range(rng.randint(1, 3))]
        if self.mistake == "unnamed token source":
            self.exchanges = self.exchanges[: len(self.own)]  # more namesakes would outvote them
        elif self.mistake == "list without a currency":
            self.exchanges = self.exchanges[rng.randint(0, 1) :]
        #: Each exchange's state in each round.
        self.states = {name: self._draw_states() for name in self.exchanges}
        self.round = 0

    def _draw_states(self):
        rng = self.rng
        if self.mistake is not None:
            return rng.choices(["right", "down"], [9, 1], k=ROUNDS)
        lasting = rng.choices([None, "blocked", "unlisted"], [6, 1, 3])[0]
        shares = {"right": 75, "down": 10, "stale": 10, "wrong": 5}
        states = rng.choices(list(shares), list(shares.values()), k=ROUNDS)
        return [lasting or state for state in states]

    @property
    def truth(self):
        return 1 if self.mistake == "pool without a floor" or self.round < CRASH else 2 / 3

    def write(self, *, is_corrected=False):
        """Return the manifest. A corrected one follows the advice for its mistake."""
        pairs = [self.pair]
        exchanges = [
            {
                "name": name,
                "url": f"https://{name}/",
                "path": ["{pair}", "price"],
                "timePath": ["{pair}", "time"],
            }
            for name in self.exchanges
        ]
        own = self._write_own(is_corrected)
        if self.mistake == "unnamed token source" and is_corrected:
            pairs = [{"name": self.pair, "sources": self.own}]
        elif self.mistake in _WITH_MARKET_CONTRACT and is_corrected:
            pairs = [{"name": self.pair, "sources": [*self.exchanges, *self.own]}]
        elif self.mistake == "list without a currency":
            pairs.append("BETA-USD")
        elif self.mistake == "list without a base":
            exchanges = [one | {"quotes": {"EUR": "USD"}} for one in exchanges]
        return make_resource({"pairs": pairs, "price": {"sources": exchanges + own}})

    def _write_own(self, is_corrected):
        listed = {"name": "list", "url": "https://list/?ids={pairs}"}
        call = {"address": f"0x{9:040}", "function": "getRate()", "decimals": 18}
        tokens = {"pool": f"0x{9:040}", "base": f"0x{1:040}", "quote": f"0x{2:040}"}
        fixed = [{"name": name, "url": "https://own/", "path": ["usd"]} for name in self.own]
        match self.mistake:
            case "leftover source":
                return [] if is_corrected else fixed
            case "unnamed token source":
                return fixed
            case "list without a currency":
                exclude = ["*-EUR"] * is_corrected
                return [listed | {"each": "{base}", "path": ["{base}"], "exclude": exclude}]
            case "list without a base":
                exclude = [self.pair] * is_corrected
                return [listed | {"each": "{quote}", "path": ["{quote}"], "exclude": exclude}]
            case "frozen API":
                return [{"name": "own", "url": "https://own/{base}", "path": ["usd"]}]
            case "several results":
                market = {"call": call | ({"result": 1} if is_corrected else {})}
            case "stopped feed":
                market = {"call": call | {"function": "latestRoundData()", "result": 1}}
            case "pool without a floor":
                floor = {"minLiquidity": str(LIQUIDITY // 2)} if is_corrected else {}
                market = {"uniswapV3": tokens | floor}
            case "rate beside markets":
                market = {"call": call}
            case _:
                return []
        chain = {"id": 1, "markets": [{"pair": self.pair, **market}]}
        return [{"name": name, "url": "https://rpc/", "chain": chain} for name in self.own]

    def handle(self, request):
        host = request.url.host
        if host == "rpc":
            body = {"result": self._execute(**json.loads(request.content))}
        elif host == "own":
            prices = {"leftover source": 420 + self.round, "frozen API": 1}
            body = {"usd": prices.get(self.mistake, self.truth + self.round / 10**6)}
        elif host == "list":
            dollars = 2 * self.truth + self.round / 10**6
            body = {"ACME": dollars, "BETA": 7, "EUR": 0.5 + self.round / 10**6}
        else:
            body = self._list_markets(self.states[host][self.round])
        status = 200 if body else 451
        return httpx.Response(status, stream=httpx.ByteStream(json.dumps(body).encode()))

    def _list_markets(self, state):
        if state in ("down", "blocked"):
            return None
        factors = {"unnamed token source": 57, "rate beside markets": 0.9, "list without a base": 2}
        price = self.truth * factors.get(self.mistake, 0.01 if state == "wrong" else 1)
        ticker = {"price": price, "time": self._now_s - 9_000 * (state == "stale")}
        markets = {f"C{number}-USD": ticker for number in range(20)}
        market = "ACME-USD" if self.mistake == "list without a base" else self.pair
        return markets if state == "unlisted" else markets | {market: ticker}

    @property
    def _now_s(self):
        return _START_S + self.round * INTERVAL_S

    def _execute(self, method, params, **_):
        if method == "eth_getBlockByNumber":
            return {"number": hex(self.round + 1), "timestamp": hex(self._now_s)}
        if method != "eth_call":
            return {"eth_chainId": "0x1", "eth_getCode": "0x"}[method]
        price = round(self.truth * ONE)
        # In the crash's round, one brief swap has taken the pool far beyond its liquidity.
        ticks, mean = (6_932, 150_000) if self.round == CRASH else (0, LIQUIDITY)
        results = {"several results": [LIQUIDITY, price], "stopped feed": [7, ONE, 0, _START_S, 7]}
        words = {
            "token0()": [1],
            "token1()": [2],
            "decimals()": [18],
            "liquidity()": [LIQUIDITY],
            "observe(uint32[])": [
                64,
                160,
                2,
                0,
                ticks * _WINDOW_S,
                2,
                0,
                (_WINDOW_S << 128) // mean,
            ],
            None: results.get(self.mistake, [price]),
        }[_BY_SELECTOR.get(params[0]["data"][2:10])]
        return "0x" + "".join(f"{word:064x}" for word in words)

    def observe(self, *, is_corrected=False):
        """Return what one node sees in each round."""
        spec = parse_network(self.write(is_corrected=is_corrected)).spec

        async def main(loop):
            options = {"clock": loop, "sleep": asyncio.sleep, "bounds": spec.price_bounds}
            rounds = []
            async with aclosing(make_observer(*spec.price.sources, **options)) as node:
                for self.round in range(ROUNDS):
                    await asyncio.sleep(self._now_s - loop.time())
                    seen, *_ = await node.probe(spec.pairs, 5)
                    states = {name: one[self.round] for name, one in self.states.items()}
                    details = " ".join(one.detail for one in node.describe())
                    rounds.append(Seen(self._judge(seen.price), states, f"{seen.detail} {details}"))
            return rounds

        def make_client(*_):
            return httpx.AsyncClient(transport=httpx.MockTransport(self.handle))

        with patch.object(observer, "make_client", make_client):
            return simulate(main)

    def _judge(self, units):
        if not units:
            return "absent"
        return "right" if abs(units / ONE / self.truth - 1) < 0.001 else "wrong"
