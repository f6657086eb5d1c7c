"""An event queue ordered by millisecond, and by insertion order within a millisecond.

A broadcast can reach a hundred nodes within a few milliseconds, so entries with the same time share
a bucket and only the times are sorted.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable
from heapq import heappop, heappush


class Schedule[T]:
    """A queue of future entries. Times are in milliseconds and must not be in the past."""

    def __init__(self) -> None:
        self._times: list[int] = []
        self._entries: dict[int, deque[T]] = {}

    def add(self, at_ms: int, entry: T) -> None:
        """Add an entry after any others at the same time."""
        self.add_all(at_ms, (entry,))

    def add_all(self, at_ms: int, entries: Iterable[T]) -> None:
        """Add several entries in order, after any others at the same time."""
        before = self._entries.get(at_ms)
        if before is None:
            heappush(self._times, at_ms)
            self._entries[at_ms] = deque(entries)
        else:
            before.extend(entries)

    def take_next(self, until_ms: int) -> tuple[int, deque[T]] | None:
        """Return the earliest time and its entries, or None if nothing is due by `until_ms`.

        The caller pops entries from the left of the returned deque. Entries added for the same time
        before the next call are appended to it.
        """
        times = self._times
        while times:
            at_ms = times[0]
            entries = self._entries[at_ms]
            if entries:
                return (at_ms, entries) if at_ms <= until_ms else None
            heappop(times)
            del self._entries[at_ms]
        return None
