"""Draining a Kubernetes node, and recovering from the loss of a journal volume."""

from __future__ import annotations

from datetime import datetime

import pytest

from e2e import measured
from e2e.cluster import Cluster
from e2e.network import Network, is_pod_ready
from e2e.rounds import check_no_round_lost, get_round
from e2e.waiting import eventually

pytestmark = pytest.mark.long

QUORUM = 3
#: The maximum clock skew in the epoch document. A new journal waits this long before signing.
SKEW_S = 5


def test_drain_keeps_quorum_and_node_recovers_from_lost_volume(
    cluster: Cluster, main_network: Network
) -> None:
    first = get_round()
    worker, numbers = choose_worker(main_network)
    drain = ("drain", worker, "--ignore-daemonsets", "--delete-emptydir-data", "--timeout=45s")
    select = f"--pod-selector=app.kubernetes.io/instance={main_network.name}"
    code, output = cluster.try_kubectl(*drain, select)
    assert code != 0
    assert "would violate the pod's disruption budget" in output
    # Exactly one pod was evicted. It stays Pending because its volume is on the drained worker.
    pods = main_network.find_node_pods()
    evicted = [number for number in numbers if not is_pod_ready(pods[number])]
    assert len(evicted) == 1
    assert pods[evicted[0]]["status"]["phase"] == "Pending"
    assert main_network.count_ready_nodes() == QUORUM
    main_network.database.wait_for_price(after=get_round())
    cluster.kubectl("uncordon", worker)
    main_network.wait()
    check_no_round_lost(main_network, "worker drained down to the quorum", first)

    number = evicted[0]
    uid = main_network.find_node_pods()[evicted[0]]["metadata"]["uid"]
    name = f"{main_network.name}-node-{number}"
    address = find_address(main_network, number)
    cluster.kubectl("cordon", worker)
    main_network.kubectl("delete", "persistentvolumeclaim", name, "--wait=false")
    main_network.kubectl("delete", "pod", main_network.find_node_pods()[number]["metadata"]["name"])
    lost_s = get_round()  # The node may have signed this round before it exited.

    def is_elsewhere() -> bool:
        pod = main_network.find_node_pods().get(number)
        return pod is not None and pod["metadata"]["uid"] != uid and is_pod_ready(pod)

    eventually(f"node {number} is ready on another worker", is_elsewhere, 300)
    pod = main_network.find_node_pods()[number]
    assert pod["spec"]["nodeName"] != worker
    cluster.kubectl("uncordon", worker)
    main_network.wait()
    # A new journal has no record of earlier votes, so the node signs only rounds that start after
    # the journal was created.
    started_s = datetime.fromisoformat(pod["status"]["startTime"]).timestamp()

    def find_signed() -> list[int]:
        prices = main_network.database.read()
        return [p.round for p in prices if p.round > lost_s and address in p.signers]

    signed = eventually(f"node {number} signs again", find_signed, 180)
    assert min(signed) > started_s + SKEW_S

    def has_caught_up() -> bool:
        name = pod["metadata"]["name"]
        ((_, count),) = main_network.read_metric(name, "gossip_price_catchups_total")
        return count > 0

    eventually(f"node {number} has caught up from its peers", has_caught_up, 420, 5)
    check_no_round_lost(main_network, "journal volume lost", lost_s)
    measured.report("node with a new journal", f"signed after {min(signed) - started_s:.0f} s")


def choose_worker(network: Network) -> tuple[str, list[int]]:
    """Return the worker that does not run the database, and the numbers of its oracle nodes."""
    (postgres,) = network.list_pods("postgres")
    by_worker: dict[str, list[int]] = {}
    for number, pod in network.find_node_pods().items():
        by_worker.setdefault(pod["spec"]["nodeName"], []).append(number)
    by_worker.pop(postgres["spec"]["nodeName"], None)
    ((worker, numbers),) = by_worker.items()
    assert len(numbers) > 1, "the worker without the database must run at least two nodes"
    return worker, numbers


def find_address(network: Network, number: int) -> str:
    secret = network.cluster.api.get("secrets", f"{network.name}-node-{number}", network.namespace)
    address: str = secret["metadata"]["annotations"]["gossip-price.io/address"]
    return address
