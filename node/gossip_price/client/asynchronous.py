"""The asyncio client: checks its arguments and connects the parts."""

from __future__ import annotations

import math
from collections.abc import AsyncGenerator, Iterable
from contextlib import aclosing
from datetime import timedelta
from itertools import chain
from typing import Final, Self

from gossip_price.client.chain import TrustedChain, format_hash
from gossip_price.client.epochs import EpochTracker
from gossip_price.client.latest import LatestPrices
from gossip_price.client.node import Node
from gossip_price.client.prices import CurrentPrice, PriceChecker
from gossip_price.client.state import StateFile
from gossip_price.client.subscription import Subscription
from gossip_price.formats.json_values import read_hex, show
from gossip_price.network.document import PAIR_PATTERN
from gossip_price.system.user_files import FilePath

NODES_MAX: Final = 32
#: The pairs of a stream must fit in a node's limit on the request line.
PAIRS_MAX: Final = 500
TIMEOUT_S: Final = 3.0


class AsyncClient:
    """The asyncio version of `Client`, with the same arguments, results and errors.

    Use it in one event loop, in an `async with` block or until you await `close`:

    ```python
    async with AsyncClient(nodes, trust) as client:
        async for price in client.stream("ETH-USD", "BTC-USD"):
            print(price.pair, price.price)
    ```
    """

    #: `gossip-price price` connects to nodes in another way.
    _node_type: type[Node] = Node

    def __init__(
        self,
        nodes: str | Iterable[str],
        trust: str,
        *,
        state: FilePath | None = None,
        max_age: timedelta | float | None = None,
        timeout: timedelta | float = TIMEOUT_S,
        require_band: bool = False,
    ) -> None:
        urls = [nodes] if isinstance(nodes, str) else list(nodes)
        if not 1 <= len(urls) <= NODES_MAX:
            raise ValueError(f"nodes: expected 1 to {NODES_MAX} URLs, got {len(urls)}")
        try:
            trust = "0x" + read_hex(trust, 32).hex()
        except ValueError:
            raise ValueError("trust: expected an epoch hash, 0x and 64 hex digits") from None
        timeout_s = _read_seconds("timeout", timeout)
        max_age_s = None if max_age is None else _read_seconds("max_age", max_age)
        self._nodes = [
            self._node_type(url, number, timeout_s) for number, url in enumerate(urls, 1)
        ]
        self._chain = TrustedChain(trust)
        file = None if state is None else StateFile(state, trust)
        if file is not None:
            self._chain.restore(file.load())
        self._epochs = EpochTracker(self._nodes, self._chain, file)
        self._checker = PriceChecker(self._epochs, max_age_s, require_band=require_band)
        self._latest = LatestPrices(self._nodes, self._checker)
        self._subscriptions: set[Subscription] = set()
        self._is_closed = False

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    @property
    def trusted_epoch(self) -> str:
        """The hash of the newest epoch that the client trusts, which may not have started yet.

        It begins as `trust`, and advances as the client learns of changes to the network.
        """
        pinned = self._chain.list_pinned()
        return format_hash(pinned[-1]) if pinned else self._chain.trust

    async def latest(self, pair: str) -> CurrentPrice:
        """Return the newest price of a pair that any node has and that passes verification.

        See `Client.latest` for the argument and the errors.
        """
        self._check_call(pair)
        return await self._latest.find(pair)

    async def stream(self, *pairs: str) -> AsyncGenerator[CurrentPrice]:
        """Yield the current price of each pair, then each newer one once a quorum has signed it.

        See `Client.stream` for the arguments, the errors and the treatment of slow readers.
        """
        async with aclosing(self._stream_batches(pairs)) as batches:
            async for batch in batches:
                for price in batch:
                    yield price

    async def _stream_batches(self, pairs: Iterable[str]) -> AsyncGenerator[Iterable[CurrentPrice]]:
        """Yield the prices of `stream` in lazy batches, which another thread may read."""
        self._check_call(*pairs)
        subscription = Subscription(self._nodes, self._checker, frozenset(pairs))
        self._subscriptions.add(subscription)
        try:
            while price := await subscription.take():
                yield chain([price], subscription.take_ready())
        finally:
            self._subscriptions.discard(subscription)
            await subscription.close()

    async def close(self) -> None:
        """Stop all requests and close the connections."""
        self._is_closed = True
        for subscription in list(self._subscriptions):
            await subscription.close()
        await self._latest.close()
        await self._epochs.close()
        for node in self._nodes:
            await node.close()

    def _check_call(self, *pairs: str) -> None:
        if self._is_closed:
            raise RuntimeError("the client is closed")
        if not 1 <= len(pairs) <= PAIRS_MAX:
            raise ValueError(f"expected 1 to {PAIRS_MAX} pairs, got {len(pairs)}")
        for pair in pairs:
            if not isinstance(pair, str) or not PAIR_PATTERN.fullmatch(pair):
                raise ValueError(f"expected a pair such as ETH-USD per argument, got {show(pair)}")


def _read_seconds(name: str, value: timedelta | float) -> float:
    seconds = value.total_seconds() if isinstance(value, timedelta) else value
    if not isinstance(seconds, int | float) or not 0 < seconds < math.inf:
        raise ValueError(f"{name}: expected a positive number of seconds, got {show(value)}")
    return seconds
