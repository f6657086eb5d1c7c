"""A node without a signing key serves a running network with the database's read-only role."""

from __future__ import annotations

import json
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path
from unittest.mock import ANY

import pytest

from gossip_price.client import Client
from gossip_price.localnet.postgres import DATABASE, EmbeddedPostgres
from gossip_price.parsing.database_url import DatabaseUrl
from support.localnet.live_network import LiveNetwork, find_free_ports, run_command
from support.localnet.replica import Replica

READER = f"{DATABASE}_reader"


@pytest.fixture
def postgres() -> Iterator[EmbeddedPostgres]:
    """A server with the role to which migrations grant read access."""
    with tempfile.TemporaryDirectory(prefix="gp-test-") as directory:
        Path(directory).chmod(0o711)
        server = EmbeddedPostgres(Path(directory) / "postgres")
        url = server.start()
        try:
            subprocess.run(["psql", "-qc", f"CREATE ROLE {READER} LOGIN", url], check=True)
            yield server
        finally:
            server.stop()


def test_a_replica_serves_from_an_empty_journal_and_writes_nothing(
    postgres: EmbeddedPostgres, tmp_path: Path
) -> None:
    port = find_free_ports(7)
    url = postgres.get_url()
    reader = url.replace("//postgres@", f"//{READER}@")
    options = ("--interval", "1s", "--settle", "1s", "--port", str(port), "--database", url)
    with LiveNetwork(*options, "--data", str(tmp_path / "data"), port=port) as network:
        network.wait_for_stored(1)
        member = network.find_node(1).environ()
        early, late = (Replica(member, tmp_path / str(n), port + n) for n in (5, 6))
        early.admit()
        with early.run(GP_DATABASEURL=reader):
            early.wait_for("/readyz")
            first = early.wait_for("/api/v1/epochs").json()["epochs"][0]["hash"]
            change = ("network", "next", str(tmp_path / "data" / "network.json"), "--proven")
            changed = run_command(*change, "--lead", "8s", "--add-pair", "BTC-USD")
            assert changed.returncode == 0, changed.stdout + changed.stderr
            early.wait_for("/api/v1/prices/latest?pair=BTC-USD")
            with Client([early.url], first) as client:
                assert client.latest("BTC-USD").epoch != first
            status = early.wait_for("/api/v1/status").json()
            assert status["database"] == {
                "reachable": True,
                "problem": None,
                "storeId": ANY,
                "location": DatabaseUrl.parse(reader).compute_location(),
            }
            assert len(status["database"]["storeId"]) == 66
            assert status["sources"]["available"] is False
            network.wait_for_stored(1, after=network.mark())

            # No peer admits this one, so everything that it serves comes from the database.
            with late.run(GP_DATABASEURL=reader):
                late.wait_for("/api/v1/status", lambda got: len(got.json()["prices"]) == 2)
                assert all(one["price"] for one in late.wait_for("/api/v1/pairs").json()["pairs"])
                assert late.wait_for("/api/v1/prices").json()["prices"]
                assert late.wait_for("/api/v1/candles?pair=ETH-USD").json()["candles"]
                with Client([late.url], first) as client:
                    assert client.latest("BTC-USD").epoch != first
                late.wait_for("/readyz", lambda got: got.status_code == 503)

            events = map(json.loads, early.log.read_text().splitlines())
            assert [event for event in events if event["level"] != "info"] == []
            assert "permission denied" not in postgres.log.read_text()
            postgres.stop()
            early.wait_for("/api/v1/status", lambda got: not got.json()["database"]["reachable"])
            early.wait_for("/readyz")
            network.stop()
            early.wait_for("/readyz", lambda got: got.status_code == 503)
