"""Finds the newest verified price of a pair among all nodes."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Sequence
from typing import Final

from gossip_price.client.errors import ClientError
from gossip_price.client.known import KnownPrices
from gossip_price.client.node import Node, summarize
from gossip_price.client.poll import Poll, Results
from gossip_price.client.poller import Poller
from gossip_price.client.prices import CurrentPrice, PriceChecker
from gossip_price.verifier import UnprovenError

#: How long after an epoch's start to keep waiting for its first price.
FIRST_PRICE_S: Final = 10.0
_RETRY_S: Final = 0.2


class LatestPrices:
    """Reuses a pair's price while no newer one can exist, and otherwise polls all nodes."""

    def __init__(self, nodes: Sequence[Node], checker: PriceChecker) -> None:
        self._checker = checker
        self._known = KnownPrices(checker)
        self._poller = Poller(nodes, checker, self._known)

    async def close(self) -> None:
        """Stop all requests."""
        await self._poller.close()

    async def find(self, pair: str) -> CurrentPrice:
        """Return the newest verified price. Raises ClientError."""
        # A loop of calls that need no request must not starve the epoch refresh or other tasks.
        await asyncio.sleep(0)
        await self._checker.require_pairs(frozenset([pair]))
        self._poller.usage.note_call(pair)
        while (price := self._find_reusable(pair)) is None:
            poll = await self._poller.get_poll(pair)
            prices, failures = self._recheck(await poll.get_results(pair))
            if price := self._known.get_reusable(pair):  # a later poll was faster
                return price
            if prices:
                newest = max(prices.values(), key=lambda one: (one.round, one.band is not None))
                self._remember(newest, poll)
                return newest
            if not self._has_epoch_just_started():
                raise summarize(f"no node has a valid current price of {pair}", failures)
            await asyncio.sleep(_RETRY_S)
        self._poller.schedule.note_price(price)
        return price

    def _find_reusable(self, pair: str) -> CurrentPrice | None:
        """Return the best possible price, from an earlier call or a poll for another pair."""
        if price := self._known.get_reusable(pair):
            return price
        poll = self._poller.polls.get(pair)
        if poll and (price := poll.find_best(pair)):
            self._remember(price, poll)
        return self._known.get_reusable(pair)

    def _remember(self, price: CurrentPrice, poll: Poll) -> None:
        self._known.remember(price, poll.sent_at)
        self._poller.schedule.note_price(price, poll)

    def _recheck(self, results: Results) -> Results:
        """Return a poll's results as they are now: a price can expire, or its epoch be retired."""
        for error in results.failures.values():
            if isinstance(error, ClientError):
                raise error.with_traceback(None)
        self._checker.epochs.chain.check_conflict()
        current = Results({}, dict(results.failures))
        for node, price in results.prices.items():
            try:
                self._checker.recheck(price)
            except UnprovenError as error:
                current.failures[node] = error
            else:
                current.prices[node] = price
        return current

    def _has_epoch_just_started(self) -> bool:
        active = self._checker.list_live()[0]
        return 0 <= time.time() - active.start < FIRST_PRICE_S
