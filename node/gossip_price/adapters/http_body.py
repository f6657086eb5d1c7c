"""Read an HTTP response: its body within a size limit, its dates, or why it failed.

httpx inflates each chunk in full, once for every encoding that the response lists. A kilobyte that
was compressed twice can expand to a gigabyte, so bodies are read raw and decompressed here.
"""

from __future__ import annotations

import asyncio
import re
import zlib
from datetime import UTC, datetime
from email.utils import parsedate_to_datetime
from math import ceil
from typing import Final

import httpx

from gossip_price import __version__
from gossip_price.system.user_files import format_size

USER_AGENT: Final = f"gossip-price/{__version__}"
#: The largest expected response, all markets of one exchange, is about 1.5 MB.
BODY_BYTES_MAX: Final = 4 * 1024 * 1024
#: Request headers that replace httpx's offer of every encoding that is installed.
ACCEPT_ENCODING: Final = {"accept-encoding": "gzip"}
_COMPRESSIONS: Final = ("gzip", "x-gzip", "deflate")
#: A server may close an idle connection just as it is reused, so these errors get one more attempt.
DISCONNECTS: Final = (httpx.RemoteProtocolError, httpx.ReadError, httpx.WriteError)
#: Retry-After delays are capped at one day.
_RETRY_AFTER_S_MAX: Final = 86_400
#: Header values in seconds are truncated to this many digits, which is still effectively forever.
DIGITS_MAX: Final = 12


class BodyError(Exception):
    """A response's body cannot be decompressed."""


class BodyTooLargeError(BodyError):
    """A response's body exceeds the limit, before or after decompression."""


class Body:
    """A body of at most `limit` bytes, built from raw chunks. All methods raise BodyError.

    An unknown encoding is ignored if the body is text, because some servers name `utf-8` or `none`.
    """

    def __init__(self, response: httpx.Response, limit: int) -> None:
        header = response.headers.get("content-encoding", "").lower()
        names = [name.strip() for name in header.split(",")]
        layers = sum(name in _COMPRESSIONS for name in names)
        self._unsupported = f"unsupported content encoding {header[:60]!a}"
        if layers > 1:
            raise BodyError(self._unsupported)
        self._is_unknown = not {"", "identity", *_COMPRESSIONS}.issuperset(names)
        self._is_deflate = "deflate" in names
        # 47 accepts both gzip and zlib.
        self._inflate = zlib.decompressobj(wbits=47) if layers else None
        self._limit = limit
        self._received = 0
        self._content = bytearray()

    def add(self, chunk: bytes) -> None:
        """Append a chunk as it was received."""
        # Some servers omit the header of `deflate`. zlib's starts with 0x?8, and gzip's with 0x1F.
        if self._is_deflate and chunk and not self._received and chunk[0] & 0xF not in (0x8, 0xF):
            self._inflate = zlib.decompressobj(wbits=-zlib.MAX_WBITS)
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
        if self._is_unknown:
            try:
                self._content.decode()
            except UnicodeDecodeError:
                raise BodyError(self._unsupported) from None
        return bytes(self._content)


async def read_body(response: httpx.Response, limit: int) -> bytes:
    """Return the body of a streamed response. Raises BodyError and httpx's errors."""
    body = Body(response, limit)
    async for chunk in response.aiter_raw():
        body.add(chunk)
        await asyncio.sleep(0)  # buffered chunks would otherwise keep other requests waiting
    return body.finish()


async def read_error_body(response: httpx.Response, limit: int, timeout_s: float) -> bytes:
    """Return the body of an error response, or nothing if it is unreadable.

    The status and Retry-After matter more, so the body gets only half of the request's `timeout_s`.
    """
    try:
        async with asyncio.timeout(timeout_s / 2):
            return await read_body(response, limit)
    except (BodyError, httpx.HTTPError, OSError):
        return b""


def find_cause(error: BaseException) -> BaseException:
    """Return the socket or TLS error behind one of httpx's errors, or else that error."""
    cause = error.__cause__
    while cause is not None:
        if isinstance(cause, OSError) and cause.errno:
            error = cause
        cause = cause.__cause__ or cause.__context__
    return error


def read_date(text: str) -> datetime | None:
    """Parse an HTTP date, or return None if it is invalid. A date without a zone is UTC."""
    try:
        moment = parsedate_to_datetime(text)
    except (ValueError, TypeError, OverflowError):
        return None
    return moment if moment.tzinfo else moment.replace(tzinfo=UTC)


def parse_retry_after_s(status: int, header: str) -> int:
    """Convert a Retry-After value (seconds or a date) to seconds from now, or 0 if invalid."""
    if status >= 500 and status != 503:
        return 0  # gateways such as Cloudflare add the header to their own transient errors
    header = header.strip()
    retry_after_s = 0.0
    if re.fullmatch(r"[0-9]+(\.[0-9]*)?", header):
        retry_after_s = float(header[:DIGITS_MAX])
    elif (until := read_date(header)) is not None:
        retry_after_s = (until - datetime.now(UTC)).total_seconds()
    return min(max(0, ceil(retry_after_s)), _RETRY_AFTER_S_MAX)
