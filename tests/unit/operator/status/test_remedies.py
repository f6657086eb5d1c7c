"""Conditions raise no false alarm during a change, and no remedy harms a working member."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import pytest

from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.causes import read_member_problem
from gossip_price_operator.cluster.kube import RefusedError
from gossip_price_operator.model.values import LastPrice, NodeHealth, Observed, Workload
from gossip_price_operator.plan.planner import make_plan
from gossip_price_operator.status.summary import View, compute_status
from support.kube.fake_api_server import FakeCluster
from support.kube.key_cases import KeyCluster
from support.kube.operator_cases import (
    START,
    make_desired,
    make_failing,
    make_health,
    make_inputs,
    observe_running,
)

DESIRED = make_desired(make_inputs())


class PricingCluster(KeyCluster):
    """Nodes settle each round after 5 s and, as in release a0bdc29, list only the newest pairs."""

    is_stopped = False
    _rounds: Mapping[str, int] = {}

    async def fetch(self, addresses: Mapping[int, str]) -> dict[int, NodeHealth]:
        found = await super().fetch(addresses)
        if not found:
            return found
        active = self.chain.get_current(self.now_s - 5)
        if not self.is_stopped:
            settled = dict.fromkeys(active.pairs, active.get_round(self.now_s - 5))
            self._rounds = {**self._rounds, **settled}
        prices = tuple(
            LastPrice(pair, "1", at, 4, at + 5)
            for pair, at in self._rounds.items()
            if pair in self.chain.newest.pairs
        )
        latest = max(self._rounds.values())
        return {n: replace(one, prices=prices, settled_round=latest) for n, one in found.items()}


async def start_pricing() -> PricingCluster:
    timing = {"price": {"interval": "30s"}, "consensus": {"settle": "2s"}}
    cluster = PricingCluster({"pairs": ["BTC-USD", "ETH-USD"], **timing})
    await cluster.start()
    cluster.now_s += 300
    return cluster


@pytest.mark.slow
@pytest.mark.parametrize(
    "change",
    [
        {"pairs": ["ETH-USD"]},
        {"pairs": ["SOL-USD"]},
        {"pairs": ["BTC-USD", "ETH-USD", "SOL-USD"]},
        {"price": {"interval": "3s"}},
        {"price": {"interval": "2m"}},
    ],
)
async def test_changing_pairs_or_the_interval_reports_no_fault(change: dict[str, Any]) -> None:
    cluster = await start_pricing()
    before = cluster.server.find(k.EVENT)
    cluster.server.change(k.NETWORK, "eth", spec=change)
    await cluster.reconcile()
    start = cluster.chain.newest.start
    for cluster.now_s in (start - 30, start - 1, start, start + 4, start + 6, start + 300):
        await cluster.reconcile()
        assert cluster.conditions["PricesFlowing"]["status"] != "False"
    assert cluster.conditions["PricesFlowing"]["reason"] == "Flowing"
    events = [cluster.server.objects[k.EVENT, one] for one in cluster.server.find(k.EVENT) - before]
    assert {one["type"] for one in events if one["reason"] != "ConsumersAffected"} == {"Normal"}


@pytest.mark.parametrize("pair", ["ETH-USD", "SOL-USD"])
async def test_outage_is_still_reported_while_pairs_change(pair: str) -> None:
    cluster = await start_pricing()
    cluster.is_stopped = True
    cluster.server.change(k.NETWORK, "eth", spec={"pairs": [pair]})
    await cluster.reconcile(2)
    assert cluster.conditions["PricesFlowing"]["reason"] == "NoPrices"


@pytest.mark.parametrize(
    ("error", "remedy"),
    [
        ('volumeMounts[5].name: Not found: "typo"', "do not delete the object"),
        ("spec.selector: field is immutable", "delete this object alone"),
    ],
)
async def test_rejected_deployment_is_deleted_only_if_that_helps(error: str, remedy: str) -> None:
    cluster = FakeCluster()
    await cluster.start()
    cluster.server.refuse = lambda _verb, kind, _name: (
        RefusedError("apply", 422, error) if kind == "Deployment" else None
    )
    cluster.server.change(k.NETWORK, "eth", spec={"nodes": {"restartedAt": "now"}})
    await cluster.reconcile()
    assert remedy in cluster.conditions["Stalled"]["message"]


async def test_member_is_not_degraded_before_its_first_heartbeat_is_due() -> None:
    cluster = KeyCluster({"price": {"interval": "10s"}, "consensus": {"settle": "1s"}})
    await cluster.start()

    async def get_degraded(address: str) -> str:
        unseen = (read_member_problem(address, "has not been seen"),)
        health = make_health(cluster.now_s, 10, known_epoch=cluster.chain.newest.epoch)
        cluster.health = dict.fromkeys(range(4), replace(health, degraded=unseen))
        await cluster.reconcile()
        return str(cluster.conditions["Degraded"]["status"])

    cluster.set_keys(entry := cluster.add_keys(2, 20))
    await cluster.finish()
    cluster.now_s = cluster.chain.newest.start + 5
    assert await get_degraded(entry["address"]) == "False"
    cluster.now_s += 60
    assert await get_degraded(entry["address"]) == "True"
    cluster.server.change(k.NETWORK, "eth", spec={"nodes": {"restartedAt": "now"}})
    assert await get_degraded(entry["address"]) == "False"


def get_message(observed: Observed, condition: str) -> str:
    now = START + 1_000
    plan = make_plan(DESIRED, observed, now)
    view = View("eth", 1, START, DESIRED.spec, observed, plan, identities=DESIRED.inputs.nodes)
    conditions = compute_status(view, now)["conditions"]
    return str(next(one["message"] for one in conditions if one["type"] == condition))


def test_node_that_has_not_loaded_an_epoch_is_not_to_be_restarted() -> None:
    observed = observe_running(DESIRED)
    health = {**observed.health, 1: replace(observed.health[1], known_epoch=0)}
    assert "do not restart it" in get_message(replace(observed, health=health), "Stalled")


def test_crowded_members_are_moved_by_a_rolling_restart() -> None:
    observed = observe_running(DESIRED)
    nodes = {number: replace(one, machine="a") for number, one in observed.nodes.items()}
    message = get_message(replace(observed, nodes=nodes), "NodesReady")
    assert "spec.nodes.restartedAt" in message
    assert "delete" not in message


def test_only_volumes_on_a_lost_kubernetes_node_are_to_be_deleted() -> None:
    observed = observe_running(DESIRED)
    nodes = {
        **observed.nodes,
        1: make_failing("Unschedulable: 2 had volume node affinity conflict"),
        2: Workload("x", problem="OOMKilled"),
    }
    message = get_message(replace(observed, nodes=nodes), "PricesFlowing")
    assert "only if they are lost, run kubectl delete pvc eth-node-1 and" in message


def test_bootstrap_with_an_outdated_count_is_not_called_ready() -> None:
    observed = replace(observe_running(DESIRED), bootstrap=Workload("x", updated=0, ready=1))
    assert get_message(observed, "BootstrapReady") == "the bootstrap nodes are being updated"


@pytest.mark.parametrize("length", [10, 950])
async def test_denied_write_has_the_hint_once_however_long_the_error_is(length: int) -> None:
    cluster = FakeCluster()
    await cluster.start()
    error = RefusedError("apply", 400, f'admission webhook "a" denied the request: {"x" * length}')
    cluster.server.refuse = lambda _verb, kind, _name: error if kind == "Deployment" else None
    cluster.server.change(k.NETWORK, "eth", spec={"nodes": {"restartedAt": "now"}})
    await cluster.reconcile()
    assert cluster.conditions["Stalled"]["message"].count("spec.inheritedMetadata") == 1
