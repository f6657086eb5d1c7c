"""A fake JSON-RPC provider for the in-process chain, with a mempool that tests control."""

from __future__ import annotations

import json
import re
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

import rlp
from eth_account import Account
from hexbytes import HexBytes

from gossip_price.crypto import keccak256
from support.evm.evm_chain import Chain, RevertedError

GWEI = 10**9
Params = list[Any]


class RpcChain:
    """A chain with a mempool. `base_fee` is in wei.

    With `auto_mine`, transactions are mined immediately. Otherwise they wait for `mine`.
    """

    def __init__(self, *, auto_mine: bool = True) -> None:
        self.chain = Chain()
        self.auto_mine = auto_mine
        self.base_fee = 10 * GWEI
        self.balances: dict[str, int] = {}
        #: Pending transactions: (hash, fields) by (sender, nonce).
        self.pool: dict[tuple[str, int], tuple[bytes, dict[str, Any]]] = {}
        self.nonces: dict[str, int] = {}
        self.receipts: dict[str, dict[str, Any]] = {}
        self.number = 1
        self._lock = threading.Lock()

    def mine(self) -> None:
        """Mine the pending transactions that cover the base fee, in nonce order per sender."""
        self.number += 1
        for key in sorted(self.pool):
            sender, nonce = key
            hash_, fields = self.pool[key]
            if nonce != self.nonces.get(sender, 0) or fields["maxFeePerGas"] < self.base_fee:
                continue
            del self.pool[key]
            self.nonces[sender] = nonce + 1
            address = None
            succeeded = True
            try:
                address, gas = self._execute(fields)
            except RevertedError:
                gas = self.chain.gas_used
                succeeded = False
            price = min(fields["maxFeePerGas"], self.base_fee + fields["maxPriorityFeePerGas"])
            self.balances[sender] -= gas * price
            self.receipts["0x" + hash_.hex()] = {
                "transactionHash": "0x" + hash_.hex(),
                "status": hex(succeeded),
                "gasUsed": hex(gas),
                "effectiveGasPrice": hex(price),
                "contractAddress": address,
                "blockNumber": hex(self.number),
                "logs": [],
            }

    def handle(self, method: str, params: Params) -> Any:
        """Handle one request. Raises RpcError, or AttributeError for an unimplemented method."""
        with self._lock:
            name = re.sub("[A-Z]", lambda found: f"_{found[0].lower()}", method)
            return getattr(self, f"_{name}")(*params)

    def _execute(self, fields: dict[str, Any]) -> tuple[str | None, int]:
        """Execute a transaction.

        Return the deployed contract's address, if any, and the gas used.
        """
        data = bytes(HexBytes(fields.get("data") or "0x"))
        if fields.get("to"):
            return None, self.chain.send(str(_hex(fields["to"])), data)
        return self.chain.deploy(data), self.chain.gas_used

    def _simulate(self, block: str, fields: dict[str, Any]) -> tuple[bytes, int]:
        """Execute a call against the latest or pending state, then roll it back."""
        with self.chain.rolled_back():
            if block == "pending":
                for _, waiting in self.pool.values():
                    self._apply_pending(waiting)
            data = bytes(HexBytes(fields.get("data") or "0x"))
            output = self.chain.run(fields.get("to"), data)
            return output, self.chain.gas_used

    def _apply_pending(self, fields: dict[str, Any]) -> None:
        try:
            self._execute(fields)
        except RevertedError:
            return

    def _eth_chain_id(self) -> str:
        return hex(31337)

    def _eth_get_balance(self, address: str, _block: str) -> str:
        return hex(self.balances.get(address.lower(), 0))

    def _eth_get_transaction_count(self, address: str, _block: str) -> str:
        return hex(self.nonces.get(address.lower(), 0))

    def _eth_max_priority_fee_per_gas(self) -> str:
        return hex(GWEI)

    def _eth_get_block_by_number(self, _block: str, _is_full: bool) -> dict[str, str]:
        return {
            "number": hex(self.number),
            "timestamp": hex(self.chain.time),
            "gasLimit": hex(20_000_000),  # half of it is all that `Chain` gives a transaction
            "baseFeePerGas": hex(self.base_fee),
        }

    def _eth_gas_price(self) -> str:
        return hex(self.base_fee + GWEI)

    def _eth_call(self, fields: dict[str, Any], block: str = "latest") -> str:
        return "0x" + self._simulate(block, fields)[0].hex()

    def _eth_estimate_gas(self, fields: dict[str, Any], block: str = "latest") -> str:
        return hex(self._simulate(block, fields)[1])

    def _eth_get_transaction_receipt(self, hash_: str) -> dict[str, Any] | None:
        return self.receipts.get(hash_)

    def _eth_send_raw_transaction(self, raw: str) -> str:
        fields = decode_transaction(raw)
        sender = Account.recover_transaction(raw).lower()
        key = (sender, int(fields["nonce"]))
        hash_ = keccak256(bytes(HexBytes(raw)))
        before = self.pool.get(key)
        if before is not None and fields["maxFeePerGas"] * 10 < before[1]["maxFeePerGas"] * 11:
            raise RpcError("replacement transaction underpriced")
        self.pool[key] = hash_, fields
        if self.auto_mine:
            self.mine()
        return "0x" + hash_.hex()


class RpcError(Exception):
    """An error that the provider returns as a JSON-RPC error response."""


def decode_transaction(raw: str) -> dict[str, Any]:
    """Return a signed transaction's fields. A legacy gas price fills both fee fields."""
    encoded = bytes.fromhex(raw[2:])
    if encoded[0] == 2:
        _, nonce, tip, fee, gas, to, _, data, *_ = rlp.decode(encoded[1:])
    else:
        nonce, fee, gas, to, _, data, *_ = rlp.decode(encoded)
        tip = fee
    numbers = {"nonce": nonce, "maxFeePerGas": fee, "maxPriorityFeePerGas": tip, "gas": gas}
    return {name: int.from_bytes(one) for name, one in numbers.items()} | {"to": to, "data": data}


def _hex(value: Any) -> str:
    return value if isinstance(value, str) else "0x" + bytes(value).hex()


@contextmanager
def serve(chain: RpcChain, admit: Callable[[], bool] = lambda: True) -> Iterator[str]:
    """Serve the chain over HTTP on a free local port, and yield its URL.

    A request gets status 429 unless `admit` returns true.
    """

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            request = json.loads(self.rfile.read(int(self.headers["content-length"])))
            if not admit():
                self.send_error(429)
                return
            response: dict[str, Any] = {"jsonrpc": "2.0", "id": request["id"]}
            try:
                response["result"] = chain.handle(request["method"], request.get("params") or [])
            except RevertedError as error:
                response["error"] = {
                    "code": 3,
                    "message": f"execution reverted: {error}",
                    "data": "0x",
                }
            except RpcError as error:
                response["error"] = {"code": -32000, "message": str(error)}
            body = json.dumps(response).encode()
            self.send_response(200)
            self.send_header("content-type", "application/json")
            self.send_header("content-length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_: object) -> None:
            pass

    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    thread = threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True)
    thread.start()
    try:
        yield f"http://127.0.0.1:{server.server_address[1]}"
    finally:
        server.shutdown()
        server.server_close()
