"""Placeholder routes for bootstrap nodes, which only help peers connect and have no prices."""

from __future__ import annotations

from typing import Final

from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import BaseRoute, Route

from gossip_price.api.http.problems import ProblemError

_PATHS: Final = (
    "/api/v1/epochs",
    "/api/v1/prices",
    "/api/v1/prices/latest",
    "/api/v1/prices/stream",
    "/api/v1/prices/at",
    "/api/v1/prices/{id}",
    "/api/v1/candles",
    "/api/v1/pairs",
    "/api/v1/rounds",
    "/api/v1/events",
    "/api/v1/sources",
    "/hermes/{path:path}",
)


def make_absent_routes() -> list[BaseRoute]:
    """Return routes that respond with 404 and refer the client to a member or listener."""

    async def absent(_request: Request) -> Response:
        raise ProblemError(404, "a bootstrap node has no price data; query a member or a listener")

    return [Route(path, absent, methods=["GET"]) for path in _PATHS]
