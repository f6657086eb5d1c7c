"""A symbol denotes the same asset at every preset. Prices are from recorded responses."""

from __future__ import annotations

import pytest

from gossip_price.markets.preset_symbols import ALIASES
from gossip_price.markets.presets import PRESETS
from gossip_price.markets.source_mapping import format_source, parse_source
from gossip_price.spec.parse import make_resource, parse_network
from support.sources.exchanges import Exchanges
from support.sources.price_observer import NOW_S, ONE

#: Coinbase's rates for one SOL on 2026-08-28.
PER_SOL = {
    "SOL": 1, "USD": 109.61, "JUP": 260639.890274, "JUPITER": 456.138161, "MNT": 287561.835,
    "MANTLE": 212.711042, "LIT": 703.965804, "LIGHTER": 29.203304, "RON": 494.705553,
    "RONIN": 1897.850311,
}  # fmt: skip


@pytest.fixture
def exchanges(monkeypatch: pytest.MonkeyPatch) -> Exchanges:
    return Exchanges(monkeypatch)


def reply_as_coinbase(url) -> object:
    base = url.params["currency"]
    rates = {name: f"{rate / PER_SOL[base]:.16f}" for name, rate in PER_SOL.items()}
    return {"data": {"currency": base, "rates": rates}}


@pytest.mark.parametrize("others", [(), ("SOL-USD", "JUP-SOL")], ids=["direct", "inverted"])
@pytest.mark.parametrize(
    ("pair", "price"),
    [
        ("JUP-USD", 0.2403),
        ("MNT-USD", 0.5153),
        ("LIT-USD", 3.7533),
        ("RON-USD", 0.05775),
        ("SOL-RON", 494.7),  # as a quote, RON is the Romanian leu
        ("RON-RON", None),
    ],
)
async def test_coinbase_prices_the_token_and_quotes_in_the_currency(
    exchanges: Exchanges, pair: str, price: float | None, others: tuple[str, ...]
) -> None:
    exchanges.reply = reply_as_coinbase
    seen, *_ = await exchanges.start_node("coinbase").observe([pair, *others], 20)
    assert seen.price / ONE == pytest.approx(price or 0, rel=1e-3)


def make_table(name: str, prices: dict[str, float]) -> object:
    if name == "bitfinex":
        return [[key, one, 9, one, 9, 0, 0, one, 9] for key, one in prices.items()]
    if name == "gemini":
        return [{"pair": key, "price": one} for key, one in prices.items()]
    return {"result": {key: {"c": [one]} for key, one in prices.items()}}


TABLES = {
    "bitfinex": {"tWBTUSD": 15142, "tUSTUSD": 0.9994, "tAMPUSD": 0.97056, "tTSDUSD": 1.0002},
    "gemini": {"LUNAUSD": 0.00015173, "PAXGUSD": 1722.4},
    "kraken": {"XTZUSD": 0.9471, "CHZUSD": 0.19, "USDTZUSD": 1, "XXDGXXBT": 5e-6, "TUSD": 0.02},
}


@pytest.mark.parametrize(
    ("name", "right", "key", "wrong"),
    [
        ("bitfinex", "WBTC-USD", "tWBTUSD", "WBT-USD"),
        ("bitfinex", "USDT-USD", "tUSTUSD", "UST-USD"),
        ("bitfinex", "AMPL-USD", "tAMPUSD", "AMP-USD"),
        ("bitfinex", "TUSD-USD", "tTSDUSD", "TSD-USD"),
        ("gemini", "LUNC-USD", "LUNAUSD", "LUNA-USD"),
        ("gemini", "PAXG-USD", "PAXGUSD", "PAX-GUSD"),
        ("kraken", "XTZ-USD", "XTZUSD", "XT-USD"),
        ("kraken", "CHZ-USD", "CHZUSD", "CH-USD"),
        ("kraken", "USDT-USD", "USDTZUSD", "USDTZ-USD"),
        ("kraken", "DOGE-BTC", "XXDGXXBT", "XDG-XBT"),
        ("kraken", "T-USD", "TUSD", "X-TUSD"),
    ],
)
async def test_market_prices_only_its_own_asset(
    exchanges: Exchanges, name: str, right: str, key: str, wrong: str
) -> None:
    good, bad = await exchanges.observe(name, make_table(name, TABLES[name]), right, wrong)
    assert good.price / ONE == pytest.approx(TABLES[name][key])
    assert (bad.price, bad.reason) == (0, "unlisted")


