"""Entry point of the `gossip-price` command."""

from __future__ import annotations

import os
import signal
import sys

from gossip_price.cli import run


def main() -> None:
    """Run the command line and exit with the command's exit code."""
    # PID 1 in a container has no default signal actions, so it would ignore SIGTERM without a
    # handler. Commands that need a graceful shutdown replace this handler.
    signal.signal(signal.SIGTERM, lambda *_: os._exit(128 + signal.SIGTERM))
    # pyarrow loads NumPy if it is installed. Nothing here needs it, and its OpenBLAS library exits
    # with code 1, that of an invalid price, if it cannot reserve memory.
    sys.modules.setdefault("numpy", None)  # type: ignore[arg-type]  # None blocks the import
    sys.exit(run(sys.argv[1:]))


if __name__ == "__main__":
    main()
