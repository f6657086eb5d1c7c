"""The newest price of each pair, updated a whole report at a time."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from itertools import compress, repeat
from typing import Protocol

from gossip_price.proofs.types import Prices
from gossip_price.readmodel.horizon import compute_horizon


class Origin(Protocol):
    """What the owner remembers of the report that a price came from."""

    @property
    def round(self) -> int:
        """The report's round."""


class NewestPrices[T: Origin]:
    """Each pair's price in the latest round that has one, and the origin of that price.

    Of two prices for the same round, the first is kept, or the higher if `prefers_higher`. Prices
    that are ahead of the clock `wall_s` are forgotten.
    """

    def __init__(self, wall_s: Callable[[], int], *, prefers_higher: bool = False) -> None:
        self._wall_s = wall_s
        self._prefers_higher = prefers_higher
        self._prices: dict[str, int] = {}
        self._origins: dict[str, T] = {}
        self._round: int | None = None

    @property
    def round(self) -> int | None:
        """The latest round that has a price, or None."""
        self._follow_clock()
        return self._round

    def get(self, pair: str) -> tuple[int, T] | None:
        """Return the pair's newest price and its origin, or None if it has had no price."""
        self._follow_clock()
        return (self._prices[pair], self._origins[pair]) if pair in self._prices else None

    def get_prices(self) -> Mapping[str, int]:
        """Return the newest price of each pair that has had one."""
        self._follow_clock()
        return self._prices

    def add_report(self, pairs: Sequence[str], prices: Prices, origin: T) -> None:
        """Offer all prices of a report."""
        if origin.round >= self._follow_clock():
            return
        if self._round is not None and origin.round <= self._round:
            for pair, price in zip(pairs, prices, strict=False):
                self.add(pair, price, origin)
        elif pairs and any(prices):
            # The report is newer than every price, so nothing needs to be compared.
            self._round = origin.round
            self._prices.update(compress(zip(pairs, prices, strict=False), prices))
            self._origins.update(zip(compress(pairs, prices), repeat(origin)))

    def add(self, pair: str, price: int, origin: T) -> None:
        """Offer one price of a round that is not ahead. 0 means no price and has no effect."""
        known = self._origins.get(pair)
        if not price or (known is not None and origin.round < known.round):
            return
        is_tie = known is not None and origin.round == known.round
        if not is_tie or (self._prefers_higher and price > self._prices[pair]):
            self._prices[pair] = price
            self._origins[pair] = origin
            self._round = max(origin.round, self._round or 0)

    def _follow_clock(self) -> int:
        """Forget the prices that are ahead, and return the horizon."""
        horizon = compute_horizon(self._wall_s())
        if self._round is not None and self._round >= horizon:
            self._origins = {p: one for p, one in self._origins.items() if one.round < horizon}
            self._prices = {pair: self._prices[pair] for pair in self._origins}
            self._round = max((one.round for one in self._origins.values()), default=None)
        return horizon
