"""`gossip-price sources` against real pools. Each run draws its own pool seed."""

from __future__ import annotations

import json
import re
import time

import pytest
import yaml

from chain.pool_chain import HISTORY_S, make_source, place_multicall, start_chain, wait
from chain.pools import KINDS, LIQUIDITY, NATIVE, UniswapV2
from support.localnet.live_network import run_command


def run_sources(chain, markets, tmp_path, *options, inverted=(), exit_code=0):
    """Return what `gossip-price sources` prints. The `inverted` markets get a second source."""
    sources = [make_source(chain, markets, maxBlockAge="10m")]
    if inverted:
        source = make_source(chain, inverted, maxBlockAge="10m")
        sources.append(source | {"name": "inverse", "inverted": True})
    spec = {
        "pairs": [market["pair"] for market in (*markets, *inverted)],
        "price": {"interval": "10m", "minSources": 1, "sources": sources},
    }
    manifest = {"apiVersion": "gossip-price.io/v1alpha1", "kind": "PriceNetwork"}
    manifest |= {"metadata": {"name": "oracle"}, "spec": spec}
    path = tmp_path / "oracle.yaml"
    path.write_text(yaml.safe_dump(manifest))
    result = run_command("sources", "-f", str(path), *options)
    assert result.returncode == exit_code, result.stdout + result.stderr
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
    wait(recent_chain, 460)  # so late that a slow test does not move the window past the excursion
    for pool in deployed:
        pool.move_to(2_100)
    wait(recent_chain, 140)  # includes a whole period, and so a sample under any seed
    for pool in deployed:
        pool.move_to(2_000)
    wait(recent_chain, HISTORY_S - 600)
    markets = [pool.to_market() for pool in deployed]
    parts = split_pairs(run_sources(recent_chain, markets, tmp_path))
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
    markets = [pool.to_market() for pool in deployed.values()]
    output = run_sources(recent_chain, markets, tmp_path)
    parts = split_pairs(output)
    assert parts.keys() == {pool.pair for pool in deployed.values()}
    for pair, shown in parts.items():
        assert shown.startswith(f"{pair}  2000  from 1 source")
        assert re.search(r"^    tokens +base .{1,150}, quote 'USDC'$", shown, re.MULTILINE)
    assert output.replace("\n", "").isprintable()
    assert "base 'MKR'," in parts["BYTES32-USDC"]
    assert f"base {deployed['REVERTS'].base} (no symbol)," in parts["REVERTS-USDC"]

    output = run_sources(recent_chain, markets, tmp_path, "--json")
    assert output.replace("\n", "").isprintable()
    assert len(json.loads(output)["pools"]) == len(symbols)


def swap_tokens(pool):
    return pool.to_market(base=pool.quote, quote=pool.base)


def test_sources_fails_if_base_and_quote_are_swapped(recent_chain, tmp_path):
    plain, staked, inverse, right = (
        UniswapV2(recent_chain, symbols=(symbol, "USDC"))
        for symbol in ("ACME", "stETH", "INV", "RIGHT")
    )
    wait(recent_chain, HISTORY_S)
    markets = [swap_tokens(plain), swap_tokens(staked) | {"pair": "STETH-USDC"}, right.to_market()]
    settings = {"inverted": [inverse.to_market()], "exit_code": 1}

    output = run_sources(recent_chain, markets, tmp_path, **settings)
    warnings = re.findall(r"^warning: (.*; swap `base` and `quote`)$", output, re.MULTILINE)
    assert sorted(warning.partition(",")[0] for warning in warnings) == [
        "chain gives the reciprocal of ACME-USDC",
        "chain gives the reciprocal of STETH-USDC",
        "inverse gives the reciprocal of INV-USDC",
    ]
    # Every pair has a price, so a failed source cannot be the cause of the exit code.
    assert output.count("-USDC  0.0005  from 1 source") == 3
    assert "RIGHT-USDC  2000  from 1 source" in output

    output = run_sources(recent_chain, markets, tmp_path, "--json", **settings)
    assert set(warnings) <= set(json.loads(output)["warnings"])


def test_sources_accepts_tokens_whose_symbols_show_no_mistake(recent_chain, tmp_path):
    inverse = UniswapV2(recent_chain, symbols=("INV", "USDC"))
    twins = UniswapV2(recent_chain, symbols=("TWIN", "TWIN"))
    unrelated = UniswapV2(recent_chain, symbols=("WETH", "USDbC"))
    wait(recent_chain, HISTORY_S)
    markets = [
        twins.to_market() | {"pair": "TWIN-USDC"},
        unrelated.to_market() | {"pair": "ETH-USDC"},
    ]
    output = run_sources(recent_chain, markets, tmp_path, inverted=[swap_tokens(inverse)])
    assert output.count("-USDC  2000  from 1 source") == 3
    assert "swap `base`" not in output
