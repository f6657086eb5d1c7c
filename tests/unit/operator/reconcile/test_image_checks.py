"""Settings that earlier versions reject reach only images that are known to support them."""

from __future__ import annotations

import json
from dataclasses import replace
from typing import Any

import pytest

from gossip_price import __version__
from gossip_price.cli import run
from gossip_price.spec.node_settings import PUSHER_VERSIONS
from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.applying import Memory
from gossip_price_operator.model.values import Wait
from gossip_price_operator.plan.planner import make_plan
from gossip_price_operator.resources.image_check import make_image_check
from support.kube.fake_api_server import FakeCluster
from support.kube.operator_cases import (
    START,
    make_desired,
    make_health,
    make_inputs,
    observe_running,
)
from support.kube.pusher_cases import make_pusher, make_pusher_secret

OLD = "node:old"
NEW = "node:new"
SOURCE = {"name": "own", "url": "https://prices.example/{pair}", "path": ["price"]}
PLAIN = {"price": {"sources": [SOURCE]}}
SCALED = {"price": {"sources": [SOURCE | {"scale": "0.001"}]}}
BOTH = {"pairs": ["BTC-USD", "ETH-USD"]}
RESTRICTED = {"pairs": ["ETH-USD", {"name": "TOK-USD", "sources": ["own"]}]}
LARGE = {"largeMoveMaxFee": "500gwei", "largeMove": "3%"}
PUSHER = "eth-pusher-base"


def make_cluster(image: str, spec: dict[str, Any]) -> FakeCluster:
    cluster = FakeCluster({"nodes": {"image": image}, **spec})
    cluster.server.put(make_pusher_secret(), manager="kubectl")
    cluster.old_images = {OLD}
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


def list_scaled(cluster: FakeCluster) -> list[bool]:
    names = sorted(cluster.server.find(k.DEPLOYMENT))
    return ["0.001" in json.dumps(cluster.server.objects[k.DEPLOYMENT, name]) for name in names]


def list_restarts(cluster: FakeCluster) -> list[str]:
    return [line for line in cluster.server.writes if " Deployment " in line]


def find_checks(cluster: FakeCluster) -> set[str]:
    return {name for name in cluster.server.find(k.JOB) if "-check-" in name}


@pytest.mark.parametrize(
    ("arguments", "code"),
    [
        (None, 0),
        ([f"--min-version={__version__}"], 0),
        (["--min-version", "0.0.10"], 0),
        (["--min-version", "0.1000.0"], 2),
        (["--min-version", "latest"], 2),
    ],
)
def test_command_compares_its_version(arguments: list[str] | None, code: int) -> None:
    inputs = make_inputs()
    pod = make_image_check(inputs, inputs.spec.nodes, NEW)["spec"]["template"]["spec"]
    with pytest.raises(SystemExit) as caught:
        run(arguments or pod["containers"][0]["args"])
    assert caught.value.code == code


async def test_api_for_one_of_several_pairs_needs_a_new_image() -> None:
    cluster = await start(OLD, PLAIN)
    sources = ["kraken", SOURCE | {"url": "https://prices.example/"}]
    await change(cluster, price={"sources": sources}, **RESTRICTED)
    assert list_restarts(cluster) == []
    stalled = cluster.conditions["Stalled"]
    assert stalled["reason"] == "SettingsUnsupported"
    assert "spec.price.sources[1]" in stalled["message"]
    assert "version 0.6.0 or later" in stalled["message"]


