"""An endpoint's rate limit, and a clock on which several clients can wait for it."""

from __future__ import annotations

import heapq
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from itertools import count


class TokenBucket:
    """Admits `burst` requests at once, and then `per_second`."""

    def __init__(self, burst: int, per_second: float, mono_s: Callable[[], float]) -> None:
        self.burst = burst
        self.per_second = per_second
        self.refused = 0
        self._mono_s = mono_s
        self._tokens = float(burst)
        self._filled_at = mono_s()

    def admit(self) -> bool:
        now = self._mono_s()
        self._tokens = min(self.burst, self._tokens + (now - self._filled_at) * self.per_second)
        self._filled_at = now
        if self._tokens < 1:
            self.refused += 1
            return False
        self._tokens -= 1
        return True


class SharedClock:
    """A substitute for the `time` module. Its tasks run one at a time, in a repeatable order."""

    def __init__(self) -> None:
        self._now = 0.0
        self._order = count()
        self._sleepers: list[tuple[float, int, threading.Event]] = []

    def monotonic(self) -> float:
        return self._now

    def sleep(self, seconds: float) -> None:
        turn = self._schedule(seconds)
        self._wake_next()
        turn.wait()

    def run(self, *tasks: Callable[[], None]) -> None:
        """Run the tasks to their end, and raise the first one's error."""

        def perform(task: Callable[[], None], turn: threading.Event) -> None:
            turn.wait()
            try:
                task()
            finally:
                self._wake_next()

        with ThreadPoolExecutor(len(tasks)) as pool:
            results = [pool.submit(perform, task, self._schedule(0)) for task in tasks]
            self._wake_next()
        for result in results:
            result.result()

    def _schedule(self, seconds: float) -> threading.Event:
        turn = threading.Event()
        heapq.heappush(self._sleepers, (self._now + seconds, next(self._order), turn))
        return turn

    def _wake_next(self) -> None:
        if self._sleepers:
            self._now, _, turn = heapq.heappop(self._sleepers)
            turn.set()
