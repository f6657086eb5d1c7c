"""Pools in 5 s rounds, through an endpoint that is distant or fails, on a simulated clock."""

from __future__ import annotations

import asyncio
import json

import httpx
import pytest

from gossip_price.adapters.sources import observer
from gossip_price.adapters.sources.schedule import Timing
from gossip_price.crypto import keccak256
from gossip_price.markets.source_mapping import parse_source
from support.sources.price_observer import ONE, make_observer
from support.sources.simulated_loop import simulate

WORDS = {
    "token0()": [1],
    "token1()": [2],
    "decimals()": [18],
    "liquidity()": [99],
    "observe(uint32[])": [64, 160, 2, 0, 0, 2, 0, (1_800 << 128) // 99],
}
FUNCTIONS = {"0x" + keccak256(one.encode())[:4].hex(): one for one in WORDS}


class Endpoint:
    """Answers after `latency_s`. A function or method first gets its `errors`."""

    def __init__(self):
        self.latency_s = 0.05
        self.errors = {}

    async def respond(self, request):
        await asyncio.sleep(self.latency_s)
        call = json.loads(request.content)
        name = call["method"]
        result = "0x1"
        if name == "eth_getBlockByNumber":
            result = {"number": "0x1", "timestamp": hex(int(asyncio.get_running_loop().time()))}
        if name == "eth_call":
            name = FUNCTIONS[call["params"][0]["data"][:10]]
            result = "0x" + "".join(f"{one:064x}" for one in WORDS[name])
        status, body = (self.errors.get(name) or [(200, {"result": result})]).pop()
        return httpx.Response(status, stream=httpx.ByteStream(json.dumps(body).encode()))

    def observe(self, pools=1, rounds=1):
        """Return the set of prices and failures in each round."""
        tokens = {"base": f"0x{1:040x}", "quote": f"0x{2:040x}", "minLiquidity": "9"}
        markets = [
            {"pair": f"T{at}-ETH", "uniswapV3": tokens | {"pool": f"0x{at + 3:040}"}}
            for at in range(pools)
        ]
        source = {
            "name": "far",
            "url": "https://far.example/",
            "chain": {"id": 1, "markets": markets},
        }

        async def main(loop):
            timing = Timing.from_interval(5)
            seen = []
            node = make_observer(
                parse_source(source), clock=loop, sleep=asyncio.sleep, get_timing=lambda: timing
            )
            for number in range(rounds):
                await asyncio.sleep(5 * number - loop.time())
                prices = await node.observe([one["pair"] for one in markets], 1, 1)
                seen.append({one.reason or one.price / ONE for one in prices})
            await node.aclose()
            self.warnings = node.warnings
            return seen

        return simulate(main)


@pytest.fixture
def endpoint(monkeypatch):
    server = Endpoint()
    transport = httpx.MockTransport(server.respond)
    monkeypatch.setattr(observer, "make_client", lambda *_: httpx.AsyncClient(transport=transport))
    return server


def error(code, message, status=200, **fields):
    return status, {"error": {"code": code, "message": message, **fields}}


@pytest.mark.parametrize("latency_s", [0.26, 0.49])
def test_pool_needs_two_round_trips(endpoint, latency_s):
    endpoint.latency_s = latency_s
    assert (endpoint.observe(rounds=3), endpoint.warnings) == (3 * [{1}], ())


def test_check_of_many_pools_may_take_longer_than_a_round(endpoint):
    endpoint.latency_s = 0.26
    first, second = endpoint.observe(pools=16, rounds=2)
    assert ("timeout" in first, second, endpoint.warnings) == (True, {1}, ())


@pytest.mark.parametrize(("latency_s", "pools"), [(0.51, 1), (0.26, 17)])
def test_endpoint_that_is_too_slow_is_named(endpoint, latency_s, pools):
    endpoint.latency_s = latency_s
    assert "timeout" in endpoint.observe(pools, rounds=4)[-1]
    assert "far needs longer than the 1 s that rounds of 5s give" in endpoint.warnings[0]


@pytest.mark.parametrize("name", ["eth_getBlockByNumber", "decimals()", "observe(uint32[])"])
@pytest.mark.parametrize(
    "replies",
    [
        6 * [error(-32000, "header not found")],
        [error(-39001, "an unforeseen wording")],
        [error(3, "Unknown block")],
        [error(26, "Unknown block", 400)],
        [(200, {"error": "try later"})],
        [(200, {"result": None})],
        [error(-32007, "15/second request limit reached")],
        [(502, ""), (503, "")],
    ],
)
def test_passing_error_is_retried(endpoint, name, replies):
    endpoint.errors[name] = list(replies)
    assert (endpoint.observe(), endpoint.errors[name]) == ([{1}], [])


def test_distant_endpoint_has_time_for_a_repeated_call(endpoint):
    endpoint.latency_s, endpoint.errors["liquidity()"] = 0.26, [error(-32000, "unknown block")]
    assert endpoint.observe() == [{1}]


@pytest.mark.parametrize(
    ("reply", "reason"),
    [
        (error(3, "OLD"), "rpc"),
        (error(-32000, "execution reverted: block not found"), "rpc"),
        (error(-32015, "VM execution error.", data="Reverted 0x"), "rpc"),
        (error(3, "execution reverted", 400), "http_4xx"),
        (error(-32600, "invalid key", 401), "http_4xx"),
    ],
)
def test_revert_or_rejected_key_is_not_retried(endpoint, reply, reason):
    endpoint.errors["observe(uint32[])"] = [reply]
    assert endpoint.observe() == [{reason}]


def test_pool_with_unsorted_tokens_gives_no_reciprocal(endpoint, monkeypatch):
    monkeypatch.setitem(WORDS, "token0()", [2])
    monkeypatch.setitem(WORDS, "token1()", [1])
    assert endpoint.observe() == [{"wrong_pair"}]
