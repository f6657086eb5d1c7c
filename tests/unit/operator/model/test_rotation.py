"""Key rotation needs no manual step and never takes the quorum down."""

from __future__ import annotations

import subprocess
from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from gossip_price.network.document import compute_faulty_default, compute_minimum_signers
from gossip_price.network.overlap import Quorum
from gossip_price.network.planner import plan_path
from gossip_price.spec.parse import make_network_file
from gossip_price_operator.cluster import kube as k
from gossip_price_operator.model import names
from gossip_price_operator.model.values import Manifest, MemberProblem
from gossip_price_operator.resources.journal import JOURNAL_PATH
from gossip_price_operator.resources.network_file import FILE_KEY
from support.kube.key_cases import KeyCluster
from support.kube.operator_cases import NETWORK_ID, START, make_health, make_identity, make_inputs


async def start(**spec: Any) -> KeyCluster:
    cluster = KeyCluster({"price": {"interval": "10s"}, "consensus": {"settle": "1s"}, **spec})
    await cluster.start()
    return cluster


def list_members(cluster: KeyCluster) -> set[str | None]:
    return {member.address for member in cluster.chain.newest.members}


def list_warnings(cluster: KeyCluster) -> list[str]:
    events = (cluster.server.objects[k.EVENT, name] for name in cluster.server.find(k.EVENT))
    return [event["message"] for event in events if event["type"] == "Warning"]


def lose(cluster: KeyCluster, number: int) -> None:
    for kind in (k.SECRET, k.DEPLOYMENT, k.VOLUME_CLAIM):
        del cluster.server.objects[kind, f"eth-node-{number}"]
    del cluster.server.objects[k.POD, f"eth-node-{number}-pod"]


def test_documented_spare_members_during_a_rotation() -> None:
    def count_spare(count: int) -> int:
        faulty = compute_faulty_default(count)
        members = frozenset(f"m{number}" for number in range(count))
        before = Quorum(members, compute_minimum_signers(count, faulty), faulty)
        after = Quorum(members - {"m0"} | {"new"}, before.minimum_signers, faulty)
        path = (before, *plan_path(before, after))
        return min(len(step.members - {"m0"}) - step.minimum_signers for step in path)

    assert [count_spare(count) for count in range(3, 11)] == [-1, 0, 0, 0, 1, 1, 1, 2]
    assert min(map(count_spare, range(11, 65))) == 2


def run_cleanup(pod: Manifest, folder: Path, files: Iterable[str]) -> set[str]:
    """Run a pod's init container on these files, and return those that remain."""
    for name in files:
        (folder / name).touch()
    (cleanup,) = pod["initContainers"]
    command = [part.replace(JOURNAL_PATH, str(folder)) for part in cleanup["command"]]
    subprocess.run(command, check=True)
    return {path.name for path in folder.iterdir()}


async def test_rotation_switches_the_journal_and_never_owns_the_users_secret(
    tmp_path: Path,
) -> None:
    cluster = await start(deletionPolicy="Delete")
    before = set(list_warnings(cluster))
    cluster.set_keys(cluster.add_keys(2, 20))
    assert await cluster.finish() == 0
    assert make_identity(20).address in list_members(cluster)
    assert [len(one.members) for one in cluster.chain.documents] == [4, 5, 4]
    assert set(list_warnings(cluster)) == before
    metadata = cluster.server.objects[k.SECRET, "mine-20"]["metadata"]
    assert metadata["labels"][names.INSTANCE] == "eth"
    assert "ownerReferences" not in metadata
    journal = Path(cluster.get_variables(2)["GP_JOURNAL_FILE"]).name
    kept = {journal, f"{journal}-wal", "other"}
    old = ("journal.sqlite", "journal.sqlite.reserve", "journal-0x12.sqlite-wal")
    assert run_cleanup(cluster.get_pod(2), tmp_path, (*kept, *old)) == kept
    # The volume remembers the file while the node has no Deployment.
    del cluster.server.objects[k.DEPLOYMENT, "eth-node-2"]
    await cluster.reconcile()
    assert cluster.get_variables(2)["GP_JOURNAL_FILE"].endswith(journal)


async def test_rotating_two_keys_and_restarting_at_once_keeps_the_quorum() -> None:
    cluster = await start()
    entries = [cluster.add_keys(number, 20 + number) for number in (1, 3)]
    cluster.set_keys(*entries, nodes={"restartedAt": "now"})
    assert await cluster.finish() == 0
    assert {entry["address"] for entry in entries} < list_members(cluster)


