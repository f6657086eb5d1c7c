"""Frame-level Yamux tests, based on HashiCorp's specification and other implementations."""

from __future__ import annotations

import asyncio
import struct
from collections.abc import Callable
from typing import Any, cast

import pytest

from gossip_price.adapters.libp2p.builtin.channel import Channel
from gossip_price.adapters.libp2p.builtin.yamux import (
    FRAMES_MAX,
    PIPED_WINDOW_BYTES,
    Session,
    Stream,
)
from gossip_price.adapters.libp2p.limits import ACTIVE_PING_CHECKS, WINDOW_BYTES, ProtocolError

DATA, WINDOW, PING, GO_AWAY = range(4)
SYN = 1
ACK = 2
FIN = 4
RST = 8


def frame(kind: int, flags: int, stream: int, length: int, body: bytes = b"") -> bytes:
    return struct.pack("!BBHII", 0, kind, flags, stream, length) + body


def data(flags: int, stream: int, body: bytes) -> bytes:
    return frame(DATA, flags, stream, len(body), body)


class FakeChannel:
    """A channel without a socket. `feed` injects input, and `written` collects output."""

    def __init__(self) -> None:
        self.reason: str | None = None
        self.unsent = 0
        self.is_throttled = False
        self.written = b""

    def attach(self, on_data: Callable[[bytes], None], on_closed: Callable[[str], None]) -> None:
        self.feed = on_data
        self._on_closed = on_closed

    def write(self, data: bytes) -> None:
        if self.reason is None:
            self.written += data

    def charge(self, _spent_s: float) -> None: ...

    def abort(self, reason: str) -> None:
        self.reason = reason
        self._on_closed(reason)

    def take_written(self) -> bytes:
        written = self.written
        self.written = b""
        return written


@pytest.fixture
def channel() -> FakeChannel:
    return FakeChannel()


def start(channel: FakeChannel, accept: Callable[[Stream], Any] = lambda _stream: None) -> Session:
    """Start an inbound session, in which the peer's streams have odd ids."""
    session = Session(cast(Channel, channel), "peer", b"", is_inbound=True, accept=accept)
    session.start()
    return session


async def test_one_frame_can_carry_syn_data_and_fin(channel: FakeChannel) -> None:
    opened: list[Stream] = []
    start(channel, opened.append)
    channel.feed(data(SYN | FIN, 1, b"all at once"))
    (stream,) = opened
    assert await stream.read(11) == b"all at once"
    with pytest.raises(ConnectionError):
        await stream.read(1)
    assert stream.write(b"answer")  # The stream is only half-closed.
    stream.finish()
    expected = frame(WINDOW, ACK, 1, 0) + data(0, 1, b"answer") + frame(WINDOW, FIN, 1, 0)
    assert channel.written == expected
    assert stream.reason is not None


async def test_piping_half_closed_stream_delivers_data_and_closes_it(
    channel: FakeChannel,
) -> None:
    opened: list[Stream] = []
    start(channel, opened.append)
    channel.feed(data(SYN | FIN, 1, b"words"))
    received: list[bytes] = []
    opened[0].pipe(received.append)
    assert received == [b"words"]
    assert opened[0].reason is not None


async def test_parses_frames_that_arrive_byte_by_byte(channel: FakeChannel) -> None:
    opened: list[Stream] = []
    start(channel, opened.append)
    for byte in data(SYN, 1, b"slow") + frame(PING, SYN, 0, 0):
        channel.feed(bytes([byte]))
    assert await opened[0].read(4) == b"slow"
    assert channel.written == frame(WINDOW, ACK, 1, 0) + frame(PING, ACK, 0, 0)


async def test_window_update_releases_queued_data(channel: FakeChannel) -> None:
    stream = start(channel).open()
    assert stream.write(bytes(WINDOW_BYTES + 5))
    assert stream.unsent == 5
    draining = asyncio.create_task(stream.drain())
    await asyncio.sleep(0)
    channel.take_written()
    channel.feed(frame(WINDOW, ACK, 2, 2**32 - 1))  # The window overflows 32 bits.
    channel.feed(frame(WINDOW, 0, 2, 2**32 - 1))
    assert channel.written == data(0, 2, bytes(5))
    await draining


async def test_drain_raises_when_stream_is_reset(channel: FakeChannel) -> None:
    stream = start(channel).open()
    stream.write(bytes(WINDOW_BYTES + 5))
    draining = asyncio.create_task(stream.drain())
    await asyncio.sleep(0)
    channel.feed(frame(WINDOW, RST, 2, 0))
    with pytest.raises(ConnectionError):
        await draining


@pytest.mark.parametrize(
    "sent",
    [
        data(SYN, 2, b"our numbers are even"),
        frame(WINDOW, SYN, 0, 0),
        frame(DATA, SYN, 1, WINDOW_BYTES + 1),
        frame(4, 0, 0, 0),
        b"\1" + bytes(11),
        frame(PING, SYN, 0, 0) * (FRAMES_MAX + 1),
    ],
    ids=["local id", "id zero", "beyond window", "bad type", "bad version", "pings"],
)
async def test_fatal_frames_raise_protocol_error(channel: FakeChannel, sent: bytes) -> None:
    start(channel)
    with pytest.raises(ProtocolError):
        channel.feed(sent)
    assert channel.written.endswith(frame(GO_AWAY, 0, 0, 1))


