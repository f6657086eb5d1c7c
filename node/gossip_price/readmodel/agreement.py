"""Tracks whether a round is being agreed, so that HTTP requests can give way to it."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from gossip_price.core.events import Diagnostic, DiagnosticKind
from gossip_price.network.epochs import EpochChain

#: Margin before a round starts, for a step in progress, and after it is proven, for sending this
#: node's vote to members that still need it.
MARGIN_MS: Final = 25
#: Longest time that a round counts as being agreed, so that failing rounds cannot block reads. It
#: is also limited to half of the interval.
AGREEING_MAX_MS: Final = 1_000


class Agreement:
    """Follows rounds from their start until they are proven. `wall_ms` is the clock."""

    def __init__(self, get_chain: Callable[[], EpochChain], wall_ms: Callable[[], int]) -> None:
        self._get_chain = get_chain
        self._wall_ms = wall_ms
        self._proven_round = 0
        self._proven_ms = 0

    def observe(self, diagnostic: Diagnostic) -> None:
        """Record when the current round is proven."""
        if diagnostic.kind is DiagnosticKind.PROVEN:
            now_ms = self._wall_ms()
            if diagnostic.round == self._find_round(now_ms)[0] != self._proven_round:
                self._proven_round = diagnostic.round
                self._proven_ms = now_ms

    def is_agreeing(self) -> bool:
        """Return whether the current round is waiting for its quorum."""
        now_ms = self._wall_ms()
        round_, interval = self._find_round(now_ms)
        end_ms = round_ * 1000 + min(AGREEING_MAX_MS, interval * 500)
        if round_ == self._proven_round:
            end_ms = min(end_ms, self._proven_ms + MARGIN_MS)
        return now_ms < end_ms

    def _find_round(self, now_ms: int) -> tuple[int, int]:
        """Return the round that has started or is about to, and its interval."""
        now_s = (now_ms + MARGIN_MS) // 1000
        document = self._get_chain().get_current(now_s)
        return document.get_round(now_s), document.interval
