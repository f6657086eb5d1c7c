"""Validate a cron schedule, in the syntax of a Kubernetes CronJob, and measure its longest gap."""

from __future__ import annotations

import calendar
import re
from functools import lru_cache
from itertools import pairwise
from typing import Final, NamedTuple

ALLOWED: Final = (
    "a cron schedule of minute, hour, day, month and weekday (0 to 6), such as '0 3 * * *', or"
    " @hourly, @daily, @weekly or @monthly"
)
MONTHS: Final = "jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec"
WEEKDAYS: Final = "sun|mon|tue|wed|thu|fri|sat"

_MACROS: Final = {
    "@hourly": "0 * * * *",
    "@daily": "0 0 * * *",
    "@midnight": "0 0 * * *",
    "@weekly": "0 0 * * 0",
    "@monthly": "0 0 1 * *",
}
#: Weekdays and leap years repeat after 28 years.
_YEARS: Final = range(2001, 2030)
_DAY_MINUTES: Final = 24 * 60


class _Field(NamedTuple):
    first: int
    last: int
    number: str
    names: str = ""

    @property
    def pattern(self) -> str:
        spans = "|".join(f"({one})(-({one}))?" for one in (self.number, self.names) if one)
        item = f"([*?]|{spans})(/[1-9][0-9]?)?"
        return f"{item}(,{item})*"

    def read(self, word: str) -> int:
        return int(word) if word.isdecimal() else self.first + self.names.split("|").index(word)

    def expand(self, text: str) -> set[int]:
        values: set[int] = set()
        for item in text.split(","):
            span, _, step = item.partition("/")
            start, _, end = span.partition("-")
            low, high = self.first, self.last
            if span not in "*?":
                low = self.read(start)
                high = self.read(end) if end else high if step else low
            if low > high:
                raise ValueError(f"{ALLOWED}; the range {span} ends before it starts")
            values.update(range(low, high + 1, int(step or 1)))
        return values


_FIELDS: Final = (
    _Field(0, 59, "[0-5]?[0-9]"),
    _Field(0, 23, "[01]?[0-9]|2[0-3]"),
    _Field(1, 31, "0?[1-9]|[12][0-9]|3[01]"),
    _Field(1, 12, "0?[1-9]|1[0-2]", MONTHS),
    _Field(0, 6, "[0-6]", WEEKDAYS),
)
#: The syntax of a schedule, for both Python and the API server.
PATTERN: Final = f"^({'|'.join(_MACROS)}|(?i:{' +'.join(field.pattern for field in _FIELDS)}))$"


@lru_cache(maxsize=256)
def compute_longest_gap(schedule: str) -> int:
    """Return the longest time between two runs, in seconds.

    Raises ValueError if the schedule is invalid or never due.
    """
    if not re.fullmatch(PATTERN, schedule, re.ASCII):
        raise ValueError(ALLOWED)
    texts = _MACROS.get(schedule, schedule).lower().split()
    minutes, hours, days, months, weekdays = map(_Field.expand, _FIELDS, texts)
    # If both day fields are restricted, cron runs on the days that match either one.
    is_either = not any({"*", "?", "*/1", "?/1"} & set(texts[at].split(",")) for at in (2, 4))
    matches = any if is_either else all
    dates = (
        (month, day, (weekday + 1) % 7)
        for year in _YEARS
        for month in range(1, 13)
        for day, weekday in calendar.Calendar().itermonthdays2(year, month)
        if day
    )
    due = [
        number
        for number, (month, day, weekday) in enumerate(dates)
        if month in months and matches((day in days, weekday in weekdays))
    ]
    if not due:
        raise ValueError(f"{ALLOWED}; the chosen months have no such day")
    times = sorted(hour * 60 + minute for hour in hours for minute in minutes)
    overnight = max(b - a for a, b in pairwise(due)) * _DAY_MINUTES + times[0] - times[-1]
    return 60 * max([overnight, *(b - a for a, b in pairwise(times))])


def check_schedule(schedule: str) -> str:
    """Return `schedule` if it is valid. Raises ValueError with the expected format."""
    compute_longest_gap(schedule)
    return schedule
