"""Repair: nodes request the reports and signatures that gossip lost, at a bounded cost.

Some tests also run without connections, which disables requests, to show that repair is needed.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

import msgspec
import pytest

from gossip_price import crypto
from gossip_price.core import consensus
from gossip_price.core import events as ev
from gossip_price.core.events import DiagnosticKind
from gossip_price.core.limits import (
    HEARTBEAT_MS,
    OPEN_IDS_MAX,
    REPAIR_HEDGE_MS,
    REPORT_REQUEST_DELAY_MS,
    REQUEST_RATE_MAX,
    SYNC_REQUEST_BYTES_MAX,
)
from gossip_price.core.wire import (
    ReportsRequest,
    ReportsResponse,
    decode,
    decode_open,
    decode_sync_response,
    encode_hours,
    encode_open,
    encode_reports,
    encode_sync_request,
)
from gossip_price.network.epochs import EpochChain
from gossip_price.proofs.types import SignedReport
from support.protocol.crafted import (
    carries_proposals,
    carries_votes,
    get_leaders,
    make_heartbeat,
    pack,
)
from support.protocol.networks import START, SampleNetwork, make_network
from support.protocol.world import Node, World

#: Lost proposals and votes in a 3-of-3 network, as (sender, receiver) leader slots.
LOSSES = {
    "first to second": {(0, 1), (2, 1)},
    "first to both": {(0, 1), (0, 2)},
    "second to first": {(1, 0)},
    "second to third": {(1, 2)},
    "second to both": {(1, 0), (1, 2)},
    "each to the next": {(0, 1), (1, 2), (2, 0), (2, 1)},
    "second to both, third to second": {(1, 0), (1, 2), (2, 1)},
    "all to all": {(one, other) for one in range(3) for other in range(3)},
}


def make_trio() -> SampleNetwork:
    """Return a 3-of-3 network whose fallback delay leaves time for repair."""
    return make_network(3, minimum_signers=3, interval=30, fallback_delay=14)


def carries_signatures(data: bytes) -> bool:
    """Return whether a message contains a proposal or a vote."""
    return carries_proposals(data) or carries_votes(data)


def lose(leaders: Sequence[int], losses: set[tuple[int, int]]) -> Callable[[int, int, bytes], bool]:
    """Return a filter that drops proposals and votes between the given leader slots."""
    lost = {(leaders[sender], leaders[receiver]) for sender, receiver in losses}
    return lambda sender, receiver, data: (sender, receiver) in lost and carries_signatures(data)


def count_proofs(node: Node, round_start: int) -> int:
    """Return the number of signatures on a round's proven reports in the node's journal."""
    proven = node.journal.proven.values()
    return sum(
        len(record.signed.signatures)
        for record in proven
        if record.signed.report.round == round_start
    )


def count_signers(node: Node) -> int:
    """Return the highest number of signers that the node has seen for one report."""
    return max(
        (diagnostic.count for diagnostic in node.get_diagnostics(DiagnosticKind.COSIGNED)),
        default=0,
    )


def isolate(world: World) -> None:
    """Make all requests fail. Gossip is not affected."""
    world.connected = lambda requester, responder: False


@pytest.mark.parametrize("lost", LOSSES.values(), ids=LOSSES)
def test_all_members_prove_a_report_despite_lost_signatures(
    lost: set[tuple[int, int]],
) -> None:
    network = make_trio()
    world = World(network)
    world.drops = lose(get_leaders(network, 0), lost)
    world.run_until(START + 29)
    assert [count_proofs(node, START) for node in world.nodes] == [3, 3, 3]
    world.run_until(START + 70)
    assert START in [row.report.round for row in world.get_rows()]
    assert any(node.get_diagnostics(DiagnosticKind.REPAIRED) for node in world.nodes)
    assert not any(node.penalized for node in world.nodes)


@pytest.mark.parametrize("lost", LOSSES.values(), ids=LOSSES)
def test_lost_signatures_prevent_a_proof_without_repair(lost: set[tuple[int, int]]) -> None:
    network = make_trio()
    world = World(network)
    isolate(world)
    world.drops = lose(get_leaders(network, 0), lost)
    world.run_until(START + 29)
    assert min(count_proofs(node, START) for node in world.nodes) < 3


@pytest.mark.parametrize("repairs", [True, False])
def test_repair_stores_a_row_when_no_member_received_all_signatures(
    repairs: bool,
) -> None:
    network = make_trio()
    world = World(network)
    if not repairs:
        isolate(world)
    # No member has all three.
    world.drops = lose(get_leaders(network, 0), LOSSES["second to both, third to second"])
    world.run_until(START + 70)
    assert (START in [row.report.round for row in world.get_rows()]) is repairs


# --- votes for a missing report -----------------------------------------------------------------


def lose_proposal(network: SampleNetwork, world: World) -> tuple[list[int], Node]:
    """Drop the first proposal to the last leader. Return the leader order and that node."""
    leaders = get_leaders(network, 0)
    world.drops = lambda sender, receiver, data: (
        receiver == leaders[-1] and carries_proposals(data) and world.wall_ms < (START + 15) * 1000
    )
    return leaders, world.nodes[leaders[-1]]


def test_missing_proposal_is_requested_from_a_voter_and_signed_in_its_round() -> None:
    network = make_network(4, interval=15)
    world = World(network)
    _, node = lose_proposal(network, world)
    proposed_ms = START * 1000 + 60
    world.run_until_ms(proposed_ms + REPORT_REQUEST_DELAY_MS - 50)
    assert node.sent_requests == []
    world.run_until_ms(proposed_ms + REPORT_REQUEST_DELAY_MS + 200)
    assert len(node.sent_requests) == 1
    assert node.get_diagnostics(DiagnosticKind.SIGNED)
    assert [count_signers(one) for one in world.nodes] == [4] * 4


def test_requests_from_another_voter_when_the_first_does_not_respond() -> None:
    network = make_network(4, interval=15)
    world = World(network)
    _, node = lose_proposal(network, world)
    world.filter_response = lambda responder, requester, data: (
        None if world.nodes[responder].peer_id == node.sent_requests[0][0] else data
    )
    world.run_until_ms(START * 1000 + REPORT_REQUEST_DELAY_MS + REPAIR_HEDGE_MS + 300)
    assert len({peer for peer, _ in node.sent_requests}) == len(node.sent_requests) == 2
    assert node.get_diagnostics(DiagnosticKind.SIGNED)


def test_votes_for_nonexistent_reports_cause_requests_with_backoff() -> None:
    network = make_network(4, interval=15)
    world = World(network)
    for number in range(40):
        world.run_until(START + 15 * number + 1)
        world.send(3, pack(network.vote(network.report(number, price=7), 3)))
    world.run_until(START + 600)
    for node in world.nodes[:3]:
        assert 3 <= len(node.sent_requests) <= 9
        assert not node.penalized


# --- request timing and peer selection ----------------------------------------------------------


@pytest.mark.parametrize("beats_lost", [1, 2, 3])
def test_lost_heartbeats_only_delay_repair(beats_lost: int) -> None:
    network = make_trio()
    world = World(network)
    until_ms = (START + beats_lost * HEARTBEAT_MS // 1000) * 1000
    loses = lose(get_leaders(network, 0), LOSSES["second to both"])
    world.drops = lambda sender, receiver, data: (
        loses(sender, receiver, data)
        or (START * 1000 <= world.wall_ms < until_ms and bool(decode(data).heartbeats))
    )
    world.run_until(START + 29)
    assert [count_proofs(node, START) for node in world.nodes] == [3, 3, 3]
    first = world.nodes[get_leaders(network, 0)[0]]
    assert next(iter(first.journal.proven.values())).last_signed_ms >= until_ms


def test_other_peers_compensate_for_one_members_lost_heartbeats() -> None:
    network = make_trio()
    leaders = get_leaders(network, 0)
    world = World(network)
    # The third member receives no gossip from the second except observations.
    world.drops = lambda sender, receiver, data: (
        (sender, receiver) == (leaders[1], leaders[2]) and not decode(data).observations
    )
    world.run_until(START + 29)
    assert [count_proofs(node, START) for node in world.nodes] == [3, 3, 3]


@pytest.mark.parametrize("repairs", [True, False])
def test_unconnected_members_repair_through_intermediate_peers(repairs: bool) -> None:
    # The topology is a line and gossip loses all signatures, so they travel hop by hop.
    network = make_network(4, minimum_signers=4, interval=120, fallback_delay=59)
    world = World(network)
    world.connected = lambda requester, responder: repairs and abs(requester - responder) == 1
    world.drops = lambda sender, receiver, data: carries_signatures(data)
    world.run_until(START + 119)
    assert [count_proofs(node, START) for node in world.nodes] == [4 if repairs else 0] * 4


@pytest.mark.parametrize("repairs", [True, False])
def test_member_that_was_down_during_the_proposal_still_signs(repairs: bool) -> None:
    network = make_trio()
    absent = get_leaders(network, 0)[2]
    world = World(network)
    if not repairs:
        isolate(world)
    world.run_until(START + 0.055)  # its observation has been sent
    world.kill(absent)
    world.run_until(START + 4)
    world.restart(absent)
    world.run_until(START + 70)
    assert (START in [row.report.round for row in world.get_rows()]) is repairs


def test_member_with_a_lost_volume_fetches_the_report_but_does_not_sign() -> None:
    network = make_network(4, interval=60, fallback_delay=29)
    loser = get_leaders(network, 0)[3]
    world = World(network)
    world.run_until(START + 5)
    world.kill(loser)
    world.restart(loser, lost_volume=True)
    world.run_until(START + 55)
    assert count_proofs(world.nodes[loser], START) == 4
    assert START not in world.nodes[loser].journal.votes


def test_report_arriving_after_its_round_is_merged_but_never_signed() -> None:
    network = make_network(4, interval=15)
    late = get_leaders(network, 0)[3]
    world = World(network)
    alone = True
    world.connected = lambda requester, responder: not alone
    world.drops = lambda sender, receiver, data: alone and late in (sender, receiver)
    world.run_until(START + 22)  # the round and the skew are over
    alone = False
    world.run_until(START + 32)
    assert count_proofs(world.nodes[late], START) == 3
    assert START not in world.nodes[late].journal.votes


def test_no_requests_without_message_loss() -> None:
    world = World(make_network(7), latency_ms=150)
    world.run_rounds(4)
    assert len(world.get_rows()) == 4
    assert [len(node.sent_requests) for node in world.nodes] == [0] * 7


def test_no_request_if_gossip_arrives_shortly_after_the_heartbeat() -> None:
    network = make_network(4, interval=15)
    world = World(network, alive=[0], price=lambda member, unix_s: None)
    for number in range(10):
        signed = network.signed(number, members=(1,))
        open_ = encode_open([(network.compute_id(signed.report), 0b10)])
        beat = make_heartbeat(network, 1, boot=2**50, sequence=number + 1, open_=open_)
        world.run_until(network.round(number) + 8)
        world.send(1, pack(beat))
        world.run_until(network.round(number) + 8.4)
        world.send(1, pack(signed))
    world.run_until(network.round(10))
    assert world.nodes[0].sent_requests == []


def test_requests_resume_when_peers_become_reachable() -> None:
    network = make_network(3, minimum_signers=3, interval=180, fallback_delay=89)
    leaders = get_leaders(network, 0)
    world = World(network)
    world.drops = lose(leaders, LOSSES["all to all"])
    isolate(world)
    world.run_until(START + 60)
    world.connected = lambda requester, responder: True
    world.run_until(START + 70)
    # Every member except the proposer has repaired the report.
    for member in leaders:
        assert world.nodes[member].get_diagnostics(DiagnosticKind.REPAIRED) or member == leaders[0]


def test_each_member_requests_missing_data_about_once() -> None:
    network = make_network(10, interval=60, fallback_delay=29)
    world = World(network)
    # Worst case: gossip loses every proposal and vote.
    world.drops = lambda sender, receiver, data: carries_signatures(data)
    world.run_until(START + 59)
    assert [count_proofs(node, START) for node in world.nodes] == [10] * 10
    for node in world.nodes:
        # Signatures appear gradually, but one response can deliver several.
        assert len(node.sent_requests) <= 12


def test_each_report_is_published_at_most_once_per_member() -> None:
    network = make_network(5, interval=30)
    world = World(network)
    sent = [0]

    def drops(sender: int, receiver: int, data: bytes) -> bool:
        sent[0] += 1
        return sent[0] % 3 == 0

    world.drops = drops
    world.run_rounds(4, spare_s=30)
    assert len(world.get_rows()) == 4
    assert max(world.count_publications().values()) <= 5
    assert any(node.get_diagnostics(DiagnosticKind.REPAIRED) for node in world.nodes)


def send_request(world: World, node: Node, *ids: bytes) -> tuple[SignedReport, ...]:
    """Send the node a request for these reports and return the reports in its response."""
    request = ev.RequestReceived("peer", 1, encode_sync_request(ReportsRequest(ids)))
    outward = node.stepper.take([request], world.now(node))
    (data,) = [effect.data for effect in outward if isinstance(effect, ev.SendResponse)]
    found = decode_sync_response(data)
    assert isinstance(found, ReportsResponse)
    return found.reports


def test_closing_node_responds_but_sends_no_requests() -> None:
    network = make_trio()
    leaders = get_leaders(network, 0)
    world = World(network)
    world.drops = lose(leaders, LOSSES["second to both, third to second"])
    world.run_until(START + 0.9)
    world.close(leaders[1])
    world.run_until(START + 5)
    leaver = world.nodes[leaders[1]]
    assert leaver.sent_requests == []
    (vote,) = leaver.journal.votes.values()
    assert len(send_request(world, leaver, vote.id)) == 1


def test_response_includes_observations_until_the_report_settles() -> None:
    network = make_network(4, interval=600)
    world = World(network)
    world.run_until(START + 5)
    node = world.nodes[0]
    (vote,) = node.journal.votes.values()
    (signed,) = send_request(world, node, vote.id, bytes(32))
    assert (len(signed.signatures), len(signed.observations)) == (4, 4)
    world.run_until(START + 60)
    (signed,) = send_request(world, node, vote.id)
    assert (len(signed.signatures), len(signed.observations)) == (4, 0)


# --- heartbeat frequency ------------------------------------------------------------------------


def count_beats(world: World, begin_s: float, end_s: float) -> list[int]:
    """Run until `end_s` and return each running member's heartbeat count since `begin_s`."""
    counts = []
    world.run_until(begin_s)
    before = [len(node.published) for node in world.nodes]
    world.run_until(end_s)
    for node, first in zip(world.nodes, before, strict=True):
        if node.alive:
            counts.append(sum(len(decode(data).heartbeats) for data in node.published[first:]))
    return counts


