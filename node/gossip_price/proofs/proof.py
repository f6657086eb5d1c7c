"""Verification of a price: its Merkle proof and its report's signatures.

Only signed data is trusted. This module does no I/O; callers read rows or files and pass in the
values. `docs/protocol.md` specifies the checks (VERIFY-2). `EpochBook` decides whether the price's
epoch is trusted. Callers can import it, the errors and the text forms from here.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from functools import lru_cache
from typing import Final, NoReturn

import msgspec

from gossip_price.crypto import SIGNATURE_LENGTH, SignatureError, recover
from gossip_price.network.document import Document
from gossip_price.network.keys import KeyFormatError, format_address, parse_address
from gossip_price.proofs.epoch_book import EpochBook
from gossip_price.proofs.errors import UndecidedError, UnprovenError
from gossip_price.proofs.leaders import order_leaders, rank_members
from gossip_price.proofs.merkle import compute_leaf, compute_root
from gossip_price.proofs.notation import QUOTED_CHARS_MAX, format_price, parse_hash, parse_price
from gossip_price.proofs.types import (
    PRICE_MAX,
    ClaimedRow,
    ProvenRecord,
    Report,
    StoredRow,
    compute_price_id,
    make_price_tree,
    unpack_prices,
)

__all__ = [
    "EpochBook",
    "Price",
    "Signatures",
    "UndecidedError",
    "UnprovenError",
    "check_first_signer",
    "format_price",
    "make_rows",
    "parse_hash",
    "parse_price",
    "read_row",
    "read_signatures",
    "recover_signer",
    "verify_price",
    "verify_row",
    "verify_signatures",
]

Signatures = Sequence[tuple[str, str]]
"""Unverified (address, signature) pairs as 0x-prefixed hex strings, in any order."""

_NOTHING: Final[Mapping[bytes, bytes]] = {}

#: Cached because different quorums of one report share most of their signatures.
_recover: Final = lru_cache(maxsize=4096)(recover)
#: The longest `sign_data` that is cached. The signatures of 256 members are shorter.
_CACHED_CHARS_MAX: Final = 1 << 16


class Price(msgspec.Struct, frozen=True):
    """A well-formed price with its proof, which has not been verified yet.

    `proof` is the Merkle path from the price's leaf to `report.prices`.
    """

    id: bytes
    report: Report
    pair: str
    price: int
    proof: tuple[bytes, ...]
    signatures: Signatures


class _ClaimedSignature(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    signer: str
    signature: str


_signatures_decoder: Final = msgspec.json.Decoder(tuple[_ClaimedSignature, ...])


def verify_row(
    row: ClaimedRow, document: Document, known: tuple[tuple[bytes, bytes], ...] = ()
) -> tuple[bytes, ...]:
    """Verify a database row and return the sorted addresses of its signers.

    `document` is the row's epoch. `known` holds (address, signature) pairs that were
    already verified for this row's report and are not verified again. Raises UnprovenError.
    """
    signers = verify_price(read_row(row), document, dict(known))
    check_first_signer(row.first_signer, signers, document, row.round or 0)
    return signers


def check_first_signer(
    claimed: str | None, signers: Collection[bytes], document: Document, round_: int
) -> None:
    """Check that `claimed` is the signer with the earliest leader slot. Raises UnprovenError."""
    first = next(one for one in order_leaders(document, round_) if one in signers)
    if claimed != format_address(first):
        _fail(
            "wrong_first_signer",
            f"first_signer is {str(claimed)[:QUOTED_CHARS_MAX]}, but the signer with the"
            f" earliest leader slot is {format_address(first)}",
        )


def read_row(row: ClaimedRow) -> Price:
    """Parse a database row without verifying it. Raises UnprovenError with reason `malformed`."""
    column = "id"
    try:
        id_ = parse_hash(row.id)
        column = "epoch"
        epoch = parse_hash(row.epoch or "")
        column = "prices"
        prices = parse_hash(row.prices or "")
        column = "proof"
        proof = tuple(map(parse_hash, _require(row.proof)))
        column = "price"
        price = parse_price(row.price or "")
        column = "pair"
        pair = _require(row.pair)
        column = "round"
        round_ = _require(row.round)
    except ValueError as error:
        _fail("malformed", f"{column}: {error}")
    report = Report(epoch, round_, prices)
    return Price(id_, report, pair, price, proof, read_signatures(row.signatures))


def read_signatures(text: str | None) -> Signatures:
    """Parse the JSON in a row's `sign_data` column. Raises UnprovenError."""
    text = text or ""
    return (_parse_cached if len(text) <= _CACHED_CHARS_MAX else _parse_signatures)(text)


