"""Let requests finish after their observation has ended.

Cancelling a request closes its connection. A distant source that meets a short deadline only on an
open connection would then never be in time again.
"""

from __future__ import annotations

import asyncio
from collections.abc import Coroutine
from contextlib import suppress
from typing import Any, Final

from gossip_price.pricing.quotes import SourceError

#: Further late requests to one source are cancelled, which bounds its connections while it hangs.
LATE_MAX: Final = 16


class LateRequests:
    """One source's requests that nobody waits for any more. Call `aclose` when done."""

    def __init__(self) -> None:
        self._tasks: set[asyncio.Task[Any]] = set()

    async def run[T](self, request: Coroutine[None, None, T]) -> T:
        """Return the result of `request`, which must have its own timeout.

        If the caller is cancelled, the request goes on and its result is discarded.
        """
        task = asyncio.create_task(request)
        try:
            await asyncio.wait([task])
        except asyncio.CancelledError:
            if len(self._tasks) >= LATE_MAX:
                task.cancel()
            self._tasks.add(task)
            task.add_done_callback(self._discard)
            raise
        return task.result()

    async def aclose(self) -> None:
        """Cancel the requests that are still running."""
        while self._tasks:  # a cancelled task may leave a request of its own behind
            for task in self._tasks:
                task.cancel()
            await asyncio.wait(self._tasks)

    def _discard(self, task: asyncio.Task[Any]) -> None:
        self._tasks.discard(task)
        with suppress(SourceError, asyncio.CancelledError):
            task.result()  # any other exception is a bug, which the event loop logs
