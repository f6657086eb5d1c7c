"""The runbooks' wait for a pause ends during any stall, and the stall stays visible."""

from __future__ import annotations

import pytest

from gossip_price_operator.cluster import kube as k
from support.kube.faulty_cluster import MISTYPED, MORE_MEMORY, start
from support.kube.market_cluster import GOOD


def refuse_deployments(cluster):
    error = k.RefusedError("apply", 403, "quota")
    cluster.server.refuse = lambda _verb, kind, _name: error if kind == "Deployment" else None
    cluster.edit(MORE_MEMORY)


def lose_record(cluster):
    for name in cluster.server.find(k.CONFIG_MAP):
        del cluster.server.objects[k.CONFIG_MAP, name]
    cluster.fetch = cluster.fetch_pushers = no_responses


async def no_responses(_addresses):
    return {}


STALLS = {
    "PostgresVersionDiffers": lambda one: one.edit(postgres={"managed": {"image": "postgres:18"}}),
    "InvalidSpec": lambda one: one.edit(pairs=["?"]),
    "RolloutStopped": lambda one: one.edit(MISTYPED),
    "ProgressDeadlineExceeded": lambda one: one.stranded.add(1),
    "Refused": refuse_deployments,
    "RecordMissing": lose_record,
}


@pytest.mark.parametrize("reason", STALLS)
async def test_pause_shows_beside_the_stall(reason):
    cluster = await start()
    STALLS[reason](cluster)
    for _ in range(3):
        cluster.now_s += 400
        await cluster.reconcile()
    stalled = cluster.conditions["Stalled"]
    assert stalled["reason"] == reason

    cluster.edit(paused=True)
    await cluster.reconcile(2)
    reconciling = cluster.conditions["Reconciling"]
    assert (reconciling["status"], reconciling["reason"]) == ("False", "Paused")
    assert cluster.conditions["Stalled"]["message"] == stalled["message"]


async def test_stop_outlasts_a_pause_unless_the_edit_is_reverted():
    cluster = await start()
    cluster.edit(MISTYPED)
    await cluster.run(3)
    cluster.edit(paused=True)
    cluster.failed_vendors = {"a"}
    cluster.next_round()
    record = cluster.status["rollout"]
    assert (await cluster.run(2)).is_stalled
    cluster.edit(GOOD)
    assert not (await cluster.run(1)).is_stalled
    assert (cluster.restarts, cluster.status["rollout"]) == ([[0]], record)
