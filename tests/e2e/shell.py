"""Runs the manual's shell blocks on a test network."""

from __future__ import annotations

from pathlib import Path
from typing import Final

from e2e.network import Network
from e2e.programs import ROOT, find_script, run

CHANGES: Final = "guides/changes.md"


def run_block(network: Network, block: str, directory: Path = ROOT) -> str:
    """Run commands that were written for `eth-usd`, and return their output."""
    script = f"""
        cd "{directory}"
        kubectl() {{ command kubectl -n {network.namespace} "$@"; }}
        gossip-price() {{ "{find_script("gossip-price")}" "$@"; }}
        {block.replace("eth-usd", network.name)}
    """
    return run("bash", "-euc", script, environ={"KUBECONFIG": str(network.cluster.kubeconfig)})
