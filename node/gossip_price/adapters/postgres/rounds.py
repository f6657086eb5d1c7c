"""Find rounds in both tiers through their indexes. The planner cannot do so in `price_history`."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from gossip_price.adapters.postgres.connection import Connection
from gossip_price.adapters.postgres.planner import USE_INDEXES
from gossip_price.adapters.postgres.schema import has_history


def format_oldest(condition: str) -> str:
    """Return SQL for the oldest stored round that meets a condition, or NULL."""
    return _format_both("least", "min", condition)


def format_newest(condition: str) -> str:
    """Return SQL for the newest stored round that meets a condition, or NULL."""
    return _format_both("greatest", "max", condition)


def _format_both(pick: str, aggregate: str, condition: str) -> str:
    select = f"SELECT {aggregate}(round) FROM {{}} WHERE {condition}"  # noqa: S608  # constants
    return f"{pick}(({select.format('prices')}), ({select.format('packed_reports')}))"


_FIND_LAST: Final = """
SELECT least($2, (
    SELECT round FROM prices WHERE round BETWEEN $1 AND $2 ORDER BY round OFFSET $3 LIMIT 1
), (
    SELECT round FROM packed_reports WHERE round BETWEEN $1 AND $2 ORDER BY round OFFSET $4 LIMIT 1
))
"""
_SELECT_STORED: Final = """
SELECT first, stop FROM unnest($1::bigint[], $2::bigint[]) AS given (first, stop)
WHERE (SELECT min(round) FROM prices WHERE round >= first) < stop
"""
_OR_PACKED: Final = "OR (SELECT min(round) FROM packed_reports WHERE round >= first) < stop"


async def find_oldest(connection: Connection, first: int = 0) -> int | None:
    """Return the oldest round from `first` on."""
    found: int | None = await connection.fetchval(f"SELECT {format_oldest('round >= $1')}", first)
    return found


async def find_newest(connection: Connection, before: int) -> int | None:
    """Return the newest round before `before`."""
    found: int | None = await connection.fetchval(f"SELECT {format_newest('round < $1')}", before)
    return found


async def select_stored(connection: Connection, ranges: Sequence[range]) -> set[range]:
    """Return those of `ranges` that contain a round. Needs an open transaction."""
    await connection.execute(USE_INDEXES)
    statement = _SELECT_STORED + (_OR_PACKED if await has_history(connection) else "")
    bounds = [one.start for one in ranges], [one.stop for one in ranges]
    return {range(*record) for record in await connection.fetch(statement, *bounds)}


async def find_last(connection: Connection, first: int, last: int, rows: int, reports: int) -> int:
    """Shorten a range to the round in which it exceeds `rows` prices or `reports` packed ones."""
    found: int = await connection.fetchval(_FIND_LAST, first, last, rows, reports)
    return found
