"""Connectivity and clock offsets derived from several members' heartbeats."""

from __future__ import annotations

import msgspec
import pytest

from gossip_price.core.limits import HEARTBEAT_MISSED, HEARTBEAT_MISSED_LATE
from gossip_price.core.reachability import (
    MemberPresence,
    State,
    compute_clock_offsets_ms,
    compute_state,
    find_deaf,
    find_isolated,
    make_matrix,
)
from gossip_price.proofs.types import Now

STILL_HEARD = HEARTBEAT_MISSED
#: Old enough that the member counts as not received and all peers have had time to report it.
NOT_HEARD = HEARTBEAT_MISSED + HEARTBEAT_MISSED_LATE + 1
SILENT = HEARTBEAT_MISSED + 1
NEVER = None


def make(
    index: int, view: str, *, missed: int | None = 0, clock_ms: int = 0, wall_ms: int = 0
) -> MemberPresence:
    """Return a member's presence. `view` has one letter per member.

    The letters are h (receives its messages), n (does not) and - (no data).
    """
    others = {bytes([other]): letter for other, letter in enumerate(view) if letter != "-"}
    return MemberPresence(
        bytes([index]),
        is_me=index == 0,
        missed=missed or 0,
        steady=100,
        received=None if missed is None else Now(wall_ms, 0),
        clock_ms=clock_ms,
        heard=dict.fromkeys(others, index * 10),
        unheard={
            member: STILL_HEARD if letter == "h" else NOT_HEARD for member, letter in others.items()
        },
    )


def make_all(*views: str, missed: dict[int, int | None] | None = None) -> list[MemberPresence]:
    gone = missed or {}
    return [make(index, view, missed=gone.get(index, 0)) for index, view in enumerate(views)]


@pytest.mark.parametrize(
    ("missed", "state"),
    [
        (None, State.NEVER),
        (0, State.ALIVE),
        (HEARTBEAT_MISSED_LATE, State.ALIVE),
        (HEARTBEAT_MISSED_LATE + 1, State.LATE),
        (HEARTBEAT_MISSED, State.LATE),
        (HEARTBEAT_MISSED + 1, State.SILENT),
    ],
)
def test_state_follows_from_missed_beats(missed: int | None, state: State) -> None:
    assert compute_state(make(1, "", missed=missed)) is state


#: Each case has the members' views, missed beats by member, the expected isolated members, and the
#: expected peers that each member does not receive from.
CASES: dict[str, tuple[tuple[str, ...], dict[int, int | None], list[int], dict[int, list[int]]]] = {
    "fully connected": (("-hhh", "h-hh", "hh-h", "hhh-"), {}, [], {}),
    "one member stopped": (("-hhn", "h-hn", "hh-n", "----"), {3: SILENT}, [3], {}),
    "one member never started": (("-hhn", "h-hn", "hh-n", "----"), {3: NEVER}, [3], {}),
    "one member disconnected, report relayed": (
        ("-hhn", "h-hn", "hh-n", "nnn-"), {}, [3], {3: [0, 1, 2]},
    ),
    "one member only sends": (("-hhh", "h-hh", "hh-h", "nnn-"), {}, [], {3: [0, 1, 2]}),
    "one member misses one peer": (
        ("-hhh", "h-hh", "hh-h", "hnh-"), {}, [], {3: [1]},
    ),
    "one report isolates no peer": (("-hhh", "h-hh", "hh-n", "hhh-"), {}, [], {2: [3]}),
    "false claim to receive from a stopped member": (
        ("-hhn", "h-hn", "hh-h", "----"), {3: SILENT}, [3], {},
    ),
    "two stopped, the others agree": (
        ("-hnn", "h-nn", "----", "----"), {2: SILENT, 3: SILENT}, [2, 3], {},
    ),
    "two stopped, a tie counts as reachable": (
        ("-hnn", "h-hn", "----", "----"), {2: SILENT, 3: SILENT}, [3], {},
    ),
    "only the local member is running": (
        ("-nnn", "----", "----", "----"), {1: SILENT, 2: SILENT, 3: NEVER}, [], {0: [1, 2, 3]},
    ),
    "partition into halves": (("-hnn", "h-nn", "nn-h", "nnh-"), {}, [0, 1, 2, 3], {}),
    "single-member network": (("-",), {}, [], {}),
}  # fmt: skip


@pytest.mark.parametrize("case", CASES)
def test_member_is_isolated_if_most_others_do_not_receive_from_it(case: str) -> None:
    views, missed, isolated, _ = CASES[case]
    assert find_isolated(make_all(*views, missed=missed)) == [bytes([index]) for index in isolated]


@pytest.mark.parametrize("case", CASES)
def test_member_is_deaf_to_a_peer_that_only_the_others_receive_from(case: str) -> None:
    views, missed, _, deaf = CASES[case]
    assert find_deaf(make_all(*views, missed=missed)) == {
        bytes([one]): [bytes([other]) for other in others] for one, others in deaf.items()
    }


def test_member_is_not_deaf_before_all_peers_had_time_to_report() -> None:
    presences = make_all("-hhh", "h-hh", "hh-h", "hnh-")
    back = msgspec.structs.replace(presences[1], steady=HEARTBEAT_MISSED_LATE)
    assert find_deaf([presences[0], back, *presences[2:]]) == {}
    unheard = {**presences[3].unheard, bytes([1]): HEARTBEAT_MISSED + HEARTBEAT_MISSED_LATE}
    just_so = msgspec.structs.replace(presences[3], unheard=unheard)
    assert find_deaf([*presences[:3], just_so]) == {}


def test_members_report_about_itself_is_ignored() -> None:
    presences = make_all("-hhn", "h-hn", "hh-n", "hhhh")
    assert find_isolated(presences) == [bytes([3])]


def test_matrix_has_a_row_per_reporter_and_an_empty_diagonal() -> None:
    rows = make_matrix(make_all("-hh", "h-h", "---", missed={2: NEVER}))
    assert rows == [[None, 0, 0], [10, None, 10], [None, None, None]]


@pytest.mark.parametrize(
    ("offsets", "expected"),
    [
        ([0, 0, 0, 0], [0, 0, 0, 0]),
        ([0, -20, 7_000, -10], [10, -10, 7_010, 0]),
        # The local clock is the skewed one.
        ([0, 7_000, 7_010, 7_020], [-7_000, 0, 10, 20]),
        # One Byzantine clock does not move the median.
        ([0, 10, 20, 10**15], [-10, 0, 10, 10**15 - 10]),
    ],
)
def test_clock_offsets_are_relative_to_the_median(offsets: list[int], expected: list[int]) -> None:
    presences = [
        make(index, "", wall_ms=1_000, clock_ms=1_000 + offset)
        for index, offset in enumerate(offsets)
    ]
    assert list(compute_clock_offsets_ms(presences).values()) == expected


def test_silent_member_has_no_clock_offset() -> None:
    presences = [make(0, ""), make(1, "", missed=SILENT, clock_ms=9_000), make(2, "", missed=NEVER)]
    assert compute_clock_offsets_ms(presences) == {bytes([0]): 0}
    assert compute_clock_offsets_ms([]) == {}
