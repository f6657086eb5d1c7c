"""The binary multiaddr format, checked against the `multiaddr` library."""

from __future__ import annotations

import random

import pytest
from multiaddr import Multiaddr

from gossip_price.adapters.libp2p.addresses import (
    PEER_ADDRESSES_MAX,
    decode_multiaddrs,
    encode_multiaddr,
)
from gossip_price.network.multiaddrs import parse_multiaddr

RSA_PEER = "QmYyQSo1c1Ym7orWxLYvCrM2EmxFTANf8wXmmE7DWjhx5N"
TCP = "/ip4/192.0.2.7/tcp/4001"
SUPPORTED = [
    TCP,
    "/ip6/2001:db8::7/tcp/65535",
    "/dns/node.example/tcp/1",
    "/dns6/node.example/tcp/2570",
    *(f"/dns4/{('a' * 49 + '.') * 2}{'b' * last}/tcp/1" for last in (27, 28)),  # 127 and 128 bytes
    f"/dns4/{('a' * 49 + '.') * 5}bcd/tcp/1",
]
UNUSABLE = [
    "/ip4/192.0.2.7/udp/4001/quic-v1",
    "/ip4/192.0.2.7/tcp/4001/ws",
    f"{TCP}/p2p/{RSA_PEER}/p2p-circuit",
    "/ip4/192.0.2.7",
    "/ip4/0.0.0.0/tcp/4001",
    "/ip4/192.0.2.7/tcp/0",
    "/dnsaddr/node.example",
]


def encode(text: str) -> bytes:
    return bytes(Multiaddr(text).to_bytes())


@pytest.mark.parametrize("text", SUPPORTED)
def test_encoding_matches_the_library(text: str) -> None:
    assert encode_multiaddr(parse_multiaddr(text)) == encode(text)
    assert decode_multiaddrs([encode(text), encode(f"{text}/p2p/{RSA_PEER}")]) == [text, text]


def test_usable_address_is_found_after_many_unusable_ones() -> None:
    invalid = [b"", b"\x36", b"\x36\xff", b"\x36\x03a/b\x06\0\1", b"\x36\x01\xff\x06\0\1"]
    unusable = [*map(encode, UNUSABLE), *invalid] * 10
    assert decode_multiaddrs([*unusable, encode(TCP)]) == [TCP]


def test_loopback_addresses_do_not_displace_others() -> None:
    loopback = [encode(f"/ip4/127.0.0.1/tcp/{port}") for port in range(1, 40)]
    found = decode_multiaddrs([*loopback, encode(TCP)])
    assert (found[0], len(found)) == (TCP, PEER_ADDRESSES_MAX)


def test_damaged_address_is_skipped_or_decoded_as_the_library_does() -> None:
    chance, decoded = random.Random(1), 0  # noqa: S311  # seeded test input
    for _ in range(1000):
        damaged = bytearray(encode(chance.choice(SUPPORTED[:2])))
        at = chance.randrange(len(damaged))
        damaged[at : at + chance.randrange(3)] = chance.randbytes(chance.randrange(3))
        for text in decode_multiaddrs([bytes(damaged)]):
            decoded += 1
            assert encode(text) == damaged
    assert decoded > 100
