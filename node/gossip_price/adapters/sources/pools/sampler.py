"""Decide when the samples of a source's pools are read, and turn them into quotes.

A node reads each sample between rounds, as soon as its period has ended on the chain. A round then
needs only the latest header. It reads samples itself only if they are missing, as after a start.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from math import ceil, inf
from typing import Final

from gossip_price.adapters.rpc_errors import READ_ATTEMPTS
from gossip_price.adapters.sources.chain_head import Header, check_age, check_chain_id, read_header
from gossip_price.adapters.sources.contract_calls import make_quote
from gossip_price.adapters.sources.pools.description import PoolDescription, describe_pool
from gossip_price.adapters.sources.pools.kinds import Layout, list_probes, recognise
from gossip_price.adapters.sources.pools.pacing import Pacer
from gossip_price.adapters.sources.pools.reader import Reader
from gossip_price.adapters.sources.pools.window import Failures, Window
from gossip_price.adapters.sources.retries import TRANSIENT
from gossip_price.adapters.sources.rpc_endpoint import RpcEndpoint
from gossip_price.adapters.sources.schedule import Timing
from gossip_price.markets.chain_markets import Chain, Pool, parse_word
from gossip_price.markets.sources import Source
from gossip_price.ports import Clock
from gossip_price.pricing.pool_median import (
    DELAY_S,
    SAMPLES,
    Period,
    PoolState,
    compute_period_s,
    compute_pool_price,
    list_periods,
)
from gossip_price.pricing.quotes import QuoteResult, SourceError

#: How long after a period's end the node first looks for a later block.
_LOOK_AFTER_S: Final = 2
#: Bounds of the backoff while samples fail. The node also waits the least for a later block.
_RETRY_S_MIN: Final = 3
_RETRY_S_MAX: Final = 60
#: How long samples outlive their window, for a round that is still being observed.
_KEEP_S: Final = 60


class PoolSampler:
    """The pools of one source. Call `aclose` when done."""

    def __init__(self, source: Source, chain: Chain, endpoint: RpcEndpoint, clock: Clock) -> None:
        self._source = source
        self._chain = chain
        self._endpoint = endpoint
        self._clock = clock
        self._has_multicall = False
        self._layouts: dict[Pool, Layout] = {}
        self._windows = {market.pool.window: Window() for market in chain.markets if market.pool}
        #: The samples that the latest round had of each pool.
        self._states: dict[Pool, list[PoolState]] = {}
        #: The last lasting failure of each pool that has not been read since.
        self._failures: Failures = {}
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

    # --- In a round ---

    def get_results(
        self, pools: Sequence[Pool], head: Header, round_s: int
    ) -> dict[Pool, QuoteResult]:
        """Return the results of the pools whose samples for a round have all been read."""
        self._forget(round_s, head)
        for window_s, group in _group_by_window(pools).items():
            periods = list_periods(window_s, round_s)
            self._states |= self._windows[window_s].list_states(group, periods, head)
        complete = (pool for pool in pools if len(self._states[pool]) == SAMPLES)
        return {pool: self._make_result(pool, head) for pool in complete}

    async def catch_up(
        self, pools: Sequence[Pool], head: Header, round_s: int, *, can_wait: bool
    ) -> dict[Pool, QuoteResult]:
        """Read the samples that `get_results` has lacked, and return every pool's result.

        A burst could cost other markets and members their round. If the endpoint has just refused
        a request and the caller `can_wait` for a later round, only a single missing sample is read.
        """
        urgent = pools
        if can_wait and self._endpoint.throttle.has_just_refused():
            urgent = [pool for pool in pools if len(self._states[pool]) == SAMPLES - 1]
        periods = {pool.window: list_periods(pool.window, round_s) for pool in urgent}
        rpc = Reader(self._endpoint, repeats=READ_ATTEMPTS - 1)
        failures = await self._read(urgent, periods, head, rpc)
        results = {**failures, **self.get_results(pools, head, round_s)}
        return {pool: results.get(pool) or self._explain_deferred(pool) for pool in pools}

    async def describe(self, pool: Pool) -> PoolDescription | None:
        """Describe a pool as the latest round saw it, unless its kind is unknown."""
        if pool not in self._layouts:
            return None
        return await describe_pool(pool, self._layouts[pool], self._states[pool], self._endpoint)

    def _make_result(self, pool: Pool, head: Header) -> QuoteResult:
        try:
            price = compute_pool_price(self._states[pool], parse_word(pool.min_liquidity))
            return make_quote(self._source, price, head.time_s)
        except SourceError as error:
            return error.with_traceback(None)

    def _explain_deferred(self, pool: Pool) -> SourceError:
        """Return a failure for which the round makes no further attempt."""
        if failure := self._failures.get(pool):
            return SourceError(failure.reason, failure.detail)
        detail = (
            f"{len(self._states[pool])} of {SAMPLES} samples have been read; the endpoint limits"
            " requests, so the node reads the others between rounds"
        )
        return SourceError("rate_limit", detail)

    # --- Between rounds ---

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
        lengths_s = {compute_period_s(pool.window) for pool in pools}
        while True:
            ended_s = self._get_time_s() - _LOOK_AFTER_S
            due_s = min((ended_s // one + 1) * one for one in lengths_s) + _LOOK_AFTER_S
            retry_s = await self._read_ended(pools, ended_s, timing, rpc)
            # A period's length is the limit if the clock has been set back.
            await asyncio.sleep(min(due_s - self._get_time_s(), retry_s, *lengths_s))

    async def _read_ended(
        self, pools: Sequence[Pool], ended_s: int, timing: Timing, rpc: Reader
    ) -> float:
        """Read the coming rounds' periods up to `ended_s`, and return how soon to try again."""
        round_s = self._find_next_round(pools, timing.interval_s)
        wanted = _list_wanted(pools, round_s, ended_s)
        if not wanted:
            return inf
        try:
            head = read_header(await rpc.request("eth_getBlockByNumber", "latest", False))
            now_s = self._get_time_s()
            check_age(self._chain, head, now_s)
            self._forget(now_s, head)
            # Until a later block exists or the delay is over, a period may still gain blocks.
            closed_s = min(ended_s, max(head.time_s - 1, now_s - DELAY_S))
            closed = _list_wanted(pools, round_s, closed_s)
            lacking = [pool for pool in pools if self._lacks(pool, closed, head)]
            if lacking:
                check_chain_id(self._chain, await rpc.request("eth_chainId"))
        except SourceError:
            return self._back_off()  # a round makes the same checks, and reports them
        failures = await self._read(lacking, closed, head, rpc)
        if closed != wanted:
            return _RETRY_S_MIN
        if failures:
            return self._back_off()
        self._retry_s = 0
        return inf

    def _find_next_round(self, pools: Sequence[Pool], interval_s: int) -> int:
        """Return the Unix time of the next round that may query the source."""
        current_s = self._get_time_s() // interval_s * interval_s
        poll_interval_s = self._source.poll_interval_s
        # A poll that lacked samples is repeated before the next one is due.
        if not poll_interval_s or any(len(self._states.get(pool, ())) < SAMPLES for pool in pools):
            return current_s + interval_s
        poll_s = (current_s // poll_interval_s + 1) * poll_interval_s
        return ceil(poll_s / interval_s) * interval_s

    def _back_off(self) -> int:
        self._retry_s = min(max(_RETRY_S_MIN, 2 * self._retry_s), _RETRY_S_MAX)
        return self._retry_s

    def _lacks(self, pool: Pool, periods: Mapping[int, Sequence[Period]], head: Header) -> bool:
        own = periods.get(pool.window, ())
        return len(self._windows[pool.window].list_states([pool], own, head)[pool]) < len(own)

    # --- Both ---

    async def _read(
        self,
        pools: Sequence[Pool],
        periods: Mapping[int, Sequence[Period]],
        head: Header,
        rpc: Reader,
    ) -> Failures:
        """Read the pools' missing samples in the periods of their window."""
        failures: Failures = {}

        async def recognise_pool(pool: Pool) -> None:
            try:
                self._layouts[pool] = await _request_layout(pool, head, rpc)
            except SourceError as error:
                failures[pool] = error.with_traceback(None)

        async def read_window(window_s: int, group: Sequence[Pool]) -> None:
            unknown = (pool for pool in group if pool not in self._layouts)
            await asyncio.gather(*map(recognise_pool, unknown))
            layouts = {pool: self._layouts[pool] for pool in group if pool not in failures}
            if layouts:
                window = self._windows[window_s]
                read = window.read_in_turn if rpc.is_paced else window.read_at_once
                failures.update(await read(layouts, periods[window_s], head, rpc))

        try:
            if pools and not self._has_multicall:
                self._has_multicall = await rpc.find_multicall()
        except SourceError as error:
            failures = dict.fromkeys(pools, error)
        else:
            rpc = replace(rpc, has_multicall=self._has_multicall)
            groups = _group_by_window(pools)
            await asyncio.gather(*(read_window(*group) for group in groups.items()))
        for pool in pools:
            if pool not in failures:
                self._failures.pop(pool, None)
            elif failures[pool].reason not in TRANSIENT:
                self._failures[pool] = failures[pool]
        return failures

    def _forget(self, now_s: int, head: Header) -> None:
        for window_s, window in self._windows.items():
            window.forget(list_periods(window_s, now_s - _KEEP_S)[0].start_s, head)

    def _get_time_s(self) -> int:
        return self._clock.now().wall_ms // 1_000


async def _request_layout(pool: Pool, head: Header, rpc: Reader) -> Layout:
    """Each pool has its own batch, so that an unknown contract cannot affect another pool."""
    probes = list_probes(pool)
    outputs = await rpc.call_together(probes, head.number)
    return recognise(pool, outputs or await rpc.call_singly(probes, head.number))


def _group_by_window(pools: Iterable[Pool]) -> dict[int, list[Pool]]:
    groups: dict[int, list[Pool]] = {}
    for pool in pools:
        groups.setdefault(pool.window, []).append(pool)
    return groups


def _list_wanted(pools: Iterable[Pool], round_s: int, ended_s: int) -> dict[int, list[Period]]:
    """Return, by window, the periods up to `ended_s` that this round or a later one can need."""
    wanted = {}
    for window_s in _group_by_window(pools):
        period_s = compute_period_s(window_s)
        ends = range(list_periods(window_s, round_s)[0].end_s, ended_s + 1, period_s)
        if ends:
            wanted[window_s] = [Period(end_s - period_s, end_s) for end_s in ends]
    return wanted


def _raise_bug(task: asyncio.Task[None]) -> None:
    with suppress(asyncio.CancelledError):
        task.result()  # the event loop logs the exception, and the next round starts another task
