"""A pair and its settings change together."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.applying import Memory
from gossip_price_operator.plan.planner import make_plan
from support.kube.fake_api_server import FakeCluster
from support.kube.operator_cases import (
    START,
    make_desired,
    make_health,
    make_inputs,
    observe_running,
)
from support.kube.pusher_cases import make_pusher_secret

NEW = "node:new"
SOURCE = {"name": "own", "url": "https://prices.example/{pair}", "path": ["price"]}
PLAIN = {"price": {"sources": [SOURCE]}}
SCALED = {"price": {"sources": [SOURCE | {"scale": "0.001"}]}}
BOTH = {"pairs": ["BTC-USD", "ETH-USD"]}
RESTRICTED = {"pairs": ["ETH-USD", {"name": "TOK-USD", "sources": ["own"]}]}


def make_cluster(image: str, spec: dict[str, Any]) -> FakeCluster:
    cluster = FakeCluster({"nodes": {"image": image}, **spec})
    cluster.server.put(make_pusher_secret(), manager="kubectl")
    return cluster


async def start(image: str, spec: dict[str, Any]) -> FakeCluster:
    cluster = make_cluster(image, spec)
    await cluster.start()
    return cluster


async def change(cluster: FakeCluster, times: int = 3, **spec: Any) -> None:
    """Reconcile a change, restarting the operator each time."""
    cluster.server.change(k.NETWORK, "eth", spec=spec)
    for _ in range(times):
        cluster.memory = Memory()
        await cluster.reconcile()


def list_restarts(cluster: FakeCluster) -> list[str]:
    return [line for line in cluster.server.writes if " Deployment " in line]


async def test_nodes_keep_the_sources_of_a_removed_pair_until_its_last_round() -> None:
    cluster = await start(NEW, PLAIN | RESTRICTED)
    await change(cluster, pairs=["ETH-USD"])
    assert list_restarts(cluster) == []
    cluster.now_s += 1_200
    await cluster.reconcile(8)
    assert len(list_restarts(cluster)) == 4


@pytest.mark.slow
@pytest.mark.parametrize("setting", [{"scale": "0.001"}, {"inverted": True}])
async def test_reverted_pair_keeps_its_scale_until_its_last_round(setting: dict[str, Any]) -> None:
    cluster = await start(NEW, PLAIN)
    await change(cluster, 8, price={"sources": [SOURCE | setting]}, **BOTH)
    assert cluster.conditions["Reconciling"]["reason"] == "EpochStarting"
    cluster.server.writes.clear()
    await change(cluster, pairs=["ETH-USD"], **PLAIN)
    for epoch in (2, 3):  # with the pair, and without it
        assert list_restarts(cluster) == []
        cluster.now_s += 1_200
        health = replace(make_health(cluster.now_s), known_epoch=epoch)
        cluster.health = dict.fromkeys(range(4), health)
        await cluster.reconcile(8)
    assert len(list_restarts(cluster)) == 4


async def test_old_scale_is_not_kept_for_a_new_pair() -> None:
    cluster = await start(NEW, SCALED)
    await change(cluster, 8, pairs=["BTC-USD"], **PLAIN)
    assert len(list_restarts(cluster)) == 4


async def test_list_of_sources_is_removed_at_once_from_a_pair_that_stays() -> None:
    cluster = await start(NEW, PLAIN | RESTRICTED)
    await change(cluster, 8, pairs=["ETH-USD", "TOK-USD"])
    assert len(list_restarts(cluster)) == 4


def plan_pairs(
    before: dict[str, Any], after: dict[str, Any], updated: int = 0, **changes: Any
) -> tuple[tuple[str, ...], list[str]]:
    """Return the newest epoch's pairs and the waits, when `updated` nodes have the spec `after`."""
    desired = make_desired(make_inputs(after))
    observed = observe_running(make_desired(make_inputs(before)), **changes)
    current = {n: observe_running(desired).nodes[n] for n in range(updated)}
    plan = make_plan(desired, replace(observed, nodes={**observed.nodes, **current}), START + 100)
    assert plan.file is not None
    return plan.file.epochs[-1].pairs, [wait.reason for wait in plan.waits]


def test_added_pair_waits_until_every_node_has_the_settings() -> None:
    held = ("ETH-USD",)
    added = ("BTC-USD", "ETH-USD")
    assert plan_pairs(PLAIN, SCALED | BOTH, 3) == (held, ["PairsPending", "RollingOut"])
    assert plan_pairs(PLAIN, SCALED | BOTH, 4)[0] == added
    assert plan_pairs(PLAIN | {"nodes": {"count": 5}}, SCALED | BOTH, 4)[0] == held
    assert plan_pairs({}, PLAIN | BOTH)[0] == held


def test_added_pair_does_not_wait_for_a_node_whose_keys_are_lost() -> None:
    desired = replace(make_desired(make_inputs(SCALED | BOTH)), lost=frozenset({3}))
    before = observe_running(make_desired(make_inputs(PLAIN)))
    nodes = {**observe_running(desired).nodes, 3: before.nodes[3]}
    plan = make_plan(desired, replace(before, nodes=nodes), START + 100)
    assert [wait.reason for wait in plan.waits] == ["EpochStarting"]


def test_removed_pair_does_not_wait() -> None:
    after = SCALED | {"pairs": ["ETH-USD", "SOL-USD"]}
    assert plan_pairs(PLAIN | BOTH, after)[0] == ("ETH-USD",)
