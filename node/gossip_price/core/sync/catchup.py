"""Catch-up: finding and requesting the proven reports that a node missed during an outage.

A search narrows down the difference from one peer in four steps (SYNC-2):

    1. The peer's heartbeats carry a hash per day, and one keeps differing from the local hash.
    2. `HoursRequest` fetches that day's 24 hour hashes.
    3. `HourRequest` fetches the report ids of each hour that differs.
    4. `ReportsRequest` fetches the missing reports, which are validated like gossip.

An `inquiry` knows which rounds it needs, so its searches begin at the second step, or at the third
if the hashes do not cover those rounds yet.

Catch-up only pulls; the peer runs its own search for anything that it lacks. Hashes and id lists
are only hints, because an honest peer's may change between messages. Reports are proven by their
signatures, and searches that gain nothing back off, which bounds the work that a Byzantine peer can
cause (docs/decisions/0007).
"""

from __future__ import annotations

from collections.abc import Container, Sequence

from gossip_price.core.days import EMPTY_HOUR, HOUR_S, HOURS, ProvenDays
from gossip_price.core.events import DiagnosticKind
from gossip_price.core.limits import (
    CATCHUP_DELAY_MS,
    SEARCH_BACKOFF_MAX_MS,
    SEARCH_BACKOFF_MS,
    SEARCH_PACE_MS,
    SEARCHES_MAX,
)
from gossip_price.core.rounds import compute_jitter_ms
from gossip_price.core.step import StepEffects
from gossip_price.core.wire import (
    Days,
    HourRequest,
    HoursRequest,
    ReportsRequest,
    SyncRequest,
    decode_days,
)
from gossip_price.network.document import DAY_S


class _Peer:
    """Catch-up state for a peer whose day hashes have differed from the local ones."""

    __slots__ = ("differing", "failures", "ready_ms")

    def __init__(self) -> None:
        #: For each day, the monotonic time since which its hash has differed in every heartbeat.
        self.differing: dict[int, int] = {}
        #: End of the backoff: no search starts before this monotonic time.
        self.ready_ms = 0
        self.failures = 0


class Search:
    """A search for one day's missing reports at one peer."""

    __slots__ = ("day", "due_ms", "first", "gained", "has_ended", "hours", "is_complete", "wanted")

    def __init__(self, day: int, due_ms: int) -> None:
        self.day = day
        #: Differing hours that remain to be listed, or None until the hour hashes arrive.
        self.hours: list[int] | None = None
        #: Ids from the most recently listed hour that remain to be requested.
        self.wanted: Sequence[bytes] = ()
        #: When the next request is due, or None while a request is in flight.
        self.due_ms: int | None = due_ms
        self.gained = 0
        #: The first round that is wanted, or 0 in a search that began with the day hashes.
        self.first = 0
        self.has_ended = False
        #: Whether this node has every wanted report that the peer listed.
        self.is_complete = False


