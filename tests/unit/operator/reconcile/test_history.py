"""Terminating claims, and a database or dumps that are lost, acknowledged or restored."""

from __future__ import annotations

import asyncio
from copy import deepcopy
from dataclasses import replace

import pytest

from gossip_price.spec.object_names import ACKNOWLEDGE_LOSS, HISTORY, RESTORED, RESTORING
from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.applying import Memory
from gossip_price_operator.model.values import Manifest
from gossip_price_operator.status.history import RESTORE_GRACE_S
from support.kube.fake_api_server import CREATED_AT, FakeApiServer, FakeCluster
from support.kube.operator_cases import make_health

DATABASE = "eth-postgres"
DUMPS = "eth-backup"


@pytest.fixture(scope="module")
def started() -> FakeApiServer:
    cluster = FakeCluster({"backup": {"schedule": "@daily"}})
    asyncio.run(cluster.start())
    for name in (DATABASE, DUMPS):
        cluster.server.change(k.VOLUME_CLAIM, name, spec={"volumeName": f"pv-{name}"})
    asyncio.run(cluster.reconcile())
    return cluster.server


@pytest.fixture
def cluster(started: FakeApiServer) -> FakeCluster:
    """A network with a dump, whose nodes report no store ID."""
    made = FakeCluster()
    made.server.objects, made.server._numbers = deepcopy(started.objects), started._numbers
    return made


async def check(cluster: FakeCluster, *stores: str | None) -> str:
    """Reconcile with a new operator while nodes report `stores`; return HistoryIntact's reason."""
    health = make_health(cluster.now_s)
    cluster.health = {n: replace(health, store_id=store) for n, store in enumerate(stores)}
    cluster.memory = Memory()
    outcome = await cluster.reconcile()
    condition = cluster.conditions["HistoryIntact"]
    assert outcome.is_history_lost == (condition["status"] == "False")
    return str(condition["reason"])


def annotate(cluster: FakeCluster, key: str, value: str) -> None:
    cluster.server.change(k.NETWORK, "eth", metadata={"name": "eth", "annotations": {key: value}})


def acknowledge(cluster: FakeCluster) -> None:
    message = cluster.conditions["HistoryIntact"]["message"]
    annotate(cluster, ACKNOWLEDGE_LOSS, message.rpartition("=")[2])


def terminate(cluster: FakeCluster, name: str, at: str = "2027-01-15T08:00:01Z") -> None:
    cluster.server.objects[k.VOLUME_CLAIM, name]["metadata"]["deletionTimestamp"] = at


def count_warnings(cluster: FakeCluster, condition: str) -> int:
    return sum(
        one.get("type") == "Warning" and one["message"].startswith(condition)
        for one in cluster.server.objects.values()
    )


@pytest.mark.parametrize(
    ("claim", "spec"),
    [
        (DATABASE, {"postgres": {"managed": {"image": "postgres:17.9"}}}),
        (DATABASE, {"postgres": {"external": {"secretName": "mine"}}, "backup": None}),
        (DUMPS, {"backup": None}),
        ("eth-node-0", {"nodes": {"priorityClassName": "high"}}),
    ],
)
async def test_edit_waits_until_a_terminating_claim_is_gone(
    cluster: FakeCluster, claim: str, spec: Manifest
) -> None:
    def is_written() -> bool:
        kinds = ("StatefulSet", "Deployment", "CronJob")
        return any(w.endswith(f"{kind} {claim}") for w in cluster.server.writes for kind in kinds)

    terminate(cluster, claim)
    cluster.server.change(k.NETWORK, "eth", spec=spec)
    assert (await cluster.reconcile(2)).is_claim_terminating
    assert claim in cluster.conditions["ClaimsIntact"]["message"]
    assert cluster.conditions["Stalled"]["status"] == "True"
    assert not is_written()
    del cluster.server.objects[k.VOLUME_CLAIM, claim]
    assert not (await cluster.reconcile()).is_claim_terminating
    assert is_written()


