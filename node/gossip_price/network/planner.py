"""Plan a safe transition between two epochs, inserting intermediate epochs where needed.

Consecutive epochs need overlapping quorums (see `overlap`), and each intermediate epoch must itself
be safe and live. A transition may therefore add members before it removes others, or raise the
threshold first. `plan_path` deterministically finds the shortest sequence, and `plan_next` creates
its next document once that is allowed. The current time is an argument; the module performs no I/O.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import pairwise, product
from math import gcd, lcm
from typing import Final, NamedTuple

import msgspec
from msgspec import Struct

from gossip_price.network.document import (
    MEMBERS_MAX,
    Document,
    DocumentError,
    Member,
    compute_fallback_delay,
    compute_faulty_default,
    compute_skew,
)
from gossip_price.network.keys import parse_address
from gossip_price.network.overlap import Quorum, find_overlap_problem, get_quorum

#: Seconds between announcing an epoch and its start, so that all members receive it in time. A
#: kubelet can take two minutes to update a mounted file, and manual distribution takes longer.
LEAD_S: Final = 180
#: Changes that add or remove more members than this are planned in batches, because the search
#: visits every combination of added and removed counts. A batched path is equally safe but may be
#: longer.
BATCH_MAX: Final = 12
#: Minimum interval, in seconds, chosen for an intermediate epoch. Each round queries the sources.
BRIDGING_INTERVAL_MIN: Final = 10


class PlanError(DocumentError):
    """There is no valid transition to the requested epoch. The message includes the fix."""


class Plan(Struct, frozen=True):
    """The next epoch to publish and the steps that remain.

    `document` is the next epoch, or None with a `reason` if there is none to publish now. `steps`
    lists the remaining epochs including the target, and is empty once the target is reached. A
    step's epoch number, start and previous hash are placeholders until it becomes `document`.
    """

    document: Document | None
    reason: str
    steps: tuple[Document, ...]


def plan_next(
    newest: Document,
    wanted: Document,
    *,
    is_proven: bool,
    now_s: int,
    lead_s: int = LEAD_S,
    is_resumable: bool = False,
) -> Plan:
    """Plan the epoch that follows `newest` in the transition to `wanted`.

    `newest` is the last epoch of the chain. `wanted` gives the target members and parameters; its
    number, start and previous hash are ignored (`spec.make_document` creates such a document).

    `is_proven` means that a round was proven in `newest`, or that enough members report having it
    (`overlap.is_adopted`). Until then no epoch is created, because members two epochs behind could
    still form a quorum. The new epoch starts at least `lead_s` seconds after `now_s`, on a round
    boundary of both epochs. `plan_path` describes `is_resumable`.

    Raises PlanError if there is no safe path or if `wanted` belongs to another network.
    """
    if wanted.network_id != newest.network_id:
        raise PlanError(
            f"networkId: got {wanted.network_id}, but the existing epochs have {newest.network_id};"
            " a network ID cannot be changed"
        )
    steps = plan_steps(newest, wanted, is_resumable=is_resumable)
    if not steps:
        return Plan(None, f"epoch {newest.epoch} already has the requested settings", ())
    if now_s < newest.start:
        reason = f"epoch {newest.epoch} starts in {newest.start - now_s} s"
        return Plan(None, f"{reason}; the next epoch can be added after that", steps)
    if not is_proven:
        reason = f"too few members are known to have epoch {newest.epoch}"
        return Plan(None, f"{reason}; wait until a round is proven in it", steps)
    return Plan(make_next(newest, steps[0], now_s=now_s, lead_s=lead_s), "", steps)


def plan_steps(
    newest: Document, wanted: Document, *, is_resumable: bool = False
) -> tuple[Document, ...]:
    """Return the epochs that lead from `newest` to `wanted`, not yet linked (see `Plan`).

    Intermediate epochs keep the parameters of `newest`, except for the members, the threshold, f,
    and a bridging interval if one speeds up the transition. The last step has all the parameters of
    `wanted`. Raises PlanError.
    """
    last = _move_to(wanted, newest)
    if last == newest:
        return ()
    before, after = get_quorum(newest), get_quorum(wanted)
    path = plan_path(before, after, is_resumable=is_resumable)
    interval = find_bridging_interval(newest.interval, wanted.interval)
    if interval is None:
        interval = newest.interval
    elif len(path) == 1:
        path = (before, *path)
    members = {
        member.address: member for document in (newest, wanted) for member in document.members
    }
    steps = []
    for quorum in path[:-1]:
        roster = [members[address] for address in quorum.members]
        _check_peer_ids(roster)
        changed = msgspec.structs.replace(
            newest,
            members=tuple(sorted(roster, key=lambda member: parse_address(member.address))),
            minimum_signers=quorum.minimum_signers,
            faulty=quorum.faulty,
        )
        steps.append(_set_interval(changed, interval, wanted))
    return (*steps, last)


def find_bridging_interval(before: int, wanted: int) -> int | None:
    """Return a bridging interval that at least halves the longest wait, or None if none does.

    An epoch must start on a round boundary of both itself and its predecessor. For a change from 7
    to 10 minutes, that happens once in 70 minutes. With a one-minute epoch in between, the two
    waits are at most 7 and 10 minutes.
    """
    common = gcd(before, wanted)
    between = -(-BRIDGING_INTERVAL_MIN // common) * common
    longest = lcm(before, between) + lcm(between, wanted)
    return between if 2 * longest + LEAD_S < lcm(before, wanted) else None


def _set_interval(step: Document, interval: int, wanted: Document) -> Document:
    """Return `step` with a bridging interval, and the defaults that follow it.

    A duration is kept if it is not at its default, or if the target keeps it against its default.
    """
    if step.interval == interval:
        return step
    fields = {"interval": interval, "start": step.start - step.start % interval}
    for name, derive in (("skew", compute_skew), ("fallback_delay", compute_fallback_delay)):
        value = getattr(step, name)
        is_kept = value == getattr(wanted, name) != derive(wanted.interval)
        if value == derive(step.interval) and not is_kept:
            fields[name] = derive(interval)
    return msgspec.structs.replace(step, **fields)


def make_next(before: Document, step: Document, *, now_s: int, lead_s: int = LEAD_S) -> Document:
    """Return `step` as the successor of `before`, setting its number, previous hash and start.

    It starts at least `lead_s` seconds after `now_s`, on a round boundary of both epochs.
    """
    aligned = lcm(before.interval, step.interval)
    earliest = max(now_s + lead_s, before.start + 1)
    return msgspec.structs.replace(
        step,
        epoch=before.epoch + 1,
        previous="0x" + before.hash.hex(),
        start=-(-earliest // aligned) * aligned,
    )


def find_last_start(
    newest: Document, steps: Sequence[Document], *, now_s: int, lead_s: int = LEAD_S
) -> int:
    """Return the last step's start time if each step is created when its predecessor starts."""
    for step in steps:
        newest = make_next(newest, step, now_s=max(now_s, newest.start), lead_s=lead_s)
    return newest.start


