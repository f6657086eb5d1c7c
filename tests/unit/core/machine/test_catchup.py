"""A node fetches older proven reports from its peers, never from the database.

Most tests start with journals that contain a full day of reports. These tests cover the day hashes,
so the inquiries of `test_missed_rounds.py`, which would fetch the reports first, are switched off.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable

import msgspec
import pytest

from gossip_price.core import events as ev
from gossip_price.core.days import compute_day_hash, compute_hour_hash
from gossip_price.core.events import DiagnosticKind
from gossip_price.core.limits import CATCHUP_DELAY_MS, HOUR_REPORTS_MAX, SYNC_REQUEST_BYTES_MAX
from gossip_price.core.sync.missed_rounds import MissedRounds
from gossip_price.core.wire import (
    Days,
    HourRequest,
    HourResponse,
    HoursRequest,
    HoursResponse,
    ReportsRequest,
    ReportsResponse,
    SyncRequest,
    decode,
    decode_days,
    decode_open,
    decode_sync_request,
    decode_sync_response,
    encode_days,
    encode_hour,
    encode_hours,
    encode_reports,
    encode_sync_request,
)
from gossip_price.crypto import keccak256
from gossip_price.network.document import DAY_S
from gossip_price.network.epochs import EpochChain
from gossip_price.proofs.types import SignedReport
from support.protocol.crafted import make_heartbeat, pack
from support.protocol.networks import START, SampleNetwork, make_network
from support.protocol.prior_history import (
    NEXT_DAY,
    get_proven_signers,
    make_history,
    preload_journal,
    start_with_history,
)
from support.protocol.world import Node, World

YESTERDAY = NEXT_DAY // DAY_S - 1


@pytest.fixture(autouse=True)
def _without_inquiries(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(MissedRounds, "get_deadline_ms", lambda _self: None)


def get_newest_days(node: Node) -> bytes:
    beats = [beat for data in node.published for beat in decode(data).heartbeats]
    return beats[-1].days


def count_requests(node: Node) -> tuple[int, int]:
    """Return a node's number of day and hour requests, and the number of ids it requested."""
    requests = [decode_sync_request(data) for _, data in node.sent_requests]
    ids = sum(len(one.ids) for one in requests if isinstance(one, ReportsRequest))
    return sum(not isinstance(one, ReportsRequest) for one in requests), ids


def assert_agreed(world: World, indices: Iterable[int]) -> None:
    first, *others = (get_proven_signers(world, index).keys() for index in indices)
    for other in others:
        assert other == first


def test_node_catches_up_and_journals_a_missed_day() -> None:
    network = make_network(4, interval=600)
    past = list(make_history(network, range(144)).values())
    world = start_with_history(network, {0: past, 1: past, 2: past, 3: []})
    world.run_until(NEXT_DAY + 150)
    assert_agreed(world, range(4))
    assert len(get_proven_signers(world, 3)) >= 144
    assert (
        sum(
            diagnostic.count
            for diagnostic in world.nodes[3].get_diagnostics(DiagnosticKind.CAUGHT_UP)
        )
        >= 144
    )
    # One request for the day, one for each of its hours, and all 144 report ids.
    assert count_requests(world.nodes[3]) == (25, 144)
    # Catch-up only pulls, so up-to-date nodes request no reports.
    assert [count_requests(world.nodes[index])[1] for index in range(3)] == [0, 0, 0]
    assert not any(node.penalized for node in world.nodes)


def test_caught_up_reports_have_prices_and_signatures_but_no_observations() -> None:
    network = make_network(4, interval=600, pairs=("BTC-USD", "ETH-USD"))
    past = list(make_history(network, range(144), (0, 1, 2, 3)).values())
    world = start_with_history(network, {0: past, 3: []})
    world.run_until(NEXT_DAY + 150)
    given = {
        record.signed.report: record.signed for record in world.nodes[3].journal.proven.values()
    }
    for signed in past:
        assert given[signed.report] == msgspec.structs.replace(signed, observations=())


def test_caught_up_reports_are_not_listed_as_open() -> None:
    network = make_network(4, interval=600)
    past = list(make_history(network, range(3)).values())
    world = start_with_history(network, {0: past, 3: []})
    node = world.nodes[3]
    for second in range(0, 150, 10):
        world.run_until(NEXT_DAY + second)
        world.notify_store_up(3, bytes([second + 1]) * 32)  # Triggers a heartbeat.
    assert len(node.journal.proven) == 3
    beats = [beat for data in node.published for beat in decode(data).heartbeats]
    assert not any(decode_open(beat.open) for beat in beats)


