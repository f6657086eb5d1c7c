"""How one node tracks the other members' presence from their messages and heartbeats."""

from __future__ import annotations

import pytest

from gossip_price.core.heartbeats import Presence
from gossip_price.core.limits import HEARTBEAT_MISSED
from gossip_price.core.reachability import MemberPresence
from gossip_price.core.wire import encode_heard
from gossip_price.proofs.types import Now
from support.protocol.crafted import make_heartbeat
from support.protocol.networks import SampleNetwork, make_network

NETWORK = make_network(4)
#: The added member shifts the indices of some of the original four.
FIVE = NETWORK.follow(start_index=4, members=5)
ME, OTHER, THIRD, FOURTH = NETWORK.document.addresses


class Tracker:
    """A presence tracker whose beats the test advances."""

    def __init__(self) -> None:
        self.presence = Presence()
        self.presence.record_report()
        self._beats = 0

    def beat(self, times: int = 1) -> None:
        for _ in range(times):
            self._beats += 1
            self.presence.count_beat(4, self._beats * 5_000, is_quiet=False)

    def receive_heartbeat(
        self,
        counts: list[int],
        sequence: int,
        *,
        boot: int = 1,
        member: bytes = OTHER,
        network: SampleNetwork = NETWORK,
    ) -> bool:
        """Process a heartbeat in which `member` reports the per-member message counts `counts`."""
        document = network.document
        index = document.index_by_address[member]
        heartbeat = make_heartbeat(
            network, index, boot=boot, sequence=sequence, heard=encode_heard(counts)
        )
        return self.presence.take_heartbeat(heartbeat, document, Now(self._beats, self._beats))

    def describe(self, member: bytes = OTHER, network: SampleNetwork = NETWORK) -> MemberPresence:
        ours = MemberPresence(ME, received=Now(0, 0))
        presences = self.presence.describe(network.document, ours)
        return next(one for one in presences if one.member == member)


@pytest.fixture
def tracker() -> Tracker:
    return Tracker()


def test_unseen_member_is_aged_from_local_startup(tracker: Tracker) -> None:
    tracker.beat(2)
    assert tracker.describe().steady == 2
    assert tracker.describe(ME).unheard[OTHER] == 2


def test_late_member_is_steady_since_its_first_message(tracker: Tracker) -> None:
    """This holds even if the message arrives soon after the local node starts."""
    tracker.beat(2)
    tracker.presence.count_message(OTHER, 0)
    tracker.beat()
    assert tracker.describe().steady == 1
    assert tracker.describe(ME).unheard[OTHER] == 1


@pytest.mark.parametrize("gap", [1, HEARTBEAT_MISSED, HEARTBEAT_MISSED + 1, 100])
def test_steady_age_resets_after_a_long_gap(tracker: Tracker, gap: int) -> None:
    tracker.presence.count_message(OTHER, 0)
    tracker.beat(gap)
    tracker.presence.count_message(OTHER, 0)
    tracker.presence.count_message(OTHER, 0)
    assert tracker.describe().steady == (0 if gap > HEARTBEAT_MISSED else gap)
    assert tracker.describe(ME).unheard[OTHER] == 0
    assert tracker.describe(ME).heard[OTHER] == 3


def test_heartbeat_alone_does_not_increase_the_message_count(tracker: Tracker) -> None:
    """Messages are counted separately, since the author may be known from another epoch."""
    tracker.beat(2)
    assert tracker.receive_heartbeat([0, 0, 0, 0], 1)
    assert tracker.describe(ME).heard[OTHER] == 0
    assert tracker.describe(ME).unheard[OTHER] == 2
    assert tracker.describe().steady == 2
    tracker.presence.count_message(OTHER, 0)
    assert tracker.describe(ME).heard[OTHER] == 1
    assert tracker.describe().steady == 0


