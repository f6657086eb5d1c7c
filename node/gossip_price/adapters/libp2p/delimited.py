"""Protobuf messages on a stream, each prefixed with its length as an unsigned varint.

The length is checked against a limit before the message is read. Malformed input raises
ProtocolError like any other protocol violation, because protobuf's DecodeError is not a ValueError
and would otherwise be treated as a bug.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

from google.protobuf.message import DecodeError

from gossip_price.adapters.libp2p.limits import ProtocolError
from gossip_price.adapters.libp2p.stack import Stream

#: Maximum size of a length prefix, from the multiformats specification of unsigned varints.
_LENGTH_BYTES_MAX: Final = 9
#: Maximum messages dispatched from one chunk of input (up to 256 KiB). The rest are skipped.
MESSAGES_PER_READ_MAX: Final = 4096
#: Protobuf's wire type for a field that has a length prefix.
_LENGTH_DELIMITED: Final = 2


def encode_delimited(message: Any) -> bytes:
    """Serialize a protobuf message with its varint length prefix."""
    body = bytes(message.SerializeToString())
    prefix = bytearray()
    length = len(body)
    while length >= 0x80:
        prefix.append(length & 0x7F | 0x80)
        length >>= 7
    return bytes((*prefix, length)) + body


def decode(kind: Any, data: bytes) -> Any:
    """Parse `data` as the protobuf message class `kind`. Raises ProtocolError if malformed."""
    try:
        return kind.FromString(data)
    except DecodeError as error:
        raise ProtocolError(f"malformed {kind.DESCRIPTOR.name} protobuf") from error


async def read_delimited(stream: Stream, kind: Any, bytes_max: int) -> Any:
    """Read one length-prefixed protobuf message from a stream.

    Raises ConnectionError if the stream ends first, or the message is malformed or exceeds
    `bytes_max`.
    """
    prefix = b""
    while (found := _read_length(prefix, 0)) is None:
        prefix += await stream.read(1)
    if found[0] > bytes_max:
        raise ProtocolError(f"message of {found[0]} bytes exceeds the limit of {bytes_max}")
    return decode(kind, await stream.read(found[0]))


class MessageSplitter:
    """Splits a byte stream into length-prefixed messages synchronously, without a reader task.

    A message over the size limit is never buffered whole. Each of its top-level fields is itself a
    valid message, so the fields are dispatched one by one, and those over the limit are skipped.
    js-libp2p needs this, because it answers an IWANT with a single frame of any size.
    """

    def __init__(self, on_message: Callable[[bytes], None], bytes_max: int) -> None:
        """Create a splitter that calls `on_message(data)` with each still-encoded message."""
        self._on_message = on_message
        self._bytes_max = bytes_max
        self._rest = bytearray()
        self._wanted = 0  # buffer size at which the next message is complete
        self._oversized = 0  # bytes remaining in a message that is dispatched by field
        self._skipping = 0  # bytes remaining in a skipped field

    def feed(self, data: bytes) -> None:
        """Buffer received bytes and dispatch each complete message.

        Raises ProtocolError if a length is malformed.
        """
        if self._rest:
            self._rest += data
            if len(self._rest) < self._wanted:
                return
            data = bytes(self._rest)
            self._rest.clear()
        offset = self._skipping
        self._skipping = 0
        count = 0
        while offset < len(data):
            found = self._find_field(data, offset) if self._oversized else _find(data, offset)
            if found is None:
                self._keep(data[offset:], wanted=0)
                return
            start, end = found
            is_within_limit = end - start <= self._bytes_max
            if is_within_limit and start < end and end > len(data):
                self._keep(data[offset:], wanted=end - offset)
                return
            if self._oversized:
                self._oversized -= end - offset
            elif not is_within_limit:
                self._oversized = end - start
                end = start
            offset = end
            if is_within_limit and start < end and count < MESSAGES_PER_READ_MAX:
                count += 1
                self._on_message(data[start:end])
        self._skipping = offset - len(data)

    def _find_field(self, data: bytes, offset: int) -> tuple[int, int] | None:
        """Return the bounds of an oversized message's next field, or None if they are unknown."""
        tag = _read_length(data, offset)
        if tag is None:
            return None
        if tag[0] & 7 != _LENGTH_DELIMITED:  # No known field has another type, so skip the rest.
            return offset + self._oversized, offset + self._oversized
        found = _find(data, tag[1])
        if found is None:
            return None
        if found[1] - offset > self._oversized:
            raise ProtocolError("protobuf field extends beyond the end of its message")
        return offset, found[1]

    def _keep(self, rest: bytes, *, wanted: int) -> None:
        self._rest += rest
        self._wanted = wanted


def _find(data: bytes, offset: int) -> tuple[int, int] | None:
    """Return the bounds of the body after the length prefix at `offset`, or None if unknown."""
    found = _read_length(data, offset)
    return None if found is None else (found[1], found[1] + found[0])


def _read_length(data: bytes, offset: int) -> tuple[int, int] | None:
    """Return the varint at `offset` and the offset after it, or None if it is incomplete."""
    length = 0
    for count, byte in enumerate(data[offset : offset + _LENGTH_BYTES_MAX]):
        length |= (byte & 0x7F) << 7 * count
        if byte < 0x80:
            return length, offset + count + 1
    if len(data) - offset >= _LENGTH_BYTES_MAX:
        raise ProtocolError(f"length prefix is longer than {_LENGTH_BYTES_MAX} bytes")
    return None
