"""promtool renders members' names in the text of alerts, and falls back on the address."""

from __future__ import annotations

import json
from dataclasses import replace

import pytest

from gossip_price_operator.manifests.rule_files import ALERTS, PLAIN
from gossip_price_operator.resources.monitoring import make_scope
from support.kube.operator_cases import make_inputs
from support.monitoring.real_prometheus import run_promtool

pytestmark = pytest.mark.slow

ODD = '{{ $labels.job }} <b>"東京" %s \\'
#: The (network, node, member, name) of each series, and the name that alerts give to 0xA at `a`.
NAMINGS = {
    "named": ([("eth", "a", "0xA", "Globex"), ("eth", "a", "0xB", "Acme")], "Globex"),
    "no series": ([], None),
    "only others are named": ([("eth", "a", "0xB", "Acme")], None),
    "named in another network": ([("btc", "a", "0xA", "Globex")], None),
    "nodes disagree": ([("eth", "b", "0xA", "Hooli"), ("eth", "a", "0xA", "Globex")], "Globex"),
    "a name stays text": ([("eth", "a", "0xA", ODD)], ODD),
}
SUMMARIES = {
    "GossipPriceMemberSilent": "No node receives heartbeats from member {member}.",
    "GossipPriceNodeAbsent": "Node {node} exports no metrics.",
    "GossipPriceDegraded": "{node} may lose prices, or fail at its next start.",
}


def make_series(name, labels):
    written = ",".join(f"{label}={json.dumps(value)}" for label, value in labels.items())
    return {"series": f"{name}{{{written}}}", "values": "1"}


@pytest.mark.parametrize("scope", [PLAIN, make_scope(make_inputs())], ids=["plain", "rendered"])
def test_summaries_have_the_name_or_else_the_address(scope, tmp_path):
    def label(network, node, member):
        of_network = dict.fromkeys(scope.by.split(", "), network)
        return of_network | {"instance": node, "pod": node, "member": member}

    # Other tests cover the conditions, so these alerts fire on one series.
    scope = replace(scope, network="")
    alerts = [replace(one, expr="cause", after="0m", holds=()) for one in ALERTS]
    rules = [one.render(scope) for one in alerts if one.name in SUMMARIES]
    cause = label("eth", "a", "0xA") | {"fault": "node"}
    tests = []
    for case, (names, name) in NAMINGS.items():
        series = [
            make_series("cause", cause),
            make_series("gossip_price_member_present", label("eth", "a", "0xB")),
        ]
        for *place, given in names:
            series.append(make_series("gossip_price_member_info", label(*place) | {"name": given}))
        checks = []
        for rule in rules:
            summary = SUMMARIES[rule["alert"]].format(
                member=f"{name} (0xA)" if name else "0xA", node=f"a ({name})" if name else "a"
            )
            expected = {
                "exp_labels": cause | rule["labels"],
                "exp_annotations": rule["annotations"] | {"summary": summary},
            }
            checks.append({"alertname": rule["alert"], "exp_alerts": [expected]})
        tests.append(
            {"name": case, "interval": "1m", "input_series": series, "alert_rule_test": checks}
        )
    (tmp_path / "rules").write_text(json.dumps({"groups": [{"name": "named", "rules": rules}]}))
    (tmp_path / "test").write_text(json.dumps({"rule_files": ["rules"], "tests": tests}))
    run_promtool("test", "rules", tmp_path / "test")


def test_names_are_in_no_condition_and_no_summary_has_a_bare_address():
    for alert in ALERTS:
        assert "member_info" not in alert.render(PLAIN)["expr"]
        assert "$labels.member" not in alert.summary
