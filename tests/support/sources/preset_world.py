"""Members that read imitated exchanges through the unmodified presets, on a simulated clock.

Only the HTTP transport and the WebSocket connection are replaced. All members share one address,
whose requests each exchange limits as they arrive. Times are seconds since `START_S`.
"""

from __future__ import annotations

import asyncio
import json
import math
import random
from collections import defaultdict, deque
from contextlib import aclosing
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import NamedTuple
from unittest.mock import patch
from urllib.parse import unquote

import httpx

from gossip_price.adapters.sources import multicall, observer, stream
from gossip_price.adapters.sources.schedule import Timing
from gossip_price.markets.source_mapping import parse_source
from gossip_price.pricing.quotes import Quote
from gossip_price.proofs.types import Now
from gossip_price.runtime.member import SOURCE_CHECK_TIMEOUT_S
from support.sources import rpc_provider, wire_formats
from support.sources.price_observer import make_observer
from support.sources.simulated_loop import simulate
from support.sources.wire_formats import HEARTBEATS, VENUES, Ticker, format_number

START_S = 1_800_000_000
#: The responses of an exchange with each fault. The other faults are named in `World.fault`.
ERRORS = {
    "overloaded": (503, "busy"),
    "refused": (400, '{"message":"try again"}'),
    "error body": (200, '{"error":["EService:Unavailable"]}'),
    "html": (200, "<html>"),
}
MALFORMED = (None, "", [], {}, True, 0, -1, "NaN", "1e-39", "1e39", "1e15", "9" * 30, "\ud800")
MALFORMED += ("9" * 200, "1e999999999", "0001-01-01T00:00:00Z", "9999-12-31T23:59:59Z")
#: How far a stream with the fault "lagging" is behind.
LAG_S = 45
#: Coinbase documents a token bucket of this size. The other limits are sliding windows.
_BURSTS = {"coinbase-exchange": 15}
#: A member's share is one request a minute. A strict window would refuse rounds of a minute
#: whenever requests arrive faster than those before, so these windows are half a second shorter.
_LENIENT = ("coingecko", "coinmarketcap")
_NAMES = {host: name for name, one in VENUES.items() for host in (one.host, one.stream_host)}
_MEMBER = ContextVar("member")


def now_s():
    return asyncio.get_running_loop().time()


def make_ticker(price, time_s, spread=0.0002):
    """Return the ticker of a market that last traded at `time_s`."""
    half = price * spread / 2
    return Ticker(price, price - half, price + half, 10_000 + time_s, START_S + time_s)


class Seen(NamedTuple):
    """A member's observation. `results` and `ages_s` are by source and pair.

    Only an exchange's quote has an age: the time from when the exchange last had that price for
    the member until the round's start. It is negative for a quote that was requested in the round.
    """

    prices: dict
    results: dict
    ages_s: dict
    warnings: tuple


@dataclass
class Member:
    """A node, which is also its clock. It runs in each of its `lives`, a start and an end."""

    sources: list
    lives: tuple = ((0, math.inf),)
    lead_s: float = 0
    options: dict = field(default_factory=dict)
    #: The observations by round, and the times of the requests by source.
    rounds: dict = field(default_factory=dict)
    requests: dict = field(default_factory=lambda: defaultdict(list))
    #: When an exchange last had a price for this member, by source, pair and price.
    told: dict = field(default_factory=dict)

    def now(self):
        return Now(int((START_S + now_s() + self.lead_s) * 1_000), 10**8 + int(now_s() * 1_000))

    def tell(self, name, coin, ticker, time_s):
        key = name, f"{coin}-USD", format_number(ticker.last)
        self.told[key] = max(time_s, self.told.get(key, -math.inf))


