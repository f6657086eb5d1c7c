"""The Yamux stream multiplexer with per-stream flow control, following HashiCorp's specification.

Received data is dispatched synchronously, without tasks or locks, so gossip handles a frame in the
call that read it from the socket. A peer that exceeds a receive window or does not read our output
is disconnected. A stream that exceeds a limit of our own, which the peer cannot know, is reset.
"""

from __future__ import annotations

import asyncio
import struct
import time
from collections.abc import Callable
from typing import Final, Self

from gossip_price.adapters.libp2p.builtin.channel import Channel, ReadBuffer
from gossip_price.adapters.libp2p.limits import (
    ACTIVE_PING_CHECKS,
    HALF_CLOSE_TIMEOUT_S,
    SEND_QUEUE_MAX,
    STREAMS_MAX,
    UNREAD_BYTES_MAX,
    WINDOW_BYTES,
    ProtocolError,
)
from gossip_price.adapters.rate_limiter import LeakyBucket
from gossip_price.network.multiaddrs import Address

PROTOCOL: Final = "/yamux/1.0.0"
_HEADER: Final = struct.Struct("!BBHII")  # version, type, flags, stream id, length
_DATA, _WINDOW, _PING, _GO_AWAY = range(4)
# The flags of a frame.
_SYN = 1
_ACK = 2
_FIN = 4
_RST = 8
# The codes of a Go Away frame.
_NORMAL = 0
_PROTOCOL_ERROR = 1
#: A busy piped stream, whose input is never buffered here, gets this window, so that a large gossip
#: message does not wait a round trip for each window update.
PIPED_WINDOW_BYTES: Final = 1024 * 1024
#: The largest data frame body that fits into one Noise message with its header.
_FRAME_BYTES: Final = 65_519 - _HEADER.size
#: Large reads proceed in steps, so that window updates are sent before the window is exhausted.
_STEP_BYTES: Final = WINDOW_BYTES // 4
#: Maximum frames in one socket read (up to 256 KiB). More indicates an attempt to exhaust the CPU
#: with tiny frames.
FRAMES_MAX: Final = 8192
#: CPU time charged to the peer per inbound stream, for its task and protocol negotiation.
STREAM_COST_S: Final = 0.002
#: CPU time charged per read, for waking the reader task and sending its response.
READ_COST_S: Final = 0.000_1


