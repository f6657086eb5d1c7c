"""Replacement invariant: a report that a journal has dropped as damaged returns to it (SYNC-7).

This applies to running members, as long as another one has the report. `votes` checks that the node
signs no other report in that round.
"""

from __future__ import annotations

from typing import Any

from gossip_price_simulator.checkers.checker import Checker, Setting
from gossip_price_simulator.facts import Moment


class ReplacingChecker(Checker):
    """Looks for each dropped report in its node's journal at the end of the run."""

    name = "replacing"

    def __init__(self, setting: Setting) -> None:
        super().__init__(setting)
        #: By (node, report ID): the round of each dropped report.
        self._dropped: dict[tuple[int, bytes], int] = {}
        #: The journals of the honest nodes that are running.
        self._journals: dict[int, Any] = {}

    def dropped(self, at: Moment, node: int, round_: int, id_: bytes) -> None:
        self._dropped[node, id_] = round_

    def ended(self, at: Moment, node: int) -> None:
        self._journals.pop(node, None)

    def inspected(self, at: Moment, node: int, machine: object, journal: Any) -> None:
        self._journals[node] = journal

    def is_satisfied(self) -> bool:
        return not self._list_missing()

    def close(self, at: Moment) -> None:
        for node, id_ in self._list_missing():
            text = f"dropped report {id_.hex()[:8]} as damaged, and has not journaled it again"
            self.add_violation(at, node, text, self._dropped[node, id_])

    def _list_missing(self) -> list[tuple[int, bytes]]:
        """Return the (node, report ID) of each dropped report that only other members have."""
        journals = {
            node: journal
            for node, journal in self._journals.items()
            if self.setting.addresses[node] in self.epochs[-1].addresses
        }
        return [
            (node, id_)
            for node, id_ in self._dropped
            if node in journals
            and id_ not in journals[node].proven
            and any(id_ in journal.proven for journal in journals.values())
        ]
