"""The URLs for uptime monitors: `/api/v1/health` and `/api/v1/alerts`."""

from __future__ import annotations

from collections.abc import Callable, Sequence

import msgspec
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import BaseRoute, Route

from gossip_price.api.http.problems import ProblemError
from gossip_price.formats.responses.network import NetworkFault, NetworkHealth


def make_monitor_routes(
    list_faults: Callable[[], list[NetworkFault]], list_alerts: Callable[[], list[str]] = list
) -> list[BaseRoute]:
    """Return both routes. They are separate so that a long warning cannot hide an outage."""
    return [
        _make_route("/api/v1/health", lambda: [fault.text for fault in list_faults()]),
        _make_route("/api/v1/alerts", list_alerts),
    ]


def _make_route(path: str, list_reasons: Callable[[], Sequence[str]]) -> Route:
    async def check(_request: Request) -> Response:
        # The query is not checked, because monitors add parameters to bypass caches.
        if reasons := list_reasons():
            raise ProblemError(503, "; ".join(reasons), headers={"retry-after": "60"})
        body = msgspec.json.encode(NetworkHealth(health="healthy"))
        return Response(body, media_type="application/json", headers={"cache-control": "no-store"})

    return Route(path, check, methods=["GET"])
