"""Prometheus metrics for the operator's reconciliations, API requests and networks.

The `network` label holds `namespace/name`, because Prometheus uses the `namespace` label for the
operator's own pod. Only the leader exports per-network series, and only while the network exists.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from importlib.metadata import version
from typing import Final, NamedTuple

from prometheus_client import (
    CollectorRegistry,
    Counter,
    Gauge,
    GCCollector,
    Histogram,
    Info,
    ProcessCollector,
    disable_created_metrics,
)

from gossip_price_operator.model.values import Outcome
from gossip_price_operator.process.watch_health import WatchHealth

#: A steady-state reconciliation takes a dozen requests. With unresponsive nodes or a slow API
#: server it takes seconds.
_RECONCILE_BUCKETS_S: Final = (0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 120)


class Declared(NamedTuple):
    """Definition of a metric. `description` is its help text."""

    type: str
    name: str
    description: str
    labels: tuple[str, ...] = ()


_BUILD: Final = Declared(
    "info", "gossip_price_operator_build_info", "The operator's version.", ("version",)
)
_ACTIVE: Final = Declared(
    "gauge", "gossip_price_operator_active", "Whether this replica is the leader (1) or not (0)."
)
_RECONCILE_SECONDS: Final = Declared(
    "histogram",
    "gossip_price_operator_look_seconds",
    "Duration of completed reconciliations.",
)
_ERRORS: Final = Declared(
    "counter",
    "gossip_price_operator_look_errors_total",
    "Failed reconciliations of a network.",
    ("network",),
)
_REQUESTS: Final = Declared(
    "counter",
    "gossip_price_operator_api_requests_total",
    "Kubernetes API requests, by response code (0: no response).",
    ("method", "kind", "code"),
)
_WATCH_UP: Final = Declared(
    "gauge",
    "gossip_price_operator_watch_up",
    "Whether the watch of a kind in a namespace (`*`: all) works (1) or not (0).",
    ("watched_namespace", "kind"),
)
_READY: Final = Declared(
    "gauge",
    "gossip_price_operator_network_ready",
    "Whether a network's Ready condition is True (1) or not (0).",
    ("network",),
)
_STALLED: Final = Declared(
    "gauge",
    "gossip_price_operator_network_stalled",
    "Whether a network is stalled and needs user action (1) or not (0).",
    ("network",),
)
_TERMINATING: Final = Declared(
    "gauge",
    "gossip_price_operator_claim_terminating",
    "Whether a volume claim that a network uses is being deleted (1) or not (0).",
    ("network",),
)
_LOST: Final = Declared(
    "gauge",
    "gossip_price_operator_history_lost",
    "Whether a network has an unacknowledged loss of its database or dumps (1) or not (0).",
    ("network",),
)
_STATES: Final = (_READY, _STALLED, _TERMINATING, _LOST)
_BACKUP_SUCCESS: Final = Declared(
    "gauge",
    "gossip_price_operator_backup_last_success_timestamp_seconds",
    "When a network's latest scheduled dump finished, or 0 if none has.",
    ("network",),
)
_BACKUP_OVERDUE: Final = Declared(
    "gauge",
    "gossip_price_operator_backup_overdue_timestamp_seconds",
    "When a network's next scheduled dump will be overdue.",
    ("network",),
)
_BACKUP: Final = (_BACKUP_SUCCESS, _BACKUP_OVERDUE)
FAMILIES: Final = (
    _BUILD,
    _ACTIVE,
    _RECONCILE_SECONDS,
    _ERRORS,
    _REQUESTS,
    _WATCH_UP,
    *_STATES,
    *_BACKUP,
)


class OperatorMetrics:
    """Records the operator's metrics in a Prometheus registry."""

    def __init__(self, registry: CollectorRegistry) -> None:
        self._durations = Histogram(
            _RECONCILE_SECONDS.name,
            _RECONCILE_SECONDS.description,
            buckets=_RECONCILE_BUCKETS_S,
            registry=registry,
        )
        self._errors = Counter(_ERRORS.name, _ERRORS.description, _ERRORS.labels, registry=registry)
        self._requests = Counter(
            _REQUESTS.name, _REQUESTS.description, _REQUESTS.labels, registry=registry
        )
        self._active = Gauge(_ACTIVE.name, _ACTIVE.description, registry=registry)
        self._watch_up = Gauge(
            _WATCH_UP.name, _WATCH_UP.description, _WATCH_UP.labels, registry=registry
        )
        self._states = {
            one: Gauge(one.name, one.description, one.labels, registry=registry) for one in _STATES
        }
        self._backup = [
            Gauge(one.name, one.description, one.labels, registry=registry) for one in _BACKUP
        ]
        build = Info(_BUILD.name.removesuffix("_info"), _BUILD.description, registry=registry)
        build.info({"version": version("gossip-price")})
        self._networks: set[str] = set()

    def show_active(self, is_active: Callable[[], bool]) -> None:
        """Set the callback that reports at each scrape whether this replica is the leader."""
        self._active.set_function(is_active)

    def show_watches(self, health: WatchHealth) -> None:
        """Export one series per watch, which is evaluated at each scrape."""
        for watch in health.watches.values():
            series = self._watch_up.labels(watch.namespace or "*", watch.kind.kind)
            series.set_function(partial(health.is_up, watch))

    def count_request(self, method: str, kind: str, code: int) -> None:
        """Count a Kubernetes API request by method, kind and response code."""
        self._requests.labels(method, kind, str(code)).inc()

    def count_reconciliation(
        self, namespace: str, name: str, seconds: float, outcome: Outcome
    ) -> None:
        """Record a completed reconciliation's duration and the network's resulting state."""
        network = f"{namespace}/{name}"
        self._durations.observe(seconds)
        if not outcome.exists:
            self._forget(network)
            return
        self._begin(network)
        self._states[_READY].labels(network).set(outcome.is_ready)
        self._states[_STALLED].labels(network).set(outcome.is_stalled)
        self._states[_TERMINATING].labels(network).set(outcome.is_claim_terminating)
        self._states[_LOST].labels(network).set(outcome.is_history_lost)
        for at, series in enumerate(self._backup):
            if outcome.backup_times is None:
                series.remove(network)
            else:
                series.labels(network).set(outcome.backup_times[at])

    def count_error(self, namespace: str, name: str) -> None:
        """Count a failed reconciliation."""
        network = f"{namespace}/{name}"
        self._begin(network)
        self._errors.labels(network).inc()

    def forget_all(self) -> None:
        """Remove all per-network series, after this replica loses leadership."""
        for network in list(self._networks):
            self._forget(network)

    def _begin(self, network: str) -> None:
        self._networks.add(network)
        self._errors.labels(network)  # start at zero so that the first error shows as an increase

    def _forget(self, network: str) -> None:
        if network in self._networks:
            self._networks.discard(network)
            for series in (self._errors, *self._states.values(), *self._backup):
                series.remove(network)


def make_registry() -> CollectorRegistry:
    """Return a new registry with the process and garbage collector metrics."""
    # The `_created` series would double each counter and add little to process_start_time_seconds.
    disable_created_metrics()  # type: ignore[no-untyped-call]  # untyped in its library
    registry = CollectorRegistry()
    ProcessCollector(registry=registry)
    GCCollector(registry=registry)
    return registry
