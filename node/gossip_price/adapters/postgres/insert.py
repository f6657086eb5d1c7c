"""The statement that inserts a batch of price rows, and the encoding of its parameters."""

from __future__ import annotations

import json
from collections.abc import Sequence
from datetime import UTC, datetime
from operator import attrgetter
from typing import Final

from gossip_price.network.keys import format_address
from gossip_price.proofs.notation import format_price
from gossip_price.proofs.types import StoredRow

# All parameters are text[] because asyncpg has that type built in. For other array types it queries
# the catalog on each new connection. The server's casts are lossless.
#
# $1 to $6 have an element for each row. The others have one for each report, and the subqueries
# cast them only once. In a select list, `unnest` yields its rows in order without storing them.
INSERT_PRICES: Final = """
INSERT INTO prices (id, price, pair, proof, observed,
                    round, epoch, prices, sign_data, first_signer, lastsigned_time, writer)
SELECT id, price::numeric, pair, string_to_array(proof COLLATE "C", ','), observed::jsonb,
       (SELECT $7::text[]::bigint[])[report], ($8::text[])[report], ($9::text[])[report],
       (SELECT $10::text[]::jsonb[])[report], ($11::text[])[report],
       (SELECT $12::text[]::timestamptz[])[report], ($13::text[])[report]
FROM (
    SELECT unnest($1::text[]) AS id, unnest($2::text[]) AS price, unnest($3::text[]) AS pair,
           unnest($4::text[]) AS proof, unnest($5::text[]) AS observed,
           unnest($6::text[])::integer AS report
) AS given
ON CONFLICT (id) DO NOTHING
RETURNING id
"""

_get_shared: Final = attrgetter("report", "signatures", "first_signer", "last_signed_ms", "writer")


def to_columns(rows: Sequence[StoredRow]) -> list[Sequence[str | None]]:
    """Return the parameters of INSERT_PRICES for one or more rows.

    The rows are sorted by id, so that concurrent writers take locks in the same order and cannot
    deadlock.
    """
    ordered = sorted(rows, key=attrgetter("id"))
    numbers: dict[tuple[object, ...], str] = {}
    reports = []
    shared = []
    for row in ordered:
        number = numbers.get(key := _get_shared(row))
        if number is None:
            number = numbers[key] = str(len(numbers) + 1)
            shared.append(_format_shared(row))
        reports.append(number)
    return [
        ["0x" + row.id.hex() for row in ordered],
        [format_price(row.price) for row in ordered],
        [row.pair for row in ordered],
        ["0x" + ",0x".join(map(bytes.hex, row.proof)) if row.proof else "" for row in ordered],
        list(map(_format_observed, ordered)),
        reports,
        *zip(*shared, strict=True),
    ]


def _format_shared(row: StoredRow) -> tuple[str, ...]:
    return (
        str(row.report.round),
        "0x" + row.report.epoch.hex(),
        "0x" + row.report.prices.hex(),
        format_signatures(row.signatures),
        format_address(row.first_signer),
        format_time(row.last_signed_ms),
        format_address(row.writer),
    )


def _format_observed(row: StoredRow) -> str | None:
    """Return the JSON text of `price_json.make_observed`, whose values need no escaping."""
    if row.observed is None:
        return None
    members = []
    last = 0
    text = "null"
    for member, price in row.observed:
        if price != last:  # Members that use the same sources often see the same price.
            last = price
            text = f'"{format_price(price)}"' if price else "null"
        members.append(f'{{"member":"{format_address(member)}","price":{text}}}')
    return f"[{','.join(members)}]"


def format_signatures(signatures: tuple[tuple[bytes, bytes], ...]) -> str:
    """Encode (address, signature) pairs as JSON."""
    return json.dumps(
        [
            {"signer": format_address(signer), "signature": "0x" + signature.hex()}
            for signer, signature in signatures
        ]
    )


def format_time(unix_ms: int) -> str:
    """Format Unix milliseconds as an ISO 8601 UTC time. Raises ValueError after the year 9999."""
    seconds, ms = divmod(unix_ms, 1000)
    try:
        return datetime.fromtimestamp(seconds, UTC).strftime("%Y-%m-%dT%H:%M:%S") + f".{ms:03}Z"
    except (OverflowError, OSError, ValueError) as error:
        raise ValueError(f"timestamp {unix_ms} ms is outside the years 1 to 9999") from error