def test_heartbeats_slow_down_after_announcing_a_fully_signed_report() -> None:
    world = World(make_network(4, interval=600))
    assert count_beats(world, START + 601, START + 611) == [1] * 4
    assert sum(count_beats(world, START + 611, START + 631)) <= 4


def test_removed_members_heartbeats_trigger_no_readvertising() -> None:
    """A removed member may no longer receive gossip, so it is expected to lack new reports."""
    network = make_network(4, interval=600)
    following = network.follow(start_index=2, members=3)
    (removed,) = (
        index
        for index, address in enumerate(network.document.addresses)
        if address not in following.document.index_by_address
    )
    world = World(network, chain=EpochChain([network.document, following.document]))
    begin_s = following.document.start + 11
    world.run_until(begin_s)
    world.kill(removed)
    before = [len(node.published) for node in world.nodes]
    for number in range(20):
        beat = make_heartbeat(network, removed, sequence=number + 1, boot=2**50)
        world.send(removed, pack(beat))
        world.run_until(begin_s + number / 2)
    sent = [len(node.published) - first for node, first in zip(world.nodes, before, strict=True)]
    assert sum(sent) <= 2
    for node in world.nodes:
        if node.index != removed:
            assert not node.get_diagnostics(DiagnosticKind.IGNORED)


