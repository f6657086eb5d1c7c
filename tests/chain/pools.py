"""A pool of each kind on anvil. All but Solidly's run their makers' published bytecode."""

from __future__ import annotations

from abc import ABC, abstractmethod
from fractions import Fraction
from math import cbrt, ceil, isqrt, sqrt

import rlp
from eth_abi import encode
from eth_utils import keccak, to_checksum_address

LIQUIDITY = 10**18
NATIVE = "0x" + "00" * 20
#: Keeps reserves that were computed with floats on the permitted side of a curve.
MARGIN = 1 + 1e-12


def predict_addresses(anvil):
    """Return the addresses of the next two contracts that `anvil` deploys."""
    nonce = int(anvil.request("eth_getTransactionCount", anvil.account, "pending"), 16)
    sender = bytes.fromhex(anvil.account[2:])
    return [to_checksum_address(keccak(rlp.encode([sender, nonce + one]))[12:]) for one in (0, 1)]


class Pool(ABC):
    """A pool of two new tokens, whose addresses are `base` and `quote`.

    Prices are in whole quote tokens per whole base token. `decimals` and `symbols` name the base
    first. No method changes the chain's clock or the way it mines.
    """

    def __init__(
        self,
        anvil,
        *,
        price=2_000,
        decimals=(18, 6),
        symbols=("ACME", "USDC"),
        is_base_first=True,
        liquidity=LIQUIDITY,
    ):
        self._anvil = anvil
        self._order = 1 if is_base_first else -1
        self._decimals = decimals[:: self._order]
        self._tokens = self._deploy_tokens(symbols[:: self._order])
        self.base, self.quote = self._tokens[:: self._order]
        self.pair = "-".join(symbols)
        self.price = price
        self._deploy()
        if liquidity:
            self.add_liquidity(liquidity)

    def move_to(self, price):
        """Swap until the pool has this price, and return the number of the swap's block."""
        mined = self._anvil.send(self._make_swap(price))
        self.price = price
        return int(mined.logs[0]["blockNumber"], 16)

    def spike_to(self, price):
        """Swap to this price and back in the next block. Return the first block's number."""
        before = self.price
        block = self.move_to(price)
        assert self.move_to(before) == block + 1, "the reversal missed the next block"
        return block

    def set_symbol(self, token, symbol):
        """Make a token's `symbol()` return a string, or raw bytes. Empty bytes make it revert."""
        output = encode(["string"], [symbol]) if isinstance(symbol, str) else symbol
        self._anvil.send(self._anvil.attach("PoolToken", token).functions.setSymbolOutput(output))

    def to_market(self, **changes):
        """Return the manifest's market. A change to None removes the field."""
        pool = {"address": self.address, "base": self.base, "quote": self.quote}
        pool |= {"minLiquidity": str(LIQUIDITY // 10)} | changes
        given = {name: value for name, value in pool.items() if value is not None}
        return {"pair": self.pair, "pool": given}

    @abstractmethod
    def add_liquidity(self, amount):
        """Add liquidity over all prices."""

    @abstractmethod
    def _deploy(self):
        """Create the empty pool, and set `address`."""

    @abstractmethod
    def _make_swap(self, price):
        """Return the call that moves the pool to this price."""

    def _deploy_tokens(self, symbols):
        """Return the addresses of token0 and token1, which pools sort by address."""
        addresses = predict_addresses(self._anvil)
        tokens = sorted(addresses, key=str.lower)
        for address in addresses:
            index = tokens.index(address)
            token = self._anvil.deploy("PoolToken", self._decimals[index], symbols[index])
            assert token.address == address
        return tokens

    def _to_raw(self, price):
        """Return the price of token0 in token1, in their smallest units."""
        decimals0, decimals1 = self._decimals
        return Fraction(price) ** self._order * 10**decimals1 / 10**decimals0


class UniswapV2(Pool):
    FEE = 0.003

    def add_liquidity(self, amount):
        root = sqrt(self._compute_ratio(self.price))
        amounts = ceil(amount / root), ceil(amount * root)
        self._anvil.send(self._trader.addLiquidity(self.address, *amounts))

    def _deploy(self):
        self.address = self._create()
        self._trader = self._anvil.deploy("ReservesTrader").functions

    def _create(self):
        factory = self._anvil.deploy("UniswapV2Factory", self._anvil.account).functions
        self._anvil.send(factory.createPair(*self._tokens))
        return factory.getPair(*self._tokens).call()

    def _make_swap(self, price):
        pair = self._anvil.attach("UniswapV2Pair", self.address).functions
        reserve0, reserve1, _ = pair.getReserves().call()
        ratio = self._compute_ratio(price)
        target0 = self._solve_curve(reserve0, reserve1, ratio) * MARGIN
        return self._trader.swapTo(self.address, ceil(target0), ceil(target0 * ratio))

    def _compute_ratio(self, price):
        """Return reserve1 / reserve0 at this price."""
        return float(self._to_raw(price))

    def _solve_curve(self, reserve0, reserve1, ratio):
        """Return reserve0 after the swap that gives the reserves this ratio."""
        if ratio > reserve1 / reserve0:
            return self._solve_input(reserve1, reserve0, 1 / ratio) / ratio
        return self._solve_input(reserve0, reserve1, ratio)

    def _solve_input(self, reserve_in, reserve_out, ratio):
        """Solve (x - FEE * (x - reserve_in)) * x * ratio = reserve_in * reserve_out for x."""
        a = 1 - self.FEE
        b = self.FEE * reserve_in
        c = reserve_in * reserve_out / ratio
        return (sqrt(b**2 + 4 * a * c) - b) / (2 * a)


class SolidlyVolatile(UniswapV2):
    FEE = 0
    IS_STABLE = False

    def get_amount_out(self, amount, token):
        """Return what the pool would pay for `amount` of `token`, in the smallest units."""
        pair = self._anvil.attach("SolidlyPair", self.address).functions
        return pair.getAmountOut(amount, token).call()

    def _create(self):
        return self._anvil.deploy("SolidlyPair", *self._tokens, self.IS_STABLE).address


class SolidlyStable(SolidlyVolatile):
    IS_STABLE = True

    def _compute_ratio(self, price):
        # The curve's slope p at y/x = r satisfies (p - 1)/(p + 1) = ((r - 1)/(r + 1))³.
        slope = price**self._order
        root = cbrt((slope - 1) / (slope + 1))
        return (1 + root) / (1 - root) * float(self._to_raw(1))

    def _solve_curve(self, reserve0, reserve1, ratio):
        parity = float(self._to_raw(1))
        before = reserve1 / reserve0 / parity
        after = ratio / parity
        return reserve0 * ((before + before**3) / (after + after**3)) ** 0.25


class UnknownCurve(UniswapV2):
    """Has only `token0()`, `token1()` and `getReserves()`, and cannot swap."""

    def _create(self):
        return self._anvil.deploy("BareReserves", *self._tokens).address


class WeightedFork(UniswapV2):
    """Has Uniswap v2's `price0CumulativeLast()` but no `kLast()`, and cannot swap."""

    def _create(self):
        return self._anvil.deploy("WeightedPair", *self._tokens).address


class UniswapV3(Pool):
    TRADER = "Trader"

    def add_liquidity(self, amount):
        self._anvil.send(self._trader.addLiquidity(self.address, amount))

    def _deploy(self):
        pool = self._create()
        self.address = pool.address
        self._anvil.send(pool.functions.initialize(self._compute_sqrt_price(self.price)))
        self._trader = self._anvil.deploy(self.TRADER).functions

    def _create(self):
        factory = self._anvil.deploy("UniswapV3Factory").functions
        self._anvil.send(factory.createPool(*self._tokens, 3_000))
        return self._anvil.attach("UniswapV3Pool", factory.getPool(*self._tokens, 3_000).call())

    def _make_swap(self, price):
        is_down = self._to_raw(price) < self._to_raw(self.price)
        return self._trader.movePrice(self.address, is_down, self._compute_sqrt_price(price))

    def _compute_sqrt_price(self, price):
        return isqrt(int(self._to_raw(price) * 2**192))


class PancakeV3(UniswapV3):
    TRADER = "PancakeTrader"

    def _create(self):
        code = bytes.fromhex(self._anvil.compiled["PancakeV3Pool"]["bytecode"][2:])
        deployer = self._anvil.deploy("PancakeDeployer").functions
        self._anvil.send(deployer.deploy(code, *self._tokens))
        return self._anvil.attach("PancakeV3Pool", deployer.pool().call())


class Algebra(UniswapV3):
    TRADER = "AlgebraTrader"

    def _create(self):
        _, deployer = predict_addresses(self._anvil)
        factory = self._anvil.deploy("AlgebraFactory", deployer)
        vault = factory.functions.communityVault().call()
        self._anvil.deploy("AlgebraPoolDeployer", factory.address, vault)
        self._anvil.send(factory.functions.createPool(*self._tokens))
        return self._anvil.attach("AlgebraPool", factory.functions.poolByPair(*self._tokens).call())


class AlgebraIntegral(UniswapV3):
    TRADER = "AlgebraTrader"

    def _create(self):
        _, deployer = predict_addresses(self._anvil)
        factory = self._anvil.deploy("IntegralFactory", deployer)
        self._anvil.deploy("IntegralPoolDeployer", factory.address)
        self._anvil.send(factory.functions.createPool(*self._tokens, b""))
        address = factory.functions.poolByPair(*self._tokens).call()
        return self._anvil.attach("IntegralPool", address)


class UniswapV4(UniswapV3):
    """`address` is the PoolManager's."""

    FEE = 3_000
    TICK_SPACING = 60
    HOOKS = NATIVE

    def to_market(self, **changes):
        key = {"fee": self.FEE, "tickSpacing": self.TICK_SPACING}
        if self.HOOKS != NATIVE:
            key["hooks"] = self.HOOKS
        return super().to_market(**{"v4": key} | changes)

    def _deploy(self):
        manager = self._anvil.deploy("PoolManager", self._anvil.account)
        self.address = manager.address
        key = (*self._tokens, self.FEE, self.TICK_SPACING, self.HOOKS)
        self._anvil.send(manager.functions.initialize(key, self._compute_sqrt_price(self.price)))
        trader = self._anvil.deploy("V4Trader", key)
        self._anvil.request("anvil_setBalance", trader.address, hex(10**36))
        self._trader = trader.functions


class UniswapV4Hooked(UniswapV4):
    """Has a dynamic fee, and hooks whose address asks for no callbacks."""

    FEE = 0x800000
    HOOKS = "0x" + "12" * 18 + "0000"


class UniswapV4Native(UniswapV4):
    """Its token0 is the chain's coin, which needs 18 decimals."""

    def _deploy_tokens(self, symbols):
        assert self._decimals[0] == 18
        return [NATIVE, self._anvil.deploy("PoolToken", self._decimals[1], symbols[1]).address]


#: The fixtures, and the kind that `sources` shows for each.
KINDS = {
    UniswapV2: "Uniswap v2",
    UniswapV3: "Uniswap v3",
    UniswapV4: "Uniswap v4",
    UniswapV4Hooked: "Uniswap v4",
    UniswapV4Native: "Uniswap v4",
    PancakeV3: "Uniswap v3",
    Algebra: "Algebra",
    AlgebraIntegral: "Algebra",
    SolidlyVolatile: "Solidly volatile",
    SolidlyStable: "Solidly stable",
}
