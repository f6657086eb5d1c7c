"""Parse and format durations such as `30s`, `1h30m`, `7d` or a number of seconds."""

from __future__ import annotations

import re
from typing import Final

from gossip_price.network.document import DAY_S

ALLOWED: Final = "a duration such as 30s, 10m or 1h30m, or a whole number of seconds"
#: The compact spelling with units, which the CRD requires.
COMPACT_PATTERN: Final = "([0-9]{1,5}d)?([0-9]{1,6}h)?([0-9]{1,8}m)?([0-9]{1,9}s)?"
#: Messages and the dashboard also print `7 days` and `1 h 30 min`.
_PATTERN = re.compile(
    r"(?:([0-9]{1,5})\s?(?:d|days?)\s?)?(?:([0-9]{1,6})\s?(?:h|hours?)\s?)?"
    r"(?:([0-9]{1,8})\s?(?:m|min|minutes?)\s?)?(?:([0-9]{1,9})\s?(?:s|seconds?))?"
)
_SECONDS = re.compile(r"\d{1,9}", re.ASCII)
_CLOCK = re.compile(r"(\d{1,6}):(\d{1,2})(?::(\d{1,2}))?", re.ASCII)


def parse_duration(value: object) -> int:
    """Convert a duration string or a non-negative integer to seconds.

    Raises ValueError with a description of the expected format.
    """
    if isinstance(value, int) and not isinstance(value, bool) and value >= 0:
        return value
    if isinstance(value, str):
        text = value.strip()
        if _SECONDS.fullmatch(text):
            return int(text)
        match = _PATTERN.fullmatch(text)
        if match and text:
            days, hours, minutes, seconds = map(int, match.groups(0))
            return days * DAY_S + hours * 3600 + minutes * 60 + seconds
        if clock := _CLOCK.fullmatch(text):
            raise ValueError(f"{ALLOWED}; {_explain_clock(clock)}")
    raise ValueError(ALLOWED)


def _explain_clock(clock: re.Match[str]) -> str:
    seconds = int(clock[1]) * 60 + int(clock[2])
    if clock[3] is not None:
        return f"write {clock[0]} as {format_duration(seconds * 60 + int(clock[3]))}"
    short, long = format_duration(seconds), format_duration(seconds * 60)
    return f"{clock[0]} is ambiguous: write {short} or {long}"


def format_duration(seconds: int) -> str:
    """Format seconds as a duration that `parse_duration` accepts: `1h30m`, `10m`, `0s`."""
    minutes, seconds_left = divmod(seconds, 60)
    hours, minutes_left = divmod(minutes, 60)
    parts = ((hours, "h"), (minutes_left, "m"), (seconds_left, "s"))
    return "".join(f"{number}{unit}" for number, unit in parts if number) or "0s"
