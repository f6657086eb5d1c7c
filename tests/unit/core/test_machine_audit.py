"""The audit restores missing rows and quarantines rows that fail verification."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import Any

import pytest
from msgspec.structs import replace

from gossip_price.core import events as ev
from gossip_price.core.audit import Audit, compute_page_reports, compute_page_rows
from gossip_price.core.audit_rules import RowStatus, classify_unknown
from gossip_price.core.events import DiagnosticKind, ProvenRecord
from gossip_price.core.limits import (
    AUDIT_FAILURES_MAX,
    AUDIT_PAUSE_MS,
    AUDIT_RECENT_EVERY_MS,
    AUDIT_RECENT_S,
    AUDIT_RETRY_MS,
    AUDIT_ROWS_MAX,
    AUDIT_SPREAD_MS,
    AUDIT_STATEMENT_TIMEOUT_MS,
    JOURNAL_AGE_S,
    RECEIPT_CHECK_INTERVAL_MS,
    WRITE_GATHER_MS,
    WRITER_DISCOVERY_MS,
)
from gossip_price.core.proof import make_rows
from gossip_price.core.types import FoundRow, Now, StoredRow
from gossip_price.core.write_queue import Settled, WriteQueue
from gossip_price.network.epochs import EpochChain
from gossip_price.ports import JournalError
from gossip_price.simulator.database import make_claim
from gossip_price.simulator.scheme import REAL, installed
from support.protocol.networks import PRICE, START, SampleNetwork, make_network
from support.protocol.world import STORE, World

HOUR_S = AUDIT_RECENT_EVERY_MS // 1000
NETWORK = make_network(4)
DOCUMENT = NETWORK.document
CHAIN = EpochChain([DOCUMENT])
ME, OTHER, *_ = DOCUMENT.addresses


def make_records(count: int, network: SampleNetwork = NETWORK) -> list[ProvenRecord]:
    return [network.record(network.signed(index, PRICE + index)) for index in range(count)]


RECORDS = make_records(8)
SETTLED = [Settled(record, DOCUMENT) for record in RECORDS]
ROWS = NETWORK.many_rows(8)


@pytest.fixture(autouse=True)
def cached_crypto() -> Iterator[None]:
    """Cache signature recovery, because all members verify the same hour of signatures."""
    with installed(REAL):
        yield


def get_reads(world: World, index: int) -> list[tuple[int, ev.ReadRows]]:
    return [(ms, one) for ms, one in world.nodes[index].audits if isinstance(one, ev.ReadRows)]


def collect(world: World, kind: DiagnosticKind) -> list[ev.Diagnostic]:
    return [diagnostic for node in world.nodes for diagnostic in node.get_diagnostics(kind)]


def run_network(*, seconds: int = 300, **options: Any) -> World:
    world = World(make_network(4), **options)
    world.run_until(START + seconds)
    return world


# --- missing and invalid rows -------------------------------------------------------------------


def test_rows_lost_in_a_backup_restore_are_rewritten() -> None:
    world = run_network(seconds=200)
    world.table.back_up()
    world.run_until(START + 400)
    before = dict(world.table.rows)
    world.server.restore_backup()
    assert len(world.table.rows) < len(before)
    world.run_until(START + 440)
    assert before.keys() <= world.table.rows.keys()


def test_only_one_member_rewrites_missing_rows() -> None:
    world = run_network(seconds=400)
    world.server.stop()
    lost = list(world.table.rows)[:20]
    for id_ in lost:
        world.table.remove(id_)
    statements = world.table.statements
    world.server.start()
    world.run_until(START + 440)
    assert set(lost) <= world.table.rows.keys()
    # One statement for the missing rows, and one for each round that settled meanwhile.
    assert world.table.statements - statements <= 4


def test_tampered_row_is_corrected_and_reported_within_an_hour() -> None:
    world = run_network()
    id_, row = next(iter(world.table.rows.items()))
    world.server.falsify(id_, replace(make_claim(row), price="1"))
    world.run_until(START + 300 + HOUR_S)
    assert world.table.rows[id_].report == row.report
    assert [(one, reason) for one, _, reason in world.table.quarantine] == [(id_, "wrong_root")]
    (reported,) = collect(world, DiagnosticKind.QUARANTINED)
    assert (reported.id, reported.reason) == (id_, "wrong_root")


def test_invalid_row_inserted_before_the_write_is_replaced() -> None:
    world = World(make_network(4))
    world.run_until(START + 20)
    (record, *_) = world.nodes[0].journal.proven.values()
    (row,) = make_rows(record, DOCUMENT, ME)
    world.server.falsify(row.id, make_claim(replace(row, price=5, signatures=())))
    world.run_until(START + 60)
    assert row.id not in world.table.rows, "the writer's INSERT hit the conflicting row"
    # The other members check the writer's receipt.
    world.run_until(START + 60 + RECEIPT_CHECK_INTERVAL_MS // 1000)
    assert world.table.rows[row.id].report == row.report
    assert [one for one, _, _ in world.table.quarantine] == [row.id]


def test_one_deleted_row_of_a_report_counts_as_one_missing_row() -> None:
    network = make_network(4, pairs=tuple(f"C{number:02}-USD" for number in range(50)))
    world = World(network)
    world.run_until(START + 100)
    assert len(world.table.rows) == 250
    world.server.stop()
    gone = next(iter(world.table.rows))
    world.table.remove(gone)
    world.server.start()
    world.run_until(START + 200)
    assert gone in world.table.rows
    (restored,) = collect(world, DiagnosticKind.RESTORED)
    assert restored.id == gone
    reported = {diagnostic.detail for diagnostic in collect(world, DiagnosticKind.AUDITED)}
    assert reported == {"0 missing, 0 invalid", "1 missing, 0 invalid"}


def test_unsettled_report_is_not_counted_as_missing() -> None:
    world = World(make_network(4))
    world.run_until(START + 17)
    world.server.stop()
    world.server.start()
    world.run_until(START + 29)
    assert get_reads(world, 0)
    assert world.table.statements == 0


def test_valid_row_of_an_unknown_report_is_not_quarantined() -> None:
    world = run_network(seconds=200, alive=[0, 1, 2])
    world.begin(3)
    world.run_until(START + 240)
    assert get_reads(world, 3)
    assert not world.table.quarantine


def test_unreadable_journal_fails_the_audit(monkeypatch: pytest.MonkeyPatch) -> None:
    world = run_network()

    def fail(after: object, limit: int) -> None:
        raise JournalError("disk I/O error")

    for node in world.nodes:
        monkeypatch.setattr(node.stepper._journal, "read_proven_range", fail)
    id_, row = next(iter(world.table.rows.items()))
    world.server.falsify(id_, replace(make_claim(row), price="1"))
    world.run_until(START + 300 + HOUR_S)
    assert not world.table.quarantine
    assert collect(world, DiagnosticKind.AUDIT_FAILED)


# --- scheduling and paging ----------------------------------------------------------------------


def test_members_audit_hourly_at_staggered_times() -> None:
    world = run_network(seconds=HOUR_S + 60)
    hour = range((START + 60) * 1000, (START + 60 + HOUR_S) * 1000)
    times = [[ms for ms, one in get_reads(world, i) if ms in hour and one.range] for i in range(4)]
    assert [len(mine) for mine in times] == [1, 1, 1, 1]
    assert len({mine[0] // 1_000 for mine in times}) == 4


def make_audit() -> tuple[Audit, WriteQueue]:
    queue = WriteQueue(ME, lambda store, mono_ms, among: among, lambda mono_ms: (ME,))
    audit = Audit(ME, queue, lambda id_: False)
    connect(audit, queue, 0)
    return audit, queue


def connect(audit: Audit, queue: WriteQueue, mono_ms: int) -> None:
    """Connect to the database and complete writer discovery."""
    queue.connect(STORE, at(mono_ms))
    queue.take_batch(at(mono_ms + WRITER_DISCOVERY_MS))
    audit.connect(STORE, at(mono_ms))


def at(mono_ms: int) -> Now:
    return Now(START * 1000 + mono_ms, mono_ms)


def advance(audit: Audit, mono_ms: int) -> list[ev.Effect]:
    return audit.advance(CHAIN, at(mono_ms), is_member=True)


def get_deadline_ms(audit: Audit) -> int:
    deadline_ms = audit.get_deadline_ms(is_member=True)
    assert deadline_ms is not None
    return deadline_ms


def as_found(rows: Sequence[StoredRow], **changes: Any) -> tuple[FoundRow, ...]:
    """Return the rows as a database read would, sorted by round and id."""
    ordered = sorted(rows, key=lambda row: (row.report.round, row.id))
    return tuple(FoundRow(row.id, replace(make_claim(row), **changes), "1") for row in ordered)


DUE_MS = 2 * WRITER_DISCOVERY_MS + AUDIT_SPREAD_MS


def begin_page(audit: Audit, mono_ms: int, records: Sequence[ProvenRecord] = ()) -> ev.ReadRows:
    (recall,) = advance(audit, mono_ms)
    assert isinstance(recall, ev.RecallRange)
    held = tuple(one for one in records if (one.signed.report.round, one.id) > recall.after)
    event = ev.RangeRecalled(recall.token, held[: recall.limit])
    (read,) = audit.handle_response(event, CHAIN, at(mono_ms))
    assert isinstance(read, ev.ReadRows)
    return read


def trigger_recheck(audit: Audit, read: ev.ReadRows, mono_ms: int) -> ev.ReadRows:
    """Respond with an empty page and return the follow-up read of the expected rows."""
    assert audit.handle_response(ev.RowsRead(read.token, ()), CHAIN, at(mono_ms)) == []
    assert get_deadline_ms(audit) <= mono_ms
    (again,) = advance(audit, mono_ms)
    assert isinstance(again, ev.ReadRows)
    return again


def test_recent_audit_follows_writer_discovery_after_a_reconnect() -> None:
    audit, queue = make_audit()
    assert advance(audit, 2 * WRITER_DISCOVERY_MS - 1) == []
    assert audit.advance(CHAIN, at(DUE_MS), is_member=False) == []
    queue.add(SETTLED[0], at(DUE_MS - WRITE_GATHER_MS))
    batch = queue.take_batch(at(DUE_MS))
    assert batch is not None
    assert advance(audit, DUE_MS) == [], "no audit while a batch is in flight"
    assert audit.get_deadline_ms(is_member=True) is None
    queue.handle_response(batch.reports)
    (recall,) = advance(audit, DUE_MS)
    assert isinstance(recall, ev.RecallRange)
    assert recall.after[0] == (START + DUE_MS // 1000) - AUDIT_RECENT_S - 1


def test_missing_recent_rows_trigger_a_full_audit() -> None:
    audit, queue = make_audit()
    read = begin_page(audit, DUE_MS, RECORDS)
    again = trigger_recheck(audit, read, DUE_MS)
    assert set(again.ids) == {row.id for row in ROWS}
    (reported,) = audit.handle_response(ev.RowsRead(again.token, ()), CHAIN, at(DUE_MS))
    assert isinstance(reported, ev.Diagnostic)
    assert (reported.kind, reported.detail) == (DiagnosticKind.AUDITED, "8 missing, 0 invalid")
    assert len(queue) == len(RECORDS)
    (recall,) = advance(audit, DUE_MS + AUDIT_PAUSE_MS)
    assert isinstance(recall, ev.RecallRange)
    assert recall.after[0] == (START * 1000 + DUE_MS + AUDIT_PAUSE_MS) // 1000 - JOURNAL_AGE_S - 1


def test_new_database_gets_a_full_audit() -> None:
    audit, _ = make_audit()
    audit.connect(b"T" * 32, at(0))
    (recall,) = advance(audit, DUE_MS)
    assert isinstance(recall, ev.RecallRange)
    assert recall.after[0] == (START + DUE_MS // 1000) - JOURNAL_AGE_S - 1


def test_one_page_is_in_flight_at_a_time_and_times_out() -> None:
    audit, _ = make_audit()
    read = begin_page(audit, DUE_MS)
    assert advance(audit, DUE_MS + 10) == []
    deadline_ms = get_deadline_ms(audit)
    assert deadline_ms == DUE_MS + AUDIT_STATEMENT_TIMEOUT_MS
    (reported,) = advance(audit, deadline_ms)
    assert isinstance(reported, ev.Diagnostic)
    assert reported.kind is DiagnosticKind.AUDIT_FAILED
    # A result that arrives after the timeout is ignored.
    assert audit.handle_response(ev.RowsRead(read.token, ()), CHAIN, at(deadline_ms)) == []


def test_failed_page_is_retried_until_the_limit_then_waits_for_the_next_audit() -> None:
    audit, _ = make_audit()
    mono_ms = DUE_MS
    for _ in range(AUDIT_FAILURES_MAX):
        read = begin_page(audit, mono_ms)
        audit.handle_response(ev.AuditFailed(read.token, "timeout"), CHAIN, at(mono_ms))
        assert advance(audit, mono_ms + AUDIT_RETRY_MS - 1) == []
        mono_ms += AUDIT_RETRY_MS
    deadline_ms = get_deadline_ms(audit)
    assert advance(audit, deadline_ms - 1) == []
    assert DUE_MS < deadline_ms <= DUE_MS + AUDIT_RECENT_EVERY_MS


def test_failure_count_resets_after_each_successful_page() -> None:
    audit, _ = make_audit()
    mono_ms = DUE_MS
    pages = AUDIT_FAILURES_MAX + 1
    rows = NETWORK.many_rows(AUDIT_ROWS_MAX * pages)
    for page in range(pages):
        read = begin_page(audit, mono_ms)
        audit.handle_response(ev.AuditFailed(read.token, "timeout"), CHAIN, at(mono_ms))
        mono_ms += AUDIT_RETRY_MS
        read = begin_page(audit, mono_ms)
        found = as_found(rows[page * AUDIT_ROWS_MAX : (page + 1) * AUDIT_ROWS_MAX])
        assert audit.handle_response(ev.RowsRead(read.token, found), CHAIN, at(mono_ms)) == []
        mono_ms += AUDIT_PAUSE_MS
    assert begin_page(audit, mono_ms).range is not None


def test_full_page_resumes_after_its_last_row_within_a_round() -> None:
    network = make_network(4, pairs=tuple(f"C{number:03}-USD" for number in range(300)))
    chain = EpochChain([network.document])
    assert (compute_page_rows(chain), compute_page_reports(chain)) == (AUDIT_ROWS_MAX, 1)
    records, rows = make_records(2, network), as_found(network.many_rows(1))
    audit, queue = make_audit()
    read: list[FoundRow] = []
    mono_ms = DUE_MS
    while len(read) < len(rows):
        (recall,) = audit.advance(chain, at(mono_ms), is_member=True)
        assert isinstance(recall, ev.RecallRange)
        assert (recall.after[0] < START, recall.limit) == (True, 1)
        event: ev.AuditEvent = ev.RangeRecalled(recall.token, tuple(records[:1]))
        (page,) = audit.handle_response(event, chain, at(mono_ms))
        assert isinstance(page, ev.ReadRows)
        assert page.range is not None
        behind = [row for row in rows if (START, row.id) > page.range.after]
        event = ev.RowsRead(page.token, tuple(behind[: page.range.limit]))
        assert audit.handle_response(event, chain, at(mono_ms)) == []
        read += event.rows
        mono_ms += AUDIT_PAUSE_MS
    assert tuple(read) == rows
    assert not len(queue), "nothing was missing"


def test_recheck_of_absent_rows_waits_for_the_write_in_flight() -> None:
    """A write may have started while the page was being read."""
    audit, queue = make_audit()
    read = begin_page(audit, DUE_MS, RECORDS[1:])
    queue.add(SETTLED[0], at(DUE_MS))
    batch = queue.take_batch(at(DUE_MS + WRITE_GATHER_MS))
    assert batch is not None
    assert audit.handle_response(ev.RowsRead(read.token, ()), CHAIN, at(DUE_MS)) == []
    assert advance(audit, DUE_MS + AUDIT_STATEMENT_TIMEOUT_MS) == []
    queue.handle_response(batch.reports)
    (again,) = advance(audit, DUE_MS + AUDIT_STATEMENT_TIMEOUT_MS)
    assert isinstance(again, ev.ReadRows)
    assert set(again.ids) == {row.id for row in ROWS[1:]}


def test_next_page_follows_a_successful_recheck() -> None:
    audit, _ = make_audit()
    count = compute_page_rows(CHAIN)
    again = trigger_recheck(audit, begin_page(audit, DUE_MS, make_records(count)), DUE_MS)
    found = as_found(NETWORK.many_rows(count))
    assert audit.handle_response(ev.RowsRead(again.token, found), CHAIN, at(DUE_MS)) == []
    (recall,) = advance(audit, DUE_MS + AUDIT_PAUSE_MS)
    assert isinstance(recall, ev.RecallRange)
    assert recall.after == (NETWORK.round(count - 1), b"\xff" * 32)


def test_disconnect_cancels_the_pending_recheck() -> None:
    audit, queue = make_audit()
    read = begin_page(audit, DUE_MS, RECORDS)
    assert audit.handle_response(ev.RowsRead(read.token, ()), CHAIN, at(DUE_MS)) == []
    audit.disconnect()
    connect(audit, queue, DUE_MS)
    deadline_ms = get_deadline_ms(audit)
    assert deadline_ms > DUE_MS
    assert begin_page(audit, deadline_ms).range is not None


def test_page_is_not_read_if_a_write_started_during_the_journal_read() -> None:
    audit, queue = make_audit()
    (recall,) = advance(audit, DUE_MS)
    assert isinstance(recall, ev.RecallRange)
    queue.add(SETTLED[0], at(DUE_MS))
    batch = queue.take_batch(at(DUE_MS + WRITE_GATHER_MS))
    assert batch is not None
    assert audit.handle_response(ev.RangeRecalled(recall.token, ()), CHAIN, at(DUE_MS)) == []
    queue.handle_response(batch.reports)
    assert begin_page(audit, DUE_MS).range is not None


def test_recurring_missing_rows_trigger_at_most_one_full_audit_per_hour() -> None:
    audit, queue = make_audit()
    full_audits = 0
    for begun_ms in range(0, AUDIT_RECENT_EVERY_MS - DUE_MS, AUDIT_RECENT_EVERY_MS // 12):
        # The same row is missing again after each reconnect.
        connect(audit, queue, begun_ms)
        mono_ms = begun_ms + DUE_MS
        again = trigger_recheck(audit, begin_page(audit, mono_ms, RECORDS[:1]), mono_ms)
        audit.handle_response(ev.RowsRead(again.token, ()), CHAIN, at(mono_ms))
        queue.finish([RECORDS[0].id])
        full_audits += bool(advance(audit, mono_ms + AUDIT_PAUSE_MS))
    assert full_audits == 1


def test_invalid_row_gets_no_replacement_before_its_report_settles() -> None:
    queue = WriteQueue(ME, lambda store, mono_ms, among: among, lambda mono_ms: (ME,))
    audit = Audit(ME, queue, lambda id_: id_ == RECORDS[0].id)
    connect(audit, queue, 0)
    read = begin_page(audit, DUE_MS, RECORDS[:2])
    audit.handle_response(ev.RowsRead(read.token, as_found(ROWS[:2], price="1")), CHAIN, at(DUE_MS))
    (correct,) = advance(audit, DUE_MS)
    assert isinstance(correct, ev.Correct)
    assert {one.id: one.replacement for one in correct.corrections} == {
        ROWS[0].id: None,
        ROWS[1].id: ROWS[1],
    }


def test_page_size_is_limited_by_rows_and_signatures() -> None:
    assert compute_page_rows(CHAIN) == AUDIT_ROWS_MAX
    assert compute_page_rows(EpochChain([make_network(256).document])) == 8


def test_rejected_correction_does_not_block_the_others() -> None:
    audit, _ = make_audit()
    read = begin_page(audit, DUE_MS)
    audit.handle_response(ev.RowsRead(read.token, as_found(ROWS[:4], price="1")), CHAIN, at(DUE_MS))
    poison, made = ROWS[2].id, set()
    while effects := advance(audit, DUE_MS):
        (effect,) = effects
        if not isinstance(effect, ev.Correct):
            break
        ids = tuple(one.id for one in effect.corrections)
        result: ev.AuditEvent = ev.Corrected(effect.token, ids, ids)
        if poison in ids:
            result = ev.AuditFailed(effect.token, "refused", is_refusal=True)
        else:
            made |= set(ids)
        audit.handle_response(result, CHAIN, at(DUE_MS))
    assert made == {row.id for row in ROWS[:4]} - {poison}


# --- receipt checks -----------------------------------------------------------------------------


def test_receipts_are_checked_together_within_a_minute() -> None:
    audit, queue = make_audit()
    begin_ms = 2 * WRITER_DISCOVERY_MS
    for settled in SETTLED:
        queue.add(settled, at(begin_ms))
        queue.record_receipt(settled.record.id, OTHER, begin_ms)
    assert audit.advance(CHAIN, at(begin_ms), is_member=False) == []
    due_ms = audit.get_deadline_ms(is_member=False)
    assert due_ms is not None
    assert begin_ms < due_ms <= begin_ms + RECEIPT_CHECK_INTERVAL_MS
    (check,) = audit.advance(CHAIN, at(due_ms), is_member=False)
    assert isinstance(check, ev.ReadRows)
    assert set(check.ids) == {row.id for row in ROWS}
    # Two rows are valid, one is invalid and the rest are missing.
    found = (*as_found(ROWS[:2]), *as_found(ROWS[2:3], price="1"))
    (reported,) = audit.handle_response(ev.RowsRead(check.token, found), CHAIN, at(due_ms))
    assert isinstance(reported, ev.Diagnostic)
    assert (reported.reason, reported.detail) == ("receipts", "5 missing, 1 invalid")
    assert reported.member == OTHER
    assert audit.take_found() == [record.id for record in RECORDS[:2]]
    assert audit.take_found() == []
    assert [queue.is_waiting(record.id) for record in RECORDS] == [False] * 3 + [True] * 5
    (correct,) = audit.advance(CHAIN, at(due_ms), is_member=False)
    assert isinstance(correct, ev.Correct)
    assert [one.replacement for one in correct.corrections] == [ROWS[2]]


def test_large_receipt_check_is_paged_with_pauses() -> None:
    network = make_network(4, pairs=tuple(f"C{number:03}-USD" for number in range(100)))
    chain = EpochChain([network.document])
    audit, queue = make_audit()
    for record in make_records(5, network):
        queue.add(Settled(record, network.document), at(2 * WRITER_DISCOVERY_MS), is_receipted=True)
    audit.advance(chain, at(2 * WRITER_DISCOVERY_MS), is_member=False)
    mono_ms = 0
    sizes: list[int] = []
    while (due_ms := audit.get_deadline_ms(is_member=False)) is not None:
        assert not sizes or due_ms == mono_ms + AUDIT_PAUSE_MS
        mono_ms = due_ms
        (check,) = audit.advance(chain, at(mono_ms), is_member=False)
        assert isinstance(check, ev.ReadRows)
        sizes.append(len(check.ids))
        rows = {row.id: row for row in network.many_rows(5)}
        event = ev.RowsRead(check.token, as_found([rows[id_] for id_ in check.ids]))
        assert audit.handle_response(event, chain, at(mono_ms)) == []
        queue.finish(audit.take_found())
    assert sizes == [200, 200, 100]
    assert not len(queue)


def test_failed_receipt_check_is_retried_after_a_minute() -> None:
    audit, queue = make_audit()
    queue.add(SETTLED[0], at(2 * WRITER_DISCOVERY_MS))
    queue.record_receipt(RECORDS[0].id, OTHER, 2 * WRITER_DISCOVERY_MS)
    times = []
    mono_ms = 2 * WRITER_DISCOVERY_MS
    for _ in range(3):
        audit.advance(CHAIN, at(mono_ms), is_member=False)
        mono_ms = audit.get_deadline_ms(is_member=False) or 0
        times.append(mono_ms)
        (check,) = audit.advance(CHAIN, at(mono_ms), is_member=False)
        assert isinstance(check, ev.ReadRows)
        audit.handle_response(ev.AuditFailed(check.token, "timeout"), CHAIN, at(mono_ms))
    assert [later - ms for ms, later in pairwise(times)] == [RECEIPT_CHECK_INTERVAL_MS] * 2


# --- rows of reports that this node has not proven ----------------------------------------------


def classify(
    row: StoredRow, chain: EpochChain = CHAIN, **changes: str | None
) -> tuple[RowStatus, str]:
    """Classify a row during round 11, with round 10 as the newest stored round."""
    claim, now = replace(make_claim(row), **changes), Now(NETWORK.round(11) * 1000, 0)
    classified = classify_unknown(claim, chain, frozenset({1}), NETWORK.round(10), now)
    return classified.status, classified.reason


def test_row_of_an_unknown_epoch_is_classified_by_the_newest_stored_round() -> None:
    """Honest members never return to an older epoch, so epochs cannot interleave their rounds."""
    theirs = NETWORK.follow(start_index=3)
    for index, status, reason in (
        (9, RowStatus.INVALID, "epoch_foreign"),
        (10, RowStatus.INVALID, "epoch_foreign"),
        (11, RowStatus.LEFT_ALONE, "unknown_epoch"),
        (12, RowStatus.INVALID, "epoch_foreign"),  # a future round
    ):
        (row,) = theirs.rows(theirs.signed(index - 3))
        assert classify(row) == (status, reason), index
        assert classify(row, EpochChain([DOCUMENT, theirs.document])) == (RowStatus.VALID, "")


def test_row_before_the_first_known_epoch_is_left_alone() -> None:
    later = NETWORK.follow(start_index=5)
    chain = EpochChain([later.document])
    assert classify(ROWS[4], chain) == (RowStatus.LEFT_ALONE, "unknown_epoch")
    assert classify(ROWS[6], chain) == (RowStatus.INVALID, "epoch_foreign")


@pytest.mark.parametrize("epoch", [None, "", "0x" + "00" * 32])
def test_row_without_an_epoch_is_invalid(epoch: str | None) -> None:
    assert classify(ROWS[0], epoch=epoch) == (RowStatus.INVALID, "epoch_foreign")


def test_row_with_an_unknown_protocol_is_always_left_alone() -> None:
    document = replace(DOCUMENT, protocol=3)
    network = SampleNetwork(document, NETWORK.signing_secrets, NETWORK.identity_secrets)
    (row,) = network.many_rows(1)
    chain = EpochChain([document])
    assert classify(row, chain) == (RowStatus.LEFT_ALONE, "unknown_protocol")
    assert classify(row, chain, price="1") == (RowStatus.LEFT_ALONE, "unknown_protocol")


def test_report_in_the_write_queue_is_not_counted_as_missing() -> None:
    world = World(make_network(4))
    world.run_until(START + 20)
    (record, *_) = world.nodes[0].journal.proven.values()
    (row,) = make_rows(record, DOCUMENT, ME)
    world.table.poison.add(row.id)
    world.run_until(START + 20 + HOUR_S)
    assert row.id not in world.table.rows
    audited = collect(world, DiagnosticKind.AUDITED)
    assert audited
    # Only members that tried the write know why the row is absent.
    tried = {node.index for node in world.nodes if node.get_diagnostics(DiagnosticKind.POISON)}
    assert tried
    for index in tried:
        reported = {
            diagnostic.detail
            for diagnostic in world.nodes[index].get_diagnostics(DiagnosticKind.AUDITED)
        }
        assert reported == {"0 missing, 0 invalid"}
