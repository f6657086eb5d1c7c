"""A member of a shared network needs no bootstrap node, provided that the file names others."""

from __future__ import annotations

import pytest

from gossip_price.network.document import Peers
from gossip_price.spec.parse import make_network_file
from gossip_price_operator.cluster import kube as k
from gossip_price_operator.plan.planner import replace_peers
from gossip_price_operator.resources.network_file import FILE_KEY, read_network_file
from support.kube.key_cases import KeyCluster
from support.kube.operator_cases import NETWORK_ID, START, make_identity, make_inputs

OURS, THEIRS = (f"/dns4/{n}.example/tcp/8000/p2p/{make_identity(n).peer_id}" for n in (0, 1))


def supply(cluster, *bootstraps):
    members = [make_identity(seed).member for seed in range(4)]
    file = make_network_file(make_inputs().spec, members, network_id=NETWORK_ID, start=START)
    text = replace_peers(file, Peers(bootstrap=bootstraps)).encode().decode()
    cluster.server.change(k.CONFIG_MAP, "shared", data={FILE_KEY: text})


def make_member(replicas, *bootstraps):
    spec = {"documentRef": {"name": "shared"}, "nodes": {"count": 1}}
    cluster = KeyCluster(spec | {"bootstrap": {"replicas": replicas}})
    cluster.set_keys(cluster.add_keys(0, 0))
    supply(cluster, *bootstraps)
    return cluster


def list_kinds(cluster):
    return {kind.kind for kind, name in cluster.server.objects if name.startswith("eth-bootstrap")}


def read_bootstraps(cluster):
    return read_network_file(cluster.server.objects[k.CONFIG_MAP, "eth-network"]).peers.bootstrap


async def test_member_runs_without_any_object_of_a_bootstrap_node():
    cluster = make_member(0, OURS, THEIRS)
    await cluster.start()
    assert (list_kinds(cluster), read_bootstraps(cluster)) == (set(), (OURS, THEIRS))
    cluster.server.change(k.NETWORK, "eth", spec={"nodes": {"expose": {"type": "LoadBalancer"}}})
    await cluster.reconcile(2)
    assert cluster.server.find(k.SERVICE) == {"eth-node-0", "eth-nodes", "eth-postgres"}


@pytest.mark.parametrize("bootstraps", [(), (OURS,)])
async def test_member_without_other_bootstrap_peers_stalls(bootstraps):
    cluster = make_member(0, *bootstraps)
    await cluster.reconcile(4)
    assert cluster.conditions["Stalled"]["reason"] == "BootstrapMissing"
    cluster.server.change(k.NETWORK, "eth", spec={"access": {"peers": {"bootstrap": [THEIRS]}}})
    assert (await cluster.reconcile(2)).is_ready


async def test_missing_network_file_is_not_reported_as_missing_peers():
    cluster = make_member(0, THEIRS)
    del cluster.server.objects[k.CONFIG_MAP, "shared"]
    await cluster.reconcile(2)
    assert cluster.conditions["Stalled"]["reason"] == "DocumentMissing"


async def test_bootstrap_node_is_deleted_only_if_the_file_names_another():
    cluster = make_member(1)
    await cluster.start()
    (own,) = read_bootstraps(cluster)
    supply(cluster, own)
    cluster.server.change(k.NETWORK, "eth", spec={"bootstrap": {"replicas": 0}})
    await cluster.reconcile(2)
    assert cluster.conditions["Stalled"]["reason"] == "BootstrapMissing"
    assert {"StatefulSet", "Service"} <= list_kinds(cluster)
    supply(cluster, THEIRS)
    assert (await cluster.reconcile(2)).is_ready
    assert (list_kinds(cluster), read_bootstraps(cluster)) == ({"Secret"}, (THEIRS,))
    assert not [write for write in cluster.server.writes if "Deployment" in write]
