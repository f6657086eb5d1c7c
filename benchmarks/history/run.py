"""Measure nodes, the database and the commands with generated, validly signed history.

    make bench-history                                   every part, ending with a 30-minute soak
    make bench-history ARGS='--minutes 0'                every part except the soak
    make bench-history ARGS='--part storage --part year'
    make bench-history ARGS='--scale 0.1 --minutes 2'    a quick run with less history

The history has 200 pairs, 5 s rounds and 4 signers, at two sizes a factor of ten apart. Figures
that were computed from a smaller measurement are marked EXTRAPOLATED. Needs Linux and 6 GB of
temporary disk space. Sizes are comparable between hosts, but times need an idle machine.
"""

from __future__ import annotations

import argparse
import logging
import os
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path
from typing import Final

sys.path.insert(1, str(Path(__file__).parents[2] / "tests"))

import part_audit
import part_export
import part_journal
import part_reads
import part_soak
import part_storage
import part_year
from generator import INTERVAL_S, PAIRS, SIGNERS
from workspace import Workspace

#: The audit comes first among the users of the shared samples, because it needs recent rounds.
_PARTS: Final = {
    "journal": part_journal.run,
    "audit": part_audit.run,
    "reads": part_reads.run,
    "storage": part_storage.run,
    "year": part_year.run,
    "export": part_export.run,
    "soak": part_soak.run,
}


def parse_options() -> argparse.Namespace:
    """Parse and check the arguments."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    add = parser.add_argument
    add("--part", action="append", choices=_PARTS, help="run only this part (repeatable)")
    add("--scale", type=float, default=1, help="share of the history, 0.01 to 1 (default: 1)")
    add("--minutes", type=int, default=30, help="length of the soak; 0 omits it (default: 30)")
    add("--soak-pairs", type=int, default=PAIRS, help=f"pairs in the soak (default: {PAIRS})")
    add("--other-python", help="also run `verify` on this Python (needs the client extra)")
    options = parser.parse_args()
    if not 0.01 <= options.scale <= 1:
        parser.error("--scale must be from 0.01 to 1")
    if options.minutes < 0 or options.soak_pairs < 1:
        parser.error("--minutes must be at least 0, and --soak-pairs at least 1")
    return options


def main() -> None:
    """Run the selected parts, and exit with code 1 if a target was missed."""
    options = parse_options()
    # The figures already include what the generated journals drop.
    logging.getLogger("gossip_price.adapters.journal.space").disabled = True
    print(
        f"{PAIRS} pairs, {INTERVAL_S} s rounds, {SIGNERS} signers; scale {options.scale:g};"
        f" {os.cpu_count()} cores with a load of {os.getloadavg()[0]:.1f}"
    )
    with ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="gp-bench-")))
        space = Workspace(directory, options, stack)
        for name, run in _PARTS.items():
            if name in (options.part or _PARTS) and (name != "soak" or options.minutes):
                began_s = time.monotonic()
                run(space)
                space.figures.note(f"the part '{name}' took {time.monotonic() - began_s:.0f} s")
    if space.figures.missed:
        raise SystemExit("\nMissed targets:\n  " + "\n  ".join(space.figures.missed))
    print("\nAll targets were met.")


if __name__ == "__main__":
    main()
