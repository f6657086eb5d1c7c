"""The latest price of every pair, next to its price a day earlier."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from typing import Final, NamedTuple

from gossip_price.network.bands import Edges, compute_confidence
from gossip_price.network.document import DAY_S, INTEGER_MAX
from gossip_price.network.epochs import EpochChain
from gossip_price.ports import StoreUnavailableError
from gossip_price.proofs.types import SourcePrice
from gossip_price.readmodel.candles.values import Point
from gossip_price.readmodel.candles.window import PriceWindow

#: How long the earlier prices are cached.
CACHE_S: Final = 15
#: How long the database's last response is still used while the database is unavailable.
STALE_S: Final = 3_600


class PairSummary(NamedTuple):
    """A pair's latest price, its first price of the past 24 hours, and this node's source count."""

    pair: str
    latest: Point | None
    previous: Point | None
    sources: int | None
    confidence: int | None


class PairBoard:
    """Summarises the pairs of the current epoch.

    `read_first` returns each pair's first stored price since a time, and raises
    StoreUnavailableError. `get_seen` returns the latest results of the price sources.
    """

    def __init__(
        self,
        window: PriceWindow,
        read_first: Callable[[Sequence[str], int], Awaitable[Mapping[str, Point]]],
        *,
        get_chain: Callable[[], EpochChain],
        get_seen: Callable[[], Collection[SourcePrice]],
        wall_s: Callable[[], int],
    ) -> None:
        self._window = window
        self._read_first = read_first
        self._get_chain = get_chain
        self._get_seen = get_seen
        self._wall_s = wall_s
        self._lock = asyncio.Lock()
        self._stored: Mapping[str, Point] = {}
        self._previous: dict[str, Point] = {}
        self._refreshed_s: int | None = None
        self._inputs: tuple[object, ...] = ()
        self._summaries: tuple[PairSummary, ...] = ()

    async def read(self) -> tuple[PairSummary, ...]:
        """Return the summaries. The same object is returned until one of its inputs changes."""
        now = self._wall_s()
        document = self._get_chain().get_current(now)
        pairs = document.listed_pairs
        # Once there is a cached result, only one request waits for a slow database.
        if self._refreshed_s is None or not self._lock.locked():
            async with self._lock:
                if self._refreshed_s is None or abs(self._wall_s() - self._refreshed_s) >= CACHE_S:
                    await self._refresh(pairs, now - DAY_S)
        seen = self._get_seen()
        inputs = (self._window.changes, self._refreshed_s, pairs, seen)
        if inputs != self._inputs:
            counts = {one.pair: len(one.sources) for one in seen}
            self._summaries = tuple(
                self._summarise(one, now, counts.get(one), document.bands.get(one)) for one in pairs
            )
            self._inputs = inputs
        return self._summaries

    async def _refresh(self, pairs: Sequence[str], since: int) -> None:
        try:
            self._stored = await self._read_first(pairs, since)
        except StoreUnavailableError:
            kept = self._stored.items()
            self._stored = {pair: one for pair, one in kept if one.round >= since - STALE_S}
        previous = dict(self._stored)
        for pair in pairs:
            stored = self._stored.get(pair)
            latest = self._window.get_latest(pair)
            if latest is not None:
                end = min(latest.round + 1, INTEGER_MAX if stored is None else stored.round)
                if own := next(self._window.iterate(pair, since, end), None):
                    previous[pair] = own
            await asyncio.sleep(0)
        self._previous = previous
        self._refreshed_s = self._wall_s()

    def _summarise(
        self, pair: str, now: int, sources: int | None, edges: Edges | None
    ) -> PairSummary:
        latest = self._window.get_latest(pair)
        previous = self._previous.get(pair)
        if latest is None or latest.round < now - DAY_S:
            previous = None
        elif previous is None or previous.round > latest.round:
            previous = latest
        return PairSummary(pair, latest, previous, sources, self._find_confidence(latest, edges))

    def _find_confidence(self, latest: Point | None, edges: Edges | None) -> int | None:
        """Return a price's confidence, or None unless both edges have a price in its round."""
        if latest is None or edges is None:
            return None
        low, high = map(self._window.get_latest, edges)
        if low is None or high is None or not low.round == high.round == latest.round:
            return None
        return compute_confidence(latest.price, low.price, high.price)