@pytest.mark.parametrize(
    ("name", "pair", "market"),
    [
        ("coinbase", "CELO-USD", "currency=CGLD"),
        ("coinbase", "DYDX-USD", "currency=COSMOSDYDX"),
        ("coinbase-exchange", "JUP-USD", "/JUPITER-USD/"),
        ("mexc", "PAXG-USD", "symbol=GOLD%28PAXG%29USDT"),
        ("kucoin", "BSV-USD", "symbol=BCHSV-USDT"),
        ("binance", "RON-USD", "RONINUSDT"),
        ("binance", "ETH-RON", "ETHRON%22"),
        ("coingecko", "JUP-USD", "ids=jupiter-exchange-solana&"),
        ("coinmarketcap", "ETH-USD", "id=1027&"),
    ],
)
def test_asset_is_requested_under_the_sources_symbol(name: str, pair: str, market: str) -> None:
    assert PRESETS[name].find_exclusion(pair) is None
    assert market in PRESETS[name].expand(pair).url


@pytest.mark.parametrize("name", ALIASES)
def test_no_two_symbols_reach_the_same_market(name: str) -> None:
    source = PRESETS[name]
    owners = {}
    spellings = [one for theirs in ALIASES[name].values() for one in theirs.split("|")]
    for symbol in {*ALIASES[name], *spellings}:
        if source.find_exclusion(f"{symbol}-BTC") is None:
            owners.setdefault(source.find_market(f"{symbol}-BTC").fill("{base}"), set()).add(symbol)
    assert [one for one in owners.values() if len(one) > 1] in ([], [{"TON", "GRAM"}])


@pytest.mark.parametrize("listed", ["GRAM", "TON"])
async def test_renamed_asset_is_found_under_either_symbol(exchanges: Exchanges, listed) -> None:
    body = {"data": {"time": NOW_S * 1_000, "ticker": [{"symbol": f"{listed}-USDT", "last": 2}]}}
    (seen,) = await exchanges.observe("kucoin", body, "TON-USDT")
    assert (seen.price, len(exchanges.urls)) == (2 * ONE, 1)


@pytest.mark.parametrize(
    ("source", "pair", "why"),
    [
        ("coinbase", "SCR-USD", "SCR denotes the Seychellois rupee"),
        ("kraken", "XBT-USD", "XBT denotes BTC"),
        ("bybit", "BTC-MNT", "MNT denotes Mantle"),
        ("gate", "CAD-USDT", "CAD denotes a token"),
        ("upbit", "ETH-EUR", "only in KRW, BTC, USDT"),
        ("coingecko", "ETH-EUR", "only in USD"),
        ("coingecko", "NOPE-USD", "no asset ID is known for NOPE"),
        ({"name": "kraken", "exclude": ["REP"]}, "BTC-REP", "excluded"),
        ({"name": "kraken", "exclude": ["REP-*"]}, "REP-USD", "excluded"),
        ({"name": "okx", "exclude": ["*-USD"]}, "REP-USD", "excluded"),
        ({"name": "okx", "exclude": ["REP-USD"]}, "REP-USD", "excluded"),
    ],
)
async def test_excluded_pair_is_explained_and_never_requested(
    exchanges: Exchanges, source: object, pair: str, why: str
) -> None:
    (seen,) = await exchanges.observe(source, {}, pair)
    assert (seen.reason, exchanges.urls) == ("unlisted", [])
    assert why in seen.detail


