"""The cases in which a custom source could read the price of another market, and their advice."""

from __future__ import annotations

import json
import logging
import re
from decimal import Decimal

import pytest
import yaml

from gossip_price.adapters.sources.response import ParsedResponse
from gossip_price.cli import run
from gossip_price.markets.plan import Plan
from gossip_price.markets.sources import Reading
from gossip_price.pricing.quotes import SourceError
from gossip_price.spec.parse import make_resource, parse_network
from gossip_price.spec.price_rules import review_sources
from gossip_price_operator.status.events import make_events
from support.sources.exchanges import Exchanges
from support.sources.price_observer import ONE

API = {"name": "api", "url": "https://api/?ids={pairs}", "each": "{base}"}
BY_ID = API | {"path": ["data", "id={base}", "price"]}
FIRST = API | {"path": ["data", "0", "price"]}
RATES = API | {"each": "{quote}", "path": ["rates", "{quote}"]}


def name_api(pair):
    return {"name": pair, "sources": ["api"]}


def make_manifest(source, pairs, others=("kraken",)):
    return make_resource({"pairs": pairs, "price": {"sources": [source, *others]}})


def parse(*arguments):
    return parse_network(make_manifest(*arguments)).spec


def list_served(spec, pairs=None):
    plan = Plan(pairs or spec.pairs, spec.price.sources, {}, bounds=spec.price_bounds)
    return " ".join(plan.by_source["api"].requested)


def list_corrections(warning):
    return [yaml.safe_load(one) for one in re.findall("`([^`]*: [^`]*)`", warning)]


@pytest.mark.parametrize(
    ("source", "pairs", "served"),
    [
        (BY_ID, ["BTC-USD", "ETH-USD", "ETH-BTC"], ""),
        (BY_ID, ["AAPL-USD", "SAP-EUR"], ""),
        (BY_ID, [name_api("AAPL-USD"), "BTC-USD", "SAP-EUR"], "AAPL-USD BTC-USD"),
        (BY_ID, [name_api("AAPL-USD"), name_api("SAP-EUR")], ""),
        (BY_ID | {"each": "{pair}"}, ["BTC-USD", "ETH-USD", "ETH-BTC"], "BTC-USD"),
        (RATES, ["USD-JPY", "USD-EUR", "BTC-USD"], ""),
        (RATES, [name_api("USD-JPY"), "BTC-USD"], "USD-JPY"),
        (BY_ID, [name_api("ETH-USD"), "ETH-BTC"], "ETH-USD"),
        (BY_ID, [name_api("ETH-USD"), name_api("ETH-BTC")], ""),
        (FIRST, ["ACME-USD", "BETA-USD"], ""),
        (FIRST, ["BTC-USD", name_api("ACME-USD")], "ACME-USD"),
        (API | {"path": ["0", "{quote}"]}, ["ETH-USD", "ACME-EUR"], ""),
        (API | {"url": "https://api/", "path": ["{base}{quote}"]}, ["USDT-USD", "USD-TUSD"], ""),
    ],
)
def test_different_markets_do_not_share_a_place(source, pairs, served):
    spec = parse(source, pairs)
    assert list_served(spec) == served
    (warning,) = review_sources(spec).ambiguous
    lost = [pair for pair in spec.pairs if pair not in served]
    assert warning.startswith(f"api gives no quote for {', '.join(lost)}, because")


