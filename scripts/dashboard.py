"""Generates the Grafana dashboard from a table of panels and their queries.

Run `python scripts/dashboard.py >deploy/dashboard.json` or `make manifests`. The dashboard selects
a network by its scrape job, which is `namespace/name-nodes` when a PodMonitor creates the job.

A panel's description starts with the on-call question that it answers. No panel draws a series for
every pair: graphs show the selected pairs, and a table lists the worst ones.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from string import ascii_uppercase
from typing import Any, Final, Literal

#: Width of Grafana's layout grid.
_COLUMNS: Final = 24
_HEIGHT: Final = {"stat": 4, "timeseries": 8, "table": 8}
_DATASOURCE: Final = {"type": "prometheus", "uid": "${datasource}"}
_VERSION: Final = 39
#: The only unit that Grafana neither scales nor rounds.
_EXACT: Final = "string"
#: A price older than this many intervals has missed a whole round.
_STALE_INTERVALS: Final = 2


@dataclass(frozen=True)
class Panel:
    """A dashboard panel.

    `queries` maps each legend, or column name of a table, to PromQL in which `$m` stands for the
    network's job matcher. A stat's `colors` map the lowest value of each range to its colour, with
    None for the first range, and its `texts` replace values from a number upwards.
    """

    title: str
    description: str
    queries: Mapping[str, str]
    unit: str = "short"
    width: int = 8
    type: Literal["stat", "timeseries", "table"] = "timeseries"
    colors: Mapping[float | None, str] = field(default_factory=dict)
    texts: Mapping[float, str] = field(default_factory=dict)


def _tile(
    title: str,
    description: str,
    query: str,
    colors: Mapping[float | None, str],
    *,
    unit: str = "short",
    width: int = 3,
    texts: Mapping[float, str] | None = None,
) -> Panel:
    return Panel(title, description, {title: query}, unit, width, "stat", colors, texts or {})


_SHARE_COLORS: Final = {None: "red", 0.0001: "orange", 1: "green"}
_CAN_SIGN: Final = "gossip_price_member_can_sign{$m}"
_PRESENT: Final = "gossip_price_member_present{$m}"
#: 0 for each member that has lost both its connections and its own metrics. Its missing heartbeats
#: show only after minutes. A node's own member is the one for which it has no `present` series.
_GONE: Final = (
    "(max by (member) (gossip_price_member_connected{$m}) == 0"
    f" and on (member) (max_over_time({_CAN_SIGN}[10m]) unless max_over_time({_PRESENT}[10m]))"
    f" unless on (member) ({_CAN_SIGN} unless {_PRESENT}))"
)
_ONLINE: Final = f"({_GONE} or max by (member) ({_PRESENT}) or max by (member) ({_CAN_SIGN}))"
_LOST: Final = "increase(gossip_price_rounds_lost_total{$m}[$window])"
_PAIR: Final = '{$m,pair=~"$pair"}'
#: 1 for each named member, with the name that most nodes give it. A rename starts a new line in a
#: graph. `@ end()` would avoid that, but the Prometheus of Ubuntu 22.04 rejects it.
_NAMES: Final = (
    "group by (member, name) (topk by (member) (1,"
    " count by (member, name) (gossip_price_member_info{$m})))"
)


def _select_named(query: str) -> str:
    return f"{query} * on (member) group_left (name) {_NAMES}"


def _add_name_column(query: str) -> str:
    """Add the label `name` to the series of named members.

    Use it on one query of a table. Two could break a tie differently, which would split the row.
    """
    return f"{_select_named(query)} or on (member) {query}"


def _prefix_names(query: str) -> str:
    """Put the name, if any, before the address in the label `member`, for use in a legend."""
    named = f'label_join({_select_named(query)}, "member", " ", "name", "member")'
    return f"{named} or ({query} unless on (member) {_NAMES})"


ROWS: Final[Mapping[str, tuple[Panel, ...]]] = {
    "Overview": (
        _tile(
            "Stalest price",
            "Does every pair have a current price? The age of the worst pair's proven price, on"
            " the node that is most up to date.",
            "min(gossip_price_stalest_price_age_seconds{$m} / gossip_price_interval_seconds{$m})",
            {None: "green", _STALE_INTERVALS: "red"},
            unit="suffix:intervals",
            width=5,
            texts={1e12: "A pair has no price"},
        ),
        _tile(
            "Sources working",
            "Do the price sources respond? The share, over all nodes, that returns a valid price.",
            "avg(gossip_price_source_failing_since_timestamp_seconds{$m} == bool 0)",
            _SHARE_COLORS,
            unit="percentunit",
        ),
        _tile(
            "Nodes down",
            "Is a node down? The offline members or, if more, the targets that fail scrapes.",
            f"count(up{{$m}} == 0) > sum(1 - {_ONLINE}) or sum(1 - {_ONLINE})",
            {None: "green", 1: "orange"},
        ),
        _tile(
            "Quorum margin",
            "How many more members may fail? Below 0, the quorum is lost and prices stop. A member"
            " that hangs can count until it has missed three heartbeats, which takes minutes.",
            f"max(sum by (instance) ({_CAN_SIGN} unless on (member) {_GONE}))"
            " - max(gossip_price_minimum_signers{$m})",
            {None: "red", 0: "orange", 1: "green"},
        ),
        _tile(
            "Database reachable",
            "Is the database up? The share of nodes that reach it.",
            "avg(gossip_price_store_up{$m})",
            _SHARE_COLORS,
            unit="percentunit",
            width=4,
        ),
        _tile(
            "Oldest unstored report",
            "Are proven prices being stored? The longest wait of a settled report.",
            "max(gossip_price_unstored_oldest_age_seconds{$m})",
            {None: "green", 600: "red"},
            unit="s",
        ),
        _tile(
            "Feed",
            "Are these market prices?",
            "max(gossip_price_simulated_feed{$m})",
            {None: "green", 1: "orange"},
            texts={1: "Simulated", 0: "Market"},
        ),
    ),
    "Prices": (
        Panel(
            "Agreed and observed prices",
            "What is the selected pair's price, and which node observes another?",
            {
                # A disconnected node keeps an old price.
                "agreed {{pair}}": f"max by (pair) (gossip_price_proven_price{_PAIR} and on"
                " (instance) topk(1, gossip_price_proven_round_timestamp_seconds{$m}))",
                "{{instance}} {{pair}}": f"gossip_price_observed_price{_PAIR}"
                f" and gossip_price_rounds_unobserved_in_a_row{_PAIR} == 0",
            },
            _EXACT,
            12,
        ),
        Panel(
            "Pairs with problems",
            "Which pairs lack a price or have jumped? Each column lists its ten worst pairs.",
            {
                "Proven rounds without it": "topk(10,"
                " avg by (pair) (gossip_price_rounds_unpriced_in_a_row{$m}) > 0)",
                "Nodes not observing it": "topk(10,"
                " count by (pair) (gossip_price_rounds_unobserved_in_a_row{$m} > 0))",
                "Jumps": "topk(10,"
                " round(max by (pair) (increase(gossip_price_jumps_total{$m}[$window]))) > 0)",
            },
            width=12,
            type="table",
        ),
        Panel(
            "Lost rounds by reason",
            "How many rounds in the window had no report, and why? Nodes can give different reasons"
            " for a round, so this shows only the node that lost the most.",
            {
                "{{reason}}": f"round(sum by (reason) ({_LOST}"
                f" and on (instance) topk(1, sum by (instance) ({_LOST}))))"
            },
        ),
        Panel(
            "Unpriced pairs by reason",
            "Why did proven reports in the window omit pairs?",
            {
                "{{reason}}": "round(max by (reason)"
                " (increase(gossip_price_pairs_unpriced_total{$m}[$window])))"
            },
        ),
        Panel(
            "Time from round start to quorum",
            "Are rounds getting slower?",
            {
                f"p{percent}": f"histogram_quantile({percent / 100}, sum by (le)"
                " (increase(gossip_price_proven_after_round_start_seconds_bucket{$m}[$window])))"
                for percent in (50, 95)
            },
            "s",
        ),
    ),
    "Price sources": (
        Panel(
            "Source outage duration",
            "Which source is failing, and for how long? The source_failing log events say why.",
            {
                "{{source}}": "time() - min by (source)"
                " (gossip_price_source_failing_since_timestamp_seconds{$m} > 0)"
            },
            "s",
            6,
        ),
        Panel(
            "Spread between sources",
            "Do the sources agree on the selected pair? Members that miss different sources can"
            " disagree by this much.",
            {"{{pair}}": f"max by (pair) (gossip_price_source_spread_ratio{_PAIR})"},
            "percentunit",
            6,
        ),
        Panel(
            "Price deviation by source",
            "Does a source habitually deviate? Its typical distance from the signed price.",
            # The comparison drops the NaN of a node that has no measurement yet.
            {"{{source}}": "avg by (source) (abs(gossip_price_source_distance_ratio{$m}) >= 0)"},
            "percentunit",
            6,
        ),
        Panel(
            "Price deviation by member",
            "Does a member observe wrong prices? Its largest deviation from an agreed price.",
            {
                "{{member}}": _prefix_names(
                    "max by (member) (abs(gossip_price_member_deviation_ratio{$m}))"
                ),
                "limit": "max(gossip_price_max_deviation_ratio{$m})",
            },
            "percentunit",
            6,
        ),
    ),
    "Members and nodes": (
        Panel(
            "Members",
            "Which member is offline, cannot sign, or has signed two reports for a round?",
            {
                "Online": _add_name_column(_ONLINE),
                "Can sign": f"{_GONE} or max by (member) ({_CAN_SIGN})",
                "Not receiving": "round(avg by (member) (gossip_price_member_deaf{$m}))",
                "Equivocations": "round(max by (member)"
                " (increase(gossip_price_equivocations_total{$m}[$window])))",
            },
            width=12,
            type="table",
        ),
        Panel(
            "Nodes",
            "Which node is down, disconnected, or on another epoch or version?",
            {
                "Up": "max by (instance) (up{$m})",
                "Members seen": "max by (instance) (gossip_price_members_present{$m})",
                "Reaches database": "max by (instance) (gossip_price_store_up{$m})",
                "Epoch": "max by (instance, version) (gossip_price_build_info{$m}"
                " * on (instance) group_left () gossip_price_epoch{$m})",
            },
            width=12,
            type="table",
        ),
        Panel(
            "Failing readiness checks",
            "Why is a node not ready?",
            {"{{instance}} {{problem}}": "gossip_price_problem{$m} == 1"},
            width=6,
        ),
        Panel(
            "Clock offset",
            "Is a node's clock wrong?",
            {
                "{{instance}}": "gossip_price_clock_offset_seconds{$m}",
                "allowed skew": "max(gossip_price_skew_seconds{$m})",
            },
            "s",
            6,
        ),
        Panel(
            "CPU usage",
            "Is a node short of CPU? 100% is one core.",
            {"{{instance}}": "rate(process_cpu_seconds_total{$m}[$__rate_interval])"},
            "percentunit",
            6,
        ),
        Panel(
            "Resident memory",
            "Is a node running out of memory?",
            {"{{instance}}": "process_resident_memory_bytes{$m}"},
            "bytes",
            6,
        ),
    ),
    "Storage": (
        Panel(
            "Reports waiting to be stored",
            "Is the backlog growing or draining?",
            {"{{instance}}": "gossip_price_unstored_reports{$m}"},
            width=6,
        ),
        Panel(
            "Journal usage",
            "Is a journal about to drop reports?",
            {
                "{{instance}}": "gossip_price_journal_used_bytes{$m}"
                " / gossip_price_journal_capacity_bytes{$m}"
            },
            "percentunit",
            6,
        ),
        Panel(
            "Database size",
            "How fast is the database's disk filling?",
            {"database": "max(gossip_price_database_size_bytes{$m})"},
            "bytes",
            6,
        ),
        Panel(
            "Compaction and retention lag",
            "Is database maintenance keeping up?",
            {"{{task}}": "max by (task) (gossip_price_maintenance_lag_seconds{$m})"},
            "s",
            6,
        ),
    ),
    "Operator": (
        Panel(
            "Networks that need attention",
            "Does a PriceNetwork need attention? This covers all networks.",
            {
                "{{network}} not ready": "1 - gossip_price_operator_network_ready > 0",
                "{{network}} stalled": "gossip_price_operator_network_stalled == 1",
                "{{network}} claim terminating": "gossip_price_operator_claim_terminating == 1",
                "{{network}} history lost": "gossip_price_operator_history_lost == 1",
            },
            width=_COLUMNS,
        ),
    ),
}


def list_queries() -> list[tuple[str, str]]:
    """Return (panel title, PromQL) for every query, with Grafana's variables left in place."""
    return [
        (panel["title"], target["expr"])
        for panel in _make_panels()
        for target in panel.get("targets", ())
    ]


