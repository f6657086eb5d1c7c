"""The candle, pair and UDF routes of a node without a database."""

from __future__ import annotations

from collections.abc import AsyncIterator
from decimal import Decimal
from pathlib import Path

import jsonschema
import pytest

from gossip_price.api.openapi.document import make_components
from gossip_price.api.openapi.history import HISTORY_ENDPOINTS
from gossip_price.formats.responses.history import UdfError
from gossip_price.proofs.types import PRICE_MAX, SourcePrice
from gossip_price.readmodel.candles import RESOLUTIONS, window
from support.api.summary_node import SummaryNode, compute_candles, format_time, format_units
from support.protocol.networks import PRICE, START, make_network

BTC = "BTC-ETH"
ETH = "ETH-USD"
UNPRICED = "XRP-USD"
NETWORK = make_network(1, pairs=(BTC, ETH, UNPRICED))
POINTS = [(NETWORK.round(index), PRICE + index * 7 % 11) for index in range(40)]
#: BTC has a price only in the first round.
REPORTS = [
    NETWORK.signed(index, prices=(0 if index else 5, price, 0), observers=())
    for index, (_, price) in enumerate(POINTS)
]
END = START + 600


@pytest.fixture
async def node(tmp_path: Path) -> AsyncIterator[SummaryNode]:
    node = SummaryNode([NETWORK], tmp_path, None)
    yield node
    await node.aclose()


async def test_own_prices_are_charted_in_any_order_and_after_a_restart(node: SummaryNode) -> None:
    second = NETWORK.signed(0, prices=(0, 1, 0), observers=())
    node.settle(*REPORTS[20:], *REPORTS[:25], second)
    for _ in range(2):
        for name in RESOLUTIONS:
            body = await node.get("candles", pair=ETH, resolution=name)
            assert body["candles"] == compute_candles([*POINTS, (START, 1)], name)
            assert not body["complete"]
            assert "database is unavailable" in body["detail"]
        node.restart()


@pytest.mark.parametrize(("limit", "value"), [("REPORTS_MAX", 8), ("BYTES_MAX", 8 * 36)])
async def test_window_keeps_only_the_newest_reports(
    node: SummaryNode, monkeypatch: pytest.MonkeyPatch, limit: str, value: int
) -> None:
    monkeypatch.setattr(window, limit, value)
    node.settle(*REPORTS)
    assert (await node.get("pairs"))["pairs"][0]["time"] == format_time(START)
    for _ in range(2):
        body = await node.get("candles", pair=ETH, resolution="1m")
        assert body["candles"] == compute_candles(POINTS[-8:], "1m")
        node.restart()


async def test_pairs_have_the_latest_and_the_oldest_known_price(node: SummaryNode) -> None:
    assert {one["price"] for one in (await node.get("pairs"))["pairs"]} == {None}
    node.settle(*REPORTS)
    node.seen = (SourcePrice(ETH, PRICE, sources=("a", "b")), SourcePrice(UNPRICED, 0))
    for _ in range(2):
        btc, eth, unpriced = (await node.get("pairs"))["pairs"]
        assert eth == {
            "pair": ETH,
            "price": format_units(POINTS[-1][1]),
            "time": format_time(POINTS[-1][0]),
            "confidence": None,
            "previous": "2500",
            "previousTime": format_time(START),
            "sources": 2,
        }
        assert (btc["price"], btc["sources"]) == ("0.000000000000000005", None)
        assert unpriced == dict.fromkeys(eth) | {"pair": UNPRICED, "sources": 0}
        node.restart()
    node.wall_s = START + 86_400 + 1
    btc, eth, _ = (await node.get("pairs"))["pairs"]
    assert (btc["previous"], eth["previousTime"]) == (None, format_time(POINTS[1][0]))


async def test_confidence_needs_both_edges_from_the_round_of_the_price(tmp_path: Path) -> None:
    network = make_network(1, pairs=(ETH, f"{ETH}HIGH", f"{ETH}LOW"))
    node = SummaryNode([network], tmp_path, None)
    cases = {(50, 52, 47): format_units(3), (60, 61, 0): None, (70, 70, 70): "0"}
    for index, (prices, confidence) in enumerate(cases.items()):
        node.settle(network.signed(index, prices=prices, observers=()))
        for _ in range(2):
            assert [one["confidence"] for one in (await node.get("pairs"))["pairs"]] == [confidence]
            node.restart()
    await node.aclose()


@pytest.mark.parametrize(
    ("query", "parameter"),
    [
        ("resolution=1m", "pair"),
        ("pair=ETH-USD'--", "pair"),
        (f"pair={ETH}&resolution=2m", "resolution"),
        (f"pair={ETH}&limit=1001", "limit"),
        (f"pair={ETH}&from=2027-01-02T00:00:00Z&to=2027-01-01T00:00:00Z", "from"),
    ],
)
async def test_invalid_parameter_is_named(node: SummaryNode, query: str, parameter: str) -> None:
    response = await node.client.get(f"/api/v1/candles?{query}")
    assert (response.status_code, response.json()["parameter"]) == (400, parameter)


