"""The operator on a cluster with a mutating webhook or a broken aggregated API."""

from __future__ import annotations

from pathlib import Path

import pytest

from support.kube.kube_api import Api, eventually
from support.kube.kube_cluster import Cluster
from support.kube.kube_extensions import MIRROR, break_api_group, rewrite_images
from support.kube.kube_kubelet import Kubelet, find_most_down
from support.kube.kube_networks import make_network, wait_ready
from support.kube.kube_operator import Operator


@pytest.mark.long
async def test_webhook_that_rewrites_images_blocks_no_change_and_causes_no_restart(
    cluster: Cluster, api: Api, kubelet: Kubelet, operator: Operator, tmp_path: Path
) -> None:
    async with rewrite_images(api, tmp_path):
        await api.create("pricenetworks", make_network(interval="1s"))
        await wait_ready(cluster, api)
        kubelet.started.clear()
        kubelet.active_history.clear()
        # A new process does not know which differences are the webhook's.
        await operator.stop()
        await operator.start()
        # This pair needs protocol 2, which the operator confirms by comparing images.
        await api.change("pricenetworks", "eth", {"spec": {"pairs": ["ETH-USD", "S-USD"]}})
        network = await wait_ready(cluster, api, timeout_s=30)
        assert network["status"]["epoch"]["number"] == 2
        assert kubelet.started == []

        await api.change("pricenetworks", "eth", {"spec": {"nodes": {"image": "node:2"}}})
        await wait_ready(cluster, api)
        assert sorted(kubelet.started) == [f"eth-node-{number}" for number in range(4)]
        assert find_most_down(kubelet) <= 1
        for deployment in await api.list("deployments"):
            (container,) = deployment["spec"]["template"]["spec"]["containers"]
            assert container["image"] == f"{MIRROR}node:2"


async def test_unavailable_aggregated_apis_do_not_stop_the_operator(
    cluster: Cluster, api: Api, kubelet: Kubelet
) -> None:
    operator = Operator(cluster, api.namespace)
    async with (
        break_api_group(api, "metrics.k8s.io", "v1beta1"),
        break_api_group(api, "security.openshift.io", "v1"),
    ):
        await operator.start()
        try:
            await api.create("pricenetworks", make_network(interval="1s"))
            await wait_ready(cluster, api, timeout_s=30)

            async def is_ready() -> bool:
                return await operator.get_status_code("/readyz") == 200

            await eventually("the operator is ready", is_ready)
        finally:
            await operator.stop()
    assert "cannot watch" not in operator.log.read_text()
    # The group is registered, so this is OpenShift, which rejects fixed user IDs.
    pod = (await api.get("deployments", "eth-node-0"))["spec"]["template"]["spec"]
    assert "runAsUser" not in pod["securityContext"]
