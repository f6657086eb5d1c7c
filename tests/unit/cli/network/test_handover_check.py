"""`gossip-price network next --url` appends only an epoch whose handover can be signed."""

from __future__ import annotations

import random
import socket
import sys

import pytest
from msgspec.structs import replace

from gossip_price.adapters.network_file import read_network, write_network
from gossip_price.cli import run
from gossip_price.core.reachability import MemberPresence, Obstacle
from gossip_price.network.document import NetworkFile
from gossip_price.network.planner import make_next
from gossip_price.proofs.types import Now
from gossip_price.readmodel.network_view import NetworkFacts
from support.api.canned_node import run_node
from support.api.response_json import describe_network
from support.protocol.networks import make_network

FOUR = make_network(4, start=15_000).document
NOW = Now(wall_ms=100_000_000, mono_ms=1_000)
EPOCH = ("--add-pair=BTC-USD", "--proven")
PEERS = (f"--add-bootstrap=/dns4/a.example/tcp/8000/p2p/{FOUR.members[0].peer_id}",)
REMEDY = "Wait or start the members"


@pytest.fixture
def file(tmp_path):
    path = tmp_path / "network.json"
    write_network(path, NetworkFile((FOUR,)))
    return path


@pytest.fixture(scope="module")
def node():
    with run_node() as node:
        yield node


def next_epoch(file, url, *options):
    return run(["network", "next", str(file), "--url", url, *options])


def make_presence(member, state):
    if state == "never":
        return MemberPresence(member=member, is_me=False)
    return MemberPresence(
        member=member,
        is_me=False,
        received=NOW,
        clock_ms=NOW.wall_ms,
        missed=100 if state == "silent" else 0,
        obstacle=Obstacle.SIGNER if state == "no signer" else None,
    )


def describe(document, states=("able",) * 4, role="member"):
    """Return the responses of a node in epoch `document`, whose members are in these states."""
    presences = list(map(make_presence, document.addresses, states))
    facts = NetworkFacts(
        now=NOW,
        document=document,
        me=document.addresses[0] if role == "member" else None,
        is_bootstrap=role == "bootstrap",
        presences=() if role == "bootstrap" else presences,
    )
    status = {
        "epoch": {"number": document.epoch, "hash": f"0x{document.hash.hex()}"},
        "prices": [],
        "settledRound": None,
        "database": {"reachable": True, "problem": None},
        "sources": {"priced": 1, "problem": None},
        "degraded": [],
    }
    return {"/api/v1/network": describe_network(facts), "/api/v1/status": status}


@pytest.mark.parametrize("seed", range(100))
def test_appends_only_if_a_quorum_of_the_newest_epoch_can_sign(file, node, capsys, seed):
    rng = random.Random(seed)  # noqa: S311
    count = rng.choice((1, 2, 3, 4, 7))
    first = make_network(count, start=15_000).document
    newest = make_next(first, replace(first, max_deviation=200), now_s=30_000)
    write_network(file, NetworkFile((first, newest)))
    foreign = replace(first, network_id="0x" + "07" * 32)
    (active,) = rng.choices((newest, first, foreign), (8, 1, 1))
    (role,) = rng.choices(("member", "listener", "bootstrap"), (6, 3, 1))
    states = rng.choices(("able", "never", "silent", "no signer"), (8, 1, 1, 1), k=count)
    (change,) = rng.choices((EPOCH, EPOCH + PEERS, PEERS, ()), (5, 2, 2, 1))
    is_dry = rng.random() < 0.1
    node.serve(describe(active, states, role))
    before = read_network(file)

    code = next_epoch(file, node.url, *change, *["--dry-run"] * is_dry)

    needs_epoch = EPOCH[0] in change
    has_quorum = active is newest and states.count("able") >= newest.minimum_signers
    after = read_network(file)
    if active is foreign or (needs_epoch and role == "bootstrap"):
        assert (code, after) == (2, before)
        cause = "belongs to another network" if active is foreign else "is a bootstrap node"
        assert cause in capsys.readouterr().err
    elif is_dry:
        assert (code, after) == (0, before)
    elif needs_epoch and not has_quorum:
        assert (code, after) == (1, before)
    else:
        assert (code, len(after.epochs)) == (0, 2 + needs_epoch)
        assert bool(after.peers.bootstrap) == (PEERS[0] in change)