def make_dashboard() -> dict[str, Any]:
    """Return the dashboard's JSON model."""
    return {
        "title": "gossip-price",
        "uid": "gossip-price",
        "description": "Prices, sources, members and storage of a gossip-price network.",
        "tags": ["gossip-price"],
        "schemaVersion": _VERSION,
        "editable": True,
        "graphTooltip": 1,
        "refresh": "30s",
        "time": {"from": "now-6h", "to": "now"},
        "templating": {"list": _make_variables()},
        "panels": [panel | {"id": number} for number, panel in enumerate(_make_panels(), 1)],
    }


def format_dashboard() -> str:
    """Return the contents of deploy/dashboard.json."""
    return json.dumps(make_dashboard(), indent=2, ensure_ascii=False) + "\n"


def _make_variables() -> list[dict[str, Any]]:
    windows = ("10m", "1h", "6h", "1d")
    query = {"type": "query", "datasource": _DATASOURCE, "refresh": 2, "sort": 1}
    pairs = 'label_values(gossip_price_rounds_unpriced_in_a_row{job="$job"}, pair)'
    return [
        {"name": "datasource", "label": "Prometheus", "type": "datasource", "query": "prometheus"},
        {
            "name": "job",
            "label": "network",
            "query": "label_values(gossip_price_epoch, job)",
            **query,
        },
        # Grafana selects the first pair, and escapes a multi-value variable for use in a regex.
        {"name": "pair", "query": pairs, "multi": True, "includeAll": False, **query},
        {
            "name": "window",
            "type": "custom",
            "query": ",".join(windows),
            "current": {"text": "1h", "value": "1h"},
            "options": [
                {"text": each, "value": each, "selected": each == "1h"} for each in windows
            ],
        },
    ]


