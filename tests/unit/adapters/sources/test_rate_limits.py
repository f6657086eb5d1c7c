"""Presets stay within their exchange's rate limit, and back off when they are throttled."""

from __future__ import annotations

from collections import deque

import pytest

from gossip_price.adapters.sources.schedule import Timing
from gossip_price.adapters.sources.throttle import RECOVERY_MS, Throttle
from gossip_price.markets.presets import PRESETS
from gossip_price.markets.sources import RateLimit
from gossip_price.pricing.quotes import SourceError
from gossip_price.pricing.reasons import Reason
from support.sources.canned_server import ManualClock
from support.sources.exchanges import Exchanges
from support.sources.price_observer import NOW_S, ONE


@pytest.fixture
def exchanges(monkeypatch: pytest.MonkeyPatch) -> Exchanges:
    return Exchanges(monkeypatch)


class Bitfinex:
    """Allows 30 requests a minute, then blocks the address for a minute. The price is the time."""

    def __init__(self, clock: ManualClock) -> None:
        self.blocks: list[int] = []
        self._clock = clock
        self._accepted: deque[int] = deque(maxlen=30)

    def __call__(self, _url) -> object:
        now_s = self._clock.wall_ms // 1_000
        if not self.blocks or now_s >= self.blocks[-1] + 60:
            if len(self._accepted) < 30 or now_s - self._accepted[0] >= 60:
                self._accepted.append(now_s)
                return [["tETHUSD", now_s, 9, now_s, 9, 0, 0, now_s, 9]]
            self.blocks.append(now_s)
        return 429, {"error": "ERR_RATE_LIMIT"}


