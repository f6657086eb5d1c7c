"""The edges that a member observes for a band, from local HTTP sources."""

from __future__ import annotations

import json
import logging
import random
from dataclasses import replace
from decimal import Decimal

import pytest

from gossip_price.core.observations import compute_price
from gossip_price.markets.plan import Plan
from gossip_price.markets.price_bounds import (
    find_bounds_problems,
    format_bounds,
    list_quote_limits,
    parse_bounds,
)
from gossip_price.markets.price_policy import PriceBounds
from gossip_price.markets.source_mapping import DERIVED_MAX
from gossip_price.markets.sources import Source
from gossip_price.network.bands import name_edges
from gossip_price.pricing.band import observe_edges
from gossip_price.pricing.combining import Combination
from gossip_price.pricing.quotes import Quote
from gossip_price.proofs.types import PRICE_MAX
from support.sources.canned_server import CannedServer, ManualClock, make_response
from support.sources.price_observer import NOW_S, ONE, PAIR, at, make_observer, observe_all, priced

BANDED = (PAIR, *name_edges(PAIR))
PATHS = {f"{name}_path": ("{pair}", name) for name in ("bid", "ask", "volume", "time")}


@pytest.fixture
async def server():
    async with CannedServer.start() as started:
        yield started


def make_ticker(text: object) -> dict:
    """Return a ticker from "last" or "bid last ask", followed by an optional volume and age."""
    values = str(text).split()
    if len(values) == 1:
        return {"last": values[0], "time": NOW_S}
    ticker = dict(zip(("bid", "last", "ask", "volume", "age"), values, strict=False))
    return ticker | {"time": NOW_S - int(ticker.get("age", 0))}


def serve(server, name: str, markets: object, **fields) -> Source:
    markets = markets if isinstance(markets, dict) else {PAIR: markets}
    body = json.dumps({market: make_ticker(one) for market, one in markets.items()})
    url = server.serve(f"/{name}", make_response(body))
    return Source(name, url, ("{pair}", "last"), **PATHS | fields)


async def observe_band(*sources, pair=PAIR, limits=None, **options) -> str:
    """Return the low edge, the price and the high edge."""
    low, high = name_edges(pair)
    bounds = parse_bounds({pair: limits} if limits else {})
    seen, _, _ = await observe_all(*sources, pairs=[low, pair, high], bounds=bounds, **options)
    return " ".join(f"{Decimal(one.price) / ONE:f}" for one in seen.values())


@pytest.mark.parametrize(
    ("tickers", "limits", "expected"),
    [
        # The floor applies to each side.
        ([100], None, "99.95 100 100.05"),
        ([100], {"bandFloor": "2%"}, "98 100 102"),
        ([100, 100, 103], {"bandFloor": "2%"}, "98 100 103"),
        # The quartiles, by the number of sources.
        (["99 100 102"], None, "99 100 102"),
        (["98 99 100", "100 101 102"], None, "99 100 101"),
        ([80, 100, 900], None, "80 100 900"),
        (["79 80 81", "99 100 101", "119 120 121"], None, "81 100 119"),
        ([98, 99, 101, 900], None, "99 100 101"),
        ([1, 99, 100, 102, 103], None, "99 100 102"),
        ([1, 2, 98, 99, 101, 102, 800, 900], None, "98 100 102"),
        # A source without a book weighs as much as one with a book.
        ([90, "99 100 101", "99 100 101"], None, "90 100 100.05"),
        # The price is limited to the book, but the last trade is not.
        (["99 90 101"], None, "90 99 101"),
        # Quotes that are rejected for their price or spread count.
        ([80, 100, 102], {"dropOutliers": True}, "80 101 102"),
        ([80, 100, 120], {"minPrice": 99, "maxPrice": 101}, "80 100 120"),
        ([80, 100], {"minPrice": 99, "minSources": 1}, "80 100 100.05"),
        ([100, 100, "50 60 70"], None, "70 100 100.05"),
        # Dead markets do not, whatever their spread. Their loss raises the floor.
        ([100, 100, "59 60 61 9"], {"minVolume": 10}, "99.5 100 100.5"),
        ([100, 100, "50 60 70 9"], {"minVolume": 10}, "99.5 100 100.5"),
        ([100, 100, "0 60 70"], None, "99.5 100 100.5"),
        ([100, 100, "50 60 70 0"], None, "99.5 100 100.5"),
        ([100, 100, "59 60 61 9 61"], None, "99.5 100 100.5"),
        ([100, 100, "50 60 70 9 61"], None, "99.5 100 100.5"),
        # Among three or more markets, a wide book counts towards the price too.
        ([100, 100, 60, "58 60 62", "58 60 62"], None, "59.97 60 100"),
        ([100, 60, "40 60 80"], None, "59.97 60 100"),
        ([100, 60, "40 60 81"], None, "0 0 0"),
        ([100, 60, "58 60 62"], {"maxSpread": "5%"}, "0 0 0"),
        ([100, "97 101 105"], {"minSources": 1}, "99.95 100 101"),
        # No price, no band.
        ([80, 120], None, "0 0 0"),
        (["50 60 70"], None, "0 0 0"),
        ([100], {"maxPrice": 99}, "0 0 0"),
    ],
)
async def test_edges(server, tickers, limits, expected):
    sources = [serve(server, f"s{place}", one) for place, one in enumerate(tickers)]
    assert await observe_band(*sources, limits=limits) == expected


