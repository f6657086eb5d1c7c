"""Select packed reports for the price history, and expand them to the rows that they replaced."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import Final

from gossip_price.adapters.postgres.connection import Connection
from gossip_price.adapters.postgres.insert import format_signatures
from gossip_price.adapters.postgres.packed import PACKED, read_packed, to_packed
from gossip_price.adapters.postgres.packed_ids import WINDOW_S, find_windows
from gossip_price.adapters.postgres.planner import USE_INDEXES
from gossip_price.crypto import keccak256
from gossip_price.network.document import Document
from gossip_price.network.keys import format_address
from gossip_price.proofs.packed import PackedReport, unpack_report
from gossip_price.proofs.proof import UnprovenError, format_price, make_rows
from gossip_price.proofs.types import ClaimedRow, Key, Report, StoredRow
from gossip_price.readmodel.archive.found import HistoryRow

_OF_ALL: Final = f"""
SELECT {PACKED} FROM packed_reports AS r WHERE r.round BETWEEN $1 AND $2
ORDER BY r.round DESC LIMIT $3
"""  # noqa: S608  # only a constant is interpolated

_OF_REPORTS: Final = f"""
SELECT {PACKED} FROM packed_reports AS r
WHERE (r.round, r.root, r.epoch) IN (SELECT * FROM unnest($1::bigint[], $2::bytea[], $3::bytea[]))
"""  # noqa: S608  # only a constant is interpolated

#: A pair's page reads this many reports before it relies on candles, which are derived data.
DIRECT_REPORTS: Final = 2_000

_HAS_PAIR: Final = """
btrim(substr(r.prices, 1 + r.width * (
    SELECT place FROM packed_pairs WHERE pair = $4 AND epoch = r.epoch
), r.width), decode('00', 'hex')) <> ''
"""
_FIND_DIRECT: Final = """
SELECT round FROM packed_reports WHERE round BETWEEN $1 AND $2 ORDER BY round DESC OFFSET $3 LIMIT 1
"""
_OF_PAIR: Final = f"""
SELECT {PACKED} FROM packed_reports AS r WHERE r.round BETWEEN $1 AND $2 AND {_HAS_PAIR}
ORDER BY r.round DESC LIMIT $3
"""  # noqa: S608  # only constants are interpolated

# The candles name the periods in which the pair has a price, so a pair that is rarely or never
# priced costs no scan. Each period adds at least one price, except the first and the stale ones.
_OF_RARE_PAIR: Final = f"""
SELECT found.* FROM (
    (SELECT start FROM candles
     WHERE pair = $4 AND seconds = 900 AND start BETWEEN $1::bigint - 899 AND $2
       AND start <= (SELECT max(round) FROM packed_reports)
     ORDER BY start DESC LIMIT $3::bigint + (SELECT count(*) FROM stale_candles))
    UNION
    SELECT start - start % 900 FROM stale_candles
    WHERE start BETWEEN $1::bigint - 899 AND $2 AND start <= (SELECT max(round) FROM packed_reports)
    ORDER BY start DESC
) AS period, LATERAL (
    SELECT {PACKED} FROM packed_reports AS r
    WHERE r.round BETWEEN greatest($1, period.start) AND least($2, period.start + 899)
      AND {_HAS_PAIR}
    ORDER BY r.round DESC OFFSET 0
) AS found
ORDER BY period.start DESC, found.round DESC LIMIT $3
"""  # noqa: S608  # only constants are interpolated

#: Reports per fetch, and the most that one round or id may add to a request. A round normally has
#: one report, so the limit matters only in a flooded table.
_PREFETCH: Final = 25
_ROUND_REPORTS_MAX: Final = 16


async def select_page(
    connection: Connection, pair: str | None, before: Key, from_round: int, limit: int
) -> list[PackedReport]:
    """Return the reports that hold the `limit` newest packed prices before the key `before`.

    Needs an open transaction.
    """
    last_round = before[0] if before[1] else before[0] - 1
    reports_max = limit + 2 * _ROUND_REPORTS_MAX
    await connection.execute(USE_INDEXES)
    if pair is None:
        parts = [(_OF_ALL, from_round, last_round)]
    elif direct := await connection.fetchval(_FIND_DIRECT, from_round, last_round, DIRECT_REPORTS):
        parts = [(_OF_PAIR, direct, last_round), (_OF_RARE_PAIR, from_round, direct - 1)]
    else:
        parts = [(_OF_PAIR, from_round, last_round)]
    values = (reports_max,) if pair is None else (reports_max, pair)
    found: list[PackedReport] = []
    count = 0
    for statement, *rounds in parts:
        if count >= limit:
            break
        cursor = connection.cursor(statement, *rounds, *values, prefetch=min(_PREFETCH, limit + 1))
        async for record in cursor:
            packed = to_packed(record)
            # Prices are ordered by id within a round, so a page needs all of its last round.
            if count >= limit and packed.round != found[-1].round:
                break
            found.append(packed)
            if packed.round != before[0]:
                count += _count_prices(packed, pair)
    return found


async def select_candidates(connection: Connection, id_: bytes) -> list[PackedReport]:
    """Return the packed reports that may contain the price `id_`. Needs an open transaction."""
    found: list[PackedReport] = []
    for start in await find_windows(connection, id_):
        async for packed in read_packed(connection, start, start + WINDOW_S):
            if len(found) >= _ROUND_REPORTS_MAX:
                return found
            found.append(packed)
    return found


async def select_reports(connection: Connection, reports: Collection[Report]) -> list[PackedReport]:
    """Return those of `reports` that are packed. Needs an open transaction."""
    keys = [(one.round, one.prices, one.epoch) for one in reports]
    await connection.execute(USE_INDEXES)
    return [to_packed(one) for one in await connection.fetch(_OF_REPORTS, *zip(*keys, strict=True))]


def expand(packed: PackedReport, document: Document | None, pair: str | None) -> list[HistoryRow]:
    """Return the rows of a packed report, or only that of `pair`.

    An invalid report, or one without its epoch `document`, gives placeholders that fail
    verification, so that readers count it like any other invalid row.
    """
    if document is not None:
        try:
            rows = make_rows(unpack_report(packed, document), document, packed.writer, pair)
        except UnprovenError:
            rows = ()
        if rows:
            return [_to_history_row(row, packed) for row in rows]
    return list(_make_placeholders(packed, pair))


def is_placeholder(row: HistoryRow) -> bool:
    """Return whether `expand` made this row for an invalid report."""
    return row.claim.price is None


def _count_prices(packed: PackedReport, pair: str | None) -> int:
    if pair is not None or packed.width < 1:
        return 1
    starts = range(0, len(packed.prices), packed.width)
    return max(1, sum(any(packed.prices[at + 1 : at + packed.width]) for at in starts))


def _to_history_row(row: StoredRow, packed: PackedReport) -> HistoryRow:
    claim = ClaimedRow(
        id="0x" + row.id.hex(),
        price=format_price(row.price),
        first_signer=format_address(row.first_signer),
        signatures=format_signatures(row.signatures),
        pair=row.pair,
        round=packed.round,
        epoch="0x" + packed.epoch.hex(),
        prices="0x" + packed.root.hex(),
        proof=tuple(["0x" + one.hex() for one in row.proof]),
    )
    writer = format_address(packed.writer) if len(packed.writer) == 20 else None
    return HistoryRow(row.id, claim, None, packed.stored_ms, packed.last_signed_ms, writer)


def _make_placeholders(packed: PackedReport, pair: str | None) -> Iterator[HistoryRow]:
    epoch = "0x" + packed.epoch.hex()
    root = "0x" + packed.root.hex()
    for place in range(_count_prices(packed, pair)):
        id_ = keccak256(f"{epoch} {packed.round} {root} {place}".encode())
        claim = ClaimedRow("0x" + id_.hex(), None, None, None, pair, packed.round, epoch, root, ())
        yield HistoryRow(id_, claim, None, None, None, None)
