"""Counts the scheduled rounds that have no row in an export, whatever the cause."""

from __future__ import annotations

from typing import Final, NamedTuple

from gossip_price.cli.export.schedule import Schedule
from gossip_price.cli.verify.stored import Selection
from gossip_price.formats.rfc3339 import format_s
from gossip_price.parsing.durations import format_duration

_NAMED_MAX: Final = 3


class EmptyPeriod(NamedTuple):
    """Consecutive rounds without a row: their period in Unix seconds, and their number."""

    period: range
    rounds: int


class Coverage(NamedTuple):
    """How many rounds are `scheduled` in `period`, and how many of those are `missing`."""

    period: range
    scheduled: int
    missing: int
    #: The longest in time come first, and the older of two equal ones.
    longest: list[EmptyPeriod]

    def to_lines(self) -> list[str]:
        """Return the lines of the export's summary."""
        if not self.scheduled:
            return ["the range has no scheduled round that must have settled by now"]
        lines = [
            f"range: {_describe(self.period)}",
            f"scheduled rounds without a row: {self.missing:,} of {self.scheduled:,}",
        ]
        if self.longest:
            lines.append("longest periods without a row:")
        for period, rounds in self.longest:
            size = f"{format_duration(len(period))}, {rounds:,} round{'' if rounds == 1 else 's'}"
            lines.append(f"  {_describe(period)} ({size})")
        return lines


class CoverageCounter:
    """Counts the selected rounds that must have settled at `now_s`, in constant memory.

    The rounds must arrive in order, either oldest or newest first.
    """

    def __init__(self, schedule: Schedule, selection: Selection, now_s: int) -> None:
        self._schedule = schedule
        end = schedule.find_unsettled(now_s)
        if selection.before is not None:
            end = min(end, schedule.round_up(selection.before))
        self._period = range(schedule.round_up(selection.first or 0), end)
        #: From the oldest round so far until the round after the newest. Its gaps are counted.
        self._passed = range(0)
        self._missing = 0
        self._longest: list[EmptyPeriod] = []

    def take_round(self, round_: int) -> None:
        """Record that the export has a row of this round."""
        # A quorum that is one epoch behind can sign a round that is not on the schedule.
        if round_ not in self._period or self._schedule.round_up(round_) != round_:
            return
        following = self._schedule.round_up(round_ + 1)
        passed = self._passed
        if not passed:
            self._passed = range(round_, following)
        elif round_ >= passed.stop:
            self._count_missing(range(passed.stop, round_))
            self._passed = range(passed.start, following)
        elif round_ < passed.start:
            self._count_missing(range(following, passed.start))
            self._passed = range(round_, passed.stop)

    def finish(self) -> Coverage:
        """Return the result, after the last round."""
        period = self._period
        if self._passed:
            self._count_missing(range(period.start, self._passed.start))
            self._count_missing(range(self._passed.stop, period.stop))
        else:
            self._count_missing(period)
        scheduled = sum(map(self._schedule.count_rounds, self._schedule.select(period)))
        return Coverage(period, scheduled, self._missing, self._longest)

    def _count_missing(self, gap: range) -> None:
        if not gap:
            return
        for period in self._schedule.select(gap):
            rounds = self._schedule.count_rounds(period)
            self._missing += rounds
            self._longest.append(EmptyPeriod(period, rounds))
        self._longest.sort(key=lambda one: (-len(one.period), one.period.start))
        del self._longest[_NAMED_MAX:]


def _describe(period: range) -> str:
    return f"{format_s(period.start)} until {format_s(period.stop)}"
