"""Warnings about fragile source settings, from a manifest and from a running node."""

from __future__ import annotations

import random
import re
from pathlib import Path

import pytest

from gossip_price.spec.parse import load_yaml, make_resource, parse_network
from gossip_price.spec.price_rules import review_sources
from gossip_price_operator.status.events import make_events
from support.manual import DOCS
from support.sources.exchanges import Exchanges
from support.sources.rpc_provider import make_chain_source, make_market

EXAMPLES = sorted((Path(__file__).parents[3] / "examples").glob("*.yaml"))
USD = ["kraken", "bitstamp", "gemini"]
USDT = ["binance", "okx", "kucoin"]
MINORITY = "ETH-USD: minSources is {} of {} sources, so a minority can set the price"
BAND = "ETH-USD: a band from fewer than three sources"


@pytest.mark.parametrize(
    ("sources", "min_sources", "limits", "expected"),
    [
        (USD[:1], 1, {}, []),
        (USD, 2, {}, []),
        (USD, 3, {}, ["ETH-USD: the pair needs all of its 3 sources"]),
        (USD, 3, {"minSources": 2}, []),
        (USD + USDT, 4, {"band": True}, []),
        (USD[:2], 2, {}, ["ETH-USD: only two sources"]),
        (USD, 2, {"sources": USD[:2]}, ["ETH-USD: only two sources"]),
        (USD[:2] + USDT, 3, {}, ["USDT-USD: only two sources list this conversion rate"]),
        (USD[:2] + USDT, 1, {"sources": USD[:1]}, []),
        (USD, 1, {}, []),
        (USD, 1, {"minSources": 1}, [MINORITY.format(1, 3)]),
        (USD + USDT[:1], 1, {}, [MINORITY.format(2, 4)]),
        (USD, 1, {"minSources": 2}, []),
        (USD + USDT[:1], 3, {"minSources": 2}, [MINORITY.format(2, 4)]),
        (
            USD + USDT,
            3,
            {},
            ["conversion rate sets the price if that rate fails; set minSources to 4"],
        ),
        (USD[:1], 1, {"band": True}, [BAND]),
        (USD[:1], 1, {"band": True, "bandFloor": "1%"}, []),
        (USD[:2], 1, {"band": True}, ["ETH-USD: only two sources", BAND]),
    ],
)
def test_operator_has_one_event_for_each_weakness(sources, min_sources, limits, expected):
    price = {"sources": sources, "minSources": min_sources}
    resource = make_resource({"pairs": [{"name": "ETH-USD", **limits}], "price": price})
    resource["metadata"] |= {"namespace": "n", "uid": "u", "resourceVersion": "1", "generation": 1}
    status = {"observedGeneration": 1}
    events = make_events(resource, {}, status)
    assert len({event["metadata"]["name"] for event in events}) == len(expected)
    for event, text in zip(events, expected, strict=True):
        assert (event["type"], event["reason"]) == ("Warning", "SourcesFragile")
        assert text in event["message"]
    assert make_events(resource, status, status) == []


@pytest.mark.parametrize("seed", range(20))
def test_every_price_that_one_outage_stops_has_a_warning(seed):
    chance = random.Random(seed)  # noqa: S311  # test data
    names = [f"s{number}" for number in range(chance.randint(3, 6))]
    sources = [{"name": name, "url": f"https://{name}/{{pair}}", "path": ["p"]} for name in names]
    converted = {"name": "tether", "url": "https://tether/{pair}", "path": ["p"]}
    sources.append(converted | {"quotes": {"USD": "USDT"}})

    def make_entry(pair):
        chosen = chance.sample(names, chance.randint(3, len(names)))
        return {"name": pair, "sources": chosen, "minSources": len(chosen) - chance.randint(0, 1)}

    published, component, rate = entries = [*map(make_entry, ("AA-USD", "BB-USD", "USDT-USD"))]
    price = {
        "sources": sources,
        "derived": {"BB-AA": ["BB-USD", "AA-USD"]},
        "components": [component, rate],
    }
    spec = parse_network(make_resource({"pairs": [published, "BB-AA", "CC-USD"], "price": price}))
    warnings = [one for one in review_sources(spec.spec).fragile if "needs all" in one]
    for entry, role in zip(entries, ("pair", "component", "conversion rate"), strict=True):
        count = len(entry["sources"])
        own = [one for one in warnings if one.startswith(f"{entry['name']}: the {role} ")]
        assert len(own) == (entry["minSources"] == count)
        assert all(one.endswith(f"`minSources: {count - 1}`") for one in own)


