"""A node computes its faults only on request, and at most once a second."""

from unittest.mock import Mock

import msgspec

from gossip_price.network.epochs import EpochChain
from gossip_price.proofs.types import Now
from gossip_price.readmodel.network_view import NetworkFacts, describe_network
from gossip_price.readmodel.own_verdict import OwnVerdict
from gossip_price.readmodel.status import Self, StatusBoard
from support.protocol.networks import START, make_network


def test_verdict_is_reused_for_a_second():
    document = make_network(4).document
    facts = NetworkFacts(Now(1000 * START, 0), document, me=None, uptime_ms=0)
    read_network = Mock(return_value=msgspec.json.encode(describe_network(facts)))
    problems = []
    status = StatusBoard(
        Self(False, "peer", None, "test"),
        get_chain=lambda: EpochChain([document]),
        get_peers=tuple,
        find_problems=dict,
        wall_s=lambda: START,
        find_own_problems=lambda: problems,
    )
    clock = Mock()
    verdict = OwnVerdict(read_network, status, mono_s=clock)

    def list_kinds(at_s):
        clock.return_value = at_s
        return [fault.kind for fault in verdict.list_faults()]

    assert read_network.call_count == 0
    assert list_kinds(0) == ["waiting"]
    problems.append(("has a damaged journal", ""))
    assert list_kinds(0.999) == ["waiting"]
    assert list_kinds(1) == ["node", "waiting"]
    assert read_network.call_count == 2
