"""A chain whose time a test controls, and a source that reads its pools."""

from __future__ import annotations

from contextlib import contextmanager

from chain.programs import start_anvil
from gossip_price.markets.source_mapping import parse_source
from support.sources.canned_server import ManualClock
from support.sources.price_observer import observe_all
from support.sources.rpc_provider import MULTICALL

BLOCK_S = 2
#: How far back a sample of the default window can lie: the window, one more period and 20 s.
HISTORY_S = 690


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


async def observe_markets(chain, markets, **options):
    source = parse_source(make_source(chain, markets))
    clock = ManualClock(chain.get_time_s() * 1_000)
    pairs = [market["pair"] for market in markets]
    seen, _, _ = await observe_all(
        source, pairs=pairs, clock=clock, deadline_s=60, timeout_s=60, **options
    )
    return seen


async def observe(chain, market, **options):
    return (await observe_markets(chain, [market], **options))[market["pair"]]
