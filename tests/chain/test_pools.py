"""The `pool` market against a real pool of each kind, on chains with a block every 2 s."""

from __future__ import annotations

from contextlib import contextmanager

import pytest
import yaml

from chain import pools
from chain.pool_chain import (
    BLOCK_S,
    HISTORY_S,
    observe,
    observe_markets,
    place_multicall,
    start_chain,
    wait,
)
from chain.pools import KINDS, LIQUIDITY, NATIVE, SolidlyStable, UniswapV2, UniswapV3, UniswapV4
from gossip_price.adapters.sources.rpc_endpoint import RpcEndpoint
from support.evm.evm_rpc import RpcError
from support.sources.price_observer import ONE

WINDOW_S = 600
#: The fixtures round reserves to whole units of their tokens.
ROUNDING = 1e-8
#: The kinds whose reserves have their own time.
DATED = (UniswapV2, pools.SolidlyVolatile, SolidlyStable)


def near(price):
    return pytest.approx(price * ONE, rel=ROUNDING)


class Exchange:
    """A pool of each kind in each token order, older than the window. No two have one price."""

    def __init__(self, chain, *, has_multicall):
        self.chain = chain
        if has_multicall:
            place_multicall(chain)
        self.pools = {}
        for kind in KINDS:
            self._add(kind, is_base_first=True, decimals=(18, 6))
            self._add(kind, is_base_first=False, decimals=(8, 18))
        self._start_prices = {pool: pool.price for pool in self.pools.values()}
        wait(chain, HISTORY_S)

    def _add(self, kind, *, is_base_first, decimals):
        number = len(self.pools)
        self.pools[kind, is_base_first] = kind(
            self.chain,
            price=2_000 + number,
            symbols=(f"T{number}", "USDC"),
            is_base_first=is_base_first,
            decimals=decimals,
        )

    @contextmanager
    def restore(self):
        snapshot = self.chain.request("evm_snapshot")
        yield
        self.chain.request("evm_revert", snapshot)
        for pool, price in self._start_prices.items():
            pool.price = price

    def move_all(self, factor):
        """Move each pool to a multiple of its start price."""
        for pool, price in self._start_prices.items():
            pool.move_to(price * factor)

    async def assert_prices(self, factor, kinds=KINDS):
        """Assert that one source quotes this multiple of the start price for these kinds."""
        seen = await self._observe(kinds)
        wrong = {
            (type(pool).__name__, pool.pair): result
            for pool, result in seen.items()
            if result.price != near(self._start_prices[pool] * factor)
        }
        assert not wrong

    async def assert_later_state(self, kinds=KINDS):
        """Assert that one source refuses these kinds' states as later than their blocks."""
        for result in (await self._observe(kinds)).values():
            assert result.price == 0, result
            assert "returned a later state" in result.detail

    async def _observe(self, kinds):
        chosen = [pool for pool in self.pools.values() if type(pool) in kinds]
        seen = await observe_markets(self.chain, [pool.to_market() for pool in chosen])
        return {pool: seen[pool.pair] for pool in chosen}


@pytest.fixture(scope="module", params=[True, False], ids=["multicall", "single_calls"])
def shared_exchange(anvil, request):
    with start_chain(anvil) as chain:
        yield Exchange(chain, has_multicall=request.param)


@pytest.fixture
def exchange(shared_exchange):
    with shared_exchange.restore():
        yield shared_exchange


async def test_every_kind_is_priced_in_both_token_orders(exchange):
    await exchange.assert_prices(1)


