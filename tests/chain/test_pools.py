"""The `pool` market against a real pool of each kind, on chains with a block every 2 s."""

from __future__ import annotations

import json
import re
import time
from contextlib import contextmanager

import pytest
import yaml

from chain import pools
from chain.pools import LIQUIDITY, NATIVE, SolidlyStable, UniswapV2, UniswapV3, UniswapV4
from chain.programs import start_anvil
from gossip_price.adapters.sources.rpc_endpoint import RpcEndpoint
from gossip_price.markets.source_mapping import parse_source
from support.evm.evm_rpc import RpcError
from support.localnet.live_network import run_command
from support.sources.canned_server import ManualClock
from support.sources.price_observer import ONE, observe_all
from support.sources.rpc_provider import MULTICALL

BLOCK_S = 2
WINDOW_S = 600
#: How far back a sample of the default window can lie: the window, one more period and 20 s.
HISTORY_S = 690
#: The fixtures round reserves to whole units of their tokens.
ROUNDING = 1e-8
#: The fixtures, and the kind that `sources` shows for each.
KINDS = {
    UniswapV2: "Uniswap v2",
    UniswapV3: "Uniswap v3",
    UniswapV4: "Uniswap v4",
    pools.UniswapV4Hooked: "Uniswap v4",
    pools.UniswapV4Native: "Uniswap v4",
    pools.PancakeV3: "Uniswap v3",
    pools.Algebra: "Algebra",
    pools.AlgebraIntegral: "Algebra",
    pools.SolidlyVolatile: "Solidly volatile",
    SolidlyStable: "Solidly stable",
}


@contextmanager
def start_chain(anvil, *, start_s=1_700_000_000, states=2_000):
    """Start a chain on which only `wait` passes time, and which keeps its states off the disk."""
    with start_anvil("--timestamp", str(start_s), "--prune-history", str(states)) as chain:
        chain.compiled = anvil.compiled
        chain.request("anvil_setBlockTimestampInterval", 0)
        yield chain


