"""`stream`, and the examples in the documentation."""

import re
import subprocess
import threading
import time
from pathlib import Path

import msgspec
import pytest

from gossip_price.client import ClientError
from support.client import scripted_nodes as nodes
from support.client.scripted_nodes import PAIRS, follow, get_hash, list_epochs, sign_prices

PAGE = Path(__file__).parents[3] / "docs/consumers/clients.md"


def take(stream, count=1):
    return sorted((one.pair, one.round) for one in (next(stream) for _ in range(count)))


def test_yields_each_round_once_and_in_order(connect, serve, honest, forger, way, now):
    other = serve(honest.epochs, honest.prices)
    flooding = serve(honest.epochs, [])
    flooding.faults["stream"] = nodes.flood
    stream = connect(forger, flooding, honest, other).stream(*PAIRS)
    assert take(stream, 2) == [(pair, now - 5) for pair in PAIRS]
    honest.publish(sign_prices(way[-1], now - 3))
    assert take(stream, 2) == [(pair, now - 3) for pair in PAIRS]
    for round_ in (now - 4, now - 3, now - 2):
        other.publish(sign_prices(way[-1], round_))
    assert take(stream, 2) == [(pair, now - 2) for pair in PAIRS]
    assert honest.requests["epochs"] == 1


@pytest.mark.slow
def test_many_streams_leave_connections_for_other_calls(connect, honest, way, now, js_directory):
    def send_once(handler):
        handler.send(200)
        data = msgspec.json.encode({"prices": sign_prices(way[-1], now - 5)[1:]})
        handler.wfile.write(b"event: prices\ndata: " + data + b"\n\n")
        nodes.hang(handler)

    honest.faults["stream"] = send_once
    client = connect(honest, timeout=30)
    if js_directory:
        rounds = client.call("startStreams", PAIRS[1], 120)
    else:
        streams = [client.stream(PAIRS[1]) for _ in range(120)]
        rounds = [next(one).round for one in streams]
    assert rounds == [now - 5] * 120
    assert honest.requests["stream"] == 120
    assert client.latest(PAIRS[0]).round == now - 5


def test_reconnects_after_an_unrequested_pair_and_a_closed_stream(connect, honest, way, now):
    stream = connect(honest).stream("ETH-USD")
    next(stream)
    for round_, event in ((now - 4, sign_prices(way[-1], now)[:1]), (now - 3, None)):
        honest.prices = sign_prices(way[-1], round_)
        honest.publish(event)
        assert take(stream) == [("ETH-USD", round_)]
    assert honest.requests["stream"] == 3


@pytest.mark.slow
def test_reads_events_however_they_are_split(connect, honest, way, now):
    def write_pieces(handler):
        handler.send(200)
        # Lines and characters span chunks, and a shorter line follows a longer one.
        for round_, size in ((now - 4, 7), (now - 3, 4096)):
            body = {"prices": sign_prices(way[-1], round_), "note": "€" * 20}
            lines = msgspec.json.format(msgspec.json.encode(body)).decode().splitlines()
            event = "\r\ndata:".join(["event: prices", "", *lines]).encode() + b"\r\n\r\n"
            for start in range(0, len(event), size):
                handler.wfile.write(event[start : start + size])
                time.sleep(0.001)
            assert is_read.acquire(timeout=20)

    is_read = threading.Semaphore(0)
    honest.faults["stream"] = write_pieces
    stream = connect(honest).stream(*PAIRS)
    for round_ in (now - 4, now - 3):
        assert take(stream, 2) == [(pair, round_) for pair in PAIRS]
        is_read.release()


def test_event_that_was_refused_is_read_again(connect, honest, way, now, set_clock):
    client = connect(honest)
    stream = client.stream(*PAIRS)
    take(stream, 2)
    early = sign_prices(way[-1], now + 50)
    honest.publish(early)
    honest.publish(sign_prices(way[-1], now - 4))
    assert take(stream, 2) == [(pair, now - 4) for pair in PAIRS]
    set_clock(client, 30)
    honest.publish(early)
    assert take(stream, 2) == [(pair, now + 50) for pair in PAIRS]