@pytest.mark.slow
def test_recovers_a_lost_volume_spanning_several_days_and_epochs() -> None:
    network = make_network(4, interval=1200)
    following = network.follow(start_index=100, members=5)
    past = [
        *make_history(network, range(100)).values(),
        *make_history(following, range(60), (0, 1, 2, 3)).values(),
    ]
    start_s = following.document.start + 60 * 1200 + 3_600
    chain = EpochChain([network.document, following.document])
    world = World(following, start_s=start_s, alive=[], chain=chain)
    for index in range(4):
        preload_journal(world, index, past)
        world.begin(index)
    world.run_until(start_s + 10)
    world.kill(3)
    world.restart(3, lost_volume=True)
    world.run_until(start_s + 400)
    assert get_proven_signers(world, 3).keys() >= get_proven_signers(world, 0).keys()
    assert len(get_proven_signers(world, 3)) >= 160


def test_restart_requests_nothing_that_is_in_the_journal() -> None:
    network = make_network(4, interval=600)
    past = list(make_history(network, range(144)).values())
    world = start_with_history(network, dict.fromkeys(range(4), past))
    world.run_until(NEXT_DAY + 20)
    days = {get_newest_days(node) for node in world.nodes}
    assert len(days) == 1
    assert YESTERDAY in decode_days(days.pop()).hashes
    world.kill(0)
    world.restart(0)
    world.run_until(NEXT_DAY + 400)
    assert [count_requests(node)[0] for node in world.nodes] == [0] * 4


def test_different_signers_of_the_same_reports_cause_no_request() -> None:
    network = make_network(4, interval=600)
    one = list(make_history(network, range(144)).values())
    other = list(make_history(network, range(144), (0, 1, 2, 3)).values())
    world = start_with_history(network, {0: one, 1: other})
    world.run_until(NEXT_DAY + 400)
    assert [count_requests(node) for node in world.nodes[:2]] == [(0, 0)] * 2


def test_old_reports_are_served_from_the_journal() -> None:
    network = make_network(4, interval=600)
    past = list(make_history(network, range(144)).values())
    world = start_with_history(network, {0: past, 1: [], 2: past})
    world.run_until(NEXT_DAY + 150)
    assert_agreed(world, range(3))
    assert len(world.nodes[0].stepper.machine._reports) < 20


@pytest.mark.slow
def test_caught_up_reports_that_are_already_stored_are_not_rewritten() -> None:
    network = make_network(4, interval=600)
    past = list(make_history(network, range(144)).values())
    world = World(
        network, start_s=NEXT_DAY, alive=[], journal_age_s=10 * DAY_S, price=lambda *_: None
    )
    world.table.rows.update({row.id: row for signed in past for row in network.rows(signed)})
    start_with_history(network, {0: past, 3: []}, world=world)
    world.run_until(NEXT_DAY + 150)
    assert_agreed(world, (0, 3))
    world.run_until(NEXT_DAY + DAY_S)
    assert world.server.writers == []
    assert world.nodes[3].stepper.machine.unstored == 0


@pytest.mark.slow
@pytest.mark.parametrize("common", [0, 100])
def test_both_sides_of_a_partition_converge(common: int) -> None:
    # Each half has proven rounds that the other half lacks.
    network = make_network(6, interval=600)
    both = list(make_history(network, range(common), (0, 1, 2, 3)).values())
    one = list(make_history(network, range(common, 144, 2), (0, 1, 2, 3)).values())
    other = list(make_history(network, range(common + 1, 144, 2), (3, 4, 5, 0)).values())
    world = start_with_history(
        network,
        {**dict.fromkeys(range(3), both + one), **dict.fromkeys(range(3, 6), both + other)},
    )
    world.run_until(NEXT_DAY + 400)
    assert_agreed(world, range(6))
    assert len({get_newest_days(node) for node in world.nodes}) == 1
    assert not any(node.penalized for node in world.nodes)


