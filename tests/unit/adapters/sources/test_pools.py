"""Single faults of `pool` markets, on an imitated chain and a simulated clock."""

from __future__ import annotations

import asyncio
import json
import math
import random
import runpy
from contextlib import aclosing
from functools import partial

import httpx
import pytest

from gossip_price.adapters.rpc_errors import READ_ATTEMPTS
from gossip_price.adapters.sources import multicall, observer
from gossip_price.config import price_source
from gossip_price.config.settings import load_source_settings
from gossip_price.markets.source_mapping import format_source, parse_source
from support.sources import rpc_provider
from support.sources.pool_chain import (
    BASE,
    LIQUIDITY,
    Chain,
    PoolProvider,
    make_market,
    make_source,
    run_members,
)
from support.sources.preset_world import START_S, Member, World
from support.sources.price_observer import ONE, make_observer
from support.sources.rpc_provider import CODE, CallError
from support.sources.simulated_loop import simulate

PAIR = "P0-USDC"
RATE = rpc_provider.make_market(0, "R-ETH")
V4 = {"fee": 500, "tickSpacing": 10}
with_and_without_multicall = pytest.mark.parametrize("code", [CODE, b""], ids=["batch", "singly"])


@pytest.fixture
def chain():
    return Chain(random.Random(0), "2 s", 8_000)  # noqa: S311  # seeded


def observe(provider, end_s=1, markets=None, interval_s=60):
    """Return a member's result in each round."""
    (member,) = run_members(provider, markets or [make_market()], interval_s, end_s)
    return {at: seen.results["chain", PAIR] for at, seen in member.rounds.items()}


def is_call_for_time(method, params):
    return method == "eth_call" and "to" not in params[0]


def test_configuration_round_trips():
    source = parse_source(make_source([make_market(0), make_market(1, window="3m", v4=V4)]))
    assert parse_source(format_source(source)) == source


def test_v4_pool_has_the_id_that_uniswap_shows():
    usdc = "0xA0b86991c6218b36c1d19D4a2e9Eb0cE3606eB48"
    source = parse_source(make_source([make_market(base=usdc, quote=f"0x{0:040}", v4=V4)]))
    pool_id = "0x21c67e77068de97969ba93d4aab21826d33ca12bb9f565d8496e8fda8a82ca27"
    assert source.find_origin(PAIR) == f"1:{pool_id}"


@with_and_without_multicall
def test_new_pool_is_named_and_stops_no_other_pool(chain, code):
    created = chain.find_block(-100)
    chain.state = lambda pool, block: (4, LIQUIDITY) if pool or block >= created else None
    markets = [make_market(0), make_market(1)]
    (member,) = run_members(PoolProvider(chain=chain, code=code), markets, 60, 661)
    assert "the pool did not exist at block" in member.rounds[0].results["chain", PAIR].detail
    assert all(seen.prices["P1-USDC"] == 4 * ONE for seen in member.rounds.values())
    assert member.rounds[660].prices[PAIR] == 4 * ONE


@with_and_without_multicall
def test_reserves_of_another_shape_are_not_taken_for_missing_state(chain, code):
    chain.get_reserves = lambda _pool, _block: (LIQUIDITY, LIQUIDITY, 300)
    detail = observe(PoolProvider(chain=chain, code=code))[0].detail
    assert detail.startswith("getReserves() at")
    assert "window" not in detail


def test_pair_without_k_last_is_not_taken_for_uniswap_v2(chain):
    def revert_k_last(method, params, _time_s):
        if method == "eth_call" and params[0]["data"] == "0x7464fc3d":
            raise CallError("execution reverted")

    result = observe(PoolProvider(chain=chain, code=b"", intercept=revert_k_last))[0]
    assert "lacks kLast()" in result.detail
    assert "may be unsupported" in result.detail


def test_failed_probe_is_not_taken_for_a_missing_function(chain):
    def fail_stable(method, params, _time_s):
        if method == "eth_call" and params[0]["data"] == "0x22be3de1":
            raise CallError("header not found")

    result = observe(PoolProvider(chain=chain, code=b"", intercept=fail_stable))[0]
    assert "header not found" in result.detail


def test_failed_search_for_multicall_does_not_admit_the_latest_state(chain):
    def fail_code(method, _params, time_s):
        if method == "eth_getCode" and time_s < 90:
            raise CallError("internal error")

    provider = PoolProvider(chain=chain, kept=1, pruned="latest", intercept=fail_code)
    provider.runs_code = False
    results = observe(provider, 121)
    assert "internal error" in results[60].detail
    assert "returned a later state" in results[120].detail


