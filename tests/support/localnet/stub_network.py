"""Runs `up` with stub processes instead of the nodes and the feed, to test supervision.

Takes the options of `up`. A stub logs its role, process ID and GP_* variables, and exits on
SIGTERM. If STUB_REJECTS_CONFIG is set, a stub node exits with a configuration error instead.
"""

from __future__ import annotations

import argparse
import asyncio
import json
import os
import signal
import sys
from types import FrameType


def run_stub(role: str) -> int:
    """Run as a stub feed or a stub node."""

    def exit_cleanly(_number: int, _frame: FrameType | None) -> None:
        sys.exit(0)

    signal.signal(signal.SIGTERM, exit_cleanly)
    if role == "feed":
        print("http://127.0.0.1:9/", flush=True)
    elif "STUB_REJECTS_CONFIG" in os.environ:
        print("GP_SOURCES: got 'x', expected something else", flush=True)
        return 2
    given = {name: value for name, value in os.environ.items() if name.startswith("GP_")}
    line = {"level": "warning", "event": "stub", "role": role, "pid": os.getpid(), "given": given}
    print(json.dumps(line), flush=True)
    while True:
        signal.pause()


def run_up() -> int:
    """Run `up` with stubs."""
    from gossip_price.cli import up  # noqa: PLC0415  # not needed by stubs
    from gossip_price.localnet import launch  # noqa: PLC0415  # not needed by stubs

    parser = argparse.ArgumentParser()
    up.configure(parser)
    launch_options = up.make_launch_options(parser.parse_args())
    try:
        return asyncio.run(up.run_until_stopped(launch_options, (sys.executable, __file__)))
    except launch.LaunchError as error:
        print(error, file=sys.stderr)
        return error.code


def main() -> int:
    """Run as a stub if the first argument is a role; otherwise run `up` with stubs."""
    if sys.argv[1] in ("feed", "node"):
        return run_stub(sys.argv[1])
    from gossip_price.system.output import run_program  # noqa: PLC0415  # not needed by stubs

    return run_program("gossip-price", run_up)


if __name__ == "__main__":
    sys.exit(main())
