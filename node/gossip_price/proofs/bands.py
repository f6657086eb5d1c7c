"""Verification of the band that accompanies a price (VERIFY-5)."""

from __future__ import annotations

from decimal import Decimal
from typing import NamedTuple

from gossip_price.network.bands import compute_confidence
from gossip_price.network.document import Document
from gossip_price.proofs.merkle import compute_leaf, compute_root
from gossip_price.proofs.proof import Price, UnprovenError, format_price
from gossip_price.proofs.types import PRICE_MAX

#: The unverified amount and Merkle proof of the low edge, and then those of the high edge.
GivenBand = tuple[tuple[int, tuple[bytes, ...]], ...]


class Band(NamedTuple):
    """A signed low and high price, which show how uncertain a price is.

    Attributes:
        low: The lower edge, in the pair's quote currency.
        high: The upper edge, in the pair's quote currency.
        confidence: The larger distance from the price to either edge. A price of 100 with a band
            from 99 to 102 has a confidence of 2.
    """

    low: Decimal
    high: Decimal
    confidence: Decimal


def verify_band(price: Price, band: GivenBand, document: Document) -> Band:
    """Check that both edges are in the report of a verified price. Raises UnprovenError."""
    edges = document.bands.get(price.pair)
    if edges is None:
        raise UnprovenError("wrong_band", f"{price.pair} has no band in this price's epoch")
    for edge, (amount, proof) in zip(edges, band, strict=True):
        if not (
            1 <= amount <= PRICE_MAX
            and compute_root(compute_leaf(edge, amount), proof) == price.report.prices
        ):
            raise UnprovenError("wrong_band", f"the band's edge {edge} is not in the report")
    (low, _), (high, _) = band
    amounts = low, high, compute_confidence(price.price, low, high)
    return Band(*(Decimal(format_price(one)) for one in amounts))
