"""Detects changes in member presence, and reports those of many members together."""

from __future__ import annotations

from collections.abc import Callable


class PresenceWatch:
    """Calls `notify` when the presence counter returned by `count_changes` has changed."""

    def __init__(self, notify: Callable[[], None], *, count_changes: Callable[[], int]) -> None:
        self._notify = notify
        self._count_changes = count_changes
        self._changes = 0

    def check(self) -> None:
        """Call `notify` if the counter has changed since the previous check."""
        changes = self._count_changes()
        if changes != self._changes:
            self._changes = changes
            self._notify()