def test_samples_of_another_chain_are_not_kept(chain):
    provider = PoolProvider(chain=chain)
    other = Chain(random.Random(1), "12 s", 400)  # noqa: S311  # seeded

    def execute(method, params, unix_s):
        is_wrong = 70 < unix_s - START_S < 230
        provider.chain = other if is_wrong else chain
        result = PoolProvider._execute(provider, method, params, unix_s)
        return "0x2" if is_wrong and method == "eth_chainId" else result

    provider._execute = execute
    results = observe(provider, 241)
    assert results[120].reason == "wrong_chain"
    assert round(results[240].price * ONE) == chain.compute_median(240)
    assert not [at for at, method in provider.log if method == "eth_call" and 71 < at < 230]


def test_missing_state_costs_few_requests(chain):
    provider = PoolProvider(chain=chain, kept=1)
    observe(provider, 1_201, interval_s=600)
    assert [method for at, method in provider.log if 600 < at < 619].count("eth_call") <= 9 + 2
    assert len([at for at, _ in provider.log if 605 < at < 1_200]) < 90


def test_throttled_endpoint_still_shows_that_it_lacks_state(chain):
    results = observe(PoolProvider(chain=chain, kept=128, per_second=3), 121, interval_s=15)
    assert results[15].reason == "rate_limit"
    assert "of 9 samples have been read" in results[15].detail
    assert "lacks the state of block" in results[90].detail


def test_long_rounds_read_only_their_own_windows(chain):
    provider = PoolProvider(chain=chain)
    results = observe(provider, 7_201, interval_s=3_600)
    assert round(results[7_200].price * ONE) == chain.compute_median(7_200)
    assert not [at for at, _ in provider.log if 3_605 < at < 6_500]


def test_short_rounds_get_a_price_from_a_distant_endpoint(chain):
    options = {"latency_s": (0.6, 0.7)}
    (member,) = run_members(PoolProvider(chain=chain), [make_market()], 1, 240, **options)
    for round_s in range(90, 240):
        assert member.rounds[round_s].prices[PAIR] == chain.compute_median(round_s)


def test_polled_source_reads_only_the_windows_of_its_polls(chain):
    provider = PoolProvider(chain=chain)
    settings = {"pollInterval": "1h", "maxAge": "2h"}
    (member,) = run_members(provider, [make_market()], 60, 3_601, settings=settings)
    assert member.rounds[3_600].prices[PAIR] == chain.compute_median(3_600)
    assert not [at for at, _ in provider.log if 5 < at < 2_900]
    assert len([at for at, _ in provider.log if at >= 3_600]) == 2


def test_repeated_poll_finds_the_samples_that_a_refusal_has_deferred(chain):
    provider = PoolProvider(chain=chain, per_second=5)
    settings = {"pollInterval": "1h", "maxAge": "2h"}
    (member,) = run_members(provider, [make_market()], 60, 181, settings=settings)
    assert provider.refused
    assert member.rounds[180].prices[PAIR]


def test_market_that_keeps_failing_does_not_hold_back_the_samples(chain):
    def fail_rate(method, params, _time_s):
        if method == "eth_call" and params[0]["to"] == RATE["call"]["address"]:
            raise CallError("internal error")

    result = observe(PoolProvider(chain=chain, intercept=fail_rate), markets=[RATE, make_market()])
    assert round(result[0].price * ONE) == chain.compute_median(0)


def test_one_refusal_does_not_stop_pools_that_need_the_rounds_requests(chain):
    provider = PoolProvider(chain=chain, code=b"")
    provider._admit = lambda unix_s: not 100 < unix_s - START_S < 102
    markets = [make_market(number, window="3m") for number in range(16)]
    (member,) = run_members(provider, markets, 60, 600)
    assert provider.refused
    assert all(all(member.rounds[at].prices.values()) for at in range(180, 600, 60))


@pytest.mark.parametrize("until_s", range(1_100, 1_200, 19))
def test_refusals_between_rounds_cost_another_market_no_round(chain, until_s):
    provider = PoolProvider(chain=chain)
    provider._admit = lambda unix_s: not 620 < unix_s - START_S < until_s
    (member,) = run_members(provider, [RATE, make_market()], 600, 1_201)
    assert member.rounds[1_200].prices[RATE["pair"]]