async def test_key_in_the_path_needs_a_new_image() -> None:
    cluster = await start(OLD, PLAIN)
    key = {"secret": {"name": "rpc", "key": "token"}}
    source = SOURCE | {"url": "https://prices.example/{key}/{pair}", "urlKey": key}
    await change(cluster, price={"sources": [source]})
    assert list_restarts(cluster) == []
    stalled = cluster.conditions["Stalled"]
    assert stalled["reason"] == "SettingsUnsupported"
    assert "spec.price.sources[0].urlKey" in stalled["message"]
    assert "version 0.7.0 or later" in stalled["message"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("image", "before", "after"),
    [
        (OLD, PLAIN, SCALED),
        (OLD, PLAIN, SCALED | {"nodes": {"count": 5, "restartedAt": "2027-01-15T09:00:00Z"}}),
        (NEW, PLAIN, SCALED | {"nodes": {"image": OLD}}),
        (NEW, SCALED, {"nodes": {"image": OLD}}),
    ],
    ids=["setting", "scale-up", "setting and rollback", "rollback"],
)
async def test_no_node_is_given_a_setting_that_its_image_rejects(
    image: str, before: dict[str, Any], after: dict[str, Any]
) -> None:
    cluster = await start(image, before)
    await change(cluster, **after)
    assert list_restarts(cluster) == []
    stalled = cluster.conditions["Stalled"]
    assert stalled["reason"] == "SettingsUnsupported"
    assert f"{OLD} does not support spec.price.sources[0].scale; remedy: set" in stalled["message"]
    cluster.server.writes.clear()
    await cluster.reconcile(2)
    assert cluster.server.writes == [], "a known result is not checked again"
    await change(cluster, 8, nodes={"image": OLD, "count": 4}, **PLAIN)
    assert (cluster.conditions["Ready"]["status"], find_checks(cluster)) == ("True", set())


async def test_new_network_starts_only_with_a_supported_image() -> None:
    cluster = make_cluster(OLD, SCALED)
    assert (await cluster.reconcile(3)).is_stalled
    assert list_scaled(cluster) == []
    await change(cluster, nodes={"image": NEW})
    assert list_scaled(cluster) == [True] * 4


async def test_setting_and_new_image_roll_out_together_without_any_node_status() -> None:
    cluster = await start(OLD, PLAIN)
    cluster.is_full = True
    await change(cluster, 1, nodes={"image": NEW}, **SCALED)
    for updated in range(5):
        assert sum(list_scaled(cluster)) == updated
        await change(cluster, 1)


async def test_check_without_a_result_is_repeated_and_stops_no_running_node() -> None:
    cluster = await start(NEW, SCALED)
    (name,) = find_checks(cluster)
    cluster.down = {name}
    evicted = {"type": "Failed", "status": "True", "reason": "BackoffLimitExceeded"}
    cluster.server.objects[k.JOB, name]["status"] = {"conditions": [evicted]}
    assert (await cluster.reconcile(2)).is_ready
    assert f"create Job {name}" in cluster.server.writes
    del cluster.server.objects[k.DEPLOYMENT, "eth-node-1"]
    await cluster.reconcile()
    assert cluster.conditions["Reconciling"]["reason"] == "CheckingImage"
    cluster.down.clear()
    await cluster.reconcile(2)
    assert list_scaled(cluster) == [True] * 4


async def test_evidence_size_is_withheld_from_version_0_2_0() -> None:
    cluster = make_cluster(OLD, SCALED)
    cluster.old_version = "0.2.0"
    await cluster.start()
    await change(cluster, nodes={"evidenceSize": 0})
    assert list_restarts(cluster) == []
    assert "does not support spec.nodes.evidenceSize;" in cluster.conditions["Stalled"]["message"]


async def test_sources_of_a_pair_are_withheld_from_version_0_2_0() -> None:
    cluster = make_cluster(OLD, SCALED)
    cluster.old_version = "0.2.0"
    await cluster.start()
    await change(cluster, **RESTRICTED)
    assert list_restarts(cluster) == []
    message = cluster.conditions["Stalled"]["message"]
    assert "does not support spec.pairs[1].sources; remedy" in message
    assert "version 0.3.0 or later" in message
    await change(cluster, 8, nodes={"image": NEW})
    assert len(list_restarts(cluster)) == 4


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
    old = Wait("SettingsUnsupported", "", is_stalled=True)
    held = ("ETH-USD",)
    added = ("BTC-USD", "ETH-USD")
    reasons = ["PairsPending", old.reason]
    assert plan_pairs(PLAIN, SCALED | BOTH, image_waits={None: old}) == (held, reasons)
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


