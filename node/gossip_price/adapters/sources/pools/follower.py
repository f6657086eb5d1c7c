"""Read each sample between rounds, as soon as its second has passed on the chain."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Sequence
from contextlib import suppress
from itertools import takewhile
from math import ceil, inf
from typing import Final

from gossip_price.adapters.sources.chain_head import check_age, check_chain_id, read_header
from gossip_price.adapters.sources.pools.pacing import Pacer
from gossip_price.adapters.sources.pools.reader import Reader
from gossip_price.adapters.sources.pools.sampler import PoolSampler
from gossip_price.adapters.sources.rpc_endpoint import RpcEndpoint
from gossip_price.adapters.sources.schedule import Timing
from gossip_price.markets.chain_markets import Chain, Pool
from gossip_price.markets.sources import Source
from gossip_price.ports import Clock
from gossip_price.pricing.pool_median import (
    DELAY_S,
    Instant,
    compute_period_s,
    draw_instants,
    list_periods,
)
from gossip_price.pricing.quotes import SourceError

#: How long after an instant the node first looks for a later block.
_LOOK_AFTER_S: Final = 2
#: Bounds of the backoff while samples fail. The lower one is also the time between those looks.
_RETRY_S_MIN: Final = 3
_RETRY_S_MAX: Final = 60


class Follower:
    """Fills a `PoolSampler` in the background. Call `aclose` when done."""

    def __init__(
        self,
        sampler: PoolSampler,
        source: Source,
        chain: Chain,
        endpoint: RpcEndpoint,
        clock: Clock,
        *,
        seed: bytes,
    ) -> None:
        self._sampler = sampler
        self._source = source
        self._chain = chain
        self._endpoint = endpoint
        self._clock = clock
        self._seed = seed
        self._retry_s = 0
        self._followed: tuple[Sequence[Pool], Timing] | None = None
        self._task: asyncio.Task[None] | None = None
        self._is_closed = False

    async def aclose(self) -> None:
        """Stop reading between rounds."""
        self._is_closed = True
        if self._task is not None:
            self._task.cancel()
            await asyncio.wait([self._task])

    def follow(self, pools: Sequence[Pool], timing: Timing) -> None:
        """Keep reading the samples that the next rounds need of these pools, and of no others."""
        if self._task is not None:
            if self._followed == (pools, timing) and not self._task.done():
                return
            self._task.cancel()
        self._followed = pools, timing
        if pools and not self._is_closed:
            self._task = asyncio.create_task(self._follow(pools, timing))
            self._task.add_done_callback(_raise_bug)

    async def _follow(self, pools: Sequence[Pool], timing: Timing) -> None:
        rpc = Reader(self._endpoint, Pacer(self._endpoint.throttle, timing, self._clock))
        windows_s = {pool.window for pool in pools}
        # No two instants are further apart, so this matters only if the clock has been set back.
        sleep_s_max = 2 * compute_period_s(min(windows_s))
        while True:
            ended_s = self._get_time_s() - _LOOK_AFTER_S
            coming = min(next(draw_instants(self._seed, one, ended_s)) for one in windows_s)
            due_s = coming.time_s + _LOOK_AFTER_S
            retry_s = await self._read_ended(pools, ended_s, timing, rpc)
            await asyncio.sleep(min(due_s - self._get_time_s(), retry_s, sleep_s_max))

    async def _read_ended(
        self, pools: Sequence[Pool], ended_s: int, timing: Timing, rpc: Reader
    ) -> float:
        """Read the coming rounds' samples up to `ended_s`, and return how soon to try again."""
        round_s = self._find_next_round(pools, timing.interval_s)
        wanted = self._list_wanted(pools, round_s, ended_s)
        if not wanted:
            return inf
        try:
            head = read_header(await rpc.request("eth_getBlockByNumber", "latest", False))
            now_s = self._get_time_s()
            check_age(self._chain, head, now_s)
            self._sampler.forget(now_s, head)
            # Until a later block exists or the delay is over, a second may still gain blocks.
            closed_s = min(ended_s, max(head.time_s - 1, now_s - DELAY_S))
            closed = self._list_wanted(pools, round_s, closed_s)
            lacking = [pool for pool in pools if self._sampler.lacks(pool, closed, head)]
            if lacking:
                check_chain_id(self._chain, await rpc.request("eth_chainId"))
        except SourceError:
            return self._back_off()  # a round makes the same checks, and reports them
        failures = await self._sampler.read(lacking, closed, head, rpc)
        if closed != wanted:
            return _RETRY_S_MIN
        if failures:
            return self._back_off()
        self._retry_s = 0
        return inf

    def _list_wanted(
        self, pools: Iterable[Pool], round_s: int, ended_s: int
    ) -> dict[int, list[Instant]]:
        """Return, by window, the instants up to `ended_s` that this or a later round can need."""
        wanted = {}
        for window_s in {pool.window for pool in pools}:
            start_s = list_periods(window_s, round_s)[0].start_s
            instants = draw_instants(self._seed, window_s, start_s)
            if passed := list(takewhile(lambda one: one.time_s <= ended_s, instants)):
                wanted[window_s] = passed
        return wanted

    def _find_next_round(self, pools: Sequence[Pool], interval_s: int) -> int:
        """Return the Unix time of the next round that may query the source."""
        current_s = self._get_time_s() // interval_s * interval_s
        poll_interval_s = self._source.poll_interval_s
        # A poll that lacked samples is repeated before the next one is due.
        if not poll_interval_s or not all(map(self._sampler.was_complete, pools)):
            return current_s + interval_s
        poll_s = (current_s // poll_interval_s + 1) * poll_interval_s
        return ceil(poll_s / interval_s) * interval_s

    def _back_off(self) -> int:
        self._retry_s = min(max(_RETRY_S_MIN, 2 * self._retry_s), _RETRY_S_MAX)
        return self._retry_s

    def _get_time_s(self) -> int:
        return self._clock.now().wall_ms // 1_000


def _raise_bug(task: asyncio.Task[None]) -> None:
    with suppress(asyncio.CancelledError):
        task.result()  # the event loop logs the exception, and the next round starts another task
