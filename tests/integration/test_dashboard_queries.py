"""Uses promtool for the dashboard's cases that a short run of a real network cannot produce."""

from __future__ import annotations

from itertools import product
from pathlib import Path

import yaml

from support.monitoring.grafana import PANELS, fill_variables, find_color
from support.monitoring.real_prometheus import JOB, run_promtool

#: The interval, each node's price age, and the tile's value and colour.
AGES = [
    (600, (590, 590), 590 / 600, "green"),
    (600, (1200, 1200), 2, "red"),
    (1, (0.9, 0.9), 0.9, "green"),
    (1, (5, 5), 5, "red"),
    (600, (300, "Inf"), 0.5, "green"),  # one node has a new journal
    (600, ("Inf", "Inf"), float("inf"), "red"),  # a pair never had a price
]


def make_test(title: str, series: dict[tuple[str, ...], str], expected: dict[str, float]) -> dict:
    """Evaluate a panel's first query 50 s after the tenth scrape of (name, node, labels…)."""
    inputs = []
    for (name, node, *labels), values in series.items():
        matchers = ",".join((f'job="{JOB}"', f'instance="{node}"', *labels))
        inputs.append({"series": f"gossip_price_{name}{{{matchers}}}", "values": values})
    query = {
        "expr": fill_variables(PANELS[title]["targets"][0]["expr"]),
        "eval_time": "10m50s",
        "exp_samples": [{"labels": labels, "value": value} for labels, value in expected.items()],
    }
    return {"name": title, "interval": "1m", "input_series": inputs, "promql_expr_test": [query]}


def test_panels_have_the_expected_values(tmp_path: Path) -> None:
    tests = []
    for interval, ages, value, color in AGES:
        series = {}
        for node, age in zip("ab", ages, strict=True):
            series["interval_seconds", node] = f"{interval}+0x10"
            series["stalest_price_age_seconds", node] = " ".join([str(age)] * 11)
        tests.append(make_test("Stalest price", series, {"{}": value}))
        assert find_color("Stalest price", value) == color

    # Three nodes lose the same round, and one gives another reason. Another node loses a second.
    no_price = 'reason="no_price"'
    split = 'reason="split"'
    lost = {
        ("rounds_lost_total", "a", no_price): "0+0x4 1+0x2 2+0x2",
        ("rounds_lost_total", "b", no_price): "0+0x4 1+0x5",
        ("rounds_lost_total", "c", split): "0+0x4 1+0x5",
    }
    tests.append(make_test("Lost rounds by reason", lost, {f"{{{no_price}}}": 2}))

    pair = 'pair="ETH-USD"'
    disconnected = {
        ("proven_price", "a", pair): "2957.31+0x10",
        ("proven_round_timestamp_seconds", "a"): "0+60x10",
        ("proven_price", "b", pair): "3100+0x10",
        ("proven_round_timestamp_seconds", "b"): "0+0x10",
    }
    tests.append(make_test("Agreed and observed prices", disconnected, {f"{{{pair}}}": 2957.31}))

    # Node c's target vanishes, as a deleted pod's does, while its heartbeats still count.
    for connected, margin in ((0, 0), (1, 1)):
        members = {("minimum_signers", "a"): "2+0x10"}
        for node, member in product("abc", repeat=2):
            labels = node, f'member="{member}"'
            ones = "1+0x9 stale" if node == "c" else "1+0x10"
            members["member_can_sign", *labels] = ones
            if member != node:
                members["member_present", *labels] = ones
                members["member_connected", *labels] = (
                    f"1+0x9 {connected}" if member == "c" else ones
                )
        tests.append(make_test("Quorum margin", members, {"{}": margin}))
        tests.append(make_test("Nodes down", members, {"{}": 1 - margin}))

    file = tmp_path / "tests.yaml"
    file.write_text(yaml.safe_dump({"tests": tests}))
    run_promtool("test", "rules", file)
