"""A new network produces prices that can be verified from outside the cluster."""

from __future__ import annotations

from pathlib import Path

from e2e.database import check_one_report_per_round
from e2e.external_verifier import verify_database
from e2e.network import Network
from e2e.waiting import eventually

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
