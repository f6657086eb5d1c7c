"""On-chain sources against Uniswap's published v3 contracts and OpenZeppelin's ERC-4626 vault."""

from __future__ import annotations

import pytest
import yaml

from chain.uniswap import LIQUIDITY, Pool
from gossip_price.markets.price_policy import PriceBounds
from gossip_price.markets.source_mapping import parse_source
from support.sources.canned_server import CannedServer, ManualClock, make_response
from support.sources.price_observer import ONE, observe_all

#: A pool stores whole ticks, which are 0.01% apart.
TICK = 1.1e-4


async def observe(anvil, market: dict, *others, pair="", age_s=0, chain_id=31_337, **options):
    chain = {"id": chain_id, "markets": [market]}
    source = parse_source(
        {"name": "chain", "url": anvil.url, "chain": chain, "quotes": {"USD": "USDC"}}
    )
    clock = ManualClock((anvil.get_time_s() + age_s) * 1_000)
    pair = pair or market["pair"]
    return (await observe_all(source, *others, pairs=[pair], clock=clock, **options))[0][pair]


@pytest.mark.parametrize("is_base_first", [True, False])
async def test_twap_is_the_geometric_mean_over_the_window(anvil, is_base_first: bool) -> None:
    pool = Pool(anvil, is_base_first=is_base_first)
    anvil.advance(1_800)
    assert (await observe(anvil, pool.to_market())).price / ONE == pytest.approx(2_000, rel=TICK)
    pool.move_to(8_000)
    seen = await observe(anvil, pool.to_market())
    assert seen.price / ONE == pytest.approx(2_000, rel=TICK), (
        "a swap must not count in its own block"
    )
    anvil.advance(900)
    assert (await observe(anvil, pool.to_market())).price / ONE == pytest.approx(4_000, rel=TICK)
    seen = await observe(anvil, pool.to_market(window="10m"))
    assert seen.price / ONE == pytest.approx(8_000, rel=TICK)


async def test_unusable_pool_or_chain_is_explained(anvil) -> None:
    pool = Pool(anvil)
    young = await observe(anvil, pool.to_market())
    assert "too few observations for the window" in young.detail
    anvil.advance(1_800)
    reasons = [
        (await observe(anvil, market, **options)).reason
        for market, options in (
            (pool.to_market(), {"age_s": 60}),
            (pool.to_market(), {"age_s": 61}),
            (pool.to_market(), {"age_s": -61}),
            (pool.to_market(), {"chain_id": 1}),
            (pool.to_market(quote=pool.address), {}),
            (pool.to_market(pool=pool.base), {}),
            (pool.to_market(pool="0x" + "11" * 20), {}),
            (pool.to_market(minLiquidity=str(2 * LIQUIDITY)), {}),
        )
    ]
    assert reasons == ["", "stale", "ahead", "wrong_chain", "wrong_pair", "rpc", "rpc", "illiquid"]


async def test_pool_without_a_floor_suggests_one_that_gives_a_price(anvil) -> None:
    pool = Pool(anvil)
    anvil.advance(1_800)
    refused = await observe(anvil, pool.to_market(minLiquidity="1"))
    assert (refused.price, refused.reason) == (0, "settings")
    advice = yaml.safe_load(refused.detail.split("`")[1])
    assert int(advice["minLiquidity"]) == pytest.approx(LIQUIDITY / 2)
    assert (await observe(anvil, pool.to_market(**advice))).price


async def test_liquidity_must_last_for_the_whole_window(anvil) -> None:
    pool = Pool(anvil, liquidity=0)
    anvil.advance(1_800)
    assert (await observe(anvil, pool.to_market())).reason == "illiquid"
    pool.add_liquidity(LIQUIDITY)
    assert (await observe(anvil, pool.to_market())).reason == "illiquid"
    anvil.advance(1_800)
    assert (await observe(anvil, pool.to_market())).reason == ""


async def test_twap_is_converted_to_dollars_at_another_sources_rate(anvil) -> None:
    pool = Pool(anvil)
    anvil.advance(1_800)
    async with CannedServer.start() as server:
        url = server.serve("/", make_response('{"USDC-USD": 0.9}'))
        exchange = parse_source({"name": "exchange", "url": url, "path": ["{pair}"]})
        bounds = {"ETH-USD": PriceBounds(sources=("chain",))}
        seen = await observe(anvil, pool.to_market(), exchange, pair="ETH-USD", bounds=bounds)
    assert seen.price / ONE == pytest.approx(1_800, rel=TICK)


async def test_vault_share_price_is_a_leg_of_a_derived_pair(anvil) -> None:
    asset = anvil.deploy("Token", 6)
    vault = anvil.deploy("Vault", asset.address)
    me = anvil.account
    anvil.send(asset.functions.mint(me, 10**12))
    anvil.send(asset.functions.approve(vault.address, 10**12))
    anvil.send(vault.functions.deposit(10**12, me))
    anvil.send(asset.functions.mint(vault.address, 25 * 10**10 + 1))
    call = {"function": "convertToAssets(uint256)", "arguments": ["1000000"], "decimals": 6}
    market = {"pair": "VUSDC-USDC", "call": {"address": vault.address, **call}}
    async with CannedServer.start() as server:
        url = server.serve("/", make_response('{"USDC-USD": 0.9}'))
        exchanges = [parse_source({"name": one, "url": url, "path": ["{pair}"]}) for one in "ab"]
        derived = {"VUSDC-USD": ["VUSDC-USDC", "USDC-USD"]}
        seen = await observe(
            anvil, market, *exchanges, pair="VUSDC-USD", derived=derived, min_sources=2
        )
        published = await observe(anvil, market, *exchanges, min_sources=2)
    assert (seen.price, seen.sources) == (1_125 * ONE // 1_000, ("chain",))
    assert published.price == 0, "a published pair still needs minSources"
