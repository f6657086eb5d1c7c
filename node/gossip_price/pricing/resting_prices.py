"""Find the markets that show nothing but a price, and have shown the same one for too long.

A response's other markets, its timestamp and a chain's blocks all advance while one market is
frozen, so the rules for a whole response in `dead_markets` miss it.
"""

from __future__ import annotations

from collections.abc import Mapping
from operator import ne
from typing import Final

from gossip_price.markets.price_policy import UNBOUNDED, PriceBounds, shorten
from gossip_price.markets.sources import Source
from gossip_price.parsing.durations import format_duration
from gossip_price.pricing.dead_markets import is_near_one
from gossip_price.pricing.quotes import Quote, QuoteResult, SourceError
from gossip_price.pricing.reasons import Reason
from gossip_price.pricing.unchanged import SourceTimers, measure_age_ms

#: Longer than a weekend with the holidays around it.
RESTING_S: Final = 7 * 86_400


class RestingPrices:
    """Applies the rule to one source. `bounds` has the pairs' own `staleAfter`."""

    def __init__(
        self, source: Source, bounds: Mapping[str, PriceBounds], timers: SourceTimers
    ) -> None:
        self._source = source
        self._bounds = bounds
        self._timers = timers
        self._default_s = max(RESTING_S, source.stale_after_s or 0, source.max_age_s or 0)
        #: No pair is stale before this age, so most quotes need no look at their limit.
        own_limits_s = [limits.stale_after for limits in bounds.values() if limits.stale_after]
        self._shortest_ms = min([self._default_s, *own_limits_s]) * 1_000

    def find_stale(
        self, results: Mapping[str, QuoteResult], mono_ms: int
    ) -> dict[str, SourceError]:
        """Record the prices in `results`, and return an error for each that is stale."""
        if self._source.simulated:
            return {}
        prices = self._timers.prices
        errors = {}
        for pair, quote in results.items():
            if not isinstance(quote, Quote):
                continue
            age_ms = measure_age_ms(prices, pair, quote.price, ne, mono_ms)
            if age_ms > self._shortest_ms and self._is_stale(pair, quote, age_ms):
                errors[pair] = _explain(pair, quote, age_ms)
        return errors

    def _is_stale(self, pair: str, quote: Quote, age_ms: int) -> bool:
        if quote.book is not None or quote.volume is not None:
            return False  # `dead_markets` has a shorter limit for tickers
        if is_near_one(quote.price):
            return False
        market = self._source.find_chain_market(pair)
        if market is not None and market.call is not None:
            return False  # a contract's rate is no market price, and may be constant
        limit_s = self._bounds.get(pair, UNBOUNDED).stale_after or self._default_s
        return age_ms > limit_s * 1_000


def _explain(pair: str, quote: Quote, age_ms: int) -> SourceError:
    detail = (
        f"the price has been {shorten(quote.price)} for {format_duration(age_ms // 1_000)}; if that"
        f" is normal, set a longer staleAfter on {pair}, or `staleAfter: never` for a peg"
    )
    return SourceError(Reason.STALE, detail, quote=quote)
