"""Deleting a network under each deletion policy, and adopting its retained objects."""

from __future__ import annotations

from typing import Any

import pytest

from gossip_price_operator.model.names import STOPPED_EDIT
from gossip_price_operator.resources.metadata import RETAINED
from support.kube.kube_api import OWN, Api, eventually, get_condition
from support.kube.kube_cluster import Cluster
from support.kube.kube_kubelet import Kubelet
from support.kube.kube_networks import make_network, wait_condition, wait_ready
from support.kube.kube_operator import Operator


async def list_left(api: Api) -> set[str]:
    """Return the network's objects that still exist and are not being deleted."""
    return {
        f"{plural}/{found['metadata']['name']}"
        for plural in OWN
        for found in await api.list(plural)
        if found["metadata"]["name"].startswith("eth-")
        and not found["metadata"].get("deletionTimestamp")
    }


async def list_claim_uids(api: Api) -> set[str]:
    return {found["metadata"]["uid"] for found in await api.list("persistentvolumeclaims")}


async def wait_left(api: Api, expected: set[str]) -> None:
    async def is_left() -> bool:
        return await list_left(api) == expected

    try:
        await eventually("only retained objects remain", is_left, 60)
    except AssertionError:
        assert await list_left(api) == expected
        raise


async def test_deletion_without_operator_retains_keys_and_data_for_adoption(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    await api.create("pricenetworks", make_network())
    await wait_ready(cluster, api)
    file = (await api.get("configmaps", "eth-epochs"))["data"]
    password = (await api.get("secrets", "eth-postgres"))["data"]
    keys: dict[str, Any] = {
        f"eth-node-{number}": (await api.get("secrets", f"eth-node-{number}"))["data"]
        for number in range(4)
    }
    network_id = (await api.get("pricenetworks", "eth"))["status"]["networkId"]
    await operator.stop()
    await cluster.kubectl(
        "delete", "-n", api.namespace, "pn", "eth", "--cascade=background", "--timeout=20s"
    )
    await wait_left(
        api,
        {
            *(f"secrets/{name}" for name in keys),
            "secrets/eth-bootstrap-0",
            "secrets/eth-postgres",
            "configmaps/eth-epochs",
            "configmaps/eth-network",
            "persistentvolumeclaims/eth-postgres",
            *(f"persistentvolumeclaims/{name}" for name in keys),
        },
    )
    claims = await list_claim_uids(api)

    await operator.start()
    await api.create("pricenetworks", make_network())
    network = await wait_ready(cluster, api)
    assert network["status"]["networkId"] == network_id
    assert get_condition(network, "Ready")["reason"] == "Ready"
    assert (await api.get("configmaps", "eth-epochs"))["data"].keys() == file.keys()
    assert (await api.get("secrets", "eth-postgres"))["data"] == password
    for name, held in keys.items():
        assert (await api.get("secrets", name))["data"] == held
    assert await list_claim_uids(api) == claims


async def test_recreated_network_keeps_its_stop_until_it_is_forced(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    await api.create("pricenetworks", make_network())
    await wait_ready(cluster, api)
    kubelet.moving_text = "99999"
    pairs = [{"name": "ETH-USD", "maxPrice": 99999}]
    await api.change("pricenetworks", "eth", {"spec": {"pairs": pairs}})
    await wait_condition(api, "Stalled", "True", "RolloutStopped")
    kubelet.started.clear()

    # The operator runs throughout, and can find Deployments that await garbage collection.
    await cluster.kubectl("delete", "-n", api.namespace, "pn", "eth", "--timeout=20s")
    await api.create("pricenetworks", make_network(pairs=pairs))

    async def has_no_nodes() -> bool:
        return not await api.list_names("deployments")

    await eventually("the nodes are deleted", has_no_nodes, 60)
    await wait_condition(api, "PostgresReady", "True")
    message = (await wait_condition(api, "Stalled", "True", "RolloutStopped"))["message"]
    assert "moved a price too far after a change to the limits of ETH-USD" in message
    assert not [name for name in kubelet.started if "-node-" in name]

    await cluster.kubectl(*message.rpartition("continue with kubectl ")[2].split())
    await wait_ready(cluster, api)
    for name in ("eth-epochs", "eth-network"):
        assert STOPPED_EDIT not in (await api.get("configmaps", name))["metadata"]["annotations"]


async def test_deletion_policy_delete_removes_everything(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    # Changing the policy later also applies to objects that were created as retained.
    await api.create("pricenetworks", make_network(interval="24h"))
    await wait_ready(cluster, api)
    await api.change("pricenetworks", "eth", {"spec": {"deletionPolicy": "Delete"}})

    async def are_owned() -> bool:
        return all(
            found["metadata"].get("ownerReferences")
            for found in await api.list("secrets")
            if found["metadata"]["name"].startswith("eth-")
        )

    await eventually("the keys have an owner", are_owned)
    await wait_ready(cluster, api)
    await operator.stop()
    await cluster.kubectl("delete", "-n", api.namespace, "pn", "eth", "--timeout=20s")
    await wait_left(api, set())


async def test_changing_policy_to_retain_removes_owner_references(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    await api.create("pricenetworks", make_network(interval="24h", deletionPolicy="Delete"))
    await wait_ready(cluster, api)
    await api.change("pricenetworks", "eth", {"spec": {"deletionPolicy": "Retain"}})

    async def are_free() -> bool:
        return not any(
            found["metadata"].get("ownerReferences")
            for found in await api.list("secrets")
            if found["metadata"]["name"].startswith("eth-")
        )

    await eventually("the keys have no owner", are_free)


@pytest.mark.long
async def test_journals_follow_the_policy_also_while_scaled_down(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    await api.create("pricenetworks", make_network(count=5, deletionPolicy="Delete"))
    await wait_ready(cluster, api)
    claims = await list_claim_uids(api)

    # The last step removes an owner that was added while the claim was not applied.
    for count, policy in ((4, "Delete"), (4, "Retain"), (4, "Delete"), (5, "Retain")):
        spec = {"nodes": {"count": count}, "deletionPolicy": policy}
        await api.change("pricenetworks", "eth", {"spec": spec})
        await wait_ready(cluster, api)
        assert ("eth-node-4" in await api.list_names("deployments")) == (count == 5)
        for found in await api.list("persistentvolumeclaims"):
            metadata = found["metadata"]
            assert bool(metadata.get("ownerReferences")) == (policy == "Delete")
            assert (RETAINED.items() <= metadata["annotations"].items()) == (policy == "Retain")
    assert await list_claim_uids(api) == claims


async def test_postgres_image_of_other_major_version_is_rejected(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    await api.create("pricenetworks", make_network(interval="24h"))
    await wait_ready(cluster, api)
    image = {"postgres": {"managed": {"image": "postgres:18"}}}
    await api.change("pricenetworks", "eth", {"spec": image})
    condition = await wait_condition(api, "Stalled", "True", "PostgresVersionDiffers")
    assert "postgres:18" in condition["message"]
    assert "remedy" in condition["message"]
    database = await api.get("statefulsets", "eth-postgres")
    assert database["spec"]["template"]["spec"]["containers"][0]["image"] == "postgres:17"
