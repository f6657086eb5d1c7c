"""Write and read the JSON representation of prices, and read that of epochs.

    {"id", "pair", "price", "time", "networkId", "report": {"epoch", "round", "prices"}, "proof",
     "signatures": [{"signer", "signature"}], "observed": [{"member", "price"}],
     "document": {epoch}, "local": {unsigned data from the serving node}}

`docs/reference/api.md` describes the fields. A list is {"prices": […], "next": cursor}, and
epochs are {"epochs": [{"hash", "document", "handover": [{"signer", "signature"}]}]}.

The readers accept JSON re-serialised by other tools and check only its structure. `verify_given`
checks the proof and signatures.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from decimal import Decimal
from functools import lru_cache
from typing import Annotated, Any, Final

import msgspec
from msgspec import UNSET, Meta

from gossip_price.formats import rfc3339
from gossip_price.formats.json_times import matches_time
from gossip_price.formats.json_values import (
    decode_json,
    may_be_rounded,
    normalize,
    normalize_address,
    normalize_hex,
    read_decimal,
    read_list,
    show,
)
from gossip_price.network.document import Document, DocumentError
from gossip_price.network.keys import KeyFormatError, format_address, parse_address
from gossip_price.proofs.bands import Band, GivenBand, verify_band
from gossip_price.proofs.epoch_book import HANDOVER_SIGNATURES_MAX, merge_epochs
from gossip_price.proofs.handover import Handover
from gossip_price.proofs.merkle import compute_leaf, compute_root
from gossip_price.proofs.proof import (
    Price,
    UndecidedError,
    UnprovenError,
    format_price,
    parse_hash,
    parse_price,
    verify_price,
)
from gossip_price.proofs.types import PRICE_MAX, PairName, Report, StoredRow, UInt

#: Maximum length of a Merkle proof, enough for a tree of MEMBER_PAIRS_MAX pairs.
PROOF_HASHES_MAX: Final = 16
#: UndecidedError reasons which mean that re-serialising the price lost information.
LOSS_REASONS: Final = frozenset({"rounded_price", "unclear_time"})
_KEEP_STRINGS: Final = (
    "fetch the price again and keep it a string (in pandas: read_json(..., dtype=False))"
)


class PriceFormatError(ValueError):
    """The input is not valid price or epoch JSON. The message gives the field and the cause."""


class GivenPrice(msgspec.Struct, frozen=True):
    """An unverified price read from JSON, together with the fields that accompanied it.

    `time`, `observed_at` and `observed` are unsigned JSON values, UNSET if omitted. Responses saved
    from releases up to 0.8.0 repeat `time` as `observed_at`. `written_price` and `written_band` are
    the JSON that price and band were read from.
    """

    price: Price
    network_id: str
    document: Document | None
    time: Any
    observed_at: Any = UNSET
    observed: Any = UNSET
    written_price: Any = UNSET
    band: GivenBand = ()
    written_band: _BandJson | None = None


class _ReportJson(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    epoch: str
    round: UInt
    prices: str


class _SignatureJson(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    signer: str
    signature: str


_Signatures = Annotated[tuple[_SignatureJson, ...], Meta(max_length=256)]
_Proof = Annotated[tuple[str, ...], Meta(max_length=PROOF_HASHES_MAX)]


class _EdgeJson(msgspec.Struct, frozen=True):
    price: Any
    proof: _Proof


class _BandJson(msgspec.Struct, frozen=True):
    low: _EdgeJson
    high: _EdgeJson
    confidence: Any = None


class _PriceJson(msgspec.Struct, frozen=True, rename="camel"):
    """The JSON fields used to verify a price. Other fields are ignored."""

    id: str
    pair: PairName
    price: Any
    network_id: str
    report: _ReportJson
    signatures: _Signatures
    proof: _Proof | None = None
    band: _BandJson | None = None
    document: Any = None
    time: Any = UNSET
    observed_at: Any = UNSET
    observed: Any = UNSET


class _ObservedJson(msgspec.Struct, frozen=True):
    member: str
    price: str | None


class _EpochJson(msgspec.Struct, frozen=True):
    hash: str
    document: Any
    handover: _Signatures | None = None


class _EpochsJson(msgspec.Struct, frozen=True):
    epochs: tuple[_EpochJson, ...]


#: Cached because every price repeats its epoch, which is slow to validate.
_parse_document: Final = lru_cache(maxsize=8)(Document.parse)
_observed_decoder: Final = msgspec.json.Decoder(tuple[_ObservedJson, ...])


def make_observed(observed: Iterable[tuple[bytes, int]]) -> list[dict[str, str | None]]:
    """Convert members' observations of a pair, given as (address, price), to JSON.

    A price of 0 means that the member had no observation, and becomes null.
    """
    return [
        {"member": format_address(member), "price": format_price(price) if price else None}
        for member, price in observed
    ]


def read_observed(text: str | None) -> tuple[tuple[bytes, int], ...] | None:
    """Parse the JSON written by `make_observed`.

    Return None if it is missing or malformed. The data is unsigned, so that is not an error.
    """
    try:
        return tuple(
            (parse_address(one.member), parse_price(one.price) if one.price else 0)
            for one in _observed_decoder.decode(text or "")
        )
    except (msgspec.MsgspecError, ValueError, RecursionError):
        return None


def make_price(row: StoredRow, document: Document) -> dict[str, Any]:
    """Return the JSON object for a stored price.

    The fields under `local` are null if the row has no `writer` or `last_signed_ms`.
    """
    last_signed = rfc3339.format_ms(row.last_signed_ms) if row.last_signed_ms else None
    return make_brief_price(row, document) | {
        "observed": make_observed(row.observed or ()),
        "document": document.to_mapping(),
        "local": {
            "lastSignedAt": last_signed,
            "writer": format_address(row.writer) if row.writer else None,
        },
    }


def make_brief_price(row: StoredRow, document: Document) -> dict[str, Any]:
    """Return the JSON object for a price without its epoch and unsigned metadata."""
    return {
        "id": _hex(row.id),
        "pair": row.pair,
        "price": format_price(row.price),
        "time": rfc3339.format_s(row.report.round),
        "networkId": document.network_id,
        "report": {
            "epoch": _hex(row.report.epoch),
            "round": row.report.round,
            "prices": _hex(row.report.prices),
        },
        "proof": [_hex(one) for one in row.proof],
        "signatures": _make_signatures(row.signatures),
    }


def read_price(raw: bytes | str | Mapping[str, Any]) -> GivenPrice:
    """Parse one price without verifying it. Raises PriceFormatError naming the invalid field."""
    read = _decode(raw, _PriceJson)
    _parse("networkId", parse_hash, read.network_id)
    if not (read.pair.isascii() and read.pair.isprintable()):
        raise PriceFormatError(f"pair: expected a name such as ETH-USD, got {show(read.pair)}")
    price = Price(
        id=_parse("id", parse_hash, read.id),
        report=Report(
            _parse("report.epoch", parse_hash, read.report.epoch),
            read.report.round,
            _parse("report.prices", parse_hash, read.report.prices),
        ),
        pair=read.pair,
        price=_parse("price", _read_amount, read.price),
        proof=tuple(_parse("proof", parse_hash, one) for one in read.proof or ()),
        signatures=tuple((_read_signer(one), one.signature) for one in read.signatures),
    )
    # Go's omitempty drops the empty proof of a report's only price.
    if read.proof is None and not _is_in_report(price, price.price):
        raise PriceFormatError("proof is missing; verify the JSON as the API returned it")
    document = None
    if read.document is not None:
        document = _parse("document", _read_document, read.document)
        if document.network_id != read.network_id:
            raise PriceFormatError(
                f"networkId: {read.network_id} does not match the epoch's {document.network_id}"
            )
    band = _parse("band", _read_band, read.band) if read.band else ()
    unsigned = read.time, read.observed_at, read.observed
    return GivenPrice(price, read.network_id, document, *unsigned, read.price, band, read.band)


def read_epochs(raw: bytes | str | Mapping[str, Any]) -> dict[Document, Handover | None]:
    """Parse the response of `/api/v1/epochs`. Raises PriceFormatError naming the invalid field."""
    epochs: dict[Document, Handover | None] = {}
    for position, one in enumerate(_decode(raw, _EpochsJson).epochs):
        place = f"epochs[{position}]"
        document = _parse(f"{place}.document", _read_document, one.document)
        if one.hash != _hex(document.hash):
            raise PriceFormatError(
                f"{place}.hash: does not match the epoch's hash {_hex(document.hash)}"
            )
        handover = tuple(
            (
                _parse(f"{place}.handover.signer", parse_address, signed.signer),
                _parse(f"{place}.handover.signature", _parse_hex, signed.signature),
            )
            for signed in one.handover or ()
        )
        merge_epochs(epochs, {document: None if one.handover is None else handover})
        if len(epochs[document] or ()) > HANDOVER_SIGNATURES_MAX:
            raise PriceFormatError(
                f"{place}.handover: the epoch has more than {HANDOVER_SIGNATURES_MAX} signatures"
            )
    return epochs


def verify_given(given: GivenPrice, document: Document) -> tuple[tuple[bytes, ...], Band | None]:
    """Verify a price, its band and its unsigned fields. Return the signers' addresses and the band.

    Raises UnprovenError if verification fails. If re-serialisation explains the failure and nothing
    else is known to be wrong, raises UndecidedError with one of LOSS_REASONS instead.
    """
    if any(matches is False for _, _, matches in _compare_times(given)):
        check_time(given)
    try:
        signers = verify_price(given.price, document)
    except UnprovenError as error:
        if error.reason in ("wrong_root", "price_range") and given.written_price is not UNSET:
            _check_rounding(given, document)
        raise
    band = _check_band(given, given.written_band, document) if given.written_band else None
    check_time(given)
    return signers, band


def check_time(given: GivenPrice) -> None:
    """Check that a price's unsigned time fields, if present, equal the start of its round.

    Raises UnprovenError for a different time, and UndecidedError for an unknown format or zone.
    """
    for name, value, matches in sorted(_compare_times(given), key=lambda one: one[2] is None):
        if matches:
            continue
        signed = rfc3339.format_s(given.price.report.round)
        detail = f"{name} is {show(value)}, the round began at {signed}"
        if matches is False:
            raise UnprovenError("wrong_time", detail)
        raise UndecidedError(
            "unclear_time",
            f"{detail}; the format or time zone is unknown: use RFC 3339, or remove the field",
        )


def _compare_times(given: GivenPrice) -> list[tuple[str, Any, bool | None]]:
    return [
        (name, value, matches_time(value, given.price.report.round))
        for name, value in (("time", given.time), ("observedAt", given.observed_at))
        if value is not UNSET
    ]


def _check_band(given: GivenPrice, written: _BandJson, document: Document) -> Band:
    """Return the band of a verified price. Its unsigned confidence, if present, must be correct."""
    try:
        band = verify_band(given.price, given.band, document)
        if written.confidence is None or read_decimal(written.confidence) == band.confidence:
            return band
        detail = f"the band's edges give a confidence of {band.confidence:f}"
    except UnprovenError as error:
        detail = error.detail
    values = written.low.price, written.high.price, written.confidence
    if all(isinstance(one, str | None) for one in values):
        raise UnprovenError("wrong_band", detail)
    fix = "fetch the price again and keep the band's values strings"
    raise UndecidedError("rounded_price", f"{detail}, but digits may have been lost; {fix}")


def _check_rounding(given: GivenPrice, document: Document) -> None:
    """Raise UndecidedError if floating-point rounding could explain a failed Merkle proof."""
    signed = _find_signed_amount(given)
    exact = None if signed is None else Decimal(format_price(signed))
    if not may_be_rounded(given.written_price, exact):
        return
    cause = "does not match its proof, and may have lost digits as a floating-point number"
    if signed is not None:
        verify_price(msgspec.structs.replace(given.price, price=signed), document)
        cause = f"is a floating-point approximation of the signed price {format_price(signed)}"
    raise UndecidedError("rounded_price", f"{show(given.written_price)} {cause}; {_KEEP_STRINGS}")


def _find_signed_amount(given: GivenPrice) -> int | None:
    """Return the median of the unsigned observations, if the proof shows that it was signed."""
    try:
        written = (one.get("price") for one in read_list(given.observed))
        amounts = sorted(_read_amount(one) for one in written if one)
        median = (amounts[(len(amounts) - 1) // 2] + amounts[len(amounts) // 2]) // 2
    except (AttributeError, IndexError, ValueError):
        return None
    return median if _is_in_report(given.price, median) else None


def _is_in_report(price: Price, amount: int) -> bool:
    return (
        amount <= PRICE_MAX
        and compute_root(compute_leaf(price.pair, amount), price.proof) == price.report.prices
    )


def _read_amount(value: Any) -> int:
    whole, _, fraction = f"{read_decimal(value):f}".partition(".")
    try:
        return parse_price(f"{whole}.{fraction.rstrip('0')}".removesuffix("."))
    except ValueError as error:
        raise ValueError(f"{error}; {_KEEP_STRINGS}") from None


def _read_band(band: _BandJson) -> GivenBand:
    if band.confidence is not None:
        _read_amount(band.confidence)
    edges = band.low, band.high
    return tuple((_read_amount(one.price), tuple(map(parse_hash, one.proof))) for one in edges)


def _read_signer(signed: _SignatureJson) -> str:
    """Return the signer's address, ignoring its checksum: the signature is the stronger check."""
    return str(normalize_address(normalize_hex(signed.signer)))


