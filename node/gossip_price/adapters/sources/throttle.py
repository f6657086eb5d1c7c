"""Keep requests within a source's rate limit, and back off when the source throttles them."""

from __future__ import annotations

import re
from collections import deque
from datetime import UTC, datetime
from math import ceil
from typing import Final

from gossip_price.markets.sources import RateLimit
from gossip_price.ports import Clock
from gossip_price.pricing.quotes import SourceError

#: Limits apply per IP address, and the four nodes of a default network often share one. Each node
#: therefore uses a quarter.
NODES_PER_ADDRESS: Final = 4
#: Bounds of the exponential backoff after throttling without a Retry-After header.
PAUSE_S_MIN: Final = 10
PAUSE_S_MAX: Final = 600
#: A limit with a longer window is applied pro rata to this one, so a spent budget returns soon.
WINDOW_S_MAX: Final = 60
#: Throttling shows that more clients share the address, so it doubles the time for which a response
#: is reused, up to this factor. It never withholds a request that is needed for a current price.
SLOWDOWN_MAX: Final = 16
#: The factor halves again after this long without throttling.
RECOVERY_MS: Final = 3_600_000


class Throttle:
    """Tracks one source's request budget and pauses. Without a `limit`, the budget is unbounded."""

    def __init__(self, limit: RateLimit | None, clock: Clock) -> None:
        self._limit = limit
        self._clock = clock
        self._allowed = self._window_ms = 0
        if limit is not None:
            window_s = min(limit.window_s, WINDOW_S_MAX)
            self._allowed = max(1, limit.requests * window_s // limit.window_s // NODES_PER_ADDRESS)
            self._window_ms = window_s * 1_000
        #: When the most recent requests were or will be sent (monotonic), oldest first.
        self._sent_ms: deque[int] = deque(maxlen=self._allowed)
        self._slowdown = 1
        self._slowed_ms = 0
        self._backoff_s = 0
        self._paused_until_ms = 0
        #: The error to report while requests are paused.
        self.pause_error = SourceError("", "")

    def get_pause_s(self) -> float:
        """Return the seconds that remain of a pause that the source has asked for."""
        return max(0, self._paused_until_ms - self._clock.now().mono_ms) / 1_000

    def get_delay_s(self) -> float:
        """Return the seconds until the budget allows another request."""
        if not self._sent_ms or len(self._sent_ms) < self._allowed:
            return 0
        return max(0, self._sent_ms[0] + self._window_ms - self._clock.now().mono_ms) / 1_000

    def is_scarce(self, age_ms: int) -> bool:
        """Return whether a response of this age should be reused to save a request.

        Requests are spread evenly once half of the budget is spent, and after throttling.
        """
        if not self._allowed:
            return False
        slowdown = self._get_slowdown()
        middle = self._allowed // 2 + 1
        is_half_spent = (
            len(self._sent_ms) >= middle
            and self._sent_ms[-middle] > self._clock.now().mono_ms - self._window_ms
        )
        is_early = age_ms * self._allowed < self._window_ms * slowdown
        return self.get_delay_s() > 0 or (is_early and (is_half_spent or slowdown > 1))

    def reserve(self) -> float:
        """Count a request, and return the seconds to wait before sending it."""
        delay_s = self.get_delay_s()
        self._sent_ms.append(self._clock.now().mono_ms + ceil(delay_s * 1_000))
        return delay_s

    def is_signal(self, text: str) -> bool:
        """Return whether an error's text is this source's way of reporting throttling."""
        return bool(self._limit and self._limit.signal and re.search(self._limit.signal, text))

    def record_success(self) -> None:
        """Reset the backoff."""
        self._backoff_s = 0

    def record_failure(self, error: SourceError) -> SourceError:
        """Pause if the error asks for it, and return the error to report.

        Exchanges extend their bans for clients that keep sending requests.
        """
        now = self._clock.now()
        pause_s = error.retry_after_s
        # Concurrent requests fail together and count as one event.
        if error.reason in ("http_429", "throttled") and not self.get_pause_s():
            self._slowdown, self._slowed_ms = min(2 * self._slowdown, SLOWDOWN_MAX), now.mono_ms
            if not pause_s:
                self._backoff_s = min(max(PAUSE_S_MIN, 2 * self._backoff_s), PAUSE_S_MAX)
                pause_s = max(self._backoff_s, self._limit.block_s if self._limit else 0)
        until_ms = now.mono_ms + pause_s * 1_000
        if not pause_s or until_ms < self._paused_until_ms:
            return error
        until = datetime.fromtimestamp(now.wall_ms // 1_000 + pause_s, UTC)
        detail = f"{error.detail}; requests are paused until {until:%Y-%m-%d %H:%M:%S} UTC"
        self.pause_error, self._paused_until_ms = SourceError(error.reason, detail), until_ms
        return self.pause_error

    def _get_slowdown(self) -> int:
        now_ms = self._clock.now().mono_ms
        if self._slowdown > 1 and now_ms - self._slowed_ms >= RECOVERY_MS:
            self._slowdown, self._slowed_ms = self._slowdown // 2, now_ms
        return self._slowdown
