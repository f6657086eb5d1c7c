"""Retention: delete whole UTC days of prices from both tiers. Daily candles are kept.

Each batch deletes the oldest rounds of both tiers and moves `maintenance.expired_before` to its
end. Wherever the job stops, the retained prices therefore have no hole and the marker is exact.
"""

# ruff: noqa: S608  # only constants are interpolated

from __future__ import annotations

from typing import Final

from gossip_price.adapters.postgres.candles import BUCKET_S
from gossip_price.adapters.postgres.connection import Connection
from gossip_price.adapters.postgres.rounds import (
    find_last,
    find_oldest,
    format_newest,
    format_oldest,
)
from gossip_price.network.document import DAY_S

#: Rows deleted from one table in one transaction, plus the rest of the last round.
BATCH_ROWS: Final = 10_000
#: The longest time without a price that counts towards the age of earlier prices. No epoch has a
#: longer interval.
GAP_MAX_S: Final = DAY_S

# Walks back from $1 in hops of up to GAP_MAX_S until they add up to $2, and skips longer gaps.
# Returns NULL if the prices end first.
_FIND_AGED: Final = f"""
WITH RECURSIVE walk (at, age) AS (
    SELECT $1::bigint, 0::bigint
    UNION ALL
    SELECT coalesce(near, {format_newest("round < at")}), age + coalesce(at - near, 0)
    FROM walk, LATERAL (
        SELECT {format_oldest(f"round >= at - {GAP_MAX_S} AND round < at")} AS near OFFSET 0
    ) AS hop
    WHERE at IS NOT NULL AND age < $2
)
SELECT at + age - $2 FROM walk WHERE age >= $2
"""

_FIND_STALE: Final = """
SELECT min(start) FROM stale_candles WHERE start >= (SELECT expired_before FROM maintenance)
"""
_ADVANCE: Final = """
UPDATE maintenance SET expired_before = greatest(expired_before, $1) RETURNING expired_before
"""
_DELETE_PRICES: Final = tuple(
    f"DELETE FROM {table} WHERE round < $1" for table in ("prices", "packed_reports")
)
_DELETE_DERIVED: Final = tuple(
    f"DELETE FROM {table} WHERE ctid = ANY (ARRAY(SELECT ctid FROM {table} WHERE {rows} LIMIT $2))"
    for table, rows in (
        ("packed_ids", f"day < $1::bigint / {DAY_S}"),
        ("candles", f"seconds = {BUCKET_S} AND start <= $1::bigint - {BUCKET_S} ORDER BY start"),
    )
)


async def find_horizon(connection: Connection, now_s: int, retention_s: int) -> int:
    """Return the start of the oldest day to retain, whether or not the clock has jumped.

    A clock that jumps ahead leaves a gap in the stored rounds, so gaps add nothing to a price's
    age. The result depends on no earlier run.
    """
    aged: int = await connection.fetchval(_FIND_AGED, now_s, retention_s) or 0
    return aged - aged % DAY_S


async def expire_batch(connection: Connection, horizon: int) -> int:
    """Delete the oldest rows before `horizon`, the start of a day, and return their number.

    The caller must hold the maintenance lock in a transaction.
    """
    # A day expires only when its candles are up to date, because they cannot be computed later.
    if (stale := await connection.fetchval(_FIND_STALE)) is not None:
        horizon = min(horizon, stale - stale % DAY_S)
    end = 0
    tags = []
    if (oldest := await find_oldest(connection)) is not None and oldest < horizon:
        end = await find_last(connection, oldest, horizon - 1, BATCH_ROWS, BATCH_ROWS) + 1
        tags += [await connection.execute(statement, end) for statement in _DELETE_PRICES]
    expired = min(horizon, await connection.fetchval(_ADVANCE, end))
    tags += [await connection.execute(one, expired, BATCH_ROWS) for one in _DELETE_DERIVED]
    return sum(int(tag.removeprefix("DELETE ")) for tag in tags)
