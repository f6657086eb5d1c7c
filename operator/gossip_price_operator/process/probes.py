"""The operator's HTTP endpoints: `/livez`, `/readyz` and `/metrics`.

Liveness fails only for what a restart fixes: a stuck reconciliation or a dead watch. Readiness also
fails while the API server does not respond or any watch fails. The operator has no Service, so an
unready replica keeps working. A standby replica passes both.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Final

from aiohttp import web
from prometheus_client import CollectorRegistry
from prometheus_client.exposition import CONTENT_TYPE_LATEST, generate_latest

#: Readiness fails after this long without an API response. Liveness does not, since a restart would
#: not help.
API_SILENCE_MAX_S: Final = 90.0


def make_probes(
    find_live_problem: Callable[[float], str | None],
    get_last_response_s: Callable[[], float],
    registry: CollectorRegistry,
    find_watch_problem: Callable[[], str | None] = lambda: None,
) -> web.Application:
    """Return the HTTP application that serves the probes and the metrics in `registry`.

    `find_live_problem` takes the event loop time and returns why liveness fails, or None.
    `get_last_response_s` returns the loop time of the last API response. `find_watch_problem`
    returns why the watches are failing, or None.
    """

    async def livez(_request: web.Request) -> web.Response:
        problem = find_live_problem(asyncio.get_running_loop().time())
        return _make_response(problem)

    async def readyz(_request: web.Request) -> web.Response:
        silent_s = asyncio.get_running_loop().time() - get_last_response_s()
        silent = f"the API server has not responded for {silent_s:.0f} s"
        return _make_response(silent if silent_s > API_SILENCE_MAX_S else find_watch_problem())

    async def metrics(_request: web.Request) -> web.Response:
        return web.Response(
            body=generate_latest(registry), headers={"Content-Type": CONTENT_TYPE_LATEST}
        )

    app = web.Application()
    app.add_routes(
        [web.get("/livez", livez), web.get("/readyz", readyz), web.get("/metrics", metrics)]
    )
    return app


def _make_response(problem: str | None) -> web.Response:
    if problem is None:
        return web.json_response({"status": "ok"})
    return web.json_response({"status": "failing", "problem": problem}, status=503)
