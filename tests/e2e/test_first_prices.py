"""A new network produces prices that can be verified from outside the cluster."""

from __future__ import annotations

import os
import sys
from pathlib import Path

from e2e.database import check_one_report_per_round
from e2e.external_verifier import verify_database
from e2e.network import Network
from e2e.programs import run
from e2e.waiting import eventually
from support.localnet.live_network import find_free_ports
from support.manual import read_block

QUORUM = 3


def test_new_network_becomes_ready_and_its_prices_verify(
    main_network: Network, tmp_path: Path
) -> None:
    assert main_network.read_transports() == 4 * ["py-libp2p"]
    first = main_network.database.wait_for_price()
    assert len(first.signers) >= QUORUM
    eventually("three prices are stored", lambda: len(main_network.database.read()) >= 3)
    prices = main_network.database.read()
    assert all(len(price.signers) >= QUORUM for price in prices)
    check_one_report_per_round(prices)
    result = verify_database(main_network.database, main_network.get_document(), tmp_path)
    assert result["rows"] >= len(prices)


def test_investigation_guide_reaches_members_and_database(
    main_network: Network, tmp_path: Path
) -> None:
    main_network.database.wait_for_price()
    guide = "guides/investigate.md"
    port = find_free_ports(5)
    scope = {"kubectl": f"kubectl -n {main_network.namespace}"}
    database = {" 5432": f" {port + 4}:5432", "1:5432": f"1:{port + 4}"}
    steps = (
        f"cd {tmp_path}; mkdir incident; trap 'kill $(jobs -p) || true' EXIT",
        read_block(guide, "Reach the members", 1, scope | {"8081": str(port)}),
        read_block(guide, "Check that it was stored", 1, scope | database),
        read_block(guide, "Keep the evidence", 1, scope, platform="Kubernetes"),
        # The ports open in the background.
        'retry() { for _ in {1..30}; do "$@" && return; sleep 1; done; false; }',
        f"retry gossip-price explain ETH-USD --url 127.0.0.1:{{{port}..{port + 3}}}",
        "retry gossip-price export - --network network.json --no-proofs",
    )
    environ = {
        "KUBECONFIG": str(main_network.cluster.kubeconfig),
        "PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}",
    }
    assert "Z,ETH-USD," in run("bash", "-euc", "\n".join(steps), environ=environ)
    assert "settled" in (tmp_path / "incident" / "pods.log").read_text()
