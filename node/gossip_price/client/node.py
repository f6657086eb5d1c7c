"""HTTP requests to one untrusted node, bounded in time, size and rate."""

from __future__ import annotations

import asyncio
import base64
import re
import time
import urllib.request
from collections.abc import AsyncGenerator, AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from functools import cache
from typing import Final

import httpx
import msgspec

from gossip_price.client.errors import ClientError, NodeError
from gossip_price.network.redaction import redact_url
from gossip_price.user_files import format_size
from gossip_price.verifier import UnprovenError

#: Limit on a response or a stream event.
BYTES_MAX: Final = 16 << 20
#: A node sends a keepalive comment after 15 s of silence.
STREAM_IDLE_S: Final = 35.0
#: How long to wait for a node whose previous request timed out.
GRACE_S: Final = 0.25
_STREAM_BYTES_PER_S: Final = 2 << 20
#: The least that a line or chunk counts towards the stream's rate, since each costs CPU time.
_LINE_BYTES_MIN: Final = 1024
_PROBLEM_BYTES_MAX: Final = 4096
_CAUSE_CHARS_MAX: Final = 300

_get_ssl_context: Final = cache(httpx.create_ssl_context)


class _Problem(msgspec.Struct):
    detail: str


class Node:
    """One node's API. `name` identifies it without the parts of its URL that can be secret.

    It uses httpx's transport directly, because httpx's client logs URLs and stores cookies.
    """

    def __init__(self, url: str, number: int, timeout_s: float) -> None:
        parsed = _parse_url(url, number)
        self.name = f"node {number} ({parsed.scheme}://{parsed.netloc.decode()})"
        #: The paths whose latest request timed out.
        self.timed_out: set[str] = set()
        self._timeout_s = timeout_s
        self._url = parsed.copy_with(username="", password="", fragment=None)
        self._prefix = parsed.raw_path.decode().partition("?")[0].rstrip("/")
        # A compressed response could expand beyond the size limit in a single step.
        self._headers = {"Accept-Encoding": "identity", "User-Agent": "gossip-price-client"}
        if parsed.userinfo:
            basic = base64.b64encode(f"{parsed.username}:{parsed.password}".encode()).decode()
            self._headers["Authorization"] = f"Basic {basic}"
        self._given = url
        is_direct = urllib.request.proxy_bypass(parsed.host)
        proxy = None if is_direct else urllib.request.getproxies().get(parsed.scheme)
        self._transport = httpx.AsyncHTTPTransport(verify=_get_ssl_context(), proxy=proxy)

    async def close(self) -> None:
        """Close all connections."""
        await self._transport.aclose()

    def describe(self, error: UnprovenError) -> str:
        """Return an error, which may quote the node, as one short line without credentials."""
        text = error.detail if isinstance(error, NodeError) else str(error)
        text = redact_url(text[: 10 * _CAUSE_CHARS_MAX], self._given)
        return "".join(one if one.isprintable() else " " for one in text[:_CAUSE_CHARS_MAX])

    async def get(
        self, path: str, query: Mapping[str, str], etag: str | None = None
    ) -> tuple[bytes | None, str | None]:
        """Return a response's body, or None if it still has `etag`, and its ETag.

        Raises NodeError.
        """
        headers = {"If-None-Match": etag} if etag else {}
        try:
            async with asyncio.timeout(self._timeout_s), self._open(path, query, headers) as found:
                body = await _read(found, BYTES_MAX)
        except TimeoutError:
            self.timed_out.add(path)
            raise NodeError(f"no complete response within {self._timeout_s:g} s") from None
        except NodeError:
            self.timed_out.discard(path)
            raise
        self.timed_out.discard(path)
        if found.status_code == 304:
            return None, etag
        tag = found.headers.get("ETag", "")
        return body, tag if re.fullmatch("[!-~]{1,200}", tag) else None

    async def get_prices(self, pairs: Sequence[str]) -> bytes:
        """Return the latest proven prices, or the settled ones of a node that has no others."""
        query = {"pair": ",".join(pairs)}
        try:
            body, _ = await self.get("prices/latest", query | {"state": "proven", "brief": "true"})
        except NodeError as error:
            if error.status != 400:
                raise
            body, _ = await self.get("prices/latest", query)
        return body or b""

    async def stream_prices(self, pairs: Sequence[str]) -> AsyncGenerator[bytes]:
        """Yield the data of each `prices` event. Always ends by raising NodeError."""
        query = {"pair": ",".join(pairs), "brief": "true"}
        opening = self._open("prices/stream", query, {"Accept": "text/event-stream"})
        try:
            async with asyncio.timeout(self._timeout_s) as limit, opening as response:
                limit.reschedule(None)
                name, data = b"", bytearray()
                async for line in _read_lines(response):
                    field, _, value = line.partition(b":")
                    if not line:
                        if name == b"prices":
                            yield bytes(data)
                        name, data = b"", bytearray()
                    elif field == b"event":
                        name = value.removeprefix(b" ")
                    elif field == b"data":
                        data += value + b"\n"
                        _check_size(data, BYTES_MAX)
        except TimeoutError:
            raise NodeError("the stream timed out") from None
        raise NodeError("the node closed the stream")

    @asynccontextmanager
    async def _open(
        self, path: str, query: Mapping[str, str], headers: Mapping[str, str]
    ) -> AsyncIterator[httpx.Response]:
        url = self._url.copy_with(path=f"{self._prefix}/api/v1/{path}").copy_merge_params(query)
        request = httpx.Request("GET", url, headers={**self._headers, **headers})
        try:
            response = await self._transport.handle_async_request(request)
            try:
                status = response.status_code
                if status != 200 and not (status == 304 and "If-None-Match" in headers):
                    raise NodeError(f"status {status}{await _explain(response)}", status)
                yield response
            finally:
                await response.aclose()
        except TimeoutError:
            raise
        except (httpx.HTTPError, OSError) as error:
            raise NodeError(f"request failed: {str(error) or type(error).__name__}") from None


