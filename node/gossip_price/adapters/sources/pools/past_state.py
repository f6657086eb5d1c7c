"""Read pools at a past block, and check that the endpoint has answered with that block's state.

Some endpoints silently use their latest state, in which one swap would set the price. A state is
accepted if the reserves' own time, where they have one, is not after the block, and if the call:

- sees a time that is not after the block, or
- sees the block's number, and the reserves have a time. Cronos's nodes give a past state the
  current time. The number alone proves nothing, because Sei's gave it with their latest state.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from gossip_price.adapters.sources import multicall
from gossip_price.adapters.sources.chain_head import Header
from gossip_price.adapters.sources.contract_calls import Call, Outputs
from gossip_price.adapters.sources.pools.kinds import Layout
from gossip_price.adapters.sources.pools.reader import Reader
from gossip_price.adapters.sources.rpc_endpoint import RevertError
from gossip_price.markets.chain_markets import Pool
from gossip_price.pricing.pool_median import PoolState
from gossip_price.pricing.quotes import SourceError
from gossip_price.pricing.reasons import Reason

_TWO_WORDS: Final = re.compile(r"0x([0-9a-fA-F]{64})([0-9a-fA-F]{64})")
_TIME: Final = Call(multicall.ADDRESS, "getCurrentBlockTimestamp()")
_NUMBER: Final = Call(multicall.ADDRESS, "getBlockNumber()")
#: The reasons of a request that the endpoint has answered with an error other than throttling.
_DECLINED: Final = (Reason.RPC, Reason.HTTP_4XX, Reason.HTTP_5XX)
_REMEDIES: Final = "use another endpoint or a shorter window"

Failures = dict[Pool, SourceError]


class LaterStateError(SourceError):
    """A call has seen a later time than that of its block's header."""


class Block(NamedTuple):
    """A block's number and Unix time."""

    number: int
    time_s: int


async def read_states(
    layouts: Mapping[Pool, Layout], block: Block, head: Header, rpc: Reader
) -> tuple[dict[Pool, PoolState], Failures]:
    """Return the pools' states at a block, and why the others could not be read."""
    calls = list(dict.fromkeys(call for layout in layouts.values() for call in layout.calls))
    try:
        context, outputs = await _call_at(calls, block, rpc)
    except SourceError as error:
        return {}, dict.fromkeys(layouts, error)
    states, failures = {}, {}
    for pool, layout in layouts.items():
        try:
            _check_outputs(layout.calls, outputs, block, head)
            state = layout.read(outputs)
            _check_time(_read_context(context, block), layout.read_update_time_s(outputs), block)
            states[pool] = state
        except SourceError as error:
            failures[pool] = error.with_traceback(None)
    return states, failures


async def _call_at(
    calls: Sequence[Call], block: Block, rpc: Reader
) -> tuple[str | SourceError, Outputs]:
    """Make calls at a block. Return the time and number that they see, and their outputs."""
    once = rpc.without_repeats()  # missing state would multiply the requests
    if outputs := await once.call_together([_TIME, _NUMBER, *calls], block.number):
        return _join(outputs[_TIME], outputs[_NUMBER]), outputs
    outputs = await once.call_singly(calls, block.number)
    # The time must follow the calls, because the endpoint may drop the block's state during them.
    # It cannot wait for another attempt, by which the endpoint may have regained that state.
    return await once.call_for_context(block.number), outputs


def _join(time: str | SourceError, number: str | SourceError) -> str | SourceError:
    if isinstance(time, SourceError):
        return time
    if isinstance(number, SourceError):
        return number
    return time + number.removeprefix("0x")


def _read_context(context: str | SourceError, block: Block) -> Block:
    """Return the number and the time that the calls at a block saw, or raise `SourceError`."""
    unknown = (
        f"the endpoint returned no time for block {block.number}; without Multicall3, a pool needs"
        " an eth_call without an address, so use another endpoint if this lasts"
    )
    if isinstance(context, SourceError):
        detail = f"{unknown} ({context.detail})" if context.reason in _DECLINED else context.detail
        raise SourceError(context.reason, detail)
    if not (words := _TWO_WORDS.fullmatch(context)):
        raise SourceError(Reason.RPC, unknown)
    return Block(time_s=int(words[1], 16), number=int(words[2], 16))


def _check_time(seen: Block, updated_s: int, block: Block) -> None:
    """Raise `SourceError` if a state may be from after its block."""
    has_own_time = updated_s > 0
    is_call_past = seen.time_s <= block.time_s or (has_own_time and seen.number == block.number)
    if not is_call_past or updated_s > block.time_s:
        detail = f"the endpoint returned a later state for block {block.number}; {_REMEDIES}"
        raise LaterStateError(Reason.RPC, detail)


def _check_outputs(calls: Sequence[Call], outputs: Outputs, block: Block, head: Header) -> None:
    """Raise `SourceError` if the endpoint lacks a block's state, or the pool did not exist."""
    named = f"block {block.number}, which is at least {head.time_s - block.time_s} s old"
    for call in calls:
        output = outputs[call]
        if output == "0x":
            detail = f"the pool did not exist at {named}; wait until it is older than the window"
            if _TIME not in outputs:  # some endpoints report missing state in the same way
                detail += f", and if it is, {_REMEDIES}"
            raise SourceError(Reason.RPC, detail)
        if not isinstance(output, str | RevertError):
            if output.reason not in _DECLINED:
                raise SourceError(output.reason, output.detail)
            detail = f"the endpoint lacks the state of {named}; {_REMEDIES} ({output.detail})"
            raise SourceError(output.reason, detail)
