"""Epoch transition planning, checked exhaustively for networks of up to 12 members."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import pairwise, product, starmap
from math import lcm

import msgspec
import pytest

from gossip_price.network.document import (
    Document,
    DocumentError,
    compute_faulty_default,
    compute_minimum_signers,
)
from gossip_price.network.epochs import EpochChain
from gossip_price.network.overlap import Quorum
from gossip_price.network.planner import (
    LEAD_S,
    PlanError,
    find_bridging_interval,
    find_last_start,
    make_next,
    plan_next,
    plan_path,
    plan_steps,
)
from support.protocol.networks import START, SampleNetwork, make_network

NOW = START + 1_000


def roster(count: int, first: int = 0) -> frozenset[str]:
    return frozenset(f"{number:03}" for number in range(first, first + count))


def quorum(
    members: frozenset[str], signers: int | None = None, faulty: int | None = None
) -> Quorum:
    faulty = compute_faulty_default(len(members)) if faulty is None else faulty
    least = compute_minimum_signers(len(members), faulty)
    return Quorum(members, signers or min(least, len(members)), faulty)


def show(path: Iterable[Quorum]) -> list[tuple[int, int]]:
    return [(len(step.members), step.minimum_signers) for step in path]


def assert_safe(before: Quorum, path: tuple[Quorum, ...]) -> None:
    """Check a path against the safety rules, independently of the planner's implementation."""
    for old, new in pairwise((before, *path)):
        shared = old.minimum_signers + new.minimum_signers - len(old.members | new.members)
        assert shared > max(old.faulty, new.faulty)
    for step in path:
        assert 1 <= step.minimum_signers <= len(step.members)
        assert 2 * step.minimum_signers > len(step.members) + step.faulty
    for step in path[:-1]:
        assert (
            before.members & path[-1].members <= step.members <= before.members | path[-1].members
        )


def assert_live(before: Quorum, path: tuple[Quorum, ...]) -> None:
    """Check that intermediate epochs tolerate f offline members, or one if both endpoints do."""
    spared = min(len(end.members) - end.minimum_signers for end in (before, path[-1]))
    for step in path[:-1]:
        assert len(step.members) - step.minimum_signers >= max(step.faulty, min(1, spared))


