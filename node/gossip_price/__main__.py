"""Entry point of the `gossip-price` command."""

from __future__ import annotations

import sys
from typing import Final

from gossip_price.cli import run
from gossip_price.system import hangup
from gossip_price.system.output import run_program

_SERVICES: Final = ("node", "push", "feed")


def main() -> None:
    """Run the command line and exit with the command's exit code."""
    if sys.argv[1:] and sys.argv[1] in _SERVICES:
        hangup.ignore_as_pid_1()  # already during the command's imports
    # pyarrow loads NumPy if it is installed. Nothing here needs it, and its OpenBLAS library exits
    # with code 1, that of an invalid price, if it cannot reserve memory.
    sys.modules.setdefault("numpy", None)  # type: ignore[arg-type]  # None blocks the import
    sys.exit(run_program("gossip-price", lambda: run(sys.argv[1:])))


if __name__ == "__main__":
    main()