@pytest.mark.parametrize(("flag", "code"), [("--proven", 1), ("--dry-run", 0)])
def test_says_who_is_missing_and_to_wait_before_omitting_url(file, node, capsys, flag, code):
    node.serve(describe(FOUR, ("able", "able", "no signer", "silent")))
    assert next_epoch(file, node.url, "--add-pair=BTC-USD", flag) == code
    output = capsys.readouterr().out
    assert "not yet    the handover needs 3 of the members of epoch 1, but" in output
    assert "sees 3 online, only 2 can sign" in output
    assert output.index(REMEDY) < output.index("Omit --url")
    assert "would start" not in output


@pytest.fixture(params=["refused", "silent", "failing", "junk", "no route"])
def unresponsive_url(request, monkeypatch):
    with socket.socket() as unserved, run_node() as node:
        unserved.bind(("127.0.0.1", 0))
        url = f"http://127.0.0.1:{unserved.getsockname()[1]}"
        match request.param:
            case "silent":
                unserved.listen()
                monkeypatch.setattr("gossip_price.cli.status.responses.TIMEOUT_S", 0.01)
            case "failing":
                node.responses = {"/api/v1/network": (503, b"")}
                url = node.url
            case "junk":
                node.responses = dict.fromkeys(("/api/v1/network", "/api/v1/status"), (200, b"<p>"))
                url = node.url
            case "no route":
                url = node.url
        yield url


def test_node_without_a_response_holds_back_only_an_epoch(file, unresponsive_url, capsys):
    assert next_epoch(file, unresponsive_url, *EPOCH, *PEERS) == 1
    assert REMEDY in capsys.readouterr().out
    assert read_network(file) == NetworkFile((FOUR,))

    for change in ((), PEERS):
        assert next_epoch(file, unresponsive_url, *change) == 0
        assert "was not checked against the network's epochs" in capsys.readouterr().err
    assert read_network(file).peers.bootstrap


@pytest.mark.parametrize("url", ["", "127.0.0.1:1 "])
def test_invalid_url_is_not_worth_a_retry(file, url):
    assert next_epoch(file, url, *EPOCH) == 2
    assert read_network(file).epochs == (FOUR,)


def test_missing_http_client_is_not_worth_a_retry(file, node, monkeypatch, capsys):
    monkeypatch.setitem(sys.modules, "httpx", None)
    for module in ("cli.status", "cli.status.responses", "adapters.node_api"):
        monkeypatch.delitem(sys.modules, f"gossip_price.{module}", raising=False)
    assert next_epoch(file, node.url, *EPOCH) == 2
    assert "client" in capsys.readouterr().err


@pytest.mark.parametrize("role", ["member", "bootstrap"])
@pytest.mark.parametrize(
    ("number", "problem", "expected"),
    [
        (2, None, "an epoch 2 that the file lacks, so a new epoch would split the network; run"),
        (1, None, "has another epoch 1 that the file lacks"),
        (0, "it is\x1b outdated", "says that it is? outdated"),
    ],
)
def test_refuses_a_file_that_conflicts(file, node, capsys, *, role, number, problem, expected):
    responses = describe(FOUR, role=role)
    status = responses["/api/v1/status"]
    if number:
        status["epoch"] = {"number": number, "hash": "0x" + "07" * 32}
    status["networkFile"] = dict.fromkeys(("summary", "missedFrom", "superseded"))
    status["networkFile"] |= {"problem": problem, "awaitsDatabase": False}
    node.serve(responses)
    assert next_epoch(file, node.url, *EPOCH) == 2
    assert expected in capsys.readouterr().err
    assert read_network(file).epochs == (FOUR,)
