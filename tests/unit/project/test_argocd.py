"""Runs the Argo CD health check as Argo CD does: in Lua 5.1, with the resource in `obj`."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
import yaml
from lupa.lua51 import LuaRuntime

from gossip_price_operator.model.history import Claim, Location
from gossip_price_operator.model.values import Blocker, Observed, Workload
from gossip_price_operator.plan.planner import make_plan
from gossip_price_operator.status.history import Losses
from gossip_price_operator.status.summary import View, compute_status
from support.kube.operator_cases import (
    START,
    make_desired,
    make_health,
    make_inputs,
    observe_running,
)

FILE = Path(__file__).resolve().parents[3] / "deploy" / "argocd.yaml"
KEY = "resource.customizations.health.gossip-price.io_PriceNetwork"
NOW = START + 100
DESIRED = make_desired(make_inputs())
RUNNING = observe_running(DESIRED)
WITHOUT_PRICES = make_health(NOW, prices=(), proven_epoch=None, priced=0, source_problem="timeout")


def run_health_check(status: dict[str, Any] | None, *, paused: bool = False) -> tuple[str, str]:
    lua = LuaRuntime()
    resource = {"metadata": {"generation": 1}, "spec": {"paused": paused}, "status": status}
    lua.globals().obj = lua.table_from(resource, recursive=True)
    found = lua.execute(yaml.safe_load(FILE.read_text())["data"][KEY])
    return found.status, found.message


def make_status(observed: Observed, generation: int = 1, **data: Any) -> dict[str, Any]:
    plan = make_plan(DESIRED, observed, NOW)
    view = View(
        "eth",
        generation,
        START,
        DESIRED.spec,
        observed,
        plan,
        identities=DESIRED.inputs.nodes,
        **data,
    )
    return compute_status(view, NOW)


@pytest.mark.parametrize(
    ("observed", "health"),
    [
        (RUNNING, "Healthy"),
        (replace(RUNNING, nodes={**RUNNING.nodes, 2: Workload("x")}), "Progressing"),
        (replace(RUNNING, blockers=(Blocker("RecordMissing", "it is gone"),)), "Degraded"),
        (replace(RUNNING, health=dict.fromkeys(range(4), WITHOUT_PRICES)), "Degraded"),
    ],
)
def test_health_follows_conditions(observed: Observed, health: str) -> None:
    status = make_status(observed)
    assert run_health_check(status) == (health, status["conditions"][0]["message"])


@pytest.mark.parametrize("paused", [False, True])
@pytest.mark.parametrize(
    ("data", "text"),
    [
        ({"losses": Losses(database=Location(store="0x01"))}, "was lost or replaced"),
        ({"terminating": [Claim("eth-postgres", "uid", "pv-1")]}, "will be deleted with its data"),
    ],
)
def test_loss_of_data_is_degraded(data, text, paused) -> None:
    status = make_status(RUNNING, **data)
    assert status["conditions"][0]["status"] == "True"
    health, message = run_health_check(status, paused=paused)
    assert (health, text in message) == ("Degraded", True)


def test_unreconciled_generation_is_progressing() -> None:
    for status in (None, {"observedGeneration": -1}, make_status(RUNNING, generation=0)):
        assert run_health_check(status)[0] == "Progressing"


def test_paused_network_is_suspended() -> None:
    assert run_health_check(make_status(RUNNING), paused=True)[0] == "Suspended"
