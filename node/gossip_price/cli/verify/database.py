"""Reads a snapshot of a database: both tiers and the format 1 tables. Requires asyncpg."""

from __future__ import annotations

import asyncio
import heapq
import math
from collections.abc import AsyncGenerator, Iterator
from contextlib import closing, contextmanager, suppress
from operator import itemgetter
from typing import Final

import asyncpg

from gossip_price.adapters.postgres.connection import ConnectError, Connection, open_connection
from gossip_price.adapters.postgres.derived.fault import Fault
from gossip_price.adapters.postgres.derived.marker import check_marker
from gossip_price.adapters.postgres.derived.sweep import FIRST, LAST, Sweep
from gossip_price.adapters.postgres.errors import READ_ERRORS, describe
from gossip_price.adapters.postgres.packed import read_packed
from gossip_price.adapters.postgres.planner import USE_INDEXES
from gossip_price.adapters.postgres.read import StoredEpochs, read_epochs, read_rows
from gossip_price.adapters.postgres.schema import has_history
from gossip_price.cli.verify.result import Check, Failure, StopError, UncheckableError
from gossip_price.cli.verify.stored import Selection, Stored, name_row, verify_stored
from gossip_price.cli.verify.trust import Trust, require_trust
from gossip_price.legacy import rows as format1
from gossip_price.legacy.trust import Epochs
from gossip_price.network.document import DAY_S
from gossip_price.parsing.database_url import DatabaseUrl, DatabaseUrlError
from gossip_price.proofs.proof import UnprovenError
from gossip_price.readmodel.storage import DERIVED_TABLES

_READ_TIMEOUT_S: Final = 120.0
_BIGINT_MAX: Final = 2**63 - 1
_STEP_ROWS: Final = 100
_EMBEDDED_HINT: Final = (
    ". The embedded database is available only while `gossip-price up` (make run) is running"
)
_LIST_UNREADABLE: Final = """
SELECT name FROM unnest($1::text[]) AS name WHERE NOT has_table_privilege(name, 'SELECT')
"""
_Rows = Iterator[tuple[float, Stored | Failure]]


def check_database(url: str, trust: Trust, since: int | None, check: Check, jobs: int) -> None:
    """Verify each row and the derived data into `check`. Raises UncheckableError."""
    with open_snapshot(url, trust) as snapshot, suppress(StopError):
        check.place = snapshot.place
        check.book = snapshot.book
        rows = snapshot.read(Selection(since))
        with closing(verify_stored(rows, snapshot.book, jobs)) as outcomes:
            for outcome in outcomes:
                if isinstance(outcome, Failure):
                    check.fail(outcome)
                else:
                    check.count(outcome)
        if unreadable := snapshot.list_unreadable():
            tables = ", ".join(unreadable)
            check.warnings.append(f"derived data was not checked; grant SELECT on {tables}")
        else:
            for fault in snapshot.check_derived(since):
                check.fail_derived(*fault)


@contextmanager
def open_snapshot(url: str, trust: Trust) -> Iterator[Snapshot]:
    """Connect and read the epochs. Raises UncheckableError."""
    with asyncio.Runner() as runner:
        try:
            place = str(DatabaseUrl.parse(url))
            connection = runner.run(open_connection(url, command_timeout_s=_READ_TIMEOUT_S))
        except DatabaseUrlError as error:
            raise UncheckableError(f"--database: {error}") from error
        except ConnectError as error:
            is_unreachable = isinstance(error.__cause__, OSError)
            raise UncheckableError(f"{error}{_EMBEDDED_HINT if is_unreachable else ''}") from error
        try:
            with _reading(place):
                snapshot = Snapshot(runner, connection, place, trust)
            yield snapshot
        finally:
            connection.terminate()


