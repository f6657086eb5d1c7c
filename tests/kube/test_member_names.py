"""Members' names on a real API server."""

from __future__ import annotations

from gossip_price.network.member_names import NAMES_FILE, decode_names
from gossip_price.spec.parse import API_VERSION, load_yaml, parse_network
from support.kube.kube_api import Api, eventually
from support.kube.kube_cluster import Cluster
from support.kube.kube_kubelet import Kubelet
from support.kube.kube_networks import make_network, wait_ready
from support.kube.kube_operator import Operator
from support.kube.pusher_cases import WALLET


async def test_unquoted_addresses_mean_the_same_to_kubectl(cluster: Cluster, api: Api) -> None:
    digits = "0x0000" + "12" * 18
    text = f"""
apiVersion: {API_VERSION}
kind: PriceNetwork
metadata: {{name: eth}}
spec:
  memberNames:
    {WALLET.lower()}: Globex
    {digits}: 東京
"""
    await cluster.kubectl("apply", "-n", api.namespace, "-f-", text=text)
    saved = await cluster.kubectl("get", "pn/eth", "-n", api.namespace, "-oyaml")
    for manifest in (text, saved):
        spec = parse_network(load_yaml(manifest)).spec
        assert spec.member_names == {WALLET: "Globex", digits: "東京"}


async def test_rename_restarts_nothing_and_survives_the_loss_of_either_config_map(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    await api.create("pricenetworks", make_network())
    await wait_ready(cluster, api)
    before = (await api.get("configmaps", "eth-network"))["data"]
    names = decode_names(before[NAMES_FILE])
    assert sorted(names.values()) == [f"eth-node-{number}" for number in range(4)]
    kubelet.started.clear()

    given = {min(names): "Zürich", WALLET: "Not a member"}
    await api.change("pricenetworks", "eth", {"spec": {"memberNames": given}})
    await wait_ready(cluster, api)
    after = (await api.get("configmaps", "eth-network"))["data"]
    assert decode_names(after[NAMES_FILE]) == names | given
    assert after["network.json"] == before["network.json"]

    async def has_both() -> bool:
        return {"eth-epochs", "eth-network"} <= await api.list_names("configmaps")

    for name in ("eth-epochs", "eth-network"):
        await api.delete("configmaps", name)
        await eventually(f"{name} is recreated", has_both)
        assert (await api.get("configmaps", "eth-network"))["data"] == after
        record = (await api.get("configmaps", "eth-epochs"))["data"]
        assert record == {"network.json": after["network.json"]}

    await api.change("pricenetworks", "eth", {"spec": {"memberNames": None}})
    await wait_ready(cluster, api)
    assert (await api.get("configmaps", "eth-network"))["data"] == before
    assert kubelet.started == []
