"""The schedule of dumps, and the status that their Jobs produce."""

from __future__ import annotations

from typing import Any, cast

import pytest

from gossip_price.parsing.schedule import compute_longest_gap
from gossip_price.spec.parse import SpecError
from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.applying import Memory
from gossip_price_operator.cluster.kube import RefusedError
from gossip_price_operator.model import names
from gossip_price_operator.model.conditions import format_time
from gossip_price_operator.reconcile.work_queue import Slot
from support.kube.fake_api_server import FakeCluster
from support.kube.operator_cases import START, make_inputs

HOUR = 3600
DAY = 86_400
FOREIGN = {"ownerReferences": [], "labels": {}, "annotations": {}, "managedFields": []}
FAILED = {"conditions": [{"type": "Failed", "status": "True", "message": "too many retries"}]}


@pytest.mark.parametrize(
    ("schedule", "gap_s"),
    [
        ("* * * * *", 60),
        ("*/25 * * * *", 25 * 60),
        ("0 3,9 * * *", 18 * HOUR),
        ("0 3 * * MON-fri", 3 * DAY),
        ("0 0 1 * 0", 7 * DAY),
        ("@monthly", 31 * DAY),
        ("0 0 29 feb *", 1461 * DAY),
    ],
)
def test_longest_gap(schedule: str, gap_s: int) -> None:
    assert compute_longest_gap(schedule) == gap_s


@pytest.mark.parametrize(
    ("spec", "expected"),
    [
        ({"backup": {"schedule": "daily"}}, "a cron schedule"),
        ({"backup": {"schedule": "0 9-3 * * *"}}, "ends before it starts"),
        ({"backup": {"schedule": "0 0 30 2 *"}}, "no such day"),
        ({"backup": {"schedule": "@daily", "storage": {}, "claimName": "a"}}, "not both"),
        (
            {"backup": {"schedule": "@daily"}, "postgres": {"external": {"secretName": "a"}}},
            "requires postgres.managed",
        ),
    ],
)
def test_invalid_spec(spec: dict[str, Any], expected: str) -> None:
    with pytest.raises(SpecError, match=expected):
        make_inputs(spec)


def set_restoring(cluster: FakeCluster, *, is_restoring: bool) -> None:
    annotations = {names.RESTORING: "true"} if is_restoring else {}
    cluster.server.objects[k.NETWORK, "eth"]["metadata"]["annotations"] = annotations


def list_first_dumps(cluster: FakeCluster) -> list[str]:
    """Return the Jobs of first dumps that were created since the writes were cleared."""
    writes = cluster.server.writes
    return [one.split()[-1] for one in writes if one.startswith("create Job eth-first-dump-")]


async def add_schedule() -> FakeCluster:
    """Return a running network that has just been given a schedule, and is migrated."""
    cluster = FakeCluster()
    await cluster.start()
    cluster.server.change(k.NETWORK, "eth", spec={"backup": {"schedule": "@daily"}})
    await cluster.reconcile()
    assert list_first_dumps(cluster) == []
    return cluster


async def test_first_dump_runs_once() -> None:
    cluster = await add_schedule()
    await cluster.reconcile(2)
    (name,) = list_first_dumps(cluster)
    assert cluster.conditions["BackupSucceeded"]["reason"] == "Succeeded"
    # The Job is cleaned up, the operator restarts, and the pod and the migration change.
    del cluster.server.objects[k.JOB, name]
    cluster.memory = Memory()
    cluster.server.change(k.NETWORK, "eth", spec={"inheritedMetadata": {"labels": {"a": "b"}}})
    assert (await cluster.reconcile(8)).backup_times == (START, START + 30 * HOUR)
    assert list_first_dumps(cluster) == [name]


async def test_first_dump_waits_for_the_database_a_restore_and_a_scheduled_dump() -> None:
    cluster = await add_schedule()
    cluster.down = {"eth-postgres", "scheduled"}
    cluster.settle()
    await cluster.reconcile()
    cluster.down = {"scheduled"}
    set_restoring(cluster, is_restoring=True)
    await cluster.reconcile(2)
    assert f"annotation {names.RESTORING}" in cluster.conditions["BackupSucceeded"]["message"]
    set_restoring(cluster, is_restoring=False)
    owner = {"uid": cluster.server.objects[k.CRON_JOB, "eth-backup"]["metadata"]["uid"]}
    labels = names.make_labels("eth", names.BACKUP)
    metadata = {"name": "scheduled", "labels": labels, "ownerReferences": [owner]}
    cluster.server.change(k.JOB, "scheduled", metadata=metadata)
    await cluster.reconcile(2)
    assert list_first_dumps(cluster) == []
    cluster.server.change(k.JOB, "scheduled", status=FAILED)
    await cluster.reconcile()
    assert len(list_first_dumps(cluster)) == 1


