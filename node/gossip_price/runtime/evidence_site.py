"""Passes each round's quotes and events to the evidence file and to the watch on the sources."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping, Sequence
from functools import partial

from gossip_price.adapters.evidence.recorder import WRITE_DELAY_S, EvidenceRecorder
from gossip_price.core.events import Diagnostic, DiagnosticKind, Fetch
from gossip_price.pricing.combining import Combination
from gossip_price.proofs.types import SourcePrice
from gossip_price.readmodel.source_watch import SourceWatch


class EvidenceSite:
    """The engine's callbacks.

    `get_outcomes` returns the sources' latest observation, and `get_withheld` its dropped prices.
    """

    def __init__(
        self,
        recorder: EvidenceRecorder,
        get_outcomes: Callable[[], Sequence[Combination]],
        get_withheld: Callable[[], Mapping[str, SourcePrice]] = dict,
    ) -> None:
        self.recorder = recorder
        self.watch = SourceWatch()
        self._get_outcomes = get_outcomes
        self._get_withheld = get_withheld
        self._fetched: tuple[Fetch, Sequence[Combination]] | None = None
        self._proven: Diagnostic | None = None
        self._postponed: list[Callable[[], None]] = []

    def take_fetch(self, fetch: Fetch) -> None:
        """Take the quotes that the sources have just returned."""
        if outcomes := self._get_outcomes():
            withheld = self._get_withheld().values()
            self.recorder.take_quotes(fetch.epoch, fetch.round, *outcomes, withheld=withheld)
            self._call_after_vote(partial(self.watch.track, fetch.round, *outcomes))
            self._fetched = fetch, outcomes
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
            fetch, outcomes = self._fetched
            if (fetch.epoch, fetch.round) == (proven.epoch, proven.round):
                arguments = (fetch.round, outcomes[0], proven.prices, fetch.pairs)
                self._call_after_vote(partial(self.watch.compare, *arguments))

    def _call_after_vote(self, work: Callable[[], None]) -> None:
        """Postpone `work`. All the work of a round shares one timer."""
        if not self._postponed:
            asyncio.get_running_loop().call_later(WRITE_DELAY_S, self._run_postponed)
        self._postponed.append(work)

    def _run_postponed(self) -> None:
        postponed = self._postponed
        self._postponed = []
        for work in postponed:
            work()
