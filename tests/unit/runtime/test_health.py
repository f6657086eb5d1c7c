"""Which nodes are ready without a peer."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from gossip_price.core.events import NetworkChanged
from gossip_price.network.epochs import EpochChain
from gossip_price.runtime.health import NodeHealth
from support.protocol.networks import START, make_network
from support.protocol.world import World

#: The next epoch starts after this many rounds of 15 s.
ROUNDS = 8


@pytest.fixture
def needs_peers(monkeypatch):
    def check(world, node):
        clock = SimpleNamespace(now=lambda: world.now(node))
        monkeypatch.setattr("gossip_price.runtime.health.SystemClock", lambda: clock)
        health = NodeHealth(SimpleNamespace(get_peers=frozenset), node.stepper.machine, None)
        return "peers" in health.find_ready_problems()

    return check


def announce(world, **changes):
    following = world.network.follow(start_index=ROUNDS, **changes)
    chain = EpochChain([world.network.document, following.document])
    for node in world.nodes:
        world.give(node.index, NetworkChanged(chain))
    world.run_until_ms(world.true_ms + 1000)
    return following.document


def test_sole_member_needs_no_peer_until_others_are_announced(needs_peers):
    world = World(make_network(1))
    world.run_until(START + 15)
    (node,) = world.nodes
    assert not needs_peers(world, node)
    announce(world, members=3)
    assert needs_peers(world, node)


def test_last_member_needs_peers_until_the_others_have_left(needs_peers):
    world = World(make_network(2))
    world.run_until(START + 15)
    last = announce(world, members=1)
    assert all(needs_peers(world, node) for node in world.nodes)
    world.run_until(last.start + 1)
    alone = [node.signer.address for node in world.nodes if not needs_peers(world, node)]
    assert alone == list(last.addresses)


def test_listener_of_a_sole_member_needs_a_peer(needs_peers):
    world = World(make_network(1))
    assert needs_peers(world, world.add_listener(b"\x07" * 32))
