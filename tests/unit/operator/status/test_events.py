"""Kubernetes Events: one per transition, with a timestamp, and a Warning only for problems."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import pytest

from gossip_price_operator.model.conditions import format_time
from gossip_price_operator.model.values import Blocker, JobState, Observed, Workload
from gossip_price_operator.plan.planner import make_plan
from gossip_price_operator.status.events import make_events
from gossip_price_operator.status.summary import View, compute_status
from support.kube.operator_cases import (
    START,
    make_desired,
    make_inputs,
    make_raw,
    make_ready,
    observe_running,
)

NOW = START + 100
DESIRED = make_desired(make_inputs())
RUNNING = observe_running(DESIRED)
RAW = make_raw()
RESOURCE = {
    **RAW,
    "metadata": {
        **RAW["metadata"],
        "uid": "u",
        "resourceVersion": "1",
        "creationTimestamp": format_time(START + 5),
    },
}


def make_status(
    observed: Observed, now: int = NOW, before: Mapping[str, Any] | None = None
) -> dict[str, Any]:
    plan = make_plan(DESIRED, observed, now)
    view = View("eth", 1, START, DESIRED.spec, observed, plan)
    return compute_status(view, now, before)


def list_events(before: Mapping[str, Any], after: Mapping[str, Any]) -> list[tuple[str, str]]:
    return [(event["type"], event["reason"]) for event in make_events(RESOURCE, before, after)]


def test_unchanged_status_produces_no_events() -> None:
    status = make_status(RUNNING)
    assert make_events(RESOURCE, status, status) == []


def test_first_healthy_degraded_condition_produces_no_event() -> None:
    before = make_status(replace(RUNNING, health={}))
    assert ("Normal", "MembersAgree") not in list_events(before, make_status(RUNNING))


def test_events_carry_the_transition_time() -> None:
    before = make_status(RUNNING)
    after = make_status(
        replace(RUNNING, postgres=Workload("p", problem="OOMKilled")), NOW + 60, before
    )
    for event in make_events(RESOURCE, before, after):
        assert event["firstTimestamp"] == event["lastTimestamp"] == format_time(NOW + 60)


def test_epoch_event_uses_later_of_epoch_start_and_creation_time() -> None:
    (event,) = (
        e for e in make_events(RESOURCE, {}, make_status(RUNNING)) if e["reason"] != "Ready"
    )
    assert event["reason"] == "EpochInForce"
    assert event["firstTimestamp"] == format_time(START + 5)
    older = {**RESOURCE, "metadata": {**RESOURCE["metadata"], "creationTimestamp": None}}
    (event,) = (e for e in make_events(older, {}, make_status(RUNNING)) if e["reason"] != "Ready")
    assert event["firstTimestamp"] == format_time(START)


@pytest.mark.parametrize(
    ("observed", "expected"),
    [
        (replace(RUNNING, migration=JobState.RUNNING), {("Normal", "Migrating")}),
        (
            replace(RUNNING, nodes=dict.fromkeys(RUNNING.nodes, make_ready("old"))),
            {("Normal", "RollingOut")},
        ),
        (
            replace(RUNNING, nodes={**RUNNING.nodes, 2: Workload("x", problem="OOMKilled")}),
            {("Warning", "NotReady")},
        ),
        (
            replace(RUNNING, postgres=Workload("p", problem="OOMKilled")),
            {("Warning", "NotReady")},
        ),
        (replace(RUNNING, blockers=(Blocker("Lost", "a key"),)), {("Warning", "Lost")}),
    ],
)
def test_only_problems_produce_warnings(observed: Observed, expected: set[tuple[str, str]]) -> None:
    before = make_status(RUNNING)
    assert set(list_events(before, make_status(observed, NOW + 60, before))) == expected


def test_new_unready_network_produces_no_warning() -> None:
    assert {kind for kind, _ in list_events({}, make_status(Observed()))} == {"Normal"}


def test_event_name_is_stable_across_retries_but_not_recurrences() -> None:
    before = make_status(RUNNING)
    down = replace(RUNNING, postgres=Workload("p", problem="OOMKilled"))
    names = [
        {event["metadata"]["name"] for event in make_events(RESOURCE, before, after)}
        for after in (make_status(down, NOW + 60, before), make_status(down, NOW + 65, before))
    ]
    assert names[0] == names[1]
    again = make_status(RUNNING, NOW + 90, make_status(down, NOW + 60, before))
    later = make_status(down, NOW + 120, again)
    assert not names[0] & {e["metadata"]["name"] for e in make_events(RESOURCE, again, later)}


@pytest.mark.parametrize("warning", ["use TLS", "x" * 2_000], ids=["short", "truncated"])
def test_database_warning_is_announced_once(warning: str) -> None:
    before = make_status(RUNNING)
    after = make_status(replace(RUNNING, database_warnings=(warning,)), NOW, before)
    (event,) = make_events(RESOURCE, before, after, [warning])
    assert (event["reason"], event["message"]) == ("DatabaseWarning", warning[:1_000])
    assert make_events(RESOURCE, after, after, [warning]) == []
