"""Outgoing HTTP connections: the certificate authorities that they trust, and their proxy."""

from __future__ import annotations

import os
import ssl
import sys
from functools import lru_cache
from http.cookiejar import CookieJar, DefaultCookiePolicy
from pathlib import Path
from typing import Any, Final

import httpx

from gossip_price.adapters.http_body import ACCEPT_ENCODING, USER_AGENT, find_cause
from gossip_price.system.authorities import load_authorities
from gossip_price.system.user_files import UserFileError

CA_FIX: Final = "; set SSL_CERT_FILE to a PEM file that includes the server's CA"
SOURCE_CA_FIX: Final = "; to trust a private CA, set price.ca or GP_SOURCE_CAFILE"
_CA_FILES: Final = ("REQUESTS_CA_BUNDLE", "SSL_CERT_FILE")
#: OpenSSL's codes for a certificate that leads to no trusted CA.
_UNKNOWN_ISSUER: Final = (2, 18, 19, 20, 21)
_FAILED_TUNNELS_MAX: Final = 16


def make_tls(ca_file: Path | None = None) -> ssl.SSLContext:
    """Return a TLS context that trusts the public CAs and those in the PEM file `ca_file`.

    Raises OSError (including ssl.SSLError) if the file is unreadable or invalid.
    """
    context = httpx.create_ssl_context(trust_env=False)
    if ca_file is not None:
        load_authorities(context, ca_file)
        _allow_corporate_certificates(context)
    return context


def get_node_tls() -> ssl.SSLContext:
    """Return a shared TLS context that trusts the public CAs and those that the environment names.

    A variable may be meant for the chain alone or for another program. It therefore does not
    replace the public CAs, and an unusable one causes only a warning.
    """
    files = {path: name for name in _CA_FILES if (path := os.environ.get(name))}
    return _make_node_tls(tuple(files.items()), os.environ.get("SSL_CERT_DIR"))


@lru_cache(maxsize=1)
def _make_node_tls(files: tuple[tuple[str, str], ...], directory: str | None) -> ssl.SSLContext:
    context = make_tls()
    for path, name in files:
        try:
            load_authorities(context, Path(path))
        except UserFileError as error:
            # Most commands that contact nodes have no log.
            sys.stderr.write(f"gossip-price: warning: {name} is ignored: {error.reason}\n")
    if directory:
        context.load_verify_locations(capath=directory)
    if files or directory:
        _allow_corporate_certificates(context)
    return context


def make_standard_tls(bundle: str | None = None) -> ssl.SSLContext:
    """Return a TLS context in which `bundle`, SSL_CERT_FILE or SSL_CERT_DIR replaces all other CAs.

    Users of other HTTP clients expect this, and may rely on it to pin one CA. Raises OSError.
    """
    context = ssl.create_default_context(cafile=bundle) if bundle else httpx.create_ssl_context()
    if bundle or os.environ.get("SSL_CERT_FILE") or os.environ.get("SSL_CERT_DIR"):
        _allow_corporate_certificates(context)
    return context


def _allow_corporate_certificates(context: ssl.SSLContext) -> None:
    """Accept certificates without the key identifiers that Python requires by default."""
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT


def suggest_ca(error: BaseException, fix: str = CA_FIX) -> str:
    """Return `fix`, to append to the message of `error`, if an unknown CA caused it."""
    return fix if getattr(find_cause(error), "verify_code", 0) in _UNKNOWN_ISSUER else ""


def make_transport(proxy: str | None, tls: ssl.SSLContext) -> Transport:
    """Return a connection pool. Raises ValueError if the `proxy` URL is invalid."""
    proxy_config = None
    if proxy is not None:
        # httpx accepts a TLS context only for an https:// proxy.
        try:
            is_tls = httpx.URL(proxy).scheme == "https"
            proxy_config = httpx.Proxy(proxy, ssl_context=tls if is_tls else None)
        except httpx.InvalidURL as error:
            raise ValueError(f"invalid proxy URL: {error}") from None
    # The default keep-alive of 5 s is too short to reuse a connection between short rounds.
    limits = httpx.Limits(max_connections=64, max_keepalive_connections=16, keepalive_expiry=60)
    return Transport(verify=tls, proxy=proxy_config, limits=limits)


class Transport(httpx.AsyncHTTPTransport):
    """A connection pool that recovers from failed TLS handshakes through a proxy.

    httpcore counts such a tunnel as busy for ever, so a server's outage would fill the pool.
    """

    def __init__(self, *, proxy: httpx.Proxy | str | None, **options: Any) -> None:
        super().__init__(proxy=proxy, **options)
        self.__has_proxy = proxy is not None
        self.__failed_tunnels = 0

    async def handle_async_request(self, request: httpx.Request) -> httpx.Response:
        """Send a request, and return the response with its body unread."""
        if self.__failed_tunnels >= _FAILED_TUNNELS_MAX:
            self.__failed_tunnels = 0
            await self.aclose()  # empties the pool, which stays usable
        if self.__has_proxy:
            request.extensions["trace"] = self.__count_failure
        return await super().handle_async_request(request)

    async def __count_failure(self, event: str, _details: object) -> None:
        self.__failed_tunnels += event == "proxy.start_tls.failed"


class LeanClient(httpx.AsyncClient):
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
            timeout=None,  # httpx's timeout is per read; the caller limits the whole request
        )
        self.__transport = transport

    async def send(
        self, request: httpx.Request, *, stream: bool = False, **options: Any
    ) -> httpx.Response:
        """Send a request. A URL's user and password become basic authentication, as usual."""
        if not stream or options or request.url.userinfo or self.is_closed:
            return await super().send(request, stream=stream, **options)
        return await self.__transport.handle_async_request(request)
