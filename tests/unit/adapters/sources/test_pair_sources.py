"""`pairs[].sources`: a pair is requested only from the sources that it names."""

from __future__ import annotations

import json

import pytest

from gossip_price.config.price_source import make_price_source
from gossip_price.config.settings import SettingsError, load_source_settings
from gossip_price.markets.presets import PRESETS
from gossip_price.markets.price_bounds import make_bounds_variables
from gossip_price.markets.source_warnings import find_source_warnings
from gossip_price.spec.node_settings import make_price_variables
from gossip_price.spec.parse import SpecError, make_resource, parse_network
from support.sources.exchanges import Exchanges
from support.sources.price_observer import ONE

POOL = {"name": "pool", "url": "https://pool/", "path": ["p"]}
TOKEN = {"name": "TOK-USD", "sources": ["pool"], "minSources": 1}


def make_source(name, **fields):
    return {"name": name, "url": f"https://{name}/{{pair}}", "path": ["p"], **fields}


async def observe(monkeypatch, pairs, **price):
    """Return the prices and requests of a node that has the variables of this manifest."""
    exchanges = Exchanges(monkeypatch)
    exchanges.reply = lambda url: {"p": 7 if url.host == "pool" else 2}
    spec = parse_network(make_resource({"pairs": pairs, "price": price})).spec
    variables = make_price_variables(spec.price) | make_bounds_variables(spec.price_bounds)
    node = make_price_source(load_source_settings(variables), spec.pairs)
    prices = [one.price / ONE for one in await node.observe(spec.pairs, 20)]
    await node.aclose()
    assert [one.reason for one in node.describe()] == [None] * len(exchanges.urls)
    assert not any(node.get_failing_since().values())
    return prices, {url.host + url.path for url in exchanges.urls}


async def test_other_sources_are_neither_asked_nor_shown(monkeypatch):
    pairs = [TOKEN, {"name": "ETH-USD", "sources": ["a", "b"]}]
    sources = [POOL, make_source("a"), make_source("b"), *PRESETS]
    seen = await observe(monkeypatch, pairs, sources=sources, minSources=2)
    assert seen == ([7, 2], {"pool/", "a/ETH-USD", "b/ETH-USD"})


async def test_rate_comes_from_all_sources_unless_it_names_its_own(monkeypatch):
    sources = [POOL | {"quotes": {"USD": "USDT"}}, make_source("a"), make_source("b")]
    seen = await observe(monkeypatch, [TOKEN], sources=sources)
    assert seen == ([14], {"pool/", "a/USDT-USD", "b/USDT-USD"})
    seen = await observe(
        monkeypatch, [TOKEN, {"name": "USDT-USD", "sources": ["b"]}], sources=sources
    )
    assert seen == ([14, 2], {"pool/", "b/USDT-USD"})


@pytest.mark.parametrize(
    ("limits", "message"),
    [
        ({"sources": ["a"]}, "needs 2 sources .* or set minSources: 1 on the pair"),
        ({"sources": ["a", "b"], "minSources": 3}, "needs 3 sources .* names only 2"),
        ({"sources": ["a", "a"]}, "more than once"),
        ({"sources": ["a", "z"]}, "z.*is not configured.*choose from a, b, c"),
        ({"sources": []}, r"pairs\[0\].sources"),
        ({"sources": ["a"] * 33}, r"pairs\[0\].sources"),
        ({"name": "USD-ETH", "sources": ["a", "b"]}, "set sources on its components"),
    ],
)
def test_invalid_list_is_refused(limits, message):
    price = {
        "sources": [*map(make_source, "abc")],
        "minSources": 2,
        "derived": {"USD-ETH": "ETH-USD"},
    }
    with pytest.raises(SpecError, match=message):
        parse_network(make_resource({"pairs": [{"name": "ETH-USD"} | limits], "price": price}))


def test_standalone_node_refuses_only_a_list_that_is_short_of_its_own_minimum():
    def start(**limits):
        bounds = json.dumps({"ETH-USD": {"sources": ["kraken"], **limits}})
        variables = {"GP_SOURCES": "kraken,gemini", "GP_MINSOURCES": "2", "GP_PRICE_BOUNDS": bounds}
        return make_price_source(load_source_settings(variables), ["ETH-USD"])

    (warning,) = find_source_warnings(start().plan).fragile
    assert warning.startswith("ETH-USD: no price, because the pair needs 2 sources and has 1;")
    with pytest.raises(SettingsError, match="names only 1"):
        start(minSources=2)