def test_heartbeats_stay_frequent_while_a_signature_is_missing() -> None:
    network = make_network(4, interval=600)
    last = get_leaders(network, 1)[3]
    world = World(network, alive=[index for index in range(4) if index != last])
    assert min(count_beats(world, START + 611, START + 629)) >= 3


@pytest.mark.parametrize(("listed", "is_sent"), [(OPEN_IDS_MAX - 1, True), (OPEN_IDS_MAX, False)])
def test_omitted_report_is_readvertised_unless_the_list_is_full(listed: int, is_sent: bool) -> None:
    network = make_network(4, interval=600)
    world = World(network, start_s=START - 40)
    world.run_until(START + 11)
    world.nodes[0].published.clear()
    open_ = encode_open([(number.to_bytes(32, "big"), 1) for number in range(listed)])
    world.send(3, pack(make_heartbeat(network, 3, boot=2**50, open_=open_)))
    world.run_until(START + 17)
    assert bool(world.nodes[0].published) is is_sent


def test_peer_claiming_to_lack_everything_cannot_exceed_the_heartbeat_rate() -> None:
    network = make_network(4, interval=600)
    byzantine = get_leaders(network, 0)[3]
    world = World(network)
    world.run_until(START + 611)
    before = [len(node.published) for node in world.nodes]
    for number in range(40):
        beat = make_heartbeat(network, byzantine, boot=2**50, sequence=number + 1)
        world.send(byzantine, pack(beat))
        world.run_until(START + 611 + number / 2)
    sent = [
        sum(len(decode(data).heartbeats) for data in node.published[first:])
        for node, first in zip(world.nodes, before, strict=True)
        if node.index != byzantine
    ]
    assert min(sent) >= 2
    assert max(sent) <= 20_000 // HEARTBEAT_MS


