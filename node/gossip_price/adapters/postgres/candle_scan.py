"""Read a pair's candles, with the same result whether or not the stored candles are up to date.

A scan moves back in time through one snapshot. It takes unmarked periods from `candles` and
computes the rest from the prices, a limited number of rounds at a time.
"""

from __future__ import annotations

import time
from typing import Final

from gossip_price.adapters.postgres.candles import (
    BUCKET_S,
    FROM_CANDLES,
    FROM_PRICES,
    read_expired_before,
)
from gossip_price.adapters.postgres.connection import Connection
from gossip_price.adapters.postgres.planner import USE_INDEXES
from gossip_price.adapters.postgres.schema import has_history
from gossip_price.network.document import DAY_S
from gossip_price.readmodel.candles import Candle, CandleQuery, Resolution, StoredCandles

#: Rounds per tier that one step reads. The step is then extended to the start of a bucket.
STEP_ROUNDS: Final = 5_000
#: A scan returns a partial result after this time, which is half of the pool's read timeout.
SCAN_S: Final = 2.0

_BUCKET: Final = Resolution(BUCKET_S)
_DAY: Final = Resolution(DAY_S)

_GROUP: Final = """
SELECT period, trunc(open * 1e18)::text, trunc(high * 1e18)::text, trunc(low * 1e18)::text,
       trunc(close * 1e18)::text, count
FROM (SELECT {period} AS period, {aggregates} FROM {source} GROUP BY 1) AS grouped
ORDER BY period DESC LIMIT $2
"""
_PRICES: Final = "{table} WHERE pair = $1 AND round >= $3 AND round < $4"
# Whole days from $4 to $5, and buckets on both sides. $7 and $8 are the most rows that are needed.
_CANDLES: Final = f"""(
    (SELECT * FROM candles WHERE pair = $1 AND seconds = {BUCKET_S} AND start >= $3 AND start < $4)
    UNION ALL
    (SELECT * FROM candles WHERE pair = $1 AND seconds = {DAY_S} AND start >= $4 AND start < $5
     ORDER BY start DESC LIMIT $7)
    UNION ALL
    (SELECT * FROM candles WHERE pair = $1 AND seconds = {BUCKET_S} AND start >= $5 AND start < $6
     ORDER BY start DESC LIMIT $8)
) AS parts"""  # noqa: S608  # only constants are interpolated

# The round that has $4 newer ones in a range. The planner cannot read `price_history` in order.
_NTH_ROW: Final = """
SELECT round FROM prices WHERE pair = $1 AND round >= $2 AND round < $3
ORDER BY round DESC OFFSET $4 LIMIT 1
"""
_NTH_OF_BOTH: Final = f"""
SELECT greatest(({_NTH_ROW}), (
    SELECT round FROM packed_reports WHERE round >= $2 AND round < $3
    ORDER BY round DESC OFFSET $4 LIMIT 1
))
"""  # noqa: S608  # only a constant is interpolated

# The first or last bucket in a range that is marked, or that has a candle if $4 is set.
_FIND_BUCKET: Final = """
SELECT {pick}((
    SELECT start FROM stale_candles WHERE start >= $2 AND start < $3 ORDER BY start {order} LIMIT 1
), (
    SELECT start FROM candles
    WHERE $4 AND pair = $1 AND seconds = {seconds} AND start >= $2 AND start < $3
    ORDER BY start {order} LIMIT 1
))
"""
_FIRST_BUCKET: Final = _FIND_BUCKET.format(pick="least", order="ASC", seconds=BUCKET_S)
_LAST_BUCKET: Final = _FIND_BUCKET.format(pick="greatest", order="DESC", seconds=BUCKET_S)


async def scan_candles(connection: Connection, query: CandleQuery, steps_max: int) -> StoredCandles:
    """Return the candles that `query` selects, or the newest of them if `steps_max` is reached.

    This must be the first query of its transaction.
    """
    await connection.execute(f"SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; {USE_INDEXES}")
    is_tiered = await has_history(connection)
    expired = await read_expired_before(connection) if is_tiered else 0
    return await _Scan(connection, query, expired, is_tiered=is_tiered).run(steps_max)