class Snapshot:
    """One read-only transaction. Its methods raise UncheckableError if the database fails."""

    def __init__(
        self, runner: asyncio.Runner, connection: Connection, place: str, trust: Trust
    ) -> None:
        self._runner = runner
        self._connection = connection
        self.place = place
        runner.run(connection.transaction(isolation="repeatable_read", readonly=True).start())
        self._prefix: str | None = runner.run(connection.fetchval(format1.FIND_TABLE_PREFIX))
        self._has_prices = self._prefix != ""
        self._has_packed = self._has_prices and runner.run(has_history(connection))
        stored = runner.run(read_epochs(connection)) if self._has_prices else StoredEpochs({}, {})
        self._broken = stored.broken
        self.epochs: Epochs = dict(stored.handovers.items())
        if self._prefix is not None:
            self.epochs |= dict.fromkeys(runner.run(format1.read_epochs(connection, self._prefix)))
        self.book = trust.open_book(self.epochs)
        if self.epochs or trust.hashes is None:
            require_trust(self.book, trust.hashes, "this database")

    def find_last_round(self, selection: Selection) -> int | None:
        """Return the newest stored round before the end of `selection`."""
        tables = (
            ("prices", self._has_prices),
            ("packed_reports", self._has_packed),
            (f"{self._prefix}prices", self._prefix is not None),
        )
        newest = ", ".join(
            f"(SELECT max(round) FROM {table} WHERE round < $1)"  # noqa: S608  # constants
            for table, exists in tables
            if exists
        )
        before = _BIGINT_MAX if selection.before is None else selection.before
        with _reading(self.place):
            query = self._connection.fetchval(f"SELECT greatest({newest})", before)
            last: int | None = self._runner.run(query)
        return last

    def read(self, selection: Selection) -> Iterator[Stored | Failure]:
        """Yield the selected rows of all tables, oldest round first."""
        tables = (self._read_format1, self._read_packed, self._read_prices)
        with _reading(self.place):
            for _, row in heapq.merge(*(read(selection) for read in tables), key=itemgetter(0)):
                yield row

    def list_unreadable(self) -> list[str]:
        """Return the tables that `check_derived` needs and this role may not read."""
        if not self._has_packed:
            return []
        tables = [*DERIVED_TABLES, "stale_candles", "price_history"]
        with _reading(self.place):
            records = self._runner.run(self._connection.fetch(_LIST_UNREADABLE, tables))
        return [name for (name,) in records]

    def check_derived(self, since: int | None) -> Iterator[Fault]:
        """Yield the faults in the derived tables, from the day of the round `since` on."""
        if not self._has_packed:
            return
        run = self._runner.run
        connection = self._connection
        first = FIRST if since is None else since - since % DAY_S
        sweep = Sweep(first, LAST, lambda: asyncio.sleep(0), repairs=False)
        with _reading(self.place):
            run(connection.execute(USE_INDEXES))
            now_s = int(run(connection.fetchval("SELECT date_part('epoch', now())")))
            yield from run(check_marker(connection, now_s, 0, repairs=False))
            while not sweep.is_done:
                yield from run(sweep.take_step(connection))

    def _read_format1(self, selection: Selection) -> _Rows:
        if self._prefix is None:
            return
        first, before, pairs = selection
        for row in self._iterate(format1.read_rows(self._connection, self._prefix, first)):
            round_ = math.inf if row["round"] is None else row["round"]
            if before is not None and round_ >= before:
                return
            try:
                if not pairs or row["pair"] in pairs:
                    yield round_, format1.parse_row(row)
            except UnprovenError as error:
                yield round_, Failure.from_error(row["id"], error)

    def _read_packed(self, selection: Selection) -> _Rows:
        if self._has_packed:
            first = -_BIGINT_MAX - 1 if selection.first is None else selection.first
            before = _BIGINT_MAX if selection.before is None else selection.before
            for row in self._iterate(read_packed(self._connection, first, before)):
                yield row.round, self._check_epoch(row, "0x" + row.epoch.hex())

    def _read_prices(self, selection: Selection) -> _Rows:
        if self._has_prices:
            for row in self._iterate(read_rows(self._connection, *selection)):
                round_ = math.inf if row.round is None else row.round
                yield round_, self._check_epoch(row, row.epoch)

    def _check_epoch(self, row: Stored, epoch: str | None) -> Stored | Failure:
        if epoch not in self._broken:
            return row
        error = UnprovenError("wrong_epoch", f"{epoch}: {self._broken[epoch]}")
        return Failure.from_error(name_row(row), error)

    def _iterate[T](self, rows: AsyncGenerator[T]) -> Iterator[T]:
        taken: list[T] = []

        # Returns nothing, because asyncio.Runner calls repr() on its task and the task's result.
        async def take() -> None:
            taken.clear()
            async for row in rows:
                taken.append(row)
                if len(taken) == _STEP_ROWS:
                    return

        self._runner.run(take())
        while taken:
            yield from taken
            self._runner.run(take())


@contextmanager
def _reading(place: str) -> Iterator[None]:
    try:
        yield
    except asyncpg.UndefinedTableError as error:
        raise UncheckableError(
            f"{place} has no price tables: {describe(error)}; check the URL, or run"
            " gossip-price migrate on this database"
        ) from error
    except READ_ERRORS as error:
        raise UncheckableError(f"{place}: {describe(error)}") from error