async def test_volume_moves_the_price_but_not_the_quartiles(server):
    tickers = ["98 98 98 1", "99 99 99 1", "100 100 100 1", "101 101 101 1", "104 104 104 50"]
    sources = [serve(server, f"s{place}", one) for place, one in enumerate(tickers)]
    assert await observe_band(*sources, is_weighted=True) == "99 104 104.052"


async def test_wide_book_stops_counting_once_it_is_frozen(server):
    clock = ManualClock(NOW_S * 1_000)
    sources = serve(server, "a", 100), serve(server, "b", 100), serve(server, "c", "50 60 70")
    observer = make_observer(*sources, clock=clock)
    assert (await observer.observe(BANDED, 20))[1].price == 70 * ONE
    clock.mono_ms += 3_600_001
    assert (await observer.observe(BANDED, 20))[1].price == 995 * ONE // 10
    await observer.aclose()


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({"scale": Decimal(10)}, "800 1000 1250"),
        ({"inverted": True}, "0.008 0.01 0.0125"),
        ({"inverted": True, "scale": Decimal(10)}, "0.08 0.1 0.125"),
    ],
)
async def test_book_is_scaled_and_inverted_like_the_price(server, fields, expected):
    source = serve(server, "a", "80 100 125", **fields)
    assert await observe_band(source, limits={"maxSpread": "50%"}) == expected


async def test_inverted_book_is_not_mirrored(server):
    source = serve(server, "a", "80 200 100", inverted=True)
    assert await observe_band(source, limits={"maxSpread": "50%"}) == "0.005 0.01 0.0125"


@pytest.mark.parametrize(("ticker", "low"), [("179 180 181", "90.5"), ("100 120 140", "70")])
async def test_book_is_converted_like_the_price(server, ticker, low):
    dollars = [serve(server, name, {PAIR: 100, "USDT-USD": "0.5"}) for name in "ab"]
    tether = serve(server, "c", {"ETH-USDT": ticker}, quotes=(("USD", "USDT"),))
    assert await observe_band(*dollars, tether) == f"{low} 100 100.05"


@pytest.mark.parametrize(
    ("pair", "limits", "expected"),
    [
        ("USD-ETH", None, "0.008 0.01 0.0125"),
        ("USD-ETH", {"bandFloor": "22%"}, "0.0078 0.01 0.0125"),
        ("ETH-BTC", None, "0.16 0.25 0.625"),
        ("BTC-ETH", None, "1.6 4 6.25"),
    ],
)
async def test_derived_band_spans_the_ranges_of_its_components(server, pair, limits, expected):
    prices = (80, 200), (100, 400), (125, 500)
    sources = [serve(server, f"s{eth}", {PAIR: eth, "BTC-USD": btc}) for eth, btc in prices]
    derived = {"USD-ETH": [PAIR], "ETH-BTC": [PAIR, "BTC-USD"], "BTC-ETH": ["ETH-BTC"]}
    assert await observe_band(*sources, pair=pair, limits=limits, derived=derived) == expected


async def test_band_follows_the_longest_chain_of_derived_pairs(server):
    # Each pair is the one before it, converted at a rate of 1.
    derived = {f"A{n}-USD": [f"A{n}-A{n - 1}", f"A{n - 1}-USD"] for n in range(1, DERIVED_MAX + 1)}
    rates = {parts[0]: 1 for parts in derived.values()}
    sources = [serve(server, f"s{one}", rates | {"A0-USD": one}) for one in (80, 100, 125)]
    assert await observe_band(*sources, pair=[*derived][-1], derived=derived) == "80 100 125"


async def test_component_without_a_price_takes_only_its_own_bands(server):
    pairs = (*BANDED, "ETH-BTC", *name_edges("ETH-BTC"))
    derived = {"ETH-BTC": [PAIR, "BTC-USD"]}
    seen, _, _ = await observe_all(serve(server, "a", 100), pairs=pairs, derived=derived)
    assert [bool(one.price) for one in seen.values()] == 3 * [True] + 3 * [False]


