"""A PriceNetwork never silently becomes a different network."""

from __future__ import annotations

from copy import deepcopy
from typing import Any

import pytest

from gossip_price.spec.parse import make_network_file
from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.kube import Kind, UnreachableError
from gossip_price_operator.model import names
from gossip_price_operator.resources.network_file import FILE_KEY
from support.kube.fake_api_server import FakeCluster
from support.kube.key_cases import make_key_secret
from support.kube.operator_cases import NETWORK_ID, START, make_identity, make_inputs, make_raw

ID = "0x" + NETWORK_ID.hex()
OTHER = "0x" + "ab" * 32
SHARED = {"documentRef": {"name": "shared"}}


def get_id(cluster: FakeCluster) -> str | None:
    found: str | None = cluster.server.objects[k.NETWORK, "eth"]["status"].get("networkId")
    return found


def keep_only(cluster: FakeCluster, *kinds: Kind) -> None:
    objects = cluster.server.objects
    cluster.server.objects = {key: live for key, live in objects.items() if key[0] in kinds}


async def check_stalls(cluster: FakeCluster, reason: str, text: str) -> None:
    """Check that the network stalls, and that only its status and events are written."""
    cluster.server.writes.clear()
    await cluster.reconcile(2)
    stalled = cluster.conditions["Stalled"]
    assert (stalled["status"], stalled["reason"]) == ("True", reason)
    assert text in stalled["message"]
    assert "remedy" in stalled["message"]
    assert {write.split()[-2] for write in cluster.server.writes} <= {"PriceNetwork", "Event"}


def supply(cluster: FakeCluster, network_id: bytes = NETWORK_ID) -> None:
    members = [make_identity(number).member for number in range(4)]
    file = make_network_file(make_inputs().spec, members, network_id=network_id, start=START)
    cluster.server.change(k.CONFIG_MAP, "shared", data={FILE_KEY: file.encode().decode()})


@pytest.mark.parametrize("spec", [{}, SHARED])
async def test_expected_network_without_epochs_creates_nothing(spec: dict[str, Any]) -> None:
    await check_stalls(FakeCluster({"networkId": ID, **spec}), "RecordMissing", ID)


async def test_restored_objects_end_the_stall() -> None:
    old = FakeCluster()
    await old.start()
    keep_only(old, k.NETWORK, k.SECRET, k.CONFIG_MAP)
    cluster = FakeCluster({"networkId": "0x" + str(get_id(old))[2:].upper()})
    await check_stalls(cluster, "RecordMissing", "remove spec.networkId")
    cluster.server.objects = old.server.objects | cluster.server.objects
    await cluster.start()
    assert get_id(cluster) == get_id(old)


async def test_another_id_in_the_spec_changes_nothing() -> None:
    cluster = FakeCluster()
    await cluster.start()
    cluster.server.change(k.NETWORK, "eth", spec={"networkId": OTHER, "nodes": {"count": 5}})
    await check_stalls(cluster, "NetworkIdDiffers", str(get_id(cluster)))


async def test_supplied_file_needs_the_expected_id_and_existing_keys() -> None:
    cluster = FakeCluster({"networkId": ID, **SHARED})
    supply(cluster, bytes.fromhex(OTHER[2:]))
    await check_stalls(cluster, "NetworkIdDiffers", OTHER)
    supply(cluster)
    await check_stalls(cluster, "IdentityMissing", "eth-node-0")
    for number in range(4):
        cluster.server.put(make_key_secret(f"eth-node-{number}", number), manager="kubectl")
    await cluster.start()
    assert get_id(cluster) == ID


async def test_status_remembers_the_network_after_all_its_objects_are_lost() -> None:
    cluster = FakeCluster()
    other = FakeCluster()
    await cluster.start()
    await other.start()
    known = str(get_id(cluster))
    keep_only(cluster, k.NETWORK)
    await check_stalls(cluster, "RecordMissing", known)
    keep_only(other, k.SECRET, k.CONFIG_MAP)
    cluster.server.objects |= other.server.objects
    await check_stalls(cluster, "NetworkIdDiffers", known)
    record = other.server.objects[k.CONFIG_MAP, "eth-epochs"]
    found = record["metadata"]["annotations"][names.NETWORK_ID]
    cluster.server.change(k.NETWORK, "eth", spec={"networkId": found})
    await cluster.start()
    assert get_id(cluster) == found


@pytest.mark.parametrize(
    ("kind", "text"),
    [(k.SECRET, "Secret eth-node-0, eth-node-1"), (k.VOLUME_CLAIM, "Claim eth-postgres")],
)
async def test_retained_objects_without_their_record_stall(kind: Kind, text: str) -> None:
    cluster = FakeCluster()
    await cluster.start()
    keep_only(cluster, kind)
    cluster.server.put(make_raw(), manager="kubectl")
    await check_stalls(cluster, "RecordMissing", text)
    keep_only(cluster, k.NETWORK)
    await cluster.start()


@pytest.mark.parametrize("is_restored", [False, True])
async def test_epochs_that_await_garbage_collection(is_restored: bool) -> None:
    """A deleted network's epochs are not adopted, but a restored copy shows what the user wants."""
    spec = {"deletionPolicy": "Delete"}
    cluster = FakeCluster(spec)
    raw = make_raw(spec=spec)
    await cluster.start()
    deleted = get_id(cluster)
    keep_only(cluster, k.CONFIG_MAP)
    for live in cluster.server.objects.values() if is_restored else ():
        live["metadata"]["managedFields"] = [{"manager": "kubectl-create"}]
    cluster.server.put({**raw, "metadata": {**raw["metadata"], "uid": "new"}}, manager="kubectl")
    if is_restored:
        await cluster.reconcile()
        keep_only(cluster, k.NETWORK)
        await check_stalls(cluster, "RecordMissing", str(deleted))
    else:
        await check_stalls(cluster, "DeletionPending", "eth-epochs")
        keep_only(cluster, k.NETWORK)
        await cluster.start()
        assert get_id(cluster) not in (None, deleted)


@pytest.mark.parametrize("crash", ["eth-node-2", "eth-postgres", "eth-epochs", "eth-network"])
async def test_crash_between_the_first_writes_recovers(crash: str) -> None:
    cluster = FakeCluster()
    cluster.server.refuse = lambda _verb, _kind, name: (
        UnreachableError("write", 0, "no response") if name == crash else None
    )
    with pytest.raises(UnreachableError):
        await cluster.reconcile()
    first = deepcopy(cluster.server.objects[k.SECRET, "eth-node-0"])
    cluster.server.refuse = lambda *_: None
    await cluster.start()
    assert get_id(cluster) == first["metadata"]["annotations"][names.NETWORK_ID]