@pytest.mark.parametrize(
    ("source", "pairs"),
    [
        (FIRST | {"aliases": {"WETH": "ETH"}}, "ETH-USD WETH-USD"),
        (BY_ID | {"aliases": {"USDC": "USD"}}, "ETH-USD ETH-USDC"),
        (API | {"path": ["{base_lower}"], "aliases": {"WETH": "eth"}}, "ETH-USD WETH-USD"),
        (API | {"path": ["0", "{quote}"]}, "ETH-USD ETH-EUR"),
        (BY_ID | {"echoes": [{"path": ["in"], "text": "{quote}"}]}, "ETH-USD ETH-EUR"),
        (RATES, "USD-JPY USD-EUR"),
        (BY_ID | {"each": "{pair}"}, "AAPL-USD SAP-EUR"),
        (API | {"each": "{base}{quote}", "path": ["USD{quote}", "0"]}, "USD-JPY USD-EUR BTC-USD"),
    ],
)
def test_pairs_that_are_one_market_or_have_their_own_place_keep_their_quotes(source, pairs):
    spec = parse(source, pairs.split())
    assert (list_served(spec), review_sources(spec).ambiguous) == (pairs, [])


def test_pairs_that_quotes_make_one_market_keep_their_quotes():
    spec = parse(FIRST | {"quotes": {"USD": "USDT"}}, ["ETH-USD", "ETH-USDT"])
    assert (list_served(spec), review_sources(spec).ambiguous) == ("ETH-USD ETH-USDT", [])


def test_conversion_rate_never_displaces_a_pair():
    others = ("kraken", "binance")
    spec = parse(FIRST, ["ACME-USD"], others)
    assert (list_served(spec), review_sources(spec).ambiguous) == ("ACME-USD", [])
    assert list_served(parse(BY_ID, ["ACME-USD"], others)) == "ACME-USD USDT-USD"
    spec = parse(FIRST, ["ACME-USD", name_api("USDT-USD")], others)
    assert list_served(spec, ["ACME-USD"]) == "ACME-USD"


def test_conversion_rate_that_loses_its_only_source_is_reported():
    exchange = {"name": "a", "url": "https://a/", "path": ["{pair}"], "quotes": {"EUR": "USD"}}
    (warning,) = review_sources(parse(RATES, ["BTC-EUR"], [exchange])).ambiguous
    assert warning.startswith("api gives no quote for BTC-EUR, USD-EUR")
    corrected = parse(RATES | {"exclude": ["BTC-EUR"]}, ["BTC-EUR"], [exchange])
    assert (list_served(corrected), review_sources(corrected).ambiguous) == ("USD-EUR", [])


def test_command_warns_of_a_collision_with_a_pair_that_it_does_not_query(
    monkeypatch, tmp_path, capsys
):
    path = tmp_path / "network.json"
    path.write_text(json.dumps(make_manifest(BY_ID, ["ETH-USD", "ETH-BTC"], ())))
    Exchanges(monkeypatch).reply = lambda _url: {"data": [{"id": "ETH", "price": 3000}]}
    run(["sources", "-f", str(path), "--pairs", "ETH-BTC"])
    assert "manifest's pairs, api gives no quote for ETH-BTC, ETH-USD" in capsys.readouterr().out


def test_pair_that_names_the_source_owns_its_place_before_its_first_epoch():
    assert list_served(parse(BY_ID, [name_api("ETH-USD"), "ETH-BTC"]), ["ETH-BTC"]) == ""
    replaced = parse(FIRST, [name_api("OLD-USD"), name_api("NEW-USD")])
    assert list_served(replaced, ["OLD-USD"]) == "OLD-USD"


@pytest.mark.parametrize(
    ("source", "pairs", "results"),
    [
        (BY_ID, "BTC-USD ETH-USD ETH-BTC", ["BTC-USD ETH-USD", "ETH-BTC"]),
        (BY_ID | {"exclude": ["BTC-*"]}, "BTC-USD AAPL-USD SAP-EUR", ["AAPL-USD", "SAP-EUR"]),
        (FIRST, "ACME-USD TOKEN-USD", ["ACME-USD TOKEN-USD", "ACME-USD"]),
        (RATES, "EUR-USD TOKEN-USD", ["EUR-USD"]),
    ],
)
def test_each_correction_ends_the_warning(source, pairs, results):
    (warning,) = review_sources(parse(source, pairs.split())).ambiguous
    corrected = [parse(source | one, pairs.split()) for one in list_corrections(warning)]
    assert list(map(list_served, corrected)) == results
    assert not any(review_sources(spec).ambiguous for spec in corrected)


