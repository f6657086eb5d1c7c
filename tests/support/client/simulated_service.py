"""A service that calls `latest`, against two fake nodes, in simulated time and without sockets."""

from __future__ import annotations

import asyncio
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

from gossip_price.client import AsyncClient, ClientError, CurrentPrice
from gossip_price.formats.price_json import make_brief_price
from support.client.scripted_nodes import attach_bands, get_hash, list_banded, list_epochs
from support.protocol.networks import make_network
from support.sources.simulated_loop import simulate

#: The first pair has a band. The second one, in a network that has it, never gets a price.
BANDED = "A0-USD"
UNPRICED = "A1-USD"
LATENCY_S = 0.01
SECONDS = 4


class Scenario(NamedTuple):
    pairs: tuple[str, ...]
    used: tuple[str, ...]
    interval: int
    #: The time from the start of a round until the nodes have its prices.
    proof_s: float
    #: The behaviour of the second node. The first is honest.
    fault: str
    calls_per_s: int
    is_concurrent: bool
    seed: int


class Call(NamedTuple):
    pair: str
    began_s: float
    ended_s: float
    result: CurrentPrice | ClientError


@dataclass
class Trace:
    calls: list[Call] = field(default_factory=list)
    #: The times of the honest node's price requests.
    requests: list[float] = field(default_factory=list)


def generate(seed):
    draw = random.Random(seed)  # noqa: S311  test inputs
    pairs = tuple(f"A{number}-USD" for number in range(draw.choice([1, 3, 50, 130])))
    return Scenario(
        pairs,
        used=tuple(draw.sample(pairs, draw.choice([1, len(pairs) // 2 + 1, len(pairs)]))),
        interval=draw.choice([1, 2, 600]),
        proof_s=draw.choice([0.04, 0.7, 2.5]),
        fault=draw.choice(["none", "hang", "refuse", "lag", "strip", "forge"]),
        calls_per_s=draw.choice([2, 40, 200]),
        is_concurrent=draw.random() < 0.5,
        seed=seed,
    )


@cache
def _make_network(pairs, interval):
    return make_network(4, interval=interval, pairs=tuple(sorted({*pairs, *list_banded(BANDED)})))


@cache
def _sign(network, index):
    document = network.document
    amounts = tuple(0 if pair == UNPRICED else 10**18 for pair in document.pairs)
    rows = network.rows(network.signed(index, prices=amounts, observers=()))
    return attach_bands([make_brief_price(row, document) for row in rows], document)


class Service:
    """Runs a scenario. Its time 0 is half a second before a round begins."""

    def __init__(self, scenario):
        self.trace = Trace()
        self._scenario = scenario
        self._network = _make_network(scenario.pairs, scenario.interval)
        self._unix_s = self._network.round(100) - 0.5

    def find_newest_round(self, time_s):
        """Return the newest round that the honest node has at a simulated time."""
        return self._network.document.get_round(int(self._unix_s + time_s - self._scenario.proof_s))

    def run(self):
        simulate(self._run)
        return self.trace

    async def _run(self, loop):
        self._loop = loop
        clock = SimpleNamespace(time=lambda: self._unix_s + loop.time(), monotonic=loop.time)
        with ExitStack() as stack:
            for name, module in list(sys.modules.items()):
                if name.startswith("gossip_price.client.") and vars(module).get("time") is time:
                    stack.enter_context(patch.object(module, "time", clock))
            transport = httpx.MockTransport(self._respond)
            stack.enter_context(patch("gossip_price.client.node.Transport", lambda **_: transport))
            urls = ["http://127.0.0.1:1", "http://127.0.0.1:2"]
            async with AsyncClient(urls, get_hash(self._network)) as client:
                await self._make_calls(client)

    async def _make_calls(self, client):
        scenario = self._scenario
        draw = random.Random(scenario.seed)  # noqa: S311  test inputs
        async with asyncio.TaskGroup() as group:
            while self._loop.time() < SECONDS + 3 * (scenario.fault == "hang"):
                call = group.create_task(self._call(client, draw.choice(scenario.used)))
                if not scenario.is_concurrent:
                    await call
                await asyncio.sleep(1 / scenario.calls_per_s)

    async def _call(self, client, pair):
        began_s = self._loop.time()
        try:
            result = await client.latest(pair)
        except ClientError as error:
            result = error
        self.trace.calls.append(Call(pair, began_s, self._loop.time(), result))

    async def _respond(self, request):
        is_honest = request.url.port == 1
        fault = "none" if is_honest else self._scenario.fault
        is_epochs = request.url.path.endswith("epochs")
        if is_honest and not is_epochs:
            self.trace.requests.append(self._loop.time())
        # The faulty node answers first, if at all.
        await asyncio.sleep(3600 if fault == "hang" else LATENCY_S / request.url.port)
        if fault == "refuse":
            return _make_response(503, {})
        if is_epochs:
            return _make_response(200, {"epochs": list_epochs(self._network)})
        prices = self._list_prices(request.url.params["pair"].split(","), fault)
        return _make_response(200 if prices else 404, {"prices": prices})

    def _list_prices(self, pairs, fault):
        document = self._network.document
        index = (self.find_newest_round(self._loop.time()) - document.start) // document.interval
        signed = _sign(self._network, index - (fault == "lag"))
        changes = {"strip": {"band": None}, "forge": {"price": "2"}}.get(fault, {})
        return [signed[pair] | changes for pair in pairs if pair in signed]


def _make_response(status, body):
    return httpx.Response(status, stream=httpx.ByteStream(msgspec.json.encode(body)))
