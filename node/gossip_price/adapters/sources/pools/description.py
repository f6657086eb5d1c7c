"""Describe a pool for `gossip-price sources`, so that swapped tokens or a thin pool are obvious."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from decimal import Decimal
from typing import Final, NamedTuple

from gossip_price.adapters.sources.contract_calls import Call, read_words
from gossip_price.adapters.sources.pools.kinds import Kind, Layout
from gossip_price.adapters.sources.rpc_endpoint import RpcEndpoint
from gossip_price.adapters.sources.throttle import REFUSALS
from gossip_price.markets.chain_markets import NATIVE, Pool, parse_word
from gossip_price.pricing.pool_median import SAMPLES, PoolState, find_median_liquidity
from gossip_price.pricing.quotes import SourceError

#: How often a throttled request for a symbol is sent, and the longest pause that is worth it.
_ATTEMPTS: Final = 3
_PAUSE_S_MAX: Final = 2


class Token(NamedTuple):
    """A token's address, and its symbol if it has one. The symbol is untrusted text."""

    address: str
    symbol: str | None

    def has_symbol(self, symbol: str) -> bool:
        """Return whether the token has a pair's symbol, which is in upper case."""
        return self.symbol is not None and self.symbol.upper() == symbol


class Samples(NamedTuple):
    """The sample with the median liquidity, the range of all prices, and how many count."""

    typical: PoolState
    low: Decimal
    high: Decimal
    counted: int


class PoolDescription(NamedTuple):
    """What the chain says about a pool. `samples` is None unless all could be read."""

    kind: Kind
    base: Token
    quote: Token
    samples: Samples | None


async def describe_pool(
    pool: Pool, layout: Layout, states: Sequence[PoolState], endpoint: RpcEndpoint
) -> PoolDescription:
    """Request the tokens' symbols, which no price depends on, and summarise the samples."""
    base = Token(pool.base, await _request_symbol(pool.base, endpoint))
    quote = Token(pool.quote, await _request_symbol(pool.quote, endpoint))
    if len(states) < SAMPLES:
        return PoolDescription(layout.kind, base, quote, None)
    floor = parse_word(pool.min_liquidity)
    prices = [state.price for state in states]
    counted = sum(state.liquidity >= floor > 1 for state in states)
    samples = Samples(find_median_liquidity(states), min(prices), max(prices), counted)
    return PoolDescription(layout.kind, base, quote, samples)


async def _request_symbol(token: str, endpoint: RpcEndpoint) -> str | None:
    if token == NATIVE:
        return None
    call = Call(token, "symbol()", words=0)
    for _ in range(_ATTEMPTS):
        await asyncio.sleep(min(endpoint.throttle.get_pause_s(), _PAUSE_S_MAX))
        try:
            output = await endpoint.call(token, call.encode(), "latest", repeats=1)
            return _decode_symbol(read_words(call, {call: output}))
        except SourceError as error:
            if error.reason not in REFUSALS:
                break
    return None


def _decode_symbol(words: Sequence[int]) -> str | None:
    """Return up to 32 bytes of a `string`, which follow its offset and length, or a `bytes32`."""
    text = words[min(2, len(words) - 1)]
    return text.to_bytes(32).rstrip(b"\0").decode(errors="replace") or None
