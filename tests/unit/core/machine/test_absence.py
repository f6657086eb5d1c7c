"""Rounds with absent members: who counts as absent, and who proposes and votes when."""

from __future__ import annotations

import pytest

from gossip_price.core import events as ev
from gossip_price.core.events import DiagnosticKind
from support.protocol.crafted import get_leaders, pack
from support.protocol.networks import make_network
from support.protocol.world import PRICE, World

NETWORK = make_network(4, pairs=("BTC-USD", "ETH-USD"))
#: The round under test, and its members in leader order.
ROUND = NETWORK.round(2)
FIRST, SECOND, THIRD, FOURTH = get_leaders(NETWORK, 2)
DELAY_MS = NETWORK.document.fallback_delay * 1000
FETCH_MS = 100
LINK_MS = 10
#: The time to a proof if no member waits: a fetch, and links for observation, proposal and vote.
PROMPT_MS = FETCH_MS + 3 * LINK_MS


def start(network=NETWORK, *, without=(), until=ROUND - 5):
    alive = [one for one in range(len(network.document.members)) if one not in without]
    world = World(network, alive=alive, fetch_ms=FETCH_MS, latency_ms=LINK_MS)
    world.run_until(until)
    return world


def find(world, node, kind, round_=ROUND):
    return [one for one in world.nodes[node].get_diagnostics(kind) if one.round == round_]


def prove(world, node=THIRD, round_=ROUND):
    world.run_until(round_ + 14)
    (proven,) = find(world, node, DiagnosticKind.PROVEN, round_)
    return proven


def list_absent(world, node, round_=ROUND):
    world.run_until(round_ + 0.01)
    (entered,) = find(world, node, DiagnosticKind.ROUND_ENTERED, round_)
    return [NETWORK.document.index_by_address[one] for one in entered.absent]


def test_frozen_member_is_absent_after_one_round_and_present_once_it_takes_part():
    world = start()
    world.stop(FIRST)
    assert list_absent(world, THIRD) == []
    assert list_absent(world, THIRD, NETWORK.round(3)) == [FIRST]
    world.cont(FIRST)
    assert list_absent(world, THIRD, NETWORK.round(4)) == []


@pytest.mark.parametrize(("before_s", "absent"), [(2.1, []), (0.5, [FIRST])])
def test_restarted_member_is_absent_until_it_can_vote(before_s, absent):
    world = start(until=ROUND - before_s)
    world.kill(FIRST)
    world.restart(FIRST)
    assert list_absent(world, THIRD) == absent
    assert prove(world).ms == PROMPT_MS + len(absent) * DELAY_MS // 5


def test_restarted_member_publishes_no_observation_just_before_its_first_connection():
    """A transport sends a node's recent messages to each peer that connects."""
    world = start(without=[SECOND, THIRD, FOURTH], until=ROUND - 0.5)
    world.kill(FIRST)
    world.restart(FIRST)
    world.run_until(ROUND + 1)
    world.give(FIRST, ev.PeersChanged(frozenset({world.nodes[SECOND].peer_id})))
    world.run_until(ROUND + 2.9)
    assert not find(world, FIRST, DiagnosticKind.OBSERVED)
    world.run_until(ROUND + 3.1)
    assert find(world, FIRST, DiagnosticKind.OBSERVED)


def test_member_whose_messages_are_forwarded_is_absent_for_one_round_only():
    world = start()
    peers = frozenset(world.nodes[one].peer_id for one in (SECOND, FOURTH))
    world.give(THIRD, ev.PeersChanged(peers))
    assert list_absent(world, THIRD) == [FIRST]
    assert list_absent(world, THIRD, NETWORK.round(3)) == []


def test_member_that_only_observes_or_only_votes_is_present():
    observer = start(until=NETWORK.round(1) - 1)
    voter = start(until=NETWORK.round(1) - 1)
    observer.nodes[FIRST].journal.full = True
    voter.stop(FIRST)
    voter.run_until(NETWORK.round(1) + 8)
    voter.cont(FIRST)
    assert list_absent(observer, THIRD) == list_absent(voter, THIRD) == []


def test_closed_connection_counts_until_a_later_round_shows_the_absence():
    """With slow sources, a round of 1 s is proven too late to be the next one's reference."""
    network = make_network(4, interval=1)
    world = World(network, fetch_ms=600)
    world.run_until(network.round(5) + 0.9)
    world.kill(0)
    for index in range(6, 12):
        assert list_absent(world, 1, network.round(index)) == [0]


def test_leader_does_not_wait_for_an_absent_member():
    assert prove(start(without=[FOURTH])).ms == PROMPT_MS


@pytest.mark.parametrize("dead", [FIRST, FOURTH])
def test_unpriced_pair_costs_a_fifth_of_a_delay(dead):
    world = start(without=[dead])
    world.market.price_by_pair[SECOND, "BTC-USD"] = None
    proven = prove(world)
    assert (proven.ms, proven.prices) == (PROMPT_MS + DELAY_MS // 5, (0, PRICE))


def test_returning_member_can_supply_the_price_that_a_pair_lacks():
    world = start(without=[FOURTH])
    world.market.price_by_pair[SECOND, "BTC-USD"] = None
    world.run_until(ROUND + 0.5)
    world.send(FOURTH, pack(NETWORK.observation(FOURTH, 2)))
    assert prove(world).prices == (PRICE, PRICE)


@pytest.mark.parametrize("dead", [1, 2])
def test_first_present_rank_stands_in(dead):
    network = make_network(7)
    leaders = get_leaders(network, 2)
    world = start(network, without=leaders[:dead])
    assert prove(world, leaders[-1]).ms == PROMPT_MS + DELAY_MS // 5
    assert [one for one in leaders if find(world, one, DiagnosticKind.PROPOSED)] == [leaders[dead]]


@pytest.mark.parametrize(
    "message",
    [NETWORK.observation(FIRST, 2), NETWORK.vote(NETWORK.report(2, price=PRICE + 1), FIRST)],
    ids=["observation", "vote"],
)
def test_stand_in_waits_for_its_slot_after_a_sign_of_the_leader(message):
    world = start(without=[FIRST], until=ROUND + 0.5)
    world.send(FIRST, pack(message), [SECOND])
    assert prove(world).ms == 2 * DELAY_MS + 2 * LINK_MS


def test_absent_leader_does_not_let_a_later_rank_pass_the_stand_in():
    world = start(without=[FIRST], until=ROUND + 0.2)
    world.send(FOURTH, pack(NETWORK.signed(2, members=(FOURTH,), price=PRICE + 1)), [THIRD])
    assert prove(world).prices == (PRICE, PRICE)


def test_member_that_is_unaware_of_the_absence_follows_more_than_f_signers():
    world = start(until=ROUND - 3)
    world.kill(FIRST)
    world.restart(FOURTH)
    assert list_absent(world, FOURTH) == []
    assert prove(world).ms == PROMPT_MS + LINK_MS + DELAY_MS // 5


def test_voter_prefers_the_leader_to_a_stand_in_whose_report_came_first():
    world = start(without=[FIRST], until=ROUND + 0.2)
    reports = {one: NETWORK.signed(2, PRICE + one, (one,)) for one in (SECOND, FIRST)}
    events = [
        ev.Received(world.nodes[one].peer_id, pack(signed)) for one, signed in reports.items()
    ]
    world.take(world.nodes[THIRD], events)
    (signed,) = find(world, THIRD, DiagnosticKind.SIGNED)
    assert signed.proposer == NETWORK.document.addresses[FIRST]
