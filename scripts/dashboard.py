"""Generates the Grafana dashboard from a table of panels and their queries.

Run `python scripts/dashboard.py >deploy/dashboard.json` or `make manifests`. The dashboard selects
a network by its scrape job, which is `namespace/name` when a PodMonitor creates the job.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any, Final, Literal

Unit = Literal["short", "s", "bytes", "percentunit", "dateTimeFromNow", "bool_yes_no", "reqps"]

#: Width of Grafana's layout grid.
_COLUMNS: Final = 24
_HEIGHT: Final = {"stat": 4, "timeseries": 8, "table": 8}
_DATASOURCE: Final = {"type": "prometheus", "uid": "${datasource}"}
_VERSION: Final = 39


@dataclass(frozen=True)
class Query:
    """A PromQL expression and its legend format. `$m` expands to the network's job matcher."""

    expr: str
    legend: str = "__auto"

    @property
    def text(self) -> str:
        """The expression with `$m` expanded and Grafana's own variables left in place."""
        return self.expr.replace("$m", 'job="$job"')


@dataclass(frozen=True)
class Panel:
    """A dashboard panel. A stat is red at or above `red_from`, or at or below `red_to`."""

    title: str
    queries: tuple[Query, ...]
    unit: Unit = "short"
    width: int = 8
    type: Literal["stat", "timeseries", "table"] = "timeseries"
    description: str = ""
    red_from: float | None = None
    red_to: float | None = None


@dataclass(frozen=True)
class Row:
    """A titled row of panels."""

    title: str
    panels: tuple[Panel, ...]


def _quantiles(name: str, *quantiles: float, legend: str = "") -> tuple[Query, ...]:
    return tuple(
        Query(
            f"histogram_quantile({quantile},"
            f" sum by (le) (increase(gossip_price_{name}_bucket{{$m}}[$window])))",
            f"{legend} p{quantile * 100:.0f}".lstrip(),
        )
        for quantile in quantiles
    )


def _by(labels: str, expr: str) -> tuple[Query, ...]:
    legend = " ".join(f"{{{{{label}}}}}" for label in labels.split(", "))
    return (Query(f"sum by ({labels}) ({expr})", legend),)


def _increase_by(labels: str, name: str) -> tuple[Query, ...]:
    return _by(labels, f"increase(gossip_price_{name}{{$m}}[$window])")


def _each(name: str, legend: str = "{{instance}}") -> tuple[Query, ...]:
    return (Query(f"gossip_price_{name}{{$m}}", legend),)


