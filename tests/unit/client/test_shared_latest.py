"""`latest` with honest, faulty and Byzantine nodes."""

import base64
import time
from datetime import UTC, datetime
from decimal import Decimal

import msgspec
import pytest

from gossip_price.client import ClientError, CurrentPrice
from gossip_price.evm.calldata import encode_update
from gossip_price.network.keys import format_address
from support.client import scripted_nodes as nodes
from support.client.scripted_nodes import follow, get_hash, list_epochs, sign_prices, sign_rows

PRICE = Decimal("2500.123456789012345678")


def fail(client, pair="ETH-USD"):
    with pytest.raises(ClientError) as caught:
        client.latest(pair)
    return caught.value


def test_result_is_built_only_from_signed_data(connect, honest, way, now):
    for price in honest.prices:
        price |= {"time": "2001-01-01T00:00:00Z", "calldata": "0xbad0", "document": None}
    client = connect(honest)
    for row in sign_rows(way[-1], now - 5):
        assert client.latest(row.pair) == CurrentPrice(
            row.pair,
            PRICE,
            datetime.fromtimestamp(now - 5, UTC),
            now - 5,
            get_hash(way[-1]),
            tuple(format_address(address) for address, _ in row.signatures),
            encode_update(way[-1].document, [row], dict(row.signatures)),
        )
    assert (client.trusted_epoch, honest.requests["epochs"]) == (get_hash(way[-1]), 1)
    honest.prices[1]["price"] = "1"
    assert fail(client).reason == "wrong_root"


def test_fast_node_with_retired_keys_loses_to_slow_honest_node(connect, forger, honest):
    honest.faults["epochs"] = nodes.delay(0.3)
    client = connect(forger, honest)
    assert client.latest("ETH-USD").price == PRICE
    honest.prices = []
    error = fail(client)
    assert error.reason == "epoch_left"
    assert error.causes[f"node 2 ({honest.url})"] == "status 404: no price"


def test_newest_price_wins_over_fastest(connect, serve, honest, way, now):
    honest.faults["latest"] = nodes.delay(0.05)
    stale = serve(honest.epochs, sign_prices(way[-1], now - 20))
    assert connect(stale, honest).latest("ETH-USD").round == now - 5


def test_price_is_dropped_if_a_slower_node_reveals_its_epoch_as_retired(
    connect, serve, honest, way, now
):
    following = follow(way[-1], now - 20)
    slow = serve(honest.epochs, sign_prices(following, now - 15))

    def reveal_handover(handler):
        slow.epochs = list_epochs(*way, following)
        return nodes.delay(0.1)(handler)

    slow.faults["latest"] = reveal_handover
    assert connect(honest, slow).latest("ETH-USD").epoch == get_hash(following)


def test_refuses_old_future_and_unrequested_prices(connect, honest, way, now):
    client = connect(honest, max_age=20)
    for round_, reason in ((now - 30, "too_old"), (now + 600, "from_future")):
        honest.prices = sign_prices(way[-1], round_)
        assert fail(client).reason == reason
    other = msgspec.json.encode({"prices": sign_prices(way[-1], now)[:1]})
    honest.faults["latest"] = nodes.reply(200, other)
    assert "no price of ETH-USD" in str(fail(client))
    assert fail(client, "NO-USD").reason == "unknown_pair"


@pytest.mark.slow
def test_faulty_nodes_neither_block_nor_go_unexplained(connect, serve, honest):
    faults = [
        (nodes.hang, "no complete response"),
        (nodes.drip, "no complete response"),
        (nodes.reply(302, Location=f"{honest.url}/api/v1/redirected"), "not followed"),
        (nodes.reply(200, b"\xff<html>"), "invalid"),
        (nodes.reply(200, b'{"x":' + b"[" * 100_000), "invalid"),
        (nodes.reply(200, b'{"epochs": [{"hash": 1}, null], "prices": [{}]}'), "invalid"),
        (nodes.reply(500, b'{"detail": "\\u001b[2J"}'), "status 500:  [2J"),
        (lambda handler: None, "request failed"),
    ]
    faulty = [serve([], []) for _ in faults]
    for node, (fault, _) in zip(faulty, faults, strict=True):
        node.faults = {"epochs": fault, "latest": fault}
    client = connect(*faulty, honest)
    assert client.latest("ETH-USD").price == PRICE
    honest.prices = []
    causes = list(fail(client).causes.values())
    assert [
        text for (_, text), cause in zip(faults, causes, strict=False) if text not in cause
    ] == []
    assert honest.requests["redirected"] == 0


