"""The operator activates protocol 2 only when every pod supports it."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import msgspec
import pytest

from gossip_price.network.planner import make_next
from gossip_price_operator.model.values import Observed, Plan, Workload
from gossip_price_operator.plan.planner import make_plan
from support.kube.operator_cases import (
    DEFAULTS,
    START,
    make_desired,
    make_health,
    make_inputs,
    make_ready,
    observe_running,
)

NOW = START + 100
NEW = DEFAULTS.node_image
OLD = "ghcr.io/gossip-price/node:a0bdc29"
PAIRS = {"pairs": ["ETH-USD", "S-USD"]}
BEFORE = make_desired(make_inputs())
UNCHANGED = (1, ("ETH-USD",))
ACTIVATED = (2, ("ETH-USD", "S-USD"))


def observe(upgraded: int, **changes: Any) -> Observed:
    """Return a running network of four in which the first `upgraded` nodes have the new image."""
    observed = observe_running(
        BEFORE,
        nodes={
            n: make_ready(BEFORE.templates[n]) if n < upgraded else make_ready("old", OLD)
            for n in range(4)
        },
        health={n: make_health(NOW, protocol=2 if n < upgraded else 1) for n in range(4)},
        bootstrap=make_ready("b"),
    )
    return replace(observed, **changes)


def plan_for(spec: dict[str, Any], observed: Observed) -> Plan:
    return make_plan(make_desired(make_inputs(spec)), observed, NOW)


def get_newest(plan: Plan) -> tuple[int, tuple[str, ...]]:
    assert plan.file is not None
    return plan.file.epochs[-1].protocol, plan.file.epochs[-1].pairs


def test_new_network_uses_the_lowest_protocol_that_its_pairs_need() -> None:
    assert get_newest(plan_for({}, Observed())) == UNCHANGED
    assert get_newest(plan_for(PAIRS, Observed())) == ACTIVATED


@pytest.mark.parametrize(("upgraded", "waiting"), [(0, "nodes 0-3"), (3, "node 3")])
def test_rollout_continues_while_the_pair_waits(upgraded: int, waiting: str) -> None:
    plan = plan_for(PAIRS, observe(upgraded))
    assert get_newest(plan) == UNCHANGED
    assert upgraded in plan.apply
    assert [wait.reason for wait in plan.waits] == ["ProtocolPending", "RollingOut"]
    assert f"S-USD needs protocol 2; waiting for {waiting} to" in plan.waits[0].message
    assert not plan.waits[0].is_stalled


def test_pair_is_added_once_all_nodes_are_upgraded() -> None:
    assert get_newest(plan_for(PAIRS, observe(4))) == ACTIVATED


def test_other_changes_do_not_wait() -> None:
    plan = plan_for(PAIRS | {"price": {"maxDeviation": "2%"}}, observe(2))
    assert plan.file is not None
    assert (get_newest(plan), plan.file.epochs[-1].max_deviation) == (UNCHANGED, 200)


@pytest.mark.parametrize(
    ("workload", "expected"),
    [
        (Workload("x", image=NEW, updated=1), ACTIVATED),
        (Workload("x", image=NEW, updated=0), UNCHANGED),
        (Workload("x", image=OLD, updated=1), UNCHANGED),
    ],
)
def test_unresponsive_node_is_judged_by_its_image(workload: Workload, expected: object) -> None:
    observed = observe(4)
    health = {n: observed.health[n] for n in range(3)}
    observed = replace(
        observed,
        nodes={**observed.nodes, 3: replace(workload, pricing=BEFORE.pricing)},
        health=health,
    )
    assert get_newest(plan_for(PAIRS, observed)) == expected


@pytest.mark.parametrize(
    ("spec", "observed", "reason", "expected"),
    [
        ({"nodes": {"image": OLD}}, observe(0), "ProtocolUnsupported", "set spec.nodes.image"),
        ({"nodes": {"image": OLD}}, observe(4), "ProtocolPending", "waiting for nodes 0-3"),
        ({"bootstrap": {"image": OLD}}, observe(4), "ProtocolUnsupported", f"image to {NEW}"),
        ({}, observe(4, bootstrap=make_ready("b", OLD)), "ProtocolPending", "the bootstrap"),
        ({}, observe(4, health={}), "ProtocolPending", "waiting for nodes 0-3"),
    ],
)
def test_pair_is_held_without_evidence_of_support(
    spec: dict[str, Any], observed: Observed, reason: str, expected: str
) -> None:
    plan = plan_for(PAIRS | spec, observed)
    wait = plan.waits[0]
    assert get_newest(plan) == UNCHANGED
    assert (wait.reason, wait.is_stalled) == (reason, reason == "ProtocolUnsupported")
    assert expected in wait.message


@pytest.mark.parametrize(
    "spec",
    [
        {"pairs": ["ETH-USD", {"name": "S-USD", "minPrice": "0.01"}]},
        {"price": {"derived": {"ETH-USD": ["ETH-S", "S-USD"]}}},
    ],
)
def test_old_image_is_not_restarted_with_settings_that_it_rejects(spec: dict[str, Any]) -> None:
    held = plan_for(spec | {"nodes": {"image": OLD}}, observe(0))
    assert held.apply == ()
    assert held.waits[-1].is_stalled
    assert "S-USD in the price bounds or derived pairs" in held.waits[-1].message
    assert plan_for(spec, observe(0)).apply == (0,)


@pytest.mark.parametrize(
    ("observed", "expected"),
    [(observe(3), UNCHANGED), (observe(4), ACTIVATED), (observe(4, health={}), ACTIVATED)],
)
def test_supplied_file_is_withheld_only_from_outdated_nodes(
    observed: Observed, expected: object
) -> None:
    assert observed.file is not None
    (first,) = observed.file.epochs
    step = msgspec.structs.replace(first, protocol=2, pairs=ACTIVATED[1])
    epochs = (first, make_next(first, step, now_s=NOW))
    supplied = msgspec.structs.replace(observed.file, epochs=epochs)
    desired = make_desired(make_inputs({"documentRef": {"name": "shared"}}), supplied)
    assert get_newest(make_plan(desired, observed, NOW)) == expected
