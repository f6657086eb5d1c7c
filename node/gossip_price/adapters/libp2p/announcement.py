"""Encoding of peer announcements, and the names of a network's pubsub topics.

A node announces its dialable addresses and the peers from which it receives messages directly. The
gossip layer signs the announcement. This module treats the content as untrusted input.
"""

from __future__ import annotations

import json
from collections.abc import Iterable
from functools import lru_cache
from typing import Final, NamedTuple

from gossip_price.adapters.libp2p.peerstore import ADDRESSES_MAX
from gossip_price.network.document import MEMBERS_MAX
from gossip_price.network.multiaddrs import Address, parse_multiaddr

#: The longest allowed peer list takes 14 KB.
ANNOUNCEMENT_BYTES_MAX: Final = 16 * 1024


class Announcement(NamedTuple):
    """A node's addresses, in order of preference, and the peers it receives from directly."""

    addresses: tuple[str, ...]
    hears: frozenset[str]


def make_announce_topic(network_id: bytes) -> str:
    """Return the pubsub topic for a network's peer announcements."""
    return f"gossip-price/{network_id.hex()}/peers/1"


def make_message_topic(network_id: bytes) -> str:
    """Return the pubsub topic for a network's oracle protocol messages."""
    return f"gossip-price/{network_id.hex()}/1"


def encode_announcement(addresses: Iterable[Address], hears: Iterable[str]) -> bytes:
    """Encode an announcement as JSON, truncated to ADDRESSES_MAX addresses and MEMBERS_MAX
    peers.
    """
    content = {
        "addresses": [str(address) for address in addresses][:ADDRESSES_MAX],
        "hears": sorted(hears)[:MEMBERS_MAX],
    }
    return json.dumps(content, separators=(",", ":")).encode()


@lru_cache(maxsize=1)  # The validator and then the receiver parse each announcement.
def parse_announcement(data: bytes) -> Announcement | None:
    """Parse an announcement, or return None if it is invalid.

    Wildcard addresses and port 0 are invalid because they cannot be dialed. An address that
    includes a peer ID is also invalid, because only the handshake establishes a peer's identity.
    """
    if len(data) > ANNOUNCEMENT_BYTES_MAX:
        return None
    try:
        content = json.loads(data)
        texts = content["addresses"]
        hears = content["hears"]
        if not isinstance(texts, list) or not isinstance(hears, list):
            return None
        if not 0 < len(texts) <= ADDRESSES_MAX or len(hears) > MEMBERS_MAX:
            return None
        addresses = [parse_multiaddr(text) for text in texts]
        if not all(isinstance(peer, str) for peer in hears):
            return None
    except (ValueError, TypeError, KeyError, RecursionError):
        return None
    if any(address.peer_id or address.is_unspecified or not address.port for address in addresses):
        return None
    return Announcement(tuple(map(str, addresses)), frozenset(hears))
