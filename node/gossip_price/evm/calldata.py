"""ABI encoding of calls to contracts/PriceNetwork.sol.

Each signature costs gas, so a call includes only as many as the epoch's quorum requires.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Final

from gossip_price.crypto import keccak256
from gossip_price.network.document import Document
from gossip_price.proofs.merkle import pad_pair
from gossip_price.proofs.proof import Price
from gossip_price.proofs.types import StoredRow

EPOCH_TYPE: Final = "(bytes32,uint64,uint256,address[])"
FEED_TYPE: Final = "(bytes32,bytes32,bytes32,bytes32,uint8)"
_PRICES: Final = "(bytes32,uint256,bytes32[])[]"
_SIGNED: Final = "(uint256,bytes32[2][])"
_UPDATE: Final = keccak256(f"update({EPOCH_TYPE},uint64,{_PRICES},{_SIGNED})".encode())[:4]
_FOLLOW: Final = keccak256(f"follow({EPOCH_TYPE},{EPOCH_TYPE},{_SIGNED})".encode())[:4]

Signatures = Mapping[bytes, bytes]
"""Maps a signer's 20-byte address to its 65-byte signature."""


def encode_update(
    document: Document, prices: Iterable[Price | StoredRow], signatures: Signatures
) -> bytes:
    """Encode an `update` call that stores `prices` in the contract.

    All prices must belong to one report of the epoch `document`, and `signatures` must sign that
    report.
    """
    listed = tuple(prices)
    (report,) = {one.report for one in listed}
    return prepare_update(document, report.round, signatures)(listed)


def prepare_update(
    document: Document, round_: int, signatures: Signatures
) -> Callable[[Iterable[Price | StoredRow]], bytes]:
    """Return `encode_update` for the prices of one report, whose shared parts are encoded once."""
    terms = encode_terms(document)
    signed = _encode_signed(document, signatures)

    def encode(prices: Iterable[Price | StoredRow]) -> bytes:
        return _UPDATE + join(terms, round_, _list(map(_encode_price, prices)), signed)

    return encode


def _encode_price(price: Price | StoredRow) -> bytes:
    """Encode a (pair, price, proof) tuple, in which the proof follows three words."""
    words = map(_word, (price.price, 3 * 32, len(price.proof)))
    return b"".join([pad_pair(price.pair), *words, *price.proof])


def encode_follow(document: Document, following: Document, signatures: Signatures) -> bytes:
    """Encode a `follow` call that moves the contract from epoch `document` to `following`."""
    signed = _encode_signed(document, signatures)
    return _FOLLOW + join(encode_terms(document), encode_terms(following), signed)


def encode_terms(document: Document) -> bytes:
    """Encode an epoch as the contract's `Epoch` struct."""
    signers = list_words(document.addresses)
    return join(int.from_bytes(document.hash), document.start, document.minimum_signers, signers)


def hash_terms(document: Document) -> bytes:
    """Return the 32-byte hash of the `Epoch` struct, which identifies an epoch in the contract."""
    return keccak256(_word(32) + encode_terms(document))


def _encode_signed(document: Document, signatures: Signatures) -> bytes:
    """Encode the `Signed` struct, keeping the quorum of signers with the lowest member indices."""
    known = sorted(document.index_by_address[address] for address in signatures)
    chosen = known[: document.minimum_signers]
    compact = [_compact(signatures[document.addresses[member]]) for member in chosen]
    members = sum(1 << member for member in chosen)
    return join(members, _word(len(compact)) + b"".join(compact))


def _compact(signature: bytes) -> bytes:
    """Convert a signature to the 64-byte EIP-2098 form, which stores v in the top bit of s."""
    r, s, v = signature[:32], signature[32:64], signature[64]
    return r + bytes([s[0] | (v - 27) << 7]) + s[1:]


def _word(number: int) -> bytes:
    return number.to_bytes(32)


def join(*parts: int | bytes) -> bytes:
    """ABI-encode a tuple.

    An `int` is a static 32-byte word. A `bytes` part is already encoded dynamic data, which is
    appended and referenced by its offset.
    """
    head, tail = b"", b""
    for part in parts:
        if isinstance(part, bytes):
            head += _word(32 * len(parts) + len(tail))
            tail += part
        else:
            head += _word(part)
    return head + tail


def _list(items: Iterable[bytes]) -> bytes:
    listed = tuple(items)
    return _word(len(listed)) + join(*listed)


def list_words(items: Sequence[bytes]) -> bytes:
    """ABI-encode a dynamic array of `bytes32` or `address` values."""
    return _word(len(items)) + b"".join(item.rjust(32, b"\0") for item in items)