@pytest.mark.slow
def test_healthy_network_has_matching_days_and_sends_no_requests() -> None:
    network = make_network(4, interval=15)
    world = World(network)
    world.run_until(START + 1_300)
    days = {get_newest_days(node) for node in world.nodes}
    assert len(days) == 1
    assert START // DAY_S in decode_days(days.pop()).hashes
    assert [node.sent_requests for node in world.nodes] == [[]] * 4


@pytest.mark.slow
def test_clock_skew_causes_no_catchup_requests() -> None:
    network = make_network(4, interval=15)
    world = World(network, clock_errors_ms=[-2_400, 2_400, 0, 1_000])
    world.run_until(START + 1_300)
    assert [count_requests(node)[0] for node in world.nodes] == [0] * 4


def test_closing_node_starts_no_search() -> None:
    network = make_network(4, interval=600)
    past = list(make_history(network, range(144)).values())
    world = start_with_history(network, {0: past, 1: []})
    world.run_until(NEXT_DAY + 20)
    world.close(1)
    world.run_until(NEXT_DAY + 120)
    assert world.nodes[1].sent_requests == []


# --- Byzantine peers ----------------------------------------------------------------------------


class ByzantinePeer:
    """Member 3, whose signed heartbeats claim that it has the reports `ids` for yesterday."""

    def __init__(self, network: SampleNetwork, ids: Iterable[bytes]) -> None:
        self.network = network
        first = YESTERDAY * 24
        self.hours: dict[int, list[tuple[int, bytes]]] = {first + hour: [] for hour in range(24)}
        for number, id_ in enumerate(ids):
            hour = first + number % 24
            self.hours[hour].append((hour * 3_600, id_))
        self.hashes = [compute_hour_hash(sorted(found)) for found in self.hours.values()]
        self.responses = 0

    def beat(self, world: World, cut: int, sequence: int) -> None:
        days = encode_days(Days(cut, {YESTERDAY: compute_day_hash(self.hashes)}))
        beat = make_heartbeat(self.network, 3, boot=2**50, sequence=sequence, days=days)
        world.send(3, pack(beat), [0])

    def respond(self, request: SyncRequest) -> bytes:
        """Respond with consistent hashes and id lists, but never with a report."""
        match request:
            case HoursRequest():
                return encode_hours(self.hashes)
            case HourRequest(hour):
                return encode_hour(sorted(self.hours.get(hour, ())))
        return encode_reports([])


def make_fakes(count: int) -> list[bytes]:
    return [keccak256(b"fake %d" % number) for number in range(count)]


