"""Compaction: replace the rows of old reports in `prices` with one row each in `packed_reports`.

A report is packed only if it verifies and its rows are exactly those that the packed form
reproduces. Anything else stays in `prices`, where the audit and `verify` can report it.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import Final, NamedTuple

import asyncpg

from gossip_price.adapters.postgres.connection import Connection
from gossip_price.adapters.postgres.digest import IS_NEW_QUORUM, ROW_HASH, ROWS_DIGEST
from gossip_price.adapters.postgres.insert import format_time
from gossip_price.adapters.postgres.packed import read_packed, to_ms_sql
from gossip_price.adapters.postgres.packed_ids import IdBatch
from gossip_price.adapters.postgres.read import SIGN_DATA_MAX, read_epochs
from gossip_price.network.document import Document
from gossip_price.network.keys import KeyFormatError, format_address, parse_address
from gossip_price.proofs.leaders import order_leaders
from gossip_price.proofs.packed import PackedReport, pack_report, unpack_report
from gossip_price.proofs.proof import parse_hash, parse_price, read_signatures, verify_signatures
from gossip_price.proofs.row_digest import compute_rows_digest
from gossip_price.proofs.types import (
    ProvenRecord,
    Report,
    Signature,
    SignedReport,
    compute_price_id,
    make_price_tree,
    pack_prices,
    unpack_prices,
)

#: Limits of one batch, which is one transaction. A report has at most 16,666 rows.
BATCH_ROWS: Final = 50_000
BATCH_ROUNDS: Final = 1_000
#: The rows of a report differ in their signers only after a correction by another member.
_SIGNER_SETS_MAX: Final = 16

_ROUNDS: Final = """
SELECT round, count(*) FROM (
    SELECT round FROM prices WHERE round >= $1 AND round < $2 ORDER BY round LIMIT $3
) AS first GROUP BY round ORDER BY round
"""

_REPORTS: Final = f"""
SELECT round, report.* FROM unnest($1::bigint[]) AS given (round), LATERAL (
    SELECT left(p.epoch, 80) AS epoch, left(p.prices, 80) AS root, count(*) AS count,
           {ROWS_DIGEST} AS digest,
           array_agg(left(p.pair, 80)) AS pairs, array_agg(left(p.price::text, 80)) AS prices,
           (array_agg(DISTINCT p.quorum) FILTER (WHERE p.quorum IS NOT NULL))
               [:{_SIGNER_SETS_MAX + 1}] AS signer_sets,
           {to_ms_sql("max(p.lastsigned_time)")} AS last_signed_ms,
           {to_ms_sql("min(p.created_time)")} AS stored_ms,
           left(min(p.writer COLLATE "C"), 80) AS writer
    FROM (
        SELECT epoch, prices, pair, price, lastsigned_time, created_time, writer,
               {ROW_HASH} AS hash,
               CASE WHEN {IS_NEW_QUORUM} THEN
                   concat(left(first_signer, 80), ' ', left(sign_data::text, {SIGN_DATA_MAX}))
               END COLLATE "C" AS quorum
        FROM prices AS p WHERE p.round = given.round
    ) AS p
    GROUP BY p.epoch, p.prices
) AS report
"""  # noqa: S608  # only constants are interpolated

INSERT_PAIRS: Final = """
INSERT INTO packed_pairs (epoch, place, pair)
SELECT $1, place - 1, pair FROM unnest($2::text[]) WITH ORDINALITY AS given (pair, place)
ON CONFLICT DO NOTHING
"""

_INSERT: Final = """
INSERT INTO packed_reports
    (round, epoch, root, signatures, width, prices, lastsigned_time, created_time, writer)
