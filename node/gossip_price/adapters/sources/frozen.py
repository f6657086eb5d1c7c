"""Detect tickers that an exchange keeps repeating under a current timestamp."""

from __future__ import annotations

from collections.abc import Collection
from typing import Final

from gossip_price.adapters.sources.response import Quote, SourceError

#: In a live market, a trade or an order changes the price, the book or the rolling 24-hour volume
#: well within this time.
FROZEN_MS: Final = 3_600_000


class FrozenTickers:
    """Remembers when each pair's ticker last changed. Only tickers with a book are checked."""

    def __init__(self) -> None:
        self._since: dict[str, tuple[object, int]] = {}

    def check(self, pair: str, quote: Quote, mono_ms: int) -> None:
        """Record a quote. Raises `SourceError` if it has not changed for `FROZEN_MS`."""
        if quote.book is None:
            return
        values = quote.price, quote.volume, quote.book
        known = self._since.get(pair)
        if known is None or known[0] != values:
            self._since[pair] = values, mono_ms
        elif (age_ms := mono_ms - known[1]) > FROZEN_MS:
            detail = f"the price, book and volume have not changed for {age_ms // 60_000} minutes"
            raise SourceError("stale", detail, quote=quote)

    def keep(self, pairs: Collection[str]) -> None:
        """Forget all other pairs."""
        self._since = {pair: self._since[pair] for pair in pairs if pair in self._since}
