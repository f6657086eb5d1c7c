"""Which changes of a manifest are edits of which pairs."""

from copy import deepcopy
from dataclasses import replace

import pytest

from gossip_price.markets import presets, readings
from gossip_price.markets.plan import Plan
from gossip_price.markets.presets import PRESETS
from gossip_price.markets.readings import digest_readings
from gossip_price.markets.sources import Listing
from gossip_price.spec.parts import NetworkSpec

A, B, C = (f"0x{digit * 40}" for digit in "123")
STREAM = {"url": "wss://api.test", "subscribe": "{pair}", "marketPath": ["s"], "path": ["p"]}
MARKETS = [
    {"pair": "ACME-ETH", "pool": {"address": A, "base": B, "quote": C, "minLiquidity": "9"}},
    {"pair": "RATE-ETH", "call": {"address": A, "function": "rate()", "decimals": 6}},
]
SPEC = {
    "pairs": [
        "ACME-USD",
        {"name": "ETH-USD", "sources": ["kraken", "binance"]},
        {"name": "RATE-ETH", "sources": ["chain"]},
        {"name": "TOK-USD", "sources": ["api"]},
    ],
    "price": {
        "sources": [
            {"name": "kraken"},
            {"name": "binance"},
            {"name": "api", "url": "https://api.test/{pair}", "path": ["last"], "stream": STREAM},
            {
                "name": "chain",
                "url": "https://rpc.test/v2/key",
                "chain": {"id": 1, "markets": MARKETS},
            },
        ],
        "derived": {"ACME-USD": ["ACME-ETH", "ETH-USD"]},
        "components": [
            {"name": "ACME-ETH", "sources": ["chain"]},
            {"name": "USDT-USD", "sources": ["kraken"]},
        ],
    },
}
KRAKEN, BINANCE, API, CHAIN = (f"price.sources.{index}" for index in range(4))
POOL, CALL = f"{CHAIN}.chain.markets.0.pool", f"{CHAIN}.chain.markets.1.call"


def digest(spec):
    parsed = NetworkSpec.model_validate(spec)
    price = parsed.price
    return digest_readings(
        Plan(parsed.listed_pairs, price.sources, price.derived, bounds=parsed.price_bounds)
    )


def edit(path, value):
    part = spec = deepcopy(SPEC)
    *parents, last = (int(key) if key.isdigit() else key for key in path.split("."))
    for key in parents:
        part = part[key]
    part[last] = value
    return spec


@pytest.mark.parametrize(
    ("path", "value", "edited"),
    [
        (f"{API}.url", "https://api.test/v2/{pair}", "TOK"),
        (f"{API}.path", ["open"], "TOK"),
        (f"{API}.scale", 100, "TOK"),
        (f"{API}.inverted", True, "TOK"),
        (f"{API}.aliases", {"TOK": "OTHER"}, "TOK"),
        (f"{API}.aliases", {"USD": "EUR"}, "TOK"),
        (f"{API}.quotes", {"USD": "USDT"}, "TOK"),
        (f"{API}.stream.path", ["open"], "TOK"),
        (f"{API}.stream.aliases", {"TOK": "OTHER"}, "TOK"),
        (f"{CALL}.decimals", 5, "RATE"),
        (f"{CALL}.address", B, "RATE"),
        (f"{POOL}.base", A, "ACME"),
        (f"{POOL}.window", "3m", "ACME"),
        (f"{CHAIN}.chain.id", 2, "ACME RATE"),
        (f"{CHAIN}.url", "https://other.test", "ACME RATE"),
        (f"{KRAKEN}.aliases", {"ETH": "ETC"}, "ACME ETH"),
        (f"{KRAKEN}.aliases", {"USDT": "USDC"}, "ACME ETH"),
        (f"{BINANCE}.aliases", {"USDT": "TRY"}, "ACME ETH"),
        (f"{BINANCE}.exclude", ["ETH"], "ACME ETH"),
        ("pairs.1.sources", ["kraken"], "ACME ETH"),
        ("price.components.1.sources", ["kraken", "api"], "ACME ETH"),
        ("price.derived.ACME-USD", ["ACME-BTC", "BTC-USD"], "ACME"),
        ("pairs.1.sources", ["binance", "kraken"], ""),
        ("pairs.1.minPrice", 10, ""),
        ("pairs.1.maxJump", "10%", ""),
        ("pairs.1.minSources", 1, ""),
        (f"{KRAKEN}.aliases", {"BTC": "WBTC"}, ""),
        (f"{KRAKEN}.exclude", ["BTC"], ""),
        (f"{KRAKEN}.maxAge", "90s", ""),
        (f"{API}.aliases", {"ETH": "ETC"}, ""),
        (f"{API}.stream.aliases", {"ETH": "ETC"}, ""),
        (f"{API}.headers", {"X-Key": {"env": "SOURCE_KEY_API"}}, ""),
        (f"{API}.staleAfter", "never", ""),
        (f"{API}.scale", "1.0", ""),
        (f"{CHAIN}.url", "https://rpc.test/v2/other-key", ""),
        (f"{CHAIN}.chain.maxBlockAge", "5m", ""),
        (f"{POOL}.minLiquidity", "1000", ""),
        ("price.sources", [*SPEC["price"]["sources"][::-1], "okx"], ""),
    ],
)
def test_edit_concerns_only_the_pairs_that_it_reads_differently(path, value, edited):
    before, after = digest(SPEC), digest(edit(path, value))
    changed = [pair.partition("-")[0] for pair in before if before[pair] != after[pair]]
    assert changed == edited.split()


def test_naming_the_only_source_is_an_edit():
    named = {"name": "ETH-USD", "sources": ["coinbase"]}
    assert digest({"pairs": ["ETH-USD"]}) != digest({"pairs": [named]})


def test_change_of_a_preset_is_no_edit(monkeypatch):
    before = digest(SPEC)
    listing = Listing(conflicts=(("ETH-*", "another token"),))
    changed = replace(PRESETS["kraken"], url="https://new.test/{pairs}", listing=listing)
    later = {**PRESETS, "kraken": replace(changed, aliases=(("ETH", "XETH"),))}
    for module in (presets, readings):
        monkeypatch.setattr(module, "PRESETS", later)
    assert digest(SPEC) == before


def test_digests_are_those_that_nodes_have_stored():
    assert digest(SPEC) == {
        "ACME-USD": "a61a6ff5acc6f708",
        "ETH-USD": "0ee75df076a99f98",
        "RATE-ETH": "0861cd0015f12abb",
        "TOK-USD": "bdbf30f71a6b19cb",
    }
