"""Fetches the rounds that a node has just missed, without waiting for day hashes (SYNC-5).

A node cannot tell a round that it missed from one that had no price. When a scheduled round is
overdue, it therefore asks members for the reports of that hour, one member after another. It moves
on once it has the round, or once enough members lack it too. A wrong conclusion loses nothing,
because the day hashes reveal it later.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from gossip_price.core.days import HOUR_S, compute_cut
from gossip_price.core.limits import (
    DAY_SLOT_S,
    DAYS_KEPT,
    INQUIRY_RETRY_MAX_MS,
    INQUIRY_RETRY_MS,
)
from gossip_price.core.quorum import Tally
from gossip_price.core.reports import Reports
from gossip_price.core.round_clock import RoundClock
from gossip_price.core.sync.catchup import Catchup, Search
from gossip_price.network.document import DAY_S, Document
from gossip_price.network.protocols import lists_open_rounds
from gossip_price.proofs.types import Now


@dataclass
class _Inquiry:
    """One attempt to find the overdue rounds before `end`, which lie in one hour."""

    end: int
    #: The peer IDs of the connected members, and how many of them have been asked.
    peers: list[str]
    asked: int = 0
    #: The running search, and whether its member's list covers all of the rounds.
    search: Search | None = None
    is_covered: bool = False
    #: The number of members whose reports of those rounds this node now has in full.
    witnesses: int = 0


class MissedRounds:
    """Follows the schedule of rounds, and inquires about each that is overdue.

    `me` is this node's address. `reports` must already index the journal.
    """

    def __init__(self, me: bytes, clock: RoundClock, reports: Reports, catchup: Catchup) -> None:
        self._me = me
        self._clock = clock
        self._reports = reports
        self._catchup = catchup
        #: Each round before this time is proven here, had no price, or is left to the day hashes.
        self._known_until = min(self._find_beginning(), clock.started_ms // 1000)
        self._connected: frozenset[str] = frozenset()
        #: The members whose release also lists the reports of rounds that are not closed.
        self._upgraded: set[str] = set()
        self._inquiry: _Inquiry | None = None
        #: The monotonic time before which no inquiry starts, and the next such delay.
        self._retry_ms = 0
        self._backoff_ms = INQUIRY_RETRY_MS

    def find_lacking(self, settling: Iterable[Tally], now: Now) -> int | None:
        """Return the oldest round that is overdue, or whose report is `settling` late."""
        rounds = [tally.report.round for tally in settling if _settles_late(tally, now)]
        overdue = self._find_overdue(now)
        if overdue is not None:
            rounds.append(overdue)
        return min(rounds, default=None)

    def _find_overdue(self, now: Now) -> int | None:
        """Return the oldest overdue round that may be proven although this node lacks it."""
        if now.wall_ms < self._known_until * 1000:
            return None  # The usual case: the next round has not begun.
        round_ = self._find_unproven()
        return round_ if self._compute_due_s(round_) * 1000 <= now.wall_ms else None

    def get_deadline_ms(self) -> int | None:
        """Return when the next inquiry is due in monotonic time, or None while one is running."""
        if self._inquiry is not None:
            return None  # It waits for a search, which has deadlines of its own.
        due_ms = self._compute_due_s(self._find_unproven()) * 1000
        return max(self._retry_ms, due_ms - self._clock.clock_offset_ms)

    # --- Events ---------------------------------------------------------------------------------

    def take_peers(self, peers: frozenset[str]) -> None:
        """Update the connected peer IDs. A new peer may have what the others lacked."""
        if peers - self._connected:
            self._retry_at_once()
        self._connected = peers

    def take_version(self, peer: str, version: str) -> None:
        """Record the `version` in a member's heartbeat."""
        if lists_open_rounds(version):
            self._upgraded.add(peer)
        else:
            self._upgraded.discard(peer)

    def follow_clock_step(self, now: Now) -> None:
        """Undo the conclusions about rounds that only a wrong clock had made overdue."""
        self.start_over(min(self._find_beginning(), now.wall_ms // 1000))

    def start_over(self, start: int) -> None:
        """Look again at the rounds from `start` on, whose schedule may have changed."""
        self._known_until = min(self._known_until, start)
        self._inquiry = None
        self._retry_at_once()

    def forget_all_but(self, peers: frozenset[str]) -> None:
        """Drop the state of peers that are not in `peers`."""
        self._upgraded &= peers

    def _retry_at_once(self) -> None:
        self._retry_ms = 0
        self._backoff_ms = INQUIRY_RETRY_MS

    # --- Inquiries ------------------------------------------------------------------------------

    def advance(self, now: Now) -> None:
        """Start, continue or conclude inquiries until one has to wait."""
        oldest_kept = (now.wall_ms // 1000 // DAY_S - DAYS_KEPT + 1) * DAY_S
        self._known_until = max(self._find_unproven(), oldest_kept)
        while inquiry := self._inquiry or self._start(now):
            self._inquiry = inquiry
            if not self._ask_members(inquiry, now):
                return
            self._inquiry = None
            if self._is_conclusive(inquiry):
                self._known_until = max(self._known_until, inquiry.end)
                self._retry_at_once()
            else:
                self._retry_ms = now.mono_ms + self._backoff_ms
                self._backoff_ms = min(2 * self._backoff_ms, INQUIRY_RETRY_MAX_MS)

    def _start(self, now: Now) -> _Inquiry | None:
        first = self._find_overdue(now)
        if first is None or now.mono_ms < self._retry_ms:
            return None
        chain = self._clock.chain
        overdue_end = now.wall_ms // 1000 - _compute_patience_s(chain.get_current(first)) + 1
        hour_end = (first // HOUR_S + 1) * HOUR_S
        epoch_ends = [epoch.start for epoch in chain.documents if epoch.start > first]
        return _Inquiry(min(overdue_end, hour_end, *epoch_ends), self._list_members(now))

    def _list_members(self, now: Now) -> list[str]:
        """Return the connected members' peer IDs, in an order that differs from node to node."""
        members = self._clock.get_current(now).members
        peers = [member.peer_id for member in members if member.peer_id in self._connected]
        first = self._me[-1] % max(1, len(peers))
        return peers[first:] + peers[:first]

    def _ask_members(self, inquiry: _Inquiry, now: Now) -> bool:
        """Search at the next member if necessary, and return whether the inquiry is finished."""
        if inquiry.search is not None:
            if not inquiry.search.has_ended:
                return False
            if inquiry.search.is_complete and inquiry.is_covered:
                inquiry.witnesses += 1
            inquiry.search = None
        first = self._find_unproven()
        needed = _count_needed(self._clock.chain.get_current(first))
        has_asked_all = inquiry.asked == len(inquiry.peers)
        if first >= inquiry.end or inquiry.witnesses >= needed or has_asked_all:
            return True
        peer = inquiry.peers[inquiry.asked]
        inquiry.search = self._catchup.search_from(peer, first, now.mono_ms)
        if inquiry.search is not None:
            inquiry.asked += 1
            # An earlier release lists the rounds before its cut, which can be one slot behind.
            cut = compute_cut(self._clock.get_current(now), now.wall_ms // 1000) - DAY_SLOT_S
            inquiry.is_covered = peer in self._upgraded or inquiry.end <= cut
        return False

    def _is_conclusive(self, inquiry: _Inquiry) -> bool:
        """Return whether this node now has each of the inquiry's rounds that had a price."""
        first = self._find_unproven()
        if first >= inquiry.end:
            return True
        document = self._clock.chain.get_current(first)
        needed = _count_needed(document)
        if inquiry.witnesses >= needed or document.addresses == (self._me,):
            return True
        if inquiry.witnesses < max(1, len(inquiry.peers)):
            return False
        # Nobody else can be asked. A later price shows that the witnesses reach a quorum.
        has_later_price = self._reports.days.newest_round > first
        is_member = self._me in document.index_by_address
        return has_later_price or (is_member and inquiry.witnesses + 1 >= needed)

    # --- The schedule ---------------------------------------------------------------------------

    def _find_beginning(self) -> int:
        """Return a time before any gap that a previous process may have been filling."""
        started_s = self._clock.started_ms // 1000
        return self._reports.days.find_recent_start() or started_s

    def _find_unproven(self) -> int:
        """Return the first round from `_known_until` on without a proof. It may lie ahead."""
        chain = self._clock.chain
        time_s = max(self._known_until, chain.documents[0].start)
        round_ = time_s + -time_s % chain.get_current(time_s).interval
        while round_ in self._reports.held_rounds:
            round_ += chain.get_current(round_).interval
        return round_

    def _compute_due_s(self, round_: int) -> int:
        return round_ + _compute_patience_s(self._clock.chain.get_current(round_))


def _settles_late(tally: Tally, now: Now) -> bool:
    """Return whether others have settled a report whose timer a fetch or a restart has reset."""
    document = tally.document
    expected_s = tally.report.round + document.fallback_delay + document.settle
    return tally.is_caught_up or expected_s * 1000 < now.wall_ms


def _compute_patience_s(document: Document) -> int:
    """Return the age at which a round is overdue. The first fallback leader has had its turn."""
    return max(document.settle, 3 * document.fallback_delay)


def _count_needed(document: Document) -> int:
    """Return the size of a group of members that includes a signer of every proven report."""
    return len(document.members) - document.minimum_signers + 1
