"""Old trades, empty or wide books and frozen rows. Named markets are as recorded on 2022-11-22."""

from __future__ import annotations

import json
from datetime import UTC, datetime
from decimal import Decimal
from pathlib import Path

import pytest

from gossip_price.adapters.sources.response import ParsedResponse
from gossip_price.markets.presets import PRESETS
from gossip_price.markets.price_bounds import parse_bounds
from gossip_price.network.bands import name_edges
from gossip_price.pricing.quotes import SourceError
from support.sources.exchanges import Exchanges
from support.sources.price_observer import NOW_S, ONE

VENUES = Path(__file__).parents[3] / "golden/venues"


@pytest.fixture
def exchanges(monkeypatch: pytest.MonkeyPatch) -> Exchanges:
    return Exchanges(monkeypatch)


def list_endpoints() -> list:
    """Return a sample response and its reading for every endpoint that has a book."""
    endpoints = []
    for name, source in PRESETS.items():
        table = (VENUES / f"{name}.json").read_text()
        found = {"all": (table, source.make_all_markets_request(["ETH-USD"]).readings[0])}
        if source.single:
            own = VENUES / f"{name}.single.json"
            body = own.read_text() if own.exists() else table
            found["single"] = body, source.expand("ETH-USD").readings[0]
        if source.stream:
            message = (VENUES / f"{name}.stream.jsonl").read_text().splitlines()[1]
            found["stream"] = message, source.stream.expand(source, "ETH-USD").reading
        endpoints += [
            pytest.param(body, reading, source.time_unit, id=f"{name} {kind}")
            for kind, (body, reading) in found.items()
            if reading.bid_path
        ]
    return endpoints


def put(value: object, path: tuple[str, ...], new: object) -> None:
    """Set the value at a source path in a parsed JSON document."""
    for name in path[0].split("|"):
        key, is_search, text = name.partition("=")
        if is_search:
            cells = [row[int(key)] if key.isdigit() else row.get(key) for row in value]
            place = cells.index(text) if text in cells else None
        else:
            place = int(name) if isinstance(value, list) else name if name in value else None
        if place is not None:
            return put(value[place], path[1:], new) if path[1:] else value.__setitem__(place, new)
    raise KeyError(path)


@pytest.mark.parametrize(("body", "reading", "unit"), list_endpoints())
def test_every_book_bounds_the_last_trade(body: str, reading, unit: str) -> None:
    def read(last: object, bid: object, ask: object) -> Decimal | str:
        value = json.loads(body)
        for path, new in ((reading.path, last), (reading.bid_path, bid), (reading.ask_path, ask)):
            put(value, path, new)
        try:
            return ParsedResponse(json.dumps(value).encode()).read_quote(reading, unit).price
        except SourceError as error:
            return error.reason

    assert [read(last, 100, 102) for last in (50, 101, 500)] == [100, 101, 102]
    assert read(101, 102, 100) == 101, "a slightly crossed book"
    assert [read(101, 100, ask) for ask in (200, 201)] == [101, "illiquid"]
    for empty in (0, "0.00000000", "", None):
        assert [read(101, empty, 102), read(101, 100, empty), read(101, empty, empty)] == [
            "illiquid"
        ] * 3


async def test_recorded_old_trade_is_limited_to_the_ask(exchanges: Exchanges) -> None:
    row = ["tSXXUSD", 0.15047, 664071, 0.15159, 43700, 0, 0, 0.5285, 12.27, 0.5285, 0.5285]
    seen = await exchanges.observe("bitfinex", [row], "SXX-USD", *name_edges("SXX-USD"))
    # The band reaches from the bid to the trade.
    assert [one.price * 100_000 / ONE for one in seen] == [15159, 15047, 52850]


async def test_recorded_wide_book_gives_no_price(exchanges: Exchanges) -> None:
    row = {"a": ["0.04437"], "b": ["0.04107"], "c": ["0.04656"]}
    (seen,) = await exchanges.observe("kraken", {"result": {"IDEXUSD": row}}, "IDEX-USD")
    assert seen.reason == "illiquid"
    assert "(0.04107, 0.04437) are 7.7% apart; the limit is 5% plus one tick" in seen.detail


