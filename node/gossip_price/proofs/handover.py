"""The signatures with which an epoch's members approve the next epoch (HAND-1 to HAND-3)."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from gossip_price.crypto import SignatureError, StructType, keccak256, recover
from gossip_price.network.document import Document

HANDOVER_TYPE: Final = StructType(
    "Handover(bytes32 epoch,bytes32 next,uint64 start,address[] signers,uint256 minimumSigners)"
)

Handover = tuple[tuple[bytes, bytes], ...]
"""The (address, signature) pairs that approve an epoch's successor, sorted by address."""


def compute_handover_digest(document: Document, following: Document) -> bytes:
    """Return the digest that the members of `document` sign to approve the epoch `following`.

    It covers the new start, signers and quorum, so that a contract can follow the change without
    the epochs' encodings.
    """
    return keccak256(make_handover_preimage(document, following))


def make_handover_preimage(document: Document, following: Document) -> bytes:
    """Return the EIP-712 preimage of the handover digest, which remote signers need."""
    return HANDOVER_TYPE.make_preimage(
        document.separator,
        document.hash,
        following.hash,
        following.start,
        following.addresses,
        following.minimum_signers,
    )


def count_handover_signers(
    document: Document, following: Document, handover: Iterable[tuple[bytes, bytes]]
) -> int:
    """Count the distinct members of `document` with a valid handover signature for `following`."""
    digest = compute_handover_digest(document, following)
    signers = {
        address
        for address, signature in handover
        if address in document.index_by_address and is_signed_by(digest, address, signature)
    }
    return len(signers)


def is_handed_over(
    document: Document, following: Document, handover: Iterable[tuple[bytes, bytes]]
) -> bool:
    """Return whether a quorum of `document` signed the handover to `following`."""
    return count_handover_signers(document, following, handover) >= document.minimum_signers


def is_signed_by(digest: bytes, address: bytes, signature: bytes) -> bool:
    """Return whether `signature` is a valid signature of `digest` by `address`."""
    try:
        return recover(digest, signature) == address
    except SignatureError:
        return False
