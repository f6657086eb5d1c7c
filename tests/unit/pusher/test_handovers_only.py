"""A pusher that sends handovers and no prices."""

from __future__ import annotations

import pytest

from gossip_price.evm.calldata import hash_terms
from gossip_price.pusher.status import Status
from support.evm.push_world import PushWorld


@pytest.mark.parametrize("version", [1, 2, 3])
def test_sends_every_handover_and_no_price(make_world, version: int) -> None:
    world = make_world(version=version)
    world.prove(3000)
    pusher = world.start(handovers_only=True)
    assert not world.run(pusher, 2)
    world.hand_over()
    last = world.hand_over(86_400)
    assert not world.run(pusher, 4, 600)
    assert set(pusher.status.warnings) <= {"contract_outdated"}
    assert world.chain.contract.newest == hash_terms(last.document)
    assert world.chain.contract.answers == pusher.on_chain == {}
    assert set(world.node_requests) == {"http://node/api/v1/epochs"}


def test_reports_only_what_blocks_a_handover(world: PushWorld) -> None:
    world.run(world.start())
    pusher = world.start(handovers_only=True)
    world.run(pusher, seconds=86_400)
    assert (pusher.status, pusher.on_chain) == (Status(), {})
    world.hand_over(signers=1)
    assert world.run(pusher, 2, 15) == {"left_behind"}
    world.are_nodes_up = False
    assert "nodes_unavailable" in world.run(pusher)
