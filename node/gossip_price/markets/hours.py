"""The hours in which a pair's market is open.

A period is a range of minutes in local time, so a change of the clocks needs no rule of its own.
Minutes count from the start of year 1, which was a Monday.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from datetime import date, datetime, timedelta
from functools import lru_cache
from itertools import pairwise
from typing import Annotated, Final, NamedTuple, Self
from zoneinfo import ZoneInfo

from msgspec import Struct
from pydantic import Field, model_validator

from gossip_price.parsing.fields import Listed, Part, Text
from gossip_price.parsing.problems import make_hidden_error, show

#: The most periods in `open`, and in `closed`.
PERIODS_MAX: Final = 128
_DAY: Final = 1_440
_WEEK: Final = 7 * _DAY
#: How far ahead the next opening is searched.
_SEARCHED_WEEKS: Final = 10
_WEEKDAYS: Final = ("Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun")
_WEEKDAY: Final = f"(?:{'|'.join(_WEEKDAYS)})"
#: Kustomize rewrites an unquoted date as a timestamp.
_DATE: Final = r"[0-9]{4}-[0-9]{2}-[0-9]{2}(?:T00:00:00Z)?"
_TIME: Final = r"((?:[01][0-9]|2[0-3]):[0-5][0-9]|24:00)"
_ON_DAYS: Final = re.compile(rf"({_WEEKDAY}(?:-{_WEEKDAY})?|{_DATE})(?: {_TIME}-{_TIME})?")
_ACROSS_WEEKDAYS: Final = re.compile(rf"({_WEEKDAY}) {_TIME}-({_WEEKDAY}) {_TIME}")
_ACROSS_DATES: Final = re.compile(rf"({_DATE}) {_TIME}-({_DATE}) {_TIME}")
_EXAMPLES: Final = "Mon-Fri 09:30-16:00, Sun 17:00-Fri 17:00, 2027-01-18 or 2027-11-26 13:00-24:00"


class _Period(NamedTuple):
    start: int
    length: int
    is_weekly: bool

    def covers(self, minute: int) -> bool:
        offset = minute - self.start
        return 0 <= (offset % _WEEK if self.is_weekly else offset) < self.length

    def list_edges(self, after: int) -> Iterator[int]:
        """Yield the minutes after this one at which the period starts or ends."""
        for edge in (self.start, self.start + self.length):
            if self.is_weekly:
                first = after + 1 + (edge - after - 1) % _WEEK
                yield from range(first, first + _SEARCHED_WEEKS * _WEEK, _WEEK)
            elif after < edge <= after + _SEARCHED_WEEKS * _WEEK:
                yield edge


class Hours(Struct, frozen=True, omit_defaults=True):
    """A market's hours, as the user wrote them. Raises ValueError if they are invalid."""

    zone: str
    open: tuple[str, ...]
    closed: tuple[str, ...] = ()

    def __post_init__(self) -> None:
        """Check the zone and the periods."""
        try:
            ZoneInfo(self.zone)
        except (KeyError, ValueError, OSError):
            raise ValueError(
                f"the zone {show(self.zone)} is unknown; use an IANA name such as America/New_York"
            ) from None
        _parse_all(self.open + self.closed)

    def is_open(self, time_s: int) -> bool:
        """Return whether the market is open at a Unix time."""
        return self._is_open_in(self._find_minute(time_s))

    def find_opening(self, time_s: int) -> int | None:
        """Return when a market that is closed at a Unix time opens, unless that is far ahead."""
        now = self._find_minute(time_s)
        periods = _parse_all(self.open + self.closed)
        edges = sorted({edge for period in periods for edge in period.list_edges(now)})
        opening = next(filter(self._is_open_in, edges), None)
        if opening is None:
            return None
        local = datetime(1, 1, 1, tzinfo=ZoneInfo(self.zone)) + timedelta(minutes=opening)
        return int(local.timestamp())

    def measure_longest_s(self) -> int:
        """Return for how long the market stays open at most, in a week without dates."""
        # Year 1 stands for any. Two weeks are needed, as a period can pass Sunday's end.
        periods = _parse_all(self.open + self.closed)
        edges = {edge for period in periods for edge in period.list_edges(0) if edge < 2 * _WEEK}
        longest = current = 0
        for start, end in pairwise(sorted({0, *edges, 2 * _WEEK})):
            current = current + end - start if self._is_open_in(start) else 0
            longest = max(longest, current)
        return 60 * longest

    def _find_minute(self, time_s: int) -> int:
        local = datetime.fromtimestamp(time_s, ZoneInfo(self.zone))
        return _count_days(local.date()) * _DAY + local.hour * 60 + local.minute

    def _is_open_in(self, minute: int) -> bool:
        if any(period.covers(minute) for period in _parse_all(self.closed)):
            return False
        return any(period.covers(minute) for period in _parse_all(self.open))


