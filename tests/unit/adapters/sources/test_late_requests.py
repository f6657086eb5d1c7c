"""Requests that miss the observation's deadline, on a simulated clock."""

from __future__ import annotations

import asyncio
import json
from dataclasses import replace

import httpx
import pytest

from gossip_price.adapters.sources import observer
from gossip_price.adapters.sources.late_requests import LATE_MAX
from gossip_price.markets.presets import PRESETS
from gossip_price.markets.source_mapping import parse_source
from gossip_price.markets.sources import RateLimit, Source
from support.sources.price_observer import ONE, PAIR, make_observer
from support.sources.simulated_loop import simulate

SOURCE = Source("far", "https://far.example/{pair}", ("p",))
MARKET = {"pair": PAIR, "call": {"address": "0x" + "11" * 20, "function": "p()", "decimals": 0}}
CHAIN = parse_source(
    {"name": "far", "url": "https://far.example/", "chain": {"id": 1, "markets": [MARKET]}}
)


def reply_with_time(request, now_s):
    """Return 100 plus the second in which the request was sent, as a price."""
    if request.method == "GET":
        return {"p": 100 + now_s}
    results = {
        "eth_chainId": "0x1",
        "eth_getBlockByNumber": {"number": "0x1", "timestamp": hex(now_s)},
        "eth_call": f"0x{100 + now_s:064x}",
    }
    return {"result": results[json.loads(request.content)["method"]]}


class Distant:
    """A source that takes `delay_s` to respond, by default long until a request completes."""

    def __init__(self):
        self.reply = reply_with_time
        self.delay_s = lambda _request: 0.2 if self.finished else 1.5
        self.sent = self.finished = self.running = self.most_running = 0

    async def respond(self, request):
        body = self.reply(request, int(asyncio.get_running_loop().time()))
        self.sent, self.running = self.sent + 1, self.running + 1
        self.most_running = max(self.most_running, self.running)
        try:
            await asyncio.sleep(self.delay_s(request))
        finally:
            self.running -= 1
        self.finished += 1
        return httpx.Response(200, stream=httpx.ByteStream(json.dumps(body).encode()))

    def observe(self, source, starts_s, pairs=(PAIR,)):
        """Return the first pair's price, or failure, in rounds with a deadline of 0.9 s."""

        async def main(loop):
            node = make_observer(source, clock=loop, sleep=asyncio.sleep, may_stream=False)
            seen = []
            for start_s in starts_s:
                await asyncio.sleep(start_s + 0.01 - loop.time())
                seen.append((await node.observe(pairs, 0.9, 0.9))[0])
                assert loop.time() < start_s + 1
            await node.aclose()
            assert self.running == 0
            return [one.reason or one.price // ONE for one in seen]

        return simulate(main)


@pytest.fixture
def distant(monkeypatch):
    server = Distant()
    transport = httpx.MockTransport(server.respond)
    monkeypatch.setattr(observer, "make_client", lambda *_: httpx.AsyncClient(transport=transport))
    return server


@pytest.mark.parametrize("source", [SOURCE, CHAIN, replace(SOURCE, poll_interval_s=60)])
def test_source_returns_after_a_late_response(distant, source):
    assert distant.observe(source, [0, 5]) == ["timeout", 105]


@pytest.mark.parametrize("source", [SOURCE, CHAIN, replace(SOURCE, poll_interval_s=60)])
def test_late_quote_does_not_count_in_the_round_in_which_it_arrives(distant, source):
    distant.delay_s = lambda _request: 1.5
    assert distant.observe(source, range(12)) == 12 * ["timeout"]
    assert 0 < distant.finished <= distant.sent <= (24 if source is CHAIN else 12)


def test_late_response_that_spent_the_budget_is_as_old_as_its_request(distant):
    source = replace(SOURCE, limit=RateLimit(4, 60), max_age_s=10)
    assert distant.observe(source, [0, 9, 11]) == ["timeout", 100, "rate_limit"]
    assert distant.sent == 1


def test_late_response_does_not_replace_a_newer_one(distant):
    distant.delay_s = lambda _request: 3 if distant.sent == 1 else 0.2
    source = replace(SOURCE, limit=RateLimit(8, 60))
    assert distant.observe(source, [0, 1, 5]) == ["timeout", 101, 101]


def test_late_list_of_all_markets_shows_which_pair_is_unlisted(distant):
    distant.delay_s = lambda request: 0.2 if request.url.query else 3
    distant.reply = lambda request, _now_s: (
        {"error": ["EQuery:Unknown asset pair"]}
        if b"NONE" in request.url.query
        else {"result": {"ETHUSD": {"c": ["7"]}}}
    )
    assert distant.observe(PRESETS["kraken"], [0, 5], [PAIR, "NONE-USD"]) == ["missing_path", 7]


def test_hanging_requests_are_bounded_and_end_at_their_timeout(distant):
    distant.delay_s = lambda _request: 6
    distant.observe(SOURCE, range(12), [f"C{number}-USD" for number in range(40)])
    assert (distant.most_running, distant.finished) == (2 * LATE_MAX, 0)


def test_polled_source_returns_although_its_backoff_outlasts_a_connection(distant):
    times_s = [0]

    def delay_s(_request):
        times_s.append(asyncio.get_running_loop().time())
        return 0.2 if times_s[-1] - times_s[-2] < 60 else 1.5

    distant.delay_s = delay_s
    distant.reply = lambda _request, now_s: {"p": 7 if now_s > 600 else 0, "t": now_s}
    source = replace(SOURCE, time_path=("t",), poll_interval_s=120, max_age_s=300)
    assert distant.observe(source, range(0, 900, 5))[-30:] == 30 * [7]
