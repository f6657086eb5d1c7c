"""`gossip-price network update`, and `export --url` from a node whose network file is outdated."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from gossip_price.adapters.network_file import read_network, write_network
from gossip_price.cli import run
from gossip_price.cli.network.review import compute_fingerprint
from gossip_price.cli.verify.trust import read_saved_epochs
from gossip_price.network.document import NetworkFile, Peers
from support.api.canned_node import run_node
from support.api.response_json import make_epochs
from support.pipes import open_pipe
from support.protocol.crafted import hand_over
from support.protocol.networks import PAIR, START, make_network

FIRST = make_network(4)
SECOND = FIRST.follow(start_index=4, pairs=("BTC-USD", PAIR))
THIRD = SECOND.follow(start_index=4, members=5)
RIVAL = FIRST.follow(start_index=5)
PEERS = Peers(listeners=(make_network(1, seed="listener").document.members[0].peer_id,))


def sign(before, after, members=range(3)):
    return {before.document: hand_over(before, after, members)}


def unsigned(*networks):
    return {one.document: () for one in networks}


@pytest.fixture
def update(tmp_path, monkeypatch, capsys):
    """Update a file of the epochs `own`. Return the exit code, its epochs and the output."""
    monkeypatch.chdir(tmp_path)

    def call(own, found, encoding="utf-8"):
        path = Path("network.json")
        write_network(path, NetworkFile(tuple(one.document for one in own), PEERS))
        Path("epochs.json").write_text(json.dumps(make_epochs(found)), encoding)
        code = run(["network", "update", "network.json", "--epochs", "epochs.json"])
        file = read_network(path)
        assert file.peers == PEERS
        return code, list(file.epochs), "".join(capsys.readouterr())

    return call


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_appends_each_epoch_with_a_handover(update, encoding):
    found = sign(FIRST, SECOND) | sign(SECOND, THIRD) | unsigned(THIRD)
    code, epochs, output = update([FIRST], found, encoding)
    assert (code, epochs) == (0, list(found))
    assert "change     + pair BTC-USD" in output
    assert "handover   to epoch 3: signed by 3 of 4 members (3 required)" in output
    assert f"fingerprint {compute_fingerprint(NetworkFile(tuple(found), PEERS))}" in output


@pytest.mark.parametrize(
    "signatures",
    [
        sign(FIRST, SECOND, (0, 1)),
        sign(FIRST, SECOND, (0, 1, 1)),
        sign(FIRST, RIVAL),
        {FIRST.document: hand_over(make_network(4, seed="other"), SECOND, range(3))},
        {FIRST.document: None},
    ],
    ids=["too few", "repeated", "another successor", "other keys", "unknown"],
)
def test_appends_nothing_without_a_quorum(update, signatures):
    code, epochs, output = update([FIRST], signatures | sign(SECOND, THIRD) | unsigned(THIRD))
    assert (code, epochs) == (1, [FIRST.document])
    assert "not yet    epoch 2" in output


@pytest.mark.parametrize(
    ("own", "found"),
    [
        ([FIRST, RIVAL], unsigned(FIRST, SECOND)),
        ([FIRST, RIVAL], sign(FIRST, SECOND) | unsigned(SECOND, RIVAL)),
        (
            [FIRST],
            {FIRST.document: hand_over(FIRST, SECOND, range(3)) + hand_over(FIRST, RIVAL, range(3))}
            | unsigned(SECOND, RIVAL),
        ),
    ],
    ids=["other branch", "database with both", "two handovers"],
)
def test_refuses_a_conflict(update, own, found):
    code, epochs, output = update(own, found)
    assert (code, epochs) == (1, [one.document for one in own])
    assert "keep all journals" in output


def test_abandoned_epoch_in_a_database_is_no_obstacle(update):
    found = sign(FIRST, SECOND) | unsigned(RIVAL, SECOND)
    for own in ([FIRST], [FIRST, SECOND]):
        assert update(own, found)[:2] == (0, [FIRST.document, SECOND.document])


def test_source_that_is_behind_or_foreign_changes_nothing(update):
    code, epochs, output = update([FIRST, SECOND], unsigned(FIRST))
    assert (code, len(epochs), "no change" in output) == (0, 2, True)
    code, _, output = update([FIRST], unsigned(make_network(4, seed="other")))
    assert (code, "none of the network file's epochs" in output) == (2, True)


def test_epochs_may_come_from_a_pipe(update, capsys):
    update([FIRST], unsigned(FIRST))
    with open_pipe(Path("network.json").read_bytes()) as pipe:
        assert run(["network", "update", "network.json", "--epochs", pipe]) == 2
    assert "this is a network file" in capsys.readouterr().err
    response = make_epochs(sign(FIRST, SECOND, range(4)) | unsigned(SECOND))
    with open_pipe(json.dumps(response).encode()) as pipe:
        assert run(["network", "update", "network.json", "--epochs", pipe]) == 0
    assert "to epoch 2: signed by 4 of 4 members (3 required)" in capsys.readouterr().out


@pytest.mark.parametrize("name", ["export.csv", "export.jsonl"])
def test_piped_export_has_the_same_epochs_as_its_file(name):
    export = Path(__file__).parents[3] / "compat/releases/fb3ef91" / name
    with open_pipe(export.read_bytes()) as pipe:
        assert read_saved_epochs(pipe) == read_saved_epochs(str(export))


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        (["network.json"], "no source: pass --url"),
        (["network.json", "--epochs", "network.json"], "network.json: this is a network file"),
        (["absent.json", "--epochs", "epochs.json"], "absent.json"),
        (["absent/network.json", "--epochs", "epochs.json"], "absent/network.json"),
        (["network.json", "--database", "nonsense"], "--database:"),
    ],
)
def test_bad_input_is_named(update, capsys, monkeypatch, arguments, expected):
    update([FIRST], unsigned(FIRST))
    monkeypatch.delenv("GP_DATABASEURL", raising=False)
    assert run(["network", "update", *arguments]) == 2
    assert expected in capsys.readouterr().err


@pytest.mark.parametrize(
    ("options", "code"),
    [
        ([f"--until={START + 60}"], 0),
        ([f"--until={START + 61}"], 2),
        ([], 2),
        (["--pairs=NEW-USD"], 2),
    ],
)
def test_export_fails_for_rounds_that_an_outdated_node_may_lack(tmp_path, capsys, options, code):
    file = {"problem": "its file is outdated", "missedFrom": START + 60}
    path = tmp_path / "prices.csv"
    with run_node() as node:
        node.serve(
            {
                "/api/v1/epochs": make_epochs(unsigned(FIRST)),
                "/api/v1/status": {"networkFile": file},
                "/api/v1/prices?limit=500&to=2027-01-16T00%3A01%3A00Z": {"prices": []},
            }
        )
        assert run(["export", str(path), "--url", node.url, "--jobs=1", *options]) == code
    assert path.exists() == (code == 0)
    expected = "may lack the rounds from 2027-01-16T00:01:00Z on" if code else "wrote 0 prices"
    assert expected in capsys.readouterr().err
