"""A node's restart with a long journal, and the journal's size in a database outage."""

from __future__ import annotations

import shutil
import time
from contextlib import closing
from typing import Final, NamedTuple

from generator import DAY_ROUNDS, INTERVAL_S
from journals import measure_journal, write_journal
from processes import Nodes
from workspace import Workspace

from gossip_price.adapters.journal.store import LOAD_REPORTS_MAX
from gossip_price.parsing.quantities import GIB, MIB

_WEEK_ROUNDS: Final = 7 * DAY_ROUNDS
_UNPRICED: Final = "ZEC-USD"
#: A shorter outage would have a volume on which the journal's fixed overhead dominates.
_OUTAGE_ROUNDS_MIN: Final = 3_000


class _Restart(NamedTuple):
    journal_mib: float
    dropped: int
    cpu_s: float
    peak_mib: float
    unpriced_ms: float
    all_ms: float
    served: int


def run(space: Workspace) -> None:
    """Print the figures."""
    figures = space.figures
    sizes = space.list_sizes(_WEEK_ROUNDS, 2 * LOAD_REPORTS_MAX)
    for state, is_stored in (("stored", True), ("pending", False)):
        figures.start(
            f"Restart without a database, all reports {state}",
            *(f"{size / DAY_ROUNDS:.2g} days" for size in sizes),
        )
        found = [_restart(space, size, is_stored=is_stored) for size in sizes]
        figures.add("journal, MiB", *(one.journal_mib for one in found), at_most=GIB / MIB)
        figures.add("reports dropped", *(one.dropped for one in found), at_most=0)
        figures.add("CPU s until a round after start-up", *(one.cpu_s for one in found), at_most=10)
        figures.add("peak RSS, MiB", *(one.peak_mib for one in found), at_most=150)
        figures.add("/latest of the unpriced pair, CPU ms", *(one.unpriced_ms for one in found))
        figures.add("/latest of all pairs, CPU ms", *(one.all_ms for one in found))
        figures.add("prices in that response", *(one.served for one in found), at_least=199)

    figures.start("A 7-day outage on 1Gi, after a normal week", "4 signers", "20 signers")
    rounds = space.scale(_WEEK_ROUNDS // 10, _OUTAGE_ROUNDS_MIN)
    sizes_mib, days = zip(*(_fill(space, rounds, signers) for signers in (4, 20)), strict=True)
    figures.add("journal, MiB", *sizes_mib, at_most=GIB / MIB, is_extrapolated=True)
    figures.add("days of pending reports kept", *days, at_least=7, is_extrapolated=True)
    figures.note(f"both the time and the volume were {rounds / _WEEK_ROUNDS:.1%} of these")


def _restart(space: Workspace, count: int, *, is_stored: bool) -> _Restart:
    history = space.make_history(unpriced=_UNPRICED)
    reports = history.sign(history.list_rounds(count), is_observed=not is_stored)
    usage = write_journal(history, 1, reports, is_stored=is_stored)
    size = measure_journal(history, 1)
    with closing(Nodes(history)) as nodes:
        nodes.start(1)
        time.sleep(INTERVAL_S)  # Work that start-up defers counts too.
        cpu_s = nodes.read_cpu_s(1)
        unpriced = nodes.measure(1, [f"/api/v1/prices/latest?pair={_UNPRICED}"] * 10, status=503)
        every = nodes.measure(1, ["/api/v1/prices/latest"] * 3)
        peak_mib = nodes.read_peak_mib(1)
    shutil.rmtree(history.directory)
    dropped = usage.dropped_stored + usage.dropped_pending
    served = len(every.body["prices"])
    return _Restart(size / MIB, dropped, cpu_s, peak_mib, unpriced.cpu_ms, every.cpu_ms, served)


def _fill(space: Workspace, count: int, signers: int) -> tuple[float, float]:
    """Return the MiB and the days kept of a week's outage, from one of `count` rounds."""
    history = space.make_history(signers=signers)
    share = count / _WEEK_ROUNDS
    rounds = history.list_rounds(2 * count)
    max_bytes = int(GIB * share)
    write_journal(history, 1, history.sign(rounds[:count], is_observed=False), max_bytes=max_bytes)
    pending = history.sign(rounds[count:])
    usage = write_journal(history, 1, pending, is_stored=False, max_bytes=max_bytes)
    size = measure_journal(history, 1)
    shutil.rmtree(history.directory)
    return size / share / MIB, 7 * (1 - usage.dropped_pending / count)
