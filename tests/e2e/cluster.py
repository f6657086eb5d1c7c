"""Creates a kind cluster for one test session. KEEP=1 keeps it for the next session.

KIND_NODE_IMAGE selects the Kubernetes node image. If it is empty, kind uses its default.
"""

from __future__ import annotations

import json
import os
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from functools import cached_property
from pathlib import Path
from typing import Any, Final

from e2e.api import Api
from e2e.programs import attempt, find_missing, run
from e2e.suite_name import NAME, reserve

#: Kubelets refresh mounted ConfigMaps and Secrets when they sync a pod, once a minute by default. A
#: shorter interval speeds up the suite.
_CONFIG: Final = """\
kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
kubeadmConfigPatches:
  - |
    kind: KubeletConfiguration
    syncFrequency: 5s
nodes:
  - role: control-plane
"""
#: Timeout for loading images, which kind copies to each Kubernetes node as a temporary archive.
_LOAD_DEADLINE_S: Final = 300.0


class Cluster:
    """A running kind cluster, accessed through its API, kubectl and Helm."""

    def __init__(self, kubeconfig: Path, name: str = NAME) -> None:
        self.kubeconfig = kubeconfig
        self.name = name

    @cached_property
    def api(self) -> Api:
        return Api(self.kubeconfig)

    def kubectl(self, *arguments: str, stdin: str | None = None, deadline_s: float = 300) -> str:
        """Run kubectl and return its stdout. A non-zero exit code fails the test."""
        command = ("kubectl", "--kubeconfig", str(self.kubeconfig), *arguments)
        return run(*command, stdin=stdin, deadline_s=deadline_s)

    def try_kubectl(self, *arguments: str, deadline_s: float = 300) -> tuple[int, str]:
        """Run kubectl and return its exit code and combined stdout and stderr."""
        command = ("kubectl", "--kubeconfig", str(self.kubeconfig), *arguments)
        done = attempt(*command, deadline_s=deadline_s)
        return done.returncode, done.stdout + done.stderr

    def helm(self, *arguments: str, deadline_s: float = 300) -> str:
        """Run Helm and return its stdout. A non-zero exit code fails the test."""
        return run("helm", "--kubeconfig", str(self.kubeconfig), *arguments, deadline_s=deadline_s)

    def apply(self, *manifests: dict[str, Any]) -> None:
        """Apply the manifests with `kubectl apply`."""
        listed = {"apiVersion": "v1", "kind": "List", "items": manifests}
        self.kubectl("apply", "-f", "-", stdin=json.dumps(listed))

    def load(self, images: Sequence[str]) -> None:
        """Load local Docker images into every Kubernetes node."""
        run(
            "kind",
            "load",
            "docker-image",
            "--name",
            self.name,
            *images,
            deadline_s=_LOAD_DEADLINE_S,
        )

    def tag(self, image: str, *names: str) -> None:
        """Give a loaded image more names on every Kubernetes node."""
        for kube_node in run("kind", "get", "nodes", "--name", self.name).split():
            self.run_on(kube_node, "ctr", "-n", "k8s.io", "images", "tag", "--force", image, *names)

    @staticmethod
    def run_on(kube_node: str, *command: str) -> str:
        """Run a command as root on a Kubernetes node."""
        return run("docker", "exec", kube_node, *command)


@contextmanager
def open_cluster(directory: Path, name: str) -> Iterator[Cluster]:
    """Yield an empty single-node cluster, and delete it afterwards unless KEEP=1."""
    missing = find_missing()
    assert not missing, "missing prerequisites for make e2e:\n  " + "\n  ".join(missing)
    is_kept = os.environ.get("KEEP") == "1"
    directory.mkdir(parents=True, exist_ok=True)
    cluster = Cluster(directory / "kubeconfig", name)
    with reserve(f"cluster {name}"):
        exists = name in run("kind", "get", "clusters").split()
        if exists and not is_kept:
            _delete(name)
        try:
            if exists and is_kept:
                run("kind", "export", "kubeconfig", "--name", name, *_kubeconfig_of(cluster))
            else:
                _create(cluster)
            yield cluster
        finally:
            if not is_kept:
                _delete(name)


def write_config(directory: Path, workers: int = 0) -> Path:
    """Write kind's configuration for a control plane and `workers` more nodes."""
    config = directory / "kind.yaml"
    config.write_text(_CONFIG + workers * "  - role: worker\n")
    return config


def _create(cluster: Cluster) -> None:
    config = write_config(cluster.kubeconfig.parent)
    image = os.environ.get("KIND_NODE_IMAGE")
    named = ("--name", cluster.name, "--config", str(config))
    run(
        *("kind", "create", "cluster", *named, "--wait", "5m"),
        *(("--image", image) if image else ()),
        *_kubeconfig_of(cluster),
    )


def _kubeconfig_of(cluster: Cluster) -> tuple[str, str]:
    return "--kubeconfig", str(cluster.kubeconfig)


def _delete(name: str) -> None:
    run("kind", "delete", "cluster", "--name", name)
