"""Turns due updates into contract calls that fit the chain's limits and would not revert."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from gossip_price.adapters.rpc_errors import TRANSIENT, Cause, RpcError
from gossip_price.evm.calldata import encode_follow, encode_update
from gossip_price.evm.rpc import Head, Rpc
from gossip_price.evm.wallet import GAS_MARGIN
from gossip_price.network.keys import parse_address
from gossip_price.pusher.attempts import HANDOVER, Attempts, Step
from gossip_price.pusher.due import Update, rank
from gossip_price.pusher.lineage import Lineage
from gossip_price.pusher.status import Status, list_names

#: EIP-7825 limits a transaction's gas. Where one call needs more, the chain has no such limit.
_BATCH_GAS_MAX: Final = 2**24
#: Limit on a batch's prices and proofs. Arbitrum accepts 95,000 bytes, and geth 131,072.
_BYTES_MAX: Final = 75_000
#: Extra gas for a pair without a price, whose cost depends on who fills its storage first.
_EMPTY_PAIR_GAS: Final = 20_000
#: Failed estimates per poll. They isolate one reverting pair among several hundred.
_FAILURES_MAX: Final = 24
#: How long batches stay smaller after the balance or the endpoint's fee cap did not cover one.
_UNAFFORDABLE_S: Final = 3600
#: How long batches stay smaller after the search for a size that the endpoint accepts has ended.
_TOO_LARGE_S: Final = 120
#: The contract rejects a round that is further ahead of the block time.
AHEAD_OF_BLOCK_S: Final = 3600
#: Contract errors that concern a call as a whole, so that splitting it would not help.
_WHOLE_CALL_ERRORS: Final = frozenset(
    {"EpochNotInForce", "NotYet", "NothingNewer", "NotSigned", "TooFewSigners"}
)


@dataclass(frozen=True)
class PlannedCall:
    """A contract call that is due, with its reason, estimated gas and gas limit."""

    data: bytes
    why: str
    gas: int
    gas_limit: int
    steps: Mapping[str, Step]


def make_step(update: Update) -> Step:
    """Return the change that an update makes."""
    old, new = rank(update.old), rank(update.new)
    return Step(old, new, update.document.hash, update.new, update.is_large)


def make_handover_step(lineage: Lineage) -> Step | None:
    """Return the contract's next change of epoch, if a quorum has signed one."""
    if not lineage.handover:
        return None
    document, following = lineage.documents[lineage.position : lineage.position + 2]
    return Step((document.epoch, 0), (following.epoch, 0), document.hash)


