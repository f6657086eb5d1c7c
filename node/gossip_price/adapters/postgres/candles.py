"""Recompute the stored candles of the periods that `stale_candles` marks as changed.

A bucket is a period of 900 s. The table `candles` holds one candle per pair for each bucket and
each day, and a stored candle is correct unless its period contains a mark.
"""

from __future__ import annotations

from typing import Final

from gossip_price.adapters.postgres.connection import Connection
from gossip_price.network.document import DAY_S

BUCKET_S: Final = 900

#: Aggregates that make a candle from rows of `price_history`. Arrays compare element by element,
#: which orders a round's prices by value. A price can be in both tiers, so rounds are counted once.
FROM_PRICES: Final = """
    (min(ARRAY[round, price]))[2] AS open, max(price) AS high, min(price) AS low,
    (max(ARRAY[round, price]))[2] AS close, count(DISTINCT round) AS count
"""
#: Aggregates that make a candle from shorter candles.
FROM_CANDLES: Final = """
    (min(ARRAY[start, open]))[2] AS open, max(high) AS high, min(low) AS low,
    (max(ARRAY[start, close]))[2] AS close, sum(count) AS count
"""
#: Marks the buckets that start at the given times.
MARK: Final = "INSERT INTO stale_candles SELECT unnest($1::bigint[])"

# One index probe per bucket, however often each was marked.
_LIST_MARKED: Final = """
WITH RECURSIVE marked (start) AS (
    SELECT max(start) FROM stale_candles WHERE start <= $1
    UNION ALL
    SELECT (SELECT max(s.start) FROM stale_candles AS s WHERE s.start < m.start) FROM marked AS m
    WHERE m.start IS NOT NULL
)
SELECT start FROM marked WHERE start IS NOT NULL LIMIT $2
"""
_INSERT: Final = "INSERT INTO candles (pair, seconds, start, open, high, low, close, count)"
_INSERT_BUCKET: Final = f"""
{_INSERT} SELECT pair, {BUCKET_S}, $1::bigint, {FROM_PRICES} FROM price_history
WHERE round >= $1 AND round < $1 + {BUCKET_S} GROUP BY pair
"""  # noqa: S608  # only constants are interpolated
_INSERT_DAY: Final = f"""
{_INSERT} SELECT pair, {DAY_S}, $1::bigint, {FROM_CANDLES} FROM candles
WHERE seconds = {BUCKET_S} AND start >= $1 AND start < $1 + {DAY_S} GROUP BY pair
"""  # noqa: S608  # only constants are interpolated
_DELETE: Final = "DELETE FROM candles WHERE seconds = $1 AND start = ANY($2::bigint[])"


async def read_expired_before(connection: Connection) -> int:
    """Return the time before which retention has deleted prices and the candles of buckets."""
    return int(await connection.fetchval("SELECT max(expired_before) FROM maintenance") or 0)


async def refresh_candles(connection: Connection, before: int, buckets_max: int) -> int:
    """Recompute the newest marked buckets that end at or before `before`, and their days.

    Returns the number of buckets, which is at most `buckets_max`. Marks of expired buckets are
    deleted without being counted. The caller must hold the maintenance lock and a REPEATABLE READ
    transaction, so that the marks of prices that this call cannot see are not deleted.
    """
    # Compiling these statements would take longer than running them.
    await connection.execute("SET LOCAL jit = off")
    expired = await read_expired_before(connection)
    await connection.execute("DELETE FROM stale_candles WHERE start < $1", max(0, expired))
    marked = await connection.fetch(_LIST_MARKED, before - BUCKET_S, buckets_max)
    marks = [record["start"] for record in marked]
    if not marks:
        return 0
    await connection.execute("DELETE FROM stale_candles WHERE start = ANY($1::bigint[])", marks)
    buckets = sorted({mark - mark % BUCKET_S for mark in marks})
    await connection.execute(_DELETE, BUCKET_S, buckets)
    for start in buckets:
        await connection.execute(_INSERT_BUCKET, start)
    # A day that has partly expired keeps its candle, because some of its buckets are gone.
    days = [day for day in sorted({start - start % DAY_S for start in buckets}) if day >= expired]
    await connection.execute(_DELETE, DAY_S, days)
    for day in days:
        await connection.execute(_INSERT_DAY, day)
    return len(buckets)
