"""py-libp2p's Kademlia DHT, under the network's own protocol id and without stored state.

The library's routing table admits clients, and its stores keep whatever any peer sends. It is given
views instead: the table is the connected DHT servers, and addresses come from the node's bounded
peer store. Messages pass through this module, which limits their size and refuses records.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from functools import lru_cache
from io import BytesIO
from typing import Any, Final

import trio
from libp2p.kad_dht.kad_dht import DHTMode, KadDHT
from libp2p.kad_dht.peer_routing import PeerRouting
from libp2p.kad_dht.utils import sort_peer_ids_by_distance
from libp2p.network.stream.exceptions import StreamEOF
from libp2p.peer.id import ID
from libp2p.peer.peerstore import PeerStore
from libp2p.utils.varint import decode_varint_with_size, read_varint_prefixed_bytes_limited
from multiaddr import Multiaddr

from gossip_price.adapters.libp2p.addresses import decode_multiaddrs, encode_multiaddr
from gossip_price.adapters.libp2p.delimited import decode, encode_delimited
from gossip_price.adapters.libp2p.identity import format_peer_id
from gossip_price.adapters.libp2p.library.host import Host
from gossip_price.adapters.libp2p.library.stream import TrioStream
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

_KEY_BYTES_MAX: Final = 50


class Dht:
    """Client and server for Kademlia lookups. See `stack.Discovery`."""

    def __init__(
        self, host: Host, network_id: bytes, *, get_addresses: Callable[[str], tuple[str, ...]]
    ) -> None:
        self._host = host
        self._protocol = make_dht_protocol_id(network_id)
        self._peerstore = _Addresses(host, get_addresses)
        self._view = _View(host, self._protocol, self._peerstore, hint=lambda *_: None)
        self._server = KadDHT(self._view, DHTMode.SERVER)
        self._server.routing_table = self._view
        self._responding = trio.Lock()
        host.library.set_stream_handler(self._protocol, self._serve)

    async def find_neighbours(self, hint: Hint) -> None:
        """Query peers for the nodes closest to our id and call `hint(peer, addresses)` for each.

        The results can include this node's own id. They are unverified until a handshake succeeds.
        """
        view = _View(self._host, self._protocol, self._peerstore, hint=hint)

        async def look_up() -> None:
            with trio.move_on_after(DHT_TIMEOUT_S):
                routing = PeerRouting(view, view)
                await routing.find_closest_peers_network(self._host.identity.id, ALPHA)

        with suppress(ConnectionError):  # The host has closed.
            await self._host.tasks.call(look_up)

    async def _serve(self, stream: TrioStream) -> None:
        """Answer requests until the peer closes its side of the stream."""
        while True:
            with trio.fail_after(IDLE_S):
                try:
                    request = await _read_message(stream, DHT_REQUEST_BYTES_MAX)
                except StreamEOF:
                    return
                if request.type == DhtMessage.PUT_VALUE:  # A response would say that it was stored.
                    raise ProtocolError("DHT values are not stored")
                if request.type != DhtMessage.ADD_PROVIDER:  # It has no response.
                    await stream.write(await self._respond(stream.stream.session.peer, request))

    async def _respond(self, requester: str, request: Any) -> bytes:
        # The library refuses keys of unusual lengths, so the view has the real one.
        key = request.key if 2 <= len(request.key) <= _KEY_BYTES_MAX else b"other"
        exchange = _Request(DhtMessage(type=request.type, key=key))
        async with self._responding:
            self._view.request = requester, request.key
            await self._server.handle_stream(exchange)
        if not exchange.response:
            raise ProtocolError(f"DHT request type {request.type} is not supported")
        response = _parse_own(exchange.response)
        del response.closerPeers[K_CLOSEST:]  # The library adds the key's own peer to a full list.
        if response.key:
            response.key = request.key
        return encode_delimited(response)


class _Addresses(PeerStore):  # type: ignore[misc]  # The library is untyped.
    """A peer store that holds nothing, and returns the addresses of this node and its peers."""

    def __init__(self, host: Host, get_addresses: Callable[[str], tuple[str, ...]]) -> None:
        super().__init__()
        self._host = host
        self._get_addresses = get_addresses

    def addrs(self, peer_id: Any) -> list[Any]:
        try:
            peer = format_peer_id(peer_id.to_bytes())
        except ValueError:
            return []
        if peer == self._host.identity.peer:
            return [_parse_address(str(each)) for each in self._host.announced]
        known = self._get_addresses(peer) if peer in self._host.sessions else ()
        return [_parse_address(each) for each in known]


class _View:
    """The host and the routing table that the library's DHT sees."""

    def __init__(self, host: Host, protocol: str, peerstore: _Addresses, *, hint: Hint) -> None:
        self._host = host
        self._protocol = protocol
        self._hint = hint
        self._peerstore = peerstore
        #: The peer ID and the key of the request that is being answered.
        self.request: tuple[str, bytes] | None = None
        self.get_id = host.library.get_id
        self.get_addrs = host.library.get_addrs
        self.get_private_key = host.library.get_private_key
        self.get_peerstore = lambda: peerstore

    def get_connected_peers(self) -> list[Any]:
        return [
            sessions[0].muxer.peer_id
            for peer, sessions in self._host.sessions.items()
            if self._host.may_serve(peer, self._protocol)
        ]

    def find_local_closest_peers(self, key: bytes, count: int) -> list[Any]:
        peers = self.get_connected_peers()
        if self.request is not None:  # A response lists only other peers, and only dialable ones.
            requester, key = self.request
            peers = [each for each in peers if each != requester and self._peerstore.addrs(each)]
        return list(sort_peer_ids_by_distance(key, peers)[:count])

    async def new_stream(self, peer_id: Any, _protocols: object) -> _Query:
        session = self._host.get_session(str(peer_id))  # Only the connector dials.
        return _Query(TrioStream(await session.open([self._protocol])), self._hint)

    async def add_peer(self, *_args: object, **_options: object) -> None: ...

    def remove_peer(self, _peer_id: object) -> None: ...

    def set_stream_handler(self, *_args: object) -> None: ...


