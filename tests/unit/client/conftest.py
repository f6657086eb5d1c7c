"""These tests run the Python client. scripts/test-js runs the shared ones for JavaScript too."""

import os
import sys
import time
from contextlib import ExitStack
from pathlib import Path
from types import SimpleNamespace

import pytest

from gossip_price.client import Client, epochs, subscription
from support.client.js_client import JsClient
from support.client.scripted_nodes import (
    FORGED,
    ScriptedNode,
    get_hash,
    list_epochs,
    make_rotation,
    sign_prices,
)


@pytest.fixture
def js_directory():
    """The directory in which the npm package is installed, or None to test Python."""
    directory = os.environ.get("JS_CLIENT_DIRECTORY")
    return directory and Path(directory)


@pytest.fixture
def way():
    return make_rotation()


@pytest.fixture
def now():
    return int(time.time())


@pytest.fixture
def serve():
    with ExitStack() as stack:

        def start(listed, served):
            node = ScriptedNode(listed, served)
            stack.callback(node.stop)
            return node

        yield start


@pytest.fixture
def honest(serve, way, now):
    return serve(list_epochs(*way), sign_prices(way[-1], now - 5))


@pytest.fixture
def forger(serve, way, now):
    """A node that hides all handovers and signs a newer price with the retired keys."""
    return serve(list_epochs(way[0]), sign_prices(way[0], now + 5, FORGED))


@pytest.fixture
def connect(serve, way, js_directory, monkeypatch):
    monkeypatch.setattr(epochs, "PAUSE_S", 0.02)
    monkeypatch.setattr(epochs, "GRACE_S", 0.02)
    monkeypatch.setattr(subscription, "BACKOFF_MIN_S", 0.02)
    monkeypatch.setattr(subscription, "POLL_S", 0.02)
    monkeypatch.setattr(subscription, "PAUSE_S", 0.005)
    with ExitStack() as stack:

        def start(*nodes, trust=None, **options):
            given = [getattr(one, "url", one) for one in nodes], trust or get_hash(way[0])
            client = (
                JsClient(js_directory, *given, **options)
                if js_directory
                else Client(*given, **options)
            )
            stack.callback(client.close)
            return client

        yield start


@pytest.fixture
def offsets(monkeypatch):
    """How many seconds the Python client's two clocks are ahead of the host's."""
    ahead = SimpleNamespace(wall=0, monotonic=0)
    clock = SimpleNamespace(
        time=lambda: time.time() + ahead.wall,
        monotonic=lambda: time.monotonic() + ahead.monotonic,
    )
    for name, module in list(sys.modules.items()):
        if name.startswith("gossip_price.client.") and vars(module).get("time") is time:
            monkeypatch.setattr(module, "time", clock)
    return ahead


@pytest.fixture
def set_clock(offsets):
    """Return a function that sets a client's wall clock some seconds ahead of the host's."""

    def set_offset(client, seconds):
        if isinstance(client, JsClient):
            client.call("setClock", seconds)
        else:
            offsets.wall = seconds

    return set_offset


@pytest.fixture
def advance(offsets):
    """Return a function that moves a client's monotonic clock forward."""

    def move(client, seconds):
        if isinstance(client, JsClient):
            client.call("advance", seconds)
        else:
            offsets.monotonic += seconds

    return move
