"""The packed form of a proven report, in which compaction stores it as one database row.

It holds only what was signed. Price ids and Merkle proofs are recomputed when it is read.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from msgspec import Struct

from gossip_price.crypto import SIGNATURE_LENGTH
from gossip_price.network.document import Document
from gossip_price.proofs.merkle import compute_leaf
from gossip_price.proofs.proof import Price, UnprovenError, verify_price
from gossip_price.proofs.types import (
    PRICE_BYTES,
    PRICE_MAX,
    ProvenRecord,
    Report,
    Signature,
    SignedReport,
    compute_price_id,
    make_price_tree,
    pack_prices,
    unpack_prices,
)

_SIGNER_BYTES: Final = 1 + SIGNATURE_LENGTH
_POWERS: Final = tuple(10**exponent for exponent in range(256))


class PackedReport(Struct, frozen=True):
    """An unverified row of the `packed_reports` table.

    `signatures` holds a member index byte and a signature for each signer. `prices` holds a cell of
    `width` bytes for each pair of the epoch (see `encode_cells`). The last three fields are not
    signed, and are 0 or empty if unknown.
    """

    round: int
    epoch: bytes
    root: bytes
    signatures: bytes
    width: int
    prices: bytes
    last_signed_ms: int = 0
    stored_ms: int = 0
    writer: bytes = b""

    @property
    def report(self) -> Report:
        """The report that this row claims to hold."""
        return Report(self.epoch, self.round, self.root)


def encode_cells(prices: Sequence[int]) -> tuple[int, bytes]:
    """Encode prices as cells of equal width, and return that width and the cells.

    A cell is one byte that counts the price's trailing decimal zeros, followed by the remaining
    digits as a big-endian integer. Market prices have few significant digits, so most reports need
    half of the 12 bytes per price. Equal widths let SQL read one pair without decoding the others.
    """
    parts = []
    for price in prices:
        text = str(price)
        digits = text.rstrip("0")
        parts.append((len(text) - len(digits), int(digits)) if price else (0, 0))
    size = max(1, (max(mantissa for _, mantissa in parts).bit_length() + 7) // 8)
    cells = [(zeros << 8 * size | mantissa).to_bytes(size + 1, "big") for zeros, mantissa in parts]
    return size + 1, b"".join(cells)


def decode_cells(width: int, cells: bytes) -> list[int]:
    """Decode the output of `encode_cells`."""
    return [
        int.from_bytes(cells[at + 1 : at + width], "big") * _POWERS[cells[at]]
        for at in range(0, len(cells), width)
    ]


def pack_report(record: ProvenRecord, stored_ms: int = 0, writer: bytes = b"") -> PackedReport:
    """Return the packed form of a proven report, which omits the observations."""
    signed = record.signed
    report = signed.report
    ordered = sorted(signed.signatures, key=lambda one: one.member)
    signatures = b"".join([bytes([one.member]) + one.signature for one in ordered])
    width, cells = encode_cells(unpack_prices(signed.prices))
    metadata = (record.last_signed_ms, stored_ms, writer)
    return PackedReport(
        report.round, report.epoch, report.prices, signatures, width, cells, *metadata
    )


def unpack_report(packed: PackedReport, document: Document) -> ProvenRecord:
    """Verify a packed report against its epoch and return it. Raises UnprovenError.

    Every price of the report is proven by this call, with the checks of `verify_price`.
    """
    prices = _read_prices(packed, document)
    signatures = _read_signatures(packed, document)
    report = packed.report
    raw = pack_prices(prices)
    report_id = report.compute_id(document.separator)
    # All prices are in the tree, so a proof that leads to the signed root proves each of them.
    pair, price = next(one for one in zip(document.pairs, prices, strict=True) if one[1])
    leaf = compute_leaf(pair, price)
    proof = make_price_tree(document.pairs, raw).make_proof(leaf)
    claimed = [
        (document.members[one.member].address, "0x" + one.signature.hex()) for one in signatures
    ]
    verify_price(
        Price(compute_price_id(report_id, leaf), report, pair, price, proof, claimed), document
    )
    return ProvenRecord(report_id, SignedReport(report, raw, signatures), packed.last_signed_ms)


def _read_prices(packed: PackedReport, document: Document) -> list[int]:
    count = len(document.pairs)
    if not 2 <= packed.width <= PRICE_BYTES + 1 or len(packed.prices) != count * packed.width:
        raise UnprovenError(
            "malformed",
            f"prices: {len(packed.prices)} bytes are not {count} prices of width {packed.width}",
        )
    prices = decode_cells(packed.width, packed.prices)
    if not 1 <= max(prices) <= PRICE_MAX:
        raise UnprovenError("price_range", f"the highest price is outside 1 to {PRICE_MAX}")
    return prices


def _read_signatures(packed: PackedReport, document: Document) -> tuple[Signature, ...]:
    raw = packed.signatures
    if len(raw) % _SIGNER_BYTES:
        raise UnprovenError(
            "malformed", f"signatures: {len(raw)} bytes are not a multiple of {_SIGNER_BYTES}"
        )
    if max(raw[::_SIGNER_BYTES], default=0) >= len(document.members):
        raise UnprovenError("unknown_signer", f"a signer is not a member of epoch {document.epoch}")
    return tuple(
        Signature(raw[at], raw[at + 1 : at + _SIGNER_BYTES])
        for at in range(0, len(raw), _SIGNER_BYTES)
    )
