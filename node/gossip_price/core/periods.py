"""A set of times, such as the rounds that a node lacks, as a bounded list of ranges."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Sequence
from operator import attrgetter
from typing import Final

from gossip_price.network.document import INTEGER_MAX

_START: Final = attrgetter("start")
_STOP: Final = attrgetter("stop")


class Periods:
    """Sorted, disjoint ranges of Unix seconds.

    Beyond `limit` ranges the two oldest are joined, so the set may gain times but never loses any.
    """

    def __init__(self, limit: int) -> None:
        self._limit = limit
        self._ranges: list[range] = []

    def __iter__(self) -> Iterator[range]:
        return iter(self._ranges)

    def __contains__(self, time_s: int) -> bool:
        return bool(select_periods(self._ranges, time_s, time_s + 1))

    def clip(self, start: int, stop: int = INTEGER_MAX) -> list[range]:
        """Return the times from `start` until before `stop` that are in the set."""
        overlapping = select_periods(self._ranges, start, stop)
        return [range(max(one.start, start), min(one.stop, stop)) for one in overlapping]

    def add(self, start: int, stop: int = INTEGER_MAX) -> None:
        """Add the times from `start` until before `stop`."""
        if start >= stop:
            return
        place = _locate(self._ranges, start - 1, stop + 1)  # adjacent ranges merge too
        if touching := self._ranges[place]:
            start = min(start, touching[0].start)
            stop = max(stop, touching[-1].stop)
        self._replace(place, [range(start, stop)])

    def remove(self, start: int, stop: int = INTEGER_MAX) -> None:
        """Remove the times from `start` until before `stop`."""
        ranges = self._ranges
        if not ranges or start >= stop:
            return
        last = ranges[-1]
        if start == last.start and stop < last.stop:
            # A node that starts removes a week of rounds in order, which must be quick.
            ranges[-1] = range(stop, last.stop)
            return
        place = _locate(ranges, start, stop)
        if overlapping := ranges[place]:
            rests = (range(overlapping[0].start, start), range(stop, overlapping[-1].stop))
            self._replace(place, [rest for rest in rests if rest])

    def _replace(self, place: slice, ranges: list[range]) -> None:
        self._ranges[place] = ranges
        if len(self._ranges) > self._limit:
            oldest, second = self._ranges[:2]
            self._ranges[:2] = [range(oldest.start, second.stop)]


def select_periods(ranges: Sequence[range], start: int, stop: int = INTEGER_MAX) -> Sequence[range]:
    """Return those of the sorted `ranges` that overlap the times from `start` to before `stop`."""
    return ranges[_locate(ranges, start, stop)] if start < stop else ()


def _locate(ranges: Sequence[range], start: int, stop: int) -> slice:
    return slice(bisect_right(ranges, start, key=_STOP), bisect_left(ranges, stop, key=_START))
