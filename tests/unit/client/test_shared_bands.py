"""Bands from several nodes. The vectors cover the responses of a single node."""

import threading
from decimal import Decimal

import pytest

from gossip_price.client import Band, ClientError, subscription
from gossip_price.formats.price_json import make_brief_price
from support.client import scripted_nodes as nodes
from support.client.js_client import JsClient
from support.client.scripted_nodes import attach_bands, follow, list_banded, list_epochs
from support.protocol.networks import make_network

BAND = Band(Decimal(97), Decimal(102), Decimal(3))


@pytest.fixture
def way(now):
    """One epoch, in which ETH-USD has a band. Its round 10 is running."""
    pairs = ("BTC-USD", *list_banded("ETH-USD"))
    return (make_network(4, interval=60, pairs=pairs, start=now // 60 * 60 - 600),)


@pytest.fixture
def prolong(monkeypatch):
    """Return a function that makes one of a stream's short waits outlast the test."""

    def change(client, name):
        if isinstance(client, JsClient):
            client.call("prolong", {"GRACE_S": 0.25, "PAUSE_S": 0.1}[name])
        monkeypatch.setattr(subscription, name, 600)

    return change


def sign(network, index, dollars=(5, 100, 102, 97)):
    amounts = tuple(one * 10**18 for one in dollars)
    rows = network.rows(network.signed(index, prices=amounts, observers=()))
    return attach_bands([make_brief_price(one, network.document) for one in rows], network.document)


def strip(price):
    return price | {"band": None}


def exchange(price):
    return price | {"band": {"low": price["band"]["high"], "high": price["band"]["low"]}}


def follow_response(node, route):
    """Return a fault that responds only after `node` has responded on `route`."""
    asked = threading.Event()
    node.faults[route] = lambda _: asked.set() or True
    return lambda handler: asked.wait(20) and nodes.delay(0.03)(handler)


@pytest.mark.parametrize("is_required", [False, True])
@pytest.mark.parametrize("tamper", [strip, exchange])
def test_faster_node_cannot_take_the_band_away(connect, serve, way, prolong, tamper, is_required):
    price = sign(way[0], 10)["ETH-USD"]
    fast = serve(list_epochs(*way), [tamper(price)])
    slow = serve(list_epochs(*way), [price])
    for route in ("latest", "stream"):
        slow.faults[route] = follow_response(fast, route)
    client = connect(fast, slow, require_band=is_required)
    assert client.latest("ETH-USD").band == BAND
    prolong(client, "GRACE_S")
    assert next(client.stream("ETH-USD")).band == BAND


def test_required_band_skips_rounds_without_one_and_fails_closed(connect, serve, way):
    eighth, ninth, tenth = (sign(way[0], index)["ETH-USD"] for index in (8, 9, 10))
    stripping = serve(list_epochs(*way), [strip(tenth)])
    late = serve(list_epochs(*way), [eighth])
    client = connect(stripping, late, require_band=True, max_age=600)
    assert client.latest("ETH-USD").round == way[0].round(8)
    stream = client.stream("ETH-USD")
    assert next(stream).round == way[0].round(8)
    late.publish([strip(ninth)])
    late.publish([tenth])
    assert ((price := next(stream)).round, price.band) == (way[0].round(10), BAND)
    late.prices = [strip(tenth)]
    with pytest.raises(ClientError, match="omitted the price's band") as caught:
        client.latest("ETH-USD")
    assert caught.value.reason == "band_missing"


def test_missing_band_delays_no_other_pair_and_explains_a_stream_error(
    connect, serve, way, prolong, advance
):
    pairs = ("BTC-USD", "ETH-USD", "SOL-USD")
    network = make_network(4, interval=60, pairs=list_banded(*pairs), start=way[0].round(0))
    btc, eth, sol = map(sign(network, 10, (100, 102, 97) * 3).get, pairs)
    node = serve(list_epochs(network), [strip(btc), eth, strip(sol)])
    client = connect(node, trust=nodes.get_hash(network), require_band=True)
    prolong(client, "PAUSE_S")
    stream = client.stream(*pairs)
    assert next(stream).pair == "ETH-USD"
    advance(client, 200)
    with pytest.raises(ClientError) as caught:
        next(stream)
    assert caught.value.reason == "band_missing"


def test_optional_band_may_be_missing(connect, serve, way):
    prices = sign(way[0], 10)
    client = connect(serve(list_epochs(*way), [strip(prices["ETH-USD"]), prices["BTC-USD"]]))
    assert client.latest("ETH-USD").band is None
    stream = client.stream("ETH-USD", "BTC-USD")
    assert [(one.pair, one.band) for one in (next(stream), next(stream))] == [
        ("BTC-USD", None),
        ("ETH-USD", None),
    ]


def test_refuses_a_band_that_the_epoch_does_not_have(connect, serve, way):
    prices = sign(way[0], 10)
    node = serve(list_epochs(*way), [prices["BTC-USD"] | {"band": prices["ETH-USD"]["band"]}])
    with pytest.raises(ClientError, match="BTC-USD has no band in this price's epoch"):
        connect(node).latest("BTC-USD")


def test_says_at_once_that_a_pair_has_no_band(connect, serve, way):
    node = serve(list_epochs(*way), [])
    client = connect(node, require_band=True)
    for call in (client.latest, lambda pair: next(client.stream("ETH-USD", pair))):
        with pytest.raises(ClientError, match=r"the network has no band for BTC-USD$") as caught:
            call("BTC-USD")
        assert caught.value.reason == "unknown_band"
    assert node.requests["latest"] == node.requests["stream"] == 0


def test_band_of_an_announced_epoch_is_only_missing(connect, serve, way):
    announced = follow(way[0], way[0].round(20), pairs=list_banded("BTC-USD", "ETH-USD"))
    node = serve(list_epochs(way[0], announced), [sign(way[0], 10)["BTC-USD"]])
    with pytest.raises(ClientError) as caught:
        connect(node, require_band=True).latest("BTC-USD")
    assert caught.value.reason == "band_missing"
