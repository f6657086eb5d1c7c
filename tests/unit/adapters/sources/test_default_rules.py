"""The rules that keep a price right without limits, in the cases that are not generated."""

from __future__ import annotations

import pytest

from gossip_price.markets.price_bounds import parse_bounds
from gossip_price.markets.source_mapping import format_source, parse_source
from support.sources.exchanges import Exchanges
from support.sources.preset_world import Member, World, make_ticker
from support.sources.price_observer import ONE
from support.sources.rpc_provider import Provider, make_chain_source, make_market

PAIR = "ACME-USD"


def make_table(name, **fields):
    return {"name": name, "url": f"https://{name}/", "path": ["{pair}"], **fields}


def make_fixed(name):
    return {"name": name, "url": f"https://{name}/", "path": [PAIR]}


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
