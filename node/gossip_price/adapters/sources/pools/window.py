"""Read and keep the samples of the pools that have the same window, and so the same blocks."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import NamedTuple

from gossip_price.adapters.sources.chain_head import Header
from gossip_price.adapters.sources.pools.block_times import BlockTimes
from gossip_price.adapters.sources.pools.kinds import Layout
from gossip_price.adapters.sources.pools.past_state import (
    Block,
    Failures,
    LaterStateError,
    read_states,
)
from gossip_price.adapters.sources.pools.reader import Reader
from gossip_price.markets.chain_markets import Pool
from gossip_price.pricing.pool_median import Instant, PoolState, choose_block
from gossip_price.pricing.quotes import SourceError


class _Sample(NamedTuple):
    """A sampled block, and the last block whose state held in its instant's second."""

    block: Block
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
        self, pools: Sequence[Pool], instants: Sequence[Instant], head: Header
    ) -> dict[Pool, list[PoolState]]:
        """Return each pool's states at those of the instants that have been read."""
        samples = []
        for instant in instants:
            first = self._times.get(instant.time_s - 1, head)
            last = self._times.get(instant.time_s, head)
            if first is not None and last is not None:
                samples.append(self._states.get(_choose_sample(first, last, instant), {}))
        return {pool: [states[pool] for states in samples if pool in states] for pool in pools}

    async def read_at_once(
        self, layouts: Mapping[Pool, Layout], instants: Sequence[Instant], head: Header, rpc: Reader
    ) -> Failures:
        """Read the missing samples concurrently, and return each pool's newest failure."""
        oldest_s = instants[0].time_s - 1
        try:
            if oldest_s < head.time_s:
                await self._times.enclose(oldest_s, head, rpc.read_header)
        except SourceError as error:
            return dict.fromkeys(layouts, error)
        await asyncio.gather(*(self._read_sample(layouts, one, head, rpc) for one in instants))
        # This overcomes a passing error, and costs one more request if the error lasts.
        return await self.read_in_turn(layouts, instants, head, rpc)

    async def read_in_turn(
        self, layouts: Mapping[Pool, Layout], instants: Sequence[Instant], head: Header, rpc: Reader
    ) -> Failures:
        """Read each pool's missing samples from the newest back, until one fails.

        Older samples are of no use without it, and an endpoint or a new pool would lack them too.
        """
        failures: Failures = {}
        for instant in reversed(instants):
            if rest := {pool: layouts[pool] for pool in layouts if pool not in failures}:
                failures |= await self._read_sample(rest, instant, head, rpc)
        return failures

    async def _read_sample(
        self, layouts: Mapping[Pool, Layout], instant: Instant, head: Header, rpc: Reader
    ) -> Failures:
        try:
            last = await self._times.find(instant.time_s, head, rpc.read_header)
            first = await self._times.find(instant.time_s - 1, head, rpc.read_header)
        except SourceError as error:
            return dict.fromkeys(layouts, error)
        sample = _choose_sample(first, last, instant)
        states = self._states.setdefault(sample, {})
        missing = {pool: layout for pool, layout in layouts.items() if pool not in states}
        if not missing:
            return {}
        read, failures = await read_states(missing, sample.block, head, rpc)
        states.update(read)
        if rpc.is_paced and any(isinstance(error, LaterStateError) for error in failures.values()):
            # A reorganisation may have replaced these headers, which would fail every attempt.
            # Rounds skip this, because a faulty endpoint would double their requests.
            with suppress(SourceError):
                await self._times.refresh({first.number, last.number}, rpc.read_header)
        return failures


def _choose_sample(first: Header, last: Header, instant: Instant) -> _Sample:
    """`first` was the latest block when the second began. The others are dated in that second."""
    number = choose_block(first.number, last.number, instant)
    time_s = first.time_s if number == first.number else last.time_s
    return _Sample(Block(number, time_s), last)
