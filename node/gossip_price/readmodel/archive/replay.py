"""Passes journalled reports to the views in memory when the clock makes them the newest.

The views follow diagnostic events and hold no round that is ahead. No event tells them which prices
are the latest after a clock correction, or that the time of a skipped round has come.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from itertools import islice
from typing import Final

from gossip_price.network.epochs import EpochChain
from gossip_price.readmodel.archive.recent import RecentPrices
from gossip_price.readmodel.archive.settled import SettledReport

#: Maximum skipped reports passed on at once. Only a forward jump of the clock reaches more.
REPORTS_MAX: Final = 16


class Replay:
    """Follows the horizon. Each of `views` takes a report, and may be given one that it has."""

    def __init__(
        self,
        recent: RecentPrices,
        views: Sequence[Callable[[SettledReport], None]],
        get_chain: Callable[[], EpochChain],
    ) -> None:
        self._recent = recent
        self._views = views
        self._get_chain = get_chain
        self._end = recent.get_end()

    def check(self) -> None:
        """Pass on the reports that became due since the last call. Call this every few seconds."""
        before = self._end
        self._end = self._recent.get_end()
        if self._end < before:
            latest = self._recent.iter_latest(self._get_chain().newest.pairs)
            reports = [report for report, priced in latest if priced]
        elif self._has_round(before[0], self._end[0]):
            reached = islice(self._recent.walk(self._end, before[0]), REPORTS_MAX)
            reports = [report for _, report in reached if report]
        else:
            return
        self._recent.changes += len(reports)
        for report in reversed(reports):
            for view in self._views:
                view(report)

    def _has_round(self, first_s: int, end_s: int) -> bool:
        """Return whether a round starts in this period. If not, the journal need not be read."""
        last_s = end_s - 1
        return self._get_chain().get_current(last_s).get_round(last_s) >= first_s
