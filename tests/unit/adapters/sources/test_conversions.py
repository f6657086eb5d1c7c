"""Quote currency conversion and derived pairs, against a local server."""

from __future__ import annotations

import asyncio
import json
from collections.abc import AsyncIterator, Mapping
from dataclasses import replace

import pytest

from gossip_price.markets.conversions import order_derived
from gossip_price.markets.coverage import find_coverage_problem
from gossip_price.markets.presets import PRESETS
from gossip_price.markets.price_bounds import parse_bounds
from gossip_price.markets.sources import Source
from gossip_price.spec.parse import make_resource, parse_network
from gossip_price.spec.price_rules import review_sources
from support.sources.canned_server import CannedServer, make_response
from support.sources.price_observer import NOW_S, ONE, at, make_observer, observe_all

TRUTH = {"ETH-USD": 3_000.0, "BTC-USD": 60_000.0}


@pytest.fixture
async def server() -> AsyncIterator[CannedServer]:
    async with CannedServer.start() as canned:
        yield canned


def quote(
    server: CannedServer,
    name: str,
    prices: Mapping[str, float | str],
    quotes: Mapping[str, str] | None = None,
    ages_s: Mapping[str, int] | None = None,
) -> Source:
    """Return a source with these prices, which are current unless `ages_s` gives an age."""
    ages_s = ages_s or {}
    body = {
        pair: {"p": str(price), "t": NOW_S - ages_s.get(pair, 0)} for pair, price in prices.items()
    }
    url = server.serve(f"/{name}", make_response(json.dumps(body)))
    return Source(name, url, ("{pair}", "p"), ("{pair}", "t"), quotes=tuple((quotes or {}).items()))


def quote_tether(server: CannedServer, tether: float, *names: str) -> list[Source]:
    """Return sources that quote in USDT, each half a basis point above the previous one."""
    return [
        quote(
            server,
            name,
            {
                pair.replace("USD", "USDT"): f"{price / tether * (1 + place / 20_000):.6f}"
                for pair, price in TRUTH.items()
            },
            quotes={"USD": "USDT"},
        )
        for place, name in enumerate(names, start=-1)
    ]


@pytest.mark.parametrize("tether", [1.0, 0.96, 0.88, 1.07])
async def test_tether_depeg_does_not_move_converted_prices(
    server: CannedServer, tether: float
) -> None:
    dollars = quote(server, "dollars", TRUTH | {"USDT-USD": tether})
    sources = [dollars, *quote_tether(server, tether, "a", "b", "c", "d")]
    prices, _, answers = await observe_all(*sources, pairs=list(TRUTH), min_sources=5)
    for pair, truth in TRUTH.items():
        assert prices[pair].price / ONE == pytest.approx(truth, rel=1e-4)
        assert prices[pair].sources == ("a", "b", "c", "d", "dollars")
    assert answers["a", "ok"] == 2


@pytest.mark.parametrize(
    ("given", "ages_s"),
    [({}, {}), ({"USDT-USD": 1}, {"USDT-USD": 61}), ({"USDT-USD": 0}, {})],
    ids=["missing", "stale", "zero"],
)
async def test_quotes_without_a_conversion_rate_are_rejected(
    server: CannedServer, given: dict[str, float], ages_s: dict[str, int]
) -> None:
    sources = [
        quote(server, "dollars", TRUTH | given, ages_s=ages_s),
        *quote_tether(server, 1, "a", "b"),
    ]
    prices, _, answers = await observe_all(*sources, pairs=["ETH-USD"])
    assert prices["ETH-USD"].reason == "no_rate"
    assert prices["ETH-USD"].detail.startswith("1 of 2 required sources")
    assert answers["a", "no_rate"] == answers["b", "no_rate"] == 1


