"""Packet loss and partitions between full nodes in separate network namespaces."""

from __future__ import annotations

from pathlib import Path
from typing import Final

from faults.fault_network import filter_events
from faults.fault_table import report
from faults.namespaces import Namespaces
from faults.real_network import MEMBERS, RealNetwork
from gossip_price.localnet.postgres import EmbeddedPostgres
from gossip_price.network.transports import TransportChoice

LOSS_PERCENT: Final = 20


def test_packet_loss_and_partitions_cause_no_conflicting_prices(
    work_dir: Path, postgres: EmbeddedPostgres, template: str, transport: TransportChoice
) -> None:
    """Injects 20% packet loss, then a 2-2 partition without a quorum, then isolates one member."""
    with Namespaces(MEMBERS) as spaces:
        network = RealNetwork(work_dir, postgres, template, transport, placements=spaces.placements)
        try:
            network.start()
            with network.disturbed("loss"):
                before = network.mark()
                spaces.drop_packets(LOSS_PERCENT)
                network.wait_for_event("stored", 4, after=before)
                spaces.heal()
            with network.disturbed("partition"):
                before = network.mark()
                spaces.partition((0, 1), (2, 3))
                # Neither side can collect three signatures, so the nodes abandon the rounds.
                network.wait_for_event("round_lost", 2 * MEMBERS, after=before)
                partitioned = network.mark()
                spaces.heal()
                for node in range(MEMBERS):
                    network.wait_until_signing(node, partitioned)
                network.wait_for_event("stored", 2, after=partitioned)
                before = network.mark()
                spaces.partition((0,), (1, 2, 3))
                network.wait_for_event("stored", 4, after=before)
                alone = network.mark()
                spaces.heal()
                network.wait_until_signing(0, alone)
                proven = filter_events(network.facts.all[alone:], "proven", 0)
                network.wait_for_event("proven", len(proven) + 1, node=0, after=alone)
            network.end_faults()
            report("20 % loss; two partitions, healed", "1 + 2", network.finish(), transport)
        finally:
            network.close()
