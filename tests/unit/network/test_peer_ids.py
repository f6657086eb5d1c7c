"""The text forms of peer IDs."""

from __future__ import annotations

import re
from typing import Any

import pytest

from gossip_price.cli.network.options import read_members
from gossip_price.network.admission import get_admitted
from gossip_price.network.document import Document, DocumentError, Peers
from gossip_price.network.epochs import EpochChain
from gossip_price.network.keys import (
    PEER_ID_LENGTH_MAX,
    PEER_ID_PATTERN,
    KeyFormatError,
    normalize_peer_id,
    parse_peer_id,
)
from gossip_price.network.multiaddrs import parse_multiaddr
from gossip_price.spec.access import PeersPart
from support.protocol.networks import make_network

#: Each id in base58, then as a CID in base32, base36 and base58, as py-cid encodes them.
FORMS = [
    (
        "12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA",
        "bafzaajaiaejcal72gwuz2or47oyxxn6b3rkwdmmkrxgkjxzy3rqt5kczyn7lcm3l",
        "k51qzi5uqu5dhdmyb9bd18pypu2wp5lpv2xnskfmrqa4lb5knqryrotb05e7or",
        "z5AanNVJCxnJ4fhdT9DsSUYvwjgHpsJ4pn4bueg8bvDe6b1tDj9rmdk",
    ),
    (
        "16Uiu2HAmEWQnHq2jLKJypwVnVoQeFCULuyop6atvq2eWjYSUjzNi",
        "bafzaajiiaijccay3qtcvm6ysmrajsxj62wvlublf24pbqndajam77hax6xu5lxihr4",
        "kzwfwjn5ji4puqqlr1m09ey6sdsef18jmaw1yja2ka9t32y4ooxh99qi8j134pb",
        "zKPJ7QRXxW7mP1CJDKKvdPcTmQsmuvoaHSie23qHbAjbgGRDjVSUuRWn",
    ),
]
ED25519, ED25519_CID = FORMS[0][:2]
SECP256K1, SECP256K1_CID = FORMS[1][:2]


@pytest.mark.parametrize(("text", "base58"), [(text, row[0]) for row in FORMS for text in row])
def test_every_form_parses_to_base58(text: str, base58: str) -> None:
    assert parse_peer_id(text) == normalize_peer_id(text) == base58
    assert parse_multiaddr(f"/dns/node.example/tcp/1/p2p/{text}").peer_id == base58
    assert re.fullmatch(PEER_ID_PATTERN, text)
    assert len(text) <= PEER_ID_LENGTH_MAX


@pytest.mark.parametrize(
    "text",
    [
        "",
        "b",
        "k",
        "k-1",
        "z",
        "1" * 100,
        "bäfz",
        ED25519[:-1],
        ED25519_CID[:-2],
        ED25519_CID.replace("bafz", "bafk"),  # a CID of raw bytes
        "QmYyQSo1c1Ym7orWxLYvCrM2EmxFTANf8wXmmE7DWjhx5N",  # the hash of an RSA or ECDSA key
        "bafzbeie5745rpv2m6tjyuugywy4d5ewrqgqqhfnf445he3omzpjbx5xqxe",
    ],
)
def test_error_names_the_supported_keys(text: str) -> None:
    with pytest.raises(KeyFormatError, match=r"secp256k1 key .* or an Ed25519 key"):
        parse_peer_id(text)
    assert normalize_peer_id(text) == text


def replace_peer_id(text: str) -> dict[str, Any]:
    mapping = make_network(4).document.to_mapping()
    mapping["members"] = [mapping["members"][0] | {"peerId": text}, *mapping["members"][1:]]
    return mapping


def test_epoch_accepts_only_secp256k1_members_in_base58() -> None:
    assert Document.parse(replace_peer_id(SECP256K1)).index_by_peer[SECP256K1] == 0
    with pytest.raises(DocumentError, match=f"expected the peer ID in base58, {SECP256K1}"):
        Document.parse(replace_peer_id(SECP256K1_CID))
    with pytest.raises(DocumentError, match="a member's peer ID must be that of a secp256k1 key"):
        Document.parse(replace_peer_id(ED25519))


def test_network_file_admits_a_listener_given_as_a_cid() -> None:
    chain = EpochChain([make_network(4).document])
    assert ED25519 in get_admitted(chain, Peers(listeners=(ED25519_CID,)), 0)


def test_spec_accepts_ed25519_ids() -> None:
    address = f"/dns/node.example/tcp/1/p2p/{ED25519_CID}"
    peers = PeersPart(bootstrap=(address,), admitted=(ED25519,), listeners=(ED25519_CID,))
    assert peers.admitted == peers.listeners == (ED25519,)


def test_member_option_accepts_a_cid_but_no_ed25519_id() -> None:
    (member,) = read_members("--member", [f"0x{'11' * 20},{SECP256K1_CID}"])
    assert member.peer_id == SECP256K1
    with pytest.raises(DocumentError, match="a member's peer ID must be that of a secp256k1 key"):
        read_members("--member", [f"0x{'11' * 20},{ED25519}"])
