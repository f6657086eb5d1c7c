"""Freshness and recovery through the presets. tests/property draws further cases."""

from __future__ import annotations

import math
from itertools import pairwise

import msgspec
import pytest

from gossip_price.adapters.sources.sender import RequestSender
from gossip_price.adapters.sources.source_json import describe_sources
from gossip_price.markets.presets import PRESETS
from gossip_price.pricing.trace import trace
from support.sources.preset_world import START_S, Member, World, make_ticker, now_s
from support.sources.wire_formats import VENUES

COINS = ["ETH", *(f"C{number}" for number in range(20))]
PAIRS = [f"{coin}-USD" for coin in COINS]
ETH = "ETH-USD"
RATE = "USDT-USD"
COINBASE = "coinbase-exchange"
STREAMING = [name for name in VENUES if VENUES[name].stream_host]


def list_tickers(_name, time_s):
    prices = dict.fromkeys(COINS, 100 + time_s / 100) | {"USDT": 1 + time_s / 10**6}
    return {coin: make_ticker(price, time_s) for coin, price in prices.items()}


def run(world, sources, pairs, end_s, from_s=0.5, **options):
    member = Member(sources, ((from_s, math.inf),), options={"may_stream": False} | options)
    world.run([member], PAIRS[:pairs], end_s)
    assert not world.throttled
    return member


def list_ages(member, name, pair=ETH, from_s=0):
    """Return a quote's age in each round, in whole seconds, or infinity if there was none."""
    rounds = (seen for start_s, seen in member.rounds.items() if start_s >= from_s)
    return [max(0, round(one.ages_s.get((name, pair), math.inf), 0)) for one in rounds]


def fail(world, fault, from_s, until_s):
    world.fault = lambda _name, time_s: fault if from_s <= time_s < until_s else None


@pytest.mark.parametrize("name", PRESETS)
def test_each_preset_has_an_imitation_that_gives_a_quote(name):
    # The generated tests and the benchmarks use only the presets that have one.
    assert name in VENUES, "imitate the exchange in tests/support/sources/wire_formats.py"
    assert (name in STREAMING) == (PRESETS[name].stream is not None), "imitate its stream too"
    member = run(World(list_tickers, 60), list({name, "bitstamp"}), 1, 90)
    assert list_ages(member, name) == [0]


@pytest.mark.parametrize(("interval_s", "pairs"), [(15, 4), (60, 10)])
def test_requests_wait_for_the_budget(interval_s, pairs):
    member = run(World(list_tickers, interval_s), [COINBASE], pairs, 4 * interval_s)
    assert [list_ages(member, COINBASE, one) for one in PAIRS[:pairs]] == pairs * [[0, 0, 0]]
    assert not member.rounds[interval_s].warnings


def test_rate_goes_first_and_the_other_pairs_take_turns():
    member = run(World(list_tickers, 15), [COINBASE, "binance"], 10, 200)
    assert max(list_ages(member, COINBASE, RATE)) == 0
    assert max(max(list_ages(member, COINBASE, one, 60)) for one in PAIRS[:10]) in (44, 45)
    assert "expect quotes up to 45s old; take fewer pairs" in member.rounds[195].warnings[-1]


@pytest.mark.parametrize(("name", "pairs"), [("kraken", 1), (COINBASE, 7)])
def test_members_reuse_quotes_in_the_same_rounds_whenever_they_started(name, pairs):
    one, other = (run(World(list_tickers, 2), [name], pairs, 180, at) for at in (0.5, 3))
    assert list_ages(one, name, from_s=130) == list_ages(other, name, from_s=130)


@pytest.mark.parametrize(("name", "gaps_s"), [("kraken", {4, 5}), ("bitfinex", {8, 9})])
def test_requests_are_spaced_evenly(name, gaps_s):
    member = run(World(list_tickers, 1), [name], 1, 200)
    assert {round(b - a) for a, b in pairwise(member.requests[name]) if a > 130} <= gaps_s
    assert max(list_ages(member, name, from_s=130)) == max(gaps_s) - 1
    assert max(list_ages(member, name)) <= max(gaps_s)  # the first request is out of turn
    assert f"expect quotes up to {max(gaps_s) - 1}s old" in member.rounds[199].warnings[0]


@pytest.mark.parametrize(("pairs", "is_streamed"), [(10, False), (11, True), (21, True)])
def test_long_rounds_use_a_stream_only_if_the_requests_do_not_fit(pairs, is_streamed):
    world = World(list_tickers, 60)
    fail(world, "closed", 70, 72)
    member = run(world, [COINBASE], pairs, 121, may_stream=True)
    assert (member.requests[COINBASE][-1] < 60) == is_streamed
    assert not member.rounds[120].warnings


