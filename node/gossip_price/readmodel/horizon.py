"""The rule by which reads skip rounds that a wrong clock dated in the future.

Verifiers refuse the same rounds as current prices (VERIFY-3). Times are Unix seconds.
"""

from __future__ import annotations

from collections.abc import Callable

from gossip_price.proofs.epoch_book import AHEAD_MAX_S


def compute_horizon(now_s: float) -> int:
    """Return the first round that is too far ahead to be served at `now_s`."""
    return int(now_s) + AHEAD_MAX_S + 1


def is_ahead(round_: int, now_s: float) -> bool:
    """Return whether a round starts more than AHEAD_MAX_S after `now_s`."""
    return round_ >= compute_horizon(now_s)


class NewestRound:
    """The highest round seen, which is forgotten if it is ahead of the clock `wall_s`."""

    def __init__(self, wall_s: Callable[[], float]) -> None:
        self._wall_s = wall_s
        self._round = 0

    def get(self) -> int:
        """Return the round, or 0 if there is none."""
        return 0 if is_ahead(self._round, self._wall_s()) else self._round

    def advance(self, round_: int) -> bool:
        """Record a round and return True, unless it is ahead or no newer than the last."""
        is_newer = round_ > self.get() and not is_ahead(round_, self._wall_s())
        if is_newer:
            self._round = round_
        return is_newer
