"""The table of sources as a manifest gives it: its rows, their warnings, and `price.components`."""

from __future__ import annotations

import pytest

from gossip_price.config.price_source import make_price_source
from gossip_price.config.settings import load_source_settings
from gossip_price.spec.node_settings import PRICING, make_variables
from gossip_price.spec.parse import SpecError, make_resource, parse_network
from gossip_price.spec.price_rules import find_unused_components, make_plan, review_sources
from gossip_price_operator.status.events import make_events
from support.sources.rpc_provider import make_chain_source, make_market

USD = ["kraken", "bitstamp", "gemini"]
VAULT = {"VAULT-USD": ["VAULT-ETH", "ETH-USD"]}
STANDARD = ["getRate()", "exchangeRate()", "getExchangeRate()", "stEthPerToken()"]
WITH_AMOUNT = ["convertToAssets(uint256)", "getPooledEthByShares(uint256)"]


def make_contract(name, pair="VAULT-ETH", function="getRate()", number=0):
    market = make_market(number, pair, function=function)
    market["call"]["arguments"] = ["1"] * ("uint256" in function)
    return make_chain_source(name, [market])


def parse(pairs, sources, **price):
    return parse_network(
        make_resource({"pairs": pairs, "price": {"sources": sources, **price}})
    ).spec


def describe(row):
    return " ".join(row.origins), "must name" if row.must_name else row.needed


@pytest.mark.parametrize(
    ("pair", "function", "expected"),
    [
        *(("VAULT-ETH", function, ("rpc", 1)) for function in STANDARD + WITH_AMOUNT),
        ("VAULT-USD", "getRate()", ("kraken rpc", "must name")),
        ("VAULT-ETH", "getRate(uint256)", ("kraken rpc", "must name")),
        ("VAULT-ETH", "last_price()", ("kraken rpc", "must name")),
    ],
)
def test_only_a_standard_redemption_rate_needs_no_names(pair, function, expected):
    plan = make_plan(parse([pair], ["kraken", make_contract("rpc", pair, function)]))
    assert describe(plan.prices[pair]) == expected


@pytest.mark.parametrize(
    ("functions", "numbers", "expected"),
    [
        (["last_price()"] * 2, [0, 0], 1),
        (["last_price()"] * 2, [0, 1], "must name"),
        (["getRate()", "last_price()"], [0, 1], "must name"),
        (["getRate()", "exchangeRate()"], [0, 1], 2),
    ],
)
def test_second_contract_is_another_source_but_a_spare_is_not(functions, numbers, expected):
    sources = map(make_contract, "ab", ["VAULT-ETH"] * 2, functions, numbers)
    assert describe(make_plan(parse(["VAULT-ETH"], list(sources))).prices["VAULT-ETH"]) == (
        "a b",
        expected,
    )


def test_exchanges_are_asked_if_only_one_of_two_contracts_is_a_redemption_rate():
    sources = ["kraken", make_contract("a"), make_contract("b", function="last_price()", number=1)]
    row = make_plan(parse(["VAULT-ETH"], sources)).prices["VAULT-ETH"]
    assert describe(row) == ("kraken a b", "must name")


def test_spares_do_not_outnumber_an_ambiguous_source():
    leftover = {"name": "old", "url": "https://old/", "path": ["price"]}
    endpoints = [make_contract(name, function="last_price()") for name in "ab"]
    row = make_plan(parse(["VAULT-ETH"], [*endpoints, leftover])).prices["VAULT-ETH"]
    assert (row.count_quotes(row.origins), row.needed) == (1, 2)


@pytest.mark.parametrize(
    ("entry", "expected"),
    [
        ("VAULT-ETH", ("rpc spare", 1)),
        ({"name": "VAULT-ETH", "sources": ["rpc"]}, ("rpc", 1)),
        ({"name": "VAULT-ETH", "minSources": 2}, ("rpc spare", 2)),
        ({"name": "VAULT-ETH", "sources": ["rpc", *USD[:2]]}, ("kraken bitstamp rpc", 3)),
    ],
)
def test_component_has_its_own_row_and_is_not_published(entry, expected):
    sources = [*USD, make_contract("rpc"), make_contract("spare")]
    spec = parse(["VAULT-USD"], sources, minSources=3, derived=VAULT, components=[entry])
    node = make_price_source(load_source_settings(make_variables(spec, PRICING)), spec.pairs)
    assert spec.pairs == ("VAULT-USD",)
    assert describe(node.plan.prices["VAULT-ETH"]) == expected
    assert node.plan.prices == make_plan(spec).prices
    assert not find_unused_components(spec)


