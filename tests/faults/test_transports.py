"""`gossip-price up --transport`: each network stores verified prices and detects duplicates."""

from __future__ import annotations

import json
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Final

import pytest

from gossip_price.network.transports import TransportChoice
from support.localnet.live_network import Event, LiveNetwork, find_free_ports, run_command

BUILTIN = "builtin"
LIBRARY = "py-libp2p"
#: The value of `--transport`, and the transports of the bootstrap node and of nodes 1 to 4.
NETWORKS: Final = {
    TransportChoice.BUILTIN: (BUILTIN, 5 * [BUILTIN]),
    TransportChoice.PY_LIBP2P: (LIBRARY, 5 * [LIBRARY]),
    TransportChoice.MIXED: ("mixed", [BUILTIN, BUILTIN, LIBRARY, BUILTIN, LIBRARY]),
}
MEMBERS: Final = 4


def start(work_dir: Path, option: str) -> LiveNetwork:
    """Start a network that leaves two more HTTP ports free for duplicates."""
    port = find_free_ports(MEMBERS + 3)
    rounds = ("--interval", "5s", "--settle", "2s")
    places = ("--port", str(port), "--data", str(work_dir))
    return LiveNetwork("--transport", option, *rounds, *places, port=port)


def wait_for_all_signatures(network: LiveNetwork) -> None:
    """Wait until a new round is stored with the signatures of all members."""
    known = max(network.get_rounds("settled"), default=0)

    def is_stored(events: list[Event]) -> bool:
        stored = (event for event in events if event["event"] == "stored")
        return any(event["round"] > known and event["count"] == MEMBERS for event in stored)

    network.wait_for(is_stored, "stored price signed by all members")


@contextmanager
def run_duplicate(network: LiveNetwork, work_dir: Path, node: int, name: str) -> Iterator[str]:
    """Run a second process with a member's keys on transport `name`, and yield its HTTP address."""
    http = f"127.0.0.1:{network.port + MEMBERS + node}"
    environment = network.find_node(node).environ() | {
        "GP_JOURNAL_FILE": str(work_dir / f"duplicate-{node}.sqlite"),
        "GP_CONNECTIONADDR": "/ip4/127.0.0.1/tcp/0",
        "GP_HTTPADDR": http,
        "GP_TRANSPORT": name,
    }
    command = [sys.executable, "-m", "gossip_price", "node"]
    with subprocess.Popen(command, env=environment, stdout=subprocess.DEVNULL) as duplicate:
        try:
            yield http
            assert duplicate.poll() is None
        finally:
            duplicate.terminate()


def check_duplicates(network: LiveNetwork, work_dir: Path, names: list[str]) -> None:
    """Duplicate nodes 1 and 2. Both sides must notice, and the originals must survive a restart."""
    with ExitStack() as stack:
        addresses = [
            stack.enter_context(run_duplicate(network, work_dir, node, name))
            for node, name in enumerate(names, 1)
        ]
        network.wait_for(
            lambda events: (
                {one["node"] for one in events if one["event"] == "key_copied"}
                == {"node-1", "node-2"}
            ),
            "report of a duplicate by both originals",
        )
        for address in addresses:
            assert "/tcp/" in network.wait_for_reason(address, "has been using this member's key")
        for node in (1, 2):
            original = network.find_node(node)
            original.terminate()
            original.wait(30)
        wait_for_all_signatures(network)
    assert not [one for one in network.events if one["event"] in ("peer_refused", "equivocation")]


def test_network_stores_verified_prices_and_detects_duplicates(
    work_dir: Path, transport: TransportChoice
) -> None:
    option, names = NETWORKS[transport]
    with start(work_dir, option) as network:
        wait_for_all_signatures(network)
        logged = {one["node"]: one["transport"] for one in network.events if "transport" in one}
        assert [name for _, name in sorted(logged.items())] == names
        statuses = [json.loads(network.get(node, "/api/v1/status")) for node in range(MEMBERS + 1)]
        assert [status["transport"] for status in statuses] == names

        check_duplicates(network, work_dir, names[1:3])

        database = network.find_node(1).environ()["GP_DATABASEURL"]
        file = str(work_dir / "network.json")
        verified = run_command("verify", "--database", database, "--network", file, "--json")
        assert verified.returncode == 0, verified.stdout + verified.stderr
        assert json.loads(verified.stdout)["rows"] >= 2
        assert network.stop() == 0


@pytest.mark.long
def test_duplicate_on_the_other_transport_is_detected(work_dir: Path) -> None:
    with start(work_dir, "mixed") as network:
        wait_for_all_signatures(network)
        check_duplicates(network, work_dir, [LIBRARY, BUILTIN])


@pytest.mark.long
def test_network_keeps_its_keys_and_journals_when_the_transport_changes(work_dir: Path) -> None:
    listed: set[str] = set()
    for option in (BUILTIN, LIBRARY, BUILTIN):
        with start(work_dir, option) as network:
            wait_for_all_signatures(network)
            earlier = listed
            listed = set(network.list_prices(1, limit=100))
            assert earlier <= listed
            assert listed
            assert network.stop() == 0
