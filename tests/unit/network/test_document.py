from __future__ import annotations

from typing import Any

import pytest

from gossip_price import crypto
from gossip_price.network.document import (
    MEMBER_PAIRS_MAX,
    Document,
    DocumentError,
    NetworkFile,
    compute_fallback_delay,
    compute_faulty_default,
    compute_minimum_signers,
)
from gossip_price.network.keys import KeyFormatError, format_address, parse_address, parse_peer_id
from gossip_price.network.pairs import make_sample_pairs
from support.protocol.networks import make_network

DOCUMENT = make_network(4).document
OTHERS = make_network(4, seed="others").document.to_mapping()["members"]
GOOD = DOCUMENT.to_mapping()
MEMBERS = GOOD["members"]


def test_canonical_encoding_round_trips() -> None:
    again = Document.parse(DOCUMENT.canonical)
    assert again == DOCUMENT
    assert again.hash == crypto.keccak256(DOCUMENT.canonical)
    assert Document.parse(GOOD) == DOCUMENT
    assert b" " not in DOCUMENT.canonical


def test_key_order_does_not_change_the_hash() -> None:
    backwards = dict(reversed(GOOD.items()))
    assert Document.parse(backwards).hash == DOCUMENT.hash


RULES: dict[str, tuple[dict[str, Any], str]] = {
    "protocol": ({"protocol": 0}, "protocol: got 0, expected 1 to 65535"),
    "network id": ({"networkId": "0x12"}, "networkId: got '0x12', expected 0x and 64"),
    "network id in upper case": ({"networkId": "0x" + "AB" * 32}, "networkId"),
    "epoch zero": ({"epoch": 0}, "epoch: got 0"),
    "previous hash in epoch 1": ({"previous": "0x" + "11" * 32}, "previous: .*zeros for epoch 1"),
    "no previous hash in epoch 2": ({"epoch": 2}, "previous: .*the hash of the previous epoch"),
    "start not on a round boundary": (
        {"start": GOOD["start"] + 1},
        r"start: .*multiple of the interval",
    ),
    "negative start": ({"start": -15}, "start: got -15"),
    "interval zero": ({"interval": 0}, "interval: got 0, expected 1 to 86400"),
    "interval over a day": ({"interval": 86_401}, "interval: got 86401"),
    "faulty below zero": ({"faulty": -1}, "faulty: got -1"),
    "leader slot too short": ({"fallbackDelay": 1}, "fallbackDelay: got 1, expected 2 to"),
    "no skew": ({"skew": 0}, "skew: got 0"),
    "no settle time": ({"settle": 0}, "settle: got 0"),
    "a cap under the settle time": ({"settleCap": 29}, "settleCap: got 29, expected 30"),
    "deviation above 100%": ({"maxDeviation": 10_001}, "maxDeviation: got 10001"),
    "no deviation": ({"maxDeviation": 0}, "maxDeviation: got 0"),
    "too few signers": ({"minimumSigners": 2}, "minimumSigners: got 2, .*at least 3"),
    "more signers than members": ({"minimumSigners": 5}, "minimumSigners: got 5, expected 1 to"),
    "too many faulty for the threshold": ({"faulty": 2}, "minimumSigners: got 3, .*at least 4"),
    "faulty members could control the median": (
        {"faulty": 2, "minimumSigners": 4},
        r"minimumSigners: got 4, expected more than twice faulty \(2\)",
    ),
    "no pairs": ({"pairs": []}, "pairs: got 0"),
    "a pair twice": ({"pairs": ["ETH-USD"] * 2}, "pairs: .*unique pairs"),
    "pairs out of order": ({"pairs": ["ETH-USD", "BTC-USD"]}, "pairs: .*sorted by name"),
    "lower-case pair": ({"pairs": ["eth-usd"]}, r"pairs\[0\]: got 'eth-usd'"),
    "too many pairs for one message": (
        {"pairs": sorted(make_sample_pairs(MEMBER_PAIRS_MAX // 4 + 1))},
        "pairs: got 12501, expected 1 to 12500 pairs",
    ),
    "no members": ({"members": []}, "members: got 0"),
    "members out of order": ({"members": MEMBERS[::-1]}, "members: .*by address"),
    "a member twice": ({"members": [MEMBERS[0], *MEMBERS]}, "members: got 5, .*unique members"),
    "a peer ID twice": (
        {"members": [*MEMBERS[:3], MEMBERS[3] | {"peerId": MEMBERS[0]["peerId"]}]},
        "members: .*different peer ID for each member",
    ),
    "lower-case address": (
        {"members": [MEMBERS[0] | {"address": MEMBERS[0]["address"].lower()}, *MEMBERS[1:]]},
        r"members\[0\]: .*EIP-55",
    ),
    "malformed address": (
        {"members": [MEMBERS[0] | {"address": "0x12"}, *MEMBERS[1:]]},
        r"members\[0\]: .*40 hexadecimal digits",
    ),
    "malformed peer ID": (
        {"members": [MEMBERS[0] | {"peerId": "12D3KooW"}, *MEMBERS[1:]]},
        r"members\[0\]: .*peer ID must be that of a secp256k1 key",
    ),
    "an unknown field": ({"colour": "red"}, "unknown field `colour`"),
    "a fraction": ({"interval": 15.5}, r"\$.interval"),
    "a number as text": ({"interval": "15"}, r"\$.interval"),
    "true as a number": ({"epoch": True}, r"\$.epoch"),
}


@pytest.mark.parametrize("rule", RULES)
def test_each_violated_rule_is_reported_with_its_field(rule: str) -> None:
    changes, message = RULES[rule]
    with pytest.raises(DocumentError, match=message):
        Document.parse(GOOD | changes)


def test_all_violated_rules_are_reported_together() -> None:
    with pytest.raises(DocumentError, match=r"interval.*; .*skew.*; .*minimumSigners"):
        Document.parse(GOOD | {"interval": 0, "skew": 0, "minimumSigners": 9})


def test_missing_field_is_reported() -> None:
    with pytest.raises(DocumentError, match="missing required field `skew`"):
        Document.parse({key: value for key, value in GOOD.items() if key != "skew"})


@pytest.mark.parametrize(
    "raw",
    [b"", b"[]", b"null", b"\xff\xfe", b'{"protocol":"\xff"}', b"[" * 100_000, b'{"epoch":1e999}'],
)
def test_malformed_input_raises_document_error(raw: bytes) -> None:
    with pytest.raises(DocumentError):
        Document.parse(raw)
    with pytest.raises(DocumentError):
        NetworkFile.parse(raw)


def test_network_file_round_trips() -> None:
    network = NetworkFile((DOCUMENT,))
    assert NetworkFile.parse(network.encode()) == network


@pytest.mark.parametrize(
    ("members", "faulty", "signers"),
    [(1, 0, 3), (3, 0, 3), (4, 1, 3), (5, 1, 4), (6, 1, 4), (7, 2, 5), (10, 3, 7), (100, 33, 67)],
)
def test_default_threshold_is_the_smallest_safe_one(
    members: int, faulty: int, signers: int
) -> None:
    assert compute_faulty_default(members) == faulty
    assert compute_minimum_signers(members, faulty) == signers
    if signers > 3:
        assert 2 * signers > members + faulty >= 2 * (signers - 1)


@pytest.mark.parametrize(("interval", "delay"), [(1, 2), (15, 3), (60, 10), (600, 10)])
def test_fallback_delay_scales_with_the_interval(interval: int, delay: int) -> None:
    assert compute_fallback_delay(interval) == delay


def test_rejects_address_with_wrong_checksum() -> None:
    address = MEMBERS[0]["address"]
    assert format_address(parse_address(address)) == address
    position = next(i for i, digit in enumerate(address) if i > 1 and digit.isalpha())
    mistyped = address[:position] + address[position].swapcase() + address[position + 1 :]
    with pytest.raises(KeyFormatError, match="checksum"):
        parse_address(mistyped)


@pytest.mark.parametrize("text", ["", "1" + OTHERS[0]["peerId"], OTHERS[0]["peerId"][:-1], "0OIl"])
def test_rejects_malformed_peer_id(text: str) -> None:
    with pytest.raises(KeyFormatError, match="peer ID"):
        parse_peer_id(text)
