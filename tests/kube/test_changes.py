"""The commands of docs/guides/changes.md. The two that enter pods run in e2e/test_pairs.py."""

from __future__ import annotations

import asyncio
import re
from pathlib import Path

import pytest

from gossip_price.network.document import Document, NetworkFile
from support.kube.kube_api import Api, eventually
from support.kube.kube_cluster import Cluster
from support.kube.kube_kubelet import Kubelet
from support.kube.kube_networks import make_network, wait_condition, wait_ready
from support.kube.kube_operator import Operator
from support.kube.pusher_cases import make_pusher, make_pusher_secret
from support.localnet.guide import Organisation
from support.manual import read_block

PAGE = "guides/changes.md"
NAME = "eth-usd"


def read_output(heading: str, number: int = 0) -> list[str]:
    return read_block(PAGE, heading, number, language="text").split()


@pytest.mark.long
async def test_every_change_of_the_guide(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator, tmp_path: Path
) -> None:
    reader = Organisation("reader", tmp_path)
    reader.variables["KUBECONFIG"] = str(cluster.write_kubeconfig("person"))
    reader.preamble = f'kubectl() {{ "{cluster.assets}/kubectl" -n {api.namespace} "$@"; }}'

    async def run(heading: str, number: int = 0) -> str:
        return await asyncio.to_thread(reader.run, read_block(PAGE, heading, number), 240)

    async def read_epoch() -> Document:
        found = await api.get("configmaps", f"{NAME}-epochs")
        return NetworkFile.parse(found["data"]["network.json"]).epochs[-1]

    await api.create("secrets", make_pusher_secret(url="http://127.0.0.1:9"))
    network = make_network(NAME, interval="1s", pairs=["ETH-USD"], pushers=[make_pusher()])
    await api.create("pricenetworks", network)
    await wait_ready(cluster, api, NAME)
    kubelet.started.clear()
    assert (await run("Before you start")).split()[:11] == read_output("Before you start")[:11]

    assert (await run("Add a pair", 1)).split() == read_output("Add a pair", 1)
    assert (both := await read_epoch()).pairs == ("BTC-USD", "ETH-USD")
    two_pairs = (await api.get("configmaps", f"{NAME}-epochs"))["data"]["network.json"]

    async def has_warning() -> bool:
        return "removing BTC-USD" in await run("Retire a pair", 1)

    await run("Retire a pair")
    await eventually("the operator warns about consumers", has_warning)
    await wait_condition(api, "Reconciling", "True", "Paused", NAME)
    assert (await read_epoch()).epoch == both.epoch
    assert (await run("Retire a pair", 2)).split() == read_output("Retire a pair", 1)
    assert (await read_epoch()).pairs == ("ETH-USD",)
    await run("Retire a pair", 3)

    await run("Add a member")
    assert (await run("Add a member", 1)).split() == read_output("Add a member")

    old = kubelet.nodes[f"{NAME}-node-2"].identity
    new = re.findall(r"0x\w{40}", await run("Rotate a key"))[0]
    await run("Rotate a key", 1)
    assert new in await run("Rotate a key", 2)
    assert {one.address for one in (await read_epoch()).members} & {old.address, new} == {new}
    await run("Rotate a key", 3)

    assert re.search(r"\ninterval +5s\n", await run("Change the interval"))
    assert [one for one in kubelet.started if "node" in one] == [f"{NAME}-node-4", f"{NAME}-node-2"]
    assert "BTC-USD" in str((await api.get("deployments", f"{NAME}-pusher-base"))["spec"])

    (reader.directory / "network.json").write_text(two_pairs)
    for name, one in (("old", old), ("new", kubelet.nodes[f"{NAME}-node-2"].identity)):
        entry = f'{{"address": "{one.address}", "peerId": "{one.peer_id}"}}'
        (reader.directory / f"{name}.json").write_text(entry)
    previews = await run("Without the operator")
    for change in ("+ pair SOL-USD", "- pair BTC-USD", new, str(old.address), "every 5s"):
        assert change in previews
