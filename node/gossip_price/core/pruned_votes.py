"""The rounds whose votes a journal has deleted, and in which it therefore refuses to vote.

They are kept as ranges and not as one lower bound, so that deleting votes while the clock is ahead
does not rule out the rounds between the true time and the wrong one.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

import msgspec

RANGES_MAX: Final = 16


class PrunedVotes(msgspec.Struct, frozen=True, array_like=True):
    """All rounds before `before`, and the sorted and disjoint (first, last) `ranges`.

    Only an older release sets `before`, from its clock and not from the votes that it deletes.
    """

    before: int = 0
    ranges: tuple[tuple[int, int], ...] = ()

    @property
    def end(self) -> int:
        """The round from which no vote has been deleted."""
        return max(self.before, self.ranges[-1][1] + 1 if self.ranges else 0)

    def covers(self, round_: int) -> bool:
        """Return whether one of the ranges contains the round."""
        return any(first <= round_ <= last for first, last in self.ranges)

    def add(self, rounds: Iterable[int]) -> PrunedVotes:
        """Return a copy that also covers these rounds, by closing the smallest gaps if needed."""
        ranges = sorted({*self.ranges, *((one, one) for one in rounds if not self.covers(one))})
        if not ranges:
            return self
        by_gap = sorted(range(1, len(ranges)), key=lambda at: ranges[at - 1][1] - ranges[at][0])
        starts = [0, *sorted(by_gap[: RANGES_MAX - 1])]
        ends = [*starts[1:], len(ranges)]
        merged = ((ranges[a][0], ranges[b - 1][1]) for a, b in zip(starts, ends, strict=True))
        return PrunedVotes(self.before, tuple(merged))