def _move_to(step: Document, at: Document) -> Document:
    """Return `step` with the chain position of `at`, for comparison or display.

    The start is rounded down to a multiple of the step's own interval.
    """
    start = at.start - at.start % step.interval
    return msgspec.structs.replace(step, epoch=at.epoch, previous=at.previous, start=start)


def _check_peer_ids(roster: Sequence[Member]) -> None:
    seen: dict[str, str] = {}
    for member in roster:
        other = seen.setdefault(member.peer_id, member.address)
        if other != member.address:
            raise PlanError(
                f"members: {other} and {member.address} share peer ID {member.peer_id}, but an"
                " intermediate epoch must include both; give the new member its own identity key"
            )


# --- Path search ------------------------------------------------------------------------------


class _SearchState(NamedTuple):
    """A search state: the numbers of members added and removed so far, and the quorum."""

    added: int
    removed: int
    quorum: Quorum


def plan_path(before: Quorum, wanted: Quorum, *, is_resumable: bool = False) -> tuple[Quorum, ...]:
    """Return the shortest safe path to `wanted`, excluding `before` and including `wanted`.

    Each intermediate epoch is safe (2q > N + f and q > 2f), and its threshold is at least the lower
    of the two endpoints' thresholds. It also tolerates f offline members, and at least one if both
    endpoints do. Only if no such path exists may intermediate epochs require every member. Members
    are added and removed in address order. Raises PlanError if there is no path.

    With `is_resumable`, a change of members starts by adding or removing one, if it can. An epoch
    that only raises the threshold would look like the users' own choice to a caller that keeps no
    record of the target.
    """
    if before == wanted:
        return (wanted,)
    can_move = is_resumable and before.members != wanted.members
    for is_live, must_move in product((True, False), (True, False) if can_move else (False,)):
        path = _find_path(_Endpoints(before, wanted, is_live, must_move))
        if path is not None:
            return tuple(path)
    raise PlanError(
        f"no safe sequence of epochs leads from {len(before.members)} members (minimumSigners"
        f" {before.minimum_signers}, faulty {before.faulty}) to {len(wanted.members)} members"
        f" (minimumSigners {wanted.minimum_signers}, faulty {wanted.faulty}); change fewer members"
        " at a time, or choose another threshold"
    )


class _Endpoints(NamedTuple):
    """The endpoints of a path.

    Intermediate epochs must tolerate offline members if `is_live`, and must have other members than
    `before` if `must_move`.
    """

    before: Quorum
    wanted: Quorum
    is_live: bool
    must_move: bool


def _find_path(ends: _Endpoints) -> list[Quorum] | None:
    path: list[Quorum] = []
    while not path or path[-1] != ends.wanted:
        leg = _find_leg(path[-1] if path else ends.before, ends)
        if leg is None:
            return None
        path += leg
    return path


