"""An imitated chain with generated blocks and Uniswap v2 pools, for `preset_world`.

It has no EVM: tests/chain has the real contracts. Times are seconds since `START_S`.
"""

from __future__ import annotations

import hmac
import math
from bisect import bisect_right
from dataclasses import dataclass, field
from fractions import Fraction
from hashlib import sha256
from itertools import accumulate, pairwise

from gossip_price.crypto import keccak256
from support.sources.preset_world import START_S, Member, World
from support.sources.price_observer import POOL_SEED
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
    "bursts": lambda rng: rng.uniform(20, 100) if rng.random() < 0.005 else 0.25,
}
#: How endpoints without a block's state respond, unless they use one of `LATEST`.
PRUNED = {
    "geth": "missing trie node 5f2c (path ) state 0x5f2c is not available",
    "unknown words": "archive data needs a paid plan",
    "empty": None,
}
#: What a call takes from the latest block on endpoints that use its state instead.
LATEST = {
    "latest": ("state", "time", "number"),
    "latest with the number": ("state", "time"),
    "latest under the header": ("state",),
}
_FUNCTIONS = {
    keccak256(f"{name}()".encode())[:4]: name
    for name in (
        *("token0", "token1", "decimals", "price0CumulativeLast", "getReserves"),
        *("kLast", "getCurrentBlockTimestamp", "getBlockNumber"),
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

    def find_update_s(self, pool, block):
        """Return when a pool's state last changed."""
        while block > 0 and self.state(pool, block - 1) == self.state(pool, block):
            block -= 1
        return self.times_s[block]

    def get_units(self, pool, block):
        """Return a pool's price as a member would sign it."""
        base, quote = self.get_reserves(pool, block)
        return round(Fraction(quote, base) * 10**18)

    def list_samples(self, round_s, window_s=600, seed=POOL_SEED):
        """Return the blocks that every release must sample for a round, newest first."""
        period_s = math.ceil(window_s / 9)
        end_s = (START_S + round_s - 15) // period_s * period_s - START_S
        samples = []
        for age in range(9):
            until_s = end_s - age * period_s
            text = f"{START_S + until_s - period_s} {START_S + until_s}"
            drawn = int(hmac.new(seed, text.encode(), sha256).hexdigest(), 16)
            second = until_s - drawn % period_s
            held = range(self.find_block(second), self.find_block(second - 1) - 1, -1)
            samples.append(held[drawn // period_s % len(held)])
        return samples

    def compute_median(self, round_s, window_s=600, pool=0, seed=POOL_SEED):
        """Return the price of a pool that always meets its floor."""
        blocks = self.list_samples(round_s, window_s, seed)
        return sorted(self.get_units(pool, block) for block in blocks)[4]


def make_crash(rng, blocks, until_s, fall=0.03):
    """Return a chain whose pool loses `fall` a minute from time 0 on, with equal volatility."""
    chain = Chain(rng, blocks, until_s)
    minutes = ((later - earlier) / 60 * (later > 0) for earlier, later in pairwise(chain.times_s))
    steps = (rng.gauss(-fall * passed, fall * math.sqrt(passed)) for passed in minutes)
    prices = [math.exp(total) for total in accumulate(steps, initial=0)]
    chain.state = lambda _pool, block: (prices[block], LIQUIDITY)
    return chain


@dataclass
class PoolProvider(Provider):
    """Serves a `Chain`, `lag_s` late, and the contract rates of `Provider`."""

    chain: Chain = None
    lag_s: float = 0
    #: How many blocks have their state, and how the others fail: a key of `PRUNED` or `LATEST`.
    kept: float = math.inf
    pruned: str = "geth"
    #: Whether every call sees the latest block's time, as on Cronos.
    has_current_time: bool = False
    #: Whether reserves have the time of their last change. Otherwise they imitate the other kinds.
    is_dated: bool = False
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
            latest = ("time",) if self.has_current_time else ()
            if block <= head - self.kept:
                if self.pruned == "empty":
                    return "0x"
                if self.pruned in PRUNED:
                    raise CallError(PRUNED[self.pruned])
                latest += LATEST[self.pruned]
            state, dated, number = (
                head if part in latest else block for part in ("state", "time", "number")
            )
            self._context = START_S + self.chain.times_s[dated], number
            if "to" not in params[0]:
                if not self.runs_code:
                    raise CallError("missing field `to`")
                return "0x{:064x}{:064x}".format(*self._context)
            params = [params[0], hex(state)]
        return super()._execute(method, params, unix_s)

    def _call(self, address, data, block, *, is_batch):
        function = _FUNCTIONS.get(data[:4])
        if address == MULTICALL:
            return self._context[function == "getBlockNumber"].to_bytes(32)
        pool = int(address[2:]) - 500
        if pool < 0:
            return super()._call(address, data, block, is_batch=is_batch)
        if self.chain.state(pool, block) is None:
            return b""
        if function == "getReserves":
            updated_s = START_S + self.chain.find_update_s(pool, block) if self.is_dated else 0
            words = [*self.chain.get_reserves(pool, block), updated_s]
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
