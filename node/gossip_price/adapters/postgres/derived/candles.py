"""Check the stored candles against the prices. Marked periods are skipped, as readers skip them.

A repair deletes the wrong rows and marks their period. Readers then compute it from the prices
until `refresh_candles` has stored it again.
"""

# ruff: noqa: S608  # only constants are interpolated

from __future__ import annotations

from typing import Final

from gossip_price.adapters.postgres.candles import BUCKET_S, FROM_CANDLES, FROM_PRICES, MARK
from gossip_price.adapters.postgres.connection import Connection
from gossip_price.adapters.postgres.derived.fault import Fault, format_day
from gossip_price.network.document import DAY_S

#: Conditions that cover every value of `seconds`. Each is one range of the index.
OTHER_LENGTHS: Final = (
    f"seconds < {BUCKET_S}",
    f"seconds > {BUCKET_S} AND seconds < {DAY_S}",
    f"seconds > {DAY_S}",
)
_MALFORMED: Final = " UNION ALL ".join(
    f"SELECT ctid FROM candles WHERE {condition} AND start BETWEEN $1 AND $2"
    for condition in (
        *OTHER_LENGTHS,
        *(f"seconds = {one} AND (start % {one} <> 0 OR start < 0)" for one in (BUCKET_S, DAY_S)),
    )
)
_HAS_MALFORMED: Final = f"SELECT EXISTS ({_MALFORMED})"
_DELETE_MALFORMED: Final = f"DELETE FROM candles WHERE ctid = ANY (ARRAY({_MALFORMED}))"

_FIND_WRONG: Final = """
WITH expected AS ({expected}), stored AS (
    SELECT pair, start, open, high, low, close, count FROM candles
    WHERE seconds = {seconds} AND start BETWEEN $1 AND $2 AND start % {seconds} = 0
)
SELECT DISTINCT start
FROM ((TABLE expected EXCEPT TABLE stored) UNION ALL (TABLE stored EXCEPT TABLE expected)) AS wrong
WHERE NOT EXISTS (
    SELECT FROM stale_candles AS s
    WHERE s.start BETWEEN wrong.start AND least($2, wrong.start::numeric + {seconds} - 1)::bigint)
"""
_FIND_WRONG_BUCKETS: Final = _FIND_WRONG.format(
    seconds=BUCKET_S,
    expected=f"""
    SELECT pair, round - round % {BUCKET_S} AS start, {FROM_PRICES} FROM price_history
    WHERE round BETWEEN $1 AND $2 GROUP BY 1, 2""",
)
_FIND_WRONG_DAY: Final = _FIND_WRONG.format(
    seconds=DAY_S,
    expected=f"""
    SELECT pair, $1::bigint AS start, {FROM_CANDLES} FROM candles
    WHERE seconds = {BUCKET_S} AND start BETWEEN $1 AND $2 AND start % {BUCKET_S} = 0 GROUP BY 1""",
)
_DELETE_BUCKETS: Final = f"DELETE FROM candles WHERE seconds = {BUCKET_S} AND start = ANY ($1)"

# A candle that counts more rounds than remain is forged, or is the only copy of prices that were
# lost together with the marker of retention. No query can tell which, so it is kept in quarantine.
_DELETE_DAY: Final = f"""
WITH moved AS (DELETE FROM candles WHERE seconds = {DAY_S} AND start = $1 RETURNING *)
INSERT INTO quarantine (id, found, reason, moved_by)
SELECT concat_ws(' ', 'candle', left(pair, 80), start), to_jsonb(moved), 'candle_without_prices',
       'maintenance'
FROM moved WHERE count > (
    SELECT coalesce(sum(count), 0) FROM candles
    WHERE pair = moved.pair AND seconds = {BUCKET_S} AND start BETWEEN $1 AND $2)
"""


async def check_periods(
    connection: Connection, first: int, last: int, *, repairs: bool
) -> list[Fault]:
    """Check that each candle that starts from `first` to `last` is a bucket or a day."""
    if not await connection.fetchval(_HAS_MALFORMED, first, last):
        return []
    if repairs:
        await connection.execute(_DELETE_MALFORMED, first, last)
    return [Fault("candles", f"candles of {format_day(first)} have an invalid start or length")]


async def check_buckets(
    connection: Connection, first: int, last: int, *, repairs: bool
) -> list[Fault]:
    """Check the whole buckets from `first` to `last`, whose prices must all be retained."""
    wrong = [start for (start,) in await connection.fetch(_FIND_WRONG_BUCKETS, first, last)]
    if not wrong:
        return []
    if repairs:
        await connection.execute(_DELETE_BUCKETS, wrong)
        await connection.execute(MARK, wrong)
    return [Fault("candles", f"15-minute candles of {format_day(first)} differ from the prices")]


async def check_day(connection: Connection, first: int, last: int, *, repairs: bool) -> list[Fault]:
    """Check the candles of a fully retained day against its buckets, which are checked first."""
    if not await connection.fetch(_FIND_WRONG_DAY, first, last):
        return []
    if repairs:
        await connection.execute(_DELETE_DAY, first, last)
        await connection.execute(MARK, [first])
    return [Fault("candles", f"daily candles of {format_day(first)} differ from shorter ones")]
