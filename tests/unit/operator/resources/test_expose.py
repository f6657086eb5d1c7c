"""External addresses of nodes, derived from the live Services and pods."""

from __future__ import annotations

from typing import Any

import pytest

from gossip_price.network.document import NetworkFile
from gossip_price_operator.cluster import kube as k
from gossip_price_operator.model import names
from gossip_price_operator.resources.expose import find_multiaddresses
from gossip_price_operator.resources.network_file import read_network_file
from support.kube.fake_api_server import FakeCluster
from support.kube.operator_cases import make_inputs

BALANCER = {"type": "LoadBalancer"}
PORTS = {"type": "NodePort"}


def find(expose: dict[str, Any], service: dict[str, Any], host_ip: str | None = None) -> list[str]:
    """Return the external addresses of node 0, without the peer ID."""
    inputs = make_inputs({"nodes": {"expose": expose}})
    live = {"metadata": {"name": "eth-node-0"}, **service}
    labels = {names.NODE_LABEL: "0"}
    pod = {"metadata": {"name": "eth-node-0-x", "labels": labels}, "status": {"hostIP": host_ip}}
    found = find_multiaddresses(inputs, [live], [pod])
    assert found.keys() == {*(f"eth-node-{n}" for n in range(4)), "eth-bootstrap-0"}
    ending = f"/p2p/{inputs.nodes[0].peer_id}"
    assert all(each.endswith(ending) for each in found["eth-node-0"])
    return [each.removesuffix(ending) for each in found["eth-node-0"]]


def make_load_balancer(*ingress: dict[str, str]) -> dict[str, Any]:
    return {"spec": BALANCER, "status": {"loadBalancer": {"ingress": list(ingress)}}}


def make_node_port(**metadata: Any) -> dict[str, Any]:
    named = {"name": "eth-node-0", **metadata}
    return {"metadata": named, "spec": {**PORTS, "ports": [{"port": 8000, "nodePort": 31_000}]}}


@pytest.mark.parametrize(
    ("expose", "service", "host_ip", "addresses"),
    [
        (BALANCER, make_load_balancer(), None, []),
        (BALANCER, make_load_balancer({"ip": "192.0.2.1"}), None, ["/ip4/192.0.2.1/tcp/8000"]),
        (BALANCER, make_load_balancer({"hostname": "a.elb.example"}), None,
         ["/dns/a.elb.example/tcp/8000"]),
        (BALANCER, make_load_balancer(*({"ip": f"192.0.2.{n}"} for n in range(1, 9))), None,
         [f"/ip4/192.0.2.{n}/tcp/8000" for n in range(1, 4)]),
        # The live Service still has its previous type, so its address is obsolete.
        (PORTS, make_load_balancer({"ip": "192.0.2.1"}), "10.0.0.1", []),
        (PORTS, make_node_port(), "10.0.0.1", ["/ip4/10.0.0.1/tcp/31000"]),
        (PORTS, make_node_port(), "fd00::1", ["/ip6/fd00::1/tcp/31000"]),
        (PORTS, make_node_port(), None, []),
        ({**PORTS, "host": "prices.example.com"}, make_node_port(), "10.0.0.1",
         ["/dns/prices.example.com/tcp/31000"]),
    ],
)  # fmt: skip
def test_addresses_come_from_service_and_pod(
    expose: dict[str, Any], service: dict[str, Any], host_ip: str | None, addresses: list[str]
) -> None:
    assert find(expose, service, host_ip) == addresses


def test_previous_host_is_kept_while_pod_is_replaced() -> None:
    annotations = {names.MULTIADDRESS: "/ip4/10.0.0.7/tcp/31000"}
    assert find(PORTS, make_node_port(annotations=annotations)) == ["/ip4/10.0.0.7/tcp/31000"]


def test_malformed_address_annotation_is_ignored() -> None:
    assert find(PORTS, make_node_port(annotations={names.MULTIADDRESS: "10.0.0.7"})) == []


def test_newest_non_terminating_pod_determines_host() -> None:
    inputs = make_inputs({"nodes": {"expose": PORTS}})
    labels = {names.NODE_LABEL: "0"}
    pods = [
        {
            "metadata": {"name": f"eth-node-0-{name}", "labels": labels, **more},
            "status": {"hostIP": ip},
        }
        for name, ip, more in (
            ("b", "10.0.0.2", {"creationTimestamp": "2027-01-15T08:00:02Z"}),
            ("a", "10.0.0.1", {"creationTimestamp": "2027-01-15T08:00:01Z"}),
            (
                "z",
                "10.0.0.3",
                {"creationTimestamp": "2027-01-15T08:00:03Z", "deletionTimestamp": "x"},
            ),
        )
    ]
    (address,) = find_multiaddresses(inputs, [make_node_port()], pods)["eth-node-0"]
    assert address.startswith("/ip4/10.0.0.2/tcp/31000")


async def test_new_load_balancer_address_reaches_nodes_without_restart() -> None:
    cluster = FakeCluster({"nodes": {"expose": BALANCER}})
    await cluster.reconcile(3)
    assert "Service eth-bootstrap-0, eth-node-0" in cluster.conditions["Reconciling"]["message"]
    for address in ("192.0.2.1", "192.0.2.2"):
        writes = len(cluster.server.writes)
        for name in ("eth-bootstrap-0", *(f"eth-node-{number}" for number in range(4))):
            cluster.server.change(
                k.SERVICE, name, status=make_load_balancer({"ip": address})["status"]
            )
        await cluster.reconcile(3)
        file = read_file(cluster)
        assert len(file.peers.announced) == 5
        assert all(f"/{address}/" in each for each in file.peers.announced)
        assert any(f"/{address}/" in each for each in file.peers.bootstrap)
        changed = cluster.server.writes[writes:]
        assert not [write for write in changed if "Deployment" in write or "StatefulSet" in write]
    assert cluster.conditions["Reconciling"]["status"] == "False"


def read_file(cluster: FakeCluster) -> NetworkFile:
    return read_network_file(cluster.server.objects[k.CONFIG_MAP, "eth-network"])
