"""Metrics of release c496f34 keep their meaning: they count prices, not reports."""

from __future__ import annotations

from prometheus_client import CollectorRegistry, generate_latest

from gossip_price.core.events import Diagnostic, DiagnosticKind
from gossip_price.proofs.types import Now, SourcePrice
from gossip_price.telemetry.metrics import BacklogCollector, NodeMetrics, SourceCollector
from support.protocol.networks import START, make_network
from support.protocol.world import World

PAIRS = ("BTC-USD", "ETH-USD", "SOL-USD")
DOCUMENT = make_network(4, pairs=PAIRS).document
ME, OTHER = DOCUMENT.addresses[:2]


def count(kind: DiagnosticKind, *events: tuple[int, bytes, tuple[int, ...]]) -> CollectorRegistry:
    registry = CollectorRegistry()
    metrics = NodeMetrics(registry, [DOCUMENT], me=ME)
    for round_, member, prices in events:
        metrics.observe(Diagnostic(kind, DOCUMENT.hash, round_, member=member, prices=prices))
    return registry


def by_pair(registry: CollectorRegistry, name: str) -> list[float | None]:
    return [registry.get_sample_value(f"gossip_price_{name}", {"pair": pair}) for pair in PAIRS]


def test_rows_stored_counts_only_rows_that_this_node_wrote() -> None:
    registry = count(
        DiagnosticKind.STORED, (1, ME, (5, 5, 0)), (2, ME, (5, 0, 0)), (3, b"", (5, 5, 5))
    )
    assert by_pair(registry, "rows_stored_total") == [2, 1, 0]


def test_reports_healed_counts_each_priced_pair() -> None:
    registry = count(DiagnosticKind.REPAIRED, (1, b"", (5, 0, 5)))
    assert by_pair(registry, "reports_healed_total") == [1, 0, 1]


def test_rows_refused_counts_rows() -> None:
    registry = count(DiagnosticKind.POISON, (1, b"", (5, 0, 5)), (2, b"", ()))
    assert registry.get_sample_value("gossip_price_rows_refused_total") == 3


def test_observed_round_is_the_last_with_an_own_price() -> None:
    events = (15, ME, (5, 5, 0)), (30, ME, (5, 0, 0)), (45, OTHER, (5, 5, 5))
    registry = count(DiagnosticKind.OBSERVED, *events)
    assert by_pair(registry, "observed_round_timestamp_seconds") == [30, 15, None]


def test_observed_sources_counts_the_sources_of_the_median() -> None:
    seen = [SourcePrice(PAIRS[0], 5, sources=("a", "b")), SourcePrice(PAIRS[1], 0)]
    registry = CollectorRegistry()
    registry.register(SourceCollector(lambda: ({}, {}), dict, lambda: seen))
    assert by_pair(registry, "observed_sources") == [2, 0, None]


def test_unstored_rows_counts_every_pair_of_a_waiting_report() -> None:
    world = World(make_network(4, pairs=PAIRS), store_up=False)
    world.run_until(START + 50)
    turns = world.nodes[0].stepper
    assert turns is not None
    backlog = turns.machine.describe_backlog(Now(world.wall_ms, world.mono_ms))
    registry = CollectorRegistry()
    registry.register(BacklogCollector(lambda: backlog))
    assert registry.get_sample_value("gossip_price_unstored_reports") == 2
    assert registry.get_sample_value("gossip_price_unstored_rows") == 6


def test_help_text_names_the_replacement() -> None:
    scrape = generate_latest(count(DiagnosticKind.STORED)).decode()
    assert "rows_stored_total (Deprecated: use gossip_price_reports_stored_total.)" in scrape
