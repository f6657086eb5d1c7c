"""Finds the scheduled rounds that an export lacks, although they may have had a price."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from gossip_price.cli.export.schedule import Schedule
from gossip_price.cli.verify.stored import Selection
from gossip_price.core.periods import Periods
from gossip_price.network.document import Document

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
        self._schedule = Schedule(documents, selection.pairs)
        self._missing = Periods(_TRACKED_MAX)
        for gap in gaps:
            for period in self._schedule.select(gap):
                self._missing.add(period.start, period.stop)

    def take_round(self, round_: int) -> None:
        """Record that the export has a price of this round."""
        self._missing.remove(self._schedule.round_up(round_), self._schedule.round_up(round_ + 1))

    def list_periods(self) -> list[range]:
        """Return a few periods that include all missing rounds, oldest first."""
        named = Periods(_NAMED_MAX)
        for period in self._missing:
            named.add(period.start, period.stop)
        return list(named)