@pytest.mark.parametrize(("listed", "unlisted"), [(128, 0), (100, 100), (200, 0)])
def test_source_with_a_request_per_pair_streams_128_listed_pairs(listed, unlisted):
    coins = [f"C{number}" for number in range(unlisted + listed)]

    def list_many(_name, time_s):
        return dict.fromkeys(coins[unlisted:], make_ticker(100 + time_s / 100, time_s))

    member = Member([COINBASE])
    world = World(list_many, 15)
    world.run([member], [f"{coin}-USD" for coin in coins], 31)
    assert not world.throttled
    for start_s in (15, 30):
        streamed = sum(0 < age_s < 1 for age_s in member.rounds[start_s].ages_s.values())
        # The node subscribes to up to 20 more in the second that the first messages take here.
        assert min(listed, 128) <= streamed <= 148
    if not unlisted:
        assert ("serves up to 128 pairs" in str(member.rounds[30].warnings)) == (listed > 128)


def run_quiet(count, end_s, interval_s=60, source=COINBASE):
    """Return a member that reads ETH, and markets that stop trading after 20 s."""
    coins = [f"C{number}" for number in range(count)]

    def list_quiet(_name, time_s):
        busy = make_ticker(100 + time_s / 100, time_s)
        quiet = busy._replace(traded_s=START_S + min(time_s, 20))
        return {"ETH": busy} | dict.fromkeys(coins, quiet)

    member = Member([source], ((0.5, math.inf),))
    World(list_quiet, interval_s).run([member], [ETH, *(f"{coin}-USD" for coin in coins)], end_s)
    return member


@pytest.mark.parametrize(("count", "is_warned"), [(20, False), (80, False), (100, True)])
def test_only_too_many_markets_that_rarely_trade_cause_a_warning(count, is_warned):
    member = run_quiet(count, 241)
    assert not member.rounds[60].warnings
    assert ("rate limit of coinbase-exchange" in str(member.rounds[240].warnings)) == is_warned
    assert all(member.rounds[240].prices.values()) != is_warned


@pytest.mark.parametrize("interval_s", [60, 600])
def test_quiet_markets_are_requested_as_late_as_they_fit(interval_s):
    seen = run_quiet(20, 2 * interval_s + 1, interval_s).rounds[2 * interval_s]
    assert len(seen.ages_s) == 21
    assert max(seen.ages_s.values()) < 2 + 20 * 0.75


@pytest.mark.parametrize(
    ("count", "source"), [(9, COINBASE), (20, {"name": COINBASE, "pollInterval": 60})]
)
def test_source_that_fits_or_is_polled_gets_no_requests_between_rounds(count, source):
    sent_s = run_quiet(count, 181, source=source).requests[COINBASE]
    assert max(one % 60 for one in sent_s if one > 60) < 5


def test_needed_stream_that_keeps_failing_causes_a_warning(caplog):
    world = World(list_tickers, 60)
    fail(world, "closed", 0, math.inf)
    run(world, [COINBASE], 11, 200, may_stream=True)
    (logged,) = (one.detail for one in caplog.records if one.message == "sources_fragile")
    assert "up to 1m old and rounds without one" in logged


@pytest.mark.parametrize("name", STREAMING)
def test_stream_that_is_behind_from_the_start_is_not_used(name):
    world = World(list_tickers, 5)
    fail(world, "lagging", 0, 40)
    member = run(world, [name, "bitstamp"], 1, 60, may_stream=True)
    assert max(list_ages(member, name)) == 0
    assert 35 < member.requests[name][-1] < 45


@pytest.mark.parametrize("lead_s", [-4.9, 4.9])
def test_stream_is_used_with_a_clock_within_the_skew(lead_s):
    member = Member(["kraken"], lead_s=lead_s)
    World(list_tickers, 5).run([member], [ETH], 60)
    assert member.requests["kraken"][-1] < 20


def test_retries_leave_a_budget_for_the_rounds_after_an_outage():
    world = World(list_tickers, 5)
    fail(world, "overloaded", 0, 24)
    assert max(list_ages(run(world, ["kraken"], 1, 100), "kraken", from_s=25)) == 0


@pytest.mark.parametrize(("name", "interval_s"), [("mexc", 10), ("htx", 1), ("htx", 5)])
def test_retries_of_four_members_stay_within_the_limit(name, interval_s):
    world = World(list_tickers, interval_s)
    fail(world, "overloaded", 0, math.inf)
    world.run([Member([name]) for _ in range(4)], ["ETH-USDT"], 15 * interval_s)
    assert 0.5 < world.peaks[name] <= 1


def test_lag_is_not_taken_for_a_wrong_clock_after_a_reconnection(monkeypatch):
    monkeypatch.setattr("support.sources.preset_world.LAG_S", 7)
    world = World(list_tickers, 5)
    fail(world, "lagging", 30, math.inf)
    assert max(list_ages(run(world, ["kraken"], 1, 150, may_stream=True), "kraken")) <= 1


@pytest.mark.parametrize("name", [COINBASE, "bybit"])
@pytest.mark.parametrize(("fault", "price"), [(None, 90), ("overloaded", 100.2)])
def test_stream_of_trades_does_not_hide_a_falling_book(name, fault, price):
    def list_quiet(_name, time_s):
        ticker = make_ticker(100 + min(time_s, 20) / 100, min(time_s, 20))
        return list_tickers(name, time_s) | {
            "ETH": ticker._replace(bid=89, ask=90) if time_s > 22 else ticker
        }

    world = World(list_quiet, 5)
    fail(world, fault, 22, math.inf)
    member = run(world, [name, "bitstamp"], 2, 31, may_stream=True)
    assert float(member.rounds[30].results[name, ETH].price) == price


