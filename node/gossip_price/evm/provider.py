"""JSON-RPC over HTTP, with limits on time and size and with errors that never quote the URL."""

from __future__ import annotations

import itertools
import os
import ssl
import time
from typing import Any, Final

import httpx
import msgspec

from gossip_price.adapters.http_body import (
    ACCEPT_ENCODING,
    BODY_BYTES_MAX,
    DISCONNECTS,
    USER_AGENT,
    Body,
    BodyError,
    parse_retry_after_s,
)
from gossip_price.adapters.http_client import make_standard_tls, suggest_ca
from gossip_price.adapters.node_api import parse_url
from gossip_price.adapters.rpc_errors import Cause, ResponseError, RpcError
from gossip_price.parsing.redaction import redact_url

_TIMEOUT_S: Final = 10
#: The limit for each of a host's addresses, which are tried in turn, and for the TLS handshake.
#: It leaves time for TCP to retransmit twice.
_CONNECT_TIMEOUT_S: Final = 4


class BoundedProvider:
    """Retries only after a disconnect. Raises ValueError if the URL or environment is invalid."""

    def __init__(self, url: str) -> None:
        parse_url(url)
        self.url = url
        self._ids = itertools.count()
        try:
            self._tls = make_standard_tls(os.environ.get("REQUESTS_CA_BUNDLE"))
            self._client = _make_client(self._tls)
        except (ImportError, OSError, ValueError, httpx.InvalidURL) as error:
            raise ValueError(
                f"cannot use the environment's proxy or CA settings ({type(error).__name__}); check"
                " HTTPS_PROXY, ALL_PROXY, SSL_CERT_FILE and REQUESTS_CA_BUNDLE"
            ) from None

    def close(self) -> None:
        """Close the connections."""
        self._client.close()

    def make_request(self, method: str, params: list[object]) -> dict[str, Any]:
        """Return the decoded response. Raises RpcError if there is no JSON-RPC response."""
        call = {"jsonrpc": "2.0", "method": method, "params": params, "id": next(self._ids)}
        request = msgspec.json.encode(call)
        try:
            try:
                response, body = self._post(request)
            except DISCONNECTS:
                response, body = self._post(request)
        except BodyError as error:
            raise RpcError(Cause.UNAVAILABLE, redact_url(str(error), self.url)) from None
        except (httpx.HTTPError, httpx.InvalidURL, OSError, UnicodeError) as error:
            if isinstance(error, httpx.ConnectError | httpx.ConnectTimeout):
                # A failed TLS handshake through a proxy would stay in the pool for ever.
                self._client.close()
                self._client = _make_client(self._tls)
            # Only the operating system's message is certain not to quote the peer.
            reason = f": {error}" if isinstance(error, httpx.NetworkError) else ""
            detail = redact_url(f"{type(error).__name__}{reason}", self.url)
            raise RpcError(Cause.UNAVAILABLE, detail + suggest_ca(error)) from None
        status = response.status_code
        try:
            decoded = msgspec.json.decode(body)
        except (msgspec.MsgspecError, ValueError, RecursionError):
            decoded = None
        if not isinstance(decoded, dict):
            detail = "the response is not JSON-RPC" if status == 200 else f"status {status}"
            raise ResponseError(Cause.UNAVAILABLE, detail)
        return decoded

    def _post(self, request: bytes) -> tuple[httpx.Response, bytes]:
        with self._client.stream("POST", self.url, content=request) as response:
            # Only the body is timed here, because unreachable addresses may have delayed it.
            deadline = time.monotonic() + _TIMEOUT_S
            _check_status(response)
            body = Body(response, BODY_BYTES_MAX)
            for chunk in response.iter_raw():
                body.add(chunk)
                if time.monotonic() > deadline:
                    raise RpcError(Cause.UNAVAILABLE, f"no complete response within {_TIMEOUT_S} s")
        return response, body.finish()


def _make_client(tls: ssl.SSLContext) -> httpx.Client:
    return httpx.Client(
        headers={"content-type": "application/json", "user-agent": USER_AGENT, **ACCEPT_ENCODING},
        verify=tls,
        follow_redirects=True,
        max_redirects=3,
        event_hooks={"response": [_drop_redirect_body]},
        timeout=httpx.Timeout(_TIMEOUT_S, connect=_CONNECT_TIMEOUT_S),
        limits=httpx.Limits(keepalive_expiry=30),
    )


def _drop_redirect_body(response: httpx.Response) -> None:
    """Keep httpx from reading and decompressing a redirect's body, which it does without limit."""
    if response.has_redirect_location and isinstance(response.stream, httpx.SyncByteStream):
        response.stream.close()
        response.stream = httpx.ByteStream(b"")


def _check_status(response: httpx.Response) -> None:
    """Raise RpcError for a status whose meaning does not depend on the body."""
    status = response.status_code
    if status == 429:
        wait_s = parse_retry_after_s(status, response.headers.get("retry-after", ""))
        raise RpcError(Cause.RATE_LIMITED, "rate limited (status 429)", retry_after_s=wait_s)
    if status == 413:
        raise RpcError(Cause.TOO_LARGE, "the request is too large (status 413)")
    if status in (401, 403):
        raise RpcError(Cause.UNAVAILABLE, f"status {status}")
