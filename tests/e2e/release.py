"""Installs, upgrades and uninstalls the operator with its Helm chart."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Final

from e2e.cluster import Cluster
from e2e.images import NODE, OPERATOR, Image, get_postgres
from e2e.programs import ROOT

CHART: Final = ROOT / "charts" / "gossip-price"
NAME: Final = "gossip-price"
NAMESPACE: Final = "gossip-price-system"
_VALUES: Final = {"operator": {"resync": "10s", "resyncMoving": "2s"}}


def read_image(cluster: Cluster, value: str) -> Image:
    """Return the image in one of the installed release's values: `image` or `nodeImage`."""
    values = json.loads(cluster.helm("get", "values", NAME, "-n", NAMESPACE, "-o", "json"))
    return Image(**values[value])


class Release:
    """The chart's Helm release in the cluster."""

    def __init__(self, cluster: Cluster, node: Image = NODE) -> None:
        self._cluster = cluster
        self._node = node

    @classmethod
    def adopt(cls, cluster: Cluster) -> Release:
        """Upgrade the installed release to the suite's values, keeping its node image."""
        release = cls(cluster, read_image(cluster, "nodeImage"))
        release.upgrade(CHART, OPERATOR)
        return release

    def install(self) -> None:
        """Install the chart and wait until the operator is ready."""
        self._run_helm("install", CHART, OPERATOR)

    def upgrade(self, chart: Path, operator: Image) -> None:
        """Upgrade to the given chart and operator image, keeping the node image."""
        self._run_helm("upgrade", chart, operator)

    def uninstall(self) -> None:
        """Uninstall the release and wait until its resources are deleted."""
        self._cluster.helm("uninstall", NAME, "-n", NAMESPACE, "--wait", "--timeout=2m")

    def scale(self, replicas: int) -> None:
        """Scale the operator's Deployment and wait for its pods to start or terminate."""
        where = ("-n", NAMESPACE)
        self._cluster.kubectl(*where, "scale", f"deployment/{NAME}", f"--replicas={replicas}")
        if replicas:
            self._cluster.kubectl(*where, "rollout", "status", f"deployment/{NAME}", "--timeout=3m")
        else:
            selector = ("-l", f"app.kubernetes.io/instance={NAME}")
            wait = ("wait", "pods", *selector, "--for=delete", "--timeout=2m")
            self._cluster.kubectl(*where, *wait)

    def _run_helm(self, verb: str, chart: Path, operator: Image) -> None:
        images = {
            "image": {"repository": operator.repository, "tag": operator.tag},
            "nodeImage": {"repository": self._node.repository, "tag": self._node.tag},
            "postgresImage": get_postgres(),
        }
        self._cluster.helm(
            *(verb, NAME, str(chart), "-n", NAMESPACE, "--create-namespace"),
            *("--wait", "--timeout=5m", f"--set-json=operator={json.dumps(_VALUES['operator'])}"),
            *(f"--set-json={name}={json.dumps(value)}" for name, value in images.items()),
        )
