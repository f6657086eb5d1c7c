"""The pool and the manifest of docs/guides/own-token.md."""

from __future__ import annotations

import time
from math import isqrt

from chain.pools import UniswapV2
from support.manual import read_block

GUIDE = "guides/own-token.md"
PRICE = 0.4217
BLOCK_S = 2
#: How long ago the chain starts, so that its pool can be older than the window.
PAST_S = 800


def list_anvil_options():
    return ["--chain-id", "8453", "--timestamp", str(int(time.time()) - PAST_S)]


def create_pool(chain):
    """Create a pool of a million tokens, and let the chain reach the present and go on."""
    pool = UniswapV2(chain, price=PRICE, liquidity=isqrt(10**24 * round(PRICE * 10**12)))
    mine_to_present(chain)
    return pool


def mine_to_present(chain):
    """Mine the blocks up to the present, and then go on in real time."""
    for time_s in range(chain.get_time_s() + BLOCK_S, int(time.time()), BLOCK_S):
        chain.request("evm_mine", time_s)
    chain.request("evm_setIntervalMining", BLOCK_S)


def read_manifest(pool, edits=None):
    addresses = {"1": pool.address, "2": pool.base, "3": pool.quote}
    edits = {f"0x{digit * 40}": address for digit, address in addresses.items()} | (edits or {})
    return read_block(GUIDE, "Describe the pool", edits=edits, language="yaml")


def find_floor(output):
    """Return the line that the guide adds, after checking that `sources` has suggested it."""
    line = read_block(GUIDE, "Check the pool", language="yaml")
    assert f"`{line.strip()}`" in output, output
    return line
