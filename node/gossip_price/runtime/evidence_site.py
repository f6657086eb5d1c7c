"""Passes each round's quotes and events to the evidence file and to the watch on the sources."""

from __future__ import annotations

import asyncio
from collections.abc import Callable

from gossip_price.adapters.evidence.recorder import WRITE_DELAY_S, EvidenceRecorder
from gossip_price.core.events import Diagnostic, DiagnosticKind, Fetch
from gossip_price.pricing.combining import Combination
from gossip_price.readmodel.source_watch import SourceWatch


class EvidenceSite:
    """The engine's callbacks. `get_outcome` returns the sources' latest observation."""

    def __init__(
        self, recorder: EvidenceRecorder, get_outcome: Callable[[], Combination | None]
    ) -> None:
        self.recorder, self.watch = recorder, SourceWatch()
        self._get_outcome = get_outcome
        self._fetched: tuple[Fetch, Combination] | None = None
        self._proven: Diagnostic | None = None

    def take_fetch(self, fetch: Fetch) -> None:
        """Take the quotes that the sources have just returned."""
        if outcome := self._get_outcome():
            self.recorder.take_quotes(fetch.epoch, fetch.round, outcome)
            _call_after_vote(self.watch.track, fetch.round, outcome)
            self._fetched = fetch, outcome
            self._compare()

    def observe(self, event: Diagnostic) -> None:
        """Take a diagnostic event."""
        self.recorder.observe(event)
        if event.kind is DiagnosticKind.PROVEN:
            self._proven = event
            self._compare()

    def _compare(self) -> None:
        """Compare a round's quotes with its report, whichever came first."""
        if self._fetched and (proven := self._proven):
            fetch, outcome = self._fetched
            if (fetch.epoch, fetch.round) == (proven.epoch, proven.round):
                _call_after_vote(
                    self.watch.compare, fetch.round, outcome, proven.prices, fetch.pairs
                )


def _call_after_vote(work: Callable[..., None], *arguments: object) -> None:
    asyncio.get_running_loop().call_later(WRITE_DELAY_S, work, *arguments)
