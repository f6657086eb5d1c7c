"""An in-process EVM chain (py-evm) for running the contracts."""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from eth.chains.base import MiningChain
from eth.db.atomic import AtomicDB
from eth.tools.builder.chain.builders import build, disable_pow_check, fork_at
from eth.vm.forks.prague import PragueVM
from eth_keys.datatypes import PrivateKey

from gossip_price.crypto import keccak256
from gossip_price.evm.contracts import (
    make_feed_code,
    make_network_code,
    read_contracts,
    split_creation,
)
from gossip_price.network.document import Document

SENDER_KEY = PrivateKey(32 * b"\1")
_SENDER = SENDER_KEY.public_key.to_canonical_address()
_GAS_MAX = 10_000_000
_FUNDED_ACCOUNT = {"balance": 10**30, "nonce": 0, "code": b"", "storage": {}}
#: The genesis timestamp, which is later than every round of the sample networks.
GENESIS_TIME = 4_000_000_000
_RELEASED = Path(__file__).resolve().parents[2] / "compat/releases"
_ERRORS = {
    keccak256(f"{item['name']}({','.join(one['type'] for one in item['inputs'])})".encode())[:4]: (
        item["name"]
    )
    for contract in read_contracts().values()
    for item in contract.abi
    if item["type"] == "error"
}


class RevertedError(Exception):
    """A call reverted. The message is the name of the contract's custom error, if it has one."""


def use_release(release: str, creation: bytes) -> bytes:
    """Return a deployment's transaction data with the code of that release in place of today's."""
    name, arguments = split_creation(creation)
    compiled = json.loads((_RELEASED / release / "contracts.json").read_text())
    return bytes.fromhex(compiled[name]["bytecode"][2:]) + arguments


def make_released_network_code(document: Document) -> bytes:
    """Return the transaction data that deploys the PriceNetwork of release a0bdc29."""
    return use_release("a0bdc29", make_network_code(document))


class Chain:
    """An EVM chain that mines one block per transaction. Each block adds a second to `time`."""

    def __init__(self, time: int = GENESIS_TIME) -> None:
        genesis = {"difficulty": 0, "gas_limit": 100_000_000, "timestamp": time}
        make = build(MiningChain, fork_at(PragueVM, 0), disable_pow_check())
        self._chain: Any = make.from_genesis(AtomicDB(), genesis, {_SENDER: _FUNDED_ACCOUNT})
        self.set_time(time + 1)
        self._will_roll_back = False
        #: Total gas used by the last transaction, including calldata.
        self.gas_used = 0

    @property
    def time(self) -> int:
        """The timestamp of the block that the next call or transaction runs in."""
        return self._chain.header.timestamp

    def set_time(self, time: int) -> None:
        """Set the next block's timestamp, which must be later than the last block's."""
        self._chain.header = self._chain.header.copy(timestamp=time)

    def deploy(self, code: bytes) -> str:
        """Deploy a contract and return its address."""
        return "0x" + bytes(self._apply(b"", code).msg.storage_address).hex()

    def deploy_network(self, document: Document, *, keeps_history: bool = False) -> str:
        return self.deploy(make_network_code(document, keeps_history=keeps_history))

    def deploy_released_network(self, document: Document) -> str:
        return self.deploy(make_released_network_code(document))

    def deploy_feed(self, network: str, pair: str, decimals: int) -> str:
        return self.deploy(make_feed_code(bytes.fromhex(network[2:]), pair, decimals))

    def send(self, to: str, data: bytes) -> int:
        """Send a transaction and return the gas used. Raises RevertedError."""
        self._apply(bytes.fromhex(to[2:]), data)
        return self.gas_used

    def call(self, to: str, function: str, *words: int) -> list[int]:
        """Call a view function and return its result as 32-byte words. Raises RevertedError."""
        data = keccak256(function.encode())[:4] + b"".join(word.to_bytes(32) for word in words)
        output = self.run(to, data)
        return [int.from_bytes(output[at : at + 32]) for at in range(0, len(output), 32)]

    def read_latest(self, network: str, pair: str) -> tuple[int, int]:
        """Return a pair's price and round from a PriceNetwork contract."""
        padded = int.from_bytes(pair.encode().ljust(32, b"\0"))
        price, round_ = self.call(network, "latest(bytes32)", padded)
        return price, round_

    def run(self, to: str | None, data: bytes) -> bytes:
        """Execute a call without changing state and return its output. Raises RevertedError.

        Without `to`, `data` is creation code.
        """
        with self.rolled_back():
            return bytes(self._apply(bytes.fromhex(to[2:]) if to else b"", data).output)

    @contextmanager
    def rolled_back(self) -> Iterator[None]:
        """Roll back all state changes on exit by restoring the block header and its state root."""
        header = self._chain.header
        would_roll_back = self._will_roll_back
        self._will_roll_back = True
        try:
            yield
        finally:
            self._chain.header = header
            self._will_roll_back = would_roll_back

    def _apply(self, to: bytes, data: bytes) -> Any:
        used = self._chain.header.gas_used
        transaction = self._chain.create_unsigned_transaction(
            nonce=self._chain.get_vm(self._chain.header).state.get_nonce(_SENDER),
            gas_price=10**10,
            gas=_GAS_MAX,
            to=to,
            value=0,
            data=data,
        ).as_signed_transaction(SENDER_KEY)
        _, _, computation = self._chain.apply_transaction(transaction)
        self.gas_used = self._chain.header.gas_used - used
        if not self._will_roll_back:
            time = self.time
            self._chain.mine_block()
            self.set_time(time + 1)  # py-evm would use the wall clock if that is later
        if computation.is_error:
            output = bytes(computation.output)
            raise RevertedError(_ERRORS.get(output[:4], str(computation.error)))
        return computation
