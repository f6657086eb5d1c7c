"""Timelines of scrape targets, and a promtool check of the absence alerts that they raise."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import groupby
from pathlib import Path
from typing import Any, Final

import yaml

from support.monitoring.real_prometheus import run_promtool

DAY: Final = 24 * 60
UP = "up"
DOWN = "down"
GONE = "gone"

Labels = Mapping[str, str]


@dataclass(frozen=True)
class Series:
    """A metric that a target exports while it is up, until minute `end` if that is set."""

    name: str
    labels: Labels
    value: int = 1
    end: int | None = None


@dataclass(frozen=True)
class Target:
    """A scrape target. `states` maps the minute of each change to UP, DOWN or GONE."""

    labels: Labels
    series: Sequence[Series]
    states: Mapping[int, str]

    def get_state(self, minute: int) -> str:
        changes = [state for start, state in sorted(self.states.items()) if start <= minute]
        return changes[-1] if changes else GONE


def check_alerts(
    directory: Path,
    rules: Sequence[Mapping[str, Any]],
    targets: Sequence[Target],
    expected: Mapping[int, Sequence[Labels]],
    step: int = 5,
) -> None:
    """Assert that exactly the `expected` absence alerts fire at each of the given minutes.

    An expected alert has its labels, with its name after `GossipPrice` as `alertname`. `step` is
    the number of minutes between samples; a long one lets a test cover days.
    """
    absent = [rule for rule in rules if rule["alert"].endswith("Absent")]
    minutes = range(0, max(expected) + step, step)
    checks = [
        {
            "expr": 'sum without (alertstate, severity, network_job) (ALERTS{alertstate="firing"})',
            "eval_time": f"{minute}m",
            "exp_samples": [
                {
                    "labels": format_labels({**one, "alertname": f"GossipPrice{one['alertname']}"}),
                    "value": 1,
                }
                for one in alerts
            ],
        }
        for minute, alerts in expected.items()
    ]
    inputs = [one for target in targets for one in _make_input(target, minutes)]
    test = {"interval": f"{step}m", "input_series": inputs, "promql_expr_test": checks}
    content = {"rule_files": ["rules.yaml"], "evaluation_interval": f"{step}m", "tests": [test]}
    groups = [{"name": "absence", "rules": absent}]
    (directory / "rules.yaml").write_text(yaml.safe_dump({"groups": groups}))
    (directory / "test.yaml").write_text(yaml.safe_dump(content))
    run_promtool("test", "rules", directory / "test.yaml")


def _make_input(target: Target, minutes: range) -> Iterator[dict[str, str]]:
    states = [target.get_state(minute) for minute in minutes]
    up = [{UP: 1, DOWN: 0}.get(state) for state in states]
    yield {"series": f"up{format_labels(target.labels)}", "values": format_values(up)}
    for one in target.series:
        values = [
            one.value if state == UP and (one.end is None or minute < one.end) else None
            for minute, state in zip(minutes, states, strict=True)
        ]
        name = f"gossip_price_{one.name}{format_labels({**target.labels, **one.labels})}"
        yield {"series": name, "values": format_values(values)}


def format_values(values: Sequence[int | None]) -> str:
    """Return promtool's notation. A series that ends gets a stale marker, as in a scrape."""
    runs = ((value, len(list(run)) - 1) for value, run in groupby(values))
    return " ".join(
        "stale" + " _" * more if value is None else f"{value}+0x{more}" for value, more in runs
    )


def format_labels(labels: Labels) -> str:
    return "{" + ",".join(f'{name}="{value}"' for name, value in labels.items()) + "}"
