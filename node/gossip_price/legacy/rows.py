"""Read and insert the rows of format 1 tables, before or after the database is upgraded."""

from __future__ import annotations

import json
from collections.abc import AsyncGenerator, Iterable, Sequence
from contextlib import suppress
from decimal import Decimal
from typing import Final

import asyncpg

from gossip_price.legacy.documents import Format1Document
from gossip_price.legacy.journal import PendingReport
from gossip_price.legacy.prices import Format1Price, decode_report
from gossip_price.network.document import DocumentError
from gossip_price.network.keys import format_address
from gossip_price.proofs.proof import UnprovenError, parse_hash, read_signatures

#: The alembic revision of a format 1 database.
REVISION: Final = "0002"
#: Selects the prefix of the format 1 table names: '' before the upgrade, NULL if there are none.
FIND_TABLE_PREFIX: Final = """
SELECT CASE
    WHEN to_regclass('format1_prices') IS NOT NULL THEN 'format1_'
    WHEN (SELECT array_agg(attname::text) FROM pg_attribute
          WHERE attrelid = to_regclass('prices') AND attname IN ('report', 'proof')) = '{report}'
    THEN ''
END
"""

_EPOCHS: Final = "SELECT left(document, 65536) FROM {prefix}epochs"
# Values are truncated by the server, because a tampered column can have any size.
_ROWS: Final = """
SELECT left(id, 80) AS id, substr(report, 1, 257) AS report, left(pair, 80) AS pair,
       left(price::text, 80) AS price, left(first_signer, 80) AS first_signer, round, decimals,
       left(epoch, 80) AS epoch, extract(epoch FROM observed_time)::text AS observed_time,
       left(sign_data::text, 65536) AS sign_data, {late} AS late
FROM {prefix}prices AS p
WHERE $1::bigint IS NULL OR round >= $1
ORDER BY round, p.id COLLATE "C"
"""
_LATE_SIGNATURES: Final = """
ARRAY(SELECT ARRAY[left(signer, 80), left(signature, 140)] FROM signatures
      WHERE signatures.id = p.id LIMIT 256)
"""
# A row holds a quorum by itself, and the format 1 release verified it without this privilege.
_MAY_READ_LATE: Final = "SELECT has_table_privilege(to_regclass('signatures'), 'SELECT')"
_INSERT_EPOCH: Final = """
INSERT INTO format1_epochs (hash, network_id, epoch, previous, start_time, document)
VALUES ($1, $2, $3, $4, to_timestamp($5), $6) ON CONFLICT DO NOTHING
"""
_INSERT_PRICE: Final = """
INSERT INTO format1_prices (id, price, first_signer, sign_data, lastsigned_time, report, epoch,
                            pair, round, observed_time, decimals, source, spread_bp, writer)
VALUES ($1, $2, $3, $4, to_timestamp($5), $6, $7, $8, $9, to_timestamp($10), $11, $12, $13, $14)
ON CONFLICT DO NOTHING
"""


async def read_epochs(connection: asyncpg.Connection, prefix: str) -> list[Format1Document]:
    """Return the valid documents. Rows that name an invalid one fail as `unknown_epoch`."""
    documents = []
    async for (text,) in connection.cursor(_EPOCHS.format(prefix=prefix)):
        with suppress(DocumentError):
            documents.append(Format1Document.parse(text))
    return documents


async def read_rows(
    connection: asyncpg.Connection, prefix: str, first_round: int | None
) -> AsyncGenerator[asyncpg.Record]:
    """Yield rows for `parse_row`, oldest first. The caller holds a transaction."""
    late = _LATE_SIGNATURES if await connection.fetchval(_MAY_READ_LATE) else "ARRAY[]::text[]"
    query = _ROWS.format(prefix=prefix, late=late)
    async for row in connection.cursor(query, first_round, prefetch=500):
        yield row


def parse_row(row: asyncpg.Record) -> Format1Price:
    """Parse a row, with the signatures that arrived after it was stored. Raises UnprovenError."""
    try:
        id_ = parse_hash(row["id"])
        report = decode_report(row["report"] or b"", row["pair"] or "")
    except ValueError as error:
        raise UnprovenError("malformed", str(error)) from error
    stored = read_signatures(row["sign_data"])
    signers = {signer for signer, _ in stored}
    late = [(signer, signature) for signer, signature in row["late"] if signer not in signers]
    repeated = {name: row[name] for name in ("epoch", "round", "decimals", "first_signer")}
    repeated |= {name: Decimal(row[name] or "NaN") for name in ("price", "observed_time")}
    return Format1Price(id_, report, (*stored, *late), repeated)


async def insert_epochs(
    connection: asyncpg.Connection, documents: Sequence[Format1Document]
) -> None:
    """Insert the documents that the upgraded database lacks."""
    for one in documents:
        position = (one.network_id, one.epoch, one.previous, one.start)
        await connection.execute(
            _INSERT_EPOCH, "0x" + one.hash.hex(), *position, one.canonical.decode()
        )


async def insert_reports(
    connection: asyncpg.Connection, reports: Iterable[PendingReport], writer: bytes
) -> None:
    """Insert the reports that the upgraded database lacks."""
    await connection.executemany(_INSERT_PRICE, [_to_values(one, writer) for one in reports])


def _to_values(pending: PendingReport, writer: bytes) -> tuple[object, ...]:
    report = pending.report
    return (
        "0x" + pending.id.hex(),
        report.amount,
        format_address(report.proposer),
        json.dumps([{"signer": one, "signature": signed} for one, signed in pending.signatures]),
        pending.last_signed_ms / 1000,
        report.encode(),
        "0x" + report.epoch.hex(),
        report.pair,
        report.round,
        report.observed_at,
        report.decimals,
        json.dumps(pending.sources),
        pending.spread_bp,
        format_address(writer),
    )
