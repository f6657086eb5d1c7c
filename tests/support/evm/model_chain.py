"""A chain with one modelled contract, geth's pool rules and faults that tests control."""

from __future__ import annotations

import itertools
import math
from collections.abc import Callable, Collection
from dataclasses import dataclass, field
from typing import Any

from eth_account import Account

from gossip_price.crypto import keccak256
from support.evm.evm_chain import RevertedError
from support.evm.evm_rpc import GWEI, RpcError, decode_transaction
from support.evm.model_contract import ModelContract

CONTRACT = "0x" + "c0" * 20
_BLOCK_IDS = itertools.count()


@dataclass(frozen=True)
class Transaction:
    hash: str
    sender: str
    nonce: int
    fee: int
    tip: int
    gas: int
    data: bytes
    time: int


@dataclass
class Block:
    time: int
    contract: ModelContract
    nonces: dict[str, int]
    mined: list[tuple[Transaction, dict[str, Any]]] = field(default_factory=list)
    hash: str = field(default_factory=lambda: f"0x{next(_BLOCK_IDS):064x}")


class ModelChain:
    """A JSON-RPC provider. With `auto_mine`, each accepted transaction is mined at once."""

    url = ""

    def __init__(self, contract: ModelContract, now_s: Callable[[], int]) -> None:
        self.now_s = now_s
        self.blocks = [Block(now_s(), contract, {})]
        self.pool: dict[tuple[str, int], Transaction] = {}
        self.chain_id = 1337
        self.auto_mine = True
        self.gas_limit = 30_000_000
        self.base_fee: int | None = 10 * GWEI
        self.tip = GWEI
        self.balance = 10**21
        #: The lowest tips that the pool accepts and that blocks include.
        self.pool_tip_min = self.block_tip_min = 0
        #: How many blocks the endpoint is behind, and how old the state of its calls is on top.
        self.lag = self.call_lag = 0
        self.bytes_max = 131_072
        #: The most gas of a transaction, if it is not the lower of a block's and EIP-7825's.
        self.transaction_gas_max = 0
        #: The most wei that the endpoint lets a transaction cost, like geth's --rpc.txfeecap.
        self.fee_cap = math.inf
        #: The gas that an Arbitrum chain adds to each transaction for its L1 data.
        self.data_gas = 0
        self.error_code = -32000
        self.evict_s = 1200
        self.has_mempool = True
        #: Transactions that show in the pending block but are not mined before they are evicted.
        self.ignored: set[str] = set()
        #: Replacements for methods. They get the normal handler and the parameters.
        self.overrides: dict[str, Callable[..., Any]] = {}
        self.requests: list[str] = []
        self.received: list[Transaction] = []
        #: The pending transactions that another one has displaced.
        self.replaced: list[Transaction] = []

    @property
    def contract(self) -> ModelContract:
        return self.blocks[-1].contract

    def list_mined(self, *, succeeded: bool) -> list[Transaction]:
        mined = (one for block in self.blocks for one in block.mined)
        return [one for one, receipt in mined if receipt["status"] == hex(succeeded)]

    def fail(self, method: str, message: str) -> None:
        def refuse(*_: object) -> None:
            raise RpcError(message)

        self.overrides[method] = refuse

    def submit(self, data: bytes) -> None:
        """Mine a block with another sender's call."""
        last = self.blocks[-1]
        contract, _ = last.contract.execute(data, self.now_s())
        self.blocks.append(Block(self.now_s(), contract, last.nonces))

    def mine(self) -> None:
        block = self._build(self.ignored)
        for transaction, _ in block.mined:
            del self.pool[transaction.sender, transaction.nonce]
        self.blocks.append(block)
        self.pool = {
            key: one for key, one in self.pool.items() if block.time < one.time + self.evict_s
        }

    def reorganise(self, depth: int, *, requeue: bool) -> None:
        """Replace the last blocks with empty ones. Their transactions may return to the pool."""
        depth = min(depth, len(self.blocks) - 1)
        undone = [self.blocks.pop() for _ in range(depth)]
        last = self.blocks[-1]
        self.blocks += [Block(self.now_s(), last.contract, last.nonces) for _ in range(depth)]
        if requeue:
            self.pool |= {(one.sender, one.nonce): one for old in undone for one, _ in old.mined}

    def make_request(self, method: str, params: Any) -> Any:
        self.requests.append(method)
        handle = getattr(self, f"_{method.removeprefix('eth_').lower()}")
        try:
            override = self.overrides.get(method) or self.overrides.get("*")
            return {"result": override(handle, *params) if override else handle(*params)}
        except RevertedError as error:
            data = keccak256(f"{error}()".encode())[:4].hex() if str(error) else ""
            return {"error": {"code": 3, "message": "execution reverted", "data": f"0x{data}"}}
        except RpcError as error:
            return {"error": {"code": self.error_code, "message": str(error)}}

    def _build(self, ignored: Collection[str] = ()) -> Block:
        last = self.blocks[-1]
        base_fee = self.base_fee or 0
        block = Block(self.now_s(), last.contract, dict(last.nonces))
        for (sender, nonce), one in sorted(self.pool.items()):
            tip = min(one.tip, one.fee - base_fee)
            if (
                nonce != block.nonces.get(sender, 0)
                or tip < self.block_tip_min
                or one.hash in ignored
            ):
                continue
            block.nonces[sender] = nonce + 1
            try:
                contract, gas = block.contract.execute(one.data, block.time)
            except RevertedError:
                contract = None
                gas = 40_000
            gas += self.data_gas
            succeeded = contract is not None and gas <= one.gas
            block.contract = contract if succeeded else block.contract
            receipt = {
                "blockNumber": hex(len(self.blocks)),
                "status": hex(succeeded),
                "gasUsed": hex(min(gas, one.gas)),
                "effectiveGasPrice": hex(base_fee + tip),
            }
            block.mined.append((one, receipt))
        return block

    def _find(self, tag: str, older: int = 0) -> int:
        head = max(0, len(self.blocks) - 1 - self.lag)
        number = int(tag, 16) if tag.startswith("0x") else head
        if number > head:
            raise RpcError("header not found")
        return max(0, number - older)

    def _chainid(self) -> str:
        return hex(self.chain_id)

    def _getblockbynumber(self, tag: str, _is_full: bool) -> dict[str, str]:
        number = self._find(tag)
        return {
            "number": hex(number),
            "hash": self.blocks[number].hash,
            "timestamp": hex(self.blocks[number].time),
            "gasLimit": hex(self.gas_limit),
            "extraData": "0x" + "ab" * 97,
            **({} if self.base_fee is None else {"baseFeePerGas": hex(self.base_fee)}),
        }

    def _getbalance(self, _address: str, _tag: str) -> str:
        return hex(self.balance)

    def _gettransactioncount(self, address: str, tag: str) -> str:
        return hex(self.blocks[self._find(tag)].nonces.get(address, 0))

    def _maxpriorityfeepergas(self) -> str:
        return hex(self.tip)

    def _gasprice(self) -> str:
        return hex((self.base_fee or 0) + self.tip)

    def _get_state(self, tag: str) -> Block:
        if tag == "pending" and self.has_mempool and not self.lag + self.call_lag:
            return self._build()
        return self.blocks[self._find(tag, self.call_lag)]

    def _call(self, call: dict[str, str], tag: str) -> str:
        block = self._get_state(tag)
        data = bytes.fromhex(call["data"][2:])
        if call.get("to", CONTRACT).lower() != CONTRACT:
            return "0x"
        if "to" not in call and bytes.fromhex(CONTRACT[2:]) not in data:
            raise RevertedError("")
        return "0x" + block.contract.view(data, block.time, is_creation="to" not in call).hex()

    def _estimategas(self, call: dict[str, str], tag: str) -> str:
        block = self._get_state(tag)
        _, gas = block.contract.execute(bytes.fromhex(call["data"][2:]), block.time)
        if gas > self.gas_limit:
            raise RpcError(f"gas required exceeds allowance ({self.gas_limit})")
        return hex(gas + self.data_gas)

    def _gettransactionreceipt(self, hash_: str) -> dict[str, Any] | None:
        mined = (one for block in self.blocks[: self._find("latest") + 1] for one in block.mined)
        return next((dict(receipt) for one, receipt in mined if one.hash == hash_), None)

    def _sendrawtransaction(self, raw: str) -> str:
        fields = decode_transaction(raw)
        one = Transaction(
            "0x" + keccak256(bytes.fromhex(raw[2:])).hex(),
            Account.recover_transaction(raw),
            *(fields[name] for name in ("nonce", "maxFeePerGas", "maxPriorityFeePerGas", "gas")),
            fields["data"],
            self.now_s(),
        )
        self.received.append(one)
        old = self.pool.get((one.sender, one.nonce))
        gas_max = self.transaction_gas_max or min(self.gas_limit, 2**24)
        rules = {
            "transaction type not supported": self.base_fee is None and raw.startswith("0x02"),
            "tx fee exceeds the configured cap": one.gas * one.fee > self.fee_cap,
            "already known": old and old.hash == one.hash,
            "oversized data": len(raw) // 2 > self.bytes_max,
            "exceeds block gas limit": one.gas > gas_max,
            "intrinsic gas too low": one.gas < self.data_gas,
            "max priority fee per gas higher than max fee per gas": one.tip > one.fee,
            "transaction underpriced": one.tip < self.pool_tip_min,
            "nonce too low": one.nonce < self.blocks[-1].nonces.get(one.sender, 0),
            "insufficient funds for gas * price + value": one.gas * one.fee > self.balance,
            "replacement transaction underpriced": old
            and (one.fee <= old.fee * 11 // 10 or one.tip <= old.tip * 11 // 10),
        }
        for message, is_broken in rules.items():
            if is_broken:
                raise RpcError(message)
        if old:
            self.replaced.append(old)
        self.pool[one.sender, one.nonce] = one
        if self.auto_mine:
            self.mine()
        return one.hash
