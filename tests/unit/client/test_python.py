"""What only the Python client has: its extra, its thread and its cleanup."""

import gc
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from gossip_price.client import AsyncClient, Client
from support.client.scripted_nodes import get_hash
from support.project.dependencies import map_modules, resolve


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
