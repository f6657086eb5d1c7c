"""The write queue decides which settled reports this member writes, and when."""

from __future__ import annotations

from msgspec.structs import replace

from gossip_price.core.events import Write
from gossip_price.core.limits import (
    BATCH_ROWS_MAX,
    POISON_RETRY_MS,
    RECEIPT_DISTRUST_MS,
    WRITER_DISCOVERY_MS,
    WRITER_STEP_MS,
)
from gossip_price.core.quorum import estimate_bytes
from gossip_price.core.storage.write_queue import Settled, WriteQueue
from gossip_price.proofs.types import Now
from support.protocol.networks import PRICE, START, SampleNetwork, make_network

ME = b"m" * 20
OTHER = b"o" * 20
STORE = b"S" * 32
NETWORK = make_network(4)


def make_settled(count: int, network: SampleNetwork = NETWORK) -> list[Settled]:
    return [
        Settled(network.record(network.signed(index, PRICE + index)), network.document)
        for index in range(count)
    ]


REPORTS = make_settled(20)
IDS = [one.record.id for one in REPORTS]


def at(mono_ms: int) -> Now:
    return Now(START * 1000 + mono_ms, mono_ms)


def make_queue(*others: bytes, up: bool = True) -> WriteQueue:
    queue = WriteQueue(ME, lambda store, mono_ms, among: among, lambda mono_ms: (ME, *others))
    if up:
        queue.connect(STORE, at(0))
        queue.take_batch(at(WRITER_DISCOVERY_MS))
    return queue


def take(queue: WriteQueue, mono_ms: int) -> tuple[bytes, ...]:
    """Return the report ids of the batch that is due, if any."""
    batch = queue.take_batch(at(mono_ms))
    return () if batch is None else batch.reports


def finish(queue: WriteQueue, ids: tuple[bytes, ...]) -> None:
    """Complete a successful write of these reports."""
    queue.handle_response(ids)
    queue.finish(ids)


def test_report_is_written_in_one_batch_with_rows_sorted_by_id() -> None:
    network = make_network(4, pairs=tuple(f"C{n:02}-USD" for n in range(50)))
    (settled,) = make_settled(1, network)
    queue = make_queue()
    queue.add(settled, at(5_000))
    batch = queue.take_batch(at(6_000))
    assert isinstance(batch, Write)
    assert batch.reports == (settled.record.id,)
    assert {row.pair for row in batch.rows} == set(network.document.pairs)
    assert list(batch.rows) == sorted(batch.rows, key=lambda row: row.id)


def test_report_with_a_receipt_is_written_only_if_the_audit_finds_it_missing() -> None:
    queue = make_queue()
    for settled in REPORTS[:2]:
        queue.add(settled, at(5_000))
        queue.record_receipt(settled.record.id, OTHER, 5_000)
    assert list(queue.receipted) == IDS[:2]
    assert queue.list_unstored() == []
    assert queue.get_deadline_ms() is None
    assert queue.finish(IDS[:1]) == REPORTS[:1], "the audit found its rows"
    queue.add_missing(REPORTS[1], at(60_000))
    assert queue.is_waiting(IDS[1])
    assert take(queue, 61_000) == (IDS[1],)


def test_writers_receipts_are_ignored_for_an_hour_after_a_false_one() -> None:
    queue = make_queue()
    for settled in REPORTS[:3]:
        queue.add(settled, at(5_000))
    queue.record_receipt(IDS[0], OTHER, 5_000)
    queue.add_missing(REPORTS[0], at(60_000))
    for id_ in IDS[:2]:
        queue.record_receipt(id_, OTHER, 60_000)
    assert queue.receipted == {}
    queue.record_receipt(IDS[1], b"x" * 20, 60_000)
    queue.record_receipt(IDS[2], OTHER, 60_000 + RECEIPT_DISTRUST_MS)
    assert list(queue.receipted) == IDS[1:3]


def test_ignores_a_receipt_for_a_report_that_is_not_queued() -> None:
    queue = make_queue()
    queue.record_receipt(IDS[0], OTHER, 0)
    queue.add(REPORTS[0], at(5_000))
    assert take(queue, 6_000) == (IDS[0],)


def test_writes_wait_for_writer_discovery_after_an_outage() -> None:
    queue = make_queue(up=False)
    for settled in REPORTS:
        queue.add(settled, at(0))
    assert queue.get_deadline_ms() is None
    queue.connect(STORE, at(1_000))
    assert queue.get_deadline_ms() == 1_000 + WRITER_DISCOVERY_MS
    assert take(queue, 1_000 + WRITER_DISCOVERY_MS - 1) == ()
    assert len(take(queue, 1_000 + WRITER_DISCOVERY_MS)) == len(REPORTS)


def test_removed_member_without_peers_writes_after_all_members() -> None:
    roster = tuple(bytes([index]) * 20 for index in range(4))
    delays = set()
    for number in range(16):
        removed = bytes([100 + number]) * 20
        queue = WriteQueue(removed, lambda store, mono_ms, among: [], lambda mono_ms: roster)
        queue.connect(STORE, at(0))
        queue.add(REPORTS[0], at(0))
        queue.take_batch(at(WRITER_DISCOVERY_MS))
        due_ms = queue.get_deadline_ms()
        assert due_ms is not None
        delays.add(due_ms - WRITER_DISCOVERY_MS)
    assert min(delays) >= 4 * WRITER_STEP_MS
    assert max(delays) <= 8 * WRITER_STEP_MS
    assert len(delays) > 1  # removed members are also staggered among themselves


