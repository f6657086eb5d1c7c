"""What only the Python client has: its extra, its thread and its cleanup."""

import gc
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import pytest

from gossip_price.client import AsyncClient, Client, ClientError, prices
from support.client.scripted_nodes import PAIRS, follow, get_hash, list_epochs, sign_prices
from support.project.dependencies import map_modules, resolve
from support.verification.rotation import list_invalid_successors


def test_needs_only_its_extra_and_names_it():
    available = resolve(["client"]) | {"gossip-price", "pip"}
    hidden = [module for module, names in map_modules().items() if not names & available]
    program = (
        "import sys; sys.modules.update(dict.fromkeys(sys.argv[1:]))\n"
        "import gossip_price.client\n"
        "sys.modules['httpx'] = None; del sys.modules['gossip_price.client']\n"
        "import gossip_price.client"
    )
    command = [sys.executable, "-c", program, *hidden]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert "needs the client extra (httpx is not installed); run: " in done.stderr


def test_closing_ends_a_waiting_stream(connect, honest):
    client = connect(honest)
    stream = client.stream("ETH-USD")
    next(stream)
    with ThreadPoolExecutor() as pool:
        rest = pool.submit(list, stream)
        client.latest("ETH-USD")
        client.close()
        assert rest.result() == []
    with pytest.raises(RuntimeError, match="closed"):
        client.latest("ETH-USD")


def test_forgotten_client_stops_its_thread(honest, way):
    before = set(threading.enumerate())
    Client(honest.url, get_hash(way[0])).latest("ETH-USD")
    gc.collect(0)
    for thread in set(threading.enumerate()) - before:
        thread.join(30)
        assert not thread.is_alive()


async def test_closing_ends_an_asynchronous_stream(honest, way):
    async with AsyncClient(honest.url, get_hash(way[0])) as client:
        stream = client.stream("ETH-USD")
        await anext(stream)
    assert [price async for price in stream] == []


def test_waiting_price_is_dropped_when_its_epoch_is_revoked(connect, honest, way, now):
    client = connect(honest)
    stream = client.stream(*PAIRS)
    assert next(stream).pair == "BTC-USD"
    following = follow(way[-1], now - 2)
    honest.epochs, honest.prices = list_epochs(*way, following), sign_prices(following, now - 2)
    client.latest("ETH-USD")
    honest.publish(honest.prices[:1])
    assert next(stream).epoch == get_hash(following)


def test_waiting_price_is_dropped_when_it_becomes_too_old(connect, honest, way, now, monkeypatch):
    """Only the age changes here: the epochs stay fresh."""
    stream = connect(honest).stream(*PAIRS)
    assert next(stream).pair == "BTC-USD"
    monkeypatch.setattr(prices, "time", SimpleNamespace(time=lambda: now + 100))
    honest.publish(sign_prices(way[-1], now + 100)[:1])
    assert next(stream).round == now + 100


def test_waiting_price_needs_fresh_epochs(connect, honest, advance):
    client = connect(honest)
    stream = client.stream(*PAIRS)
    next(stream)
    advance(client, 11)
    assert (next(stream).pair, honest.requests["epochs"]) == ("ETH-USD", 2)


@pytest.mark.parametrize("reason", ["epoch_conflict", "state_unusable"])
def test_waiting_price_is_refused_after_a_failed_refresh(connect, honest, way, tmp_path, reason):
    client = connect(honest, state=tmp_path / "epochs.json")
    stream = client.stream(*PAIRS)
    next(stream)
    if reason == "epoch_conflict":
        honest.epochs = list_epochs(*way, list_invalid_successors(way[-1], way[0])["start"])
    else:
        (tmp_path / "epochs.json").write_text("")
    with pytest.raises(ClientError, match=reason):
        client.latest("NEW-USD")  # an unknown pair causes a refresh
    with pytest.raises(ClientError, match=reason):
        next(stream)


def test_waiting_price_is_dropped_when_the_client_closes(connect, honest):
    client = connect(honest)
    stream = client.stream(*PAIRS)
    next(stream)
    client.close()
    assert list(stream) == []
