"""The operator names its nodes, and names change nothing else."""

from dataclasses import replace

import msgspec

from gossip_price.network.member_names import NAMES_FILE, decode_names
from gossip_price_operator.cluster import kube as k
from gossip_price_operator.model.values import MemberProblem
from gossip_price_operator.plan.planner import FILE_BYTES_MAX
from gossip_price_operator.resources.network_file import FILE_KEY, make_network_files
from support.kube.key_cases import KMS, KeyCluster
from support.kube.operator_cases import make_file, make_health, make_identity, make_inputs

NODES = [f"eth-node-{number}" for number in range(4)]


def read_names(cluster):
    return decode_names(cluster.server.objects[k.CONFIG_MAP, "eth-network"]["data"][NAMES_FILE])


async def test_every_live_member_has_its_name_throughout_a_rotation_to_a_remote_signer():
    cluster = KeyCluster()
    await cluster.start()
    before = read_names(cluster)
    assert sorted(before.values()) == NODES
    entry = cluster.add_keys(2, 20) | {"signer": KMS}
    cluster.set_keys(entry)
    for _ in range(12):
        outcome = await cluster.reconcile()
        assert read_names(cluster) == before | {entry["address"]: "eth-node-2"}
        cluster.now_s += 600
    assert outcome.is_ready
    assert cluster.chain.newest.epoch == 3


async def test_upgrade_adds_the_names_and_stays_ready():
    cluster = KeyCluster()
    await cluster.start()
    live = cluster.server.objects[k.CONFIG_MAP, "eth-network"]
    del live["data"][NAMES_FILE]
    cluster.server.touch(live)
    assert (await cluster.reconcile()).is_ready
    assert sorted(read_names(cluster).values()) == NODES
    assert {write.split()[1] for write in cluster.server.writes} == {"ConfigMap", "Pod"}
    assert cluster.chain.newest.epoch == 1


async def test_external_member_is_named_in_the_file_and_in_degraded():
    cluster = KeyCluster()
    data = {FILE_KEY: make_file(make_inputs()).encode().decode()}
    supplied = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "ours"}, "data": data}
    cluster.server.put(supplied, manager="kubectl")
    own = cluster.add_keys(0, 0)
    other = make_identity(1).address
    cluster.set_keys(
        own, nodes={"count": 1}, documentRef={"name": "ours"}, memberNames={other.lower(): "Globex"}
    )
    await cluster.start()
    assert read_names(cluster) == {own["address"]: "eth-node-0", other: "Globex"}
    problem = MemberProblem(other, "is silent")
    cluster.health[0] = replace(make_health(cluster.now_s), degraded=(problem,))
    await cluster.reconcile()
    expected = f"Globex ({other[:6]}…{other[-4:]}) is silent"
    assert cluster.conditions["Degraded"]["message"] == expected


def test_names_give_way_to_a_full_network_file():
    inputs = make_inputs({"memberNames": {f"0x{n:040x}": "𠀀" * 63 for n in range(256)}})
    file = make_file(inputs)
    assert len(decode_names(make_network_files(inputs, file)[1]["data"][NAMES_FILE])) == 260
    while len(file.encode()) < FILE_BYTES_MAX:
        file = msgspec.structs.replace(file, epochs=file.epochs + file.epochs[:1] * 20)
    _, mounted = make_network_files(inputs, file)
    assert decode_names(mounted["data"][NAMES_FILE]) == {}
    assert len("".join(mounted["data"].values()).encode()) <= 1 << 20
