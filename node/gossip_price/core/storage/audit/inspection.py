"""The steps that all audits share: compare digests, look up rows and correct them.

A procedure that needs the journal or the database is a generator. It yields a `Step` and is resumed
with the resulting event, so it reads in execution order and still does no I/O.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from gossip_price.core import events as ev
from gossip_price.core.events import Diagnostic, DiagnosticKind, Effect
from gossip_price.core.limits import (
    AUDIT_DIGEST_ROWS_MAX,
    AUDIT_FAILURES_MAX,
    AUDIT_PAUSE_MS,
    AUDIT_READ_MS,
    AUDIT_RETRY_MS,
    AUDIT_SKIPS_MAX,
    JOURNAL_AGE_S,
)
from gossip_price.core.storage.audit.cache import ConfirmedDigests
from gossip_price.core.storage.audit.pages import compute_page_rows
from gossip_price.core.storage.audit.rules import (
    Classification,
    RowStatus,
    classify_known,
    classify_packed,
    classify_unknown,
    matches_digest,
    matches_packed,
    verify_packed,
)
from gossip_price.core.storage.write_queue import Settled, WriteQueue
from gossip_price.network.document import INTEGER_MAX, Document
from gossip_price.network.epochs import EpochChain
from gossip_price.proofs.proof import make_rows
from gossip_price.proofs.types import (
    Correction,
    FoundPacked,
    FoundRow,
    Now,
    ProvenRecord,
    Report,
    ReportDigest,
    StoredRow,
)


class Step(NamedTuple):
    """A statement or journal read to run after a delay, or only the delay if `effect` is None.

    The scheduler sets the effect's token.
    """

    effect: ev.AuditEffect | None
    delay_ms: int = 0


type Steps[T] = Generator[Step, ev.AuditEvent | None, T]
Expected = Mapping[bytes, tuple[StoredRow, Document]]
"""The correct row and its epoch, by row id."""


class AbandonedError(Exception):
    """The journal or the database has failed too often for this audit to continue."""


class AuditContext:
    """What all audits share: the node's components, the current time and the pending output."""

    chain: EpochChain
    now: Now

    def __init__(
        self,
        me: bytes,
        queue: WriteQueue,
        is_unsettled: Callable[[bytes], bool],
        protocols: frozenset[int],
    ) -> None:
        self.me = me
        self.queue = queue
        self.is_unsettled = is_unsettled
        self.protocols = protocols
        self.confirmed = ConfirmedDigests()
        self.page_rows_max = AUDIT_DIGEST_ROWS_MAX
        #: The start of an epoch that a quorum has handed over to, but the network file lacks.
        self.unknown_from = INTEGER_MAX
        self.effects: list[Effect] = []
        #: Ids of the reports that a receipt check has confirmed.
        self.found: list[bytes] = []

    def update(self, chain: EpochChain, now: Now) -> None:
        """Set the epochs and the time that procedures see when they resume."""
        self.chain = chain
        self.now = now

    def take_effects(self) -> list[Effect]:
        """Return and clear the pending effects."""
        effects = self.effects
        self.effects = []
        return effects

    @property
    def oldest_round(self) -> int:
        """The oldest round that a scan may restore, since retention may delete older ones."""
        return max(0, self.now.wall_ms // 1000 - JOURNAL_AGE_S)


class Comparison(NamedTuple):
    """The result of comparing a page of digests with known reports.

    `absent` is the subset of `unconfirmed` that has nothing at all in the page. `unexplained` holds
    the rounds of everything in the page that did not match a known report.
    """

    confirmed: list[Settled]
    unconfirmed: list[Settled]
    absent: list[Settled]
    unexplained: set[int]


class Inspection:
    """The statements and counts of one scan or receipt check.

    A scan retries a failing read before it skips it. A receipt check tries it once, and requeues
    only the reports that are still in the write queue.
    """

    def __init__(self, context: AuditContext, *, is_scan: bool = True) -> None:
        self.context = context
        self._is_scan = is_scan
        self._failures = 0
        #: The delay before the next step.
        self._delay_ms = 0
        self.rows = 0
        self.missing = 0
        self.invalid = 0
        self.is_complete = True

    # --- Statements -----------------------------------------------------------------------------

    def pause(self) -> None:
        """Leave the database and the event loop free for a moment before the next step."""
        self._delay_ms = max(self._delay_ms, AUDIT_PAUSE_MS)

    def request(self, effect: ev.AuditEffect | None) -> Steps[ev.AuditEvent | None]:
        """Run one step after any pending delay, and return its result."""
        delay_ms = self._delay_ms
        self._delay_ms = 0
        return (yield Step(effect, delay_ms))

    def try_read[R: (ev.DigestsRead, ev.RowsRead)](
        self, effect: ev.AuditEffect, kind: type[R]
    ) -> Steps[R | None]:
        """Run a read once, and return None if it fails. Raises AbandonedError."""
        event = yield from self.request(effect)
        if isinstance(event, kind):
            self._failures = 0
            return event
        self._fail(event)
        if self._failures >= AUDIT_FAILURES_MAX * AUDIT_SKIPS_MAX:
            raise AbandonedError
        return None

    def read[R: (ev.DigestsRead, ev.RowsRead)](
        self, effect: ev.AuditEffect, kind: type[R]
    ) -> Steps[R | None]:
        """Run a read with retries, and return None if it is skipped. Raises AbandonedError."""
        for _ in range(AUDIT_FAILURES_MAX if self._is_scan else 1):
            result = yield from self.try_read(effect, kind)
            if result is not None:
                return result
        self.is_complete = False
        return None

    def recall(
        self, first: int, last: int, reports: int
    ) -> Steps[tuple[list[Settled], frozenset[bytes], int]]:
        """Read about `reports` reports from the journal, in whole rounds from `last` downwards.

        Returns the settled reports, the ids that the journal does not list as stored, and the
        oldest round covered, which is at least `first`. Raises AbandonedError.
        """
        failures = 0
        while failures < AUDIT_FAILURES_MAX:
            event = yield from self.request(ev.RecallRange(0, first, last, reports + 1))
            if not isinstance(event, ev.RangeRecalled) or event.records is None:
                # An unreadable journal must not pass for an empty one.
                failures += 1
                self._fail(event)
            elif len(event.records) <= reports:
                return self._list_known(event.records), event.unstored, first
            else:
                cut = event.records[-1].signed.report.round
                whole = [one for one in event.records if one.signed.report.round > cut]
                if whole:
                    return self._list_known(whole), event.unstored, cut + 1
                reports *= 2
        raise AbandonedError

    def _list_known(self, records: Iterable[ProvenRecord]) -> list[Settled]:
        """Return the reports of supported epochs, except those that may not be written yet."""
        context = self.context
        known = []
        for record in records:
            document = context.chain.find(record.signed.report.epoch)
            is_supported = document is not None and document.protocol in context.protocols
            if document is not None and is_supported and not context.is_unsettled(record.id):
                known.append(Settled(record, document))
        return known

    def _fail(self, event: ev.AuditEvent | None) -> None:
        self._failures += 1
        self._delay_ms = AUDIT_RETRY_MS
        self.report_failure(event.reason if isinstance(event, ev.AuditFailed) else "journal")

    # --- Known reports --------------------------------------------------------------------------

    def compare(self, known: Sequence[Settled], page: ev.DigestsRead, first: int = 0) -> Comparison:
        """Compare known reports with the page's rounds from `first` on, in both tiers (AUDIT-4)."""
        digests = {(one.round, one.epoch, one.root): one for one in page.digests}
        packed = {one.report: one for one in page.packed}
        result = Comparison([], [], [], set())
        for settled in known:
            report = settled.record.signed.report
            digest = digests.pop((report.round, *_format_hashes(report)), None)
            found = packed.pop(report, None)
            matches = []
            if digest is not None:
                matches.append(self._matches(digest, settled))
            if found is not None:
                matches.append(matches_packed(found, *settled))
            if not all(matches):
                result.unexplained.add(report.round)
            if any(matches):
                result.confirmed.append(settled)
                self.rows += digest.rows if digest and matches[0] else settled.count_prices()
            else:
                result.unconfirmed.append(settled)
            if not matches:
                result.absent.append(settled)
        rounds = [*(key[0] for key in digests), *(report.round for report in packed)]
        result.unexplained.update(round_ for round_ in rounds if round_ >= first)
        return result

    def _matches(self, digest: ReportDigest, settled: Settled) -> bool:
        context = self.context
        if digest in context.confirmed:
            return True
        is_match = matches_digest(digest, *settled)
        if is_match:
            context.confirmed.add(digest, context.oldest_round)
        return is_match

    def look_up(self, known: Sequence[Settled]) -> Steps[list[Settled]]:
        """Read reports by row id, correct them and requeue those with missing rows.

        Returns the reports that were complete and valid. An id finds a row even if its round was
        altered, and no other row can slow the lookup down.
        """
        valid = []
        for group in _group(known, compute_page_rows(self.context.chain)):
            valid += yield from self._look_up_group(group)
        return valid

    def _look_up_group(self, group: Sequence[Settled]) -> Steps[list[Settled]]:
        queue = self.context.queue
        # This node may write a waiting report between two statements.
        group = [one for one in group if not queue.is_waiting(one.record.id)]
        expected = self.expect(group)
        ids = tuple(expected)
        size = compute_page_rows(self.context.chain)
        seen: set[bytes] = set()
        invalid: set[bytes] = set()
        packed: tuple[FoundPacked, ...] = ()
        for start in range(0, len(ids), size):
            # Compaction only moves rows into the packed tier, so reading that tier last finds them.
            is_last = start + size >= len(ids)
            reports = tuple(one.record.signed.report for one in group if is_last)
            effect = ev.ReadRows(0, None, ids[start : start + size], AUDIT_READ_MS, reports)
            result = yield from self.read(effect, ev.RowsRead)
            if result is None:
                return []
            seen.update(found.id for found in result.rows)
            invalid |= yield from self.check_rows(result.rows, expected)
            packed = result.packed
        is_packed = yield from self.check_packed(packed, group)
        if is_packed is None:
            return []  # The database skips the rows of a report until its packed row is gone.
        absent: dict[Report, int] = {}
        for id_ in expected.keys() - seen:
            report = expected[id_][0].report
            absent[report] = absent.get(report, 0) + 1
        damaged = {expected[id_][0].report for id_ in invalid}
        valid = []
        for settled in group:
            report = settled.record.signed.report
            if report in absent and not is_packed.get(report):
                if not queue.is_waiting(settled.record.id):
                    # An invalid packed row has been counted already.
                    self.missing += 0 if report in is_packed else absent[report]
                    yield from self._requeue(settled)
            elif report not in damaged and is_packed.get(report, True):
                valid.append(settled)
        return valid

    def expect(self, known: Iterable[Settled]) -> Expected:
        """Return the correct rows of these reports."""
        me = self.context.me
        return {row.id: (row, one.document) for one in known for row in make_rows(*one, me)}

    def _requeue(self, settled: Settled) -> Steps[None]:
        """Queue a report for writing, after waiting for room in the write queue."""
        queue = self.context.queue
        if not self._is_scan and settled.record.id not in queue:
            # It was written or evicted meanwhile. Only this check can make room, so it cannot wait.
            return
        while settled.record.id not in queue and not queue.has_room_for_missing:
            self.pause()
            yield from self.request(None)
        queue.add_missing(settled, self.context.now)

    # --- Corrections ----------------------------------------------------------------------------

    def check_rows(self, rows: Sequence[FoundRow], expected: Expected) -> Steps[set[bytes]]:
        """Classify rows, correct the invalid ones and return their ids (AUDIT-3)."""
        context = self.context
        corrections = []
        for found in rows:
            row, document = expected.get(found.id, (None, None))
            if row is not None and document is not None:
                result = classify_known(found.claim, row, document)
            else:
                result = classify_unknown(found.claim, *self._describe_knowledge())
            if self._is_invalid(found.id, result):
                corrections.append(
                    Correction(found.id, found.version, result.reason, row, context.me)
                )
        yield from self._correct(corrections)
        if rows:
            self.pause()
        return {one.id for one in corrections}

    def check_packed(
        self, packed: Sequence[FoundPacked], known: Iterable[Settled] = ()
    ) -> Steps[dict[Report, bool] | None]:
        """Classify packed rows and quarantine the invalid ones.

        Returns whether each was kept, or None if an invalid one could not be removed.
        """
        documents = {one.record.signed.report: one.document for one in known}
        context = self.context
        corrections = {}
        for found in packed:
            id_ = found.report.compute_id(context.chain.separator)
            if found.report in documents:
                result = verify_packed(found, documents[found.report])
            else:
                result = classify_packed(found, *self._describe_knowledge())
            if self._is_invalid(id_, result):
                corrections[found.report] = Correction(
                    id_, found.version, result.reason, None, context.me, found.report.round
                )
        is_done = yield from self._correct(list(corrections.values()))
        return {one.report: one.report not in corrections for one in packed} if is_done else None

    def _describe_knowledge(self) -> tuple[EpochChain, frozenset[int], int, Now]:
        context = self.context
        # Members that were restored without that epoch have stored rounds after its start.
        stored_round = min(context.queue.stored_round, context.unknown_from - 1)
        return context.chain, context.protocols, stored_round, context.now

    def _is_invalid(self, id_: bytes, result: Classification) -> bool:
        if result.status is RowStatus.LEFT_ALONE:
            self._report_row(DiagnosticKind.LEFT_ALONE, id_, result.reason)
        self.invalid += result.status is RowStatus.INVALID
        return result.status is RowStatus.INVALID

    def _correct(self, corrections: Sequence[Correction]) -> Steps[bool]:
        """Apply corrections and return whether all of them succeeded.

        A rejected batch is bisected, so that one row does not block the rest. Nothing is retried,
        because the next scan finds the row again.
        """
        if not corrections:
            return True
        event = yield from self.request(ev.Correct(0, tuple(corrections)))
        if isinstance(event, ev.Corrected):
            reasons = {one.id: one.reason for one in corrections}
            for id_ in event.moved:
                self._report_row(DiagnosticKind.QUARANTINED, id_, reasons[id_])
            for id_ in event.inserted:
                self._report_row(DiagnosticKind.RESTORED, id_)
            return True
        if not isinstance(event, ev.AuditFailed) or not event.is_refusal:
            self._fail(event)
        elif len(corrections) == 1:
            self.report_failure(event.reason)
        else:
            middle = len(corrections) // 2
            is_done = yield from self._correct(corrections[:middle])
            return (yield from self._correct(corrections[middle:])) and is_done
        return False

    # --- Diagnostics ----------------------------------------------------------------------------

    def report_result(self, scope: str, member: bytes = b"") -> None:
        """Emit the counts of a finished audit. `member` is the writer of a false receipt."""
        detail = f"{self.missing} missing, {self.invalid} invalid"
        self.context.effects.append(
            Diagnostic(
                DiagnosticKind.AUDITED, count=self.rows, reason=scope, detail=detail, member=member
            )
        )

    def report_failure(self, detail: str) -> None:
        """Emit the cause of a failure."""
        self.context.effects.append(Diagnostic(DiagnosticKind.AUDIT_FAILED, detail=detail))

    def _report_row(self, kind: DiagnosticKind, id_: bytes, reason: str = "") -> None:
        self.context.effects.append(Diagnostic(kind, id=id_, reason=reason))


def _format_hashes(report: Report) -> tuple[str, str]:
    return "0x" + report.epoch.hex(), "0x" + report.prices.hex()


def _group(known: Iterable[Settled], rows_max: int) -> Iterator[list[Settled]]:
    """Split reports into groups of up to `rows_max` rows. A larger report is its own group."""
    group: list[Settled] = []
    rows = 0
    for settled in known:
        if group and rows + settled.count_rows() > rows_max:
            yield group
            group = []
            rows = 0
        group.append(settled)
        rows += settled.count_rows()
    if group:
        yield group
