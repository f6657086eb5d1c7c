"""The startup banner of `up`."""

from __future__ import annotations

import json
import os
import shlex
from contextlib import closing
from datetime import UTC
from pathlib import Path

import pytest
from msgspec.structs import replace

from gossip_price.cli.network import make_network
from gossip_price.legacy.documents import Format1Document
from gossip_price.localnet.banner import (
    QUERY,
    START_S,
    Start,
    compute_first_round,
    describe_first_price,
    describe_program,
    list_addresses,
    list_processes,
    make_fields,
    make_hints,
    make_labels,
    make_lines,
    make_price_command,
)
from gossip_price.localnet.data_directory import DataDirectory, LocalNetwork
from gossip_price.localnet.processes import Layout
from gossip_price.network.document import NetworkFile
from gossip_price.network.keys import shorten
from gossip_price.spec.parts import NetworkSpec

LAYOUT = Layout(8080, (21_000, 21_001, 21_002, 21_003, 21_004), 21_005)
PROGRAM = ".venv/bin/gossip-price"
URL = "postgresql://postgres@/gossip_price?host=/x"
SECRET = "hunter2"
ROOT = Path(__file__).parents[3]
NOON = 1_700_049_600


@pytest.fixture
def network(tmp_path: Path) -> LocalNetwork:
    spec = NetworkSpec.model_validate({"price": {"interval": "10m"}, "consensus": {"settle": "5s"}})
    return make_network(tmp_path / "data", spec)


def change(network: LocalNetwork, **fields: object) -> LocalNetwork:
    """Return the network with `fields` changed in its only epoch."""
    (document,) = network.file.epochs
    file = NetworkFile((replace(document, **fields),), network.file.peers)
    return LocalNetwork(file, network.bootstrap_peer_id, network.bootstrap_key, network.nodes)


def test_banner_starts_with_a_members_dashboard_url(network: LocalNetwork) -> None:
    start = Start(network, LAYOUT, Path("/data"), URL, "live")
    assert make_lines(start, NOON)[0] == "dashboard http://127.0.0.1:8081/"
    fewer = change(network, members=network.file.epochs[0].members[1:])
    start = Start(fewer, LAYOUT, Path("/data"), URL, "live")
    assert make_fields(start, NOON)["dashboard"] == "http://127.0.0.1:8082/"


def test_the_banner_names_every_address(network: LocalNetwork) -> None:
    text = "\n".join(list_processes(network, LAYOUT, "SIMULATED"))
    for number in range(5):
        assert f"http://127.0.0.1:{8080 + number}" in text
        assert f"/ip4/127.0.0.1/tcp/{21_000 + number}" in text
    assert all(
        node.member.address in text and shorten(node.member.peer_id) in text
        for node in network.nodes
    )
    assert "SIMULATED" in text


def test_node_labels_use_member_numbers_of_newest_epoch(
    network: LocalNetwork,
) -> None:
    (document,) = network.file.epochs
    fewer = change(network, members=document.members[1:])
    assert list(make_labels(network).values()) == [f"node-{k + 1} (member {k})" for k in range(4)]
    assert list(make_labels(fewer).values()) == [
        "node-1",
        "node-2 (member 0)",
        "node-3 (member 1)",
        "node-4 (member 2)",
    ]
    banner = list_processes(fewer, LAYOUT, "live")
    assert any(line.startswith("node-3 (member 1)  http://127.0.0.1:8083 ") for line in banner)
    assert [one["member"] for one in list_addresses(fewer, LAYOUT)] == [None, None, 0, 1, 2]


def test_hints_are_shell_quoted_and_select_few_columns(network: LocalNetwork) -> None:
    hints = make_hints(Path("/my data"), URL, PROGRAM, network.file)
    query = QUERY.format(epochs=f"'0x{network.file.epochs[0].hash.hex()}'")
    (command,) = (hint for hint in hints if hint.startswith("query "))
    assert shlex.split(command) == ["query", "psql", URL, "-c", query]
    assert (
        f"verify    .venv/bin/gossip-price verify --database '{URL}' --network"
        " '/my data/network.json'"
    ) in hints
    assert "*" not in QUERY
    for masked in ("u:***@h/d?a=b", "u@h/d?password=***&a=b", "u@h/d?a=b&password=***"):
        _, shown, *commands = make_hints(
            Path("/d"), f"postgresql://{masked}", PROGRAM, network.file
        )
        assert shown.endswith(f"{masked}  (set PGPASSWORD for the commands below)")
        assert all("postgresql://u@h/d?a=b" in shlex.split(one) for one in commands)


