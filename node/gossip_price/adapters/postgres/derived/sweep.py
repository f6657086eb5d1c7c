"""Check all derived data of a range of days, in steps of bounded size."""

# ruff: noqa: S608  # only constants are interpolated

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import Final

from gossip_price.adapters.postgres.candles import BUCKET_S, read_expired_before
from gossip_price.adapters.postgres.connection import Connection
from gossip_price.adapters.postgres.derived.candles import (
    OTHER_LENGTHS,
    check_buckets,
    check_day,
    check_periods,
)
from gossip_price.adapters.postgres.derived.fault import Fault
from gossip_price.adapters.postgres.derived.ids import IdCheck
from gossip_price.adapters.postgres.derived.pairs import check_pairs, list_epochs
from gossip_price.adapters.postgres.read import read_epochs
from gossip_price.adapters.postgres.rounds import find_last
from gossip_price.network.document import DAY_S, Document

#: The range of a bigint, in which a forged row can claim any time.
FIRST: Final = -(2**63)
LAST: Final = 2**63 - 1
#: What one step reads from each tier. A step over candles is extended to the end of a bucket.
STEP_PRICES: Final = 50_000
STEP_REPORTS: Final = 1_000

_FIND_NEXT: Final = "SELECT least({})".format(
    ", ".join(
        [
            "(SELECT min(round) FROM prices WHERE round >= $1)",
            "(SELECT min(round) FROM packed_reports WHERE round >= $1)",
            f"(SELECT min(day)::bigint * {DAY_S} FROM packed_ids WHERE day >= $2::bigint)",
            *(
                f"(SELECT min(start) FROM candles WHERE {length} AND start >= $1)"
                for length in (f"seconds = {BUCKET_S}", f"seconds = {DAY_S}", *OTHER_LENGTHS)
            ),
        ]
    )
)
_LIST_USED: Final = "SELECT DISTINCT epoch FROM packed_reports WHERE round BETWEEN $1 AND $2"


class Sweep:
    """Checks the days that have rows from `first`, the start of a day, to the time `last`.

    Each step may run in its own transaction. If one is rolled back, its range stays unchecked
    unless `rewind` is called. `pause` is awaited during long computations.
    """

    def __init__(
        self,
        first: int,
        last: int,
        pause: Callable[[], Awaitable[None]],
        *,
        repairs: bool,
        with_ids: bool = True,
    ) -> None:
        self.last = last
        self.is_done = False
        self._pause = pause
        self._repairs = repairs
        self._with_ids = with_ids
        #: The current day's first and last second, and where its candles have yet to be checked.
        self._day = (first, first - 1)
        self._position = first
        self._ids: IdCheck | None = None
        self._documents: dict[bytes, Document] = {}
        #: The epochs whose pairs were checked, or None before those in the table are.
        self._epochs: set[bytes] | None = None

    async def check_pairs(self, connection: Connection) -> list[Fault]:
        """Check all rows of `packed_pairs`. The first step does this unless the caller has."""
        self._epochs = set()
        return await self._check_epochs(connection, await list_epochs(connection))

    async def take_step(self, connection: Connection) -> list[Fault]:
        """Check the next part, and return its faults."""
        faults = [] if self._epochs is not None else await self.check_pairs(connection)
        if self._ids is None:
            faults += await self._check_candles(connection)
        if (ids := self._ids) is not None:
            self._ids = None  # An error skips the day, instead of stopping every later sweep here.
            faults += await ids.take_step(connection, self._documents, self._find_last, self._pause)
            self._ids = None if ids.is_done else ids
        self.is_done |= self._ids is None and self._position > self.last
        return faults

    def rewind(self) -> None:
        """Return to the start of the current day, after a step was rolled back."""
        self._position = self._day[0]
        self._ids = None
        self.is_done = False
        self._day = (self._position, self._position - 1)

    async def _check_candles(self, connection: Connection) -> list[Fault]:
        faults = []
        if self._position > self._day[1]:
            if not await self._find_day(connection):
                self.is_done = True
                return []
            faults += await check_periods(connection, *self._day, repairs=self._repairs)
        first, last = self._day
        expired = max(0, await read_expired_before(connection))
        begin = max(self._position, expired + -expired % BUCKET_S)
        self._position = last + 1
        if begin <= last:
            end = await self._find_last(connection, begin, last)
            end = min(last, end - end % BUCKET_S + BUCKET_S - 1)
            self._position = end + 1
            used = {epoch for (epoch,) in await connection.fetch(_LIST_USED, begin, end)}
            faults += await self._check_epochs(connection, used)
            faults += await check_buckets(connection, begin, end, repairs=self._repairs)
        if self._position > last:
            if first >= expired:
                faults += await check_day(connection, first, last, repairs=self._repairs)
            if self._with_ids:
                is_expiring = 0 <= first < expired
                self._ids = IdCheck(first, last, is_expiring=is_expiring, repairs=self._repairs)
        return faults

    async def _find_day(self, connection: Connection) -> bool:
        """Move to the next day that has rows, and return False if there is none."""
        if self._position > self.last:
            return False
        found = await connection.fetchval(_FIND_NEXT, self._position, self._position // DAY_S)
        if found is None or found > self.last:
            return False
        day = found - found % DAY_S
        self._day = (max(day, FIRST), min(day + DAY_S - 1, LAST))
        self._position = self._day[0]
        return True

    async def _find_last(self, connection: Connection, first: int, last: int) -> int:
        pairs = max((len(one.pairs) for one in self._documents.values()), default=1)
        reports = min(STEP_REPORTS, STEP_PRICES // pairs)
        return await find_last(connection, first, last, STEP_PRICES, reports)

    async def _check_epochs(self, connection: Connection, epochs: set[bytes]) -> list[Fault]:
        # A repair must not trust an earlier transaction, because wrong pairs make candles look so.
        checked = set() if self._repairs else self._epochs or set()
        if not (new := epochs - checked):
            return []
        if not new <= self._documents.keys():
            self._documents = {one.hash: one for one in (await read_epochs(connection)).handovers}
        self._epochs = checked | new
        return await check_pairs(connection, new, self._documents, repairs=self._repairs)
