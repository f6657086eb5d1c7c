"""Reads a PriceNetwork contract of any version through an RPC endpoint."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NoReturn

from gossip_price.adapters.rpc_errors import TRANSIENT, Cause, RpcError
from gossip_price.crypto import keccak256
from gossip_price.evm.rpc import Block, Rpc
from gossip_price.evm.state import VERSION_CALL, Answer, ContractState, list_state_calls
from gossip_price.proofs.merkle import pad_pair
from gossip_price.pusher.status import ProblemError


class ContractReader:
    """The contract at `address`. `version` is None until it has been read."""

    def __init__(self, rpc: Rpc, address: str) -> None:
        self._rpc = rpc
        self.address = address
        self.version: int | None = None

    def read(self, terms: Sequence[bytes], pairs: Sequence[str], block: Block) -> ContractState:
        """Return the state at `block`. Raises RpcError or ProblemError."""
        version = self.version or self._read_version(block)
        try:
            try:
                state = self._read_together(version, terms, pairs, block)
            except RpcError as error:
                if version != 1 or error.cause in TRANSIENT:
                    raise
                # Some endpoints refuse a call without a recipient.
                state = self._read_separately(terms, pairs, block)
        except RpcError as error:
            if error.cause is not Cause.REVERTED:
                raise
            self._fail()
        except ValueError:
            self._fail()
        self.version = version
        return state

    def peek(self, pairs: Sequence[str]) -> ContractState:
        """Return the state in the pending block. Raises RpcError or ValueError."""
        return self._read_together(self.version or 1, (), pairs, "pending")

    def _read_version(self, block: Block) -> int:
        try:
            output = self._rpc.call(self.address, VERSION_CALL, block)
        except RpcError as error:
            if error.cause is not Cause.REVERTED:
                raise
            return 1
        # Some clients report a revert without data as an empty result.
        return max(1, int.from_bytes(output))

    def _read_together(
        self, version: int, terms: Sequence[bytes], pairs: Sequence[str], block: Block
    ) -> ContractState:
        calls = list_state_calls(self.address, version, terms, pairs)
        states = [call.decode(self._rpc.call(call.to, call.data, block)) for call in calls]
        answers = {pair: answer for state in states for pair, answer in state.answers.items()}
        return states[0]._replace(answers=answers)

    def _read_separately(
        self, terms: Sequence[bytes], pairs: Sequence[str], block: Block
    ) -> ContractState:
        def view(function: str, argument: bytes = b"") -> list[int]:
            data = keccak256(function.encode())[:4] + argument
            output = self._rpc.call(self.address, data, block)
            return [int.from_bytes(output[at : at + 32]) for at in range(0, len(output), 32)]

        (newest,) = view("newest()")
        ends = {one: end for one in terms for end in view("left(bytes32)", one)}
        answers = {}
        for pair in pairs:
            price, round_ = view("latest(bytes32)", pad_pair(pair))
            answers[pair] = Answer(price, round_, 0)
        return ContractState(0, newest.to_bytes(32), ends, answers)

    def _fail(self) -> NoReturn:
        self.version = None
        raise ProblemError(
            "no_contract",
            f"there is no PriceNetwork at {self.address} on this chain; check the RPC URL, and give"
            " --contract the PriceNetwork's address, not a feed's",
        ) from None
