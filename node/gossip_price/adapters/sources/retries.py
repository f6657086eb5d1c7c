"""Decide whether and when a failed request is repeated within one observation."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Collection
from typing import Final

from gossip_price.ports import Clock
from gossip_price.pricing.reasons import Reason

#: Delay before the first retry. It doubles for each retry and is jittered by ±50%.
RETRY_S: Final = 0.25
#: Longest delay between attempts. At the default interval, one attempt then falls between the end
#: of a 15 s outage and the last deadline (OBS-1), and all of them fit Kraken's rate limit.
RETRY_S_MAX: Final = 2
#: Failure reasons that are worth a retry. A complete response with an invalid price is not.
TRANSIENT: Final = frozenset(
    {
        Reason.TIMEOUT,
        Reason.CONNECTION,
        Reason.PROTOCOL,
        Reason.HTTP_429,
        Reason.THROTTLED,
        Reason.HTTP_5XX,
        Reason.INVALID_JSON,
    }
)


class Retries:
    """The retry schedule of one observation, which starts now and should end in `deadline_s`.

    `find_limit_s` takes a request's pairs and its number of failed attempts, and returns for how
    long into the observation another attempt is useful. `jitter` returns random numbers in [0, 1).
    """

    def __init__(
        self,
        deadline_s: float,
        find_limit_s: Callable[[Collection[str], int], float],
        *,
        clock: Clock,
        jitter: Callable[[], float],
        sleep: Callable[[float], Awaitable[None]],
    ) -> None:
        self.delay_max_s = min(RETRY_S_MAX, max(deadline_s, RETRY_S))
        self._find_limit_s = find_limit_s
        self._clock = clock
        self._jitter = jitter
        self._sleep = sleep
        self._start_ms = clock.now().mono_ms
        self._deadline_s = deadline_s

    def get_left_s(self) -> float:
        """Return the seconds until the deadline, which are negative after it."""
        return self._deadline_s - (self._clock.now().mono_ms - self._start_ms) / 1_000

    async def wait(
        self, pairs: Collection[str], attempts: int, sent_ms: int, pause_s: float
    ) -> bool:
        """Return whether a request should be repeated, after waiting until it should.

        Its last attempt began at `sent_ms` (monotonic), and the rate limit requires `pause_s`.
        """
        backoff_s = RETRY_S * 2 ** min(attempts - 1, 8) * (0.5 + self._jitter())
        # An attempt that timed out has already waited.
        taken_s = (self._clock.now().mono_ms - sent_ms) / 1_000
        left_s = max(pause_s, min(backoff_s, self.delay_max_s) - taken_s)
        while True:
            elapsed_s = (self._clock.now().mono_ms - self._start_ms) / 1_000
            if elapsed_s + left_s >= self._find_limit_s(pairs, attempts):
                return False
            # A long pause is taken in steps, because other sources may respond in the meantime.
            await self._sleep(min(left_s, self.delay_max_s))
            left_s -= self.delay_max_s
            if left_s <= 0:
                return True
