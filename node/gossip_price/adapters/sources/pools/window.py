"""Read and keep the samples of the pools that have the same window, and so the same blocks."""

from __future__ import annotations

import asyncio
import re
from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from gossip_price.adapters.sources import multicall
from gossip_price.adapters.sources.chain_head import Header
from gossip_price.adapters.sources.contract_calls import Call, Outputs
from gossip_price.adapters.sources.pools.block_times import BlockTimes
from gossip_price.adapters.sources.pools.kinds import Layout
from gossip_price.adapters.sources.pools.reader import Reader
from gossip_price.adapters.sources.rpc_endpoint import RevertError, gather_in_order
from gossip_price.markets.chain_markets import Pool
from gossip_price.pricing.pool_median import Period, PoolState, choose_block
from gossip_price.pricing.quotes import SourceError
from gossip_price.pricing.reasons import Reason

_WORD: Final = re.compile(r"0x[0-9a-fA-F]{64}")
_TIME: Final = Call(multicall.ADDRESS, "getCurrentBlockTimestamp()")
#: The reasons of a request that the endpoint has answered with an error other than throttling.
_DECLINED: Final = (Reason.RPC, Reason.HTTP_4XX, Reason.HTTP_5XX)
_REMEDIES: Final = "use another endpoint or a shorter window"

Failures = dict[Pool, SourceError]


class _Sample(NamedTuple):
    """The number of a period's sampled block, and the period's last block."""

    number: int
    last: Header


class Window:
    """A cache of samples. Each is filed under its block, so a restart changes no price."""

    def __init__(self) -> None:
        self._times = BlockTimes()
        self._states: dict[_Sample, dict[Pool, PoolState]] = {}

    def forget(self, before_s: int, head: Header) -> None:
        """Drop what the periods that start at `before_s` or later do not need."""
        self._times.forget(before_s, head)
        self._states = {
            sample: states for sample, states in self._states.items() if sample.last in self._times
        }

    def list_states(
        self, pools: Sequence[Pool], periods: Sequence[Period], head: Header
    ) -> dict[Pool, list[PoolState]]:
        """Return each pool's states in those of the periods that have been read."""
        samples = []
        for period in periods:
            first, last = (self._times.get(time_s, head) for time_s in period)
            if first is not None and last is not None and _WORD.fullmatch(last.hash):
                samples.append(self._states.get(_choose_sample(first, last), {}))
        return {pool: [states[pool] for states in samples if pool in states] for pool in pools}

    async def read_at_once(
        self, layouts: Mapping[Pool, Layout], periods: Sequence[Period], head: Header, rpc: Reader
    ) -> Failures:
        """Read the missing samples concurrently, and return each pool's newest failure."""
        limits = [periods[0].start_s, *(period.end_s for period in periods)]
        try:
            if limits[0] < head.time_s:
                await self._times.enclose(limits[0], head, rpc.read_header)
            # Adjacent periods share a limit, for which they must not both search.
            await gather_in_order(*(self._times.find(at, head, rpc.read_header) for at in limits))
        except SourceError as error:
            return dict.fromkeys(layouts, error)
        await asyncio.gather(*(self._read_period(layouts, one, head, rpc) for one in periods))
        # This overcomes a passing error, and costs one more request if the error lasts.
        return await self.read_in_turn(layouts, periods, head, rpc)

    async def read_in_turn(
        self, layouts: Mapping[Pool, Layout], periods: Sequence[Period], head: Header, rpc: Reader
    ) -> Failures:
        """Read each pool's missing samples from the newest back, until one fails.

        Older samples are of no use without it, and an endpoint or a new pool would lack them too.
        """
        failures: Failures = {}
        for period in reversed(periods):
            if rest := {pool: layouts[pool] for pool in layouts if pool not in failures}:
                failures |= await self._read_period(rest, period, head, rpc)
        return failures

    async def _read_period(
        self, layouts: Mapping[Pool, Layout], period: Period, head: Header, rpc: Reader
    ) -> Failures:
        try:
            last = await self._times.find(period.end_s, head, rpc.read_header)
            first = await self._times.find(period.start_s, head, rpc.read_header)
            if not _WORD.fullmatch(last.hash):
                self._times.discard(last)
                raise SourceError(
                    Reason.RPC, f"block {last.number} has no hash; use another endpoint"
                )
        except SourceError as error:
            return dict.fromkeys(layouts, error)
        sample = _choose_sample(first, last)
        states = self._states.setdefault(sample, {})
        missing = [pool for pool in layouts if pool not in states]
        if not missing:
            return {}

        calls = list(dict.fromkeys(call for pool in missing for call in layouts[pool].calls))
        try:
            time, outputs = await _call_sample(calls, sample, rpc)
        except SourceError as error:
            return dict.fromkeys(missing, error)
        read, failures = {}, {}
        for pool in missing:
            try:
                _check_outputs(layouts[pool].calls, outputs, sample, head)
                read[pool] = layouts[pool].read(outputs)
            except SourceError as error:
                failures[pool] = error.with_traceback(None)
        try:
            if read:
                await _check_time(time, sample, head, rpc)
        except SourceError as error:
            return failures | dict.fromkeys(read, error.with_traceback(None))
        states.update(read)
        return failures