class World:
    """The exchanges. `list_tickers` takes a preset's name and a time, and returns them by coin."""

    def __init__(self, list_tickers, interval_s, latency_s=(0.05, 0.3), seed=0):
        self.list_tickers = list_tickers
        self.timing = Timing.from_interval(interval_s)
        self.rng = random.Random(seed)  # noqa: S311 - runs must be reproducible
        self.draw_latency_s = lambda: self.rng.uniform(*latency_s)
        #: Takes a name and a time. Returns None, one of `ERRORS`, "hanging", "malformed", "lagging"
        #: or "closed". The last two affect only the stream, and the errors only requests.
        self.fault = lambda _name, _time_s: None
        #: Each on-chain source's `rpc_provider.Provider`, by its name, which is also its host.
        self.providers = {}
        #: Is called with the price source after each observation.
        self.inspect = lambda _node: None
        #: The name and time of each request above a limit, and the peak use of each limit.
        self.throttled, self.peaks = [], defaultdict(float)
        self._arrivals = defaultdict(deque)
        self._buckets = defaultdict(lambda: (0, 0))

    def run(self, members, pairs, end_s, deviation_bp=100):
        """Let the members observe the rounds before `end_s`."""

        async def main(_loop):
            await asyncio.gather(*(self._live(one, pairs, end_s, deviation_bp) for one in members))

        def make_client(*_):
            return httpx.AsyncClient(transport=httpx.MockTransport(self._respond), trust_env=False)

        with (
            patch.object(observer, "make_client", make_client),
            patch.object(stream, "_Connect", self._connect),
            patch.object(multicall, "CODE_HASHES", [rpc_provider.CODE_HASH]),
        ):
            simulate(main)

    async def _live(self, member, pairs, end_s, deviation_bp):
        """Do what a node does with its price source at start-up and in each round (OBS-1)."""
        _MEMBER.set(member)
        interval_s, deadline_s, _ = self.timing
        last_s = min(3.6 * deadline_s, max(2 * deadline_s, interval_s))

        async def observe(node, round_):
            late_s = now_s() + member.lead_s - round_
            seen = await node.observe(pairs, deadline_s - late_s, last_s - late_s, deviation_bp)
            member.rounds[round_] = _summarise(member, node, seen, round_ - member.lead_s)
            self.inspect(node)

        for from_s, until_s in member.lives:
            await asyncio.sleep(from_s - now_s())
            node = make_observer(
                *map(parse_source, member.sources),
                clock=member,
                sleep=asyncio.sleep,
                jitter=self.rng.random,
                get_timing=lambda: self.timing,
                **member.options,
            )
            async with aclosing(node), asyncio.TaskGroup() as tasks:
                left_s = -(START_S + now_s() + member.lead_s) % interval_s
                first = round(now_s() + member.lead_s + left_s)
                if left_s > 2 * SOURCE_CHECK_TIMEOUT_S:
                    await node.probe(pairs, SOURCE_CHECK_TIMEOUT_S)
                for round_ in range(first, math.ceil(min(until_s, end_s)), interval_s):
                    await asyncio.sleep(
                        round_ - member.lead_s - now_s() + self.rng.uniform(0.002, 0.01)
                    )
                    tasks.create_task(observe(node, round_))

    def _admit(self, name):
        venue = VENUES[name]
        arrivals = self._arrivals[name]
        if name in _BURSTS:
            level, at_s = self._buckets[name]
            level = max(0, level - (now_s() - at_s) * venue.requests / venue.window_s) + 1
            self._buckets[name], used = (level, now_s()), level / _BURSTS[name]
        else:
            arrivals.append(now_s())
            while arrivals[0] <= now_s() - venue.window_s + 0.5 * (name in _LENIENT):
                arrivals.popleft()
            used = len(arrivals) / venue.requests
        self.peaks[name] = max(self.peaks[name], used)
        if used > 1:
            self.throttled.append((name, now_s()))
        return used <= 1

    async def _respond(self, request):
        if request.url.host in self.providers:
            return await self._respond_rpc(request)
        name = _NAMES[request.url.host]
        member = _MEMBER.get()
        latency_s = self.draw_latency_s()
        member.requests[name].append(now_s())
        await asyncio.sleep(latency_s)
        fault = self.fault(name, now_s())
        if not self._admit(name):
            status = 429
            body = "too many requests"
        elif fault in ERRORS:
            status, body = ERRORS[fault]
        else:
            tickers = self.list_tickers(name, now_s())
            target = unquote(request.url.raw_path)
            status, body, coins = wire_formats.respond(name, target, tickers, START_S + now_s())
            if fault == "hanging":
                await asyncio.sleep(60)
            for coin in coins:
                member.tell(name, coin, tickers[coin], now_s())
        body = self.corrupt(body) if fault == "malformed" and status == 200 else body
        return httpx.Response(status, stream=httpx.ByteStream(body.encode()))

    async def _respond_rpc(self, request):
        name = request.url.host
        _MEMBER.get().requests[name].append(now_s())
        await asyncio.sleep(self.draw_latency_s())
        fault = self.fault(name, now_s())
        response, delay_s = self.providers[name].respond(request.content, START_S + now_s())
        status, body, headers = (*ERRORS[fault], {}) if fault in ERRORS else response
        await asyncio.sleep(60 if fault == "hanging" else delay_s)
        body = self.corrupt(body) if fault == "malformed" and status == 200 else body
        return httpx.Response(status, headers=headers, stream=httpx.ByteStream(body.encode()))

    async def _connect(self, url, **_):
        await asyncio.sleep(3 * self.draw_latency_s())
        return _Socket(self, _NAMES[httpx.URL(url).host])

    def corrupt(self, body):
        """Replace about a third of the values in a JSON text."""

        def change(value):
            if isinstance(value, dict):
                return {key: change(one) for key, one in value.items()}
            if isinstance(value, list):
                return list(map(change, value))
            return self.rng.choice(MALFORMED) if self.rng.random() < 0.3 else value

        return json.dumps(change(json.loads(body)))


