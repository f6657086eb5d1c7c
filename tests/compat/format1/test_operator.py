"""The operator adopts the objects that the release's operator created."""

import gzip
import json

import yaml

from compat.format1.recorded import RECORDED
from gossip_price_operator.cluster import kube as k
from support.kube.fake_api_server import FakeCluster

TEXT = gzip.decompress((RECORDED / "cluster.yaml.gz").read_bytes()).decode()
OBJECTS = list(yaml.safe_load_all(TEXT.replace("eth-usd", "eth")))
OLD_IMAGE = "gossip-price/node:old"


def make_cluster(**spec):
    cluster = FakeCluster({"pairs": [{"name": "ETH-USD"}], **spec})
    for manifest in OBJECTS:
        cluster.server.put(manifest)
    for pod in list_pods(cluster, k.DEPLOYMENT):
        pod["containers"][0]["image"] = OLD_IMAGE
    cluster.settle()
    return cluster


def list_objects(cluster, kind):
    return [live for (one, _), live in cluster.server.objects.items() if one == kind]


def list_pods(cluster, kind):
    return [live["spec"]["template"]["spec"] for live in list_objects(cluster, kind)]


def count_old_nodes(cluster):
    return [pod["containers"][0]["image"] for pod in list_pods(cluster, k.DEPLOYMENT)].count(
        OLD_IMAGE
    )


def read_epochs(cluster):
    return json.loads(cluster.server.objects[k.CONFIG_MAP, "eth-epochs"]["data"]["network.json"])[
        "epochs"
    ]


async def test_the_network_continues_with_its_keys_and_id():
    cluster = make_cluster()
    (first,) = read_epochs(cluster)
    secrets = [dict(one["data"]) for one in list_objects(cluster, k.SECRET)]
    await cluster.reconcile(4)
    kept, successor = read_epochs(cluster)
    assert kept == first
    assert (successor["networkId"], successor["members"]) == (first["networkId"], first["members"])
    assert [one["data"] for one in list_objects(cluster, k.SECRET)] == secrets


async def test_all_nodes_are_replaced_together_after_the_migration():
    cluster = make_cluster()
    await cluster.reconcile()
    assert count_old_nodes(cluster) == 4
    await cluster.reconcile()
    assert count_old_nodes(cluster) == 0


async def test_pods_mount_only_keys_that_the_old_database_secret_has():
    cluster = make_cluster()
    await cluster.reconcile(3)
    mounted = {
        item["key"]
        for kind in (k.DEPLOYMENT, k.STATEFUL_SET, k.JOB)
        for pod in list_pods(cluster, kind)
        for volume in pod["volumes"]
        if volume.get("secret", {}).get("secretName") == "eth-postgres"
        for item in volume["secret"]["items"]
    }
    assert mounted == {"password", "url"}


async def test_a_spec_that_pins_the_old_image_is_left_running():
    cluster = make_cluster(nodes={"image": OLD_IMAGE})
    await cluster.reconcile(2)
    assert cluster.conditions["Stalled"]["reason"] == "ImageOutdated"
    assert "remove spec.nodes.image" in cluster.conditions["Stalled"]["message"]
    assert {write.split()[-2] for write in cluster.server.writes} <= {"PriceNetwork", "Event"}
