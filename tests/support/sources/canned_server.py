"""A loopback HTTP server that sends exactly the bytes that a test specifies."""

from __future__ import annotations

import asyncio
import ssl
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, suppress
from pathlib import Path

from gossip_price.proofs.types import Now

Respond = Callable[[str, asyncio.StreamWriter], object]


def make_response(
    body: bytes | str, *, status: str = "200 OK", kind: str = "application/json", extra: str = ""
) -> bytes:
    data = body.encode() if isinstance(body, str) else body
    head = (
        f"HTTP/1.1 {status}\r\ncontent-type: {kind}\r\ncontent-length: {len(data)}\r\n{extra}\r\n"
    )
    return head.encode() + data


class CannedServer:
    """Serves each path's responses in order and then repeats the last one.

    A response is either bytes or an async function that writes to the stream, which allows slow or
    malformed responses. Each connection serves one request.
    """

    def __init__(self) -> None:
        self.url = ""
        self.heads: list[str] = []
        self._responses: dict[str, list[object]] = {}
        self._handlers: set[asyncio.Task[None]] = set()

    def serve(self, path: str, *responses: object) -> str:
        """Set the responses for `path` and return its URL."""
        self._responses[path] = list(responses)
        return self.url + path

    def count(self, path: str) -> int:
        return sum(head.split(" ")[1] == path for head in self.heads)

    async def _handle(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        task = asyncio.current_task()
        assert task is not None
        self._handlers.add(task)
        try:
            head = (await reader.readuntil(b"\r\n\r\n")).decode()
            self.heads.append(head)
            responses = self._responses[head.split(" ")[1]]
            response = responses.pop(0) if len(responses) > 1 else responses[0]
            if isinstance(response, bytes):
                writer.write(response)
                await writer.drain()
            else:
                assert callable(response)
                await response(writer)
        except (ConnectionError, asyncio.IncompleteReadError, asyncio.CancelledError):
            pass  # expected when the client disconnects or the test ends
        finally:
            writer.close()
            with suppress(ConnectionError):
                await writer.wait_closed()
            self._handlers.discard(task)

    @classmethod
    @asynccontextmanager
    async def start(cls, certificate: Path | None = None) -> AsyncIterator[CannedServer]:
        """Run the server for the duration of the block, with TLS if a certificate is given."""
        canned = cls()
        context = None
        if certificate is not None:
            context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
            context.load_cert_chain(certificate)
        server = await asyncio.start_server(canned._handle, "127.0.0.1", 0, ssl=context)
        port = server.sockets[0].getsockname()[1]
        canned.url = f"{'https' if context else 'http'}://127.0.0.1:{port}"
        try:
            yield canned
        finally:
            server.close()
            handlers = list(canned._handlers)
            for task in handlers:
                task.cancel()
            await asyncio.gather(*handlers, return_exceptions=True)
            await server.wait_closed()


class ManualClock:
    """A clock that changes only when a test sets it."""

    def __init__(self, wall_ms: int, mono_ms: int = 0) -> None:
        self.wall_ms = wall_ms
        self.mono_ms = mono_ms

    def now(self) -> Now:
        return Now(self.wall_ms, self.mono_ms)