class Catchup:
    """Runs searches for proven reports that peers have and this node lacks.

    `me` is this node's address. All times are monotonic.
    """

    def __init__(self, me: bytes, effects: StepEffects) -> None:
        self._me = me
        self._effects = effects
        self._peers: dict[str, _Peer] = {}
        self._searches: dict[str, Search] = {}

    def compare(self, peer: str, data: bytes, days: ProvenDays, mono_ms: int) -> bool:
        """Compare a peer's day hashes with the local ones, and return True if a search starts.

        A search starts once a day has differed for long enough. Normally the encoded hashes are
        identical and do not need to be decoded.
        """
        ours = days.encode()
        holder = self._peers.get(peer)
        if data == ours:
            if holder is not None:
                holder.differing = {}
            return False
        if holder is None:
            holder = self._peers[peer] = _Peer()
        theirs = decode_days(data)
        holder.differing = {
            day: holder.differing.get(day, mono_ms)
            for day in theirs.hashes
            if _is_differing(day, theirs, decode_days(ours)) and days.keeps(day)
        }
        if len(self._searches) >= SEARCHES_MAX or peer in self._searches:
            return False
        # Give gossip and the peer's own catch-up time first. Jitter staggers the members.
        delay_ms = CATCHUP_DELAY_MS + compute_jitter_ms(self._me, theirs.cut, CATCHUP_DELAY_MS)
        searched = {search.day for search in self._searches.values()}
        for day in sorted(holder.differing.keys() - searched, reverse=True):
            if mono_ms >= max(holder.ready_ms, holder.differing[day] + delay_ms):
                self._searches[peer] = Search(day, mono_ms)
                return True
        return False

    def search_from(
        self, peer: str, round_: int, mono_ms: int, *, is_closed: bool
    ) -> Search | None:
        """Start a search from a round on, or return None if another search has to end first.

        It covers the day's further closed rounds if `is_closed`, or else the rest of the hour.
        """
        day = round_ // DAY_S
        is_day_searched = any(search.day == day for search in self._searches.values())
        if is_day_searched or peer in self._searches or len(self._searches) >= SEARCHES_MAX:
            return None
        search = Search(day, mono_ms + SEARCH_PACE_MS)
        search.hours = None if is_closed else [round_ // HOUR_S]
        search.first = round_
        self._searches[peer] = search
        return search

    def take_request(
        self, days: ProvenDays, ids_max: int, busy: Container[str], mono_ms: int
    ) -> tuple[str, SyncRequest] | None:
        """Return the next due (peer, request) for up to `ids_max` reports, or None.

        Searches at peers in `busy`, which have another request in flight, are postponed.
        """
        for peer, search in tuple(self._searches.items()):
            if search.due_ms is None or search.due_ms > mono_ms:
                continue
            if peer in busy:
                search.due_ms = mono_ms + SEARCH_PACE_MS
                continue
            request = _choose(search, days, ids_max)
            if request is not None:
                search.due_ms = None
                return peer, request
            search.is_complete = True
            self._end(peer, mono_ms)
        return None

    def take_hours(
        self, peer: str, hashes: Sequence[bytes], days: ProvenDays, mono_ms: int
    ) -> None:
        """Handle a peer's hour hashes by queueing each non-empty hour that differs."""
        search = self._searches[peer]
        search.due_ms = mono_ms + SEARCH_PACE_MS
        differing = [
            search.day * HOURS + hour
            for hour, (theirs, ours) in enumerate(
                zip(hashes, days.list_hours(search.day), strict=True)
            )
            if theirs not in (ours, EMPTY_HOUR)
        ]
        search.hours = [hour for hour in differing if hour >= search.first // HOUR_S]

    def take_hour(self, peer: str, keys: Sequence[tuple[int, bytes]], mono_ms: int) -> None:
        """Handle a peer's list of the (round, id) of each proven report in the requested hour."""
        search = self._searches[peer]
        search.due_ms = mono_ms + SEARCH_PACE_MS
        search.wanted = [id_ for round_, id_ in keys if round_ >= search.first]

    def take_reports(
        self, peer: str, answered: Container[bytes], gained: int, mono_ms: int
    ) -> None:
        """Handle a response that covered the ids in `answered` and had `gained` useful reports.

        The search ends if the response had nothing new (SYNC-4).
        """
        search = self._searches[peer]
        search.due_ms = mono_ms + SEARCH_PACE_MS
        search.wanted = [id_ for id_ in search.wanted if id_ not in answered]
        search.gained += gained
        if not gained:
            self._end(peer, mono_ms)

    def take_failure(self, peer: str, mono_ms: int, *, is_peer_fault: bool) -> None:
        """End a search after a failed request. `is_peer_fault` means that the peer is at fault."""
        self._end(peer, mono_ms, is_blamed=is_peer_fault)

    def _end(self, peer: str, mono_ms: int, *, is_blamed: bool = True) -> None:
        search = self._searches.pop(peer)
        search.has_ended = True
        if search.gained:
            self._effects.emit_diagnostic(
                DiagnosticKind.CAUGHT_UP, round=search.day * DAY_S, count=search.gained, author=peer
            )
        if search.first:
            return  # It did not rest on the peer's hashes, and `missed_rounds` has its own backoff.
        holder = self._peers[peer]
        # If the day still differs, the waiting period starts again.
        holder.differing.pop(search.day, None)
        if search.gained:
            holder.failures = 0
        elif is_blamed:
            delay_ms = SEARCH_BACKOFF_MS << min(holder.failures, 8)
            holder.ready_ms = mono_ms + min(SEARCH_BACKOFF_MAX_MS, delay_ms)
            holder.failures += 1

    def get_deadline_ms(self) -> int | None:
        """Return when the next request is due, or None if no search is waiting to send one."""
        due = [search.due_ms for search in self._searches.values() if search.due_ms is not None]
        return min(due, default=None)

    def forget_all_but(self, peers: frozenset[str]) -> None:
        """Drop the state of peers that are not in `peers` and have no search in progress."""
        for peer in self._peers.keys() - peers - self._searches.keys():
            del self._peers[peer]


def _is_differing(day: int, theirs: Days, ours: Days) -> bool:
    """Return whether a day's hashes cover the same rounds and differ (SYNC-1)."""
    is_same_cut = theirs.cut == ours.cut or min(theirs.cut, ours.cut) >= (day + 1) * DAY_S
    return is_same_cut and theirs.hashes[day] != ours.hashes.get(day)


def _choose(search: Search, days: ProvenDays, ids_max: int) -> SyncRequest | None:
    """Return the search's next request, or None if the search is complete."""
    if search.hours is None:
        return HoursRequest(search.day)
    # Gossip or another peer may have delivered some of the reports in the meantime.
    search.wanted = [id_ for id_ in search.wanted if id_ not in days]
    if search.wanted:
        return ReportsRequest(tuple(search.wanted[:ids_max]))
    return HourRequest(search.hours.pop(0)) if search.hours else None
