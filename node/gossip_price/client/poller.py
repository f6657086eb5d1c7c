"""Decides when to poll the nodes and for which pairs, so that requests do not grow with calls.

A program that calls `latest` now and then gets a new poll for each call. In a busy one, calls share
the recent polls, and each poll also requests the pairs that the next calls are likely to need.
"""

from __future__ import annotations

import asyncio
import math
import time
from collections.abc import Sequence
from enum import Enum, auto
from typing import Final

from gossip_price.adapters.rate_limiter import LeakyBucket
from gossip_price.client.known import KnownPrices
from gossip_price.client.node import Node
from gossip_price.client.poll import Poll
from gossip_price.client.prices import PRICES_MAX, PriceChecker
from gossip_price.client.tasks import Tasks

#: The sustained rate and the burst size of polls, for all pairs together.
POLLS_PER_S: Final = 4.0
POLLS_BURST: Final = 3
#: How long a poll may serve further calls while that limit allows no new one.
SHARED_S: Final = 1.0
#: How long after its last call a pair counts as being in use.
IN_USE_S: Final = 60.0


class _Group(Enum):
    """Pairs of different groups are never requested together, so that one cannot fail another."""

    PRICED = auto()
    #: A node searches its database for a pair without a recent price, which can be slow or fail.
    UNPRICED = auto()
    #: A node that lacks the pair's epoch refuses the whole request.
    ANNOUNCED = auto()


class Poller:
    """Provides the poll from which a call takes its price."""

    def __init__(self, nodes: Sequence[Node], checker: PriceChecker, known: KnownPrices) -> None:
        self._nodes = nodes
        self._checker = checker
        self._known = known
        self._tasks = Tasks()
        self._limit = LeakyBucket(POLLS_PER_S, POLLS_BURST, time.monotonic)
        #: The recent polls, newest first.
        self._polls: list[Poll] = []
        #: The pairs that calls are waiting for in order of arrival, and whether each is new.
        self._waiting: dict[str, bool] = {}
        self._next: asyncio.Task[Poll] | None = None
        #: The monotonic times of each pair's last call and last poll.
        self._used_at: dict[str, float] = {}
        self._polled_at: dict[str, float] = {}

    async def close(self) -> None:
        """Stop all requests."""
        await self._tasks.close()

    def note_call(self, pair: str) -> bool:
        """Record a call, and return whether its pair is new, which means that it was not in use."""
        is_new = not self._is_in_use(pair)
        self._used_at[pair] = time.monotonic()
        return is_new

    async def get_poll(self, pair: str, *, is_new: bool) -> Poll:
        """Return a recent poll that has the pair, or else wait for a new one."""
        poll = self._find_shared(pair)
        while poll is None or pair not in poll.pairs:
            self._waiting.setdefault(pair, is_new)
            if self._next is None or self._next.done():
                self._next = self._tasks.start(self._start_poll())
            poll = await asyncio.shield(self._next)
        return poll

    def _find_shared(self, pair: str) -> Poll | None:
        poll = next((one for one in self._polls if pair in one.pairs), None)
        if poll is None:
            return None
        if self._is_at_limit():
            return poll if poll.age_s < SHARED_S else None
        is_under_way = poll.age_s < 1 / POLLS_PER_S and not poll.has_results(pair)
        return poll if is_under_way else None

    async def _start_poll(self) -> Poll:
        """Start a poll for the pair that has waited longest, as soon as the limit allows."""
        first, is_new = next(iter(self._waiting.items()))
        if is_new:
            # A pair is new at most once a minute, and waiting would slow a loop over many pairs.
            self._limit.take(1)
        else:
            await asyncio.sleep(self._limit.spend(1))
        pairs = self._choose_pairs(self._get_group(first), is_new=is_new)
        for pair in pairs:
            self._waiting.pop(pair, None)
            self._polled_at[pair] = time.monotonic()
        poll = Poll(self._nodes, pairs, self._checker, self._tasks)
        self._polls = [poll, *(one for one in self._polls if one.age_s < SHARED_S)]
        return poll

    def _choose_pairs(self, group: _Group, *, is_new: bool) -> list[str]:
        """Return the waiting pairs of a group, and in a busy program its other likely pairs."""
        candidates = list(self._waiting)
        if self._is_at_limit():
            candidates += self._list_likely(include_unused=is_new)
        chosen: list[str] = []
        for pair in dict.fromkeys(candidates):
            is_needed = pair in self._waiting or self._known.get_reusable(pair) is None
            if is_needed and self._get_group(pair) is group:
                chosen.append(pair)
            if len(chosen) == PRICES_MAX:
                break
        return chosen

    def _list_likely(self, *, include_unused: bool) -> list[str]:
        """Return pairs that later calls may need, those with the oldest poll first."""
        likely: list[str] = []
        for document in self._checker.list_live():
            likely += filter(self._is_in_use, document.pairs)
            if include_unused:
                likely += document.listed_pairs
        return sorted(likely, key=lambda pair: self._polled_at.get(pair, -math.inf))

    def _get_group(self, pair: str) -> _Group:
        if self._known.get_current(pair) is not None:
            return _Group.PRICED
        active = self._checker.list_live()[0]
        return _Group.UNPRICED if pair in active.pair_set else _Group.ANNOUNCED

    def _is_at_limit(self) -> bool:
        return self._limit.get_delay_s(1) > 0

    def _is_in_use(self, pair: str) -> bool:
        return time.monotonic() - self._used_at.get(pair, -math.inf) < IN_USE_S
