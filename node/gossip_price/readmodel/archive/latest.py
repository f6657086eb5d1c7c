"""Finds the latest price of many pairs at once, and explains those that are missing.

This node's own prices come first. The database is asked only about pairs that have had no price
since this process started or since a round that it lacks, and its failure hides no other price.
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from typing import Final

from gossip_price.core.periods import select_periods
from gossip_price.formats.responses.prices import MissingReason
from gossip_price.ports import StoreUnavailableError
from gossip_price.readmodel.archive.archive import Archive, InvalidRowError
from gossip_price.readmodel.archive.found import FoundPrice
from gossip_price.readmodel.archive.settled import LEAVES_MAX

#: Maximum pairs that one search looks up in the database one by one.
LOOKUPS_MAX: Final = 100
#: For more pairs than this, the database's newest round is first read in one query.
_FEW_PAIRS: Final = 8
#: How long the query for lacking rounds may delay this node's own latest prices.
GAPS_WAIT_S: Final = 0.5


class LatestSearch:
    """One search for the latest prices of `pairs`. `run` fills `prices` and `missing` by pair.

    `error` is the database failure or the invalid row behind a missing price, if there was one.
    """

    def __init__(self, archive: Archive, pairs: Sequence[str]) -> None:
        self._archive = archive
        self._pairs = pairs
        self._width = max(len(document.pairs) for document in archive.get_documents())
        self._trees_left = LEAVES_MAX // self._width
        self.prices: dict[str, FoundPrice] = {}
        self.missing: dict[str, MissingReason] = dict.fromkeys(pairs, "no_price")
        self.error: StoreUnavailableError | InvalidRowError | None = None

    async def run(self) -> None:
        """Search the journal and memory, and then the database."""
        recent = self._archive.recent
        begin = self._archive.get_begin()
        gaps = self._archive.gaps.list_due()
        for report, priced in recent.iter_latest(self._pairs):
            if priced and self._trees_left:
                self._trees_left -= 1
                for price in report.list_prices(priced):
                    self._add(price)
            else:
                self.missing.update(dict.fromkeys(priced, "limit"))
            await asyncio.sleep(0)
        # The first round in which the database may have a price that this node lacks, by pair.
        live_from = max(recent.live_from, recent.complete_from)
        unknown = {
            **{pair: begin for pair, reason in self.missing.items() if reason == "no_price"},
            **{pair: price.key[0] + 1 for pair, price in self.prices.items()},
        }
        gaps = select_periods(gaps, max(live_from, min(unknown.values(), default=0)))
        with suppress(StoreUnavailableError):
            live_from = max(live_from, await self._archive.gaps.find_stored_end(gaps, GAPS_WAIT_S))
        unknown = {pair: round_ for pair, round_ in unknown.items() if round_ < live_from}
        is_current = any(price.key[0] >= live_from for price in self.prices.values())
        try:
            if len(unknown) > _FEW_PAIRS and not is_current:
                await self._read_newest_round(unknown)
            await self._look_up(unknown)
        except StoreUnavailableError as error:
            if begin < recent.complete_from:
                self.error = error
                self.missing.update({p: "unavailable" for p in unknown if p in self.missing})

    async def _read_newest_round(self, unknown: dict[str, int]) -> None:
        """Read the database's newest rows, and remove the pairs that they decide from `unknown`."""
        from_round = max(unknown.values())
        page = await self._archive.read_stored(from_round, self._width)
        for price in page.prices:
            if unknown.pop(price.row.pair, None) is not None:
                self._add(price)
        if page.next is None and not page.unproven:
            for pair in [pair for pair, round_ in unknown.items() if round_ == from_round]:
                del unknown[pair]

    async def _look_up(self, unknown: dict[str, int]) -> None:
        """Query the database for each pair, within the limits, and remove it from `unknown`."""
        for count, (pair, from_round) in enumerate(list(unknown.items())):
            reason: MissingReason = "limit"
            if count < LOOKUPS_MAX and self._trees_left:
                try:
                    price = await self._archive.find_stored(pair, from_round)
                    reason = "no_price"
                except InvalidRowError as error:
                    price = None
                    reason = "invalid"
                    self.error = error
                if price is not None:
                    self._trees_left -= 1  # A compacted report needs its tree too.
                    self._add(price)
            if pair in self.missing:
                self.missing[pair] = reason
            del unknown[pair]
            await asyncio.sleep(0)

    def _add(self, price: FoundPrice) -> None:
        self.prices[price.row.pair] = price
        self.missing.pop(price.row.pair, None)


class ProvenSearch(LatestSearch):
    """A search that includes unsettled prices. A pair with a recent price is served from memory."""

    async def run(self) -> None:
        """Search the proven reports in memory, and then the settled prices of the other pairs."""
        newest = await self._archive.proven.find_newest(self._pairs)
        decided = self._archive.select_conclusive(newest)
        self._pairs = [pair for pair in self._pairs if pair not in decided]
        self.missing = dict.fromkeys(self._pairs, "no_price")
        if self._pairs:
            await super().run()
        for pair, report in newest.items():
            settled = self.prices.get(pair)
            # After a limit, the search may have omitted a newer price.
            is_open = settled is None and self.missing.get(pair) != "limit"
            if is_open or (settled is not None and report.rank >= settled.rank):
                self._add(report.make_price(pair))
                await asyncio.sleep(0)
