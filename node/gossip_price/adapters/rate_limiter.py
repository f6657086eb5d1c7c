"""Leaky-bucket rate limiters, used by the libp2p transport and the HTTP API."""

from __future__ import annotations

import time
from collections import OrderedDict
from collections.abc import Callable


class LeakyBucket:
    """A rate limiter with a burst size and a sustained rate per second, in the caller's unit."""

    def __init__(
        self, rate: float, burst: float, now_s: Callable[[], float] = time.monotonic
    ) -> None:
        self.rate = rate
        self.burst = burst
        self._now_s = now_s
        self._level = 0.0
        self._drained_s = now_s()

    def get_delay_s(self, amount: float) -> float:
        """Return the seconds until `amount` fits within the limit, or 0 if it fits now."""
        now_s = self._now_s()
        self._level = max(0.0, self._level - (now_s - self._drained_s) * self.rate)
        self._drained_s = now_s
        return max(0.0, (self._level + amount - self.burst) / self.rate)

    def spend(self, amount: float) -> float:
        """Charge `amount` even if it exceeds the limit; return the seconds to pause for it."""
        delay_s = self.get_delay_s(amount)
        self._level += amount
        return delay_s

    def take(self, amount: float) -> bool:
        """Charge `amount` only if it fits within the limit; return whether it did."""
        if self.get_delay_s(amount):
            return False
        self._level += amount
        return True


class KeyedBuckets:
    """One bucket per key, such as a peer ID or an IP address.

    Beyond `keys_max` keys, the least recently used one is evicted and regains its full burst. The
    default leaves room for the 256 members of the largest network.
    """

    def __init__(
        self,
        rate: float,
        burst: float,
        keys_max: int = 1024,
        now_s: Callable[[], float] = time.monotonic,
    ) -> None:
        self._rate = rate
        self._burst = burst
        self._keys_max = keys_max
        self._now_s = now_s
        self._buckets: OrderedDict[str, LeakyBucket] = OrderedDict()

    def get(self, key: str) -> LeakyBucket:
        """Return the bucket for `key`, creating it if necessary."""
        bucket = self._buckets.pop(key, None) or LeakyBucket(self._rate, self._burst, self._now_s)
        self._buckets[key] = bucket
        if len(self._buckets) > self._keys_max:
            self._buckets.popitem(last=False)
        return bucket
