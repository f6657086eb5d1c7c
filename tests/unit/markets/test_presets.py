"""Each preset, tested against the response format that its exchange documents."""

from __future__ import annotations

import dataclasses
import json
import re
from contextlib import aclosing
from decimal import Decimal
from pathlib import Path
from typing import NamedTuple
from urllib.parse import urlsplit

import pytest
import yaml
from msgspec.structs import replace

from gossip_price.adapters.http_body import BODY_BYTES_MAX
from gossip_price.adapters.sources.response import ParsedResponse
from gossip_price.markets.presets import PRESETS, _add_symbols
from gossip_price.markets.source_mapping import parse_source
from gossip_price.markets.sources import Reading, Single, Source
from gossip_price.pricing.quotes import Quote, SourceError
from gossip_price.spec.parse import make_resource, parse_network
from support.sources.canned_server import CannedServer, ManualClock, make_response
from support.sources.price_observer import make_observer

VENUES = Path(__file__).parents[2] / "golden/venues"
PAGE = Path(__file__).parents[3] / "docs/run/sources.md"


class Venue(NamedTuple):
    """The expected values for `pair` in a sample response, and the exchange's market count."""

    pair: str
    price: str
    time_ms: int | None
    volume: str | None
    markets: int


KNOWN = {
    "coinbase": Venue("ETH-USD", "2935.02825", None, None, 600),
    # The last trade, 2430.58, is below the bid.
    "kraken": Venue("ETH-USD", "2431.37", None, "8896.96086304", 1_200),
    "binance": Venue("ETH-USD", "3803.42", 1753787874013, "543817.6692", 3_600),
    "bitstamp": Venue("ETH-USD", "1843.7", 1686068944000, "4410.172", 300),
    "okx": Venue("ETH-USD", "2755.12", 1621440583784, "1204817.332181", 1_300),
    "bybit": Venue("ETH-USD", "1523.74", 1673859087947, "92144.61025", 700),
    "bitget": Venue("ETH-USD", "2014.55", 1700532903261, "120466.8811", 900),
    "gate": Venue("ETH-USD", "2401.33", None, "81288.4122", 2_800),
    "mexc": Venue("ETH-USD", "3812.44", 1641349582808, "20417.09181", 3_000),
    "htx": Venue("ETH-USD", "3225.58", 1629789355531, "34820.118", 800),
    "kucoin": Venue("ETH-USD", "2618.9", 1729173207043, "33175.3120018", 1_400),
    "cryptocom": Venue("ETH-USD", "1893.55", 1687403045415, "11427.5083", 1_000),
    "upbit": Venue("ETH-KRW", "151250.0", 1542883543096, "88112.7140021", 750),
    "bitfinex": Venue("ETH-USD", "223.43", None, "90122.18850301", 400),
    "gemini": Venue("ETH-USD", "257.54", None, None, 450),
    "coinbase-exchange": Venue("ETH-USD", "2650.32", 1790680413012, "88412.50317702", 1),
    "coingecko": Venue("ETH-USD", "2650.3184467", 1790680380000, None, 140),
    "coinmarketcap": Venue("ETH-USD", "2650.3184467", 1790680380000, None, 140),
}


def read(name: str, pair: str) -> Quote:
    source = PRESETS[name]
    if source.invertible:  # one request for USD returns all USD prices
        reading = source.plan([pair, "BTC-USD", "SOL-USD"])[0].readings[0]
    else:
        (reading,) = source.make_all_markets_request([pair]).readings
    return parse((VENUES / f"{name}.json").read_bytes(), reading, source)


def parse(body: bytes, reading: Reading, source: Source) -> Quote:
    """Return the quote without its book, after checking that a declared book was found."""
    quote = ParsedResponse(body).read_quote(reading, source.time_unit)
    assert (quote.book is not None) == bool(reading.bid_path)
    return replace(quote, book=None, last=None)


def test_exchange_without_a_symbol_table_is_refused_with_the_fix() -> None:
    with pytest.raises(LookupError, match=r"add 'acme' to ALIASES in markets/preset_symbols\.py"):
        _add_symbols(PRESETS["okx"], "acme")


@pytest.mark.parametrize("name", PRESETS)
def test_preset_parses_the_documented_response(name: str) -> None:
    assert name in KNOWN, "add a sample to tests/golden/venues, and its values to KNOWN"
    venue = KNOWN[name]
    volume = Decimal(venue.volume) if venue.volume else None
    assert read(name, venue.pair) == Quote(Decimal(venue.price), venue.time_ms, volume)


@pytest.mark.parametrize("name", [name for name, source in PRESETS.items() if source.single])
def test_single_pair_endpoint_matches_the_all_markets_response(name: str) -> None:
    source = PRESETS[name]
    pair = KNOWN[name].pair
    url, (reading,) = source.expand(pair)
    assert "eth" in url.lower()
    assert urlsplit(url).netloc == urlsplit(source.url).netloc
    own = VENUES / f"{name}.single.json"
    body = (own if own.exists() else VENUES / f"{name}.json").read_bytes()
    expected = read(name, pair)
    if name == "gemini":  # only its single ticker has a volume
        expected = replace(expected, volume=Decimal("2210.5"))
    assert parse(body, reading, source) == expected


