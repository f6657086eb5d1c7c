"""A new epoch can follow one that never produced a price."""

from __future__ import annotations

import json

import pytest

from gossip_price_operator.model import names
from support.kube.kube_api import Api, eventually
from support.kube.kube_cluster import Cluster
from support.kube.kube_kubelet import Kubelet
from support.kube.kube_networks import make_network, wait_ready
from support.kube.kube_operator import Operator


@pytest.mark.long
async def test_mistyped_pair_can_be_corrected_without_a_proven_price(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    kubelet.is_market_open = False
    await api.create("pricenetworks", make_network(interval="2s", pairs=["ETH-UDS"]))
    # Without prices, the next epoch is created once members report that they have read this one.
    for epoch, pair in ((1, "ETH-UDS"), (2, "EHT-USD"), (3, "ETH-USD")):
        await api.change("pricenetworks", "eth", {"spec": {"pairs": [pair]}})

        async def is_made(epoch: int = epoch, pair: str = pair) -> bool:
            found = await api.find("configmaps", "eth-network")
            epochs = [] if found is None else json.loads(found["data"]["network.json"])["epochs"]
            return len(epochs) == epoch and epochs[-1]["pairs"] == [pair]

        await eventually(f"epoch {epoch} has {pair}", is_made)

    # Any earlier, the fake nodes would prove the mistyped pair, which alone makes a network Ready.
    async def is_corrected_epoch_active() -> bool:
        status = (await api.get("pricenetworks", "eth"))["status"]
        return bool(status["epoch"]["number"] == 3)

    await eventually("epoch 3 is active", is_corrected_epoch_active)
    kubelet.is_market_open = True
    network = await wait_ready(cluster, api)
    assert network["status"]["lastPrice"]["pair"] == "ETH-USD"
    # Every pod that mounts the network file was annotated to refresh it, and none restarted.
    pods = [pod["metadata"] for pod in await api.list("pods")]
    annotated = [pod for pod in pods if names.FILE_SYNC_REQUESTED in (pod.get("annotations") or {})]
    readers = {f"eth-node-{number}" for number in range(4)}
    assert {pod["labels"]["tests/owner"] for pod in annotated} == {"eth-bootstrap", *readers}
    assert sorted(kubelet.started) == sorted(readers)
