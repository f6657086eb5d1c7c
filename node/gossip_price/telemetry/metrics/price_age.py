"""The metric for the age of the stalest price. It covers all pairs, also those without series."""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Iterable
from typing import Final, NamedTuple

from prometheus_client.core import Metric
from prometheus_client.registry import Collector

from gossip_price.core.events import Diagnostic, DiagnosticKind
from gossip_price.network.epochs import EpochChain
from gossip_price.readmodel.newest_prices import NewestPrices
from gossip_price.telemetry.families import Family

# Not a timestamp, which would look older by up to a scrape interval. That can be many rounds.
_AGE = Family(
    "gauge",
    "gossip_price_stalest_price_age_seconds",
    "Time since the round of the latest proven price, for the pair where it is longest. +Inf if"
    " this node knows no price for a pair of the active epoch.",
)
PRICE_AGE_FAMILIES: Final = (_AGE,)


class _Origin(NamedTuple):
    round: int


class PriceAgeCollector(Collector):
    """Exports the age of the stalest price. Register its `observe` method as an engine observer.

    `restored` has the pair, price and round of the latest prices from before the restart.
    """

    def __init__(
        self,
        get_chain: Callable[[], EpochChain],
        restored: Iterable[tuple[str, int, int]] = (),
        wall_s: Callable[[], float] = time.time,
    ) -> None:
        self._get_chain = get_chain
        self._wall_s = wall_s
        self._prices: NewestPrices[_Origin] = NewestPrices(lambda: int(wall_s()))
        for pair, price, round_ in restored:
            self._prices.add(pair, price, _Origin(round_))

    def observe(self, diagnostic: Diagnostic) -> None:
        """Record the prices of a proven report."""
        if diagnostic.kind is DiagnosticKind.PROVEN and (
            document := self._get_chain().find(diagnostic.epoch)
        ):
            self._prices.add_report(document.pairs, diagnostic.prices, _Origin(diagnostic.round))

    def collect(self) -> Iterable[Metric]:
        """Yield the current age."""
        now_s = self._wall_s()
        found = map(self._prices.get, self._get_chain().get_current(int(now_s)).listed_pairs)
        yield _AGE.show(max(math.inf if one is None else now_s - one[1].round for one in found))
