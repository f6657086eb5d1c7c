"""A pod that cannot run is not blamed on the database, a volume, a signer or a NetworkPolicy."""

from __future__ import annotations

import base64

import pytest

from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.workloads import read_workload
from gossip_price_operator.model.conditions import Cause
from gossip_price_operator.model.values import Manifest, Observed
from gossip_price_operator.status.postgres import check_postgres
from support.kube.fake_api_server import FakeCluster
from support.kube.operator_cases import make_inputs

MISLEADING = "signer certificate: name resolution timeout: journal: No space left on device"
IMAGE = "spec.nodes.image"
DESCRIBE = "kubectl describe"


def make_waiting(reason: str) -> Manifest:
    state = {"waiting": {"reason": reason, "message": MISLEADING}}
    return {"containerStatuses": [{"name": "migrate", "state": state}]}


def make_exited(reason: str, log: str, name: str = "migrate") -> Manifest:
    state = {"terminated": {"exitCode": 1, "reason": reason, "message": log}}
    key = "initContainerStatuses" if name == "init" else "containerStatuses"
    return {key: [{"name": name, "state": state}]}


UNSCHEDULABLE = {"type": "PodScheduled", "status": "False", "reason": "Unschedulable"}
FAILURES = [
    (make_waiting("ErrImagePull"), IMAGE),
    (make_waiting("ErrImageNeverPull"), IMAGE),
    (make_waiting("InvalidImageName"), IMAGE),
    (make_exited("StartError", 'exec: "migrate": executable file not found in $PATH'), IMAGE),
    (make_exited("Error", "exec /opt/gossip-price/bin/gossip-price: exec format error"), IMAGE),
    (make_exited("Error", "/docker-entrypoint.sh: 47: exec: migrate: not found"), IMAGE),
    ({"conditions": [{**UNSCHEDULABLE, "message": "node.kubernetes.io/unreachable"}]}, "scheduler"),
    (make_exited("OOMKilled", ""), "spec.migration.resources"),
    (make_waiting("CreateContainerConfigError"), DESCRIBE),
    (make_waiting("ReasonOfALaterKubernetes"), DESCRIBE),
    (make_exited("Error", MISLEADING, "init"), DESCRIBE),
    ({"phase": "Failed", "reason": "Evicted", "message": MISLEADING}, DESCRIBE),
]


async def start_migration() -> tuple[FakeCluster, Manifest]:
    """Return a network with an external database, and its unfinished migration Job."""
    cluster = FakeCluster({"postgres": {"external": {"secretName": "db"}}})
    url = base64.b64encode(b"postgresql://w@db/prices").decode()
    cluster.server.change(k.SECRET, "db", data={"url": url})
    await cluster.start()
    (name,) = cluster.server.find(k.JOB)
    cluster.down.add(name)
    job = cluster.server.objects[k.JOB, name]
    job["status"] = {}
    return cluster, job


async def set_pod_status(cluster: FakeCluster, job: Manifest, status: Manifest) -> None:
    labels = job["spec"]["template"]["metadata"]["labels"]
    labels = {**labels, "batch.kubernetes.io/job-name": job["metadata"]["name"]}
    cluster.server.change(k.POD, "pod", metadata={"name": "pod", "labels": labels})
    cluster.server.objects[k.POD, "pod"]["status"] = status
    await cluster.reconcile()


def check_remedy(cluster: FakeCluster, remedy: str) -> None:
    for name in ("Ready", "PostgresReady"):
        assert cluster.conditions[name]["reason"] == "MigrationFailing"
        message = cluster.conditions[name]["message"]
        assert remedy in message.partition("remedy:")[2]
        assert "database" not in message
        assert "NetworkPolic" not in message


async def test_migration_blames_the_database_only_if_it_ran() -> None:
    cluster, job = await start_migration()
    for status, remedy in FAILURES:
        await set_pod_status(cluster, job, status)
        check_remedy(cluster, remedy)

    log = f"gossip-price migrate: {'long ' * 50}did not respond within 5 s"
    await set_pod_status(cluster, job, make_exited("Error", log))
    assert "NetworkPolicy eth-allow-postgres" in cluster.conditions["Ready"]["message"]


async def test_refused_migration_pod_is_not_blamed_on_the_database() -> None:
    cluster, job = await start_migration()
    for error in ("exceeded quota: pods", f'failed calling webhook "a": {MISLEADING}'):
        about = {"uid": job["metadata"]["uid"]}
        message = f"Error creating: {error}"
        cluster.server.change(k.EVENT, "refusal", involvedObject=about, message=message)
        await cluster.reconcile()
        check_remedy(cluster, "quotas and admission policies")


@pytest.mark.parametrize("status", [status for status, _ in FAILURES])
def test_other_workloads_get_no_cause_from_the_words_of_kubernetes(status: Manifest) -> None:
    live = {"metadata": {}, "spec": {"template": {"spec": {"containers": [{}]}}}}
    workload = read_workload(live, [{"metadata": {}, "status": status}])
    assert not workload.cause & (Cause.SIGNER | Cause.BLOCKED | Cause.DNS | Cause.JOURNAL_FULL)

    spec = make_inputs({"postgres": {"managed": {"parameters": {"work_mem": "1GB"}}}}).spec
    condition = check_postgres(spec, Observed(postgres=workload), {})
    assert condition.reason == "NotReady"
    assert ("parameters" in condition.message) == ("OOMKilled" in condition.message)