def run_byzantine(
    byzantine: ByzantinePeer,
    respond: Callable[[ByzantinePeer, SyncRequest], bytes] = ByzantinePeer.respond,
    *,
    seconds: int = 80,
) -> tuple[World, Node]:
    """Run the Byzantine peer against member 0, and return the world and that member."""
    past = list(make_history(byzantine.network, range(144)).values())
    world = start_with_history(byzantine.network, {0: past, 3: []})
    world.gossip_handlers[3] = lambda author, data: None

    def send_request(node: object, effect: ev.SendRequest) -> None:
        byzantine.responses += 1
        world.give(
            0,
            ev.ResponseReceived(effect.peer, respond(byzantine, decode_sync_request(effect.data))),
            10,
        )

    world.streams.ask = send_request  # type: ignore[method-assign]  # there is only one peer
    for second in range(0, seconds, 5):
        byzantine.beat(world, (NEXT_DAY + second - 700) // 300 * 300, second + 1)
        world.run_until(NEXT_DAY + second + 5)
    assert byzantine.responses > 0
    return world, world.nodes[0]


def respond_forged(byzantine: ByzantinePeer, request: SyncRequest) -> bytes:
    """Respond normally, except with a report that repeats one signature under every index."""
    if not isinstance(request, ReportsRequest):
        return byzantine.respond(request)
    return encode_reports([forge(byzantine.network)])


def forge(network: SampleNetwork) -> SignedReport:
    signed = network.signed(3, 5, (3,))
    (own,) = signed.signatures
    forged = tuple(msgspec.structs.replace(own, member=member) for member in range(4))
    return msgspec.structs.replace(signed, signatures=forged)


def respond_unrequested(byzantine: ByzantinePeer, request: SyncRequest) -> bytes:
    if not isinstance(request, ReportsRequest):
        return byzantine.respond(request)
    return encode_reports([byzantine.network.signed(4, 6)])


INVALID_RESPONSES: dict[str, tuple[Callable[[ByzantinePeer, SyncRequest], bytes], str]] = {
    "garbage": (lambda byzantine, request: b"\xc1 garbage", "malformed"),
    "wrong response type": (lambda byzantine, request: encode_reports([]), "unasked"),
    "unrequested reports": (respond_unrequested, "unasked"),
    "forged signatures": (respond_forged, "bad_signature"),
}


@pytest.mark.parametrize(("respond", "reason"), INVALID_RESPONSES.values(), ids=INVALID_RESPONSES)
def test_provably_invalid_response_is_penalized(
    respond: Callable[[ByzantinePeer, SyncRequest], bytes], reason: str
) -> None:
    network = make_network(4, interval=600)
    byzantine = ByzantinePeer(network, [network.compute_id(network.report(3, 5))])
    world, victim = run_byzantine(byzantine, respond)
    assert (world.nodes[3].peer_id, reason) in victim.penalized
    assert {peer for peer, _ in victim.penalized} == {world.nodes[3].peer_id}


@pytest.mark.slow
def test_day_of_nonexistent_reports_causes_few_requests() -> None:
    byzantine = ByzantinePeer(make_network(4, interval=600), make_fakes(24 * HOUR_REPORTS_MAX))
    _, victim = run_byzantine(byzantine, seconds=2_400)
    lists, ids = count_requests(victim)
    # Each search ends at the first empty response and is retried after 1, 2, 4, ... minutes.
    assert lists <= 2 * 7
    assert ids <= 64 * 7
    assert all(len(data) <= SYNC_REQUEST_BYTES_MAX for _, data in victim.sent_requests)
    assert not victim.penalized


def test_hashes_that_change_with_each_response_cause_few_requests() -> None:
    changing = [0]

    def respond(byzantine: ByzantinePeer, request: SyncRequest) -> bytes:
        changing[0] += 1
        if isinstance(request, HoursRequest):
            return encode_hours([keccak256(b"%d %d" % (changing[0], n)) for n in range(24)])
        return encode_hour([])

    _, victim = run_byzantine(
        ByzantinePeer(make_network(4, interval=600), make_fakes(9)), respond, seconds=2_400
    )
    assert sum(count_requests(victim)) <= 25 * 7
    assert not victim.penalized


def test_unresponsive_peer_does_not_block_catchup_from_another() -> None:
    network = make_network(4, interval=600)
    past = list(make_history(network, range(144)).values())
    world = start_with_history(network, {0: past, 1: past, 3: []})
    silent = world.nodes[1].peer_id
    world.filter_response = lambda responder, requester, data: None if responder == 1 else data
    world.run_until(NEXT_DAY + 200)
    assert get_proven_signers(world, 3).keys() >= get_proven_signers(world, 0).keys()
    assert sum(peer == silent for peer, _ in world.nodes[3].sent_requests) <= 4


def test_request_for_unknown_data_gets_an_empty_response() -> None:
    network = make_network(4, interval=600)
    world = start_with_history(network, {0: list(make_history(network, range(144)).values())})
    world.run_until(NEXT_DAY + 10)
    node = world.nodes[0]

    def send_request(request: SyncRequest) -> object:
        outward = node.stepper.take(
            [ev.RequestReceived("peer", 1, encode_sync_request(request))], world.now(node)
        )
        return next(
            decode_sync_response(one.data) for one in outward if isinstance(one, ev.SendResponse)
        )

    assert send_request(HoursRequest(2**53 - 1)) == HoursResponse((keccak256(b""),) * 24)
    assert send_request(HourRequest(2**53 - 1)) == HourResponse(())
    assert send_request(ReportsRequest((bytes(32),))) == ReportsResponse(())
    found = send_request(HourRequest(YESTERDAY * 24))
    assert isinstance(found, HourResponse)
    assert [round_ for round_, _ in found.reports] == [START + 600 * at for at in range(6)]


def test_search_starts_only_after_the_catchup_delay() -> None:
    network = make_network(4, interval=600)
    past = list(make_history(network, range(144)).values())
    world = start_with_history(network, {0: past, 1: []})
    world.run_until_ms(NEXT_DAY * 1000 + CATCHUP_DELAY_MS)
    assert world.nodes[1].sent_requests == []
    world.run_until_ms(NEXT_DAY * 1000 + 3 * CATCHUP_DELAY_MS)
    assert world.nodes[1].sent_requests