@pytest.mark.parametrize(("nodes", "blocks", "missed", "age_s"), [(4, 0, 0, 15), (8, 1, 104, 60)])
async def test_nodes_behind_one_address_share_the_limit(
    exchanges: Exchanges, nodes: int, blocks: int, missed: int, age_s: int
) -> None:
    exchanges.reply = bitfinex = Bitfinex(exchanges.clock)
    network = [exchanges.start_node("bitfinex") for _ in range(nodes)]
    ages = []
    for _ in range(120):
        for node in network:
            (seen,) = await node.observe(["ETH-USD"], 20)
            ages += [exchanges.clock.wall_ms // 1_000 - seen.price // ONE] * bool(seen.price)
        exchanges.advance(5)
    assert len(bitfinex.blocks) == blocks
    assert 120 * nodes - len(ages) <= missed
    assert max(ages) <= age_s


@pytest.mark.slow
@pytest.mark.parametrize("name", PRESETS)
async def test_retries_stay_within_a_quarter_of_the_limit(exchanges: Exchanges, name: str) -> None:
    limit = PRESETS[name].limit
    sent_ms = []
    exchanges.reply = lambda _url: sent_ms.append(exchanges.clock.mono_ms) or (503, "busy")
    node = exchanges.start_node(name)
    for _ in range(25):
        await node.observe(["ETH-USD" if name.startswith("coin") else "ETH-USDT"], 20)
        exchanges.advance(1)
    window_s = min(60, limit.window_s)
    allowed = max(1, limit.requests * window_s // limit.window_s // 4)
    gaps = [later - earlier for earlier, later in zip(sent_ms, sent_ms[allowed:], strict=False)]
    assert sent_ms
    assert min(gaps, default=10**9) >= window_s * 1_000


@pytest.mark.parametrize(
    ("name", "reply", "requests"),
    [
        ("coinbase", (429, {"errors": [{"id": "rate_limit_exceeded"}]}), 4),
        ("binance", (418, {"code": -1003}), 4),
        ("kraken", {"error": ["EGeneral:Too many requests"]}, 4),
        ("kraken", {"error": ["EService: Throttled: 1700000010"]}, 4),
        ("okx", {"code": "50011", "msg": "Rate limit reached", "data": []}, 4),
        ("htx", {"status": "error", "err-code": "rate-too-many-requests"}, 4),
        ("bitstamp", (400, {"response_code": "400.002"}), 4),
        ("kucoin", {"code": "429000"}, 4),
        ("bitfinex", {"error": "ERR_RATE_LIMIT"}, 2),
        ("bybit", (403, "access too frequent"), 1),
        ({"name": "own", "url": "http://own.example/", "path": ["p"]}, (429, ""), 4),
    ],
)
async def test_throttling_without_retry_after_backs_off_across_rounds(
    exchanges: Exchanges, name: object, reply: object, requests: int
) -> None:
    exchanges.reply = lambda _url: reply
    node = exchanges.start_node(name)
    for _ in range(24):
        (seen,) = await node.observe(["ETH-USDT"], 20)
        exchanges.advance(5)
    assert len(exchanges.urls) == requests
    assert seen.reason in ("http_429", "throttled")
    assert "requests are paused until" in seen.detail


def test_backoff_is_capped_and_the_share_recovers() -> None:
    clock = ManualClock(0)
    throttle = Throttle(RateLimit(4, 60), clock)
    pauses = []
    for _ in range(8):
        throttle.record_failure(SourceError(Reason.HTTP_429, ""))
        throttle.record_failure(SourceError(Reason.HTTP_429, "a concurrent request"))
        pauses.append(throttle.get_pause_s())
        clock.mono_ms += int(pauses[-1] * 1_000)
    assert pauses == [10, 20, 40, 80, 160, 320, 600, 600]
    spacing_s = []
    for _ in range(6):
        spacing_s.append(60 / throttle.compute_capacity(Timing.from_interval(60)))
        clock.mono_ms += RECOVERY_MS
    assert spacing_s == [960, 480, 240, 120, 60, 60]
    throttle.record_success()
    throttle.record_failure(SourceError(Reason.THROTTLED, ""))
    assert throttle.get_pause_s() == 10


async def test_reused_price_expires_with_its_timestamp(exchanges: Exchanges) -> None:
    exchanges.reply = lambda _url: {"ethereum": {"usd": 2650, "last_updated_at": NOW_S - 150}}
    node = exchanges.start_node("coingecko")
    reasons = []
    for _ in range(3):
        reasons += [one.reason for one in await node.observe(["ETH-USD"], 20)]
        exchanges.advance(20)
    assert (reasons, len(exchanges.urls)) == (["", "", "stale"], 1)


async def test_reused_price_keeps_the_age_of_its_answer(exchanges: Exchanges) -> None:
    exchanges.reply = lambda _url: {"ethereum": {"usd": 2650, "last_updated_at": NOW_S}}
    node = exchanges.start_node("coingecko")
    ages_s = []
    for _ in range(3):
        await node.observe(["ETH-USD"], 20)
        ages_s.append(node.find_answer_age_s("ETH-USD"))
        exchanges.advance(20)
    assert (ages_s, len(exchanges.urls)) == ([0, 20, 40], 1)


async def test_unknown_kraken_pair_is_not_retried(exchanges: Exchanges) -> None:
    table = {"result": {"XETHZUSD": {"c": [3]}}}
    exchanges.reply = lambda url: {"error": ["EQuery:Unknown asset pair"]} if url.query else table
    good, bad = await exchanges.start_node("kraken").observe(["ETH-USD", "NOPE-USD"], 20)
    assert (good.price, bad.reason, len(exchanges.urls)) == (3 * ONE, "unlisted", 2)


async def test_unknown_product_is_requested_only_twice(exchanges: Exchanges) -> None:
    ticker = {"price": "3", "bid": "3", "ask": "3", "time": "2023-11-14T22:13:20Z"}
    exchanges.reply = lambda url: ticker if "ETH" in url.path else (404, {"message": "NotFound"})
    node = exchanges.start_node("coinbase-exchange")
    for _ in range(3):
        good, bad = await node.observe(["ETH-USD", "NOPE-USD"], 20)
        assert (good.price, bad.reason) == (3 * ONE, "unlisted")
        exchanges.advance(5)
    assert sum("NOPE" in url.path for url in exchanges.urls) == 2


async def test_aggregator_is_never_queried_without_ids(exchanges: Exchanges) -> None:
    await exchanges.observe("coinmarketcap", (400, {"status": {"error_code": 400}}), "ETH-USD")
    assert [url.params["id"] for url in exchanges.urls] == ["1027"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("pairs", "round_s", "throttled_s", "missed_s"),
    [(["ETH-USD"], 5, 20, 30), (["ETH-USD"], 15, 120, 180), (["ETH-USD", "BTC-EUR"], 2, 0, 0)],
)
async def test_budget_of_an_hourly_limit_causes_no_gap(
    exchanges: Exchanges, pairs: list[str], round_s: int, throttled_s: int, missed_s: int
) -> None:
    def reply(url) -> object:
        if 0 <= exchanges.clock.wall_ms // 1_000 - NOW_S - 1_500 < throttled_s:
            return 429, ""
        rates = {"USD": 3, "EUR": 2, "JPY": len(exchanges.urls)}
        return {"data": {"currency": url.params["currency"], "rates": rates}}

    exchanges.reply, node, missed = reply, exchanges.start_node("coinbase"), 0
    for _ in range(3_000 // round_s):
        missed += not all(one.price for one in await node.observe(pairs, 1))
        exchanges.advance(round_s)
    assert missed * round_s == missed_s


@pytest.mark.parametrize(
    ("name", "reply", "reason"),
    [
        ("bitstamp", {"last": "3", "timestamp": str(NOW_S), "volume": "1400.00213457"}, ""),
        ("bybit", (403, "CloudFront is configured to block access from your country"), "http_4xx"),
    ],
)
async def test_other_responses_are_not_mistaken_for_throttling(
    exchanges: Exchanges, name: str, reply: object, reason: str
) -> None:
    (seen,) = await exchanges.observe(name, reply, "ETH-USDT")
    assert seen.reason == reason
