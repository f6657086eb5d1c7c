"""A pool of Uniswap's published v3 contracts on anvil."""

from __future__ import annotations

from fractions import Fraction
from math import isqrt

LIQUIDITY = 10**18


class Pool:
    """A pool of an 18-decimal base token and a 6-decimal quote token, starting at 2,000."""

    def __init__(self, anvil, *, is_base_first: bool = True, liquidity: int = LIQUIDITY) -> None:
        self._anvil = anvil
        self._is_base_first = is_base_first
        self._price = 2_000
        while True:
            self.base, self.quote = (
                anvil.deploy("Token", decimals).address for decimals in (18, 6)
            )
            if (int(self.base, 16) < int(self.quote, 16)) == is_base_first:
                break
        factory = anvil.deploy("UniswapV3Factory").functions
        anvil.send(factory.createPool(self.base, self.quote, 3_000))
        self.address = factory.getPool(self.base, self.quote, 3_000).call()
        pool = anvil.attach("UniswapV3Pool", self.address).functions
        anvil.send(pool.initialize(self._compute_sqrt_price(2_000)))
        anvil.send(pool.increaseObservationCardinalityNext(8))
        self._trader = anvil.deploy("Trader").functions
        self.add_liquidity(liquidity)

    def _compute_sqrt_price(self, price: int) -> int:
        ratio = Fraction(price * 10**6, 10**18) ** (1 if self._is_base_first else -1)
        return isqrt(int(ratio * 2**192))

    def add_liquidity(self, amount: int) -> None:
        if amount:
            self._anvil.send(self._trader.addLiquidity(self.address, amount))

    def move_to(self, price: int) -> None:
        is_down = (price < self._price) == self._is_base_first
        self._anvil.set_next_time(self._anvil.get_time_s() + 1)
        self._anvil.send(
            self._trader.movePrice(self.address, is_down, self._compute_sqrt_price(price))
        )
        self._price = price

    def to_market(self, **changes: object) -> dict:
        twap = {"pool": self.address, "base": self.base, "quote": self.quote}
        twap |= {"minLiquidity": str(LIQUIDITY // 2)} | changes
        return {"pair": "ETH-USDC", "uniswapV3": twap}
