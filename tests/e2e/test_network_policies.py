"""NetworkPolicies block other namespaces from the database and the peer-to-peer port."""

from __future__ import annotations

from e2e.cluster import Cluster
from e2e.network import Network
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


def wait_for_outcome(untrusted: UntrustedPod, endpoints: set[tuple[str, int]], wanted: str) -> None:
    def poll() -> bool:
        return untrusted.try_to_reach(endpoints) == {wanted}

    eventually(f"{endpoints} are {wanted}", poll, _ENFORCED_S)


def get_ip(network: Network, component: str) -> str:
    address: str = network.list_pods(component)[0]["status"]["podIP"]
    return address
