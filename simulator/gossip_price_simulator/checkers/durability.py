"""Durability invariant: a report proven at an honest node is not lost while its disk survives.

Whatever happens to the table, once the database has been available for long enough it holds exactly
one valid row for each price of such a report, and all invalid rows are in quarantine. No valid row
is ever quarantined. After 7 days, a report that was stored once is never written again (AUDIT-6).

A node that has a settled report replaces its invalid rows in the transaction that quarantines them.
If a sweep finds one in another round, the valid row may come later, but it must come (AUDIT-3).
"""

from __future__ import annotations

from collections.abc import Mapping

from gossip_price_simulator.checkers.checker import Checker, Setting
from gossip_price_simulator.checkers.derivation import list_row_ids
from gossip_price_simulator.facts import Claim, LoggedEvent, Moment, Proven, Row

_KEPT_S = 7 * 86_400
#: A report this close to that age at a restart may expire before an audit can restore it.
_RESTORE_S = 30


class DurabilityChecker(Checker):
    """Checks that every report a node has proven ends up in the table as valid rows."""

    name = "keeping"
    diagnostic_kinds = frozenset(
        {"journal_failed", "journal_recovered", "proven", "settled", "stored"}
    )

    def __init__(self, setting: Setting) -> None:
        super().__init__(setting)
        self._stored: set[bytes] = set()
        #: IDs that currently hold an invalid row.
        self._false: set[bytes] = set()
        #: ID of the first row stored for each (pair, round).
        self._rounds: dict[tuple[str, int], bytes] = {}
        #: By node: the reports it has proven, and whether each one reached its disk.
        self._proven: dict[int, dict[bytes, bool]] = {}
        #: By node: the reports that have settled in its current process, which it may write.
        self._settled: dict[int, set[bytes]] = {}
        #: The fields and row IDs of each proven report.
        self._reports: dict[bytes, tuple[Claim, tuple[bytes, ...]]] = {}
        #: By node: the rounds of the reports that it has written or confirmed.
        self._finished: dict[int, set[int]] = {}
        #: By node: the round in which a sweep last found each invalid row.
        self._swept: dict[int, dict[bytes, int | None]] = {}
        #: By node: the rows that it has quarantined for a false round, with their reports.
        self._misdated: dict[int, dict[bytes, bytes]] = {}
        self._failing: set[int] = set()
        self._running: set[int] = set()
        self._faults_ended = False

    def faults_ended(self, at: Moment) -> None:
        # Reports proven from now on may still be unwritten when the run ends.
        self._faults_ended = True

    def began(self, at: Moment, node: int, *, lost_volume: bool) -> None:
        self._running.add(node)
        kept = {} if lost_volume else self._proven.get(node, {})
        # A restart loses the reports that could not be written to a full disk.
        oldest = at.wall_ms // 1000 - _KEPT_S + _RESTORE_S
        expired = {id_ for id_, (claim, _) in self._reports.items() if claim.round < oldest}
        self._proven[node] = {id_: True for id_ in kept if kept[id_] and id_ not in expired}
        self._failing.discard(node)
        self._settled[node] = set()
        self._swept[node] = {}
        misdated = self._misdated.get(node, {})
        self._misdated[node] = {
            id_: report for id_, report in misdated.items() if report in self._proven[node]
        }

    def ended(self, at: Moment, node: int) -> None:
        self._running.discard(node)

    def journaled(self, at: Moment, node: int, proven: Proven) -> None:
        params = self.params_by_epoch.get(proven.claim.epoch)
        if params is not None and proven.id not in self._reports:
            self._reports[proven.id] = proven.claim, list_row_ids(params, proven)

    def dropped(self, at: Moment, node: int, round_: int, id_: bytes) -> None:
        # The report is lost for good if no other disk holds it.
        self._proven[node].pop(id_, None)

    def logged(self, at: Moment, node: int, event: LoggedEvent) -> None:
        if event.kind == "journal_failed":
            self._failing.add(node)
        elif event.kind == "journal_recovered":
            self._failing.discard(node)
            self._proven[node] = dict.fromkeys(self._proven[node], True)
        elif event.kind == "settled":
            self._settled[node].add(event.id)
        elif event.kind == "stored":
            self._finished.setdefault(node, set()).add(event.round)
        elif event.kind == "proven" and not self._faults_ended:
            self._proven[node][event.id] = node not in self._failing

    def write_requested(self, at: Moment, node: int, rows: tuple[Row, ...]) -> None:
        for round_ in sorted({row.claim.round for row in rows}):
            if min(
                at.wall_ms, at.true_ms
            ) // 1000 - round_ > _KEPT_S and round_ in self._finished.get(node, ()):
                self.add_violation(at, node, "restored a round that is over 7 days old", round_)

    def inserted(self, at: Moment, node: int, rows: tuple[Row, ...]) -> None:
        for row in rows:
            claim = row.claim
            params = self.params_by_epoch.get(claim.epoch)
            if row.id in self._stored:
                self.add_violation(at, node, f"stored {row.id.hex()[:8]} twice")
            if row.id in self._false:
                self.add_violation(at, node, f"stored {row.id.hex()[:8]} over an invalid row")
            self._stored.add(row.id)
            if params is None or self.is_expired(params, claim.round):
                continue
            first = self._rounds.setdefault((row.pair, claim.round), row.id)
            if first != row.id and self.count_byzantine(params) <= params.faulty:
                text = f"stored two {row.pair} prices: {first.hex()[:8]} and {row.id.hex()[:8]}"
                self.add_violation(at, node, text, claim.round)

    def removed(self, at: Moment, ids: tuple[bytes, ...]) -> None:
        self._stored.difference_update(ids)

    def restored(self, at: Moment, true: tuple[bytes, ...], false: tuple[bytes, ...]) -> None:
        self._stored = set(true)
        self._false = set(false)

    def falsified(self, at: Moment, id_: bytes) -> None:
        self._stored.discard(id_)
        self._false.add(id_)

    def swept(self, at: Moment, node: int, claimed_rounds: Mapping[bytes, int | None]) -> None:
        self._swept[node].update(claimed_rounds)

    def corrected(
        self, at: Moment, node: int, moved: tuple[bytes, ...], put: tuple[Row, ...]
    ) -> None:
        settled = self._settled.get(node, ())
        report_by_row = {id_: report for report in settled for id_ in self._list_rows(report)}
        replaced = {row.id for row in put}
        for id_ in moved:
            if id_ in self._stored:
                self.add_violation(at, node, f"quarantined valid row {id_.hex()[:8]}")
            if id_ in report_by_row and id_ not in replaced:
                self._expect_repair(at, node, id_, report_by_row[id_])
            self._stored.discard(id_)
            self._false.discard(id_)

    def _expect_repair(self, at: Moment, node: int, id_: bytes, report: bytes) -> None:
        """Judge a row of a settled report that a node has quarantined without a replacement."""
        claim, _ = self._reports[report]
        if self._swept[node].get(id_, claim.round) == claim.round:
            text = f"quarantined {id_.hex()[:8]} without inserting the valid row"
            self.add_violation(at, node, text)
        else:
            self._misdated[node][id_] = report

    def is_satisfied(self) -> bool:
        return not (self._find_missing() or self._find_false() or self._find_unrepaired())

    def close(self, at: Moment) -> None:
        for id_, node in self._find_missing().items():
            round_ = self._reports[id_][0].round if id_ in self._reports else 0
            text = f"proved report {id_.hex()[:8]}, but not all of its rows are stored"
            self.add_violation(at, node, text, round_)
        for id_, node in self._find_unrepaired().items():
            text = f"quarantined {id_.hex()[:8]} for its round, and the valid row never came"
            self.add_violation(at, node, text)
        for id_ in sorted(self._find_false()):
            self.add_violation(at, -1, f"invalid row {id_.hex()[:8]} is still in the table")

    def _list_rows(self, report: bytes) -> tuple[bytes, ...]:
        """Return a report's row IDs."""
        return self._reports[report][1] if report in self._reports else ()

    def _find_false(self) -> set[bytes]:
        """Return the remaining invalid rows, provided an honest node is running to find them."""
        return self._false if self._running - self.byzantine else set()

    def _find_unrepaired(self) -> dict[bytes, int]:
        """Return the rows that a running node has quarantined for their round, and not replaced."""
        return {
            id_: node
            for node in sorted(self._running - self.byzantine)
            for id_, report in self._misdated[node].items()
            if id_ not in self._stored and self._may_write(node, report)
        }

    def _find_missing(self) -> dict[bytes, int]:
        """Return the reports with missing rows, each mapped to a node that proved it."""
        return {
            id_: node
            for node in sorted(self._running - self.byzantine)
            for id_ in self._proven[node]
            if not self._is_stored(id_) and self._may_write(node, id_)
        }

    def _is_stored(self, id_: bytes) -> bool:
        """Return whether all of a report's rows are stored; False if no journal has the report."""
        return id_ in self._reports and self._stored.issuperset(self._list_rows(id_))

    def _may_write(self, node: int, id_: bytes) -> bool:
        """Return whether a node is a member of the report's epoch or of the latest one."""
        address = self.setting.addresses[node]
        epochs = [self.epochs[-1]]
        if id_ in self._reports:
            epochs.append(self.params_by_epoch[self._reports[id_][0].epoch])
        return any(address in params.addresses for params in epochs)
