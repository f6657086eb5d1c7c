"""Format and parse RFC 3339 timestamps. Output is in UTC with a Z suffix."""

from __future__ import annotations

import re
from datetime import UTC, datetime
from typing import Final, cast

#: The last millisecond of the year 9999. RFC 3339 cannot represent later times.
_MS_MAX: Final = 253_402_300_799_999
#: The `date-time` syntax of RFC 3339 section 5.6, which requires a date, a time and a zone.
_TIME: Final = re.compile(
    r"[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]+)?(Z|[+-][0-9]{2}:[0-9]{2})",
    re.IGNORECASE,
)


def format_ms(unix_ms: int) -> str | None:
    """Format Unix milliseconds.

    Return None outside 1970 to 9999, since peers can send any value.
    """
    if not 0 <= unix_ms <= _MS_MAX:
        return None
    seconds, milliseconds = divmod(unix_ms, 1_000)
    return f"{datetime.fromtimestamp(seconds, UTC):%Y-%m-%dT%H:%M:%S}.{milliseconds:03}Z"


def format_s(unix_s: int) -> str | None:
    """Format Unix seconds. Return None outside the years 1970 to 9999."""
    if not 0 <= unix_s * 1_000 <= _MS_MAX:
        return None
    return f"{datetime.fromtimestamp(unix_s, UTC):%Y-%m-%dT%H:%M:%S}Z"


def format_valid_ms(unix_ms: int) -> str:
    """Like `format_ms`, for a time that the caller knows to be in range. That is not checked."""
    return cast(str, format_ms(unix_ms))


def format_valid_s(unix_s: int) -> str:
    """Like `format_s`, for a time that the caller knows to be in range. That is not checked."""
    return cast(str, format_s(unix_s))


def parse(text: str) -> datetime:
    """Parse an RFC 3339 timestamp into UTC. Raises ValueError if it is invalid or has no zone."""
    if _TIME.fullmatch(text) is None:
        raise ValueError(f"{text!r} is not an RFC 3339 timestamp such as 2027-01-16T00:00:30Z")
    try:
        return datetime.fromisoformat(text.upper()).astimezone(UTC)
    except OverflowError as error:
        raise ValueError(f"{text!r} is outside the supported years 1 to 9999") from error
