"""The formats and limits of the presets' exchanges, written without reading the presets.

They follow the samples in tests/golden/venues. Only the spelling of symbols comes from the product.
"""

from __future__ import annotations

import json
import re
from datetime import UTC, datetime
from functools import cache
from typing import NamedTuple

from gossip_price.markets.presets import PRESETS


class Ticker(NamedTuple):
    last: float
    bid: float
    ask: float
    volume: float
    #: The time of the last trade.
    traded_s: float


class Venue(NamedTuple):
    """An exchange's hosts and quote currency, and the requests that it allows in a window."""

    host: str
    quote: str
    requests: int
    window_s: int
    stream_host: str = ""


VENUES = {
    "coinbase": Venue("api.coinbase.com", "USD", 10_000, 3_600),
    "coinbase-exchange": Venue(
        "api.exchange.coinbase.com", "USD", 10, 1, "ws-feed.exchange.coinbase.com"
    ),
    "kraken": Venue("api.kraken.com", "USD", 60, 60, "ws.kraken.com"),
    "binance": Venue("data-api.binance.vision", "USDT", 75, 60, "data-stream.binance.vision"),
    "bitstamp": Venue("www.bitstamp.net", "USD", 10_000, 600),
    "okx": Venue("www.okx.com", "USDT", 20, 2, "ws.okx.com"),
    "bybit": Venue("api.bybit.com", "USDT", 600, 5, "stream.bybit.com"),
    "bitget": Venue("api.bitget.com", "USDT", 20, 1, "ws.bitget.com"),
    "gate": Venue("api.gateio.ws", "USDT", 200, 10),
    "mexc": Venue("api.mexc.com", "USDT", 12, 10),
    "htx": Venue("api.huobi.pro", "USDT", 10, 1),
    "kucoin": Venue("api.kucoin.com", "USDT", 133, 30),
    "cryptocom": Venue("api.crypto.com", "USD", 100, 1),
    "upbit": Venue("api.upbit.com", "USDT", 10, 1),
    "bitfinex": Venue("api-pub.bitfinex.com", "USD", 30, 60),
    "gemini": Venue("api.gemini.com", "USD", 120, 60),
    "coingecko": Venue("api.coingecko.com", "USD", 5, 60),
    "coinmarketcap": Venue("pro-api.coinmarketcap.com", "USD", 5, 60),
}
_SYMBOLS = {name: dict(PRESETS[name].aliases) for name in VENUES}

