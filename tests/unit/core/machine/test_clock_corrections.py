"""A member signs again within two rounds of a clock correction, and never twice in a round."""

from __future__ import annotations

import pytest

from gossip_price.core import events as ev
from gossip_price.core.events import DiagnosticKind
from gossip_price.core.reachability import Obstacle, find_obstacles
from support.protocol.crafted import get_leaders, pack
from support.protocol.networks import START, make_network
from support.protocol.world import PRICE, World

NETWORK = make_network(4)
VICTIM = 2
YEAR_S = 365 * 86_400
ERRORS_S = [10, 8 * 3_600, 3 * YEAR_S, -10, -8 * 3_600, -3 * YEAR_S]


def set_clock(world: World, error_s: int, *, restart: bool = False, lose: bool = False) -> None:
    world.nodes[VICTIM].clock_error_ms = error_s * 1000
    if restart or lose:
        world.kill(VICTIM)
        world.restart(VICTIM, lost_volume=lose)
    world.give(VICTIM, ev.Tick())


def get_obstacles(world: World, viewer: int) -> list[Obstacle]:
    node = world.nodes[viewer]
    presences = node.stepper.machine.describe_presence(world.now(node))
    return list(find_obstacles(presences, NETWORK.document).values())


def find_problem(world: World) -> str | None:
    node = world.nodes[VICTIM]
    return node.stepper.machine.find_clock_problem(world.now(node))


@pytest.mark.slow
@pytest.mark.parametrize("restart", [False, True], ids=["running", "restarted"])
@pytest.mark.parametrize("lose", [False, True], ids=["old journal", "new journal"])
@pytest.mark.parametrize("error_s", ERRORS_S)
def test_member_signs_within_two_rounds_of_a_correction(
    error_s: int, lose: bool, restart: bool
) -> None:
    world = World(NETWORK, start_s=START - 6)
    world.run_until(START + 12)
    set_clock(world, error_s, lose=lose)
    world.run_until(START + 22)
    set_clock(world, 0, restart=restart)
    world.run_until(START + 47)
    assert NETWORK.round(3) in world.nodes[VICTIM].journal.votes
    assert find_problem(world) is None
    assert get_obstacles(world, 0) == []
    for node in world.nodes:
        assert node.penalized == []
        assert not node.get_diagnostics(DiagnosticKind.KEY_COPIED)


@pytest.mark.parametrize(("error_s", "words"), [(28_800, "28800 s ahead"), (-100, "99 s behind")])
def test_member_with_a_wrong_clock_is_not_counted_and_not_ready(error_s: int, words: str) -> None:
    world = World(NETWORK)
    world.run_until(START + 5)
    set_clock(world, error_s)
    world.run_until(START + 6)
    assert get_obstacles(world, 0) == get_obstacles(world, VICTIM) == [Obstacle.CLOCK]
    assert words in (find_problem(world) or "")


def test_member_with_a_failing_journal_is_not_counted() -> None:
    world = World(NETWORK)
    world.nodes[VICTIM].journal.full = True
    world.run_until(START + 2)
    assert get_obstacles(world, 0) == [Obstacle.JOURNAL]
    world.nodes[VICTIM].journal.full = False
    world.run_until(START + 14)
    assert get_obstacles(world, 0) == []


@pytest.mark.parametrize("witnesses", [1, 2])
def test_journal_is_backdated_only_once_more_than_f_members_confirm_the_clock(
    witnesses: int,
) -> None:
    world = World(NETWORK, alive=[VICTIM, *range(witnesses)])
    set_clock(world, 3_600, lose=True)
    set_clock(world, 0)
    world.run_until(START + 2)
    node = world.nodes[VICTIM]
    is_backdated = node.journal.journal_created_ms < START * 1000
    assert is_backdated == (witnesses > NETWORK.document.faulty)
    assert ("journal is dated 3600 s after" in (find_problem(world) or "")) != is_backdated


@pytest.mark.parametrize("where", ["in memory", "on disk", "pruned"])
def test_earlier_vote_stays_binding_when_the_clock_returns_to_its_round(where: str) -> None:
    world = World(NETWORK)
    world.run_until(START + 62)
    node = world.nodes[VICTIM]
    index = next(index for index in range(3) if get_leaders(NETWORK, index)[0] != VICTIM)
    leader = get_leaders(NETWORK, index)[0]
    node.journal.votes_loaded_max = 1
    if where == "pruned":
        node.journal.write([ev.Forget(NETWORK.round(4))])
    set_clock(world, NETWORK.round(index) - START - 61, restart=where != "in memory")
    second = NETWORK.signed(index, PRICE + 1, (leader,))
    world.send(leader, pack(second), to=[VICTIM])
    world.run_until(START + 66)
    assert node.get_reasons(DiagnosticKind.WITHHELD) == ["voted"]
    assert NETWORK.compute_id(second.report) not in node.signer.signed


def test_member_with_a_new_journal_does_not_sign_again_when_all_clocks_step_back() -> None:
    world = World(NETWORK)
    world.run_until(START + 100)
    set_clock(world, 0, lose=True)
    world.market.price = lambda member, unix_s: PRICE + 1
    world.run_until(START + 104)
    for node in world.nodes:
        node.clock_error_ms = -95_000
        world.give(node.index, ev.Tick())
    world.run_until(START + 205)
    rounds = [vote.round for vote in world.nodes[VICTIM].past_votes]
    assert rounds == [NETWORK.round(index) for index in range(8)]


def test_one_clock_that_is_ahead_prunes_nothing() -> None:
    world = World(NETWORK)
    world.run_until(START + 50)
    journal = world.nodes[VICTIM].journal
    votes = dict(journal.votes)
    proven = set(journal.proven)
    set_clock(world, YEAR_S, restart=True)
    world.run_until(START + 70)
    assert journal.votes == votes
    assert journal.proven.keys() >= proven


def test_journal_created_with_a_slow_clock_is_still_new_after_the_correction() -> None:
    """The lost journal had a vote for this round, so another would be equivocation."""
    leader, *_, voter = get_leaders(NETWORK, 0)
    world = World(NETWORK, start_s=START + 1, alive=[voter])
    node = world.nodes[voter]
    world.send(leader, pack(NETWORK.signed(members=(leader,))))
    world.run_until(START + 4)
    world.kill(voter)
    node.clock_error_ms = -3_600_000
    world.restart(voter, lost_volume=True)
    world.run_until(START + 5)
    node.clock_error_ms = 0
    world.send(leader, pack(NETWORK.signed(0, PRICE + 1, (leader,))))
    world.run_until(START + 10)
    assert [vote.round for vote in node.past_votes] == [START]


def test_peers_accept_heartbeats_after_a_small_correction_of_the_boot_time() -> None:
    world = World(NETWORK, alive=[0, VICTIM])
    world.run_until(START - 10)
    set_clock(world, -3)
    world.run_until(START - 9)
    peer = world.nodes[0]
    presence = peer.stepper.machine.describe_presence(world.now(peer))[VICTIM]
    assert presence.boot == (START - 23) * 1000


def test_member_that_gives_an_unknown_reason_is_not_counted() -> None:
    world = World(NETWORK, alive=[0, VICTIM], version="9.0.0!maintenance")
    world.run_until(START - 10)
    assert get_obstacles(world, 0) == [Obstacle.NOT_VOTING]
