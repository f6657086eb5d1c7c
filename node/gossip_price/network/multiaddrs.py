"""The supported subset of multiaddresses: TCP on an IP address or DNS name, optional peer ID.

libp2p accepts many more forms. Restricting them catches typos when the configuration is loaded
instead of at dial time. Addresses from untrusted peers are parsed here too. The format is specified
by multiformats/multiaddr.
"""

from __future__ import annotations

import ipaddress
import re
from dataclasses import dataclass
from typing import Final

from gossip_price.network.keys import KeyFormatError, parse_peer_id

LISTEN: Final = "a listen address such as /ip4/0.0.0.0/tcp/8000 or /ip6/::/tcp/8000"
DIAL: Final = "an address such as /ip4/192.0.2.1/tcp/8000 or /dns4/host.example/tcp/8000"
FULL: Final = DIAL + " followed by /p2p/<peer ID>"
#: Fits the longest DNS name (253 characters) and a peer ID (53).
ADDRESS_LENGTH_MAX: Final = 330

_PATTERN = re.compile(
    r"/(?P<kind>ip4|ip6|dns|dns4|dns6)/(?P<host>[^/\s]+)/tcp/(?P<port>\d{1,5})"
    r"(?:/p2p/(?P<peer>[^/\s]+))?",
    re.ASCII,
)
#: JSON schema patterns that approximate a full multiaddress and a host name or IP address.
FULL_PATTERN: Final = r"^/(ip4|ip6|dns|dns4|dns6)/[^/\s]+/tcp/[0-9]{1,5}/p2p/[^/\s]+$"
HOST_PATTERN: Final = r"^[0-9A-Za-z:]([-.:0-9A-Za-z]*[0-9A-Za-z:])?$"
_DNS_LABEL = re.compile(r"(?!-)[A-Za-z0-9-]{1,63}(?<!-)", re.ASCII)
_HOSTS: Final = {"ip4": "an IPv4 address", "ip6": "an IPv6 address", "dns": "a DNS name"}


@dataclass(frozen=True)
class Address:
    """A TCP endpoint with the optional id of the peer expected there.

    `kind` is ip4, ip6, dns, dns4 or dns6. `peer_id` is in base58. `str()` returns the multiaddress.
    """

    kind: str
    host: str
    port: int
    peer_id: str | None = None

    def __str__(self) -> str:
        suffix = f"/p2p/{self.peer_id}" if self.peer_id else ""
        return f"/{self.kind}/{self.host}/tcp/{self.port}{suffix}"

    @property
    def is_name(self) -> bool:
        """Whether the host is a DNS name that must be resolved."""
        return self.kind.startswith("dns")

    @property
    def is_unspecified(self) -> bool:
        """Whether the host is a wildcard address (0.0.0.0 or ::), which cannot be dialled."""
        return not self.is_name and ipaddress.ip_address(self.host).is_unspecified


def parse_multiaddr(text: str) -> Address:
    """Parse a multiaddress. Raises ValueError with a description of the expected value."""
    match = _PATTERN.fullmatch(text) if len(text) <= ADDRESS_LENGTH_MAX else None
    if match is None:
        raise ValueError(f"{DIAL}, with or without /p2p/<peer ID>")
    kind, host, port, peer = match.group("kind", "host", "port", "peer")
    if int(port) > 65535:
        raise ValueError("a port from 0 to 65535")
    if not _is_host(kind, host):
        raise ValueError(f"{_HOSTS[kind[:3]]} after /{kind}/")
    if peer is not None:
        try:
            peer = parse_peer_id(peer)
        except KeyFormatError as error:
            raise ValueError(f"a valid peer ID after /p2p/ ({error})") from error
    return Address(kind, host, int(port), peer)


def make_address(host: str, port: int) -> Address:
    """Return the TCP address for an IP address or DNS name and a port. Raises ValueError."""
    try:
        kind = f"ip{ipaddress.ip_address(host).version}"
    except ValueError:
        kind = "dns"
    return parse_multiaddr(f"/{kind}/{host}/tcp/{port}")


def check_host(text: str) -> str:
    """Return `text` if it is a DNS name or a non-wildcard IP address. Raises ValueError."""
    try:
        address = make_address(text, 1)
    except ValueError:
        address = None
    if address is None or address.is_unspecified:
        raise ValueError("a DNS name or IP address that peers can reach")
    return text


def _is_host(kind: str, host: str) -> bool:
    try:
        if kind == "ip4":
            return bool(ipaddress.IPv4Address(host))
        if kind == "ip6":
            return "%" not in host and bool(ipaddress.IPv6Address(host))
    except ValueError:
        return False
    name = host.removesuffix(".")
    return len(name) <= 253 and all(_DNS_LABEL.fullmatch(label) for label in name.split("."))


def check_listen(text: str) -> str:
    """Return `text` if it is a listen address: an IP address, any port, and no peer ID."""
    address = _parse_as(text, LISTEN)
    if address.is_name or address.peer_id is not None:
        raise ValueError(LISTEN)
    return text


def check_dial(text: str) -> str:
    """Return `text` if it is a dial address with a non-zero port and no peer ID."""
    address = _parse_as(text, DIAL)
    if address.port == 0 or address.peer_id is not None:
        raise ValueError(DIAL)
    return text


def check_full(text: str) -> str:
    """Return `text` if it is a dial address with a non-zero port and a `/p2p/` peer ID."""
    address = _parse_as(text, FULL)
    if address.port == 0 or address.peer_id is None:
        raise ValueError(FULL)
    return text


def _parse_as(text: str, allowed: str) -> Address:
    try:
        return parse_multiaddr(text)
    except ValueError as error:
        detail = str(error)
        raise ValueError(allowed if detail.startswith(DIAL) else f"{allowed}; {detail}") from error
