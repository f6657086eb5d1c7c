"""A timeout that excludes time during which the process was suspended."""

from __future__ import annotations

import asyncio
import math
from typing import Final

#: The most that one suspension (SIGSTOP or system sleep) of any length takes from a timeout.
STEP_S: Final = 1.0


async def wait_running_time[T](
    future: asyncio.Future[T], deadline_s: float, step_s: float = STEP_S
) -> T:
    """Await `future` with a timeout of `deadline_s` seconds of running time.

    The clock advances while a process is suspended, so on resumption an ordinary timeout would fire
    before pending responses are read. This function waits in steps of `step_s`, and a suspension
    uses up only one step. It returns the future's result, raises its exception, or raises
    TimeoutError. The future is cancelled if the wait times out or is cancelled.
    """
    try:
        for _ in range(math.ceil(deadline_s / step_s)):
            done, _ = await asyncio.wait((future,), timeout=step_s)
            if done:
                return future.result()
        raise TimeoutError
    finally:
        future.cancel()