# In these templates, $S and $s are the symbol, $L, $B, $A and $V the last trade, bid, ask and
# volume, and $I the inverted price. `_FIELDS` also has the formats of times.
#: A market's name in a request, its entry in a response, and the response around the entries.
_TABLES = {
    "coinbase": ("$S", '"$S":"$I"', '{"data":{"currency":"USD","rates":{$ROWS}}}'),
    "coinbase-exchange": ("$S-USD",
        '{"price":"$L","bid":"$B","ask":"$A","volume":"$V","time":"$TRADED"}', "$ROWS"),
    "kraken": ("$SUSD", '"$SUSD":{"a":["$A","1"],"b":["$B","1"],"c":["$L","1"],"v":["1","$V"]}',
        '{"error":[],"result":{$ROWS}}'),
    "binance": ("$SUSDT", '{"symbol":"$SUSDT","lastPrice":"$L","bidPrice":"$B","askPrice":"$A",'
        '"volume":"$V","closeTime":$MS}', "[$ROWS]"),
    "bitstamp": ("$susd", '{"market":"$S/USD","last":"$L","bid":"$B","ask":"$A","volume":"$V",'
        '"timestamp":"$UNIX"}', "[$ROWS]"),
    "okx": ("$S-USDT", '{"instId":"$S-USDT","last":"$L","bidPx":"$B","askPx":"$A","vol24h":"$V",'
        '"ts":"$MS"}', '{"code":"0","msg":"","data":[$ROWS]}'),
    "bybit": ("$SUSDT", '{"symbol":"$SUSDT","lastPrice":"$L","bid1Price":"$B","ask1Price":"$A",'
        '"volume24h":"$V"}', '{"retCode":0,"result":{"list":[$ROWS]},"time":$MS}'),
    "bitget": ("$SUSDT", '{"symbol":"$SUSDT","lastPr":"$L","bidPr":"$B","askPr":"$A",'
        '"baseVolume":"$V","ts":"$MS"}', '{"code":"00000","data":[$ROWS]}'),
    "gate": ("$S_USDT", '{"currency_pair":"$S_USDT","last":"$L","highest_bid":"$B",'
        '"lowest_ask":"$A","base_volume":"$V"}', "[$ROWS]"),
    "htx": ("$susdt", '{"symbol":"$susdt","close":$L,"bid":$B,"ask":$A,"amount":$V}',
        '{"status":"ok","ts":$MS,"data":[$ROWS]}'),
    "kucoin": ("$S-USDT", '{"symbol":"$S-USDT","last":"$L","buy":"$B","sell":"$A","vol":"$V"}',
        '{"code":"200000","data":{"time":$MS,"ticker":[$ROWS]}}'),
    "cryptocom": ("$S_USD", '{"i":"$S_USD","a":"$L","b":"$B","k":"$A","v":"$V","t":$MS}',
        '{"code":0,"result":{"data":[$ROWS]}}'),
    "upbit": ("USDT-$S", '{"market":"USDT-$S","trade_price":$L,"trade_timestamp":$TMS,'
        '"acc_trade_volume_24h":$V}', "[$ROWS]"),
    "bitfinex": ("t$SUSD", '["t$S$COLONUSD",$B,1,$A,1,0.1,0.01,$L,$V,1,1]', "[$ROWS]"),
    "gemini": ("$susd", '{"pair":"$SUSD","price":"$L","percentChange24h":"0.01"}', "[$ROWS]"),
    "coingecko": ("$S", '"$S":{"usd":$L,"last_updated_at":$UNIX}', "{$ROWS}"),
    "coinmarketcap": ("$S",
        '{"id":$S,"quote":[{"symbol":"USD","price":$L,"last_updated":"$NOW"}]}',
        '{"data":[$ROWS]}'),
}  # fmt: skip
_TABLES["mexc"] = _TABLES["binance"]
#: The response for one market, if it is not a table with one entry.
_SINGLES = {
    "coinbase": '{"data":{"currency":"$S","rates":{"USD":"$L"}}}',
    "bitstamp": _TABLES["bitstamp"][1],
    "mexc": _TABLES["mexc"][1],
    "htx": '{"ch":"market.$susdt.detail.merged","ts":$MS,'
    '"tick":{"close":$L,"bid":[$B,1],"ask":[$A,1],"amount":$V}}',
    "kucoin": '{"code":"200000","data":{"time":$MS,' + _TABLES["kucoin"][1][1:] + "}",
    "gemini": '{"last":"$L","bid":"$B","ask":"$A","volume":{"$S":"$V"}}',
}
#: The responses to a request that names an unknown market. The aggregators omit it instead.
_UNKNOWN = {
    "coinbase-exchange": (404, '{"message":"NotFound"}'),
    "kraken": (200, '{"error":["EQuery:Unknown asset pair"]}'),
    "binance": (400, '{"code":-1121,"msg":"Invalid symbol."}'),
    "okx": (200, '{"code":"51001","msg":"Instrument ID does not exist","data":[]}'),
    "coingecko": None,
    "coinmarketcap": None,
}
_NAMED = re.compile(
    r"(?:\b(?:pair|symbols?|instId|currency_pair|instrument_name|markets|ids?|currency)="
    r"(?!ALL$|USD$)|/products/|/v2/ticker/|/pubticker/)([^&/]+)"
)
#: A market's name in a subscription, and its ticker message.
_FRAMES = {
    "coinbase-exchange": ('"$S-USD"', '{"type":"ticker","product_id":"$S-USD","price":"$L",'
        '"best_bid":"$B","best_ask":"$A","volume_24h":"$V","time":"$TRADED"}'),
    "kraken": ('"$S/USD"', '{"channel":"ticker","type":"update","data":[{"symbol":"$S/USD",'
        '"last":$L,"bid":$B,"ask":$A,"volume":$V,"timestamp":"$NOW"}]}'),
    "binance": ('"$susdt@ticker"',
        '{"e":"24hrTicker","E":$MS,"s":"$SUSDT","c":"$L","b":"$B","a":"$A","v":"$V"}'),
    "okx": ('"$S-USDT"', '{"data":[' + _TABLES["okx"][1] + "]}"),
    "bybit": ('"tickers.$SUSDT"',
        '{"ts":$MS,"data":{"symbol":"$SUSDT","lastPrice":"$L","volume24h":"$V"}}'),
    "bitget": ('"$SUSDT"', '{"data":[' + _TABLES["bitget"][1].replace("symbol", "instId") + "]}"),
}  # fmt: skip
HEARTBEATS = {"kraken": '{"channel":"heartbeat"}'}