@pytest.mark.parametrize("claim", [DATABASE, DUMPS, "eth-node-0"])
async def test_claims_are_checked_despite_an_invalid_spec(cluster: FakeCluster, claim: str) -> None:
    cluster.server.change(k.NETWORK, "eth", spec={"nodes": {"count": -1}})
    terminate(cluster, claim)
    assert (await cluster.reconcile(2)).is_claim_terminating
    assert cluster.conditions["Stalled"]["reason"] == "InvalidSpec"
    assert count_warnings(cluster, "ClaimsIntact") == 1
    del cluster.server.objects[k.VOLUME_CLAIM, claim]
    assert not (await cluster.reconcile()).is_claim_terminating


async def test_new_passwords_wait_for_the_rescue_of_the_volume(cluster: FakeCluster) -> None:
    server = cluster.server
    terminate(cluster, DATABASE)
    del server.objects[k.SECRET, DATABASE]
    await cluster.reconcile(2)
    assert DATABASE not in server.find(k.SECRET)
    assert f"Secret {DATABASE}" in cluster.conditions["Stalled"]["message"]

    # These are the steps of the runbook, which waits for the reason Paused.
    server.change(k.NETWORK, "eth", spec={"paused": True})
    await cluster.reconcile()
    assert cluster.conditions["Reconciling"]["reason"] == "Paused"
    volume = server.objects.pop((k.VOLUME_CLAIM, DATABASE))["spec"]["volumeName"]
    server.change(k.NETWORK, "eth", spec={"paused": False})
    await cluster.reconcile()
    server.change(k.VOLUME_CLAIM, DATABASE, spec={"volumeName": volume})
    assert await check(cluster) == "Intact"
    assert DATABASE in server.find(k.SECRET)
    assert any(write.endswith(f"StatefulSet {DATABASE}") for write in server.writes)
    assert not any("Deployment" in write for write in server.writes)


async def test_unready_pod_of_an_old_revision_keeps_its_claim(cluster: FakeCluster) -> None:
    server = cluster.server.change(k.STATEFUL_SET, DATABASE, status={"updateRevision": "new"})
    pod = server["spec"]["template"]
    name = f"{DATABASE}-0"
    pod["metadata"] |= {"name": name, "ownerReferences": [{"uid": server["metadata"]["uid"]}]}
    cluster.server.change(k.POD, name, **pod, status={})
    terminate(cluster, DATABASE)
    await cluster.reconcile()
    assert name in cluster.server.find(k.POD)
    assert f"Pod {name} is left unchanged" in cluster.conditions["Stalled"]["message"]


async def test_each_terminating_claim_of_this_network_gets_an_event(cluster: FakeCluster) -> None:
    terminate(cluster, "eth-node-1", at="2020-01-01T00:00:00Z")
    terminate(cluster, "eth-node-3", at=CREATED_AT)
    assert not (await cluster.reconcile()).is_claim_terminating
    for count, claim in enumerate((DUMPS, "eth-node-2", DATABASE), 1):
        terminate(cluster, claim)
        await cluster.reconcile()
        assert count_warnings(cluster, "ClaimsIntact") == count


@pytest.mark.parametrize(("claim", "reason"), [(DATABASE, "HistoryLost"), (DUMPS, "DumpsLost")])
async def test_replaced_claim_is_lost_until_its_volume_returns(
    cluster: FakeCluster, claim: str, reason: str
) -> None:
    del cluster.server.objects[k.VOLUME_CLAIM, claim]
    assert [await check(cluster), await check(cluster)] == [reason, reason]
    assert count_warnings(cluster, "HistoryIntact") == 1
    cluster.server.change(k.VOLUME_CLAIM, claim, spec={"volumeName": f"pv-{claim}"})
    assert await check(cluster) == "Intact"


async def test_own_claim_for_dumps_is_followed(cluster: FakeCluster) -> None:
    cluster.server.change(k.VOLUME_CLAIM, "mine", spec={})
    cluster.server.change(k.NETWORK, "eth", spec={"backup": {"claimName": "mine"}})
    assert await check(cluster) == "Intact"
    terminate(cluster, "mine")
    assert (await cluster.reconcile()).is_claim_terminating
    del cluster.server.objects[k.VOLUME_CLAIM, "mine"]
    cluster.server.change(k.VOLUME_CLAIM, "mine", spec={})
    assert await check(cluster) == "DumpsLost"


