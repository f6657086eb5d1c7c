"""The operator gives a band only to nodes and pushers that support it."""

from dataclasses import replace

import msgspec
import pytest

from gossip_price.network.planner import make_next
from gossip_price.spec.parse import make_network_file
from gossip_price_operator.cluster import kube as k
from gossip_price_operator.plan.planner import make_plan
from gossip_price_operator.resources.keys import read_identity
from gossip_price_operator.resources.network_file import FILE_KEY
from gossip_price_operator.status.summary import View, compute_status
from support.kube.fake_api_server import FakeCluster
from support.kube.operator_cases import (
    NETWORK_ID,
    START,
    make_desired,
    make_health,
    make_inputs,
    make_ready,
    observe_running,
)
from support.kube.pusher_cases import make_pusher, make_pusher_secret

NOW = START + 100
OLD = "node:old"
NEW = "node:new"
ETH = {"name": "ETH-USD", "band": True}
BAND = {"pairs": [ETH]}
PLAIN = ("ETH-USD",)
BANDED = ("ETH-USD", "ETH-USDHIGH", "ETH-USDLOW")


def observe(upgraded, before=None):
    """Return a running network of four in which all but `upgraded` nodes run release 219786a."""
    desired = make_desired(make_inputs(before or {}))
    return observe_running(
        desired,
        nodes={
            n: make_ready(desired.templates[n]) if n < upgraded else make_ready("old", OLD)
            for n in range(4)
        },
        health={n: make_health(NOW, protocol=3 if n < upgraded else 2) for n in range(4)},
        bootstrap=make_ready("b", OLD),
    )


def plan_for(spec, observed):
    plan = make_plan(make_desired(make_inputs(spec)), observed, NOW)
    return plan.file.epochs[-1], plan.waits[0]


def test_band_waits_for_every_member_but_not_for_the_bootstrap():
    document, wait = plan_for(BAND, observe(3))
    assert (document.pairs, wait.reason, wait.is_stalled) == (PLAIN, "ProtocolPending", False)
    assert wait.message.startswith("the band of ETH-USD is not added yet; waiting for node 3 ")
    document, _ = plan_for(BAND, observe(4))
    assert (document.pairs, document.protocol) == (BANDED, 1)
    assert plan_for(BAND, replace(observe(4), health={}))[0].pairs == PLAIN


def test_pinned_old_image_stalls():
    document, wait = plan_for(BAND | {"nodes": {"image": OLD}}, observe(0))
    assert (document.pairs, wait.reason, wait.is_stalled) == (PLAIN, "ProtocolUnsupported", True)


def test_only_the_new_bands_wait():
    spec = {"pairs": [ETH, ETH | {"name": "SOL-USD"}, "BTC-USD"], "price": {"maxDeviation": "2%"}}
    document, _ = plan_for(spec, observe(3, BAND))
    assert (document.pairs, document.max_deviation) == (("BTC-USD", *BANDED, "SOL-USD"), 200)
    assert plan_for({}, observe(3, BAND))[0].pairs == PLAIN


def test_band_waits_whole_for_its_floor_to_be_rolled_out():
    document, wait = plan_for({"pairs": [ETH | {"bandFloor": "1%"}]}, observe(4))
    assert (document.pairs, wait.reason) == (PLAIN, "PairsPending")
    assert wait.message.startswith("ETH-USD (band): will be added")


@pytest.mark.parametrize(
    ("change", "upgraded", "held"),
    [
        ({"pairs": BANDED}, 3, "they add a band; waiting for node 3"),
        ({"pairs": BANDED}, 4, None),
        ({"max_deviation": 200}, 3, None),
        ({"protocol": 3}, 4, "they use protocol 3"),
    ],
)
def test_supplied_band_is_withheld_from_outdated_nodes(change, upgraded, held):
    observed = observe(upgraded)
    (first,) = observed.file.epochs
    second = make_next(first, msgspec.structs.replace(first, **change), now_s=NOW)
    supplied = msgspec.structs.replace(observed.file, epochs=(first, second))
    desired = make_desired(make_inputs({"documentRef": {"name": "shared"}}), supplied)
    plan = make_plan(desired, observed, NOW)
    assert plan.file.epochs[-1] == (first if held else second)
    assert held is None or held in plan.waits[0].message


