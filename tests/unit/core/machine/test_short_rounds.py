"""Rounds that are shorter than their leader slots, so that many are open at once (PROP-6)."""

from __future__ import annotations

import pytest

from gossip_price.core.events import DiagnosticKind
from gossip_price.network.epochs import EpochChain
from support.protocol.crafted import get_leaders, pack
from support.protocol.networks import PRICE, START, SampleNetwork, make_network
from support.protocol.world import Node, World

#: Its voting window is 13 s.
NETWORK = make_network(4, interval=1, fallback_delay=4)
LEADER, FALLBACK, _, VOTER = get_leaders(NETWORK, 0)


def list_proven(node: Node) -> list[int]:
    return [one.round for one in node.get_diagnostics(DiagnosticKind.PROVEN)]


def list_last_quorum(network: SampleNetwork) -> list[int]:
    return list(get_leaders(network, 0)[-network.document.minimum_signers :])


def propose(world: World, member: int, price: int) -> None:
    world.send(member, pack(NETWORK.signed(0, price, (member,))))


@pytest.mark.parametrize(
    ("members", "interval", "delay", "window"),
    [(3, 1, 2, 7), (4, 1, 2, 9), (4, 5, 2, 10), (10, 5, 2, 13), (4, 60, 10, 65), (4, 1, 900, 37)],
)
def test_window_covers_the_last_needed_slot_up_to_a_limit(
    members: int, interval: int, delay: int, window: int
) -> None:
    network = make_network(members, interval=interval, fallback_delay=delay)
    assert network.document.voting_window == window


@pytest.mark.slow
@pytest.mark.parametrize(
    ("members", "interval", "delay"),
    [(4, 1, 2), (4, 2, 2), (7, 1, 2), (10, 3, 2), (13, 5, 2), (19, 60, 10), (4, 15, 30)],
)
def test_round_is_proven_if_only_its_last_ranks_are_online(
    members: int, interval: int, delay: int
) -> None:
    network = make_network(members, interval=interval, fallback_delay=delay)
    alive = list_last_quorum(network)
    world = World(network, alive=alive, start_s=START - 3)
    world.run_until(START + (members - len(alive) + 1) * delay + 0.5)
    for index in alive:
        assert START in list_proven(world.nodes[index])
        assert world.nodes[index].penalized == []


@pytest.mark.parametrize("interval", [1, 2, 3])
def test_last_round_of_an_epoch_is_proven_in_the_next(interval: int) -> None:
    network = make_network(7, interval=interval, skew=1, settle=1)
    first = network.document
    second = make_network(
        7,
        interval=1,
        network_id=first.network_id,
        epoch=2,
        previous="0x" + first.hash.hex(),
        start=network.round(1),
    )
    chain = EpochChain([first, second.document])
    alive = list_last_quorum(network)
    world = World(network, alive=alive, chain=chain, start_s=START - 3)
    world.run_until(START + 6.5)
    assert START in list_proven(world.nodes[alive[0]])
    assert first in chain.list_live(START + 7), "removed members must stay connected (EPOCH-6)"


@pytest.mark.parametrize(
    ("received_s", "back_s", "signs"), [(12.8, 0, True), (13.2, 0, False), (13.2, 1, False)]
)
def test_round_is_signed_only_within_its_window(
    received_s: float, back_s: int, signs: bool
) -> None:
    world = World(NETWORK, alive=[VOTER])
    world.run_until(START + received_s)
    world.nodes[VOTER].clock_error_ms = -back_s * 1000
    propose(world, LEADER, PRICE)
    world.run_until(START + 15)
    assert (START in world.nodes[VOTER].journal.votes) == signs


@pytest.mark.parametrize("has_voted", [False, True])
@pytest.mark.parametrize("fault", ["none", "restart", "lost journal", "step back"])
def test_fallback_gets_a_vote_only_if_the_leader_cannot_have_one(
    fault: str, has_voted: bool
) -> None:
    world = World(NETWORK, alive=[VOTER])
    node = world.nodes[VOTER]
    world.run_until(START + 1)
    if has_voted:
        propose(world, LEADER, PRICE)
    world.run_until(START + 5)
    if fault == "step back":
        node.clock_error_ms = -5_000
    elif fault != "none":
        world.kill(VOTER)
        world.restart(VOTER, lost_volume=fault == "lost journal")
    world.run_until(START + 8)
    propose(world, FALLBACK, PRICE + 1)
    world.run_until(START + 15)
    first, second = (NETWORK.compute_id(NETWORK.report(0, one)) for one in (PRICE, PRICE + 1))
    assert (first in node.signer.signed) == has_voted
    assert (second in node.signer.signed) == (not has_voted and fault != "lost journal")
    assert not node.stepper.machine.is_journal_failing


def test_hourly_pruning_keeps_a_vote_that_a_full_disk_deferred() -> None:
    world = World(NETWORK, alive=[VOTER])
    node = world.nodes[VOTER]
    world.run_until(START + 1.5)
    node.journal.full = True
    propose(world, LEADER, PRICE)
    world.run_until(START + 10.5)
    node.stepper.machine._forget_ms = 0
    world.run_until(START + 11.1)
    propose(world, FALLBACK, PRICE + 1)
    world.run_until(START + 11.3)
    node.journal.full = False
    world.run_until(START + 20)
    assert node.get_reasons(DiagnosticKind.WITHHELD) == ["voted"]
    assert node.journal.votes[START].id == NETWORK.compute_id(NETWORK.report(0))
