"""The reference server: Starlette on uvicorn, returning constant bodies.

The arguments are its port and the seconds between the events of a stream.
"""

from __future__ import annotations

import asyncio
import sys
import time
from collections.abc import AsyncIterator
from functools import cache

import uvicorn
from starlette.applications import Starlette
from starlette.requests import Request
from starlette.responses import Response, StreamingResponse
from starlette.routing import Route

_wakeups: list[asyncio.Event] = []


@cache
def _make_body(size: int) -> bytes:
    return b"event: prices\n".ljust(size - 2, b"x") + b"\n\n"


async def _respond(request: Request) -> Response:
    return Response(_make_body(request.path_params["size"]), media_type="application/json")


async def _stream(request: Request) -> Response:
    async def send_events() -> AsyncIterator[bytes]:
        _wakeups.append(wakeup := asyncio.Event())
        while True:
            yield _make_body(request.path_params["size"])
            await wakeup.wait()
            wakeup.clear()

    return StreamingResponse(send_events(), media_type="text/event-stream")


async def _serve(port: int, interval_s: int) -> None:
    app = Starlette(routes=[Route("/{size:int}", _respond), Route("/stream/{size:int}", _stream)])
    config = uvicorn.Config(
        app, port=port, http="h11", log_level="error", server_header=False, date_header=False
    )
    serving = asyncio.create_task(uvicorn.Server(config).serve())
    while not serving.done():
        await asyncio.sleep(interval_s - time.time() % interval_s)
        for wakeup in _wakeups:
            wakeup.set()


if __name__ == "__main__":
    asyncio.run(_serve(*map(int, sys.argv[1:])))