def list_quorums(members: frozenset[str]) -> Iterator[Quorum]:
    """Yield every safe and live combination of threshold and f for these members."""
    for faulty in range(compute_faulty_default(len(members)) + 1):
        for signers in range((len(members) + faulty) // 2 + 1, len(members) - faulty + 1):
            yield Quorum(members, signers, faulty)


def list_steps(count: int) -> Iterator[tuple[frozenset[str], frozenset[str]]]:
    """Yield every roster change that adds up to two members and removes up to two."""
    before = roster(count)
    for removed in range(min(2, count - 1) + 1):
        for added in range(3):
            yield before, roster(count - removed + added, first=removed)


@pytest.mark.parametrize("count", range(1, 13))
def test_safe_path_exists_for_every_change_of_up_to_two_members(count: int) -> None:
    for members, changed in list_steps(count):
        for before in list_quorums(members):
            for wanted in list_quorums(changed):
                path = plan_path(before, wanted)
                assert path[-1] == wanted
                assert_safe(before, path)


@pytest.mark.parametrize("count", range(3, 13))
def test_no_shorter_path_exists(count: int) -> None:
    """Compare with a brute-force search over intermediate thresholds, rosters and f."""
    for members, changed in list_steps(count):
        before = quorum(members)
        wanted = quorum(changed)
        path = plan_path(before, wanted)
        assert_live(before, path)
        assert len(path) == count_fewest(before, wanted), (before, wanted)


def count_fewest(before: Quorum, wanted: Quorum) -> int:
    added, removed = (
        sorted(wanted.members - before.members),
        sorted(before.members - wanted.members),
    )
    between = [
        step
        for added_count in range(len(added) + 1)
        for removed_count in range(len(removed) + 1)
        for step in list_quorums(
            (before.members - set(removed[:removed_count])) | set(added[:added_count])
        )
        if min(before.faulty, wanted.faulty) <= step.faulty <= max(before.faulty, wanted.faulty)
    ]

    def overlaps(old: Quorum, new: Quorum) -> bool:
        shared = old.minimum_signers + new.minimum_signers - len(old.members | new.members)
        return shared > max(old.faulty, new.faulty)

    reached = {before}
    steps = 1
    while not any(overlaps(here, wanted) for here in reached):
        reached = {step for step in between if any(overlaps(here, step) for here in reached)}
        steps += 1
    return steps


CASES: dict[str, tuple[Quorum, Quorum, list[tuple[int, int]]]] = {
    "add one member": (quorum(roster(4)), quorum(roster(5)), [(5, 4)]),
    "add two members one at a time": (quorum(roster(4)), quorum(roster(6)), [(5, 4), (6, 4)]),
    "key rotation at 4 passes through 5": (
        quorum(roster(4)),
        quorum(roster(4, first=1)),
        [(5, 4), (4, 3)],
    ),
    "6 to 7 raises the threshold first": (quorum(roster(6)), quorum(roster(7)), [(6, 5), (7, 5)]),
    "9 to 10 raises the threshold first": (
        quorum(roster(9)),
        quorum(roster(10)),
        [(9, 7), (10, 7)],
    ),
    "7 to 6 lowers the threshold last": (quorum(roster(7)), quorum(roster(6)), [(6, 5), (6, 4)]),
    "unchanged quorum takes one epoch": (quorum(roster(4)), quorum(roster(4)), [(4, 3)]),
    "4 to 10 takes several": (
        quorum(roster(4)),
        quorum(roster(10)),
        [(6, 5), (9, 7), (10, 7)],
    ),
}


@pytest.mark.parametrize("case", CASES)
def test_change_follows_the_expected_path(case: str) -> None:
    before, wanted, expected = CASES[case]
    path = plan_path(before, wanted)
    assert show(path) == expected
    assert_safe(before, path)


@pytest.mark.parametrize(("count", "grown"), [(4, 40), (40, 4), (30, 60)])
def test_large_change_is_planned_in_batches(count: int, grown: int) -> None:
    before = quorum(roster(count))
    wanted = quorum(roster(grown))
    path = plan_path(before, wanted)
    assert path[-1] == wanted
    assert_safe(before, path)


def test_replaces_all_members_but_rejects_an_unsafe_target() -> None:
    every_one = Quorum(roster(4), 4, 0)
    replacement = Quorum(roster(1, first=50), 1, 0)
    path = plan_path(every_one, replacement)
    assert_safe(every_one, path)
    with pytest.raises(PlanError, match="no safe sequence of epochs leads from 4 members"):
        plan_path(Quorum(roster(4), 2, 1), Quorum(roster(4), 2, 3))


# --- Documents --------------------------------------------------------------------------------


def want(network: SampleNetwork, **fields: object) -> Document:
    return msgspec.structs.replace(network.document, **fields)


FOUR = make_network(4, interval=15)
SIX = make_network(6, interval=15, network_id=FOUR.document.network_id)


def test_plan_next_extends_the_chain_until_the_target_is_reached() -> None:
    chain = EpochChain([FOUR.document])
    now_s = NOW
    while (plan := plan_next(chain.newest, SIX.document, is_proven=True, now_s=now_s)).document:
        assert plan.document.start >= now_s + 180
        chain = EpochChain([*chain.documents, plan.document])
        now_s = plan.document.start + 15
    assert plan.reason == "epoch 3 already has the requested settings"
    assert [len(document.members) for document in chain.documents] == [4, 5, 6]
    assert chain.newest.members == SIX.document.members


def test_next_epoch_waits_for_a_proven_round() -> None:
    announced = plan_next(FOUR.document, SIX.document, is_proven=True, now_s=NOW).document
    assert announced is not None
    plan = plan_next(announced, SIX.document, is_proven=False, now_s=NOW)
    assert (plan.document, len(plan.steps)) == (None, 1)
    starts_in = announced.start - NOW
    assert plan.reason == f"epoch 2 starts in {starts_in} s; the next epoch can be added after that"
    plan = plan_next(announced, SIX.document, is_proven=False, now_s=announced.start)
    assert plan.document is None
    assert plan.reason.startswith("too few members are known to have epoch 2")
    # An epoch that has not started gets no successor, even with `is_proven`.
    plan = plan_next(announced, SIX.document, is_proven=True, now_s=NOW)
    assert plan.document is None


@pytest.mark.parametrize(("interval", "wanted"), [(15, 600), (600, 15), (10, 15), (7, 60)])
def test_new_interval_starts_on_a_round_boundary_of_both_epochs(interval: int, wanted: int) -> None:
    document = make_network(4, interval=interval, start=0).document
    plan = plan_next(
        document,
        msgspec.structs.replace(document, interval=wanted, skew=9),
        is_proven=True,
        now_s=NOW,
    )
    assert plan.document is not None
    assert plan.document.start % interval == plan.document.start % wanted == 0
    assert NOW + 180 <= plan.document.start < NOW + 180 + interval * wanted
    assert EpochChain([document, plan.document]).newest.skew == 9


@pytest.mark.parametrize(
    ("before", "wanted", "between"),
    [
        (420, 600, 60),
        (600, 420, 60),
        (600, 15, None),
        (480, 600, 120),
        (900, 600, None),
        (7, 60, None),
        (601, 600, 10),
        (86_400, 86_399, 10),
    ],
)
def test_rarely_aligned_intervals_get_a_bridging_epoch(
    before: int, wanted: int, between: int | None
) -> None:
    assert find_bridging_interval(before, wanted) == between
    document = make_network(4, interval=before, start=0).document
    target = msgspec.structs.replace(document, interval=wanted)
    steps = plan_steps(document, target)
    assert [step.interval for step in steps] == ([wanted] if between is None else [between, wanted])
    chain = EpochChain([document])
    now_s = NOW
    while (plan := plan_next(chain.newest, target, is_proven=True, now_s=now_s)).document:
        chain = EpochChain([*chain.documents, plan.document])
        now_s = plan.document.start
    assert chain.newest.interval == wanted
    assert chain.newest.start == find_last_start(document, steps, now_s=NOW)


def test_change_from_7_to_10_minutes_takes_at_most_17_plus_lead_times() -> None:
    document = make_network(4, interval=420, start=0).document
    steps = plan_steps(document, msgspec.structs.replace(document, interval=600))
    ends = [find_last_start(document, steps, now_s=at) - at for at in range(0, 84_000, 60)]
    assert max(ends) <= 17 * 60 + 2 * LEAD_S


def test_whole_minute_interval_change_waits_about_two_rounds_of_each() -> None:
    for before, wanted in product(range(60, 3_660, 60), repeat=2):
        between = find_bridging_interval(before, wanted)
        intervals = (before, wanted) if between is None else (before, between, wanted)
        assert sum(starmap(lcm, pairwise(intervals))) <= 2 * (before + wanted) + LEAD_S


def test_intermediate_epochs_keep_the_old_parameters() -> None:
    steps = plan_steps(FOUR.document, msgspec.structs.replace(SIX.document, interval=60))
    assert [step.interval for step in steps] == [15, 60]


def test_lead_time_is_configurable() -> None:
    document = make_next(FOUR.document, FOUR.document, now_s=START + 20, lead_s=5)
    assert document.start == START + 30
    assert make_next(FOUR.document, FOUR.document, now_s=0, lead_s=0).start == START + 15


def test_rejects_intermediate_epoch_with_duplicate_peer_id() -> None:
    other = make_network(1, seed="other").document.members[0]
    first, *rest = FOUR.document.members
    rotated = msgspec.structs.replace(other, peer_id=first.peer_id)
    members = tuple(sorted([*rest, rotated], key=lambda member: member.address.lower()))
    with pytest.raises(PlanError, match="give the new member its own identity key"):
        plan_steps(FOUR.document, want(FOUR, members=members))


def test_rejects_target_from_another_network() -> None:
    other = make_network(4, seed="other").document
    with pytest.raises(DocumentError, match="a network ID cannot be changed"):
        plan_next(FOUR.document, other, is_proven=True, now_s=NOW)
