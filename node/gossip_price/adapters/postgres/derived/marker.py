"""Check `maintenance.expired_before`, the time from which all prices are retained.

If it is too late, readers omit the candles of retained prices. If it is too early, maintenance
would rebuild daily candles that are the only copy. A day's candle counts its rounds, which shows
whether they are all still stored.
"""

# ruff: noqa: S608  # only constants are interpolated

from __future__ import annotations

from typing import Final

from gossip_price.adapters.postgres.candles import BUCKET_S, MARK
from gossip_price.adapters.postgres.connection import Connection
from gossip_price.adapters.postgres.derived.fault import Fault, format_day
from gossip_price.adapters.postgres.rounds import find_newest, find_oldest
from gossip_price.network.document import DAY_S
from gossip_price.parsing.history_limits import RETENTION_MIN_S

_READ: Final = "SELECT expired_before FROM maintenance"
_CREATE: Final = "INSERT INTO maintenance DEFAULT VALUES"
_SET: Final = "UPDATE maintenance SET expired_before = $1, compacted_before = 0, unpackable = 0"

_DAILY: Final = f"candles WHERE seconds = {DAY_S} AND start % {DAY_S} = 0"
_HAS_DAILY: Final = f"SELECT EXISTS (SELECT FROM {_DAILY} AND start > $1 AND start < $2)"
# One index probe per round, however many pairs it has.
_IS_WHOLE: Final = f"""
WITH RECURSIVE rounds (round) AS (
    SELECT min(round) FROM prices WHERE round >= $1
    UNION ALL
    SELECT (SELECT min(p.round) FROM prices AS p WHERE p.round > r.round) FROM rounds AS r
    WHERE r.round < $1 + {DAY_S}
)
SELECT count(*) >= (SELECT coalesce(max(count), 0) FROM {_DAILY} AND start = $1) FROM (
    SELECT round FROM rounds WHERE round < $1 + {DAY_S}
    UNION SELECT round FROM packed_reports WHERE round >= $1 AND round < $1 + {DAY_S}
) AS stored
"""
# The first day in a range, if its candle begins with buckets that are gone, as after retention.
_FIND_EXPIRED: Final = f"""
SELECT day.start FROM (
    SELECT * FROM {_DAILY}
    AND start = (SELECT start FROM {_DAILY} AND start >= $1 AND start < $2 ORDER BY start LIMIT 1)
    ORDER BY count DESC LIMIT 1
) AS day, LATERAL (
    SELECT (min(ARRAY[start, open]))[2] AS open, coalesce(sum(count), 0) AS count FROM candles
    WHERE pair = day.pair AND seconds = {BUCKET_S}
      AND start >= day.start AND start < day.start + {DAY_S}
) AS buckets
WHERE day.count > buckets.count AND day.open IS DISTINCT FROM buckets.open
"""

NO_ROW: Final = Fault("maintenance", "the table has no row, which only its owner can insert")


async def check_marker(
    connection: Connection, now_s: int, due_before: int, *, repairs: bool
) -> list[Fault]:
    """Check the marker. A repair moves it by one day of prices, so repeat it until none is left.

    Prices before `due_before` are about to be deleted, and may therefore precede the marker.
    """
    expired = await connection.fetchval(_READ)
    if expired is None:
        if repairs:
            await connection.execute(_CREATE)
        return [NO_ROW]
    if (day := await _find_hidden_day(connection, expired, now_s, due_before)) is not None:
        if repairs:
            await connection.execute(_SET, day)
            await connection.execute(MARK, range(day, day + DAY_S, BUCKET_S))
        return [
            Fault(
                "maintenance",
                f"expired_before hides the prices of {format_day(day)}: it marks them as deleted,"
                " but they are still stored",
            )
        ]
    if (end := await _find_expired_end(connection, expired, now_s)) is not None:
        if repairs:
            await connection.execute(_SET, end)
        detail = (
            f"expired_before precedes the expired prices of {format_day(end - 1)}: it marks them as"
            " stored, but they were deleted"
        )
        return [Fault("maintenance", detail)]
    return []


async def _find_hidden_day(
    connection: Connection, expired: int, now_s: int, due_before: int
) -> int | None:
    """Return the last day before the marker, if all its prices are stored."""
    end = min(expired, now_s + 1)
    newest = await find_newest(connection, end)
    if newest is None or newest < due_before:
        return None
    day = newest - newest % DAY_S
    if await connection.fetchval(_HAS_DAILY, day, end):
        return None
    return day if await connection.fetchval(_IS_WHOLE, day) else None


async def _find_expired_end(connection: Connection, expired: int, now_s: int) -> int | None:
    """Return the end of the deleted prices, if the first day after the marker has lost some."""
    day: int | None = await connection.fetchval(_FIND_EXPIRED, expired, now_s - now_s % DAY_S)
    if day is None:
        return None
    # The rest of a partly expired day may be a late write, which says nothing about later days.
    oldest = await find_oldest(connection, max(0, expired + -expired % DAY_S))
    if oldest is None or oldest >= day + DAY_S:
        return day + DAY_S
    # Retention deletes the oldest rounds first, and recent ones only by a clock that was ahead.
    if oldest <= day or day >= now_s - RETENTION_MIN_S or await connection.fetchval(_IS_WHOLE, day):
        return None
    return oldest
