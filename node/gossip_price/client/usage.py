"""How a program calls `latest`, from which the client predicts its next calls."""

from __future__ import annotations

import math
import time
from collections import deque
from typing import Final

#: How long after its last call a pair counts as being in use.
IN_USE_S: Final = 120.0
#: Up to this many calls in a row, or new pairs in IN_USE_S, get requests of their own.
FEW: Final = 3


class Usage:
    """The monotonic times of recent calls."""

    def __init__(self) -> None:
        self._called_at: dict[str, float] = {}
        self._calls = deque([-math.inf] * (FEW + 1), maxlen=FEW + 1)
        #: The calls for pairs that were not in use.
        self._first_calls = self._calls.copy()

    def note_call(self, pair: str) -> None:
        """Record a call."""
        now = time.monotonic()
        if not self.is_in_use(pair):
            self._first_calls.append(now)
        self._calls.append(now)
        self._called_at[pair] = now

    def is_in_use(self, pair: str) -> bool:
        """Return whether the program has recently called for a pair."""
        return time.monotonic() - self._called_at.get(pair, -math.inf) < IN_USE_S

    @property
    def is_busy(self) -> bool:
        """Whether calls come at more than four a second."""
        return time.monotonic() - self._calls[0] < FEW / 4

    @property
    def is_exploring(self) -> bool:
        """Whether the program keeps calling for new pairs, so that any pair may be next."""
        return time.monotonic() - self._first_calls[0] < IN_USE_S