def _parse_signatures(text: str) -> Signatures:
    try:
        claimed = _signatures_decoder.decode(text)
    except (msgspec.MsgspecError, ValueError, RecursionError) as error:
        _fail("malformed", f"sign_data: {error}")
    return tuple((item.signer, item.signature) for item in claimed)


_parse_cached: Final = lru_cache(maxsize=16)(_parse_signatures)


def verify_price(
    price: Price, document: Document, known: Mapping[bytes, bytes] = _NOTHING
) -> tuple[bytes, ...]:
    """Verify a price and return the sorted addresses of its signers (VERIFY-2).

    The report must be valid in the epoch `document`, the Merkle proof and the price id must match,
    and a quorum of distinct members must have signed the report. One invalid signature fails the
    price even if the rest form a quorum, because honest writers store only verified signatures.
    `known` maps addresses to signatures that are already verified for this report.

    The prices of one report share their work through caches, which never change a result.
    Raises UnprovenError.
    """
    leaf = _check_content(price, document)
    digest = price.report.compute_id(document.separator)
    id_ = compute_price_id(digest, leaf)
    if price.id != id_:
        _fail("wrong_id", f"the id does not match the content; expected 0x{id_.hex()}")
    if known:
        return _verify_quorum(digest, price.signatures, document, known)
    return _verify_cached(digest, tuple(map(tuple, price.signatures)), document)


def _verify_quorum(
    digest: bytes,
    signatures: Signatures,
    document: Document,
    known: Mapping[bytes, bytes] = _NOTHING,
) -> tuple[bytes, ...]:
    return verify_signatures(
        digest,
        signatures,
        epoch=document.epoch,
        members=document.index_by_address,
        threshold=document.minimum_signers,
        known=known,
    )


#: A failure raises and is not cached, so a key has at most one well-formed signature per member.
#: The digest covers the document's hash, so documents that merely compare equal share no entry.
_verify_cached: Final = lru_cache(maxsize=32)(_verify_quorum)


def verify_signatures(
    digest: bytes,
    signatures: Signatures,
    *,
    epoch: int,
    members: Collection[bytes],
    threshold: int,
    known: Mapping[bytes, bytes] = _NOTHING,
) -> tuple[bytes, ...]:
    """Return the sorted signers of `digest`, which must be a quorum. Raises UnprovenError."""
    signers: set[bytes] = set()
    for signer, signature in signatures:
        address = recover_signer(digest, signer, signature, known)
        if address not in members:
            _fail("unknown_signer", f"{signer} is not a member of epoch {epoch}")
        if address in signers:
            _fail("repeated_signer", f"{signer} appears more than once")
        signers.add(address)
    if len(signers) < threshold:
        _fail("few_signers", f"{len(signers)} members signed, epoch {epoch} needs {threshold}")
    return tuple(sorted(signers))


