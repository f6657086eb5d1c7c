"""How a node treats the prices of its sources: their weights and their limits."""

from __future__ import annotations

from decimal import Context, Decimal
from enum import Enum
from typing import Final, NamedTuple

#: By default, a price or conversion rate with several sources needs quotes from this many.
AGREEING: Final = 2
#: The smallest number of sources in which the others outvote a wrong quote.
OUTVOTING: Final = 3
#: A fixed limit is used instead of standard deviations, because one bad quote among three inflates
#: the standard deviation enough to pass.
OUTLIER_LIMIT_BP: Final = 500
SPREAD_MAX_BP: Final = 500
#: The narrowest band then spans the typical distance between two exchanges in a calm market.
BAND_FLOOR_BP: Final = 5
#: The defaults of `maxJump` and `jumpDelay`. A wrong unit or digit is a factor of ten or more.
MAX_JUMP_BP: Final = 40_000
JUMP_DELAY_S: Final = 120
#: The default of `price.maxDeviation`.
MAX_DEVIATION_BP: Final = 100
_SHOWN: Final = Context(prec=10)


def shorten(number: Decimal) -> str:
    """Format a number for a message, with at most ten significant digits."""
    return f"{_SHOWN.normalize(number):f}"


class Weights(Enum):
    """How sources are weighted in a node's median: equally or by trading volume."""

    EQUAL = "Equal"
    VOLUME = "Volume"


class PriceBounds(NamedTuple):
    """The limits on one pair's price and quotes, as described in `BoundsSpec`. None means unset."""

    min_price: Decimal | None = None
    max_price: Decimal | None = None
    min_sources: int | None = None
    min_volume: Decimal | None = None
    outlier_limit: int | None = None
    drop_outliers: bool | None = None
    max_spread: int | None = None
    stale_after: int | None = None
    band_floor: int | None = None
    sources: tuple[str, ...] | None = None
    max_jump: int | None = None
    jump_delay: int | None = None

    @property
    def price_only(self) -> PriceBounds:
        """The limits that do not depend on which sources are used."""
        return PriceBounds(
            self.min_price,
            self.max_price,
            band_floor=self.band_floor,
            max_jump=self.max_jump,
            jump_delay=self.jump_delay,
        )

    @property
    def quotes_only(self) -> PriceBounds:
        """The limits other than those on the finished price."""
        return self._replace(min_price=None, max_price=None, max_jump=None, jump_delay=None)

    def find_violation(self, price: Decimal) -> str | None:
        """Return a message that names the limit that `price` violates, if any."""
        if self.min_price is not None and price < self.min_price:
            return f"{shorten(price)} is below minPrice {self.min_price:f}"
        if self.max_price is not None and price > self.max_price:
            return f"{shorten(price)} is above maxPrice {self.max_price:f}"
        return None


UNBOUNDED: Final = PriceBounds()
