"""Scaling a network up and down preserves its quorum and its nodes' keys."""

from __future__ import annotations

import json

from support.kube.kube_api import Api, eventually
from support.kube.kube_cluster import Cluster
from support.kube.kube_kubelet import Kubelet
from support.kube.kube_networks import make_network, wait_condition, wait_ready
from support.kube.kube_operator import Operator


async def read_file(api: Api) -> dict[str, object]:
    data = (await api.get("configmaps", "eth-network"))["data"]
    file: dict[str, object] = json.loads(data["network.json"])
    return file


async def test_scaling_down_and_up_reuses_keys(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    await api.create("pricenetworks", make_network(interval="2s"))
    await wait_ready(cluster, api)
    kubelet.active_history.clear()
    await cluster.kubectl("scale", "-n", api.namespace, "pn/eth", "--replicas=6")
    network = await wait_ready(cluster, api, timeout_s=90)
    assert network["status"]["epoch"]["members"] == 6
    identity = (await api.get("secrets", "eth-node-5"))["data"]

    await cluster.kubectl("scale", "-n", api.namespace, "pn/eth", "--replicas=4")
    network = await wait_ready(cluster, api, timeout_s=90)
    assert network["status"]["epoch"]["members"] == 4
    assert await api.list_names("deployments") == {f"eth-node-{number}" for number in range(4)}
    assert (await api.get("secrets", "eth-node-5"))["data"] == identity
    assert "eth-node-5" in await api.list_names("persistentvolumeclaims")

    await cluster.kubectl("scale", "-n", api.namespace, "pn/eth", "--replicas=6")
    network = await wait_ready(cluster, api, timeout_s=90)
    assert (await api.get("secrets", "eth-node-5"))["data"] == identity
    # The running members always formed a quorum of the active epoch.
    short = [seen for seen in kubelet.active_history if seen[0] < seen[1]]
    assert short == []
    # None of the original nodes restarted.
    for number in range(4):
        assert kubelet.started.count(f"eth-node-{number}") == 1


async def test_unready_new_node_does_not_become_member(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    await api.create("pricenetworks", make_network(interval="2s"))
    await wait_ready(cluster, api)
    kubelet.is_paused = True
    await cluster.kubectl("scale", "-n", api.namespace, "pn/eth", "--replicas=5")

    async def is_made() -> bool:
        return "eth-node-4" in await api.list_names("deployments")

    await eventually("the new node's Deployment exists", is_made)
    condition = await wait_condition(api, "Reconciling", "True")
    assert "node 4" in condition["message"]
    file = await read_file(api)
    epochs = file["epochs"]
    peers = file["peers"]
    assert isinstance(epochs, list)
    assert isinstance(peers, dict)
    assert len(epochs) == 1
    assert len(peers["admitted"]) == 1
    kubelet.is_paused = False
    await wait_ready(cluster, api, timeout_s=90)


async def test_node_count_too_small_for_quorum_is_rejected(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    await api.create("pricenetworks", make_network(interval="24h"))
    await wait_ready(cluster, api)
    before = await api.snapshot()
    response = await api.patch("pricenetworks", "eth", {"spec": {"nodes": {"count": 2}}})
    if response.status_code == 200:  # if the CRD accepts it, the operator must reject it
        condition = await wait_condition(api, "Stalled", "True", "InvalidSpec")
        assert "spec.nodes.count" in condition["message"]
    else:
        assert response.status_code == 422, response.text
    assert await api.snapshot() == before
