"""Typed JSON-RPC requests to an EVM chain."""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any, Final, NamedTuple, Protocol

from gossip_price.adapters.rpc_errors import (
    NOT_REPEATED,
    READ_ATTEMPTS,
    Cause,
    ResponseError,
    RpcError,
    classify,
)
from gossip_price.evm.contracts import find_contract_error
from gossip_price.network.keys import format_address, parse_address
from gossip_price.parsing.redaction import redact_url

_MESSAGE_LENGTH_MAX: Final = 200
#: A read that has taken this long is not repeated, because its error may be a gateway's timeout.
_REPEAT_S: Final = 3
#: The pauses before the repetitions of a request that a rate limit refuses. One is too few if a
#: standby shares the limit. A refusal that outlasts them may be a quota's, and must be reported.
_PAUSES_S: Final = (1, 2, 2)

Block = int | str
"""A block number, `latest` or `pending`."""


class Head(NamedTuple):
    """A block, usually the latest. `base_fee` is in wei, and None on a chain without EIP-1559."""

    number: int
    time: int
    gas_limit: int
    base_fee: int | None
    hash: str = ""


@dataclass(frozen=True)
class Receipt:
    """A mined transaction. `price` is in wei per gas, and None if the client omits it.

    `l1_fee` is what an OP Stack chain charges on top. `address` is a deployed contract's.
    """

    succeeded: bool
    gas: int
    price: int | None
    l1_fee: int
    address: str | None
    block: int


class BlockTransaction(NamedTuple):
    """A transaction of a block. `to` is None if it creates a contract."""

    hash: bytes
    sender: bytes
    nonce: int
    to: str | None
    data: bytes


class Location(NamedTuple):
    """A transaction's hash and, if known, its block."""

    transaction: bytes
    block: int | None


class Provider(Protocol):
    """Carries JSON-RPC requests to the endpoint at `url`."""

    url: str

    def make_request(self, method: str, params: list[object]) -> dict[str, Any]:
        """Return the decoded response. Raises RpcError if there is none."""


class Rpc:
    """One chain's endpoint. Methods raise only RpcError.

    Reads are repeated after most errors, but `send` only after a rate limit.
    """

    def __init__(self, provider: Provider) -> None:
        self._provider = provider
        self._paused_s = 0.0

    def read_chain_id(self) -> int:
        """Return the chain's EIP-155 ID."""
        return self._request("eth_chainId", _parse_number)

    def read_head(self, seen: int = 0) -> Head:
        """Return the latest block, if possible from a backend that has the block number `seen`."""
        method = "eth_getBlockByNumber"
        return self._request(
            method, _parse_head, "latest", False, is_behind=lambda head: head.number < seen
        )

    def read_block(self, number: int) -> Head:
        """Return a mined block."""
        return self._request("eth_getBlockByNumber", _parse_head, hex(number), False)

    def read_balance(self, address: str, block: Block) -> int:
        """Return an account's balance in wei."""
        return self._request("eth_getBalance", _parse_number, address, _format_block(block))

    def read_nonce(self, address: str, block: Block) -> int:
        """Return the number of an account's mined transactions."""
        method = "eth_getTransactionCount"
        return self._request(method, _parse_number, address, _format_block(block))

    def read_tip(self) -> int:
        """Return the suggested priority fee per gas, in wei."""
        return self._request("eth_maxPriorityFeePerGas", _parse_number)

    def read_gas_price(self) -> int:
        """Return the suggested price per gas of a legacy transaction, in wei."""
        return self._request("eth_gasPrice", _parse_number)

    def read_receipt(self, hash_: bytes) -> Receipt | None:
        """Return a transaction's receipt, or None if it is not mined."""
        return self._request("eth_getTransactionReceipt", _parse_receipt, f"0x{hash_.hex()}")

    def read_input(self, hash_: bytes) -> bytes:
        """Return the data of a mined transaction."""
        method = "eth_getTransactionByHash"
        return self._request(method, lambda found: _parse_bytes(found["input"]), f"0x{hash_.hex()}")

    def read_from_block(self, hash_: bytes, block: int) -> BlockTransaction | None:
        """Return a transaction without using the endpoint's index, or None if `block` lacks it."""
        # A block with whole transactions can exceed the limit on a response's size.
        hashes = self._request("eth_getBlockByNumber", _parse_hashes, hex(block), False)
        if hashes is None or hash_ not in hashes:
            return None
        method = "eth_getTransactionByBlockNumberAndIndex"
        found = self._request(method, _parse_transaction, hex(block), hex(hashes.index(hash_)))
        return found if found.hash == hash_ else None

    def read_code(self, address: str) -> bytes:
        """Return the code at an address, which is empty if there is no contract."""
        return self._request("eth_getCode", _parse_bytes, address, "latest")

    def find_first_event(self, address: str, topics: Sequence[bytes]) -> Location | None:
        """Return the transaction in which a contract first emitted one of these events."""
        wanted = [[f"0x{topic.hex()}" for topic in topics]]
        query = {"address": address, "topics": wanted, "fromBlock": "0x0", "toBlock": "latest"}
        return self._request("eth_getLogs", _parse_first_transaction, query)

    def call(self, to: str | None, data: bytes, block: Block) -> bytes:
        """Return the output of a call. Without `to`, `data` is creation code."""
        return self._request("eth_call", _parse_bytes, _make_call(to, data), _format_block(block))

    def estimate_gas(
        self, sender: str, to: str | None, data: bytes, block: Block = "latest"
    ) -> int:
        """Return the gas that a call needs."""
        call = {"from": sender, **_make_call(to, data)}
        return self._request("eth_estimateGas", _parse_number, call, _format_block(block))

    def send(self, raw: bytes) -> None:
        """Broadcast a signed transaction. A repetition has the same bytes, so it is mined once."""
        self._request_paced("eth_sendRawTransaction", _parse_bytes, f"0x{raw.hex()}")

    def _request[T](
        self,
        method: str,
        parse: Callable[[Any], T],
        *params: object,
        is_behind: Callable[[T], bool] = lambda result: result in (None, b""),
    ) -> T:
        """Read a value, repeating the request while the response may be a lagging backend's."""
        deadline = self._read_active_s() + _REPEAT_S
        for _ in range(READ_ATTEMPTS - 1):
            try:
                result = self._request_paced(method, parse, *params)
                if not is_behind(result) or self._read_active_s() > deadline:
                    return result
            except ResponseError as error:
                if error.cause in NOT_REPEATED or self._read_active_s() > deadline:
                    raise
        return self._request_paced(method, parse, *params)

    def _read_active_s(self) -> float:
        """Return a monotonic time that stands still during the pauses for a rate limit."""
        return time.monotonic() - self._paused_s

    def _request_paced[T](self, method: str, parse: Callable[[Any], T], *params: object) -> T:
        """Wait for a short rate limit. A caller that started again would meet it at every try."""
        for pause_s in _PAUSES_S:
            try:
                return self._request_once(method, parse, *params)
            except RpcError as error:
                if error.cause is not Cause.RATE_LIMITED or error.retry_after_s > max(_PAUSES_S):
                    raise
                delay_s = max(pause_s, error.retry_after_s)
                time.sleep(delay_s)
                self._paused_s += delay_s
        return self._request_once(method, parse, *params)

    def _request_once[T](self, method: str, parse: Callable[[Any], T], *params: object) -> T:
        try:
            response = self._provider.make_request(method, list(params))
        except RpcError:
            raise
        except Exception as error:  # noqa: BLE001  # an unforeseen error may quote the URL
            raise RpcError(Cause.UNAVAILABLE, f"{method}: {type(error).__name__}") from None
        try:
            if response.get("error") is not None:
                raise self._explain(method, response["error"])
            return parse(response["result"])
        except (AttributeError, KeyError, TypeError, ValueError, RecursionError):
            raise ResponseError(Cause.UNAVAILABLE, f"{method}: malformed response") from None

    def _explain(self, method: str, error: Any) -> ResponseError:
        fields = error if isinstance(error, dict) else {"message": error}
        message = str(fields.get("message"))[: 10 * _MESSAGE_LENGTH_MAX]
        whole = f"{message} {str(fields.get('data') or '')[:_MESSAGE_LENGTH_MAX]}"
        cause = classify(fields.get("code"), whole)
        if cause is Cause.REVERTED and (name := find_contract_error(whole)):
            return ResponseError(cause, f"the contract reverts with {name}", contract_error=name)
        printable = "".join(char if char.isprintable() else " " for char in message)
        shown = redact_url(printable, self._provider.url)[:_MESSAGE_LENGTH_MAX]
        return ResponseError(cause, f"{method}: {shown}")


