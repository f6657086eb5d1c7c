"""Helpers to announce, resolve, encode and decode multiaddresses.

`network.multiaddrs` defines the text format.
"""

from __future__ import annotations

import re
import socket
from collections.abc import Iterable
from dataclasses import replace
from ipaddress import ip_address
from itertools import islice
from typing import Final

from gossip_price.network.multiaddrs import FULL, Address, parse_multiaddr

_FAMILIES: Final = {
    "ip4": socket.AF_INET,
    "dns4": socket.AF_INET,
    "ip6": socket.AF_INET6,
    "dns6": socket.AF_INET6,
    "dns": socket.AF_UNSPEC,
}
#: Multicodec codes of the binary format. Each takes one byte.
_CODES: Final = {"ip4": 4, "ip6": 41, "dns": 53, "dns4": 54, "dns6": 55}
_KINDS: Final = {code: kind for kind, code in _CODES.items()}
_TCP: Final = b"\x06"
#: What follows the host in a supported address: a TCP port and an optional peer ID, which is not
#: used. The peer ID is last unless its length is wrong, as in a relay's address.
_TAIL: Final = re.compile(rb"\x06(..)(?:\xa5\x03([\x00-\x7f])(.*))?", re.DOTALL)
#: Maximum addresses examined in, and kept from, one peer's entry in an identify or DHT message. A
#: go-libp2p peer lists several transports for each of its interfaces.
PEER_ADDRESSES_READ_MAX: Final = 128
PEER_ADDRESSES_MAX: Final = 16
#: Documentation addresses (RFC 5737, RFC 3849). Connecting a UDP socket to one consults the routing
#: table without sending a packet.
_ROUTE_PROBE_HOSTS: Final = {"ip4": "192.0.2.1", "ip6": "2001:db8::1"}


def parse_bootstrap(text: str) -> tuple[str, Address]:
    """Split a bootstrap node's multiaddress into its peer ID and transport address.

    Raises ValueError if the multiaddress is invalid or has no peer ID.
    """
    address = parse_multiaddr(text)
    if address.peer_id is None:  # The handshake needs an id to authenticate.
        raise ValueError(f"bootstrap address {text!r} has no peer ID; expected {FULL}")
    return address.peer_id, replace(address, peer_id=None)


def get_outgoing_host(kind: str) -> str | None:
    """Return the local IP address of the default route, or None. No packet is sent."""
    try:
        with socket.socket(_FAMILIES[kind], socket.SOCK_DGRAM) as probe:
            probe.connect((_ROUTE_PROBE_HOSTS[kind], 9))
            return str(probe.getsockname()[0])
    except OSError:
        return None  # The host is offline, has no IPv6, or is out of file descriptors.


def compute_announced(listening: Iterable[Address], announce: Iterable[Address]) -> list[Address]:
    """Return the addresses that peers should dial.

    These are the `announce` addresses if there are any. Otherwise they are the `listening`
    addresses, with each wildcard replaced by the default route's IP address. A wildcard without a
    route is omitted, or replaced by loopback if there is nothing else to announce.
    """
    given = [replace(address, peer_id=None) for address in announce]
    if given:
        return given
    concrete = []
    loopbacks = []
    for address in listening:
        host = get_outgoing_host(address.kind) if address.is_unspecified else address.host
        if host is None:
            loopback = "127.0.0.1" if address.kind == "ip4" else "::1"
            loopbacks.append(replace(address, host=loopback, peer_id=None))
        else:
            concrete.append(replace(address, host=host, peer_id=None))
    return concrete or loopbacks


def get_family(address: Address) -> int:
    """Return the socket address family in which to resolve the address's DNS name."""
    return int(_FAMILIES[address.kind])


def list_resolved(address: Address, results: Iterable[tuple[int, str]]) -> list[Address]:
    """Convert DNS results, given as (family, IP address) pairs, to unique dialable addresses."""
    found: dict[Address, None] = {}
    for family, host in results:
        kind = {socket.AF_INET: "ip4", socket.AF_INET6: "ip6"}.get(socket.AddressFamily(family))
        if kind is not None and "%" not in host:  # A scoped IPv6 address is only valid locally.
            found[replace(address, kind=kind, host=host)] = None
    return list(found)


def encode_multiaddr(address: Address) -> bytes:
    """Encode an address, without its peer ID, in the binary multiaddr format."""
    if address.is_name:
        name = address.host.encode()
        length = [len(name)] if len(name) < 0x80 else [len(name) | 0x80, 1]  # up to 254, as varint
        host = bytes(length) + name
    else:
        host = ip_address(address.host).packed
    return bytes([_CODES[address.kind]]) + host + _TCP + address.port.to_bytes(2, "big")


def decode_multiaddrs(encoded: Iterable[bytes]) -> list[str]:
    """Decode a peer's binary multiaddresses to text, skipping invalid and undialable ones.

    Loopback addresses come last, because callers keep only the first few.
    """
    found = []
    for each in islice(encoded, PEER_ADDRESSES_READ_MAX):
        try:
            address = _decode_multiaddr(each)
        except (ValueError, LookupError):
            continue
        if address.port and not address.is_unspecified:
            found.append(address)
    found.sort(key=lambda address: not address.is_name and ip_address(address.host).is_loopback)
    return [str(address) for address in found[:PEER_ADDRESSES_MAX]]


def _decode_multiaddr(data: bytes) -> Address:
    """Decode a TCP address. Raises ValueError or LookupError for any other input."""
    kind = _KINDS[data[0]]
    if kind.startswith("ip"):
        start = 1
        length = 4 if kind == "ip4" else 16
    elif data[1] < 0x80:
        start = 2
        length = data[1]
    else:
        start = 3
        length = data[1] & 0x7F | data[2] << 7
    tail = _TAIL.fullmatch(data, start + length)
    if tail is None or (tail[2] is not None and tail[2][0] != len(tail[3])):
        raise ValueError("not a plain TCP address")
    packed = data[start : start + length]
    host = ip_address(packed) if kind.startswith("ip") else packed.decode()
    return parse_multiaddr(f"/{kind}/{host}/tcp/{int.from_bytes(tail[1], 'big')}")
