"""Make one HTTP request with limits on time and body size.

Failures are raised with a reason code. The caller decides whether to retry.
"""

from __future__ import annotations

import asyncio
import re
import ssl
from collections.abc import Mapping
from contextlib import aclosing
from datetime import UTC, datetime
from functools import lru_cache
from typing import Final, NamedTuple

import httpx

from gossip_price.adapters.http_body import (
    BODY_BYTES_MAX,
    DIGITS_MAX,
    BodyError,
    BodyTooLargeError,
    find_cause,
    parse_retry_after_s,
    read_body,
    read_date,
    read_error_body,
)
from gossip_price.adapters.http_client import (
    SOURCE_CA_FIX,
    LeanClient,
    make_tls,
    make_transport,
    suggest_ca,
)
from gossip_price.adapters.sources.response import show
from gossip_price.pricing.quotes import SourceError
from gossip_price.pricing.reasons import Reason

#: Every round requests the same URLs.
_parse_url: Final = lru_cache(maxsize=64)(httpx.URL)


class Fetched(NamedTuple):
    """A response body and the response's age in seconds, from its Age or Date header."""

    body: bytes
    age_s: int


def make_client(proxy: str | None = None, tls: ssl.SSLContext | None = None) -> httpx.AsyncClient:
    """Return an HTTP client for `fetch`. Raises ValueError if the `proxy` URL is invalid.

    The client ignores proxy, certificate and netrc settings in the environment, so that a variable
    meant for another program cannot change where prices come from. It does not follow redirects.
    The preset sources respond directly, so a redirect means a consent page, a captive portal or a
    moved endpoint, and an administrator should investigate.
    """
    return LeanClient(make_transport(proxy, tls or make_tls()))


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
                    body = await read_error_body(response, BODY_BYTES_MAX, timeout_s)
                    retry_after = response.headers.get("retry-after", "")
                    raise explain_status(response.status_code, body, retry_after)
                # Content-Type is ignored, because servers label JSON inconsistently. A body that is
                # not JSON fails to parse later.
                return Fetched(await _read_body(response), _read_age_s(response))
    except TimeoutError:
        raise SourceError(Reason.TIMEOUT, f"no complete response within {timeout_s:g} s") from None
    except httpx.TransportError as error:
        reason = Reason.PROTOCOL if isinstance(error, httpx.ProtocolError) else Reason.CONNECTION
        raise SourceError(reason, _explain(error)) from error
    except OSError as error:
        # httpx wraps TLS errors during the handshake, but not those that occur later.
        raise SourceError(Reason.CONNECTION, f"{type(error).__name__}: {error}") from error
    except (httpx.HTTPError, httpx.InvalidURL, UnicodeError) as error:
        raise SourceError(Reason.REQUEST, type(error).__name__) from error


def _explain(error: httpx.TransportError) -> str:
    """Describe a transport error by its underlying socket or TLS error, without the URL."""
    # Unlike httpx's message, the OS error names the address, which may be the proxy's.
    message = str(find_cause(error)) + suggest_ca(error, SOURCE_CA_FIX)
    return f"{type(error).__name__}: {message}" if message else type(error).__name__


def explain_status(status: int, body: bytes, retry_after: str) -> SourceError:
    """Return the error for an HTTP status, with a body excerpt and the Retry-After delay."""
    if 300 <= status < 400:
        return SourceError(
            Reason.REDIRECT, f"status {status}, redirects are not followed", status=status
        )
    detail = f"status {status}" + (f": {show(body)}" if body else "")
    retry_after_s = parse_retry_after_s(status, retry_after)
    return SourceError(_classify_status(status), detail, retry_after_s=retry_after_s, status=status)


def _classify_status(status: int) -> Reason:
    """Group statuses by class to keep metric cardinality low."""
    if status in (418, 429):
        return Reason.HTTP_429
    if status < 300:
        return Reason.HTTP_2XX
    return Reason.HTTP_4XX if status < 500 else Reason.HTTP_5XX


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
        reason = Reason.TOO_LARGE if isinstance(error, BodyTooLargeError) else Reason.ENCODING
        raise SourceError(reason, str(error)) from None