async def test_extreme_times_are_accepted(node: SummaryNode) -> None:
    node.settle(REPORTS[0])
    span = {"begin": "0001-01-02T00:00:00Z", "to": "9999-12-31T23:59:59Z"}
    for name in RESOLUTIONS:
        assert len((await node.get("candles", pair=ETH, resolution=name, **span))["candles"]) == 1


async def test_udf_serves_every_advertised_resolution(node: SummaryNode) -> None:
    node.settle(*REPORTS)
    advertised = (await node.get("udf/config"))["supported_resolutions"]
    names = [*zip(advertised, RESOLUTIONS, strict=True), ("D", "1d"), ("W", "1w"), ("M", "1M")]
    for theirs, ours in names:
        bars = await node.get(
            "udf/history", symbol=ETH, resolution=theirs, begin=-1, to=END, currencyCode="USD"
        )
        expected = compute_candles(POINTS, ours)
        assert [format_time(time) for time in bars["t"]] == [one["time"] for one in expected]
        for column in ("open", "high", "low", "close"):
            assert bars[column[0]] == [Decimal(one[column]) for one in expected]


async def test_udf_countback_overrides_from_and_to_is_exclusive(node: SummaryNode) -> None:
    node.settle(*REPORTS)
    query: dict[str, str | int] = {"symbol": ETH, "resolution": 1, "begin": END}
    bars = await node.get("udf/history", **query, to=START + 300, countback=2)
    assert bars["t"] == [START + 180, START + 240]
    assert len((await node.get("udf/history", **query, to=END, countback=5_000))["t"]) == 10
    ended = await node.get("udf/history", **query, to=START, countback=300)
    assert ended == {"s": "no_data", "complete": False}


@pytest.mark.parametrize(
    ("price", "decimals"),
    [(PRICE_MAX, 2), (PRICE, 2), (10**18, 5), (1234 * 10**10, 10), (1, 15), (0, 8)],
)
async def test_udf_pricescale_follows_the_price(
    node: SummaryNode, price: int, decimals: int
) -> None:
    node.settle(NETWORK.signed(prices=(1, price, 0), observers=()))
    symbol = await node.get("udf/symbols", symbol="GOSSIP-PRICE:eth-usd")
    assert (symbol["ticker"], symbol["pricescale"]) == (ETH, 10**decimals)


async def test_udf_search_ignores_separators_and_prefers_prefixes(node: SummaryNode) -> None:
    async def search(**parameters: str | int) -> list[str]:
        return [one["ticker"] for one in await node.get("udf/search", **parameters)]

    assert await search(query="ETH", type="", exchange="", limit=30) == [ETH, BTC]
    assert await search(query="eth/usd", type="crypto", exchange="gossip-price") == [ETH]
    assert await search(query="", limit=1) == [BTC]
    assert await search(query="ETH", type="stock") == await search(query=".*") == []


@pytest.mark.parametrize(
    ("path", "status", "message"),
    [
        ("symbols?symbol=AAPL", 404, "unknown_symbol"),
        ("symbols", 400, "symbol: missing"),
        ("search?limit=-1", 400, "limit: invalid"),
        (f"history?symbol={ETH}&resolution=2&from=0&to=1", 400, "resolution: invalid"),
        (f"history?symbol={ETH}&resolution=1&from=NaN&to=1", 400, "from: invalid"),
        (f"history?symbol={ETH}&resolution=1&from=2&to=1", 400, "from: later"),
        (f"history?symbol={ETH}&resolution=1&from=0&to=1", 503, "the database is unavailable"),
    ],
)
async def test_udf_errors_have_the_protocols_form(
    node: SummaryNode, path: str, status: int, message: str
) -> None:
    response = await node.client.get(f"/api/v1/udf/{path}")
    assert response.status_code == status
    assert response.json()["errmsg"].startswith(message)
    validate(response.json(), UdfError)


def validate(body: object, kind: object) -> None:
    """Validate `body` against the schema of a type, and forbid undeclared properties."""
    (reference,), schemas = make_components(kind)
    closed = {name: one | {"additionalProperties": False} for name, one in schemas.items()}
    jsonschema.validate(body, {**reference, "components": {"schemas": closed}})


async def test_responses_match_their_schemas(node: SummaryNode) -> None:
    node.settle(*REPORTS)
    values = {"pair": ETH, "symbol": ETH, "resolution": "60", "to": str(END)}
    for endpoint in HISTORY_ENDPOINTS:
        query = {one.name: values[one.name] for one in endpoint.parameters if one.required}
        query |= {"countback": "5"} if "to" in query else {}
        response = await node.client.get(endpoint.path, params=query)
        validate(response.json(), endpoint.response)
    assert await node.get("udf/time") == node.wall_s
