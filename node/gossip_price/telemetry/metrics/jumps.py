"""The metric for large price changes between consecutive proven prices of a pair."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from itertools import islice
from typing import Final

from prometheus_client.core import Metric
from prometheus_client.registry import Collector

from gossip_price.readmodel.live.jumps import JUMP_SHARE
from gossip_price.telemetry.families import Family
from gossip_price.telemetry.metrics.pairs import PAIRS_SHOWN_MAX

_JUMPS = Family(
    "counter",
    "gossip_price_jumps_total",
    f"Proven prices that differed from the previous one by more than {JUMP_SHARE * 100}%.",
    ("pair",),
)
JUMP_FAMILIES: Final = (_JUMPS,)


class JumpCollector(Collector):
    """Exports the number of price jumps for the first PAIRS_SHOWN_MAX pairs, sorted by name."""

    def __init__(self, get_counts: Callable[[], Mapping[str, int]]) -> None:
        self._get_counts = get_counts

    def collect(self) -> Iterable[Metric]:
        """Yield the current jump count of each pair."""
        counts = islice(sorted(self._get_counts().items()), PAIRS_SHOWN_MAX)
        yield _JUMPS.show_all({(pair,): count for pair, count in counts})