async def test_emptied_database_is_lost_until_all_nodes_find_it_again(cluster: FakeCluster) -> None:
    assert await check(cluster, "a") == "Intact"
    for stores in (("b",), (), ("a", "b")):
        assert await check(cluster, *stores) == "HistoryLost"
    assert await check(cluster, "a", None) == "Intact"


async def test_store_id_counts_only_once_the_new_claim_is_migrated(cluster: FakeCluster) -> None:
    await check(cluster, "a")
    del cluster.server.objects[k.VOLUME_CLAIM, DATABASE]
    assert [await check(cluster, "a"), await check(cluster, "a")] == ["HistoryLost", "Intact"]


async def test_acknowledgement_and_restore_each_end_one_loss(cluster: FakeCluster) -> None:
    await check(cluster, "a")
    annotate(cluster, ACKNOWLEDGE_LOSS, "true")
    assert await check(cluster, "b") == "HistoryLost"
    acknowledge(cluster)
    assert await check(cluster, "b") == "Intact"
    annotate(cluster, RESTORED, "a 1")
    assert await check(cluster, "a") == "Intact"
    assert await check(cluster, "b") == "HistoryLost"


async def test_nodes_get_time_to_find_a_restored_database(cluster: FakeCluster) -> None:
    await check(cluster, "a")
    annotate(cluster, RESTORED, "b 1")
    for stores in (("a", None), (), ("a", "b")):
        assert await check(cluster, *stores) == "Restoring"
    assert await check(cluster, "b") == "Intact"
    assert count_warnings(cluster, "HistoryIntact") == 0

    annotate(cluster, RESTORED, "c 2")
    assert await check(cluster, "b") == "Restoring"
    cluster.now_s += RESTORE_GRACE_S
    assert await check(cluster, "b") == "HistoryLost"


async def test_claim_lost_after_a_restore_is_reported_at_once(cluster: FakeCluster) -> None:
    annotate(cluster, RESTORED, "a 1")
    assert await check(cluster) == "Intact"
    del cluster.server.objects[k.VOLUME_CLAIM, DATABASE]
    assert await check(cluster) == "HistoryLost"


async def test_loss_outlasts_the_status_one_record_and_a_bad_spec(cluster: FakeCluster) -> None:
    objects = cluster.server.objects
    del objects[k.VOLUME_CLAIM, DATABASE], objects[k.NETWORK, "eth"]["status"]
    objects[k.CONFIG_MAP, "eth-epochs"]["metadata"]["annotations"][HISTORY] = "[damaged"
    assert await check(cluster) == "HistoryLost"
    assert count_warnings(cluster, "HistoryIntact") == 1
    cluster.server.change(k.NETWORK, "eth", spec={"nodes": {"count": -1}})
    assert await check(cluster) == "HistoryLost"


async def test_announced_replacement_raises_no_alarm(cluster: FakeCluster) -> None:
    annotate(cluster, RESTORING, "true")
    cluster.server.change(k.NETWORK, "eth", spec={"paused": True})
    terminate(cluster, DATABASE)
    assert not (await cluster.reconcile()).is_claim_terminating
    del cluster.server.objects[k.VOLUME_CLAIM, DATABASE]
    cluster.server.change(k.NETWORK, "eth", spec={"paused": False})
    assert await check(cluster) == "Restoring"
    annotate(cluster, RESTORED, "a 1")
    assert await check(cluster) == "Intact"
    assert count_warnings(cluster, "HistoryIntact") == 0

    # The next restore never ends, and the annotations of this one must not hide that.
    del cluster.server.objects[k.VOLUME_CLAIM, DATABASE]
    assert await check(cluster) == "Restoring"
    cluster.now_s += RESTORE_GRACE_S
    assert [await check(cluster), await check(cluster)] == ["HistoryLost", "HistoryLost"]


async def test_claim_that_never_held_data_is_no_loss() -> None:
    cluster = FakeCluster({"backup": {"schedule": "@daily"}})
    await cluster.reconcile()
    for claim in (DATABASE, DUMPS):
        del cluster.server.objects[k.VOLUME_CLAIM, claim]
    assert await check(cluster) == "Intact"