async def test_scaling_up_during_a_rotation_is_not_taken_for_a_lost_key() -> None:
    cluster = await start()
    cluster.set_keys(cluster.add_keys(2, 20))
    await cluster.reconcile(2)
    cluster.server.change(k.NETWORK, "eth", spec={"nodes": {"count": 5}})
    assert await cluster.finish() == 0
    assert len(list_members(cluster)) == 5


async def test_new_key_joins_no_epoch_until_its_node_works() -> None:
    cluster = await start()
    members = list_members(cluster)
    cluster.set_keys(cluster.add_keys(2, 20))
    await cluster.reconcile()
    cluster.down = {"eth-node-2"}
    cluster.settle()
    await cluster.reconcile(2)
    assert len(cluster.chain.documents) == 1
    budget = cluster.server.objects[k.BUDGET, "eth-nodes"]["spec"]
    assert budget["maxUnavailable"] == 0
    cluster.down = set()
    cluster.set_keys()
    await cluster.finish()
    assert (len(cluster.chain.documents), list_members(cluster)) == (1, members)


async def test_replaced_member_is_not_degraded_but_can_cost_the_quorum() -> None:
    cluster = await start(nodes={"count": 3})
    old = cluster.server.objects[k.SECRET, "eth-node-2"]["metadata"]["annotations"][names.ADDRESS]
    del cluster.server.objects[k.SECRET, "eth-node-2"]  # A lost key needs no spare member.
    cluster.down = {"eth-node-2"}
    cluster.settle()
    cluster.set_keys(cluster.add_keys(2, 20))
    await cluster.reconcile()
    cluster.down = set()
    cluster.settle()
    assert cluster.count_margin(cluster.chain.newest, set()) == -1
    silent = replace(make_health(cluster.now_s, 10), degraded=(MemberProblem(old, "is silent"),))
    cluster.health = dict.fromkeys(range(3), silent)
    await cluster.reconcile()
    assert cluster.conditions["Degraded"]["status"] == "False"
    assert "a key is being rotated" in cluster.conditions["PricesFlowing"]["message"]
    cluster.health = {}
    await cluster.finish()


@pytest.mark.parametrize(("count", "quorum"), [(1, 1), (2, 2), (3, 2), (3, 3), (4, 3), (4, 4)])
async def test_running_key_is_replaced_only_if_the_others_can_sign_the_handover(count, quorum):
    cluster = await start(nodes={"count": count}, consensus={"minimumSigners": quorum})
    entry = cluster.add_keys(0, 20)
    cluster.set_keys(entry)
    if count == quorum:
        for cluster.down in (set(), {"eth-node-0"}, set()):  # An eviction loses no key.
            cluster.settle()
            await cluster.reconcile(3)
            assert cluster.conditions["Stalled"]["reason"] == "RotationWithoutSpare"
            assert cluster.count_margin(cluster.chain.newest, set()) == 0
        cluster.set_keys(nodes={"count": 5}, consensus={"minimumSigners": 4})  # the remedy
        await cluster.finish()
        cluster.set_keys(entry)
    assert await cluster.finish() >= 0
    assert entry["address"] in list_members(cluster)


async def test_key_cannot_move_to_another_node_that_still_runs_with_it() -> None:
    cluster = await start()
    cluster.set_keys(
        {"node": 0, "secretName": "eth-node-1"}, {"node": 1, "secretName": "eth-node-0"}
    )
    await cluster.reconcile(2)
    assert cluster.conditions["Stalled"]["reason"] == "IdentityTwice"
    assert not [write for write in cluster.server.writes if "Deployment" in write]


async def test_node_leaves_together_with_its_entry() -> None:
    cluster = await start()
    cluster.set_keys(cluster.add_keys(4, 20), nodes={"count": 5})
    await cluster.finish()
    cluster.set_keys(nodes={"count": 4})
    await cluster.finish()
    assert "eth-node-4" not in cluster.server.find(k.DEPLOYMENT) | cluster.server.find(k.SECRET)
    assert cluster.server.objects[k.SECRET, "mine-20"]["data"]


