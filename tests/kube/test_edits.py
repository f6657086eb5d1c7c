"""Edits that overlap a rollout, each other or an outage of the operator."""

from __future__ import annotations

import math
from dataclasses import dataclass
from typing import Any

import pytest

from gossip_price.network.document import Document, NetworkFile
from support.kube.kube_api import Api, eventually
from support.kube.kube_cluster import Cluster
from support.kube.kube_kubelet import Kubelet, find_most_down
from support.kube.kube_networks import make_network, wait_condition, wait_ready
from support.kube.kube_operator import Operator

FIRST, SECOND, THIRD = (f"gossip-price/node:{tag}" for tag in (1, 2, 3))
#: A restarted node is down for long enough that an overlap with another restart shows.
START_STEPS = 2


@dataclass
class Network:
    cluster: Cluster
    api: Api
    kubelet: Kubelet

    async def edit(self, **spec: Any) -> None:
        await self.api.change("pricenetworks", "eth", {"spec": spec})

    async def hold_rollout(self, image: str) -> None:
        """Change the image, and keep the first updated node from becoming ready."""
        self.kubelet.start_steps = math.inf
        await self.edit(nodes={"image": image})

        async def has_restarted() -> bool:
            return find_most_down(self.kubelet) > 0

        await eventually("a node is down", has_restarted)

    async def resume_rollout(self) -> None:
        """Let nodes become ready, once the operator has acted on the latest edit."""
        await wait_condition(self.api, "Reconciling", "True")
        self.kubelet.start_steps = START_STEPS

    async def wait_for_epoch(self, members: int) -> Document:
        async def find() -> Document | None:
            newest = self.kubelet.chains["eth"].newest
            return newest if len(newest.members) == members else None

        return await eventually(f"an epoch with {members} members is published", find)

    async def check(self) -> tuple[Document, ...]:
        """Wait for Ready, check the way there and the result, and return the epochs."""
        network = await wait_ready(self.cluster, self.api)
        assert all(running >= quorum for running, quorum, _ in self.kubelet.active_history)
        assert find_most_down(self.kubelet) <= 1

        record = await self.api.get("configmaps", "eth-epochs")
        epochs = NetworkFile.parse(record["data"]["network.json"]).epochs
        assert epochs == tuple(self.kubelet.published.values()), "an epoch was rewritten"

        spec = network["spec"]
        newest = epochs[-1]
        assert network["status"]["epoch"]["number"] == newest.epoch
        assert list(newest.pairs) == spec["pairs"]
        assert f"{newest.interval}s" == spec["price"]["interval"]
        nodes = [f"eth-node-{number}" for number in range(spec["nodes"]["count"])]
        assert {*newest.members} == {self.kubelet.nodes[name].identity.member for name in nodes}
        images = {
            found["metadata"]["name"]: found["spec"]["template"]["spec"]["containers"][0]["image"]
            for found in await self.api.list("deployments")
        }
        assert images == dict.fromkeys(nodes, spec["nodes"].get("image", FIRST))
        return epochs


@pytest.fixture
async def network(cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator) -> Network:
    await api.create("pricenetworks", make_network(interval="1s", pairs=["ETH-USD"]))
    await wait_ready(cluster, api)
    kubelet.start_steps = START_STEPS
    kubelet.started.clear()
    kubelet.active_history.clear()
    return Network(cluster, api, kubelet)


async def test_edit_is_reverted_in_mid_rollout(network: Network) -> None:
    await network.hold_rollout(SECOND)
    await network.edit(nodes={"image": None})
    await network.resume_rollout()
    assert len(await network.check()) == 1

    await network.edit(nodes={"count": 3}, pairs=["BTC-USD"], price={"interval": "2s"})
    reverted = await network.wait_for_epoch(members=3)
    await network.edit(nodes={"count": 4}, pairs=["ETH-USD"], price={"interval": "1s"})
    first, *between, last = await network.check()
    assert reverted in between
    assert (last.members, last.minimum_signers) == (first.members, first.minimum_signers)
    # On a slow host, node 3 is deleted before the edit is reverted.
    assert [name for name in network.kubelet.started if name != "eth-node-3"] == ["eth-node-0"] * 2


@pytest.mark.long
async def test_second_edit_overtakes_the_first(network: Network) -> None:
    await network.edit(nodes={"count": 5, "image": SECOND}, pairs=["BTC-USD", "ETH-USD"])
    await wait_condition(network.api, "Reconciling", "True")
    await network.edit(nodes={"image": THIRD}, pairs=["SOL-USD"], price={"interval": "2s"})
    assert (await network.check())[1].pairs == ("BTC-USD", "ETH-USD")


@pytest.mark.long
async def test_edits_are_applied_when_the_operator_returns(
    network: Network, operator: Operator
) -> None:
    await network.hold_rollout(SECOND)
    await network.edit(pairs=["BTC-USD", "ETH-USD"])
    await wait_condition(network.api, "Reconciling", "True")
    await operator.kill()
    await network.edit(pairs=["SOL-USD"], nodes={"count": 7})
    await network.edit(
        pairs=["BTC-USD"], nodes={"count": 5, "image": THIRD}, price={"interval": "2s"}
    )
    await operator.start()
    await network.resume_rollout()
    assert not any("SOL-USD" in epoch.pairs for epoch in await network.check())
    assert sorted(network.kubelet.started) == [f"eth-node-{n}" for n in (0, 0, 1, 2, 3, 4)]
