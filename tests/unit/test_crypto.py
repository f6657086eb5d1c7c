from __future__ import annotations

import tracemalloc

import pytest

from gossip_price import crypto
from gossip_price.crypto import CURVE_ORDER, SignatureError, StructType

SECRET = crypto.keccak256(b"a key")
DIGEST = crypto.keccak256(b"something")
SIGNATURE = crypto.sign(SECRET, DIGEST)
R = SIGNATURE[:32]
S = SIGNATURE[32:64]
V = SIGNATURE[64]


def pack(r: int, s: int, v: int) -> bytes:
    return r.to_bytes(32, "big") + s.to_bytes(32, "big") + bytes([v])


def test_keccak256_is_original_keccak_not_sha3() -> None:
    empty = "c5d2460186f7233c927e7db2dcc703c0e500b653ca82273b7bfad8045d85a470"
    assert crypto.keccak256(b"").hex() == empty


def test_address_matches_ethereum_derivation() -> None:
    # The well-known address of private key 1.
    address = crypto.get_address((1).to_bytes(32, "big"))
    assert address.hex() == "7e5f4552091a69125d5dfcb7b8c2659029395bdf"


def test_recover_returns_signer_address() -> None:
    assert crypto.recover(DIGEST, SIGNATURE) == crypto.get_address(SECRET)
    assert crypto.recover(crypto.keccak256(b"else"), SIGNATURE) != crypto.get_address(SECRET)


def test_signatures_are_deterministic_with_low_s() -> None:
    assert crypto.sign(SECRET, DIGEST) == SIGNATURE
    for number in range(50):
        signature = crypto.sign(SECRET, crypto.keccak256(b"%d" % number))
        assert int.from_bytes(signature[32:64], "big") <= CURVE_ORDER // 2
        assert signature[64] in (27, 28)


HIGH_S = pack(int.from_bytes(R, "big"), CURVE_ORDER - int.from_bytes(S, "big"), 55 - V)

REFUSED = {
    "too short": (SIGNATURE[:64], "65 bytes, not 64"),
    "too long": (SIGNATURE + b"\0", "65 bytes, not 66"),
    "empty": (b"", "65 bytes, not 0"),
    "v of 0": (SIGNATURE[:64] + b"\x00", "27 or 28, not 0"),
    "v of 1": (SIGNATURE[:64] + b"\x01", "27 or 28, not 1"),
    "v of 26": (SIGNATURE[:64] + b"\x1a", "27 or 28, not 26"),
    "v of 29": (SIGNATURE[:64] + b"\x1d", "27 or 28, not 29"),
    "malleated with high s": (HIGH_S, "upper half"),
    "s equals curve order": (pack(1, CURVE_ORDER, 27), "upper half"),
    "r of zero": (pack(0, 1, 27), "do not recover"),
    "s of zero": (pack(1, 0, 27), "do not recover"),
    "r equals curve order": (pack(CURVE_ORDER, 1, 27), "do not recover"),
    "r of all ones": (pack(2**256 - 1, 1, 27), "do not recover"),
    # No point on secp256k1 has x = 5, because 5³ + 7 is not a square in the field.
    "r not on curve": (pack(5, 1, 27), "do not recover"),
    "zero r and s with valid v": (pack(0, 0, 27), "do not recover"),
}


@pytest.mark.parametrize("case", REFUSED)
def test_recover_rejects_invalid_signature_with_reason(case: str) -> None:
    signature, message = REFUSED[case]
    with pytest.raises(SignatureError, match=message):
        crypto.recover(DIGEST, signature)


def test_flipping_v_recovers_different_address() -> None:
    other = SIGNATURE[:64] + bytes([55 - V])
    assert crypto.recover(DIGEST, other) != crypto.get_address(SECRET)


@pytest.mark.parametrize(
    ("kind", "value"),
    [
        ("uint8", 256),
        ("uint8", -1),
        ("uint64", 2**64),
        ("uint256", 2**256),
        ("uint64", "7"),
        ("bytes32", b"x" * 31),
        ("bytes32", b"x" * 33),
        ("bytes32", 7),
        ("address", b"x" * 32),
        ("address", "0x00"),
        ("string", b"text"),
        ("string", 7),
        ("bytes", "text"),
        ("bytes32[]", b"x" * 32),
        ("bytes32[]", [b"x"]),
    ],
)
def test_struct_rejects_value_of_wrong_type(kind: str, value: object) -> None:
    with pytest.raises(ValueError, match=r"is not a valid|does not fit"):
        StructType(f"T({kind} a)").encode(value)  # type: ignore[arg-type]  # deliberately wrong


@pytest.mark.parametrize(
    "definition", ["", "T", "T(uint8 a", "(uint8 a)", "1T(uint8 a)", "T(int256 a)", "T(bool a)"]
)
def test_rejects_invalid_struct_definition(definition: str) -> None:
    with pytest.raises(ValueError, match="not an EIP-712 struct type"):
        StructType(definition)


def test_struct_rejects_wrong_number_of_values() -> None:
    with pytest.raises(ValueError, match="takes 2 values"):
        StructType("T(uint8 a,uint8 b)").encode(1)


def test_field_hash_cache_memory_is_bounded() -> None:
    """Any connected peer can send thousands of heartbeats with fields of maximum length."""
    struct = StructType("T(bytes a)")
    tracemalloc.start()
    try:
        for number in range(3_000):
            struct.encode(number.to_bytes(16_384, "big"))
            struct.encode(number.to_bytes(1_024, "big"))
        kept, _ = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert kept < 2_000_000


@pytest.mark.parametrize("length", [0, 1, 1_024, 1_025, 16_384])
def test_bytes_fields_hash_correctly_with_and_without_cache(length: int) -> None:
    struct = StructType("T(bytes a)")
    for value in (b"x" * length, b"y" * length, b"x" * length):
        assert struct.encode(value) == struct.type_hash + crypto.keccak256(value)


def test_struct_hash_matches_eip712_example() -> None:
    # The sender, Cow, from the Mail example in EIP-712.
    person = StructType("Person(string name,address wallet)")
    cow = person.encode("Cow", bytes.fromhex("CD2a3d9F938E13CD947Ec05AbC7FE734Df8DD826"))
    expected = "fc71e5fa27ff56c350aa531bc129ebdf613b772b6604664f5d8dbe21b85eb0c8"
    assert crypto.keccak256(cow).hex() == expected


def test_domain_separator_depends_on_salt_and_version() -> None:
    one = crypto.compute_domain_separator("gossip-price", "1", b"a" * 32)
    assert one != crypto.compute_domain_separator("gossip-price", "1", b"b" * 32)
    assert one != crypto.compute_domain_separator("gossip-price", "2", b"a" * 32)
