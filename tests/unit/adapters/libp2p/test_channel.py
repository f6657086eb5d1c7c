"""Encryption after the handshake, checked against the Noise library's own implementation."""

from __future__ import annotations

import asyncio
from typing import Any

import pytest
from noise.connection import NoiseConnection

from gossip_price.adapters.libp2p.builtin.channel import PLAINTEXT_MAX, Channel
from gossip_price.adapters.libp2p.limits import UNAUTHENTICATED_BYTES_MAX, ProtocolError


class Socket(asyncio.Transport):
    def __init__(self) -> None:
        super().__init__()
        self.written = b""
        self.is_paused = False

    def write(self, data: Any) -> None:
        self.written += data

    def get_write_buffer_size(self) -> int:
        return 0

    def is_closing(self) -> bool:
        return False

    def pause_reading(self) -> None:
        self.is_paused = True

    def resume_reading(self) -> None:
        self.is_paused = False

    def abort(self) -> None: ...


def feed(channel: Channel, data: bytes, size: int) -> None:
    for offset in range(0, len(data), size):
        piece = data[offset : offset + size]
        channel.get_buffer(-1)[: len(piece)] = piece
        channel.buffer_updated(len(piece))


def prefix(message: bytes) -> bytes:
    return len(message).to_bytes(2, "big") + message


def connect() -> tuple[Channel, Socket, Any, bytearray]:
    """Return an encrypted channel, its socket, the library's other end and the received bytes."""
    ours, theirs = (
        NoiseConnection.from_name(b"Noise_NN_25519_ChaChaPoly_SHA256") for _ in range(2)
    )
    ours.set_as_initiator()
    theirs.set_as_responder()
    ours.start_handshake()
    theirs.start_handshake()
    theirs.read_message(ours.write_message())
    ours.read_message(theirs.write_message())
    channel = Channel()
    socket = Socket()
    received = bytearray()
    channel.connection_made(socket)
    ciphers = ours.noise_protocol
    channel.start_encryption(ciphers.cipher_state_encrypt.k, ciphers.cipher_state_decrypt.k)
    channel.attach(received.extend, lambda _reason: None)
    return channel, socket, theirs, received


def test_library_decrypts_what_the_channel_writes() -> None:
    channel, socket, theirs, _ = connect()
    for number in range(300):
        channel.write(b"%d" % number)
        assert theirs.decrypt(socket.written[2:]) == b"%d" % number
        socket.written = b""


@pytest.mark.parametrize("size", [101, 100_000])
def test_channel_decrypts_messages_split_across_reads(size: int) -> None:
    channel, _, theirs, received = connect()
    messages = [b"", bytes(PLAINTEXT_MAX), *(b"%d" % number for number in range(300))]
    feed(channel, b"".join(prefix(theirs.encrypt(each)) for each in messages), size)
    assert received == b"".join(messages)


@pytest.mark.parametrize("fault", ["replayed", "altered", "truncated"])
def test_invalid_message_closes_the_channel(fault: str) -> None:
    channel, _, theirs, received = connect()
    first, second = theirs.encrypt(b"first"), theirs.encrypt(b"second")
    feed(channel, prefix(first), 100)
    invalid = {"replayed": first, "altered": bytes([second[0] ^ 1]) + second[1:], "truncated": b"x"}
    feed(channel, prefix(invalid[fault]), 100)
    assert received == b"first"
    assert channel.reason == "cannot decrypt Noise message: authentication failed"


async def test_unauthenticated_input_is_bounded() -> None:
    channel = Channel()
    socket = Socket()
    channel.connection_made(socket)
    assert len(channel.get_buffer(-1)) == UNAUTHENTICATED_BYTES_MAX
    feed(channel, b"\xff" * UNAUTHENTICATED_BYTES_MAX, UNAUTHENTICATED_BYTES_MAX)
    assert socket.is_paused
    with pytest.raises(ProtocolError, match="handshake message of 65535 bytes exceeds"):
        await channel.read_noise()
    assert not socket.is_paused
