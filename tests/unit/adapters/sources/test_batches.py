"""Many contract markets behind a rate limit, with and without an imitation of Multicall3."""

from __future__ import annotations

import math
import random
from collections import Counter

import pytest
from eth_abi import encode

from gossip_price.adapters.sources.contract_calls import Call
from gossip_price.adapters.sources.multicall import decode_batch, encode_batch
from gossip_price.adapters.sources.schedule import Timing
from gossip_price.network.bands import name_edges
from gossip_price.pricing.quotes import Quote, SourceError
from support.sources.preset_world import START_S, Member, World, make_ticker
from support.sources.rpc_provider import (
    CODE,
    LIMITERS,
    REFUSALS,
    SENDER_FAULTS,
    Provider,
    compute_rate,
    make_chain_source,
    make_market,
)


class Network:
    """Members that start just before their first round, and share one provider."""

    def __init__(self, provider, markets=8, members=1, pools=0):
        self.world = World(None, 60)
        self.provider = self.world.providers["rpc"] = provider
        self.pairs = [f"T{number}-ETH" for number in range(markets)]
        listed = [make_market(at, pair, is_pool=at < pools) for at, pair in enumerate(self.pairs)]
        source = make_chain_source("rpc", listed)
        self.members = [Member([source], ((59, math.inf),)) for _ in range(members)]

    def run(self, rounds=3):
        """Check every quote, and return for each round the markets that any member lacks."""
        self.world.run(self.members, self.pairs, 60 * rounds + 1)
        missing = [set() for _ in range(rounds)]
        for member in self.members:
            for start_s, seen in member.rounds.items():
                for number, pair in enumerate(self.pairs):
                    if isinstance(quote := seen.results["rpc", pair], Quote):
                        expected = compute_rate(number, quote.time_ms // 1_000)
                        assert float(quote.price) == pytest.approx(expected, rel=1e-10)
                    else:
                        missing[start_s // 60 - 1].add(number)
        return missing

    def count_requests(self):
        """Return the first member's number of requests in each round."""
        counts = Counter(time_s // 60 for time_s in self.members[0].requests["rpc"])
        return [counts[start_s // 60] for start_s in self.members[0].rounds]

    def list_calls(self, round_):
        return [call[1:] for call in self.provider.calls if (call[0] - START_S) // 60 == round_]


def test_round_takes_three_requests():
    network = Network(Provider(), markets=32, pools=16)
    assert not any(network.run())
    assert network.count_requests() == [4, 3, 3]


@pytest.mark.parametrize("limiter", LIMITERS)
@pytest.mark.parametrize("refusal", REFUSALS[:3], ids=["429", "retry-after", "json-rpc"])
@pytest.mark.parametrize(("code", "per_second"), [(CODE, 5), (b"", 25)], ids=["batch", "single"])
def test_refusals_are_retried_within_the_round(code, per_second, refusal, limiter):
    network = Network(Provider(per_second, code, limiter, refusal), markets=12, members=4)
    assert not any(network.run(rounds=2))
    assert network.provider.refused


def test_spent_quota_is_not_asked_in_every_round():
    network = Network(Provider(per_second=0))
    assert all(network.run(rounds=40))
    assert sum(map(bool, network.count_requests()[20:])) <= 3


@pytest.mark.parametrize("code", [b"", b"another contract" + bytes(53), CODE + b"\x00"])
def test_no_other_code_at_the_address_is_called(code):
    network = Network(Provider(code=code))
    assert not any(network.run(rounds=8))
    assert {len(markets) for *_, markets in network.provider.calls} == {1}
    assert network.count_requests() == [11, 11, 10, 11, 10, 10, 10, 11]


def test_later_deployment_is_found():
    network = Network(Provider(code=b""))
    network.world.inspect = lambda _node: setattr(network.provider, "code", CODE)
    assert not any(network.run())
    assert network.count_requests() == [11, 4, 3]


@pytest.mark.parametrize("fault", SENDER_FAULTS)
def test_market_that_fails_in_a_batch_is_read_at_the_same_block_and_then_kept_out(fault):
    network = Network(Provider(faults={2: fault}, batch_s=1.5))
    assert not any(network.run())
    (block, _), repeated = network.list_calls(1)
    assert repeated == (block, [2])
    assert sorted(markets for _, markets in network.list_calls(3)) == [[0, 1, 3, 4, 5, 6, 7], [2]]


@pytest.mark.parametrize("fault", ["reverts", "burns gas"])
def test_broken_market_costs_no_other_and_returns_to_the_batch(fault):
    network = Network(Provider(faults={2: fault}))

    def repair(_node):
        if len(network.members[0].rounds) == 2:
            network.provider.faults.clear()

    network.world.inspect = repair
    assert network.run(rounds=4) == [{2}, {2}, set(), set()]
    assert {tuple(markets) for _, markets in network.list_calls(2)} == {(0, 1, 3, 4, 5, 6, 7), (2,)}
    assert network.count_requests()[2:] == [4, 3]


@pytest.mark.parametrize(
    "fields",
    [
        {"batch_response": (403, "the contract is not on the allowlist", {})},
        {"batch_response": (504, "", {})},
        {"batch_response": (200, '{"result":"0x1234"}', {})},
        {"batch_response": (200, '{"error":{"code":-32000,"message":"out of gas"}}', {})},
        {"batch_response": REFUSALS[2]},
        {"batch_s": 30},
        {"code_s": 30},
    ],
    ids=str,
)
def test_endpoint_that_cannot_serve_batches_costs_no_price(fields):
    network = Network(Provider(**fields))
    assert not any(network.run(rounds=7))
    assert network.count_requests()[4:] == [10, 10, 10]


@pytest.mark.parametrize(
    "fields",
    [
        {"batch_response": (413, "", {})},
        {"batch_s": 0.5},
        {"faults": {2: SENDER_FAULTS[0]}},
        {"faults": {0: "burns gas"}},
    ],
    ids=str,
)
def test_deadline_without_time_for_a_second_try_costs_only_the_first_round(fields):
    network = Network(Provider(**fields))
    network.world.timing = Timing(60, 1, 5)
    network.world.draw_latency_s = lambda: 0.45
    # With another pair's price, the round does not wait beyond its deadline.
    network.world.list_tickers = lambda _name, time_s: {"ETH": make_ticker(100, time_s)}
    (member,) = network.members
    member.sources.append({"name": "bitstamp", "exclude": network.pairs})
    network.world.run([member], [*network.pairs, "ETH-USD"], 600)
    for seen in list(member.rounds.values())[1:]:
        assert all(seen.prices[pair] for pair in network.pairs[1:])


def test_retry_repeats_only_the_refused_requests():
    network = Network(Provider(per_second=1, limiter="sliding"))
    assert not any(network.run())


def test_outage_of_a_spare_endpoint_leaves_the_band_unchanged():
    world = World(None, 60)
    world.providers = {name: Provider() for name in "abc"}
    world.fault = lambda name, _time_s: "overloaded" if name == "a" else None
    member = Member([make_chain_source(name, [make_market(0, "T0-ETH")]) for name in "abc"])
    world.run([member], ["T0-ETH", *name_edges("T0-ETH")], 1)
    price, low, _ = member.rounds[0].prices.values()
    assert low / price == pytest.approx(0.9995)


def test_batches_resume_right_after_an_outage_of_all_calls():
    network = Network(Provider(faults=dict.fromkeys(range(8), "burns gas")))

    def repair(_node):
        if len(network.members[0].rounds) == 5:
            network.provider.faults.clear()

    network.world.inspect = repair
    assert not network.run(rounds=6)[-1]
    assert network.count_requests()[-1] == 3


def test_encoding_matches_eth_abi_and_damaged_output_is_refused():
    rng = random.Random(0)  # noqa: S311  # seeded
    for count in range(1, 20):
        calls = [
            Call(f"0x{rng.randbytes(20).hex()}", "f()", (2**256 - 1,) * rng.randrange(5))
            for _ in range(count)
        ]
        fields = [(call.address, True, call.encode()) for call in calls]
        assert encode_batch(calls)[4:] == encode(["(address,bool,bytes)[]"], [fields])
        results = [(rng.random() < 0.8, rng.randbytes(rng.choice([0, 4, 32, 99]))) for _ in calls]
        output = encode(["(bool,bytes)[]"], [results])
        decoded = decode_batch(calls, output.hex())
        for call, (has_succeeded, data) in zip(calls, results, strict=True):
            assert (decoded[call] == f"0x{data.hex()}") is has_succeeded
        overlapping = output[:64] + bytes(32) + output[96:]
        for damaged in (output[: rng.randrange(len(output) - 64)], overlapping):
            with pytest.raises(SourceError):
                decode_batch(calls, damaged.hex())
        with pytest.raises(SourceError):
            decode_batch(calls[1:], output.hex())
