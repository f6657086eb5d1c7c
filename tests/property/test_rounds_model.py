"""Properties of round boundaries, leader order, writer order and jitter."""

from __future__ import annotations

from itertools import pairwise

from hypothesis import given
from hypothesis import strategies as st

from gossip_price.core.rounds import compute_jitter_ms, is_over, is_too_early
from gossip_price.crypto import keccak256
from gossip_price.proofs.leaders import compute_slot_ms, order_leaders, order_writers, rank_members
from gossip_price.proofs.types import Now
from support.project.property_settings import examples
from support.protocol.networks import START, SampleNetwork, make_network

EXAMPLES = examples(150)
NETWORKS = [make_network(6, interval=interval) for interval in (1, 15, 60, 600, 86_400)]
networks = st.sampled_from(NETWORKS)
seconds = st.integers(START, START + 30 * 86_400)


@EXAMPLES
@given(networks, seconds)
def test_every_second_lies_in_exactly_one_round(network: SampleNetwork, second: int) -> None:
    document = network.document
    start = document.get_round(second)
    assert start <= second < start + document.interval
    assert start % document.interval == 0
    assert document.get_round(start) == start
    assert document.get_round(start + document.interval) == start + document.interval


@EXAMPLES
@given(networks, seconds)
def test_every_member_has_exactly_one_leader_slot(network: SampleNetwork, second: int) -> None:
    document = network.document
    start = document.get_round(second)
    order = order_leaders(document, start)
    assert sorted(order) == sorted(document.addresses)
    assert [order[slot] for slot in rank_members(document, start)] == list(document.addresses)
    times = [compute_slot_ms(document, start, slot) for slot in range(len(order))]
    delay_ms = document.fallback_delay * 1000
    # The first leader gets two delays: one for observations and one to collect signatures.
    assert times[0] == start * 1000
    assert times[1] == times[0] + 2 * delay_ms
    assert {later - before for before, later in pairwise(times[1:])} == {delay_ms}


def test_leadership_is_evenly_distributed() -> None:
    """Each of six members leads 100 of 600 rounds, within four standard deviations."""
    document = NETWORKS[1].document
    firsts = [order_leaders(document, START + 15 * index)[0] for index in range(600)]
    assert all(64 <= firsts.count(address) <= 136 for address in document.addresses)


@EXAMPLES
@given(st.binary(min_size=32, max_size=32), st.integers(0, 2**40), st.sets(st.integers(0, 255)))
def test_writer_order_is_a_permutation_that_is_stable_when_a_member_joins(
    store: bytes, slot: int, numbers: set[int]
) -> None:
    members = [bytes([number]) * 20 for number in sorted(numbers)]
    order = order_writers(store, slot, members)
    seed = store + slot.to_bytes(8, "big")
    assert list(order) == sorted(members, key=lambda address: keccak256(seed + address))
    assert order == order_writers(store, slot, reversed(members))
    joined = order_writers(store, slot, [*members, b"joining" + bytes(13)])
    assert tuple(member for member in joined if member in members) == order


@EXAMPLES
@given(networks, seconds, st.integers(-90_000_000, 90_000_000))
def test_round_is_never_both_too_early_and_over(
    network: SampleNetwork, second: int, offset_ms: int
) -> None:
    document = network.document
    start = document.get_round(second)
    now = Now(start * 1000 + offset_ms, 0)
    early = is_too_early(document, start, now)
    over = is_over(document, start, now)
    assert not (early and over)
    within = -document.skew * 1000 <= offset_ms < document.voting_window * 1000
    assert within is not (early or over)


@EXAMPLES
@given(st.binary(min_size=20, max_size=20), seconds, st.integers(0, 5_000))
def test_jitter_is_bounded_and_deterministic(address: bytes, second: int, most: int) -> None:
    jitter = compute_jitter_ms(address, second, most)
    assert 0 <= jitter <= most
    assert jitter == compute_jitter_ms(address, second, most)
