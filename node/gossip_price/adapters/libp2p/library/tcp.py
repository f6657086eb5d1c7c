"""A TCP connection on asyncio, with the interface of py-libp2p's raw connections.

The library's own TCP transport shares a port that is already in use, and can be cancelled between
encrypting a message and sending it, which breaks the connection. Here a write never waits. Since
the library has no transport, it also cannot dial anyone by itself.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from ipaddress import IPv6Network
from typing import Any, Final

import trio

from gossip_price.adapters.libp2p.limits import UNAUTHENTICATED_BYTES_MAX, UNSENT_MAX, ProtocolError

#: After the handshake, the size of one socket read and the buffered amount at which reading pauses.
#: It holds the largest Noise message.
READ_BYTES: Final = 64 * 1024
#: Other tasks run after this many reads from the buffer, so that tiny messages cannot delay them.
READS_PER_STEP: Final = 64

#: The memory into which all sockets are read, one at a time.
_SCRATCH: Final = memoryview(bytearray(READ_BYTES))


class Socket(asyncio.BufferedProtocol):
    """One TCP connection. asyncio fills its buffer, and trio tasks read and write."""

    def __init__(self, opened: Callable[[Socket], None] | None = None) -> None:
        """Create a socket that calls `opened(socket)` once it is connected."""
        self._opened = opened
        self._transport: Any = None
        self._unread = bytearray()
        self._received = trio.Event()
        self._reads = 0
        self.is_initiator = opened is None
        #: The size of the largest read. The host raises it to READ_BYTES after the handshake.
        self.read_max = UNAUTHENTICATED_BYTES_MAX
        #: Awaited regularly by the reader, to let other tasks run.
        self.pause: Callable[[], Awaitable[None]] = trio.lowlevel.checkpoint
        self.closed = asyncio.Event()

    # --- asyncio.BufferedProtocol callbacks -----------------------------------------------------

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Store the socket's transport and call the `opened` callback."""
        self._transport = transport
        # A socket that was already reset has no peer name. Nothing binds to this stand-in.
        self._address = (transport.get_extra_info("peername") or ("0.0.0.0", 0))[:2]  # noqa: S104
        if self._opened is not None:
            self._opened(self)

    def get_buffer(self, _sizehint: int) -> memoryview:
        """Return the memory for the next socket read."""
        return _SCRATCH[: self.read_max]

    def buffer_updated(self, nbytes: int) -> None:
        """Buffer received bytes and wake the reader."""
        self._unread += _SCRATCH[:nbytes]
        if len(self._unread) >= self.read_max:
            self._transport.pause_reading()
        self._received.set()

    def connection_lost(self, _exc: Exception | None) -> None:
        """Let the reader fail once it has read the buffered bytes."""
        self.closed.set()
        self._received.set()

    # --- called by the library ------------------------------------------------------------------

    async def read(self, count: int) -> bytes:
        """Read exactly `count` bytes. Raises ConnectionError if the connection closes first."""
        if count > self.read_max:
            raise ProtocolError(f"message of {count} bytes exceeds the limit of {self.read_max}")
        self._reads += 1
        if self._reads % READS_PER_STEP == 0:
            await self.pause()
        while len(self._unread) < count:
            if self.closed.is_set():
                raise ConnectionError("connection closed")
            if not self._transport.is_closing():
                self._transport.resume_reading()
            self._received = trio.Event()
            await self._received.wait()
        data = bytes(self._unread[:count])
        del self._unread[:count]
        return data

    async def write(self, data: bytes) -> None:
        """Send or buffer bytes, and abort the connection if the buffer exceeds UNSENT_MAX."""
        if not self._transport.is_closing():
            self._transport.write(data)
            if self.unsent > UNSENT_MAX:
                self.abort()

    async def close(self) -> None:
        """Close the connection after flushing the write buffer."""
        self._transport.close()

    def get_remote_address(self) -> tuple[str, int]:
        """Return the peer's IP address and port."""
        return str(self._address[0]).partition("%")[0], int(self._address[1])

    # --- state ----------------------------------------------------------------------------------

    @property
    def host(self) -> str:
        """The peer's IPv4 address, or its IPv6 /64 prefix, since one host can use a whole /64."""
        host = self.get_remote_address()[0]
        return host if ":" not in host else str(IPv6Network((host, 64), False))

    @property
    def unsent(self) -> int:
        """The number of bytes in the write buffer."""
        return 0 if self.closed.is_set() else int(self._transport.get_write_buffer_size())

    @property
    def unread(self) -> int:
        """The number of bytes in the read buffer."""
        return len(self._unread)

    def abort(self) -> None:
        """Close the connection and discard both buffers."""
        self._unread.clear()
        if self._transport is not None and not self.closed.is_set():
            self._transport.abort()