def test_follows_a_handover_when_a_price_names_the_new_epoch(connect, honest, way, now):
    stream = connect(honest).stream("ETH-USD")
    next(stream)
    following = follow(way[-1], now - 2)
    honest.epochs = list_epochs(*way, following)
    honest.publish(sign_prices(following, now - 2)[1:])
    assert next(stream).epoch == get_hash(following)


def test_raises_when_no_valid_price_arrives(connect, honest, forger, advance):
    client = connect(honest, forger)
    stream = client.stream("ETH-USD")
    next(stream)
    advance(client, 63)
    with pytest.raises(ClientError, match="no valid price for") as caught:
        next(stream)
    assert len(caught.value.causes) == 2


def test_recovers_after_its_clock_and_the_nodes_were_ahead(
    connect, serve, honest, way, now, set_clock
):
    honest.prices = sign_prices(way[-1], now + 28_800)
    stuck = serve(honest.epochs, honest.prices)
    client = connect(stuck, honest, max_age=20)
    set_clock(client, 28_800)
    stream = client.stream("ETH-USD")
    assert next(stream).round == client.latest("ETH-USD").round == now + 28_800
    set_clock(client, 0)
    for round_, event in ((now, sign_prices(way[-1], now)[1:]), (now + 1, None)):
        honest.prices = sign_prices(way[-1], round_)
        honest.publish(event)
        assert next(stream).round == client.latest("ETH-USD").round == round_
    assert next(client.stream("ETH-USD")).round == now + 1


def test_price_that_expires_before_it_is_read_is_dropped(connect, honest, way, now, set_clock):
    client = connect(honest)
    stream = client.stream(*PAIRS)
    assert next(stream).pair == "BTC-USD"
    # The client reconnects only after it has verified both prices of the first event.
    reconnected = threading.Event()
    honest.faults["stream"] = lambda _: not reconnected.set()
    honest.publish(None)
    assert reconnected.wait(20)
    set_clock(client, 100)
    honest.publish(sign_prices(way[-1], now + 100)[:1])
    assert take(stream) == [("BTC-USD", now + 100)]


def test_polls_the_other_pairs_of_a_node_that_does_not_know_one(connect, honest, way, now):
    honest.unknown_pairs = {honest.prices.pop(0)["pair"]}
    client = connect(honest)
    assert client.latest("ETH-USD").round == now - 5
    stream = client.stream(*PAIRS)
    assert take(stream) == [("ETH-USD", now - 5)]
    honest.prices = sign_prices(way[-1], now - 4)
    honest.unknown_pairs = set()
    assert take(stream, 2) == [(pair, now - 4) for pair in PAIRS]


class _EnoughError(Exception):
    pass


def run_example(code, js_directory, directory):
    """Return the first price from each call that an example makes. It would run forever."""
    if js_directory:
        (js_directory / "example.js").write_text(code)
        command = ["node", js_directory / "example.js"]
        with subprocess.Popen(
            command, cwd=directory, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
        ) as process:
            lines = [process.stdout.readline() for _ in range(2)]
            process.kill()
        return lines
    lines = []

    def record(*values, **_):
        lines.append(" ".join(map(str, values)))
        if len(lines) == code.count("print(") - code.count("print(error"):
            raise _EnoughError

    with pytest.raises(_EnoughError):
        exec(code, {"print": record})  # noqa: S102  a snippet from our docs
    return lines


def test_examples_accept_honest_prices_and_refuse_retired_keys(
    honest, forger, way, js_directory, tmp_path, monkeypatch
):
    monkeypatch.chdir(tmp_path)
    language = "js" if js_directory else "python"
    examples = re.findall(f"```{language}\n(.*?)```", PAGE.read_text(), re.DOTALL)
    assert examples
    for example in examples:
        urls = {"8081": forger.url, "8082": honest.url}
        code = re.sub(r"http://127.0.0.1:(\d+)", lambda found, urls=urls: urls[found[1]], example)
        lines = run_example(re.sub(r"0x\w{64}", get_hash(way[0]), code), js_directory, tmp_path)
        assert all("2500.123456789012345678" in line for line in lines), lines
        (tmp_path / "client-state.json").unlink()
