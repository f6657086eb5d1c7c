"""The attacker's client: a stock py-libp2p host with an identity key, and raw frame builders.

It runs in a separate process and imports nothing from the transport under test. Topics, protocol
ids and frames are defined here independently, following `docs/protocol.md`.
"""

from __future__ import annotations

import collections
import struct
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from typing import Any, Final

import coincurve
import libp2p
import trio
from libp2p.crypto.keys import KeyPair
from libp2p.crypto.secp256k1 import Secp256k1PrivateKey
from libp2p.peer.id import ID
from libp2p.peer.peerinfo import info_from_p2p_addr
from libp2p.pubsub.pb import rpc_pb2
from libp2p.utils import encode_varint_prefixed
from multiaddr import Multiaddr

from gossip_price import crypto
from gossip_price.network.document import Document
from support.protocol.networks import SampleNetwork

MESHSUB: Final = "/meshsub/1.1.0"
PING: Final = "/ipfs/ping/1.0.0"
#: Just under the 1 MiB limit for a gossip frame, leaving room for the length prefix.
FRAME_BYTES: Final = 1024 * 1024 - 16
CONNECT_S: Final = 8.0

#: Yamux frame types and the SYN flag: https://github.com/hashicorp/yamux/blob/master/spec.md
DATA, WINDOW_UPDATE, PING_FRAME = 0, 1, 2
SYN: Final = 1


def make_muxer_frame(kind: int, flags: int, stream: int, value: int, body: bytes = b"") -> bytes:
    """Return a Yamux frame. `value` is the data length, window increment or ping value."""
    return struct.pack("!BBHII", 0, kind, flags, stream, value) + body


@dataclass(eq=False)
class Identity:
    """An identity key that signs gossip messages for the network of `document`.

    `vote` is a member's signing key, if the attacker has one.
    """

    secret: bytes
    document: Document
    vote: bytes = b""
    _sequence: int = field(default_factory=time.time_ns)

    def __post_init__(self) -> None:
        self.network_id = self.document.network_id.removeprefix("0x")
        #: The attacker acts as the member whose signing key it has, or else as the first member.
        addresses = self.document.index_by_address
        self.member = addresses[crypto.get_address(self.vote)] if self.vote else 0
        # It signs with its own key, whichever member it claims to be.
        keys = (self.vote or self.secret,) * len(self.document.members)
        self.network = SampleNetwork(self.document, keys, ())
        self.key = Secp256k1PrivateKey(coincurve.PrivateKey(self.secret))
        self.id = ID.from_pubkey(self.key.get_public_key())
        self.topic = f"gossip-price/{self.network_id}/1"

    @property
    def round_index(self) -> int:
        """The number of completed rounds in the epoch."""
        return (int(time.time()) - self.document.start) // self.document.interval

    def sign_message(self, data: bytes) -> Any:
        """Return a validly signed pubsub message."""
        self._sequence += 1
        message = rpc_pb2.Message(
            data=data,
            topicIDs=[self.topic],
            from_id=self.id.to_bytes(),
            seqno=self._sequence.to_bytes(8, "big"),
        )
        message.signature = self.key.sign(b"libp2p-pubsub:" + message.SerializeToString())
        return message


def make_frame(*messages: Any, subscribe: list[str] | None = None, control: Any = None) -> bytes:
    """Return a length-prefixed pubsub RPC frame."""
    rpc = rpc_pb2.RPC(publish=messages, control=control)
    for topic in subscribe or []:
        rpc.subscriptions.add(subscribe=True, topicid=topic)
    framed: bytes = encode_varint_prefixed(rpc.SerializeToString())
    return framed


@dataclass
class Visit:
    """A connection that a node has accepted."""

    identity: Identity
    host: Any
    peer: Any
    #: Action counts for the report.
    done: collections.Counter[str]
    #: The pubsub messages received from the node.
    received: list[Any] = field(default_factory=list)

    @property
    def muxer(self) -> Any:
        """The connection's Yamux session."""
        return self.host.get_network().get_connections(self.peer)[0].muxed_conn

    async def open(self, protocol: str) -> Any:
        """Open a stream with normal protocol negotiation."""
        stream = await self.host.new_stream(self.peer, [protocol])
        self.done["streams"] += 1
        return stream

    async def join(self) -> Any:
        """Subscribe to the network's message topic and return the outbound pubsub stream."""
        stream = await self.open(MESHSUB)
        await stream.write(make_frame(subscribe=[self.identity.topic]))
        return stream

    async def write_muxer(self, frames: bytes) -> None:
        """Write raw Yamux frames, bypassing the multiplexer's checks."""
        await self.muxer._write_frame(frames)
        self.done["bytes"] += len(frames)

    def stop_reading(self) -> None:
        """Stop reading from the socket permanently."""

        async def read(_count: int | None = None) -> bytes:
            await trio.sleep_forever()
            raise AssertionError

        self.muxer.secured_conn.read = read

    async def listen(self, stream: Any) -> None:
        """Read the node's pubsub stream and record its messages."""
        while True:
            length = 0
            shift = 0
            while True:
                (byte,) = await _read_exactly(stream, 1)
                length |= (byte & 127) << shift
                shift += 7
                if byte < 128:
                    break
            rpc = rpc_pb2.RPC()
            rpc.ParseFromString(await _read_exactly(stream, length))
            self.received.extend(rpc.publish)


async def _read_exactly(stream: Any, count: int) -> bytes:
    data = b""
    while len(data) < count:
        piece = await stream.read(count - len(data))
        if not piece:
            raise OSError("stream closed")
        data += piece
    return data


@asynccontextmanager
async def visit(
    address: str, identity: Identity, done: collections.Counter[str]
) -> AsyncIterator[Visit]:
    """Connect to a node. If the node refuses, py-libp2p's exception propagates."""
    host = libp2p.new_host(key_pair=KeyPair(identity.key, identity.key.get_public_key()))
    info = info_from_p2p_addr(Multiaddr(address))
    visit = Visit(identity, host, info.peer_id, done)
    host.set_stream_handler(MESHSUB, visit.listen)
    async with host.run(listen_addrs=[]):
        with trio.fail_after(CONNECT_S):
            await host.connect(info)
            # A refusal shows only when a stream is opened, after the dialer's handshake completes.
            await visit.open(PING)
        done["admitted"] += 1
        yield visit
