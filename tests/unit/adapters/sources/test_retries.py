"""Outages at the start of a round, with the deadlines of the default interval."""

from __future__ import annotations

import asyncio

import pytest

from support.sources.canned_server import CannedServer, make_response
from support.sources.exchanges import Exchanges
from support.sources.price_observer import ONE, at, observe, priced

DEADLINES = 5, 18
KRAKEN = {"result": {"ETHUSD": {"c": ["3000"]}}}


@pytest.fixture
def exchanges(monkeypatch: pytest.MonkeyPatch) -> Exchanges:
    return Exchanges(monkeypatch)


def make_source(name: str) -> dict:
    return {"name": name, "url": f"https://{name}.example/{{base}}", "path": ["p"]}


def count_requests(exchanges: Exchanges, name: str) -> int:
    return sum(url.host == f"{name}.example" for url in exchanges.urls)


@pytest.mark.parametrize("jitter", [0, 0.3, 0.999])
@pytest.mark.parametrize("outage_s", [2, 15])
@pytest.mark.parametrize(
    "failure", [(503, ""), (429, ""), {"error": ["EService:Unavailable"]}], ids=str
)
async def test_outage_of_the_only_source_is_survived_within_its_rate_limit(
    exchanges: Exchanges, failure: object, outage_s: int, jitter: float
) -> None:
    end_ms = exchanges.clock.mono_ms + outage_s * 1_000
    exchanges.reply = lambda _url: failure if exchanges.clock.mono_ms < end_ms else KRAKEN
    node = exchanges.start_node("kraken", jitter=lambda: jitter)
    (seen,) = await node.observe(["ETH-USD"], *DEADLINES)
    # Throttling pauses requests for 10 s and then for 20 s, which ends too late.
    is_paused = failure == (429, "") and outage_s > 10
    assert seen.price == (0 if is_paused else 3_000 * ONE)
    assert len(exchanges.urls) <= (2 if failure == (429, "") else 15)


async def test_retries_end_at_the_last_deadline_and_a_probe_gives_up_early(exchanges) -> None:
    start_ms = exchanges.clock.mono_ms
    node = exchanges.start_node(make_source("a"))
    assert (await node.observe(["ETH-USD"], *DEADLINES))[0].reason == "http_5xx"
    assert 16_000 <= exchanges.clock.mono_ms - start_ms < 18_000
    exchanges.urls.clear()
    assert (await node.probe(["ETH-USD"], 5))[0].reason == "http_5xx"
    assert len(exchanges.urls) == 3


async def test_retry_waits_for_a_budget_that_returns_in_time(exchanges: Exchanges) -> None:
    end_ms = exchanges.clock.mono_ms + 2_000
    ticker = {"symbol": "ETHUSDT", "lastPrice": 3}
    ticker["closeTime"] = exchanges.clock.wall_ms
    exchanges.reply = lambda _url: (503, "") if exchanges.clock.mono_ms < end_ms else ticker
    assert (await exchanges.start_node("mexc").observe(["ETH-USDT"], *DEADLINES))[0].price
    assert len(exchanges.urls) == 4


async def test_error_body_of_an_earlier_long_round_does_not_stop_retries(exchanges) -> None:
    replies = iter([{"error": "busy"}] * 4)
    node = exchanges.start_node(make_source("a"))
    exchanges.reply = lambda _url: next(replies, {"p": 3})
    assert not (await node.probe(["ETH-USD"], 5))[0].price
    exchanges.advance(600)
    assert (await node.observe(["ETH-USD"], *DEADLINES))[0].price


async def test_missing_rate_does_not_delay_pairs_that_have_a_price(exchanges) -> None:
    def reply(url) -> object:
        return (503, "") if (url.host, url.path) == ("b.example", "/USDT") else {"p": 1}

    exchanges.reply, tether = reply, make_source("c") | {"quotes": {"USD": "USDT"}}
    node = exchanges.start_node(make_source("a"), make_source("b"), tether, min_sources=2)
    assert (await node.observe(["ETH-USD"], *DEADLINES))[0].sources == ("a", "b")
    assert count_requests(exchanges, "b") == 1 + 3


async def test_retries_stay_within_a_small_budget(exchanges: Exchanges) -> None:
    await exchanges.start_node("bitfinex").observe(["ETH-USD"], *DEADLINES)
    assert len(exchanges.urls) == 30 // 4


