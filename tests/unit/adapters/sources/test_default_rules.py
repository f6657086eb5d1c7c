"""The rules that keep a price right without limits, in the cases that are not generated."""

from __future__ import annotations

import pytest

from gossip_price.markets.price_bounds import parse_bounds
from gossip_price.markets.source_mapping import format_source, parse_source
from gossip_price.markets.withholding import find_withheld
from support.sources.exchanges import Exchanges
from support.sources.preset_world import Member, World, make_ticker
from support.sources.price_observer import ONE
from support.sources.rpc_provider import Provider, make_chain_source, make_market

PAIR = "ACME-USD"
OTHERS = {f"C{number}-USD": 1 for number in range(20)}


def make_table(name, **fields):
    return {"name": name, "url": f"https://{name}/", "path": ["{pair}"], **fields}


def make_fixed(name):
    return {"name": name, "url": f"https://{name}/", "path": [PAIR]}


def observe_contract(endpoints, *, market, pair=PAIR, down=(), sources=("bitstamp",), **options):
    """Observe a contract's price of 1 through several endpoints, beside exchanges at `market`."""
    coin = pair.removesuffix("-USD")
    tickers = {} if market is None else {coin: make_ticker(market, 0)}
    world = World(lambda *_: tickers | {"ETH": make_ticker(3, 0), "BTC": make_ticker(9, 0)}, 60)
    world.fault = lambda name, _time_s: "overloaded" if name in down else None
    names = [f"rpc{number}" for number in range(endpoints)]
    world.providers = {name: Provider() for name in names}
    contract = make_market(0, pair, function=options.pop("function", "getRate()"))
    chains = [make_chain_source(name, [contract]) for name in names]
    member = Member([*sources, *chains], options=options)
    world.run([member], [pair, "ETH-USD"], 1)
    return member.rounds[0].prices[pair] / ONE


@pytest.mark.parametrize("endpoints", [1, 2, 3])
@pytest.mark.parametrize(
    ("market", "down", "has_price"),
    [(1, (), True), (None, (), True), (1, ["bitstamp"], False), (2, (), False)],
)
def test_endpoints_of_one_contract_are_one_source(endpoints, market, down, has_price):
    assert observe_contract(endpoints, market=market, down=down) == has_price


@pytest.mark.parametrize("market", [None, 1])
def test_one_working_endpoint_is_enough(market):
    assert observe_contract(3, market=market, down=["rpc0", "rpc1"]) == 1


def test_written_minimum_counts_each_endpoint():
    assert observe_contract(2, market=1, down=["bitstamp"], min_sources=2) == 1


@pytest.mark.parametrize(("down", "has_price"), [(["rpc0"], True), (["rpc0", "rpc1"], False)])
def test_conversion_rate_of_one_contract_needs_one_endpoint(down, has_price):
    world = World(lambda *_: {"ETH": make_ticker(3, 0)}, 60)
    world.fault = lambda name, _time_s: "overloaded" if name in down else None
    world.providers = {"rpc0": Provider(), "rpc1": Provider()}
    chains = [make_chain_source(name, [make_market(0, "USDT-USD")]) for name in world.providers]
    member = Member(["binance", *chains])
    world.run([member], ["ETH-USD"], 1)
    assert bool(member.rounds[0].prices["ETH-USD"]) is has_price


@pytest.mark.parametrize(
    ("function", "limits", "price"),
    [
        ("getRate()", {}, 1),
        ("getRate()", {"sources": ["coinbase-exchange", "rpc0"]}, 0.99),
        ("price_oracle()", {}, 0.99),
    ],
)
def test_rate_meets_a_market_price_only_if_the_pair_names_both(function, limits, price):
    options = {"function": function, "bounds": parse_bounds({"ACME-ETH": limits})}
    seen = observe_contract(
        1, market=0.98, pair="ACME-ETH", sources=["coinbase-exchange"], **options
    )
    assert seen == pytest.approx(price)


@pytest.mark.parametrize(
    "name",
    ["coinbase", "coinbase-exchange", "kraken", "bitstamp", "cryptocom", "bitfinex", "gemini"],
)
@pytest.mark.parametrize("pairs", [[PAIR], [PAIR, "ETH-USD"]])
def test_preset_that_does_not_list_a_token_does_not_count_for_it(name, pairs):
    def list_tickers(venue, time_s):
        coins = ["ETH", "USDT", *(f"C{number}" for number in range(20))] + ["ACME"] * (
            venue == "gate"
        )
        return dict.fromkeys(coins, make_ticker(1, time_s))

    member = Member([name, "gate"])
    World(list_tickers, 60).run([member], pairs, 61)
    assert [seen.prices[PAIR] for seen in member.rounds.values()] == [ONE, ONE]


@pytest.mark.parametrize(
    ("exchanges", "limits", "has_price"),
    [
        ("ab", {}, False),
        ("abc", {}, True),
        ("ab", {"minSources": 1}, False),
        ("ab", {"sources": ["a", "b"]}, True),
    ],
)
async def test_exchanges_must_outnumber_the_sources_that_no_pair_names(
    monkeypatch, exchanges, limits, has_price
):
    servers = Exchanges(monkeypatch)
    servers.reply = lambda _url: {PAIR: 57}
    sources = [*map(make_table, exchanges), *map(make_fixed, "xy")]
    node = servers.start_node(*sources, bounds=parse_bounds({PAIR: limits}))
    (seen,) = await node.observe([PAIR], 20)
    assert bool(seen.price) is has_price
    assert node.get_min_sources(PAIR) == (2 if "sources" in limits else 3)
    assert ("sources: [x]" in node.describe_rejected().get("x", "")) is ("sources" not in limits)


