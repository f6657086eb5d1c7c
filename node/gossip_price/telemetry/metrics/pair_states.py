"""The metrics for the pairs that lack a price on purpose."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping
from typing import Final

from prometheus_client.core import Metric
from prometheus_client.registry import Collector

from gossip_price.network.document import Document
from gossip_price.network.status_response import StatusIdle
from gossip_price.telemetry.families import Family

_DUE = Family(
    "gauge",
    "gossip_price_due_pairs",
    "Pairs of the active epoch that should have a current price, because they are not idle.",
)
_IDLE = Family(
    "gauge",
    "gossip_price_idle_pairs",
    "Pairs, components and conversion rates that are `halted` or `closed`, or `returning` until"
    " their first price afterwards is due.",
    ("state",),
)
_WITHHELD = Family(
    "gauge",
    "gossip_price_withheld_pairs",
    "Pairs whose price this node withholds after a jump or an edit, and that are not idle.",
)
PAIR_STATE_FAMILIES: Final = (_DUE, _IDLE, _WITHHELD)


class PairStateCollector(Collector):
    """Exports how many pairs are in each state."""

    def __init__(
        self,
        get_current: Callable[[], Document],
        list_idle: Callable[[], Mapping[str, StatusIdle]],
        list_withheld: Callable[[], Collection[str]],
    ) -> None:
        self._get_current = get_current
        self._list_idle = list_idle
        self._list_withheld = list_withheld

    def collect(self) -> Iterable[Metric]:
        """Yield the current counts."""
        idle = self._list_idle()
        counts = Counter[str](one.state for one in idle.values())
        yield _DUE.show(len({*self._get_current().listed_pairs} - idle.keys()))
        yield _IDLE.show_all(
            {(state,): counts[state] for state in ("halted", "closed", "returning")}
        )
        yield _WITHHELD.show(len({*self._list_withheld()} - idle.keys()))
