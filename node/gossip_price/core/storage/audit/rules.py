"""Classification of database rows as valid, invalid or undecidable (AUDIT-3, AUDIT-4).

The rules trust neither the row nor the completeness of local knowledge. An unknown price may be
valid, and an unknown epoch may be one that this node has not received yet.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from enum import Enum
from typing import NamedTuple

from gossip_price.core.limits import AUDIT_QUORUMS_MAX
from gossip_price.network.document import Document
from gossip_price.network.epochs import EpochChain
from gossip_price.proofs.packed import PackedReport, pack_report, unpack_report
from gossip_price.proofs.proof import (
    UnprovenError,
    check_first_signer,
    parse_hash,
    parse_price,
    read_signatures,
    verify_row,
    verify_signatures,
)
from gossip_price.proofs.row_digest import compute_rows_digest
from gossip_price.proofs.types import (
    ClaimedRow,
    FoundPacked,
    Now,
    ProvenRecord,
    Report,
    ReportDigest,
    StoredRow,
    make_price_tree,
    pack_prices,
    unpack_prices,
)


class RowStatus(Enum):
    """The audit's classification of a row: valid, invalid, or undecidable and left in place."""

    VALID = "true"
    INVALID = "false"
    LEFT_ALONE = "left_alone"


class Classification(NamedTuple):
    """A row's classification, with a reason label from `proof` or from the rules below."""

    status: RowStatus
    reason: str = ""


_VALID = Classification(RowStatus.VALID)
_UNKNOWN_PROTOCOL = Classification(RowStatus.LEFT_ALONE, "unknown_protocol")


def classify_known(claim: ClaimedRow, replacement: StoredRow, document: Document) -> Classification:
    """Classify a row that has the id of a locally proven price. `replacement` is the expected row.

    The signers may differ from the expected ones, because any quorum proves the price.
    """
    return _verify(claim, document, replacement.signatures)


def classify_unknown(
    claim: ClaimedRow, chain: EpochChain, protocols: frozenset[int], stored_round: int, now: Now
) -> Classification:
    """Classify a row whose id this node has not proven, although other members may have.

    `protocols` lists the supported protocol versions; rows of other versions cannot be verified.
    `stored_round` is the newest round that this node knows to be proven and stored in its epochs.
    """
    document = _find_document(claim.epoch, chain)
    if document is None:
        return _classify_foreign(claim.round, chain, stored_round, now)
    if document.protocol not in protocols:
        return _UNKNOWN_PROTOCOL
    return _mark_retired(_verify(claim, document, ()), document, claim.round or 0, chain)


def classify_packed(
    found: FoundPacked, chain: EpochChain, protocols: frozenset[int], stored_round: int, now: Now
) -> Classification:
    """Classify a packed row by the rules of `classify_unknown`."""
    report = found.report
    document = chain.find(report.epoch)
    if document is None:
        return _classify_foreign(report.round, chain, stored_round, now)
    if document.protocol not in protocols:
        return _UNKNOWN_PROTOCOL
    return _mark_retired(verify_packed(found, document), document, report.round, chain)


def verify_packed(found: FoundPacked, document: Document) -> Classification:
    """Classify a packed row of the epoch `document` by verifying all of it."""
    report = found.report
    columns = (found.signatures, found.width, found.prices)
    try:
        unpack_report(PackedReport(report.round, report.epoch, report.prices, *columns), document)
    except UnprovenError as error:
        return Classification(RowStatus.INVALID, error.reason)
    return _VALID


def matches_packed(found: FoundPacked, record: ProvenRecord, document: Document) -> bool:
    """Return whether the packed row of a locally proven report is valid, with any quorum."""
    own = pack_report(record)
    is_same = (found.signatures, found.width, found.prices) == (
        own.signatures, own.width, own.prices
    )  # fmt: skip
    return is_same or verify_packed(found, document).status is RowStatus.VALID


def matches_digest(digest: ReportDigest, record: ProvenRecord, document: Document) -> bool:
    """Return whether the digested rows are exactly those of a locally proven report.

    The signers may differ from the expected ones, because any quorum proves the prices.
    """
    signed = record.signed
    known = {document.addresses[one.member]: one.signature for one in signed.signatures}
    return _has_rows(digest, record.id, signed.prices, document, known)


