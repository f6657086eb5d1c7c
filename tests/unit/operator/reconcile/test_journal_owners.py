"""Journals follow `deletionPolicy`, and a recreated network continues with them."""

from __future__ import annotations

import random
from copy import deepcopy

import pytest

from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.applying import Memory
from gossip_price_operator.resources.metadata import RETAINED
from support.kube.key_cases import KeyCluster
from support.kube.operator_cases import make_raw

OTHER_OWNER = {"apiVersion": "v1", "kind": "ConfigMap", "name": "tool", "uid": "tool"}


async def start(**spec):
    cluster = KeyCluster(spec)
    await cluster.start()
    return cluster


def edit(cluster, **spec):
    cluster.server.change(k.NETWORK, "eth", spec=spec)


def get_metadata(cluster, name):
    return cluster.server.objects[k.VOLUME_CLAIM, name]["metadata"]


def list_journals(cluster):
    return {name for name in cluster.server.find(k.VOLUME_CLAIM) if name.startswith("eth-node-")}


def recreate(cluster, *, without=(), **spec):
    """Delete the PriceNetwork, what it owns and the kinds in `without`, and create it again."""
    server = cluster.server
    server.objects = {
        key: live
        for key, live in server.objects.items()
        if key[0] not in (k.NETWORK, k.POD, *without)
        and not live["metadata"].get("ownerReferences")
    }
    raw = make_raw(spec=spec)
    server.put({**raw, "metadata": {**raw["metadata"], "uid": "new"}}, manager="kubectl")
    cluster.memory = Memory()


@pytest.mark.parametrize("seed", range(8))
async def test_every_journal_follows_the_policy(seed):
    rng = random.Random(seed)  # noqa: S311
    policies = ("Retain", "Delete")
    cluster = await start(nodes={"count": 5}, deletionPolicy=rng.choice(policies))
    for _ in range(3):
        if rng.random() < 0.3:  # as the last release leaves them, under either policy
            owners = cluster.server.objects[k.DEPLOYMENT, "eth-node-0"]["metadata"][
                "ownerReferences"
            ]
            for name in list_journals(cluster):
                get_metadata(cluster, name)["ownerReferences"] = deepcopy(owners)
        policy = rng.choice(policies)
        edit(cluster, nodes={"count": rng.choice((4, 5))}, deletionPolicy=policy)
        await cluster.finish()

        assert len(list_journals(cluster)) == 5
        for name in list_journals(cluster):
            metadata = get_metadata(cluster, name)
            assert bool(metadata.get("ownerReferences")) == (policy == "Delete"), name
            assert policy == "Delete" or RETAINED.items() <= metadata["annotations"].items()
        cluster.server.writes.clear()
        await cluster.reconcile()
        assert not [write for write in cluster.server.writes if k.VOLUME_CLAIM.kind in write]


async def test_retained_journal_has_no_owner_from_the_start():
    cluster = KeyCluster()
    await cluster.reconcile(2)
    assert len(list_journals(cluster)) == 4
    assert not any(
        "ownerReferences" in get_metadata(cluster, one) for one in list_journals(cluster)
    )


async def test_other_owners_copies_and_paused_networks_are_left_alone():
    cluster = await start(nodes={"count": 5}, backup={"schedule": "@daily"})
    edit(cluster, nodes={"count": 4})
    await cluster.finish()
    copy = deepcopy(cluster.server.objects[k.VOLUME_CLAIM, "eth-node-4"])
    copy["metadata"]["name"] = "copy"
    cluster.server.put(copy, manager="kubectl")
    removed = get_metadata(cluster, "eth-node-4")
    removed["ownerReferences"] = [OTHER_OWNER]

    edit(cluster, deletionPolicy="Delete", paused=True)
    await cluster.reconcile()
    assert removed["ownerReferences"] == [OTHER_OWNER]
    edit(cluster, paused=False)
    await cluster.finish()
    assert [owner["name"] for owner in removed["ownerReferences"]] == ["tool", "eth"]
    for name in ("copy", "eth-backup"):
        assert "ownerReferences" not in get_metadata(cluster, name)
    edit(cluster, deletionPolicy="Retain")
    await cluster.finish()
    assert removed["ownerReferences"] == [OTHER_OWNER]


@pytest.mark.parametrize("late", [(), (k.SECRET,), (k.SECRET, k.CONFIG_MAP)])
async def test_recreated_network_opens_the_same_journal_files(late):
    """The kinds in `late` are restored only after the operator has seen the PriceNetwork."""
    cluster = await start()
    rotated = cluster.add_keys(2, 20)
    cluster.set_keys(rotated)
    await cluster.finish()

    def locate(number):
        claim = get_metadata(cluster, f"eth-node-{number}")
        return claim["uid"], cluster.get_variables(number)["GP_JOURNAL_FILE"]

    before = list(map(locate, range(4)))
    saved = {key: live for key, live in cluster.server.objects.items() if key[0] in late}
    recreate(cluster, without=late, keys={"existing": [rotated]})
    await cluster.reconcile(3)
    cluster.server.objects |= saved
    await cluster.finish()
    assert list(map(locate, range(4))) == before


async def test_new_network_with_new_keys_does_not_open_the_retained_journals():
    cluster = await start()
    before = cluster.get_variables(0)["GP_JOURNAL_FILE"]
    del cluster.server.objects[k.VOLUME_CLAIM, "eth-postgres"]
    recreate(cluster, without=(k.SECRET, k.CONFIG_MAP))
    await cluster.start()
    assert cluster.get_variables(0)["GP_JOURNAL_FILE"] != before


async def test_remedy_for_a_new_network_with_the_old_keys_names_the_journals():
    cluster = await start()
    recreate(cluster, without=(k.CONFIG_MAP,))
    await cluster.reconcile()
    assert "delete PersistentVolumeClaim eth-node-0, " in cluster.conditions["Stalled"]["message"]
