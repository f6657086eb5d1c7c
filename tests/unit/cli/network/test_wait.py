"""`gossip-price network wait`, with a canned node and a clock that only its pauses advance."""

from __future__ import annotations

import pytest

from gossip_price.adapters.network_file import write_network
from gossip_price.cli import run
from gossip_price.cli.network import wait
from gossip_price.network.document import NetworkFile
from support.api.canned_node import run_node
from support.protocol.networks import PAIR, make_network

FIRST = make_network(4)
SECOND = FIRST.follow(start_index=400).document
RIVAL = FIRST.follow(start_index=401).document


class Clock:
    def __init__(self):
        self.now_s = FIRST.document.start
        self.on_pause = lambda: None

    def time(self):
        return self.now_s

    monotonic = time

    def sleep(self, seconds):
        self.now_s += max(seconds, 10)
        self.on_pause()


@pytest.fixture
def clock(monkeypatch):
    monkeypatch.setattr(wait, "time", made := Clock())
    return made


@pytest.fixture
def node():
    with run_node() as made:
        yield made


@pytest.fixture
def wait_at(tmp_path):
    write_network(file := tmp_path / "network.json", NetworkFile((FIRST.document, SECOND)))
    return lambda url, *more: run(["network", "wait", str(file), "--url", url, *more])


def name(epoch):
    return epoch and {"number": epoch.epoch, "hash": f"0x{epoch.hash.hex()}"}


def prove(node, epoch, newest=SECOND, state=None):
    idle = {PAIR: {"state": state, "cause": PAIR, "since": 0, "until": 600}} if state else {}
    status = {"provenEpoch": name(epoch), "epoch": name(newest), "idle": idle}
    node.serve({"/api/v1/status": status})


def test_outlasts_the_lead_and_a_node_that_is_starting(clock, node, wait_at, capsys):
    clock.on_pause = lambda: clock.now_s > SECOND.start + 50 and prove(node, SECOND)
    assert wait_at(node.url) == 0
    assert "proven     epoch 2" in capsys.readouterr().out


@pytest.mark.parametrize("epoch", [None, FIRST.document, RIVAL], ids=["none", "earlier", "rival"])
def test_price_of_another_epoch_does_not_count(clock, node, wait_at, capsys, epoch):
    prove(node, epoch)
    assert wait_at(node.url) == 1
    assert "`gossip-price status` names the cause" in capsys.readouterr().err


def test_says_why_no_price_is_due(clock, node, wait_at, capsys):
    prove(node, FIRST.document, state="closed")
    assert wait_at(node.url) == 1
    why = f"no pair is due: {PAIR} is closed; the market opens at 1970-01-01T00:10:00Z"
    assert why in capsys.readouterr().err
    assert wait_at(node.url, "--allow-idle") == 0


@pytest.mark.parametrize(("newest", "state"), [(RIVAL, "halted"), (SECOND, "returning")])
def test_idle_node_counts_only_with_the_epoch_and_no_due_pair(clock, node, wait_at, newest, state):
    prove(node, None, newest, state)
    assert wait_at(node.url, "--allow-idle") == 1


def test_other_server_and_invalid_url_are_named(clock, node, wait_at, capsys):
    node.serve({"/api/v1/status": {}})
    assert wait_at(node.url) == 1
    assert "did not return a node's status" in capsys.readouterr().err
    assert wait_at("http://a b") == 2