def normalize_address(text: str) -> str:
    """Return the EIP-55 form of 40 hex digits in any case, with optional 0x. Raises ValueError."""
    return format_address(parse_address("0x" + text.lower().removeprefix("0x")))


def _make_call(to: str | None, data: bytes) -> dict[str, str]:
    return {**({} if to is None else {"to": to}), "data": f"0x{data.hex()}"}


def _format_block(block: Block) -> str:
    return hex(block) if isinstance(block, int) else block


def _parse_number(value: Any) -> int:
    number = value if isinstance(value, int) else int(value, 16)
    if not 0 <= number < 2**256:
        raise ValueError(number)
    return number


def _parse_optional(value: Any) -> int | None:
    return None if value is None else _parse_number(value)


def _parse_bytes(value: Any) -> bytes:
    return bytes.fromhex(value.removeprefix("0x"))


def _parse_first_transaction(logs: Any) -> Location | None:
    if not logs:
        return None
    return Location(_parse_bytes(logs[0]["transactionHash"]), _parse_number(logs[0]["blockNumber"]))


def _parse_hashes(block: Any) -> list[bytes] | None:
    return None if block is None else [_parse_bytes(hash_) for hash_ in block["transactions"]]


def _parse_transaction(transaction: Any) -> BlockTransaction:
    return BlockTransaction(
        hash=_parse_bytes(transaction["hash"]),
        sender=_parse_bytes(transaction["from"]),
        nonce=_parse_number(transaction["nonce"]),
        to=transaction.get("to"),
        data=_parse_bytes(transaction["input"]),
    )


def _parse_head(block: Any) -> Head:
    number, time_s, gas = (_parse_number(block[n]) for n in ("number", "timestamp", "gasLimit"))
    base_fee = _parse_optional(block.get("baseFeePerGas"))
    return Head(number, time_s, gas, base_fee, str(block.get("hash", "")).lower())


def _parse_receipt(receipt: Any) -> Receipt | None:
    # Some clients return a receipt without a block for a pending transaction.
    if receipt is None or receipt["blockNumber"] is None:
        return None
    address = receipt.get("contractAddress")
    return Receipt(
        succeeded=_parse_number(receipt["status"]) == 1,
        gas=_parse_number(receipt["gasUsed"]),
        price=_parse_optional(receipt.get("effectiveGasPrice")),
        l1_fee=_parse_optional(receipt.get("l1Fee")) or 0,
        address=normalize_address(address) if address else None,
        block=_parse_number(receipt["blockNumber"]),
    )