@pytest.mark.parametrize("name", [name for name, source in PRESETS.items() if source.stream])
def test_stream_message_matches_the_http_response(name: str) -> None:
    source = PRESETS[name]
    assert source.stream is not None
    sent, received = (VENUES / f"{name}.stream.jsonl").read_bytes().splitlines()
    message, market, reading = source.stream.expand(source, "ETH-USD")
    assert json.loads(message) == json.loads(sent)
    assert ParsedResponse(received).find_text(source.stream.market_path) == market
    streamed = parse(received, reading, source)
    requested = read(name, "ETH-USD")
    assert streamed.time_ms == (requested.time_ms or 1790680413012)  # Kraken dates only its stream
    assert (streamed.price, streamed.volume) == (requested.price, requested.volume)


@pytest.mark.parametrize(("pair", "market"), [("BTC-USD", "BTC/USD"), ("LUNA-USD", "LUNA2/USD")])
def test_stream_may_use_different_symbols_than_its_source(pair: str, market: str) -> None:
    kraken = PRESETS["kraken"]
    assert kraken.stream is not None
    assert kraken.stream.expand(kraken, pair).market == market


@pytest.mark.parametrize(
    "refusal",
    [
        make_response('{"msg": "invalid symbol"}', status="400 Bad Request"),
        make_response('{"code": "51001", "data": []}'),
        make_response('{"data": {"symbol": "NOPE-USD", "last": null}}'),
    ],
    ids=["status", "words", "null"],
)
async def test_rejected_pair_is_looked_up_in_all_markets_only_twice(refusal: bytes) -> None:
    markets = json.dumps({f"C{number}-USD": "1" for number in range(20)})
    async with CannedServer.start() as server:
        server.serve("/NOPE-USD", refusal)
        single = Single(server.url + "/{pair}", ("data", "last"))
        url = server.serve("/all", make_response(markets))
        async with aclosing(make_observer(Source("venue", url, ("{pair}",), single=single))) as it:
            await it.observe(["NOPE-USD"], 20)
            await it.observe(["NOPE-USD"], 20)
            (seen,) = await it.observe(["NOPE-USD"], 20)
            server.serve("/NOPE-USD", make_response('{"data": {"last": 2}}'))
            (listed,) = await it.observe(["NOPE-USD"], 20)
    assert (seen.reason, server.count("/all"), listed.price) == ("unlisted", 2, 2 * 10**18)


async def test_failing_source_backs_off_to_one_all_markets_request_per_minute() -> None:
    refusal = make_response("", status="403 Forbidden")
    clock = ManualClock(0)
    async with CannedServer.start() as server:
        single = Single(server.serve("/one", refusal))
        source = Source("venue", server.serve("/all", refusal), ("{pair}",), single=single)
        async with aclosing(make_observer(source, clock=clock)) as observer:
            searches = []
            for _ in range(30):
                await observer.observe(["ETH-USD"], 20)
                searches.append(server.count("/all"))
                clock.mono_ms += 15_000
    assert (server.count("/one"), searches[1], searches[-1] - searches[-13]) == (30, 2, 3)


#: Coinbase Exchange needs one request per pair, and the others can return many pairs.
BATCHING = [name for name in PRESETS if name != "coinbase-exchange"]


@pytest.mark.parametrize("name", BATCHING)
def test_pair_missing_from_the_response_is_unlisted(name: str) -> None:
    with pytest.raises(SourceError) as caught:
        read(name, "NOPE-USD")
    assert caught.value.reason == "unlisted"


@pytest.mark.parametrize("name", PRESETS)
def test_all_markets_response_is_below_half_the_size_limit(name: str) -> None:
    lines = (VENUES / f"{name}.json").read_text().splitlines()
    longest = 40 if name == "coinbase" else max(map(len, lines))
    assert longest * KNOWN[name].markets < BODY_BYTES_MAX / 2


COINBASE = "https://api.coinbase.com/v2/exchange-rates?currency="
KRAKEN = "https://api.kraken.com/0/public/Ticker"
BINANCE = "https://data-api.binance.vision/api/v3/ticker/24hr"
BITSTAMP = "https://www.bitstamp.net/api/v2/ticker/"
UPBIT = "https://api.upbit.com/v1/ticker/all?quote_currencies="


