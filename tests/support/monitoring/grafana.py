"""Evaluates the dashboard's panels by Grafana's rules for variables, mappings and thresholds."""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import Final

from dashboard import list_queries, make_dashboard
from support.monitoring.real_prometheus import JOB, Prometheus

PANELS: Final = {one["title"]: one for one in make_dashboard()["panels"] if one["type"] != "row"}
TILES: Final = [title for title, panel in PANELS.items() if panel["type"] == "stat"]
#: The panels that are empty on a healthy network.
QUIET: Final = {
    "Pairs with problems",
    "Source outage duration",
    "Failing readiness checks",
    "Networks that need attention",
}


def fill_variables(query: str, job: str = JOB, pairs: Sequence[str] = ("ETH-USD",)) -> str:
    """Substitute the dashboard's variables. Pair names have no character that Grafana escapes."""
    pair = pairs[0] if len(pairs) == 1 else f"({'|'.join(pairs)})"
    for name, value in {"job": job, "pair": pair, "window": "1h", "__rate_interval": "1m"}.items():
        query = query.replace(f"${name}", value)
    return query


def find_color(title: str, value: float) -> str:
    """Return a tile's colour for a value. NaN stands for no data."""
    config = PANELS[title]["fieldConfig"]["defaults"]
    first, *steps = config["thresholds"]["steps"]
    if math.isnan(value):
        options = (one["options"] for one in config["mappings"] if one["type"] == "special")
        return next((one["result"] for one in options if one["match"] == "null+nan"), first)[
            "color"
        ]
    return [first, *(step for step in steps if value >= step["value"])][-1]["color"]


def read_panel(
    prometheus: Prometheus, title: str, job: str = JOB, pairs: Sequence[str] = ("ETH-USD",)
) -> dict[str, float]:
    """Return a panel's values by legend, or a table's by column name and the row's labels."""
    values = {}
    for target in PANELS[title]["targets"]:
        for series in prometheus.query(fill_variables(target["expr"], job, pairs)):
            name = target["legendFormat"]
            labels = series["metric"]
            for label, value in labels.items():
                name = name.replace(f"{{{{{label}}}}}", value)
            if target["format"] == "table":
                name = " ".join((name, *labels.values()))
            assert name not in values, f"{title} has two series called {name}"
            values[name] = float(series["value"][1])
    return values


def read_tiles(prometheus: Prometheus, job: str = JOB) -> dict[str, str]:
    """Return the colour of each tile."""
    values = {title: read_panel(prometheus, title, job).get(title, math.nan) for title in TILES}
    return {title: find_color(title, value) for title, value in values.items()}


def list_empty(prometheus: Prometheus, job: str = JOB) -> list[tuple[str, str]]:
    """Return the title and query of whatever draws nothing, apart from the QUIET panels."""
    return [
        (title, query)
        for title, query in list_queries()
        if all(one["value"][1] == "NaN" for one in prometheus.query(fill_variables(query, job)))
        and title not in QUIET
    ]
