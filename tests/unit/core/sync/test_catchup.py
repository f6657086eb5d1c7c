"""Catch-up scheduling in isolation: which day to search, at which peer, and when to stop."""

from __future__ import annotations

from collections.abc import Iterable

import pytest

from gossip_price.core.days import HOURS, ProvenDays
from gossip_price.core.events import Diagnostic, DiagnosticKind
from gossip_price.core.limits import (
    CATCHUP_DELAY_MS,
    DAY_SLOT_S,
    SEARCH_BACKOFF_MS,
    SEARCH_PACE_MS,
    SEARCHES_MAX,
)
from gossip_price.core.step import StepEffects
from gossip_price.core.sync.catchup import Catchup
from gossip_price.core.wire import HourRequest, HoursRequest, ReportsRequest, SyncRequest
from gossip_price.crypto import keccak256
from gossip_price.network.document import DAY_S
from support.protocol.networks import START, make_network

ME = b"m" * 20
TODAY = START // DAY_S
#: All rounds of MORNING are closed by this time.
NOON = START + 12 * 3_600
MORNING = range(START, START + 10 * 3_600, 600)
YESTERDAY = range(START - DAY_S, START, 600)
#: Longer than the catch-up delay with maximum jitter.
AFTER_DELAY_MS = 2 * CATCHUP_DELAY_MS + 1


def make_days(*rounds: Iterable[int], at_s: int = NOON) -> ProvenDays:
    days = ProvenDays()
    days.close(make_network(4).document, at_s)
    for some in rounds:
        for round_ in some:
            days.add(round_, keccak256(b"%d" % round_))
    return days


def list_known(days: ProvenDays) -> list[tuple[int, bytes]]:
    """Return (round, id) for each of today's proven reports."""
    hours = range(TODAY * HOURS, (TODAY + 1) * HOURS)
    return [one for hour in hours for one in days.list_reports(hour)]


class Requester:
    """A node that is catching up, with its proven days and emitted effects."""

    def __init__(self, *rounds: Iterable[int]) -> None:
        self.days = make_days(*rounds)
        self.effects = StepEffects()
        self.catchup = Catchup(ME, self.effects)
        self.now_ms = 0

    def receive_heartbeat(self, peer: str, days: ProvenDays) -> bool:
        """Process a heartbeat and return whether a request is due now."""
        self.catchup.compare(peer, days.encode(), self.days, self.now_ms)
        return self.catchup.get_deadline_ms() == self.now_ms

    def start_search(self, peer: str, days: ProvenDays) -> None:
        """Process two heartbeats far enough apart to start a search."""
        assert not self.receive_heartbeat(peer, days)
        self.now_ms += AFTER_DELAY_MS
        assert self.receive_heartbeat(peer, days)

    def next_request(self, ids_max: int = 64) -> tuple[str, SyncRequest] | None:
        """Advance to the next deadline and return the request that is due, if any."""
        self.now_ms = self.catchup.get_deadline_ms() or self.now_ms
        return self.catchup.take_request(self.days, ids_max, (), self.now_ms)

    def search(self, peer: str, days: ProvenDays, *, delivers: bool = True) -> list[SyncRequest]:
        """Run a search against a peer that has `days`, and return the requests sent."""
        requests: list[SyncRequest] = []
        while taken := self.next_request():
            requests.append(taken[1])
            match taken[1]:
                case HoursRequest(day):
                    self.catchup.take_hours(peer, days.list_hours(day), self.days, self.now_ms)
                case HourRequest(hour):
                    self.catchup.take_hour(peer, days.list_reports(hour), self.now_ms)
                case ReportsRequest(ids):
                    given = [one for one in list_known(days) if delivers and one[1] in ids]
                    for round_, id_ in given:
                        self.days.add(round_, id_)
                    self.catchup.take_reports(peer, ids, len(given), self.now_ms)
        return requests


