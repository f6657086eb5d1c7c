"""Entry point of the `gossip-price` command."""

from __future__ import annotations

import sys

from gossip_price.cli import run
from gossip_price.system.output import run_program


def main() -> None:
    """Run the command line and exit with the command's exit code."""
    # pyarrow loads NumPy if it is installed. Nothing here needs it, and its OpenBLAS library exits
    # with code 1, that of an invalid price, if it cannot reserve memory.
    sys.modules.setdefault("numpy", None)  # type: ignore[arg-type]  # None blocks the import
    sys.exit(run_program("gossip-price", lambda: run(sys.argv[1:])))


if __name__ == "__main__":
    main()
