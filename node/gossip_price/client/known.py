"""Remembers the last verified price of each pair."""

from __future__ import annotations

from gossip_price.client.prices import CurrentPrice, PriceChecker
from gossip_price.verifier import UnprovenError


class KnownPrices:
    """Prices that were verified earlier. Their age and epoch are checked again on every use."""

    def __init__(self, checker: PriceChecker) -> None:
        self._checker = checker
        self._prices: dict[str, CurrentPrice] = {}

    def remember(self, price: CurrentPrice, requested_at: float) -> None:
        """Replace the pair's price with one that was requested at a Unix time."""
        if requested_at < price.round:
            # This host's clock is behind, so it cannot tell when the price's round ends.
            self._prices.pop(price.pair, None)
        else:
            self._prices[price.pair] = price

    def get_reusable(self, pair: str) -> CurrentPrice | None:
        """Return the pair's price if it is still valid and no node can have a better one."""
        price = self._prices.get(pair)
        if price is None or self._checker.is_early(price):
            return None
        try:
            self._checker.recheck(price)
        except UnprovenError:
            return None
        return price if self._checker.is_best_possible(price) else None
