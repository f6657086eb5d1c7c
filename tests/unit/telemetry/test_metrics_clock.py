"""Gauges of the newest round follow a clock that was ahead and was corrected."""

from __future__ import annotations

from typing import Any

from prometheus_client import CollectorRegistry

from gossip_price.core.events import Diagnostic, DiagnosticKind
from gossip_price.core.storage.write_queue import Backlog
from gossip_price.network.epochs import EpochChain
from gossip_price.telemetry.metrics import BacklogCollector, EpochCollector, NodeMetrics
from support.protocol.networks import PAIR, START, make_network

DOCUMENT = make_network(4).document
ME = DOCUMENT.addresses[0]
AHEAD = START + 8 * 3_600
KINDS = ("OBSERVED", "PROVEN", "SETTLED", "STORED")


def test_gauges_show_the_first_round_after_the_correction() -> None:
    now = AHEAD
    registry = CollectorRegistry()
    metrics = NodeMetrics(registry, [DOCUMENT], me=ME, wall_s=lambda: now)
    backlog = BacklogCollector(lambda: Backlog(0, 0, 0, 0, AHEAD), lambda: now)
    registry.register(backlog)
    registry.register(EpochCollector(lambda: EpochChain([DOCUMENT]), ME, lambda: now))

    def store(round_: int, value: int) -> None:
        about: Any = {"epoch": DOCUMENT.hash, "round": round_, "member": ME, "count": value}
        for kind in KINDS:
            for observe in (metrics.observe, backlog.observe):
                observe(Diagnostic(DiagnosticKind[kind], prices=(value * 10**18,), **about))

    def read(name: str, **labels: str) -> float | None:
        return registry.get_sample_value(f"gossip_price_{name}", labels)

    def read_rounds() -> set[float | None]:
        return {read(f"{name}_round_timestamp_seconds") for name in ("proven", "stored")}

    store(AHEAD, 4)
    assert read_rounds() == {AHEAD}
    now = START + 15
    assert read_rounds() == {0}
    store(now, 3)
    store(AHEAD + 15, 4)
    assert read_rounds() == {now} == {read("rounds_expected_since_timestamp_seconds")}
    prices = {read(f"{name}_price", pair=PAIR) for name in ("proven", "observed")}
    assert prices == {3} == {read("settled_signers")}
