"""The newest price of each pair, updated a whole report at a time."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import compress, repeat
from typing import Generic, Protocol, TypeVar

from gossip_price.core.types import Prices


class Origin(Protocol):
    """What the owner remembers of the report that a price came from."""

    @property
    def round(self) -> int:
        """The report's round."""


T = TypeVar("T", bound=Origin)


class NewestPrices(Generic[T]):
    """Each pair's price in the latest round that has one, and the origin of that price.

    Of two prices for the same round, the first is kept, or the higher if `prefers_higher`.
    """

    def __init__(self, *, prefers_higher: bool = False) -> None:
        self._prefers_higher = prefers_higher
        self._prices: dict[str, int] = {}
        self._origins: dict[str, T] = {}
        #: The latest round that has a price, or None.
        self.round: int | None = None

    def get(self, pair: str) -> tuple[int, T] | None:
        """Return the pair's newest price and its origin, or None if it has had no price."""
        return (self._prices[pair], self._origins[pair]) if pair in self._prices else None

    def add_report(self, pairs: Sequence[str], prices: Prices, origin: T) -> None:
        """Offer all prices of a report."""
        if self.round is not None and origin.round <= self.round:
            for pair, price in zip(pairs, prices, strict=False):
                self.add(pair, price, origin)
        elif pairs and any(prices):
            # The report is newer than every price, so nothing needs to be compared.
            self.round = origin.round
            self._prices.update(compress(zip(pairs, prices, strict=False), prices))
            self._origins.update(zip(compress(pairs, prices), repeat(origin)))

    def add(self, pair: str, price: int, origin: T) -> None:
        """Offer one price. 0 means no price and has no effect."""
        known = self._origins.get(pair)
        if not price or (known is not None and origin.round < known.round):
            return
        is_tie = known is not None and origin.round == known.round
        if not is_tie or (self._prefers_higher and price > self._prices[pair]):
            self._prices[pair], self._origins[pair] = price, origin
            self.round = max(origin.round, self.round or 0)
