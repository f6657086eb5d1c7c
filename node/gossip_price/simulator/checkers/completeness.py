"""Completeness invariant (SYNC-5): a node soon fetches what it missed, and says so until then.

Runs with Byzantine members or lost volumes are exempt, because both can hide a report until the day
hashes reveal it. So are runs with epoch changes, after which its signers may be gone.
"""

from __future__ import annotations

from gossip_price.simulator.checkers.checker import Checker, Setting
from gossip_price.simulator.facts import LoggedEvent, Moment, Proven


class CompletenessChecker(Checker):
    """Compares the rounds that a node claims to have with those that a quorum saw proven."""

    name = "completeness"

    def __init__(self, setting: Setting) -> None:
        super().__init__(setting)
        #: For each round, the nodes that know its proof, and those that knew it promptly.
        self._holders: dict[int, set[int]] = {}
        self._prompt_holders: dict[int, set[int]] = {}
        #: The first round that each node saw proven. It need not ask for earlier ones.
        self._first_rounds: dict[int, int] = {}
        self._has_lost_volume = False
        self._faults_end_s: int | None = None

    def began(self, at: Moment, node: int, *, lost_volume: bool) -> None:
        self._has_lost_volume |= lost_volume

    def faults_ended(self, at: Moment) -> None:
        self._faults_end_s = at.true_ms // 1000

    def journaled(self, at: Moment, node: int, proven: Proven) -> None:
        # A node that is killed before it logs the proof still restores it from its journal.
        self._holders.setdefault(proven.claim.round, set()).add(node)

    def logged(self, at: Moment, node: int, event: LoggedEvent) -> None:
        if event.kind != "proven":
            return
        self._first_rounds.setdefault(node, event.round)
        self._holders.setdefault(event.round, set()).add(node)
        if at.true_ms // 1000 < event.round + self.epochs[0].settle // 2:
            self._prompt_holders.setdefault(event.round, set()).add(node)

    def caught_up(self, at: Moment, node: int, lacking_from: int | None) -> None:
        if self.byzantine or self._has_lost_volume or len(self.epochs) > 1:
            return
        params = self.epochs[0]
        if abs(at.wall_ms - at.true_ms) > params.skew * 1000 or node not in self._first_rounds:
            return
        complete_until = lacking_from or at.wall_ms // 1000 - params.settle
        for round_, holders in self._prompt_holders.items():
            is_claimed = self._first_rounds[node] < round_ < complete_until
            if is_claimed and len(holders) >= params.quorum and node not in self._holders[round_]:
                self.add_violation(at, node, "lacks a proven round, but is not catching up", round_)
        # The first inspection after the faults leaves time for two rounds and their settlement.
        is_late = self._faults_end_s is not None and complete_until < self._faults_end_s
        is_settling = node in self._holders.get(complete_until, ())
        if is_late and not is_settling:
            self.add_violation(at, node, "is still catching up", complete_until)
