"""Steps a running node's wall clock behind and ahead, correcting it each time.

libfaketime is preloaded into that process and rereads its offset on every clock access. The
monotonic clock is not affected.
"""

from __future__ import annotations

from pathlib import Path
from typing import Final

import pytest

from faults.fault_network import filter_events
from faults.fault_table import report
from faults.privileges import find_libfaketime
from faults.real_network import RealNetwork
from faults.recorder import Fact
from gossip_price.localnet.postgres import EmbeddedPostgres
from gossip_price.network.transports import TransportChoice

VICTIM: Final = 2
PEER: Final = 0
BEHIND_S: Final = 600
AHEAD_S: Final = 8 * 3_600


@pytest.mark.long
def test_member_with_a_wrong_clock_is_not_counted_and_signs_again_once_corrected(
    work_dir: Path, postgres: EmbeddedPostgres, template: str, transport: TransportChoice
) -> None:
    """The other three members keep a quorum, penalise no peer, and sign or settle nothing early."""
    offset = work_dir / "offset"
    offset.write_text("+0\n")
    environment = {
        "LD_PRELOAD": str(find_libfaketime()),
        "FAKETIME_TIMESTAMP_FILE": str(offset),
        "FAKETIME_NO_CACHE": "1",
        "FAKETIME_DONT_FAKE_MONOTONIC": "1",
        "FAKETIME_DONT_RESET": "1",
    }
    network = RealNetwork(
        work_dir, postgres, template, transport, environments={VICTIM: environment}
    )
    try:
        network.start()

        def is_skewed(facts: list[Fact], by_s: int) -> bool:
            return any(
                fact.node == VICTIM
                and abs(fact.wall_ms - network.to_true_ms(fact.ns) - by_s * 1000) < 2_000
                for fact in facts
            )

        def set_clock(by_s: int) -> int:
            before = network.mark()
            offset.write_text(f"{by_s:+d}\n")
            network.wait_for(lambda facts: is_skewed(facts, by_s), "the clock step", after=before)
            network.wait_for_event("clock_stepped", node=VICTIM, after=before)
            return network.mark()

        def wait_for_margin(margin: int) -> None:
            def holds(facts: list[Fact]) -> bool:
                return network.get_overview(PEER).network.quorum.margin == margin

            network.wait_for(holds, f"a quorum margin of {margin}")

        with network.disturbed("clock", VICTIM):
            for by_s in (-BEHIND_S, AHEAD_S):
                wrong = set_clock(by_s)
                wait_for_margin(0)
                network.wait_for_event("stored", after=wrong)
                assert not filter_events(network.facts.all[wrong:], "signed", VICTIM)
                network.wait_until_signing(VICTIM, set_clock(0))
                wait_for_margin(1)
            # The clock is corrected while the node is down, so its journal is in the future.
            network.wait_for_event("stored", after=set_clock(AHEAD_S))
            network.kill(VICTIM)
            offset.write_text("+0\n")
            restarted = network.mark()
            network.start_node(VICTIM)
            network.wait_until_signing(VICTIM, restarted)
            wait_for_margin(1)
        network.end_faults()
        report("clock stepped behind and ahead", "10 min, 8 h, 8 h", network.finish(), transport)
    finally:
        network.close()
