"""Beside other sources, a contract gives one quote, however many endpoints read it."""

from __future__ import annotations

from decimal import Decimal

import pytest

from gossip_price.markets.price_bounds import parse_bounds
from gossip_price.markets.source_mapping import parse_source
from gossip_price.network.bands import add_edges
from gossip_price.pricing.quotes import Quote, SourceError
from gossip_price.pricing.reasons import Reason
from support.sources.price_observer import ONE, make_observer
from support.sources.rpc_provider import make_chain_source, make_market

PAIR = "ACME-USD"


async def observe(endpoints, exchanges, contracts=1, **limits):
    """Return the node, and its price and edges. The quotes replace the requests; None is down."""
    prices = {f"rpc{at}": one for at, one in enumerate(endpoints)}
    sources = [
        make_chain_source(name, [make_market(at % contracts, PAIR)])
        for at, name in enumerate(prices)
    ]
    for at, price in enumerate(exchanges):
        sources.append({"name": f"e{at}", "url": f"https://e{at}/", "path": ["{pair}"]})
        prices[f"e{at}"] = price
    bounds = parse_bounds({PAIR: {"sources": list(prices), **limits}})
    node = make_observer(*map(parse_source, sources), bounds=bounds)

    async def query(name, _pairs, results, _observation):
        down = SourceError(Reason.HTTP_4XX, "status 451")
        results[PAIR] = down if prices[name] is None else Quote(Decimal(prices[name]))

    node._query = query
    seen = await node.observe(add_edges([PAIR], [PAIR]), 5)
    await node.aclose()
    return node, [one.price / ONE for one in seen]


@pytest.mark.parametrize(
    ("endpoints", "exchanges", "limits", "price"),
    [
        ([588] * 3, [420, 420], {}, 420),
        ([100, 102, 900], [100], {}, 101),
        ([1, 102], [100], {}, 101),
        ([102, 109], [100], {}, 101),
        ([None, None, 102], [100], {}, 101),
        ([100] * 3, [None], {}, 0),
        ([100] * 3, [100], {"minSources": 3}, 0),
        ([100, 100], [None], {"minSources": 1}, 100),
        ([1, 100], [None], {"minSources": 1}, 0),
        ([1, 100], [None], {"minSources": 1, "minPrice": 10}, 100),
        ([100, 102], [], {"minSources": 2}, 101),
        ([100, None], [], {"minSources": 2}, 0),
    ],
)
async def test_contract_gives_one_quote(endpoints, exchanges, limits, price):
    assert (await observe(endpoints, exchanges, **limits))[1][0] == price


@pytest.mark.parametrize(("exchanges", "price"), [([], 0), ([None], 0), ([420], 420)])
async def test_one_of_two_providers_cannot_set_the_price_of_two_contracts(exchanges, price):
    assert (await observe([420, 421, 10, 10], exchanges, contracts=2))[1][0] == price


async def test_spares_do_not_change_the_band():
    exchanges = [1_000, 1_001, 1_002, 1_003]
    _, alone = await observe([1_040], exchanges)
    assert (await observe([1_040] * 3, exchanges))[1] == alone
    _, band = await observe([1_000] * 3, [1_000, None])
    assert band == [1_000, 995, 1_005], "two of three sources are live"


async def test_wrong_spare_shows_and_a_right_one_is_not_missed():
    node, _ = await observe([1, 100, 100], [100, 100])
    assert [one.source for one in node.describe() if one.reason] == ["rpc0"]
    assert node.count_expected(PAIR) == len(node.seen[0].sources) == 3