@pytest.mark.slow
@pytest.mark.parametrize("was_rotated", [False, True])
async def test_member_that_lost_everything_is_not_regenerated(was_rotated: bool) -> None:
    cluster = await start()
    entries = [cluster.add_keys(2, 20)] if was_rotated else []
    cluster.set_keys(*entries)
    await cluster.finish()
    members = list_members(cluster)
    lose(cluster, 1)
    await cluster.reconcile(2)
    assert cluster.conditions["Stalled"]["reason"] == "IdentityMissing"
    assert "eth-node-1" not in cluster.server.find(k.SECRET)
    assert list_members(cluster) == members
    # The lost member counts as offline until an epoch replaces it, and is not the new node.
    cluster.set_keys(*entries, cluster.add_keys(1, 21), nodes={"restartedAt": "now", "count": 5})
    assert await cluster.finish() == 0
    assert len(members - list_members(cluster)) == 1


async def test_lost_keys_of_all_members_name_no_pod_to_describe() -> None:
    cluster = await start()
    for number in range(4):
        lose(cluster, number)
    await cluster.reconcile(2)
    assert cluster.conditions["Stalled"]["reason"] == "IdentityMissing"
    assert "remedy: see the Stalled" in cluster.conditions["Ready"]["message"]
    assert not cluster.server.find(k.DEPLOYMENT)


async def test_dropped_entry_does_not_bring_the_old_key_back() -> None:
    cluster = await start()
    cluster.set_keys(cluster.add_keys(2, 20))
    await cluster.finish()
    members = list_members(cluster)
    cluster.server.writes.clear()
    cluster.set_keys()
    await cluster.reconcile(2)
    assert "keeps running with Secret mine-20" in cluster.conditions["Stalled"]["message"]
    assert not [write for write in cluster.server.writes if "Deployment" in write]
    assert list_members(cluster) == members
    cluster.set_keys({"node": 2, "secretName": "eth-node-2"})
    assert await cluster.finish() == 0
    assert make_identity(20).address not in list_members(cluster)


async def test_replaced_key_uses_up_the_spare_of_a_shared_network() -> None:
    cluster = KeyCluster({"documentRef": {"name": "shared"}, "nodes": {"count": 2}})
    members = [make_identity(seed).member for seed in (0, 1, 2, 3, 20)]
    file = make_network_file(make_inputs().spec, members, network_id=NETWORK_ID, start=START)
    cluster.server.change(k.CONFIG_MAP, "shared", data={FILE_KEY: file.encode().decode()})
    first = cluster.add_keys(0, 0)
    cluster.set_keys(first, cluster.add_keys(1, 1))
    await cluster.start()
    assert cluster.server.objects[k.BUDGET, "eth-nodes"]["spec"]["maxUnavailable"] == 1
    cluster.set_keys(first, cluster.add_keys(1, 20))
    await cluster.reconcile(3)
    assert cluster.server.objects[k.BUDGET, "eth-nodes"]["spec"]["maxUnavailable"] == 0


async def test_restart_waits_for_a_member_that_is_down() -> None:
    cluster = await start()
    cluster.down = {"eth-node-1"}
    cluster.settle()
    cluster.server.change(k.NETWORK, "eth", spec={"nodes": {"restartedAt": "now"}})
    await cluster.reconcile(3)
    assert [one for one in cluster.server.writes if "Deployment" in one] == [
        "apply Deployment eth-node-1"
    ]
    assert "RolloutWaiting" in cluster.conditions["Reconciling"]["message"]
    cluster.down = set()
    cluster.settle()
    assert await cluster.finish() == 0


async def test_mistyped_secret_leaves_the_member_running() -> None:
    cluster = await start()
    cluster.set_keys({"node": 2, "secretName": "mistyped"})
    await cluster.reconcile(2)
    assert "keeps running with its previous Secret" in cluster.conditions["Stalled"]["message"]
    assert not [write for write in cluster.server.writes if "Deployment" in write]


async def test_restart_replaces_each_node_once_and_warns_of_nothing() -> None:
    cluster = await start()
    before = set(list_warnings(cluster))
    cluster.server.change(k.NETWORK, "eth", spec={"nodes": {"restartedAt": "now"}})
    assert await cluster.finish() == 0
    restarted = [write for write in cluster.server.writes if "Deployment" in write]
    assert restarted == [f"apply Deployment eth-node-{number}" for number in range(4)]
    assert set(list_warnings(cluster)) == before