def wait(chain, seconds):
    end_s = chain.get_time_s() + seconds
    chain.request("anvil_setBlockTimestampInterval", BLOCK_S)
    chain.request("anvil_mine", seconds // BLOCK_S)
    chain.request("anvil_setBlockTimestampInterval", 0)
    assert chain.get_time_s() == end_s


def place_multicall(chain):
    code = chain.request("eth_getCode", chain.deploy("Multicall3").address, "latest")
    chain.request("anvil_setCode", MULTICALL, code)


def make_source(chain, markets, **settings):
    return {
        "name": "chain",
        "url": chain.url,
        "chain": {"id": 31_337, "markets": markets} | settings,
    }


async def observe_markets(chain, markets):
    source = parse_source(make_source(chain, markets))
    clock = ManualClock(chain.get_time_s() * 1_000)
    pairs = [market["pair"] for market in markets]
    seen, _, _ = await observe_all(source, pairs=pairs, clock=clock, deadline_s=60, timeout_s=60)
    return seen


async def observe(chain, market):
    return (await observe_markets(chain, [market]))[market["pair"]]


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

    async def assert_prices(self, factor):
        """Assert that one source quotes this multiple of each pool's start price."""
        seen = await observe_markets(self.chain, [pool.to_market() for pool in self._start_prices])
        wrong = {
            (kind.__name__, is_base_first): seen[pool.pair]
            for (kind, is_base_first), pool in self.pools.items()
            if seen[pool.pair].price != near(self._start_prices[pool] * factor)
        }
        assert not wrong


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


async def test_endpoint_that_answers_with_its_latest_state_gives_no_price(exchange, monkeypatch):
    request = RpcEndpoint.request

    async def ignore_block(endpoint, method, *parameters, **options):
        if method == "eth_call":
            parameters = parameters[0], "latest"
        return await request(endpoint, method, *parameters, **options)

    monkeypatch.setattr(RpcEndpoint, "request", ignore_block)
    pool = exchange.pools[UniswapV2, True]
    pool.move_to(100 * pool.price)
    seen = await observe(exchange.chain, pool.to_market())
    assert seen.price == 0
    assert "returned a later state" in seen.detail


async def test_reserves_alone_give_no_price(exchange):
    pool = pools.UnknownCurve(exchange.chain)
    wait(exchange.chain, HISTORY_S)
    seen = await observe(exchange.chain, pool.to_market())
    assert seen.price == 0
    assert "lacks the functions of" in seen.detail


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


def run_sources(chain, deployed, tmp_path, *options):
    """Return what `gossip-price sources` prints for these pools."""
    markets = [pool.to_market() for pool in deployed]
    source = make_source(chain, markets, maxBlockAge="10m")
    spec = {
        "pairs": [pool.pair for pool in deployed],
        "price": {"interval": "10m", "minSources": 1, "sources": [source]},
    }
    manifest = {"apiVersion": "gossip-price.io/v1alpha1", "kind": "PriceNetwork"}
    manifest |= {"metadata": {"name": "oracle"}, "spec": spec}
    path = tmp_path / "oracle.yaml"
    path.write_text(yaml.safe_dump(manifest))
    result = run_command("sources", "-f", str(path), *options)
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


def split_pairs(output):
    """Return each pair's part of the output of `sources`."""
    return {part.split()[0]: part for part in output.split("\n\n")}


@pytest.fixture
def recent_chain(anvil):
    """A chain that reaches the present after `HISTORY_S`, because commands use the real clock."""
    with start_chain(anvil, start_s=int(time.time()) - HISTORY_S) as chain:
        place_multicall(chain)
        yield chain


def test_sources_shows_the_kind_tokens_liquidity_and_range(recent_chain, tmp_path):
    deployed = [
        kind(recent_chain, symbols=(f"T{number}", "USDC")) for number, kind in enumerate(KINDS)
    ]
    wait(recent_chain, 220)
    for pool in deployed:
        pool.move_to(2_100)
    wait(recent_chain, 140)  # includes at least one whole period
    for pool in deployed:
        pool.move_to(2_000)
    wait(recent_chain, HISTORY_S - 360)
    parts = split_pairs(run_sources(recent_chain, deployed, tmp_path))
    for pool in deployed:
        shown = parts[pool.pair]
        base = "the native coin" if pool.base == NATIVE else repr(pool.pair.split("-")[0])
        assert shown.startswith(f"{pool.pair}  2000  from 1 source")
        assert f"of the kind {KINDS[type(pool)]}\n" in shown
        assert f"base {base}, quote 'USDC'\n" in shown
        assert "2000 to 2100, 9 of 9 count" in shown
        liquidity = re.search(r"liquidity +(\d+), ", shown)
        assert int(liquidity[1]) == pytest.approx(LIQUIDITY, rel=1e-3)
        # The liquidity times the square root of either price, in whole tokens.
        assert re.search("with (44,700,000|45,800,000) quote tokens", shown)


def test_sources_prints_any_symbol_harmlessly(recent_chain, tmp_path):
    symbols = {
        "ESCAPES": "\x1b[2J\x1b]0;title\x07\x9b1m\r\u202e",
        "NEWLINE": "A\n\nFAKE-USDC  1\u2028",
        "LONG": "A" * 10_000,
        "BYTES32": b"MKR".ljust(32, b"\0"),
        "NOTUTF8": b"\xff" * 32,
        "EMPTY": "",
        "REVERTS": b"",
    }
    deployed = {name: UniswapV2(recent_chain, symbols=(name, "USDC")) for name in symbols}
    for name, pool in deployed.items():
        pool.set_symbol(pool.base, symbols[name])
    wait(recent_chain, HISTORY_S)
    output = run_sources(recent_chain, deployed.values(), tmp_path)
    parts = split_pairs(output)
    assert parts.keys() == {pool.pair for pool in deployed.values()}
    for pair, shown in parts.items():
        assert shown.startswith(f"{pair}  2000  from 1 source")
        assert re.search(r"^    tokens +base .{1,150}, quote 'USDC'$", shown, re.MULTILINE)
    assert output.replace("\n", "").isprintable()
    assert "base 'MKR'," in parts["BYTES32-USDC"]
    assert f"base {deployed['REVERTS'].base} (no symbol)," in parts["REVERTS-USDC"]

    output = run_sources(recent_chain, deployed.values(), tmp_path, "--json")
    assert output.replace("\n", "").isprintable()
    assert len(json.loads(output)["pools"]) == len(symbols)