def test_another_markets_retry_does_not_wait_for_samples(chain):
    failures = [CallError("internal error")] * READ_ATTEMPTS

    def fail_rate(method, params, _time_s):
        if method == "eth_call" and params[0]["to"] == RATE["call"]["address"] and failures:
            raise failures.pop()

    provider = PoolProvider(chain=chain, intercept=fail_rate, batch_s=4)
    (member,) = run_members(provider, [RATE, make_market()], 60, 1)
    assert not failures
    assert member.rounds[0].prices[RATE["pair"]]


def test_first_round_overcomes_passing_errors(chain):
    failed = set()

    def fail_once(method, params, _time_s):
        if method == "eth_call" and params[1] not in failed and len(failed) < 4:
            failed.add(params[1])
            raise CallError("header not found")

    result = observe(PoolProvider(chain=chain, intercept=fail_once))[0]
    assert round(result.price * ONE) == chain.compute_median(0)


def test_round_reads_its_newest_sample_itself_after_a_refusal(chain):
    provider = PoolProvider(chain=chain)
    provider._admit = lambda unix_s: not 525 < unix_s - START_S < 598
    result = observe(provider, 601, interval_s=600)[600]
    assert round(result.price * ONE) == chain.compute_median(600)
    assert "eth_call" in [method for at, method in provider.log if at >= 600]


@with_and_without_multicall
def test_latest_state_is_refused_while_it_is_still_from_the_samples_period(chain, code):
    chain.times_s = [time_s for time_s in chain.times_s if 30 < (START_S + time_s) % 67 < 60]
    results = observe(PoolProvider(chain=chain, code=code, kept=1, pruned="latest"), 1_201)
    assert all("returned a later state" in result.detail for result in results.values())


@pytest.mark.parametrize("age", range(9))
def test_state_of_the_next_block_is_refused(chain, age):
    late = chain.list_samples(0)[age]

    def use_next_block(method, params, _time_s):
        if method == "eth_call" and params[1] == hex(late):
            params[1] = hex(late + 1)

    result = observe(PoolProvider(chain=chain, intercept=use_next_block))[0]
    assert f"returned a later state for block {late};" in result.detail


def test_reserves_that_are_dated_one_second_late_are_refused(chain):
    late = chain.list_samples(0)[4]
    chain.find_update_s = lambda _pool, block: chain.times_s[block] + (block == late)
    result = observe(PoolProvider(chain=chain, is_dated=True))[0]
    assert f"returned a later state for block {late};" in result.detail


def test_lagging_endpoint_leaves_no_sample_to_the_round(chain):
    provider = PoolProvider(chain=chain, lag_s=10)
    assert round(observe(provider, 601, interval_s=600)[600].price * ONE) == chain.compute_median(
        600
    )
    assert len([at for at, _ in provider.log if 600 <= at < 605]) == 2


def test_chain_that_starts_again_from_its_first_block_is_followed(chain):
    provider = PoolProvider(chain=chain)
    second = Chain(random.Random(1), "2 s", 1_200, from_s=-700)  # noqa: S311  # seeded
    provider.intercept = lambda _, __, at: setattr(provider, "chain", second if at > 5 else chain)
    for round_s, result in observe(provider, 600).items():
        assert round_s == 0 or round(result.price * ONE) == second.compute_median(round_s)


def test_samples_and_headers_outside_the_window_are_dropped(chain):
    world = World(None, 60)
    world.providers["chain"] = PoolProvider(chain=chain)
    sizes = []

    def measure(node):
        window = node._clients["chain"]._pools._windows[600]
        sizes.append(len(window._states) + len(window._times._headers))

    world.inspect = measure
    world.run([Member([make_source([make_market()])])], [PAIR], 3_600)
    assert 0 < max(sizes) < 60


@pytest.mark.parametrize("output", [CallError("missing field `to`"), "0x", None])
def test_sample_without_its_time_gives_no_price(chain, output):
    provider = PoolProvider(chain=chain, code=b"")

    def execute(method, params, unix_s):
        if not is_call_for_time(method, params):
            return PoolProvider._execute(provider, method, params, unix_s)
        if isinstance(output, CallError):
            raise output
        return output

    provider._execute = execute
    for result in observe(provider, 121).values():
        assert "needs an eth_call without an address" in result.detail


def test_multicall_needs_no_call_without_an_address(chain):
    result = observe(PoolProvider(chain=chain, runs_code=False))[0]
    assert round(result.price * ONE) == chain.compute_median(0)