def test_command_trusts_the_active_epoch_and_names_a_pair_that_is_priced(
    network: LocalNetwork,
) -> None:
    first = replace(network.file.epochs[0], pairs=("BTC-USD", "ETH-USD"))
    second = replace(
        first,
        epoch=2,
        previous=f"0x{first.hash.hex()}",
        start=first.start + 6000,
        pairs=("ADA-USD", "ETH-USD"),
    )
    file = NetworkFile((first, second), network.file.peers)
    changed = LocalNetwork(file, network.bootstrap_peer_id, network.bootstrap_key, network.nodes)
    start = Start(changed, LAYOUT, Path("/data"), URL, "live")
    for active, pair in ((first, "ETH-USD"), (second, "ADA-USD")):
        now = active.start
        trust = f"0x{active.hash.hex()}"
        assert f"trusted hash {trust}" in make_lines(start, now)
        assert make_fields(start, now)["trusted_hash"] == trust
        command = make_price_command(start, ".venv/bin/gossip-price", now)
        assert shlex.split(command.replace("\\\n", "")) == [
            *(".venv/bin/gossip-price", "price", pair),
            *("--url", "http://127.0.0.1:8081", "http://127.0.0.1:8082", "--trust", trust),
        ]
        assert max(map(len, command.splitlines())) < 80


def test_tour_shows_the_same_query_as_the_banner() -> None:
    query = QUERY.format(epochs="'0x…'")
    assert f"{query};" in " ".join((ROOT / "docs/start/tour.md").read_text().split())


@pytest.mark.parametrize("directory", ["bin", "a b"])
def test_program_command_matches_how_it_was_started(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, directory: str
) -> None:
    program = tmp_path / directory / "gossip-price"
    program.parent.mkdir()
    program.touch(0o755)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", os.defpath)
    quoted = "bin/gossip-price" if directory == "bin" else "'a b/gossip-price'"
    assert describe_program(f"{directory}/gossip-price", "/usr/bin/python") == quoted
    monkeypatch.setenv("PATH", str(program.parent))
    assert describe_program(str(program), "/usr/bin/python") == "gossip-price"
    by_module = describe_program("/lib/gossip_price/__main__.py", str(tmp_path / "bin/python"))
    assert by_module == "bin/python -m gossip_price"


def test_first_round_allows_for_startup_and_new_journals(
    network: LocalNetwork,
) -> None:
    skew = network.file.epochs[0].skew
    last = NOON + 600 - START_S
    assert compute_first_round(network, NOON + 1) == NOON + 600
    assert compute_first_round(network, last - skew) == NOON + 600
    assert compute_first_round(network, last - skew + 1) == NOON + 1200
    for node in network.nodes:
        node.journal.touch()
    assert compute_first_round(network, last) == NOON + 600


def test_banner_estimates_when_the_first_price_is_proven(network: LocalNetwork) -> None:
    assert describe_first_price(network, NOON, NOON - 252, UTC) == (
        "Press Ctrl-C to stop. The first price is expected by 12:00:01 (in 4m13s),"
        " and is stored 5s later."
    )


def test_an_upgraded_network_shows_all_its_nodes_and_prices(tmp_path: Path) -> None:
    make_network(tmp_path, NetworkSpec.model_validate({"nodes": {"count": 5}}))
    path = tmp_path / "network.json"
    (first,) = json.loads(path.read_text())["epochs"]
    first |= {
        "mode": "Rounds",
        "pairs": [{"pair": "ETH-USD", "decimals": 8, "minPrice": 1, "maxPrice": 9007199254740991}],
    }
    first_hash = f"0x{Format1Document.parse(first).hash.hex()}"
    second = first | {"epoch": 2, "previous": first_hash, "start": first["start"] + 6000}
    second |= {"members": first["members"][1:], "minimumSigners": 3}
    path.write_text(json.dumps({"epochs": [first, second]}))
    with closing(DataDirectory.open(tmp_path)) as directory:
        network = directory.load()
    assert list(make_labels(network).values())[::4] == ["node-1", "node-5 (member 3)"]
    hints = "".join(make_hints(tmp_path, URL, PROGRAM, network.file, has_older_rows=True))
    assert f"FROM all_prices AS prices WHERE epoch IN ('{first_hash}', " in hints
