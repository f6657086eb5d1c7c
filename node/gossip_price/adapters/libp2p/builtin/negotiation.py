"""libp2p's multistream-select, which negotiates the protocol of a connection or stream.

Each message is a line of text with a varint length prefix and a trailing newline.
"""

from __future__ import annotations

from collections.abc import Container, Sequence
from typing import Final, Protocol

from gossip_price.adapters.libp2p.limits import (
    LINE_BYTES_MAX,
    PROPOSALS_MAX,
    ProtocolError,
    UnsupportedProtocolError,
)

_HEADER: Final = "/multistream/1.0.0"
_NOT_AVAILABLE: Final = "na"


class Duplex(Protocol):
    """A bidirectional byte stream on which a protocol can be negotiated."""

    async def read(self, count: int) -> bytes:
        """Read exactly `count` bytes."""

    def write(self, data: bytes) -> object:
        """Send bytes."""


async def propose(duplex: Duplex, protocols: Sequence[str]) -> str:
    """Negotiate as the initiator and return the first of `protocols` that the peer supports.

    Raises UnsupportedProtocolError if it supports none.
    """
    # Sending the first proposal with the header saves a round trip.
    duplex.write(_make_line(_HEADER) + _make_line(protocols[0]))
    await _read_header(duplex)
    for index, protocol in enumerate(protocols):
        if index:
            duplex.write(_make_line(protocol))
        response = await _read_line(duplex)
        if response == protocol:
            return protocol
        if response != _NOT_AVAILABLE:
            raise ProtocolError(
                f"protocol negotiation failed: unexpected response {response[:80]!r} to {protocol}"
            )
    raise UnsupportedProtocolError(
        f"protocol negotiation failed: the peer supports none of {', '.join(protocols)}"
    )


async def accept(duplex: Duplex, protocols: Container[str]) -> str:
    """Negotiate as the responder and return the peer's first proposal that is in `protocols`.

    Raises ConnectionError if the negotiation fails.
    """
    duplex.write(_make_line(_HEADER))
    await _read_header(duplex)
    for _ in range(PROPOSALS_MAX):
        proposal = await _read_line(duplex)
        if proposal in protocols:
            duplex.write(_make_line(proposal))
            return proposal
        duplex.write(_make_line(_NOT_AVAILABLE))
    raise ProtocolError(
        f"protocol negotiation failed: none of the peer's {PROPOSALS_MAX} proposals is supported"
    )


def _make_line(text: str) -> bytes:
    line = text.encode() + b"\n"
    return bytes([len(line)]) + line  # Our lines are under 128 bytes, so the varint is one byte.


async def _read_header(duplex: Duplex) -> None:
    if await _read_line(duplex) != _HEADER:
        raise ProtocolError(f"protocol negotiation failed: the peer did not send {_HEADER}")


async def _read_line(duplex: Duplex) -> str:
    length = (await duplex.read(1))[0]
    if length >= 0x80:
        length = length & 0x7F | (await duplex.read(1))[0] << 7
    # Check the length before reading the message.
    if not 0 < length <= LINE_BYTES_MAX:
        raise ProtocolError(
            f"protocol negotiation failed: message length {length} is not 1 to {LINE_BYTES_MAX}"
        )
    line = await duplex.read(length)
    if not line.endswith(b"\n"):
        raise ProtocolError("protocol negotiation failed: message does not end with a newline")
    return line[:-1].decode(errors="replace")