@pytest.mark.parametrize(
    ("kind", "name", "change"),
    [
        (k.NETWORK, "eth", {"spec": {"paused": True}}),
        (k.CRON_JOB, "eth-backup", {"spec": {"suspend": True}}),
        (k.CRON_JOB, "eth-backup", {"metadata": FOREIGN}),
    ],
    ids=["paused", "suspended", "another's CronJob"],
)
async def test_first_dump_is_not_started(kind: k.Kind, name: str, change: dict[str, Any]) -> None:
    cluster = await add_schedule()
    cluster.settle()
    for part, fields in change.items():
        cluster.server.objects[kind, name][part] |= fields
    await cluster.reconcile(2)
    assert list_first_dumps(cluster) == []


async def test_failed_first_dump_is_reported_and_repeated_only_after_a_change() -> None:
    cluster = await add_schedule()
    quota = RefusedError("create", 403, "403 exceeded quota")
    cluster.server.refuse = lambda _verb, _kind, name: quota if "first-dump" in name else None
    assert (await cluster.reconcile()).is_ready
    assert "exceeded quota" in cluster.conditions["BackupSucceeded"]["message"]
    cluster.server.refuse, cluster.memory = lambda *_: None, Memory()
    (name,) = cluster.down = set(list_first_dumps(cluster))
    cluster.server.writes.clear()
    await cluster.reconcile()
    cluster.server.change(k.JOB, name, status=FAILED)
    assert (await cluster.reconcile()).is_ready
    assert f"Job {name}: too many retries" in cluster.conditions["BackupSucceeded"]["message"]
    del cluster.server.objects[k.JOB, name]
    await cluster.reconcile(2)
    assert list_first_dumps(cluster) == [name]
    # A restore ends by deleting the migration's Job.
    del cluster.server.objects[k.JOB, *cluster.server.find(k.JOB)]
    await cluster.reconcile(3)
    assert len(list_first_dumps(cluster)) == 2
    assert cluster.conditions["BackupSucceeded"]["reason"] == "Succeeded"


async def test_failure_is_reported_until_a_dump_succeeds_and_the_time_outlives_its_job() -> None:
    cluster = FakeCluster({"backup": {"schedule": "@hourly"}})
    set_restoring(cluster, is_restoring=True)  # so that there is no first dump
    await cluster.start()
    start = int(cluster.now_s)

    async def check(reason: str, name: str = "", at: int = 0, **status: Any) -> str:
        if name:
            labels = names.make_labels("eth", names.BACKUP)
            head = {"apiVersion": "batch/v1", "kind": "Job"}
            job = cluster.server.put({**head, "metadata": {"name": name, "labels": labels}})
            live = cluster.server.objects[k.JOB, job["metadata"]["name"]]
            live["metadata"]["creationTimestamp"], live["status"] = format_time(at), status
        # `cluster.reconcile` would complete every Job.
        slot = cast(Slot, cluster)
        outcome = await cluster.reconciler.reconcile("prices", "eth", cluster.memory, slot)
        assert outcome.is_ready
        assert cluster.conditions["BackupSucceeded"]["reason"] == reason
        return str(cluster.conditions["BackupSucceeded"]["message"])

    assert "Job a: too many retries" in await check("BackupFailed", "a", start, **FAILED)
    await check("BackupFailed", "b", start + 1, active=1)
    done = [{"type": "Complete", "status": "True"}]
    success = format_time(start + 2)
    await check("Succeeded", "b", start + 1, conditions=done, completionTime=success)
    del cluster.server.objects[k.JOB, "b"], cluster.server.objects[k.JOB, "a"]
    cluster.now_s = start + 2 + HOUR + 900
    assert success in await check("Succeeded")
    cluster.now_s += 1
    assert success in await check("BackupOverdue")


@pytest.mark.parametrize("has_server", [True, False])
async def test_dumps_do_not_take_a_refused_postgres_image(has_server: bool) -> None:
    cluster = await add_schedule()
    objects = cluster.server.objects
    if not has_server:
        del objects[k.STATEFUL_SET, "eth-postgres"]
    managed = {"managed": {"image": "postgres:18"}}
    cluster.server.change(k.NETWORK, "eth", spec={"postgres": managed})
    assert (await cluster.reconcile(2)).is_stalled
    assert len(list_first_dumps(cluster)) == has_server
    assert "postgres:18" not in str([objects[key] for key in objects if "Job" in key[0].kind])
