"""A stream of py-libp2p's Yamux, with a fixed receive window and a bounded send queue.

The library's own `read` grows the window to 16 MiB and sends an update for every call, and its
`write` polls while the peer's window is closed. Neither notices a reset until it is called.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import suppress
from typing import Any, Protocol

import trio
from libp2p.network.stream.exceptions import StreamEOF
from libp2p.stream_muxer.exceptions import MuxedStreamError

from gossip_price.adapters.libp2p import stack
from gossip_price.adapters.libp2p.library.guest import Tasks
from gossip_price.adapters.libp2p.library.tcp import Socket
from gossip_price.adapters.libp2p.limits import HALF_CLOSE_TIMEOUT_S, SEND_QUEUE_MAX, WINDOW_BYTES


class Session(stack.Session, Protocol):
    """What a stream and its readers need from the connection that carries it."""

    socket: Socket
    streams: dict[int, Stream]
    tasks: Tasks
    writers: Tasks

    async def pause(self) -> None:
        """Let other tasks run, and wait while the peer is over its CPU limit."""


class Stream:
    """One stream. `read` and `drain` are for asyncio tasks, and `TrioStream` is for trio tasks."""

    def __init__(self, session: Session, inner: Any) -> None:
        self.session = session
        self.inner = inner
        self._unread = bytearray()
        self._consumed = 0  # bytes consumed since the last window update
        self._send_queue = bytearray()
        self._writer: trio.CancelScope | None = None
        self._waiters: set[Callable[[], None]] = set()
        #: The reason for closing, or None while the stream is open.
        self.reason: str | None = None
        #: Called once when the stream closes.
        self.on_closed: Callable[[], None] = lambda: None
        if self._is_current():
            self._unread = inner.conn.stream_buffers[inner.stream_id]
            session.streams[inner.stream_id] = self
            self.handle_frame()
        else:
            self.reason = "stream reset by the peer"

    def _is_current(self) -> bool:
        """Return False if the library has released the stream. The peer can then reuse its id."""
        return self.inner.conn.streams.get(self.inner.stream_id) is self.inner

    @property
    def unsent(self) -> int:
        """The number of bytes in the send queue."""
        return len(self._send_queue)

    @property
    def is_idle(self) -> bool:
        """Whether the stream is outbound, or its handler is waiting for the peer."""
        return bool(self.inner.is_initiator or self._waiters)

    def handle_frame(self) -> None:
        """React to a frame that the library has applied to this stream."""
        if self.inner.reset_received:
            self.end("stream reset by the peer")
        self._wake()

    # --- reading --------------------------------------------------------------------------------

    async def read(self, count: int) -> bytes:
        """Read exactly `count` bytes. Raises ConnectionError if the stream ends first."""
        data = bytearray()
        while len(data) < count:
            if (piece := self.take(count - len(data))) is None:
                await self._wait()
            elif not piece:
                raise ConnectionError("stream closed by the peer")
            else:
                data += piece
        return bytes(data)

    async def has_more(self) -> bool:
        """Wait for input, and return False if the peer closed its side without sending more."""
        while not self._unread:
            if self.take(0) is not None:
                return False
            await self._wait()
        return True

    def take(self, count: int) -> bytes | None:
        """Return up to `count` bytes, empty bytes after the last, or None if more may arrive.

        Raises ConnectionError if the stream was reset.
        """
        if not self._unread:
            if self.reason is not None:
                raise ConnectionError(self.reason)
            return b"" if self.inner.recv_closed else None
        data = bytes(self._unread[:count])
        del self._unread[:count]
        self._consumed += len(data)
        if self._consumed >= WINDOW_BYTES // 2 and self.reason is None:
            self.inner.recv_window += self._consumed
            self.session.writers.spawn(self.inner.send_window_update, self._consumed)
            self._consumed = 0
        return data

    # --- writing --------------------------------------------------------------------------------

    def write(self, data: bytes) -> bool:
        """Queue bytes for sending. Returns False if the stream is closed or its queue is full."""
        if self.reason is not None or len(self._send_queue) + len(data) > SEND_QUEUE_MAX:
            return False
        self._send_queue += data
        if self._writer is None:
            self._writer = self.session.writers.spawn(self._send)
        return True

    async def drain(self) -> None:
        """Wait until the send queue is empty. Raises ConnectionError if the stream closes first."""
        while not self.is_drained():
            await self._wait()

    def is_drained(self) -> bool:
        """Return whether the send queue is empty. Raises ConnectionError if it was discarded."""
        if self.reason is not None:
            raise ConnectionError(self.reason)
        return not self._send_queue

    async def _send(self) -> None:
        try:
            while self._send_queue:
                if count := min(len(self._send_queue), self.inner.send_window, WINDOW_BYTES):
                    await self.inner.write(bytes(self._send_queue[:count]))
                    del self._send_queue[:count]
                else:
                    await self.wait_in_trio()
        except MuxedStreamError:
            self.reset()
        self._writer = None
        self._wake()

    # --- closing --------------------------------------------------------------------------------

    def leave(self) -> None:
        """Close the stream in the background. See `TrioStream.close`."""
        self.session.writers.spawn(TrioStream(self).close)

    def reset(self) -> None:
        """Close both directions immediately."""
        self.end("stream reset")

    def end(self, reason: str) -> None:
        """Release the stream, and reset it unless both sides have closed it."""
        if self.reason is not None:
            return
        self.reason = reason
        self._send_queue.clear()
        if self._writer is not None:
            self._writer.cancel()
        if self.session.streams.get(self.inner.stream_id) is self:
            del self.session.streams[self.inner.stream_id]
        self.session.writers.spawn(self._release)
        self._wake()
        self.on_closed()

    async def _release(self) -> None:
        await self.inner.reset()
        muxer = self.inner.conn
        async with muxer.streams_lock:  # The library would keep unread data for over a minute.
            if self._is_current():
                for table in (muxer.streams, muxer.stream_buffers, muxer.stream_events):
                    del table[self.inner.stream_id]

    # --- waiting for a change -------------------------------------------------------------------

    async def _wait(self) -> None:
        await self._wait_for(asyncio.Event())

    async def wait_in_trio(self) -> None:
        """Wait in a trio task until the stream's state may have changed."""
        await self._wait_for(trio.Event())

    async def _wait_for(self, event: asyncio.Event | trio.Event) -> None:
        self._waiters.add(event.set)
        try:
            await event.wait()
        finally:
            self._waiters.discard(event.set)

    def _wake(self) -> None:
        while self._waiters:
            self._waiters.pop()()


