"""The suite's main cluster, created by `make kind FEED=simulated` as a user would."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from e2e.cluster import Cluster, write_config
from e2e.programs import ROOT, run
from e2e.suite_name import NAME, reserve

#: A test drains one worker and moves a node to the other.
_WORKERS: Final = 2


class Quickstart:
    """Runs `make kind` and `make kind-down` for the suite's cluster."""

    def __init__(self, directory: Path) -> None:
        self.cluster = Cluster(ROOT / "build" / "kind" / NAME / "kubeconfig")
        #: Stands in for the user's own kubeconfig, which must not be written.
        self.user_kubeconfig = directory / "user-kubeconfig"
        #: The output of the latest `make kind`.
        self.output = ""
        self._config = write_config(directory, _WORKERS)

    def up(self) -> None:
        """Create or update the cluster, and wait for a verified price."""
        self.output = self._make("kind", "FEED=simulated", f"KIND_CONFIG={self._config}")

    def down(self) -> None:
        """Delete the cluster if it exists."""
        self._make("kind-down")
        assert NAME not in run("kind", "get", "clusters").split()
        assert not self.cluster.kubeconfig.exists()

    def _make(self, *arguments: str) -> str:
        environ = {"KUBECONFIG": str(self.user_kubeconfig)}
        return run("make", *arguments, f"KIND_CLUSTER={NAME}", environ=environ, deadline_s=1_500)


@contextmanager
def open_quickstart(directory: Path) -> Iterator[Quickstart]:
    """Reserve the cluster's name. Unless KEEP=1, delete the cluster before and after use."""
    quickstart = Quickstart(directory)
    is_kept = os.environ.get("KEEP") == "1"
    with reserve(f"cluster {NAME}"):
        if not is_kept:
            quickstart.down()
        try:
            yield quickstart
        finally:
            if not is_kept:
                quickstart.down()
