"""The reports that wait for the database but are only in the journal (STORE-7).

The write queue evicts reports when it reaches its memory budget, and a restart loads only the
newest. The others are read back in passes over the journal's pending reports, oldest first.
"""

from __future__ import annotations

from gossip_price.proofs.types import Key, ProvenRecord


class Overflow:
    """Counts the pending reports outside memory, and tracks where the next read starts."""

    def __init__(self) -> None:
        self.count = 0
        #: How many of them no receipt covered, and the oldest `last_signed_ms` among those.
        self.unstored = 0
        self.oldest_ms = 0
        #: The key after which the running pass continues, or None between passes.
        self._after: Key | None = None
        #: The key after which the next pass starts, or None if none is needed.
        self._next: Key | None = None
        self._next_ms = 0
        self._page_ms = 0

    def restore(self, count: int, oldest_ms: int, due_ms: int) -> None:
        """Record the reports that a restart left in the journal, to be read from `due_ms` on."""
        if count:
            self.count = self.unstored = count
            self.oldest_ms = oldest_ms
            self._next = (0, b"")
            self._next_ms = due_ms

    def add(self, record: ProvenRecord, *, is_unstored: bool, due_ms: int = 0) -> None:
        """Record an evicted report. A pass that starts because of it waits until `due_ms`."""
        self.count += 1
        if is_unstored:
            signed_ms = record.last_signed_ms
            self.oldest_ms = min(self.oldest_ms, signed_ms) if self.unstored else signed_ms
            self.unstored += 1
        round_ = record.signed.report.round
        if self._after is None or (round_, record.id) <= self._after:
            self._next = min(self._next or (round_, b""), (round_, b""))
            self._next_ms = max(self._next_ms, due_ms)

    def get_deadline_ms(self) -> int | None:
        """Return when the next page may be read, or None if there is nothing to read."""
        if self._after is not None:
            return self._page_ms
        return None if self._next is None else max(self._next_ms, self._page_ms)

    def start_page(self, retry_ms: int) -> Key:
        """Return the key after which to read. Without a result, it is read again at `retry_ms`."""
        if self._after is None:
            self._after = self._next or (0, b"")
            self._next = None
        self._page_ms = retry_ms
        return self._after

    def remove(self, record: ProvenRecord) -> None:
        """Record that a report was read back. Those that remain in this pass are newer."""
        self.count = max(0, self.count - 1)
        self.unstored = min(self.unstored, self.count)
        if self._next is None:
            self.oldest_ms = record.last_signed_ms

    def finish_page(self, last: Key | None, next_ms: int) -> None:
        """Continue after the key `last` at `next_ms`, or end the pass if `last` is None."""
        self._after = last
        self._page_ms = next_ms
        if last is None and self._next is None:
            # A full journal drops reports, so the count may have been too high.
            self.count = self.unstored = 0