@pytest.mark.parametrize(
    ("rates", "min_sources", "limits", "converted"),
    [
        # None is a source that is down, and "" one that does not list the rate.
        ([0.85, None, None], 2, {}, None),
        ([0.85, 1, None], 2, {}, None),
        ([0.85, 1, 1.15], 2, {}, 3_000),
        ([0.85, 1, 1.15], 2, {"USDT-USD": {"dropOutliers": True}}, None),
        ([0.91, 1], 2, {}, None),
        ([0.91, 1], 1, {"USDT-USD": {"minPrice": "0.95"}}, None),
        ([0.9899, 1, None], 1, {}, None),
        ([0.85, 1, 1], 2, {}, 3_000),
        ([1, 1, None], 2, {}, 3_000),
        ([1, "", ""], 2, {}, None),
        ([1, "", ""], 2, {"USDT-USD": {"sources": ["usd0"]}}, 3_000),
        ([1, "", None], 2, {}, None),
        ([1, None, None], 1, {}, None),
        ([1, None, None], 2, {"ETH-USD": {"minSources": 1}}, 3_000),
        ([1, None, None], 1, {"ETH-USD": {"minSources": 2}}, None),
        ([1, None, None], 2, {"USDT-USD": {"minSources": 1}}, None),
        ([1, 1, None], 2, {"USDT-USD": {"minSources": 3}}, None),
    ],
)
@pytest.mark.parametrize("is_derived", [False, True])
async def test_one_source_cannot_set_a_conversion_rate(
    server: CannedServer, rates, min_sources, limits, converted, *, is_derived
) -> None:
    market = "USD-USDT" if is_derived else "USDT-USD"
    if is_derived and "USDT-USD" in limits:
        limits = {market: limits["USDT-USD"]}
    others = {f"C{number}-USD": 1 for number in range(20)}
    dollars = [
        at(server, f"usd{place}", make_response("", status="404 No"))
        if rate is None
        else quote(server, f"usd{place}", others | ({market: rate} if rate else {}))
        for place, rate in enumerate(rates)
    ]
    dollars = [replace(one, path=("{pair}", "p")) for one in dollars]
    observer = make_observer(
        *dollars,
        *quote_tether(server, 1, "a", "b", "c"),
        min_sources=min_sources,
        bounds=parse_bounds(limits),
        derived={"USDT-USD": [market]} if is_derived else {},
    )
    (seen,) = await observer.observe(["ETH-USD"], 20)
    await observer.aclose()
    assert seen.price == (converted or 0) * ONE
    assert converted or "no_rate: the conversion rate USDT-USD is unavailable: " in seen.detail
    warning = f"only usd0 lists the conversion rate {market}, so it controls every converted price"
    assert [one.partition(";")[0] for one in observer.warnings if one.startswith("only")] == [
        warning
    ] * bool(rates[1:] == ["", ""] and converted)


async def test_source_that_delists_the_rate_does_not_leave_it_to_the_other(server) -> None:
    bad = quote(server, "bad", {"USDT-USD": 0.85})
    good = quote(server, "good", TRUTH | {"USDT-USD": 1})
    observer = make_observer(bad, good, *quote_tether(server, 1, "a", "b", "c"), min_sources=3)
    for _ in range(2):
        assert (await observer.observe(["ETH-USD"], 20))[0].price == 0
        assert [(one.pair, one.sources) for one in observer.list_outcomes()][1] == ("USDT-USD", ())
        quote(server, "good", TRUTH)
    await observer.aclose()


async def test_converted_source_does_not_confirm_another_rate(server: CannedServer) -> None:
    down = Source("down", server.serve("/down", make_response("", status="404 No")), ("{pair}",))
    dollars = quote(server, "dollars", {"USDT-USD": 0.85, "USDC-USD": 1})
    circle = quote(server, "circle", {"USDT-USDC": 0.85}, quotes={"USD": "USDC"})
    sources = [down, dollars, circle, *quote_tether(server, 1, "a", "b")]
    prices, _, _ = await observe_all(*sources, pairs=["ETH-USD"], min_sources=2)
    assert prices["ETH-USD"].price == 0