def _choose_sample(first: Header, last: Header) -> _Sample:
    return _Sample(choose_block(first.number, last.number, int(last.hash, 16)), last)


async def _call_sample(
    calls: Sequence[Call], sample: _Sample, rpc: Reader
) -> tuple[str | SourceError, Outputs]:
    """Make calls at a sample's block, and return the time of the state and the calls' outputs."""
    once = rpc.without_repeats()  # missing state would multiply the requests
    if outputs := await once.call_together([_TIME, *calls], sample.number):
        return outputs[_TIME], outputs
    outputs = await once.call_singly(calls, sample.number)
    # The time must follow the calls, because the endpoint may drop the block's state during them.
    # It cannot wait for another attempt, by which the endpoint may have regained that state.
    return await once.call_for_time(sample.number), outputs


async def _check_time(time: str | SourceError, sample: _Sample, head: Header, rpc: Reader) -> None:
    """Raise `SourceError` unless a sample has a time that rules out a later state."""
    unknown = (
        f"the endpoint returned no time for block {sample.number}; without Multicall3, a pool needs"
        " an eth_call without an address, so use another endpoint if this lasts"
    )
    if isinstance(time, SourceError):
        detail = f"{unknown} ({time.detail})" if time.reason in _DECLINED else time.detail
        raise SourceError(time.reason, detail)
    if not _WORD.fullmatch(time):
        raise SourceError(Reason.RPC, unknown)
    limit_s = sample.last.time_s
    if head == sample.last and head.number != sample.number:
        # The latest state is still from this period, so it would meet that limit.
        limit_s = (await rpc.read_header(sample.number)).time_s
    if int(time, 16) > limit_s:
        detail = f"the endpoint returned a later state for block {sample.number}; {_REMEDIES}"
        raise SourceError(Reason.RPC, detail)


def _check_outputs(calls: Sequence[Call], outputs: Outputs, sample: _Sample, head: Header) -> None:
    """Raise `SourceError` if the endpoint lacks a sample's state, or the pool did not exist."""
    block = f"block {sample.number}, which is at least {head.time_s - sample.last.time_s} s old"
    for call in calls:
        output = outputs[call]
        if output == "0x":
            detail = f"the pool did not exist at {block}; wait until it is older than the window"
            if _TIME not in outputs:  # some endpoints report missing state in the same way
                detail += f", and if it is, {_REMEDIES}"
            raise SourceError(Reason.RPC, detail)
        if not isinstance(output, str | RevertError):
            if output.reason not in _DECLINED:
                raise SourceError(output.reason, output.detail)
            detail = f"the endpoint lacks the state of {block}; {_REMEDIES} ({output.detail})"
            raise SourceError(output.reason, detail)