def test_conversion_rate_counts_among_the_currencies():
    spec = parse(BY_ID | {"exclude": ["BTC"]}, ["BTC-USD", "ACME-EUR"], ("kraken", "binance"))
    (warning,) = review_sources(spec).ambiguous
    assert list_corrections(warning)[0] == {"exclude": ["BTC", "*-USD"]}


async def test_node_and_operator_give_the_same_warning(monkeypatch, caplog):
    resource = make_manifest(BY_ID, ["ETH-USD", "ETH-BTC"])
    resource["metadata"] |= {"namespace": "n", "uid": "u", "resourceVersion": "1", "generation": 1}
    (event,) = make_events(resource, {}, {"observedGeneration": 1})
    node = Exchanges(monkeypatch).start_node(BY_ID)
    for _ in range(2):
        seen = await node.observe(["ETH-USD", "ETH-BTC"], 20)
    (logged,) = (one.detail for one in caplog.records if one.message == "sources_ambiguous")
    assert (event["type"], event["reason"]) == ("Warning", "SourcesAmbiguous")
    assert event["message"].endswith(logged)
    assert node.warnings == (logged,)
    assert [one.reason for one in seen] == ["wrong_pair"] * 2


def test_operator_warns_when_an_upgrade_of_the_nodes_stops_without_an_edit():
    resource = make_manifest(BY_ID, ["BTC-USD", "ETH-USD", "ETH-BTC"])
    resource["metadata"] |= {"namespace": "n", "uid": "u", "resourceVersion": "1", "generation": 1}
    stalled = {"type": "Stalled", "status": "True", "reason": "RolloutStopped", "message": "m"}
    stalled |= {"observedGeneration": 1, "lastTransitionTime": "2027-01-01T00:00:00Z"}
    running = {"observedGeneration": 1}
    stopped = running | {"conditions": [stalled]}
    reasons = [event["reason"] for event in make_events(resource, running, stopped)]
    assert reasons == ["RolloutStopped", "SourcesAmbiguous"]
    assert make_events(resource, stopped, stopped) == []


@pytest.mark.parametrize(
    ("source", "is_searched"),
    [
        (BY_ID, True),
        (FIRST, False),
        (RATES, True),
        (API | {"path": ["id={base}|0"]}, False),
        # Among all markets, ACME-EUR may be the only one with this base.
        (BY_ID | {"each": "{pair}"}, False),
    ],
)
async def test_all_markets_are_requested_only_with_a_path_that_names_what_the_list_does(
    monkeypatch, source, is_searched
):
    exchanges = Exchanges(monkeypatch)
    await exchanges.observe(source, (404, ""), "ACME-USD")
    assert any("ids" not in url.params for url in exchanges.urls) == is_searched


@pytest.mark.parametrize("path", [["-1|id={base}", "price"], ["id={base}|0", "price"]])
async def test_alternative_does_not_give_two_pairs_one_entry(monkeypatch, path):
    body = [{"id": "ACME", "price": 7}]
    seen = await Exchanges(monkeypatch).observe(API | {"path": path}, body, "ACME-USD", "BETA-USD")
    assert [(one.price, one.reason) for one in seen] == [(0, "wrong_pair")] * 2


async def test_alternatives_with_their_own_entries_keep_equal_prices(monkeypatch):
    source = API | {"path": ["{base}|*"]}
    seen = await Exchanges(monkeypatch).observe(source, {"A": "1", "B": "1"}, "A-USD", "B-USD")
    assert [one.price for one in seen] == [ONE] * 2


def read(body, *path, **fields):
    text = body if isinstance(body, str) else json.dumps(body)
    try:
        return ParsedResponse(text.encode()).read_quote(Reading("A-USD", path, **fields), "s")
    except SourceError as error:
        return str(error)