def test_requests_only_differing_hours_and_missing_reports() -> None:
    missing = [MORNING[7], MORNING[8], MORNING[50]]
    requester = Requester(set(MORNING) - {*missing})
    other = make_days(MORNING)
    requester.start_search("a", other)
    hours = [TODAY * HOURS + place // 6 for place in (7, 50)]
    ids = [keccak256(b"%d" % round_) for round_ in missing]
    assert requester.search("a", other) == [
        HoursRequest(TODAY),
        HourRequest(hours[0]),
        ReportsRequest(tuple(ids[:2])),
        HourRequest(hours[1]),
        ReportsRequest(tuple(ids[2:])),
    ]
    assert requester.days.encode() == other.encode()
    (diagnostic,) = requester.effects.take()
    assert diagnostic == Diagnostic(DiagnosticKind.CAUGHT_UP, round=START, count=3, author="a")


def test_matching_days_cause_no_request() -> None:
    requester = Requester(MORNING)
    for _ in range(30):
        requester.now_ms += 60_000
        assert not requester.receive_heartbeat("a", make_days(MORNING))


def test_days_are_compared_only_if_they_cover_the_same_rounds() -> None:
    requester = Requester([])
    for _ in range(30):
        requester.now_ms += 60_000
        assert not requester.receive_heartbeat("a", make_days(MORNING, at_s=NOON + DAY_SLOT_S))
    # Both cuts include all of yesterday.
    requester.start_search("a", make_days(YESTERDAY, at_s=NOON + DAY_SLOT_S))


def test_searches_each_day_at_one_peer_newest_first() -> None:
    requester = Requester([])
    other = make_days(MORNING, YESTERDAY)
    peers = [f"peer {number}" for number in range(SEARCHES_MAX + 1)]
    for peer in peers:
        assert not requester.receive_heartbeat(peer, other)
    requester.now_ms += AFTER_DELAY_MS
    for peer in peers:
        requester.receive_heartbeat(peer, other)
    assert requester.next_request() == (peers[0], HoursRequest(TODAY))
    assert requester.next_request() == (peers[1], HoursRequest(TODAY - 1))
    assert requester.next_request() is None


def test_delay_restarts_when_a_day_matches_again() -> None:
    requester = Requester(MORNING[:-1])
    assert not requester.receive_heartbeat("a", make_days(MORNING))
    requester.now_ms += CATCHUP_DELAY_MS
    assert not requester.receive_heartbeat("a", make_days(MORNING[:-1]))
    requester.now_ms += CATCHUP_DELAY_MS
    assert not requester.receive_heartbeat("a", make_days(MORNING))


def test_request_waits_while_the_peer_has_another_in_flight() -> None:
    requester = Requester([])
    requester.start_search("a", make_days(MORNING))
    assert requester.catchup.take_request(requester.days, 64, {"a"}, requester.now_ms) is None
    assert requester.catchup.get_deadline_ms() == requester.now_ms + SEARCH_PACE_MS
    assert requester.next_request() == ("a", HoursRequest(TODAY))


def test_reports_omitted_from_a_response_are_requested_again() -> None:
    requester = Requester([])
    other = make_days(MORNING[:6])
    requester.start_search("a", other)
    assert requester.next_request() == ("a", HoursRequest(TODAY))
    requester.catchup.take_hours("a", other.list_hours(TODAY), requester.days, requester.now_ms)
    requester.next_request()
    ids = [id_ for _, id_ in other.list_reports(TODAY * HOURS)]
    requester.catchup.take_hour("a", other.list_reports(TODAY * HOURS), requester.now_ms)
    assert requester.next_request(ids_max=4) == ("a", ReportsRequest(tuple(ids[:4])))
    requester.catchup.take_reports("a", ids[:1], 1, requester.now_ms)
    assert requester.next_request(ids_max=4) == ("a", ReportsRequest(tuple(ids[1:5])))


def test_backs_off_from_a_peer_that_withholds_listed_reports() -> None:
    requester = Requester([])
    byzantine = make_days(MORNING)
    waits = []
    for _ in range(9):
        began_ms = requester.now_ms
        while not requester.receive_heartbeat("a", byzantine):
            requester.now_ms += 30_000
        waits.append(requester.now_ms - began_ms)
        # One request each for the day, one hour and its reports.
        assert len(requester.search("a", byzantine, delivers=False)) == 3
    assert waits[1] <= SEARCH_BACKOFF_MS + AFTER_DELAY_MS
    assert waits[-1] > 50 * SEARCH_BACKOFF_MS
    assert requester.effects.take() == []


def test_successful_search_resets_the_backoff() -> None:
    requester = Requester([])
    other = make_days(MORNING)
    for delivers in (False, False, False, True):
        requester.now_ms += 60 * SEARCH_BACKOFF_MS
        requester.start_search("a", other)
        requester.search("a", other, delivers=delivers)
    more = make_days(MORNING, [MORNING[0] + 15])
    requester.start_search("a", more)
    requester.search("a", more, delivers=False)
    requester.now_ms += 1
    assert not requester.receive_heartbeat("a", more)
    # One search has failed since the reset, so the initial backoff applies.
    requester.now_ms += max(SEARCH_BACKOFF_MS, AFTER_DELAY_MS)
    assert requester.receive_heartbeat("a", more)


@pytest.mark.parametrize("is_peer_fault", [False, True])
def test_failed_request_causes_backoff_only_if_the_peer_is_at_fault(*, is_peer_fault: bool) -> None:
    requester = Requester([])
    other = make_days(MORNING)
    requester.start_search("a", other)
    requester.next_request()
    requester.catchup.take_failure("a", requester.now_ms, is_peer_fault=is_peer_fault)
    assert requester.catchup.get_deadline_ms() is None
    requester.receive_heartbeat("a", other)
    requester.now_ms += SEARCH_BACKOFF_MS - 1
    assert requester.receive_heartbeat("a", other) is not is_peer_fault


def test_removed_member_is_forgotten_after_its_search_ends() -> None:
    requester = Requester([])
    other = make_days(MORNING)
    requester.start_search("a", other)
    requester.catchup.forget_all_but(frozenset())
    assert requester.search("a", other)
    requester.catchup.forget_all_but(frozenset())
    requester.now_ms += AFTER_DELAY_MS
    assert not requester.receive_heartbeat("a", make_days(MORNING, YESTERDAY))
