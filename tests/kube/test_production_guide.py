"""The steps of the production guide that need no real pod.

tests/e2e/test_restore.py and test_replicas.py run the backup, the restore and the consumer's check.
"""

from __future__ import annotations

import asyncio
import os
from functools import partial
from pathlib import Path

import pytest
import yaml

from support.kube.kube_api import Api, eventually
from support.kube.kube_cluster import Cluster
from support.kube.kube_extensions import optional_kinds
from support.kube.kube_kubelet import Kubelet
from support.kube.kube_operator import Operator
from support.kube.production_guide import PAGE, Guide
from support.manual import read_block
from support.sources.certificates import make_certificate

ROOT = Path(__file__).parents[2]


@pytest.fixture
def guide(cluster: Cluster, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Guide:
    monkeypatch.setenv("PATH", str(cluster.assets), prepend=os.pathsep)
    for name in ("charts", "examples"):
        (tmp_path / name).symlink_to(ROOT / name)
    return Guide(tmp_path, cluster.write_kubeconfig("person"), "default")


def test_chart_accepts_the_values(guide: Guide) -> None:
    edits = {"upgrade --install": "template --kube-version 1.34.0", "$IMAGES": "own", "$TAG": "new"}
    rendered = guide.run("Install the operator", 1, edits)
    assert "own/node:new" in rendered
    assert "own/operator:new" in rendered


async def accept_route(api: Api) -> None:
    """Do the part of a Gateway's controller."""
    await eventually("the HTTPRoute exists", lambda: api.find("httproutes", "prices-nodes"))
    (parent,) = (await api.get("httproutes", "prices-nodes"))["spec"]["parentRefs"]
    accepted = {"parentRef": parent, "conditions": [{"type": "Accepted", "status": "True"}]}
    await api.change("httproutes", "prices-nodes", {"status": {"parents": [accepted]}})


async def assign_address(api: Api) -> None:
    """Do the part of an ingress controller."""
    await eventually("the Ingress exists", lambda: api.find("ingresses", "prices-nodes"))
    status = {"loadBalancer": {"ingress": [{"ip": "203.0.113.7"}]}}
    await api.change("ingresses", "prices-nodes", {"status": status}, "status")


@pytest.mark.long
async def test_network_is_started_pinned_monitored_and_published(
    cluster: Cluster, api: Api, kubelet: Kubelet, guide: Guide, tmp_path: Path
) -> None:
    # Commands run in a thread, so that the fake kubelet continues.
    run = partial(asyncio.to_thread, guide.run)
    manifest = tmp_path / "prices.yaml"

    def append(heading: str) -> None:
        manifest.write_text(manifest.read_text() + read_block(PAGE, heading, language="yaml"))

    await run("Write the manifest")
    shown = yaml.safe_load(read_block(PAGE, "Write the manifest", language="yaml"))
    assert shown["spec"] == yaml.safe_load(manifest.read_text())["spec"]
    manifest.write_text(manifest.read_text().replace("interval: 1m", "interval: 3s"))
    certificate = make_certificate(tmp_path)
    for name in ("tls.crt", "tls.key"):
        (tmp_path / name).symlink_to(certificate)
    operator = Operator(cluster, api.namespace)
    async with optional_kinds(api.client):
        await operator.start()
        try:
            existing = {"create namespace": "get namespace", "price-network": api.namespace}
            await run("Start the network", edits=existing, shows=r"prices +True +Ready +4 ")
            await run("Protect the keys")
            append("Turn on alerts")
            await run("Turn on alerts", shows=r"podmonitor\S+/prices-nodes\npro\S+/prices-nodes")
            unpublished = manifest.read_text()
            append("Publish the API")
            url = r"https://prices.example.com/"
            await asyncio.gather(run("Publish the API", shows=url), accept_route(api))
            manifest.write_text(unpublished)
            append(alternative := "Use an Ingress instead")
            published = r"prices-nodes +public +prices.example.com +203.0.113.7 +80, 443"
            await asyncio.gather(run(alternative, shows=published), assign_address(api))
        finally:
            await operator.stop()

    network = await api.get("pricenetworks", "prices")
    assert network["spec"]["networkId"] == network["status"]["networkId"]
    assert network["status"]["url"].startswith("https://prices.example.com")
    assert len(kubelet.started) == 4, "no step restarts a member"
