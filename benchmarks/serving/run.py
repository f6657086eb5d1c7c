"""Measure what it costs to serve prices to many consumers, and check it for regressions.

    make bench-serving                                     every part, in about 17 minutes
    make bench-serving ARGS='--part latest --part streams'
    make bench-serving ARGS='--scale 0.2'                  a quick and less precise run

Ratios compare CPU time with a bare Starlette app or with the last release in the same run. Rates
and delays need an idle machine. Needs Linux and the full git history.
"""

from __future__ import annotations

import argparse
import os
import resource
import sys
import tempfile
from contextlib import ExitStack
from pathlib import Path
from typing import Final

sys.path[1:1] = [str(Path(__file__).parents[2] / name) for name in ("tests", "benchmarks/history")]

import against_bare
import against_release
import calls
import capacity
import workers
from rig import INTERVAL_S, PORTS, Rig

from support.localnet.live_network import find_free_ports

#: The parts that do not need the rig's network come first.
_PARTS: Final = {
    "export": against_release.measure_export,
    "workers": workers.measure_workers,
    "proofs": against_release.measure_proofs,
    "clients": against_release.measure_clients,
    "calls": calls.measure_calls,
    "latest": against_bare.measure_latest,
    "streams": against_bare.measure_streams,
    "nginx": capacity.measure_nginx,
    "quorum": capacity.measure_quorum,
    "replicas": capacity.measure_replicas,
}


def main() -> None:
    """Run the selected parts, and exit with code 1 if a target was missed."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    add = parser.add_argument
    add("--part", action="append", choices=_PARTS, help="run only this part (repeatable)")
    add("--scale", type=float, default=1, help="share of the rounds and seconds (default: 1)")
    add("--port", type=int, help=f"the first of {PORTS} free ports (default: any)")
    options = parser.parse_args()
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    load = os.getloadavg()[0]
    print(f"200 pairs, {INTERVAL_S} s rounds; {os.cpu_count()} cores with a load of {load:.1f}")
    with ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="gp-bench-")))
        rig = Rig(directory, options.port or find_free_ports(PORTS), options.scale, stack)
        rig.figures.start("Operation", "measured")
        for name in _PARTS:
            if name in (options.part or _PARTS):
                _PARTS[name](rig)
    if rig.figures.missed:
        raise SystemExit("\nMissed targets:\n  " + "\n  ".join(rig.figures.missed))
    print("\nAll targets were met.")


if __name__ == "__main__":
    main()
