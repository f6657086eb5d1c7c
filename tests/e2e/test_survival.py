"""Kills each component in turn: the nodes, the bootstrap node, Postgres and the operator."""

from __future__ import annotations

import pytest

from e2e.api import Object
from e2e.cluster import Cluster
from e2e.network import Network, is_pod_ready
from e2e.release import NAMESPACE as RELEASE_NAMESPACE
from e2e.rounds import check_no_round_lost, get_round
from e2e.waiting import eventually


@pytest.mark.long
def test_killing_each_component_causes_no_lost_round_or_double_vote(
    cluster: Cluster, main_network: Network
) -> None:
    first = get_round()
    for number in range(4):
        kill_pod(main_network, main_network.find_node_pods()[number])
    kill_pod(main_network, main_network.list_pods("bootstrap")[0])
    kill_pod(main_network, main_network.list_pods("postgres")[0])
    kill_operator(cluster)
    kill_process(main_network, main_network.find_node_pods()[0])
    main_network.wait()
    check_no_round_lost(main_network, "each component killed once", first)
    for pod in main_network.find_node_pods().values():
        name = pod["metadata"]["name"]
        series = main_network.read_metric(name, "gossip_price_equivocations_total")
        assert len(series) >= 4
        assert all(count == 0 for _, count in series), series


def kill_pod(network: Network, pod: Object) -> None:
    """Force-delete a pod and wait until its replacement is ready."""
    name = pod["metadata"]["name"]
    labels = pod["metadata"]["labels"]
    keys = ("app.kubernetes.io/component", "app.kubernetes.io/instance", "gossip-price.io/node")
    selector = {key: labels[key] for key in keys if key in labels}
    network.kubectl("delete", "pod", name, "--force", "--grace-period=0")
    wait_for_replacement(network.cluster, network.namespace, selector, pod["metadata"]["uid"])
    network.wait()


def kill_operator(cluster: Cluster) -> None:
    labels = {"app.kubernetes.io/instance": "gossip-price"}
    (pod,) = cluster.api.list("pods", RELEASE_NAMESPACE, labels)
    where = ("-n", RELEASE_NAMESPACE, "delete", "pod", pod["metadata"]["name"])
    cluster.kubectl(*where, "--force", "--grace-period=0")
    wait_for_replacement(cluster, RELEASE_NAMESPACE, labels, pod["metadata"]["uid"])


def wait_for_replacement(
    cluster: Cluster, namespace: str, labels: dict[str, str], uid: str
) -> None:
    def poll() -> bool:
        pods = cluster.api.list("pods", namespace, labels)
        others = [pod for pod in pods if pod["metadata"]["uid"] != uid]
        return any(is_pod_ready(pod) for pod in others)

    eventually(f"a replacement pod with {labels} is ready", poll, 180)


def kill_process(network: Network, pod: Object) -> None:
    """Send SIGKILL to a node's process from outside its container, and wait for the restart."""
    name = pod["metadata"]["name"]
    kube_node = pod["spec"]["nodeName"]
    (status,) = pod["status"]["containerStatuses"]
    container = status["containerID"].removeprefix("containerd://")
    find = f"grep -l {container} /proc/[0-9]*/cgroup | cut -d/ -f3"
    pids = network.cluster.run_on(kube_node, "sh", "-c", find).split()
    assert len(pids) == 1, pids
    network.cluster.run_on(kube_node, "kill", "-KILL", *pids)

    def has_restarted() -> bool:
        now = network.cluster.api.get("pods", name, network.namespace)
        (again,) = now["status"]["containerStatuses"]
        return again["restartCount"] > status["restartCount"] and is_pod_ready(now)

    eventually(f"{name} has restarted and is ready", has_restarted, 180)