def test_network_is_ready_without_prices_for_the_edges():
    desired = make_desired(make_inputs(BAND))
    observed = observe_running(desired)
    plan = make_plan(desired, observed, NOW)
    view = View("eth", 1, 0, desired.spec, observed, plan, identities=desired.inputs.nodes)
    reasons = {one["type"]: one["reason"] for one in compute_status(view, NOW)["conditions"]}
    assert (reasons["Ready"], reasons["PricesFlowing"]) == ("Ready", "Flowing")


def make_cluster(image, **spec):
    cluster = FakeCluster({"nodes": {"image": image}, **spec})
    cluster.server.put(make_pusher_secret(), manager="kubectl")
    cluster.old_images = {OLD}
    cluster.health = {n: make_health(int(cluster.now_s), protocol=3) for n in range(4)}
    return cluster


async def change(cluster, **spec):
    cluster.server.change(k.NETWORK, "eth", spec=spec)
    cluster.server.writes.clear()
    await cluster.reconcile(3)


async def test_new_network_with_a_band_does_not_start_with_an_old_image():
    cluster = make_cluster(OLD, **BAND)
    await cluster.reconcile(3)
    assert not cluster.server.find(k.DEPLOYMENT)
    assert f"{OLD} does not support bands; remedy" in cluster.conditions["Stalled"]["message"]


async def test_new_member_of_a_supplied_network_does_not_start_with_an_old_image():
    cluster = make_cluster(OLD, documentRef={"name": "shared"})
    await cluster.reconcile()  # generates the keys
    secrets = (cluster.server.objects[k.SECRET, f"eth-node-{n}"] for n in range(4))
    members = [read_identity(secret).member for secret in secrets]
    file = make_network_file(make_inputs(BAND).spec, members, network_id=NETWORK_ID, start=START)
    shared = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "shared"}}
    cluster.server.put({**shared, "data": {FILE_KEY: file.encode().decode()}}, manager="kubectl")
    await cluster.reconcile(4)
    assert not cluster.server.find(k.DEPLOYMENT)
    assert cluster.conditions["Stalled"]["reason"] == "SettingsUnsupported"
    cluster.server.put({**shared, "data": {FILE_KEY: '{"epochs": []}'}}, manager="kubectl")
    await cluster.reconcile(2)
    assert not cluster.server.find(k.DEPLOYMENT)
    assert cluster.conditions["Stalled"]["reason"] == "DocumentDiffers"


async def test_old_image_is_refused_until_the_last_epoch_with_a_band_has_ended():
    cluster = make_cluster(NEW, **BAND)
    await cluster.start()
    await change(cluster, nodes={"image": OLD, "count": 5}, pairs=["ETH-USD"])
    assert not [line for line in cluster.server.writes if " Deployment " in line]
    assert cluster.conditions["Stalled"]["reason"] == "SettingsUnsupported"
    cluster.now_s += 1_200
    await cluster.reconcile(2)
    assert "eth-node-4" in cluster.server.find(k.DEPLOYMENT)


@pytest.mark.parametrize(
    ("pusher", "is_held"),
    [
        ({"image": OLD}, True),
        ({"image": OLD, "pairs": ["ETH-USD"]}, False),
        ({"image": NEW}, False),
    ],
)
async def test_band_waits_for_pushers_that_would_push_its_edges(pusher, is_held):
    cluster = make_cluster(NEW, pushers=[make_pusher(**pusher)])
    await cluster.start()
    await change(cluster, **BAND)
    assert ("ETH-USDLOW" in str(cluster.server.objects)) is not is_held
    held = f"pusher base: image {OLD} does not support bands"
    assert (held in cluster.conditions["Stalled"]["message"]) is is_held
