"""Decides when HTTP requests may use the event loop, which they share with the protocol.

Requests run in short steps. One step runs per loop iteration, within a time budget for its client
and another for all clients. While a round is being agreed, steps wait unless the load is light.
Steps that deliver a newly proven price go before all others, for a limited time.
"""

from __future__ import annotations

import asyncio
import time
from collections import deque
from collections.abc import Callable
from typing import Final

from gossip_price.adapters.rate_limiter import KeyedBuckets, LeakyBucket
from gossip_price.api.http.rate_limit import CLIENTS_MAX

#: Share of the event loop's time for all clients together, and their burst in seconds. At a half,
#: protocol work that overlaps with requests takes at most twice as long.
TOTAL_SHARE: Final = 0.5
TOTAL_BURST_S: Final = 1.0
#: The share on a node without a signing key, for which no round waits.
KEYLESS_SHARE: Final = 0.8
#: The same for one client, which leaves part of the total for the others.
CLIENT_SHARE: Final = 0.35
CLIENT_BURST_S: Final = 0.5
#: The client that stands for all price streams. Its steps each serve many subscribers, so they go
#: before other clients' while it is within its budget. No address has this key.
STREAMS: Final = "%streams"
#: A load within this share and burst is too light to delay a round, so it does not wait for one.
LIGHT_SHARE: Final = 0.05
LIGHT_BURST_S: Final = 0.01
#: How long after a heavy load ends that the load counts as light again, at most.
_HEAVY_MEMORY_S: Final = 1.0
#: Interval between checks while steps are waiting and none may run.
_POLL_S: Final = 0.005


class Pacer:
    """Grants turns to request steps in order of arrival, skipping clients that are over budget.

    `is_agreeing` returns whether a round is being agreed. `now_s` is a monotonic clock, and `cpu_s`
    the thread's CPU time. `share` is the part of the event loop's time that all clients together
    may use.
    """

    def __init__(
        self,
        is_agreeing: Callable[[], bool] = lambda: False,
        now_s: Callable[[], float] = time.perf_counter,
        share: float = TOTAL_SHARE,
        cpu_s: Callable[[], float] = time.thread_time,
    ) -> None:
        self.now_s = now_s
        self.cpu_s = cpu_s
        self._is_agreeing = is_agreeing
        self._total = LeakyBucket(share, TOTAL_BURST_S, now_s)
        self._light = LeakyBucket(LIGHT_SHARE, LIGHT_BURST_S, now_s)
        self._clients = KeyedBuckets(CLIENT_SHARE, CLIENT_BURST_S, CLIENTS_MAX, now_s)
        #: Each waiting step with its client, or with None if it is urgent.
        self._waiting: deque[tuple[asyncio.Future[None], str | None]] = deque()
        #: Each waiting step that has priority, with its client and the end of its priority.
        self._preferred: deque[tuple[asyncio.Future[None], str, float]] = deque()
        self._streams: deque[asyncio.Future[None]] = deque()
        self._next: asyncio.Handle | None = None

    def request_turn(
        self, client: str, *, is_urgent: bool = False, priority_s: float = 0
    ) -> asyncio.Future[None]:
        """Return a future that completes when the client's next step may run.

        An urgent step goes first and ignores its client's budget. For the next `priority_s`
        seconds, a step goes before those too, and ignores all budgets.
        """
        loop = asyncio.get_running_loop()
        turn: asyncio.Future[None] = loop.create_future()
        if priority_s > 0:
            self._preferred.append((turn, client, self.now_s() + priority_s))
        elif is_urgent:
            self._waiting.appendleft((turn, None))
        else:
            self._enqueue(turn, client)
        if isinstance(self._next, asyncio.TimerHandle):
            self._next.cancel()
            self._next = None
        if self._next is None:
            self._next = loop.call_soon(self._grant)
        return turn

    def charge(self, client: str, seconds: float) -> None:
        """Record that a step of this client occupied the event loop for `seconds`."""
        self._total.spend(seconds)
        self._clients.get(client).spend(seconds)
        room_s = (_HEAVY_MEMORY_S - self._light.get_delay_s(0)) * LIGHT_SHARE + LIGHT_BURST_S
        self._light.spend(max(0.0, min(seconds, room_s)))

    def _enqueue(self, turn: asyncio.Future[None], client: str) -> None:
        if client == STREAMS:
            self._streams.append(turn)
        else:
            self._waiting.append((turn, client))

    def _grant(self) -> None:
        """Start one step. It runs, and is charged, before this is called again."""
        turn = self._take_next()
        if turn is not None and not turn.cancelled():
            turn.set_result(None)
        loop = asyncio.get_running_loop()
        if not (self._waiting or self._preferred or self._streams):
            self._next = None
        elif turn is None:
            self._next = loop.call_later(_POLL_S, self._grant)
        else:
            self._next = loop.call_soon(self._grant)

    def _take_next(self) -> asyncio.Future[None] | None:
        while self._preferred:
            turn, owner, until_s = self._preferred.popleft()
            if self.now_s() < until_s:
                return turn
            self._enqueue(turn, owner)
        if self._total.get_delay_s(0) or (self._light.get_delay_s(0) and self._is_agreeing()):
            return None
        if self._streams and not self._clients.get(STREAMS).get_delay_s(0):
            return self._streams.popleft()
        over_budget: set[str] = set()
        for place, (turn, client) in enumerate(self._waiting):
            if client in over_budget:
                continue
            if client is None or not self._clients.get(client).get_delay_s(0):
                del self._waiting[place]
                return turn
            over_budget.add(client)
        return None