class TrioStream:
    """A stream with the interface that the library's protocols expect."""

    metric_send_channel = None

    def __init__(self, stream: Stream) -> None:
        self.stream = stream
        self.muxed_conn = stream.inner.conn

    async def read(self, count: int = WINDOW_BYTES) -> bytes:
        """Read up to `count` bytes, within the peer's CPU limit. Raises StreamEOF at the end."""
        await self.stream.session.tasks.throttle()
        while (data := self.stream.take(count)) is None:
            await self.stream.wait_in_trio()
        if count and not data:
            raise StreamEOF
        return data

    async def write(self, data: bytes) -> None:
        """Send bytes, and wait until the peer's window has taken them."""
        self.stream.write(data)
        while not self.stream.is_drained():
            await self.stream.wait_in_trio()

    async def close(self) -> None:
        """Send the queued bytes and half-close. Reset if the peer does not close in time."""
        stream = self.stream
        with trio.move_on_after(HALF_CLOSE_TIMEOUT_S), suppress(ConnectionError):
            while not stream.is_drained():
                await stream.wait_in_trio()
            await stream.inner.close()
            while not stream.inner.closed and stream.reason is None:
                await stream.wait_in_trio()
        stream.end("stream closed")

    async def reset(self) -> None:
        """Close both directions immediately."""
        self.stream.reset()

    def get_remote_address(self) -> tuple[str, int]:
        """Return the peer's IP address and port."""
        return self.stream.session.socket.get_remote_address()
