"""The state of each API watch, from which its retries, the probes and a metric are derived.

A failing watch is still being retried, and only the cluster can fix it. A dead watch is no longer
retried, and only a restart fixes it. kopf's thread writes the state and the main thread reads it.
"""

from __future__ import annotations

import logging
import random
import time
from collections.abc import Callable, Iterable
from typing import Final

from gossip_price_operator.cluster.gather import OWN_KINDS
from gossip_price_operator.cluster.kube import NETWORK, Kind

log = logging.getLogger(__name__)

WATCHED_KINDS: Final = (NETWORK, *OWN_KINDS)
BACKOFF_FIRST_S: Final = 1.0
BACKOFF_MAX_S: Final = 30.0
#: A watch that neither sends nor receives for this long is dead. It exceeds every timeout and
#: retry delay of a watch.
DEAD_AFTER_S: Final = 120.0


class Watch:
    """The watch of one kind in one namespace, or in all namespaces if `namespace` is empty.

    `resync` is called with the namespace when the watch reopens after it may have missed changes.
    """

    def __init__(self, namespace: str, kind: Kind, resync: Callable[[str], None]) -> None:
        self.namespace = namespace
        self.kind = kind
        #: Why the watch is failing, or None.
        self.problem: str | None = "not started"
        #: Monotonic time of the last request or event, or None before the first request.
        self.active_s: float | None = None
        #: How long to wait before the next request.
        self.pause_s = 0.0
        self._resync = resync
        self._backoff_s = 0.0
        self._has_gap = False
        self._is_stream_broken = False

    def __str__(self) -> str:
        return f"{self.kind.plural} in {self.namespace or 'all namespaces'}"

    def record_request(self) -> None:
        """Record that a list or watch request is being sent."""
        self.active_s = time.monotonic()
        self.pause_s = 0.0

    def record_open(self) -> None:
        """Record that the API server accepted the watch request."""
        if self._has_gap:
            self._has_gap = False
            self._resync(self.namespace)
        # A stream that hangs or reports errors is accepted every time, so it must first deliver.
        if not self._is_stream_broken:
            self.record_progress()

    def record_progress(self) -> None:
        """Record that the stream works."""
        if self._backoff_s:
            log.info("the watch of %s recovered", self)
        self.active_s = time.monotonic()
        self.problem = None
        self._backoff_s = 0.0
        self._is_stream_broken = False

    def record_gap(self) -> None:
        """Record that the watch restarts from a new list, which does not report deletions."""
        self._has_gap = True

    def record_failure(
        self, problem: str, *, in_stream: bool = False, retry_s: float | None = None
    ) -> None:
        """Record a failed request or stream. `retry_s` is the server's Retry-After delay."""
        if problem != self.problem:
            log.warning("cannot watch %s; retrying: %s", self, problem)
        self.record_gap()
        self.active_s = time.monotonic()
        self.problem = problem
        self._is_stream_broken |= in_stream
        self._backoff_s = min(BACKOFF_MAX_S, self._backoff_s * 2 or BACKOFF_FIRST_S)
        self.pause_s = max(retry_s or 0.0, self._backoff_s * random.uniform(0.5, 1))  # noqa: S311 - jitter


class WatchHealth:
    """All watches of the operator. Empty `namespaces` means all; `resync` is passed to `Watch`."""

    def __init__(self, namespaces: Iterable[str], resync: Callable[[str], None]) -> None:
        #: Each watch by namespace and plural name.
        self.watches: Final = {
            (namespace, kind.plural): Watch(namespace, kind, resync)
            for namespace in tuple(namespaces) or ("",)
            for kind in WATCHED_KINDS
        }
        self._created_s = time.monotonic()
        self._exit: str | None = None

    def record_exit(self, cause: str) -> None:
        """Record that kopf exited, which ends all watches."""
        self._exit = f"the API watches stopped: {cause}"

    def is_up(self, watch: Watch) -> bool:
        """Return whether a watch is neither failing nor dead."""
        return not (self._exit or watch.problem or _is_overdue(watch.active_s))

    def find_dead(self) -> str | None:
        """Describe a watch that is no longer retried, or return None."""
        if self._exit:
            return self._exit
        started = [watch for watch in self.watches.values() if watch.active_s is not None]
        if not started and _is_overdue(self._created_s):
            return "the API watches did not start"
        dead = (watch for watch in started if _is_overdue(watch.active_s))
        return next((f"the watch of {watch} stopped" for watch in dead), None)

    def find_problem(self) -> str | None:
        """Describe a dead or failing watch, or return None."""
        failing = [
            f"{watch}: {problem}" for watch in self.watches.values() if (problem := watch.problem)
        ]
        count = f"{len(failing)} of {len(self.watches)}"
        return self.find_dead() or (f"{count} watches are down; {failing[0]}" if failing else None)


def _is_overdue(active_s: float | None) -> bool:
    return active_s is not None and time.monotonic() - active_s > DEAD_AFTER_S