class _Socket:
    """A stream that delivers the changed tickers just before each second of its member's clock.

    Rounds start on whole seconds, so the member sees what a continuous stream would have shown.
    """

    def __init__(self, world, name):
        self.transport = self
        self._world = world
        self._name = name
        self._member = _MEMBER.get()
        self._sent = {}
        self._frames = deque()

    def abort(self):
        self._sent.clear()

    async def send(self, message):
        for coin in self._world.list_tickers(self._name, now_s()):
            if wire_formats.is_subscription(self._name, message, coin):
                self._sent[coin] = None

    async def recv(self, **_):
        while not self._frames:
            await asyncio.sleep(1 - (now_s() + self._member.lead_s + 0.002) % 1 + 0.001)
            self._frames.extend(self._publish())
        return self._frames.popleft().encode()

    def _publish(self):
        world = self._world
        name = self._name
        fault = world.fault(name, now_s())
        if fault == "closed":
            raise ConnectionResetError
        if fault == "hanging":
            return
        time_s = now_s() - world.draw_latency_s() - LAG_S * (fault == "lagging")
        for coin, ticker in world.list_tickers(name, time_s).items():
            if coin in self._sent:
                self._member.tell(name, coin, ticker, time_s)
                # Coinbase sends a ticker only for a trade, and not for a change of the book.
                state = ticker.traded_s if name == "coinbase-exchange" else ticker
                if state != self._sent[coin]:
                    self._sent[coin] = state
                    frame = wire_formats.format_frame(name, coin, ticker, START_S + time_s)
                    yield world.corrupt(frame) if fault == "malformed" else frame
        if name in HEARTBEATS:
            yield HEARTBEATS[name]


def _summarise(member, node, seen, start_s):
    results = {
        (name, pair): result
        for name, given in node.outcome.by_source.items()
        for pair, result in given.items()
    }
    ages_s = {
        key: start_s - member.told.get((*key, format_number(float(one.price))), -math.inf)
        for key, one in results.items()
        if isinstance(one, Quote) and key[0] in VENUES
    }
    return Seen({one.pair: one.price for one in seen}, results, ages_s, node.warnings)
