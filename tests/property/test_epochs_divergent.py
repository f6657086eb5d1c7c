"""The planner's adoption check keeps members on outdated epochs from forming a second quorum."""

from __future__ import annotations

from itertools import product
from typing import Final

import pytest
from hypothesis import event, given
from hypothesis import strategies as st

from gossip_price.network.overlap import Quorum, find_overlap_problem, is_adopted
from gossip_price.network.planner import plan_path
from support.project.property_settings import examples

ALL_MEMBERS: Final = "abcdefgh"


@st.composite
def draw_quorum(draw: st.DrawFn, faulty: int) -> Quorum:
    any_member = st.sampled_from(ALL_MEMBERS)
    members = draw(st.sets(any_member, min_size=max(3, 3 * faulty + 1)))
    least = (len(members) + faulty) // 2 + 1
    signers = draw(st.integers(least, len(members) - faulty))
    return Quorum(frozenset(members), signers, faulty)


@pytest.mark.slow
@examples(400)
@given(faulty=st.integers(0, 2), data=st.data())
def test_round_is_proven_in_at_most_one_epoch_however_members_lag(
    faulty: int, data: st.DataObject
) -> None:
    """Epochs advance once adopted. Each member then signs one round in its newest epoch."""
    any_member = st.sampled_from(ALL_MEMBERS)
    byzantine = data.draw(st.sets(any_member, max_size=faulty))
    path = [data.draw(draw_quorum(faulty))]
    for _ in range(3):
        path += plan_path(path[-1], data.draw(draw_quorum(faulty)))
    known = dict.fromkeys(ALL_MEMBERS, 0)
    for newest in range(1, len(path)):
        misses = data.draw(st.sets(any_member, max_size=4))
        known |= dict.fromkeys(set(ALL_MEMBERS) - misses, newest)
        adopters = {member for member in known if known[member] == newest or member in byzantine}
        if not is_adopted(path[newest - 1], path[newest], adopters):
            path = path[: newest + 1]
            break
    event(f"{min(len(path), 5)} epochs")
    proven = [
        index
        for index, quorum in enumerate(path)
        if sum(member in byzantine or known[member] == index for member in quorum.members)
        >= quorum.minimum_signers
    ]
    # Only the last two epochs can have a quorum, so `is_left` never discards a proven report.
    assert all(index >= len(path) - 2 for index in proven)
    assert len(proven) <= 1


def test_quorum_of_an_epoch_implies_adoption() -> None:
    """A proven round can therefore replace the members' own reports of their epoch."""
    quorums = [
        Quorum(frozenset(ALL_MEMBERS[first:last]), signers, faulty)
        for first, last in product(range(3), range(4, 8))
        for faulty in range((last - first - 1) // 3 + 1)
        for signers in range((last - first + faulty) // 2 + 1, last - first + 1)
    ]
    for before, after in product(quorums, quorums):
        if find_overlap_problem(before, after) is None:
            # Pick as few members of the previous epoch as possible.
            ordered = sorted(after.members, key=lambda member: member in before.members)
            assert is_adopted(before, after, set(ordered[: after.minimum_signers]))
