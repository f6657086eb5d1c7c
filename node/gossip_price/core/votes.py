"""What this node knows about its own votes, whatever its clock has done (VOTE-1, VOTE-4).

The journal has the votes, and memory has those around the current round. Other rounds, which a
clock step can bring back, are looked up before the node votes in them.
"""

from __future__ import annotations

from gossip_price.core import events as ev
from gossip_price.core.events import DiagnosticKind
from gossip_price.core.limits import CLOCK_STEP_MS
from gossip_price.core.round_clock import RoundClock
from gossip_price.core.step import StepEffects
from gossip_price.network.document import Document
from gossip_price.proofs.types import Now


class Votes:
    """The report voted for in each round, and the *floor* before which votes are unknown."""

    def __init__(self, restored: ev.RestoredState, clock: RoundClock, effects: StepEffects) -> None:
        self._clock = clock
        self._effects = effects
        #: A report id, UNKNOWN_VOTE, or None for a round that was looked up and has no vote.
        self.ids: dict[int, bytes | None] = {vote.round: vote.id for vote in restored.votes}
        #: The journal may have votes before this round that are not in memory.
        self._complete_from = max(restored.pruned_before, min(self.ids, default=0))
        self._created_ms = restored.journal_created_ms
        self._is_new = restored.journal_created_ms >= clock.started_ms
        self._doubtful_before = restored.doubtful_before
        self._backdated: ev.Backdate | None = None

    def get(self, start: int) -> bytes | None:
        """Return the id that the node is bound to in a round that `look_up` has confirmed."""
        return self.ids.get(start)

    def look_up(self, start: int) -> bool:
        """Return whether a round's vote is known. If not, read it in this loop iteration."""
        if start >= self._complete_from or start in self.ids:
            return True
        self._effects.append(ev.RecallVote(start))
        return False

    def take_recalled(self, event: ev.VoteRecalled) -> None:
        """Keep the result of a lookup."""
        self.ids.setdefault(event.round, event.id)

    def add(self, start: int, id_: bytes) -> None:
        """Bind the node to a report, and journal that."""
        self.ids[start] = id_
        self._effects.remember(ev.VoteRecord(start, id_))

    def keep_only(self, rounds: range) -> None:
        """Drop the votes of all other rounds from memory."""
        for start in [one for one in self.ids if one not in rounds]:
            del self.ids[start]
            self._complete_from = max(self._complete_from, start + 1)

    # --- The floor ------------------------------------------------------------------------------

    def is_before_floor(self, document: Document, start: int) -> bool:
        """Return whether this key may have voted in a round without a trace in the journal."""
        # A journal that this process created is no older than the process, even if the clock was
        # behind at the time.
        created_ms = max(self._created_ms, self._clock.started_ms if self._is_new else 0)
        return start * 1000 < created_ms + document.skew * 1000 or start < self._doubtful_before

    def measure_floor_ahead_ms(self, document: Document) -> int:
        """Return how far the floor is dated after the start of this process, or 0.

        That cannot be true: either the clock was ahead when the floor was set, or it is behind now.
        """
        floor_ms = max(self._created_ms, (self._doubtful_before - document.skew) * 1000)
        ahead_ms = floor_ms - self._clock.started_ms
        return ahead_ms if ahead_ms >= CLOCK_STEP_MS else 0

    def is_blocked(self, document: Document, now: Now) -> bool:
        """Return whether a floor that is dated ahead still keeps this node from voting."""
        is_before = self.is_before_floor(document, now.wall_ms // 1000)
        return is_before and self.measure_floor_ahead_ms(document) > 0

    def backdate(self, document: Document) -> None:
        """Lower the floor to the start of this process, which all unknown votes precede.

        The caller must have evidence that the clock is now correct (VOTE-10).
        """
        self._effects.emit_diagnostic(
            DiagnosticKind.JOURNAL_BACKDATED, ms=self.measure_floor_ahead_ms(document)
        )
        started_ms = self._clock.started_ms
        first = -(-started_ms // 1000) + document.skew
        self._created_ms = min(self._created_ms, started_ms)
        self._doubtful_before = min(self._doubtful_before, first)
        self._backdated = ev.Backdate(started_ms, first)
        self.remember()

    def remember(self) -> None:
        """Journal the lowered floor, if there is one."""
        if self._backdated is not None:
            self._effects.remember(self._backdated)