async def test_hundredfold_swap_for_under_a_third_of_the_window_changes_nothing(exchange):
    exchange.move_all(100)
    wait(exchange.chain, WINDOW_S // 3 - BLOCK_S)
    await exchange.assert_prices(1)
    exchange.move_all(1)
    wait(exchange.chain, 90)  # until the window includes the whole excursion
    await exchange.assert_prices(1)


@pytest.mark.parametrize("factor", [0.95, 100])
async def test_lasting_move_arrives_after_seven_minutes(exchange, factor):
    exchange.move_all(factor)
    wait(exchange.chain, 7 * 60)
    await exchange.assert_prices(factor)


@pytest.mark.parametrize("kind", [UniswapV2, UniswapV3, UniswapV4, SolidlyStable])
async def test_pool_without_a_floor_suggests_one_that_gives_a_price(exchange, kind):
    pool = exchange.pools[kind, True]
    refused = await observe(exchange.chain, pool.to_market(minLiquidity=None))
    assert (refused.price, refused.reason) == (0, "settings")
    advice = yaml.safe_load(refused.detail.split("`")[1])
    assert int(advice["minLiquidity"]) == pytest.approx(LIQUIDITY / 2)
    assert (await observe(exchange.chain, pool.to_market(**advice))).price == near(pool.price)


async def test_floor_is_in_the_units_of_each_kinds_liquidity(exchange):
    reasons = []
    for floor in (LIQUIDITY * 999 // 1_000, LIQUIDITY * 1_001 // 1_000):
        chosen = [exchange.pools[kind, True] for kind in KINDS]
        markets = [pool.to_market(minLiquidity=str(floor)) for pool in chosen]
        seen = await observe_markets(exchange.chain, markets)
        reasons.append({one.reason for one in seen.values()})
    assert reasons == [{""}, {"illiquid"}]


async def test_wrong_settings_give_no_price_and_spare_the_other_pools(exchange):
    v2, v3, v4 = (exchange.pools[kind, True] for kind in (UniswapV2, UniswapV3, UniswapV4))
    key = v4.to_market()["pool"]["v4"]
    no_key = ("wrong_pair", "the PoolManager has no pool with the ID")
    no_pool = ("rpc", "lacks the functions of")
    mistakes = [
        (v2.to_market(quote=v3.quote), "wrong_pair", v2.quote.lower()),
        (v3.to_market(base=NATIVE), "wrong_pair", v3.base.lower()),
        (v4.to_market(quote=v3.quote), *no_key),
        (v4.to_market(v4=key | {"fee": 500}), *no_key),
        (v4.to_market(v4=key | {"tickSpacing": 10}), *no_key),
        (v4.to_market(v4=key | {"hooks": pools.UniswapV4Hooked.HOOKS}), *no_key),
        (v4.to_market(v4=None), "rpc", "add `v4`"),
        (v3.to_market(v4=key), "rpc", "omit `v4`"),
        (v2.to_market(address=v2.base), *no_pool),
        (v2.to_market(address="0x" + "11" * 20), *no_pool),
    ]
    markets = [one[0] | {"pair": f"BAD{number}-USDC"} for number, one in enumerate(mistakes)]
    right, *wrong = (await observe_markets(exchange.chain, [v2.to_market(), *markets])).values()
    assert right.price == near(v2.price)
    for seen, (_, reason, explanation) in zip(wrong, mistakes, strict=True):
        assert (seen.price, seen.reason) == (0, reason), seen
        assert explanation in seen.detail


async def test_unknown_pool_may_be_of_an_unsupported_exchange(exchange):
    bare = pools.UnknownCurve(exchange.chain, symbols=("BARE", "USDC"))
    weighted = pools.WeightedFork(exchange.chain, symbols=("WEIGHTED", "USDC"))
    v4 = exchange.pools[UniswapV4, True]
    wait(exchange.chain, HISTORY_S)
    markets = [bare.to_market(), weighted.to_market(), v4.to_market(quote=bare.quote)]
    causes = ["lacks the functions of", "lacks kLast()", "the PoolManager has no pool"]
    seen = await observe_markets(exchange.chain, markets)
    for result, cause in zip(seen.values(), causes, strict=True):
        assert result.price == 0, result
        assert cause in result.detail
        assert "may be unsupported" in result.detail


async def test_v2_pair_whose_k_last_is_zero_is_priced(exchange):
    pool = exchange.pools[UniswapV2, True]
    assert exchange.chain.attach("UniswapV2Pair", pool.address).functions.kLast().call() == 0
    assert (await observe(exchange.chain, pool.to_market())).price == near(pool.price)


def distort_calls(monkeypatch, chain, *, from_latest):
    """Make a call at a block take some of its "state", "number" and "time" from the latest one."""
    request = RpcEndpoint.request

    def read_header(block, part):
        tag = "latest" if part in from_latest else block
        return chain.request("eth_getBlockByNumber", tag, False)

    async def distort(endpoint, method, *parameters, **options):
        if method == "eth_call":
            call, block = parameters
            state = "latest" if "state" in from_latest else block
            context = {
                "number": read_header(block, "number")["number"],
                "time": read_header(block, "time")["timestamp"],
            }
            parameters = call, state, {}, context
        return await request(endpoint, method, *parameters, **options)

    monkeypatch.setattr(RpcEndpoint, "request", distort)


async def test_endpoint_that_answers_with_its_latest_state_gives_no_price(exchange, monkeypatch):
    distort_calls(monkeypatch, exchange.chain, from_latest={"state", "number", "time"})
    exchange.move_all(100)
    await exchange.assert_later_state()


async def test_past_state_with_the_current_time_prices_only_dated_reserves(exchange, monkeypatch):
    """Cronos's nodes answer like this."""
    distort_calls(monkeypatch, exchange.chain, from_latest={"time"})
    exchange.move_all(100)
    await exchange.assert_prices(1, DATED)
    await exchange.assert_later_state(KINDS.keys() - DATED)


async def test_latest_state_with_the_samples_number_hides_no_swap(exchange, monkeypatch):
    """Sei's nodes used to answer like this."""
    distort_calls(monkeypatch, exchange.chain, from_latest={"state", "time"})
    await exchange.assert_prices(1, DATED)  # the latest reserves are still those of the samples
    exchange.move_all(100)
    await exchange.assert_later_state()


async def test_latest_reserves_with_the_samples_time_hide_no_swap(exchange, monkeypatch):
    distort_calls(monkeypatch, exchange.chain, from_latest={"state"})
    await exchange.assert_prices(1)
    exchange.move_all(100)
    await exchange.assert_later_state(DATED)


async def test_pool_has_no_price_until_it_is_older_than_the_window(exchange):
    markets = [
        kind(exchange.chain, symbols=(f"NEW{number}", "USDC")).to_market()
        for number, kind in enumerate((UniswapV2, UniswapV3, UniswapV4))
    ]
    wait(exchange.chain, WINDOW_S - 90)
    for seen in (await observe_markets(exchange.chain, markets)).values():
        assert seen.price == 0
        assert "wait until it is older than the window" in seen.detail
    wait(exchange.chain, 180)
    for seen in (await observe_markets(exchange.chain, markets)).values():
        assert seen.price == near(2_000), seen


@pytest.mark.parametrize("is_base_first", [True, False])
async def test_stable_price_is_that_of_a_tiny_trade(anvil, is_base_first):
    with start_chain(anvil) as chain:
        pool = SolidlyStable(chain, price=1, is_base_first=is_base_first, liquidity=10**21)
        pool.move_to(0.9)
        wait(chain, HISTORY_S)
        seen = await observe(chain, pool.to_market())
        paid = pool.get_amount_out(100 * 10**18, pool.base) / 10**6
        pair = chain.attach("SolidlyPair", pool.address).functions
        base, quote = pair.getReserves().call()[:2][:: 1 if is_base_first else -1]
    assert base / 10**18 > 2 * quote / 10**6, "the reserves' ratio must be far from the price"
    assert seen.price / ONE == pytest.approx(paid / 100, rel=1e-6)


@pytest.mark.parametrize("has_multicall", [True, False])
async def test_endpoint_with_128_states_serves_only_a_short_window(anvil, has_multicall):
    with start_chain(anvil, states=128) as chain:
        if has_multicall:
            place_multicall(chain)
        pool = UniswapV2(chain)
        wait(chain, HISTORY_S)
        head = int(chain.request("eth_blockNumber"), 16)
        assert chain.request("eth_getCode", pool.address, hex(head - 120)) != "0x"
        with pytest.raises(RpcError):
            chain.request("eth_getCode", pool.address, hex(head - 130))
        short = await observe(chain, pool.to_market(window="3m"))
        long = await observe(chain, pool.to_market(window="10m"))
    assert short.price == near(2_000)
    assert long.price == 0
    assert "lacks the state" in long.detail
    assert "shorter window" in long.detail