def format_number(value):
    return f"{value:.9g}"


def _format_time(unix_s):
    return datetime.fromtimestamp(unix_s, UTC).isoformat().replace("+00:00", "Z")


_FIELDS = {
    "S": lambda symbol, _ticker, _now_s: symbol,
    "s": lambda symbol, _ticker, _now_s: symbol.lower(),
    "COLON": lambda symbol, _ticker, _now_s: ":" * (len(symbol) > 3),
    "L": lambda _symbol, ticker, _now_s: format_number(ticker.last),
    "B": lambda _symbol, ticker, _now_s: format_number(ticker.bid),
    "A": lambda _symbol, ticker, _now_s: format_number(ticker.ask),
    "V": lambda _symbol, ticker, _now_s: format_number(ticker.volume),
    "I": lambda _symbol, ticker, _now_s: f"{1 / float(format_number(ticker.last)):.20f}",
    "TRADED": lambda _symbol, ticker, _now_s: _format_time(ticker.traded_s),
    "TMS": lambda _symbol, ticker, _now_s: str(int(ticker.traded_s * 1_000)),
    "NOW": lambda _symbol, _ticker, now_s: _format_time(now_s),
    "MS": lambda _symbol, _ticker, now_s: str(int(now_s * 1_000)),
    "UNIX": lambda _symbol, _ticker, now_s: str(int(now_s)),
}
_FIELD = re.compile(rf"\$({'|'.join(_FIELDS)})")


def _fill(template, symbol, ticker=None, now_s=0):
    if "-" in symbol:  # a whole market at Coinbase, such as CBETH-ETH
        template = template.replace("$S-USD", "$S")
    return _FIELD.sub(lambda found: _FIELDS[found[1]](symbol, ticker, now_s), template)


def _spell(name, coin, *, is_stream=False):
    if is_stream and name == "kraken":
        return coin
    return _SYMBOLS[name].get(coin, coin).partition("|")[0]


def respond(name, target, tickers, now_s):
    """Return the status and body for a request's unquoted path and query, and the coins in it."""
    market, row, table = _TABLES[name]
    coins = list(tickers)
    if named := _NAMED.search(target):
        by_market = {_name_market(market, _spell(name, coin)): coin for coin in coins}
        asked = json.loads(named[1]) if named[1].startswith("[") else named[1].split(",")
        coins = [by_market[one] for one in asked if one in by_market]
        if len(coins) < len(asked) and (error := _UNKNOWN.get(name, (400, '"unknown market"'))):
            return *error, []
        if name in _SINGLES:
            row = _SINGLES[name]
            table = "$ROWS"
    rows = ",".join(_fill(row, _spell(name, coin), tickers[coin], now_s) for coin in coins)
    return 200, _fill(table, "", now_s=now_s).replace("$ROWS", rows), coins


@cache
def _name_market(template, symbol):
    return _fill(template, symbol)


def is_subscription(name, message, coin):
    return _name_market(_FRAMES[name][0], _spell(name, coin, is_stream=True)) in message


def format_frame(name, coin, ticker, now_s):
    return _fill(_FRAMES[name][1], _spell(name, coin, is_stream=True), ticker, now_s)
