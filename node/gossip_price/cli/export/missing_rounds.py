"""Finds the scheduled rounds that an export lacks, although they may have had a price."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable
from typing import Final

from gossip_price.cli.verify.stored import Selection
from gossip_price.core.periods import Periods
from gossip_price.network.document import INTEGER_MAX, Document

_TRACKED_MAX: Final = 1_024
#: The most periods that a warning names. The oldest one then includes all further ones.
_NAMED_MAX: Final = 5


class MissingRounds:
    """The selected rounds within `gaps` that the export has not read.

    `gaps` are the periods for which the node cannot vouch. It may still have all their rounds, in
    its database for example, so only the rounds that it then omits need a warning.
    """

    def __init__(
        self, gaps: Iterable[range], documents: Iterable[Document], selection: Selection
    ) -> None:
        self._documents = sorted(documents, key=lambda document: document.start)
        self._starts = [document.start for document in self._documents]
        self._missing = Periods(_TRACKED_MAX)
        for gap in gaps:
            self._missing.add(self._round_up(gap.start), self._round_up(gap.stop))
        ends = [*self._starts[1:], INTEGER_MAX]
        for document, end in zip(self._documents, ends, strict=False):
            if selection.pairs and selection.pairs.isdisjoint(document.pairs):
                self._missing.remove(document.start, end)

    def take_round(self, round_: int) -> None:
        """Record that the export has a price of this round."""
        self._missing.remove(self._round_up(round_), self._round_up(round_ + 1))

    def list_periods(self) -> list[range]:
        """Return a few periods that include all missing rounds, oldest first."""
        named = Periods(_NAMED_MAX)
        for period in self._missing:
            named.add(period.start, period.stop)
        return list(named)

    def _round_up(self, time_s: int) -> int:
        """Return the first scheduled round that starts at or after a time."""
        if not self._documents:
            return 0
        position = max(0, bisect_right(self._starts, time_s) - 1)
        return self._documents[position].find_next_round(time_s)
