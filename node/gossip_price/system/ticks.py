"""Lets a process's periodic tasks wake it together, because each wake-up costs CPU time."""

from __future__ import annotations

import asyncio
import time
from typing import Final

#: Each process has its own ticks, so that the nodes of one host do not all work at once.
_ORIGIN_S: Final = time.monotonic()


async def wait_for_tick(period_s: float) -> None:
    """Sleep until the next multiple of `period_s` that is at least half a period away.

    A loop that calls this runs every `period_s` seconds, and together with any other whose period
    is a multiple of that. After a stall, it does not run twice in quick succession.
    """
    await asyncio.sleep(compute_tick_delay_s(period_s, earliest_s=period_s / 2))


def compute_tick_delay_s(period_s: float, *, earliest_s: float) -> float:
    """Return the time until the first multiple of `period_s` that is `earliest_s` or more away."""
    elapsed_s = asyncio.get_running_loop().time() - _ORIGIN_S
    return earliest_s + -(elapsed_s + earliest_s) % period_s
