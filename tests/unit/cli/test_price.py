"""`gossip-price price` against scripted nodes. The client's own tests cover its rules in depth."""

import json
import os
import signal
import subprocess
import sys
import threading
import time
from contextlib import ExitStack
from types import SimpleNamespace

import pytest

from gossip_price.cli import run
from gossip_price.client import AsyncClient
from gossip_price.formats.rfc3339 import format_s
from gossip_price.proofs.proof import parse_price
from support.client.scripted_nodes import (
    FORGED,
    PAIRS,
    ScriptedNode,
    attach_bands,
    get_hash,
    hang,
    list_banded,
    list_epochs,
    make_rotation,
    reply,
    sign_prices,
)
from support.localnet.live_network import DEADLINE_S
from support.protocol.networks import make_network

WAY = make_rotation()
ACTIVE = WAY[-1]
TRUST = get_hash(WAY[0])
DIGITS = "2500.123456789012345678"


@pytest.fixture
def now():
    return int(time.time())


@pytest.fixture
def serve():
    with ExitStack() as stack:

        def start(prices, way=WAY):
            node = ScriptedNode(list_epochs(*way), prices)
            stack.callback(node.stop)
            return node

        yield start


@pytest.fixture
def honest(serve, now):
    return serve(sign_prices(ACTIVE, now))


@pytest.fixture
def call(capsys, monkeypatch):
    monkeypatch.setattr("gossip_price.client.epochs.PAUSE_S", 0.02)

    def call(words, *nodes, trust=TRUST):
        urls = [f"--url={getattr(node, 'url', node)}" for node in nodes]
        try:
            code = run(["price", *words.split(), *urls, "--trust", trust])
        except SystemExit as ended:
            code = ended.code
        return code, *capsys.readouterr()

    return call


def assert_fails(result, *phrases):
    code, output, errors = result
    assert (code, output) == (2, "")
    for phrase in phrases:
        assert errors.count(phrase) == 1, errors


def test_each_pair_is_printed_once_in_the_given_order(call, honest, now):
    lines = f"ETH-USD {DIGITS} {format_s(now)}\nBTC-USD {DIGITS} {format_s(now)}\n"
    assert call("eth-usd,BTC-USD ETH-USD", honest.url.removeprefix("http://")) == (0, lines, "")


@pytest.mark.parametrize(
    "digits", ["0.000000001", "0.000000001234567891", "100000", "19999999999.999999999999999999"]
)
def test_amounts_have_exact_digits_and_no_exponent(call, serve, now, digits):
    network = make_network(4, interval=1, pairs=list_banded("ETH-USD"), start=now - 100)
    prices = attach_bands(sign_prices(network, now, parse_price(digits)), network.document)
    node = serve([prices["ETH-USD"]], [network])
    trust = get_hash(network)
    assert call("ETH-USD", node, trust=trust)[1].split()[1] == digits
    (price,) = json.loads(call("ETH-USD --json", node, trust=trust)[1])["prices"]
    assert len(price.pop("signers")) == 3
    assert price == {
        "pair": "ETH-USD",
        "price": digits,
        "time": format_s(now),
        "round": now,
        "epoch": trust,
        "band": {"low": digits, "high": digits, "confidence": "0"},
    }


def test_price_of_another_network_is_refused(call, serve, now):
    other = make_network(4, seed="other", interval=1, pairs=PAIRS, start=now - 100)
    node = serve(sign_prices(other, now), [other])
    assert call("ETH-USD", node, trust=get_hash(other))[0] == 0
    assert_fails(call("ETH-USD BTC-USD", node), "does not list the trusted epoch", "fix: --trust")


def test_altered_price_is_refused(call, honest):
    honest.prices[1]["price"] = "1"
    assert_fails(call("ETH-USD", honest), "wrong_root")


def test_one_honest_node_is_enough(call, serve, honest, now):
    retired = serve(sign_prices(WAY[0], now + 5, FORGED), WAY[:1])
    broken = serve([])
    broken.faults["epochs"] = reply(502)
    result = call(f"ETH-USD --url {retired.url} {honest.url}", broken)
    assert result == (0, f"ETH-USD {DIGITS} {format_s(now)}\n", "")


