"""Cryptographic primitives: keccak-256, EIP-712 digests and recoverable secp256k1 signatures.

The module is independent of the oracle protocol; callers supply struct types and values. It follows
EIP-712 (typed structured data), RFC 6979 (deterministic nonces) and EIP-2 (low s).

Signatures use libsecp256k1, through coincurve. Where coincurve has no wheel and has not been
built, `pure_recovery` checks signatures instead, and nothing can use a private key.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from functools import lru_cache, partial
from importlib.util import find_spec
from typing import Final

import sha3

_HAS_COINCURVE: Final = find_spec("coincurve") is not None
if _HAS_COINCURVE:
    from coincurve import PrivateKey, PublicKey
else:
    from gossip_price import pure_recovery

SIGNATURE_LENGTH: Final = 65
#: Order of the secp256k1 group (SEC 2, section 2.4.1).
CURVE_ORDER: Final = 0xFFFFFFFF_FFFFFFFF_FFFFFFFF_FFFFFFFE_BAAEDCE6_AF48A03B_BFD25E8C_D0364141
_HALF_ORDER: Final = CURVE_ORDER // 2
_ELECTRUM_OFFSET: Final = 27


@dataclass(frozen=True, slots=True)
class Words:
    """The value of an array whose elements are already encoded, in 32 bytes each."""

    data: bytes


Value = int | str | bytes | Sequence[bytes] | Sequence[int] | Words


class SignatureError(ValueError):
    """A signature is malformed or not in canonical form."""


def keccak256(data: bytes) -> bytes:
    """Hash `data` with the original Keccak (Ethereum's, not NIST's SHA3-256); 32 bytes."""
    digest: bytes = sha3.keccak_256(data).digest()
    return digest


def hash_each(items: Iterable[bytes]) -> list[bytes]:
    """Return `keccak256` of each item, in three quarters of the time of separate calls."""
    return [state.digest() for state in map(sha3.keccak_256, items)]


@lru_cache(maxsize=1024)
def _hash_text(text: str) -> bytes:
    return keccak256(text.encode())


#: Most heartbeat fields repeat between heartbeats and members, so their hashes are cached. Only
#: fields of up to 1 KiB are cached, which bounds the cache to about 1 MB for any input. Longer
#: fields rarely repeat.
_hash_field: Final = lru_cache(maxsize=1024)(keccak256)
_FIELD_BYTES_KEPT: Final = 1024


def _find_encoder(kind: str) -> Callable[[Value], bytes]:
    """Return the encoder for an EIP-712 member type. Raises ValueError if it is unsupported."""
    if kind.endswith("[]"):
        return partial(_encode_array, _find_encoder(kind[:-2]))
    if kind.startswith("uint"):
        return partial(_encode_uint, int(kind[4:]) // 8)
    encoder = _ENCODERS.get(kind)
    if encoder is None:
        raise ValueError(f"not an EIP-712 struct type: member type {kind!r} is unsupported")
    return encoder


def _encode_uint(size: int, value: Value) -> bytes:
    if not isinstance(value, int):
        raise ValueError(f"{value!r} is not a valid uint{size * 8}")
    try:
        return value.to_bytes(size, "big").rjust(32, b"\0")
    except OverflowError:
        raise ValueError(f"{value} does not fit uint{size * 8}") from None


def _encode_address(value: Value) -> bytes:
    if isinstance(value, bytes) and len(value) == 20:
        return value.rjust(32, b"\0")
    raise ValueError(f"{value!r} is not a valid address")


def _encode_bytes32(value: Value) -> bytes:
    if isinstance(value, bytes) and len(value) == 32:
        return value
    raise ValueError(f"{value!r} is not a valid bytes32")


def _encode_string(value: Value) -> bytes:
    if isinstance(value, str):
        return _hash_text(value)
    raise ValueError(f"{value!r} is not a valid string")


def _encode_bytes(value: Value) -> bytes:
    if isinstance(value, bytes):
        return _hash_field(value) if len(value) <= _FIELD_BYTES_KEPT else keccak256(value)
    raise ValueError(f"{value!r} is not a valid bytes value")


def _encode_array(encode: Callable[[Value], bytes], value: Value) -> bytes:
    if isinstance(value, Words):
        return keccak256(value.data)
    if isinstance(value, int | str | bytes):
        raise ValueError(f"{value!r} is not a valid array")
    return keccak256(b"".join(encode(item) for item in value))


_ENCODERS: Final[dict[str, Callable[[Value], bytes]]] = {
    "address": _encode_address,
    "bytes32": _encode_bytes32,
    "string": _encode_string,
    "bytes": _encode_bytes,
}


class StructType:
    """An EIP-712 struct type, parsed from its type string.

    Only the member types that the protocol uses are supported: `bytes32`, `address` (20 bytes),
    `uint8` to `uint256`, `string`, `bytes`, and arrays of these such as `address[]`.
    """

    __slots__ = ("_encoders", "definition", "members", "type_hash")

    def __init__(self, definition: str) -> None:
        match = re.fullmatch(r"[A-Za-z]\w*\((.*)\)", definition)
        if match is None:
            raise ValueError(f"not an EIP-712 struct type: {definition!r}")
        self.definition = definition
        self.type_hash = keccak256(definition.encode())
        pairs = [part.split(" ") for part in match.group(1).split(",")]
        self.members = tuple(name for _, name in pairs)
        self._encoders = tuple(_find_encoder(kind) for kind, _ in pairs)

    def encode(self, *values: Value) -> bytes:
        """Return `typeHash ‖ encodeData`: 32 bytes for the type and for each value."""
        if len(values) != len(self._encoders):
            raise ValueError(f"{self.definition} takes {len(self._encoders)} values")
        words = [encode(value) for encode, value in zip(self._encoders, values, strict=True)]
        return b"".join((self.type_hash, *words))

    def compute_digest(self, separator: bytes, *values: Value) -> bytes:
        """Return the 32-byte EIP-712 digest of these values in the domain `separator`."""
        return compute_struct_digest(separator, self.encode(*values))

    def make_preimage(self, separator: bytes, *values: Value) -> bytes:
        """Return the 66 bytes whose keccak-256 is the digest, for a signer that hashes itself."""
        return _make_preimage(separator, self.encode(*values))


def _make_preimage(separator: bytes, encoded: bytes) -> bytes:
    return b"\x19\x01" + separator + keccak256(encoded)


def compute_struct_digest(separator: bytes, encoded: bytes) -> bytes:
    """Return the EIP-712 digest of a struct that is already encoded (`typeHash ‖ encodeData`)."""
    return keccak256(_make_preimage(separator, encoded))


_DOMAIN = StructType("EIP712Domain(string name,string version,bytes32 salt)")


@lru_cache(maxsize=64)
def compute_domain_separator(name: str, version: str, salt: bytes) -> bytes:
    """Return the separator of an EIP-712 domain that has no chain id or contract address."""
    return keccak256(_DOMAIN.encode(name, version, salt))


@lru_cache(maxsize=4096)
def compute_address(public_key: bytes) -> bytes:
    """Return the 20-byte address of an uncompressed public key (65 bytes, starting with 0x04).

    The result is cached, because a few members sign everything and hashing costs half as much as a
    signature recovery.
    """
    return keccak256(public_key[1:])[-20:]


def require_coincurve() -> None:
    """Raise ModuleNotFoundError unless coincurve is installed. Call it before handling a key."""
    if not _HAS_COINCURVE:
        raise ModuleNotFoundError("No module named 'coincurve'", name="coincurve")


def load_private_key(secret: bytes) -> PrivateKey:
    """Return coincurve's object for a 32-byte private key. Raises ModuleNotFoundError."""
    require_coincurve()
    return PrivateKey(secret)


