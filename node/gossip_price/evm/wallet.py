"""A wallet that keeps at most one transaction pending and never exceeds a fee limit.

Every transaction uses the account's next nonce as of a mined block. It therefore replaces any stuck
transaction, including one sent before a restart, and the wallet needs no stored state.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Final

from gossip_price.adapters.rpc_errors import TRANSIENT, Cause, RpcError
from gossip_price.crypto import keccak256
from gossip_price.evm.bidding import TOO_HIGH, TOO_LOW, Bidding, Rejection
from gossip_price.evm.fees import Limits, Market, Offer
from gossip_price.evm.rpc import Head, Provider, Rpc
from gossip_price.evm.signing import Transaction, TransactionSigner
from gossip_price.evm.tip_echo import TipEcho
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
#: How long the fees that were last read are good enough for reports. Offers need current ones.
_MARKET_AGE_MAX_S: Final = 60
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
    #: The offer of each transaction sent with this nonce, by hash, newest last.
    versions: dict[bytes, Offer]
    #: When the nonce was first seen as used although there was no receipt.
    used_at: float | None = None
    #: The latest block when it was sent, if known, and how long until it may be replaced.
    block: int | None = None
    patience_s: int = STUCK_S
    #: Why the endpoint has not acknowledged it, or an empty string once it has.
    send_error: str = ""
    #: Whether it was sent under the limit for large moves.
    is_large_move: bool = False


@dataclass(frozen=True)
class MinedTransaction:
    """The outcome of a mined transaction. `cost` is in wei; `address` is a deployed contract's."""

    hash: bytes
    nonce: int
    succeeded: bool
    gas: int
    cost: int
    address: str | None
    block: int


