"""What the operator remembers about an unfinished rollout, in `status.rollout`."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Self


@dataclass(frozen=True)
class RolloutRecord:
    """The facts that the members' current state cannot show. `plan.hold` has the rules."""

    #: The nodes that have received an edit since all nodes were last up to date.
    received: frozenset[int] = frozenset()
    #: How some of them were already failing when they received it.
    earlier_faults: Mapping[int, str] = field(default_factory=dict)
    #: The members that an edit may have broken. While there are any, no other node is updated.
    on_trial: frozenset[int] = frozenset()
    #: The pairs that an updated member must price correctly to end the trial.
    pairs: frozenset[str] = frozenset()
    #: The edit's prices have been compared with the outdated members' prices, and were near them.
    has_agreed: bool = False
    #: Those of `pairs` that have stopped the rollout, and so stay there if they become idle.
    stopping: frozenset[str] = frozenset()
    #: The `Desired.edit_id` of the latest edit that a node was able to try.
    edit_id: str = ""

    @classmethod
    def from_status(cls, status: Mapping[str, Any]) -> Self:
        """Return the record in a network's status, or an empty one."""
        given = status.get("rollout") or {}
        return cls(
            received=frozenset(given.get("received", ())),
            earlier_faults={one["node"]: one["fault"] for one in given.get("earlierFaults", ())},
            on_trial=frozenset(given.get("onTrial", ())),
            pairs=frozenset(given.get("pairs", ())),
            has_agreed=given.get("pricesAgreed", False),
            stopping=frozenset(given.get("stoppingPairs", ())),
            edit_id=given.get("edit", ""),
        )

    def to_status(self) -> dict[str, Any]:
        """Return the fields to add to a network's status. An empty record has none."""
        if not self.received:
            return {}
        faults = sorted(self.earlier_faults.items())
        fields = {
            "received": sorted(self.received),
            "earlierFaults": [{"node": node, "fault": fault} for node, fault in faults],
            "onTrial": sorted(self.on_trial),
            "pairs": sorted(self.pairs),
            "pricesAgreed": self.has_agreed,
            "stoppingPairs": sorted(self.stopping),
            "edit": self.edit_id,
        }
        return {"rollout": {name: value for name, value in fields.items() if value}}
