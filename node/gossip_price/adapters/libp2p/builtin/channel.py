"""A TCP connection with buffered reads, encrypted once the Noise handshake completes.

A peer cannot make the buffers grow without bound. Until the stream multiplexer is attached, reading
pauses while the receive buffer is full. The connection is aborted if the peer leaves too much of
our output unread.
"""

from __future__ import annotations

import asyncio
import itertools
import struct
import threading
import time
from collections.abc import Callable
from ipaddress import IPv6Network
from typing import Any, Final

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305

from gossip_price.adapters.libp2p.limits import (
    NON_MEMBER_CPU_BURST_S,
    NON_MEMBER_CPU_SHARE,
    PAUSE_MAX_S,
    UNAUTHENTICATED_BYTES_MAX,
    UNSENT_MAX,
    ProtocolError,
)
from gossip_price.adapters.rate_limiter import LeakyBucket
from gossip_price.network.multiaddrs import Address

#: The size of one socket read once the multiplexer is attached.
READ_BYTES_MAX: Final = 256 * 1024
#: A Noise message has at most 65,535 bytes, including a 16-byte authentication tag.
PLAINTEXT_MAX: Final = 65_535 - 16
#: A nonce is the number of earlier messages in its direction. Packing fails instead of wrapping.
_NONCE: Final = struct.Struct("<4xQ")


class _Scratch(threading.local):
    """The memory into which a thread's sockets are read.

    Allocating it for each read, as a plain asyncio.Protocol does, costs more than the read.
    """

    def __init__(self) -> None:
        self.view = memoryview(bytearray(READ_BYTES_MAX))


_scratch = _Scratch()


class _Cipher:
    """Noise's CipherState for one direction after the handshake.

    The Noise library's own adds four Python calls to each message.
    """

    def __init__(self, key: bytes) -> None:
        self._aead = ChaCha20Poly1305(key)
        self._nonces = map(_NONCE.pack, itertools.count())

    def encrypt(self, data: bytes) -> bytes:
        return self._aead.encrypt(next(self._nonces), data, None)

    def decrypt(self, data: bytes | memoryview) -> bytes:
        try:
            return self._aead.decrypt(next(self._nonces), data, None)
        except InvalidTag:
            raise ProtocolError("cannot decrypt Noise message: authentication failed") from None


class ReadBuffer:
    """A buffer of received bytes that one reader can await."""

    def __init__(self) -> None:
        self._data = bytearray()
        self._end_reason: str | None = None
        self._waiter: asyncio.Future[None] | None = None

    def __len__(self) -> int:
        return len(self._data)

    def feed(self, data: bytes) -> None:
        """Append received bytes and wake the reader."""
        self._data += data
        self._wake()

    def end(self, reason: str) -> None:
        """Mark the end of the input. A read that needs more bytes then fails with `reason`."""
        self._end_reason = self._end_reason or reason
        self._wake()

    async def wait(self, count: int) -> bool:
        """Wait until `count` bytes are buffered. Returns False if the input ends first."""
        while len(self._data) < count:
            if self._end_reason is not None:
                return False
            self._waiter = asyncio.get_running_loop().create_future()
            await self._waiter
        return True

    async def read(self, count: int) -> bytes:
        """Read exactly `count` bytes. Raises ConnectionError if the input ends first."""
        if not await self.wait(count):
            raise ConnectionError(self._end_reason)
        return self.take(count)

    def take(self, count: int) -> bytes:
        """Remove and return up to `count` buffered bytes without waiting."""
        data = bytes(self._data[:count])
        del self._data[:count]
        return data

    def _wake(self) -> None:
        if self._waiter is not None and not self._waiter.done():
            self._waiter.set_result(None)


