"""Value types of the price history: a price with its proof, and an unverified database row."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from msgspec import Struct

from gossip_price.formats.price_json import make_brief_price, make_price
from gossip_price.formats.rfc3339 import format_ms
from gossip_price.network.bands import compute_confidence
from gossip_price.network.document import Document
from gossip_price.network.keys import format_address
from gossip_price.proofs.proof import Price, UnprovenError, format_price, verify_price
from gossip_price.proofs.types import ClaimedRow, Key, StoredRow

Rank = tuple[int, int]
"""The start of a price's epoch, and its round. As in the contract, the higher rank is newer."""

Band = tuple[StoredRow, StoredRow]
"""The rows of the low and the high edge, from the same report as their pair's price."""


def make_band(
    document: Document, pair: str, find_row: Callable[[str], StoredRow | None]
) -> Band | None:
    """Return a pair's band from the rows of one report, or None unless both edges have one."""
    if (edges := document.bands.get(pair)) is None:
        return None
    low, high = map(find_row, edges)
    return None if low is None or high is None else (low, high)


class FoundPrice(Struct, frozen=True):
    """A price with its epoch and storage state.

    `stored_ms` is in Unix milliseconds, or None if unknown. An unknown `row.writer` is empty, and
    an unknown `row.last_signed_ms` is 0.
    """

    row: StoredRow
    document: Document
    is_stored: bool
    stored_ms: int | None = None
    is_settled: bool = True
    band: Band | None = None

    @property
    def lacks_band(self) -> bool:
        """Whether the pair has a band in this epoch, but this price comes without it."""
        return self.band is None and self.row.pair in self.document.bands

    @property
    def key(self) -> Key:
        """The (round, price ID) key that orders prices for pagination."""
        return self.row.report.round, self.row.id

    @property
    def rank(self) -> Rank:
        """The order of proven prices, in which an outdated epoch cannot replace a newer one."""
        return self.document.start, self.row.report.round

    def to_mapping(self, *, is_brief: bool = False) -> dict[str, Any]:
        """Return the price in its exported JSON form, with `storedAt`, `state` and `band`."""
        return (make_brief_price if is_brief else make_price)(self.row, self.document) | {
            "storedAt": None if self.stored_ms is None else format_ms(self.stored_ms),
            "state": "stored" if self.is_stored else "settled" if self.is_settled else "proven",
            **self.describe_band(),
        }

    def describe_band(self) -> dict[str, Any]:
        """Return a JSON object with the `band` field, or an empty one if the pair has no band."""
        if self.band is None:
            return {"band": None} if self.lacks_band else {}
        low, high = (
            {"price": format_price(edge.price), "proof": ["0x" + one.hex() for one in edge.proof]}
            for edge in self.band
        )
        confidence = compute_confidence(self.row.price, *(edge.price for edge in self.band))
        return {"band": {"low": low, "high": high, "confidence": format_price(confidence)}}

    def is_proven(self) -> bool:
        """Verify the proof and signatures again, in case the journal was corrupted on disk.

        This covers the band, whose proofs come from the same tree.
        """
        row = self.row
        signatures = [(format_address(one), "0x" + signed.hex()) for one, signed in row.signatures]
        price = Price(row.id, row.report, row.pair, row.price, row.proof, signatures)
        try:
            verify_price(price, self.document)
        except UnprovenError:
            return False
        return True


class HistoryRow(Struct, frozen=True):
    """An unverified row of the prices table.

    The unsigned metadata fields are None if they cannot be read. `observed` is the column's JSON
    text, and `writer` is an address as text.
    """

    id: bytes
    claim: ClaimedRow
    observed: str | None
    stored_ms: int | None
    last_signed_ms: int | None
    writer: str | None

    @property
    def key(self) -> Key:
        """The (round, price ID) key that the row claims."""
        return self.claim.round or 0, self.id