async def test_rate_that_is_derived_from_the_pair_adds_no_source(server: CannedServer) -> None:
    dollars = quote(server, "dollars", {"ETH-USD": 2_550, "ETH-USDT": 3_000})
    sources = [dollars, *quote_tether(server, 1, "a", "b")]
    derived = {"USDT-USD": ["ETH-USDT", "ETH-USD"]}
    prices, _, _ = await observe_all(*sources, pairs=["ETH-USD"], derived=derived, min_sources=3)
    assert prices["ETH-USD"].price == 0
    assert "is derived from ETH-USD itself" in prices["ETH-USD"].detail


async def test_derived_pair_counts_the_sources_of_its_weakest_component(server) -> None:
    sources = [quote(server, name, {"ETH-USD": 3_000}) for name in "ab"]
    sources.append(quote(server, "c", TRUTH))
    derived = {"ETH-BTC": ["ETH-USD", "BTC-USD"]}
    bounds = parse_bounds({"BTC-USD": {"sources": ["c"]}})
    prices, _, _ = await observe_all(*sources, pairs=["ETH-BTC"], derived=derived, bounds=bounds)
    assert prices["ETH-BTC"].sources == ("c",)


OWN = {"name": "a", "url": "https://own.example/{pair}", "path": ["p"]}


@pytest.mark.parametrize(
    ("sources", "warning"),
    [
        (["coinbase", "coinbase-exchange"], "coinbase and coinbase-exchange have the same provid"),
        ([OWN, OWN | {"name": "b", "volumePath": ["v"]}], "a and b have the same provider"),
        ([OWN, OWN | {"name": "b", "exclude": ["JUP"]}], "a and b have the same provider"),
        (["kraken", OWN | {"url": "https://api.kraken.com/{pair}"}], "kraken and a have the same"),
        ([OWN, OWN | {"name": "b", "path": ["q"]}], None),
        (["kraken", "binance"], "only kraken lists the conversion rate USDT-USD"),
        (["kraken", "bitstamp", "binance"], None),
    ],
)
def test_spec_warns_if_one_provider_counts_as_several(sources: list, warning: str | None) -> None:
    spec = parse_network(make_resource({"price": {"sources": sources}})).spec
    assert [warning in one for one in review_sources(spec).dependent] == [True] * bool(warning)


async def test_one_rate_quote_is_enough_to_skip_retrying_a_slow_source(
    server: CannedServer,
) -> None:
    async def silent(writer: asyncio.StreamWriter) -> None:
        await asyncio.Event().wait()

    slow = Source("slow", server.serve("/slow", silent), ("p",), exclude=("BTC",))
    dollars = quote(server, "dollars", TRUTH | {"USDT-USD": 1})
    sources = [dollars, *quote_tether(server, 1, "a", "b"), slow]
    _, requests, _ = await observe_all(*sources, pairs=["ETH-USD"], min_sources=3, timeout_s=0.2)
    assert requests["slow", "timeout"] == 1


async def test_single_price_source_is_not_used_for_other_pairs(server: CannedServer) -> None:
    fixed = Source(
        "fixed", server.serve("/fixed", make_response('{"p": 3000}')), ("p",), exclude=("SOL",)
    )
    dollars = quote(server, "dollars", TRUTH | {"USDT-USD": 0.96})
    sources = [fixed, dollars, *quote_tether(server, 0.96, "a")]
    prices, _, _ = await observe_all(*sources, pairs=["ETH-USD"], min_sources=3)
    assert prices["ETH-USD"].sources == ("a", "dollars", "fixed"), "its price is not a USDT rate"
    prices, _, answers = await observe_all(*sources, pairs=["ETH-USD", "BTC-USD"])
    assert {price.sources for price in prices.values()} == {("a", "dollars")}
    assert answers["fixed", "wrong_pair"] == 2


