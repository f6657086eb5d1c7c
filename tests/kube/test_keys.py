"""Signer admission, restarts and the ownership of key Secrets on a real API server."""

from __future__ import annotations

from gossip_price.spec.parse import parse_network
from support.kube.key_cases import ACCEPTED, REJECTED
from support.kube.kube_api import Api, eventually
from support.kube.kube_cluster import Cluster
from support.kube.kube_kubelet import Kubelet, find_most_down
from support.kube.kube_networks import make_network, wait_ready
from support.kube.kube_operator import Operator

NODES = [f"eth-node-{number}" for number in range(4)]


async def test_admission_agrees_with_the_parser(api: Api) -> None:
    path = api.path("pricenetworks") + "?dryRun=All"
    for spec, text in REJECTED:
        response = await api.client.post(path, json=make_network(**spec))
        assert response.status_code == 422, spec
        assert text in response.json()["message"]
    for spec in ACCEPTED:
        response = await api.client.post(path, json=(given := make_network(**spec)))
        assert response.status_code == 201, response.text
        assert parse_network(response.json()).spec == parse_network(given).spec


async def test_restart_keeps_the_quorum_and_rollout_restart_is_not_repeated(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator
) -> None:
    await api.create("pricenetworks", make_network(deletionPolicy="Delete"))
    await wait_ready(cluster, api)
    kubelet.started.clear()
    kubelet.active_history.clear()
    await api.change("pricenetworks", "eth", {"spec": {"nodes": {"restartedAt": "noon"}}})
    await wait_ready(cluster, api)
    assert kubelet.started == NODES
    assert find_most_down(kubelet) <= 1

    kubelet.started.clear()
    selector = "app.kubernetes.io/component=node"
    await cluster.kubectl("rollout", "restart", "deployment", "-n", api.namespace, "-l", selector)

    async def has_restarted() -> bool:
        return len(kubelet.started) == len(NODES)

    await eventually("kubectl has restarted every node", has_restarted)
    # A new generation shows that the operator has reconciled since. This one hands a generated
    # Secret to the user, so that it must no longer be deleted with the network.
    assert (await api.get("secrets", NODES[0]))["metadata"]["ownerReferences"]
    existing = [{"node": 0, "secretName": NODES[0]}]
    await api.change("pricenetworks", "eth", {"spec": {"keys": {"existing": existing}}})
    await wait_ready(cluster, api)
    assert sorted(kubelet.started) == NODES
    assert "ownerReferences" not in (await api.get("secrets", NODES[0]))["metadata"]