def _make_panels() -> Iterator[dict[str, Any]]:
    y = 0
    for title, panels in ROWS.items():
        position = {"x": 0, "y": y, "w": _COLUMNS, "h": 1}
        yield {"type": "row", "title": title, "collapsed": False, "panels": [], "gridPos": position}
        y += 1
        x = height = 0
        for panel in panels:
            if x + panel.width > _COLUMNS:
                x, y = 0, y + height
            height = _HEIGHT[panel.type]
            yield _make_panel(panel) | {"gridPos": {"x": x, "y": y, "w": panel.width, "h": height}}
            x += panel.width
        y += height


def _make_panel(panel: Panel) -> dict[str, Any]:
    is_instant = panel.type != "timeseries"
    names = dict(zip(ascii_uppercase, panel.queries, strict=False))
    defaults: dict[str, Any] = {"unit": panel.unit}
    made = {
        "type": panel.type,
        "title": panel.title,
        "description": panel.description,
        "datasource": _DATASOURCE,
        "fieldConfig": {"defaults": defaults, "overrides": []},
        "targets": [
            {
                "refId": letter,
                "datasource": _DATASOURCE,
                "expr": panel.queries[name].replace("$m", 'job="$job"'),
                "legendFormat": name,
                "instant": is_instant,
                "range": not is_instant,
                "format": "table" if panel.type == "table" else "time_series",
            }
            for letter, name in names.items()
        ],
    }
    if panel.type == "stat":
        defaults |= _make_colors(panel)
        made["options"] = {"colorMode": "background", "graphMode": "none"}
    elif panel.type == "table":
        columns = {f"Value #{letter}": name for letter, name in names.items()}
        layout = {
            "excludeByName": {"Time": True},
            "indexByName": dict.fromkeys(("pair", "name", "member", "instance"), 0),
            "renameByName": columns,
        }
        made["transformations"] = [
            {"id": "merge", "options": {}},
            {"id": "organize", "options": layout},
        ]
    return made


def _make_colors(panel: Panel) -> dict[str, Any]:
    # Without this mapping, a tile without data has the colour of its first range.
    no_data = {"match": "null+nan", "result": {"text": "No data", "color": "red"}}
    # Some versions of Grafana read `"to": null` as 0.
    texts = [
        {"type": "range", "options": {"from": least, "result": {"text": text}}}
        for least, text in sorted(panel.texts.items(), reverse=True)
    ]
    steps = [{"color": color, "value": least} for least, color in panel.colors.items()]
    return {
        "color": {"mode": "thresholds"},
        "thresholds": {"mode": "absolute", "steps": steps},
        "mappings": [{"type": "special", "options": no_data}, *texts],
    }


if __name__ == "__main__":
    sys.stdout.write(format_dashboard())
