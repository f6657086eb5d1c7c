"""The promises of `latest` for generated networks, faults and loads, in simulated time."""

import pytest

from gossip_price.client import ClientError
from support.client.simulated_service import (
    ADDED,
    BANDED,
    INTERRUPTED,
    ROUND_S,
    UNPRICED,
    Scenario,
    Service,
    generate,
    list_pairs,
)

PAIRS = list_pairs(50)
#: How long a busy program may use a result while a price is due, and while it is missing.
DUE_S = 0.25
MISSING_S = 2


def assert_recent(service, call, allowed_s):
    assert not isinstance(call.result, ClientError), call
    assert (call.result.pair, call.result.price) == (call.pair, 1)
    assert call.result.round >= service.find_newest_round(call.pair, call.began_s - allowed_s), call


def list_priced(trace):
    calls = [call for call in trace.calls if call.pair != UNPRICED]
    assert calls
    return calls


@pytest.mark.parametrize("seed", range(24))
def test_calls_get_recent_prices_without_waiting_for_other_pairs(seed):
    scenario = generate(seed)
    service = Service(scenario)
    trace = service.run()
    assert trace.calls
    from_s, to_s = scenario.outage_s
    # Only a busy program may get a price from a request that ended before its call.
    shared_s = scenario.latency_s + (DUE_S if scenario.calls_per_s > 4 else 0)
    # A clock that is behind prolongs the reuse, and hides that a price is due.
    shared_s += max(0, -scenario.skew_s)
    for call in trace.calls:
        if call.pair == UNPRICED:
            assert isinstance(call.result, ClientError)
            continue
        recovered_s = to_s + MISSING_S + scenario.latency_s
        if scenario.outage == "503" and call.ended_s >= from_s and call.began_s <= recovered_s:
            continue
        # In a slow start, a response that the frozen database delayed can come first.
        is_starting = scenario.is_frozen and call.began_s < 6 and scenario.latency_s > DUE_S
        may_be_missing = call.began_s > from_s or is_starting
        assert_recent(service, call, shared_s + MISSING_S * may_be_missing)
        assert (call.result.band is not None) == (call.pair == BANDED)
        if scenario.fault != "hang" and scenario.outage != "503":
            assert call.ended_s - call.began_s <= 2 * DUE_S + 4 * scenario.latency_s
    # A stalled survey makes each pair's first call send a request of its own.
    first_calls = len(scenario.used) if scenario.is_frozen else 10
    per_s = min(scenario.calls_per_s, 4 * (1 + len(scenario.used) // 100) + 1) + 1 / MISSING_S
    assert trace.count_requests() <= first_calls + per_s * scenario.seconds


@pytest.mark.slow
@pytest.mark.parametrize(("calls_per_s", "workers", "seconds"), [(1, 8, 120), (100, 1, 40)])
def test_32_processes_stay_within_the_default_rate_limit(calls_per_s, workers, seconds):
    """Fewer workers run, with their share of the limit."""
    scenario = Scenario(PAIRS, PAIRS, calls_per_s=calls_per_s, seconds=seconds)
    service = Service(scenario._replace(workers=workers, processes=32))
    trace = service.run()
    assert trace.rate_limited == 0
    for call in list_priced(trace):
        assert_recent(service, call, DUE_S + scenario.latency_s)
    # Of 6.25 requests in 10 s, the epochs take two. The burst must not hide an excess.
    assert trace.count_requests(10) <= 0.425 * workers * (seconds - 10)


@pytest.mark.slow
@pytest.mark.parametrize("trouble", [{"proof_s": 0.9}, {"skew_s": 3}, {"is_frozen": True}])
def test_rate_limit_delays_prices_but_fails_no_call(trouble):
    service = Service(Scenario(PAIRS, PAIRS, processes=32, seconds=90, **trouble))
    trace = service.run()
    assert trace.rate_limited
    for call in list_priced(trace):
        assert_recent(service, call, 5)


@pytest.mark.parametrize("interval", [1, 10])
@pytest.mark.parametrize("outage", ["network", "503"])
def test_missing_prices_share_a_request_every_two_seconds(outage, interval):
    pairs = PAIRS[:6]
    scenario = Scenario(pairs, pairs, interval, calls_per_s=10, seconds=46)
    service = Service(scenario._replace(outage=outage, outage_s=(5, 40)))
    trace = service.run()
    assert 8 <= trace.count_requests(20, 40) <= 20 / MISSING_S + 2
    for call in list_priced(trace):
        if call.began_s > 40 + ROUND_S + 0.2 + MISSING_S:
            assert_recent(service, call, DUE_S + scenario.latency_s)


@pytest.mark.parametrize("outage", ["pair", "epoch"])
def test_pair_that_returns_or_is_added_gets_its_first_price_promptly(outage):
    pair = {"pair": INTERRUPTED, "epoch": ADDED}[outage]
    outage_s = {"pair": (-200, 20), "epoch": (20 + ROUND_S, 100)}[outage]
    scenario = Scenario(PAIRS[:4], (BANDED, UNPRICED, pair), proof_s=0.7, seconds=24)
    service = Service(scenario._replace(outage=outage, outage_s=outage_s))
    trace = service.run()
    for call in list_priced(trace):
        if call.pair == BANDED or call.began_s > 20 + ROUND_S + 0.7 + 2 * DUE_S:
            assert_recent(service, call, DUE_S + scenario.latency_s)
    assert trace.count_requests(12, 20) == 0


def test_rare_calls_request_only_their_pair_and_get_the_newest_price():
    scenario = Scenario(PAIRS, PAIRS, interval=600, calls_per_s=1 / 700, seconds=7_200)
    service = Service(scenario)
    trace = service.run()
    assert [pairs for _, pairs in trace.requests] == [[call.pair] for call in trace.calls]
    for call in list_priced(trace):
        assert_recent(service, call, 0)


def test_program_that_uses_one_pair_requests_no_other():
    trace = Service(Scenario(list_pairs(130), (BANDED,), interval=2)).run()
    assert {tuple(pairs) for _, pairs in trace.requests} == {(BANDED,)}