@pytest.mark.parametrize(
    ("name", "pairs", "urls"),
    [
        ("coinbase", "BTC-EUR", [COINBASE + "BTC"]),
        ("coinbase", "BTC-USD ETH-USD SOL-USD", [COINBASE + "USD"]),
        ("coinbase", "ETH-BTC ETH-EUR ETH-USD", [COINBASE + "ETH"]),
        ("coinbase", "BTC-EUR BTC-USD ETH-USD SOL-USD", [COINBASE + "USD", COINBASE + "BTC"]),
        ("kraken", "BTC-EUR", [KRAKEN + "?pair=XBTEUR"]),
        ("kraken", "BTC-EUR DOGE-USD", [KRAKEN + "?pair=XBTEUR,XDGUSD"]),
        ("binance", "BTC-EUR", [BINANCE + "?symbols=%5B%22BTCEUR%22%5D"]),
        ("binance", "BTC-EUR ETH-USD", [BINANCE + "?symbols=%5B%22BTCEUR%22,%22ETHUSDT%22%5D"]),
        ("binance", "ETH-USD ETH-USDT", [BINANCE + "?symbols=%5B%22ETHUSDT%22%5D"]),
        ("bitstamp", "BTC-EUR", [BITSTAMP + "btceur/"]),
        ("bitstamp", "BTC-EUR ETH-USD", [BITSTAMP]),
        ("upbit", "BTC-KRW ETH-KRW ETH-USD", [UPBIT + "KRW", UPBIT + "USDT"]),
    ],
)
def test_preset_uses_as_few_requests_as_its_exchange_allows(
    name: str, pairs: str, urls: list[str]
) -> None:
    requests = PRESETS[name].plan(pairs.split())
    assert [request.url for request in requests] == urls
    requested = [reading.pair for request in requests for reading in request.readings]
    assert sorted(requested) == pairs.split()


#: These presets need one request per quote currency.
PER_QUOTE = {"coinbase", "upbit"}


@pytest.mark.parametrize("name", ["kraken", "binance"])
def test_more_pairs_than_fit_in_a_url_use_the_all_markets_request(name: str) -> None:
    (request,) = PRESETS[name].plan([f"C{number:03}-USD" for number in range(600)])
    assert (urlsplit(request.url).query, len(request.readings)) == ("", 600)


@pytest.mark.parametrize("name", BATCHING)
def test_two_hundred_pairs_need_one_request(name: str) -> None:
    pairs = [f"C{number:03}-USD" for number in range(200)]
    (request,) = PRESETS[name].plan(pairs)
    assert len(request.url) < 8_000, "exceeds the usual URL length limit"
    mixed = [*pairs[:100], *(pair.replace("USD", "BTC") for pair in pairs[100:])]
    assert len(PRESETS[name].plan(mixed)) == (2 if name in PER_QUOTE else 1)


def test_no_preset_treats_usdt_as_usd() -> None:
    for source in PRESETS.values():
        assert "USD" not in dict(source.aliases)
        assert source.find_rate("ETH-USD") in ("", "USDT-USD")


@pytest.mark.parametrize(
    ("name", "pair", "market"),
    [
        ("kraken", "LUNC-USD", "LUNAUSD"),
        ("kraken", "LUNA-USD", "LUNA2USD"),
        ("bitfinex", "USDT-USD", "tUSTUSD"),
        ("bitfinex", "DOGE-USD", "tDOGE:USD"),
        ("mexc", "GAS-USD", "GASNEOUSDT"),
    ],
)
def test_currency_is_looked_up_by_the_exchange_symbol(name: str, pair: str, market: str) -> None:
    assert any(
        market in element
        for element in PRESETS[name].make_all_markets_request([pair]).readings[0].path
    )


@pytest.mark.parametrize("name", PRESETS)
def test_sources_page_has_the_host_and_rate_limit_of_each_preset(name: str) -> None:
    source = PRESETS[name]
    row = next(line for line in PAGE.read_text().splitlines() if line.startswith(f"| `{name}` |"))
    _, _, host, dollars, checks, limit, *_ = (cell.strip() for cell in row.split("|"))
    assert source.limit is not None
    assert host.startswith(urlsplit(source.url).hostname)
    assert ("stream" in host) == (source.stream is not None)
    assert dollars == ("USDT" if source.find_rate("ETH-USD") else "USD")
    assert checks.startswith("book") == (source.bid_path is not None)
    assert limit.startswith(f"{source.limit.requests:,} in {source.limit.window_s:,} s")


@pytest.mark.parametrize("block", re.findall(r"```yaml\n(.*?)```", PAGE.read_text(), re.DOTALL))
def test_sources_page_examples_are_valid_specs(block: str) -> None:
    given = yaml.safe_load(block)
    price = {"sources": given} if isinstance(given, list) else given.get("price", {})
    pairs = given["pairs"] if "pairs" in given else ["ETH-USD", *price.get("derived", ())]
    parse_network(make_resource({"pairs": pairs, "price": price}))


def test_being_custom_does_not_depend_on_a_rate_limit():
    custom = parse_source({"name": "kraken", "url": "https://a.example/{pair}", "path": ["p"]})
    assert dataclasses.replace(custom, limit=PRESETS["kraken"].limit).is_custom
    for name in PRESETS:
        preset = parse_source({"name": name, "exclude": ["BTC-USD"]})
        assert not dataclasses.replace(preset, limit=None).is_custom
