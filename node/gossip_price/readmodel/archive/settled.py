"""A settled report, from which single prices and their proofs are built."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from functools import lru_cache
from typing import Final, NamedTuple

from gossip_price.core.events import ProvenRecord
from gossip_price.core.proof import make_rows
from gossip_price.core.types import PRICE_BYTES, unpack_prices
from gossip_price.network.document import Document
from gossip_price.readmodel.archive.found import FoundPrice

#: Maximum total size of the Merkle trees built for one request or at startup. A proof needs the
#: tree of its whole report, so this allows 500 reports of 200 pairs.
LEAVES_MAX: Final = 100_000
#: Up to this many pairs, building their rows one by one is cheaper than building all rows.
_FEW_PAIRS: Final = 16


class SettledReport(NamedTuple):
    """A settled report with its epoch document and storage state."""

    record: ProvenRecord
    document: Document
    is_stored: bool
    stored_ms: int | None

    @property
    def round(self) -> int:
        """The report's round."""
        return self.record.signed.report.round

    @property
    def prices(self) -> tuple[int, ...]:
        """The prices in the order of the epoch's pairs, with 0 for no price."""
        return unpack_prices(self.record.signed.prices)

    def get_price(self, pair: str) -> int:
        """Return the pair's price without building a proof, or 0 if the report has none."""
        place = index_pairs(self.document).get(pair)
        return 0 if place is None else read_packed_price(self.record.signed.prices, place)

    def count_prices(self, pair: str | None) -> int:
        """Return the number of prices of `pair`, or of all pairs, without building proofs."""
        if pair is None:
            return sum(price > 0 for price in self.prices)
        return int(self.get_price(pair) > 0)

    def list_prices(self, pairs: Collection[str] | None = None) -> list[FoundPrice]:
        """Return the prices of `pairs`, or all prices, with their proofs."""
        record, document = self.record, self.document
        if pairs is not None and len(pairs) <= _FEW_PAIRS:
            rows = [row for pair in pairs for row in make_rows(record, document, b"", pair)]
        else:
            wanted = set(document.pairs if pairs is None else pairs)
            rows = [row for row in make_rows(record, document, b"") if row.pair in wanted]
        return [FoundPrice(row, document, self.is_stored, self.stored_ms) for row in rows]


def read_packed_price(prices: bytes, place: int) -> int:
    """Return one of a report's or observation's packed prices."""
    return int.from_bytes(prices[place * PRICE_BYTES : (place + 1) * PRICE_BYTES], "big")


@lru_cache(maxsize=16)
def index_pairs(document: Document) -> Mapping[str, int]:
    """Return the position of each pair in an epoch's reports."""
    return {pair: place for place, pair in enumerate(document.pairs)}
