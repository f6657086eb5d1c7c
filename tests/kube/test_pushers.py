"""`spec.pushers` on a real API server: admission, and one pusher from creation to removal."""

from __future__ import annotations

from pathlib import Path

import pytest

from gossip_price.spec.parse import parse_network
from support.kube.kube_api import Api, eventually, get_condition
from support.kube.kube_cluster import Cluster
from support.kube.kube_kubelet import Kubelet
from support.kube.kube_networks import make_network, wait_condition, wait_ready
from support.kube.pusher_cases import (
    ACCEPTED,
    CONTRACT,
    REJECTED,
    REJECTED_BY_CRD,
    WALLET,
    make_pusher,
    make_pusher_secret,
)

UNQUOTED = f"""
apiVersion: gossip-price.io/v1alpha1
kind: PriceNetwork
metadata: {{name: eth}}
spec:
  pushers:
    - name: base
      contract: {CONTRACT}
      rpcUrlSecret: {{name: base, key: url}}
      walletSecret: {{name: base, key: key}}
"""


async def test_admission_agrees_with_the_parser(api: Api) -> None:
    path = api.path("pricenetworks") + "?dryRun=All"
    for pushers, text in (*REJECTED, *REJECTED_BY_CRD):
        response = await api.client.post(path, json=make_network(pushers=pushers))
        assert response.status_code == 422, pushers
        assert text in response.json()["message"]
    for pushers in ACCEPTED:
        given = make_network(pushers=pushers)
        response = await api.client.post(path, json=given)
        assert response.status_code == 201, response.text
        assert parse_network(response.json()).spec == parse_network(given).spec


async def test_kubectl_keeps_an_unquoted_address(
    cluster: Cluster, api: Api, tmp_path: Path
) -> None:
    (tmp_path / "network.yaml").write_text(UNQUOTED)
    await cluster.kubectl("apply", "-n", api.namespace, "-f", str(tmp_path / "network.yaml"))
    assert (await api.get("pricenetworks", "eth"))["spec"]["pushers"][0]["contract"] == CONTRACT


@pytest.mark.usefixtures("operator")
async def test_pusher_is_started_reported_and_removed(
    cluster: Cluster, api: Api, kubelet: Kubelet
) -> None:
    await api.create("pricenetworks", make_network(pushers=[make_pusher()]))
    await wait_ready(cluster, api)
    await wait_condition(api, "PushersReady", "False", "SecretMissing")

    kubelet.pusher_status["problems"] = [{"reason": "wallet_empty", "detail": "fund the wallet"}]
    await api.create("secrets", make_pusher_secret(url="http://geth.chains.svc"))
    failing = await wait_condition(api, "PushersReady", "False", "WalletEmpty")
    assert failing["message"] == "0 of 1 pushers are ready; base: fund the wallet"

    kubelet.pusher_status = {"problems": [], "chainId": 8453, "contractVersion": 2}
    await wait_condition(api, "PushersReady", "True")
    (entry,) = (await api.get("pricenetworks", "eth"))["status"]["pushers"]
    assert (entry["wallet"], entry["chainId"], entry["contractVersion"]) == (WALLET, 8453, 2)

    await api.change("pricenetworks", "eth", {"spec": {"pushers": None}})

    async def is_removed() -> bool:
        resource = await api.get("pricenetworks", "eth")
        return "pushers" not in resource["status"] and not get_condition(resource, "PushersReady")

    await eventually("the status no longer lists pushers", is_removed)
    for plural in ("deployments", "networkpolicies", "services", "serviceaccounts"):
        components = [one["metadata"].get("labels", {}).values() for one in await api.list(plural)]
        assert not any("pusher" in values for values in components)
    assert sorted(kubelet.started) == [*(f"eth-node-{n}" for n in range(4)), "eth-pusher-base"]
    assert (await api.get("pricenetworks", "eth"))["status"]["epoch"]["number"] == 1
