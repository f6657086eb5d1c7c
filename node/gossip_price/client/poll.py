"""One request to every node for the prices of some pairs, shared by many calls."""

from __future__ import annotations

import asyncio
import math
import time
from collections.abc import Collection, Sequence
from contextlib import suppress
from typing import NamedTuple

from gossip_price.adapters.node_api import NodeError, NodeTimeoutError
from gossip_price.client.errors import ClientError
from gossip_price.client.listings import Listing, Listings
from gossip_price.client.node import GRACE_S, Node
from gossip_price.client.prices import CurrentPrice, PriceChecker, peek_round, prove, read_price
from gossip_price.client.tasks import Tasks
from gossip_price.verifier import UnprovenError


class Results(NamedTuple):
    """The verified prices of one pair by node, and why other nodes gave none."""

    prices: dict[Node, CurrentPrice]
    failures: dict[Node, UnprovenError]


class Poll:
    """Sends the requests at once. A pair's prices are verified when a call first needs them.

    A request continues after the calls have returned, to find out whether its node times out.
    """

    def __init__(
        self, listings: Listings, pairs: Collection[str], checker: PriceChecker, tasks: Tasks
    ) -> None:
        #: The monotonic time and the Unix time of the requests.
        self.started = time.monotonic()
        self.sent_at = time.time()
        self._checker = checker
        self._tasks = tasks
        self._grace_end: float | None = None
        self._received: dict[Node, Listing] = {}
        #: The newest round that each node claims, for those that have sent prices.
        self.rounds: list[float] = []
        self._responses = {
            node: tasks.start(self._request(listings, node, sorted(pairs)))
            for node in listings.nodes
        }
        self._results: dict[str, asyncio.Task[Results]] = {}

    @property
    def age_s(self) -> float:
        """The time since the requests were sent. System sleep and steps of the clock count too."""
        return max(time.monotonic() - self.started, abs(time.time() - self.sent_at))

    @property
    def is_finished(self) -> bool:
        """Whether every request has ended."""
        return len(self._received) == len(self._responses)

    @property
    def is_unanswered(self) -> bool:
        """Whether no node has sent prices yet, and one still may."""
        return not self.rounds and not self.is_finished

    @property
    def is_answered_by_all(self) -> bool:
        """Whether every node has sent prices."""
        return len(self.rounds) == len(self._responses)

    @property
    def has_timed_out(self) -> bool:
        """Whether a request timed out, and no node has sent prices."""
        errors = (one.error for one in self._received.values())
        return not self.rounds and any(isinstance(one, NodeTimeoutError) for one in errors)

    @property
    def newest_round(self) -> float:
        """The newest round that any node claims, or minus infinity."""
        return max(self.rounds, default=-math.inf)

    def find_best(self, pair: str) -> CurrentPrice | None:
        """Return a verified price that no node can improve on, if one has arrived unread."""
        if pair in self._results and self._results[pair].done():
            return None
        for listing in self._received.values():
            item = listing.prices.get(pair)
            if item is None or not self._is_best_round(peek_round(item)):
                continue
            if self._checker.refuse_bandless(item):
                continue
            with suppress(UnprovenError):  # `get_results` reports it
                given, band = read_price(item)
                price = prove(given, band, self._checker.admit_known(given.report))
                if self._checker.is_best_possible(price):
                    return price
        return None

    def collect(self, pair: str) -> asyncio.Task[Results]:
        """Return the task that verifies a requested pair's prices. Callers must not cancel it."""
        if pair not in self._results:
            self._results[pair] = self._tasks.start(self._collect(pair))
        return self._results[pair]

    async def get_results(self, pair: str) -> Results:
        """Return the results for a requested pair. All callers get the same object."""
        return await asyncio.shield(self.collect(pair))

    def _is_best_round(self, round_: float) -> bool:
        return round_ <= self.sent_at and self._checker.is_newest_possible(round_)

    async def _request(self, listings: Listings, node: Node, pairs: Sequence[str]) -> Listing:
        listing = self._received[node] = await listings.request(node, pairs)
        if listing.prices and listing.error is None:
            self.rounds.append(max(map(peek_round, listing.prices.values())))
        return listing

    async def _collect(self, pair: str) -> Results:
        """Wait until no node is likely to add a newer price or a missing band."""
        results = Results({}, {})
        pending = {self._tasks.start(self._verify(node, pair)): node for node in self._responses}
        while pending and not self._is_decided(results):
            is_optional = results.prices and all(node.timed_out for node in pending.values())
            done, _ = await asyncio.wait(
                pending,
                timeout=self._get_grace_s() if is_optional else None,
                return_when=asyncio.FIRST_COMPLETED,
            )
            if not done:
                break
            for task in done:
                node = pending.pop(task)
                result = task.result()
                if isinstance(result, CurrentPrice):
                    results.prices[node] = result
                else:
                    results.failures[node] = result
        for task in pending:
            task.cancel()
        return results

    def _is_decided(self, results: Results) -> bool:
        if any(isinstance(error, ClientError) for error in results.failures.values()):
            return True
        return any(map(self._checker.is_best_possible, results.prices.values()))

    def _get_grace_s(self) -> float:
        """Return what is left of the wait for nodes that have timed out, which all pairs share."""
        if self._grace_end is None:
            self._grace_end = time.monotonic() + GRACE_S
        return self._grace_end - time.monotonic()

    async def _verify(self, node: Node, pair: str) -> CurrentPrice | UnprovenError:
        listing = await asyncio.shield(self._responses[node])
        item = listing.prices.get(pair)
        if item is None:
            return listing.error or NodeError(f"the response has no price of {pair}")
        if refusal := self._checker.refuse_bandless(item):
            return listing.error or refusal
        try:
            price, band = read_price(item)
            return prove(price, band, await self._checker.admit(price.report))
        except ClientError as error:
            return error
        except UnprovenError as error:
            return listing.error or error
