"""An imitated chain with generated blocks and Uniswap v2 pools, for `preset_world`.

It has no EVM: tests/chain has the real contracts. Times are seconds since `START_S`.
"""

from __future__ import annotations

import math
from bisect import bisect_right
from dataclasses import dataclass, field
from fractions import Fraction
from hashlib import sha256

from gossip_price.crypto import keccak256
from support.sources.preset_world import START_S, Member, World
from support.sources.rpc_provider import MULTICALL, CallError, Provider

BASE, QUOTE = f"0x{1:040}", f"0x{2:040}"
#: A pool's usual liquidity. The floor in `make_market` is half of it.
LIQUIDITY = 10**24
#: How many seconds pass until the next block, on each kind of chain.
BLOCK_GAPS = {
    "2 s": lambda _rng: 2,
    "12 s": lambda rng: 24 if rng.random() < 0.02 else 12,
    "250 ms": lambda _rng: 0.25,
    "random": lambda rng: rng.expovariate(1 / 3),
    "on demand": lambda rng: rng.choice([0, 0, 0.3, 1, 1, 5, 20, 150]),
}
#: How endpoints without a block's state respond, apart from "latest", which uses the latest state.
PRUNED = {
    "geth": "missing trie node 5f2c (path ) state 0x5f2c is not available",
    "unknown words": "archive data needs a paid plan",
    "empty": None,
}
_FUNCTIONS = {
    keccak256(f"{name}()".encode())[:4]: name
    for name in (
        *("token0", "token1", "decimals", "price0CumulativeLast", "getReserves"),
        "getCurrentBlockTimestamp",
    )
}


def make_market(number=0, **changes):
    pool = {"address": f"0x{500 + number:040}", "base": BASE, "quote": QUOTE}
    pool |= {"minLiquidity": str(LIQUIDITY // 2)} | changes
    return {"pair": f"P{number}-USDC", "pool": pool}


def make_source(markets, name="chain"):
    chain = {"id": 1, "maxBlockAge": "1h", "markets": markets}
    return {"name": name, "url": f"https://{name}/", "chain": chain}


class Chain:
    """Blocks from `from_s` until `until_s`. `times_s` has their timestamps by number.

    `state` takes a pool's number and a block's number, and returns its price and its liquidity, or
    None before the pool exists.
    """

    def __init__(self, rng, blocks, until_s, from_s=-1_500):
        self.times_s = []
        time_s = from_s + rng.random()
        while time_s < until_s:
            self.times_s.append(math.floor(time_s))
            time_s += BLOCK_GAPS[blocks](rng)
        self._salt = rng.random()
        self.state = lambda _pool, block: (1 + block / 10**6, LIQUIDITY)

    def find_block(self, time_s):
        return bisect_right(self.times_s, time_s) - 1

    def get_hash(self, block):
        return sha256(f"{self._salt} {block}".encode()).hexdigest()

    def get_reserves(self, pool, block):
        price, liquidity = self.state(pool, block)
        return round(liquidity / math.sqrt(price)), round(liquidity * math.sqrt(price))

    def get_units(self, pool, block):
        """Return a pool's price as a member would sign it."""
        base, quote = self.get_reserves(pool, block)
        return round(Fraction(quote, base) * 10**18)

    def list_samples(self, round_s, window_s=600):
        """Return the blocks that the manual says a round samples."""
        period_s = math.ceil(window_s / 9)
        end_s = (START_S + round_s - 15) // period_s * period_s - START_S
        samples = []
        for age in range(9):
            last = self.find_block(end_s - age * period_s)
            held = range(last, self.find_block(end_s - (age + 1) * period_s) - 1, -1)
            samples.append(held[int(self.get_hash(last), 16) % len(held)])
        return samples

    def compute_median(self, round_s, window_s=600, pool=0):
        """Return the price of a pool that always meets its floor."""
        blocks = self.list_samples(round_s, window_s)
        return sorted(self.get_units(pool, block) for block in blocks)[4]


@dataclass
class PoolProvider(Provider):
    """Serves a `Chain`, `lag_s` late, and the contract rates of `Provider`."""

    chain: Chain = None
    lag_s: float = 0
    #: How many blocks have their state, and how the others fail: one of `PRUNED`, or "latest".
    kept: float = math.inf
    pruned: str = "geth"
    #: Whether a call without an address works. The only such call asks for the time.
    runs_code: bool = True
    #: Takes a request's method, its parameters and the time, and may raise `CallError`.
    intercept: object = lambda _method, _params, _time_s: None
    #: The time and the method of each accepted request.
    log: list = field(default_factory=list)

    def _execute(self, method, params, unix_s):
        self.log.append((unix_s - START_S, method))
        self.intercept(method, params, unix_s - START_S)
        head = self.chain.find_block(unix_s - START_S - self.lag_s)
        if method == "eth_getBlockByNumber":
            block = head if params[0] == "latest" else int(params[0], 16)
            if block > head:
                return None
            time_s = START_S + self.chain.times_s[block]
            hash_ = f"0x{self.chain.get_hash(block)}"
            return {"number": hex(block), "timestamp": hex(time_s), "hash": hash_}
        if method == "eth_call":
            block = head if params[1] == "latest" else int(params[1], 16)
            if block <= head - self.kept:
                if self.pruned == "empty":
                    return "0x"
                if self.pruned != "latest":
                    raise CallError(PRUNED[self.pruned])
                block = head
            if "to" not in params[0]:
                if not self.runs_code:
                    raise CallError("missing field `to`")
                return f"0x{START_S + self.chain.times_s[block]:064x}"
            params = [params[0], hex(block)]
        return super()._execute(method, params, unix_s)

    def _call(self, address, data, block, *, is_batch):
        function = _FUNCTIONS.get(data[:4])
        if address == MULTICALL:
            return (START_S + self.chain.times_s[block]).to_bytes(32)
        pool = int(address[2:]) - 500
        if pool < 0:
            return super()._call(address, data, block, is_batch=is_batch)
        if self.chain.state(pool, block) is None:
            return b""
        if function == "getReserves":
            words = [*self.chain.get_reserves(pool, block), 0]
        elif function is None:
            raise CallError("execution reverted")
        else:
            words = [2 if function == "token1" else 1]
        return b"".join(word.to_bytes(32) for word in words)


def run_members(
    provider, markets, interval_s, end_s, *, starts_s=(0,), seed=0, settings=None, **options
):
    """Run a member from each of `starts_s` on one endpoint, and return the members."""
    world = World(None, interval_s, seed=seed, **options)
    world.providers["chain"] = provider
    source = make_source(markets) | (settings or {})
    members = [Member([source], ((at, math.inf),)) for at in starts_s]
    world.run(members, [market["pair"] for market in markets], end_s)
    return members
