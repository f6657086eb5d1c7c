"""The operator reverts drift, and reports lost objects that it cannot recreate."""

from __future__ import annotations

import asyncio
import base64
from functools import partial
from typing import Any

import pytest

from support.kube.kube_api import Api, Object, eventually
from support.kube.kube_cluster import Cluster, format_write
from support.kube.kube_kubelet import Kubelet, stop_task
from support.kube.kube_networks import make_network, wait_condition, wait_ready
from support.kube.kube_operator import Operator


async def test_deleted_objects_are_recreated(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    async def is_back(plural: str, name: str, gone: str) -> bool:
        found = await api.find(plural, name)
        return found is not None and found["metadata"]["uid"] != gone

    await api.create("pricenetworks", make_network())
    await wait_ready(cluster, api)
    for plural, name in [
        ("services", "eth-nodes"),
        ("services", "eth-bootstrap"),
        ("poddisruptionbudgets", "eth-nodes"),
        ("configmaps", "eth-network"),
        ("deployments", "eth-node-2"),
        ("statefulsets", "eth-bootstrap"),
    ]:
        gone = (await api.get(plural, name))["metadata"]["uid"]
        await api.delete(plural, name)
        await eventually(f"{plural} {name} is back", partial(is_back, plural, name, gone))
        await wait_ready(cluster, api)


async def test_manual_edits_are_reverted(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    await api.create("pricenetworks", make_network())
    await wait_ready(cluster, api)
    label = "app.kubernetes.io/component"
    edits: list[tuple[str, str, Object]] = [
        ("services", "eth-nodes", {"spec": {"selector": {label: "other"}}}),
        ("secrets", "eth-node-1", {"metadata": {"labels": {label: None}}}),
        ("secrets", "eth-node-2", {"metadata": {"labels": {"app.kubernetes.io/instance": None}}}),
        ("configmaps", "eth-network", {"data": {"network.json": "{}"}}),
        ("deployments", "eth-node-0", {"spec": {"replicas": 0}}),
    ]
    right = {
        (plural, name): select(await api.get(plural, name), edit) for plural, name, edit in edits
    }
    for plural, name, edit in edits:
        await api.change(plural, name, edit)

    async def find_wrong() -> list[str]:
        return [
            f"{plural}/{name}"
            for plural, name, edit in edits
            if select(await api.get(plural, name), edit) != right[plural, name]
        ]

    async def is_right() -> bool:
        return not await find_wrong()

    await eventually("all edits are reverted", is_right)


def select(found: Any, edit: Any) -> Any:
    """Return the fields of an object that an edit touches."""
    if not isinstance(edit, dict):
        return found
    return {key: select((found or {}).get(key), inner) for key, inner in edit.items()}


async def test_edited_pod_templates_are_restored(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    await api.create("pricenetworks", make_network())
    await wait_ready(cluster, api)
    image = {"containers": [{"name": "node", "image": "evil/node:1"}]}
    for number in range(2):
        response = await api.client.patch(
            api.path("deployments", f"eth-node-{number}"),
            json={"spec": {"template": {"spec": image}}},
            headers={"Content-Type": "application/strategic-merge-patch+json"},
        )
        assert response.status_code == 200, response.text

    async def are_right() -> bool:
        images = {
            deployment["spec"]["template"]["spec"]["containers"][0]["image"]
            for deployment in await api.list("deployments")
        }
        return images == {"gossip-price/node:1"}

    await eventually("the images are restored", are_right)
    await wait_ready(cluster, api)


@pytest.mark.long
async def test_deleted_key_secret_is_reported_while_other_repairs_continue(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    await api.create("pricenetworks", make_network(interval="24h"))
    await wait_ready(cluster, api)
    secret = await api.get("secrets", "eth-node-3")
    before = await api.snapshot()
    await api.delete("secrets", "eth-node-3")
    condition = await wait_condition(api, "Stalled", "True", "IdentityMissing")
    assert "eth-node-3" in condition["message"]
    assert "remedy" in condition["message"]
    await operator.kill()
    await operator.start()
    await operator.wait_alive()
    await api.delete("services", "eth-nodes")

    async def is_back() -> bool:
        return await api.find("services", "eth-nodes") is not None

    await eventually("the Service is back", is_back)
    await wait_condition(api, "Stalled", "True", "IdentityMissing")
    after = await api.snapshot()
    del before["secrets/eth-node-3"], before["services/eth-nodes"], after["services/eth-nodes"]
    assert after == before
    kept = {
        key: value
        for key, value in secret["metadata"].items()
        if key in ("name", "labels", "annotations")
    }
    await api.create("secrets", {**secret, "metadata": kept})
    await wait_ready(cluster, api)


async def test_lost_passwords_are_regenerated_and_postgres_restarts(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    await api.create("pricenetworks", make_network(interval="24h"))
    await wait_ready(cluster, api)
    before = await api.get("pods", "eth-postgres-0")
    await api.delete("secrets", "eth-postgres")

    async def is_another() -> bool:
        pod = await api.find("pods", "eth-postgres-0")
        return pod is not None and pod["metadata"]["uid"] != before["metadata"]["uid"]

    await eventually("the database has started again", is_another)
    assert await api.find("secrets", "eth-postgres") is not None
    await wait_ready(cluster, api)


@pytest.mark.long
async def test_lost_epoch_record_is_reported_and_not_recreated(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    await api.create("pricenetworks", make_network(interval="24h"))
    await wait_ready(cluster, api)
    await operator.stop()
    for name in ("eth-network", "eth-epochs"):
        await api.delete("configmaps", name)
    await operator.start()
    condition = await wait_condition(api, "Stalled", "True", "RecordMissing")
    assert "restore" in condition["message"]
    assert await api.list_names("configmaps") <= {"kube-root-ca.crt"}


async def test_unmanaged_object_is_not_adopted(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    theirs = {"metadata": {"name": "eth-nodes"}, "spec": {"ports": [{"port": 80}]}}
    made = await api.create("services", theirs)
    await api.create("pricenetworks", make_network(interval="24h"))
    condition = await wait_condition(api, "Stalled", "True", "NameTaken")
    assert "Service eth-nodes" in condition["message"]
    assert (await api.get("services", "eth-nodes"))["spec"] == made["spec"]
    await api.delete("services", "eth-nodes")
    await wait_ready(cluster, api)


async def test_keys_are_distinct_and_immutable(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    await api.create("pricenetworks", make_network(interval="24h"))
    await wait_ready(cluster, api)
    keys = set()
    for number in range(4):
        secret = await api.get("secrets", f"eth-node-{number}")
        assert secret["immutable"] is True
        keys |= {base64.b64decode(value) for value in secret["data"].values()}
    assert len(keys) == 8
    changed = await api.patch("secrets", "eth-node-0", {"data": {"signing.key": "AA=="}})
    assert changed.status_code == 422


async def test_server_side_apply_preserves_fields_of_other_managers(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    await api.create("pricenetworks", make_network(interval="24h"))
    await wait_ready(cluster, api)
    theirs = {"metadata": {"annotations": {"mesh/injected": "1"}}, "spec": {"minReadySeconds": 7}}
    await api.change("deployments", "eth-node-0", theirs)
    image = {"spec": {"nodes": {"image": "gossip-price/node:2"}}}
    await api.change("pricenetworks", "eth", image)
    await wait_ready(cluster, api)
    changed = await api.get("deployments", "eth-node-0")
    assert changed["metadata"]["annotations"]["mesh/injected"] == "1"
    assert changed["spec"]["minReadySeconds"] == 7
    assert "node:2" in changed["spec"]["template"]["spec"]["containers"][0]["image"]
    applied = 0
    # This annotation is patched, so that no apply of any release removes it.
    history = {"f:metadata": {"f:annotations": {"f:gossip-price.io/history": {}}}}
    for plural in ("deployments", "statefulsets", "services", "configmaps", "networkpolicies"):
        for found in await api.list(plural):
            ours = {
                entry["operation"]
                for entry in found["metadata"]["managedFields"]
                if entry["manager"] == "gossip-price-operator" and entry["fieldsV1"] != history
            }
            assert ours <= {"Apply"}, found["metadata"]["name"]
            applied += len(ours)
    assert applied > 10


@pytest.mark.long
async def test_contested_object_is_reported_and_retried_with_backoff(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    await api.create("pricenetworks", make_network(interval="24h"))
    await wait_ready(cluster, api)
    theirs = {"metadata": {"labels": {"app.kubernetes.io/component": "mesh"}}}
    undone = 0

    async def keep_overwriting() -> None:
        """Act as another controller that immediately overwrites one of the operator's fields."""
        nonlocal undone
        while True:
            live = await api.get("services", "eth-nodes")
            if select(live, theirs) != theirs:
                await api.change("services", "eth-nodes", theirs)
                undone += 1
            await asyncio.sleep(0.05)

    overwriting = asyncio.create_task(keep_overwriting())
    condition = await wait_condition(api, "Stalled", "True", "Contested")
    assert "Service eth-nodes" in condition["message"]
    assert "remedy" in condition["message"]

    async def has_retried_after_backoff() -> bool:
        return undone >= 6

    await eventually("the operator retries after the first backoff", has_retried_after_backoff)
    wrote = [format_write(entry) for entry in cluster.read_audit("operator", api.namespace)]
    applied = wrote.count("patch services eth-nodes")
    assert applied <= 8  # the creation, four immediate retries, then after 5, 10 and 20 s
    before = sum("pricenetworks/status" in write for write in wrote)
    await asyncio.sleep(4)  # reconciliations during the backoff must not write
    wrote = [format_write(entry) for entry in cluster.read_audit("operator", api.namespace)]
    assert wrote.count("patch services eth-nodes") == applied
    assert sum("pricenetworks/status" in write for write in wrote) == before
    await stop_task(overwriting)

    async def is_ours_again() -> bool:
        return bool(select(await api.get("services", "eth-nodes"), theirs) != theirs)

    await eventually("the label is restored after the other controller stops", is_ours_again)
