"""Deploys and calls contracts on anvil. It shares no code with the product's client."""

from __future__ import annotations

import time
from dataclasses import dataclass
from functools import partial
from types import SimpleNamespace
from typing import Any, NamedTuple

import httpx
from eth_abi import decode, encode, is_encodable
from eth_utils import abi, to_checksum_address

from support.evm.evm_rpc import RpcError


class RevertError(RpcError):
    """A call reverted with the output `data`, in hex."""

    def __init__(self, error: dict) -> None:
        super().__init__(error["message"])
        self.data = error.get("data")


class Mined(NamedTuple):
    """A successful transaction. `cost` is in wei; `address` is a deployed contract's."""

    address: str | None
    gas: int
    cost: int
    logs: list[dict]


class Anvil:
    """Sends from anvil's first account. `compiled` has each contract's `abi` and `bytecode`."""

    def __init__(self, url: str) -> None:
        self.url = url
        self.compiled = {}
        self.http = httpx.Client(trust_env=False, timeout=30)
        self.account = to_checksum_address(self.request("eth_accounts")[0])

    def request(self, method: str, *params: object) -> Any:
        call = {"jsonrpc": "2.0", "id": 1, "method": method, "params": params}
        response = self.http.post(self.url, json=call).json()
        if error := response.get("error"):
            raise RevertError(error) if error["code"] == 3 else RpcError(error["message"])
        return response["result"]

    def call(self, data: bytes, **fields: int | str) -> bytes:
        return bytes.fromhex(self.request("eth_call", self._format(data, fields), "latest")[2:])

    def transact(self, data: bytes, **fields: int | str) -> Mined:
        sent = self.request("eth_sendTransaction", self._format(data, fields))
        deadline = time.monotonic() + 60
        while (receipt := self.request("eth_getTransactionReceipt", sent)) is None:
            assert time.monotonic() < deadline, "the transaction was not mined"
            time.sleep(0.01)
        assert receipt["status"] == "0x1"
        gas = int(receipt["gasUsed"], 16)
        price = int(receipt["effectiveGasPrice"], 16)
        address = receipt["contractAddress"]
        return Mined(address and to_checksum_address(address), gas, gas * price, receipt["logs"])

    def send(self, call: Call, value: int = 0) -> Mined:
        return self.transact(call.data, to=call.to, gas=25_000_000, value=value)

    def deploy(self, name: str, *arguments: object) -> Contract:
        compiled = self.compiled[name]
        found = abi.filter_abi_by_type("constructor", compiled["abi"])
        types = abi.get_abi_input_types(found[0]) if found else []
        code = bytes.fromhex(compiled["bytecode"].removeprefix("0x")) + encode(types, arguments)
        return self.attach(name, self.transact(code, gas=25_000_000).address)

    def attach(self, name: str, address: str) -> Contract:
        return Contract(self, address, self.compiled[name]["abi"])

    def get_balance(self, address: str) -> int:
        return int(self.request("eth_getBalance", address, "latest"), 16)

    def get_time_s(self) -> int:
        return int(self.request("eth_getBlockByNumber", "latest", False)["timestamp"], 16)

    def set_next_time(self, time_s: int) -> None:
        self.request("evm_setNextBlockTimestamp", time_s)

    def advance(self, seconds: int) -> None:
        self.set_next_time(self.get_time_s() + seconds)
        self.request("evm_mine")

    def _format(self, data: bytes, fields: dict[str, int | str]) -> dict[str, str]:
        texts = {name: hex(one) if isinstance(one, int) else one for name, one in fields.items()}
        return {"from": self.account, "data": f"0x{data.hex()}", **texts}


class Contract:
    """`functions.name(*arguments)` returns a Call of the overload that takes the arguments."""

    def __init__(self, anvil: Anvil, address: str, interface: list[dict]) -> None:
        self._anvil = anvil
        self.address = address
        self.abi = abi.filter_abi_by_type("function", interface)
        names = {one["name"] for one in self.abi}
        self.functions = SimpleNamespace(**{name: partial(self._bind, name) for name in names})

    def _bind(self, name: str, *arguments: object) -> Call:
        ((function, types),) = (
            (one, types)
            for one in self.abi
            if one["name"] == name
            and len(types := abi.get_abi_input_types(one)) == len(arguments)
            and all(map(is_encodable, types, arguments))
        )
        data = abi.function_abi_to_4byte_selector(function) + encode(types, arguments)
        return Call(self._anvil, self.address, data, abi.get_abi_output_types(function))


@dataclass(frozen=True)
class Call:
    anvil: Anvil
    to: str
    data: bytes
    outputs: list[str]

    def call(self, **fields: int | str) -> Any:
        """Return the only output, or a tuple of them, without sending a transaction."""
        values = decode(self.outputs, self.anvil.call(self.data, to=self.to, **fields))
        return values[0] if len(values) == 1 else values
