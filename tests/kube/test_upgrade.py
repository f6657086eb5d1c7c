"""The documented wait for an upgrade does not end before the network is up to date."""

from __future__ import annotations

import asyncio
import os
import re
import subprocess
from contextlib import AsyncExitStack
from pathlib import Path

import pytest

from compat.source_tree import LAST_RELEASE, extract_release
from support.kube.helm import CHART, helm
from support.kube.kube_api import Api
from support.kube.kube_cluster import Cluster
from support.kube.kube_kubelet import Kubelet, find_most_down
from support.kube.kube_networks import make_network, wait_ready
from support.kube.kube_operator import Operator
from support.kube.upgrade_wait import read_upgrade_wait

IMAGE = "gossip-price/node:2"


async def upgrade_release(cluster: Cluster, api: Api) -> str:
    """Upgrade the chart, do the work of the Deployment controller, and return the chart's notes."""
    options = ("--namespace", api.namespace, "--set", "crds.install=false,rbac.create=false")
    kubeconfig = cluster.write_kubeconfig("person")
    for verb in ("install", "upgrade"):
        command = (verb, "gossip-price", str(CHART), *options)
        notes = await asyncio.to_thread(helm, *command, kubeconfig=kubeconfig)
    deployment = await api.get("deployments", "gossip-price")
    spec = {key: deployment["spec"][key] for key in ("selector", "template")}
    for revision, replicas in (("old", 0), ("new", 1)):
        labels = spec["template"]["metadata"]["labels"] | {"pod-template-hash": revision}
        metadata = {"name": revision, "labels": labels}
        await api.create(
            "replicasets", {"metadata": metadata, "spec": spec | {"replicas": replicas}}
        )
    status = dict.fromkeys(("replicas", "updatedReplicas", "readyReplicas", "availableReplicas"), 1)
    status["observedGeneration"] = deployment["metadata"]["generation"]
    await api.change("deployments", "gossip-price", {"status": status}, "status")
    return notes


async def run_wait(cluster: Cluster, commands: str, timeout_s: int) -> str | None:
    """Run the commands with another timeout, and return their error if they fail."""
    environ = {
        "PATH": f"{cluster.assets}{os.pathsep}{os.environ['PATH']}",
        "HOME": str(cluster.directory),
        "KUBECONFIG": str(cluster.write_kubeconfig("person")),
    }
    script = re.sub(r"--timeout=\w+", f"--timeout={timeout_s}s", commands)
    shell = await asyncio.create_subprocess_shell(script, env=environ, stderr=subprocess.PIPE)
    _, errors = await shell.communicate()
    return errors.decode() if shell.returncode else None


@pytest.mark.parametrize("release", [None, pytest.param(LAST_RELEASE, marks=pytest.mark.long)])
async def test_wait_ends_only_once_the_network_is_upgraded(
    cluster: Cluster, api: Api, kubelet: Kubelet, tmp_path: Path, release: str | None
) -> None:
    old, new = Operator(cluster, api.namespace), Operator(cluster, api.namespace, user="second")
    if release is not None:
        old.environ["PYTHONPATH"] = extract_release(release, tmp_path).environment()["PYTHONPATH"]
    system = Api(api.client, f"{api.namespace}-system")
    await cluster.kubectl("create", "namespace", system.namespace)
    guide = read_upgrade_wait(api.namespace, "eth").replace("gossip-price-system", system.namespace)
    async with AsyncExitStack() as stack:
        stack.push_async_callback(old.stop)
        stack.push_async_callback(new.stop)
        await old.start(POD_TEMPLATE_HASH="old")
        await api.create("pricenetworks", make_network())
        notes = await upgrade_release(cluster, system)
        notes = notes[notes.index("REVISION=") :].replace("eth-usd", f"eth -n {api.namespace}")
        await wait_ready(cluster, api)
        kubelet.start_steps = 1
        kubelet.active_history.clear()

        # The old operator still holds the Lease, and reports Ready for the current generation.
        await new.start(POD_TEMPLATE_HASH="new", GPO_NODE_IMAGE=IMAGE)
        for commands in (guide, notes):
            assert "condition not met" in str(await run_wait(cluster, commands, 0))

        error, _ = await asyncio.gather(run_wait(cluster, guide, 120), old.stop())
        assert error is None
        images = [pod["spec"]["containers"][0]["image"] for pod in await api.list("pods")]
        assert set(images) == {IMAGE, "postgres:17"}
        assert find_most_down(kubelet) == 1
        assert await run_wait(cluster, notes, 120) is None

    # No operator has seen this edit, so the status still has the right revision and is Ready.
    await api.change("pricenetworks", "eth", {"spec": {"nodes": {"restartedAt": "now"}}})
    assert "condition not met" in str(await run_wait(cluster, guide, 0))