@pytest.mark.parametrize(("before", "after"), [(OLD, OLD), (NEW, OLD), (OLD, NEW)])
async def test_pusher_runs_without_options_that_its_image_rejects(before: str, after: str) -> None:
    cluster = await start(NEW, {"pushers": [make_pusher(image=before)]})
    await change(cluster, 1, pushers=[make_pusher(image=after, **LARGE)])
    assert list_restarts(cluster) == []
    await cluster.reconcile(2)
    (container,) = cluster.server.objects[k.POD, f"{PUSHER}-pod"]["spec"]["containers"]
    options = [one for one in container["args"] if "large" in one]
    assert (container["image"], len(options)) == (after, 2 * (after == NEW))
    assert len(list_restarts(cluster)) == (before != after)
    ready = cluster.conditions["PushersReady"]
    assert ready["reason"] == ("Ready" if after == NEW else "ReadyWithWarnings")
    refusal = f"{OLD} does not support largeMoveMaxFee, largeMove; remedy"
    assert (refusal in ready["message"]) is (after == OLD)


@pytest.mark.parametrize(
    ("field", "value", "option"),
    [
        ("handoversOnly", True, "--handovers-only"),
        ("retiredPairs", ["SOL-USD", "BTC-USD"], "--retired-pairs=BTC-USD,SOL-USD"),
    ],
)
async def test_pusher_of_version_0_2_0_is_left_unchanged(
    field: str, value: object, option: str
) -> None:
    cluster = await start(NEW, {"pushers": [make_pusher(image=OLD)]})
    cluster.old_version = "0.2.0"
    await change(cluster, pushers=[make_pusher(image=OLD) | {field: value}])
    assert list_restarts(cluster) == []
    ready = cluster.conditions["PushersReady"]
    assert (ready["status"], ready["reason"]) == ("False", "SettingsUnsupported")
    assert ready["message"].count(f"does not support {field};") == 1
    await change(cluster, pushers=[make_pusher(image=NEW) | {field: value}])
    (container,) = cluster.server.objects[k.POD, f"{PUSHER}-pod"]["spec"]["containers"]
    assert option in container["args"]


async def test_pusher_without_thresholds_keeps_its_settings_until_its_image_is_newer() -> None:
    cluster = await start(NEW, {"pushers": [make_pusher(image=OLD)]})
    cluster.old_version = "0.6.0"
    fields = {"deviation": "2%", "thresholds": [{"pairs": ["ETH-USD"], "deviation": "0.1%"}]}
    await change(cluster, pushers=[make_pusher(image=OLD, **fields)])
    assert list_restarts(cluster) == []
    ready = cluster.conditions["PushersReady"]
    assert (ready["status"], ready["reason"]) == ("False", "SettingsUnsupported")
    assert "does not support thresholds;" in ready["message"]
    await change(cluster, pushers=[make_pusher(image=NEW, **fields)])
    (container,) = cluster.server.objects[k.POD, f"{PUSHER}-pod"]["spec"]["containers"]
    assert {"--deviation=2%", "--deviation=ETH-USD=0.1%"} <= set(container["args"])


async def test_any_later_option_is_withheld_from_an_older_pusher(monkeypatch) -> None:
    monkeypatch.setitem(PUSHER_VERSIONS, "standby", "0.2.0")
    cluster = await start(NEW, {"pushers": [make_pusher(image=OLD)]})
    await change(cluster, pushers=[make_pusher(image=OLD, standby="2m")])
    assert list_restarts(cluster) == []
    assert cluster.conditions["PushersReady"]["reason"] == "SettingsUnsupported"


@pytest.mark.parametrize(("nodes", "replicas"), [(OLD, NEW), (NEW, OLD)])
async def test_pyth_grid_is_withheld_from_version_0_2_0(nodes: str, replicas: str) -> None:
    cluster = make_cluster(nodes, {"readReplicas": {"count": 1, "image": replicas}})
    cluster.old_version = "0.2.0"
    await cluster.start()
    await change(cluster, 6, api={"pythGrid": "1m"})
    for key, image in (
        ((k.DEPLOYMENT, "eth-node-0"), nodes),
        ((k.STATEFUL_SET, "eth-replicas"), replicas),
    ):
        (container,) = cluster.server.objects[key]["spec"]["template"]["spec"]["containers"]
        assert ({"name": "GP_PYTH_GRID", "value": "60"} in container["env"]) is (image == NEW)
    assert "does not support spec.api.pythGrid;" in json.dumps(cluster.conditions)
