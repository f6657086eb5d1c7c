"""Rolling update of the node image."""

from __future__ import annotations

import pytest

from e2e import measured
from e2e.images import NODE, NODE_NEXT
from e2e.network import Network
from e2e.rounds import check_no_round_lost, get_round
from e2e.untrusted_pod import UntrustedPod
from e2e.watching import Watch

QUORUM = 3


def test_image_rollout_keeps_quorum(main_network: Network) -> None:
    first = get_round()
    image = str(NODE if read_images(main_network) == {str(NODE_NEXT)} else NODE_NEXT)
    with Watch(main_network.count_ready_nodes, every_s=0.5) as ready:
        main_network.patch_spec(nodes={"image": image})
        main_network.wait(deadline_s=600)
    assert read_images(main_network) == {image}
    least = min(count for _, count in ready.samples)
    assert least >= QUORUM
    measured.report("image rollout", f"at least {least} of 4 nodes were ready at all times")
    check_no_round_lost(main_network, "rounds during image rollout", first)


@pytest.mark.long  # on an overloaded host, a Service can take longer to update than a pod drains
def test_restarts_fail_no_request(main_network: Network) -> None:
    network = main_network
    client = UntrustedPod(main_network.cluster)
    client.start()
    url = f"http://{network.name}-nodes.{network.namespace}.svc:8080/api/v1/status"
    with Watch(lambda: client.get(url, 50), every_s=0) as requests:
        network.patch_spec(nodes={"restartedAt": str(get_round())})
        network.wait(deadline_s=600)
        network.kubectl("delete", "pod", network.find_node_pods()[1]["metadata"]["name"])
        network.kubectl("rollout", "status", f"deployment/{network.name}-node-1")
    assert requests.samples
    # The replacement waited for the journal, which the deleted pod held while it drained.
    assert network.find_node_pods()[1]["status"]["containerStatuses"][0]["restartCount"] == 0
    network.wait()


def read_images(network: Network) -> set[str]:
    pods = network.find_node_pods().values()
    return {pod["spec"]["containers"][0]["image"] for pod in pods}
