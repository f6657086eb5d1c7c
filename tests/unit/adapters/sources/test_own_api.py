"""A token's own API beside other pairs, and the errors on the way to it."""

from __future__ import annotations

import re

import pytest
import yaml

from gossip_price.spec.parse import SpecError, make_resource, parse_network
from gossip_price.spec.price_rules import review_sources
from support.sources.exchanges import Exchanges
from support.sources.price_observer import NOW_S, ONE

ACME = {"name": "acme", "url": "https://api.acme.example/price", "path": ["data", "price_usd"]}
TOKEN = {"name": "ACME-USD", "sources": ["acme"], "minSources": 1}
TIMES = {
    "s": NOW_S,
    "ms": NOW_S * 10**3,
    "us": str(NOW_S * 10**6),
    "ns": NOW_S * 10**9,
    "rfc3339": "2023-11-14T22:13:20Z",
}


def parse(pairs, source=ACME, others=("coinbase", "kraken"), **price):
    price["sources"] = [*others, source]
    return parse_network(make_resource({"pairs": pairs, "price": price})).spec


def refuse(*arguments, **options):
    with pytest.raises(SpecError) as caught:
        parse(*arguments, **options)
    return str(caught.value)


def read_advice(message):
    return yaml.safe_load(re.search("`(.*?)`", message)[1])


@pytest.mark.parametrize("pairs", [["BTC-USD"], ["BTC-USD", "ACME-USD"]])
async def test_token_does_not_price_bitcoin_while_the_exchanges_are_down(monkeypatch, pairs):
    spec = parse(["BTC-USD", "ETH-USD", TOKEN])
    exchanges = Exchanges(monkeypatch)
    exchanges.reply = lambda url: {"data": {"price_usd": 7}} if "acme" in url.host else (503, "")
    node = exchanges.start_node(*spec.price.sources, bounds=spec.price_bounds, pairs=pairs)
    assert [one.price for one in await node.probe(pairs, 20)] == [0, 7 * ONE][: len(pairs)]
    assert [one.source for one in node.describe("BTC-USD")] == ["coinbase", "kraken"]
    assert not node.get_failing_since()["acme"]


async def test_node_starts_although_its_only_source_is_for_a_later_pair(monkeypatch):
    exchanges = Exchanges(monkeypatch)
    node = exchanges.start_node(ACME, bounds=parse([TOKEN]).price_bounds, pairs=["BTC-USD"])
    (seen,) = await node.probe(["BTC-USD"], 20)
    assert (seen.price, seen.reason, exchanges.urls) == (0, "too_few_sources", [])


def test_warnings_do_not_count_the_api_for_other_pairs():
    (warning,) = review_sources(parse(["BTC-USD", TOKEN])).fragile
    assert warning.startswith("BTC-USD: only two sources")


def test_minimum_that_needs_the_api_for_another_pair_is_refused():
    assert "BTC-USD has 2 of the 3 sources" in refuse(["BTC-USD", TOKEN], minSources=3)
    assert "BTC-USD has 0 of the 1 sources" in refuse(["BTC-USD", TOKEN], others=())


@pytest.mark.parametrize(
    ("pairs", "target"),
    [
        (["BTC-USD", "ETH-USD", "ACME-USD"], "price"),
        (["BTC-USD", "ETH-USD", TOKEN | {"sources": ["kraken"]}], "ethereum?key=hunter2"),
        (["ETH-USD", "ACME-USD"], "networks/eth/pools/0x12"),
        (["ETH-USD", "ACME-USD"], "prices/ETH-USD/spot"),
        ([TOKEN | {"name": "BTC-USD"}, TOKEN], "price"),
    ],
)
def test_advice_for_an_ambiguous_source_guesses_no_pair_and_no_placeholder(pairs, target):
    message = refuse(pairs, ACME | {"url": f"https://example.com/{target}"})
    assert read_advice(message) == {"name": "TOKEN-USD", "sources": ["acme"]}
    assert "remove the source" in message
    assert not re.search("{base|hunter2", message)


