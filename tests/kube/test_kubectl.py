"""The output of kubectl for a network, and its agreement with the docs."""

from __future__ import annotations

import math
import re
from pathlib import Path

from support.kube.kube_api import Api, eventually
from support.kube.kube_cluster import Cluster
from support.kube.kube_kubelet import Kubelet
from support.kube.kube_networks import make_network, wait_condition, wait_ready
from support.kube.kube_operator import Operator

ROOT = Path(__file__).parents[2]
PAGE = ROOT / "docs/reference/operator.md"


async def test_get_and_describe_show_columns_and_events(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    await api.create("pricenetworks", make_network())
    await wait_ready(cluster, api)
    columns = (await cluster.kubectl("get", "-n", api.namespace, "pn", "-o", "wide")).split("\n")[0]
    assert columns.split() in [line.split() for line in PAGE.read_text().splitlines()]
    await api.delete("secrets", "eth-node-3")
    await wait_condition(api, "Stalled", "True", "IdentityMissing")
    described = await cluster.kubectl("describe", "-n", api.namespace, "pn", "eth")
    events = described[described.index("\nEvents:") :]
    assert "<unknown>" not in events
    assert "<invalid>" not in events
    # With long rounds, the network can be Ready before its first price.
    assert "Ready: prices are being signed" in events or "Ready: the first prices are due" in events
    (stalled,) = (line for line in events.splitlines() if "Stalled: Secret eth-node-3" in line)
    assert stalled.split()[:2] == ["Warning", "IdentityMissing"]


async def test_get_tells_a_rollout_from_a_failed_node(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    async def get_row() -> str:
        return await cluster.kubectl("get", "-n", api.namespace, "pn", "-o=wide", "--no-headers")

    await api.create("pricenetworks", make_network())
    await wait_ready(cluster, api)
    kubelet.start_steps = math.inf
    await api.change("pricenetworks", "eth", {"spec": {"nodes": {"restartedAt": "now"}}})

    async def has_restarted() -> bool:
        return "since" in (await api.get("pricenetworks", "eth"))["status"].get("progress", {})

    await eventually("the operator waits for the new pod", has_restarted)
    row = await get_row()
    assert row.split()[1:3] == ["False", "RollingOut"]
    assert row.split("  ")[-1].strip() in (ROOT / "docs/run/rollouts.md").read_text().splitlines()

    kubelet.nodes["eth-node-2"].problems["clock"] = "the clock is wrong"
    await wait_condition(api, "NodesReady", "False", "NotReady")
    assert "node 2: the clock is wrong" in await get_row()

    del kubelet.nodes["eth-node-2"].problems["clock"]
    kubelet.start_steps = 0
    assert "progress" not in (await wait_ready(cluster, api))["status"]


async def test_documented_apply_commands_produce_ready_network(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    pages = "".join(
        (ROOT / name).read_text()
        for name in ("README.md", "docs/run/kubernetes.md", "docs/reference/operator.md")
    )
    commands = set(re.findall(r"kubectl (apply (?:--server-side )?-f [\w/.-]+\.yaml)", pages))
    assert sorted(commands) == [
        "apply --server-side -f deploy/gossip-price.yaml",
        "apply -f examples/network.yaml",
    ]
    for command in sorted(commands):
        *options, file = command.split()
        # The plain manifest sets its own namespace, where no fake kubelet starts pods.
        where = () if "deploy/" in file else ("-n", api.namespace)
        await cluster.kubectl(*options, str(ROOT / file), *where)
    network = await wait_ready(cluster, api, "eth-usd")
    assert network["status"]["readyNodes"] == 4


async def test_kubectl_explain_matches_operator_docs(cluster: Cluster, api: Api) -> None:
    output = await cluster.kubectl("explain", "pn.spec")
    for part in ("pairs", "price", "consensus", "nodes", "postgres", "access", "deletionPolicy"):
        assert f"\n  {part}\t<" in output
    consensus = await cluster.kubectl("explain", "pn.spec.consensus")
    assert "\n  settle\t<Object>" in consensus  # a number or a string