class Channel(asyncio.BufferedProtocol):
    """One TCP connection, with Noise encryption and a limit on the peer's CPU time."""

    def __init__(self, opened: Callable[[Channel], None] | None = None) -> None:
        """Create a channel that calls `opened(channel)` once the socket is connected."""
        self._opened = opened
        self._transport: Any = None
        self._sending: _Cipher | None = None
        self._receiving: _Cipher | None = None
        self._rest = b""
        self._unread = ReadBuffer()
        self._on_data: Callable[[bytes], None] | None = None
        self._on_closed: Callable[[str], None] | None = None
        #: Limits the CPU time, in seconds. It is replaced by a per-peer bucket for members.
        self.cpu_limiter = LeakyBucket(NON_MEMBER_CPU_SHARE, NON_MEMBER_CPU_BURST_S)
        self._unthrottled = asyncio.Event()
        self._unthrottled.set()
        #: The reason for closing, or None while open. The socket closes shortly after this is set.
        self.reason: str | None = None
        self.closed = asyncio.Event()

    # --- asyncio.BufferedProtocol callbacks -----------------------------------------------------

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Store the socket's transport and call the `opened` callback."""
        self._transport = transport
        if self._opened is not None:
            self._opened(self)

    def get_buffer(self, sizehint: int) -> memoryview:  # noqa: ARG002  # asyncio's API
        """Return the memory for the next socket read."""
        view = _scratch.view
        return view if self._on_data is not None else view[:UNAUTHENTICATED_BYTES_MAX]

    def buffer_updated(self, nbytes: int) -> None:
        """Decrypt and dispatch received bytes, and charge the CPU time spent to the peer."""
        # The thread's clock stands still while the process is throttled, preempted or stopped.
        began_s = time.thread_time()
        data = _scratch.view[:nbytes]
        try:
            self._dispatch(self._decrypt(data))
        except ProtocolError as error:
            self.abort(str(error))
        self.charge(time.thread_time() - began_s)

    def connection_lost(self, exc: Exception | None) -> None:
        """Propagate the closed socket to the reader and the stream multiplexer."""
        self.abort("connection closed by the peer" if exc is None else str(exc))
        self.closed.set()

    def _dispatch(self, data: bytes) -> None:
        if self._on_data is not None:
            self._on_data(data)
        else:
            self._unread.feed(data)
            self._update_reading()

    def _decrypt(self, data: bytes | memoryview) -> bytes:
        if self._receiving is None:
            return bytes(data)
        if self._rest:
            data = self._rest + data
        offset = 0
        plain = []
        while len(data) - offset >= 2:
            end = offset + 2 + (data[offset] << 8 | data[offset + 1])
            if end > len(data):
                break
            plain.append(self._receiving.decrypt(data[offset + 2 : end]))
            offset = end
        self._rest = bytes(data[offset:])
        return plain[0] if len(plain) == 1 else b"".join(plain)

    def charge(self, spent_s: float) -> None:
        """Charge CPU time to the peer, and pause reading if it exceeds its rate limit."""
        # Cap the charge, because a guest system can count a pause of its virtual machine as CPU
        # time.
        delay_s = self.cpu_limiter.spend(min(spent_s, self.cpu_limiter.burst))
        if delay_s > 0 and not self.is_throttled:
            self._unthrottled.clear()
            self._update_reading()
            asyncio.get_running_loop().call_later(min(delay_s, PAUSE_MAX_S), self._end_throttling)

    @property
    def is_throttled(self) -> bool:
        """Whether reading is paused because the peer exceeded its CPU limit."""
        return not self._unthrottled.is_set()

    async def pace(self) -> None:
        """Let other tasks run, and wait while the peer is throttled."""
        await asyncio.sleep(0)
        while self.is_throttled:  # Another of the peer's streams may have woken first.
            await self._unthrottled.wait()

    def _end_throttling(self) -> None:
        self._unthrottled.set()
        self._update_reading()

    def _update_reading(self) -> None:
        if self._transport.is_closing():
            return
        if self.is_throttled or len(self._unread) >= UNAUTHENTICATED_BYTES_MAX:
            self._transport.pause_reading()
        else:
            self._transport.resume_reading()

    # --- reading and writing --------------------------------------------------------------------

    async def read(self, count: int) -> bytes:
        """Read exactly `count` bytes. Raises ConnectionError if the connection closes first."""
        if count > UNAUTHENTICATED_BYTES_MAX:
            raise ProtocolError(
                f"handshake message of {count} bytes exceeds the limit of"
                f" {UNAUTHENTICATED_BYTES_MAX}"
            )
        data = await self._unread.read(count)
        self._update_reading()
        return data

    def write(self, data: bytes) -> None:
        """Send or buffer bytes, and abort the connection if the buffer exceeds UNSENT_MAX."""
        if self.reason is not None:
            return
        if self._sending is None:
            self._transport.write(data)
        elif len(data) <= PLAINTEXT_MAX:
            self.write_noise(self._sending.encrypt(data))
        else:
            for offset in range(0, len(data), PLAINTEXT_MAX):
                self.write_noise(self._sending.encrypt(data[offset : offset + PLAINTEXT_MAX]))
        if self._transport.get_write_buffer_size() > UNSENT_MAX:
            # Defer the abort, because the caller may be iterating over the connected peers.
            asyncio.get_running_loop().call_soon(self.abort, "send buffer limit exceeded")

    async def read_noise(self) -> bytes:
        """Read one length-prefixed Noise handshake message."""
        return await self.read(int.from_bytes(await self.read(2), "big"))

    def write_noise(self, message: bytes) -> None:
        """Send one Noise message with its length prefix."""
        self._transport.write(len(message).to_bytes(2, "big") + message)

    def start_encryption(self, sending_key: bytes, receiving_key: bytes) -> None:
        """Switch to encrypted transport after the handshake, and decrypt any buffered bytes."""
        buffered = self._unread.take(len(self._unread))
        self._sending = _Cipher(sending_key)
        self._receiving = _Cipher(receiving_key)
        if buffered:
            self._dispatch(self._decrypt(buffered))

    def attach(self, on_data: Callable[[bytes], None], on_closed: Callable[[str], None]) -> None:
        """Pass all buffered and future input to `on_data`, and call `on_closed(reason)` on close.

        If `on_data` raises ProtocolError, the connection is aborted.
        """
        self._on_data = on_data
        self._on_closed = on_closed
        if self.reason is not None:
            on_closed(self.reason)
        elif len(self._unread):
            try:
                on_data(self._unread.take(len(self._unread)))
            except ProtocolError as error:
                self.abort(str(error))
            self._update_reading()

    # --- state and closing ----------------------------------------------------------------------

    @property
    def host(self) -> str:
        """The peer's IPv4 address, or its IPv6 /64 prefix, since one host can use a whole /64."""
        host = str((self._transport.get_extra_info("peername") or ("unknown",))[0])
        return host if ":" not in host else str(IPv6Network((host.partition("%")[0], 64), False))

    @property
    def remote_address(self) -> Address | None:
        """The address from which the peer's packets arrive, if the system reported one."""
        name = self._transport.get_extra_info("peername")
        if not name:
            return None
        return Address("ip6" if ":" in name[0] else "ip4", name[0].partition("%")[0], name[1])

    @property
    def unsent(self) -> int:
        """The number of bytes in the socket's write buffer."""
        return 0 if self.reason is not None else int(self._transport.get_write_buffer_size())

    def close(self, reason: str) -> None:
        """Close the connection after flushing the write buffer."""
        if self._transport is not None:
            self._transport.close()
        self._finish(reason)

    def abort(self, reason: str) -> None:
        """Close the connection immediately. Pending reads fail with `reason`."""
        self.abort_socket()
        self._finish(reason)

    def abort_socket(self) -> None:
        """Close the socket and discard the write buffer."""
        if self._transport is not None:
            self._transport.abort()

    def _finish(self, reason: str) -> None:
        if self.reason is None:
            self.reason = reason
            self._unread.end(reason)
            if self._on_closed is not None:
                self._on_closed(reason)
