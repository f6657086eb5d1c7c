"""The response of a server-sent event stream, with a write timeout and keepalives.

Starlette's streaming responses would wait forever for a client that does not read.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Final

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
    """An open event stream. Its methods raise TooSlowError if the client does not read."""

    def __init__(self, send: Send, wakeup: asyncio.Event, disconnected: asyncio.Task[None]) -> None:
        self._send = send
        self._wakeup = wakeup
        self._disconnected = disconnected
        self._written_s = asyncio.get_running_loop().time()

    @property
    def is_open(self) -> bool:
        """Whether the client is still connected."""
        return not self._disconnected.done()

    async def write(self, data: bytes, *, is_last: bool = False) -> None:
        """Wait until earlier data has drained, then send `data`, which may be empty."""
        message = {"type": "http.response.body", "body": data, "more_body": not is_last}
        await _send(self._send, message)
        if data:
            self._written_s = asyncio.get_running_loop().time()

    async def wait(self) -> None:
        """Wait for the wakeup event or a disconnect, and send keepalives meanwhile."""
        while self.is_open:
            # Wakeups that lead to no data must not postpone the keepalive.
            due_s = self._written_s + KEEPALIVE_S
            if asyncio.get_running_loop().time() < due_s:
                try:
                    async with asyncio.timeout_at(due_s):
                        await self._wakeup.wait()
                except TimeoutError:
                    pass
                else:
                    return
            await self.write(_KEEPALIVE)
            if self._wakeup.is_set():
                return


@asynccontextmanager
async def open_stream(
    scope: Scope, receive: Receive, send: Send, wakeup: asyncio.Event
) -> AsyncIterator[Stream]:
    """Start the response. A disconnect sets `wakeup`, and TooSlowError resets the connection."""
    disconnected = asyncio.create_task(_wait_for_disconnect(receive, wakeup))
    try:
        await send(_START)
        yield Stream(send, wakeup, disconnected)
    except TooSlowError:
        abort = scope.get("state", {}).get("abort")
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