class Wallet:
    """Signs and sends transactions from one account, paying at most `fee_max` wei per gas.

    It signs only for `chain_id`, or else for the first chain that it sees. Methods that take a
    `head` read that block instead of the latest one, and `limits` replace `fee_max` for one call.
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
        self._echo = TipEcho()
        self._market: Market | None = None
        self._market_requested_at = float("-inf")
        #: The offers that were too low before a rate limit interrupted `send`, by nonce. The next
        #: call continues from there, because it might otherwise never get further.
        self._interrupted: dict[int, list[Rejection]] = {}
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

    def forget_endpoint(self) -> None:
        """Forget what the previous endpoint has shown. The pending transaction and its age stay."""
        self._is_legacy = False
        self._echo = TipEcho()
        self._market = None
        self._market_requested_at = float("-inf")
        self._interrupted = {}
        if self.sent is not None:
            self.sent.rebroadcast_at = self._mono_s()

    def read_balance(self, head: Head | None = None) -> int:
        """Query the account's balance in wei."""
        return self._rpc.read_balance(self.address, head.number if head else "latest")

    def read_nonce(self, head: Head | None = None) -> int:
        """Query the nonce of the account's next transaction."""
        if head is not None:
            return self._rpc.read_nonce(self.address, head.number)
        return max(self._rpc.read_nonce(self.address, "latest"), self._next_nonce)

    def read_market(self, head: Head | None = None) -> Market:
        """Query the base fee, the suggested tip and the gas price."""
        self._market_requested_at = self._mono_s()
        self._market = self._echo.remove(self._request_market(head or self._rpc.read_head()))
        return self._market

    def recall_market(self, head: Head | None = None) -> Market | None:
        """Return the fees that were last read, after trying to refresh old ones. Never raises."""
        if self._mono_s() - self._market_requested_at >= _MARKET_AGE_MAX_S:
            with suppress(RpcError):
                self.read_market(head)
        return self._market

    def explain_ignored(self) -> str:
        """Return what to check if its fee is not why a transaction is pending, or else ""."""
        market = self.recall_market()
        if market is None or self.sent is None:
            return ""
        return market.explain_ignored(self.sent.versions[self.sent.hash])

    def describe_excess(self, head: Head | None = None) -> str:
        """Return a sentence with the endpoint's price if it exceeds `fee_max`, or else ""."""
        market = self.recall_market(head)
        return "" if market is None else market.describe_excess(self.fee_max)

    def estimate_gas(self, data: bytes, to: str | None = None) -> int:
        """Return a gas limit, based on mined state. Raises RpcError if the call would revert."""
        try:
            gas = self._rpc.estimate_gas(self.address, to, data)
        except RpcError as error:
            if error.cause is not Cause.REVERTED or not self._mined_block:
                raise
            # The call may need the previous transaction, which a lagging backend lacks.
            gas = self._rpc.estimate_gas(self.address, to, data, self._mined_block)
        return gas + GAS_MARGIN

    def send(
        self,
        data: bytes,
        gas: int,
        to: str | None = None,
        *,
        head: Head | None = None,
        market: Market | None = None,
        balance: int | None = None,
        nonce: int | None = None,
        limits: Limits | None = None,
        is_divisible: bool = False,
    ) -> PendingTransaction:
        """Send a transaction with gas limit `gas`, replacing any pending one.

        Without `to`, the transaction deploys a contract. `market`, `balance` and `nonce` are
        queried unless given. With the pending transaction's `nonce`, at most one of the two is
        mined. `is_divisible` says that the caller can send a part if the whole is unaffordable.
        Raises FeeLimitError, WrongChainError, SignerError, or RpcError if the endpoint rejects the
        transaction.
        """
        transaction = self._make_transaction(data, gas, to, head, nonce)
        before = self._get_pending(transaction.nonce)
        bidding = Bidding(
            market=market or self.read_market(head),
            limits=limits or Limits(self.fee_max),
            gas=gas,
            address=self.address,
            balance=self.read_balance(head) if balance is None else balance,
            pending=before.offer if before and not before.send_error else None,
            is_divisible=is_divisible,
        )
        try:
            sent = self._bid(transaction, bidding)
        except RpcError as error:
            if error.cause is not Cause.TYPE_UNSUPPORTED or self._is_legacy:
                raise
            self._is_legacy = True
            sent = self._bid(transaction, replace(bidding, market=self.read_market(head)))

        sent.is_large_move = bidding.limits.is_large_move
        if head is not None:
            sent.block = head.number
            if before and bidding.pending and before.block == head.number:
                sent.patience_s = max(before.patience_s, STUCK_S) * _HALTED_FACTOR
        return sent

    def rebroadcast(self) -> RpcError | None:
        """Broadcast the pending transaction again, unless that was done recently.

        Return the error if the endpoint neither accepted nor rejected it.
        """
        sent = self.sent
        now = self._mono_s()
        if sent is not None and sent.used_at is None and now >= sent.rebroadcast_at:
            sent.rebroadcast_at = now + min(max(now - sent.sent_at, _REBROADCAST_S), STUCK_S)
            try:
                self._rpc.send(sent.raw)
            except RpcError as error:  # usually the pool has it; the replacement reports the rest
                if error.cause in TRANSIENT:
                    return error
            sent.send_error = ""
        return None

    def find_mined(self, head: Head | None = None) -> MinedTransaction | None:
        """Return the outcome of the pending transaction once it is mined, and stop tracking it.

        Return None if it is not mined yet or nothing is pending. Raises NonceTakenError.
        """
        sent = self.sent
        if sent is None:
            return None
        if head is not None and head.number != sent.block:
            sent.patience_s = 0 if self._is_overtaken(sent.offer, head) else STUCK_S
        if self.read_nonce(head) <= sent.nonce:
            sent.used_at = None
            return None
        if sent.used_at is None:
            sent.used_at = self._mono_s()
            sent.send_error = ""
        for hash_, offer in reversed(sent.versions.items()):
            try:
                receipt = self._rpc.read_receipt(hash_)
            except RpcError as error:
                if error.cause in (Cause.UNAVAILABLE, Cause.RATE_LIMITED):
                    raise
                continue  # geth reports an error while it indexes transactions
            if receipt is not None:
                self.sent = None
                self._mined_block = receipt.block
                self._next_nonce = sent.nonce + 1
                price = offer.fee if receipt.price is None else receipt.price
                cost = receipt.gas * price + receipt.l1_fee
                return MinedTransaction(
                    hash_,
                    sent.nonce,
                    receipt.succeeded,
                    receipt.gas,
                    cost,
                    receipt.address,
                    receipt.block,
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
        """Whether a transaction may be replaced, because of its age or of a rising base fee."""
        sent = self.sent
        now = self._mono_s()
        return bool(sent and sent.used_at is None and now - sent.sent_at >= sent.patience_s)

    def _request_market(self, head: Head) -> Market:
        base_fee = head.base_fee or 0
        is_legacy = head.base_fee is None or self._is_legacy
        tip = None if is_legacy else self._request_tip()
        if tip is None:
            gas_price = self._rpc.read_gas_price()
            return Market(base_fee, max(0, gas_price - base_fee), is_legacy, gas_price)
        try:
            return Market(base_fee, tip, gas_price=self._rpc.read_gas_price())
        except RpcError:  # the tip is enough for an offer
            return Market(base_fee, tip)

    def _request_tip(self) -> int | None:
        try:
            return self._rpc.read_tip()
        except RpcError as error:
            if error.cause is Cause.RATE_LIMITED:
                raise
            return None  # the method is not standard

    def _is_overtaken(self, offer: Offer | None, head: Head) -> bool:
        """Return whether the base fee has used up the headroom of an offer that is not final."""
        if offer is None or offer.pool_tip >= min(offer.fee, self.fee_max):
            return False
        return (head.base_fee or 0) + offer.pool_tip > offer.fee

    def _make_transaction(
        self, data: bytes, gas: int, to: str | None, head: Head | None, nonce: int | None
    ) -> Transaction:
        chain_id = self._chain_id
        if chain_id is None or chain_id != self.seen_chain_id:
            chain_id = self.check_chain()
        if nonce is None:
            nonce = self.read_nonce(head)
        recipient = b"" if to is None else parse_address(to)
        return Transaction(chain_id, nonce, gas, recipient, data)

    def _get_pending(self, nonce: int) -> PendingTransaction | None:
        return self.sent if self.sent and self.sent.nonce == nonce else None

    def _bid(self, transaction: Transaction, bidding: Bidding) -> PendingTransaction:
        """Broadcast offers until the endpoint accepts one."""
        rejections = self._interrupted.get(transaction.nonce, [])
        self._interrupted = {}
        bidding.market.check(bidding.limits)
        before = self._get_pending(transaction.nonce)
        while (offer := bidding.choose_offer(rejections)) is not None:
            try:
                return self._broadcast(transaction, offer, before)
            except RpcError as error:
                if error.cause in TOO_LOW | TOO_HIGH:
                    rejections.append(Rejection(offer, error))
                    continue
                if error.cause in TRANSIENT:
                    too_low = [one for one in rejections if one.error.cause in TOO_LOW]
                    self._interrupted = {transaction.nonce: too_low}
                elif before:
                    before.offer = None  # the raised fee itself may be the cause
                raise
        raise bidding.explain(rejections)

    def _broadcast(
        self, transaction: Transaction, offer: Offer, before: PendingTransaction | None
    ) -> PendingTransaction:
        raw = self.signer.sign(transaction, offer)
        hash_ = keccak256(raw)
        send_error = ""
        try:
            self._rpc.send(raw)
        except RpcError as error:
            if error.cause is Cause.UNAVAILABLE:
                # Only the response may be lost, so track the transaction and repeat it soon.
                send_error = str(error)
            elif error.cause is not Cause.ALREADY_KNOWN:
                raise
            elif before and before.hash == hash_ and not before.send_error:
                raise RpcError(Cause.REPLACEMENT_UNDERPRICED, str(error)) from None

        now = self._mono_s()
        rebroadcast_at = now if send_error else now + _REBROADCAST_S
        versions = dict(list(before.versions.items())[1 - _VERSIONS_MAX :] if before else ())
        versions[hash_] = offer
        self.sent = PendingTransaction(
            hash_,
            raw,
            transaction.nonce,
            offer,
            now,
            rebroadcast_at,
            versions,
            send_error=send_error,
        )
        return self.sent
