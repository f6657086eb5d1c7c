"""The seed of pools on a real API server."""

from __future__ import annotations

from gossip_price.spec.parse import load_yaml
from support.kube.kube_api import eventually
from support.kube.kube_kubelet import find_most_down
from support.kube.kube_networks import make_network, wait_ready
from support.manual import read_block
from support.sources.pool_chain import make_market, make_source

PRICE = {"sources": [make_source([make_market() | {"pair": "ETH-USD"}])]}


async def test_deleting_the_secret_gives_all_members_a_new_seed(cluster, api, kubelet, operator):
    own = load_yaml(read_block("run/sources.md", "The seed", language="yaml"))
    await api.create("pricenetworks", make_network(price=PRICE, **own))
    await wait_ready(cluster, api)
    first = await api.get("secrets", "eth-pool-seed")
    kubelet.start_steps = 1
    kubelet.started.clear()
    kubelet.active_history.clear()

    async def have_restarted():
        return len(kubelet.started) >= 4

    await api.delete("secrets", "eth-pool-seed")
    await eventually("every member has restarted", have_restarted)
    await wait_ready(cluster, api)
    assert (await api.get("secrets", "eth-pool-seed"))["data"] != first["data"]
    assert len(kubelet.started) == 4
    assert find_most_down(kubelet) == 1
    template = (await api.get("deployments", "eth-node-3"))["spec"]["template"]
    variables = {one["name"] for one in template["spec"]["containers"][0]["env"]}
    assert {"GOSSIP_PRICE_POOL_SEED", "GP_POOL_SEED"} <= variables
