"""Polling with a timeout, which the tests use instead of fixed sleeps."""

from __future__ import annotations

import time
from collections.abc import Callable


def eventually[T](
    description: str, poll: Callable[[], T | None], deadline_s: float = 120, every_s: float = 1.0
) -> T:
    """Poll until the result is truthy and return it. On timeout, fail with the last result."""
    deadline = time.monotonic() + deadline_s
    while True:
        result = poll()
        if result:
            return result
        if time.monotonic() > deadline:
            raise AssertionError(
                f"timed out after {deadline_s:.0f} s: {description}; last: {result!r}"
            )
        time.sleep(every_s)
