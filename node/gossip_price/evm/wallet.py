"""A wallet that keeps at most one transaction pending and never exceeds a fee limit.

Every transaction uses the account's next nonce as of a mined block. It therefore replaces any stuck
transaction, including one sent before a restart, and the wallet needs no stored state.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Final

from gossip_price.adapters.rpc_errors import TRANSIENT, Cause, RpcError
from gossip_price.crypto import keccak256
from gossip_price.evm.fees import FeeLimitError, Limit, Offer, list_offers, make_offer, outbid
from gossip_price.evm.rpc import Head, Provider, Rpc
from gossip_price.evm.signing import Transaction, TransactionSigner
from gossip_price.network.keys import format_address, parse_address

#: A transaction that is still pending after this many seconds may be replaced.
STUCK_S: Final = 60
#: Each replacement waits this many times longer while no block appears. A higher fee rarely helps
#: then, and would be paid when the chain resumes.
_HALTED_FACTOR: Final = 4
#: A pending transaction is broadcast again in case the pool has dropped it, first after this many
#: seconds and then at doubling intervals of at most STUCK_S.
_REBROADCAST_S: Final = 3
#: How long to wait for a receipt after the nonce has moved on. Some endpoints index them late.
_RECEIPT_WAIT_S: Final = 15
#: How many replaced transactions are remembered. Any of them may still be mined.
_VERSIONS_MAX: Final = 16
#: Gas added to each estimate, because the contract's storage can change before the transaction is
#: mined.
GAS_MARGIN: Final = 10_000


class WrongChainError(Exception):
    """The endpoint serves another chain than the wallet is meant for."""


class NonceTakenError(Exception):
    """A transaction that the wallet does not know has used the pending transaction's nonce."""


@dataclass
class PendingTransaction:
    """The transaction that waits to be mined. Times are monotonic seconds."""

    hash: bytes
    raw: bytes = field(repr=False)
    nonce: int
    #: The offer that a replacement must outbid, or None if it should start from the market's.
    offer: Offer | None
    sent_at: float
    rebroadcast_at: float
    #: The maximum fee of each transaction sent with this nonce, by hash, newest last.
    versions: dict[bytes, int]
    #: When the nonce was first seen as used although there was no receipt.
    used_at: float | None = None
    #: The latest block when it was sent, if known, and how long until it may be replaced.
    block: int | None = None
    patience_s: int = STUCK_S
    #: Why the endpoint has not acknowledged it, or an empty string once it has.
    send_error: str = ""
    #: The fee limit under which it was sent.
    limit: Limit | None = None


@dataclass(frozen=True)
class MinedTransaction:
    """The outcome of a mined transaction. `cost` is in wei; `address` is a deployed contract's."""

    hash: bytes
    nonce: int
    succeeded: bool
    gas: int
    cost: int
    address: str | None


