"""The operator activates protocol 2 only when a pair needs it."""

from __future__ import annotations

from typing import Any

from gossip_price_operator.model.values import Observed, Plan
from gossip_price_operator.plan.planner import make_plan
from support.kube.operator_cases import (
    START,
    make_desired,
    make_inputs,
    observe_running,
)

NOW = START + 100
PAIRS = {"pairs": ["ETH-USD", "S-USD"]}
BEFORE = make_desired(make_inputs())
UNCHANGED = (1, ("ETH-USD",))
ACTIVATED = (2, ("ETH-USD", "S-USD"))


def plan_for(spec: dict[str, Any], observed: Observed) -> Plan:
    return make_plan(make_desired(make_inputs(spec)), observed, NOW)


def get_newest(plan: Plan) -> tuple[int, tuple[str, ...]]:
    assert plan.file is not None
    return plan.file.epochs[-1].protocol, plan.file.epochs[-1].pairs


def test_new_network_uses_the_lowest_protocol_that_its_pairs_need() -> None:
    assert get_newest(plan_for({}, Observed())) == UNCHANGED
    assert get_newest(plan_for(PAIRS, Observed())) == ACTIVATED


def test_pair_is_added_with_the_protocol_that_it_needs() -> None:
    assert get_newest(plan_for(PAIRS, observe_running(BEFORE))) == ACTIVATED
