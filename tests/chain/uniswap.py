"""A Uniswap v3 pool that keeps the observations for a `uniswapV3` market."""

from __future__ import annotations

from chain.pools import LIQUIDITY, UniswapV3


class Pool(UniswapV3):
    """A pool of an 18-decimal base token and a 6-decimal quote token, starting at 2,000."""

    def _deploy(self) -> None:
        super()._deploy()
        pool = self._anvil.attach("UniswapV3Pool", self.address).functions
        self._anvil.send(pool.increaseObservationCardinalityNext(8))

    def move_to(self, price: int) -> int:
        self._anvil.set_next_time(self._anvil.get_time_s() + 1)
        return super().move_to(price)

    def to_market(self, **changes: object) -> dict:
        twap = {"pool": self.address, "base": self.base, "quote": self.quote}
        twap |= {"minLiquidity": str(LIQUIDITY // 2)} | changes
        return {"pair": "ETH-USDC", "uniswapV3": twap}
