"""The metric for the age of the stalest price. It covers all pairs, also those without series."""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Container, Iterable
from typing import Final

from prometheus_client.core import Metric
from prometheus_client.registry import Collector

from gossip_price.network.epochs import EpochChain
from gossip_price.telemetry.families import Family

# Not a timestamp, which would look older by up to a scrape interval. That can be many rounds.
_AGE = Family(
    "gauge",
    "gossip_price_stalest_price_age_seconds",
    "Time since the round of the latest proven price, for the due pair where it is longest."
    " +Inf if this node knows no price for a due pair of the active epoch, and 0 if none is due.",
)
PRICE_AGE_FAMILIES: Final = (_AGE,)


class PriceAgeCollector(Collector):
    """Exports the age of the stalest price. `find_round` gives that of a pair's last proven one."""

    def __init__(
        self,
        get_chain: Callable[[], EpochChain],
        find_round: Callable[[str], int | None],
        wall_s: Callable[[], float] = time.time,
        list_idle: Callable[[], Container[str]] = tuple,
    ) -> None:
        self._get_chain = get_chain
        self._find_round = find_round
        self._wall_s = wall_s
        self._list_idle = list_idle

    def collect(self) -> Iterable[Metric]:
        """Yield the current age."""
        now_s = self._wall_s()
        idle = self._list_idle()
        pairs = self._get_chain().get_current(int(now_s)).listed_pairs
        rounds = (self._find_round(pair) for pair in pairs if pair not in idle)
        ages_s = (math.inf if round_ is None else now_s - round_ for round_ in rounds)
        yield _AGE.show(max(ages_s, default=0))
