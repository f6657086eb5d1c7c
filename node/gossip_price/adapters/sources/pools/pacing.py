"""Space the requests between rounds, so that they cannot use up an endpoint's rate limit."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Final

from gossip_price.adapters.sources.schedule import Timing
from gossip_price.adapters.sources.throttle import Throttle
from gossip_price.ports import Clock

#: The pause before each request. Most providers count requests per second.
_SPACING_S: Final = 1


class Pacer:
    """Lets one request through at a time, and none while members observe a round."""

    def __init__(self, throttle: Throttle, timing: Timing, clock: Clock) -> None:
        self._throttle = throttle
        self._timing = timing
        self._clock = clock
        self._lock = asyncio.Lock()

    @asynccontextmanager
    async def take_turn(self) -> AsyncIterator[None]:
        """Wait until a request may be sent, and hold back the others until it has ended."""
        async with self._lock:
            await asyncio.sleep(max(_SPACING_S, self._throttle.get_pause_s()))
            await asyncio.sleep(self._compute_round_left_s())
            yield

    def _compute_round_left_s(self) -> float:
        """Other members may share the limit, and need it until the round's deadline."""
        interval_s = self._timing.interval_s
        busy_s = _SPACING_S + self._timing.deadline_s
        if 2 * busy_s > interval_s:
            return 0  # too little time would remain
        elapsed_s = (self._clock.now().wall_ms / 1_000 + _SPACING_S) % interval_s
        return max(0, busy_s - elapsed_s)