class Stream:
    """A Yamux stream. Writes never block, and input is either awaited or piped to a callback.

    As a context manager, it is closed after a block that succeeds and reset after one that raises.
    """

    def __init__(self, session: Session, stream_id: int) -> None:
        self.session = session
        self._id = stream_id
        self._unread = ReadBuffer()
        self._on_data: Callable[[bytes], None] | None = None
        self._send_window = WINDOW_BYTES
        self._receive_window = WINDOW_BYTES
        self._window_size = WINDOW_BYTES  # the receive window when all input is consumed
        self._consumed = 0  # bytes consumed since the last window update
        self._send_queue = bytearray()
        self._is_finished = False  # The local side is half-closed.
        self._is_fin_sent = False
        self._is_remote_finished = False
        self._reset_timer: asyncio.TimerHandle | None = None
        self._drained: asyncio.Future[None] | None = None
        #: The reason for closing, or None while the stream is open.
        self.reason: str | None = None
        #: Called once when the stream closes.
        self.on_closed: Callable[[], None] = _do_nothing

    def __enter__(self) -> Self:
        return self

    def __exit__(self, error_type: type[BaseException] | None, *_details: object) -> None:
        if error_type is None:
            self.leave()
        else:
            self.reset()

    # --- reading --------------------------------------------------------------------------------

    async def read(self, count: int) -> bytes:
        """Read exactly `count` bytes. Raises ConnectionError if the stream ends first."""
        pieces = []
        while count:
            piece = await self._unread.read(min(count, _STEP_BYTES))
            self.session.charge(READ_COST_S)
            count -= len(piece)
            pieces.append(piece)
            self._release(len(piece))
            self._grant(len(piece))
        return pieces[0] if len(pieces) == 1 else b"".join(pieces)

    async def has_more(self) -> bool:
        """Wait for input, and return False if the peer closed its side without sending more.

        Raises ConnectionError if the stream is reset or the connection closes first.
        """
        if await self._unread.wait(1):
            return True
        if not self._is_remote_finished:
            raise ConnectionError(self.reason)
        return False

    def pipe(self, on_data: Callable[[bytes], None]) -> None:
        """Pass all buffered and future input to `on_data`, which may raise ProtocolError."""
        self._on_data = on_data
        buffered = self._unread.take(WINDOW_BYTES)
        if buffered:
            self._release(len(buffered))
            on_data(buffered)
            self._grant(len(buffered))
        if self._is_remote_finished:
            self.finish()

    def receive(self, data: bytes) -> None:
        """Dispatch or buffer a chunk of data that the session received for this stream."""
        self._receive_window -= len(data)
        if self.reason is not None or self._is_remote_finished:
            return
        if self._on_data is not None:
            self._on_data(data)
            self._grant(len(data))
        elif self.session.unread + len(data) > UNREAD_BYTES_MAX:
            self.reset()
        else:
            self.session.unread += len(data)
            self._unread.feed(data)

    def _release(self, count: int) -> None:
        if self.reason is None:  # Closing released the rest.
            self.session.unread -= count

    def _grant(self, count: int) -> None:
        """Record consumed bytes, and send a window update after half the initial window."""
        self._consumed += count
        if (
            self._consumed >= WINDOW_BYTES // 2
            and self.reason is None
            and not self._is_remote_finished
        ):
            size = WINDOW_BYTES if self._on_data is None else PIPED_WINDOW_BYTES
            increase = self._consumed + size - self._window_size
            self.session.send(_WINDOW, 0, self._id, increase)
            self._receive_window += increase
            self._window_size = size
            self._consumed = 0

    @property
    def receive_window(self) -> int:
        """The number of bytes that the peer may still send."""
        return self._receive_window

    # --- writing --------------------------------------------------------------------------------

    def write(self, data: bytes) -> bool:
        """Send data, or queue it until the send window allows.

        Returns False and sends nothing if the queue is full or the stream is closed for writing.
        """
        if self.reason is not None or self._is_finished:
            return False
        if not self._send_queue and len(data) <= min(self._send_window, _FRAME_BYTES):
            self._send_window -= len(data)
            self.session.send(_DATA, 0, self._id, len(data), data)
            return True
        if len(self._send_queue) + len(data) > SEND_QUEUE_MAX:
            return False
        self._send_queue += data
        self._flush()
        return True

    @property
    def unsent(self) -> int:
        """The number of bytes queued for the send window."""
        return len(self._send_queue)

    async def drain(self) -> None:
        """Wait until the send queue is empty. Raises ConnectionError if the stream closes first."""
        while self._send_queue:
            self._drained = asyncio.get_running_loop().create_future()
            await self._drained
            if self.reason is not None:
                raise ConnectionError(self.reason)

    def handle_window_update(self, count: int) -> None:
        """Apply the peer's window update of `count` bytes and send queued data."""
        self._send_window += count
        self._flush()

    def _flush(self) -> None:
        while self._send_queue and self._send_window:
            piece = bytes(self._send_queue[: min(self._send_window, _FRAME_BYTES)])
            self._send_window -= len(piece)
            del self._send_queue[: len(piece)]
            self.session.send(_DATA, 0, self._id, len(piece), piece)
        if not self._send_queue:
            self._wake()
            if self._is_finished and not self._is_fin_sent and self.reason is None:
                self._is_fin_sent = True
                self.session.send(_WINDOW, _FIN, self._id, 0)
                self._end_if_both()

    def _wake(self) -> None:
        if self._drained is not None and not self._drained.done():
            self._drained.set_result(None)

    # --- closing --------------------------------------------------------------------------------

    def finish(self) -> None:
        """Half-close the stream by sending FIN after the queued data."""
        if not self._is_finished and self.reason is None:
            self._is_finished = True
            self._flush()

    def leave(self) -> None:
        """Half-close the stream, discard further input, and reset it after a timeout.

        An immediate reset could make the peer discard data that was just sent.
        """
        if self.reason is None:
            self.pipe(_ignore)
            self.finish()
        if self.reason is None and self._reset_timer is None:
            loop = asyncio.get_running_loop()
            self._reset_timer = loop.call_later(HALF_CLOSE_TIMEOUT_S, self.reset)

    def handle_fin(self) -> None:
        """Handle the peer's FIN, after which it sends no more data."""
        self._is_remote_finished = True
        self._unread.end("stream closed")
        if self._on_data is not None:
            self.finish()  # A piped stream has no reader task that could still respond.
        self._end_if_both()

    def _end_if_both(self) -> None:
        if self._is_fin_sent and self._is_remote_finished:
            self.end("stream closed")

    def reset(self) -> None:
        """Close both directions immediately by sending RST."""
        if self.reason is None:
            self.session.send(_WINDOW, _RST, self._id, 0)
            self.end("stream reset locally")

    def end(self, reason: str) -> None:
        """Mark the stream closed, wake waiting tasks and call `on_closed`.

        Input that the peer completed with FIN can still be read. Other buffered data is discarded.
        """
        if self.reason is None:
            self.reason = reason
            self._send_queue.clear()
            self.session.unread -= len(self._unread)
            if not self._is_remote_finished:
                self._unread.take(len(self._unread))
            if self._reset_timer is not None:
                self._reset_timer.cancel()
            self._unread.end(reason)
            self._wake()
            self.session.forget(self._id)
            self.on_closed()


