"""The chart and the examples on the oldest supported API server, and on the last before 1.34.

Each estimates the cost of CEL rules differently. The kubelet is simulated.
"""

from __future__ import annotations

import os
import subprocess
from pathlib import Path

import pytest
import yaml

from gossip_price.spec.parse import parse_network
from gossip_price_operator.cluster.gather import OWN_KINDS
from support.kube.helm import CHART, helm
from support.kube.kube_api import wait_for_crd
from support.kube.kube_cluster import OPERATORS, run_cluster
from support.kube.kube_networks import make_network, wait_condition
from support.kube.kube_rbac import find_denied
from support.kube.pusher_cases import ACCEPTED, KEY, REJECTED, REJECTED_BY_CRD, URL

ROOT = Path(__file__).parents[2]
OLDEST = yaml.safe_load((CHART / "Chart.yaml").read_text())["kubeVersion"][2:].rpartition(".")[0]
#: The Secrets that the examples expect their user to create.
SECRETS = {
    "base-pusher": {"url": URL, "wallet.key": KEY},
    "in-house-prices": {"token": "token"},
    "treasury-node-0": {"signing.key": "2" * 64, "identity.key": "3" * 64},
}


def find_server(version):
    for server in filter(None, os.environ.get("OLDER_APISERVERS", "").split(os.pathsep)):
        if f" v{version}." in subprocess.check_output([server, "--version"], text=True):
            return Path(server)
    raise AssertionError(
        f"add a kube-apiserver {version} to the colon-separated paths in OLDER_APISERVERS, such as"
        f" $(setup-envtest use -p path {version})/kube-apiserver"
    )


@pytest.fixture(scope="module", params=[OLDEST, "1.33"])
def cluster(request, tmp_path_factory):
    """An API server on which Helm has installed the chart."""
    directory = tmp_path_factory.mktemp("cluster")
    with run_cluster(directory, bare_server=find_server(request.param)) as running:
        kubeconfig = running.write_kubeconfig("person")
        helm("install", "prices", str(CHART), kubeconfig=kubeconfig)
        yield running
        assert not find_denied(running.read_requests(*OPERATORS))


@pytest.fixture(autouse=True)
async def _wait_for_crd(api):
    await wait_for_crd(api.client, "pricenetworks.gossip-price.io")


async def test_admission_rules_apply(api):
    path = api.path("pricenetworks") + "?dryRun=All"
    for pushers, text in (*REJECTED, *REJECTED_BY_CRD):
        response = await api.client.post(path, json=make_network(pushers=pushers))
        assert (response.status_code, text in response.json()["message"]) == (422, True), pushers
    for pushers in ACCEPTED:
        (await api.client.post(path, json=make_network(pushers=pushers))).raise_for_status()


@pytest.mark.usefixtures("operator", "kubelet")
@pytest.mark.long
async def test_every_example_is_reconciled(cluster, api):
    for name, data in SECRETS.items():
        await api.create("secrets", {"metadata": {"name": name}, "stringData": data})
    examples = sorted(ROOT.glob("examples/*.yaml"))
    for file in examples:
        # Only the name differs, because several examples have the same one.
        given = yaml.safe_load(file.read_text()) | {"metadata": {"name": file.stem}}
        stored = await api.create("pricenetworks", given)
        assert parse_network(stored).spec == parse_network(given).spec
    for file in examples:
        await wait_condition(api, "Ready", "True", name=file.stem)
    for name in ("everything", "pusher"):
        await wait_condition(api, "PushersReady", "True", name=name)
    writes = cluster.read_audit("operator", api.namespace)
    assert {one["objectRef"]["resource"] for one in writes} >= {one.plural for one in OWN_KINDS}
    assert not [one for one in writes if one["responseStatus"]["code"] in (400, 422, 500)]
