"""A network becomes ready, reports its conditions and causes no needless writes."""

from __future__ import annotations

import asyncio

import pytest

from gossip_price.proofs.types import SourcePrice
from support.kube.kube_api import Api, eventually, get_condition
from support.kube.kube_cluster import Cluster, format_write
from support.kube.kube_kubelet import Kubelet
from support.kube.kube_networks import make_network, wait_condition, wait_ready
from support.kube.kube_operator import Operator

ALL = (
    "Ready",
    "Reconciling",
    "Stalled",
    "PostgresReady",
    "BootstrapReady",
    "NodesReady",
    "PeersConnected",
    "PricesFlowing",
    "Degraded",
    "StorageSufficient",
    "ClaimsIntact",
    "HistoryIntact",
)

#: Matches the CRD's peer ID pattern but does not encode a valid key.
INVALID_PEER_ID = "16Uiu2".ljust(53, "z")


def count_reads(cluster: Cluster, namespace: str) -> int:
    """Count the operator's GET requests for PriceNetworks, one per reconciliation."""
    return sum(
        line["verb"] == "get"
        and (line.get("objectRef") or {}).get("resource") == "pricenetworks"
        and line["objectRef"].get("namespace") == namespace
        for line in cluster.read_requests("operator")
    )


async def test_new_network_becomes_ready(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    await api.create("pricenetworks", make_network())
    network = await wait_ready(cluster, api)
    status = network["status"]
    assert (status["nodes"], status["readyNodes"], status["minimumSigners"]) == (4, 4, 3)
    assert status["lastPrice"]["signers"] >= 3
    assert status["observedGeneration"] == network["metadata"]["generation"]
    for condition in ALL:
        reported = get_condition(network, condition)
        assert reported["observedGeneration"] == network["metadata"]["generation"]
        assert reported["reason"], reported["message"]
    assert "finalizers" not in network["metadata"]
    assert "annotations" not in network["metadata"]


async def test_metrics_report_reconciliations_requests_and_readiness(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    await api.create("pricenetworks", make_network())
    await wait_ready(cluster, api)
    network = f'{{network="{api.namespace}/eth"}}'

    async def is_shown() -> bool:
        return (await operator.read_metrics()).get(ready) == 1

    ready = f"gossip_price_operator_network_ready{network}"
    await eventually("the metrics show the network ready", is_shown)
    shown = await operator.read_metrics()
    assert shown["gossip_price_operator_active"] == 1
    assert shown[f"gossip_price_operator_network_stalled{network}"] == 0
    assert shown["gossip_price_operator_look_seconds_count"] >= 2
    writes = 'gossip_price_operator_api_requests_total{code="201",kind="Deployment",method="patch"}'
    assert shown[writes] == 4, "each node's Deployment should be created once"
    await api.delete("pricenetworks", "eth")

    async def is_forgotten() -> bool:
        return ready not in await operator.read_metrics()

    await eventually("a deleted network leaves no series", is_forgotten)


@pytest.mark.long
async def test_steady_state_reconciliation_writes_nothing(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    await api.create("pricenetworks", make_network(interval="24h"))
    await wait_ready(cluster, api)
    # Fields that others add, such as a service mesh's annotation, are not drift.
    added = {"metadata": {"annotations": {"mesh/injected": "1"}}, "spec": {"minReadySeconds": 1}}
    await api.change("deployments", "eth-node-0", added)
    service = {"metadata": {"labels": {"cloud/zone": "a"}}}
    await api.change("services", "eth-nodes", service)
    await asyncio.sleep(5)  # let the operator process the edits before counting writes
    writes = len(cluster.read_audit("operator", api.namespace))
    reconciliations = count_reads(cluster, api.namespace)
    await asyncio.sleep(60)
    idle = cluster.read_audit("operator", api.namespace)[writes:]
    assert [
        format_write(entry) for entry in idle if entry["objectRef"]["resource"] != "leases"
    ] == []
    assert count_reads(cluster, api.namespace) >= reconciliations + 20


@pytest.mark.long
async def test_status_is_written_at_most_once_per_round(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    await api.create("pricenetworks", make_network(interval="4s"))
    await wait_ready(cluster, api)
    first = (await api.get("pricenetworks", "eth"))["status"]["lastPrice"]["round"]

    def count() -> int:
        written = map(format_write, cluster.read_audit("operator", api.namespace))
        return sum(write.endswith("pricenetworks/status eth") for write in written)

    before = count()

    async def poll() -> int:
        latest = (await api.get("pricenetworks", "eth"))["status"]["lastPrice"]["round"]
        return int(latest - first) if latest >= first + 12 else 0

    passed = await eventually("three more rounds", poll)
    assert count() - before <= passed // 4 + 1


async def test_kubectl_wait_after_spec_change_waits_for_rollout(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    await api.create("pricenetworks", make_network())
    await wait_ready(cluster, api)
    image = "gossip-price/node:2"
    await api.change("pricenetworks", "eth", {"spec": {"nodes": {"image": image}}})
    network = await wait_ready(cluster, api)
    found = [
        deployment["spec"]["template"]["spec"]["containers"][0]["image"]
        for deployment in await api.list("deployments")
    ]
    assert found == [image] * 4
    assert network["status"]["observedGeneration"] == network["metadata"]["generation"]


async def test_conditions_are_unknown_if_nodes_do_not_respond(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    kubelet.silent = {f"eth-node-{number}" for number in range(4)}
    await api.create("pricenetworks", make_network())
    reported = await wait_condition(api, "PeersConnected", "Unknown", "NodesNotAsked")
    assert "8080" in reported["message"]
    await wait_condition(api, "PricesFlowing", "Unknown", "NodesNotAsked")
    await wait_condition(api, "Ready", "Unknown")


async def test_network_with_long_rounds_is_ready_once_sources_respond(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    kubelet.is_market_open = False
    kubelet.seen = [SourcePrice("ETH-USD", 0, detail="coinbase: no answer")]
    await api.create("pricenetworks", make_network(interval="10m"))
    reported = await wait_condition(api, "Ready", "False", "SourcesFailing")
    assert "coinbase: no answer" in reported["message"]
    kubelet.seen = [SourcePrice("ETH-USD", 2_000 * 10**18)]
    await wait_ready(cluster, api)
    await wait_condition(api, "PricesFlowing", "Unknown", "FirstPriceDue")


@pytest.mark.long
async def test_network_with_short_rounds_is_ready_after_first_price(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    kubelet.is_market_open = False
    await api.create("pricenetworks", make_network(interval="8s"))
    await wait_condition(api, "PricesFlowing", "Unknown", "Starting")
    reported = await wait_condition(api, "PricesFlowing", "False", "NoPrices")
    assert "remedy" in reported["message"]
    await wait_condition(api, "Ready", "False", "NoPrices")
    kubelet.is_market_open = True
    await wait_condition(api, "Ready", "True")


async def test_member_problem_sets_degraded_condition(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    await api.create("pricenetworks", make_network())
    await wait_ready(cluster, api)
    address = kubelet.nodes["eth-node-1"].identity.address
    assert address is not None
    kubelet.degraded = [{"member": address, "problem": "has a skewed clock", "detail": ""}]
    reported = await wait_condition(api, "Degraded", "True", "MembersDegraded")
    assert reported["message"] == "node 1 has a skewed clock"
    await wait_condition(api, "Ready", "True", "Degraded")
    kubelet.degraded = []
    await wait_condition(api, "Ready", "True", "Ready")


async def test_observed_generation_is_negative_before_first_reconciliation(
    cluster: Cluster, api: Api
) -> None:
    """Otherwise a client could mistake a missing status for an up-to-date one."""
    await api.create("pricenetworks", make_network())
    network = await api.get("pricenetworks", "eth")
    assert network["status"] == {"observedGeneration": -1}


@pytest.mark.long
async def test_conditions_track_loss_and_recovery_of_peers_and_prices(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    await api.create("pricenetworks", make_network(interval="3s"))
    await wait_ready(cluster, api)
    kubelet.isolated = {"eth-node-2"}
    reported = await wait_condition(api, "PeersConnected", "False", "NodesAlone")
    assert "node 2" in reported["message"]
    kubelet.isolated = set()
    await wait_condition(api, "PeersConnected", "True")
    kubelet.is_market_open = False
    reported = await wait_condition(api, "PricesFlowing", "False", "NoPrices")
    assert "ETH-USD" in reported["message"]
    kubelet.is_market_open = True
    await wait_condition(api, "PricesFlowing", "True")


async def test_invalid_spec_is_reported_and_workloads_are_unchanged(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    await api.create("pricenetworks", make_network(interval="24h"))
    await wait_ready(cluster, api)
    before = await api.snapshot()
    wrong = {"spec": {"access": {"peers": {"admitted": [INVALID_PEER_ID]}}}}
    await api.change("pricenetworks", "eth", wrong)
    reported = await wait_condition(api, "Stalled", "True", "InvalidSpec")
    assert "spec.access.peers.admitted[0]" in reported["message"]
    assert "expected the peer ID of a secp256k1 key" in reported["message"]
    await wait_condition(api, "Ready", "False", "InvalidSpec")
    assert await api.snapshot() == before
    await api.change("pricenetworks", "eth", {"spec": {"access": None}})
    await wait_condition(api, "Ready", "True")
    assert await api.snapshot() == before


@pytest.mark.long
async def test_events_are_not_repeated_after_operator_restart(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    await api.create("pricenetworks", make_network(interval="24h"))
    await wait_ready(cluster, api)
    wrong = {"spec": {"access": {"peers": {"admitted": [INVALID_PEER_ID]}}}}
    await api.change("pricenetworks", "eth", wrong)
    await wait_condition(api, "Stalled", "True", "InvalidSpec")
    await operator.kill()
    await operator.start()
    await operator.wait_alive()
    await asyncio.sleep(6)  # several reconciliations by the new operator
    events = await api.list("events")
    reported = [
        (event["type"], event["reason"], event["message"].split(":")[0]) for event in events
    ]
    assert len(reported) == len(set(reported))
    assert ("Warning", "InvalidSpec", "Stalled") in reported
    assert ("Normal", "Ready", "Ready") in reported
    assert (
        "Normal",
        "EpochInForce",
        "epoch 1 is active with 4 members and a quorum of 3",
    ) in reported
    described = await cluster.kubectl("describe", "-n", api.namespace, "pn", "eth")
    assert "spec.access.peers.admitted[0]" in described


@pytest.mark.long
async def test_paused_network_is_not_modified(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    await api.create("pricenetworks", make_network())
    await wait_ready(cluster, api)
    await api.change("pricenetworks", "eth", {"spec": {"paused": True}})
    await wait_condition(api, "Reconciling", "True", "Paused")
    before = await api.snapshot()
    await api.delete("services", "eth-nodes")
    await api.change("pricenetworks", "eth", {"spec": {"nodes": {"count": 6}}})
    await wait_condition(api, "Reconciling", "True", "Paused")
    await asyncio.sleep(5)  # at least two reconciliations
    del before["services/eth-nodes"]
    assert await api.snapshot() == before
    await api.change("pricenetworks", "eth", {"spec": {"paused": False}})
    await wait_ready(cluster, api)
    assert "eth-nodes" in await api.list_names("services")
    assert len(await api.list("deployments")) == 6