@pytest.mark.parametrize(
    ("others", "attempts"),
    [
        pytest.param([3_000, 3_001], 1, id="the missing quote cannot matter"),
        pytest.param([3_000, 3_200], 3, id="it would move the median"),
        pytest.param([3_000], 12, id="a lone quote gives no price"),
        pytest.param([3_000, 4_000], 12, id="there is no price without it"),
    ],
)
async def test_failing_source_is_retried_as_far_as_it_matters(exchanges, others, attempts) -> None:
    prices = {f"s{place}.example": {"p": price} for place, price in enumerate(others)}
    exchanges.reply = lambda url: prices.get(url.host, (503, ""))
    sources = [make_source(f"s{place}") for place in range(len(others))]
    await exchanges.start_node(*sources, make_source("down")).observe(["ETH-USD"], *DEADLINES)
    assert count_requests(exchanges, "down") == attempts


async def test_source_of_a_conversion_rate_is_retried_until_two_agree(exchanges) -> None:
    def reply(url) -> object:
        if url.host == "late.example" and count_requests(exchanges, "late") < 12:
            return 503, ""
        return {"p": 1} if url.path == "/USDT" else {"p": 3_000}

    exchanges.reply = reply
    only_rate = {"exclude": ["ETH"]}
    tether = [make_source(name) | {"quotes": {"USD": "USDT"}} for name in "ab"]
    rates = [make_source(name) | only_rate for name in ("usd", "late")]
    node = exchanges.start_node(*tether, *rates, min_sources=2)
    assert (await node.observe(["ETH-USD"], 20))[0].price == 3_000 * ONE


async def test_failing_pairs_do_not_hold_back_the_requests_for_others(exchanges) -> None:
    exchanges.reply = lambda url: {"p": 3_000} if url.path == "/ETH" else (503, "")
    pairs = [*(f"C{number}-USD" for number in range(40)), "ETH-USD"]
    node = exchanges.start_node(make_source("a"), sleep=lambda _: asyncio.Event().wait())
    async with asyncio.timeout(20):
        seen = await node.observe(pairs, 0.3, 600)
    assert [one.pair for one in seen if one.price] == ["ETH-USD"]


@pytest.mark.slow
@pytest.mark.parametrize("first_s", [0.35, 0.8], ids=["before the deadline", "after it"])
@pytest.mark.parametrize("has_polled", [False, True])
async def test_first_source_to_recover_does_not_set_the_price(exchanges, first_s, has_polled):
    prices = {"wrong.example": 1, "a.example": 3, "b.example": 3, "polled.example": 2}
    now_s = asyncio.get_running_loop().time
    end_s = now_s() + first_s
    exchanges.reply = lambda url: (
        {"p": prices[url.host]} if now_s() > end_s or url.host == "polled.example" else (503, "")
    )
    # The wrong source's next attempt follows the outage at once, and the others' 0.2 s later.
    delays = [0, 0.2, 0.2]

    async def sleep(_seconds: float) -> None:
        await asyncio.sleep(end_s - now_s() + 0.01 + delays.pop(0))

    sources = [make_source(name) | {"exclude": ["EUR"]} for name in ("wrong", "a", "b")]
    sources += [make_source("polled") | {"exclude": ["ETH"], "pollInterval": 60}] * has_polled
    node = exchanges.start_node(*sources, sleep=sleep)
    assert (await node.observe(["ETH-USD", "EUR-USD"], 0.5, 600))[0].price == 3 * ONE


async def test_minority_that_agrees_does_not_stop_the_retries_of_the_others(exchanges) -> None:
    def reply(url) -> object:
        if url.host.startswith("halted"):
            return {"p": 100}
        return {"p": 60} if exchanges.urls.count(url) > 1 else (502, "")

    exchanges.reply = reply
    node = exchanges.start_node(*map(make_source, ("halted1", "halted2", "a", "b", "c")))
    assert (await node.observe(["ETH-USD"], *DEADLINES))[0].price == 60 * ONE


@pytest.mark.parametrize("status", [429, 500, 502, 503, 504, 520])
async def test_retry_after_of_a_gateway_error_is_ignored(status: int) -> None:
    failure = make_response("", status=f"{status} No", extra="retry-after: 60\r\n")
    async with CannedServer.start() as server:
        seen, _, _ = await observe(at(server, "a", failure, priced("3")))
    assert seen.price == (0 if status in (429, 503) else 3 * ONE)