def summarize(detail: str, failures: Mapping[Node, UnprovenError]) -> ClientError:
    """Return an error that lists each node's failure. A refused price determines its reason."""
    reasons = (one.reason for one in failures.values() if not isinstance(one, NodeError))
    causes = {node.name: node.describe(error) for node, error in failures.items()}
    return ClientError(next(reasons, "unavailable"), detail, dict(sorted(causes.items())))


def _parse_url(url: str, number: int) -> httpx.URL:
    try:
        parsed = httpx.URL(url)
        # An unescaped / ? or # in a password would turn the text before it into the host.
        is_clear = b"@" not in parsed.raw_path and "@" not in parsed.fragment
        is_usable = parsed.scheme in ("http", "https") and parsed.host
        if is_usable and is_clear and 0 < (parsed.port or 80) < 65536:
            return parsed
    except (httpx.InvalidURL, TypeError, ValueError):
        pass
    raise ValueError(
        f"node {number}: expected a URL such as https://HOST:PORT, with special characters in"
        " credentials percent-encoded"
    )


async def _explain(response: httpx.Response) -> str:
    if 300 <= response.status_code < 400:
        return ": redirects are not followed; use the final URL"
    try:
        body = await _read(response, _PROBLEM_BYTES_MAX)
        return ": " + msgspec.json.decode(body, type=_Problem).detail
    except (ValueError, msgspec.MsgspecError, RecursionError):
        return ""


async def _read(response: httpx.Response, limit: int) -> bytes:
    body = bytearray()
    async for chunk in response.aiter_raw():
        body += chunk
        _check_size(body, limit)
        await asyncio.sleep(0)  # buffered chunks would otherwise keep other nodes waiting
    return bytes(body)


async def _read_lines(response: httpx.Response) -> AsyncIterator[bytes]:
    """Yield a stream's lines, slowing down a node that sends more than one second's allowance."""
    chunks, rest, busy_until = response.aiter_raw(), bytearray(), 0.0

    async def charge(size: int) -> None:
        nonlocal busy_until
        now = time.monotonic()
        busy_until = max(busy_until, now - 1) + size / _STREAM_BYTES_PER_S
        await asyncio.sleep(busy_until - now)

    while True:
        async with asyncio.timeout(STREAM_IDLE_S):
            chunk = await anext(chunks, None)
        if chunk is None:
            return
        await charge(len(chunk) + _LINE_BYTES_MIN)
        start = 0
        while (end := chunk.find(b"\n", start)) >= 0:  # `split` is much slower on long lines
            yield b"".join((rest, chunk[start:end])).removesuffix(b"\r")
            rest.clear()
            start = end + 1
            await charge(_LINE_BYTES_MIN)
        rest += chunk[start:]
        _check_size(rest, BYTES_MAX)


def _check_size(data: bytearray, limit: int) -> None:
    if len(data) > limit:
        raise NodeError(f"the response exceeds the limit of {format_size(limit)}")
