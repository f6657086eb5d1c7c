"""NetworkPolicies block other namespaces, and let through what the spec names."""

from __future__ import annotations

import pytest

from e2e import price_feed, remapped_dns, untrusted_pod
from e2e.api import Object, get_condition
from e2e.cluster import Cluster
from e2e.connections import try_to_reach
from e2e.network import READY_S, Network, make_network
from e2e.release import Release
from e2e.rounds import check_no_round_lost, get_round
from e2e.untrusted_pod import UntrustedPod
from e2e.waiting import eventually

#: Timeout for a NetworkPolicy change to take effect.
_ENFORCED_S = 60.0


def test_policies_block_other_namespaces_from_database_and_peers(
    cluster: Cluster, main_network: Network
) -> None:
    first = get_round()
    untrusted = UntrustedPod(cluster)
    untrusted.start()
    closed = {(get_ip(main_network, "postgres"), 5432), (get_ip(main_network, "node"), 8000)}
    closed.add((get_ip(main_network, "bootstrap"), 8000))
    # Reaching the public HTTP port shows that the pod has connectivity. This needs retries until
    # the policy controller has seen the new pod.
    wait_for_outcome(untrusted, {(get_ip(main_network, "node"), 8080)}, "reached")
    wait_for_outcome(untrusted, closed, "blocked")

    main_network.patch_spec(paused=True)
    main_network.wait_condition("Reconciling", "True", "Paused")
    main_network.kubectl("delete", "networkpolicies", "--all")
    wait_for_outcome(untrusted, closed, "reached")  # Control: the policies were the cause.

    main_network.patch_spec(paused=False)
    main_network.wait()
    wait_for_outcome(untrusted, closed, "blocked")
    check_no_round_lost(main_network, "policies deleted and recreated", first)


@pytest.mark.long
def test_remapped_dns_and_source_and_database_reader(cluster: Cluster, release: Release) -> None:
    metadata = {"name": "remapped", "namespace": price_feed.NAMESPACE}
    ports = [{"port": 80, "targetPort": 8080}]
    service = {"metadata": metadata, "spec": {"selector": {"app": "feed"}, "ports": ports}}
    cluster.apply({"apiVersion": "v1", "kind": "Service", **service})
    address = cluster.api.get("services", "remapped", price_feed.NAMESPACE)["spec"]["clusterIP"]
    network = Network(cluster, "remapped")
    network.make_namespace()
    try:
        dns_service, dns_pod = remapped_dns.start(cluster)
        template = remapped_dns.make_pod_template(dns_service, network.namespace)
        # An address does not reveal the Service, so the status has to name the policy.
        nodes = {"count": 3, "podTemplate": template}
        network.apply(make_network(nodes=nodes, price=make_price(address)))
        eventually("the status names the policy", lambda: names_policy(network), READY_S)
        network.patch_spec(price=make_price(f"remapped.{price_feed.NAMESPACE}"))
        network.wait()
        network.database.wait_for_price()
        check_dns(cluster, network, dns_service, dns_pod)
        check_reader(cluster, network)
    finally:
        namespaces = (network.namespace, remapped_dns.NAMESPACE)
        cluster.kubectl("delete", "namespace", *namespaces, "--wait=false", "--ignore-not-found")


def make_price(host: str) -> Object:
    source = price_feed.make_source("feed")
    return {"sources": [{**source, "url": f"http://{host}/{source['url'].split('/', 3)[3]}"}]}


def names_policy(network: Network) -> bool:
    message = get_condition(network.get(), "PricesFlowing").get("message", "")
    return "NetworkPolicy eth-usd-allow-sources" in message and "access.extraEgress" in message


def check_dns(cluster: Cluster, network: Network, service: str, server: str) -> None:
    """Check that the nodes depend on port 5353, and that the server's other port is closed."""
    pod = network.find_node_pods()[0]
    assert pod["spec"]["dnsConfig"]["nameservers"] == [service]
    expected = {(service, 53): "reached", (server, remapped_dns.OTHER_PORT): "blocked"}
    assert try_to_reach(cluster, network.namespace, pod["metadata"]["name"], expected) == expected


def check_reader(cluster: Cluster, network: Network) -> None:
    """Check that a pod reaches the database only while it matches a reader or policies are off."""
    reader = UntrustedPod(cluster)
    reader.start()
    database = {(get_ip(network, "postgres"), 5432)}
    peer = {(get_ip(network, "node"), 8000)}
    namespace = {"matchLabels": {"kubernetes.io/metadata.name": untrusted_pod.NAMESPACE}}
    grafana = {"namespaceSelector": namespace, "podSelector": {"matchLabels": {"app": "grafana"}}}
    network.patch_spec(access={"databaseReaders": [grafana]})
    label = ("-n", untrusted_pod.NAMESPACE, "label", "pod", untrusted_pod.NAME)
    cluster.kubectl(*label, "app=grafana")
    wait_for_outcome(reader, database, "reached")
    wait_for_outcome(reader, peer, "blocked")
    cluster.kubectl(*label, "app-")
    wait_for_outcome(reader, database, "blocked")
    network.patch_spec(access={"networkPolicies": False})
    wait_for_outcome(reader, database | peer, "reached")


def wait_for_outcome(untrusted: UntrustedPod, endpoints: set[tuple[str, int]], wanted: str) -> None:
    def poll() -> bool:
        return untrusted.try_to_reach(endpoints) == {wanted}

    eventually(f"{endpoints} are {wanted}", poll, _ENFORCED_S)


def get_ip(network: Network, component: str) -> str:
    address: str = network.list_pods(component)[0]["status"]["podIP"]
    return address
