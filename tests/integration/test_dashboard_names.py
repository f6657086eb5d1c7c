"""A real Prometheus evaluates the Grafana panels that name members, over a recorded history."""

from __future__ import annotations

import json
import time
from collections.abc import Iterator
from itertools import product

import pytest

from support.localnet.live_network import find_free_ports
from support.monitoring.grafana import PANELS, fill_variables
from support.monitoring.real_prometheus import Prometheus, run_prometheus

END = int(time.time())
TIMES = range(END - 1200, END + 1, 60)
MEMBERS = ("0xA", "0xB")
ODD = '東京 "$1" \\ {{member}} <b>'
#: Each case is a network with the same addresses and nodes. It has the exported names as (nodes,
#: member, name, times), and the acceptable names of the two members.
CASES = {
    "no names": ([], [("", "")]),
    "one new image": ([("a", "0xA", "Acme", TIMES)], [("Acme", "")]),
    "any text": ([("abc", "0xB", ODD, TIMES)], [("", ODD)]),
    "shared name": ([("abc", member, "Acme", TIMES) for member in MEMBERS], [("Acme", "Acme")]),
    "majority": ([("a", "0xA", "Acme", TIMES), ("bc", "0xA", "Globex", TIMES)], [("Globex", "")]),
    "tie": (
        [("a", "0xA", "Acme", TIMES), ("b", "0xA", "Globex", TIMES)],
        [("Acme", ""), ("Globex", "")],
    ),
    "renamed": (
        [("abc", "0xA", "Old", TIMES[:10]), ("abc", "0xA", "New", TIMES[10:])],
        [("New", "")],
    ),
    "old name not yet stale": (
        [("abc", "0xA", "Old", TIMES[:-1]), ("abc", "0xA", "New", TIMES[-1:])],
        [("Old", ""), ("New", "")],
    ),
    "name added": ([("abc", "0xA", "Acme", TIMES[10:])], [("Acme", "")]),
    "name removed": ([("abc", "0xA", "Acme", TIMES[:10])], [("", "")]),
}


def format_series(metric: str, value: float, times: range, **labels: str) -> str:
    pairs = [f"{label}={json.dumps(text, ensure_ascii=False)}" for label, text in labels.items()]
    series = f"gossip_price_member_{metric}{{{','.join(pairs)}}}"
    return "".join(f"{series} {value} {unix_s}\n" for unix_s in times)


def list_history() -> Iterator[str]:
    for job, node, member in product(CASES, "abc", MEMBERS):
        labels = {"job": job, "instance": node, "member": member}
        yield format_series("present", int(member == "0xA"), TIMES, **labels)
        yield format_series("deviation_ratio", -0.25, TIMES, **labels)
    for job, (exported, _) in CASES.items():
        for nodes, member, name, times in exported:
            for node in nodes:
                labels = {"job": job, "instance": node, "member": member, "name": name}
                yield format_series("info", 1, times, **labels)


@pytest.fixture(scope="module")
def prometheus() -> Iterator[Prometheus]:
    history = "".join(list_history())
    with run_prometheus({}, find_free_ports(1), rules=(), history=history) as server:
        yield server


def evaluate(prometheus: Prometheus, title: str, job: str, times: range) -> list[dict]:
    """Return the series of a panel's first query, in the order of their addresses."""
    query = fill_variables(PANELS[title]["targets"][0]["expr"], job)
    found = prometheus.query_range(query, times)
    return sorted(found, key=lambda series: series["metric"]["member"].split()[-1])


@pytest.mark.parametrize("job", CASES)
def test_table_has_one_row_for_each_member(prometheus: Prometheus, job: str) -> None:
    _, acceptable = CASES[job]
    rows = evaluate(prometheus, "Members", job, TIMES[-1:])
    assert tuple(row["metric"].pop("name", "") for row in rows) in acceptable
    assert [row["metric"] for row in rows] == [{"member": member} for member in MEMBERS]
    assert [row["values"] for row in rows] == [[[END, "1"]], [[END, "0"]]]


@pytest.mark.parametrize("job", CASES)
def test_graph_has_one_point_for_each_member_and_time(prometheus: Prometheus, job: str) -> None:
    _, acceptable = CASES[job]
    legends = [[f"{first} 0xA".lstrip(), f"{second} 0xB".lstrip()] for first, second in acceptable]
    lines = evaluate(prometheus, "Price deviation by member", job, TIMES)
    assert [one["metric"]["member"] for one in lines if one["values"][-1][0] == END] in legends
    for member in MEMBERS:
        own = [line for line in lines if line["metric"]["member"].endswith(member)]
        points = sorted(point for line in own for point in line["values"])
        assert points == [[unix_s, "0.25"] for unix_s in TIMES]