@pytest.mark.parametrize(
    ("path", "pairs", "is_ambiguous"),
    [
        ("price", "ETH-USD", False),
        ("price", "ETH-USD BTC-USD", True),
        ("price", "ETH-USD ETH-EUR", True),
        ("{base}", "ETH-USD BTC-USD", False),
        ("{base}", "ETH-USD ETH-EUR", True),
        ("{base}", "ETH-USD ETH-USDT", False),
        ("{quote_lower}", "ETH-USD ETH-EUR", False),
        ("{pair}", "ETH-USD BTC-EUR", False),
    ],
)
def test_source_that_cannot_distinguish_pairs_is_detected(
    path: str, pairs: str, is_ambiguous: bool
) -> None:
    source = Source("a", "http://a.example", (path,), quotes=(("USD", "USDT"),))
    assert source.is_ambiguous(pairs.split()) is is_ambiguous
    problem = find_coverage_problem(pairs.split(), [source, PRESETS["coinbase"]], {})
    assert (problem is not None and "the same price for different" in problem) is is_ambiguous


async def test_price_out_of_range_after_conversion_is_rejected(
    server: CannedServer,
) -> None:
    rials = quote(server, "rials", {"USDT-IRR": 1_100_000})
    other = quote(server, "other", {"BTC-USDT": 100_000}, quotes={"IRR": "USDT"})
    prices, _, _ = await observe_all(rials, other, pairs=["BTC-IRR"])
    assert (prices["BTC-IRR"].price, prices["BTC-IRR"].reason) == (0, "too_few_sources")
    assert "other: out_of_range" in prices["BTC-IRR"].detail


async def test_quote_in_the_requested_currency_needs_no_rate(server: CannedServer) -> None:
    source = quote(server, "a", {"ETH-EUR": 2_800, "ETH-USDT": 3_000}, quotes={"USD": "USDT"})
    prices, _, _ = await observe_all(source, pairs=["ETH-EUR", "ETH-USDT"])
    assert [price.price for price in prices.values()] == [2_800 * ONE, 3_000 * ONE]


@pytest.mark.parametrize(
    ("names", "pairs", "derived", "message"),
    [
        ("binance", ["ETH-USD"], {}, "USDT-USD rate; add one that does, such as coinbase or kr"),
        ("binance okx", ["BTC-USD", "ETH-USD"], {}, "binance quotes prices in USDT instead of USD"),
        ("binance okx", ["USDT-USD"], {}, "no source provides USDT-USD; add one"),
        ("binance", ["ETH-BTC"], {"ETH-BTC": ["ETH-USD", "BTC-USD"]}, "instead of USD"),
        ("binance", ["ETH-EUR", "ETH-USDT"], {}, None),
        ("binance kraken", ["ETH-USD"], {}, None),
        ("binance", ["ETH-USD"], {"USDT-USD": ["EUR-USDT", "EUR-USD"]}, "instead of USD"),
    ],
)
def test_missing_conversion_source_is_rejected_with_a_remedy(
    names: str, pairs: list[str], derived: dict[str, list[str]], message: str | None
) -> None:
    sources = [PRESETS[name] for name in names.split()]
    if message is None:
        assert find_coverage_problem(pairs, sources, derived) is None
        return
    with pytest.raises(ValueError, match=message):
        make_observer(*sources, pairs=pairs, derived=derived)


async def test_unconvertible_pair_does_not_affect_other_pairs(server: CannedServer) -> None:
    source = quote(server, "a", {"ETH-EUR": 2_800, "ETH-USDT": 3_000}, quotes={"USD": "USDT"})
    pairs = ["ETH-EUR", "ETH-USD"]
    assert find_coverage_problem(pairs, [source], {}), "PriceNetwork validation still reports it"
    observer = make_observer(source, pairs=pairs)
    euros, dollars = await observer.observe(pairs, 5)
    await observer.aclose()
    assert (euros.price, dollars.reason) == (2_800 * ONE, "no_rate")


