"""Polls a pusher whenever a node has news, and at a fixed interval otherwise."""

from __future__ import annotations

import logging
import time
import traceback
from collections.abc import Callable
from contextlib import suppress
from queue import Empty, SimpleQueue
from typing import Final

from gossip_price.pusher.poll import Pusher
from gossip_price.pusher.status import Status

log = logging.getLogger(__name__)

#: Every request has a timeout, so a poll that takes this long hangs.
_HUNG_S: Final = 600
#: The first delay before a receipt is checked or a failed poll is repeated. It then doubles.
_FIRST_DELAY_S: Final = 0.1
_PENDING_DELAY_MAX_S: Final = 2
_BACKOFF_MAX_S: Final = 30
_RETRY_AFTER_MAX_S: Final = 300
#: The longest delay with spare endpoints, because only a poll finds that one of them has recovered.
_SPARES_BACKOFF_MAX_S: Final = 10


class PushLoop:
    """Runs `pusher` until interrupted. `redact` removes credentials from a traceback."""

    def __init__(
        self,
        pusher: Pusher,
        every_s: float,
        redact: Callable[[str], str],
        mono_s: Callable[[], float] = time.monotonic,
    ) -> None:
        self.pusher = pusher
        self._redact = redact
        self._mono_s = mono_s
        self._every_s = max(every_s, _FIRST_DELAY_S)
        self._wakes: SimpleQueue[None] = SimpleQueue()
        self._polling_since: float | None = None
        self._backoff_s = 0.0

    def run(self) -> None:
        """Poll until KeyboardInterrupt, which may come at any point: no state is stored."""
        self.pusher.reader.watch(self._every_s, self._wake)
        while True:
            self.poll()
            self._wait(*self.choose_delay())

    def poll(self) -> None:
        """Poll once. A bug is reported instead of raised, because the next poll may avoid it."""
        self._polling_since = self._mono_s()
        try:
            self.pusher.poll()
        except Exception as error:  # noqa: BLE001  # the default traceback is not redacted
            if "internal_error" not in self.pusher.status.problems:
                trace = self._redact(traceback.format_exc())
                log.error("crashed", extra={"detail": trace})
            detail = f"a poll failed with {type(error).__name__}; report it with the log"
            self.pusher.report(Status({"internal_error": detail}))
        self._polling_since = None

    def choose_delay(self) -> tuple[float, bool]:
        """Return the seconds until the next poll, and whether news may shorten them."""
        error = self.pusher.rpc_error
        sent = self.pusher.wallet.sent
        if error is not None:
            self._backoff_s = min(max(2 * self._backoff_s, 5 * _FIRST_DELAY_S), _BACKOFF_MAX_S)
            delay_s = max(self._backoff_s, min(error.retry_after_s, _RETRY_AFTER_MAX_S))
            return min(delay_s, _SPARES_BACKOFF_MAX_S) if self.pusher.has_spares else delay_s, False
        self._backoff_s = 0
        if sent is None:
            is_troubled = bool(self.pusher.status.problems)
            return min(self._every_s, _BACKOFF_MAX_S) if is_troubled else self._every_s, True
        pending_s = max(self._mono_s() - sent.sent_at, _FIRST_DELAY_S)
        return min(pending_s, _PENDING_DELAY_MAX_S, self._every_s), True

    @property
    def is_hung(self) -> bool:
        """Whether only a restart can help."""
        since = self._polling_since
        is_late = since is not None and self._mono_s() - since > _HUNG_S
        return is_late or self.pusher.reader.has_crashed

    @property
    def status(self) -> Status:
        """The pusher's latest status, with a problem added if the loop hangs."""
        status = self.pusher.status
        if not self.is_hung:
            return status
        hung = {"hung": "the pusher has stopped polling; restart it"}
        return Status(status.problems | hung, status.warnings)

    def _wake(self) -> None:
        if self._wakes.empty():
            self._wakes.put(None)

    def _wait(self, delay_s: float, is_wakeable: bool) -> None:
        deadline = self._mono_s() + delay_s
        with suppress(Empty):
            while True:
                self._wakes.get(timeout=max(0, deadline - self._mono_s()))
                if is_wakeable:
                    return
