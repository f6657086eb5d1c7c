"""`gossip-price network next`: changing a network one safe epoch at a time."""

from __future__ import annotations

from pathlib import Path

import pytest

from gossip_price.adapters.network_file import read_network, write_network
from gossip_price.cli import run
from gossip_price.localnet.data_directory import DataDirectory
from gossip_price.network.document import Member, NetworkFile, Peers
from gossip_price.network.protocols import advertise_protocol
from gossip_price.readmodel.network_view import NetworkFacts, describe_network
from support.api.canned_node import Responses, run_node
from support.protocol.networks import START, make_network
from support.protocol.world import World

FOUR = make_network(4).document
NEW, OTHER = make_network(2, seed="new").document.members


@pytest.fixture
def file(tmp_path: Path) -> Path:
    path = tmp_path / "network.json"
    past = make_network(4, start=15_000).document
    write_network(path, NetworkFile((past,), Peers(listeners=(NEW.peer_id,))))
    return path


def next_epoch(file: Path, *options: str) -> int:
    return run(["network", "next", str(file), *options])


def add(*members: Member) -> list[str]:
    return [f"--add={member.address},{member.peer_id}" for member in members]


def test_adds_member_and_keeps_other_settings(
    file: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert next_epoch(file, *add(NEW), "--proven") == 0
    network = read_network(file)
    before, after = network.epochs
    assert set(after.members) == {*before.members, NEW}
    assert (after.minimum_signers, after.faulty) == (4, 1)
    assert network.peers.listeners == (NEW.peer_id,)
    assert "appended   epoch 2" in capsys.readouterr().out


def test_prints_intermediate_epochs_and_appends_one_at_a_time(
    file: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    rotate = (*add(NEW), f"--remove={FOUR.members[0].address}")
    assert next_epoch(file, *rotate, "--proven", "--lead=1s") == 0
    output = capsys.readouterr().out
    assert "planned    4 of 5 must sign, one round every 15s" in output
    assert "planned    3 of 4 must sign, one round every 15s" in output
    assert "remaining  1: repeat this command once all members have adopted this epoch" in output
    # Even with --proven, nothing is appended until the intermediate epoch has started.
    assert next_epoch(file, *rotate, "--proven") == 1
    assert "not yet    epoch 2 starts in" in capsys.readouterr().out
    assert len(read_network(file).epochs) == 2


def test_only_prints_plan_without_proven_flag(
    file: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert next_epoch(file, *add(NEW, OTHER)) == 1
    output = capsys.readouterr().out
    assert "planned    4 of 6 must sign" in output
    assert "not yet    too few members are known to have epoch 1" in output
    assert len(read_network(file).epochs) == 1


def test_no_change_is_reported_and_exits_0(file: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert next_epoch(file) == 0
    assert "no change  epoch 1 already has the requested settings" in capsys.readouterr().out


def test_changes_interval_and_protocol(file: Path) -> None:
    assert next_epoch(file, "--interval=10m", "--protocol=2", "--proven") == 0
    changed = read_network(file).epochs[-1]
    assert (changed.interval, changed.skew, changed.fallback_delay) == (600, 30, 10)
    assert changed.protocol == 2


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        (["--add=0x12"], "--add: "),
        ([f"--add={NEW.address}"], "use the format ADDRESS,PEERID"),
        (["--remove=me"], "--remove: "),
        (["--interval=soon"], "--interval: got 'soon'"),
        (["--minimum-signers=2"], "expected at least 3; with no more than half"),
        (["--lead=x"], "--lead: got 'x'"),
    ],
)
def test_error_names_the_invalid_option(
    file: Path, capsys: pytest.CaptureFixture[str], options: list[str], expected: str
) -> None:
    assert next_epoch(file, *options) == 2
    assert expected in capsys.readouterr().err
    assert len(read_network(file).epochs) == 1


def test_data_directory_loads_original_nodes_after_member_is_added(
    tmp_path: Path,
) -> None:
    assert run(["network", "new", "--folder", str(tmp_path)]) == 0
    assert next_epoch(tmp_path / "network.json", *add(NEW), "--proven") == 0
    directory = DataDirectory.open(tmp_path)
    try:
        network = directory.load()
    finally:
        directory.close()
    assert network is not None
    assert (len(network.nodes), len(network.file.epochs[-1].members)) == (4, 5)


def test_changes_pairs_and_deviation_without_changing_protocol(file: Path) -> None:
    pairs = ("--add-pair=SOL-USD", "--add-pair=BTC-USD", "--remove-pair=ETH-USD")
    assert next_epoch(file, *pairs, "--max-deviation=2.5%", "--proven") == 0
    last = read_network(file).epochs[-1]
    assert (last.pairs, last.max_deviation, last.protocol) == (("BTC-USD", "SOL-USD"), 250, 1)


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        (["--add-pair=S-USD"], "S-USD needs protocol 2, and older nodes reject"),
        (["--add-pair=S-USD", "--protocol=1"], "at least two characters, or protocol 2"),
        (["--add-pair=s-usd"], "--add-pair: got 's-usd'"),
        (["--remove-pair=ETH-USD"], "pairs: got 0"),
        (["--max-deviation=2"], "--max-deviation: got '2', expected a percentage"),
    ],
)
def test_rejects_invalid_pairs_and_deviations(
    file: Path, capsys: pytest.CaptureFixture[str], options: list[str], expected: str
) -> None:
    assert next_epoch(file, *options, "--proven") == 2
    assert expected in capsys.readouterr().err
    assert len(read_network(file).epochs) == 1


