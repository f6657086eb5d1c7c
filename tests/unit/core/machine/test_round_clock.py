"""Rounds under skewed clocks, clock steps and clocks that are set back across a restart."""

from __future__ import annotations

import pytest

from gossip_price.core.events import DiagnosticKind
from gossip_price.core.rounds import is_over, is_too_early
from gossip_price.proofs.types import Now
from support.protocol.crafted import get_leaders, pack
from support.protocol.networks import START, make_network
from support.protocol.world import PRICE, World

NETWORK = make_network(4)


@pytest.mark.parametrize("step_s", [-3600, -20, 20, 3600])
def test_clock_step_does_not_change_the_settle_time(step_s: int) -> None:
    world = World(NETWORK)
    world.run_until(START + 10)
    node = world.nodes[2]
    node.clock_error_ms = step_s * 1000
    world.run_until(START + 29)
    assert not [
        diagnostic
        for diagnostic in node.get_diagnostics(DiagnosticKind.SETTLED)
        if diagnostic.round == START
    ]
    world.run_until(START + 35)
    (settled,) = [
        diagnostic
        for diagnostic in node.get_diagnostics(DiagnosticKind.SETTLED)
        if diagnostic.round == START
    ]
    assert 30_000 <= settled.ms < 30_100
    assert [diagnostic.ms for diagnostic in node.get_diagnostics(DiagnosticKind.CLOCK_STEPPED)] == [
        step_s * 1000
    ]


@pytest.mark.slow
@pytest.mark.parametrize("restart", [False, True])
@pytest.mark.parametrize("back_s", [15, 16, 40, 3600])
def test_setting_the_clock_back_reopens_no_round(back_s: int, restart: bool) -> None:
    world = World(NETWORK)
    world.run_until(START + 62)
    node = world.nodes[2]
    votes = dict(node.journal.votes)
    node.clock_error_ms = -back_s * 1000
    if restart:
        world.kill(2)
        world.restart(2)
    # The leader of each past round proposes a second report.
    for index in range(5):
        first = get_leaders(NETWORK, index)[0]
        if first != 2:
            world.send(first, pack(NETWORK.signed(index, PRICE + 1, (first,))))
    world.run_until(START + 120)
    assert node.journal.votes.items() >= votes.items()
    assert [round_ for round_ in node.journal.votes.keys() - votes if round_ < START + 60] == []
    for other in world.nodes:
        assert other.penalized == []


def test_closed_round_without_a_vote_is_not_signed() -> None:
    first, *others, late = get_leaders(NETWORK, 0)
    # The node starts during the round, so it does not propose and has not voted.
    world = World(NETWORK, start_s=START + 5, alive=[late])
    world.run_until(START + 40)
    node = world.nodes[late]
    world.offer(first, NETWORK.signed(0, members=(first, *others)))
    world.run_until(START + 43)
    assert node.get_diagnostics(DiagnosticKind.PROVEN)
    assert START not in node.journal.votes
    (withheld,) = [
        diagnostic
        for diagnostic in node.get_diagnostics(DiagnosticKind.WITHHELD)
        if diagnostic.round == START
    ]
    assert withheld.reason == "closed_round"


def test_heartbeats_are_not_treated_as_replays_after_a_restart_with_an_earlier_clock() -> None:
    world = World(NETWORK)
    world.run_until(START + 62)
    world.nodes[2].clock_error_ms = -7_200_000
    world.kill(2)
    world.restart(2)
    # Heartbeats from before the restart have expired by then.
    world.run_until(START + 300)
    assert 2 in world.get_writers_known_to(0)


@pytest.mark.parametrize("error_s", [-4, 4])
def test_member_with_a_clock_error_within_the_skew_participates(error_s: int) -> None:
    world = World(NETWORK, clock_errors_ms=(0, 0, error_s * 1000, 0))
    world.run_until(START + 100)
    node = world.nodes[2]
    assert (
        len(node.get_diagnostics(DiagnosticKind.SIGNED))
        + len(node.get_diagnostics(DiagnosticKind.PROPOSED))
        >= 5
    )
    assert len(world.get_rows()) >= 4


def test_round_accepts_messages_from_one_skew_before_to_one_skew_after() -> None:
    document = NETWORK.document
    first_ms = (START - document.skew) * 1000
    end_ms = (START + document.interval + document.skew) * 1000
    moments = (first_ms - 1, first_ms, end_ms - 1, end_ms)
    early = [is_too_early(document, START, Now(moment, 0)) for moment in moments]
    over = [is_over(document, START, Now(moment, 0)) for moment in moments]
    assert early == [True, False, False, False]
    assert over == [False, False, False, True]


@pytest.mark.parametrize(
    ("received_s", "back_s", "signs"),
    [(17, 0, True), (21, 0, False), (21, 7, False), (26, 12, False), (26, 26, False)],
)
def test_previous_round_is_signed_only_within_the_skew_despite_clock_steps(
    received_s: int, back_s: int, signs: bool
) -> None:
    """The time since the round ended is measured on the monotonic clock."""
    first, *_, late = get_leaders(NETWORK, 0)
    # The node starts during the round, so it does not propose and has not voted.
    world = World(NETWORK, start_s=START + 5, alive=[late])
    world.run_until(START + received_s)
    node = world.nodes[late]
    assert START not in node.journal.votes
    node.clock_error_ms = -back_s * 1000
    world.send(first, pack(NETWORK.signed(members=(first,))))
    world.run_until(START + received_s + 1)
    assert (START in node.journal.votes) == signs


def test_proposal_made_early_by_a_clock_step_is_signed_at_its_slot() -> None:
    _, second, *_, last = get_leaders(NETWORK, 1)
    world = World(NETWORK, alive=[last])
    node = world.nodes[last]
    world.run_until(START + 15.8)
    world.send(second, pack(NETWORK.signed(1, members=(second,))))
    world.run_until(START + 16)
    # The clock now reads eight seconds before the round, which exceeds the skew.
    node.clock_error_ms = -9_000
    slot_s = NETWORK.round(1) + 2 * NETWORK.document.fallback_delay + 9
    world.run_until(slot_s - 0.1)
    assert NETWORK.round(1) not in node.journal.votes
    world.run_until(slot_s + 0.1)
    assert NETWORK.round(1) in node.journal.votes


def test_process_paused_past_the_end_of_a_round_does_not_sign_it() -> None:
    *_, third, last = get_leaders(NETWORK, 0)
    world = World(NETWORK, alive=[last])
    world.run_until(START + 1)
    world.send(third, pack(NETWORK.signed(members=(third,))))
    world.run_until(START + 2)
    world.stop(last)
    # The proposer's slot begins during the pause.
    world.run_until(START + 15 + NETWORK.document.skew + 1)
    world.cont(last)
    world.run_until(START + 30)
    assert START not in world.nodes[last].journal.votes
    assert world.nodes[last].get_reasons(DiagnosticKind.WITHHELD) == ["closed_round"]
