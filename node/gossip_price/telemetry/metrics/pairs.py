"""Per-pair gauges for the latest observed and proven prices."""

from __future__ import annotations

import math
from collections.abc import Callable, Container, Iterable, Mapping
from typing import Final

from prometheus_client.core import Metric

from gossip_price.core.events import Diagnostic
from gossip_price.core.observations import select_listed
from gossip_price.network.document import Document
from gossip_price.proofs.types import PRICE_DECIMALS
from gossip_price.readmodel.horizon import NewestRound
from gossip_price.telemetry.families import Family

#: Only this many pairs, the first by name, get series. This bounds each gauge's cardinality.
PAIRS_SHOWN_MAX: Final = 500


def _gauge(name: str, description: str) -> Family:
    return Family("gauge", f"gossip_price_{name}", description, ("pair",))


_OBSERVED = _gauge("observed_price", "Latest price observed by this node's sources, or NaN.")
_UNOBSERVED = _gauge(
    "rounds_unobserved_in_a_row",
    "Consecutive rounds in which this node observed no price for the pair, unless it is idle.",
)
_PROVEN = _gauge("proven_price", "Latest price proven since this node started, or NaN.")
_UNPRICED = _gauge(
    "rounds_unpriced_in_a_row",
    "Consecutive proven rounds that had no price for the pair, unless it is idle.",
)
PAIR_FAMILIES: Final = (_OBSERVED, _UNOBSERVED, _PROVEN, _UNPRICED)


class PairGauges:
    """Tracks each pair's latest observed and proven price, and consecutive rounds without one."""

    def __init__(
        self, wall_s: Callable[[], float], find_idle: Callable[[int], Container[str]]
    ) -> None:
        self._find_idle = find_idle
        self._documents: dict[bytes, Document] = {}
        self._observed = _Newest(wall_s)
        self._proven = _Newest(wall_s)

    def add_epoch(self, document: Document) -> None:
        """Register an epoch's pairs, and start the series of new pairs."""
        self._documents[document.hash] = document
        for newest in (self._observed, self._proven):
            for pair in document.listed_pairs[:PAIRS_SHOWN_MAX]:
                newest.prices.setdefault(pair, math.nan)
                newest.rounds_without.setdefault(pair, 0)

    def record_observed(self, diagnostic: Diagnostic) -> None:
        """Record the prices that this node observed in a round."""
        idle = self._find_idle(diagnostic.round)
        self._observed.take(diagnostic, self._documents.get(diagnostic.epoch), idle)
        # No round is proven while every pair is idle.
        for pair in filter(idle.__contains__, self._proven.rounds_without if idle else ()):
            self._proven.rounds_without[pair] = 0

    def record_proven(self, diagnostic: Diagnostic) -> None:
        """Record the prices of a proven report."""
        idle = self._find_idle(diagnostic.round)
        self._proven.take(diagnostic, self._documents.get(diagnostic.epoch), idle)

    def collect(self) -> Iterable[Metric]:
        """Yield the current per-pair gauges."""
        yield _show(_OBSERVED, self._observed.prices)
        yield _show(_UNOBSERVED, self._observed.rounds_without)
        yield _show(_PROVEN, self._proven.prices)
        yield _show(_UNPRICED, self._proven.rounds_without)


class _Newest:
    """Each pair's latest price, as a float, and the number of consecutive rounds without one."""

    def __init__(self, wall_s: Callable[[], float]) -> None:
        self._round = NewestRound(wall_s)
        self._pairs: tuple[str, ...] = ()
        self.prices: dict[str, float] = {}
        self.rounds_without: dict[str, int] = {}

    def take(self, diagnostic: Diagnostic, document: Document | None, idle: Container[str]) -> None:
        """Record a round's prices, unless it is ahead or no newer than the last recorded."""
        if not self._round.advance(diagnostic.round) or document is None:
            return
        pairs = document.listed_pairs[:PAIRS_SHOWN_MAX]
        if pairs != self._pairs:
            # The series of a removed pair must end, or an alert on it would never clear.
            self._pairs = pairs
            self.prices = {pair: self.prices.get(pair, math.nan) for pair in pairs}
            self.rounds_without = {pair: self.rounds_without.get(pair, 0) for pair in pairs}
        for pair, price in zip(pairs, select_listed(document, diagnostic.prices), strict=False):
            is_served = price or pair in idle
            self.rounds_without[pair] = 0 if is_served else self.rounds_without.get(pair, 0) + 1
            if price:
                self.prices[pair] = price / 10**PRICE_DECIMALS


def _show(family: Family, values: Mapping[str, float]) -> Metric:
    return family.show_all({(pair,): value for pair, value in values.items()})