ROWS: Final = (
    Row(
        "Overview",
        (
            Panel(
                "Newest stored round",
                (Query("max(gossip_price_stored_round_timestamp_seconds{$m}) * 1000"),),
                "dateTimeFromNow",
                5,
                "stat",
            ),
            Panel(
                "Quorum margin",
                (Query("max(gossip_price_quorum_margin{$m})"),),
                width=5,
                type="stat",
                description="Online members minus the quorum size, from the node that sees the most"
                " members. Below 0, no report can be proven.",
                red_to=0,
            ),
            Panel(
                "Age of oldest unstored report",
                (Query("max(gossip_price_unstored_oldest_age_seconds{$m})"),),
                "s",
                5,
                "stat",
                red_from=600,
            ),
            Panel(
                "Database reachable",
                (Query("max(gossip_price_store_up{$m})"),),
                "bool_yes_no",
                3,
                "stat",
                red_to=0,
            ),
            Panel(
                "Simulated prices",
                (Query("max(gossip_price_simulated_feed{$m})"),),
                "bool_yes_no",
                3,
                "stat",
                red_from=1,
            ),
            Panel(
                "Active epoch",
                (Query("max(gossip_price_epoch{$m})"),),
                width=3,
                type="stat",
            ),
            Panel(
                "Agreed and observed prices",
                (
                    Query("max by (pair) (gossip_price_proven_price{$m})", "agreed {{pair}}"),
                    *_each("observed_price", "{{instance}} {{pair}}"),
                ),
            ),
            Panel(
                "Price jumps between rounds",
                (
                    Query(
                        "max by (pair) (increase(gossip_price_jumps_total{$m}[$window])) > 0",
                        "{{pair}}",
                    ),
                ),
            ),
            Panel(
                "Deviation from the agreed price by node",
                (
                    Query(
                        "gossip_price_observed_price{$m} / on (pair) group_left ()"
                        " max by (pair) (gossip_price_proven_price{$m}) - 1",
                        "{{instance}} {{pair}}",
                    ),
                ),
                "percentunit",
            ),
        ),
    ),
    Row(
        "Consensus",
        (
            Panel(
                "Time from round start to quorum",
                _quantiles("proven_after_round_start_seconds", 0.5, 0.95),
                "s",
            ),
            Panel(
                "Lost rounds by reason",
                _increase_by("reason", "rounds_lost_total"),
                description="Summed over all nodes: a round counts once per node that lost it.",
            ),
            Panel(
                "Signers of the newest settled report",
                (
                    Query("max(gossip_price_settled_signers{$m})", "signers"),
                    Query("max(gossip_price_minimum_signers{$m})", "quorum"),
                ),
            ),
            Panel(
                "Price deviation by member",
                (
                    Query(
                        "avg by (member) (gossip_price_member_deviation_ratio{$m})", "{{member}}"
                    ),
                    Query("max(gossip_price_max_deviation_ratio{$m})", "limit"),
                ),
                "percentunit",
                description="For each member, the pair that deviates most from the agreed price.",
            ),
            Panel(
                "Consecutive rounds without a price by pair",
                (
                    Query(
                        "avg by (pair) (gossip_price_rounds_unpriced_in_a_row{$m}) > 0", "{{pair}}"
                    ),
                ),
            ),
            Panel(
                "Spread between sources, five widest pairs",
                (
                    Query(
                        "topk(5, max by (pair) (gossip_price_source_spread_ratio{$m}))", "{{pair}}"
                    ),
                ),
                "percentunit",
                description="Members that miss different sources can disagree by up to this much.",
            ),
            Panel("Unpriced pairs by reason", _increase_by("reason", "pairs_unpriced_total")),
            Panel(
                "Withheld signatures by reason",
                _increase_by("reason", "signatures_withheld_total"),
            ),
            Panel(
                "Equivocations by member",
                _increase_by("member", "equivocations_total"),
            ),
        ),
    ),
    Row(
        "Price sources",
        (
            Panel(
                "Source results by outcome",
                _increase_by("source, outcome", "source_answers_total"),
            ),
            Panel(
                "Source outage duration",
                (
                    Query(
                        "time() - (gossip_price_source_failing_since_timestamp_seconds{$m} > 0)",
                        "{{instance}} {{source}}",
                    ),
                ),
                "s",
            ),
            Panel(
                "Consecutive rounds without an observation",
                (
                    Query(
                        "gossip_price_rounds_unobserved_in_a_row{$m} > 0", "{{instance}} {{pair}}"
                    ),
                ),
            ),
        ),
    ),
    Row(
        "Members and connectivity",
        (
            Panel(
                "Messages received by node and member",
                (
                    Query(
                        "increase(gossip_price_member_messages_heard_total{$m}[$window])",
                        "{{instance}} from {{member}}",
                    ),
                ),
                width=12,
                type="table",
                description="A node with only zeros is not receiving messages. A member with zeros"
                " on every node is isolated.",
            ),
            Panel(
                "Members with connectivity problems",
                (
                    Query("max by (member) (gossip_price_member_present{$m}) == 0", "offline"),
                    Query("max by (member) (gossip_price_member_isolated{$m}) == 1", "isolated"),
                    Query("max by (member) (gossip_price_member_deaf{$m}) == 1", "not receiving"),
                ),
                width=12,
                type="table",
            ),
            Panel(
                "Heartbeat age by member",
                (
                    Query(
                        "min by (member) (gossip_price_member_heartbeat_age_seconds{$m})",
                        "{{member}}",
                    ),
                ),
                "s",
            ),
            Panel(
                "Clock offset by node",
                (
                    *_each("clock_offset_seconds"),
                    Query("max(gossip_price_skew_seconds{$m})", "allowed skew"),
                ),
                "s",
            ),
            Panel(
                "Ping time between members",
                _each("member_ping_seconds", "{{instance}} to {{member}}"),
                "s",
            ),
            Panel("Connected peers", _each("peers")),
            Panel(
                "Online members seen by each node",
                (
                    *_each("members_present"),
                    Query("max(gossip_price_minimum_signers{$m})", "quorum"),
                    Query("max(gossip_price_members{$m})", "members"),
                ),
            ),
            Panel(
                "Failing readiness checks",
                (Query("gossip_price_problem{$m} == 1", "{{instance}} {{problem}}"),),
            ),
        ),
    ),
    Row(
        "Storage",
        (
            Panel(
                "Time from last signature to settling and storing",
                (
                    *_quantiles("settled_after_last_signer_seconds", 0.5, legend="settled"),
                    *_quantiles("stored_after_last_signer_seconds", 0.5, 0.99, legend="stored"),
                ),
                "s",
            ),
            Panel("Settled reports waiting to be stored", _each("unstored_reports")),
            Panel("Proven reports waiting to settle", _each("unsettled_reports")),
            Panel(
                "Reports written by node",
                _increase_by("instance", "stored_after_last_signer_seconds_count"),
            ),
            Panel(
                "Database outage duration by node",
                (
                    Query(
                        "time() - (gossip_price_store_down_since_timestamp_seconds{$m} > 0)",
                        "{{instance}}",
                    ),
                ),
                "s",
            ),
            Panel(
                "Audit findings and rejected reports",
                (
                    Query(
                        "sum(increase(gossip_price_rows_restored_total{$m}[$window]))",
                        "missing rows restored",
                    ),
                    Query(
                        "sum(increase(gossip_price_rows_quarantined_total{$m}[$window]))",
                        "invalid rows quarantined",
                    ),
                    Query(
                        "sum(increase(gossip_price_reports_refused_total{$m}[$window]))",
                        "reports rejected by the database",
                    ),
                ),
            ),
        ),
    ),
    Row(
        "Disk space",
        (
            Panel(
                "Database size",
                (
                    Query("max(gossip_price_database_size_bytes{$m})", "database"),
                    Query("max by (table) (gossip_price_table_size_bytes{$m})", "{{table}}"),
                ),
                "bytes",
            ),
            Panel(
                "Database growth per day",
                (
                    Query(
                        "max(deriv(gossip_price_database_size_bytes{$m}[$window])) * 86400",
                        "growth",
                    ),
                ),
                "bytes",
            ),
            Panel(
                "Journal size",
                (
                    *_each("journal_used_bytes", "{{instance}} used"),
                    *_each("journal_size_bytes", "{{instance}} file"),
                    Query("min(gossip_price_journal_capacity_bytes{$m})", "capacity"),
                ),
                "bytes",
            ),
            Panel(
                "Compaction and retention lag",
                (Query("max by (task) (gossip_price_maintenance_lag_seconds{$m})", "{{task}}"),),
                "s",
                6,
            ),
            Panel(
                "Compacted and expired rows",
                (
                    Query(
                        "sum(increase(gossip_price_prices_compacted_total{$m}[$window]))",
                        "compacted",
                    ),
                    Query("sum(increase(gossip_price_rows_expired_total{$m}[$window]))", "expired"),
                ),
                width=6,
            ),
            Panel(
                "Maintenance problems",
                (
                    Query(
                        "max by (reason) (gossip_price_maintenance_blocked{$m})",
                        "blocked: {{reason}}",
                    ),
                    Query(
                        "sum(increase(gossip_price_maintenance_failures_total{$m}[$window]))",
                        "failures",
                    ),
                    Query("max(gossip_price_uncompactable_prices{$m})", "uncompactable prices"),
                    Query("max(gossip_price_stale_candle_periods{$m})", "stale candle periods"),
                ),
                width=6,
            ),
            Panel(
                "Reports dropped by full journals",
                _increase_by("kind", "journal_dropped_total"),
                width=6,
            ),
        ),
    ),
    Row(
        "Gossip",
        (
            Panel(
                "Gossip message rate",
                (
                    Query(
                        "sum by (instance) (rate(gossip_price_messages_published_total{$m}"
                        "[$__rate_interval]))",
                        "{{instance}} sent",
                    ),
                    Query(
                        "sum by (instance) (rate(gossip_price_messages_delivered_total{$m}"
                        "[$__rate_interval]))",
                        "{{instance}} received",
                    ),
                ),
                "reqps",
            ),
            Panel("Rejected messages by reason", _increase_by("reason", "rejected_total")),
            Panel("Ignored messages by reason", _increase_by("reason", "ignored_total")),
            Panel(
                "Transport events",
                _increase_by("event", "transport_events_total"),
            ),
            Panel(
                "Repairs and catch-ups",
                (
                    Query(
                        "sum(increase(gossip_price_reports_repaired_total{$m}[$window]))",
                        "repaired",
                    ),
                    Query("sum(increase(gossip_price_catchups_total{$m}[$window]))", "caught up"),
                    Query(
                        "sum by (reason)"
                        " (increase(gossip_price_questions_unanswered_total{$m}[$window]))",
                        "no response: {{reason}}",
                    ),
                ),
            ),
            Panel(
                "Dropped messages by node",
                _increase_by("instance", "messages_dropped_total"),
            ),
        ),
    ),
    Row(
        "Processes",
        (
            Panel(
                "CPU usage",
                (Query("rate(process_cpu_seconds_total{$m}[$__rate_interval])", "{{instance}}"),),
                "percentunit",
                12,
            ),
            Panel(
                "Resident memory",
                (Query("process_resident_memory_bytes{$m}", "{{instance}}"),),
                "bytes",
                12,
            ),
            Panel(
                "Versions",
                (Query("gossip_price_build_info{$m}", "{{instance}} {{version}}"),),
                width=12,
                type="table",
            ),
            Panel(
                "Clock jumps and journal failures",
                (
                    Query(
                        "sum by (instance) (increase(gossip_price_clock_steps_total{$m}[$window]))",
                        "{{instance}} clock",
                    ),
                    Query(
                        "sum by (instance)"
                        " (increase(gossip_price_journal_failures_total{$m}[$window]))",
                        "{{instance}} journal",
                    ),
                ),
                width=12,
            ),
        ),
    ),
    Row(
        "Operator",
        (
            Panel(
                "Networks not ready or stalled",
                (
                    Query("gossip_price_operator_network_ready == 0", "{{network}} not ready"),
                    Query("gossip_price_operator_network_stalled == 1", "{{network}} stalled"),
                    Query(
                        "min by (watched_namespace) (gossip_price_operator_watch_up) == 0",
                        "namespace {{watched_namespace}} not watched",
                    ),
                ),
            ),
            Panel(
                "Reconciliation duration and errors",
                (
                    Query(
                        "histogram_quantile(0.95, sum by (le)"
                        " (increase(gossip_price_operator_look_seconds_bucket[$window])))",
                        "p95 seconds",
                    ),
                    Query(
                        "sum by (network)"
                        " (increase(gossip_price_operator_look_errors_total[$window]))",
                        "{{network}} errors",
                    ),
                ),
            ),
            Panel(
                "Kubernetes API requests",
                (
                    Query(
                        "sum by (method, code)"
                        " (increase(gossip_price_operator_api_requests_total[$window]))",
                        "{{method}} {{code}}",
                    ),
                ),
            ),
        ),
    ),
)


