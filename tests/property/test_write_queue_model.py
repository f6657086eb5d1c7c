"""The write queue never loses a report and never has two batches in flight."""

from __future__ import annotations

from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, invariant, precondition, rule

from gossip_price.core.limits import POISON_RETRY_MS
from gossip_price.core.storage.write_queue import Settled, WriteQueue
from gossip_price.proofs.types import Now
from support.project.property_settings import examples
from support.protocol.networks import PRICE, START, make_network

ME = b"m" * 20
OTHER = b"o" * 20
STORES = (b"S" * 32, b"T" * 32)
NETWORK = make_network(4)
REPORTS = [
    Settled(NETWORK.record(NETWORK.signed(index, PRICE + index)), NETWORK.document)
    for index in range(12)
]
IDS = [one.record.id for one in REPORTS]


class WriteQueueMachine(RuleBasedStateMachine):
    """Interleaves database outages, rejected rows, true and false receipts, and elapsed time."""

    def __init__(self) -> None:
        super().__init__()
        self.queue = WriteQueue(
            ME, lambda store, mono_ms, among: among, lambda mono_ms: (ME, OTHER)
        )
        self.mono_ms = 1_000
        self.added: set[bytes] = set()
        #: Reports that are in the database, written by this member or another.
        self.stored: set[bytes] = set()
        self.done: set[bytes] = set()
        self.in_flight: tuple[bytes, ...] = ()
        self.poison = {IDS[4]}

    def now(self) -> Now:
        return Now(START * 1000 + self.mono_ms, self.mono_ms)

    @rule(number=st.integers(0, 11), is_receipted=st.booleans())
    def settle(self, number: int, is_receipted: bool) -> None:
        if IDS[number] not in self.added:
            self.added.add(IDS[number])
            self.queue.add(REPORTS[number], self.now(), is_receipted=is_receipted)

    @rule(number=st.integers(0, 11), is_true=st.booleans())
    def record_receipt(self, number: int, is_true: bool) -> None:
        if is_true:
            self.stored.add(IDS[number])
        self.queue.record_receipt(IDS[number], OTHER, self.mono_ms)

    @rule()
    def check_receipts(self) -> None:
        """Check the rows that receipts claim, as the audit does."""
        for id_ in tuple(self.queue.receipted):
            if id_ in self.stored:
                self.queue.finish([id_])
                self.done.add(id_)
            else:
                self.queue.add_missing(REPORTS[IDS.index(id_)], self.now())

    @rule(store=st.sampled_from(STORES))
    def connect_store(self, store: bytes) -> None:
        self.in_flight = ()
        self.queue.connect(store, self.now())

    @rule()
    def disconnect_store(self) -> None:
        self.in_flight = ()
        self.queue.disconnect()

    @rule(ms=st.sampled_from((1, 500, 3_000, 60_000, POISON_RETRY_MS)))
    def pass_time(self, ms: int) -> None:
        self.mono_ms += ms

    @rule()
    def write(self) -> None:
        batch = self.queue.take_batch(self.now())
        if batch is None:
            return
        assert not self.in_flight
        assert len(batch.rows) == len(set(batch.reports)) == len(batch.reports)
        assert not set(batch.reports) & self.done
        self.in_flight = batch.reports

    @precondition(lambda self: self.in_flight)
    @rule()
    def complete_write(self) -> None:
        ids = self.in_flight
        self.in_flight = ()
        if self.poison & set(ids):
            assert self.queue.refuse(ids, self.mono_ms) in (None, *self.poison)
        else:
            assert self.queue.handle_response(ids)
            self.queue.finish(ids)
            self.stored |= set(ids)
            self.done |= set(ids)

    @rule()
    def clear_poison(self) -> None:
        self.poison = set()

    @invariant()
    def nothing_is_lost(self) -> None:
        waiting = {id_ for id_ in IDS if id_ in self.queue}
        assert waiting | self.done == self.added
        assert len(self.queue) == len(self.added - self.done)

    @invariant()
    def no_deadline_is_overdue_after_a_write(self) -> None:
        if not self.in_flight and self.queue.store is not None:
            self.write()
            deadline_ms = self.queue.get_deadline_ms()
            assert deadline_ms is None or deadline_ms > self.mono_ms

    def teardown(self) -> None:
        self.clear_poison()
        self.connect_store(STORES[0])
        for _ in range(40):
            self.mono_ms += POISON_RETRY_MS
            self.check_receipts()
            self.write()
            if self.in_flight:
                self.complete_write()
        assert self.done == self.added


WriteQueueMachine.TestCase.settings = examples(40, stateful_step_count=40)
TestWriting = WriteQueueMachine.TestCase
