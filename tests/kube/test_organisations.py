"""The Kubernetes commands of docs/run/organisations.md, as one of the organisations runs them."""

from __future__ import annotations

import asyncio
import json
from pathlib import Path

from support.kube.kube_api import Api, eventually
from support.kube.kube_cluster import Cluster
from support.kube.kube_kubelet import Kubelet
from support.kube.kube_networks import wait_condition
from support.kube.kube_operator import Operator
from support.localnet.guide import (
    EXCHANGES_IN_SPEC,
    FOUNDERS,
    JOINT,
    NEWCOMER,
    Organisation,
    found_network,
    introduce,
    propose_change,
    read_block,
)

SOURCE = '{name: simulated, url: "http://127.0.0.1:9/{pair}", path: [price]}'


async def test_member_runs_the_shared_file_and_adopts_a_change(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator, tmp_path: Path
) -> None:
    everyone = [Organisation(name, tmp_path) for name in FOUNDERS]
    acme = everyone[0]
    acme.variables["KUBECONFIG"] = str(cluster.write_kubeconfig("person"))
    acme.preamble = f'kubectl() {{ "{cluster.assets}/kubectl" -n {api.namespace} "$@"; }}'

    async def has_shared_epochs() -> bool:
        found = await api.find("configmaps", "acme-network")
        shared = json.loads((acme.directory / "network.json").read_text())
        file = json.loads(found["data"]["network.json"]) if found else {}
        return (
            file.get("epochs") == shared["epochs"]
            and file["peers"]["bootstrap"] == shared["peers"]["bootstrap"]
        )

    edits = {EXCHANGES_IN_SPEC: SOURCE, "minSources: 2": "minSources: 1"}
    # The other members are connected but sign nothing, so Ready lasts only until prices are due.
    await asyncio.to_thread(found_network, everyone, edits | {"interval: 1m": "interval: 1h"}, {})
    member, *others = (
        json.loads((acme.directory / f"{name}.json").read_text()) for name in FOUNDERS
    )
    kubelet.list_peers = lambda _: {other["peerId"] for other in others}
    await asyncio.to_thread(acme.run, read_block(JOINT, "On Kubernetes", 0, edits))
    await wait_condition(api, "Reconciling", "True", "AddressMissing", name="acme")
    services = await api.list("services")
    exposed = {
        one["metadata"]["name"]: one for one in services if one["spec"]["type"] == "LoadBalancer"
    }
    assert list(exposed) == ["acme-node-0"]
    assert [port["port"] for port in exposed["acme-node-0"]["spec"]["ports"]] == [8000]
    for number, name in enumerate(exposed):
        status = {"loadBalancer": {"ingress": [{"ip": f"127.0.1.{number + 1}"}]}}
        await api.change("services", name, {"status": status}, "status")
    await asyncio.to_thread(acme.run, read_block(JOINT, "On Kubernetes", 1, {"10m": "60s"}))
    assert await has_shared_epochs()
    assert kubelet.nodes["acme-node-0"].identity.address == member["address"]

    await asyncio.to_thread(introduce, Organisation(NEWCOMER, tmp_path), everyone)
    # The imitated nodes sign nothing, so they could not pass the check of the handover.
    offline = read_block(JOINT, "Add a member", edits={" --url http://127.0.0.1:8080": ""})
    await asyncio.to_thread(propose_change, everyone, offline, 60)
    await asyncio.to_thread(acme.run, read_block(JOINT, "Review and adopt"))
    await eventually("the nodes' file has epoch 2", has_shared_epochs)
    assert kubelet.started == ["acme-node-0"]