def test_explicit_protocol_adds_short_symbol_with_a_warning(
    file: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert next_epoch(file, "--add-pair=S-USD", "--protocol=2", "--proven") == 0
    last = read_network(file).epochs[-1]
    assert (last.pairs, last.protocol) == (("ETH-USD", "S-USD"), 2)
    assert "nodes that do not support protocol 2 stop signing" in capsys.readouterr().err


def describe_upgraded_network() -> Responses:
    world = World(make_network(4), version=advertise_protocol("0.1.0"))
    world.run_until(START - 10)
    node = world.nodes[0]
    now = world.now(node)
    presences = node.stepper.machine.describe_presence(now)
    facts = NetworkFacts(now=now, document=FOUR, me=node.signer.address, presences=presences)
    status = {
        "prices": [],
        "settledRound": None,
        "database": {"reachable": True},
        "sources": {},
        "degraded": [],
    }
    return {"/api/v1/network": describe_network(facts), "/api/v1/status": status}


@pytest.mark.parametrize(
    ("member", "network", "code", "expected"),
    [
        ({}, {}, 0, "protocol 2, maxDeviation 1%: ETH-USD, S-USD"),
        ({"version": "0.1.0"}, {}, 1, f"epoch: upgrade {FOUR.members[2].address}\n"),
        ({"state": "silent"}, {}, 1, f"no recent heartbeat from {FOUR.members[2].address}"),
        ({}, {"networkId": "0x" + "00" * 32}, 2, "is not a member of this network"),
        ({}, {"role": "bootstrap"}, 2, "is not a member of this network"),
    ],
)
def test_url_adds_short_symbol_only_if_heartbeats_show_support(
    file: Path,
    capsys: pytest.CaptureFixture[str],
    *,
    member: dict[str, str],
    network: dict[str, str],
    code: int,
    expected: str,
) -> None:
    responses = describe_upgraded_network()
    responses["/api/v1/network"]["members"][2] |= member
    responses["/api/v1/network"] |= network
    with run_node() as node:
        node.serve(responses)
        assert next_epoch(file, "--add-pair=S-USD", "--url", node.url, "--proven") == code
    assert expected in "".join(capsys.readouterr())
    assert [one.protocol for one in read_network(file).epochs] == ([1] if code else [1, 2])