@pytest.mark.parametrize(
    ("bid", "ask", "limits", "is_liquid"),
    [
        ("0.00011", "0.00012", {}, True),
        ("0.00011000", "0.00012000", {}, True),
        ("1.1e-4", "1.2e-4", {}, True),
        ("0.00005000", "0.00006000", {}, True),
        ("0.00000002", "0.00000003", {}, True),
        ("0.00011", "0.00013", {}, False),
        ("0.000111", "0.000121", {}, False),
        # Round orders in a dead market do not show the tick.
        ("0.00100000", "0.00200000", {}, False),
        ("0.1", "0.2", {}, False),
        ("11", "12", {}, False),
        ("2000", "3000", {}, False),
        ("11", "12", {"maxSpread": "10%"}, True),
        ("100", "101", {"maxSpread": "0.5%"}, False),
    ],
)
async def test_spread_limit_allows_for_one_tick(exchanges, bid, ask, limits, is_liquid) -> None:
    exchanges.reply = lambda _url: {"result": {"ETHUSD": {"a": [ask], "b": [bid], "c": [ask]}}}
    node = exchanges.start_node("kraken", bounds=parse_bounds({"ETH-USD": limits}))
    (seen,) = await node.observe(["ETH-USD"], 20)
    assert seen.reason == ("" if is_liquid else "illiquid")


async def test_null_sides_of_a_nested_book_are_empty(exchanges: Exchanges) -> None:
    tick = {"close": 3, "bid": None, "ask": []}
    body = {"ch": "market.ethusdt.detail.merged", "ts": NOW_S * 1_000, "tick": tick}
    (seen,) = await exchanges.observe("htx", body, "ETH-USDT")
    assert seen.reason == "illiquid"


async def test_gemini_row_without_daily_change_is_stale_unless_pegged(exchanges: Exchanges) -> None:
    rows = [("ETH", "1106.43", "-0.0255"), ("MIR", "0.2732", "0.0000"), ("GUSD", "1", "0.0000")]
    body = [{"pair": f"{a}USD", "price": b, "percentChange24h": c} for a, b, c in rows]
    seen = await exchanges.observe("gemini", body, "ETH-USD", "MIR-USD", "GUSD-USD")
    assert [one.reason for one in seen] == ["", "stale", ""]


async def test_upbit_price_is_as_old_as_its_trade(exchanges: Exchanges) -> None:
    times = {"timestamp": NOW_S * 1_000, "trade_timestamp": (NOW_S - 3_748) * 1_000}
    body = [{"market": "USDT-ETH", "trade_price": 1109.1, **times}]
    (seen,) = await exchanges.observe("upbit", body, "ETH-USDT")
    assert (seen.reason, "3748 s old" in seen.detail) == ("stale", True)


@pytest.mark.parametrize(("age_s", "reason"), [(180, ""), (181, "stale")])
async def test_aggregator_may_lag_by_its_cache_time(exchanges: Exchanges, age_s, reason) -> None:
    body = {"ethereum": {"usd": 2650, "last_updated_at": NOW_S - age_s}}
    assert (await exchanges.observe("coingecko", body, "ETH-USD"))[0].reason == reason


async def test_row_that_never_changes_under_a_current_timestamp_is_stale(
    exchanges: Exchanges,
) -> None:
    row = {"symbol": "ETHUSDT", "lastPrice": 3, "bidPrice": 3, "askPrice": 3.01, "volume": 9}
    exchanges.reply = lambda _url: row | {"closeTime": exchanges.clock.wall_ms}
    node = exchanges.start_node("mexc")
    reasons = []
    for round_ in range(9):
        row["volume"] += round_ == 8
        reasons += [one.reason for one in await node.observe(["ETH-USDT"], 20)]
        exchanges.advance(600)
    assert reasons == [""] * 7 + ["stale", ""]


def make_coinbase_table(other: int, _now_s: int) -> object:
    return {"data": {"currency": "USDC", "rates": {"USD": "1", "BTC": f"0.0000{other}"}}}


def make_gemini_table(other: int, now_s: int) -> object:
    rows = {"USDC": 1, "GUSD": 1, "BTC": other}
    return [{"pair": f"{base}USD", "price": price, "time": now_s} for base, price in rows.items()]