def list_queries() -> list[tuple[str, str]]:
    """Return (panel title, PromQL) for every query, with Grafana's variables left in place."""
    return [
        (panel.title, query.text) for row in ROWS for panel in row.panels for query in panel.queries
    ]


def make_dashboard() -> dict[str, Any]:
    """Return the dashboard's JSON model."""
    return {
        "title": "gossip-price",
        "uid": "gossip-price",
        "description": "Prices, consensus, connectivity and storage of a gossip-price network.",
        "tags": ["gossip-price"],
        "schemaVersion": _VERSION,
        "editable": True,
        "graphTooltip": 1,
        "refresh": "30s",
        "time": {"from": "now-6h", "to": "now"},
        "templating": {"list": _make_variables()},
        "panels": list(_make_panels(ROWS)),
    }


def format_dashboard() -> str:
    """Return the contents of deploy/dashboard.json."""
    return json.dumps(make_dashboard(), indent=2, ensure_ascii=False) + "\n"


def _make_variables() -> list[dict[str, Any]]:
    windows = ("10m", "1h", "6h", "1d")
    return [
        {"name": "datasource", "label": "Prometheus", "type": "datasource", "query": "prometheus"},
        {
            "name": "job",
            "label": "network",
            "type": "query",
            "datasource": _DATASOURCE,
            "query": "label_values(gossip_price_epoch, job)",
            "refresh": 2,
            "sort": 1,
        },
        {
            "name": "window",
            "label": "window",
            "type": "custom",
            "query": ",".join(windows),
            "current": {"text": "1h", "value": "1h"},
            "options": [
                {"text": each, "value": each, "selected": each == "1h"} for each in windows
            ],
        },
    ]


