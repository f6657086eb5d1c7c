"""The prices that each node has last sent, before any verification."""

from __future__ import annotations

import itertools
import json
import math
import time
from collections.abc import Mapping, Sequence
from typing import Any, Final, NamedTuple

from gossip_price.adapters.node_api import NodeError
from gossip_price.client.node import Node
from gossip_price.client.prices import PriceChecker, list_prices, peek_round
from gossip_price.proofs.epoch_book import AHEAD_MAX_S, compute_age_max_s

#: Limit on a price that is kept unread. One with the signatures of 256 members has about 55 kB.
PRICE_BYTES_MAX: Final = 128 << 10
_FIELDS: Final = ("id", "pair", "price", "report", "proof", "signatures", "band")


class Listing(NamedTuple):
    """A node's unread prices by pair. After an `error`, any prices are from an earlier request."""

    prices: Mapping[str, dict[str, Any]]
    error: NodeError | None = None


class Listings:
    """Requests prices and remembers them. A node can claim any round, so these only guide polls."""

    def __init__(self, nodes: Sequence[Node], checker: PriceChecker) -> None:
        self.nodes = nodes
        self._checker = checker
        self._prices: dict[Node, dict[str, dict[str, Any]]] = {node: {} for node in nodes}
        #: The number of the request that last updated each of those, as responses can overtake.
        self._numbers: dict[tuple[Node, str], int] = {}
        self._counter = itertools.count()

    async def request(self, node: Node, pairs: Sequence[str]) -> Listing:
        """Request prices from a node. If it limits the rate, its last prices take their place."""
        kept = self._prices[node]
        number = next(self._counter)
        try:
            prices = _select(await node.get_prices(pairs), pairs)
        except NodeError as error:
            if error.status != 429:
                return Listing({}, error)
            return Listing({pair: kept[pair] for pair in pairs if pair in kept}, error)
        for pair in pairs:
            if number < self._numbers.get((node, pair), 0):
                continue
            self._numbers[node, pair] = number
            if pair in prices:
                kept[pair] = prices[pair]
            else:
                kept.pop(pair, None)
        return Listing(prices)

    def get_round(self, pair: str) -> float:
        """Return the newest round that a node claims for a pair, or minus infinity."""
        horizon = time.time() + AHEAD_MAX_S
        rounds = [peek_round(kept[pair]) for kept in self._prices.values() if pair in kept]
        return max((one for one in rounds if one <= horizon), default=-math.inf)

    def is_priced(self, pair: str) -> bool:
        """Return whether a node claims a price so recent that it needs no database to serve it."""
        active = self._checker.list_live()[0]
        age_s = time.time() - self.get_round(pair)
        return pair in active.pair_set and age_s <= compute_age_max_s(active.interval)


def _select(body: bytes, pairs: Sequence[str]) -> dict[str, dict[str, Any]]:
    """Return the prices of `pairs`, in a form that is safe to keep in memory. Raises NodeError."""
    listed = list_prices(body)
    prices = {pair: listed[pair] for pair in pairs if pair in listed}
    if len(body) > PRICE_BYTES_MAX:
        for pair, item in prices.items():
            prices[pair] = {name: item[name] for name in _FIELDS if name in item}
            if len(json.dumps(prices[pair])) > PRICE_BYTES_MAX:
                raise NodeError(f"invalid price: it exceeds {PRICE_BYTES_MAX >> 10} KiB")
    return prices