def test_request_is_repeated_if_the_node_closes_the_connection(connect, honest):
    honest.faults["latest"] = lambda _: honest.requests["latest"] > 1
    assert connect(honest).latest("ETH-USD").price == PRICE


def test_oversized_response_is_cut_off(connect, honest):
    honest.faults["epochs"] = nodes.flood
    assert "exceeds the limit of 16 MiB" in str(fail(connect(honest, timeout=60)))


@pytest.mark.slow
def test_dead_node_is_not_awaited_again(connect, serve, honest, way, now):
    """The node that timed out now has a newer price, but only after the grace period."""
    dead = serve(honest.epochs, sign_prices(way[-1], now - 1))
    dead.faults = {"epochs": nodes.hang, "latest": nodes.delay(2.5)}
    client = connect(dead, honest)
    assert client.latest("ETH-USD").round == now - 5


def test_epochs_are_revalidated_when_stale(connect, honest, way, now, advance):
    client = connect(honest)
    client.latest("ETH-USD")
    advance(client, 11)
    client.latest("ETH-USD")
    assert (honest.requests["epochs"], honest.requests["unchanged"]) == (2, 1)
    honest.epochs = list_epochs(*way, follow(way[-1], now - 20))
    advance(client, 11)
    assert fail(client).reason == "epoch_retired"
    honest.faults["epochs"] = nodes.reply(503)
    advance(client, 11)
    assert "no node provided the trusted epochs" in str(fail(client))


def test_waits_for_the_first_price_of_an_epoch(connect, honest, way):
    start = int(time.time())
    following = follow(way[-1], start)
    honest.epochs = list_epochs(*way, following)

    def prove_later(_):
        if honest.requests["latest"] == 2:
            honest.prices = sign_prices(following, start)
        return True

    honest.faults["latest"] = prove_later
    assert connect(honest).latest("ETH-USD").epoch == get_hash(following)


def test_wrong_hash_is_reported(connect, honest):
    assert fail(connect(honest, trust="0x" + "7" * 64)).reason == "epoch_untrusted"


def test_credentials_are_sent_but_never_shown(connect, honest, caplog):
    caplog.set_level("DEBUG")
    honest.faults["epochs"] = lambda handler: handler.send(
        403, msgspec.json.encode({"detail": f"{handler.path} {handler.headers['Authorization']}"})
    )
    url = honest.url.replace("//", "//SECRETa:SECRET%2Fb@") + "/SECRETc/?key=SECRETd"
    token = base64.b64encode(b"SECRETa:SECRET/b").decode()
    shown = str(fail(connect(url))) + caplog.text
    assert honest.seen == [("/SECRETc/api/v1/epochs?key=SECRETd", f"Basic {token}")]
    assert "SECRET" not in shown
    assert token not in shown


@pytest.mark.parametrize(
    ("urls", "options", "message"),
    [
        ([], {}, "expected 1 to 32 URLs"),
        (["SECRET:x@127.0.0.1"], {}, "node 1: expected a URL"),
        (["http://127.0.0.1:1/SECRET@127.0.0.1"], {}, "node 1: expected a URL"),
        (["http://127.0.0.1:1"], {"trust": "0x12"}, "trust: expected an epoch hash"),
        (["http://127.0.0.1:1"], {"max_age": -1}, "expected a positive number"),
    ],
)
def test_invalid_options_are_explained(connect, urls, options, message):
    with pytest.raises(ValueError, match=message) as caught:
        connect(*urls, **options)
    assert "SECRET" not in str(caught.value)
