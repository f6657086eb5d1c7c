"""Signs transactions with a key in memory or with a remote signer.

The encoding is done here because Web3Signer hashes what it signs, and eth-account offers only the
hash of an unsigned transaction.
"""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Coroutine
from dataclasses import dataclass
from typing import Any, Self

import rlp

from gossip_price import crypto
from gossip_price.adapters.signer.opening import get_key_address, open_key
from gossip_price.adapters.signer.remote import CheckedSigner, retry
from gossip_price.evm.fees import Offer
from gossip_price.parsing.signer_uri import SignerUri


@dataclass(frozen=True)
class Transaction:
    """A transaction that transfers no ether. An empty `to` deploys a contract."""

    chain_id: int
    nonce: int
    gas: int
    to: bytes
    data: bytes


class TransactionSigner:
    """A wallet's key behind a blocking interface. Only `open` accepts a remote signer."""

    def __init__(self, key: bytes | CheckedSigner, loop: _LoopThread | None = None) -> None:
        self._key = key
        self._loop = loop
        self.address = get_key_address(key)

    @classmethod
    def open(cls, uri: SignerUri, expected: bytes | None) -> Self:
        """Open and check the key that `uri` names. Raises SignerError."""
        loop = _LoopThread()
        try:
            return cls(loop.run(open_key(uri, expected)), loop)
        except BaseException:
            loop.close()
            raise

    def sign(self, transaction: Transaction, offer: Offer) -> bytes:
        """Return the signed, encoded transaction: EIP-1559 if the offer has a tip, else EIP-155.

        A remote signer is retried a few times. Raises SignerError.
        """
        chain_id = transaction.chain_id
        nonce = transaction.nonce
        call = [offer.fee, transaction.gas, transaction.to, 0, transaction.data]
        if offer.tip is None:
            parity, r, s = self._sign_message(rlp.encode([nonce, *call, chain_id, 0, 0]))
            return bytes(rlp.encode([nonce, *call, 2 * chain_id + 35 + parity, r, s]))
        fields = [chain_id, nonce, offer.tip, *call, []]
        signature = self._sign_message(b"\x02" + rlp.encode(fields))
        return b"\x02" + bytes(rlp.encode([*fields, *signature]))

    def close(self) -> None:
        """Close the connections to a remote signer."""
        if self._loop is not None:
            if not isinstance(self._key, bytes):
                self._loop.run(self._key.close())
            self._loop.close()

    def _sign_message(self, message: bytes) -> tuple[int, int, int]:
        key = self._key
        if isinstance(key, bytes):
            signature = crypto.sign(key, crypto.keccak256(message))
        elif self._loop is None:
            raise TypeError("a remote signer needs the event loop that it was opened on")
        else:
            signature = self._loop.run(retry(lambda: key.sign_message(message)))
        return signature[64] - 27, int.from_bytes(signature[:32]), int.from_bytes(signature[32:64])


class _LoopThread:
    """An event loop in its own thread, so that a signal interrupts only the waiting caller."""

    def __init__(self) -> None:
        self._loop = asyncio.new_event_loop()
        self._stop = asyncio.Event()
        self._thread = threading.Thread(target=self._serve, name="signer", daemon=True)
        self._thread.start()

    def run[T](self, work: Coroutine[Any, Any, T]) -> T:
        return asyncio.run_coroutine_threadsafe(work, self._loop).result()

    def close(self) -> None:
        self._loop.call_soon_threadsafe(self._stop.set)
        self._thread.join(1)

    def _serve(self) -> None:
        with asyncio.Runner(loop_factory=lambda: self._loop) as runner:  # cancels leftover tasks
            runner.run(self._stop.wait())
