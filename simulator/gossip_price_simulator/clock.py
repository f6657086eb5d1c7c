"""The wall clock and monotonic clock of a simulated host.

Both can drift, and the wall clock can also be offset or stepped. True time is the world's reference
time in Unix milliseconds, which nodes cannot read.
"""

from __future__ import annotations

from typing import Final

from gossip_price.proofs.types import Now

_MILLION: Final = 1_000_000


class SimulatedClock:
    """A host's wall clock and monotonic clock as functions of true time.

    `error_ms` is the wall clock's offset; assign to it to step the clock. `drift_ppm` is how much
    faster than true time both clocks run. `mono_ms` is the monotonic reading at `true_ms`.
    """

    def __init__(
        self, true_ms: int, *, mono_ms: int, error_ms: int = 0, drift_ppm: int = 0
    ) -> None:
        self.error_ms = error_ms
        self._since_ms = true_ms
        self._mono_ms = mono_ms
        self._drift_ppm = drift_ppm

    def read(self, true_ms: int) -> Now:
        """Return both clock readings at the given true time."""
        elapsed_ms = true_ms - self._since_ms
        if self._drift_ppm:
            elapsed_ms += elapsed_ms * self._drift_ppm // _MILLION
        return Now(self._since_ms + elapsed_ms + self.error_ms, self._mono_ms + elapsed_ms)

    def find_true_ms(self, mono_ms: int) -> int:
        """Return the earliest true time at which the monotonic clock reaches `mono_ms`."""
        rate = _MILLION + self._drift_ppm
        return self._since_ms - (self._mono_ms - mono_ms) * _MILLION // rate

    def reset(self, true_ms: int, *, mono_ms: int, error_ms: int, drift_ppm: int) -> None:
        """Reset both clocks, as a reboot or a time synchronization would."""
        self.error_ms = error_ms
        self._since_ms = true_ms
        self._mono_ms = mono_ms
        self._drift_ppm = drift_ppm