def test_stopped_and_unknown_pairs_do_not_hide_the_others(call, honest, now):
    honest.prices[0] = sign_prices(ACTIVE, now - 360)[0]
    code, output, errors = call("BTC-USD ETH-USD NO-USD", honest)
    assert (code, output) == (1, f"ETH-USD {DIGITS} {format_s(now)}\n")
    assert "fix: the pair may have stopped" in errors
    assert "no pair NO-USD\n  fix: check the spelling" in errors

    code, output, _ = call("BTC-USD ETH-USD NO-USD --json", honest)
    result = json.loads(output)
    assert code == 1
    assert [price["pair"] for price in result["prices"]] == ["ETH-USD"]
    reasons = {error["pair"]: error["reason"] for error in result["errors"]}
    assert reasons == {"BTC-USD": "too_old", "NO-USD": "unknown_pair"}
    assert call("BTC-USD --max-age 10m", honest)[0] == 0


def test_price_that_expires_during_the_command_is_not_printed(call, honest, now, monkeypatch):
    latest = AsyncClient.latest

    async def expire(client, pair):
        price = await latest(client, pair)
        later = SimpleNamespace(time=lambda: now + 100)
        monkeypatch.setattr("gossip_price.client.prices.time", later)
        return price

    monkeypatch.setattr(AsyncClient, "latest", expire)
    assert_fails(call("ETH-USD", honest), "ETH-USD: the round began 100.0 s ago")


def test_missing_first_price_names_the_interval(call, serve, now):
    network = make_network(4, interval=600, pairs=PAIRS, start=now // 600 * 600 - 600)
    result = call("ETH-USD BTC-USD", serve([], [network]), trust=get_hash(network))
    assert_fails(result, "price of ETH-USD", "price of BTC-USD", "next round (every 10m)")


def test_dead_node_is_named_without_its_password(call, honest):
    honest.stop()
    result = call("ETH-USD BTC-USD", honest.url.replace("//", "//me:hunter2@"))
    assert_fails(result, honest.url, "Connection refused", "fix: check that --url")
    assert "hunter2" not in result[2]


def test_explanation_of_a_node_is_shown_as_text(call, honest):
    honest.faults["epochs"] = reply(404, rb'{"detail": "a bootstrap node\u001b[2J"}')
    assert_fails(call("ETH-USD", honest), "a bootstrap node [2J", "member or listener")


def test_proxy_of_other_programs_is_ignored(call, honest, monkeypatch):
    monkeypatch.setenv("http_proxy", honest.url.replace("http", "unsupported"))
    monkeypatch.setenv("no_proxy", "")
    assert call("ETH-USD", honest)[0] == 0


@pytest.mark.parametrize(
    ("words", "advice"),
    [
        ("ETH/USD", "expected pairs such as ETH-USD"),
        ("ETH-USD --trust 0x12", "--trust: expected 0x and 64 hex digits"),
        ("ETH-USD --max-age 0s", "--max-age: expected at least 1s"),
        ("ETH-USD --url http://", "node 1: expected a URL"),
        pytest.param(",".join(f"A{n}-USD" for n in range(501)), "at most 500", id="501 pairs"),
    ],
)
def test_bad_argument_is_refused_before_any_request(call, honest, words, advice):
    assert_fails(call(words, honest), advice)
    assert not honest.requests


def start_process(node, stdout):
    words = ["-m", "gossip_price", "price", "ETH-USD", "--url", node.url, "--trust", TRUST]
    return subprocess.Popen([sys.executable, *words], stdout=stdout, stderr=subprocess.PIPE)


@pytest.mark.slow
def test_closed_pipe_is_silent(honest):
    reader, writer = os.pipe()
    os.close(reader)
    with start_process(honest, writer) as process:
        os.close(writer)
        assert process.communicate() == (None, b"")
    assert process.returncode == 128 + signal.SIGPIPE


@pytest.mark.slow
def test_interruption_is_silent(honest):
    requested = threading.Event()

    def stall(handler):
        requested.set()
        hang(handler)

    honest.faults["latest"] = stall
    with start_process(honest, subprocess.PIPE) as process:
        assert requested.wait(DEADLINE_S)
        process.send_signal(signal.SIGINT)
        assert process.communicate() == (b"", b"")
    assert process.returncode == 128 + signal.SIGINT
