"""How the operator adds a band."""

from gossip_price_operator.plan.planner import make_plan
from gossip_price_operator.status.summary import View, compute_status
from support.kube.operator_cases import (
    START,
    make_desired,
    make_inputs,
    observe_running,
)

NOW = START + 100
ETH = {"name": "ETH-USD", "band": True}
BAND = {"pairs": [ETH]}
PLAIN = ("ETH-USD",)


def plan_for(spec, observed):
    plan = make_plan(make_desired(make_inputs(spec)), observed, NOW)
    return plan.file.epochs[-1], plan.waits[0]


def test_band_waits_whole_for_its_floor_to_be_rolled_out():
    document, wait = plan_for(
        {"pairs": [ETH | {"bandFloor": "1%"}]}, observe_running(make_desired(make_inputs()))
    )
    assert (document.pairs, wait.reason) == (PLAIN, "PairsPending")
    assert wait.message.startswith("ETH-USD (band): will be added")


def test_network_is_ready_without_prices_for_the_edges():
    desired = make_desired(make_inputs(BAND))
    observed = observe_running(desired)
    plan = make_plan(desired, observed, NOW)
    view = View("eth", 1, 0, desired.spec, observed, plan, identities=desired.inputs.nodes)
    reasons = {one["type"]: one["reason"] for one in compute_status(view, NOW)["conditions"]}
    assert (reasons["Ready"], reasons["PricesFlowing"]) == ("Ready", "Flowing")