def _read_document(value: Any) -> Document:
    try:
        return _parse_document(msgspec.json.encode(value))
    except (TypeError, ValueError):
        return _convert(value, Document)


def _make_signatures(signatures: Iterable[tuple[bytes, bytes]]) -> list[dict[str, str]]:
    return [
        {"signer": format_address(signer), "signature": _hex(signature)}
        for signer, signature in signatures
    ]


def _hex(value: bytes) -> str:
    return "0x" + value.hex()


def _parse_hex(text: str) -> bytes:
    return bytes.fromhex(text.removeprefix("0x"))


def _decode[T](raw: bytes | str | Mapping[str, Any], kind: type[T]) -> T:
    try:
        return _convert(decode_json(raw) if isinstance(raw, bytes | str) else raw, kind)
    except ValueError as error:
        raise PriceFormatError(str(error)) from error


def _convert[T](value: Any, kind: type[T]) -> T:
    try:
        return msgspec.convert(normalize(value, kind), kind)
    except msgspec.ValidationError as error:
        raise ValueError(f"{error}; verify the JSON as the API returned it") from error


def _parse(field: str, parse: Any, value: Any) -> Any:
    try:
        return parse(value)
    except (ValueError, KeyFormatError, DocumentError) as error:
        raise PriceFormatError(f"{field}: {error}") from error
