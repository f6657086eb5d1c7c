"""Keep requests within a source's rate limit, and back off when the source throttles them."""

from __future__ import annotations

import re
from collections import deque
from datetime import UTC, datetime
from fractions import Fraction
from math import ceil
from statistics import median_low
from typing import Final

from gossip_price.adapters.sources.schedule import Timing
from gossip_price.markets.sources import RateLimit
from gossip_price.ports import Clock
from gossip_price.pricing.quotes import SourceError
from gossip_price.pricing.reasons import Reason

#: Limits apply per IP address, and the four nodes of a default network often share one. Each node
#: therefore uses a quarter.
NODES_PER_ADDRESS: Final = 4
#: Bounds of the exponential backoff after throttling without a Retry-After header.
PAUSE_S_MIN: Final = 10
PAUSE_S_MAX: Final = 600
#: A limit per second has passed after a brief pause. More consecutive refusals than this suggest a
#: spent quota instead.
BRIEF_PAUSES: Final = 10
#: The failure reasons with which a source throttles a request.
REFUSALS: Final = (Reason.HTTP_429, Reason.THROTTLED)
#: A limit with a longer window is applied pro rata to this one, so a spent budget returns soon.
WINDOW_S_MAX: Final = 60
#: Requests take different times to arrive, so a window is extended by this much unless that would
#: cost a request that is due.
_TRANSIT_MS: Final = 500
#: Throttling shows that more clients share the address, so it halves the rate of requests, up to
#: this factor. It never withholds a request that is needed for a current price.
SLOWDOWN_MAX: Final = 16
#: The factor halves again after this long without throttling.
RECOVERY_MS: Final = 3_600_000
#: The number of responses from which the usual latency is taken.
_LATENCIES: Final = 16