@pytest.mark.parametrize("loses_all", [False, True])
def test_returning_member_gets_all_signatures_before_the_report_settles(*, loses_all: bool) -> None:
    """The peers are quiet by then. The member's heartbeat shows the gap, so they readvertise."""
    network = make_network(4, interval=600)
    last = get_leaders(network, 0)[3]
    world = World(network)
    cut = True
    # The member receives only the proposal, which it signs.
    world.drops = lambda sender, receiver, data: (
        cut and receiver == last and not carries_proposals(data)
    )
    world.run_until(START + 14)
    assert [count_signers(node) for node in world.nodes if node.index != last] == [4] * 3
    assert count_signers(world.nodes[last]) == 2
    cut = False
    if loses_all:
        world.kill(last)
        world.restart(last)
    world.run_until(START + 28)
    assert count_signers(world.nodes[last]) == 4


def test_heartbeat_lists_the_newest_open_reports_when_over_the_limit(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(consensus, "OPEN_IDS_MAX", 2)
    network = make_network(4, interval=5)
    world = World(network)
    world.run_until(START + 60)
    node = world.nodes[0]
    beats = [beat for data in node.published for beat in decode(data).heartbeats]
    votes = {vote.id: vote.round for vote in node.journal.votes.values()}
    rounds = [votes[id_] for id_ in decode_open(beats[-1].open)]
    earlier = [start for start in votes.values() if (start + 1) * 1000 < beats[-1].clock_ms]
    assert rounds == sorted(earlier, reverse=True)[:2]


# --- Byzantine peers ----------------------------------------------------------------------------


def advertise(network: SampleNetwork, byzantine: int, sequence: int, ids: Sequence[bytes]) -> bytes:
    """Return a heartbeat from `byzantine` that advertises `ids` as signed by all members."""
    all_bits = (1 << len(network.signing_secrets)) - 1
    open_ = encode_open((id_, all_bits) for id_ in ids)
    return pack(make_heartbeat(network, byzantine, boot=2**50, sequence=sequence, open_=open_))


def make_ids(number: int) -> list[bytes]:
    return [crypto.keccak256(f"{number} {place}".encode()) for place in range(OPEN_IDS_MAX)]


@pytest.mark.slow
def test_backs_off_from_a_peer_that_advertises_nonexistent_reports() -> None:
    network = make_network(4, interval=600)
    byzantine = get_leaders(network, 0)[3]
    world = World(network)
    world.run_until(START)
    for second in range(600):
        world.send(byzantine, advertise(network, byzantine, second + 1, make_ids(second)))
        world.run_until(START + second + 1)
    victim = next(node for node in world.nodes if node.index != byzantine)
    requests = [peer for peer, _ in victim.sent_requests if peer == world.nodes[byzantine].peer_id]
    # The peer advertises every second, but requests are 5, 10, 20, ... 300 s apart.
    assert 4 <= len(requests) <= 9
    assert all(len(data) <= SYNC_REQUEST_BYTES_MAX for _, data in victim.sent_requests)
    assert not victim.penalized


def test_unresponsive_peer_does_not_block_repair_from_another() -> None:
    network = make_trio()
    leaders = get_leaders(network, 0)
    byzantine = leaders[1]
    world = World(network)
    world.drops = lose(leaders, {(0, 2), (1, 2)})
    world.filter_response = lambda responder, requester, data: (
        None if responder == byzantine else data
    )
    world.run_until(START + 29)
    assert [count_proofs(world.nodes[member], START) for member in leaders] == [3, 3, 3]
    reasons = world.nodes[leaders[2]].get_reasons(DiagnosticKind.UNANSWERED)
    assert set(reasons) <= {"timeout"}


def read_reports(data: bytes) -> tuple[SignedReport, ...]:
    found = decode_sync_response(data)
    assert isinstance(found, ReportsResponse)
    return found.reports


def respond_forged(network: SampleNetwork, data: bytes) -> bytes:
    """Return the requested report with its first signature repeated under every signer's index."""
    (signed,) = read_reports(data)
    first, *others = signed.signatures
    forged = [msgspec.structs.replace(first, member=other.member) for other in others]
    return encode_reports([msgspec.structs.replace(signed, signatures=(first, *forged))])


INVALID_RESPONSES: dict[str, tuple[Callable[[SampleNetwork, bytes], bytes], str]] = {
    "garbage": (lambda network, data: b"\xc1 garbage", "malformed"),
    "gossip envelope": (lambda network, data: pack(), "malformed"),
    "wrong response type": (
        lambda network, data: encode_hours([bytes(32)] * 24),
        "unasked",
    ),
    "unrequested report": (
        lambda network, data: encode_reports([network.signed(3)]),
        "unasked",
    ),
    "duplicate report": (
        lambda network, data: encode_reports([*read_reports(data)] * 2),
        "unasked",
    ),
    "forged signature": (respond_forged, "bad_signature"),
}


@pytest.mark.parametrize(("respond", "reason"), INVALID_RESPONSES.values(), ids=INVALID_RESPONSES)
def test_provably_invalid_response_is_penalized(
    respond: Callable[[SampleNetwork, bytes], bytes], reason: str
) -> None:
    network = make_trio()
    leaders = get_leaders(network, 0)
    world = World(network)
    world.drops = lose(leaders, {(0, 2), (1, 2)})
    byzantine = world.nodes[leaders[1]]
    world.connected = lambda requester, responder: responder == byzantine.index
    world.filter_response = lambda responder, requester, data: respond(network, data)
    world.run_until(START + 12)
    victim = world.nodes[leaders[2]]
    assert victim.penalized[0] == (byzantine.peer_id, reason)
    assert not any(node.penalized for node in world.nodes if node is not victim)


def test_oversized_response_is_penalized() -> None:
    network = make_trio()
    leaders = get_leaders(network, 0)
    world = World(network)
    world.drops = lose(leaders, {(0, 2), (1, 2)})
    victim = world.nodes[leaders[2]]
    world.filter_response = lambda responder, requester, data: world.give(
        requester, ev.RequestFailed(world.nodes[responder].peer_id, "too_large")
    )
    world.run_until(START + 12)
    (peer, _), *_ = victim.sent_requests
    assert victim.penalized[0] == (peer, "too_large")


def test_ignores_an_unsolicited_response() -> None:
    network = make_network(4)
    world = World(network, alive=[0])
    world.run_until(START + 1)
    world.give(0, ev.ResponseReceived(world.nodes[1].peer_id, encode_reports([network.signed()])))
    world.give(0, ev.RequestFailed(world.nodes[1].peer_id, "too_large"))
    world.run_until(START + 2)
    assert not world.nodes[0].penalized
    assert not world.nodes[0].journal.proven


def test_requests_are_rate_limited_per_peer() -> None:
    network = make_network(4)
    world = World(network)
    world.run_until(START + 2)
    node = world.nodes[0]
    request = encode_sync_request(ReportsRequest((bytes(32),)))

    def count(peer: str) -> int:
        events = [ev.RequestReceived(peer, token, request) for token in range(REQUEST_RATE_MAX + 5)]
        outward = node.stepper.take(events, world.now(node))
        responses = [effect for effect in outward if isinstance(effect, ev.SendResponse)]
        assert len(responses) == len(events)
        return sum(bool(effect.data) for effect in responses)

    assert count("one") == REQUEST_RATE_MAX
    assert count("one") == 0
    assert count("another") == REQUEST_RATE_MAX
    world.run_until(START + 3)
    assert count("one") == REQUEST_RATE_MAX


@pytest.mark.parametrize("data", [b"", b"\xc1", pack(), bytes(SYNC_REQUEST_BYTES_MAX + 1)])
def test_malformed_request_is_refused_and_penalized(data: bytes) -> None:
    world = World(make_network(4))
    world.run_until(START + 2)
    node = world.nodes[0]
    outward = node.stepper.take([ev.RequestReceived("peer", 7, data)], world.now(node))
    assert ev.SendResponse(7, b"") in outward
    assert [effect.author for effect in outward if isinstance(effect, ev.Penalize)] == ["peer"]


@pytest.mark.parametrize("open_", [b"x", bytes(33), b"i" * 32 + b"\1\0", (b"i" * 32 + b"\1\1") * 2])
def test_heartbeat_with_malformed_open_ids_is_penalized(open_: bytes) -> None:
    network = make_network(4)
    world = World(network, alive=[0])
    world.run_until(START + 1)
    world.send(2, pack(make_heartbeat(network, 2, open_=open_)))
    world.run_until(START + 2)
    assert world.nodes[0].penalized == [(world.nodes[2].peer_id, "malformed")]
