"""Detect tickers and tables that a source keeps repeating as if they were current."""

from __future__ import annotations

from collections.abc import Collection
from typing import Final

#: In a live market, a trade or an order changes the price, the book or the rolling 24-hour volume
#: well within this time.
FROZEN_MS: Final = 3_600_000


class LastChanges:
    """Remembers when a value that belongs to a pair last changed."""

    def __init__(self) -> None:
        self._since: dict[str, tuple[object, int]] = {}

    def measure_age_ms(self, pair: str, value: object, mono_ms: int) -> int:
        """Record a pair's current value, and return for how long it has been the same."""
        known = self._since.get(pair)
        if known is None or known[0] != value:
            known = self._since[pair] = value, mono_ms
        return mono_ms - known[1]

    def keep(self, pairs: Collection[str]) -> None:
        """Forget all other pairs."""
        self._since = {pair: self._since[pair] for pair in pairs if pair in self._since}
