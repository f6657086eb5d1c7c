"""The manual's Helm commands work with Helm 3 and Helm 4, and keep the edits made with kubectl."""

from __future__ import annotations

import asyncio
import json
import os
import re
import shutil
import subprocess
from collections.abc import AsyncIterator, Iterator
from pathlib import Path

import pytest
import yaml

from support.kube.helm import CHART, find_helm
from support.kube.kube_api import Api, wait_for_crd
from support.kube.kube_cluster import Cluster, find_assets, run_cluster
from support.kube.kube_kubelet import stop_task
from support.kube.upgrade_wait import read_rollback
from support.manual import read_block

NAMESPACE = "gossip-price-system"
CRD = "pricenetworks.gossip-price.io"
#: The chart's README begins with its installation, followed by a kubectl command.
INSTALL = (CHART / "README.md").read_text().split("```sh\n")[1].partition("\nkubectl")[0]
UPGRADE = read_block("guides/production.md", "Install the operator", 1).strip()
ADD_PAIR = read_block("guides/changes.md", "Add a pair", 1).splitlines()[0]
WITH_NETWORK = "--set 'network.create=true,network.spec.pairs={ETH-USD}'"


class Shell:
    """A reader's shell in `directory`, with the given Helm."""

    def __init__(self, cluster: Cluster, helm: Path, directory: Path) -> None:
        self._directory = directory
        self._environ = {
            "PATH": os.pathsep.join([str(helm.parent), str(cluster.assets), os.environ["PATH"]]),
            "HOME": str(directory),
            "KUBECONFIG": str(cluster.write_kubeconfig("person")),
        }

    async def run(self, commands: str, *, fails: bool = False, **variables: str) -> str:
        done = await asyncio.to_thread(
            subprocess.run,
            ["timeout", "120", "sh", "-ec", commands],  # also ends the shell's children
            cwd=self._directory,
            env=self._environ | variables,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
        )
        assert (done.returncode != 0) == fails, f"{commands}\n{done.stdout}"
        return done.stdout


@pytest.fixture
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """An API server without the CRD, which these tests install and delete."""
    server = find_assets() / "kube-apiserver"
    with run_cluster(tmp_path_factory.mktemp("cluster"), bare_server=server) as running:
        yield running


async def complete_rollouts(api: Api) -> None:
    """Do the part of the Deployment controller that `--wait` looks at."""
    while True:
        for deployment in await api.list("deployments"):
            metadata = deployment["metadata"]
            if deployment["status"].get("observedGeneration") == metadata["generation"]:
                continue
            owner = {key: metadata[key] for key in ("name", "uid")}
            owner |= {"apiVersion": "apps/v1", "kind": "Deployment", "controller": True}
            spec = {key: deployment["spec"][key] for key in ("selector", "template")}
            name = f"{metadata['uid']}-{metadata['generation']}"
            labels = spec["template"]["metadata"]["labels"]
            owned = {"name": name, "labels": labels, "ownerReferences": [owner]}
            await api.create("replicasets", {"metadata": owned, "spec": spec})
            ready = dict.fromkeys(("observedGeneration", "replicas", "readyReplicas"), 1)
            await api.change("replicasets", name, {"status": ready}, "status")
            status = ready | {"updatedReplicas": 1, "observedGeneration": metadata["generation"]}
            await api.patch("deployments", metadata["name"], {"status": status}, "status")
        await asyncio.sleep(0.05)


@pytest.fixture
async def api(cluster: Cluster) -> AsyncIterator[Api]:
    """The release's namespace, in which every Deployment becomes ready at once."""
    async with cluster.make_client("kubelet") as client:
        api = Api(client, NAMESPACE)
        controller = asyncio.create_task(complete_rollouts(api))
        yield api
        await stop_task(controller)


def write_older_chart(path: Path) -> None:
    """Copy the chart, with a CRD that lacks `status.progress`."""
    shutil.copytree(CHART, path)
    file = path / "files" / f"{CRD}.yaml"
    crd = yaml.load(file.read_text(), yaml.CSafeLoader)
    fields = crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]
    del fields["status"]["properties"]["progress"]
    file.write_text(json.dumps(crd))


@pytest.mark.parametrize("major", [3, 4])
async def test_commands_succeed_and_keep_a_pair_that_kubectl_added(
    cluster: Cluster, api: Api, tmp_path: Path, major: int
) -> None:
    (tmp_path / "charts").symlink_to(CHART.parent)
    write_older_chart(tmp_path / "older")
    shell = Shell(cluster, find_helm(major), tmp_path)
    assert (await shell.run("helm version --short")).startswith(f"v{major}.")
    unpublished = {"IMAGES": "ghcr.io/gossip-price", "TAG": "v1"}

    async def check_release(image: str) -> None:
        crd = await api.client.get(f"/apis/apiextensions.k8s.io/v1/customresourcedefinitions/{CRD}")
        assert '"progress":{' in crd.text, "the CRD is the older one"
        network = await api.get("pricenetworks", "eth-usd")
        assert network["spec"]["pairs"] == ["ETH-USD", "BTC-USD"]
        (deployment,) = await api.list("deployments")
        assert deployment["spec"]["template"]["spec"]["containers"][0]["image"] == image

    refusal = await shell.run(f"{INSTALL} {WITH_NETWORK}", fails=True, **unpublished)
    (create_network,) = re.findall(r"with the same chart: (helm .+)", refusal)

    # Adopt the CRD of an earlier release.
    await shell.run(f"kubectl apply --server-side -f older/files/{CRD}.yaml")
    await wait_for_crd(api.client, CRD)
    notes = await shell.run(f"{INSTALL} --take-ownership", **unpublished)
    (use_own_images,) = re.findall(r"helm upgrade .+\\\n.+", notes)
    assert ("--server-side=false" in use_own_images) == (major == 4)

    # A release that Helm 4 installed with its defaults uses server-side apply.
    method = "--server-side=true" if major == 4 else ""
    create_network = create_network.replace("CHART", "charts/gossip-price")
    await shell.run(f"{create_network} {WITH_NETWORK} {method}")
    await shell.run(f"{ADD_PAIR} --namespace {NAMESPACE}")
    # The network stays in a rollout, for which no command may wait.
    rolling = {"type": "Reconciling", "status": "True", "reason": "RollingOut", "message": ""}
    rolling["lastTransitionTime"] = "2027-01-01T00:00:00Z"
    await api.change("pricenetworks", "eth-usd", {"status": {"conditions": [rolling]}}, "status")

    await shell.run(f"{UPGRADE} {WITH_NETWORK}", IMAGES="own", TAG="v2")
    await check_release("own/operator:v2")

    await shell.run(read_rollback()[-1], OLD_CHART="older", OLD_REVISION="2")
    await check_release("ghcr.io/gossip-price/operator:v1")

    await shell.run(use_own_images, IMAGES="own")
    await check_release("own/operator:v1")

    # Another release adopts the CRD, and then the network.
    await shell.run(f"helm uninstall gossip-price --namespace {NAMESPACE}")
    adopt = UPGRADE.replace("--install gossip-price", "--install other --take-ownership")
    await shell.run(f"{adopt}\n{adopt} {WITH_NETWORK}", IMAGES="own", TAG="v3")
    await check_release("own/operator:v3")

    renamed = {"uninstall gossip-price": "uninstall other"}
    await shell.run(read_block("run/kubernetes.md", "Uninstall", edits=renamed))
    assert await api.list("deployments") == []
    assert CRD not in await shell.run("kubectl get crds")
