"""Infers the kind of prices in a data directory that has no record of it.

Format 1 rows have the names of each price's sources. Later rows do not, but the simulated
feed is a pure function of time, so its prices can be recomputed. Any other price counts as real.
"""

from __future__ import annotations

import asyncio
import sqlite3
from collections.abc import Iterator
from contextlib import closing, suppress
from decimal import Decimal
from itertools import chain
from pathlib import Path
from typing import Final

import msgspec

from gossip_price.adapters.postgres.connection import open_connection
from gossip_price.localnet.data_directory import LocalNetwork
from gossip_price.localnet.feed import SOURCE_NAME, Walk
from gossip_price.localnet.price_kind import PriceKind
from gossip_price.network.document import Document
from gossip_price.pricing.quotes import SourceError, invert_rate, to_units
from gossip_price.proofs.types import SignedReport, unpack_prices

_COLUMNS: Final = "SELECT attname FROM pg_attribute WHERE attrelid = to_regclass($1)"
#: The tables that hold format 1 rows before and after `migrate`.
_TABLES_WITH_SOURCES: Final = ("prices", "format1_prices")
#: One price for each round is enough, because all pairs of a round come from the same feed.
_NEXT_ROUNDS: Final = """
SELECT DISTINCT ON (round) round, epoch, pair, price * 1e18 FROM prices
WHERE round > $1 AND epoch = ANY($2::text[]) AND pair <> ALL($3::text[]) ORDER BY round LIMIT 1000
"""
_JOURNAL_TABLES: Final = "SELECT name FROM sqlite_master WHERE name IN ('proven', 'format1_proven')"
_QUERY_TIMEOUT_S: Final = 300.0
_WALK: Final = Walk()

_Epochs = dict[str, Document]


async def infer_kind(network: LocalNetwork, database: str) -> PriceKind | None:
    """Return the kind of prices in the database and the journals; None if no node has run.

    The result is `SIMULATED` only if every round is; one real price makes it `REAL`.
    Raises DatabaseUrlError and the errors of asyncpg.
    """
    epochs = {f"0x{document.hash.hex()}": document for document in network.file.epochs}
    journals = [node.journal for node in network.nodes if node.journal.exists()]
    simulated = await _check_database(database, epochs)
    for journal in journals:
        if all(simulated):
            simulated |= await asyncio.to_thread(_check_journal, journal, epochs)
    if simulated:
        return PriceKind.SIMULATED if all(simulated) else PriceKind.REAL
    return PriceKind.UNKNOWN if journals else None


def _is_simulated(epoch: Document, round_s: int, pair: str, units: int) -> bool:
    """Return whether a price is a median of what nodes read from the feed during the round."""
    observed = set()
    for offset in chain(range(epoch.interval), range(-epoch.skew, 0)):
        for one in _list_observations(pair, round_s + offset):
            observed.add(one)
            # The median of an even number of observations is the mean of two, rounded down.
            if not observed.isdisjoint((2 * units - one, 2 * units - one + 1)):
                return True
    return False


def _list_observations(pair: str, unix_s: int) -> Iterator[int]:
    """Yield what a node can observe in one second. With several pairs it may invert a rate."""
    base, _, quote = pair.partition("-")
    with suppress(SourceError):
        yield to_units(Decimal(_WALK.compute_rate(base, quote, unix_s)))
    with suppress(SourceError, ZeroDivisionError):
        yield to_units(invert_rate(Decimal(_WALK.compute_rate(quote, base, unix_s))))


async def _check_database(url: str, epochs: _Epochs) -> set[bool]:
    """Return whether the stored prices are simulated, as a set of the results found.

    The set is empty if there are no prices. The scan stops at the first real price.
    """
    found: set[bool] = set()
    connection = await open_connection(url, command_timeout_s=_QUERY_TIMEOUT_S)
    try:
        for table in _TABLES_WITH_SOURCES:
            columns = {row[0] for row in await connection.fetch(_COLUMNS, table)}
            if {"source", "report"} <= columns:
                query = f"SELECT DISTINCT source ? $1 FROM {table} WHERE source->0 <> 'null'"  # noqa: S608 # a constant
                found |= {row[0] for row in await connection.fetch(query, SOURCE_NAME)}
        if "proof" not in {row[0] for row in await connection.fetch(_COLUMNS, "prices")}:
            return found
        edges = [edge for one in epochs.values() for band in one.bands.values() for edge in band]
        after = -1
        scope = (list(epochs), edges)
        while all(found) and (rows := await connection.fetch(_NEXT_ROUNDS, after, *scope)):
            found.add(
                all(
                    _is_simulated(epochs[epoch], round_s, pair, int(units))
                    for round_s, epoch, pair, units in rows
                )
            )
            after = rows[-1]["round"]
    finally:
        await connection.close()
    return found


def _check_journal(path: Path, epochs: _Epochs) -> set[bool]:
    """Like `_check_database`, for a journal. A damaged journal is left for its node to report."""
    found: set[bool] = set()
    with suppress(sqlite3.Error, msgspec.DecodeError), closing(sqlite3.connect(path)) as journal:
        journal.row_factory = sqlite3.Row
        # The nodes' own locking mode, which needs no -shm file.
        journal.execute("PRAGMA locking_mode = EXCLUSIVE")
        for (table,) in journal.execute(_JOURNAL_TABLES).fetchall():
            for row in journal.execute(f"SELECT * FROM {table}"):  # noqa: S608 # one of two names
                found.update(_check_report(dict(row), epochs))
                if not all(found):
                    return found
    return found


def _check_report(row: dict[str, bytes], epochs: _Epochs) -> Iterator[bool]:
    if "sources" in row:
        if sources := msgspec.msgpack.decode(row["sources"], type=list[str]):
            yield SOURCE_NAME in sources
        return
    signed = msgspec.msgpack.decode(row.get("signed", b""), type=SignedReport)
    if epoch := epochs.get(f"0x{signed.report.epoch.hex()}"):
        for pair, price in zip(epoch.pairs, unpack_prices(signed.prices), strict=False):
            if price and pair in epoch.listed_pairs:
                yield _is_simulated(epoch, signed.report.round, pair, price)
                return
