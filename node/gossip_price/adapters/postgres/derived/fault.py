"""The description of derived data that differs from the signed data."""

from __future__ import annotations

from datetime import date, timedelta
from typing import NamedTuple

from gossip_price.network.document import DAY_S


class Fault(NamedTuple):
    """What is wrong in one table. `detail` quotes no text from the database."""

    table: str
    detail: str


def format_day(time_s: int) -> str:
    """Return the UTC date of any Unix time that a row can claim."""
    try:
        return (date(1970, 1, 1) + timedelta(days=time_s // DAY_S)).isoformat()
    except OverflowError:
        return f"Unix time {time_s}"
