"""The operator creates no epoch that might rival one which a restored network has forgotten."""

from __future__ import annotations

import json
from dataclasses import replace

import pytest

from gossip_price.network.status_response import StatusNetworkFile
from gossip_price.readmodel.status import Self, StatusBoard
from gossip_price.spec.object_names import FORCE_HANDOVER
from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.health import parse_health
from gossip_price_operator.model.values import Observed
from gossip_price_operator.plan.planner import make_plan
from support.kube.key_cases import KeyCluster
from support.kube.operator_cases import (
    START,
    make_desired,
    make_health,
    make_inputs,
    observe_running,
)

TWO_PAIRS = {"pairs": ["BTC-USD", "ETH-USD"]}


@pytest.fixture
async def cluster():
    await (started := KeyCluster()).start()
    return started


def read_health(cluster, **fields):
    """Return a healthy node's response with these fields, as the real status route gives them."""
    file = dict.fromkeys(("summary", "problem", "missed_from", "superseded"))
    board = StatusBoard(
        Self(False, "peer", None, "test"),
        get_chain=lambda: cluster.chain,
        get_peers=tuple,
        find_problems=dict,
        wall_s=int,
        describe_file=lambda: StatusNetworkFile(**file | {"awaits_database": False} | fields),
    )
    parsed = parse_health(json.dumps(board.describe()).encode())
    return make_health(
        cluster.now_s, superseded=parsed.superseded, awaits_database=parsed.awaits_database
    )


async def test_stored_handover_stalls_the_network_until_it_is_overridden(cluster):
    first = f"0x{cluster.chain.newest.hash.hex()}"
    cluster.health[2] = read_health(cluster, superseded=first)
    await cluster.reconcile()
    assert cluster.conditions["Ready"]["reason"] == "EpochsOutdated"
    cluster.server.change(k.NETWORK, "eth", spec=TWO_PAIRS)
    await cluster.reconcile(3)
    assert (len(cluster.chain.documents), cluster.conditions["Stalled"]["status"]) == (1, "True")
    assert first in cluster.conditions["Stalled"]["message"]

    for value, expected in (("yes", None), (first, first)):
        cluster.server.change(
            k.NETWORK, "eth", metadata={"name": "eth", "annotations": {FORCE_HANDOVER: value}}
        )
        await cluster.reconcile(6)
        assert [cluster.get_variables(n).get("GP_FORCE_HANDOVER") for n in range(4)] == [
            expected
        ] * 4
    cluster.health.clear()
    await cluster.finish()
    assert len(cluster.chain.documents) == 2


async def test_node_that_has_yet_to_load_the_newest_epoch_does_not_stall(cluster):
    late = read_health(cluster, superseded=f"0x{cluster.chain.newest.hash.hex()}")
    cluster.server.change(k.NETWORK, "eth", spec=TWO_PAIRS)
    await cluster.reconcile()
    cluster.health[2] = replace(late, known_epoch=1)
    await cluster.reconcile()
    assert cluster.conditions["Stalled"]["status"] == "False"


async def test_epoch_waits_until_one_node_has_read_the_database(cluster):
    cluster.health = dict.fromkeys(range(4), read_health(cluster, awaits_database=True))
    assert (await cluster.reconcile()).is_ready
    cluster.server.change(k.NETWORK, "eth", spec=TWO_PAIRS)
    await cluster.reconcile(3)
    assert cluster.conditions["Reconciling"]["reason"] == "DatabaseNotRead"
    assert len(cluster.chain.documents) == 1
    del cluster.health[3]
    await cluster.reconcile()
    assert len(cluster.chain.documents) == 2


def test_restored_network_starts_its_nodes_before_it_gets_an_epoch():
    running = observe_running(make_desired(make_inputs()))
    starting = {n: replace(one, ready=0) for n, one in running.nodes.items()}
    for nodes in ({}, starting):
        observed = Observed(nodes=nodes, file=running.file)
        plan = make_plan(make_desired(make_inputs(TWO_PAIRS)), observed, START + 100)
        assert (len(plan.file.epochs), plan.apply) == (1, (0, 1, 2, 3))