class _Scan:
    """One scan. `_found` holds the candles of all rounds from `_end` on, newest first."""

    def __init__(
        self, connection: Connection, query: CandleQuery, expired: int, *, is_tiered: bool
    ) -> None:
        self._connection = connection
        self._query = query
        self._expired = expired
        self._is_tiered = is_tiered
        self._is_daily = query.resolution.seconds >= DAY_S
        #: Whether the periods are shorter than any stored candle.
        self._is_fine = query.resolution.seconds < BUCKET_S
        # Prices and buckets are read from the first period that has not partly expired. Before it,
        # only daily candles remain.
        whole = _DAY if self._is_daily else _BUCKET if self._is_fine else query.resolution
        self._kept = max(query.begin, whole.round_up(expired))
        self._begin = query.begin if self._is_daily else self._kept
        self._end = query.end
        self._found: list[Candle] = []

    async def run(self, steps_max: int) -> StoredCandles:
        query = self._query
        deadline = time.monotonic() + SCAN_S
        newest = await self._find_round(query.begin, query.end, 0)
        stored_before = max(self._expired, 0 if newest is None else newest + 1)
        for step in range(steps_max):
            if self._is_done() or time.monotonic() > deadline:
                break
            top = self._end if self._end % BUCKET_S else await self._find_top()  # no partial candle
            if self._is_tiered and not self._is_fine:
                await self._add_stored(self._begin if top is None else top)
            if top is None:
                self._end = self._begin
            elif not self._is_done():
                await self._add_prices(await self._find_bottom(top, is_first=not step), top)
        cut_at = None if self._is_done() else query.resolution.round_up(self._end)
        whole = [one for one in self._found[: query.limit] if one.start >= (cut_at or 0)]
        return StoredCandles(whole[::-1], stored_before, cut_at)

    def _is_done(self) -> bool:
        found = self._found
        limit = self._query.limit
        is_full = len(found) >= limit and self._end <= found[limit - 1].start
        return is_full or self._end <= self._begin

    def _count_wanted(self) -> int:
        """Return how many periods to fetch. The first may continue the oldest one found."""
        return self._query.limit - len(self._found) + 1

    async def _find_top(self) -> int | None:
        """Return the end of the newest remaining range that must be computed from prices."""
        if self._end <= self._kept:
            return None
        if not self._is_tiered:
            newest = await self._find_round(self._kept, self._end, 0)
            return None if newest is None else newest + 1
        bucket = await self._find_bucket(_LAST_BUCKET, self._kept, self._end)
        return None if bucket is None else min(self._end, bucket + BUCKET_S)

    async def _find_bottom(self, top: int, *, is_first: bool) -> int:
        """Return the start of a step that ends at `top`."""
        bottom = self._kept
        if is_first:
            # Without gaps, this range fills a small request. Later steps have to cross gaps.
            reach = self._count_wanted() * self._query.resolution.seconds + BUCKET_S
            bottom = max(bottom, _BUCKET.round_down(top - reach))
        bottom = await self._skip_to_bucket(bottom, top)
        nth = await self._find_round(bottom, top, STEP_ROUNDS)
        if nth is None:
            return bottom
        return await self._skip_to_bucket(max(bottom, _BUCKET.round_down(nth)), top)

    async def _skip_to_bucket(self, bottom: int, top: int) -> int:
        """Advance `bottom` to the first bucket whose prices have to be read."""
        bucket = await self._find_bucket(_FIRST_BUCKET, bottom, top) if self._is_tiered else None
        return max(bottom, bucket or 0)

    async def _find_bucket(self, statement: str, begin: int, end: int) -> int | None:
        # A row that is not at the start of its bucket stands for that bucket.
        bounds = _BUCKET.round_down(begin), _BUCKET.round_up(end)
        found = await self._connection.fetchval(statement, self._query.pair, *bounds, self._is_fine)
        return None if found is None else _BUCKET.round_down(found)

    async def _find_round(self, begin: int, end: int, skipped: int) -> int | None:
        statement = _NTH_OF_BOTH if self._is_tiered else _NTH_ROW
        values = (self._query.pair, begin, end, skipped)
        round_: int | None = await self._connection.fetchval(statement, *values)
        return round_

    async def _add_prices(self, bottom: int, top: int) -> None:
        source = _PRICES.format(table="price_history" if self._is_tiered else "prices")
        await self._add("round", FROM_PRICES, source, bottom, top)

    async def _add_stored(self, bottom: int) -> None:
        """Add the stored candles from `bottom` to `_end`, a range without marks."""
        if bottom >= self._end:
            return
        days = _DAY.round_up(bottom), _DAY.round_down(self._end)
        if not self._is_daily or days[0] > days[1]:
            days = bottom, bottom
        span = self._count_wanted() * self._query.resolution.seconds
        limits = span // DAY_S, span // BUCKET_S
        await self._add("start", FROM_CANDLES, _CANDLES, bottom, *days, self._end, *limits)

    async def _add(
        self, column: str, aggregates: str, source: str, bottom: int, *values: int
    ) -> None:
        """Group `source`, which covers the time from `bottom` to `_end`, and move `_end` back."""
        period = _format_period(self._query.resolution, column)
        statement = _GROUP.format(period=period, aggregates=aggregates, source=source)
        wanted = self._count_wanted()
        found = self._found
        records = await self._connection.fetch(statement, self._query.pair, wanted, bottom, *values)
        for record in records:
            candle = Candle(*map(int, record))
            is_continued = found and found[-1].start == candle.start
            found.append(candle.join(found.pop()) if is_continued else candle)
        self._end = max(bottom, found[-1].start) if len(records) == wanted else bottom


def _format_period(resolution: Resolution, column: str) -> str:
    """Return the SQL form of `resolution.round_down` for a column."""
    if resolution.is_month:
        month = f"date_trunc('month', to_timestamp({column}) AT TIME ZONE 'UTC')"
        return f"date_part('epoch', {month})::bigint"
    return f"{column} - ({column} - {resolution.origin}) % {resolution.seconds}"
