"""Format 1 prices and the rules that verify them."""

from __future__ import annotations

from collections.abc import Mapping
from decimal import Decimal
from typing import Annotated, Final, NamedTuple

import msgspec

from gossip_price.crypto import StructType, compute_struct_digest
from gossip_price.legacy.documents import Format1Document
from gossip_price.network.keys import format_address
from gossip_price.proofs.proof import Signatures, UnprovenError, verify_signatures
from gossip_price.proofs.types import Bytes20, Bytes32, UInt

_REPORT_TYPE: Final = StructType(
    "Report(bytes32 epoch,string pair,uint64 round,uint256 price,uint8 decimals,"
    "uint64 observedAt,address proposer)"
)


class Format1Report(msgspec.Struct, frozen=True, array_like=True):
    """The signed content. `price` is in units of 10^-decimals; times are Unix seconds."""

    epoch: Bytes32
    pair: Annotated[str, msgspec.Meta(pattern=r"^[A-Z0-9-]{5,25}\Z")]
    round: UInt
    price: UInt
    decimals: Annotated[int, msgspec.Meta(ge=0, le=18)]
    observed_at: UInt
    proposer: Bytes20

    @property
    def amount(self) -> Decimal:
        """The price in the quote currency."""
        return Decimal(f"{self.price}e-{self.decimals}")

    def encode(self) -> bytes:
        """Return the 256 signed bytes: the EIP-712 type hash, then the encoded fields."""
        return _REPORT_TYPE.encode(*msgspec.structs.astuple(self))


class Format1Price(NamedTuple):
    """An unverified price from a table row or an export.

    `repeated` has the unsigned fields that repeat the report, by their name in the row or export.
    """

    id: bytes
    report: Format1Report
    signatures: Signatures
    repeated: Mapping[str, object]
    document: Format1Document | None = None


def decode_report(encoded: bytes, pair: str) -> Format1Report:
    """Decode the signed bytes, which hold only a hash of `pair`. Raises ValueError."""
    words = [encoded[start : start + 32] for start in range(32, 256, 32)]
    fields = [words[0], pair, *map(int.from_bytes, words[2:6]), words[6][12:]]
    try:
        report = msgspec.convert(fields, Format1Report)
    except msgspec.ValidationError as error:
        raise ValueError(f"invalid report: {error}") from error
    if report.encode() != encoded:
        raise ValueError(f"the signed bytes are not a report of {pair}")
    return report


def verify_format1(price: Format1Price, document: Format1Document) -> tuple[bytes, ...]:
    """Verify a price against its epoch and return the sorted signers. Raises UnprovenError."""
    report = price.report
    successor = document.successor
    _check_report(report, document)
    _check_repeated(price, document)
    # The successor has the same members and the same EIP-712 domain.
    digest = compute_struct_digest(successor.separator, report.encode())
    if price.id != digest:
        raise UnprovenError("wrong_id", f"the content's id is 0x{digest.hex()}")
    signers = verify_signatures(
        digest,
        price.signatures,
        epoch=document.epoch,
        members=successor.index_by_address,
        threshold=document.minimum_signers,
    )
    if report.proposer not in signers:
        proposer = format_address(report.proposer)
        raise UnprovenError("proposer_missing", f"the proposer {proposer} has not signed")
    return signers


def _check_report(report: Format1Report, document: Format1Document) -> None:
    if report.epoch != document.hash:
        raise UnprovenError("wrong_epoch", f"the report names epoch 0x{report.epoch.hex()}")
    terms = next((terms for terms in document.pairs if terms.pair == report.pair), None)
    if terms is None:
        raise UnprovenError("unknown_pair", f"epoch {document.epoch} has no pair {report.pair}")
    if report.decimals != terms.decimals or not terms.min_price <= report.price <= terms.max_price:
        raise UnprovenError(
            "price_range",
            f"the report has {report.price} with {report.decimals} decimals; the epoch allows"
            f" {terms.min_price} to {terms.max_price} with {terms.decimals}",
        )
    if report.round != report.observed_at - report.observed_at % document.interval:
        raise UnprovenError(
            "round_misaligned", f"observedAt {report.observed_at} is not in round {report.round}"
        )
    if report.round < document.start:
        raise UnprovenError(
            "epoch_not_started",
            f"round {report.round} is before the epoch's start {document.start}",
        )


def _check_repeated(price: Format1Price, document: Format1Document) -> None:
    report = price.report
    signed = {
        "networkId": document.network_id,
        "epoch": "0x" + report.epoch.hex(),
        "pair": report.pair,
        "price": report.amount,
        "decimals": report.decimals,
        "first_signer": format_address(report.proposer),
        "round": report.round,
        "time": report.round,
        "observed_time": report.observed_at,
        "observedAt": report.observed_at,
    }
    for name, given in price.repeated.items():
        if given != signed[name]:
            raise UnprovenError(
                "column_mismatch", f"{name} is {str(given)[:80]!r}, but {signed[name]} was signed"
            )
