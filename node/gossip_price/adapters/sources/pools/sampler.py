"""Turn the samples of a source's pools into quotes, and read the samples that are missing.

Usually `follower` has read them all, so that a round needs only the latest header.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Final

from gossip_price.adapters.rpc_errors import READ_ATTEMPTS
from gossip_price.adapters.sources.chain_head import Header
from gossip_price.adapters.sources.contract_calls import make_quote
from gossip_price.adapters.sources.pools.description import PoolDescription, describe_pool
from gossip_price.adapters.sources.pools.kinds import Layout, list_probes, recognise
from gossip_price.adapters.sources.pools.past_state import Failures
from gossip_price.adapters.sources.pools.reader import Reader
from gossip_price.adapters.sources.pools.window import Window
from gossip_price.adapters.sources.retries import TRANSIENT
from gossip_price.adapters.sources.rpc_endpoint import RpcEndpoint
from gossip_price.markets.chain_markets import Chain, Pool, parse_word
from gossip_price.markets.sources import Source
from gossip_price.pricing.pool_median import (
    SAMPLES,
    Instant,
    PoolState,
    compute_pool_price,
    list_instants,
    list_periods,
)
from gossip_price.pricing.quotes import QuoteResult, SourceError
from gossip_price.pricing.reasons import Reason

#: How long samples outlive their window, for a round that is still being observed.
_KEEP_S: Final = 60


class PoolSampler:
    """The pools of one source."""

    def __init__(self, source: Source, chain: Chain, endpoint: RpcEndpoint, seed: bytes) -> None:
        self._source = source
        self._seed = seed
        self._endpoint = endpoint
        self._has_multicall = False
        self._layouts: dict[Pool, Layout] = {}
        self._windows = {market.pool.window: Window() for market in chain.markets if market.pool}
        #: The samples that the latest round had of each pool.
        self._states: dict[Pool, list[PoolState]] = {}
        #: The last lasting failure of each pool that has not been read since.
        self._failures: Failures = {}

    def get_results(
        self, pools: Sequence[Pool], head: Header, round_s: int
    ) -> dict[Pool, QuoteResult]:
        """Return the results of the pools whose samples for a round have all been read."""
        self.forget(round_s, head)
        for window_s, group in _group_by_window(pools).items():
            instants = list_instants(self._seed, window_s, round_s)
            self._states |= self._windows[window_s].list_states(group, instants, head)
        complete = filter(self.was_complete, pools)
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
        instants = {pool.window: list_instants(self._seed, pool.window, round_s) for pool in urgent}
        rpc = Reader(self._endpoint, repeats=READ_ATTEMPTS - 1)
        failures = await self.read(urgent, instants, head, rpc)
        results = {**failures, **self.get_results(pools, head, round_s)}
        return {pool: results.get(pool) or self._explain_deferred(pool) for pool in pools}

    async def describe(self, pool: Pool) -> PoolDescription | None:
        """Describe a pool as the latest round saw it, unless its kind is unknown."""
        if pool not in self._layouts:
            return None
        return await describe_pool(pool, self._layouts[pool], self._states[pool], self._endpoint)

    def was_complete(self, pool: Pool) -> bool:
        """Return whether the latest round had all samples of a pool."""
        return len(self._states.get(pool, ())) == SAMPLES

    def lacks(self, pool: Pool, instants: Mapping[int, Sequence[Instant]], head: Header) -> bool:
        """Return whether a pool lacks a sample at the instants of its window."""
        own = instants.get(pool.window, ())
        return len(self._windows[pool.window].list_states([pool], own, head)[pool]) < len(own)

    async def read(
        self,
        pools: Sequence[Pool],
        instants: Mapping[int, Sequence[Instant]],
        head: Header,
        rpc: Reader,
    ) -> Failures:
        """Read the pools' missing samples at the instants of their window."""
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
                failures.update(await read(layouts, instants[window_s], head, rpc))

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

    def forget(self, now_s: int, head: Header) -> None:
        """Drop the samples that no round needs any more."""
        for window_s, window in self._windows.items():
            window.forget(list_periods(window_s, now_s - _KEEP_S)[0].start_s, head)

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
        return SourceError(Reason.RATE_LIMIT, detail)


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
