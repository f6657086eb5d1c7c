"""A database whose claim or Secret is deleted, whose volume is full, or which is emptied."""

from __future__ import annotations

import shlex

import pytest

from gossip_price.core.events import Diagnostic, DiagnosticKind
from support.kube.kube_api import Api, eventually, get_condition
from support.kube.kube_cluster import Cluster
from support.kube.kube_kubelet import Kubelet
from support.kube.kube_networks import make_network, wait_condition, wait_ready
from support.kube.kube_operator import Operator

CLAIMS = "persistentvolumeclaims"
NAME = "eth-postgres"
POD = "eth-postgres-0"


async def list_warnings(api: Api) -> set[str]:
    return {one["reason"] for one in await api.list("events") if one["type"] == "Warning"}


async def wait_metric(api: Api, operator: Operator, name: str, value: int) -> None:
    series = f'gossip_price_operator_{name}{{network="{api.namespace}/eth"}}'

    async def has_value() -> bool:
        return (await operator.read_metrics()).get(series) == value

    await eventually(f"{series} is {value}", has_value)


async def test_deleted_claim_keeps_its_pod_and_its_loss_needs_an_acknowledgement(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    await api.create("pricenetworks", make_network(interval="24h"))
    await wait_ready(cluster, api)
    await api.change(CLAIMS, NAME, {"spec": {"volumeName": "pv-1"}})
    assert not {"ClaimTerminating", "HistoryLost"} & await list_warnings(api)
    server = await api.get("statefulsets", NAME)
    pod = await api.get("pods", POD)
    kubelet.started.clear()

    await api.delete(CLAIMS, NAME)
    terminating = await wait_condition(api, "ClaimsIntact", "False", "ClaimTerminating")
    assert "kubectl patch pv pv-1" in terminating["message"]
    assert "ClaimTerminating" in await list_warnings(api)
    await wait_metric(api, operator, "claim_terminating", 1)
    # Each of these would otherwise restart Postgres.
    await api.delete("secrets", NAME)
    postgres = {"managed": {"parameters": {"shared_buffers": "1GB"}}}
    await api.change("pricenetworks", "eth", {"spec": {"postgres": postgres}})
    await wait_condition(api, "Stalled", "True", "ClaimTerminating")
    assert (await api.get("statefulsets", NAME))["spec"] == server["spec"]
    assert await api.get("pods", POD) == pod

    await operator.stop()
    assert await api.find("secrets", NAME) is None
    await api.change(CLAIMS, NAME, {"metadata": {"finalizers": None}})
    await operator.start()
    await wait_condition(api, "Ready", "True", "HistoryLost")
    assert await api.find("secrets", NAME) is not None
    lost = await wait_condition(api, "HistoryIntact", "False", "HistoryLost")
    assert {"HistoryLost", "MemoryTooSmall"} <= await list_warnings(api)
    await wait_metric(api, operator, "history_lost", 1)
    await cluster.kubectl(*shlex.split(lost["message"].partition("kubectl")[2]))
    await wait_condition(api, "Ready", "True", "Ready")
    await wait_metric(api, operator, "history_lost", 0)
    assert kubelet.started == []


@pytest.mark.long
async def test_full_volume_and_deleted_secret_restart_no_node(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    growing = {"metadata": {"name": api.namespace}, "provisioner": "csi.example"}
    growing |= {"allowVolumeExpansion": True}
    classes = "/apis/storage.k8s.io/v1/storageclasses"
    (await api.client.post(classes, json=growing)).raise_for_status()
    postgres = {"managed": {"storage": {"size": "10Gi", "storageClassName": api.namespace}}}
    await api.create("pricenetworks", make_network(interval="24h", postgres=postgres))
    await wait_ready(cluster, api)
    bound = {"status": {"phase": "Bound", "capacity": {"storage": "10Gi"}}}
    await api.change(CLAIMS, NAME, bound, "status")
    pod = await api.get("pods", POD)
    secret = await api.get("secrets", NAME)
    kubelet.started.clear()

    error = 'could not extend file "base/16384/16402": No space left on device'
    for node in kubelet.nodes.values():
        node.board.observe(Diagnostic(DiagnosticKind.STORE_DOWN, reason=error))
    await wait_condition(api, "Ready", "False", "VolumeFull")
    full = await wait_condition(api, "StorageSufficient", "False", "VolumeFull")
    assert "raise spec.postgres.managed.storage.size" in full["message"]
    assert "VolumeFull" in await list_warnings(api)
    postgres = {"managed": {"storage": {"size": "20Gi"}}}
    await api.change("pricenetworks", "eth", {"spec": {"postgres": postgres}})
    await wait_condition(api, "StorageSufficient", "Unknown", "Resizing")
    await api.change(CLAIMS, NAME, {"status": {"capacity": {"storage": "20Gi"}}}, "status")
    kubelet.connect_database("eth", kubelet.stores["eth"])
    await wait_condition(api, "StorageSufficient", "True")
    assert await api.get("pods", POD) == pod

    async def has_restarted() -> bool:
        return (await api.find("pods", POD) or pod)["metadata"]["uid"] != pod["metadata"]["uid"]

    await api.delete("secrets", NAME)
    await eventually("Postgres restarts to adopt the new passwords", has_restarted)
    renewed = (await api.get("secrets", NAME))["data"]
    assert all(renewed[key] != value for key, value in secret["data"].items())
    assert get_condition(await wait_ready(cluster, api), "HistoryIntact")["status"] == "True"
    assert "HistoryLost" not in await list_warnings(api)
    assert kubelet.started == []


@pytest.mark.long
async def test_external_database_loses_its_secret_and_then_its_data(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    url = {"url": "postgresql://prices_writer:secret@database.invalid/prices"}
    secret = {"metadata": {"name": "mine"}, "stringData": url}
    await api.create("secrets", secret)
    postgres = {"external": {"secretName": "mine"}}
    await api.create("pricenetworks", make_network(interval="24h", postgres=postgres))
    await wait_ready(cluster, api)
    kubelet.started.clear()

    await api.delete("secrets", "mine")
    await wait_condition(api, "Stalled", "True", "DatabaseSecretMissing")
    await api.create("secrets", secret)
    await wait_condition(api, "Ready", "True", "Ready")
    assert kubelet.started == []

    original = kubelet.stores["eth"]
    kubelet.connect_database("eth", b"e" * 32)
    await wait_condition(api, "HistoryIntact", "False", "HistoryLost")
    kubelet.connect_database("eth", original)
    await wait_condition(api, "HistoryIntact", "True")
