"""Per-client rate limiting of the HTTP API, with status 429 for requests over the limit.

A client is an IPv4 address or an IPv6 /64, the usual allocation for one customer.
X-Forwarded-For counts only from a trusted proxy, because any client can set it.
"""

from __future__ import annotations

import math
import time
from collections.abc import Callable
from functools import lru_cache
from ipaddress import IPv6Address, ip_address
from typing import Final, NamedTuple

from starlette.datastructures import Headers
from starlette.types import ASGIApp, Receive, Scope, Send

from gossip_price.adapters.rate_limiter import KeyedBuckets
from gossip_price.api.http.problems import make_problem
from gossip_price.parsing.api_limits import RATE_DEFAULT, STREAMS_DEFAULT

#: The default sustained requests per second. `pacing` separately limits the time that they take.
RATE: Final = RATE_DEFAULT
#: Minimum burst size. After a restart, every event subscriber may reconnect from behind one address
#: and reload the dashboard.
BURST: Final = 512
#: Above that minimum, the burst is this many seconds of the rate.
BURST_S: Final = 25
#: Number of clients to track, which bounds the limiter's memory.
CLIENTS_MAX: Final = 4_096

#: Longer than any address. A proxy can forward arbitrary text in place of one.
_HOST_CHARS_MAX: Final = 64
_PREFIXES: Final = ("/api/v1/", "/hermes/", "/evidence/")
#: The operator and uptime monitors need a response even during a flood from their address.
_EXEMPT: Final = frozenset({"/api/v1/status", "/api/v1/health", "/api/v1/alerts"})


class Limits(NamedTuple):
    """The configurable limits of the API, and the proxies that say which client they apply to."""

    rate: int = RATE
    streams_max: int = STREAMS_DEFAULT
    trusted_proxies: tuple[str, ...] = ()

    @property
    def burst(self) -> int:
        """How many requests one client may send at once, and how many streams it may hold."""
        return max(BURST, BURST_S * self.rate)


DEFAULT_LIMITS: Final = Limits()


def make_client_buckets(
    now_s: Callable[[], float] = time.monotonic, limits: Limits = DEFAULT_LIMITS
) -> KeyedBuckets:
    """Create the API's per-client rate limiter."""
    return KeyedBuckets(limits.rate, limits.burst, CLIENTS_MAX, now_s)


class RateLimit:
    """ASGI middleware that rejects API requests from clients over their rate limit."""

    def __init__(self, app: ASGIApp, limiter: KeyedBuckets) -> None:
        self._app = app
        self._limiter = limiter

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Handle one request."""
        app = self._app
        if scope["path"].startswith(_PREFIXES) and scope["path"] not in _EXEMPT:
            bucket = self._limiter.get(find_client(scope))
            if not bucket.take(1):
                retry_s = max(1, math.ceil(bucket.get_delay_s(1)))
                detail = f"rate limit of {bucket.rate:g} requests per second exceeded"
                app = make_problem(
                    429,
                    f"{detail}; retry in {retry_s} s{explain_ignored_proxy(scope)}",
                    headers={"retry-after": str(retry_s)},
                )
        await app(scope, receive, send)


def explain_ignored_proxy(scope: Scope) -> str:
    """Return a sentence to append to a refusal if the request's X-Forwarded-For was ignored."""
    forwarded = ",".join(Headers(scope=scope).getlist("x-forwarded-for"))
    if not forwarded or _get_host(scope) in forwarded:
        return ""
    return ". All clients of this proxy share the limit, because it is not in GP_TRUSTEDPROXIES"


def find_client(scope: Scope) -> str:
    """Return the rate limit key for a request's client address."""
    return _make_key(_get_host(scope).partition("%")[0][:_HOST_CHARS_MAX])


@lru_cache(maxsize=CLIENTS_MAX)
def _make_key(host: str) -> str:
    try:
        address = ip_address(host)
    except ValueError:
        return host
    if isinstance(address, IPv6Address):
        mapped = address.ipv4_mapped
        return str(mapped) if mapped is not None else address.exploded[:19]
    return host


def _get_host(scope: Scope) -> str:
    host: str = (scope.get("client") or ("", 0))[0]
    return host
