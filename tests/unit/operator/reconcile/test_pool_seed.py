"""The operator gives all nodes of a network with a pool one secret seed."""

import base64
import json
import logging

from gossip_price.config.settings import load_source_settings, read_raw_settings
from gossip_price_operator.cluster import kube as k
from support.kube.key_cases import KeyCluster
from support.sources.pool_chain import make_market, make_source

SECRET = k.SECRET, "eth-pool-seed"
WITH_POOL = {"price": {"sources": [make_source([make_market() | {"pair": "ETH-USD"}])]}}


def read_seed(cluster):
    return base64.b64decode(cluster.server.objects[SECRET]["data"]["seed"])


def load_seed(cluster, number):
    """Return the seed with which a node would start now."""
    environ = {}
    for variable in cluster.get_pod(number)["containers"][0]["env"]:
        if reference := variable.get("valueFrom", {}).get("secretKeyRef"):
            data = cluster.server.objects[k.SECRET, reference["name"]]["data"]
            environ[variable["name"]] = base64.b64decode(data[reference["key"]]).decode()
        elif "value" in variable:
            environ[variable["name"]] = variable["value"]
    seed = load_source_settings(read_raw_settings(environ)).pool_seed
    return seed and seed.get_secret_value()


def list_generations(cluster):
    nodes = (cluster.server.objects[k.DEPLOYMENT, f"eth-node-{number}"] for number in range(4))
    return [node["metadata"]["generation"] for node in nodes]


async def start(spec):
    cluster = KeyCluster(spec)
    await cluster.start()
    return cluster


async def test_nodes_share_a_seed_that_only_its_secret_shows(caplog):
    caplog.set_level(logging.DEBUG)
    cluster = await start(WITH_POOL)
    seed = read_seed(cluster)
    assert [load_seed(cluster, number) for number in range(4)] == [seed] * 4
    assert list_generations(cluster) == [1] * 4
    assert seed != read_seed(await start(WITH_POOL))
    others = [live for key, live in cluster.server.objects.items() if key != SECRET]
    for form in (seed, base64.b64encode(seed)):
        assert form.decode() not in json.dumps(others) + caplog.text

    await cluster.reconcile(2)
    assert not cluster.server.writes


async def test_network_gets_a_seed_with_its_first_pool():
    cluster = await start(None)
    assert SECRET not in cluster.server.objects
    assert load_seed(cluster, 0) is None
    cluster.server.change(k.NETWORK, "eth", spec=WITH_POOL)
    assert await cluster.finish() == 0
    assert {load_seed(cluster, number) for number in range(4)} == {read_seed(cluster)}
    assert list_generations(cluster) == [2] * 4


async def test_deleted_secret_is_replaced_and_restarts_one_node_at_a_time():
    cluster = await start(WITH_POOL)
    before = read_seed(cluster)
    del cluster.server.objects[SECRET]
    assert await cluster.finish() == 0
    assert read_seed(cluster) != before
    assert list_generations(cluster) == [2] * 4


async def test_paused_network_gets_no_secret():
    cluster = await start(None)
    cluster.server.change(k.NETWORK, "eth", spec=WITH_POOL | {"paused": True})
    await cluster.reconcile()
    assert SECRET not in cluster.server.objects
