"""A node fetches the rounds that it missed within seconds, and says so until then (SYNC-5)."""

import random

import pytest

from gossip_price.core import events as ev
from gossip_price.core.days import ProvenDays
from gossip_price.core.events import DiagnosticKind
from gossip_price.core.wire import HourRequest, decode_sync_request, encode_hour
from gossip_price.network.epochs import EpochChain
from support.protocol.networks import START, make_network
from support.protocol.world import PRICE, World


def find_lacking(world, index):
    node = world.nodes[index]
    return node.stepper.machine.find_catching_up_from(world.now(node))


def list_rounds(world, index, kind=DiagnosticKind.PROVEN):
    return {one.round for one in world.nodes[index].get_diagnostics(kind)}


def count_inquiries(node):
    requests = [decode_sync_request(data) for _, data in node.sent_requests]
    return sum(isinstance(request, HourRequest) for request in requests)


def cut_off(world, group):
    world.drops = lambda sender, receiver, _data: (sender in group) != (receiver in group)
    world.connected = lambda one, other: (one in group) == (other in group)
    for node in world.nodes:
        peers = {one.peer_id for one in world.nodes if world.connected(one.index, node.index)}
        world.give(node.index, ev.PeersChanged(frozenset(peers - {node.peer_id})))


def miss_epoch(world, absent, until_s):
    chain = EpochChain([world.network.document, world.network.follow(start_index=2).document])
    for index in set(range(len(world.nodes))) - absent:
        world.give(index, ev.NetworkChanged(chain))
    world.run_until(until_s)
    for index in absent:
        world.give(index, ev.NetworkChanged(chain))


def be_stopped(world, absent, until_s):
    for index in absent:
        world.kill(index)
    world.run_until(until_s)
    for index in absent:
        world.restart(index)


def be_cut_off(world, absent, until_s):
    cut_off(world, absent)
    world.run_until(until_s)
    cut_off(world, ())


@pytest.mark.parametrize("absence", [miss_epoch, be_stopped, be_cut_off])
@pytest.mark.parametrize("seed", range(6))
def test_history_is_complete_or_reported_as_incomplete(absence, seed):
    rng = random.Random(seed)  # noqa: S311  # seeded
    members = rng.choice([4, 7])
    interval = rng.choice([5, 15, 60, 600])
    start = START + 3600 - rng.randint(1, 6) * interval  # the absence may span two hours
    network = make_network(members, interval=interval, settle=rng.choice([1, 30]), start=start)
    world = World(network, start_s=start - 20, store_up=False)
    absent = set(rng.sample(range(1, members), (members - 1) // 3))
    world.run_until(start + interval - 1)
    returned_s = start + rng.randint(3, 5) * interval + 41
    absence(world, absent, returned_s)
    wanted = {round_ for round_ in list_rounds(world, 0) if round_ < returned_s - 40}
    assert not any(wanted <= list_rounds(world, index) for index in absent)

    world.run_until(returned_s + 3)
    assert all(wanted <= list_rounds(world, index) for index in absent)
    for second in range(3, 36):
        world.run_until(returned_s + second)
        for index in absent:
            lacking = wanted - list_rounds(world, index, DiagnosticKind.SETTLED) - {start}
            assert not lacking or find_lacking(world, index) <= min(lacking)
    assert [find_lacking(world, index) for index in absent] == [None] * len(absent)


def test_healthy_network_asks_nothing():
    world = World(make_network(4))
    world.run_rounds(4)
    assert [count_inquiries(node) for node in world.nodes] == [0] * 4


def lose_second_round(**options):
    def quote(_member, unix_s):
        return None if START + 15 <= unix_s < START + 30 else PRICE

    return World(make_network(4), price=quote, **options)


def test_round_without_a_price_costs_two_requests():
    world = lose_second_round()
    world.run_until(START + 90)
    assert START + 15 not in list_rounds(world, 0)
    assert [count_inquiries(node) for node in world.nodes] == [2] * 4
    assert find_lacking(world, 0) is None


@pytest.mark.parametrize(("members", "running"), [(1, 1), (3, 2), (4, 2)])
def test_members_know_that_no_price_was_proven_without_them(members, running):
    network = make_network(members, minimum_signers=min(members, 3))
    world = World(network, alive=range(running), price=lambda *_: None)
    world.run_until(START + 70)
    assert find_lacking(world, 0) is None


def test_member_that_does_not_respond_is_asked_again():
    world = World(make_network(3), price=lambda *_: None)
    world.filter_response = lambda *_: None
    world.run_until(START + 70)
    assert find_lacking(world, 0) == START
    world.filter_response = lambda _responder, _requester, data: data
    world.run_until(START + 115)
    assert find_lacking(world, 0) is None


def test_minority_cannot_conclude_that_rounds_had_no_price():
    world = World(make_network(7))
    world.run_until(START + 10)
    cut_off(world, {5, 6})
    world.run_until(START + 120)
    assert find_lacking(world, 6) == START + 15
    assert count_inquiries(world.nodes[6]) <= 7


@pytest.mark.parametrize("liar", range(3))
def test_one_member_cannot_hide_a_round(liar):
    world = World(make_network(4))
    world.filter_response = lambda responder, _, data: (
        encode_hour([]) if responder == liar else data
    )
    world.run_until(START + 10)
    be_cut_off(world, {3}, START + 70)
    world.run_until(START + 73)
    assert START + 15 in list_rounds(world, 3)


def test_restart_does_not_forget_a_gap():
    world = World(make_network(4))
    world.filter_response = lambda *_: None
    world.run_until(START + 10)
    be_stopped(world, {3}, START + 70)
    world.run_until(START + 100)
    assert START + 90 in list_rounds(world, 3)
    be_stopped(world, {3}, START + 101)
    world.run_until(START + 133)
    assert find_lacking(world, 3) == START + 15


def test_unstored_reports_count_as_lacking_while_they_settle_again_after_a_restart():
    world = World(make_network(4), store_up=False)
    world.run_until(START + 92)
    be_stopped(world, {3}, START + 93)
    assert find_lacking(world, 3) == START
    world.run_until(START + 134)
    assert find_lacking(world, 3) is None


def test_earlier_release_is_no_witness_of_rounds_that_it_does_not_list(monkeypatch):
    monkeypatch.setattr(ProvenDays, "list_all_reports", ProvenDays.list_reports)
    world = World(make_network(4, interval=60), version="0.4.0+p3")
    world.run_until(START + 50)
    be_stopped(world, {3}, START + 170)
    world.run_until(START + 290)
    assert find_lacking(world, 3) == START + 60
    world.run_until(START + 700)
    assert START + 60 in list_rounds(world, 3)
    assert find_lacking(world, 3) is None