def proves_itself(digest: ReportDigest, chain: EpochChain, protocols: frozenset[int]) -> bool:
    """Return whether a digest with its prices shows a complete report whose rows are all valid."""
    document = _find_document(digest.epoch, chain)
    round_ = digest.round
    if document is None or not _can_prove(document, round_, chain, protocols):
        return False
    given = dict(digest.prices)
    try:
        prices = pack_prices([parse_price(given.get(pair, "0")) for pair in document.pairs])
        root = make_price_tree(document.pairs, prices).root
    except (ValueError, OverflowError):
        return False
    id_ = Report(document.hash, round_, root).compute_id(document.separator)
    return digest.root == "0x" + root.hex() and _has_rows(digest, id_, prices, document, {})


def is_proven_digest(digest: ReportDigest, chain: EpochChain, protocols: frozenset[int]) -> bool:
    """Return whether a quorum signed the report of these rows, even if some of them are damaged."""
    document = _find_document(digest.epoch, chain)
    if document is None or not _can_prove(document, digest.round, chain, protocols):
        return False
    for _, sign_data in digest.quorums:
        with suppress(UnprovenError, ValueError):
            report = Report(document.hash, digest.round, parse_hash(digest.root))
            _verify_quorum(report.compute_id(document.separator), sign_data, document, {})
            return True
    return False


def is_proven_packed(found: FoundPacked, chain: EpochChain, protocols: frozenset[int]) -> bool:
    """Return whether a packed row holds a proven report."""
    document = chain.find(found.report.epoch)
    if document is None or not _can_prove(document, found.report.round, chain, protocols):
        return False
    return verify_packed(found, document).status is RowStatus.VALID


def _can_prove(
    document: Document, round_: int, chain: EpochChain, protocols: frozenset[int]
) -> bool:
    """Return whether an epoch is supported and its reports are valid for a round."""
    is_round = round_ == document.get_round(round_) and round_ >= document.start
    return is_round and document.protocol in protocols and not chain.is_retired(document, round_)


def _verify_quorum(
    id_: bytes, sign_data: str, document: Document, known: dict[bytes, bytes]
) -> Sequence[bytes]:
    """Return the signers in a row's `sign_data`. Raises UnprovenError."""
    return verify_signatures(
        id_,
        read_signatures(sign_data),
        epoch=document.epoch,
        members=document.index_by_address,
        threshold=document.minimum_signers,
        known=known,
    )


def _has_rows(
    digest: ReportDigest, id_: bytes, prices: bytes, document: Document, known: dict[bytes, bytes]
) -> bool:
    """Compare a digest with that of a report, and verify each distinct quorum once."""
    values = unpack_prices(prices)
    if digest.rows != len(values) - values.count(0) or len(digest.quorums) > AUDIT_QUORUMS_MAX:
        return False
    try:
        for first_signer, sign_data in digest.quorums:
            signers = _verify_quorum(id_, sign_data, document, known)
            check_first_signer(first_signer, signers, document, digest.round)
    except UnprovenError:
        return False
    return digest.digest == compute_rows_digest(id_, document.pairs, prices)


def _mark_retired(
    verified: Classification, document: Document, round_: int, chain: EpochChain
) -> Classification:
    """Leave a row alone if its only fault is that its epoch had been retired (EPOCH-5)."""
    if verified.status is RowStatus.VALID and chain.is_retired(document, round_):
        # Members on the outdated epoch would write the row again until they are updated.
        return Classification(RowStatus.LEFT_ALONE, "epoch_left")
    return verified


def _classify_foreign(
    round_: int | None, chain: EpochChain, stored_round: int, now: Now
) -> Classification:
    """Classify a row whose epoch is not in the local chain and is either unseen or forged.

    The quorums of consecutive epochs share an honest member, which never returns to the older
    epoch. A newer epoch therefore cannot have proven a round at or before `stored_round`. Honest
    members also never sign future rounds. Rows in either category are invalid. Other rows are left
    in place, because their epoch may be one that has not been received yet or one that has been
    trimmed from the start of the network file.
    """
    first = chain.documents[0]
    if round_ is None or round_ * 1000 > now.wall_ms:
        return Classification(RowStatus.INVALID, "epoch_foreign")
    if round_ > stored_round or (first.epoch > 1 and round_ < first.start):
        return Classification(RowStatus.LEFT_ALONE, "unknown_epoch")
    return Classification(RowStatus.INVALID, "epoch_foreign")


def _find_document(epoch: str | None, chain: EpochChain) -> Document | None:
    try:
        return chain.find(parse_hash(epoch or ""))
    except ValueError:
        return None


def _verify(
    claim: ClaimedRow, document: Document, known: tuple[tuple[bytes, bytes], ...]
) -> Classification:
    try:
        verify_row(claim, document, known)
    except UnprovenError as error:
        return Classification(RowStatus.INVALID, error.reason)
    return _VALID
