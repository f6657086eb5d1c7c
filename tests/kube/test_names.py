"""Networks with similar names, or in different namespaces, do not interfere."""

from __future__ import annotations

import pytest

from support.kube.kube_api import Api, eventually
from support.kube.kube_cluster import Cluster
from support.kube.kube_kubelet import Kubelet
from support.kube.kube_networks import make_network, wait_ready
from support.kube.kube_operator import Operator

LONG = "a" * 60


async def test_networks_with_long_or_similar_names_coexist(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    listed = ["eth", "eth-node-1", f"{LONG}-b1", f"{LONG}-b2"]
    for name in listed:
        await api.create("pricenetworks", make_network(name, interval="24h", count=3))
    for name in listed:
        await wait_ready(cluster, api, name)
    owners: dict[str, set[str]] = {}
    for deployment in await api.list("deployments"):
        (owner,) = deployment["metadata"]["ownerReferences"]
        owners.setdefault(owner["name"], set()).add(deployment["metadata"]["name"])
    assert {name: len(found) for name, found in owners.items()} == dict.fromkeys(listed, 3)
    ids = {(await api.get("pricenetworks", name))["status"]["networkId"] for name in listed}
    assert len(ids) == len(listed)


@pytest.mark.usefixtures("no_other_networks")
@pytest.mark.parametrize("is_all", [True, False], ids=["all", "two"])
async def test_operator_manages_same_name_in_two_namespaces(
    cluster: Cluster, api: Api, kubelet: Kubelet, is_all: bool
) -> None:
    other = Api(api.client, f"{api.namespace}-b")
    body = {"metadata": {"name": other.namespace}}
    response = await api.client.post("/api/v1/namespaces", json=body)
    assert response.status_code == 201, response.text
    operator = Operator(cluster, api.namespace)
    watched = "" if is_all else f"{api.namespace},{other.namespace}"
    await operator.start(GPO_NAMESPACES=watched)
    try:
        await api.create("pricenetworks", make_network(interval="24h"))
        await other.create("pricenetworks", make_network(interval="24h", count=3))
        await wait_ready(cluster, api)

        async def has_both() -> bool:
            return len(await other.list("deployments")) == 3

        await eventually("the other namespace has its nodes", has_both)
        assert len(await api.list("deployments")) == 4
    finally:
        await operator.stop()
        await other.delete("pricenetworks", "eth")
        await api.delete("pricenetworks", "eth")


async def test_unwatched_namespace_is_ignored(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    other = Api(api.client, f"{api.namespace}-b")
    body = {"metadata": {"name": other.namespace}}
    await api.client.post("/api/v1/namespaces", json=body)
    await other.create("pricenetworks", make_network(interval="24h"))
    await api.create("pricenetworks", make_network(interval="24h"))
    await wait_ready(cluster, api)
    assert cluster.read_audit("operator", other.namespace) == []
    await other.delete("pricenetworks", "eth")
