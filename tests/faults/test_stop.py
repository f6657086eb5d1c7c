"""Suspends a node with SIGSTOP, which resembles a sleeping laptop or a host that is swapping."""

from __future__ import annotations

import signal
import time
from pathlib import Path
from typing import Final

import pytest

from faults.fault_network import filter_events
from faults.fault_table import report
from faults.real_network import MEMBERS, RealNetwork
from gossip_price.localnet.postgres import EmbeddedPostgres
from gossip_price.network.transports import TransportChoice

#: Longer than the heartbeat timeout (15 s) and two missed pings (30 s), so peers disconnect.
STOPPED_S: Final = 60


@pytest.mark.long
def test_node_rejoins_after_suspension_and_others_continue(
    work_dir: Path, postgres: EmbeddedPostgres, template: str, transport: TransportChoice
) -> None:
    """The other three members keep a quorum. The node resumes with work that is a minute old."""
    network = RealNetwork(work_dir, postgres, template, transport)
    try:
        network.start()
        # Suspend the current database writer, because that is the worst case.
        writer = filter_events(network.facts.all, "stored")[-1].node
        with network.disturbed("suspended", writer):
            suspended = network.mark()
            network.send(writer, signal.SIGSTOP)
            end = time.monotonic() + STOPPED_S
            network.wait_for(
                lambda _: time.monotonic() > end, "the suspension to end", deadline_s=2 * STOPPED_S
            )
            stored = filter_events(network.facts.all[suspended:], "stored")
            assert stored, "no other member took over writing"
            assert writer not in {fact.node for fact in stored}
            overview = network.get_overview((writer + 1) % MEMBERS)
            assert overview.network.members[writer].state == "silent"
            assert overview.network.isolated == (overview.network.members[writer].address,)
            assert overview.network.deaf == ()
            assert {row.hears[writer] for row in overview.network.matrix.rows} == {False, None}
            resumed = network.mark()
            network.send(writer, signal.SIGCONT)
            network.wait_until_signing(writer, resumed)
        network.end_faults()
        report("SIGSTOP, SIGCONT of the writer", f"1 × {STOPPED_S} s", network.finish(), transport)
    finally:
        network.close()
