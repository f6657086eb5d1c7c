"""Rolling update of the node image."""

from __future__ import annotations

from e2e import measured
from e2e.images import NODE, NODE_NEXT
from e2e.network import Network
from e2e.rounds import check_no_round_lost, get_round
from e2e.untrusted_pod import UntrustedPod
from e2e.watching import Watch

QUORUM = 3


def test_image_rollout_keeps_quorum_and_fails_no_request(main_network: Network) -> None:
    first = get_round()
    image = str(NODE if read_images(main_network) == {str(NODE_NEXT)} else NODE_NEXT)
    (client := UntrustedPod(main_network.cluster)).start()
    url = f"http://{main_network.name}-nodes.{main_network.namespace}.svc:8080/api/v1/status"
    with (
        Watch(main_network.count_ready_nodes, every_s=0.5) as ready,
        Watch(lambda: client.get(url, 20), every_s=0) as requests,
    ):
        main_network.patch_spec(nodes={"image": image})
        main_network.wait(deadline_s=600)
    assert read_images(main_network) == {image}
    assert requests.samples
    least = min(count for _, count in ready.samples)
    assert least >= QUORUM
    measured.report("image rollout", f"at least {least} of 4 nodes were ready at all times")
    check_no_round_lost(main_network, "rounds during image rollout", first)


def read_images(network: Network) -> set[str]:
    pods = network.find_node_pods().values()
    return {pod["spec"]["containers"][0]["image"] for pod in pods}