class Session:
    """A Yamux session, which multiplexes streams over one authenticated connection."""

    def __init__(
        self,
        channel: Channel,
        peer: str,
        process: bytes,
        *,
        is_inbound: bool,
        accept: Callable[[Stream], None],
    ) -> None:
        """Create a session that calls `accept(stream)` for each inbound stream.

        `process` is the peer's static Noise key, which distinguishes processes with the same peer
        ID.
        """
        self.peer = peer
        self.process = process
        self.is_inbound = is_inbound
        self.since_ms = time.time_ns() // 1_000_000
        self.ping_ms: float | None = None
        #: Called once when the connection closes.
        self.on_closed: Callable[[], None] = _do_nothing
        #: Received bytes not yet read, across all streams.
        self.unread = 0
        self._channel = channel
        self._accept = accept
        self._streams: dict[int, Stream] = {}
        self._next = 2 if is_inbound else 1
        self._head = b""
        self._body = 0  # bytes remaining in the current data frame
        self._flags = 0  # flags to apply when that frame is complete
        self._reader: Stream | None = None  # the stream to which that frame belongs
        self._received_s = self._checked_s = time.monotonic()
        self._checks = self._pinged_check = 0
        self._is_ping_sent = False
        self._missed = 0

    def start(self) -> None:
        """Attach to the channel and process any bytes that it has already buffered."""
        self._channel.attach(self._receive, self._end)

    @property
    def is_closed(self) -> bool:
        """Whether the connection has closed."""
        return self._channel.reason is not None

    @property
    def unsent(self) -> int:
        """The number of bytes queued on the streams or in the socket's write buffer."""
        return self._channel.unsent + sum(each.unsent for each in self._streams.values())

    @property
    def remote_address(self) -> Address | None:
        """The address from which the peer's packets arrive, if the system reported one."""
        return self._channel.remote_address

    @property
    def buffered(self) -> int:
        """The total number of unsent and unread bytes held for this connection."""
        return self.unsent + self.unread

    def open(self) -> Stream:
        """Open an outbound stream. Raises ConnectionError if the connection has closed."""
        if self.is_closed:
            raise ConnectionError(self._channel.reason)
        stream_id = self._next
        self._next = self._next + 2
        stream = self._streams[stream_id] = Stream(self, stream_id)
        self.send(_WINDOW, _SYN, stream_id, 0)
        return stream

    def close(self, reason: str) -> None:
        """Send Go Away and close the connection after flushing the socket's write buffer."""
        self.send(_GO_AWAY, 0, 0, _NORMAL)
        self._channel.close(reason)

    def abort(self, reason: str) -> None:
        """Close the connection immediately. Go Away is sent only if the socket takes it now."""
        self.send(_GO_AWAY, 0, 0, _NORMAL)
        self._channel.abort(reason)

    def set_cpu_limiter(self, cpu_limiter: LeakyBucket) -> None:
        """Replace the default non-member limit on this connection's CPU time."""
        self._channel.cpu_limiter = cpu_limiter

    # --- used by streams ------------------------------------------------------------------------

    def send(self, kind: int, flags: int, stream_id: int, length: int, body: bytes = b"") -> None:
        """Write one Yamux frame."""
        self._channel.write(_HEADER.pack(0, kind, flags, stream_id, length) + body)

    def charge(self, spent_s: float) -> None:
        """Charge CPU time to the peer's rate limit."""
        self._channel.charge(spent_s)

    async def pace(self) -> None:
        """Let other tasks run, and wait while the peer is over its CPU limit.

        Reading buffered input does not yield, so a handler calls this between costly requests.
        """
        await self._channel.pace()

    def forget(self, stream_id: int) -> None:
        """Remove a closed stream from the session."""
        self._streams.pop(stream_id, None)

    # --- receiving ------------------------------------------------------------------------------

    def _receive(self, data: bytes) -> None:
        self._received_s = time.monotonic()
        try:
            self._parse(data)
        except ProtocolError:
            self.send(_GO_AWAY, 0, 0, _PROTOCOL_ERROR)
            raise

    def _parse(self, data: bytes) -> None:
        if self._head:
            data = self._head + data
            self._head = b""
        offset = 0
        end = len(data)
        frames = 0
        while offset < end:
            if self._body:
                piece = data[offset : offset + self._body]
                offset += len(piece)
                self._body -= len(piece)
                if self._reader is not None:
                    self._reader.receive(piece)
                if not self._body:
                    self._apply_flags(self._reader, self._flags)
            elif end - offset < _HEADER.size:
                self._head = data[offset:]
                return
            else:
                self._handle_header(*_HEADER.unpack_from(data, offset))
                offset += _HEADER.size
                frames += 1
                if frames > FRAMES_MAX:
                    raise ProtocolError(f"more than {FRAMES_MAX} Yamux frames in one read")

    def _handle_header(
        self, version: int, kind: int, flags: int, stream_id: int, length: int
    ) -> None:
        if version or kind > _GO_AWAY:
            raise ProtocolError("Yamux frame has an unknown version or type")
        if kind == _PING:
            self._handle_ping(flags, length)
            return
        if kind == _GO_AWAY:
            self._channel.abort(f"the peer closed the session with Go Away code {length}")
            return
        if flags & _SYN:
            self._handle_syn(stream_id)
        stream = self._streams.get(stream_id)
        if kind == _WINDOW:
            # With RST, go-libp2p puts an error code in the length field.
            if stream is not None and length and not flags & _RST:
                stream.handle_window_update(length)
            self._apply_flags(stream, flags)
            return
        # Up to one window of data may still be in flight for a closed stream.
        if length > (PIPED_WINDOW_BYTES if stream is None else stream.receive_window):
            raise ProtocolError("Yamux data frame exceeds the receive window")
        self._reader = stream
        self._body = length
        self._flags = flags
        if not length:
            self._apply_flags(stream, flags)

    def _handle_syn(self, stream_id: int) -> None:
        if stream_id % 2 == self._next % 2 or stream_id in self._streams or not stream_id:
            raise ProtocolError("the peer opened a stream with an invalid or duplicate id")
        # An earlier frame of this read may have closed the session. A new stream would then leak.
        if self.is_closed:
            raise ProtocolError("the session is closed")
        self._channel.charge(STREAM_COST_S)
        if sum(each % 2 != self._next % 2 for each in self._streams) >= STREAMS_MAX:
            self.send(_WINDOW, _RST, stream_id, 0)
            return
        stream = self._streams[stream_id] = Stream(self, stream_id)
        self.send(_WINDOW, _ACK, stream_id, 0)
        self._accept(stream)

    def _apply_flags(self, stream: Stream | None, flags: int) -> None:
        if stream is None:
            return
        if flags & _RST:
            stream.end("stream reset by the peer")
        elif flags & _FIN:
            stream.handle_fin()

    def _end(self, reason: str) -> None:
        for stream in list(self._streams.values()):
            stream.end(reason)
        self.on_closed()

    # --- liveness -------------------------------------------------------------------------------

    def check_liveness(self) -> int:
        """Ping the peer if due, and return the number of consecutive unanswered pings.

        Call this at a fixed interval. An idle connection is pinged on every call, and an active one
        occasionally. Any received data counts as a response, and so does being throttled, because
        the response is then not read.
        """
        is_active = self._received_s >= self._checked_s or self._channel.is_throttled
        self._missed = 0 if is_active else self._missed + self._is_ping_sent
        self._checked_s = time.monotonic()
        self._checks += 1
        is_outdated = self._checks - self._pinged_check >= ACTIVE_PING_CHECKS
        self._is_ping_sent = not is_active or self.ping_ms is None or is_outdated
        if self._is_ping_sent:
            self._pinged_check = self._checks
            self.send(_PING, _SYN, 0, self._checks % 2**32)
        return self._missed

    def _handle_ping(self, flags: int, value: int) -> None:
        if flags & _SYN:
            self.send(_PING, _ACK, 0, value)
        elif value == self._checks % 2**32:
            self.ping_ms = (time.monotonic() - self._checked_s) * 1000


def _do_nothing() -> None: ...


def _ignore(_data: bytes) -> None: ...
