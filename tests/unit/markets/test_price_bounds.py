"""Price bounds, from the manifest through the node setting to the observed price."""

import json
from decimal import Decimal

import pytest

from gossip_price.config.price_source import make_price_source
from gossip_price.config.settings import SettingsError, load_source_settings
from gossip_price.localnet.overrides import Overrides
from gossip_price.markets.price_bounds import (
    BOUNDED_PAIRS_MAX,
    describe_bounds,
    format_bounds,
    parse_bounds,
)
from gossip_price.markets.price_policy import PriceBounds
from gossip_price.markets.sources import Source
from gossip_price.network.pairs import make_sample_pairs
from gossip_price.spec.parse import SpecError, make_document, parse_network
from gossip_price_operator.resources.node import make_node
from support.kube.operator_cases import make_inputs
from support.protocol.spec_cases import NETWORK_ID, make_members, make_raw
from support.sources.canned_server import CannedServer, make_response
from support.sources.price_observer import ONE, at, observe, observe_all, priced

ENTRY = {"name": "ETH-USD", "minPrice": "1000.5", "maxPrice": 5000}
BOUNDS = {"ETH-USD": PriceBounds(Decimal("1000.5"), Decimal(5000))}


@pytest.fixture
async def server():
    async with CannedServer.start() as canned:
        yield canned


def serve(server, name, prices, **fields):
    return Source(
        name, server.serve(f"/{name}", make_response(json.dumps(prices))), ("{pair}",), **fields
    )


def test_bounds_do_not_change_the_network_document():
    specs = [parse_network(make_raw(pairs=["BTC-USD", eth])).spec for eth in (ENTRY, "ETH-USD")]
    assert [spec.price_bounds for spec in specs] == [BOUNDS, {}]
    bounded, plain = (
        make_document(spec, make_members(4), network_id=NETWORK_ID, start=600) for spec in specs
    )
    assert bounded.hash == plain.hash


def test_only_a_spec_with_bounds_changes_the_pod():
    plain, named, bounded = (
        make_node(make_inputs({"pairs": [entry]}), 0)
        for entry in ("ETH-USD", {"name": "ETH-USD", "decimals": 8}, ENTRY)
    )
    assert named == plain
    assert "GP_PRICE_BOUNDS" not in json.dumps(plain)
    env = bounded["spec"]["template"]["spec"]["containers"][0]["env"]
    values = {one["name"]: one["value"] for one in env if one["name"].startswith("GP_")}
    assert load_source_settings(values).price_bounds == BOUNDS


def test_selecting_pairs_by_option_keeps_their_bounds():
    spec = (
        Overrides({"spec.pairs": ["ETH-USD", "SOL-USD"]})
        .apply_to(make_raw(pairs=["BTC-USD", ENTRY]))
        .spec
    )
    assert (spec.pairs, spec.price_bounds) == (("ETH-USD", "SOL-USD"), BOUNDS)


@pytest.mark.parametrize(
    ("pairs", "message"),
    [
        ([ENTRY, "ETH-USD"], "more than once"),
        ([ENTRY | {"minPrice": 5001}], r"pairs\[0\]: maxPrice 5000 excludes every price"),
        ([ENTRY | {"minprice": 1}], "did you mean minPrice"),
        ([None], r"pairs\[0\]: got no value"),
        *(
            ([ENTRY | {"minPrice": value}], r"pairs\[0\].minPrice: .* in quotes")
            for value in (0.1, -1, True, "NaN", "1e999999999", "1,5")
        ),
        ([ENTRY | {"name": name} for name in make_sample_pairs(513)], "at most 512 pairs"),
    ],
)
def test_invalid_entries_are_rejected(pairs, message):
    with pytest.raises(SpecError, match=message):
        parse_network(make_raw(pairs=pairs))


@pytest.mark.parametrize("text", ["5", "{", '{"eth": {}}', '{"ETH-USD": {"min": 1}}'])
def test_an_invalid_setting_is_rejected(text):
    with pytest.raises(SettingsError, match=r"^GP_PRICE_BOUNDS: "):
        load_source_settings({"GP_PRICE_BOUNDS": text})


def test_the_largest_setting_fits_in_an_environment_variable():
    price = Decimal("9" * 20 + "." + "9" * 19)
    bounds = {f"{n:012}-{n:012}": PriceBounds(price, price) for n in range(BOUNDED_PAIRS_MAX)}
    assert len(format_bounds(bounds)) < 127 * 1024
    assert parse_bounds(format_bounds(bounds)) == bounds
    assert describe_bounds(bounds).endswith("; and 509 more")


@pytest.mark.parametrize("price", ["1000.5", "5000"])
async def test_bounds_are_inclusive(server, price):
    seen, _, _ = await observe(at(server, "a", priced(price)), bounds=BOUNDS)
    assert seen.price == Decimal(price) * ONE


@pytest.mark.parametrize(
    ("price", "limit"), [("1000.49", "below minPrice 1000.5"), ("5000.01", "above maxPrice 5000")]
)
async def test_an_out_of_bounds_price_is_not_observed(server, price, limit):
    seen, _, outcomes = await observe(at(server, "a", priced(price)), bounds=BOUNDS)
    assert (seen.price, seen.reason, outcomes) == (0, "out_of_range", {("a", "out_of_range"): 1})
    assert f"{price} is {limit}" in seen.detail


async def test_out_of_bounds_source_neither_vetoes_a_valid_one_nor_stops_its_retry(server):
    valid = at(server, "c", *[make_response("", status="503 Unavailable")] * 2, priced("3000"))
    bounds = {pair: limits._replace(min_sources=1) for pair, limits in BOUNDS.items()}
    seen, _, _ = await observe(at(server, "a", priced("3")), valid, bounds=bounds)
    assert (seen.price, seen.sources) == (3000 * ONE, ("c",))


async def test_bounds_apply_after_conversion_and_to_the_rate(server):
    rate = serve(server, "rate", {"USDT-USD": 0.5}, exclude=("ETH",))
    tether = serve(server, "tether", {"ETH-USDT": 6000}, quotes=(("USD", "USDT"),))
    seen, _, _ = await observe(rate, tether, bounds=BOUNDS)
    assert seen.price == 3000 * ONE
    seen, _, outcomes = await observe(
        rate, tether, bounds={"USDT-USD": PriceBounds(Decimal("0.9"))}
    )
    assert (seen.price, outcomes["tether", "no_rate"]) == (0, 1)


async def test_bounds_apply_to_a_derived_pair(server):
    source = serve(server, "a", {"USD-ETH": 0.5})
    prices, _, _ = await observe_all(
        source, pairs=["ETH-USD", "USD-ETH"], derived={"ETH-USD": ("USD-ETH",)}, bounds=BOUNDS
    )
    assert [one.reason for one in prices.values()] == ["out_of_range", ""]


@pytest.mark.parametrize(("setting", "price"), [(None, 0), ("{}", 3 * ONE)])
async def test_the_setting_overrides_default_bounds(server, setting, price):
    settings = load_source_settings(
        {"GP_SOURCES": [at(server, "a", priced("3"))], "GP_PRICE_BOUNDS": setting}
    )
    source = make_price_source(settings, ["ETH-USD"], default_bounds=BOUNDS)
    try:
        (seen,) = await source.observe(["ETH-USD"], 20)
    finally:
        await source.aclose()
    assert seen.price == price
