"""Collect the body of an HTTP response within a size limit.

httpx inflates each chunk in full, once for every encoding that the response lists. A kilobyte that
was compressed twice can expand to a gigabyte, so bodies are read raw and decompressed here.
"""

from __future__ import annotations

import zlib
from typing import Final

import httpx

from gossip_price.user_files import format_size

#: Request headers that replace httpx's offer of every encoding that is installed.
ACCEPT_ENCODING: Final = {"accept-encoding": "gzip"}


class BodyError(Exception):
    """A response's body cannot be decompressed."""


class BodyTooLargeError(BodyError):
    """A response's body exceeds the limit, before or after decompression."""


class Body:
    """A body of at most `limit` bytes, built from raw chunks. All methods raise BodyError."""

    def __init__(self, response: httpx.Response, limit: int) -> None:
        encoding = response.headers.get("content-encoding", "identity").strip().lower()
        if encoding not in ("identity", "gzip", "x-gzip", "deflate"):
            raise BodyError(f"unsupported content encoding {encoding[:60]!a}")
        # 47 accepts both gzip and zlib.
        self._inflate = None if encoding == "identity" else zlib.decompressobj(wbits=47)
        self._limit = limit
        self._received = 0
        self._content = bytearray()

    def add(self, chunk: bytes) -> None:
        """Append a chunk as it was received."""
        self._received += len(chunk)
        room = self._limit + 1 - len(self._content)
        try:
            self._content += self._inflate.decompress(chunk, room) if self._inflate else chunk
        except zlib.error as error:
            raise BodyError(str(error)) from None
        if max(len(self._content), self._received) > self._limit:
            raise BodyTooLargeError(f"the response exceeds the limit of {format_size(self._limit)}")

    def finish(self) -> bytes:
        """Return the decompressed body."""
        if self._inflate is not None and not self._inflate.eof:
            raise BodyError("the compressed body is truncated")
        return bytes(self._content)


def read_body(response: httpx.Response, limit: int) -> bytes:
    """Return the body of a streamed response. Raises BodyError and httpx's errors."""
    body = Body(response, limit)
    for chunk in response.iter_raw():
        body.add(chunk)
    return body.finish()
