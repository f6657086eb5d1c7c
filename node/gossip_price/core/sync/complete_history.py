"""The periods in which a member has every price, remembered beyond the days that peers offer.

`LackingRounds` starts from the journal's reports, so after a restart it knows nothing about rounds
that are older than those. This record lasts as long as the journal and the database that it
describes (SYNC-6).
"""

from __future__ import annotations

from collections.abc import Iterable
from heapq import nlargest
from operator import attrgetter
from typing import Final

from gossip_price.core.events import CompleteRecord, RestoredState
from gossip_price.core.limits import COMPLETE_SAVE_MS, GAPS_MAX
from gossip_price.core.periods import Periods
from gossip_price.core.reports import Reports
from gossip_price.core.round_clock import RoundClock
from gossip_price.core.step import StepEffects
from gossip_price.proofs.types import Now

#: Enough for the recorded periods and all sets of lacking rounds. `Periods` therefore never joins
#: two ranges here, which would make a gap count as complete.
_RANGES_MAX: Final = 5 * GAPS_MAX


class CompleteHistory:
    """The rounds that this node has queued for its database, or knows to have had no price.

    `reports` must already hold the reports of `restored`, which is the journal's content.
    """

    def __init__(
        self,
        restored: RestoredState,
        clock: RoundClock,
        reports: Reports,
        effects: StepEffects,
    ) -> None:
        self._clock = clock
        self._reports = reports
        self._effects = effects
        record = self._saved = restored.complete
        self._periods = [range(*period) for period in record.periods] if record else []
        #: The ID of the database that this node writes to at present, if any.
        self._store: bytes | None = None
        self._save_ms = 0
        # The journal shows what was stored since the last record, however long ago that is.
        self._extend(0, restored.stored_round)

    def list_doubtful(self, before: int) -> list[range]:
        """Return the network's rounds before a time that this node may be unable to serve."""
        first = self._clock.round_up(0)
        complete = self._periods if self._store is not None else ()
        return list(_subtract(range(first, before), complete))

    def remove(self, start: int, stop: int) -> None:
        """Stop counting the rounds from `start` until before `stop` as complete."""
        lost = [range(start, stop)]
        self._periods = [rest for period in self._periods for rest in _subtract(period, lost)]
        self._save_ms = 0

    def advance(self, store: bytes | None, now: Now, *, is_closing: bool) -> None:
        """Add the rounds that have become complete, and journal the result from time to time.

        `store` is the ID of the connected database, or None if this node may not write to it or
        the audit has yet to fill it.
        """
        is_due = store != self._store or now.mono_ms >= self._save_ms or is_closing
        self._store = store
        if store is None or not is_due:
            return
        self._save_ms = now.mono_ms + COMPLETE_SAVE_MS
        if self._saved is not None and self._saved.store != store:
            self._periods = []
        # The audit cannot add older rounds to this database, because they leave the journal. The
        # end is a proof and not the local clock, which may be far ahead.
        self._extend(self._clock.find_oldest_offered(now), self._reports.days.newest_round)
        record = CompleteRecord(store, tuple((one.start, one.stop) for one in self._periods))
        if record != self._saved:
            self._saved = record
            self._effects.remember(record)

    def _extend(self, first: int, last: int) -> None:
        """Add the rounds from `first` to `last`, unless lacking, and keep the longest periods."""
        end = self._clock.round_up(last + 1)
        lacking = self._reports.lacking
        doubtful = (*lacking.unasked, *lacking.unconfirmed, *lacking.presumed)
        complete = _subtract(range(first, end), doubtful)
        for period in self._periods:
            complete.add(period.start, period.stop)
        self._periods = sorted(nlargest(GAPS_MAX, complete, key=len), key=attrgetter("start"))


def _subtract(whole: range, parts: Iterable[range]) -> Periods:
    rest = Periods(_RANGES_MAX)
    rest.add(whole.start, whole.stop)
    for part in parts:
        rest.remove(part.start, part.stop)
    return rest
