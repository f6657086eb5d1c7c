"""Verifies untrusted database rows and converts them to prices."""

from __future__ import annotations

from functools import lru_cache

from gossip_price.formats.price_json import read_observed
from gossip_price.network.keys import KeyFormatError, parse_address
from gossip_price.proofs.proof import (
    EpochBook,
    Signatures,
    UnprovenError,
    check_first_signer,
    read_row,
    verify_price,
)
from gossip_price.proofs.types import StoredRow
from gossip_price.readmodel.archive.found import FoundPrice, HistoryRow


def try_read_verified_row(row: HistoryRow, book: EpochBook) -> FoundPrice | None:
    """Return the price in a database row, or None if the row fails verification."""
    try:
        return read_verified_row(row, book)
    except UnprovenError:
        return None


def read_verified_row(row: HistoryRow, book: EpochBook) -> FoundPrice:
    """Verify a database row against its epoch and return its price. Raises UnprovenError."""
    claim = row.claim
    document = book.find_for(claim)
    price = read_row(claim)
    signers = verify_price(price, document)
    check_first_signer(claim.first_signer, signers, document, price.report.round)
    proven = StoredRow(
        id=price.id,
        report=price.report,
        pair=price.pair,
        price=price.price,
        proof=price.proof,
        signatures=_to_bytes(price.signatures),
        first_signer=parse_address(claim.first_signer or ""),
        observed=read_observed(row.observed),
        last_signed_ms=row.last_signed_ms or 0,
        writer=_read_writer(row.writer),
    )
    return FoundPrice(proven, document, is_stored=True, stored_ms=row.stored_ms)


@lru_cache(maxsize=1)  # Consecutive rows usually belong to one report.
def _to_bytes(verified: Signatures) -> tuple[tuple[bytes, bytes], ...]:
    return tuple(sorted((parse_address(one), bytes.fromhex(two[2:])) for one, two in verified))


def _read_writer(text: str | None) -> bytes:
    try:
        return parse_address(text or "")
    except KeyFormatError:
        return b""
