"""`make kind FEED=simulated`: its result, the commands that it prints, and a second run."""

from __future__ import annotations

import urllib.request

import pytest

from e2e.network import Network
from e2e.port_forward import PortForward
from e2e.programs import attempt, run
from e2e.quickstart import Quickstart
from e2e.waiting import eventually


def find_command(quickstart: Quickstart, part: str) -> str:
    """Return the one printed command that contains `part`."""
    instructions = quickstart.output.rpartition("==>")[2].splitlines()
    (command,) = (line.strip() for line in instructions if line.startswith("  ") and part in line)
    return command


def test_make_kind_verifies_a_price_and_prints_working_commands(quickstart: Quickstart) -> None:
    def paste(part: str) -> tuple[str, ...]:
        lines = (find_command(quickstart, "export KUBECONFIG="), find_command(quickstart, part))
        return "bash", "-ec", "\n".join(lines)

    assert "all proven" in quickstart.output
    assert not quickstart.user_kubeconfig.exists()
    assert "ETH-USD" in run(*paste("psql"))
    assert "all proven" in run(*paste("gossip-price verify"))

    # The printed local port may be taken on this host, so the test forwards a free one.
    *_, target, port = find_command(quickstart, "port-forward").split()
    forward = PortForward(quickstart.cluster, "prices", target, int(port))
    with urllib.request.urlopen(f"http://127.0.0.1:{forward.open()}/", timeout=30) as response:
        assert 'id="members"' in response.read().decode()

    def read_healthy_status() -> str | None:
        done = attempt(*paste("gossip-price status"))
        print(done.stdout, done.stderr)
        return done.stdout if done.returncode == 0 else None

    assert "ETH-USD" in eventually("status reports a healthy network", read_healthy_status)


@pytest.mark.long
def test_make_kind_again_keeps_pods_keys_and_prices(quickstart: Quickstart) -> None:
    network = Network(quickstart.cluster, "prices")

    def list_pod_uids() -> set[str]:
        return {pod["metadata"]["uid"] for pod in network.list_pods("node")}

    pods = list_pod_uids()
    identities = network.read_identities()
    prices = network.database.read()
    quickstart.up()
    assert list_pod_uids() == pods
    assert network.read_identities() == identities
    assert {(price.id, price.created) for price in prices} <= {
        (price.id, price.created) for price in network.database.read()
    }
