"""The host's wall clock and monotonic clock."""

from __future__ import annotations

import time

from gossip_price.proofs.types import Now


class SystemClock:
    """A `ports.Clock` that reads the operating system's clocks."""

    def now(self) -> Now:
        """Return wall and monotonic time in whole milliseconds. Wall time may lag by 1 ms.

        Their difference changes only when the wall clock is adjusted. If each were rounded
        separately, it would flip between two values, and each flip makes the state machine
        recompute all its deadlines.
        """
        wall_ns = time.time_ns()
        mono_ns = time.monotonic_ns()
        mono_ms = mono_ns // 1_000_000
        return Now(mono_ms + (wall_ns - mono_ns) // 1_000_000, mono_ms)
