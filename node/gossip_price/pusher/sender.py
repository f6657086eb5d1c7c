"""Sends planned calls through the wallet and learns from their outcomes."""

from __future__ import annotations

import logging
from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from typing import Final

from gossip_price.adapters.rpc_errors import TRANSIENT, Cause, RpcError
from gossip_price.evm.bidding import UnaffordableError
from gossip_price.evm.fees import ETHER, FeeLimitError, Limits, Market
from gossip_price.evm.rpc import Head, Rpc
from gossip_price.evm.wallet import STUCK_S, NonceTakenError, PendingTransaction, Wallet
from gossip_price.ports import SignerError
from gossip_price.pusher.attempts import Attempts, Delivery, Rank, Step
from gossip_price.pusher.batching import Batcher, PlannedCall
from gossip_price.pusher.status import Status, list_names

log = logging.getLogger(__name__)

#: Gas of the smallest update.
UPDATE_GAS: Final = 60_000
#: The first and the longest pause after the endpoint rejects a transaction.
_PAUSE_S: Final = (2, 60)
#: How long a receipt outweighs contradicting state before it is checked again.
_DOUBT_S: Final = 30


class Sender:
    """The pending transaction of one pusher, and the totals of its finished ones."""

    def __init__(
        self,
        rpc: Rpc,
        wallet: Wallet,
        contract: str,
        *,
        attempts: Attempts,
        batcher: Batcher,
        mono_s: Callable[[], float],
    ) -> None:
        self._rpc = rpc
        self._wallet = wallet
        self._contract = contract
        self._attempts = attempts
        self._batcher = batcher
        self._mono_s = mono_s
        self._calls: dict[bytes, PlannedCall] = {}
        self._waiting_since: float | None = None
        self._rejection = ("", "")
        self._pause_s = 0
        self._paused_until = float("-inf")
        self._is_limit_raised = False
        #: The pending transaction, if it was worth broadcasting when that was last checked.
        self._wanted: PendingTransaction | None = None
        #: Gas used by the last successful transaction.
        self.gas = UPDATE_GAS
        #: Finished transactions by outcome, and their cost in wei.
        self.outcomes = Counter({"succeeded": 0, "reverted": 0, "unknown": 0})
        self.spent = 0
        #: The wei that the last transaction cost, if known.
        self.last_cost: int | None = None

    @property
    def expected_gas(self) -> int:
        """The estimated gas of the pending transaction, or else the gas of the last one."""
        sent = self._wallet.sent
        return self.gas if sent is None else self._calls[sent.hash].gas

    @property
    def fee_rejection(self) -> str:
        """Why the pool refused the last transaction at every fee up to its limit, if it did."""
        reason, detail = self._rejection
        return detail if reason == "fee_limit" else ""

    def find_waiting(self, least_s: float) -> bytes | None:
        """Return a signed transaction that is still wanted after waiting for `least_s`, if any."""
        sent = self._wallet.sent
        if sent is None or sent is not self._wanted or self._mono_s() - sent.sent_at < least_s:
            return None
        return sent.raw

    def forget_endpoint(self) -> None:
        """Forget the previous endpoint's rejections."""
        self._end_pause()
        self._attempts.forget_unpaid()

    def collect(self, head: Head) -> None:
        """Record the pending transaction's outcome if it was mined by `head`. Raises RpcError."""
        sent = self._wallet.sent
        now = self._mono_s()
        if sent is None:
            return
        try:
            mined = self._wallet.find_mined(head)
        except NonceTakenError as error:
            self._waiting_since = None
            self.outcomes["unknown"] += 1
            log.warning("nonce_taken", extra={"detail": str(error)})
            self._attempts.forget_from(sent.nonce)
            # It may have been ours and reverted, with the endpoint withholding the receipt.
            steps = self._calls[sent.hash].steps
            self._attempts.fail(steps, "rejected", str(error), now, is_paid=True)
            return
        if mined is None:
            return
        call = self._calls[mined.hash]
        self._waiting_since = None
        self._end_pause()
        self.outcomes["succeeded" if mined.succeeded else "reverted"] += 1
        self.spent += mined.cost
        self.last_cost = mined.cost
        ether = f"{mined.cost / ETHER:.6f}"
        fields = {"transaction": mined.hash, "gas": mined.gas, "ether": ether, "why": call.why}
        if mined.succeeded:
            log.info("mined", extra=fields)
            self.gas = mined.gas
            self._attempts.deliver(call.steps, mined.hash, mined.nonce)
            return
        log.warning("mined_in_vain", extra=fields)
        self._attempts.forget_from(mined.nonce)
        is_out_of_gas = mined.gas >= 0.97 * call.gas_limit
        detail = (
            f"transaction 0x{mined.hash.hex()} for {list_names(call.steps)}"
            f" {'ran out of gas' if is_out_of_gas else 'reverted'} although its estimate passed;"
            " check that the RPC endpoint is in sync"
        )
        is_final = not (is_out_of_gas and self._batcher.raise_gas())
        self._attempts.fail(call.steps, "reverted", detail, now, is_paid=True, is_final=is_final)

    def find_hidden(
        self, ranks: Mapping[str, Rank], head: Head, status: Status
    ) -> dict[str, Delivery]:
        """Return the deliveries that are mined although the state read at `head` lacks them.

        After a reorganisation the nonce or the receipt is gone too. Otherwise the state is stale,
        and repeating the call would revert. Raises RpcError.
        """
        now = self._mono_s()
        hidden = {}
        for subject, delivery in self._attempts.deliveries.items():
            if ranks.get(subject, delivery.step.new) >= delivery.step.new:
                delivery.doubted_since = None
            else:
                hidden[subject] = delivery
                if delivery.doubted_since is None:
                    delivery.doubted_since = now
        if not hidden:
            return {}
        nonce = self._wallet.read_nonce(head)
        hidden = {subject: one for subject, one in hidden.items() if one.nonce < nonce}
        oldest = min(hidden.values(), key=lambda one: one.nonce, default=None)
        if oldest is not None and now - (oldest.doubted_since or 0) >= _DOUBT_S:
            receipt = self._rpc.read_receipt(oldest.transaction)
            if receipt is None or not receipt.succeeded:
                self._attempts.forget_from(oldest.nonce)
                return {}
            status.endpoint_failure = "it shows the state before a mined transaction"
            status.add(
                "rpc_stale",
                f"transaction 0x{oldest.transaction.hex()} was mined, but the RPC endpoint still"
                " shows the state before it; use an endpoint that is in sync",
            )
        return hidden

    def check_pending(
        self, due: Mapping[str, Step], status: Status, limits: Limits, balance: int
    ) -> bool:
        """Keep the pending transaction alive, and return whether another may be sent now.

        A large move waits for neither a transaction nor a pause that the normal limit has caused.
        """
        self._wanted = None
        if not due:
            self._waiting_since = None
            self._batcher.end_search()
            return False
        sent = self._wallet.sent
        if sent is not None:
            self._check_stuck(sent, status, limits, balance)
            if sent.used_at is None and self._is_still_wanted(sent, due):
                self._wanted = sent
            if not self._is_replacement_due(sent, due, limits):
                if self._wanted is not None and (error := self._wallet.rebroadcast()):
                    status.endpoint_failure = str(error)
                return False
        is_lifted = limits.is_large_move and self.fee_rejection and not self._is_limit_raised
        if self._mono_s() < self._paused_until and not is_lifted:
            self._report_rejection(status)
            return False
        return True

    def send_first(
        self,
        calls: Iterable[PlannedCall],
        head: Head,
        status: Status,
        *,
        market: Market,
        limits: Limits,
        balance: int,
    ) -> None:
        """Send the first of `calls`; only one may be pending. Raises RpcError."""
        call = next(iter(calls), None)
        if call is None:
            return
        self._is_limit_raised = limits.is_large_move
        try:
            sent = self._wallet.send(
                call.data,
                call.gas_limit,
                self._contract,
                head=head,
                market=market,
                balance=balance,
                limits=limits,
                is_divisible=len(call.steps) > 1,
            )
        except UnaffordableError as error:
            if self.last_cost == 0:  # the chain may have begun to charge
                self.last_cost = None
            if len(call.steps) > 1:
                self._batcher.note_unaffordable(len(call.steps))
            reason = "insufficient_funds"
            if error.cause is Cause.FEE_CAP:
                reason = "rejected"
                status.endpoint_failure = "its fee cap is too low for a transaction"
            self._pause(reason, str(error), status)
        except FeeLimitError as error:
            self._pause("fee_limit", str(error), status, _PAUSE_S[1] // 2)
        except SignerError as error:
            self._pause("signer_failed", str(error), status)
        except RpcError as error:
            self._handle_rejection(call, error, status)
        else:
            self._end_pause()
            self._batcher.end_search()
            self._calls = {one: self._calls[one] for one in sent.versions if one in self._calls}
            self._calls[sent.hash] = call
            if self._waiting_since is None:
                self._waiting_since = self._mono_s()
            if sent.send_error:
                status.endpoint_failure = sent.send_error
            log.info("sent", extra={"transaction": sent.hash, "why": call.why})

    def check_acknowledged(self, status: Status) -> None:
        """Report a pending transaction that the endpoint has not acknowledged."""
        if (sent := self._wallet.sent) is not None and sent.send_error:
            status.problems.pop("stuck", None)  # neither the chain nor the fee is the cause
            status.add(
                "rpc_unavailable",
                f"the RPC endpoint failed to accept a transaction ({sent.send_error}); check that"
                " the provider and the credentials allow eth_sendRawTransaction",
            )

    def _is_replacement_due(
        self, sent: PendingTransaction, due: Mapping[str, Step], limits: Limits
    ) -> bool:
        if sent.used_at is not None:
            return False
        if self._wallet.is_stuck or (limits.is_large_move and not sent.is_large_move):
            return True
        # A later round than the due one came from clocks that were ahead, and would block the
        # contract.
        steps = self._calls[sent.hash].steps
        return any(name in due and due[name].new < step.new for name, step in steps.items())

    def _is_still_wanted(self, sent: PendingTransaction, due: Mapping[str, Step]) -> bool:
        """Return whether a transaction would not revert, and a due step justifies its fee."""
        is_raised = sent.versions[sent.hash].fee > self._wallet.fee_max
        useful = [
            due[name]
            for name, step in self._calls[sent.hash].steps.items()
            if name in due and due[name].epoch == step.epoch and due[name].old < step.new
        ]
        return any(step.is_large or not is_raised for step in useful)

    def _check_stuck(
        self, sent: PendingTransaction, status: Status, limits: Limits, balance: int
    ) -> None:
        now = self._mono_s()
        if self._waiting_since is None:
            self._waiting_since = now
        if now - self._waiting_since >= STUCK_S:
            is_funded = balance >= self._calls[sent.hash].gas_limit * limits.active
            status.add(
                "stuck",
                f"no transaction was mined for {now - self._waiting_since:.0f} s, the latest being"
                f" 0x{sent.hash.hex()}; {self._advise_on_stuck(limits, is_funded=is_funded)}",
            )

    def _advise_on_stuck(self, limits: Limits, *, is_funded: bool) -> str:
        if advice := self._wallet.explain_ignored():
            return advice
        check = "check that the chain produces blocks"
        market = self._wallet.recall_market()
        if market is not None and (excess := market.describe_excess(limits.active)):
            funding = "" if is_funded else " and fund the wallet"
            return f"{excess}; {check}, or raise {limits.option}{funding}"
        if not is_funded:
            return f"{check}, or fund the wallet"
        if market is not None and market.is_ample(limits.active):
            return f"{check}; the pusher keeps raising its offer"
        return f"{check}, or raise {limits.option}"

    def _handle_rejection(self, call: PlannedCall, error: RpcError, status: Status) -> None:
        if error.cause in TRANSIENT:
            raise error
        fix = "check the RPC endpoint and the chain's rules"
        if error.cause is Cause.NONCE_USED:
            fix = "the RPC endpoint is behind, or something else sends from this wallet"
        elif error.cause is Cause.GAS_TOO_LOW:
            self._batcher.raise_gas()
        elif error.cause is Cause.TOO_LARGE and len(call.steps) > 1:
            self._batcher.note_too_large(len(call.steps))
        detail = f"the transaction was rejected ({error}); {fix}"
        if error.cause is Cause.REVERTED:  # sequencers and private relays simulate the call
            self._attempts.fail(call.steps, "rejected", detail, self._mono_s())
        else:
            status.endpoint_failure = str(error)
        self._pause("rejected", detail, status)

    def _pause(self, reason: str, detail: str, status: Status, least_s: int = _PAUSE_S[0]) -> None:
        self._pause_s = min(max(2 * self._pause_s, least_s), _PAUSE_S[1])
        self._rejection = (reason, detail)
        self._paused_until = self._mono_s() + self._pause_s
        self._report_rejection(status)

    def _end_pause(self) -> None:
        self._rejection = ("", "")
        self._pause_s = 0
        self._paused_until = float("-inf")

    def _report_rejection(self, status: Status) -> None:
        """Report the last rejection, whose remedy is more exact than an estimate's."""
        reason, detail = self._rejection
        status.problems[reason] = detail
