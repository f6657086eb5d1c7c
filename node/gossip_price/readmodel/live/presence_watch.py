"""Detects changes in member presence, and reports those of many members together."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Final

#: The delay of `check_soon`, during which further changes share the notification.
SOON_S: Final = 1.0


class PresenceWatch:
    """Calls `notify` when the presence counter returned by `count_changes` has changed."""

    def __init__(self, notify: Callable[[], None], *, count_changes: Callable[[], int]) -> None:
        self._notify = notify
        self._count_changes = count_changes
        self._changes = 0
        self._is_scheduled = False

    def check_soon(self) -> None:
        """Check in SOON_S seconds, unless such a check is already scheduled."""
        if not self._is_scheduled:
            self._is_scheduled = True
            asyncio.get_running_loop().call_later(SOON_S, self._run_scheduled)

    def _run_scheduled(self) -> None:
        self._is_scheduled = False
        self.check()

    def check(self) -> None:
        """Call `notify` if the counter has changed since the previous check."""
        changes = self._count_changes()
        if changes != self._changes:
            self._changes = changes
            self._notify()
