"""Compute `status.backup` and the BackupSucceeded condition, which never affects readiness."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final

from gossip_price.parsing.schedule import compute_longest_gap
from gossip_price.spec.backup import BackupPart
from gossip_price.spec.object_names import RESTORING
from gossip_price_operator.model.conditions import (
    Cause,
    Condition,
    Truth,
    format_time,
    make_condition_factory,
)
from gossip_price_operator.model.values import Wait

BACKUP_SUCCEEDED: Final = "BackupSucceeded"
#: A dump may be late by a quarter of the schedule's longest gap, but at least by this long.
_GRACE_MIN_S: Final = 600
_HELD: Final = (
    "the first dump waits for a restore to finish; if the restore has failed, repeat it or remove"
    f" the annotation {RESTORING}"
)


@dataclass(frozen=True)
class DumpFailure:
    """Why a Job that was created at `start` fails. `has_ended` means that it is not retried."""

    job: str
    start: str
    problem: str
    has_ended: bool


@dataclass(frozen=True)
class ObservedBackup:
    """The state of the backup CronJob and its Jobs. Times are Kubernetes timestamps.

    `since` is when dumps were first expected. `job` is the newest Job, `problem` explains why it
    is failing, and `has_ended` is whether Kubernetes has stopped retrying it. `refusal` explains
    why the Job of the first dump cannot be created.
    """

    since: str
    last_success: str = ""
    #: The newest dump since that success that has failed for good.
    last_failure: DumpFailure | None = None
    job: str = ""
    problem: str | None = None
    cause: Cause = Cause.NONE
    has_ended: bool = False
    is_suspended: bool = False
    is_restoring: bool = False
    refusal: Wait | None = None


def describe_backup(
    spec: BackupPart | None, observed: ObservedBackup | None, now: int
) -> tuple[dict[str, Any], list[Condition]]:
    """Return the fields and the conditions to add to the status."""
    if spec is None or observed is None:
        return {}, []
    success = observed.last_success
    gap_s = compute_longest_gap(spec.schedule)
    deadline = _read_time(success or observed.since) + gap_s + max(gap_s // 4, _GRACE_MIN_S)
    fields: dict[str, Any] = {"lastSuccessTime": success} if success else {}
    fields["overdueTime"] = format_time(deadline)
    if last := observed.last_failure:
        fields["lastFailure"] = {"job": last.job, "startTime": last.start, "message": last.problem}
    return {"backup": fields}, [_check(observed, success, is_overdue=now > deadline)]


def _check(observed: ObservedBackup, success: str, *, is_overdue: bool) -> Condition:
    make = make_condition_factory(BACKUP_SUCCEEDED)
    last = f"the last dump succeeded at {success}" if success else "no dump has succeeded yet"
    if (refusal := observed.refusal) is not None:
        return make(Truth.FALSE, "BackupFailed", refusal.message, cause=refusal.cause)
    if observed.problem is not None:
        remedy = "fix the cause"
        if not observed.has_ended:
            remedy += f" and, if that changes the spec, run kubectl delete job {observed.job}"
        message = f"Job {observed.job}: {observed.problem}; {last}; remedy: {remedy}"
        return make(Truth.FALSE, "BackupFailed", message, cause=observed.cause)
    if is_overdue:
        remedy = (
            "remove spec.suspend from the CronJob"
            if observed.is_suspended
            else "check the events of the CronJob and its Jobs"
        )
        return make(Truth.FALSE, "BackupOverdue", f"a dump is overdue: {last}; remedy: {remedy}")
    if not success:
        detail = "the first dump has not finished yet"
        return make(Truth.UNKNOWN, "Starting", _HELD if observed.is_restoring else detail)
    return make(Truth.TRUE, "Succeeded", last)


def mark_backup_unchecked(previous: Mapping[str, Any], reason: str) -> list[Condition]:
    """Return the conditions of a network that cannot be reconciled."""
    is_listed = "backup" in previous
    return [Condition(BACKUP_SUCCEEDED, Truth.UNKNOWN, reason, "not checked")] if is_listed else []


def read_last_results(status: Mapping[str, Any] | None) -> tuple[str, DumpFailure | None]:
    """Return the time of the last success in a status, or "", and any failure since then."""
    backup = (status or {}).get("backup") or {}
    success = backup.get("lastSuccessTime", "")
    if (last := backup.get("lastFailure")) is None:
        return success, None
    return success, DumpFailure(last["job"], last["startTime"], last["message"], has_ended=True)


def read_backup_times(status: Mapping[str, Any] | None) -> tuple[int, int] | None:
    """Return the Unix times of the last dump (0 if none) and of the deadline for the next."""
    backup = (status or {}).get("backup")
    if not backup:
        return None
    success = backup.get("lastSuccessTime")
    return _read_time(success) if success else 0, _read_time(backup["overdueTime"])


def _read_time(text: str) -> int:
    return int(datetime.fromisoformat(text).timestamp())
