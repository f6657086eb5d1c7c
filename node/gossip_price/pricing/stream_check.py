"""Compare a custom stream with the requests to its source, before the stream's prices count.

A stream opens after the first request, which has then confirmed an edit. Without this comparison,
nothing would check the paths of the stream.
"""

from __future__ import annotations

from collections.abc import Mapping
from decimal import Decimal
from typing import Final

from gossip_price.markets.price_policy import shorten
from gossip_price.pricing.quotes import Quote, QuoteResult

#: How far the higher of the two prices may exceed the lower.
_DISTANCE_MAX: Final = Decimal("0.05")


class StreamCheck:
    """Remembers for which pairs the stream of the source `name` has agreed with a request."""

    def __init__(self, name: str) -> None:
        self._name = name
        self._agreed: set[str] = set()
        #: The latest requested price of the other pairs.
        self._requested: dict[str, Decimal] = {}
        #: The streamed prices that the latest query has left out.
        self._refused: dict[str, Decimal] = {}
        self._warning: str | None = None

    def record(self, results: Mapping[str, QuoteResult]) -> None:
        """Take the results of a request."""
        for pair in results.keys() - self._agreed:
            if isinstance(quote := results[pair], Quote):
                self._requested[pair] = quote.price
                # The market may have moved since the request that the stream was compared with.
                if pair in self._refused and self._compare(pair, self._refused[pair]):
                    del self._refused[pair]

    def select(self, streamed: Mapping[str, Quote]) -> Mapping[str, Quote]:
        """Return the quotes that count. That includes the pairs that no request has priced."""
        self._refused = {}
        for pair in self._requested.keys() & streamed.keys():
            if not self._compare(pair, streamed[pair].price):
                self._refused[pair] = streamed[pair].price
        if not self._refused:
            return streamed
        return {pair: quote for pair, quote in streamed.items() if pair not in self._refused}

    def find_warning(self) -> str | None:
        """Describe a difference while there is one. The text stays, so that it is logged once."""
        if not self._refused:
            self._warning = None
        elif self._warning is None:
            pair, streamed = min(self._refused.items())
            self._warning = (
                f"the stream of {self._name} gave {shorten(streamed)} for {pair}, but a request"
                f" gave {shorten(self._requested[pair])}; the node uses requests for each pair"
                f" until its two prices are within {_DISTANCE_MAX:.0%}; check the stream's paths"
            )
        return self._warning

    def _compare(self, pair: str, streamed: Decimal) -> bool:
        """Return whether a streamed price agrees with the requested one, and remember if so."""
        low, high = sorted((streamed, self._requested[pair]))
        if high - low > low * _DISTANCE_MAX:
            return False
        self._agreed.add(pair)
        del self._requested[pair]
        return True
