"""The probe, metrics and status routes, and the ASGI app that combines route lists.

The app reports errors as RFC 9457 problem details.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, Protocol, cast

from prometheus_client import CollectorRegistry
from prometheus_client.exposition import CONTENT_TYPE_LATEST, generate_latest
from starlette.applications import Starlette
from starlette.exceptions import HTTPException
from starlette.middleware import Middleware
from starlette.middleware.cors import CORSMiddleware
from starlette.requests import Request
from starlette.responses import JSONResponse, Response
from starlette.routing import BaseRoute, Route
from starlette.types import ASGIApp
from uvicorn.middleware.proxy_headers import ProxyHeadersMiddleware

from gossip_price.adapters.rate_limiter import KeyedBuckets
from gossip_price.api.http.pacer import Pacer
from gossip_price.api.http.pacing import Pacing
from gossip_price.api.http.parameters import Parameters
from gossip_price.api.http.problems import handle_http_error, handle_internal_error
from gossip_price.api.http.rate_limit import DEFAULT_LIMITS, Limits, RateLimit, make_client_buckets
from gossip_price.api.http.security import SecurityHeaders


class Health(Protocol):
    """The health checks of a process. Each returns problem messages keyed by problem name."""

    def find_live_problems(self) -> Mapping[str, str]:
        """Return the reasons to restart this process. Empty while it makes progress."""

    def find_ready_problems(self) -> Mapping[str, str]:
        """Return the reasons why this process is not ready. Empty if it is ready."""


def make_probe_routes(health: Health) -> list[BaseRoute]:
    """Return the `/livez` and `/readyz` routes.

    Each responds with 200 and `{"status":"ok"}`, or with 503 and the problems by name.
    """

    async def livez(_request: Request) -> Response:
        return _make_response(health.find_live_problems(), "dead")

    async def readyz(_request: Request) -> Response:
        return _make_response(health.find_ready_problems(), "unready")

    return [Route("/livez", livez, methods=["GET"]), Route("/readyz", readyz, methods=["GET"])]


def make_metrics_routes(registry: CollectorRegistry) -> list[BaseRoute]:
    """Return the `/metrics` route, which serves `registry` in the Prometheus text format.

    Metrics are collected on the event loop's thread, where they are also updated.
    """

    async def metrics(_request: Request) -> Response:
        # Set the header directly, because Starlette would add a second charset to `media_type`.
        return Response(generate_latest(registry), headers={"content-type": CONTENT_TYPE_LATEST})

    return [Route("/metrics", metrics, methods=["GET"])]


def make_status_routes(get_status: Callable[[], Mapping[str, Any]]) -> list[BaseRoute]:
    """Return the `/api/v1/status` route, which serves the result of `get_status` as JSON."""

    async def status(request: Request) -> Response:
        Parameters(request, ())
        return JSONResponse(dict(get_status()), headers={"cache-control": "no-store"})

    return [Route("/api/v1/status", status, methods=["GET"])]


def make_app(
    routes: Iterable[BaseRoute],
    *,
    cors_origins: Sequence[str] = (),
    limits: Limits = DEFAULT_LIMITS,
    limiter: KeyedBuckets | None = None,
    pacer: Pacer | None = None,
) -> ASGIApp:
    """Build the ASGI app for `routes`, with pacing, rate limiting and security headers.

    The first matching route handles a request. `cors_origins` are the origins that may read
    responses in a browser, and "*" allows all. `limiter` and `pacer` default to new ones.
    """
    middleware = [
        # Pacing comes first so that it also slows a client that ignores 429 responses.
        Middleware(Pacing, pacer=pacer or Pacer(), limits=limits),
        Middleware(RateLimit, limiter=limiter or make_client_buckets(limits=limits)),
    ]
    if limits.trusted_proxies:
        # uvicorn types the ASGI interface more narrowly than Starlette.
        proxies = cast("Callable[..., ASGIApp]", ProxyHeadersMiddleware)
        middleware.insert(0, Middleware(proxies, trusted_hosts=list(limits.trusted_proxies)))
    if cors_origins:
        cors = Middleware(
            CORSMiddleware,
            allow_origins=cors_origins,
            allow_methods=("GET", "HEAD"),
            # Event stream clients that are built on fetch() send the first two, and a Hermes client
            # that still has Pyth's API key sends the last, which is ignored.
            allow_headers=("Last-Event-ID", "Cache-Control", "If-None-Match", "Authorization"),
            expose_headers=("Retry-After", "ETag"),
        )
        # CORS wraps the limits so that cross-origin pages can read 429 responses.
        middleware.insert(0, cors)
    app = Starlette(
        routes=list(routes),
        middleware=middleware,
        exception_handlers={HTTPException: handle_http_error, Exception: handle_internal_error},
    )
    # Do not redirect /livez/ to /livez: the target would be built from the untrusted Host header.
    app.router.redirect_slashes = False
    return SecurityHeaders(app)


def _make_response(problems: Mapping[str, str], failure_status: str) -> Response:
    headers = {"cache-control": "no-store"}
    if problems:
        body = {"status": failure_status, "problems": dict(problems)}
        return JSONResponse(body, status_code=503, headers=headers)
    return JSONResponse({"status": "ok"}, headers=headers)