class Wallet:
    """Signs and sends transactions from one account, paying at most `fee_max` wei per gas.

    It signs only for `chain_id`, or else for the first chain that it sees. Methods that take a
    `head` read that block instead of the latest one, and a `limit` replaces `fee_max` for one call.
    All requests may raise RpcError.
    """

    def __init__(
        self,
        chain: Provider,
        key: bytes | TransactionSigner,
        fee_max: int,
        mono_s: Callable[[], float] = time.monotonic,
        *,
        chain_id: int | None = None,
    ) -> None:
        self._rpc = Rpc(chain)
        self.signer = TransactionSigner(key) if isinstance(key, bytes) else key
        self.fee_max = fee_max
        self._mono_s = mono_s
        self.address = format_address(self.signer.address)
        self._chain_id = chain_id
        #: The chain that the endpoint served when it was last asked.
        self.seen_chain_id: int | None = None
        self.sent: PendingTransaction | None = None
        self._is_legacy = False
        #: The block of the last mined transaction and the nonce after it. A load balancer's backend
        #: may not have that block yet.
        self._mined_block = self._next_nonce = 0

    def check_chain(self) -> int:
        """Ask the endpoint for its chain ID, and return it. Raises WrongChainError."""
        self.seen_chain_id = self._rpc.read_chain_id()
        if self._chain_id not in (None, self.seen_chain_id):
            raise WrongChainError(
                f"the RPC endpoint serves chain {self.seen_chain_id}, not {self._chain_id}; correct"
                " the URL or --chain-id"
            )
        self._chain_id = self.seen_chain_id
        return self._chain_id

    def read_balance(self, head: Head | None = None) -> int:
        """Query the account's balance in wei."""
        return self._rpc.read_balance(self.address, head.number if head else "latest")

    def read_nonce(self, head: Head | None = None) -> int:
        """Query the nonce of the account's next transaction."""
        if head is not None:
            return self._rpc.read_nonce(self.address, head.number)
        return max(self._rpc.read_nonce(self.address, "latest"), self._next_nonce)

    def find_offer(self, head: Head | None = None, limit: Limit | None = None) -> Offer:
        """Return the fees for a new transaction. Raises FeeLimitError."""
        limit = limit or Limit(self.fee_max)
        base_fee = (head or self._rpc.read_head()).base_fee
        if base_fee is None or self._is_legacy:
            floor = base_fee or 0
            return make_offer(None, max(self._rpc.read_gas_price(), floor), limit, floor)
        try:
            tip = self._rpc.read_tip()
        except RpcError as error:
            if error.cause is Cause.RATE_LIMITED:
                raise
            tip = max(0, self._rpc.read_gas_price() - base_fee)  # the method is not standard
        return make_offer(base_fee, tip, limit)

    def estimate(self, data: bytes, to: str | None = None) -> tuple[int, int]:
        """Return the gas limit and the maximum fee per gas (wei) for sending a transaction now.

        The estimate uses mined state only. Raises RpcError if the call would revert, and
        FeeLimitError if the current fee exceeds the limit.
        """
        try:
            gas = self._rpc.estimate_gas(self.address, to, data)
        except RpcError as error:
            if error.cause is not Cause.REVERTED or not self._mined_block:
                raise
            # The call may need the previous transaction, which a lagging backend lacks.
            gas = self._rpc.estimate_gas(self.address, to, data, self._mined_block)
        return gas + GAS_MARGIN, self.find_offer().fee

    def send(
        self,
        data: bytes,
        gas: int,
        to: str | None = None,
        *,
        head: Head | None = None,
        market: Offer | None = None,
        limit: Limit | None = None,
        nonce: int | None = None,
    ) -> PendingTransaction:
        """Send a transaction with gas limit `gas`, replacing any pending one.

        Without `to`, the transaction deploys a contract. `market` is the result of `find_offer`.
        With the pending transaction's `nonce`, at most one of the two is mined.
        Raises FeeLimitError, WrongChainError, SignerError, or RpcError if the endpoint rejects the
        transaction.
        """
        chain_id = self._chain_id
        if chain_id is None or chain_id != self.seen_chain_id:
            chain_id = self.check_chain()
        limit = limit or Limit(self.fee_max)
        market = market or self.find_offer(head, limit)
        recipient = b"" if to is None else parse_address(to)
        nonce = self.read_nonce(head) if nonce is None else nonce
        transaction = Transaction(chain_id, nonce, gas, recipient, data)
        before = self.sent if self.sent and self.sent.nonce == transaction.nonce else None
        first, patience_s, block = market, STUCK_S, head.number if head else None
        if before and before.offer and not before.send_error:
            first = outbid(before.offer, market, limit.wei)
            if block is not None and block == before.block:
                patience_s = before.patience_s * _HALTED_FACTOR
        for offer in list_offers(first, limit.wei):
            try:
                sent = self._broadcast(transaction, offer, before)
            except RpcError as error:
                if error.cause is Cause.TYPE_UNSUPPORTED and not self._is_legacy:
                    self._is_legacy = True
                    return self.send(data, gas, to, head=head, limit=limit, nonce=nonce)
                if error.cause not in (Cause.UNDERPRICED, Cause.REPLACEMENT_UNDERPRICED):
                    if before and error.cause not in TRANSIENT:
                        before.offer = None  # the raised fee itself may be the cause
                    raise
                rejection = str(error)
            else:
                sent.block, sent.patience_s, sent.limit = block, patience_s, limit
                return sent
        raise FeeLimitError(
            f"no fee up to the limit is accepted ({rejection}); raise {limit.option}, or wait until"
            " any pending transaction of this wallet is mined or dropped"
        )

    def rebroadcast(self) -> None:
        """Broadcast the pending transaction again, unless that was done recently."""
        sent, now = self.sent, self._mono_s()
        if sent is not None and sent.used_at is None and now >= sent.rebroadcast_at:
            sent.rebroadcast_at = now + min(max(now - sent.sent_at, _REBROADCAST_S), STUCK_S)
            try:
                self._rpc.send(sent.raw)
            except RpcError as error:  # usually the pool has it; the replacement reports the rest
                if error.cause in TRANSIENT:
                    return
            sent.send_error = ""

    def find_mined(self, head: Head | None = None) -> MinedTransaction | None:
        """Return the outcome of the pending transaction once it is mined, and stop tracking it.

        Return None if it is not mined yet or nothing is pending. Raises NonceTakenError.
        """
        sent = self.sent
        if sent is None:
            return None
        if head is not None and head.number != sent.block:
            sent.patience_s = STUCK_S
        if self.read_nonce(head) <= sent.nonce:
            sent.used_at = None
            return None
        if sent.used_at is None:
            sent.used_at, sent.send_error = self._mono_s(), ""
        for hash_, fee in reversed(sent.versions.items()):
            try:
                receipt = self._rpc.read_receipt(hash_)
            except RpcError as error:
                if error.cause in (Cause.UNAVAILABLE, Cause.RATE_LIMITED):
                    raise
                continue  # geth reports an error while it indexes transactions
            if receipt is not None:
                self.sent, self._mined_block, self._next_nonce = None, receipt.block, sent.nonce + 1
                price = fee if receipt.price is None else receipt.price
                cost = receipt.gas * price + receipt.l1_fee
                return MinedTransaction(
                    hash_, sent.nonce, receipt.succeeded, receipt.gas, cost, receipt.address
                )
        if self._mono_s() - sent.used_at < _RECEIPT_WAIT_S:
            return None
        self.sent = None
        raise NonceTakenError(
            f"nonce {sent.nonce} was used, but transaction 0x{sent.hash.hex()} has no receipt; use"
            " a wallet that nothing else sends from"
        )

    @property
    def is_stuck(self) -> bool:
        """Whether a transaction has been pending long enough to be replaced."""
        sent, now = self.sent, self._mono_s()
        return bool(sent and sent.used_at is None and now - sent.sent_at >= sent.patience_s)

    def _broadcast(
        self, transaction: Transaction, offer: Offer, before: PendingTransaction | None
    ) -> PendingTransaction:
        raw = self.signer.sign(transaction, offer)
        delay_s, send_error = _REBROADCAST_S, ""
        try:
            self._rpc.send(raw)
        except RpcError as error:
            if error.cause is Cause.UNAVAILABLE:
                # Only the response may be lost, so track the transaction and repeat it soon.
                delay_s, send_error = 0, str(error)
            elif error.cause is not Cause.ALREADY_KNOWN:
                raise
        hash_, now = keccak256(raw), self._mono_s()
        versions = dict(list(before.versions.items())[1 - _VERSIONS_MAX :] if before else ())
        versions[hash_] = offer.fee
        nonce = transaction.nonce
        self.sent = PendingTransaction(
            hash_, raw, nonce, offer, now, now + delay_s, versions, send_error=send_error
        )
        return self.sent