def get_address(secret: bytes) -> bytes:
    """Return the 20-byte address of a 32-byte private key."""
    return compute_address(load_private_key(secret).public_key.format(compressed=False))


def sign(secret: bytes, digest: bytes) -> bytes:
    """Sign a 32-byte digest: r ‖ s ‖ v, 65 bytes, v 27 or 28, low s, RFC 6979."""
    return make_signer(secret)(digest)


def make_signer(secret: bytes) -> Callable[[bytes], bytes]:
    """Return `sign` for one key. Loading a key costs twice as much as a signature."""
    key = load_private_key(secret)

    def sign_digest(digest: bytes) -> bytes:
        raw = key.sign_recoverable(digest, hasher=None)
        return raw[:64] + bytes([raw[64] + _ELECTRUM_OFFSET])

    return sign_digest


def recover(digest: bytes, signature: bytes) -> bytes:
    """Return the 20-byte address that signed `digest`.

    Raises SignatureError for a wrong length, a high s (the malleable form of a signature), a v
    other than 27 or 28, or r and s values that do not recover to a public key.
    """
    if len(signature) != SIGNATURE_LENGTH:
        raise SignatureError(
            f"a signature must have {SIGNATURE_LENGTH} bytes, not {len(signature)}"
        )
    v = signature[64]
    if v not in (27, 28):
        raise SignatureError(f"v must be 27 or 28, not {v}")
    if int.from_bytes(signature[32:64], "big") > _HALF_ORDER:
        raise SignatureError("s is in the upper half of the curve's order")
    try:
        public_key = _recover_public_key(digest, signature[:64] + bytes([v - _ELECTRUM_OFFSET]))
    except (MemoryError, RecursionError):
        raise  # these say nothing about the signature
    except Exception as error:  # coincurve raises a bare Exception for invalid r and s.
        raise SignatureError("r and s do not recover to a public key") from error
    return compute_address(public_key)


def _recover_public_key(digest: bytes, signature: bytes) -> bytes:
    if not _HAS_COINCURVE:
        return pure_recovery.recover_public_key(digest, signature)
    public_key = PublicKey.from_signature_and_message(signature, digest, hasher=None)
    return public_key.format(compressed=False)
