"""Kubernetes status conditions and helpers that format their messages."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from enum import Enum, Flag, auto
from functools import partial
from typing import Any, Final

#: Maximum length of a condition message. The API allows 32768 characters; this limit keeps messages
#: readable and still fits the longest recovery command, which is useless if truncated.
MESSAGE_LENGTH_MAX: Final = 1024
#: Maximum length of a single object's error text within a condition message.
PROBLEM_LENGTH_MAX: Final = 160
#: The reason of a condition that is False only because the operator is starting pods.
UPDATING: Final = "Updating"


class Truth(Enum):
    """The status value of a condition."""

    TRUE = "True"
    FALSE = "False"
    UNKNOWN = "Unknown"


class Cause(Flag):
    """The possible causes of a failure, which `cluster.causes` finds in external error text."""

    NONE = 0
    DNS = auto()
    #: A connection was refused or timed out.
    BLOCKED = auto()
    CERTIFICATE = auto()
    SIGNER = auto()
    DISK_FULL = auto()
    JOURNAL_FULL = auto()
    #: The schema is outdated or privileges are missing.
    NOT_MIGRATED = auto()
    #: Postgres rejects a parameter.
    BAD_PARAMETER = auto()
    #: The roles script has a command that the server's psql lacks.
    OLD_ROLES_SCRIPT = auto()
    #: A pod's volume limits it to Kubernetes nodes on which it cannot be scheduled.
    VOLUME_BOUND = auto()
    #: An admission policy, built in or in a webhook, refuses an object or pod.
    DENIED = auto()
    #: A pod's image cannot be pulled, or does not run the expected program.
    BAD_IMAGE = auto()
    UNSCHEDULABLE = auto()
    #: The API server refuses to create a pod, for example because of a quota.
    POD_REFUSED = auto()
    OUT_OF_MEMORY = auto()
    #: Kubernetes cannot start a pod's program, or has stopped it, for any other reason.
    POD_FAILED = auto()
    #: A source refuses the client, as it does for a blocked region or an exceeded rate limit.
    CLIENT_REFUSED = auto()


@dataclass(frozen=True)
class Problem:
    """The text of a failure, and its causes."""

    text: str
    cause: Cause = Cause.NONE


@dataclass(frozen=True)
class Condition:
    """A status condition without its timestamp and generation. `type` is a name like `Ready`."""

    type: str
    truth: Truth
    reason: str
    message: str
    #: The message says what to do. Only False conditions that Stalled may quote need to set it.
    has_remedy: bool = False
    #: The causes of the failures that the message quotes.
    cause: Cause = Cause.NONE

    def with_remedy(self, remedy: str) -> Condition:
        """Return the condition with a remedy, unless it is empty, at the end of its message."""
        if not remedy:
            return self
        return replace(self, message=f"{self.message}; remedy: {remedy}", has_remedy=True)


def find_stall(status: Mapping[str, Any]) -> Condition | None:
    """Return the Stalled condition in a network's status, if it is True."""
    for one in status.get("conditions") or ():
        if one.get("type") == "Stalled" and one.get("status") == Truth.TRUE.value:
            return Condition("Stalled", Truth.TRUE, one["reason"], one["message"])
    return None


def write_conditions(
    conditions: Iterable[Condition], generation: int, now: int, previous: object
) -> list[dict[str, Any]]:
    """Return the `status.conditions` list for `generation`.

    A condition whose status is the same as in `previous` keeps its lastTransitionTime. The others
    get `now`, in Unix seconds.
    """
    listed = previous if isinstance(previous, list) else []
    before = {item.get("type"): item for item in listed if isinstance(item, Mapping)}
    written = []
    for condition in conditions:
        old = before.get(condition.type, {})
        same = old.get("status") == condition.truth.value and old.get("lastTransitionTime")
        written.append(
            {
                "type": condition.type,
                "status": condition.truth.value,
                "reason": condition.reason,
                "message": shorten(condition.message, MESSAGE_LENGTH_MAX),
                "observedGeneration": generation,
                "lastTransitionTime": old["lastTransitionTime"] if same else format_time(now),
            }
        )
    return written


def shorten(text: str, length_max: int = PROBLEM_LENGTH_MAX) -> str:
    """Truncate `text` to `length_max` characters, ending with an ellipsis if it was cut."""
    return text if len(text) <= length_max else text[: length_max - 1] + "…"


def make_printable(text: str) -> str:
    """Return untrusted text as one line, without control characters."""
    return " ".join("".join(one if one.isprintable() else " " for one in text).split())


def format_time(unix_s: int) -> str:
    """Format Unix seconds as a Kubernetes timestamp, such as `2026-01-31T12:00:00Z`."""
    return datetime.fromtimestamp(unix_s, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


def format_nodes(numbers: Iterable[int]) -> str:
    """Format node numbers for a message, such as `node 2` or `nodes 0, 3-7`."""
    runs: list[list[int]] = []
    for number in sorted(numbers):
        if runs and number == runs[-1][-1] + 1:
            runs[-1].append(number)
        else:
            runs.append([number])
    parts = [f"{run[0]}-{run[-1]}" if len(run) > 2 else ", ".join(map(str, run)) for run in runs]
    is_one = len(runs) == 1 and len(runs[0]) == 1
    return f"node{'' if is_one else 's'} {', '.join(parts)}"


def join_node_problems(problems: Mapping[int, Problem], groups_max: int = 2) -> Problem:
    """Join per-node problems, grouping nodes with the same text: `nodes 0, 2: no disk`.

    Only the `groups_max` largest groups contribute their text and causes.
    """
    by_text: dict[str, list[int]] = {}
    for number, problem in sorted(problems.items()):
        by_text.setdefault(problem.text, []).append(number)
    groups = sorted(by_text.items(), key=lambda group: (-len(group[1]), group[1]))
    parts = []
    cause = Cause.NONE
    for text, numbers in groups[:groups_max]:
        parts.append(f"{format_nodes(numbers)}: {text}")
        cause |= problems[numbers[0]].cause
    if rest := [number for _, numbers in groups[groups_max:] for number in numbers]:
        parts.append(f"{format_nodes(rest)}: other problems")
    return Problem("; ".join(parts), cause)


def format_machine_remedy(machines: Sequence[str]) -> str:
    """Return the remedy that releases pods and volumes from unreachable Kubernetes nodes."""
    command = f"kubectl delete node {' '.join(machines)}"
    return f"restore the Kubernetes node or, if it cannot recover, run {command}"


def make_condition_factory(name: str) -> partial[Condition]:
    """Return a function that creates conditions of the type `name`."""
    return partial(Condition, name)
