"""The client's connection to one node, and the summary of the nodes' failures."""

from __future__ import annotations

import math
import re
import time
import urllib.request
from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import cache
from typing import Final

import httpx

from gossip_price.adapters.http_client import Transport, make_standard_tls
from gossip_price.adapters.node_api import (
    NodeApi,
    NodeDisconnectError,
    NodeError,
    NodeTimeoutError,
    parse_url,
)
from gossip_price.client.errors import ClientError
from gossip_price.verifier import UnprovenError

#: Limit on a response or a stream event.
BYTES_MAX: Final = 16 << 20
#: How long to wait for a node whose previous request timed out.
GRACE_S: Final = 0.25
#: Limit on the pause that a Retry-After header can cause.
RETRY_AFTER_MAX_S: Final = 10

_get_ssl_context: Final = cache(make_standard_tls)


class Node(NodeApi):
    """One node's API. `name` identifies it without the parts of its URL that can be secret.

    It uses httpx's transport directly, because httpx's client logs URLs and stores cookies.
    """

    def __init__(self, url: str, number: int, timeout_s: float) -> None:
        parsed = _parse_url(url, number)
        #: The paths whose latest request timed out.
        self.timed_out: set[str] = set()
        #: The monotonic time until which the node has rate-limited prices, and its explanation.
        self._limited_until = -math.inf
        self._limit_detail = ""
        self._transport = self._make_transport(parsed)
        headers = {"accept-encoding": "identity", "user-agent": "gossip-price-client"}
        super().__init__(url, self._transport.handle_async_request, timeout_s, BYTES_MAX, headers)
        self.name = f"node {number} ({self.origin})"

    async def close(self) -> None:
        """Close all connections."""
        await self._transport.aclose()

    async def get(
        self, path: str, query: Mapping[str, str], etag: str | None = None
    ) -> tuple[bytes | None, str | None]:
        """Return a response's body, or None if it still has `etag`, and its ETag.

        Raises NodeError.
        """
        try:
            body, found = await self._request_with_retry(path, query, etag)
        except NodeTimeoutError:
            self.timed_out.add(path)
            raise
        except NodeError:
            self.timed_out.discard(path)
            raise
        self.timed_out.discard(path)
        if found.status_code == 304:
            return None, etag
        tag = found.headers.get("ETag", "")
        return body, tag if re.fullmatch("[!-~]{1,200}", tag) else None

    async def get_prices(self, pairs: Sequence[str]) -> bytes:
        """Return the latest proven prices, or the settled ones of a node that has no others.

        Raises NodeError, without a request if the node's Retry-After has not passed.
        """
        if time.monotonic() < self._limited_until:
            raise NodeError(self._limit_detail, 429)
        try:
            return await self._request_prices(pairs)
        except NodeError as error:
            if error.status == 429:
                pause_s = min(error.retry_after_s or 1, RETRY_AFTER_MAX_S)
                self._limited_until = time.monotonic() + pause_s
                self._limit_detail = error.detail
            raise

    def _make_transport(self, url: httpx.URL) -> httpx.AsyncBaseTransport:
        is_direct = urllib.request.proxy_bypass(url.host)
        proxy = None if is_direct else urllib.request.getproxies().get(url.scheme)
        # Each stream holds a connection, so with any limit, streams could block all other requests.
        limits = httpx.Limits(max_connections=None, max_keepalive_connections=None)
        return Transport(verify=_get_ssl_context(), proxy=proxy, limits=limits)

    async def _request_with_retry(
        self, path: str, query: Mapping[str, str], etag: str | None
    ) -> tuple[bytes, httpx.Response]:
        """Retry once if the connection breaks, as a node may close an idle one as it is reused."""
        with suppress(NodeDisconnectError):
            return await self.request(path, query, etag)
        return await self.request(path, query, etag)

    async def _request_prices(self, pairs: Sequence[str]) -> bytes:
        query = {"pair": ",".join(pairs), "state": "proven", "brief": "true"}
        body, _ = await self.get("prices/latest", query)
        return body or b""


def summarize(detail: str, failures: Mapping[Node, UnprovenError]) -> ClientError:
    """Return an error that lists each node's failure. A refused price determines its reason."""
    reasons = (one.reason for one in failures.values() if not isinstance(one, NodeError))
    causes = {node.name: node.describe(error) for node, error in failures.items()}
    return ClientError(next(reasons, "unavailable"), detail, dict(sorted(causes.items())))


def _parse_url(url: str, number: int) -> httpx.URL:
    with suppress(ValueError):
        parsed = parse_url(url)
        # An unescaped / ? or # in a password would turn the text before it into the host.
        if b"@" not in parsed.raw_path and "@" not in parsed.fragment:
            return parsed
    raise ValueError(
        f"node {number}: expected a URL such as https://HOST:PORT, with special characters in"
        " credentials percent-encoded"
    )