async def test_source_counts_again_once_it_has_listed_the_pair(monkeypatch):
    servers = Exchanges(monkeypatch)
    node = servers.start_node(*(make_table(name, staleAfter="never") for name in "ab"))
    listed = OTHERS | {PAIR: 1}
    priced = []
    for second in [(451, ""), OTHERS, (451, ""), listed, OTHERS]:
        servers.reply = lambda url, second=second: second if url.host == "b" else listed
        priced.append(bool((await node.observe([PAIR], 20))[0].price))
        servers.advance(4_000)
    assert priced == [False, True, True, True, False]


@pytest.mark.parametrize(
    ("fields", "priced_days"),
    [
        ({}, 1),
        ({"staleAfter": "45d"}, 46),
        ({"staleAfter": "never"}, 50),
        ({"simulated": True}, 50),
    ],
)
async def test_unchanged_price_counts_until_stale_after(monkeypatch, fields, priced_days):
    servers = Exchanges(monkeypatch)
    servers.reply = lambda _url: {PAIR: 1}
    node = servers.start_node(make_fixed("peg") | fields)
    priced = 0
    for _ in range(50):
        priced += bool((await node.observe([PAIR], 20))[0].price)
        servers.advance(86_400)
    assert priced == priced_days


@pytest.mark.parametrize("source", [{"name": "coinbase"}, make_fixed("peg")])
def test_never_reaches_the_nodes(source):
    written = source | {"staleAfter": "never"}
    assert format_source(parse_source(written)) == written
    with pytest.raises(ValueError, match="1s to 45d, such as 90s, 2h or 4d, or never"):
        parse_source(source | {"staleAfter": "off"})


async def test_named_source_that_gives_no_quote_still_counts(monkeypatch):
    servers = Exchanges(monkeypatch)
    servers.reply = lambda _url: {PAIR: 1, "ACME": 1}
    listed = {"name": "x", "url": "https://x/?ids={pairs}", "each": "{base}", "path": ["{base}"]}
    limits = {pair: {"sources": ["a", "x"]} for pair in (PAIR, "BETA-EUR")}
    node = servers.start_node(make_table("a"), listed, bounds=parse_bounds(limits))
    seen, _ = await node.observe(list(limits), 20)
    assert seen.detail.startswith("1 of 2 required sources (x: wrong_pair: it names no currency")


async def test_market_that_was_always_below_min_volume_does_not_count(monkeypatch):
    servers = Exchanges(monkeypatch)
    servers.reply = lambda url: {PAIR: 1, "volume": 99 if url.host == "a" else 1}
    sources = [make_table(name, volumePath=["volume"]) for name in "ab"]
    node = servers.start_node(*sources, bounds=parse_bounds({PAIR: {"minVolume": 9}}))
    assert (await node.observe([PAIR], 20))[0].sources == ("a",)


async def test_source_that_a_token_omits_does_not_price_the_other_pair(monkeypatch):
    servers = Exchanges(monkeypatch)
    servers.reply = lambda _url: {PAIR: 1}
    bounds = parse_bounds({PAIR: {"sources": ["x"]}})
    node = servers.start_node(*map(make_fixed, "xy"), bounds=bounds)
    assert [one.price for one in await node.observe([PAIR, "BETA-USD"], 20)] == [ONE, 0]


@pytest.mark.parametrize(("step", "hours"), [(0, 2), (1, 5)])
async def test_changing_field_does_not_hide_a_frozen_price(monkeypatch, step, hours):
    servers = Exchanges(monkeypatch)
    node = servers.start_node(make_fixed("flat") | {"path": ["{base_lower}"]})
    priced = 0
    for hour in range(5):
        servers.reply = lambda _url, hour=hour: {"acme": 1 + step * hour, "time": hour}
        priced += bool((await node.observe([PAIR], 20))[0].price)
        servers.advance(3_600)
    assert priced == hours


@pytest.mark.parametrize(
    ("options", "has_price"),
    [
        ({}, True),
        ({"min_sources": 2}, False),
        ({"bounds": parse_bounds({PAIR: {"minSources": 2}})}, False),
    ],
)
async def test_dead_market_counts_for_a_rate_only_with_a_minimum(monkeypatch, options, has_price):
    servers = Exchanges(monkeypatch)
    tables = {"a": {"USDT-USD": 1, "volume": 9}, "b": {"USDT-USD": 1, "volume": 0}}
    servers.reply = lambda url: OTHERS | tables.get(url.host, {"ACME-USDT": 2})
    dollars = [make_table(name, volumePath=["volume"]) for name in "ab"]
    tether = [make_table(name, quotes={"USD": "USDT"}) for name in "cd"]
    node = servers.start_node(*dollars, *tether, **options)
    assert bool((await node.observe([PAIR], 20))[0].price) is has_price


def test_advice_for_a_rate_names_no_custom_api():
    listed = {"name": "x", "url": "https://x/?ids={pairs}", "each": "{base}", "path": ["{base}"]}
    chain = make_chain_source("rpc", [make_market(0, "ACME-ETH")])
    sources = list(map(parse_source, [chain, "kraken", "bitstamp", listed]))
    withheld = find_withheld(sources, ["BTC-USD", "ACME-ETH"], [])
    assert list(withheld["x"]) == ["ACME-ETH"]
    assert "sources: [rpc, kraken, bitstamp]}" in withheld["x"]["ACME-ETH"].detail
