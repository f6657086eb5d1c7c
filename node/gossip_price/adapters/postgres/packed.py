"""Read unverified rows of `packed_reports`, the tier that holds compacted prices."""

from __future__ import annotations

from collections.abc import AsyncGenerator
from typing import Final

import asyncpg

from gossip_price.adapters.postgres.connection import Connection
from gossip_price.adapters.postgres.planner import USE_INDEXES
from gossip_price.proofs.packed import PackedReport

#: Rows per cursor fetch. A row takes under 3 KB with 200 pairs and never more than 670 KB.
_BATCH_ROWS: Final = 100


def to_ms_sql(time: str) -> str:
    """Return SQL for a timestamp in Unix milliseconds, clamped to the years 1970 to 9999."""
    ms = f"date_part('epoch', date_trunc('milliseconds', {time})) * 1000"
    return f"least(greatest({ms}, 0), 253402300799000)::bigint"


#: The select list for `to_packed`, over `packed_reports AS r`. The limits and defaults apply only
#: if the table's constraints were dropped.
PACKED: Final = f"""
       coalesce(r.round, 0) AS round, coalesce(r.width, 0) AS width,
       coalesce(substr(r.epoch, 1, 33), '') AS epoch, coalesce(substr(r.root, 1, 33), '') AS root,
       coalesce(substr(r.signatures, 1, 17000), '') AS signatures,
       coalesce(substr(r.prices, 1, 660000), '') AS prices,
       coalesce(substr(r.writer, 1, 20), '') AS writer,
       {to_ms_sql("r.lastsigned_time")} AS last_signed_ms,
       {to_ms_sql("r.created_time")} AS stored_ms
"""

_RANGE: Final = f"""
SELECT {PACKED} FROM packed_reports AS r
WHERE r.round >= $1 AND r.round < $2
ORDER BY r.round, r.root, r.epoch
"""  # noqa: S608  # only a constant is interpolated


async def read_packed(
    connection: Connection, from_round: int, before_round: int
) -> AsyncGenerator[PackedReport]:
    """Yield the packed reports in a range of rounds, oldest first. Needs an open transaction."""
    await connection.execute(USE_INDEXES)
    async for record in connection.cursor(_RANGE, from_round, before_round, prefetch=_BATCH_ROWS):
        yield to_packed(record)


def to_packed(record: asyncpg.Record) -> PackedReport:
    """Convert a record with the `PACKED` columns."""
    return PackedReport(**{name: record[name] for name in PackedReport.__struct_fields__})