def test_one_slow_round_does_not_lower_the_capacity_for_long():
    world = World(list_tickers, 60)
    world.draw_latency_s = lambda: 4.2 if 120 <= now_s() < 130 else 0.1
    member = run(world, [COINBASE], 10, 241)
    assert [list_ages(member, COINBASE, one, 240) for one in PAIRS[:10]] == 10 * [[0]]


@pytest.mark.parametrize(
    ("name", "pairs", "interval_s", "poll_s", "age_s"),
    [
        ("bitfinex", 1, 5, 10, 5),
        ("kraken", 1, 1, 5, 4),
        (COINBASE, 6, 5, 30, 25),
        ("bitfinex", 1, 1, 2, 8),
    ],
)
def test_polled_quotes_are_no_older_than_the_poll_or_the_limit_requires(
    name, pairs, interval_s, poll_s, age_s
):
    member = run(
        World(list_tickers, interval_s), [{"name": name, "pollInterval": poll_s}], pairs, 240
    )
    assert max(max(list_ages(member, name, one, 130)) for one in PAIRS[:pairs]) == age_s
    assert len(member.requests[name]) <= pairs * (240 // poll_s + 1)
    assert bool(member.rounds[235].warnings) == (age_s > poll_s)


def omit(from_s, until_s):
    def list_others(name, time_s):
        tickers = list_tickers(name, time_s)
        if from_s <= time_s < until_s:
            del tickers["ETH"]
        return tickers

    return list_others


@pytest.mark.parametrize("name", ["kraken", "binance", COINBASE, "okx", "gemini"])
def test_missing_market_returns_in_the_next_round(name):
    member = run(World(omit(29, 50), 15), [name, "bitstamp"], 2, 90)
    assert list_ages(member, name) == [0, math.inf, math.inf, 0, 0]
    assert max(list_ages(member, name, PAIRS[1])) == 0


def test_market_that_is_missing_at_the_start_is_asked_for_again():
    assert list_ages(run(World(omit(0, 3), 60), ["kraken"], 2, 61), "kraken") == [0]


def test_missing_market_of_a_polled_source_returns_before_the_next_poll():
    source = {"name": "kraken", "pollInterval": "4m", "maxAge": "5m"}
    member = run(World(omit(239, 250), 60), [source], 2, 400)
    assert list_ages(member, "kraken", from_s=240) == [math.inf, 0, 60]


def test_delisted_market_is_requested_ever_less_often_up_to_an_hour():
    member = run(World(omit(700, math.inf), 600), ["kraken"], 2, 36_000)
    searches = [b for a, b in pairwise(member.requests["kraken"]) if b - a < 5]
    gaps = [round((b - a) / 600) for a, b in pairwise(searches)]
    assert (gaps == sorted(gaps), gaps[0], gaps[-2:]) == (True, 1, [7, 7])


def test_delisted_market_is_found_although_the_budget_is_spent():
    member = run(World(omit(70, math.inf), 1), ["kraken"], 2, 200)
    assert member.rounds[85].results["kraken", ETH].reason == "unlisted"
    assert max(list_ages(member, "kraken", PAIRS[1])) <= 12


@pytest.mark.parametrize(("trend", "rounds"), [(-1, 6), (0, 6), (1, 11)])
@pytest.mark.parametrize("name", ["kraken", "upbit"], ids=["with a book", "without"])
def test_only_a_rising_volume_keeps_an_unchanged_market_alive(name, trend, rounds):
    def list_halted(_name, time_s):
        return {"ETH": make_ticker(100, time_s)._replace(volume=10_000 + trend * time_s)}

    member = run(World(list_halted, 600), [name], 1, 7_200, 100)
    assert list_ages(member, name).count(0) == rounds


@pytest.mark.parametrize("wrong", [{"traded_s": 1e30}, {"last": 1e39}, {"last": 1e-39}])
def test_rejected_quote_with_an_absurd_value_costs_no_evidence(wrong):
    def list_absurd(name, time_s):
        tickers = list_tickers(name, time_s)
        if name in ("upbit", "kraken"):
            tickers["ETH"] = tickers["ETH"]._replace(volume=0, bid=0, **wrong)
        return tickers

    world = World(list_absurd, 5)
    world.inspect = lambda node: msgspec.msgpack.encode(
        [trace(node.outcome), describe_sources(node)]
    )
    assert run(world, ["upbit", "kraken", "bitstamp", "bitfinex"], 1, 6).rounds[5].prices[ETH]


def test_bug_in_reading_one_source_is_its_failure_alone(monkeypatch):
    monkeypatch.setattr(
        RequestSender,
        "_find_frozen",
        lambda self, *_: {"gemini": {}, "bitstamp": {}}[self.source.name],
    )
    seen = run(World(list_tickers, 5), ["kraken", "gemini", "bitstamp"], 1, 6).rounds[5]
    assert seen.prices[ETH]
    assert seen.results["kraken", ETH].detail == "internal error: KeyError"