def _find_leg(here: Quorum, ends: _Endpoints) -> list[Quorum] | None:
    """Return the path to the target, or to the end of the next batch of a large change."""
    added = sorted(ends.wanted.members - here.members)
    removed = sorted(here.members - ends.wanted.members)
    is_last_batch = len(added) <= BATCH_MAX and len(removed) <= BATCH_MAX
    added, removed = added[:BATCH_MAX], removed[:BATCH_MAX]
    states = list(_list_states(here, ends, added, removed))
    batch_end = (len(added), len(removed))
    if is_last_batch:
        goals = [_SearchState(*batch_end, ends.wanted)]
        states += goals
    else:
        goals = [state for state in states if state[:2] == batch_end]
    start = _SearchState(0, 0, here)
    found = _find_shortest(start, goals, states)
    if found is None:
        return None
    return _lower_thresholds(here, [state.quorum for state in found], ends)


def _list_states(
    here: Quorum, ends: _Endpoints, added: Sequence[str], removed: Sequence[str]
) -> Iterator[_SearchState]:
    """Yield each candidate intermediate epoch with the highest threshold that keeps it live.

    A higher threshold can only improve overlap. Thresholds are lowered after the search.
    """
    for removed_count in range(len(removed) + 1):
        for added_count in range(len(added) + 1):
            members = (here.members - set(removed[:removed_count])) | set(added[:added_count])
            bounds = _find_bounds(members, ends)
            if bounds is not None and not (ends.must_move and members == ends.before.members):
                quorum = Quorum(members, bounds[1], _choose_faulty(members, ends))
                yield _SearchState(added_count, removed_count, quorum)


def _choose_faulty(members: frozenset[str], ends: _Endpoints) -> int:
    """Return an intermediate epoch's f: the default for its size, clamped to the endpoints' f."""
    low, high = sorted((ends.before.faulty, ends.wanted.faulty))
    return min(high, max(low, compute_faulty_default(len(members))))


def _find_bounds(members: frozenset[str], ends: _Endpoints) -> tuple[int, int] | None:
    """Return an intermediate epoch's lowest and highest valid threshold, or None if none is."""
    count = len(members)
    if not 1 <= count <= MEMBERS_MAX:
        return None
    faulty = _choose_faulty(members, ends)
    least = min(ends.before.minimum_signers, ends.wanted.minimum_signers)
    least = max(least, (count + faulty) // 2 + 1, 2 * faulty + 1)
    spared = (len(end.members) - end.minimum_signers for end in (ends.before, ends.wanted))
    most = count - max(faulty, min(1, *spared)) if ends.is_live else count
    return (least, most) if least <= most else None


def _find_shortest(
    start: _SearchState, goals: Sequence[_SearchState], states: Sequence[_SearchState]
) -> list[_SearchState] | None:
    """Return the states after `start` on a shortest path to a goal (breadth-first search).

    Ties go to the path that removes, and then adds, the fewest members early, which favours
    existing members.
    """
    ordered = sorted(states, key=lambda state: (state.removed, state.added))
    came_from: dict[_SearchState, _SearchState | None] = {start: None}
    layer = [start]
    while layer:
        reached: list[_SearchState] = []
        for here in layer:
            for there in ordered:
                if there not in came_from and _may_follow(here, there):
                    came_from[there] = here
                    reached.append(there)
        for goal in goals:
            if goal in came_from:
                return _walk_back(goal, came_from)
        layer = reached
    return None


def _may_follow(here: _SearchState, there: _SearchState) -> bool:
    """Return whether `there` undoes no membership change and its quorum overlaps with `here`."""
    return (
        there.added >= here.added
        and there.removed >= here.removed
        and find_overlap_problem(here.quorum, there.quorum) is None
    )


def _walk_back(
    goal: _SearchState, came_from: dict[_SearchState, _SearchState | None]
) -> list[_SearchState]:
    path: list[_SearchState] = []
    state: _SearchState | None = goal
    while state is not None:
        path.append(state)
        state = came_from[state]
    return path[-2::-1]


def _lower_thresholds(here: Quorum, path: list[Quorum], ends: _Endpoints) -> list[Quorum]:
    """Lower each intermediate threshold as far as overlap with its neighbours allows."""
    lowered = [here]
    for quorum, later in pairwise(path):
        bounds = _find_bounds(quorum.members, ends)
        low = quorum.minimum_signers if bounds is None else bounds[0]
        for threshold in range(low, quorum.minimum_signers + 1):
            lower = msgspec.structs.replace(quorum, minimum_signers=threshold)
            if not (find_overlap_problem(lowered[-1], lower) or find_overlap_problem(lower, later)):
                lowered.append(lower)
                break
    # The last epoch of a batch keeps its threshold, because the next batch may need it.
    return [*lowered[1:], path[-1]]