def make_flat_table(other: int, now_s: int) -> object:
    return {"USDC": 1, "BTC": other, "served": now_s}


def make_lower_table(other: int, now_s: int) -> object:
    return {"usdc": 1, "btc": other, "served": now_s}


FLAT = {"name": "own", "url": "https://own.example/", "path": ["{base}"], "staleAfter": "15m"}
CUSTOM = {"name": "own", "url": "https://own.example/", "path": ["pair={base}USD", "price"]}


@pytest.mark.parametrize(
    ("source", "make_table", "pairs", "fresh_rounds"),
    [
        ("coinbase", make_coinbase_table, ["USDC-USD"], 2),
        ({"name": "coinbase", "staleAfter": "5m"}, make_coinbase_table, ["USDC-USD"], 1),
        ("gemini", make_gemini_table, ["USDC-USD", "GUSD-USD"], 2),
        (CUSTOM | {"staleAfter": "30m"}, make_gemini_table, ["USDC-USD"], 4),
        (FLAT, make_flat_table, ["USDC-USD"], 2),
        (
            FLAT | {"path": ["{base_lower}"], "timePath": ["served"]},
            make_lower_table,
            ["USDC-USD"],
            2,
        ),
        (CUSTOM, make_gemini_table, ["USDC-USD"], 6),
    ],
)
async def test_table_is_stale_while_none_of_its_prices_changes(
    exchanges: Exchanges, source, make_table, pairs, fresh_rounds
) -> None:
    node = exchanges.start_node(source)
    reasons = []
    # The requested stablecoins never change. Another market does, after the first six rounds.
    for other in [11] * 6 + list(range(12, 18)):
        table = make_table(other, exchanges.clock.wall_ms // 1_000)
        exchanges.reply = lambda _url, table=table: table
        reasons.append({one.reason for one in await node.observe(pairs, 20)})
        exchanges.advance(600)
    assert reasons == [{""}] * fresh_rounds + [{"stale"}] * (6 - fresh_rounds) + [{""}] * 6


async def test_single_ticker_with_a_changing_book_is_no_frozen_table(exchanges: Exchanges) -> None:
    exchanges.reply = lambda _url: {"last": 1, "bid": 1, "ask": f"1.000{len(exchanges.urls)}"}
    node = exchanges.start_node("gemini")
    for _ in range(4):
        assert (await node.observe(["USDC-USD"], 20))[0].price == ONE
        exchanges.advance(600)


CUSTOM_TICKER = {"name": "own", "url": "https://own.example/{pair}", "timeUnit": "rfc3339"} | {
    "path": ["price"],
    **{f"{key}Path": [key] for key in ("bid", "ask", "time")},
}


@pytest.mark.parametrize(
    ("source", "moving"), [("coinbase-exchange", ""), (CUSTOM_TICKER, "stale")]
)
async def test_changing_book_keeps_only_the_preset_live_without_trades(exchanges, source, moving):
    node = exchanges.start_node(source)
    traded = datetime.fromtimestamp(NOW_S - 90, UTC).isoformat()
    ticker = {"price": "100", "ask": "100.1", "volume": "9", "time": traded}
    exchanges.reply = lambda _url: ticker if ticker["bid"] else (403, "")
    for after_s, bid, reason in (
        (0, "99.9", "stale"),
        (5, "99.90", "stale"),
        (5, "99.8", moving),
        (60, "99.8", moving),
        (1, "99.8", "stale"),
        (600, "99.9", moving),
        (600, "99.9", "stale"),
        (5, None, "http_4xx"),
        (5, "99.8", moving),
        (600, None, "http_4xx"),
        (5, "99.7", "stale"),
    ):
        exchanges.advance(after_s)
        ticker["bid"] = bid
        assert (await node.observe(["ETH-USD"], 20))[0].reason == reason


async def test_polled_wide_book_is_requested_again(exchanges):
    node = exchanges.start_node({"name": "kraken", "pollInterval": "1m"})
    row = {"b": ["100"], "c": ["100"]}
    exchanges.reply = lambda _url: {"result": {"IDEXUSD": row}}
    for ask, reason in (("110", "illiquid"), ("101", "")):
        row["a"] = [ask]
        assert (await node.observe(["IDEX-USD"], 20))[0].reason == reason
        exchanges.advance(5)
