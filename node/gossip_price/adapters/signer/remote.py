"""What all remote signers share: the time limit, the check of each signature, and connecting."""

from __future__ import annotations

import asyncio
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Final

from gossip_price.crypto import CURVE_ORDER, SignatureError, keccak256, recover
from gossip_price.network.keys import format_address
from gossip_price.ports import SignerError

#: Time limit of one request to a signer.
TIMEOUT_S: Final = 2.0
#: The pauses between attempts of `retry`.
RETRY_DELAYS_S: tuple[float, ...] = (0.1, 0.3, 1.0, 2.0)
#: Signed once at startup. The EIP-191 prefix keeps it apart from transactions and EIP-712 data.
_PROBE: Final = b"\x19Ethereum Signed Message:\n25gossip-price signer check"


class SignerSetupError(SignerError):
    """The signer is misconfigured or has the wrong key, so repeating the request cannot help."""


class CheckedSigner(ABC):
    """A `ports.RemoteSigner` that returns only canonical signatures by its key.

    `name` identifies it in errors. `address` is set by `connect`.
    """

    address: bytes
    _mismatch_fix = "the service signs with another key or hashes the data differently"

    def __init__(self, name: str) -> None:
        self.name = name

    async def connect(self, expected: bytes | None) -> None:
        """Find the key's address, compare it with `expected`, and check that the key can sign.

        Transient failures are retried. Raises SignerError.
        """
        self.address = await retry(lambda: self._limit(self._find_address()))
        check_address(self.name, self.address, expected)
        await retry(lambda: self.sign_message(_PROBE))

    async def sign_message(self, message: bytes) -> bytes:
        """Sign keccak256(message) in one attempt; return r ‖ s ‖ v. Raises SignerError."""
        r, s = await self._limit(self._request_signature(message))
        # Services differ in whether they return a high s, and in how they encode v, if at all.
        if 0 < r < CURVE_ORDER and 0 < s < CURVE_ORDER:
            compact = r.to_bytes(32) + min(s, CURVE_ORDER - s).to_bytes(32)
            digest = keccak256(message)
            for signature in (compact + b"\x1b", compact + b"\x1c"):
                with suppress(SignatureError):
                    if recover(digest, signature) == self.address:
                        return signature
        raise SignerSetupError(
            f"{self.name}: its signature does not recover to its address"
            f" {format_address(self.address)}; {self._mismatch_fix}"
        )

    @abstractmethod
    async def close(self) -> None:
        """Release the connections to the service."""

    @abstractmethod
    async def _find_address(self) -> bytes:
        """Return the address that the service reports for the key. Raises SignerError."""

    @abstractmethod
    async def _request_signature(self, message: bytes) -> tuple[int, int]:
        """Return r and s of a signature of keccak256(message). Raises SignerError."""

    async def _limit[T](self, request: Awaitable[T]) -> T:
        try:
            async with asyncio.timeout(TIMEOUT_S):
                return await request
        except TimeoutError:
            raise SignerError(
                f"{self.name}: no response within {TIMEOUT_S:g} s; check that the service is"
                " running and that no firewall or network policy blocks it"
            ) from None
        except SignerError as error:
            raise type(error)(f"{self.name}: {error}") from None


def check_address(name: str, address: bytes, expected: bytes | None) -> None:
    """Raise SignerSetupError if the signer `name` has another address than the expected one."""
    if expected not in (None, address):
        raise SignerSetupError(
            f"{name}: its key has address {format_address(address)}, but"
            f" {format_address(expected)} is expected; name the right key, or correct the expected"
            " address"
        )


async def retry[T](request: Callable[[], Awaitable[T]]) -> T:
    """Return the result of `request`, repeating it a few times after transient failures."""
    for delay_s in RETRY_DELAYS_S:
        try:
            return await request()
        except SignerSetupError:
            raise
        except SignerError:
            await asyncio.sleep(delay_s)
    return await request()