def _make_panels(rows: Iterable[Row]) -> Iterator[dict[str, Any]]:
    number = y = 0
    for row in rows:
        number += 1
        yield {
            "id": number,
            "type": "row",
            "title": row.title,
            "collapsed": False,
            "panels": [],
            "gridPos": {"x": 0, "y": y, "w": _COLUMNS, "h": 1},
        }
        y += 1
        x = height = 0
        for panel in row.panels:
            if x + panel.width > _COLUMNS:
                x, y, height = 0, y + height, 0
            number += 1
            yield _make_panel(panel, number, x, y)
            x += panel.width
            height = max(height, _HEIGHT[panel.type])
        y += height


def _make_panel(panel: Panel, number: int, x: int, y: int) -> dict[str, Any]:
    is_instant = panel.type != "timeseries"
    made = {
        "id": number,
        "type": panel.type,
        "title": panel.title,
        "datasource": _DATASOURCE,
        "gridPos": {"x": x, "y": y, "w": panel.width, "h": _HEIGHT[panel.type]},
        "fieldConfig": {
            "defaults": {"unit": panel.unit, "thresholds": _make_thresholds(panel)},
            "overrides": [],
        },
        "targets": [
            {
                "refId": chr(ord("A") + index),
                "datasource": _DATASOURCE,
                "expr": query.text,
                "legendFormat": query.legend,
                "instant": is_instant,
                "range": not is_instant,
                "format": "table" if panel.type == "table" else "time_series",
            }
            for index, query in enumerate(panel.queries)
        ],
    }
    return made | ({"description": panel.description} if panel.description else {})


def _make_thresholds(panel: Panel) -> dict[str, Any]:
    steps: list[dict[str, Any]] = [{"color": "green", "value": None}]
    if panel.red_to is not None:
        # Values are integers, so the first value above `red_to` is `red_to + 1`.
        steps = [{"color": "red", "value": None}, {"color": "green", "value": panel.red_to + 1}]
    elif panel.red_from is not None:
        steps.append({"color": "red", "value": panel.red_from})
    return {"mode": "absolute", "steps": steps}


if __name__ == "__main__":
    sys.stdout.write(format_dashboard())
