"""Volumes that are full, resized, or larger than the spec."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from gossip_price_operator.cluster import kube as k
from support.kube.fake_api_server import FakeCluster
from support.kube.operator_cases import make_health

NAME = "eth-postgres"
PENDING = {"conditions": [{"type": "FileSystemResizePending", "status": "True"}]}
FAILED = {"conditions": [{"type": "ControllerResizeError", "status": "True", "message": "quota"}]}
INFEASIBLE = {"allocatedResourceStatuses": {"storage": "ControllerResizeInfeasible"}}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("size", "requested", "capacity", "status", "result", "message"),
    [
        ("20Gi", "10Gi", "10Gi", {}, "20Gi", "is growing to 20Gi; if this lasts, run kubectl"),
        ("20Gi", "20Gi", "10Gi", PENDING, "20Gi", "delete the pod that mounts it"),
        ("20Gi", "20Gi", "10Gi", FAILED, "20Gi", "cannot grow to 20Gi (quota)"),
        ("20Gi", "900Ti", "10Gi", INFEASIBLE, "20Gi", "cannot grow to 20Gi"),
        ("10Gi", "50Gi", "50Gi", {}, "50Gi", "keeps its 50Gi, which exceeds the spec"),
        ("20Gi", "50Gi", "10Gi", {}, "50Gi", "is growing to 50Gi"),
        ("50Mi", "10Gi", "10Gi", {}, "10Gi", "holds at least 30 days; volume eth-postgres keeps"),
        ("20Gi", "10Gi", "100Gi", {}, "10Gi", "holds at least 30 days"),
    ],
)
async def test_claim_grows_to_the_spec_and_never_shrinks(
    size: str, requested: str, capacity: str, status: dict[str, Any], result: str, message: str
) -> None:
    cluster = FakeCluster()
    await cluster.start()
    cluster.server.change(
        k.VOLUME_CLAIM,
        NAME,
        spec={"resources": {"requests": {"storage": requested}}},
        status={"phase": "Bound", "capacity": {"storage": capacity}, **status},
    )
    storage = {"postgres": {"managed": {"storage": {"size": size}}}}
    cluster.server.change(k.NETWORK, "eth", spec=storage)
    assert (await cluster.reconcile(2)).is_ready
    claim = cluster.server.objects[k.VOLUME_CLAIM, NAME]
    assert claim["spec"]["resources"]["requests"]["storage"] == result
    assert message in cluster.conditions["StorageSufficient"]["message"]


async def test_one_node_that_finds_the_database_full_is_enough() -> None:
    cluster = FakeCluster()
    await cluster.start()
    problem = 'SQLSTATE 53100: could not extend file "base/16387/16410": No space left on device'
    cluster.health[2] = make_health(cluster.now_s, store_up=False, store_problem=problem)
    await cluster.reconcile()
    assert cluster.conditions["Ready"]["reason"] == "VolumeFull"
    cluster.health.clear()
    assert (await cluster.reconcile()).is_ready


async def test_unwritable_journal_names_the_node_and_the_field() -> None:
    cluster = FakeCluster()
    await cluster.start()
    problems = {"journal": "cannot write to the journal"}
    cluster.health[1] = replace(make_health(cluster.now_s), ready=False, problems=problems)
    await cluster.reconcile()
    condition = cluster.conditions["StorageSufficient"]
    assert condition["reason"] == "JournalUnwritable"
    assert condition["message"].startswith("node 1: cannot write")
    assert "raise spec.nodes.storage.size" in condition["message"]
