"""An imitated JSON-RPC provider with a rate limit, for `preset_world`. It has no EVM.

Market number N is a pool or a rate at the address 100 + N, whose price depends on the block. A
block's number is its Unix time. tests/chain uses real contracts and the real Multicall3.
"""

from __future__ import annotations

import json
from collections import deque
from dataclasses import dataclass, field
from functools import lru_cache

from eth_abi import decode, encode

from gossip_price.crypto import keccak256

MULTICALL = "0xca11bde05977b3631167028862be2a173976ca11"
#: A stand-in for Multicall3's code and metadata. `World.run` makes the node accept its hash.
CODE = b"multicall" + bytes(53)
CODE_HASH = keccak256(b"multicall").hex()
#: How providers count: per clock second, in the last second, or with a token bucket.
LIMITERS = ("fixed", "sliding", "bucket")
#: How they refuse: the status, the body and the headers.
REFUSALS = (
    (429, "too many requests", {}),
    (429, "too many requests", {"Retry-After": "1"}),
    (200, '{"error":{"code":-32005,"message":"limit exceeded"}}', {}),
    (200, '{"error":{"code":-32007,"message":"15/second request limit reached"}}', {}),
)
#: Faults of a contract that show only if another contract calls it.
SENDER_FAULTS = ("reverts in a batch", "empty in a batch", "zero in a batch")
_WINDOW_S = 1_800
_FUNCTIONS = {
    keccak256(name.encode())[:4]: name
    for name in ("token0()", "token1()", "decimals()", "liquidity()", "observe(uint32[])")
}


def make_market(number, pair, *, is_pool=False, function="getRate()"):
    address = f"0x{100 + number:040}"
    if is_pool:
        tokens = {"base": f"0x{1:040}", "quote": f"0x{2:040}"}
        return {"pair": pair, "uniswapV3": {"pool": address, **tokens, "minLiquidity": "50"}}
    return {"pair": pair, "call": {"address": address, "function": function, "decimals": 18}}


def make_chain_source(name, markets):
    return {"name": name, "url": f"https://{name}/", "chain": {"id": 1, "markets": markets}}


def compute_rate(number, block):
    return 1.0001 ** (_count_ticks(number, block) / _WINDOW_S)


def _count_ticks(number, block):
    return 100 * number * _WINDOW_S + block % 100_000


class CallError(Exception):
    pass


@dataclass
class Provider:
    per_second: int = 1_000
    code: bytes = CODE
    limiter: str = LIMITERS[0]
    refusal: tuple = REFUSALS[0]
    #: By market number: "reverts", "burns gas" or one of `SENDER_FAULTS`.
    faults: dict = field(default_factory=dict)
    #: The response to every batch if it is not the proper one, and how much longer one takes.
    batch_response: tuple | None = None
    batch_s: float = 0
    #: How much longer the request for the code takes.
    code_s: float = 0
    refused: int = 0
    #: The time, the block and the markets' numbers of each accepted `eth_call`.
    calls: list = field(default_factory=list)
    _accepted_s: deque = field(default_factory=deque)
    _empty_s: float = 0

    def respond(self, content, unix_s):
        """Return the status, body and headers for a request, and the seconds that it takes."""
        if not self._admit(unix_s):
            self.refused += 1
            return self.refusal, 0
        request = json.loads(content)
        is_batch = request["method"] == "eth_call" and MULTICALL in content.decode().lower()
        if is_batch and self.batch_response:
            return self.batch_response, 0
        try:
            body = {"result": self._execute(request["method"], request["params"], unix_s)}
        except CallError as error:
            body = {"error": {"code": -32000, "message": str(error)}}
        delay_s = self.code_s if request["method"] == "eth_getCode" else self.batch_s * is_batch
        return (200, json.dumps(body), {}), delay_s

    def _admit(self, unix_s):
        if self.limiter == "bucket":
            empty_s = max(self._empty_s, unix_s) + 1 / self.per_second
            if is_admitted := empty_s <= unix_s + 1.001:
                self._empty_s = empty_s
            return is_admitted
        oldest_s = int(unix_s) if self.limiter == "fixed" else unix_s - 1
        while self._accepted_s and self._accepted_s[0] < oldest_s:
            self._accepted_s.popleft()
        if is_admitted := len(self._accepted_s) < self.per_second:
            self._accepted_s.append(unix_s)
        return is_admitted

    def _execute(self, method, params, unix_s):
        if method == "eth_chainId":
            return "0x1"
        if method == "eth_getBlockByNumber":
            return {"number": hex(int(unix_s)), "timestamp": hex(int(unix_s))}
        if method == "eth_getCode":
            return f"0x{self.code.hex()}"
        address = params[0]["to"].lower()
        data = bytes.fromhex(params[0]["data"][2:])
        block = int(params[1], 16)
        if address != MULTICALL:
            self.calls.append((unix_s, block, [_get_number(address)]))
            return f"0x{self._call(address, data, block, is_batch=False).hex()}"
        calls = _decode_calls(data)
        self.calls.append((unix_s, block, [_get_number(call[0]) for call in calls]))
        results = tuple(self._try_call(*call, block) for call in calls)
        return _encode_results(results)

    def _try_call(self, address, may_fail, data, block):
        try:
            return True, self._call(address, data, block, is_batch=True)
        except CallError as error:
            if "gas" in str(error) or not may_fail:
                raise
            return False, (10**18).to_bytes(32)  # the data of a revert can look like a rate

    def _call(self, address, data, block, *, is_batch):
        number = _get_number(address)
        fault = self.faults.get(number, "")
        if fault in SENDER_FAULTS and not is_batch:
            fault = ""
        if fault.startswith("reverts"):
            raise CallError("execution reverted")
        if fault == "burns gas":
            raise CallError("out of gas")
        if fault:
            return bytes(32 if fault.startswith("zero") else 0)
        ticks = _count_ticks(number, block)
        words = {
            "token0()": [1],
            "token1()": [2],
            "decimals()": [18],
            "liquidity()": [99],
            "observe(uint32[])": [64, 160, 2, 0, ticks, 2, 0, (_WINDOW_S << 128) // 99],
            None: [round(compute_rate(number, block) * 10**18)],
        }[_FUNCTIONS.get(data[:4])]
        return b"".join(word.to_bytes(32) for word in words)


def _get_number(address):
    return None if address == MULTICALL else int(address[2:]) - 100


@lru_cache
def _decode_calls(data):
    assert data[:4].hex() == "82ad56cb"
    return decode(["(address,bool,bytes)[]"], data[4:])[0]


@lru_cache
def _encode_results(results):
    return f"0x{encode(['(bool,bytes)[]'], [results]).hex()}"
