"""A PostgreSQL server for the benchmark, and ways to fill its databases with generated history."""

from __future__ import annotations

import asyncio
import itertools
import random
import subprocess
from collections.abc import Callable, Iterable
from contextlib import aclosing
from functools import lru_cache
from pathlib import Path
from typing import Final

from generator import CYCLE, History

from gossip_price.adapters.postgres.connection import open_connection
from gossip_price.adapters.postgres.maintenance import Maintenance, Outcome, Policy
from gossip_price.adapters.postgres.migrate import migrate
from gossip_price.adapters.postgres.packed_ids import IdBatch
from gossip_price.adapters.postgres.store import PostgresStore
from gossip_price.localnet.postgres import EmbeddedPostgres
from gossip_price.proofs.packed import pack_report
from gossip_price.proofs.proof import make_rows
from gossip_price.proofs.types import ProvenRecord, compute_price_id, make_price_tree

#: The defaults of PostgreSQL's official image, except that commits do not wait for the disk.
_SETTINGS: Final = {
    "shared_buffers": "128MB",
    "max_wal_size": "1GB",
    "autovacuum_max_workers": "3",
    "synchronous_commit": "off",
}
_TIMEOUT_S: Final = 600

_INSERT_PAIRS: Final = """
INSERT INTO packed_pairs (epoch, place, pair)
SELECT $1, place - 1, pair FROM unnest($2::text[]) WITH ORDINALITY AS given (pair, place)
ON CONFLICT DO NOTHING
"""
_INSERT_PACKED: Final = """
INSERT INTO packed_reports
    (round, epoch, root, signatures, width, prices, writer, lastsigned_time, created_time)
VALUES ($1, $2, $3, $4, $5, $6, $7, to_timestamp($1::bigint), to_timestamp($1::bigint))
"""


class Server:
    """A PostgreSQL server in `directory`, which runs until `close` is called."""

    def __init__(self, directory: Path) -> None:
        self.postgres = EmbeddedPostgres(directory, settings=_SETTINGS)
        self._admin = Database(self, "postgres")
        self._numbers = itertools.count(1)
        self.postgres.start()

    def close(self) -> None:
        """Stop the server."""
        self.postgres.stop()

    def create(self, history: History) -> Database:
        """Return a new database with the current schema and the network's epoch."""
        database = self._create("template0")
        asyncio.run(migrate(database.url))
        database.insert(history, ())
        return database

    def copy(self, original: Database) -> Database:
        """Return a copy of a database to which nothing is connected."""
        return self._create(original.name)

    def _create(self, template: str) -> Database:
        database = Database(self, f"history_{next(self._numbers)}")
        self._admin.query(f"CREATE DATABASE {database.name} TEMPLATE {template}")
        return database


class Database:
    """One database of the server."""

    def __init__(self, server: Server, name: str) -> None:
        self._postgres = server.postgres
        self.name = name

    @property
    def url(self) -> str:
        """The URL for nodes and commands."""
        return self._postgres.get_url(self.name)

    def query(self, statement: str) -> str:
        """Run a statement with psql, and return its output without headings."""
        command = (self._postgres.psql, "--no-psqlrc", "-Atc", statement, self.url)
        return subprocess.check_output(command, text=True).strip()  # noqa: S603  # our own SQL

    def measure(self, table: str) -> int:
        """Return the bytes of a table on disk, with its indexes and free space."""
        return int(self.query(f"SELECT pg_total_relation_size('{table}')"))

    def insert(self, history: History, reports: Iterable[ProvenRecord]) -> None:
        """Insert reports into `prices` as a node does."""
        asyncio.run(_insert(self.url, history, reports))

    def insert_packed(self, history: History, rounds: range) -> None:
        """Write what one compaction batch would write for `rounds`, without first making rows."""
        asyncio.run(_insert_packed(self.url, history, rounds))

    def maintain(
        self, *, compacts: bool = False, on_step: Callable[[], None] = lambda: None
    ) -> int:
        """Run the nodes' maintenance job without pauses, and return the prices that it compacted.

        If `compacts` is set, all rounds before the current quarter of an hour are due.
        """
        policy = Policy(compact_after_s=0 if compacts else None)
        job = Maintenance(lambda: self.url, policy, rest=0, check_s=0, on_step=on_step)
        outcome = asyncio.run(job.run_pass())
        assert outcome is Outcome.DONE, outcome
        return job.status.compacted_prices


async def _insert(url: str, history: History, reports: Iterable[ProvenRecord]) -> None:
    document = history.document
    is_up = asyncio.Event()
    store = PostgresStore(lambda: url, jitter=random.random, command_timeout_s=_TIMEOUT_S)
    store.set_epochs([document])
    async with aclosing(store):
        await store.start(lambda _: is_up.set(), print)
        await asyncio.wait_for(is_up.wait(), _TIMEOUT_S)
        for report in reports:
            await store.insert(make_rows(report, document, document.addresses[0]))


async def _insert_packed(url: str, history: History, rounds: range) -> None:
    document = history.document
    ids = IdBatch()
    values = []
    for report in history.sign(rounds, is_observed=False):
        one = pack_report(report, writer=document.addresses[0])
        values.append(
            (one.round, one.epoch, one.root, one.signatures, one.width, one.prices, one.writer)
        )
        for leaf in _list_leaves(document.pairs, report.signed.prices):
            ids.add(one.round, compute_price_id(report.id, leaf))
    connection = await open_connection(url, command_timeout_s=_TIMEOUT_S)
    try:
        async with connection.transaction():
            await connection.execute(_INSERT_PAIRS, document.hash, document.pairs)
            await connection.executemany(_INSERT_PACKED, values)
            await ids.write(connection)
    finally:
        await connection.close()


@lru_cache(maxsize=CYCLE)
def _list_leaves(pairs: tuple[str, ...], prices: bytes) -> tuple[bytes, ...]:
    return tuple(make_price_tree(pairs, prices).leaves)