def _check_content(price: Price, document: Document) -> bytes:
    """Check that the report is valid in this epoch and contains the price, and return its leaf.

    A report stays valid if the next epoch had started by its round: its signers may not have known
    that epoch yet, and the two epochs' quorums share an honest member. It is invalid if two later
    epochs had started, which `EpochBook` checks (EPOCH-5).
    """
    report = price.report
    if report.epoch != document.hash:
        _fail("wrong_epoch", f"the report belongs to another epoch, 0x{report.epoch.hex()}")
    if report.round != document.get_round(report.round):
        _fail(
            "round_misaligned",
            f"round {report.round} is not a multiple of the {document.interval} s interval",
        )
    if report.round < document.start:
        _fail(
            "epoch_not_started",
            f"round {report.round} is before the epoch's start {document.start}",
        )
    if price.pair not in document.pair_set:
        _fail("unknown_pair", f"epoch {document.epoch} has no pair {price.pair[:QUOTED_CHARS_MAX]}")
    if not 1 <= price.price <= PRICE_MAX:
        _fail("price_range", f"price {price.price} is outside 1 to {PRICE_MAX} (units of 10^-18)")
    leaf = compute_leaf(price.pair, price.price)
    root = compute_root(leaf, price.proof)
    if root != report.prices:
        _fail(
            "wrong_root",
            f"the price and its proof lead to 0x{root.hex()}, the report has"
            f" 0x{report.prices.hex()}",
        )
    return leaf


def make_rows(
    record: ProvenRecord, document: Document, writer: bytes, pair: str | None = None
) -> tuple[StoredRow, ...]:
    """Build the database rows of a proven report, one for each pair that has a price.

    Each row can be verified on its own. `writer` is the address of the writing member. If `pair` is
    given, only that pair's row is built.
    """
    signed = record.signed
    addresses = document.addresses
    report = signed.report
    tree = make_price_tree(document.pairs, signed.prices)
    ranks = rank_members(document, report.round)
    signatures = tuple(
        sorted([(addresses[one.member], one.signature) for one in signed.signatures])
    )
    first_rank = min([ranks[one.member] for one in signed.signatures])
    first_signer = order_leaders(document, report.round)[first_rank]
    prices = unpack_prices(signed.prices)
    places = [place for place, price in enumerate(prices) if price]
    leaves = tree.leaves
    if pair is None:
        proofs = tree.make_proofs()
    else:
        places = [place for place in places if document.pairs[place] == pair]
        leaves = tuple(compute_leaf(pair, prices[place]) for place in places)
        proofs = [tree.make_proof(leaf) for leaf in leaves]
    seen = []
    for one in sorted(signed.observations, key=lambda one: one.member):
        address = addresses[one.member]
        observed = unpack_prices(one.prices)
        seen.append([(address, observed[place]) for place in places])
    by_row = zip(*seen, strict=True) if seen else [None] * len(places)
    return tuple(
        StoredRow(
            compute_price_id(record.id, leaf), report, document.pairs[place], prices[place], proof,
            signatures, first_signer, observations, record.last_signed_ms, writer,
        )
        for place, leaf, proof, observations in zip(places, leaves, proofs, by_row, strict=True)
    )  # fmt: skip


def recover_signer(
    digest: bytes, signer: str, signature: str, known: Mapping[bytes, bytes] = _NOTHING
) -> bytes:
    """Verify that `signer` signed `digest` and return its address. Raises UnprovenError."""
    try:
        claimed = parse_address(signer)
    except KeyFormatError as error:
        _fail("malformed", str(error))
    checked = known.get(claimed)
    if checked is not None and signature == "0x" + checked.hex():
        return claimed
    try:
        given = bytes.fromhex(signature[2:])
    except ValueError:
        given = b""
    if len(given) != SIGNATURE_LENGTH or signature != "0x" + given.hex():
        _fail("malformed", f"the signature of {signer} is not 0x and 130 hex digits")
    try:
        address = _recover(digest, given)
    except SignatureError as error:
        _fail("bad_signature", f"the signature of {signer} is invalid: {error}")
    if address != claimed:
        _fail("bad_signature", f"the signature of {signer} does not match this content and signer")
    return address


def _fail(reason: str, detail: str) -> NoReturn:
    raise UnprovenError(reason, detail)


def _require[T](value: T | None) -> T:
    if value is None:
        raise ValueError("the value is NULL")
    return value
