"""How `up` chooses between live and simulated prices, tested against a local server."""

from __future__ import annotations

import json
import re
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest

from gossip_price.localnet.feed_choice import NoLivePricesError, WrongKindError, choose_prices
from gossip_price.localnet.price_kind import PriceKind
from gossip_price.markets.presets import PRESETS, make_coinbase_like
from gossip_price.markets.price_bounds import parse_bounds
from gossip_price.markets.source_mapping import parse_source, parse_sources
from gossip_price.markets.sources import Source
from gossip_price.network.pairs import make_sample_pairs
from gossip_price.spec.node_settings import make_price_variables
from gossip_price.spec.parts import PricePart
from support.sources.canned_server import CannedServer, make_response
from support.sources.rpc_provider import make_chain_source, make_market

PAIRS = ("ETH-USD",)
PATH = "/v2/exchange-rates?currency=ETH"
PRICE = make_response('{"data": {"currency": "ETH", "rates": {"USD": "2943.67"}}}')
UNAVAILABLE = make_response("no", status="503 Service Unavailable")


@pytest.fixture
async def server() -> AsyncIterator[CannedServer]:
    async with CannedServer.start() as server:
        yield server


def serve_source(server: CannedServer, response: bytes, **options: Any) -> PricePart:
    server.serve(PATH, response)
    return PricePart(sources=(make_coinbase_like("exchange", server.url),), **options)


@pytest.mark.parametrize("feed", ["auto", "live"])
async def test_uses_live_prices_when_available(server: CannedServer, feed: str) -> None:
    price = serve_source(server, PRICE)
    prices = await choose_prices(feed, price, PAIRS, {})
    assert prices.variables == make_price_variables(price)
    assert prices.description == "live, from exchange"
    assert server.count(PATH) == 1


async def test_per_pair_limits_apply_only_to_the_configured_sources(server: CannedServer) -> None:
    down = Source("down", server.serve("/down", make_response("", status="404 No")), ("{pair}",))
    price = PricePart(sources=(*serve_source(server, PRICE).sources, down), minSources=2)
    bounds = parse_bounds({"ETH-USD": {"minSources": 1, "maxPrice": 5}})
    assert (await choose_prices("live", price, PAIRS, {}, bounds=bounds)).bounds == bounds
    for feed in ("simulated", server.url):
        assert not (await choose_prices(feed, price, PAIRS, {}, bounds=bounds)).bounds


async def test_stays_live_and_reports_pair_without_price(server: CannedServer) -> None:
    prices = await choose_prices("auto", serve_source(server, PRICE), ("ETH-EUR", "ETH-USD"), {})
    assert prices.variables
    assert prices.description.startswith(
        "live, from exchange; no price for 1 of 2 pairs (ETH-EUR: "
    )


@pytest.mark.parametrize("feed", ["auto", "live"])
async def test_stays_live_while_no_pair_is_due(server: CannedServer, feed: str) -> None:
    prices = await choose_prices(feed, serve_source(server, UNAVAILABLE), PAIRS, {}, idle=PAIRS)
    assert prices.description == "live, from exchange"


async def test_auto_falls_back_to_simulated_prices_with_reason(
    server: CannedServer,
) -> None:
    prices = await choose_prices("auto", serve_source(server, UNAVAILABLE), PAIRS, {})
    assert not prices.variables
    assert prices.description.startswith("SIMULATED: a random walk")
    assert "503" in prices.description


async def test_live_fails_when_prices_are_unavailable(server: CannedServer) -> None:
    with pytest.raises(NoLivePricesError, match=r"from exchange \(.*503.*--feed simulated"):
        await choose_prices("live", serve_source(server, UNAVAILABLE), PAIRS, {})


@pytest.mark.parametrize("feed", ["auto", "live"])
async def test_rejects_unusable_sources_before_any_request(
    feed: str,
) -> None:
    with pytest.raises(NoLivePricesError, match="no other source provides the USDT-USD rate"):
        await choose_prices(feed, PricePart(sources=(PRESETS["binance"],)), PAIRS, {})


