"""A service whose workers call `latest` on two fake nodes, in simulated time, without sockets."""

from __future__ import annotations

import asyncio
import math
import random
import sys
import time
from contextlib import ExitStack
from dataclasses import dataclass, field
from functools import cache
from types import SimpleNamespace
from typing import NamedTuple
from unittest.mock import patch

import httpx
import msgspec

from gossip_price.adapters.rate_limiter import LeakyBucket
from gossip_price.api.http.rate_limit import DEFAULT_LIMITS
from gossip_price.client import AsyncClient, ClientError, CurrentPrice
from gossip_price.formats.price_json import make_brief_price
from support.client.scripted_nodes import attach_bands, follow, get_hash, list_banded, list_epochs
from support.protocol.networks import make_network
from support.sources.simulated_loop import simulate

#: The pairs that a network has if it is large enough: with a band, without any price, and with
#: none during the outage "pair".
BANDED = "A0-USD"
UNPRICED = "A1-USD"
INTERRUPTED = "A2-USD"
#: The pair that the outage "epoch" adds in place of INTERRUPTED.
ADDED = "NEW-USD"
#: How long a node with a frozen database delays a response that includes UNPRICED.
FROZEN_S = 2
#: The simulated time at which a round begins.
ROUND_S = 0.5


class Scenario(NamedTuple):
    pairs: tuple[str, ...]
    used: tuple[str, ...]
    interval: int = 10
    #: The time from the start of a round until the nodes have its prices.
    proof_s: float = 0.1
    #: The behaviour of the second node. The first is honest.
    fault: str = "none"
    calls_per_s: float = 40
    is_concurrent: bool = True
    seconds: float = 8
    workers: int = 1
    #: If set, the workers have their share of a default rate limit that this many processes use.
    processes: int = 0
    latency_s: float = 0.01
    #: How far the workers' clock is ahead.
    skew_s: float = 0
    is_frozen: bool = False
    #: What fails between the two times: a "pair", the "network", or requests for prices, with
    #: status "503" or "429". With "epoch", a new one starts at the first time.
    outage: str = "none"
    outage_s: tuple[float, float] = (math.inf, math.inf)
    seed: int = 0


class Call(NamedTuple):
    pair: str
    began_s: float
    ended_s: float
    result: CurrentPrice | ClientError


@dataclass
class Trace:
    calls: list[Call] = field(default_factory=list)
    #: The times and pairs of the honest node's price requests.
    requests: list[tuple[float, list[str]]] = field(default_factory=list)
    rate_limited: int = 0

    def count_requests(self, from_s=0, to_s=math.inf):
        return sum(from_s <= time_s < to_s for time_s, _ in self.requests)


def list_pairs(count):
    return tuple(f"A{number}-USD" for number in range(count))