@pytest.mark.parametrize(
    ("boot", "sequence", "is_newer"),
    [
        (5_000, 7, False),
        (5_000, 6, False),
        (4_000, 9, False),
        (5_000, 8, True),
        (6_000, 1, True),
        (4_000, 5_001, True),
    ],
    ids=[
        "duplicate",
        "older sequence",
        "earlier boot",
        "newer sequence",
        "later boot",
        "original instance after detecting a duplicate",
    ],
)
def test_only_a_newer_heartbeat_changes_presence(
    tracker: Tracker, boot: int, sequence: int, is_newer: bool
) -> None:
    assert tracker.receive_heartbeat([1, 0, 1, 1], 7, boot=5_000)
    tracker.beat()
    before = tracker.describe()
    changes = tracker.presence.changes
    assert tracker.receive_heartbeat([9, 0, 9, 9], sequence, boot=boot) is is_newer
    assert (tracker.describe() != before) is is_newer
    assert (tracker.presence.changes > changes) is is_newer


def test_boot_in_the_future_is_superseded_only_by_one_that_is_not(tracker: Tracker) -> None:
    skew_ms = NETWORK.document.skew * 1000
    assert tracker.receive_heartbeat([0] * 4, 1, boot=skew_ms + 2)
    assert not tracker.receive_heartbeat([0] * 4, 1, boot=skew_ms + 1)
    assert tracker.receive_heartbeat([0] * 4, 1, boot=skew_ms)


def test_count_age_is_measured_from_its_last_increase(tracker: Tracker) -> None:
    """Beats accumulate across any number of heartbeats that repeat the same count."""
    for sequence, counts in enumerate(([5, 0, 5, 5], [5, 0, 6, 5], [5, 0, 7, 6], [5, 0, 7, 7]), 1):
        tracker.beat(2)
        tracker.receive_heartbeat(counts, sequence)
    assert tracker.describe().unheard == {ME: 6, THIRD: 2, FOURTH: 0}
    tracker.beat()
    assert tracker.describe().unheard == {ME: 6, THIRD: 2, FOURTH: 0}, "no new heartbeat arrived"
    assert tracker.describe().missed == 1


def test_count_ages_survive_a_roster_change(tracker: Tracker) -> None:
    """Members are matched by address, and a new member's count starts at age zero."""
    addresses = FIVE.document.addresses
    (new,) = set(addresses) - set(NETWORK.document.addresses)
    assert addresses[:4] != NETWORK.document.addresses
    tracker.receive_heartbeat([5, 0, 5, 5], 1)
    tracker.beat(2)
    tracker.receive_heartbeat([6, 0, 5, 6], 2)
    tracker.beat(2)
    counts = {ME: 6, OTHER: 0, THIRD: 5, FOURTH: 7, new: 0}
    tracker.receive_heartbeat([counts[address] for address in addresses], 3, network=FIVE)
    assert tracker.describe(network=FIVE).unheard == {ME: 2, THIRD: 4, FOURTH: 0, new: 0}
    tracker.beat(2)
    counts[THIRD] = 6
    tracker.receive_heartbeat([counts[address] for address in addresses], 4, network=FIVE)
    assert tracker.describe(network=FIVE).unheard == {ME: 4, THIRD: 0, FOURTH: 2, new: 2}


def test_forgotten_member_returns_without_history(tracker: Tracker) -> None:
    for member in (OTHER, THIRD):
        tracker.presence.count_message(member, 0)
        tracker.receive_heartbeat([7, 7, 7, 7], 9, member=member)
    tracker.beat(10)
    tracker.presence.forget_all_but(frozenset({ME, THIRD}))
    assert tracker.describe().received is None
    assert tracker.describe(THIRD).received is not None
    assert tracker.describe(ME).heard == {ME: 0, OTHER: 0, THIRD: 1, FOURTH: 0}
    assert tracker.receive_heartbeat([1, 1, 1, 1], 1), (
        "the forgotten sequence number no longer applies"
    )
