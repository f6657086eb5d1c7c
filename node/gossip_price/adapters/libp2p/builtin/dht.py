"""Peer discovery with the FIND_NODE request of libp2p's Kademlia DHT specification.

There is no routing table: responses list the closest connected DHT servers with a known address. A
lookup queries the connected servers closest to this node's id. The peers that they return are
dialed and can be queried in the next lookup. Value and provider records are not stored, because any
peer could use them to exhaust memory.
"""

from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import Callable, Iterable
from functools import lru_cache
from hashlib import sha256
from typing import Any, Final

import base58

from gossip_price.adapters.libp2p.addresses import decode_multiaddrs, encode_multiaddr
from gossip_price.adapters.libp2p.builtin.host import Host
from gossip_price.adapters.libp2p.builtin.yamux import Stream
from gossip_price.adapters.libp2p.delimited import encode_delimited, read_delimited
from gossip_price.adapters.libp2p.identity import format_peer_id
from gossip_price.adapters.libp2p.limits import (
    ALPHA,
    DHT_ENTRIES_MAX,
    DHT_REQUEST_BYTES_MAX,
    DHT_RESPONSE_BYTES_MAX,
    DHT_TIMEOUT_S,
    IDLE_S,
    K_CLOSEST,
    ProtocolError,
    make_dht_protocol_id,
)
from gossip_price.adapters.libp2p.schemas import DhtMessage
from gossip_price.adapters.libp2p.stack import Hint
from gossip_price.network.multiaddrs import parse_multiaddr

log = logging.getLogger(__name__)

_LOOKUPS: Final = (DhtMessage.FIND_NODE, DhtMessage.GET_VALUE, DhtMessage.GET_PROVIDERS)


class Dht:
    """Client and server for Kademlia FIND_NODE requests."""

    def __init__(
        self, host: Host, network_id: bytes, *, get_addresses: Callable[[str], tuple[str, ...]]
    ) -> None:
        self._host = host
        self._protocol = make_dht_protocol_id(network_id)
        self._get_addresses = get_addresses
        host.serve(self._protocol, self._serve)

    async def find_neighbours(self, hint: Hint) -> None:
        """Query peers for the nodes closest to our id and call `hint(peer, addresses)` for each.

        The results can include this node's own id. They are unverified until a handshake succeeds.
        """
        own = self._host.identity.id
        peers = self._list_servers(own)[:ALPHA]
        await asyncio.gather(*(self._query(peer, own, hint) for peer in peers))

    def _list_servers(self, key: bytes) -> list[str]:
        """Return the connected peers that are not DHT clients, closest to `key` first."""
        host = self._host
        servers = (peer for peer in host.sessions if host.may_serve(peer, self._protocol))
        return _sort_by_distance(key, servers)

    async def _query(self, peer: str, key: bytes, hint: Hint) -> None:
        try:
            async with asyncio.timeout(DHT_TIMEOUT_S):
                with await self._host.open(peer, [self._protocol]) as stream:
                    stream.write(encode_delimited(DhtMessage(type=DhtMessage.FIND_NODE, key=key)))
                    response = await read_delimited(stream, DhtMessage, DHT_RESPONSE_BYTES_MAX)
        except OSError as error:
            log.debug("FIND_NODE request to %s failed: %r", peer, error)
            return
        began_s = time.thread_time()
        for each in response.closerPeers[:DHT_ENTRIES_MAX]:
            try:
                found = format_peer_id(each.id)
            except ValueError:
                continue  # This node cannot authenticate the peer, which may have an RSA key.
            if addresses := decode_multiaddrs(each.addrs):
                hint(found, addresses)
        stream.session.charge(time.thread_time() - began_s)

    async def _serve(self, stream: Stream) -> None:
        """Answer requests until the peer closes its side of the stream."""
        while True:
            async with asyncio.timeout(IDLE_S):
                if not await stream.has_more():
                    return
                request = await read_delimited(stream, DhtMessage, DHT_REQUEST_BYTES_MAX)
                began_s = time.thread_time()
                response = self._respond(stream.session.peer, request)
                if response is not None:
                    stream.write(encode_delimited(response))
                stream.session.charge(time.thread_time() - began_s)
                await stream.drain()
            await stream.session.pace()

    def _respond(self, requester: str, request: Any) -> Any:
        """Return the response, or None if the request has none. Raises ProtocolError to refuse."""
        if request.type == DhtMessage.ADD_PROVIDER:
            return None
        if request.type == DhtMessage.PING:
            return DhtMessage(type=request.type)
        if request.type not in _LOOKUPS:  # A response to PUT_VALUE would say that it was stored.
            raise ProtocolError(f"DHT request type {request.type} is not supported")
        response = DhtMessage(type=request.type)
        target = None
        if request.type == DhtMessage.FIND_NODE:
            # The peer that is looked up is listed even if it is a client or the requester, which
            # lets a node find other instances with its identity.
            target = self._find_target(request.key)
        else:
            response.key = request.key
        if target is not None:
            self._add_entry(response, target)
        for peer in self._list_servers(request.key):
            if len(response.closerPeers) == K_CLOSEST:
                break
            if peer not in (requester, target):
                self._add_entry(response, peer)
        return response

    def _find_target(self, key: bytes) -> str | None:
        """Return the peer ID in `key` if it is that of this node or a connected peer."""
        try:
            peer = format_peer_id(key)
        except ValueError:
            return None
        return peer if peer in self._host.sessions or peer == self._host.identity.peer else None

    def _add_entry(self, response: Any, peer: str) -> None:
        is_own = peer == self._host.identity.peer
        texts = map(str, self._host.announced) if is_own else self._get_addresses(peer)
        if addresses := [_encode_address(text) for text in texts]:
            response.closerPeers.add(
                id=_decode_peer_id(peer), addrs=addresses, connection=DhtMessage.CONNECTED
            )


@lru_cache(maxsize=1024)  # Encoding takes as long as the rest of a response.
def _encode_address(text: str) -> bytes:
    return encode_multiaddr(parse_multiaddr(text))


def _sort_by_distance(key: bytes, peers: Iterable[str]) -> list[str]:
    target = int.from_bytes(sha256(key).digest(), "big")
    return sorted(peers, key=lambda peer: target ^ _hash_peer_id(peer))


@lru_cache(maxsize=1024)  # Every request sorts the same peers.
def _hash_peer_id(peer: str) -> int:
    return int.from_bytes(sha256(_decode_peer_id(peer)).digest(), "big")


@lru_cache(maxsize=1024)  # Every response lists the same peers.
def _decode_peer_id(peer: str) -> bytes:
    return bytes(base58.b58decode(peer))
