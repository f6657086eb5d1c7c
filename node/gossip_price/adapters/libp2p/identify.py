"""Messages of libp2p's identify protocol, with which peers list their addresses and protocols."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Iterable
from typing import Any, Final, NamedTuple

from gossip_price import __version__
from gossip_price.adapters.libp2p.addresses import decode_multiaddrs, encode_multiaddr
from gossip_price.adapters.libp2p.delimited import encode_delimited, read_delimited
from gossip_price.adapters.libp2p.identity import Identity
from gossip_price.adapters.libp2p.schemas import Identify
from gossip_price.adapters.libp2p.stack import Stream
from gossip_price.network.multiaddrs import Address

IDENTIFY: Final = "/ipfs/id/1.0.0"
IDENTIFY_PUSH: Final = "/ipfs/id/push/1.0.0"
PROTOCOL_VERSION: Final = "/gossip-price/1.0.0"
AGENT_VERSION: Final = f"gossip-price/{__version__}"
#: A peer may split its message into parts. The limits are those of go-libp2p.
IDENTIFY_BYTES_MAX: Final = 8 * 1024
PARTS_MAX: Final = 10
TIMEOUT_S: Final = 5.0


class Identification(NamedTuple):
    """What a peer says about itself. A field that the peer omitted is empty."""

    addresses: list[str]
    protocols: frozenset[str]


def encode_identify(
    identity: Identity,
    protocols: Iterable[str],
    announced: Iterable[Address],
    observed: Address | None,
) -> bytes:
    """Encode this node's message for a peer whose connection comes from `observed`."""
    message = Identify(
        protocol_version=PROTOCOL_VERSION,
        agent_version=AGENT_VERSION,
        public_key=identity.public_key,
        listen_addrs=[encode_multiaddr(address) for address in announced],
        observed_addr=None if observed is None else encode_multiaddr(observed),
        protocols=sorted(protocols),
    )
    return encode_delimited(message)


async def read_identify(stream: Stream) -> Identification:
    """Read a peer's message until it closes the stream. Raises OSError if no part is valid."""
    parts: list[Any] = []
    try:
        async with asyncio.timeout(TIMEOUT_S):
            while not parts or (len(parts) < PARTS_MAX and await stream.has_more()):
                parts.append(await read_delimited(stream, Identify, IDENTIFY_BYTES_MAX))
    except OSError:
        if not parts:
            raise
    began_s = time.thread_time()
    found = Identification(
        decode_multiaddrs(each for part in parts for each in part.listen_addrs),
        frozenset(each for part in parts for each in part.protocols),
    )
    stream.session.charge(time.thread_time() - began_s)
    return found
