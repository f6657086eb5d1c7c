"""When two instances share a member's key, the first continues and the duplicate stops."""

from __future__ import annotations

import pytest

from gossip_price.core import events as ev
from gossip_price.core.events import DiagnosticKind
from gossip_price.core.wire import decode
from support.protocol.crafted import get_leaders, make_heartbeat, pack
from support.protocol.networks import START, make_network
from support.protocol.world import Node, World

#: The start time of the original members.
FIRST_MS = (START - 20) * 1000


def start_duplicate(world: World, *, journal_age_s: int = 0, error_ms: int = 0) -> Node:
    """Start a duplicate instance of member 0 with its own journal, `journal_age_s` seconds old."""
    original = world.nodes[0]
    world.add_node(
        original.signer.secret,
        original.peer_id,
        chain=world.chain,
        journal_created_ms=world.true_ms - journal_age_s * 1000,
        error_ms=error_ms,
    )
    world.begin(len(world.nodes) - 1)
    return world.nodes[-1]


def receive_own(world: World, data: bytes) -> None:
    """Deliver a message to member 0 under its own peer ID."""
    world.give(0, ev.Received(world.nodes[0].peer_id, data))
    world.run_until_ms(world.true_ms + 100)


def count_signers(world: World) -> list[int]:
    """Return the number of signers of each report that member 1 has settled."""
    return [
        diagnostic.count for diagnostic in world.nodes[1].get_diagnostics(DiagnosticKind.SETTLED)
    ]


@pytest.mark.slow
@pytest.mark.parametrize("interval", [5, 600])
@pytest.mark.parametrize("journal_age_s", [0, 86_400], ids=["new journal", "old journal"])
@pytest.mark.parametrize("before_ms", [4_900, 2_500, 1_500, 500, 10])
def test_duplicate_never_votes_and_the_original_continues(
    interval: int, journal_age_s: int, before_ms: int
) -> None:
    """This holds even if a round begins right after the duplicate starts."""
    world = World(make_network(4, interval=interval), store_up=False)
    world.run_until_ms((START + 4 * interval) * 1000 - before_ms)
    duplicate = start_duplicate(world, journal_age_s=journal_age_s)
    world.run_until(START + 6 * interval + 40)
    assert duplicate.stepper.machine.key_in_use_since_ms == FIRST_MS
    assert duplicate.diagnostics[-1].kind is DiagnosticKind.KEY_IN_USE
    assert not duplicate.past_votes
    assert len(world.nodes[0].get_diagnostics(DiagnosticKind.KEY_COPIED)) == 1
    assert count_signers(world)[:7] == [4] * 7


@pytest.mark.parametrize("error_ms", [-4_000, 4_000])
def test_duplicate_is_detected_despite_clock_skew(error_ms: int) -> None:
    world = World(make_network(4))
    world.run_until(START + 20)
    duplicate = start_duplicate(world, error_ms=error_ms)
    world.run_until(START + 60)
    assert duplicate.stepper.machine.key_in_use_since_ms == FIRST_MS
    assert not duplicate.past_votes


def test_member_votes_only_two_seconds_after_its_first_connection() -> None:
    """On a slow link, a proposal can reach a duplicate before the original's response does."""
    network = make_network(4)
    leader, *_, voter = get_leaders(network, 0)
    world = World(network, alive=[voter])
    world.run_until(START + 1)
    world.give(voter, ev.PeersChanged(frozenset({world.nodes[leader].peer_id})))
    world.send(leader, pack(network.signed(members=(leader,))))
    world.run_until(START + 2.9)
    assert not world.nodes[voter].past_votes
    world.run_until(START + 3.1)
    assert world.nodes[voter].past_votes


def test_original_can_restart_while_the_duplicate_is_running() -> None:
    world = World(make_network(4))
    world.run_until(START + 20)
    duplicate = start_duplicate(world)
    world.run_until(START + 40)
    published = len(duplicate.published)
    world.kill(0)
    world.run_until(START + 50)
    world.restart(0)
    world.run_until(START + 200)
    assert world.nodes[0].stepper.machine.key_in_use_since_ms is None
    assert len(duplicate.published) == published
    assert count_signers(world)[-5:] == [4] * 5


@pytest.mark.parametrize(
    ("sequence", "until_s"),
    [(9, 3_600), ((START + 3_600) * 1000, 99)],
    ids=["own clock was ahead", "had detected a duplicate whose clock was ahead"],
)
def test_own_heartbeat_from_before_a_restart_is_not_taken_for_a_duplicate(
    sequence: int, until_s: int
) -> None:
    """Gossip can deliver such a heartbeat late, and a Byzantine peer can replay it."""
    network = make_network(4)
    world = World(network)
    world.run_until(START + 100)
    world.restart(0)
    world.run_until(START + 101)
    clock_ms = (START + until_s) * 1000
    heartbeat = make_heartbeat(network, 0, boot=FIRST_MS, sequence=sequence, clock_ms=clock_ms)
    world.give(0, ev.Received(world.nodes[0].peer_id, pack(heartbeat)))
    world.run_until(START + 200)
    assert world.nodes[0].stepper.machine.key_in_use_since_ms is None
    assert not world.nodes[0].get_diagnostics(DiagnosticKind.KEY_COPIED)
    assert count_signers(world)[-5:] == [4] * 5


@pytest.mark.parametrize(
    ("changes", "stops"),
    [({}, True), ({"sequence": 9}, False), ({"clock_ms": 2**50}, False), ({"signer": 1}, False)],
    ids=["valid", "sequence not raised", "from the future", "signed with another key"],
)
def test_only_a_valid_response_of_an_older_instance_stops_a_process(
    changes: dict[str, int], stops: bool
) -> None:
    world = World(make_network(4), alive=[0])
    world.run_until(START - 10)
    fields = {"boot": FIRST_MS - 60_000, "sequence": FIRST_MS + 1, "clock_ms": world.wall_ms}
    receive_own(world, pack(make_heartbeat(world.network, 0, **fields | changes)))
    assert (world.nodes[0].stepper.machine.key_in_use_since_ms is not None) is stops


def test_replayed_heartbeat_of_a_duplicate_is_handled_once() -> None:
    world = World(make_network(4), alive=[0])
    for _ in range(2):
        receive_own(world, pack(make_heartbeat(world.network, 0, boot=FIRST_MS + 1)))
    assert len(world.nodes[0].get_diagnostics(DiagnosticKind.KEY_COPIED)) == 1


def test_own_boot_from_before_a_clock_correction_is_not_taken_for_a_duplicate() -> None:
    world = World(make_network(4), alive=[0], clock_errors_ms=(60_000, 0, 0, 0))
    world.run_until(START - 10)
    node = world.nodes[0]
    earlier = next(data for data in node.published if decode(data).heartbeats)
    node.clock_error_ms = 0
    receive_own(world, earlier)
    assert not node.get_diagnostics(DiagnosticKind.KEY_COPIED)


def test_other_messages_under_a_nodes_own_key_are_ignored() -> None:
    world = World(make_network(4), alive=[0])
    world.run_until(START + 1)
    receive_own(world, pack(world.network.signed(members=(0,))))
    receive_own(world, b"malformed")
    assert not world.nodes[0].get_diagnostics(DiagnosticKind.COSIGNED)
    assert world.nodes[0].penalized == []