@pytest.mark.parametrize("prices", [[1, 2], [1, 2, 1], [None, 1], [1, None], [1, 0, 1]])
def test_matches_with_different_prices_are_counted(prices):
    body = [{"id": "B", "price": 3}, *({"id": "A", "price": price} for price in prices)]
    assert read(body, "id=A", "price") == (
        f"wrong_pair: {len(prices)} entries with different prices match id=A; select by a unique"
        " key, such as an ID or address"
    )
    assert read(body, "id=B", "price").price == 3


@pytest.mark.parametrize(
    ("body", "path"),
    [
        ('{"A": 1, "A": 2}', ["A"]),
        ('{"A": {"usd": 1}, "A": {"usd": 2}}', ["A", "usd"]),
        ('[["A", 1], ["A", 2]]', ["0=A", "1"]),
        ('[["A", [["usd", 1], ["usd", 2]]], ["A", [["usd", 2]]]]', ["0=A", "1", "0=usd", "1"]),
    ],
)
def test_repeated_keys_and_nested_matches_give_no_quote(body, path):
    assert "2 entries with different prices" in read(body, *path)


async def test_table_of_prices_is_not_taken_from_one_of_several_matches(monkeypatch):
    source = {"name": "api", "url": "https://api/", "path": ["dex=uni", "{base}"]}
    body = [{"dex": "uni", "A": 1, "B": 2}, {"dex": "uni", "A": 1, "B": 3}]
    seen = await Exchanges(monkeypatch).observe(source, body, "A-USD", "B-USD")
    assert [(one.price, one.reason) for one in seen] == [(ONE, ""), (0, "wrong_pair")]


def test_matches_with_one_price_give_the_last():
    times = [1_700_000_000, 1_700_000_001]
    body = [
        {"id": "A", "price": price, "at": at}
        for price, at in zip(["0.50", 0.5], times, strict=True)
    ]
    quote = read(body, "id=A", "price", time_path=("id=A", "at"))
    assert (quote.price, quote.time_ms) == (Decimal("0.5"), times[1] * 1_000)
    assert read(body, "id=A", "cost") == "missing_path: no id=A.cost"


def test_minus_one_selects_the_last_entry_of_a_history():
    body = [{"fund": 7, "nav": nav} for nav in (1, 2, 3)]
    assert read(body, "-1|fund=7", "nav").price == read(body, "-1", "nav").price == 3
    assert read({"-1": 4, "z": 5}, "-1").price == 4
    assert read([], "-1") == "missing_path: no -1"


@pytest.mark.parametrize("path", [["rates", "XAU"], ["{base}", "usd"]])
async def test_vendors_error_is_quoted_without_the_key(monkeypatch, path):
    monkeypatch.setenv("KEY", "hunter2hunter2")
    source = {"name": "api", "url": "https://api/", "path": path, "query": {"k": {"env": "KEY"}}}
    status = {
        "timestamp": "2027-01-04T12:00:00.000Z",
        "elapsed": 0,
        "credit_count": 0,
        "code": 1008,
    }
    body = {"status": status | {"text": "hunter2hunter2 has no quota left"}, "help": "x" * 900}
    (seen,) = await Exchanges(monkeypatch).observe(source, body, "XAU-USD")
    assert seen.reason == "missing_path"
    assert "*** has no quota left" in seen.detail
    assert len(seen.detail) < 300


async def test_wrong_path_is_logged_once_although_the_quoted_response_changes(monkeypatch, caplog):
    caplog.set_level(logging.INFO)
    exchanges = Exchanges(monkeypatch)
    node = exchanges.start_node({"name": "api", "url": "https://api/", "path": ["price"]})
    for name in "abc":
        exchanges.reply = lambda _url, name=name: {name: "x" * 900}
        await node.observe(["A-USD"], 20)
    assert [one.message for one in caplog.records].count("source_failing") == 1