def test_user_aliases_extend_a_preset_and_its_stream() -> None:
    given = {"name": "kraken", "aliases": {"XBT": "XBT", "WETH": "ETH"}, "exclude": ["SOL"]}
    source = parse_source(given)
    assert format_source(source) == given
    pairs = ["XBT-USD", "WETH-USD", "ETH-EUR", "DOGE-USD"]
    assert [source.find_exclusion(pair) for pair in pairs] == [None] * 4
    assert source.plan(pairs)[0].url.endswith("pair=XBTUSD,ETHUSD,ETHEUR,XDGUSD")
    assert source.stream.expand(source, "WETH-BTC").market == "ETH/BTC"


@pytest.mark.parametrize(
    ("name", "header", "url"),
    [
        ("coingecko", "x-cg-demo-api-key", "https://api.coingecko.com/api/"),
        ("coingecko", "X-Cg-Pro-Api-Key", "https://pro-api.coingecko.com/api/"),
        ("coinmarketcap", "X-CMC_PRO_API_KEY", "https://pro-api.coinmarketcap.com/v3/"),
    ],
)
def test_api_key_selects_the_aggregators_endpoint(name: str, header: str, url: str) -> None:
    source = parse_source({"name": name, "headers": {header: {"env": "KEY"}}})
    assert source.url.startswith(url)
    assert source.limit.requests > PRESETS[name].limit.requests


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({"timeUnit": "ms"}, "timeUnit cannot be set for a preset, which accepts only name, excl"),
        ({"exclude": ["jup"]}, "exclude: got 'jup', expected a symbol"),
        ({"exclude": ["*-*"]}, "exclude: got"),
        ({"url": "https://a/"}, "path is required for a custom source"),
    ],
)
def test_invalid_addition_to_a_preset_is_explained(fields: dict, message: str) -> None:
    with pytest.raises(ValueError, match=message):
        parse_source({"name": "kraken", **fields})


@pytest.mark.parametrize(
    ("pair", "parts", "price"),
    [
        ("SOL-RON", ["SOL-USD", "RON-USD"], 494.7),
        ("SOL-RON", ["SOL-USD", "USD-RON"], 494.7),
        ("USD-RON", ["RON-USD"], 4.513),
        ("MNT-USD", ["USD-MNT"], 0.5153),
        ("MNT-SOL", ["USD-MNT", "SOL-USD"], 0.004701),
        ("SOL-USD", ["SOL-RON", "RON-USD"], 109.61),
        ("SOL-USD", ["RON-SOL", "USD-RON"], 109.61),
    ],
)
async def test_derived_pair_does_not_mix_a_token_with_a_currency(
    exchanges: Exchanges, pair: str, parts: list[str], price: float
) -> None:
    exchanges.reply = reply_as_coinbase
    (seen,) = await exchanges.start_node("coinbase", derived={pair: parts}).observe([pair], 20)
    assert seen.price / ONE == pytest.approx(price, rel=1e-3)


def test_derivation_that_cannot_keep_both_meanings_is_refused(exchanges: Exchanges) -> None:
    spec = {"pairs": ["SOL-RON"], "price": {"derived": {"SOL-RON": ["SOL-MNT", "MNT-RON"]}}}
    with pytest.raises(ValueError, match=r"spec\.price\.derived: SOL-RON: RON would denote"):
        parse_network(make_resource(spec))
    with pytest.raises(ValueError, match="RON would denote a token in RON-MNT"):
        exchanges.start_node("coinbase", derived={"SOL-RON": ["SOL-MNT", "MNT-RON"]})


@pytest.mark.parametrize("pair", ["TON-USDT", "GRAM-USDT"])
@pytest.mark.parametrize(
    "listed", [{"TON": 3}, {"GRAM": 3}, {"TON": 3, "GRAM": 1}, {"TONCOIN": 3, "TON": 1}]
)
async def test_former_symbol_is_preferred_while_it_is_listed(
    exchanges: Exchanges, pair: str, listed: dict[str, int]
) -> None:
    table = [{"currency_pair": f"{name}_USDT", "last": price} for name, price in listed.items()]
    (seen,) = await exchanges.observe("gate", table, pair)
    assert seen.price == 3 * ONE
