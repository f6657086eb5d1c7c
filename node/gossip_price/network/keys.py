"""Private keys, signing addresses and peer IDs, and their text formats.

An address is an Ethereum address: the last 20 bytes of the keccak hash of the public key, written
as in EIP-55. A peer ID is the base58btc multihash of the protobuf-encoded public key. It is
computed without libp2p so that the operator image does not depend on that library.

Every private key comes from `generate_secret` or `parse_secret`. Both raise ModuleNotFoundError
without coincurve, because eth-keyfile would then pass the key to code that is not constant-time.
"""

from __future__ import annotations

import base64
import re
import secrets
from functools import lru_cache
from typing import Final

import base58

from gossip_price.crypto import CURVE_ORDER, keccak256, load_private_key, require_coincurve

#: Protobuf header of PublicKey{Type: Secp256k1 (2), Data: 33 bytes} (libp2p peer ID specification).
_PUBLIC_KEY_PREFIX: Final = bytes.fromhex("08021221")
#: Header of an identity multihash (code 0) of 37 bytes.
_IDENTITY_PREFIX: Final = bytes.fromhex("0025")
#: The length of a binary peer ID by its first six bytes, for secp256k1 and Ed25519 keys.
_PEER_ID_LENGTHS: Final = {
    _IDENTITY_PREFIX + _PUBLIC_KEY_PREFIX: 39,
    bytes.fromhex("002408011220"): 38,
}
#: Header of a version 1 CID with the libp2p-key codec, which the binary peer ID follows.
_CID_PREFIX: Final = bytes.fromhex("0172")
#: The longest text form of a peer ID is the base32 CID of a secp256k1 key.
PEER_ID_LENGTH_MAX: Final = 67
#: A JSON schema pattern that approximates a peer ID.
PEER_ID_PATTERN: Final = r"^((16Uiu2|12D3KooW|z)[1-9A-HJ-NP-Za-km-z]{40,60}|[bk][0-9a-z]{60,66})$"
PEER_ID_KEYS: Final = "a secp256k1 key (16Uiu2…) or an Ed25519 key (12D3KooW…)"


class KeyFormatError(ValueError):
    """A private key, address or peer ID is malformed."""


def generate_secret() -> bytes:
    """Generate a 32-byte secp256k1 private key from the system's secure random source."""
    require_coincurve()
    while True:
        secret = secrets.token_bytes(32)
        if 0 < int.from_bytes(secret, "big") < CURVE_ORDER:
            return secret


def parse_secret(text: str) -> bytes:
    """Parse a private key of 64 hex digits with an optional 0x. Errors never include the key."""
    require_coincurve()
    digits = text.strip().removeprefix("0x")
    if re.fullmatch(r"[0-9a-fA-F]{64}", digits) is None:
        raise KeyFormatError("a private key must be 64 hexadecimal digits")
    secret = bytes.fromhex(digits)
    if not 0 < int.from_bytes(secret, "big") < CURVE_ORDER:
        raise KeyFormatError("a private key must be above 0 and below the order of secp256k1")
    return secret


def shorten(text: str) -> str:
    """Abbreviate an address or peer ID for display, as in `0x42c6…3d3f`."""
    return f"{text[:6]}…{text[-4:]}"


@lru_cache(maxsize=1024)  # The same member addresses are formatted repeatedly.
def format_address(address: bytes) -> str:
    """Format a 20-byte address as 0x and 40 hex digits with the EIP-55 checksum."""
    digits = address.hex()
    mask = keccak256(digits.encode()).hex()
    return "0x" + "".join(
        digit.upper() if int(nibble, 16) >= 8 else digit
        for digit, nibble in zip(digits, mask, strict=False)
    )


@lru_cache(maxsize=1024)  # Invalid input raises, so it is never cached.
def parse_address(text: str) -> bytes:
    """Parse an address. A mixed-case address must have a valid EIP-55 checksum."""
    if re.fullmatch(r"0x[0-9a-fA-F]{40}", text) is None:
        raise KeyFormatError(f"an address must be 0x and 40 hexadecimal digits, not {text[:80]!r}")
    address = bytes.fromhex(text[2:])
    if text[2:] not in (text[2:].lower(), text[2:].upper()) and format_address(address) != text:
        raise KeyFormatError(f"address {text} has an invalid EIP-55 checksum; check it for typos")
    return address


def compute_peer_id(secret: bytes) -> str:
    """Return the libp2p peer ID (`16Uiu2…`) of a secp256k1 identity key."""
    public_key = load_private_key(secret).public_key.format(compressed=True)
    return str(base58.b58encode(_IDENTITY_PREFIX + _PUBLIC_KEY_PREFIX + public_key), "ascii")


def parse_peer_id(text: str) -> str:
    """Return the base58 form of the peer ID of a secp256k1 or Ed25519 key.

    `text` is that form, or a CID in base32, base36 or base58. Raises KeyFormatError.
    """
    try:
        raw = _decode_peer_id(text) if len(text) <= PEER_ID_LENGTH_MAX else b""
    except ValueError:
        raw = b""
    if _PEER_ID_LENGTHS.get(raw[:6]) != len(raw):
        raise KeyFormatError(f"a peer ID must be that of {PEER_ID_KEYS}, not {text[:80]!r}")
    return text.rstrip() if text.startswith("1") else str(base58.b58encode(raw), "ascii")


def parse_member_peer_id(text: str) -> str:
    """Return the base58 form of a member's peer ID. Raises KeyFormatError.

    The key must be secp256k1, because released nodes and verifiers reject an epoch with any other.
    """
    peer_id = parse_peer_id(text)
    if not peer_id.startswith("16Uiu2"):
        raise KeyFormatError(
            f"a member's peer ID must be that of a secp256k1 key (16Uiu2…), not {text!r};"
            " create one with `gossip-price keys new`"
        )
    return peer_id


def normalize_peer_id(text: str) -> str:
    """Return the base58 form of a peer ID, or `text` itself if it is not a supported one."""
    if text.startswith("1"):
        return text
    try:
        return parse_peer_id(text)
    except KeyFormatError:
        return text


def _decode_peer_id(text: str) -> bytes:
    """Return the multihash in a peer ID's text. Raises ValueError."""
    base = text[:1]
    digits = text[1:]
    if base == "1":
        return bytes(base58.b58decode(text))
    if base == "b":
        cid = base64.b32decode(digits + "=" * (-len(digits) % 8), casefold=True)
    elif base == "k" and re.fullmatch("[1-9a-z][0-9a-z]*", digits):
        number = int(digits, 36)
        cid = number.to_bytes((number.bit_length() + 7) // 8, "big")
    elif base == "z":
        cid = bytes(base58.b58decode(digits))
    else:
        raise ValueError("unknown multibase prefix")
    if not cid.startswith(_CID_PREFIX):
        raise ValueError("not a CID of a libp2p key")
    return cid.removeprefix(_CID_PREFIX)