_Periods = Annotated[tuple[Text, ...], Listed, Field(max_length=PERIODS_MAX)]


class HoursSpec(Part):
    """When a market is open, in local time. The start of a round decides."""

    zone: Text = Field(description="An IANA time zone, such as `America/New_York`.")
    open: _Periods = Field(
        min_length=1,
        description="The periods in which the market is open, such as `Mon-Fri 09:30-16:00`,"
        " `Sun 17:00-Fri 17:00` or `2027-11-08 18:00-19:00`. A period excludes its end.",
    )
    closed: _Periods = Field(
        default=(),
        description="Exceptions from `open`, in the same forms, such as the holiday `2027-01-18` or"
        " the early close `2027-11-26 13:00-24:00`.",
    )

    @property
    def hours(self) -> Hours:
        """The hours as a plain value."""
        return Hours(self.zone, self.open, self.closed)

    @model_validator(mode="after")
    def _check(self) -> Self:
        try:
            _ = self.hours
        except ValueError as error:
            raise make_hidden_error(str(error), is_sentence=True) from None
        return self


@lru_cache(maxsize=1_024)
def _parse_all(texts: tuple[str, ...]) -> tuple[_Period, ...]:
    periods = []
    for text in texts:
        for period in _parse(text):
            if period.length <= 0:
                raise ValueError(
                    f"the period {show(text)} does not end after its start; to pass midnight, name"
                    " both days, as in Mon 22:00-Tue 06:00"
                )
            periods.append(period)
    return tuple(periods)


def _parse(text: str) -> list[_Period]:
    if found := _ACROSS_WEEKDAYS.fullmatch(text):
        start = _WEEKDAYS.index(found[1]) * _DAY + _count_minutes(found[2])
        end = _WEEKDAYS.index(found[3]) * _DAY + _count_minutes(found[4])
        return [_Period(start, (end - start) % _WEEK or _WEEK, is_weekly=True)]
    if found := _ACROSS_DATES.fullmatch(text):
        start = _parse_date(found[1]) + _count_minutes(found[2])
        end = _parse_date(found[3]) + _count_minutes(found[4])
        return [_Period(start, end - start, is_weekly=False)]
    if not (found := _ON_DAYS.fullmatch(text)):
        raise ValueError(f"{show(text)} is not a period; write it like {_EXAMPLES}")

    days = found[1]
    start = _count_minutes(found[2] or "00:00")
    length = _count_minutes(found[3] or "24:00") - start
    if days[0].isdigit():
        return [_Period(_parse_date(days) + start, length, is_weekly=False)]
    first = _WEEKDAYS.index(days[:3])
    count = (_WEEKDAYS.index(days[-3:]) - first) % 7 + 1
    return [
        _Period(day * _DAY + start, length, is_weekly=True) for day in range(first, first + count)
    ]


def _parse_date(text: str) -> int:
    """Return the first minute of a date."""
    try:
        return _count_days(date.fromisoformat(text[:10])) * _DAY
    except ValueError:
        raise ValueError(f"{show(text)} is not a date; write it like 2027-01-18") from None


def _count_days(day: date) -> int:
    return day.toordinal() - 1


def _count_minutes(time: str) -> int:
    return int(time[:2]) * 60 + int(time[3:])
