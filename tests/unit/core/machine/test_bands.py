"""A band never costs or delays the price of its pair, and its edges raise no warnings."""

from __future__ import annotations

import pytest

from gossip_price.core.events import DiagnosticKind
from gossip_price.network.bands import name_edges
from support.protocol.crafted import get_leaders, pack
from support.protocol.networks import PAIR, START, make_network
from support.protocol.world import PRICE, Node, World

LOW, HIGH = name_edges(PAIR)
NETWORK = make_network(4, pairs=(PAIR, HIGH, LOW, "SOL-USD"))
ALONE = make_network(4, pairs=(PAIR, HIGH, LOW))
WARNINGS = (DiagnosticKind.NOT_OBSERVED, DiagnosticKind.UNPRICED, DiagnosticKind.DEVIATION)


def list_proven(node: Node) -> list[tuple[int, ...]]:
    return [one.prices for one in node.get_diagnostics(DiagnosticKind.PROVEN)]


def list_warned(node: Node) -> list[tuple[str, str]]:
    return [(one.kind.value, one.pair) for one in node.diagnostics if one.kind in WARNINGS]


@pytest.mark.parametrize(
    ("observed", "agreed"),
    [
        ((None, None, None, None), 0),
        ((PRICE, 2 * PRICE, 3 * PRICE, 4 * PRICE), 0),
        ((9 * PRICE, PRICE, PRICE, PRICE), PRICE),
        ((None, PRICE, PRICE, PRICE), PRICE),
    ],
)
def test_all_sign_and_none_warns_whatever_they_observe_for_an_edge(observed, agreed) -> None:
    world = World(NETWORK)
    world.market.price_by_pair = {(index, HIGH): one for index, one in enumerate(observed)}
    world.run_until(START + 1)
    for node in world.nodes:
        assert list_proven(node) == [(PRICE, agreed, PRICE, PRICE)]
        assert len(node.get_diagnostics(DiagnosticKind.COSIGNED)) == 4
        assert not list_warned(node)
        missing = node.get_diagnostics(DiagnosticKind.BAND_MISSING)
        assert [(one.pair, one.count) for one in missing] == ([] if agreed else [(PAIR, 1)])


def test_warnings_name_the_right_pair_after_a_band() -> None:
    world = World(NETWORK)
    world.market.price_by_pair = {(0, "SOL-USD"): 2 * PRICE}
    world.market.price_by_pair |= {(index, pair): None for index in (0, 1) for pair in (PAIR, LOW)}
    world.run_until(START + 1)
    node = world.nodes[0]
    assert list_warned(node) == [
        ("not_observed", PAIR),
        ("unpriced", PAIR),
        ("deviation", "SOL-USD"),
    ]
    assert not node.get_diagnostics(DiagnosticKind.BAND_MISSING)


def test_leader_does_not_wait_for_an_absent_member_because_edges_disagree() -> None:
    *alive, _ = get_leaders(NETWORK, 0)
    world = World(NETWORK, alive=alive)
    world.market.price_by_pair[alive[0], HIGH] = 2 * PRICE
    world.run_until(START + 0.2)
    assert list_proven(world.nodes[alive[0]]) == [(PRICE, 0, PRICE, PRICE)]


def test_leader_with_only_edges_waits_for_the_observation_that_gives_a_price() -> None:
    first, *_, slow = get_leaders(ALONE, 0)
    delay_s = ALONE.document.fallback_delay
    world = World(ALONE)
    world.market.price_by_pair[first, PAIR] = 2 * PRICE
    world.fetch_ms_by_member[slow] = delay_s * 1500
    world.run_until(START + delay_s * 1.5 + 0.2)
    assert list_proven(world.nodes[first]) == [(PRICE, PRICE, PRICE)]


def test_proposal_with_only_edges_is_left_to_a_fallback() -> None:
    byzantine, *honest = get_leaders(ALONE, 0)
    world = World(ALONE, alive=honest)
    world.run_until(START + 0.1)
    proposal = ALONE.signed(0, prices=(0, PRICE, PRICE), members=(byzantine,))
    world.send(byzantine, pack(proposal))
    world.run_until(START + 14)
    for node in (world.nodes[index] for index in honest):
        assert node.get_reasons(DiagnosticKind.WITHHELD) == ["only_edges"]
        assert list_proven(node) == [(PRICE, PRICE, PRICE)]
        assert not node.penalized
