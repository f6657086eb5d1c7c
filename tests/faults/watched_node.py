"""Runs `gossip-price node` with instrumented components, as the full node of the fault tests.

Usage: `python -m faults.watched_node DIRECTORY NODE INCARNATION [CRASH_POINT HIT]`. The node reads
the usual GP_* variables and records facts in DIRECTORY. It kills itself with SIGKILL on pass number
HIT of CRASH_POINT.
"""

from __future__ import annotations

import argparse
import os
import sys
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Final

from faults.node_process import redirect_output, tie_to_parent
from faults.recorder import Recorder
from faults.watched import (
    Tracer,
    WatchedJournal,
    WatchedSending,
    WatchedSigner,
    WatchedStepper,
    WatchedStore,
    watch,
)
from gossip_price.adapters.clock import SystemClock
from gossip_price.cli import node
from gossip_price.network.transports import TransportName
from gossip_price.runtime import member
from gossip_price.runtime.app import load_transport


def load_watched_transport(name: TransportName) -> type:
    """Return the class of a transport, with crash points."""
    return type("WatchedTransport", (WatchedSending, load_transport(name)), {})


Parts = Mapping[str, Callable[..., object]]
#: Replacements for the classes and functions that `gossip_price.runtime.member` calls.
PARTS: Final[Parts] = {
    "Stepper": WatchedStepper,
    "SqliteJournal": WatchedJournal,
    "LocalSigner": WatchedSigner,
    "PostgresStore": WatchedStore,
    "load_transport": load_watched_transport,
}

Arguments = tuple[Path, int, int, str | None, int]
"""The fact directory, node index, incarnation, crash point, and the pass at which to crash."""


def run(
    directory: Path,
    index: int,
    incarnation: int,
    crash_point: str | None,
    hit: int,
    parts: Parts = PARTS,
) -> int:
    """Run the instrumented node until it stops, and return its exit code."""
    tracer = Tracer(Recorder(directory, index, incarnation), SystemClock(), crash_point, hit)
    watch(tracer, WatchedSending)
    for name, watched in parts.items():
        assert hasattr(member, name)
        setattr(member, name, watched)
    tracer.record("began")
    return node.run(argparse.Namespace(config=None))


def run_forked(
    environment: dict[str, str],
    log: str,
    arguments: Arguments,
    parts: Parts = PARTS,
) -> None:
    """Run the instrumented node in a child process of the fork server."""
    tie_to_parent()
    os.environ.clear()
    os.environ.update(environment)
    redirect_output(log)
    sys.exit(run(*arguments, parts))


def main() -> int:
    """Run the node with the command-line arguments."""
    directory, index, incarnation, *crash = sys.argv[1:]
    crash_point, hit = (crash[0], int(crash[1])) if crash else (None, 1)
    return run(Path(directory), int(index), int(incarnation), crash_point, hit)


if __name__ == "__main__":
    sys.exit(main())
