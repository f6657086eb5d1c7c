"""A signing key held in this process's memory."""

from __future__ import annotations

from gossip_price import crypto


class LocalSigner:
    """A `ports.Signer` that holds a 32-byte private key. Its repr shows only the address."""

    __slots__ = ("_sign", "address")

    def __init__(self, secret: bytes) -> None:
        self._sign = crypto.make_signer(secret)
        self.address = crypto.get_address(secret)

    def sign(self, digest: bytes) -> bytes:
        """Sign a 32-byte digest deterministically (RFC 6979); return r ‖ s ‖ v with low s."""
        return self._sign(digest)

    def __repr__(self) -> str:
        return f"LocalSigner(0x{self.address.hex()})"
