"""The operator's Prometheus metrics."""

from __future__ import annotations

import asyncio
import re

import pytest
from aiohttp.test_utils import TestClient, TestServer
from prometheus_client import CollectorRegistry

from gossip_price_operator.cluster.applying import Memory
from gossip_price_operator.cluster.kube import KubeError
from gossip_price_operator.model.values import Outcome
from gossip_price_operator.process.metrics import FAMILIES, OperatorMetrics, make_registry
from gossip_price_operator.process.probes import make_probes
from gossip_price_operator.process.watch_health import WatchHealth
from gossip_price_operator.reconcile.work_queue import ResyncIntervals, Slot, Workers

ETH = {"network": "prices/eth"}


@pytest.fixture
def registry() -> CollectorRegistry:
    return CollectorRegistry()


@pytest.fixture
def metrics(registry: CollectorRegistry) -> OperatorMetrics:
    return OperatorMetrics(registry)


def get(registry: CollectorRegistry, name: str, **labels: str) -> float | None:
    return registry.get_sample_value(f"gossip_price_operator_{name}", labels)


def test_reconciliation_records_duration_and_network_state(
    registry: CollectorRegistry, metrics: OperatorMetrics
) -> None:
    metrics.count_reconciliation("prices", "eth", 0.2, Outcome(exists=True, is_ready=True))
    metrics.count_reconciliation("prices", "btc", 3.0, Outcome(exists=True, is_stalled=True))
    assert get(registry, "look_seconds_count") == 2
    assert get(registry, "look_seconds_bucket", le="0.25") == 1
    assert [get(registry, f"network_{of}", **ETH) for of in ("ready", "stalled")] == [1, 0]
    btc = {"network": "prices/btc"}
    assert [get(registry, f"network_{of}", **btc) for of in ("ready", "stalled")] == [0, 1]


def test_error_counter_starts_at_zero(
    registry: CollectorRegistry, metrics: OperatorMetrics
) -> None:
    metrics.count_reconciliation("prices", "eth", 0.2, Outcome(exists=True))
    assert get(registry, "look_errors_total", **ETH) == 0
    metrics.count_error("prices", "eth")
    assert get(registry, "look_errors_total", **ETH) == 1


def test_deleted_network_leaves_no_series(
    registry: CollectorRegistry, metrics: OperatorMetrics
) -> None:
    metrics.count_error("prices", "eth")
    metrics.count_reconciliation("prices", "eth", 0.2, Outcome(exists=True, is_ready=True))
    metrics.count_reconciliation("prices", "eth", 0.2, Outcome(exists=False))
    for name in ("network_ready", "network_stalled", "look_errors_total"):
        assert get(registry, name, **ETH) is None
    metrics.count_reconciliation("prices", "never-seen", 0.2, Outcome(exists=False))


def test_standby_exports_no_network_series(
    registry: CollectorRegistry, metrics: OperatorMetrics
) -> None:
    is_held = True
    metrics.show_active(lambda: is_held)
    metrics.count_reconciliation("prices", "eth", 0.2, Outcome(exists=True, is_ready=True))
    assert get(registry, "active") == 1
    is_held = False
    metrics.forget_all()
    assert get(registry, "active") == 0
    assert get(registry, "network_ready", **ETH) is None


class RecordingWatcher:
    """A watcher that records its calls."""

    def __init__(self) -> None:
        self.calls: asyncio.Queue[tuple[str, Outcome | None]] = asyncio.Queue()

    def count_reconciliation(
        self, namespace: str, name: str, seconds: float, outcome: Outcome
    ) -> None:
        assert 0 <= seconds < 60
        self.calls.put_nowait((f"{namespace}/{name}", outcome))

    def count_error(self, namespace: str, name: str) -> None:
        self.calls.put_nowait((f"{namespace}/{name}", None))


async def test_workers_report_each_reconciliation_and_failure() -> None:
    steady = Outcome(exists=True, is_settled=True, is_ready=True)
    outcomes = [KubeError("get", 500, "internal error"), ValueError("bug")]

    async def reconcile(_namespace: str, _name: str, _memory: Memory, _slot: Slot) -> Outcome:
        if outcomes:
            raise outcomes.pop(0)
        return steady

    watcher = RecordingWatcher()
    intervals = ResyncIntervals(settled_s=3_600, moving_s=3_600)
    # This jitter value reduces the backoff to zero.
    workers = Workers(reconcile, intervals, rng=lambda: -5.0, watcher=watcher)
    workers.start()
    workers.mark("prices", "eth")
    async with asyncio.timeout(10):
        calls = [await watcher.calls.get() for _ in range(3)]
    await workers.stop()
    assert calls == [("prices/eth", None), ("prices/eth", None), ("prices/eth", steady)]


async def test_metrics_are_served_beside_the_probes() -> None:
    registry = make_registry()
    OperatorMetrics(registry).count_request("patch", "Deployment", 200)
    app = make_probes(lambda _now: None, lambda: 0.0, registry)
    async with TestClient(TestServer(app)) as client:
        response = await client.get("/metrics")
        assert response.headers["Content-Type"].startswith("text/plain; version=")
        text = await response.text()
    line = (
        'gossip_price_operator_api_requests_total{code="200",kind="Deployment",method="patch"} 1.0'
    )
    assert line in text
    assert "process_resident_memory_bytes" in text


def test_exported_metrics_match_their_definitions(
    registry: CollectorRegistry, metrics: OperatorMetrics
) -> None:
    metrics.show_watches(WatchHealth((), print))
    metrics.count_request("get", "Pod", 200)
    metrics.count_reconciliation("prices", "eth", 0.2, Outcome(exists=True, backup_times=(1, 2)))
    declared = {(one.name, one.type, one.description): set(one.labels) for one in FAMILIES}
    suffixes = {"counter": "_total", "info": "_info"}
    exported = {
        (
            family.name + suffixes.get(family.type, ""),
            family.type,
            family.documentation,
        ): {label for sample in family.samples for label in sample.labels} - {"le"}
        for family in registry.collect()
    }
    assert exported == declared
    for name, _, description in declared:
        assert re.fullmatch(r"gossip_price_operator_[a-z_]+", name)
        assert description.endswith(".")