async def test_edges_are_neither_requested_nor_reported(server, caplog):
    caplog.set_level(logging.INFO)
    paths = ["/each/ETH-USD", "/bulk?ids=ETH-USD", "/fixed", "/down"]
    for path in paths[:3]:
        server.serve(path, make_response('{"price": 100, "ETH-USD": 100}'))
    sources = (
        Source("each", server.url + "/each/{pair}", ("price",)),
        Source("bulk", server.url + "/bulk?ids={pairs}", ("{pair}",), each="{pair}"),
        Source("fixed", server.url + "/fixed", ("price",), exclude=("BTC",)),
        replace(at(server, "down", make_response("", status="451 Unavailable")), path=("{pair}",)),
    )
    observer = make_observer(*sources, pairs=BANDED, min_sources=3)
    for observe in (observer.probe, observer.observe):
        seen = await observe(BANDED, 20)
        assert [one.price * 100 // ONE for one in seen] == [10000, 9995, 10005]
    await observer.aclose()
    assert sorted(head.split(" ")[1] for head in server.heads) == sorted(2 * paths)
    shown = (*observer.seen, *observer.list_outcomes(), *observer.describe())
    assert {one.pair for one in shown} == {PAIR}
    assert sum(observer.get_counters().answers.values()) == 2 * len(sources)
    logged = str([vars(record) for record in caplog.records])
    assert "source_failing" in logged
    assert not any(edge in logged for edge in name_edges(PAIR))


async def test_pair_that_only_looks_like_an_edge_is_requested(server):
    markets = {PAIR: 100, "ETH-FLOW": 7, "ETH-USDLOW": 8}
    seen, _, _ = await observe_all(serve(server, "a", markets), pairs=list(markets))
    assert {pair: one.price // ONE for pair, one in seen.items()} == markets


async def test_third_source_is_retried_although_two_agree(server):
    flaky = at(server, "c", make_response("", status="503 Busy"), priced("80"))
    sources = at(server, "a", priced("100")), at(server, "b", priced("100")), flaky
    assert await observe_band(*sources) == "80 100 100.05"


@pytest.mark.parametrize("is_weighted", [False, True])
async def test_converted_band_equals_that_of_a_derived_pair(server, is_weighted):
    dollars = [serve(server, f"usd{one}", {"USDT-USD": one / 100}) for one in (91, 95, 99)]
    tickers = [*4 * ["100 100 100 1"], "104 104 104 50"]
    plain = [serve(server, f"t{at}", {"ETH-USDT": one}) for at, one in enumerate(tickers)]
    tethers = [replace(one, quotes=(("USD", "USDT"),)) for one in plain]
    options = {"is_weighted": is_weighted, "min_sources": 3}
    expected = "91 98.8 102.96" if is_weighted else "91 95 99"
    assert await observe_band(*dollars, *tethers, **options) == expected
    derived = {PAIR: ["ETH-USDT", "USDT-USD"]}
    assert await observe_band(*dollars, *plain, derived=derived, **options) == expected


@pytest.mark.slow
@pytest.mark.parametrize(("deviation_bp", "floor_bp"), [(4, 5), (20, 10), (100, 50), (500, 100)])
@pytest.mark.parametrize("lost", ["ETH-USDT", "USDT-USD", "ETH-USDT USDT-USD"])
@pytest.mark.parametrize("is_derived", [False, True])
async def test_members_that_lost_sources_widen_the_band_and_still_agree(
    server, deviation_bp, floor_bp, lost, is_derived
):
    async def observe(dead, **limits):
        sources = [
            serve(
                server,
                f"{market[0].lower()}{place}",
                {market: f"1 1 1 {0 if place == 2 and market in dead else 9}"},
                quotes=(("USD", "USDT"),) * (market == "ETH-USDT" and not is_derived),
            )
            for market in ("ETH-USDT", "USDT-USD")
            for place in range(3)
        ]
        derived = {PAIR: ["ETH-USDT", "USDT-USD"]} if is_derived else {}
        observer = make_observer(*sources, derived=derived, bounds=parse_bounds({PAIR: limits}))
        seen = await observer.observe(BANDED, 20, 40, deviation_bp)
        await observer.aclose()
        return [one.price for one in seen]

    def expect(bp):
        return [ONE, ONE - bp * 10**14, ONE + bp * 10**14]

    assert await observe("") == expect(5)
    assert await observe(lost) == expect(floor_bp)
    assert await observe(lost, bandFloor=7) == expect(7)
    for whole, degraded in zip(expect(5), expect(floor_bp), strict=True):
        assert compute_price([whole, degraded, degraded], 3, deviation_bp)
        assert compute_price([whole, whole, degraded], 3, deviation_bp)


@pytest.mark.parametrize("ticker", ["0.77 0.8 0.83", "0 0.8 0.8", "0.8 0.8 0.8 9 61"])
async def test_delisting_after_a_wide_or_dead_market_does_not_leave_the_rate_to_one(server, ticker):
    others = {f"C{number}-USD": 1 for number in range(20)}
    sources = [serve(server, name, {"ETH-USDT": 125}, quotes=(("USD", "USDT"),)) for name in "ab"]
    sources += serve(server, "stuck", {"USDT-USD": 1}), serve(server, "c", {"USDT-USD": ticker})
    observer = make_observer(*sources, min_sources=2)
    for _ in range(2):
        assert (await observer.observe([PAIR], 20))[0].price == 0
        serve(server, "c", others)
    await observer.aclose()


async def test_source_raises_the_floor_whenever_it_lacks_the_pair(server):
    both = {PAIR: 1, "BTC-USD": 1}
    other = {"BTC-USD": 1}
    observer = make_observer(*(serve(server, name, both) for name in "abc"))
    for markets, floor_bp in ((other, 50), (both, 5), (other, 50)):
        serve(server, "c", markets)
        seen = await observer.observe((*BANDED, "BTC-USD"), 20)
        assert seen[1].price == ONE - floor_bp * 10**14
    await observer.aclose()


def find_edges(quotes: list[Quote], bounds: PriceBounds, *, is_weighted: bool = False) -> tuple:
    results = {str(place): {PAIR: one} for place, one in enumerate(quotes)}
    sources = [Source(name, f"http://localhost/{name}", ("p",)) for name in results]
    plan = Plan(BANDED, sources, {}, 1, {PAIR: bounds})
    prices = Combination(plan, results, is_weighted=is_weighted)
    low, high = observe_edges(prices, 100).values()
    return low.price, prices.aggregated[PAIR].seen.price, high.price


@pytest.mark.parametrize(
    ("units", "floor_bp", "expected"),
    [
        (["1"], 1, (1, 1, 2)),
        (["10001"], 1, (9999, 10001, 10003)),
        (["90.9", "100", "110.1"], 1, (90, 100, 111)),
        (["500"], 10_000, (1, 500, 1000)),
        ([PRICE_MAX], 10_000, (1, PRICE_MAX, PRICE_MAX)),
    ],
)
def test_edges_round_outwards_within_the_price_range(units, floor_bp, expected):
    quotes = [Quote(Decimal(f"{one}e-18")) for one in units]
    assert find_edges(quotes, PriceBounds(band_floor=floor_bp)) == expected


def test_edges_enclose_the_price_and_one_wild_source_of_five_cannot_move_them_out():
    rng = random.Random(0)  # noqa: S311 - the cases must be reproducible

    def draw(centre: int) -> Quote:
        bid, last, ask = (Decimal(centre + rng.randint(-50, 50)) for _ in range(3))
        bid, ask = sorted((bid, ask))
        book = rng.choice([None, (bid, ask)])
        return Quote(min(max(last, bid), ask), None, Decimal(rng.randint(1, 99)), book, last)

    for _ in range(300):
        honest = [draw(rng.randint(2_900, 3_100)) for _ in range(rng.randint(4, 9))]
        wild = draw(rng.choice([51, 2_000, 4_000, 10**9]))
        bounds = PriceBounds(drop_outliers=rng.random() < 0.5, band_floor=rng.choice([1, 5, 300]))
        low, price, high = find_edges([*honest, wild], bounds, is_weighted=rng.random() < 0.5)
        margin = price * bounds.band_floor // 10_000
        values = [
            int(value) * ONE
            for one in honest
            for value in ((*one.book, one.last) if one.book else (one.price,))
        ]
        assert min(*values, price - margin) <= low <= price - margin < price
        assert max(*values, price + margin) >= high >= price + margin


def test_floor_is_a_new_setting_that_derived_pairs_take():
    bounds = parse_bounds({"USD-ETH": {"bandFloor": 25}})
    assert format_bounds(bounds) == '{"USD-ETH": {"bandFloor": "0.25%"}}'
    assert list_quote_limits(bounds["USD-ETH"]) == ["bandFloor"]
    assert bounds["USD-ETH"].price_only == PriceBounds(band_floor=25)
    assert not list(find_bounds_problems(bounds, (), {"USD-ETH": [PAIR]}))
    with pytest.raises(ValueError, match=r"bandFloor.*0\.01% to 100%"):
        parse_bounds({PAIR: {"bandFloor": 0}})
