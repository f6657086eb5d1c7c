"""Finds the newest verified price of a pair among all nodes."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Sequence
from typing import Final

from gossip_price.adapters.node_api import NodeError
from gossip_price.client.errors import ClientError
from gossip_price.client.node import GRACE_S, Node, summarize
from gossip_price.client.prices import CurrentPrice, PriceChecker, list_prices, prove, read_price
from gossip_price.verifier import UnprovenError

#: How long after an epoch's start to keep waiting for its first price.
FIRST_PRICE_S: Final = 10.0
_RETRY_S: Final = 0.2

_Request = asyncio.Task[CurrentPrice | UnprovenError]


class LatestPrices:
    """Requests a price from all nodes at once."""

    def __init__(self, nodes: Sequence[Node], checker: PriceChecker) -> None:
        self._nodes = nodes
        self._checker = checker
        self._chain = checker.epochs.chain
        self._running: set[_Request] = set()
        #: One request per node may outlive its call, to find out whether the node times out.
        self._probes: dict[Node, _Request] = {}

    async def close(self) -> None:
        """Stop all requests."""
        for task in self._running:
            task.cancel()
        await asyncio.gather(*self._running, return_exceptions=True)

    async def find(self, pair: str) -> CurrentPrice:
        """Return the newest verified price. Raises ClientError."""
        await self._checker.require_pairs(frozenset([pair]))
        while True:
            prices, failures = await self._collect(pair)
            self._chain.check_conflict()
            for node, price in sorted(
                prices.items(), key=lambda one: (-one[1].round, not one[1].band)
            ):
                try:
                    self._checker.recheck(price)
                except UnprovenError as error:
                    failures[node] = error
                else:
                    return price
            now = time.time()
            if not 0 <= now - self._chain.list_live(now)[0].start < FIRST_PRICE_S:
                raise summarize(f"no node has a valid current price of {pair}", failures)
            await asyncio.sleep(_RETRY_S)

    async def _collect(
        self, pair: str
    ) -> tuple[dict[Node, CurrentPrice], dict[Node, UnprovenError]]:
        """Wait until no node is likely to add a newer price or a missing band."""
        prices: dict[Node, CurrentPrice] = {}
        failures: dict[Node, UnprovenError] = {}
        pending = {asyncio.create_task(self._request(node, pair)): node for node in self._nodes}
        for task in pending:
            self._running.add(task)
            task.add_done_callback(self._running.discard)
        try:
            while pending and not any(map(self._is_best_possible, prices.values())):
                is_optional = prices and all(node.timed_out for node in pending.values())
                done, _ = await asyncio.wait(
                    pending,
                    timeout=GRACE_S if is_optional else None,
                    return_when=asyncio.FIRST_COMPLETED,
                )
                if not done:
                    break
                for task in done:
                    node, result = pending.pop(task), task.result()
                    if isinstance(result, CurrentPrice):
                        prices[node] = result
                    elif isinstance(result, ClientError):
                        raise result
                    else:
                        failures[node] = result
        finally:
            for task, node in pending.items():
                if self._probes.get(node) in self._running:
                    task.cancel()
                else:
                    self._probes[node] = task
        return prices, failures

    def _is_best_possible(self, price: CurrentPrice) -> bool:
        now = time.time()
        is_of_this_round = price.round + self._chain.list_live(now)[0].interval > now
        return is_of_this_round and not self._checker.lacks_band(price)

    async def _request(self, node: Node, pair: str) -> CurrentPrice | UnprovenError:
        try:
            if item := list_prices(await node.get_prices([pair])).get(pair):
                if refusal := self._checker.refuse_bandless(item):
                    return refusal
                price, band = read_price(item)
                return prove(price, band, await self._checker.admit(price.report))
        except UnprovenError as error:
            return error
        return NodeError(f"the response has no price of {pair}")