class _Request:
    """A stream in memory, from which the library's server reads one request.

    The requester is anonymous. The library would otherwise omit it even from a lookup of its own
    id, with which a node finds other instances that have its identity.
    """

    metric_send_channel = None
    peer_id = ID(b"")

    def __init__(self, request: Any) -> None:
        self.muxed_conn = self
        self.response = b""
        self._request = BytesIO(encode_delimited(request))

    async def read(self, count: int) -> bytes:
        return self._request.read(count)

    async def write(self, data: bytes) -> None:
        self.response += data

    async def close(self) -> None: ...

    async def reset(self) -> None: ...


class _Query:
    """The stream of one outbound request. It reports addresses, and gives the library only ids."""

    def __init__(self, stream: TrioStream, hint: Hint) -> None:
        self._stream = stream
        self._hint = hint
        self._response: BytesIO | None = None
        self._request = b""

    async def write(self, data: bytes) -> None:
        self._request += data

    async def read(self, count: int) -> bytes:
        if self._response is None:
            await self._stream.write(encode_delimited(_parse_own(self._request)))
            response = await _read_message(self._stream, DHT_RESPONSE_BYTES_MAX)
            ids = DhtMessage(type=response.type)
            for each in response.closerPeers[:DHT_ENTRIES_MAX]:
                with suppress(ValueError):  # The peer may have an RSA key, which is not supported.
                    if addresses := decode_multiaddrs(each.addrs):
                        self._hint(format_peer_id(each.id), addresses)
                        ids.closerPeers.add(id=each.id)
            self._response = BytesIO(encode_delimited(ids))
        return self._response.read(count)

    async def close(self) -> None:
        # The lookup does not wait for the peer to close its side.
        self._stream.stream.leave()


@lru_cache(maxsize=1024)
def _parse_address(text: str) -> Any:
    # The library's parser of the text form refuses some valid DNS names, such as eu--west.example.
    return Multiaddr(encode_multiaddr(parse_multiaddr(text)))


async def _read_message(stream: TrioStream, bytes_max: int) -> Any:
    return decode(DhtMessage, await read_varint_prefixed_bytes_limited(stream, bytes_max))


def _parse_own(delimited: bytes) -> Any:
    """Parse a message that the library wrote, and drop a field that only it knows."""
    message = DhtMessage.FromString(delimited[decode_varint_with_size(delimited)[1] :])
    message.ClearField("senderRecord")
    return message
