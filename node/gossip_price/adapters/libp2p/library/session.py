"""A connection on py-libp2p's Yamux, with the limits that the library does not enforce.

The multiplexer reads through `_FrameFilter`, which checks each frame before the library sees it.
"""

from __future__ import annotations

import struct
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Any, Final

import trio
from libp2p.connection_types import ConnectionType
from libp2p.stream_muxer.exceptions import MuxedStreamError
from libp2p.stream_muxer.yamux.yamux import (
    FLAG_ACK,
    FLAG_RST,
    FLAG_SYN,
    GO_AWAY_NORMAL,
    GO_AWAY_PROTOCOL_ERROR,
    TYPE_DATA,
    TYPE_GO_AWAY,
    TYPE_PING,
    TYPE_WINDOW_UPDATE,
    YAMUX_HEADER_FORMAT,
    Yamux,
)

from gossip_price.adapters.libp2p.library.guest import Tasks
from gossip_price.adapters.libp2p.library.negotiation import propose
from gossip_price.adapters.libp2p.library.stream import Stream, TrioStream
from gossip_price.adapters.libp2p.library.tcp import Socket
from gossip_price.adapters.libp2p.limits import (
    ACTIVE_PING_CHECKS,
    NEGOTIATION_S,
    NON_MEMBER_CPU_BURST_S,
    NON_MEMBER_CPU_SHARE,
    STREAMS_MAX,
    UNREAD_BYTES_MAX,
    WINDOW_BYTES,
    ProtocolError,
)
from gossip_price.adapters.rate_limiter import LeakyBucket

_HEADER: Final = struct.Struct(YAMUX_HEADER_FORMAT)
#: The values of this module's pings start here, above those of the library's own.
_PING_VALUES: Final = 2**31
#: Time to process what a peer sent before it disconnected, which the library would discard. It is
#: counted in steps, so that a stall of this process uses up only one.
LINGER_STEPS: Final = 200
LINGER_STEP_S: Final = 0.01
#: A stream that takes a connection's unread bytes over this is reset. Both the gossip stream and a
#: sync response can fill their windows while other streams have a few bytes.
UNREAD_MAX: Final = UNREAD_BYTES_MAX + WINDOW_BYTES // 4


class Session:
    """One authenticated connection."""

    def __init__(self, socket: Socket, secured: Any, on_error: Callable[[Exception], None]) -> None:
        """Wrap the library's Noise session. `on_error` is called for a task that fails."""
        self.socket = socket
        self.peer = str(secured.get_remote_peer())
        #: The peer's static Noise key, which distinguishes two processes with one peer ID.
        self.process: bytes = secured.get_remote_public_key().to_bytes()
        self.is_inbound = not socket.is_initiator
        self.since_ms = time.time_ns() // 1_000_000
        self.ping_ms: float | None = None
        self.is_closed = False
        self.on_closed: Callable[[], None] = lambda: None
        self.streams: dict[int, Stream] = {}
        #: Tasks that process the peer's input, which it is charged for, and those that send.
        self.tasks = Tasks(on_error, LeakyBucket(NON_MEMBER_CPU_SHARE, NON_MEMBER_CPU_BURST_S))
        self.writers = Tasks(on_error)
        self._secured = secured
        self.muxer = Yamux(_FrameFilter(self, secured), secured.get_remote_peer())
        socket.pause = self.pause
        self._is_active = True
        self._is_ping_sent = False
        self._checks = self._missed = 0
        self._checked_s = time.monotonic()

    @property
    def unsent(self) -> int:
        """The number of bytes queued on the streams or in the socket's write buffer."""
        return self.socket.unsent + sum(each.unsent for each in self.streams.values())

    @property
    def unread(self) -> int:
        """The number of bytes that the streams have received but not yet processed."""
        return sum(map(len, self.muxer.stream_buffers.values()))

    @property
    def buffered(self) -> int:
        """The total number of unsent and unread bytes held for this connection."""
        return self.unsent + self.unread + self.socket.unread

    @property
    def is_throttled(self) -> bool:
        """Whether the peer is over its CPU limit."""
        return self.tasks.get_delay_s() > 0

    def set_cpu_limiter(self, cpu_limiter: LeakyBucket) -> None:
        """Replace the default non-member limit on this connection's CPU time."""
        self.tasks.cpu_limiter = cpu_limiter

    def charge(self, spent_s: float) -> None:
        """Charge the peer for CPU time that was spent outside its trio tasks."""
        if self.tasks.cpu_limiter is not None:
            self.tasks.cpu_limiter.spend(spent_s)

    async def pause(self) -> None:
        """Let other tasks run, and wait while the peer is over its CPU limit."""
        await trio.lowlevel.checkpoint()
        await self.tasks.throttle()

    async def open(self, protocols: Sequence[str]) -> Stream:
        """Open a stream from a trio task and negotiate its protocol. Raises ConnectionError."""
        inner = None
        deadline = trio.current_time() + NEGOTIATION_S
        # A cancelled call would leave its stream behind.
        with trio.CancelScope(deadline=deadline, shield=True), suppress(MuxedStreamError):
            inner = await self.muxer.open_stream()
        if inner is None or self.is_closed:
            raise ConnectionError("the connection has closed")
        stream = Stream(self, inner)
        try:
            await propose(TrioStream(stream), protocols)
        except BaseException:
            stream.reset()
            raise
        return stream

    async def send(self, kind: int, flags: int, stream_id: int, length: int) -> None:
        """Send a frame without a body. It never waits, so asyncio tasks can call it too."""
        await self._secured.write(_HEADER.pack(0, kind, flags, stream_id, length))

    # --- closing --------------------------------------------------------------------------------

    async def close(self) -> None:
        """Send Go Away and close the connection after flushing the socket's write buffer."""
        await self.send(TYPE_GO_AWAY, 0, 0, GO_AWAY_NORMAL)
        await self.socket.close()
        self._end("shutting down")

    def abort(self, reason: str) -> None:
        """Close the connection immediately, without waiting for the peer."""
        if not self.is_closed:
            self.socket.abort()
            self._end(reason)

    def _end(self, reason: str) -> None:
        if not self.is_closed:
            self.is_closed = True
            self.tasks.cancel()
            self.writers.cancel()
            for stream in list(self.streams.values()):
                stream.end(reason)
            self.on_closed()

    # --- liveness -------------------------------------------------------------------------------

    def check_liveness(self) -> int:
        """Ping the peer if due, and return the number of consecutive unanswered pings.

        Call this at a fixed interval. Any received frame counts as a response, and so does being
        throttled, because the response is then not read.
        """
        is_active = self._is_active or self.is_throttled
        self._is_active = False
        self._missed = 0 if is_active else self._missed + self._is_ping_sent
        self._checked_s = time.monotonic()
        self._checks = (self._checks + 1) % _PING_VALUES
        self._is_ping_sent = (
            not is_active or self.ping_ms is None or self._checks % ACTIVE_PING_CHECKS == 0
        )
        if self._is_ping_sent:
            self.writers.spawn(self.send, TYPE_PING, FLAG_SYN, 0, _PING_VALUES + self._checks)
        return self._missed

    def record_frame(self, kind: int, flags: int, value: int) -> None:
        """Record that the peer is alive, and the round-trip time if the frame answers a ping."""
        self._is_active = True
        if kind == TYPE_PING and flags & FLAG_ACK and value == _PING_VALUES + self._checks:
            self.ping_ms = (time.monotonic() - self._checked_s) * 1000


