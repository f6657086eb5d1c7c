"""Evaluates all alert rules with promtool, on the series that a `MonitoredWorld` has recorded."""

from __future__ import annotations

import json
import re
from functools import cache

from gossip_price_operator.resources.monitoring import make_rules
from support.kube.operator_cases import make_inputs
from support.monitoring.absence_cases import format_labels
from support.monitoring.monitored_world import FIRST_SCRAPE
from support.monitoring.real_prometheus import ROOT, run_promtool

SCHEMES = ("plain", "operator")
#: The alerts that fire now, and those that have fired at any time, by name and fault.
FIRING = 'group by (alertname, fault) (ALERTS{alertstate="firing"})'
FIRED = 'group by (alertname, fault) (max_over_time(ALERTS{alertstate="firing"}[5d]))'


def check_queries(world, targets, expected, directory):
    """Assert what each query returns in the last minute, with the plain and the operator's rules.

    `expected` maps a query to the labels of its results, whose values must be 1.
    """
    checks = [
        {
            "expr": query,
            "eval_time": f"{world.minute - 1}m",
            "exp_samples": [{"labels": format_labels(one), "value": 1} for one in results],
        }
        for query, results in expected.items()
    ]
    for scheme in SCHEMES:
        rules = _format_rules(scheme, sum(isinstance(one, int) for one in targets))
        series = list(_list_series(world, targets, scheme, set(re.findall(r"\w+", rules))))
        test = {
            "name": scheme,
            "interval": "1m",
            "input_series": series,
            "promql_expr_test": checks,
        }
        content = {"rule_files": [f"{scheme}.rules"], "tests": [test]}
        (directory / f"{scheme}.rules").write_text(rules)
        (directory / f"{scheme}.test").write_text(json.dumps(content))
    run_promtool("test", "rules", *(directory / f"{scheme}.test" for scheme in SCHEMES))


def label_alerts(alerts):
    """Return the results of FIRING for alerts that are written as `Name` or `Name fault`."""
    parts = (alert.partition(" ") for alert in alerts)
    return [
        {"alertname": f"GossipPrice{name}"} | ({"fault": fault} if fault else {})
        for name, _, fault in parts
    ]


@cache
def _format_rules(scheme, nodes):
    if scheme == "plain":
        return (ROOT / "deploy" / "rules-network.yaml").read_text()
    spec = {"nodes": {"count": nodes}, "documentRef": {"name": "shared"}}
    return json.dumps(make_rules(make_inputs(spec))["spec"])


def _label_target(scheme, target):
    if scheme == "plain":
        return {"job": "eth", "instance": str(target)}
    is_member = isinstance(target, int)
    return {
        "job": "prices/eth-replicas" if target == "replica" else "prices/eth-nodes",
        "instance": str(target),
        "namespace": "prices",
        "pod": f"eth-{target}",
        "app_kubernetes_io_instance": "eth",
        "app_kubernetes_io_component": "node" if is_member else target,
        **({"gossip_price_io_node": str(target)} if is_member else {}),
    }


def _list_series(world, targets, scheme, used):
    for (target, name, labels), values in world.series.items():
        if target in targets and name in used:
            # Prometheus drops empty labels when it scrapes.
            own = {label: value for label, value in labels if value}
            written = format_labels(own | _label_target(scheme, target))
            samples = (_format_sample(name, values, minute) for minute in range(world.minute))
            yield {"series": name + written, "values": " ".join(samples)}


def _format_sample(name, values, minute):
    if minute not in values:
        return "stale" if minute - 1 in values else "_"
    value = float(values[minute])
    # promtool's clock starts at 0.
    return str(value - FIRST_SCRAPE if value and name.endswith("_timestamp_seconds") else value)
