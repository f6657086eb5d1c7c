"""How a node treats the prices of its sources: their weights and their limits."""

from __future__ import annotations

from decimal import Decimal
from enum import Enum
from typing import Final, NamedTuple


class Weights(Enum):
    """How sources are weighted in a node's median: equally or by trading volume."""

    EQUAL = "Equal"
    VOLUME = "Volume"


class PriceBounds(NamedTuple):
    """Inclusive limits in the quote currency; None means unlimited."""

    min_price: Decimal | None = None
    max_price: Decimal | None = None

    def find_violation(self, price: Decimal) -> str | None:
        """Return a message that names the limit that `price` violates, if any."""
        if self.min_price is not None and price < self.min_price:
            return f"{price:f} is below minPrice {self.min_price:f}"
        if self.max_price is not None and price > self.max_price:
            return f"{price:f} is above maxPrice {self.max_price:f}"
        return None


UNBOUNDED: Final = PriceBounds()