@pytest.mark.parametrize("message", ["rate limit exceeded", "request timed out"])
def test_passing_failure_of_the_time_does_not_admit_the_latest_state(chain, message):
    def fail(method, params, time_s):
        if is_call_for_time(method, params) and time_s < 90:
            raise CallError(message)

    provider = PoolProvider(chain=chain, code=b"", kept=1, pruned="latest", intercept=fail)
    (member,) = run_members(provider, [make_market()], 60, 901)
    assert not any(seen.prices[PAIR] for seen in member.rounds.values())


def test_later_time_does_not_admit_the_outputs_of_an_earlier_attempt(chain):
    provider = PoolProvider(chain=chain, code=b"", pruned="latest")

    def fail_at_first(method, params, time_s):
        provider.kept = 1 if time_s < 5 else math.inf
        if is_call_for_time(method, params) and time_s < 5:
            raise CallError("rate limit exceeded")

    provider.intercept = fail_at_first
    assert round(observe(provider, 121)[120].price * ONE) == chain.compute_median(120)


@pytest.mark.parametrize("answered", range(0, 45, 4))
def test_state_that_is_dropped_during_the_samples_does_not_let_a_swap_set_a_price(chain, answered):
    head = chain.find_block(0)
    chain.state = lambda _pool, block: (100 if block >= head else 1, LIQUIDITY)
    provider = PoolProvider(chain=chain, code=b"", pruned="latest")
    calls = []

    def drop(method, params, _time_s):
        if method == "eth_call" and int(params[1], 16) < head:
            calls.append(params)
        provider.kept = 1 if len(calls) > answered else math.inf

    provider.intercept = drop
    (member,) = run_members(provider, list(map(make_market, range(4))), 60, 1)
    assert not any(member.rounds[0].prices.values())


@with_and_without_multicall
def test_empty_state_names_the_remedies_although_the_time_is_right(chain, code):
    provider = PoolProvider(chain=chain, code=code, pruned="empty")

    def prune_contracts(method, params, _time_s):
        provider.kept = math.inf if is_call_for_time(method, params) else 128

    provider.intercept = prune_contracts
    assert "use another endpoint or a shorter window" in observe(provider)[0].detail


def test_young_chain_is_named():
    chain = Chain(random.Random(0), "2 s", 100, from_s=-200)  # noqa: S311  # seeded
    assert observe(PoolProvider(chain=chain))[0].detail == "the chain is younger than the window"


def test_wrong_token_is_named(chain):
    result = observe(PoolProvider(chain=chain), markets=[make_market(quote=BASE)])[0]
    assert result.reason == "wrong_pair"


def probe(provider, make_node, monkeypatch):
    """Return the price that a command gets, and check that it leaves no task."""

    async def respond(request):
        await asyncio.sleep(0.2)
        unix_s = START_S + asyncio.get_running_loop().time()
        (status, body, _), _ = provider.respond(request.content, unix_s)
        return httpx.Response(status, stream=httpx.ByteStream(body.encode()))

    async def main(_loop):
        async with aclosing(make_node()) as node:
            (seen,) = await node.probe([PAIR], 3)
            assert len(asyncio.all_tasks()) == 1
        return seen

    transport = httpx.MockTransport(respond)
    monkeypatch.setattr(observer, "make_client", lambda *_: httpx.AsyncClient(transport=transport))
    monkeypatch.setattr(multicall, "CODE_HASHES", [rpc_provider.CODE_HASH])
    return simulate(main)


@pytest.mark.parametrize("options", [{"kept": 128}, {"per_second": 5}, {"per_second": 2}])
def test_command_reads_all_samples_and_leaves_no_task(chain, options, monkeypatch):
    source = parse_source(make_source([make_market(window="3m")]))
    make_node = partial(make_observer, source, clock=Member([]), sleep=asyncio.sleep)
    seen = probe(PoolProvider(chain=chain, **options), make_node, monkeypatch)
    assert seen.price == chain.compute_median(0, 180), seen


@pytest.mark.parametrize("seed", ["a" * 16, "b" * 64, "c" * 256])
def test_setting_selects_the_samples(chain, seed, monkeypatch):
    variables = {"GP_SOURCES": json.dumps([make_source([make_market()])]), "GP_POOL_SEED": seed}
    make_node = partial(price_source.make_price_source, load_source_settings(variables), [PAIR])
    monkeypatch.setattr(price_source, "SystemClock", lambda: Member([]))
    seen = probe(PoolProvider(chain=chain), make_node, monkeypatch)
    assert seen.price == chain.compute_median(0, seed=seed.encode()), seen


def test_each_process_draws_another_seed():
    first, second = (runpy.run_path(observer.__file__)["_OWN_POOL_SEED"] for _ in range(2))
    assert len(first) >= 32
    assert first != second
