"""What the operator is waiting for during a change, in `status.progress`.

A pod that the operator has just replaced looks like one that has gone down, so only this record
tells them apart. It decides what the status says, and never what a rollout does.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final, Self

from gossip_price_operator.model.conditions import format_time

#: How long one step may take. A pod has 30 s to stop and two minutes to start, and the remainder
#: allows for pulling its image and attaching its volume.
STEP_MAX_S: Final = 300


@dataclass(frozen=True)
class Progress:
    """The current step of a change: nodes start, and then report their prices."""

    #: The nodes that the operator has restarted or added, and that are neither ready nor failing.
    starting: frozenset[int] = frozenset()
    #: When the wait began, in Unix seconds. It is None until the Deployments are written, so that
    #: retrying a refused write does not change the status.
    since: int | None = None

    def is_overdue(self, now: int) -> bool:
        """Return whether the step has taken unusually long at Unix time `now`."""
        return self.since is not None and now >= self.since + STEP_MAX_S

    @classmethod
    def from_status(cls, status: Mapping[str, Any]) -> Self:
        """Return the record in a network's status, or an empty one."""
        given = status.get("progress") or {}
        since = given.get("since")
        return cls(
            starting=frozenset(given.get("startingNodes", ())),
            since=None if since is None else int(datetime.fromisoformat(since).timestamp()),
        )

    def to_status(self) -> dict[str, Any]:
        """Return the fields to add to a network's status. An empty record has none."""
        fields: dict[str, Any] = {}
        if self.starting:
            fields["startingNodes"] = sorted(self.starting)
        if self.since is not None:
            fields["since"] = format_time(self.since)
        return {"progress": fields} if fields else {}