async def test_auto_simulates_when_fewer_than_min_sources_respond(server: CannedServer) -> None:
    broken = Source("broken", server.serve("/broken", UNAVAILABLE), ("price",))
    price = serve_source(server, PRICE, minSources=2)
    price = price.model_copy(update={"sources": (*price.sources, broken)})
    assert not (await choose_prices("auto", price, PAIRS, {})).variables


async def test_simulated_and_url_feeds_are_not_probed(server: CannedServer) -> None:
    price = serve_source(server, PRICE)
    assert not (await choose_prices("simulated", price, PAIRS, {})).variables
    named = (await choose_prices(server.url, price, PAIRS, {})).variables
    assert parse_sources(named["GP_SOURCES"]) == (make_coinbase_like("feed", server.url),)
    assert server.heads == []


async def test_derived_pair_counts_as_live(server: CannedServer) -> None:
    price = serve_source(server, PRICE, derived={"USD-ETH": "ETH-USD"})
    prices = await choose_prices("auto", price, ("USD-ETH",), {})
    assert prices.description == "live, from exchange"
    assert json.loads(prices.variables["GP_DERIVED"]) == {"USD-ETH": ["ETH-USD"]}


async def test_users_proxy_is_used_and_passed_to_nodes(server: CannedServer) -> None:
    """The proxy receives the full URL, so the source's host name is never resolved."""
    source = Source("outside", "http://prices.invalid/p", ("p",))
    server.serve(source.url, make_response('{"p": "3000.5"}'))
    given = {"GP_SOURCE_PROXY": server.url.replace("//", "//me:hunter2@"), "GP_SOURCES": "kraken"}
    prices = await choose_prices("live", PricePart(sources=(source,)), PAIRS, given)
    assert prices.variables["GP_SOURCE_PROXY"] == given["GP_SOURCE_PROXY"]
    assert parse_sources(prices.variables["GP_SOURCES"]) == (source,)
    assert "hunter2" not in repr(prices)


async def test_users_proxy_file_replaces_the_manifests_proxy(
    server: CannedServer, tmp_path: Path
) -> None:
    url = "http://prices.invalid/p"
    file = tmp_path / "proxy"
    server.serve(url, make_response('{"p": "3000.5"}'))
    file.write_text(server.url)
    sources = [{"name": "outside", "url": url, "path": ["p"]}]
    price = PricePart.model_validate({"sources": sources, "proxy": {"url": server.url}})
    prices = await choose_prices("live", price, PAIRS, {"GP_SOURCE_PROXY_FILE": str(file)})
    assert [name for name in prices.variables if "PROXY" in name] == ["GP_SOURCE_PROXY_FILE"]


@pytest.mark.parametrize(
    ("environ", "expected"),
    [
        ({"HTTPS_PROXY": "http://me:hunter2@h:1"}, "HTTPS_PROXY ignored; set GP_SOURCE_PROXY"),
        ({"GP_SOURCE_PROXY": "me:hunter2@h"}, "GP_SOURCE_PROXY: expected a URL of the form"),
        ({"GP_SOURCE_CAFILE": "/nowhere"}, "GP_SOURCE_CAFILE: .*an existing, readable file"),
    ],
)
async def test_fallback_reason_explains_proxy_and_ca_file_problems(
    server: CannedServer, environ: dict[str, str], expected: str
) -> None:
    prices = await choose_prices("auto", serve_source(server, UNAVAILABLE), PAIRS, environ)
    assert re.search(expected, prices.description)
    assert "hunter2" not in prices.description


async def test_rejects_kubernetes_secret_header_and_suggests_file_or_env() -> None:
    headers = {"X-Key": {"secret": {"name": "paid", "key": "token"}}}
    paid = {"name": "paid", "url": "https://a.example/", "path": ["p"], "headers": headers}
    price = PricePart.model_validate({"sources": [paid]})
    with pytest.raises(NoLivePricesError, match=r"X-Key of source paid .* use file or env"):
        await choose_prices("live", price, PAIRS, {})


