"""The network that the restore tests lose, and the commands that bring it back."""

from __future__ import annotations

import shlex
from pathlib import Path
from typing import Any, Final

from e2e.cluster import Cluster
from e2e.network import READY_S, Network, make_network
from e2e.programs import attempt, find_script, run
from e2e.waiting import eventually

ROTATED: Final = "vault-node-2-b"


def apply_rotating(cluster: Cluster, directory: Path) -> Network:
    """Apply a network and replace a member's keys. The operator rotates while other tests run."""
    network = Network(cluster, "before-disaster", "vault")
    network.make_namespace()
    backup = {"schedule": "* * * * *", "keep": 2}
    serving: dict[str, Any] = {"readReplicas": {"count": 2}, "ingress": {"host": "vault.example"}}
    serving["pairs"] = [{"name": "ETH-USD", "band": True, "bandFloor": "1%"}]
    serving["api"] = {"pythFeeds": ["ETH-USD:6"]}
    network.apply(
        make_network(
            "vault", deletionPolicy="Delete", backup=backup, transport="Builtin", **serving
        )
    )

    def have_replicas_started() -> bool:
        return [pod["status"]["phase"] for pod in network.list_pods("replica")] == 2 * ["Running"]

    eventually("the replicas have started in the first epoch", have_replicas_started, READY_S)
    run(find_script("gossip-price"), "keys", "new", "--folder", str(directory))
    files = (f"--from-file={directory / name}" for name in ("signing.key", "identity.key"))
    network.kubectl("create", "secret", "generic", ROTATED, *files)
    network.patch_spec(keys={"existing": [{"node": 2, "secretName": ROTATED}]})
    return network


def run_command(network: Network, *arguments: str | Path, code: int = 0) -> str:
    """Run `gossip-price` for the network's namespace, and print and return its output."""
    words = [*map(str, arguments), "--namespace", network.namespace]
    environ = {"KUBECONFIG": str(network.cluster.kubeconfig)}
    done = attempt(find_script("gossip-price"), *words, environ=environ)
    output = done.stderr + done.stdout
    print(f"$ gossip-price {shlex.join(words)}\n{output}")
    assert done.returncode == code, output
    return output


def read_rows(network: Network) -> set[tuple[str, float]]:
    """Return each row's ID and insertion time, which is later if a node has reinserted it."""
    return {(price.id, price.created) for price in network.database.read()}
