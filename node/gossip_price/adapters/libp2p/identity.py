"""Peer IDs, signing and signature verification, following libp2p's peer ID specification.

Nodes use secp256k1 identity keys. Ed25519 keys, the default in other implementations, are also
accepted, so that a listener in an open network can use one.
"""

from __future__ import annotations

from functools import lru_cache
from typing import Final

import base58
import coincurve
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey

#: Prefixes of the protobuf PublicKey encoding: the key type and the length of the key data.
_SECP256K1: Final = bytes.fromhex("08021221")
_ED25519: Final = bytes.fromhex("08011220")
_LENGTHS: Final = {_SECP256K1: 37, _ED25519: 36}


class Identity:
    """A node's libp2p identity key.

    `public_key` is the protobuf-encoded key, `id` the binary peer ID, and `peer` its base58 form.
    """

    def __init__(self, secret: bytes) -> None:
        self._key = coincurve.PrivateKey(secret)
        self.public_key = _SECP256K1 + self._key.public_key.format()
        self.id = b"\0" + bytes([len(self.public_key)]) + self.public_key
        self.peer = format_peer_id(self.id)

    def sign(self, data: bytes) -> bytes:
        """Return the DER-encoded ECDSA signature of the SHA-256 hash of `data`."""
        return self._key.sign(data)


@lru_cache(maxsize=1024)  # Every message carries its author's id.
def format_peer_id(id_: bytes) -> str:
    """Return a binary peer ID in base58. Raises ValueError unless it inlines a supported key."""
    key = id_[2:]
    if id_[:1] != b"\0" or id_[1:2] != bytes([len(key)]) or _LENGTHS.get(key[:4]) != len(key):
        raise ValueError("peer ID does not contain a secp256k1 or Ed25519 public key")
    return str(base58.b58encode(id_), "ascii")


def verify_signature(id_: bytes, signature: bytes, data: bytes) -> None:
    """Raise ValueError unless `signature` over `data` is valid for the key in peer ID `id_`."""
    kind = id_[2:6]
    key = id_[6:]
    try:
        if kind == _ED25519:
            Ed25519PublicKey.from_public_bytes(key).verify(signature, data)
        elif not _load_secp256k1(key).verify(signature, data):
            raise InvalidSignature
    except InvalidSignature:
        raise ValueError("signature does not match the peer's public key") from None


@lru_cache(maxsize=1024)  # Decompressing a key adds a sixth to each verification.
def _load_secp256k1(key: bytes) -> coincurve.PublicKey:
    return coincurve.PublicKey(key)
