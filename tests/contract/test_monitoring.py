"""Alerts, dashboard panels and runbooks refer only to exported metrics and labels."""

from __future__ import annotations

import json
import re
import subprocess
import sys
from collections.abc import Iterator, Mapping
from pathlib import Path

import pytest
from prometheus_client import CollectorRegistry

from dashboard import ROWS, format_dashboard, list_queries, make_dashboard
from gossip_price.evm.push_metrics import FAMILIES as PUSHER_FAMILIES
from gossip_price.telemetry.metrics import NODE_FAMILIES
from gossip_price_operator.metrics import FAMILIES as OPERATOR_FAMILIES
from gossip_price_operator.metrics import OperatorMetrics, make_registry
from gossip_price_operator.resources.alerts import Alert, Scope
from gossip_price_operator.resources.monitoring import make_scope
from gossip_price_operator.rule_files import ALERTS, PLAIN, format_files
from gossip_price_operator.values import Outcome
from gossip_price_operator.watch_health import WatchHealth
from support.kube.operator_cases import make_inputs
from support.monitoring.node_registry import make_full_registry
from support.monitoring.promql_names import FOREIGN, QueryNames, find_names

ROOT = Path(__file__).parents[2]
RUNBOOKS = ROOT / "docs" / "runbooks"
#: Target labels added by every scrape, and those added by the operator's PodMonitor.
SCRAPED = {"job", "instance"}
SCRAPED_IN_CLUSTER = {
    "namespace",
    "pod",
    "app_kubernetes_io_instance",
    "app_kubernetes_io_component",
}


def list_series(registry: CollectorRegistry) -> Iterator[tuple[str, set[str]]]:
    for family in registry.collect():
        for sample in family.samples:
            yield sample.name, set(sample.labels)


@pytest.fixture(scope="module")
def exported(tmp_path_factory: pytest.TempPathFactory) -> Mapping[str, set[str]]:
    """Map each series name exported by a node, the operator or the pusher to its labels."""
    registry = make_registry()
    operator = OperatorMetrics(registry)
    operator.count_request("get", "Pod", 200)
    operator.show_watches(WatchHealth((), print))
    operator.count_reconciliation("prices", "eth", 0.1, Outcome(exists=True, backup_times=(1, 2)))
    node = make_full_registry(tmp_path_factory.mktemp("journal") / "journal.db")
    labels: dict[str, set[str]] = {}
    for name, names in (*list_series(node), *list_series(registry)):
        labels.setdefault(name, set()).update(names)
    return labels | {family.name: set(family.labels) for family in PUSHER_FAMILIES}


def check(named: QueryNames, exported: Mapping[str, set[str]], added: set[str]) -> set[str]:
    """Assert that a query's metrics and labels exist, and return all labels of those metrics."""
    assert named.metrics, "the query selects no metric"
    available = set(added)
    for name, matched in named.metrics.items():
        assert name in exported, f"{name} is not exported"
        assert matched <= exported[name] | added, f"{name} has no label {matched}"
        available |= exported[name]
    assert named.grouped <= available, f"no series has {named.grouped - available}"
    return available


@pytest.mark.parametrize("alert", ALERTS, ids=lambda alert: alert.name)
@pytest.mark.parametrize("scope", [PLAIN, make_scope(make_inputs())], ids=["plain", "rendered"])
def test_alert_uses_only_exported_metrics(
    alert: Alert, scope: Scope, exported: Mapping[str, set[str]]
) -> None:
    added = SCRAPED | (set() if scope is PLAIN else SCRAPED_IN_CLUSTER)
    check(find_names(alert.render(scope)["expr"]), {**exported, **FOREIGN}, added)


@pytest.mark.parametrize(("title", "query"), list_queries())
def test_panel_uses_only_exported_metrics(
    title: str, query: str, exported: Mapping[str, set[str]]
) -> None:
    assert title[0].isupper()
    assert not title.endswith("?")
    check(find_names(re.sub(r"\$\w+(?=\])", "5m", query)), exported, SCRAPED)


def test_panel_legends_use_only_labels_of_their_series(
    exported: Mapping[str, set[str]],
) -> None:
    for row in ROWS:
        for panel in row.panels:
            for query in panel.queries:
                named = find_names(re.sub(r"\$\w+(?=\])", "5m", query.text))
                available = check(named, exported, SCRAPED)
                if re.match(r"(sum|max|min|avg|\(sum)", query.text):
                    available = named.grouped
                assert set(re.findall(r"{{(\w+)}}", query.legend)) <= available, panel.title


def test_panels_have_unique_titles_and_do_not_overlap() -> None:
    panels = make_dashboard()["panels"]
    assert len({panel["title"] for panel in panels}) == len(panels)
    taken: set[tuple[int, int]] = set()
    for panel in panels:
        at = panel["gridPos"]
        cells = {
            (x, y)
            for x in range(at["x"], at["x"] + at["w"])
            for y in range(at["y"], at["y"] + at["h"])
        }
        assert not cells & taken
        assert at["x"] + at["w"] <= 24
        taken |= cells


def test_generated_dashboard_and_rules_are_up_to_date() -> None:
    deploy = ROOT / "deploy"
    fix = "run `make manifests`"
    assert (deploy / "dashboard.json").read_text() == format_dashboard(), fix
    assert json.loads(format_dashboard())["uid"] == "gossip-price"
    for name, text in format_files().items():
        assert (deploy / name).read_text() == text, fix


def test_alerts_and_runbooks_correspond_one_to_one() -> None:
    assert {path.stem for path in RUNBOOKS.glob("*.md")} == {alert.name for alert in ALERTS}


@pytest.mark.parametrize("alert", [alert.name for alert in ALERTS])
def test_runbook_has_standard_sections_and_uses_exported_metrics(
    alert: str, exported: Mapping[str, set[str]]
) -> None:
    page = (RUNBOOKS / f"{alert}.md").read_text()
    assert page.startswith(f"# {alert}\n")
    headlines = re.findall(r"^## (.+)$", page, re.MULTILINE)
    assert headlines == ["What it means", "What to look at", "What to do"]
    families = [family.name for family in NODE_FAMILIES]
    known = {*exported, *families, *(family.name for family in OPERATOR_FAMILIES)}
    named = set(re.findall(r"gossip_price_[a-z_]+", page))
    assert named <= known, f"not exported: {named - known}"


def test_metrics_page_is_up_to_date(tmp_path: Path) -> None:
    page, made = ROOT / "docs" / "metrics.md", tmp_path / "metrics.md"
    made.write_text(page.read_text())
    subprocess.run([sys.executable, ROOT / "scripts" / "metrics_page.py", made], check=True)
    assert page.read_text() == made.read_text(), "run `make docs`"