VALUES ($1, $2, $3, $4, $5, $6, $7::text::timestamptz, $8::text::timestamptz, $9)
"""

_DELETE: Final = """
DELETE FROM prices AS p
USING unnest($1::bigint[], $2::text[], $3::text[]) AS given (round, epoch, root)
WHERE p.round = ANY ($1) AND (p.round, p.epoch, p.prices) = (given.round, given.epoch, given.root)
"""


class Batch(NamedTuple):
    """The result of one batch: where the next one starts, and the rows moved and left in place."""

    next_round: int
    moved: int
    left: int


async def compact_batch(
    connection: Connection,
    from_round: int,
    before_round: int,
    pause: Callable[[], Awaitable[None]],
) -> Batch | None:
    """Compact the oldest rounds in a range, or return None if the range has no rows.

    The caller must hold the maintenance lock in a REPEATABLE READ transaction, so that exactly the
    rows that were checked are deleted. `pause` is awaited after each report.
    """
    counts = await connection.fetch(_ROUNDS, from_round, before_round, BATCH_ROWS)
    if not counts:
        return None
    if sum(count for _, count in counts) == BATCH_ROWS:
        cut, _ = counts.pop()
        if not counts:  # No real round is this large.
            return Batch(cut + 1, 0, BATCH_ROWS)
    rounds = [round_ for round_, _ in counts[:BATCH_ROUNDS]]
    documents = {one.hash: one for one in (await read_epochs(connection)).handovers}
    existing = {one.report: one async for one in read_packed(connection, rounds[0], rounds[-1] + 1)}
    new: list[PackedReport] = []
    done: list[Report] = []
    ids = IdBatch()
    moved = 0
    left = 0
    async for rows in connection.cursor(_REPORTS, rounds, prefetch=20):
        try:
            report = Report(parse_hash(rows["epoch"]), rows["round"], parse_hash(rows["root"]))
            if report in existing:
                _check_duplicates(rows, existing[report], documents[report.epoch])
            else:
                new.append(_pack(rows, report, documents[report.epoch], ids))
        except (ValueError, KeyError, TypeError, OverflowError):
            left += rows["count"]
        else:
            done.append(report)
            moved += rows["count"]
        await pause()
    await _replace(connection, new, done, documents)
    await ids.write(connection)
    return Batch(rounds[-1] + 1, moved, left)


def _pack(rows: asyncpg.Record, report: Report, document: Document, ids: IdBatch) -> PackedReport:
    """Return the packed form of a report's rows and add their ids. Raises if they are invalid."""
    by_pair = _read_prices(rows)
    prices = pack_prices([by_pair.get(pair, 0) for pair in document.pairs])
    report_id = report.compute_id(document.separator)
    if compute_rows_digest(report_id, document.pairs, prices) != rows["digest"]:
        raise ValueError("the rows are not those of the report")
    if len(rows["signer_sets"]) > _SIGNER_SETS_MAX:
        raise ValueError("the rows have too many different sets of signers")
    sets = [_read_signers(text, report, document) for text in rows["signer_sets"]]
    signed = SignedReport(report, prices, max(sets, key=len))
    record = ProvenRecord(report_id, signed, rows["last_signed_ms"])
    packed = pack_report(record, rows["stored_ms"], _read_writer(rows["writer"]))
    # The rows are about to be deleted, so verify the very bytes that replace them.
    unpack_report(packed, document)
    for leaf in make_price_tree(document.pairs, prices).leaves:
        ids.add(report.round, compute_price_id(report_id, leaf))
    return packed


def _check_duplicates(rows: asyncpg.Record, packed: PackedReport, document: Document) -> None:
    """Raise unless `packed` proves every price in `rows`, which were inserted while it was made."""
    prices = unpack_prices(unpack_report(packed, document).signed.prices)
    if not _read_prices(rows).items() <= dict(zip(document.pairs, prices, strict=True)).items():
        raise ValueError("the rows are not those of the report")


def _read_prices(rows: asyncpg.Record) -> dict[str, int]:
    prices = dict(zip(rows["pairs"], map(parse_price, rows["prices"]), strict=True))
    if len(prices) != rows["count"]:
        raise ValueError("a pair has more than one row")
    return prices


def _read_signers(text: str, report: Report, document: Document) -> tuple[Signature, ...]:
    """Verify a value of `first_signer` and `sign_data`, separated by a space."""
    first_signer, _, sign_data = text.partition(" ")
    claimed = read_signatures(sign_data)
    signers = verify_signatures(
        report.compute_id(document.separator),
        claimed,
        epoch=document.epoch,
        members=document.index_by_address,
        threshold=document.minimum_signers,
    )
    first = next(one for one in order_leaders(document, report.round) if one in signers)
    if first_signer != format_address(first):
        raise ValueError("first_signer is wrong")
    return tuple(
        Signature(document.index_by_address[parse_address(signer)], bytes.fromhex(signature[2:]))
        for signer, signature in claimed
    )


def _read_writer(text: str | None) -> bytes:
    try:
        return parse_address(text or "")
    except KeyFormatError:
        return b""


async def _replace(
    connection: Connection,
    new: Sequence[PackedReport],
    done: Sequence[Report],
    documents: Mapping[bytes, Document],
) -> None:
    """Insert the `new` packed reports and delete the rows of the `done` ones."""
    for epoch in {one.epoch for one in new}:
        await connection.execute(INSERT_PAIRS, epoch, documents[epoch].pairs)
    values = [
        (
            *(one.round, one.epoch, one.root, one.signatures, one.width, one.prices),
            *(format_time(one.last_signed_ms), format_time(one.stored_ms), one.writer or None),
        )
        for one in new
    ]
    await connection.executemany(_INSERT, values)
    await connection.execute(
        _DELETE,
        [one.round for one in done],
        ["0x" + one.epoch.hex() for one in done],
        ["0x" + one.prices.hex() for one in done],
    )
