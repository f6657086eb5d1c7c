"""Heartbeat scheduling as reports are created and settled."""

from __future__ import annotations

from itertools import pairwise

import pytest

from gossip_price.core.heartbeats import (
    HeartbeatTimer,
    compute_heartbeat_interval_ms,
    compute_quiet_interval_ms,
)
from gossip_price.core.limits import (
    HEARTBEAT_ANNOUNCE_MS,
    HEARTBEAT_MISSED,
    HEARTBEAT_MS,
    HEARTBEAT_SHARE_MS,
)
from support.protocol.networks import make_network

HOUR_MS = 3_600_000
STEP_MS = 100


def list_beats(
    members: int, every_ms: int, settles_ms: int, me: bytes = b"member"
) -> list[tuple[int, bool]]:
    """Return (time, is_quiet) for each heartbeat in an hour.

    A report appears every `every_ms` and is settled or fully signed `settles_ms` later.
    """
    timer = HeartbeatTimer(0)
    beats: list[tuple[int, bool]] = []
    for now_ms in range(0, HOUR_MS, STEP_MS):
        if now_ms % every_ms == 0:
            timer.announce_report(me, len(beats), members, now_ms)
        is_all_signed = now_ms % every_ms >= settles_ms
        if now_ms >= timer.get_deadline_ms(is_all_signed=is_all_signed):
            beats.append((now_ms, timer.is_quiet(is_all_signed=is_all_signed)))
            timer.restart(members, now_ms)
    return beats


@pytest.mark.parametrize("settles_ms", [500, 2_000, 4_000])
def test_quickly_settling_reports_do_not_starve_heartbeats(settles_ms: int) -> None:
    """A report in every heartbeat interval must not postpone the heartbeat indefinitely."""
    beats = [at_ms for at_ms, _ in list_beats(4, HEARTBEAT_MS, settles_ms)]
    gaps = [after - before for before, after in pairwise(beats)]
    assert max(gaps) <= (HEARTBEAT_MISSED - 1) * HEARTBEAT_MS


@pytest.mark.parametrize("members", [4, 100, 256])
def test_each_report_triggers_a_non_quiet_heartbeat(members: int) -> None:
    beats = list_beats(members, 600_000, 30_000)
    interval_ms = compute_heartbeat_interval_ms(members)
    for begins_ms in range(600_000, HOUR_MS, 600_000):
        due = [quiet for at_ms, quiet in beats if begins_ms < at_ms <= begins_ms + 2 * interval_ms]
        assert due
        assert not due[0]


def test_quiet_interval_applies_between_reports() -> None:
    quiet_ms = compute_quiet_interval_ms(4)
    beats = [at_ms for at_ms, _ in list_beats(4, 600_000, 30_000)]
    for begins_ms in range(600_000, HOUR_MS, 600_000):
        calm_ms = (begins_ms + 30_000 + HEARTBEAT_MS, begins_ms + 600_000)
        calm = [at_ms for at_ms in beats if calm_ms[0] <= at_ms < calm_ms[1]]
        assert len(calm) <= (calm_ms[1] - calm_ms[0]) // quiet_ms + 1


#: A time well after the last heartbeat and long before the next quiet one.
QUIET_MS = HEARTBEAT_ANNOUNCE_MS + HEARTBEAT_MS + 1


def make_quiet() -> HeartbeatTimer:
    """Return a timer that is quiet at QUIET_MS."""
    timer = HeartbeatTimer(0)
    timer.restart(4, HEARTBEAT_ANNOUNCE_MS)
    return timer


def test_change_is_announced_immediately_and_repeated() -> None:
    timer = make_quiet()
    assert timer.get_deadline_ms(is_all_signed=True) > QUIET_MS
    timer.hurry(QUIET_MS)
    assert timer.get_deadline_ms(is_all_signed=True) == QUIET_MS
    timer.restart(4, QUIET_MS)
    assert timer.get_deadline_ms(is_all_signed=True) == QUIET_MS + HEARTBEAT_MS


def test_readvertising_sends_one_heartbeat_within_an_interval() -> None:
    """The heartbeat counts as quiet, so members that do not send one are not considered late."""
    timer = make_quiet()
    timer.readvertise(b"member", 1, 4, QUIET_MS)
    due_ms = timer.get_deadline_ms(is_all_signed=True)
    assert QUIET_MS < due_ms <= QUIET_MS + HEARTBEAT_MS
    assert timer.is_quiet(is_all_signed=True)
    timer.restart(4, due_ms)
    assert timer.get_deadline_ms(is_all_signed=True) == due_ms + compute_quiet_interval_ms(4)


def test_repeated_readvertising_does_not_postpone_the_heartbeat() -> None:
    timer = make_quiet()
    timer.readvertise(b"member", 1, 4, QUIET_MS)
    due_ms = timer.get_deadline_ms(is_all_signed=True)
    for at_ms in range(QUIET_MS, due_ms, STEP_MS):
        timer.readvertise(b"member", 1, 4, at_ms)
        assert timer.get_deadline_ms(is_all_signed=True) == due_ms


def test_waiting_heartbeat_is_sent_alone_if_no_observation_comes() -> None:
    timer = make_quiet()
    start_ms = QUIET_MS + 4_900
    timer.announce_report(b"member", 1, 4, QUIET_MS)
    timer.wait_for_observation(make_network(4, interval=5, settle=30).document, start_ms, QUIET_MS)
    assert not timer.is_due(start_ms - 1, is_all_signed=True, can_piggyback=True)
    assert timer.is_due(start_ms, is_all_signed=True, can_piggyback=True)
    assert not timer.is_due(start_ms, is_all_signed=True, can_piggyback=False)
    assert timer.get_deadline_ms(is_all_signed=True) == start_ms + HEARTBEAT_SHARE_MS


def test_urgent_heartbeat_does_not_wait_for_an_observation() -> None:
    timer = make_quiet()
    timer.announce_report(b"member", 1, 4, QUIET_MS)
    timer.hurry(QUIET_MS)
    document = make_network(4, interval=5, settle=30).document
    timer.wait_for_observation(document, QUIET_MS + 4_900, QUIET_MS)
    assert timer.get_deadline_ms(is_all_signed=True) == QUIET_MS
