"""A settled report, from which single prices and their proofs are built."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from functools import lru_cache
from typing import Final, NamedTuple

from gossip_price.network.document import Document
from gossip_price.proofs.leaders import order_leaders
from gossip_price.proofs.merkle import PackedTree, compute_leaf
from gossip_price.proofs.proof import make_rows
from gossip_price.proofs.types import (
    PRICE_BYTES,
    ProvenRecord,
    StoredRow,
    compute_price_id,
    make_price_tree,
    unpack_prices,
)
from gossip_price.readmodel.archive.found import FoundPrice, make_band

#: Maximum total size of the Merkle trees built for one request or at startup. A proof needs the
#: tree of its whole report, so this allows 500 reports of 200 pairs.
LEAVES_MAX: Final = 100_000
#: Maximum trees kept for one epoch, and their total leaves (10 MB). Both are above the size of a
#: page, because otherwise each new report would make the next page evict the trees that it needs.
_KEPT_TREES_MAX: Final = 625
_KEPT_LEAVES_MAX: Final = 125_000
#: Up to this many pairs, building their rows one by one is cheaper than building all rows.
_FEW_PAIRS: Final = 16


class SettledReport(NamedTuple):
    """A settled report with its epoch and storage state."""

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

    def list_prices(self, pairs: Collection[str] | None = None) -> list[FoundPrice]:
        """Return the prices of `pairs`, or all prices, with their proofs and bands."""
        record = self.record
        document = self.document
        if pairs is not None and len(pairs) <= _FEW_PAIRS:
            find_row: Callable[[str], StoredRow | None] = self._make_row
        else:
            find_row = {row.pair: row for row in make_rows(record, document, b"")}.get
        state = self.is_stored, self.stored_ms
        return [
            FoundPrice(row, document, *state, band=make_band(document, pair, find_row))
            for pair in (document.pairs if pairs is None else pairs)
            if (row := find_row(pair)) is not None
        ]

    def _make_row(self, pair: str) -> StoredRow | None:
        """Return the row that `make_rows` builds for a pair, without reading other pairs."""
        if not (price := self.get_price(pair)):
            return None
        signed = self.record.signed
        document = self.document
        addresses = document.addresses
        place = index_pairs(document)[pair]
        leaf = compute_leaf(pair, price)
        signatures = {addresses[one.member]: one.signature for one in signed.signatures}
        observed = tuple(
            (addresses[one.member], read_packed_price(one.prices, place))
            for one in sorted(signed.observations, key=lambda one: one.member)
        )
        return StoredRow(
            id=compute_price_id(self.record.id, leaf),
            report=signed.report,
            pair=pair,
            price=price,
            proof=_cache_trees(document)(signed.prices).make_proof(leaf),
            signatures=tuple(sorted(signatures.items())),
            first_signer=next(filter(signatures.get, order_leaders(document, self.round))),
            observed=observed or None,
            last_signed_ms=self.record.last_signed_ms,
            writer=b"",
        )


@lru_cache(maxsize=2)
def _cache_trees(document: Document) -> Callable[[bytes], PackedTree]:
    """Return a cached function from an epoch's packed prices to their Merkle tree."""

    @lru_cache(maxsize=min(_KEPT_TREES_MAX, _KEPT_LEAVES_MAX // len(document.pairs)))
    def get_tree(prices: bytes) -> PackedTree:
        return make_price_tree(document.pairs, prices).pack()

    return get_tree


def read_packed_price(prices: bytes, place: int) -> int:
    """Return one of a report's or observation's packed prices."""
    return int.from_bytes(prices[place * PRICE_BYTES : (place + 1) * PRICE_BYTES], "big")


@lru_cache(maxsize=16)
def index_pairs(document: Document) -> Mapping[str, int]:
    """Return the position of each pair in an epoch's reports."""
    return {pair: place for place, pair in enumerate(document.pairs)}