async def test_accepts_no_stream_after_session_is_aborted_in_same_read(
    channel: FakeChannel,
) -> None:
    opened: list[Stream] = []

    def accept(stream: Stream) -> None:
        opened.append(stream)
        stream.session.abort("it is banned")

    start(channel, accept)
    with pytest.raises(ProtocolError):
        channel.feed(data(SYN, 1, b"one") + data(SYN, 3, b"two"))
    assert len(opened) == 1


async def test_fin_is_sent_once_despite_later_window_updates(channel: FakeChannel) -> None:
    stream = start(channel).open()
    stream.write(bytes(WINDOW_BYTES + 5))
    stream.finish()
    channel.take_written()
    for _ in range(3):
        channel.feed(frame(WINDOW, 0, 2, 1000))
        stream.finish()
    assert channel.written == data(0, 2, bytes(5)) + frame(WINDOW, FIN, 2, 0)


@pytest.mark.parametrize(
    "after", [b"", frame(WINDOW, RST, 2, 0), frame(GO_AWAY, 0, 0, 0)], ids=["", "rst", "go away"]
)
@pytest.mark.parametrize("is_half_closed", [False, True])
async def test_response_completed_with_fin_can_be_read_after_closing(
    channel: FakeChannel, after: bytes, is_half_closed: bool
) -> None:
    session = start(channel)
    stream = session.open()
    if is_half_closed:
        stream.finish()
    channel.feed(data(ACK | FIN, 2, b"response") + after)
    assert await stream.read(8) == b"response"
    assert not await stream.has_more()
    assert session.unread == 0


async def test_reset_is_not_mistaken_for_the_end_of_input(channel: FakeChannel) -> None:
    session = start(channel)
    stream = session.open()
    channel.feed(data(ACK, 2, b"part") + frame(WINDOW, RST, 2, 0))
    with pytest.raises(ConnectionError, match="reset by the peer"):
        await stream.has_more()
    assert session.unread == 0


async def test_error_code_of_a_reset_is_not_a_window_update(channel: FakeChannel) -> None:
    start(channel).open().write(bytes(WINDOW_BYTES + 5))
    channel.take_written()
    channel.feed(frame(WINDOW, RST, 2, 0x1001))
    assert channel.written == b""


async def test_go_away_closes_the_session_without_a_reply(channel: FakeChannel) -> None:
    session = start(channel)
    channel.feed(frame(GO_AWAY, 0, 0, 0))
    assert session.is_closed
    assert channel.written == b""


async def test_aborting_a_session_sends_go_away(channel: FakeChannel) -> None:
    start(channel).abort("no longer admitted")
    assert channel.written == frame(GO_AWAY, 0, 0, 0)


async def test_too_much_unread_data_resets_a_stream_and_keeps_the_session(
    channel: FakeChannel,
) -> None:
    opened: list[Stream] = []
    session = start(channel, opened.append)
    for stream_id in (1, 3, 5):
        channel.feed(data(SYN, stream_id, bytes(WINDOW_BYTES)))
    assert [stream.reason is None for stream in opened] == [True, True, False]
    assert channel.written.endswith(frame(WINDOW, RST, 5, 0))
    assert (session.is_closed, session.unread) == (False, 2 * WINDOW_BYTES)


async def test_busy_piped_stream_gets_a_larger_window(channel: FakeChannel) -> None:
    opened: list[Stream] = []
    start(channel, opened.append)
    channel.feed(frame(WINDOW, SYN, 1, 0))
    opened[0].pipe(lambda _data: None)
    channel.take_written()
    window = WINDOW_BYTES
    for _ in range(3):
        channel.feed(data(0, 1, bytes(window)))
        assert channel.take_written() == frame(WINDOW, 0, 1, PIPED_WINDOW_BYTES)
        window = PIPED_WINDOW_BYTES
    with pytest.raises(ProtocolError, match="exceeds the receive window"):
        channel.feed(frame(DATA, 0, 1, window + 1))


@pytest.mark.parametrize(("is_throttled", "missed"), [(False, [0, 1, 2]), (True, [0, 0, 0])])
async def test_pings_are_not_missed_while_reading_is_paused(
    channel: FakeChannel, is_throttled: bool, missed: list[int]
) -> None:
    session = start(channel)
    channel.is_throttled = is_throttled
    assert [session.check_liveness() for _ in missed] == missed


async def test_active_connection_is_pinged_only_when_its_round_trip_time_is_old(
    channel: FakeChannel,
) -> None:
    session = start(channel)
    session.ping_ms = 1
    pinged = []
    for check in range(1, 2 * ACTIVE_PING_CHECKS):
        if check != 5:
            channel.feed(frame(PING, ACK, 0, 0))
        channel.written = b""
        session.check_liveness()
        if channel.written:
            pinged.append(check)
    assert pinged == [5, 5 + ACTIVE_PING_CHECKS]
