"""When two instances share a member's key, the first continues and the duplicate stops."""

from __future__ import annotations

import pytest

from gossip_price.core import events as ev
from gossip_price.core.events import DiagnosticKind
from support.protocol.crafted import make_heartbeat, pack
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


def count_signers(world: World) -> list[int]:
    """Return the number of signers of each report that member 1 has settled."""
    return [
        diagnostic.count for diagnostic in world.nodes[1].get_diagnostics(DiagnosticKind.SETTLED)
    ]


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