def test_report_settled_during_writer_discovery_also_waits() -> None:
    queue = make_queue(up=False)
    queue.connect(STORE, at(0))
    queue.add(REPORTS[0], at(100))
    assert take(queue, WRITER_DISCOVERY_MS - 1) == ()
    assert take(queue, WRITER_DISCOVERY_MS) == (IDS[0],)


def test_result_from_before_an_outage_does_not_complete_a_later_batch() -> None:
    queue = make_queue()
    for settled in REPORTS[:2]:
        queue.add(settled, at(4_000))
    before = take(queue, 9_000)
    queue.disconnect()
    queue.connect(STORE, at(10_000))
    queue.add(REPORTS[2], at(10_000))
    after = take(queue, 20_000)
    assert len(after) == 3
    assert not queue.handle_response(before)
    assert [one.record.id for one in queue.finish(before)] == list(before)
    queue.add(REPORTS[3], at(20_000))
    assert take(queue, 99_000) == ()
    assert queue.refuse(before, 20_000) is None
    assert take(queue, 99_000) == ()
    finish(queue, after)
    assert take(queue, 99_000) == (IDS[3],)


def test_rejected_batch_is_bisected_down_to_one_report() -> None:
    queue = make_queue()
    for settled in REPORTS[:8]:
        queue.add(settled, at(4_000))
    poison = IDS[5]
    written = set()
    refusals = 0
    while ids := take(queue, 9_000):
        if poison in ids:
            refusals += 1
            assert queue.refuse(ids, 9_000) == (poison if ids == (poison,) else None)
        else:
            finish(queue, ids)
            written |= set(ids)
    assert written == set(IDS[:8]) - {poison}
    assert refusals == 4
    assert queue.is_waiting(poison)


def test_batch_has_as_many_whole_reports_as_fit_and_at_least_one() -> None:
    for pairs, sizes in ((100, [2, 2, 1]), (BATCH_ROWS_MAX + 1, [1, 1, 1, 1, 1])):
        network = make_network(4, pairs=tuple(f"C{n:03}-USD" for n in range(pairs)))
        queue = make_queue()
        for settled in make_settled(5, network):
            queue.add(settled, at(4_000))
        found = []
        while ids := take(queue, 9_000):
            found.append(len(ids))
            finish(queue, ids)
        assert found == sizes


def test_rejected_report_is_retried_after_the_poison_delay() -> None:
    queue = make_queue()
    queue.add(REPORTS[0], at(5_000))
    ids = take(queue, 6_000)
    assert queue.refuse(ids, 6_000) == IDS[0]
    assert queue.get_deadline_ms() == 6_000 + POISON_RETRY_MS
    assert take(queue, 6_000 + POISON_RETRY_MS - 1) == ()
    assert take(queue, 6_000 + POISON_RETRY_MS) == ids


def test_report_rejected_by_one_database_is_retried_on_the_next() -> None:
    queue = make_queue()
    queue.add(REPORTS[0], at(5_000))
    assert queue.refuse(take(queue, 6_000), 6_000) == IDS[0]
    queue.connect(b"T" * 32, at(7_000))
    assert take(queue, 7_000 + WRITER_DISCOVERY_MS) == (IDS[0],)


def test_oldest_reports_are_evicted_to_stay_within_the_budget() -> None:
    queue = make_queue(up=False)
    queue.bytes_max = 2 * estimate_bytes(REPORTS[0].record.signed)
    for settled in REPORTS[:3]:
        queue.add(settled, at(0))
    assert queue.list_unstored() == REPORTS[1:3]
    assert (queue.take_evicted(), queue.overflow.unstored) == (IDS[:1], 1)
    assert not queue.has_room
    queue.finish(IDS[1:3])
    assert queue.has_room


def test_fresh_report_is_written_before_a_backlog_that_was_due_earlier() -> None:
    queue = make_queue()
    *backlog, fresh = make_settled(BATCH_ROWS_MAX + 2)
    for settled in backlog:
        queue.add_missing(settled, at(5_000))
    queue.add(
        Settled(replace(fresh.record, last_signed_ms=at(0).wall_ms), fresh.document), at(6_000)
    )
    assert take(queue, 7_000)[0] == fresh.record.id


def test_rejected_report_leaves_a_crowded_queue_until_its_retry() -> None:
    queue = make_queue()
    queue.bytes_max = 2 * estimate_bytes(REPORTS[0].record.signed)
    queue.add(REPORTS[0], at(5_000))
    assert queue.refuse(take(queue, 6_000), 6_000) == IDS[0]
    assert queue.has_room
    assert queue.overflow.get_deadline_ms() == 6_000 + POISON_RETRY_MS


def test_stored_round_does_not_advance_on_a_receipt() -> None:
    queue = make_queue()
    for settled in REPORTS[:3]:
        queue.add(settled, at(5_000))
    queue.record_receipt(IDS[2], OTHER, 5_000)
    assert queue.stored_round == 0
    queue.finish(IDS[:2])
    assert queue.stored_round == NETWORK.round(1)
