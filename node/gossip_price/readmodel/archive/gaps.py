"""The scheduled rounds that this node lacks, and whether the database has them.

A node that was paused or disconnected cannot tell a round that it missed from one that had no
price. Catch-up decides that only minutes later, so until then the database does.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Collection, Sequence
from typing import Final, NamedTuple

from gossip_price.core.events import Diagnostic, DiagnosticKind, RestoredState
from gossip_price.core.periods import Periods
from gossip_price.network.epochs import EpochChain
from gossip_price.ports import StoreUnavailableError

#: Maximum gaps. Beyond it the oldest are joined, so the rounds between them count as lacking too.
GAPS_MAX: Final = 1_024
#: How long the database's response is reused. It is never final, because a backlog is written late.
REUSE_MS: Final = 10_000
#: The same after a failure, and for a round that became due within RECENT_S and may yet be stored.
REUSE_RECENT_MS: Final = 1_000
RECENT_S: Final = 60

SelectStored = Callable[[Sequence[range]], Awaitable[Collection[range]]]
"""Returns the ranges in which the database has a round. Raises StoreUnavailableError."""


class _Query(NamedTuple):
    gaps: frozenset[range]
    started_ms: int
    task: asyncio.Task[Collection[range] | StoreUnavailableError]


class Gaps:
    """Follows the gaps, which are ranges of Unix seconds in which this node has no settled round.

    `restored` is the journal's content at startup. `select_stored` is None on a node without a
    database, which then lists no gaps.
    """

    def __init__(
        self,
        restored: RestoredState,
        select_stored: SelectStored | None,
        *,
        get_chain: Callable[[], EpochChain],
        wall_ms: Callable[[], int],
    ) -> None:
        self._select_stored = select_stored
        self._get_chain = get_chain
        self._wall_ms = wall_ms
        #: Oldest first. The last one includes the future.
        self._gaps = Periods(GAPS_MAX)
        if select_stored:
            self._gaps.add(0)
        #: Unsettled rounds that were proven on time, and so settle here before they are stored.
        self._settling: set[int] = set()
        self._is_journal_failing = False
        self._due: Sequence[range] = ()
        self._due_at_s: int | None = None
        self._query: _Query | None = None
        #: Counts the reports that the journal has dropped as damaged.
        self.drops = 0
        chain = get_chain()
        start = 0
        stop = 0
        for round_, _ in restored.on_disk:
            if round_ > stop:
                self._gaps.remove(start, stop)
                start = round_
            stop = round_ + chain.get_current(round_).interval
        self._gaps.remove(start, stop)

    def observe(self, diagnostic: Diagnostic) -> None:
        """Record that a report was proven or settled, or that the journal cannot keep it."""
        round_ = diagnostic.round
        match diagnostic.kind:
            case DiagnosticKind.PROVEN:
                if self._wall_ms() // 1000 < round_ + self._get_chain().get_current(round_).skew:
                    self._settling.add(round_)
                    self._due_at_s = None
            case DiagnosticKind.SETTLED:
                self._settling.discard(round_)
                self._due_at_s = None
                document = self._get_chain().get_current(round_)
                if document.hash == diagnostic.epoch and not self._is_journal_failing:
                    self._gaps.remove(round_, round_ + document.interval)
            case DiagnosticKind.JOURNAL_FAILED | DiagnosticKind.JOURNAL_RECOVERED:
                self._is_journal_failing = diagnostic.kind is DiagnosticKind.JOURNAL_FAILED

    def take_dropped(self, round_: int) -> None:
        """Record that the journal has dropped a damaged report of this round."""
        if self._select_stored:
            self._gaps.add(round_, round_ + self._get_chain().get_current(round_).interval)
            self._due_at_s = None
            self.drops += 1

    def list_due(self) -> Sequence[range]:
        """Return the gaps, oldest first, each up to its last round that may be stored by now.

        Call this before reading the journal, because a round can settle during that read.
        """
        if (now_s := self._wall_ms() // 1000) != self._due_at_s:
            self._due = [due for gap in self._gaps if (due := self._trim(gap, now_s))]
            self._due_at_s = now_s
        return self._due

    def find_overdue_end(self, gaps: Sequence[range]) -> int:
        """Return the end of the newest of `gaps` without rounds that are merely slow, or 0."""
        now_s = self._wall_ms() // 1000
        document = self._get_chain().get_current(now_s)
        # The first fallback leader proposes after two slots.
        time_s = now_s - 2 * document.fallback_delay - document.skew
        return next((due.stop for gap in reversed(gaps) if (due := self._trim(gap, time_s))), 0)

    async def find_stored_end(self, gaps: Sequence[range], timeout_s: float | None = None) -> int:
        """Return the end of the newest of `gaps` in which the database has a round, or 0.

        All requests share one query, which continues after `timeout_s`. Raises
        StoreUnavailableError.
        """
        if not gaps or self._select_stored is None:
            return 0
        query = self._query
        if query is None or not self._can_reuse(query, gaps):
            asked = frozenset((*gaps, *self.list_due()))
            task = asyncio.create_task(_try_select(self._select_stored, list(asked)))
            query = self._query = _Query(asked, self._wall_ms(), task)
        if not query.task.done():
            if timeout_s is not None:
                timeout_s -= abs(self._wall_ms() - query.started_ms) / 1000
            await asyncio.wait([query.task], timeout=timeout_s)
        if not query.task.done():
            raise StoreUnavailableError("the database has not responded yet")
        if isinstance(stored := query.task.result(), StoreUnavailableError):
            raise StoreUnavailableError(str(stored))
        return next((gap.stop for gap in reversed(gaps) if gap in stored), 0)

    def _can_reuse(self, query: _Query, gaps: Sequence[range]) -> bool:
        if not query.gaps.issuperset(gaps):
            return False
        if not query.task.done():
            return True
        last = gaps[-1][-1]
        due_s = last + self._get_chain().get_current(last).settle
        is_recent = query.started_ms // 1000 < due_s + RECENT_S
        has_failed = isinstance(query.task.result(), StoreUnavailableError)
        reuse_ms = REUSE_RECENT_MS if is_recent or has_failed else REUSE_MS
        return 0 <= self._wall_ms() - query.started_ms < reuse_ms

    def _trim(self, gap: range, now_s: int) -> range:
        """Return a gap up to its last round that should have settled by `now_s`."""
        time_s = min(gap.stop - 1, now_s)
        while time_s >= gap.start and (document := self._get_chain().get_active(time_s)):
            round_ = document.get_round(min(time_s, now_s - document.settle))
            is_on_time = now_s < round_ + document.settle + document.skew
            if round_ >= document.start and not (is_on_time and round_ in self._settling):
                return range(gap.start, round_ + 1)
            time_s = max(round_, document.start) - 1
        return range(0)


async def _try_select(
    select_stored: SelectStored, gaps: Sequence[range]
) -> Collection[range] | StoreUnavailableError:
    """Return a failure as a value, because no request may be waiting for it any more."""
    try:
        return await select_stored(gaps)
    except StoreUnavailableError as error:
        return error