@pytest.mark.parametrize(
    ("converted", "rate", "expected"),
    [
        ({}, {}, ("kraken bitstamp gemini", 2)),
        ({}, {"minSources": 1}, ("kraken bitstamp gemini", 2)),
        ({}, {"minSources": 3}, ("kraken bitstamp gemini", 3)),
        ({"minSources": 1}, {}, ("kraken bitstamp gemini", 1)),
        ({"minSources": 1}, {"minSources": 2}, ("kraken bitstamp gemini", 2)),
        ({}, {"sources": ["gemini"]}, ("gemini", 1)),
        ({}, {"sources": ["gemini", "peg"]}, ("gemini peg", 2)),
    ],
)
def test_conversion_rate_ignores_the_general_minimum(converted, rate, expected):
    peg = {"name": "peg", "url": "https://peg/", "path": ["price"]}
    pairs = [{"name": "ETH-USD", "sources": [*USD, "okx"], **converted}]
    components = [{"name": "USDT-USD", **rate}]
    spec = parse(pairs, [*USD, "okx", peg], minSources=4, components=components)
    assert describe(make_plan(spec).rates["USDT-USD"]) == expected


def test_rate_that_converts_nothing_is_not_in_the_table():
    pool = make_contract("rpc", "VAULT-ETH") | {"quotes": {"USD": "ETH"}}
    plan = make_plan(parse(["VAULT-USD"], [*USD, "okx", pool]))
    assert plan.all_pairs == ("VAULT-USD", "ETH-USD")
    assert plan.by_source["okx"].requested == ()


@pytest.mark.parametrize(
    ("entries", "message"),
    [
        (["VAULT-USD"], "components: VAULT-USD is also in spec.pairs"),
        (["ETH-USD", {"name": "ETH-USD"}], "components: .*more than once"),
        (["eth-usd"], r"components\[0\]"),
        ([{"name": "ETH-USD", "band": True}], r"components\[0\].band"),
        ([{"name": "ETH-USD", "bandFloor": "1%"}], r"components\[0\].bandFloor"),
        ([{"name": "ETH-USD", "sources": ["z"]}], "components: ETH-USD names the source"),
        ([{"name": "ETH-USD", "sources": USD[:1]}], "components: ETH-USD needs 2 sources"),
    ],
)
def test_invalid_component_is_refused(entries, message):
    with pytest.raises(SpecError, match=message):
        parse(["VAULT-USD"], USD, minSources=2, derived=VAULT, components=entries)


def list_events(pairs, sources, **price):
    resource = make_resource({"pairs": pairs, "price": {"sources": sources, **price}})
    resource["metadata"] |= {"namespace": "n", "uid": "u", "resourceVersion": "1", "generation": 1}
    events = make_events(resource, {}, {"observedGeneration": 1})
    return {event["reason"]: event["message"] for event in events}


def test_operator_warns_about_an_entry_that_no_pair_needs():
    derived = {"USD-VAULT": ["VAULT-USD"], **VAULT}
    components = ["VAULT-USD", "ETH-USD", "USDT-USD", "USDT-USDD"]
    events = list_events(["USD-VAULT"], [*USD, "okx"], derived=derived, components=components)
    assert "components: no pair needs USDT-USDD as" in events["ComponentUnused"]


def test_operator_says_how_to_name_the_sources_and_chooses_none():
    sources = [*USD, make_contract("rpc", function="last_price()")]
    message = list_events(["VAULT-USD"], sources, derived=VAULT)["SourcesAmbiguous"]
    assert "VAULT-ETH has no price" in message
    assert "`{name: VAULT-ETH, sources: [...]}` in spec.price.components" in message


def test_minimum_that_only_spares_could_meet_is_a_warning():
    entry = {"name": "VAULT-ETH", "sources": ["rpc", "spare", "kraken"], "minSources": 3}
    spec = parse([entry], ["kraken", make_contract("rpc"), make_contract("spare")])
    (warning,) = review_sources(spec).fragile
    assert "needs 3 sources and has 2, with a contract's endpoints as one" in warning


def test_source_with_one_price_gives_no_quote_if_two_rates_name_it():
    peg = {"name": "peg", "url": "https://peg/", "path": ["price"]}
    circle = {
        "name": "circle",
        "url": "https://circle/{pair}",
        "path": ["p"],
        "quotes": {"USD": "USDC"},
    }
    components = [{"name": rate, "sources": ["peg"]} for rate in ("USDT-USD", "USDC-USD")]
    plan = make_plan(parse(["ETH-USD"], [*USD, "okx", circle, peg], components=components))
    assert plan.by_source["peg"].requested == ()