class Throttle:
    """Tracks one source's request budget and pauses. Without a `limit`, the budget is unbounded."""

    def __init__(self, limit: RateLimit | None, clock: Clock) -> None:
        self._limit = limit
        self._clock = clock
        self._allowed = self._window_s = 0
        if limit is not None:
            self._window_s = window_s = min(limit.window_s, WINDOW_S_MAX)
            self._allowed = max(1, limit.requests * window_s // limit.window_s // NODES_PER_ADDRESS)
        self._margin_ms = 0
        #: When the most recent requests were or will be sent (monotonic), oldest first.
        self._sent_ms: deque[int] = deque(maxlen=self._allowed)
        #: The same for the extra requests among them, and how many of those a window may have.
        self._extra_ms: deque[int] = deque(maxlen=self._allowed)
        self._spare = self._allowed
        self.latencies_ms: deque[int] = deque(maxlen=_LATENCIES)
        self._slowdown = 1
        self._slowed_ms = 0
        #: If set, the first refusals cause a pause of this length instead of the backoff.
        self.brief_pause_s = 0.0
        self._refusals = 0
        self._backoff_s = 0
        self._paused_until_ms = 0
        #: The error to report while requests are paused.
        self.pause_error = SourceError(Reason.THROTTLED, "")

    def get_pause_s(self) -> float:
        """Return the seconds that remain of a pause that the source has asked for."""
        return max(0, self._paused_until_ms - self._clock.now().mono_ms) / 1_000

    def has_just_refused(self) -> bool:
        """Return whether the source has throttled a request within the last minute."""
        age_ms = self._clock.now().mono_ms - self._slowed_ms
        return self._slowdown > 1 and age_ms <= WINDOW_S_MAX * 1_000

    def get_latency_s(self) -> float:
        """Return the usual latency, or 0 if the only response also had to open the connection."""
        if len(times_ms := self.latencies_ms) < 2:
            return 0
        # Two fast responses end a slow period, in which few requests are sent.
        return min(median_low(times_ms), max(times_ms[-2], times_ms[-1])) / 1_000

    def compute_capacity(self, timing: Timing) -> Fraction | None:
        """Return how many requests an average round can have answered, or None without a limit."""
        if not self._allowed:
            return None
        windows = ceil((timing.deadline_s - self.get_latency_s()) / self._window_s)
        # A longer window is shared by the rounds in it, including those at both of its ends.
        rounds = self._window_s // timing.interval_s + (timing.interval_s != self._window_s)
        slowdown = self._get_slowdown()
        per_window = self._allowed // slowdown or Fraction(self._allowed, slowdown)
        return min(
            Fraction(self._allowed * max(1, windows), rounds),
            per_window * Fraction(timing.interval_s, self._window_s),
        )

    def compute_spacing_s(self) -> float:
        """Return the time between requests that a limited source can be sent without a break."""
        return (self._window_s + _TRANSIT_MS / 1_000) * self._get_slowdown() / self._allowed

    def set_aside(self, requests: int, timing: Timing) -> None:
        """Keep enough of the budget from extra requests to send `requests` in every round.

        Otherwise the retries in a brief outage could leave nothing for the rounds after it.
        """
        rounds = self._window_s // timing.interval_s + 1
        needed = ceil(min(self.compute_capacity(timing) or 0, Fraction(requests)) * rounds)
        is_shared = rounds > 1 and needed <= self._allowed
        self._margin_ms = _TRANSIT_MS if is_shared else 0
        self._spare = max(1, self._allowed - needed) if is_shared else self._allowed

    def get_delay_s(self, *, is_extra: bool) -> float:
        """Return the seconds until the budget allows a request. An extra one is not in its turn."""
        now_ms = from_ms = self._clock.now().mono_ms
        window_ms = self._window_s * 1_000 + (_TRANSIT_MS if is_extra else self._margin_ms)
        if 0 < self._allowed <= len(self._sent_ms):
            from_ms = max(from_ms, self._sent_ms[0] + window_ms)
        if is_extra and 0 < self._spare <= len(self._extra_ms):
            from_ms = max(from_ms, self._extra_ms[-self._spare] + window_ms)
        return (from_ms - now_ms) / 1_000

    def reserve(self, delay_s: float, *, is_extra: bool) -> None:
        """Count a request that will be sent after `delay_s`."""
        self._sent_ms.append(sent_ms := self._clock.now().mono_ms + round(delay_s * 1_000))
        if is_extra:
            self._extra_ms.append(sent_ms)

    def is_signal(self, text: str) -> bool:
        """Return whether an error's text is this source's way of reporting throttling."""
        return bool(self._limit and self._limit.signal and re.search(self._limit.signal, text))

    def record_success(self) -> None:
        """Reset the backoff."""
        self._refusals = self._backoff_s = 0

    def record_failure(self, error: SourceError, *, is_paced: bool = False) -> SourceError:
        """Pause if the error asks for it, and return the error to report.

        Exchanges extend their bans for clients that keep sending requests. A request that
        `is_paced` has a backoff of its own, so its refusal does not lengthen the rounds' pauses.
        """
        now = self._clock.now()
        pause_s: float = error.retry_after_s
        # Concurrent requests fail together and count as one event.
        if error.reason in REFUSALS and not self.get_pause_s():
            self._slowdown = min(2 * self._slowdown, SLOWDOWN_MAX)
            self._slowed_ms = now.mono_ms
            pause_s = pause_s or (self.brief_pause_s if is_paced else self._back_off())
        until_ms = now.mono_ms + round(pause_s * 1_000)
        if not pause_s or until_ms < self._paused_until_ms:
            return error
        until = datetime.fromtimestamp(now.wall_ms // 1_000 + ceil(pause_s), UTC)
        detail = f"{error.detail}; requests are paused until {until:%Y-%m-%d %H:%M:%S} UTC"
        self.pause_error = SourceError(error.reason, detail)
        self._paused_until_ms = until_ms
        return self.pause_error

    def _back_off(self) -> float:
        """Count a refusal that names no pause, and return the pause for it."""
        self._refusals += 1
        if self.brief_pause_s and self._refusals <= BRIEF_PAUSES:
            return self.brief_pause_s
        self._backoff_s = min(max(PAUSE_S_MIN, 2 * self._backoff_s), PAUSE_S_MAX)
        return max(self._backoff_s, self._limit.block_s if self._limit else 0)

    def _get_slowdown(self) -> int:
        now_ms = self._clock.now().mono_ms
        if self._slowdown > 1 and now_ms - self._slowed_ms >= RECOVERY_MS:
            self._slowdown = self._slowdown // 2
            self._slowed_ms = now_ms
        return self._slowdown
