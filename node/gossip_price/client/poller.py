"""Chooses the pairs of each poll, so that a round takes few requests and no pair delays another.

A node searches its database for a pair without a recent price, and the whole response waits for
that. Calls therefore depend on a request for several pairs only if all or none of them are priced.
"""

from __future__ import annotations

import asyncio
import math
from collections.abc import Sequence
from itertools import islice
from typing import Final

from gossip_price.client.known import KnownPrices
from gossip_price.client.listings import Listings
from gossip_price.client.node import Node
from gossip_price.client.poll import Poll
from gossip_price.client.prices import PRICES_MAX, PriceChecker
from gossip_price.client.schedule import Schedule
from gossip_price.client.survey import Survey
from gossip_price.client.tasks import Tasks
from gossip_price.client.usage import Usage

#: How long a poll that found no price counts as evidence that the pair is unpriced.
UNPRICED_S: Final = 30.0


class Poller:
    """Provides the poll from which a call takes its price."""

    def __init__(self, nodes: Sequence[Node], checker: PriceChecker, known: KnownPrices) -> None:
        self._checker = checker
        self._known = known
        self._tasks = Tasks()
        self._listings = Listings(nodes, checker)
        self.usage = Usage()
        self.schedule = Schedule(checker, self._listings, self.usage)
        #: Each pair's last poll.
        self.polls: dict[str, Poll] = {}
        self._newest: Poll | None = None

    async def close(self) -> None:
        """Stop all requests."""
        await self._tasks.close()

    async def get_poll(self, pair: str) -> Poll:
        """Return the pair's last poll, or a new one if that is due."""
        if self._is_unknown(pair):
            await asyncio.sleep(0)  # calls that were made together join one survey
        last = self.polls.get(pair)
        if isinstance(last, Survey) and last.is_unanswered:
            return await self._join(last, pair)
        if self._is_unknown(pair):
            return await self._poll_unknown(pair)
        if last is None or self.schedule.take_poll(pair, last, self._newest or last):
            return self._start(Poll, self._choose_pairs(pair), self.schedule.witness)
        return last

    async def _join(self, survey: Survey, pair: str) -> Poll:
        chosen = await survey.choose_poll(pair)
        if self.polls.get(pair) is survey:
            self.polls[pair] = chosen
        return chosen

    def _is_unknown(self, pair: str) -> bool:
        """Return whether a pair may be unpriced, and no poll is finding that out."""
        if self._listings.is_priced(pair):
            return False
        last = self.polls.get(pair)
        if last is None or last.age_s >= UNPRICED_S:
            return True
        return isinstance(last, Survey) and last.is_finished and last.has_timed_out

    async def _poll_unknown(self, pair: str) -> Poll:
        is_active = pair in self._checker.list_live()[0].pair_set
        pairs = self._choose_unknown(pair) if is_active else [pair]
        if len(pairs) == 1:
            return self._start(Poll, pairs)
        return await self._join(self._start(Survey, pairs), pair)

    def _choose_unknown(self, first: str) -> list[str]:
        """Return `first`, and the other unknown pairs that the next calls are likely to need."""
        active = self._checker.list_live()[0]
        candidates = [first, *filter(self.usage.is_in_use, active.pairs)]
        if self.usage.is_exploring:
            candidates += active.listed_pairs
        return list(islice(filter(self._is_unknown, dict.fromkeys(candidates)), PRICES_MAX))

    def _choose_pairs(self, first: str) -> list[str]:
        """Return `first`, and the pairs of its kind that the next calls are likely to need."""
        live = self._checker.list_live()
        active = live[0]
        is_priced = self._listings.is_priced(first)
        likely = [pair for one in live for pair in one.pairs if self.usage.is_in_use(pair)]
        if is_priced and self.usage.is_exploring:
            likely += active.listed_pairs
        chosen = [first]
        for pair in sorted(set(likely) - {first}, key=self._rank):
            if len(chosen) == PRICES_MAX:
                break
            # A node that lacks an announced pair's epoch refuses the whole request.
            is_same_epoch = (pair in active.pair_set) == (first in active.pair_set)
            is_same_kind = is_same_epoch and self._listings.is_priced(pair) == is_priced
            if is_same_kind and self._is_needed(pair):
                chosen.append(pair)
        return chosen

    def _rank(self, pair: str) -> tuple[float, str]:
        last = self.polls.get(pair)
        return last.started if last else -math.inf, pair

    def _is_needed(self, pair: str) -> bool:
        if self._is_unknown(pair) or self._known.get_reusable(pair):
            return False
        last = self.polls.get(pair)
        return not (isinstance(last, Survey) and last.is_unanswered)

    def _start[P: Poll](self, kind: type[P], pairs: list[str], witness: str | None = None) -> P:
        """Start a poll. The price of `witness` shows which round a node has, if no other does."""
        requested = set(pairs)
        if witness and self._listings.is_priced(witness) and len(pairs) < PRICES_MAX:
            requested.add(witness)
        poll = kind(self._listings, requested, self._checker, self._tasks)
        self._newest = poll
        kept_s = self._checker.list_live()[0].interval + UNPRICED_S
        self.polls = {pair: one for pair, one in self.polls.items() if one.age_s < kept_s}
        self.polls |= dict.fromkeys(pairs, poll)
        return poll
