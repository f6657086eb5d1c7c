"""Make one HTTP request with limits on time and body size.

Failures are raised with a reason code. The caller decides whether to retry.
"""

from __future__ import annotations

import asyncio
import re
import ssl
from collections.abc import Mapping
from contextlib import aclosing, suppress
from datetime import UTC, datetime
from functools import lru_cache
from http.cookiejar import CookieJar, DefaultCookiePolicy
from pathlib import Path
from typing import Any, Final, NamedTuple

import httpx

from gossip_price.adapters.http_body import (
    ACCEPT_ENCODING,
    DIGITS_MAX,
    USER_AGENT,
    BodyError,
    BodyTooLargeError,
    find_cause,
    parse_retry_after_s,
    read_body,
    read_date,
)
from gossip_price.adapters.sources.response import show
from gossip_price.pricing.quotes import SourceError
from gossip_price.system.authorities import load_authorities

#: The largest expected response, all markets of one exchange, is about 1.5 MB.
BODY_BYTES_MAX: Final = 4 * 1024 * 1024
#: Every round requests the same URLs.
_parse_url: Final = lru_cache(maxsize=64)(httpx.URL)


class Fetched(NamedTuple):
    """A response body and the response's age in seconds, from its Age or Date header."""

    body: bytes
    age_s: int


def make_tls(ca_file: Path | None = None) -> ssl.SSLContext:
    """Return a TLS context that trusts the default CAs and those in the PEM file `ca_file`.

    Raises OSError (including ssl.SSLError) if the file is unreadable or invalid.
    """
    context = httpx.create_ssl_context(trust_env=False)
    if ca_file is not None:
        load_authorities(context, ca_file)
        # Certificates from corporate CAs often lack the key identifiers that Python 3.13 and later
        # require in strict mode.
        context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    return context


def make_client(proxy: str | None = None, tls: ssl.SSLContext | None = None) -> httpx.AsyncClient:
    """Return an HTTP client for `fetch`. Raises ValueError if the `proxy` URL is invalid.

    The client ignores proxy, certificate and netrc settings in the environment, so that a variable
    meant for another program cannot change where prices come from. It does not follow redirects.
    The preset sources respond directly, so a redirect means a consent page, a captive portal or a
    moved endpoint, and an administrator should investigate.
    """
    context = tls or make_tls()
    proxy_config = None
    if proxy is not None:
        # httpx accepts a TLS context only for an https:// proxy.
        try:
            is_tls = httpx.URL(proxy).scheme == "https"
            proxy_config = httpx.Proxy(proxy, ssl_context=context if is_tls else None)
        except httpx.InvalidURL as error:
            raise ValueError(f"invalid proxy URL: {error}") from None
    # The default keep-alive of 5 s is too short to reuse a connection between short rounds.
    limits = httpx.Limits(max_connections=64, max_keepalive_connections=16, keepalive_expiry=60)
    return _Client(
        httpx.AsyncHTTPTransport(verify=context, proxy=proxy_config, trust_env=False, limits=limits)
    )


class _Client(httpx.AsyncClient):
    """A client that skips the cookie, redirect and authentication steps where it can."""

    def __init__(self, transport: httpx.AsyncBaseTransport) -> None:
        super().__init__(
            headers={
                "accept": "application/json",
                **ACCEPT_ENCODING,
                "user-agent": USER_AGENT,
            },
            # Reject cookies, because a server could set a new one each round and grow the jar
            # without limit.
            cookies=CookieJar(policy=DefaultCookiePolicy(allowed_domains=[])),
            transport=transport,
            trust_env=False,
            follow_redirects=False,
            timeout=None,  # httpx's timeout is per read; `fetch` limits the whole request
        )
        self.__transport = transport

    async def send(
        self, request: httpx.Request, *, stream: bool = False, **options: Any
    ) -> httpx.Response:
        """Send a request. A URL's user and password become basic authentication, as usual."""
        if not stream or options or request.url.userinfo or self.is_closed:
            return await super().send(request, stream=stream, **options)
        return await self.__transport.handle_async_request(request)


async def fetch(
    client: httpx.AsyncClient,
    url: str,
    timeout_s: float,
    *,
    headers: Mapping[str, str] | None = None,
    query: Mapping[str, str] | None = None,
    payload: object = None,
) -> Fetched:
    """GET `url`, or POST `payload` to it as JSON, and return the response's body and age.

    The whole response must arrive within `timeout_s` and be at most BODY_BYTES_MAX bytes. On
    failure, raises `SourceError` with the reason and any Retry-After delay.
    """
    try:
        async with asyncio.timeout(timeout_s):
            address = _parse_url(url).copy_merge_params(query) if query else _parse_url(url)
            method = "GET" if payload is None else "POST"
            request = client.build_request(method, address, headers=headers, json=payload)
            async with aclosing(await client.send(request, stream=True)) as response:
                if response.status_code != 200:
                    body = b""
                    with suppress(SourceError):
                        body = await _read_body(response)
                    retry_after = response.headers.get("retry-after", "")
                    raise explain_status(response.status_code, body, retry_after)
                # Content-Type is ignored, because servers label JSON inconsistently. A body that is
                # not JSON fails to parse later.
                return Fetched(await _read_body(response), _read_age_s(response))
    except TimeoutError:
        raise SourceError("timeout", f"no complete response within {timeout_s:g} s") from None
    except httpx.TransportError as error:
        reason = "protocol" if isinstance(error, httpx.ProtocolError) else "connection"
        raise SourceError(reason, _explain(error)) from error
    except OSError as error:
        # httpx wraps TLS errors during the handshake, but not those that occur later.
        raise SourceError("connection", f"{type(error).__name__}: {error}") from error
    except (httpx.HTTPError, httpx.InvalidURL, UnicodeError) as error:
        raise SourceError("request", type(error).__name__) from error


def _explain(error: httpx.TransportError) -> str:
    """Describe a transport error by its underlying socket or TLS error, without the URL."""
    # Unlike httpx's message, the OS error names the address, which may be the proxy's.
    message = str(find_cause(error))
    return f"{type(error).__name__}: {message}" if message else type(error).__name__


def explain_status(status: int, body: bytes, retry_after: str) -> SourceError:
    """Return the error for an HTTP status, with a body excerpt and the Retry-After delay."""
    if 300 <= status < 400:
        return SourceError(
            "redirect", f"status {status}, redirects are not followed", status=status
        )
    # Group statuses by class to keep metric cardinality low. The detail has the exact code.
    reason = "http_429" if status in (418, 429) else f"http_{status // 100}xx"
    detail = f"status {status}" + (f": {show(body)}" if body else "")
    retry_after_s = parse_retry_after_s(status, retry_after)
    return SourceError(reason, detail, retry_after_s=retry_after_s, status=status)


def _read_age_s(response: httpx.Response) -> int:
    """Return a response's age in seconds: the larger of its Age header and the time since Date.

    See RFC 9111, section 4.2.3.
    """
    age_header = re.match(r"\s*([0-9]+)", response.headers.get("age", ""))
    dated = read_date(response.headers.get("date", ""))
    apparent_s = 0.0 if dated is None else (datetime.now(UTC) - dated).total_seconds()
    return max(int(age_header[1][:DIGITS_MAX]) if age_header else 0, int(apparent_s))


async def _read_body(response: httpx.Response) -> bytes:
    try:
        return await read_body(response, BODY_BYTES_MAX)
    except BodyError as error:
        reason = "too_large" if isinstance(error, BodyTooLargeError) else "encoding"
        raise SourceError(reason, str(error)) from None
