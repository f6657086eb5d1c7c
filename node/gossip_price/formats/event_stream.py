"""Parse a stream of server-sent events whose lines end with LF or CRLF."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from gossip_price.system.user_files import format_size


class EventTooLargeError(ValueError):
    """A line or an event exceeds the limit."""


class Event(NamedTuple):
    """An event. Each line of `data` ends with LF."""

    name: bytes
    data: bytes


class EventParser:
    """Collects events of at most `limit` bytes from chunks that may end anywhere."""

    def __init__(self, limit: int) -> None:
        self._limit = limit
        self._line = bytearray()
        self._name = b""
        self._data = bytearray()

    def feed(self, chunk: bytes) -> Iterator[Event | None]:
        """Yield for each line the event that it ends, or None. Raises EventTooLargeError.

        Every line yields, so that the caller can slow down a flood of lines that end no event.
        """
        start = 0
        while (end := chunk.find(b"\n", start)) >= 0:  # `split` is much slower on long lines
            line = b"".join((self._line, chunk[start:end])).removesuffix(b"\r")
            self._line.clear()
            start = end + 1
            yield self._read_line(line)
        self._append(self._line, chunk[start:])

    def _read_line(self, line: bytes) -> Event | None:
        if not line:
            event = Event(self._name, bytes(self._data))
            self._name = b""
            self._data = bytearray()
            return event
        field, _, value = line.partition(b":")
        if field == b"event":
            self._name = value.removeprefix(b" ")
        elif field == b"data":
            self._append(self._data, value.removeprefix(b" ") + b"\n")
        return None

    def _append(self, buffer: bytearray, data: bytes) -> None:
        buffer += data
        if len(buffer) > self._limit:
            limit = format_size(self._limit)
            raise EventTooLargeError(f"the response exceeds the limit of {limit}")
