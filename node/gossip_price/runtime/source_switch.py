"""A node's price source, which can be replaced at the start of an epoch."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection, Coroutine, Sequence
from typing import Any, Final

from gossip_price.adapters.sources import HttpPriceSource
from gossip_price.network.document import Document
from gossip_price.pricing.combining import Combination
from gossip_price.proofs.types import SourcePrice

#: All members switch in the same round, so the new source opens its connections this much earlier.
_WARM_UP_S: Final = 10
_NO_RULES: Final = "the manifest is invalid, so this node has no rules for the pair"


class SourceSwitch:
    """A `ports.PriceSource` that delegates to `current`. `wall_s` returns the Unix time."""

    def __init__(self, source: HttpPriceSource, wall_s: Callable[[], int]) -> None:
        self.current = source
        #: The quotes of the observation that ended last, by whichever source.
        self.outcome: Combination | None = None
        #: The only pairs to observe, or None for all.
        self.allowed: Collection[str] | None = None
        self._wall_s = wall_s
        self._next: tuple[HttpPriceSource, Document] | None = None
        self._is_warm = False
        #: The source of each running query, and the replaced sources that are not closed yet.
        self._busy: list[HttpPriceSource] = []
        self._retired: list[HttpPriceSource] = []
        self._tasks: set[asyncio.Task[object]] = set()

    def prepare(self, source: HttpPriceSource, epoch: Document) -> None:
        """Use `source` from the start of `epoch`, instead of any that was prepared before."""
        if self._next is not None:
            self._retired.append(self._next[0])
        self._next, self._is_warm = (source, epoch), False

    def poll(self) -> None:
        """Warm up the next source and close the former ones. Call this periodically."""
        if self._next is not None and not self._is_warm:
            source, epoch = self._next
            if _WARM_UP_S / 2 <= epoch.start - self._wall_s() <= _WARM_UP_S:
                self._is_warm = True
                self._start(self._use(source, source.probe(epoch.pairs, _WARM_UP_S / 4)))
        for source in [one for one in self._retired if one not in self._busy]:
            self._retired.remove(source)
            self._start(source.aclose())

    async def observe(
        self, pairs: Sequence[str], deadline_s: float, last_s: float, max_deviation_bp: int
    ) -> tuple[SourcePrice, ...]:
        """Return each pair's price, or 0 with a failure reason."""
        if self._next is not None and self._wall_s() >= self._next[1].start:
            self._retired.append(self.current)
            self.current, self._next = self._next[0], None
        source, allowed = self.current, self.allowed
        asked = pairs if allowed is None else [pair for pair in pairs if pair in allowed]
        prices = await self._use(
            source, source.observe(asked, deadline_s, last_s, max_deviation_bp)
        )
        self.outcome = source.outcome
        if asked is pairs:
            return prices
        found = {one.pair: one for one in prices}
        return tuple(
            found.get(pair) or SourcePrice(pair, 0, reason="manifest", detail=_NO_RULES)
            for pair in pairs
        )

    async def aclose(self) -> None:
        """Close all sources."""
        for task in self._tasks:
            task.cancel()
        for source in (self.current, *self._retired, *(self._next or ())[:1]):
            await source.aclose()

    async def _use(
        self, source: HttpPriceSource, query: Coroutine[Any, Any, tuple[SourcePrice, ...]]
    ) -> tuple[SourcePrice, ...]:
        self._busy.append(source)
        try:
            return await query
        finally:
            self._busy.remove(source)

    def _start(self, work: Coroutine[Any, Any, object]) -> None:
        self._tasks.add(task := asyncio.create_task(work))
        task.add_done_callback(self._tasks.discard)
