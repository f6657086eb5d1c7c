"""One request to every node for the prices of some pairs, shared by many calls."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Sequence
from typing import Any, NamedTuple

from gossip_price.adapters.node_api import NodeError
from gossip_price.client.errors import ClientError
from gossip_price.client.node import GRACE_S, Node
from gossip_price.client.prices import CurrentPrice, PriceChecker, list_prices, prove, read_price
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
        self, nodes: Sequence[Node], pairs: Sequence[str], checker: PriceChecker, tasks: Tasks
    ) -> None:
        self.pairs = frozenset(pairs)
        self._checker = checker
        self._tasks = tasks
        self._started = time.monotonic()
        self._grace_end: float | None = None
        self._responses = {node: tasks.start(_request(node, sorted(pairs))) for node in nodes}
        self._results: dict[str, asyncio.Task[Results]] = {}

    @property
    def age_s(self) -> float:
        """The time since the requests were sent."""
        return time.monotonic() - self._started

    def has_results(self, pair: str) -> bool:
        """Return whether `get_results` has finished for this pair."""
        return pair in self._results and self._results[pair].done()

    async def get_results(self, pair: str) -> Results:
        """Return the results for one of `pairs`. All callers get the same object."""
        if pair not in self._results:
            self._results[pair] = self._tasks.start(self._collect(pair))
        return await asyncio.shield(self._results[pair])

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
        response = await asyncio.shield(self._responses[node])
        if isinstance(response, NodeError):
            return response
        item = response.get(pair)
        if item is None:
            return NodeError(f"the response has no price of {pair}")
        if refusal := self._checker.refuse_bandless(item):
            return refusal
        try:
            price, band = read_price(item)
            return prove(price, band, await self._checker.admit(price.report))
        except UnprovenError as error:
            return error


async def _request(node: Node, pairs: Sequence[str]) -> dict[str, dict[str, Any]] | NodeError:
    try:
        return list_prices(await node.get_prices(pairs))
    except NodeError as error:
        return error
