"""The response of a server-sent event stream, with a write timeout and keepalives.

Starlette's streaming responses would wait forever for a client that does not read.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import asynccontextmanager
from typing import Any, Final

from starlette.types import Message, Receive, Scope, Send

#: Idle time before a keepalive comment is sent. Proxies close connections that are idle for 60 s,
#: and a write also detects a dead client.
KEEPALIVE_S: Final = 15.0
#: Timeout for a write to drain from the 64 KiB send buffer into the kernel's buffer.
SEND_TIMEOUT_S: Final = 10.0
#: The field that sets how long a browser waits before it reconnects, in milliseconds.
RETRY_FIELD: Final = "retry: 2000\n"
#: The response headers when the subscriber limit is reached.
FULL_HEADERS: Final = {"retry-after": "10"}
_KEEPALIVE: Final = b": keepalive\n\n"
_START: Final[Message] = {
    "type": "http.response.start",
    "status": 200,
    "headers": [
        (b"content-type", b"text/event-stream; charset=utf-8"),
        (b"cache-control", b"no-store"),
        # Stop nginx from buffering the stream.
        (b"x-accel-buffering", b"no"),
    ],
}


class TooSlowError(Exception):
    """The client does not keep up with the stream."""


class Stream:
    """An open event stream. `write` and `wait` raise TooSlowError if the client does not read.

    `hooks` are those of the connection in `api/http/server.py`. Without them, it is always blocked.
    """

    def __init__(
        self,
        send: Send,
        wakeup: asyncio.Event,
        disconnected: asyncio.Task[None],
        hooks: Mapping[str, Any],
    ) -> None:
        self._send = send
        self.wakeup = wakeup
        self._disconnected = disconnected
        self._hooks = hooks
        #: Returns whether a write may have to wait for the client.
        self.is_blocked: Callable[[], bool] = hooks.get("is_blocked", lambda: True)
        self._loop = asyncio.get_running_loop()
        self._written_s = self._loop.time()
        self._timer: asyncio.TimerHandle | None = None

    @property
    def is_open(self) -> bool:
        """Whether the client is still connected."""
        return not self._disconnected.done()

    async def write(self, data: bytes, *, is_last: bool = False) -> None:
        """Wait until earlier data has drained, then send `data`, which may be empty."""
        message = {"type": "http.response.body", "body": data, "more_body": not is_last}
        await _send(self._send, message)
        if data:
            self._written_s = self._loop.time()

    def write_now(self, data: bytes) -> None:
        """Send `data` at once. The stream must be open and not blocked."""
        self._hooks["write"](data)
        self._written_s = self._loop.time()

    async def wait(self) -> None:
        """Wait for `wakeup`. A disconnect also sets it, as does a keepalive, which this sends."""
        self._watch_silence()
        try:
            await self.wakeup.wait()
        finally:
            if self._timer is not None:
                self._timer.cancel()
        if self._loop.time() >= self._written_s + KEEPALIVE_S:
            await self.write(_KEEPALIVE)

    def _watch_silence(self) -> None:
        """Set `wakeup` once a keepalive is due. Writes by another task postpone it meanwhile."""
        due_s = self._written_s + KEEPALIVE_S
        if self._loop.time() < due_s and self.is_open:
            self._timer = self._loop.call_at(due_s, self._watch_silence)
        else:
            self.wakeup.set()


@asynccontextmanager
async def open_stream(
    scope: Scope, receive: Receive, send: Send, wakeup: asyncio.Event
) -> AsyncIterator[Stream]:
    """Start the response. A disconnect sets `wakeup`, and TooSlowError resets the connection."""
    disconnected = asyncio.create_task(_wait_for_disconnect(receive, wakeup))
    hooks = scope.get("state", {})
    try:
        await send(_START)
        yield Stream(send, wakeup, disconnected, hooks)
    except TooSlowError:
        abort = hooks.get("abort")
        if abort is not None:
            abort()
            await disconnected
    finally:
        disconnected.cancel()


async def send_head(send: Send) -> None:
    """Respond to a HEAD request with the headers of a stream."""
    await send(_START)
    await send({"type": "http.response.body", "body": b""})


async def _send(send: Send, message: Message) -> None:
    try:
        async with asyncio.timeout(SEND_TIMEOUT_S):
            await send(message)
    except TimeoutError:
        raise TooSlowError from None


async def _wait_for_disconnect(receive: Receive, wakeup: asyncio.Event) -> None:
    while (await receive())["type"] != "http.disconnect":
        pass
    wakeup.set()