class _FrameFilter:
    """The Noise session as the multiplexer sees it: only frames within the limits pass."""

    def __init__(self, session: Session, secured: Any) -> None:
        self._session = session
        self._secured = secured
        self._body = b""
        self._stream_id = 0  # of the frame that the library is applying
        self.is_initiator = secured.is_initiator
        self.write = secured.write
        self.get_remote_address = session.socket.get_remote_address
        self.get_transport_addresses = list
        self.get_connection_type = lambda: ConnectionType.DIRECT

    async def read(self, _count: int) -> bytes:
        """Return the next frame's header or body, which the library reads in turn."""
        session = self._session
        if self._body:
            body = self._body
            self._body = b""
            return body
        if stream := session.streams.get(self._stream_id):
            stream.handle_frame()
        try:
            while (header := await self._read_frame()) is None:
                await session.pause()
        except Exception as error:  # Decryption raises the exceptions of several libraries.
            if isinstance(error, ProtocolError):
                await session.send(TYPE_GO_AWAY, 0, 0, GO_AWAY_PROTOCOL_ERROR)
            else:
                await self._linger()
            session.abort(str(error) or repr(error))
            await trio.lowlevel.checkpoint()  # The abort has cancelled this task.
            raise
        return header

    async def close(self) -> None:
        self._session.abort("closed by the multiplexer")

    async def _read_frame(self) -> bytes | None:
        """Read a frame and return its header, or None to drop it. Raises ConnectionError."""
        session = self._session
        await session.tasks.throttle()
        version, kind, flags, stream_id, length = _HEADER.unpack(
            await self._secured.read(_HEADER.size)
        )
        session.record_frame(kind, flags, length)
        if version != 0 or kind > TYPE_GO_AWAY:
            raise ProtocolError(f"invalid Yamux frame of version {version} and type {kind}")
        if kind == TYPE_GO_AWAY:
            raise ConnectionError("connection closed by the peer")
        if kind == TYPE_PING:
            self._stream_id = 0
            return _HEADER.pack(0, kind, flags, 0, length) if flags & FLAG_SYN else None
        body = await self._read_body(stream_id, length) if kind == TYPE_DATA else b""
        if flags & FLAG_SYN and not self._may_open(stream_id):
            await session.send(TYPE_WINDOW_UPDATE, FLAG_RST, stream_id, 0)
            return None
        if body and session.unread + len(body) > UNREAD_MAX:
            await session.send(TYPE_WINDOW_UPDATE, FLAG_RST, stream_id, 0)
            kind = TYPE_WINDOW_UPDATE
            flags = FLAG_RST
            length = 0
            body = b""
        self._stream_id = stream_id
        self._body = body
        # The library has no use for ACK, and ignores FIN and RST in a frame that has it.
        return _HEADER.pack(0, kind, flags & ~FLAG_ACK, stream_id, length)

    async def _read_body(self, stream_id: int, length: int) -> bytes:
        stream = self._session.muxer.streams.get(stream_id)
        if length > (WINDOW_BYTES if stream is None else stream.recv_window):
            raise ProtocolError(f"frame of {length} bytes exceeds the stream's receive window")
        return bytes(await self._secured.read(length))

    def _may_open(self, stream_id: int) -> bool:
        streams = self._session.muxer.streams
        if stream_id == 0 or stream_id % 2 == self.is_initiator or stream_id in streams:
            raise ProtocolError(f"the peer cannot open stream {stream_id}")
        return sum(not each.is_initiator for each in streams.values()) < STREAMS_MAX

    async def _linger(self) -> None:
        session = self._session
        for _ in range(LINGER_STEPS):
            if not session.unread and all(each.is_idle for each in session.streams.values()):
                return
            await trio.sleep(LINGER_STEP_S)
