"""The rounds in which a network's epochs schedule a price of the selected pairs."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable

from msgspec.structs import replace

from gossip_price.legacy.trust import AnyDocument
from gossip_price.network.document import INTEGER_MAX, Document


class Schedule:
    """The rounds of epochs of either format. A period is a range of Unix seconds.

    Unlike an EpochChain, it accepts epochs that are not linked, and none at all.
    """

    def __init__(self, epochs: Iterable[AnyDocument], pairs: frozenset[str]) -> None:
        self._documents = sorted(map(_to_format2, epochs), key=lambda one: (one.start, one.epoch))
        self._starts = [document.start for document in self._documents]
        self._ends = [*self._starts[1:], INTEGER_MAX]
        #: The periods whose epochs have one of `pairs`, or any pair if that is empty.
        self._selected: list[range] = []
        for document, end in zip(self._documents, self._ends, strict=False):
            if pairs and pairs.isdisjoint(document.pairs):
                continue
            continues = self._selected and self._selected[-1].stop == document.start
            start = self._selected.pop().start if continues else document.start
            self._selected.append(range(start, end))

    def round_up(self, time_s: int) -> int:
        """Return the first round, of any pair, that starts at or after a time."""
        if not self._documents:
            return 0
        return self._documents[self._find_position(time_s)].find_next_round(time_s)

    def find_unsettled(self, now_s: int) -> int:
        """Return the first round that may not have settled at `now_s`."""
        for document, end in zip(self._documents, self._ends, strict=False):
            round_ = document.find_next_round(now_s - document.settling_window + 1)
            if round_ < end:
                return round_
        return 0

    def select(self, period: range) -> list[range]:
        """Return the parts of a period in which a selected pair has rounds, oldest first.

        Each part runs from its first round until the round after its last.
        """
        rounded = range(self.round_up(period.start), self.round_up(period.stop))
        return clip(self._selected, rounded)

    def count_rounds(self, period: range) -> int:
        """Return how many rounds, of any pair, start in a period."""
        count = 0
        for position in range(self._find_position(period.start), len(self._documents)):
            document = self._documents[position]
            if document.start >= period.stop:
                break
            end = min(self._ends[position], period.stop)
            count += len(range(document.find_next_round(period.start), end, document.interval))
        return count

    def _find_position(self, time_s: int) -> int:
        """Return the position of the epoch that is active at a time, or else of the first."""
        return max(0, bisect_right(self._starts, time_s) - 1)


def clip(periods: Iterable[range], wanted: range) -> list[range]:
    """Return the parts of `periods` that lie within `wanted`."""
    clipped = (range(max(one.start, wanted.start), min(one.stop, wanted.stop)) for one in periods)
    return [period for period in clipped if period]


def _to_format2(epoch: AnyDocument) -> Document:
    # A format 1 epoch has the interval and the pairs of its successor.
    return epoch if isinstance(epoch, Document) else replace(epoch.successor, start=epoch.start)
