"""The metric for the reasons why `gossip-price status` would call a node's network degraded."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Final

from prometheus_client.core import Metric
from prometheus_client.registry import Collector

from gossip_price.formats.responses.network import NetworkFault
from gossip_price.telemetry.families import Family

_DEGRADED = Family(
    "gauge",
    "gossip_price_degraded",
    "Each kind of fault that the status command would report for this node, and the member that it"
    " concerns, if any. The value is 1, and a healthy node has no series.",
    ("fault", "member"),
)
FAULT_FAMILIES: Final = (_DEGRADED,)


class FaultCollector(Collector):
    """Exports the node's current faults."""

    def __init__(self, list_faults: Callable[[], Iterable[NetworkFault]]) -> None:
        self._list_faults = list_faults

    def collect(self) -> Iterable[Metric]:
        """Yield a series for each kind of fault and member."""
        yield _DEGRADED.show_all({(one.kind, one.member or ""): 1 for one in self._list_faults()})
