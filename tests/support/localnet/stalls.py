"""Notices when the host stops running the tests' processes, which can cost a network a round."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from typing import Final

#: In short rounds, a node that is this late does not observe (OBS-1).
_STALL_S: Final = 1.0


class StallWatch:
    """Calls `on_stall` with the start and the end of each stall, as read from `clock_ns`."""

    def __init__(
        self, on_stall: Callable[[int, int], None], clock_ns: Callable[[], int] = time.monotonic_ns
    ) -> None:
        self._on_stall = on_stall
        self._clock_ns = clock_ns
        self._closed = threading.Event()
        threading.Thread(target=self._watch, daemon=True).start()

    def close(self) -> None:
        self._closed.set()

    def _watch(self) -> None:
        before = self._clock_ns()
        while not self._closed.wait(_STALL_S / 4):
            now = self._clock_ns()
            if now - before > _STALL_S * 1e9:
                self._on_stall(before, now)
            before = now
