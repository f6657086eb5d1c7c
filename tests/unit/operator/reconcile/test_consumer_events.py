"""The operator says once, and at once, what a change does to consumers."""

import pytest
from msgspec.structs import replace

from gossip_price.network.planner import make_next
from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.applying import Memory
from gossip_price_operator.resources.network_file import FILE_KEY, read_network_file
from support.kube.fake_api_server import FakeCluster


def take_events(cluster):
    """Return the events about consumers, and let all events expire."""
    events = [cluster.server.objects.pop((k.EVENT, name)) for name in cluster.server.find(k.EVENT)]
    found = (one for one in events if one["reason"].startswith("Consumer"))
    return sorted((one["type"], one["message"].partition(":")[0]) for one in found)


def read_record(cluster):
    return read_network_file(cluster.server.objects[k.CONFIG_MAP, "eth-epochs"])


@pytest.mark.parametrize("paused", [False, True])
async def test_spec_is_reported_once_and_before_its_epoch_exists(paused, caplog):
    cluster = FakeCluster({"pairs": ["BTC-USD", "ETH-USD"], "price": {"interval": "7m"}})
    await cluster.start()
    spec = {"pairs": [{"name": "ETH-USD", "band": True}], "price": {"interval": "10m"}}
    cluster.server.change(k.NETWORK, "eth", spec=spec | {"paused": paused})
    await cluster.reconcile()
    assert "removing BTC-USD" in caplog.text
    assert "BTC-USD" in read_record(cluster).epochs[-1].pairs
    if paused:
        cluster.server.change(k.NETWORK, "eth", spec={"paused": False})
        await cluster.reconcile()
    assert take_events(cluster) == [
        ("Normal", "adding the band of ETH-USD"),
        ("Warning", "changing the interval from 7m to 10m"),
        ("Warning", "removing BTC-USD"),
    ]
    cluster.is_full = True  # unscheduled nodes count as having adopted the bridging epoch
    cluster.now_s += 1_200
    cluster.memory = Memory()
    await cluster.reconcile(2)
    epochs = read_record(cluster).epochs
    assert "BTC-USD" not in epochs[-1].pairs
    assert len({(one.minimum_signers, one.addresses) for one in epochs}) == 1
    assert (take_events(cluster), caplog.text.count("removing BTC-USD")) == ([], 1)


async def test_supplied_epoch_is_reported_once():
    cluster = FakeCluster({})
    await cluster.start()
    file = read_record(cluster)
    (first,) = file.epochs
    second = make_next(first, replace(first, pairs=("SOL-USD",)), now_s=int(cluster.now_s))
    cluster.server.change(k.NETWORK, "eth", spec={"documentRef": {"name": "shared"}})
    await cluster.reconcile()
    data = {FILE_KEY: replace(file, epochs=(first, second)).encode().decode()}
    shared = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "shared"}, "data": data}
    cluster.server.put(shared, manager="kubectl")
    for expected in ([("Warning", "removing ETH-USD")], []):
        await cluster.reconcile()
        assert take_events(cluster) == expected
