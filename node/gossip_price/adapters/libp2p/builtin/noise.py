"""The noise-libp2p handshake, which authenticates both peers and encrypts the connection.

It uses the XX pattern. Each side signs its static Noise key with its libp2p identity key.
"""

from __future__ import annotations

from typing import Any, Final

from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey
from noise.connection import Keypair, NoiseConnection

from gossip_price.adapters.libp2p.builtin.channel import Channel
from gossip_price.adapters.libp2p.delimited import decode
from gossip_price.adapters.libp2p.identity import Identity, format_peer_id, verify_signature
from gossip_price.adapters.libp2p.limits import ProtocolError
from gossip_price.adapters.libp2p.schemas import NoisePayload

PROTOCOL: Final = "/noise"
_PATTERN: Final = b"Noise_XX_25519_ChaChaPoly_SHA256"
_SIGNATURE_PREFIX: Final = b"noise-libp2p-static-key:"


class Noise:
    """Performs a node's Noise handshakes, with one static key for the lifetime of the process."""

    def __init__(self, identity: Identity) -> None:
        key = X25519PrivateKey.generate()
        self._secret = key.private_bytes_raw()
        proof = identity.sign(_SIGNATURE_PREFIX + key.public_key().public_bytes_raw())
        self._payload = NoisePayload(
            identity_key=identity.public_key, identity_sig=proof
        ).SerializeToString()

    async def secure(self, channel: Channel, *, is_initiator: bool) -> tuple[str, bytes]:
        """Perform the handshake and switch the channel to encrypted transport.

        Returns the authenticated peer ID and the peer's static Noise key, which distinguishes two
        processes with the same peer ID. Raises ValueError if the identity key or its signature is
        invalid, and ConnectionError if a message is malformed or the connection closes.
        """
        noise = NoiseConnection.from_name(_PATTERN)
        noise.set_keypair_from_private_bytes(Keypair.STATIC, self._secret)
        if is_initiator:
            noise.set_as_initiator()
        else:
            noise.set_as_responder()
        noise.start_handshake()
        state = noise.noise_protocol.handshake_state  # The library drops it after the handshake.
        if is_initiator:
            channel.write_noise(noise.write_message())
            peer = _verify_payload(_read(noise, await channel.read_noise()), state)
            channel.write_noise(noise.write_message(self._payload))
        else:
            _read(noise, await channel.read_noise())
            channel.write_noise(noise.write_message(self._payload))
            peer = _verify_payload(_read(noise, await channel.read_noise()), state)
        ciphers = noise.noise_protocol
        channel.start_encryption(ciphers.cipher_state_encrypt.k, ciphers.cipher_state_decrypt.k)
        return peer, bytes(state.rs.public_bytes)


def _read(noise: Any, message: bytes) -> bytes:
    try:
        return bytes(noise.read_message(message))
    except Exception as error:  # ValueError, cryptography's InvalidTag and others
        raise ProtocolError(f"invalid Noise handshake message: {error!r}") from error


def _verify_payload(payload: bytes, state: Any) -> str:
    """Verify the handshake payload's signature of the remote static key; return the peer ID."""
    proof = decode(NoisePayload, payload)
    id_ = b"\0" + bytes([len(proof.identity_key) % 256]) + proof.identity_key
    peer = format_peer_id(id_)
    verify_signature(id_, proof.identity_sig, _SIGNATURE_PREFIX + state.rs.public_bytes)
    return peer
