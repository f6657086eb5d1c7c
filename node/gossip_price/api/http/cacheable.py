"""JSON responses that HTTP caches may store: their lifetime, ETag and gzip encoding.

A body is hashed, compressed and sent in small steps, because the protocol shares the event loop.
"""

from __future__ import annotations

import asyncio
import zlib
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Final

import msgspec
from starlette.requests import Request
from starlette.responses import Response
from starlette.types import Receive, Scope, Send

from gossip_price.api.http.etags import accepts_gzip, make_etag, make_gzip_etag, matches_etag

#: The Cache-Control values for a response that may change, for one that is final, for one that a
#: cache must revalidate, and for one that it must not store. Without
#: `stale-while-revalidate=0`, Varnish serves an expired response for 10 s, even one that has
#: `must-revalidate`.
CURRENT: Final = "max-age=1, stale-while-revalidate=0"
FINAL: Final = "max-age=3600"
REVALIDATE: Final = "no-cache"
NO_STORE: Final = "no-store"
#: CORS headers depend on `Origin`. Some versions of Starlette say so only if the request has one.
_VARY: Final = "accept-encoding, origin"
#: Smaller bodies are not compressed.
GZIP_BYTES_MIN: Final = 4 * 1024
#: Bytes that are hashed or compressed in one step, which takes about a millisecond.
_STEP_BYTES: Final = 32 * 1024
#: Size of the writes. An ordinary response is one write, so its request ends without waiting for
#: the client to read it.
_CHUNK_BYTES: Final = 4 * 1024 * 1024
#: A body up to this size is joined once. A larger one keeps its parts, which share their memory.
_JOINED_BYTES_MAX: Final = 2 * 1024 * 1024
#: Memory that a part takes in addition to its content.
_PART_BYTES: Final = 16
#: Makes zlib write the gzip format, with no timestamp.
_GZIP_WBITS: Final = 31


class JsonBody:
    """JSON that is the concatenation of `parts`.

    `distinct_size` counts each repeated part once, and limits the size of the gzip encoding.
    `memory` is the most that the body takes in both encodings.
    """

    def __init__(self, parts: Sequence[bytes], etag: str, distinct_size: int) -> None:
        self.etag = etag
        self.size = sum(map(len, parts))
        is_joined = self.size <= _JOINED_BYTES_MAX
        self.parts = (b"".join(parts),) if is_joined else parts
        held = self.size if is_joined else distinct_size + _PART_BYTES * len(parts)
        self.memory = held + distinct_size
        self._packed: bytes | None = None
        self._packing = _pack(self.parts, distinct_size)

    async def compress(self) -> bytes | None:
        """Return the gzip encoding, or None if it would exceed `distinct_size`.

        Concurrent callers take turns at the same work, so none of them waits for another.
        """
        for packed in self._packing:
            self._packed = packed
            await asyncio.sleep(0)
        return self._packed


async def make_body(parts: Sequence[bytes]) -> JsonBody:
    """Return the body that consists of `parts`.

    The ETag covers a repeated part only once, so the other parts must determine where it repeats.
    """
    distinct = dict.fromkeys(parts)
    etag = ""
    for piece in _split(distinct):
        etag = make_etag(etag.encode() + piece)
        await asyncio.sleep(0)
    return JsonBody(parts, etag, sum(map(len, distinct)))


async def encode_body(value: object) -> JsonBody:
    """Return the body that holds `value`."""
    return await make_body((msgspec.json.encode(value),))


async def respond(
    request: Request, body: JsonBody, lifetime: str = CURRENT, *, vary: str = ""
) -> Response:
    """Return `body` in the encoding that the client accepts, or 304 if the client has it.

    `lifetime` is the Cache-Control value. `vary` names a request header that selected the body.
    """
    is_packed = body.size >= GZIP_BYTES_MIN and accepts_gzip(request)
    packed = await body.compress() if is_packed else None
    headers = {"cache-control": lifetime, "vary": f"{_VARY}, {vary}" if vary else _VARY}
    # After a 304, nginx would keep its copy for that copy's lifetime, whatever the new one is.
    if lifetime != NO_STORE:
        headers["etag"] = body.etag if packed is None else make_gzip_etag(body.etag)
        if matches_etag(request, body.etag):
            return Response(status_code=304, headers=headers)
    if packed is not None:
        return _PartsResponse((packed,), len(packed), headers | {"content-encoding": "gzip"})
    return _PartsResponse(body.parts, body.size, headers)


class _PartsResponse(Response):
    """A response whose body is the concatenation of `parts`, which has `size` bytes."""

    def __init__(self, parts: Sequence[bytes], size: int, headers: Mapping[str, str]) -> None:
        headers = {**headers, "content-length": str(size), "content-type": "application/json"}
        super().__init__(headers=headers)
        self._parts = parts
        self._size = size

    async def __call__(self, scope: Scope, _receive: Receive, send: Send) -> None:
        await send({"type": "http.response.start", "status": 200, "headers": self.raw_headers})
        parts = () if scope["method"] == "HEAD" else self._parts
        if self._size > _CHUNK_BYTES:
            for chunk in _join(parts, _CHUNK_BYTES):
                await send({"type": "http.response.body", "body": chunk, "more_body": True})
                await asyncio.sleep(0)
            parts = ()
        await send({"type": "http.response.body", "body": b"".join(parts)})


def _pack(parts: Iterable[bytes], size_max: int) -> Iterator[bytes | None]:
    """Yield None after each step, and then the gzip encoding unless it exceeds `size_max`."""
    packer = zlib.compressobj(wbits=_GZIP_WBITS)
    packed = bytearray()
    for piece in _split(parts):
        packed += packer.compress(piece)
        # An epoch that exceeds gzip's window of 32 KiB is stored again for each price.
        if len(packed) > size_max:
            return
        yield None
    packed += packer.flush()
    yield bytes(packed) if len(packed) <= size_max else None


def _join(parts: Iterable[bytes], size_min: int) -> Iterator[bytes]:
    """Yield the concatenation of `parts` in chunks of at least `size_min`, except for the last."""
    chunk: list[bytes] = []
    size = 0
    for part in parts:
        chunk.append(part)
        size += len(part)
        if size >= size_min:
            yield b"".join(chunk)
            chunk = []
            size = 0
    yield b"".join(chunk)


def _split(parts: Iterable[bytes]) -> Iterator[bytes]:
    """Yield the concatenation of `parts` in pieces that take one step each."""
    for chunk in _join(parts, _STEP_BYTES // 2):
        for start in range(0, len(chunk), _STEP_BYTES):
            yield chunk[start : start + _STEP_BYTES]