@pytest.mark.parametrize("path", [["usd"], ["{quote}"]])
def test_source_that_no_pair_names_gives_no_quote(path):
    token = TOKEN | {"sources": ["kraken"]}
    source = ACME | {"path": path}
    (warning,) = review_sources(parse(["ETH-USD", token], source)).ambiguous
    assert "acme gives no quote for ETH-USD, because it has one price and no pair names" in warning
    assert read_advice(warning) == {"name": "TOKEN-USD", "sources": ["acme"]}
    assert review_sources(parse(["ETH-USD"], source)).ambiguous == [warning]

    for pairs, changes in (
        (["ETH-USD", TOKEN], {}),
        (["ETH-USD", token], {"exclude": ["ACME"]}),
        (["ETH-USD", token], {"path": ["{base}"]}),
        ([token], {}),
    ):
        assert review_sources(parse(pairs, source | changes)).ambiguous == []


@pytest.mark.parametrize("aliases", [{}, {"EUR": "USD"}])
def test_api_in_one_currency_gets_the_exclusion_of_the_others(aliases):
    source = ACME | {"url": "https://acme/{base}", "aliases": aliases}
    pairs = ["BTC-USD", "ETH-USD", "ETH-EUR"]
    advice = read_advice(refuse(pairs, source))
    assert advice == {"exclude": ["*-EUR"]}
    assert parse(pairs, source | advice)


async def test_api_in_one_currency_is_not_asked_for_a_rate_in_another(monkeypatch):
    euros = ACME | {"url": "https://acme/eur/{base}", "exclude": ["BTC"]}
    spec = parse(["BTC-USD", "ACME-EUR"], euros, ["kraken", "binance"])
    exchanges = Exchanges(monkeypatch)
    await exchanges.start_node(*spec.price.sources).probe(spec.pairs, 20)
    assert {url.path for url in exchanges.urls if url.host == "acme"} == {"/eur/ACME"}


@pytest.mark.parametrize("field", ["path", "timePath"])
@pytest.mark.parametrize(
    ("text", "keys"),
    [
        ("data.price", ["data", "price"]),
        ("price", ["price"]),
        ("$.data[0].on", ["data", "0", "on"]),
        ("/rates/{base}", ["rates", "{base}"]),
        ("data, price", ["data", "price"]),
    ],
)
def test_path_as_text_gets_its_list(field, text, keys):
    advice = read_advice(refuse([TOKEN], ACME | {field: text}))
    assert advice == {field: keys}
    assert parse([TOKEN], ACME | advice)


def test_url_in_place_of_a_path_is_not_shown():
    assert "hunter2" not in refuse([TOKEN], ACME | {"path": "/price?key=hunter2"})


async def test_dotted_key_is_read_or_gets_its_list(monkeypatch):
    observe = Exchanges(monkeypatch).observe
    source = ACME | {"path": ["data.price"]}
    (flat,) = await observe(source, {"data.price": 7}, "ACME-USD")
    (nested,) = await observe(source, {"data": {"price": 7}}, "ACME-USD")
    assert (flat.price, read_advice(nested.detail)) == (7 * ONE, ["data", "price"])


@pytest.mark.parametrize("actual", TIMES)
@pytest.mark.parametrize("unit", TIMES)
async def test_timestamp_in_another_unit_gets_its_setting(monkeypatch, unit, actual):
    source = ACME | {"timePath": ["time"], "timeUnit": unit}
    body = {"data": {"price_usd": 7}, "time": TIMES[actual]}
    (seen,) = await Exchanges(monkeypatch).observe(source, body, "ACME-USD")
    if unit == actual:
        assert seen.price == 7 * ONE
    else:
        assert (seen.price, read_advice(seen.detail)) == (0, {"timeUnit": actual})


@pytest.mark.parametrize("field", ["headers", "query"])
@pytest.mark.parametrize("value", ["Bearer hunter2", 271828])
def test_literal_key_gets_the_three_places_and_is_not_shown(field, value):
    message = refuse([TOKEN], ACME | {field: {"key": value}})
    assert str(value) not in message
    places = [yaml.safe_load(one) for one in re.findall("`(.*?)`", message)]
    assert [name for place in places for name in place] == ["env", "file", "secret"]
    assert all(parse([TOKEN], ACME | {field: {"key": place}}) for place in places)
