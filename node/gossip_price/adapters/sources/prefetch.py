"""Request quiet markets shortly before a round, if the rate limit cannot serve them within it.

A stream of trades says nothing about a market that rarely trades, and most of the rate limit lies
unused between two rounds.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Collection, Sequence
from fractions import Fraction
from typing import Final

from gossip_price.adapters.sources.query_context import QueryContext
from gossip_price.adapters.sources.recent_results import RecentResults
from gossip_price.adapters.sources.schedule import Timing, Turns
from gossip_price.adapters.sources.sender import RequestSender
from gossip_price.adapters.sources.stream import StreamClient
from gossip_price.adapters.sources.throttle import Throttle
from gossip_price.markets.sources import Request
from gossip_price.ports import Clock

#: The last request leaves this long before the round, which then has the response and its whole
#: budget. A result must also stay valid this long into the round.
MARGIN_S: Final = 2


class Prefetcher:
    """Fills `recent` with the results that the next round would lack. Call `aclose` when done."""

    def __init__(
        self,
        sender: RequestSender,
        stream: StreamClient,
        *,
        recent: RecentResults,
        throttle: Throttle,
        max_age_s: float,
        clock: Clock,
        sleep: Callable[[float], Awaitable[None]],
    ) -> None:
        self._sender = sender
        self._stream = stream
        self._recent = recent
        self._throttle = throttle
        self._max_age_s = max_age_s
        self._clock = clock
        self._sleep = sleep
        self._task: asyncio.Task[None] | None = None

    async def aclose(self) -> None:
        """Cancel the planned requests."""
        if self._task is not None:
            self._task.cancel()
            await asyncio.wait([self._task])

    def schedule(self, requests: Sequence[Request], timing: Timing, context: QueryContext) -> None:
        """Replace the plan by one for the next round, which needs `requests` without the stream."""
        if self._task is not None:
            self._task.cancel()
        self._task = None
        capacity = self._throttle.compute_capacity(timing)
        if capacity is None or len(requests) <= capacity or len(requests) == 1:
            return
        lead_s = min(timing.interval_s - timing.deadline_s, self._max_age_s - MARGIN_S)
        if lead_s < MARGIN_S:
            return
        now = self._clock.now()
        start_s = now.mono_ms / 1_000 + timing.interval_s - now.wall_ms / 1_000 % timing.interval_s
        self._task = asyncio.create_task(self._run(requests, capacity, start_s, lead_s, context))

    def reorder(self, turns: Turns, rates: Collection[str]) -> Turns:
        """Give a round's turns to the conversion rates, then to the markets that were missed."""
        if self._task is None or not turns.waiting:
            return turns

        def rank(request: Request) -> tuple[bool, bool]:
            is_rate = any(reading.pair in rates for reading in request.readings)
            return not is_rate, self._recent.lasts(request, 0)

        ordered = sorted([*turns.due, *turns.waiting], key=rank)
        count = len(turns.due)
        return Turns(ordered[:count], ordered[count:], turns.rounds)

    async def _run(
        self,
        requests: Sequence[Request],
        capacity: Fraction,
        start_s: float,
        lead_s: float,
        context: QueryContext,
    ) -> None:
        """Send requests in the `lead_s` before `start_s` (monotonic), as late as they fit."""
        await self._sleep(max(0, self._get_left_s(start_s - lead_s)))
        quiet = self._list_quiet(requests)
        if len(quiet) <= capacity:
            return  # the round itself has time for them
        sending = []
        spacing_s = self._throttle.compute_spacing_s()
        for index, request in enumerate(self._choose(quiet, self._get_left_s(start_s))):
            delay_s = self._get_left_s(start_s - MARGIN_S - index * spacing_s)
            if delay_s < 0:
                break
            sending.append(self._send(request, delay_s, context))
        await asyncio.gather(*sending)

    def _list_quiet(self, requests: Sequence[Request]) -> list[Request]:
        """Return the requests that a round would need if it started now."""
        busy = self._stream.get_quotes().keys() - self._stream.find_quiet().keys()
        omitted = busy | self._recent.unlisted.errors.keys()
        return [request for request in requests if request.readings[0].pair not in omitted]

    def _choose(self, requests: Sequence[Request], left_s: float) -> list[Request]:
        """Return the requests whose results would be older than half of `maxAge` in the round.

        Those whose results would have expired come first, starting with the quietest market.
        """
        traded_ms = self._stream.find_quiet()

        def rank(request: Request) -> tuple[bool, int]:
            stays_valid = self._recent.lasts(request, left_s + MARGIN_S)
            return stays_valid, traded_ms.get(request.readings[0].pair, 0)

        ageing = [
            request
            for request in requests
            if not self._recent.lasts(request, left_s + self._max_age_s / 2)
        ]
        return sorted(ageing, key=rank)

    async def _send(self, request: Request, delay_s: float, context: QueryContext) -> None:
        await self._sleep(delay_s)
        await self._sender.send(request, context.detach(), is_extra=False, may_retry=False)

    def _get_left_s(self, mono_s: float) -> float:
        return mono_s - self._clock.now().mono_ms / 1_000