@pytest.mark.slow
@pytest.mark.parametrize("existing", [PriceKind.REAL, PriceKind.MIXED, PriceKind.UNKNOWN])
async def test_auto_never_simulates_where_there_may_be_real_prices(
    server: CannedServer, existing: PriceKind
) -> None:
    with pytest.raises(NoLivePricesError, match=r"503.*real.*another --data"):
        await choose_prices("auto", serve_source(server, UNAVAILABLE), PAIRS, {}, existing)
    fictitious = make_sample_pairs(200)[-1:]
    url = server.serve("/price", make_response('{"p": "3000.5"}'))
    price = PricePart(sources=(Source("exchange", url, ("p",)),))
    assert (await choose_prices("auto", price, fictitious, {})).kind == "simulated"
    assert (await choose_prices("auto", price, fictitious, {}, existing)).kind == "real"


async def test_auto_keeps_simulating_although_live_prices_are_reachable(
    server: CannedServer,
) -> None:
    prices = await choose_prices(
        "auto", serve_source(server, PRICE), PAIRS, {}, PriceKind.SIMULATED
    )
    assert (prices.kind, prices.variables, server.heads) == ("simulated", {}, [])
    assert "another --data" in prices.description


async def test_a_source_marked_as_simulated_counts_as_simulated(server: CannedServer) -> None:
    server.serve(PATH, PRICE)
    price = PricePart(sources=(make_coinbase_like("mine", server.url, simulated=True),))
    prices = await choose_prices("live", price, PAIRS, {}, PriceKind.SIMULATED)
    assert (prices.kind, prices.description) == ("simulated", "SIMULATED, from mine")
    with pytest.raises(WrongKindError, match="source mine, which is marked as simulated"):
        await choose_prices("live", price, PAIRS, {}, PriceKind.REAL)


@pytest.mark.parametrize("existing", [None, *PriceKind])
@pytest.mark.parametrize("feed", ["live", "URL", "simulated"])
async def test_directory_accepts_only_its_kind_of_feed(
    server: CannedServer, feed: str, existing: PriceKind | None
) -> None:
    price = serve_source(server, PRICE)
    choice = choose_prices(feed.replace("URL", server.url), price, PAIRS, {}, existing)
    is_simulated = feed == "simulated"
    if existing is None or (existing == "simulated") == is_simulated:
        assert (await choice).kind == ("simulated" if is_simulated else "real")
        return
    with pytest.raises(WrongKindError, match="same keys: use another --data directory"):
        await choice
    assert server.heads == []


@pytest.mark.parametrize("has_contract", [False, True])
async def test_starts_although_the_only_pair_must_name_its_sources(server, has_contract) -> None:
    table = make_response(json.dumps({f"C{number}-USD": 1 for number in range(20)}))
    other = {"name": "other", "url": server.serve("/other", table), "path": ["{pair}"]}
    if has_contract:
        other = make_chain_source("other", [make_market(0, "ETH-USD")]) | {"url": other["url"]}
    price = serve_source(server, PRICE)
    price = price.model_copy(update={"sources": (*price.sources, parse_source(other))})
    prices = await choose_prices("live", price, ["ETH-USD"], {}, PriceKind.REAL)
    assert prices.kind is PriceKind.REAL
    assert "`{name: ETH-USD, sources: [...]}`" in prices.description


async def test_outage_at_a_component_that_has_a_price_does_not_prevent_that_start(server) -> None:
    def serve(name, response, **fields):
        return {
            "name": name,
            "url": server.serve(f"/{name}", response),
            "path": ["{pair}"],
            **fields,
        }

    markets = {f"C{number}-USD": 1 for number in range(20)} | {"ETH-USD": 3_000}
    sources = [
        serve("a", make_response(json.dumps(markets | {"ACME-ETH": 2}))),
        serve("b", make_response(json.dumps(markets))),
        serve("down", make_response("", status="451 Blocked"), exclude=["ACME"]),
    ]
    derived = {"ACME-USD": ["ACME-ETH", "ETH-USD"]}
    price = PricePart.model_validate({"sources": sources, "derived": derived})
    assert (await choose_prices("live", price, ["ACME-USD"], {})).kind is PriceKind.REAL
