"""Convert a source's timestamp to Unix milliseconds, and recognise one in another unit."""

from __future__ import annotations

import re
from contextlib import suppress
from datetime import UTC, datetime
from decimal import Decimal
from typing import Final

from gossip_price.markets.conversions import ARITHMETIC
from gossip_price.markets.sources import TIME_UNITS

#: The years 2001 to 2286. Units differ by a factor of 1,000, so at most one gives such a time.
PLAUSIBLE_MS: Final = range(10**12, 10**13)

_DATE: Final = re.compile(r"[0-9]{4}-[0-9]{2}-[0-9]{2}")
_UNIX_TIME: Final = re.compile(r"[0-9]+(?:\.[0-9]+)?(?:[eE]\+?[0-9]{1,2})?")
_TEXT_MAX: Final = 40
#: Whole timestamps up to this length, which covers nanoseconds, need no decimal arithmetic.
_DIGITS_MAX: Final = 20
_PER_SECOND: Final = {"s": 1, "ms": 1_000, "us": 1_000_000, "ns": 1_000_000_000}


def parse_time(value: object, unit: str) -> int | None:
    """Return the time of a JSON value in Unix ms, or None if it is not a timestamp in `unit`."""
    if not isinstance(value, str) or len(value) > _TEXT_MAX:
        return None
    if unit == "rfc3339":
        with suppress(ValueError, OverflowError):  # dates near year 1 or 9999 can overflow
            moment = datetime.fromisoformat(value)
            if _DATE.fullmatch(value):
                moment = moment.replace(tzinfo=UTC)
            if moment.tzinfo is not None:
                return int(moment.astimezone(UTC).timestamp() * 1_000)
    elif len(value) <= _DIGITS_MAX and value.isascii() and value.isdigit():
        return int(value) * 1_000 // _PER_SECOND[unit]
    elif _UNIX_TIME.fullmatch(value):
        return int(ARITHMETIC.divide(Decimal(value) * 1_000, Decimal(_PER_SECOND[unit])))
    return None


def find_unit(value: object) -> str | None:
    """Return the unit in which a JSON value is a plausible timestamp, if there is one."""
    for unit in TIME_UNITS:
        if (parse_time(value, unit) or 0) in PLAUSIBLE_MS:
            return unit
    return None
