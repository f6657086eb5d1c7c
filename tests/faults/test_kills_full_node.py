"""Kills full nodes at every crash point of signing and storing."""

from __future__ import annotations

import random
from pathlib import Path
from typing import Final

from faults.fault_network import CRASH_POINTS
from faults.fault_table import report
from faults.real_network import RealNetwork
from gossip_price.localnet.postgres import EmbeddedPostgres
from gossip_price.network.transports import TransportChoice

#: Time for a full node to reach its crash point. It covers peer discovery, a round, settling,
#: writer discovery and waiting for its write slot.
CRASH_TIMEOUT_S: Final = 30.0


def test_full_nodes_recover_and_agree_after_kills_at_every_crash_point(
    work_dir: Path, postgres: EmbeddedPostgres, template: str, transport: TransportChoice
) -> None:
    rng = random.Random(4)  # noqa: S311  # not used for secrets
    network = RealNetwork(work_dir, postgres, template, transport)
    try:
        with network.disturbed("kills"):
            kills = network.kill_at_crash_points(
                rng, each=1, crash_timeout_s=CRASH_TIMEOUT_S, deadline_s=300
            )
            network.heal()
            healed = network.mark()
            for node in network.journals:
                network.wait_until_signing(node, healed)
        network.end_faults()
        injected = f"{sum(kills.values())} at {len(CRASH_POINTS)} crash points"
        report("SIGKILL, full nodes", injected, network.finish(), transport)
    finally:
        network.close()