class Batcher:
    """Plans calls from `sender` to `contract`. A call that fails is held back in `attempts`."""

    def __init__(
        self, rpc: Rpc, sender: str, contract: str, attempts: Attempts, mono_s: Callable[[], float]
    ) -> None:
        self._rpc = rpc
        self._sender = sender
        self._contract = contract
        self._attempts = attempts
        self._mono_s = mono_s
        self._size_max = 0
        self._shrunk_until = float("-inf")
        self._gas_factor = 1
        #: Whether new blocks carry old timestamps. Otherwise an old latest block means idleness.
        self.is_clock_behind = False

    def note_unaffordable(self, size: int) -> None:
        """Limit batches to half of `size` pairs for an hour."""
        self._shrink(size, until=self._mono_s() + _UNAFFORDABLE_S)

    def note_too_large(self, size: int) -> None:
        """Limit batches to half of `size` pairs, until shortly after `end_search`.

        The rejection may not last: until its first block, a restarted Cosmos EVM node finds every
        transaction too large. A real limit is found again by halving. No time runs during that
        search, so it finishes however far apart the attempts are.
        """
        self._shrink(size, until=math.inf)

    def forget_size(self) -> None:
        """Stop limiting the size of batches."""
        self._shrunk_until = float("-inf")

    def end_search(self) -> None:
        """Stop searching for a batch size, because a transaction was accepted or none is due."""
        if self._shrunk_until == math.inf:
            self._shrunk_until = self._mono_s() + _TOO_LARGE_S

    def raise_gas(self) -> bool:
        """Double all gas limits, because estimates proved too low. Return False at the maximum."""
        if self._gas_factor >= 4:
            return False
        self._gas_factor *= 2
        return True

    def plan_handover(
        self, lineage: Lineage, step: Step, head: Head, status: Status
    ) -> Iterator[PlannedCall]:
        """Yield the `follow` call, unless it would fail. Raises RpcError."""
        document, following = lineage.documents[lineage.position : lineage.position + 2]
        data = encode_follow(document, following, lineage.handover)
        try:
            gas = self._rpc.estimate_gas(self._sender, self._contract, data)
        except RpcError as error:
            self._refuse({HANDOVER: step}, error, status)
        else:
            limit = _fit_margin(gas, (gas + GAS_MARGIN) * self._gas_factor, head)
            yield PlannedCall(
                data, f"handover to epoch {following.epoch}", gas, limit, {HANDOVER: step}
            )

    def plan_updates(
        self, updates: Sequence[Update], head: Head, gas_paid: float, status: Status
    ) -> Iterator[PlannedCall]:
        """Yield `update` calls in the order of `updates`. Raises RpcError.

        `gas_paid` is the gas that the wallet can afford.
        """
        # A transaction that needs most of a block waits long for one.
        batch_max = min(head.gas_limit // 2, _BATCH_GAS_MAX, gas_paid)
        waiting = list(updates)
        size = len(updates)
        failures = 0
        while waiting and failures < _FAILURES_MAX:
            batch = self._take(waiting, size)
            steps = {update.price.pair: make_step(update) for update in batch}
            data = _encode(batch)
            try:
                gas = self._estimate(data, batch, head)
            except RpcError as error:
                failures += 1
                is_divisible = error.cause not in TRANSIENT and len(batch) > 1
                if is_divisible and error.contract_error not in _WHOLE_CALL_ERRORS:
                    size = len(batch) // 2
                    continue
                self._refuse(steps, error, status)
            else:
                empty = sum(update.old.round == 0 for update in batch)
                margin = gas // 10 + GAS_MARGIN + empty * _EMPTY_PAIR_GAS
                limit = (gas + margin) * self._gas_factor
                if limit > batch_max and len(batch) > 1:
                    size = max(1, min(len(batch) - 1, int(0.95 * len(batch) * batch_max / limit)))
                    continue
                why = list_names([update.why for update in batch], "; ")
                yield PlannedCall(data, why, gas, _fit_margin(gas, limit, head), steps)
            waiting = [update for update in waiting if update.price.pair not in steps]
            size = len(waiting)

    def _shrink(self, size: int, *, until: float) -> None:
        self._size_max = max(1, size // 2)
        self._shrunk_until = until

    def _take(self, waiting: Sequence[Update], size: int) -> list[Update]:
        """Return the first update and as many others of its report as fit."""
        first = waiting[0].price
        size = min(size, _BYTES_MAX // (32 * (len(first.proof) + 6)))
        if self._mono_s() < self._shrunk_until:
            size = min(size, self._size_max)
        return [update for update in waiting if update.price.report == first.report][:size]

    def _estimate(self, data: bytes, batch: Sequence[Update], head: Head) -> int:
        if batch[0].new.round > head.time + AHEAD_OF_BLOCK_S and not self.is_clock_behind:
            return self._estimate_on_idle_chain(data, batch)
        return self._rpc.estimate_gas(self._sender, self._contract, data)

    def _estimate_on_idle_chain(self, data: bytes, batch: Sequence[Update]) -> int:
        """Return the gas of a call that would revert in the latest block, but not in the next.

        Only the endpoint knows the gas that a rollup adds for L1 data. But its pending block may be
        as old as the latest, or already hold some of the prices, so an upper bound of Ethereum's
        gas is the minimum.
        """
        signers = batch[0].document.minimum_signers
        bound = 100_000 + 40 * len(data) + 10_000 * signers + 100_000 * len(batch)
        try:
            return max(bound, self._rpc.estimate_gas(self._sender, self._contract, data, "pending"))
        except RpcError as error:
            if error.cause is Cause.TOO_LARGE and len(batch) > 1:
                raise
            return bound

    def _refuse(self, steps: Mapping[str, Step], error: RpcError, status: Status) -> None:
        if error.cause in TRANSIENT:
            raise error
        reason = "refused"
        fix = "check the contract and the RPC endpoint"
        if error.cause is Cause.INSUFFICIENT_FUNDS:
            reason = "insufficient_funds"
            fix = f"fund wallet {self._sender}"
        elif error.contract_error == "NotYet":
            fix = "the chain's clock is over an hour behind, or the RPC endpoint is still syncing"
        elif error.contract_error == "NothingNewer":
            fix = "another pusher was faster, or the RPC endpoint serves stale state"
        if error.cause not in (Cause.REVERTED, Cause.INSUFFICIENT_FUNDS):
            status.endpoint_failure = str(error)
        detail = f"cannot submit {list_names(steps)}: {error}; {fix}"
        self._attempts.fail(steps, reason, detail, self._mono_s())
        status.add(reason, detail)


def _fit_margin(gas: int, limit: int, head: Head) -> int:
    """Return `limit`, lowered to a block's gas only if that still covers the estimate `gas`."""
    return min(limit, head.gas_limit) if gas <= head.gas_limit else limit


def _encode(batch: Sequence[Update]) -> bytes:
    signatures = {
        parse_address(signer): bytes.fromhex(signature[2:])
        for signer, signature in batch[0].price.signatures
    }
    return encode_update(batch[0].document, [update.price for update in batch], signatures)