def test_derived_band_is_as_fragile_as_its_weakest_component():
    pairs = [
        {"name": "ETH-BTC", "band": True},
        {"name": "BTC-USD", "sources": USD[:1], "minSources": 1},
    ]
    price = {"sources": USD, "minSources": 2, "derived": {"ETH-BTC": ["ETH-USD", "BTC-USD"]}}
    spec = parse_network(make_resource({"pairs": pairs, "price": price})).spec
    (warning,) = review_sources(spec).fragile
    assert warning.startswith("ETH-BTC: a band from fewer")


@pytest.mark.parametrize("path", EXAMPLES, ids=lambda path: path.name)
def test_examples_give_no_warning(path):
    assert review_sources(parse_network(load_yaml(path.read_text())).spec) == ([], [], [])


def test_manifests_in_the_manual_lose_no_quote():
    pages = [DOCS.parent / "README.md", *DOCS.rglob("*.md")]
    blocks = re.findall(r"(?s)```yaml\n(apiVersion.*?)```", "".join(map(Path.read_text, pages)))
    manifests = [block for block in blocks if "kind: PriceNetwork" in block and "sources" in block]
    assert len(manifests) >= 5
    for text in manifests:
        resource = load_yaml(text)
        written = {
            key: resource["spec"][key] for key in resource["spec"].keys() & {"pairs", "price"}
        }
        assert review_sources(parse_network(make_resource(written)).spec).ambiguous == []


async def test_node_warns_once_about_the_pairs_that_a_source_does_not_list(monkeypatch, caplog):
    exchanges = Exchanges(monkeypatch)
    pairs = ["ETH-USD", "BB-USD", "AA-USD"]
    sources = [{"name": name, "url": f"https://{name}/", "path": ["{pair}"]} for name in "abc"]
    node = exchanges.start_node(*sources, min_sources=2)
    bodies = {}
    exchanges.reply = lambda url: bodies.get(url.host, dict.fromkeys(pairs, 1))
    for bodies["c"] in ({"ETH-USD": 1}, (404, ""), {"ETH-USD": 1}):
        await node.observe(pairs, 20)
        exchanges.advance(3_601)
    (logged,) = (one.detail for one in caplog.records if one.message == "sources_fragile")
    assert logged.startswith("AA-USD, BB-USD: only two sources")
    assert node.warnings == (logged,)


@pytest.mark.parametrize(
    ("pair", "is_warned", "is_fragile"),
    [
        ("VAULT-USD", False, False),
        ({"name": "VAULT-ETH", "minSources": 1}, False, False),
        ({"name": "VAULT-ETH", "minSources": 2}, False, True),
        ("VAULT-ETH", True, True),
        ({"name": "VAULT-ETH", "sources": ["rpc", "spare", "kraken"]}, False, True),
    ],
)
def test_spare_endpoint_causes_a_warning_only_where_it_counts_twice(pair, is_warned, is_fragile):
    endpoints = [
        make_chain_source(name, [make_market(0, "VAULT-ETH")]) for name in ("rpc", "spare")
    ]
    price = {"sources": USD + endpoints, "minSources": 2}
    if pair == "VAULT-USD":
        price["derived"] = {pair: ["VAULT-ETH", "ETH-USD"]}
    spec = parse_network(make_resource({"pairs": [pair], "price": price})).spec
    _, dependent, fragile = review_sources(spec)
    assert ["rpc and spare have the same provider" in one for one in dependent] == [
        True
    ] * is_warned
    assert len(fragile) == is_fragile