async def test_conversion_rate_can_be_a_derived_pair(server: CannedServer) -> None:
    euros = quote(server, "euros", {"EUR-USD": 1.25, "USDT-EUR": 0.8})
    other = quote(server, "other", {"ETH-USDT": 3_000}, quotes={"USD": "USDT"})
    derived = {"USDT-USD": ["USDT-EUR", "EUR-USD"]}
    sources = replace(euros, exclude=("ETH",)), replace(other, exclude=("EUR",))
    prices, _, answers = await observe_all(*sources, pairs=["ETH-USD"], derived=derived)
    assert prices["ETH-USD"].price == 3_000 * ONE
    assert answers["other", "ok"] == 1


# --- derived pairs ---------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("pair", "derived", "price"),
    [
        ("ETH-BTC", {"ETH-BTC": ["ETH-USD", "BTC-USD"]}, ONE // 20),
        ("BTC-ETH", {"BTC-ETH": ["BTC-USD", "ETH-USD"]}, 20 * ONE),
        ("USD-ETH", {"USD-ETH": ["ETH-USD"]}, 333333333333333),
        ("ETH-EUR", {"ETH-EUR": ["ETH-USD", "USD-EUR"], "USD-EUR": ["EUR-USD"]}, 2_400 * ONE),
    ],
)
async def test_derived_pair_is_computed_from_its_components(
    server: CannedServer, pair: str, derived: dict[str, list[str]], price: int
) -> None:
    source = quote(server, "one", TRUTH | {"EUR-USD": 1.25})
    prices, _, _ = await observe_all(source, pairs=[pair, "ETH-USD"], derived=derived)
    assert (prices[pair].price, prices[pair].sources) == (price, ("one",))
    assert prices["ETH-USD"].price == 3_000 * ONE


async def test_derived_pair_fails_if_a_component_has_no_price(server: CannedServer) -> None:
    source = quote(server, "one", {"ETH-USD": 3_000, "BTC-USD": 0})
    derived = {"ETH-BTC": ["ETH-USD", "BTC-USD"]}
    prices, _, _ = await observe_all(source, pairs=["ETH-BTC"], derived=derived)
    assert (prices["ETH-BTC"].price, prices["ETH-BTC"].reason) == (0, "zero")
    expected = "component BTC-USD has no price: 0 of 1 required sources (one: zero"
    assert prices["ETH-BTC"].detail.startswith(expected)


@pytest.mark.parametrize(
    ("derived", "message"),
    [
        ({"A-B": ["A-C", "B-C"], "A-C": ["A-B", "B-C"]}, "dependency cycle: A-B → A-C → A-B"),
        ({"A-B": ["B-A"], "B-A": ["A-B"]}, "dependency cycle: A-B → B-A → A-B"),
        ({"A-B": ["A-B"]}, "dependency cycle: A-B → A-B"),
        ({"A-B": ["A-C", "D-C"]}, "A-B: cannot be derived from A-C and D-C; list pairs"),
        ({"A-B": ["C-B"]}, "A-B: cannot be derived from C-B"),
        ({"A-B": []}, "A-B: "),
    ],
)
def test_invalid_derivations_are_rejected(derived: dict[str, list[str]], message: str) -> None:
    with pytest.raises(ValueError, match=message):
        order_derived(derived)


@pytest.mark.parametrize(
    ("rate", "limits", "expected"),
    [
        (0.99, {}, 995),
        (1.01, {}, 1_005),
        (0.989, {}, 0),
        (0.91, {"outlierLimit": "5%"}, 955),
        (0.99, {"outlierLimit": "0.1%"}, 0),
    ],
)
async def test_two_rate_quotes_must_agree(server, rate, limits, expected) -> None:
    sources = [quote(server, name, {"USDT-USD": one}) for name, one in (("a", rate), ("b", 1))]
    sources.append(quote(server, "c", {"ETH-USDT": 1_000}, quotes={"USD": "USDT"}))
    bounds = parse_bounds({"USDT-USD": limits, "ETH-USD": {"sources": ["c"]}})
    prices, _, _ = await observe_all(*sources, pairs=["ETH-USD"], bounds=bounds)
    assert prices["ETH-USD"].price == expected * ONE
