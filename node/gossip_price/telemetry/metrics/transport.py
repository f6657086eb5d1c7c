"""Metrics for the libp2p transport: connected peers, delivered messages and events."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping
from typing import Final

from prometheus_client.core import Metric
from prometheus_client.registry import Collector

from gossip_price.telemetry.families import Family

_PEERS = Family("gauge", "gossip_price_peers", "Number of connected peers.")
_DELIVERED = Family(
    "counter",
    "gossip_price_messages_delivered_total",
    "Gossip messages received from peers and queued for processing.",
)
_EVENTS = Family(
    "counter",
    "gossip_price_transport_events_total",
    "Events in the libp2p transport, by type.",
    ("event",),
)
TRANSPORT_FAMILIES: Final = (_PEERS, _DELIVERED, _EVENTS)
#: Not exported as transport events, because they have their own metrics.
_EXPORTED_SEPARATELY: Final = ("delivered", "published")


class TransportCollector(Collector):
    """Exports the libp2p transport's counters and the number of connected peers."""

    def __init__(
        self,
        get_counters: Callable[[], Mapping[str, int]],
        get_peers: Callable[[], Collection[str]],
    ) -> None:
        self._get_counters = get_counters
        self._get_peers = get_peers

    def collect(self) -> Iterable[Metric]:
        """Yield the current transport metrics."""
        counters = dict(self._get_counters())
        yield _PEERS.show(len(self._get_peers()))
        yield _DELIVERED.show(counters.get("delivered", 0))
        yield _EVENTS.show_all(
            {
                (event,): count
                for event, count in counters.items()
                if event not in _EXPORTED_SEPARATELY
            }
        )
