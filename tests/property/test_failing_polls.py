"""A source with `pollInterval` shows as failing although its earlier quotes are reused."""

from __future__ import annotations

import math
import random

import pytest

from gossip_price.adapters.sources.source_json import describe_sources
from support.sources.preset_world import START_S, Member, World, make_ticker, now_s

COINS = ("ETH", "C0", "C1")


def list_tickers(_name, time_s):
    prices = dict.fromkeys(COINS, 100 + time_s / 100) | {"USDT": 1 + time_s / 10**6}
    return {coin: make_ticker(price, time_s) for coin, price in prices.items()}


def watch(sources, interval_s, pairs, fault, outage, end_s):
    """Return the member, and by time, its failing sources and the first source's results."""
    world = World(list_tickers, interval_s)
    name = sources[0]["name"]
    from_s, until_s = outage
    world.fault = lambda one, time_s: fault if one == name and from_s <= time_s < until_s else None
    seen = {}

    def inspect(node):
        answers = [one for one in describe_sources(node).answers if one.source == name]
        failing = {one: at - START_S for one, at in node.get_failing_since().items() if at}
        seen[now_s()] = failing, answers

    world.inspect = inspect
    member = Member(sources, ((0.5, math.inf),), options={"may_stream": False})
    world.run([member], pairs, end_s)
    return member, seen


@pytest.mark.parametrize("seed", range(16))
def test_failure_shows_from_the_first_failed_request_until_the_recovery(seed):
    rng = random.Random(seed)  # noqa: S311  # seeded
    name = rng.choice(("kraken", "bitstamp", "coinbase-exchange", "bitfinex"))
    interval_s = rng.choice((5, 15, 30))
    poll_s = rng.choice((30, 60, 120))
    source = {"name": name, "maxAge": "5m", "pollInterval": poll_s}
    others = rng.choice(([], ["gemini", "bitget"]))
    pairs = [f"{coin}-USD" for coin in COINS[: rng.randint(1, 3)]]
    fault = rng.choice(("refused", "overloaded", "html", "error body"))
    outage = 2.5 * poll_s, 6.5 * poll_s

    member, seen = watch([source, *others], interval_s, pairs, fault, outage, 12 * poll_s)

    failed_s = min(one for one in member.requests[name] if one > outage[0]) + interval_s + 1
    during = [seen[time_s] for time_s in seen if failed_s < time_s < outage[1]]
    starts = {failing.get(name) for failing, _ in during}
    assert len(starts) == 1
    assert outage[0] < (starts.pop() or 0) < failed_s
    assert all(one.reason and one.failing_since for _, answers in during for one in answers)
    assert all(name not in seen[time_s][0] for time_s in seen if time_s < outage[0])
    assert name not in seen[max(seen)][0]


@pytest.mark.parametrize("fault", ["refused", "hanging"])
def test_failed_poll_is_logged_once_and_its_quote_counts_until_max_age(fault, caplog):
    source = {"name": "kraken", "pollInterval": "1m", "maxAge": "5m"}
    member, seen = watch([source], 15, ["ETH-USD"], fault, (100, math.inf), 400)

    prices = {start_s: one.prices["ETH-USD"] for start_s, one in member.rounds.items()}
    assert {prices[start_s] for start_s in range(120, 360, 15)} == {prices[60]} != {0}
    assert prices[375] == 0
    (answer,) = seen[max(time_s for time_s in seen if time_s < 350)][1]
    assert answer.price is not None
    assert answer.reason == {"refused": "http_4xx", "hanging": "timeout"}[fault]
    logged = [one for one in caplog.records if one.message == "source_failing"]
    assert (logged[0].source, logged[0].reason) == ("kraken", answer.reason)
    assert len(logged) <= 2
