"""Read replicas serve verified prices through their Service, across a rotation and a lost pod."""

from __future__ import annotations

import json
import time
from pathlib import Path

import pytest

from e2e import measured
from e2e.connections import try_to_reach
from e2e.network import Network, is_pod_ready
from e2e.port_forward import PortForward
from e2e.programs import find_script, run
from e2e.untrusted_pod import UntrustedPod
from e2e.waiting import eventually
from e2e.watching import Watch
from gossip_price.network.document import NetworkFile
from support.kube.production_guide import Guide

_LATEST = "/api/v1/prices/latest?pair=ETH-USD"


def get(network: Network, path: str, times: int = 1) -> str:
    """Request a path of the replicas' Service from another namespace. Any error fails the test."""
    url = f"http://{network.name}-replicas.{network.namespace}.svc:8080{path}"
    return UntrustedPod(network.cluster).get(url, times)


def read_file(network: Network) -> NetworkFile:
    return NetworkFile.parse(network.get_document())


def list_uids(network: Network, component: str) -> set[str]:
    return {pod["metadata"]["uid"] for pod in network.list_pods(component)}


def check_as_consumer(network: Network, directory: Path) -> None:
    """Verify a replica's latest price with the commands of the production guide."""
    cluster = network.cluster
    namespace = network.namespace
    port = PortForward(cluster, namespace, f"svc/{network.name}-replicas", 8080).open()
    edits = {"https://prices.example.com": f"http://127.0.0.1:{port}"}
    guide = Guide(directory, cluster.kubeconfig, namespace, network.name)
    guide.run("Give consumers the trusted hash", edits=edits, shows="0x.*all proven and current")


@pytest.mark.long
def test_replicas_follow_a_rotation_and_serve_with_the_reader_role(
    rotating: Network, tmp_path: Path
) -> None:
    network = rotating
    api = rotating.cluster.api
    UntrustedPod(network.cluster).start()
    network.wait(deadline_s=600)
    network.wait_condition("ReplicasReady", "True")
    ingress = api.get("ingresses", f"{network.name}-nodes", network.namespace)
    paths = ingress["spec"]["rules"][0]["http"]["paths"]
    assert {path["backend"]["service"]["name"] for path in paths} == {f"{network.name}-replicas"}

    # The replicas started before the rotation, and have not restarted.
    first, *_, newest = read_file(network).epochs
    pods = network.list_pods("replica")
    assert [pod["status"]["containerStatuses"][0]["restartCount"] for pod in pods] == [0, 0]
    network.database.wait_for_price(after=newest.start)
    (latest,) = json.loads(get(network, _LATEST))["prices"]
    assert latest["report"]["epoch"] == "0x" + newest.hash.hex()
    assert float(latest["band"]["confidence"]) == pytest.approx(float(latest["price"]) / 100, 0.1)
    (feed,) = json.loads(get(network, "/hermes/v2/price_feeds"))
    update = json.loads(get(network, f"/hermes/v2/updates/price/latest?ids[]={feed['id']}"))
    assert update["parsed"][0]["price"]["expo"] == -6
    history = json.loads(get(network, "/api/v1/prices?limit=500"))["prices"]
    rows = (price for price in network.database.read() if price.pair == latest["pair"])
    stored = {price.id for price in rows if price.round < latest["report"]["round"]}
    assert stored <= {price["id"] for price in history}
    (prices := tmp_path / "prices.json").write_text(json.dumps({"prices": [latest, *history]}))
    (document := tmp_path / "network.json").write_text(network.get_document())
    run(find_script("gossip-price"), "verify", str(prices), "--network", str(document))
    print(f"{len(history)} prices verified, from epoch {first.epoch} to {newest.epoch}")
    assert json.loads(get(network, "/api/v1/sources"))["available"] is False
    check_as_consumer(network, tmp_path)

    psql = ("psql", "-U", "postgres", "-Atc", "SELECT client_addr, usename FROM pg_stat_activity")
    sessions = network.kubectl("exec", f"{network.name}-postgres-0", "--", *psql).split()
    addresses = tuple(f"{pod['status']['podIP']}|" for pod in pods)
    ours = {session for session in sessions if session.startswith(addresses)}
    assert ours == {f"{address}prices_reader" for address in addresses}
    member = network.list_pods("node")[0]["status"]["podIP"]
    ports = [(member, 8000), (member, 8080)]
    outcomes = try_to_reach(network.cluster, network.namespace, pods[0]["metadata"]["name"], ports)
    assert list(outcomes.values()) == ["reached", "blocked"]


@pytest.mark.long
def test_replicas_serve_while_a_pod_is_replaced_and_scale(rotating: Network) -> None:
    network = rotating
    started = time.monotonic()
    UntrustedPod(network.cluster).start()
    network.wait(deadline_s=600)
    network.wait_condition("ReplicasReady", "True")
    members = list_uids(network, "node")
    replicas = list_uids(network, "replica")
    before = read_file(network)

    def has_three_with_one_kept() -> bool:
        ready = {
            pod["metadata"]["uid"] for pod in network.list_pods("replica") if is_pod_ready(pod)
        }
        return (len(ready), len(ready & replicas)) == (3, 1)

    with Watch(lambda: get(network, _LATEST, 10), every_s=0) as requests:
        network.kubectl("delete", "pod", f"{network.name}-replicas-0", "--wait=false")
        network.patch_spec(readReplicas={"count": 3})
        eventually("the new pods are ready", has_three_with_one_kept)
        network.wait_condition("ReplicasReady", "True")
        assert network.get()["status"]["readReplicas"] == {"count": 3, "ready": 3}
        assert len(read_file(network).peers.listeners) == 3
        network.patch_spec(readReplicas={"count": 1})
        eventually(
            "two replicas are withdrawn", lambda: len(read_file(network).peers.listeners) == 1
        )
    assert all(json.loads(body)["prices"] for _, body in requests.samples)
    assert read_file(network).peers.listeners == before.peers.listeners[:1]
    assert (read_file(network).epochs, list_uids(network, "node")) == (before.epochs, members)
    result = (
        f"{10 * len(requests.samples)} requests, none failed, {time.monotonic() - started:.0f} s"
    )
    measured.report("read replicas, a lost pod and scaling", result)