def generate(seed):
    draw = random.Random(seed)  # noqa: S311  test inputs
    pairs = list_pairs(draw.choice([1, 3, 50, 130]))
    interval = draw.choice([1, 2, 10, 600])
    calls_per_s = draw.choice([0.2, 1, 2, 40, 100])
    outage = draw.choice(["none", "none", "pair", "network", "503"])
    return Scenario(
        pairs,
        used=tuple(draw.sample(pairs, draw.choice([1, len(pairs) // 2 + 1, len(pairs)]))),
        interval=interval,
        proof_s=draw.choice([0.04, 0.7, 2.5]),
        fault=draw.choice(["none", "hang", "refuse", "lag", "strip", "forge", "withhold"]),
        calls_per_s=calls_per_s,
        is_concurrent=draw.random() < 0.5,
        seconds=12 if calls_per_s > 2 else 24,
        latency_s=draw.choice([0.01, 0.01, 0.4]),
        skew_s=draw.choice([0, 0, 3, -3]),
        is_frozen=draw.random() < 0.5,
        outage=outage,
        outage_s=(4, 8) if outage != "none" else (math.inf, math.inf),
        seed=seed,
    )


@cache
def _make_network(pairs, interval):
    return make_network(4, interval=interval, pairs=tuple(sorted({*pairs, *list_banded(BANDED)})))


@cache
def _sign(network, round_, omitted):
    document = network.document
    amounts = tuple(0 if pair in omitted else 10**18 for pair in document.pairs)
    index = (round_ - document.start) // document.interval
    rows = network.rows(network.signed(index, prices=amounts, observers=()))
    return attach_bands([make_brief_price(row, document) for row in rows], document)


class Service:
    """Runs a scenario."""

    def __init__(self, scenario):
        self.trace = Trace()
        self._scenario = scenario
        first = _make_network(scenario.pairs, scenario.interval)
        self._unix_s = first.round(100) - ROUND_S
        self._way = [first]
        if scenario.outage == "epoch":
            pairs = tuple(sorted({*first.document.pairs, ADDED} - {INTERRUPTED}))
            self._way.append(follow(first, int(self._unix_s + scenario.outage_s[0]), pairs=pairs))
        self._epochs = list_epochs(*self._way)

    def find_newest_round(self, pair, time_s):
        """Return the newest round in which the honest node has a pair's price at a time."""
        scenario = self._scenario
        get_round = self._way[0].document.get_round
        round_ = get_round(int(self._unix_s + time_s - scenario.proof_s))
        is_affected = scenario.outage == "network" or pair == INTERRUPTED
        while is_affected and self._lacks_prices(round_):
            round_ -= scenario.interval
        return round_

    def run(self):
        simulate(self._run)
        return self.trace

    def _lacks_prices(self, round_):
        from_s, to_s = self._scenario.outage_s
        is_within = from_s <= round_ - self._unix_s < to_s
        return is_within and self._scenario.outage in ("pair", "network", "epoch")

    async def _run(self, loop):
        scenario = self._scenario
        self._loop = loop
        share = scenario.workers / scenario.processes if scenario.processes else 1000
        limit = share * DEFAULT_LIMITS.rate, share * DEFAULT_LIMITS.burst
        self._limits = {port: LeakyBucket(*limit, loop.time) for port in (1, 2)}
        unix_s = self._unix_s + scenario.skew_s
        clock = SimpleNamespace(time=lambda: unix_s + loop.time(), monotonic=loop.time)
        with ExitStack() as stack:
            for name, module in list(sys.modules.items()):
                if name.startswith("gossip_price.client.") and vars(module).get("time") is time:
                    stack.enter_context(patch.object(module, "time", clock))
            transport = httpx.MockTransport(self._respond)
            stack.enter_context(patch("gossip_price.client.node.Transport", lambda **_: transport))
            await asyncio.gather(*map(self._work, range(scenario.workers)))

    async def _work(self, number):
        scenario = self._scenario
        draw = random.Random(f"{scenario.seed} {number}")  # noqa: S311  test inputs
        urls = ["http://127.0.0.1:1", "http://127.0.0.1:2"]
        async with (
            AsyncClient(urls, get_hash(self._way[0])) as client,
            asyncio.TaskGroup() as group,
        ):
            while self._loop.time() < scenario.seconds:
                call = group.create_task(self._call(client, draw.choice(scenario.used)))
                if not scenario.is_concurrent:
                    await call
                await asyncio.sleep(draw.uniform(0.9, 1.1) / scenario.calls_per_s)

    async def _call(self, client, pair):
        began_s = self._loop.time()
        try:
            result = await client.latest(pair)
        except ClientError as error:
            result = error
        self.trace.calls.append(Call(pair, began_s, self._loop.time(), result))

    async def _respond(self, request):
        scenario = self._scenario
        is_honest = request.url.port == 1
        fault = "none" if is_honest else scenario.fault
        is_epochs = request.url.path.endswith("epochs")
        pairs = request.url.params.get("pair", "").split(",")
        if is_honest and not is_epochs:
            self.trace.requests.append((self._loop.time(), pairs))
        # The faulty node answers first, if at all.
        await asyncio.sleep(3600 if fault == "hang" else scenario.latency_s / request.url.port)
        if fault == "refuse":
            return _make_response(503, {})
        if not self._limits[request.url.port].take(1):
            self.trace.rate_limited += 1
            return _make_response(429, {}, {"retry-after": "1"})
        if is_epochs:
            return _make_response(200, {"epochs": self._epochs})
        from_s, to_s = scenario.outage_s
        if scenario.outage in ("503", "429") and from_s <= self._loop.time() < to_s:
            return _make_response(int(scenario.outage), {}, {"retry-after": "5"})
        prices = [price for pair in pairs if (price := self._find_price(pair, fault))]
        if scenario.is_frozen and UNPRICED in pairs:
            await asyncio.sleep(FROZEN_S)
        return _make_response(200 if prices else 404, {"prices": prices})

    def _find_price(self, pair, fault):
        round_ = self.find_newest_round(pair, self._loop.time())
        if fault == "lag" or (fault == "withhold" and pair == BANDED):
            round_ -= self._scenario.interval
        network = [one for one in self._way if one.document.start <= round_][-1]
        omitted = (UNPRICED, INTERRUPTED) if self._lacks_prices(round_) else (UNPRICED,)
        price = _sign(network, round_, omitted).get(pair)
        return price and price | {"strip": {"band": None}, "forge": {"price": "2"}}.get(fault, {})


def _make_response(status, body, headers=None):
    stream = httpx.ByteStream(msgspec.json.encode(body))
    return httpx.Response(status, headers=headers, stream=stream)
