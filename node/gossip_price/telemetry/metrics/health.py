"""Metrics for failing readiness checks and for messages dropped under load."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import Final

from prometheus_client.core import Metric
from prometheus_client.registry import Collector

from gossip_price.telemetry.families import Family

#: The checks of /readyz. Each has a series from startup, with the value 0 while it passes.
PROBLEMS: Final = ("clock", "journal", "key", "peers", "protocol", "signer")

_PROBLEM = Family(
    "gauge",
    "gossip_price_problem",
    "Whether the named /readyz check is failing (1) or passing (0).",
    ("problem",),
)
_DROPPED = Family(
    "counter",
    "gossip_price_messages_dropped_total",
    "Incoming and outgoing gossip messages dropped because a queue was full.",
)
HEALTH_FAMILIES: Final = (_PROBLEM, _DROPPED)


class HealthCollector(Collector):
    """Exports the node's readiness problems and the number of messages the engine dropped."""

    def __init__(
        self, find_problems: Callable[[], Mapping[str, str]], get_dropped: Callable[[], int]
    ) -> None:
        self._find_problems = find_problems
        self._get_dropped = get_dropped

    def collect(self) -> Iterable[Metric]:
        """Yield the current readiness and dropped-message metrics."""
        problems = self._find_problems()
        yield _PROBLEM.show_all(
            {(name,): name in problems for name in sorted({*PROBLEMS, *problems})}
        )
        yield _DROPPED.show(self._get_dropped())
