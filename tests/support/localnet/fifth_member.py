"""Changes the members of a running `LiveNetwork` of four nodes."""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from support.localnet.live_network import LiveNetwork, make_environment

NODES = ("node-1", "node-2", "node-3", "node-4")


@contextmanager
def run_fifth(network: LiveNetwork, keys: Path, port: int) -> Iterator[subprocess.Popen[bytes]]:
    """Run a fifth node with its own keys, outside the supervision of `up`."""
    own = {
        "GP_CONNECTIONADDR": "/ip4/127.0.0.1/tcp/0",
        "GP_HTTPADDR": f"127.0.0.1:{port}",
        "GP_IDENTITYKEY_FILE": str(keys / "identity.key"),
        "GP_SIGNINGKEY_FILE": str(keys / "signing.key"),
        "GP_JOURNAL_FILE": str(keys / "journal.sqlite"),
    }
    theirs = {
        name: value
        for name, value in network.find_node(1).environ().items()
        if name.startswith("GP_")
    }
    process = subprocess.Popen(
        [sys.executable, "-m", "gossip_price", "node"],
        env=make_environment() | theirs | own,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
    )
    try:
        yield process
    finally:
        process.terminate()
        process.wait(30)


def wait_until_entered(network: LiveNetwork, epoch: int) -> int:
    """Wait until all four nodes have entered the epoch; return its first round."""

    def find(events: list[dict[str, Any]]) -> int:
        entered = {
            event["node"]: event["round"]
            for event in events
            if event["event"] == "epoch_entered" and event["epoch"] == epoch
        }
        return min(entered.values()) if set(NODES) <= entered.keys() else 0

    found: int = network.wait_for(find, f"entry of epoch {epoch}")
    return found
