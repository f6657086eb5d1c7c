"""Completeness invariants: a node soon fetches what it missed, and names it until then (SYNC-5).
It never records a period as complete while it lacks a price of that period (SYNC-6), even
if its clock is wrong.

Runs with Byzantine members are exempt, because they can hide a report until the day hashes reveal
it. So are runs with epoch changes, after which its signers may be gone.
"""

from __future__ import annotations

from collections.abc import Sequence

from gossip_price_simulator.checkers.checker import Checker, Setting
from gossip_price_simulator.facts import LoggedEvent, Moment, Proven

#: Members serve today and the previous six days.
_SERVED_S = 6 * 86_400


class CompletenessChecker(Checker):
    """Compares the rounds that a node claims to have with those that others saw proven."""

    name = "completeness"

    def __init__(self, setting: Setting) -> None:
        super().__init__(setting)
        #: For each round, the nodes that have its proof, and those that had it promptly.
        self._holders: dict[int, set[int]] = {}
        self._prompt_holders: dict[int, set[int]] = {}
        #: When each node last lost its journal.
        self._lost_s: dict[int, int] = {}
        self._faults_end_s: int | None = None

    def began(self, at: Moment, node: int, *, lost_volume: bool) -> None:
        if lost_volume:
            self._lost_s[node] = at.true_ms // 1000
            for holders in (*self._holders.values(), *self._prompt_holders.values()):
                holders.discard(node)

    def faults_ended(self, at: Moment) -> None:
        self._faults_end_s = at.true_ms // 1000

    def journaled(self, at: Moment, node: int, proven: Proven) -> None:
        # A node that is killed before it logs the proof still restores it from its journal.
        self._holders.setdefault(proven.claim.round, set()).add(node)

    def dropped(self, at: Moment, node: int, round_: int, id_: bytes) -> None:
        # Peers cannot count on this copy. `replacing` checks that the node gets it back.
        self._prompt_holders.get(round_, set()).discard(node)

    def logged(self, at: Moment, node: int, event: LoggedEvent) -> None:
        if event.kind != "proven":
            return
        self._holders.setdefault(event.round, set()).add(node)
        if at.true_ms // 1000 < event.round + self.epochs[0].settle // 2:
            self._prompt_holders.setdefault(event.round, set()).add(node)

    def recorded_complete(self, at: Moment, node: int, periods: Sequence[tuple[int, int]]) -> None:
        if self._is_exempt():
            return
        for round_ in self._list_missed(at, node):
            if any(start <= round_ < end for start, end in periods):
                self.add_violation(at, node, "records a round that it lacks as complete", round_)

    def caught_up(self, at: Moment, node: int, gaps: Sequence[tuple[int, int, bool]]) -> None:
        is_skewed = abs(at.wall_ms - at.true_ms) > self.epochs[0].skew * 1000
        if self._is_exempt() or is_skewed:
            return
        for round_ in self._list_missed(at, node):
            if not any(start <= round_ < end for start, end, _ in gaps):
                self.add_violation(at, node, "lacks a proven round, but does not say so", round_)
        if self._faults_end_s is None:
            return
        now_s = at.wall_ms // 1000
        # The first inspection after the faults leaves time for two rounds and their settlement.
        for start, _, is_fetching in gaps:
            is_settling = is_fetching and node in self._holders.get(start, ())
            if now_s - _SERVED_S < start < self._faults_end_s and not is_settling:
                self.add_violation(at, node, "still has a gap", start)

    def _is_exempt(self) -> bool:
        return bool(self.byzantine) or len(self.epochs) > 1

    def _list_missed(self, at: Moment, node: int) -> list[int]:
        """Return the rounds that a node lacks, although enough others have them to be found."""
        params = self.epochs[0]
        now_s = min(at.wall_ms, at.true_ms) // 1000
        missed = []
        for round_, holders in self._prompt_holders.items():
            # A node asks everybody about the rounds from before its journal.
            holders_min = 1 if round_ < self._lost_s.get(node, 0) - params.settle else params.quorum
            is_due = round_ < now_s - params.settle and len(holders) >= holders_min
            if is_due and node not in self._holders[round_]:
                missed.append(round_)
        return missed
