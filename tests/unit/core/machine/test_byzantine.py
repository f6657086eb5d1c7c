"""Byzantine members can delay a round but cannot break safety, and equivocation leaves proof."""

from __future__ import annotations

from collections.abc import Iterable

import pytest

from gossip_price import crypto
from gossip_price.core import events as ev
from gossip_price.core.events import DiagnosticKind
from gossip_price.core.limits import (
    AUTHOR_RATE_MAX,
    HEARTBEAT_MISSED,
    HEARTBEAT_QUIET_MS,
    VOTES_KEPT,
)
from gossip_price.core.observations import compute_report
from gossip_price.network.epochs import EpochChain
from gossip_price.proofs.types import SignedReport, Vote
from support.protocol.crafted import (
    carries_proposals,
    carries_votes,
    get_leaders,
    make_heartbeat,
    pack,
)
from support.protocol.networks import START, SampleNetwork, make_network
from support.protocol.world import PRICE, STORE, Node, World


def honest_price(member: int, unix_s: int = START) -> int:
    """Give each member a slightly different price, so the median depends on the observers."""
    return PRICE + 1_000 * member


def propose(
    network: SampleNetwork, byzantine: int, observers: Iterable[int], own: int
) -> SignedReport:
    """Return a Byzantine member's proposal from honest `observers` and its price `own`."""
    seen = [network.observation(member, price=honest_price(member)) for member in observers]
    seen.append(network.observation(byzantine, price=own))
    outcome = compute_report(network.document, START, seen)
    assert outcome is not None
    signatures = (network.sign(outcome.report, byzantine),)
    return SignedReport(outcome.report, outcome.prices, signatures, tuple(seen))


def get_signed_ids(node: Node, round_start: int) -> set[bytes]:
    return {vote.id for vote in node.past_votes if vote.round == round_start}


@pytest.mark.parametrize("members", [4, 7])
def test_equivocating_leader_gets_at_most_one_report_proven(members: int) -> None:
    network = make_network(members)
    byzantine, *honest = get_leaders(network, 0)
    world = World(network, alive=honest, price=honest_price)
    one = pack(propose(network, byzantine, honest, PRICE))
    other = pack(propose(network, byzantine, honest[1:], PRICE))
    world.run_until(START + 1)
    world.drops = lambda sender, receiver, data: (
        sender == byzantine and (receiver in honest[: len(honest) // 2]) is (data == other)
    )
    world.send(byzantine, one)
    world.send(byzantine, other)
    world.run_until(START + 60)
    for index in honest:
        assert len(get_signed_ids(world.nodes[index], START)) == 1
        evidence = world.nodes[index].get_diagnostics(DiagnosticKind.EQUIVOCATION)
        assert [diagnostic.member for diagnostic in evidence] == [
            network.document.addresses[byzantine]
        ]
        assert world.nodes[index].penalized == []
    rows = [row for row in world.get_rows() if row.report.round == START]
    assert len(rows) <= 1
    # The next round succeeds without the Byzantine member.
    assert network.round(1) in {row.report.round for row in world.get_rows()}


def test_double_vote_yields_proof_of_equivocation_and_one_signed_report() -> None:
    network = make_network(4)
    byzantine, *honest = get_leaders(network, 0)
    world = World(network, alive=honest, price=honest_price)
    world.run_until(START + 1)
    for own in (PRICE, PRICE + 1_500):
        world.send(byzantine, pack(propose(network, byzantine, honest, own)))
    world.run_until(START + 2)
    (id_,) = set().union(*(get_signed_ids(world.nodes[index], START) for index in honest))
    for index in honest:
        (reported,) = world.nodes[index].get_diagnostics(DiagnosticKind.EQUIVOCATION)
        assert reported.round == START
        proofs = [one.split() for one in reported.detail.split(", ")]
        assert len({report for report, _ in proofs}) == 2
        assert "0x" + id_.hex() in {report for report, _ in proofs}
        for report, signature in proofs:
            address = crypto.recover(bytes.fromhex(report[2:]), bytes.fromhex(signature[2:]))
            assert address == reported.member == network.document.addresses[byzantine]
        assert world.nodes[index].get_reasons(DiagnosticKind.WITHHELD) == ["voted"]


@pytest.mark.parametrize("kind", ["votes", "proposals"])
def test_flood_of_reports_is_bounded(kind: str) -> None:
    network = make_network(4)
    byzantine, *honest = get_leaders(network, 0)
    world = World(network, alive=honest[:1], price=honest_price)
    world.run_until(START + 1)
    for number in range(30):
        proposal = propose(network, byzantine, honest, PRICE + 500 + 2 * number)
        vote = Vote(proposal.report, proposal.signatures[0])
        world.send(byzantine, pack(proposal if kind == "proposals" else vote))
    world.run_until(START + 2)
    node = world.nodes[honest[0]]
    assert len(node.get_diagnostics(DiagnosticKind.EQUIVOCATION)) == 1
    assert node.get_reasons(DiagnosticKind.IGNORED) == ["too_many_votes"] * (30 - VOTES_KEPT)
    assert len(node.stepper.machine._reports) == VOTES_KEPT
    assert len(get_signed_ids(node, START)) == (1 if kind == "proposals" else 0)
    assert node.penalized == []


def test_flood_cannot_hide_the_proven_report() -> None:
    network = make_network(4)
    byzantine, victim, *others = get_leaders(network, 0)
    world = World(network, alive=[victim, *others], price=honest_price)
    world.run_until(START + 1)
    world.drops = lambda sender, receiver, data: (
        sender == byzantine and (receiver == victim) is carries_proposals(data)
    )
    for number in range(10):
        report = network.report(price=PRICE + number)
        world.send(byzantine, pack(network.vote(report, byzantine)))
    world.run_until(START + 1.1)
    proposal = propose(network, byzantine, [victim, *others], PRICE)
    world.send(byzantine, pack(proposal))
    world.run_until(START + 5)
    (proven,) = world.nodes[victim].journal.proven.values()
    assert proven.signed.report == proposal.report
    assert len(proven.signed.signatures) >= 3
    assert len(world.nodes[victim].get_diagnostics(DiagnosticKind.EQUIVOCATION)) == 1


def test_replaying_another_members_known_vote_is_penalized() -> None:
    """The sender was removed recently, so it may still gossip but is not in the vote's epoch."""
    network = make_network(5)
    following = network.follow(start_index=2, members=4)
    members = [network.document.index_by_address[one] for one in following.document.addresses]
    (removed,) = set(range(5)) - set(members)
    chain = EpochChain([network.document, following.document])
    world = World(network, chain=chain, alive=members[:1])
    world.run_until(following.document.start + 1)
    vote = pack(following.vote(following.report(), 1))
    world.send(members[1], vote)
    world.run_until(following.document.start + 1.1)
    world.send(removed, vote)
    world.run_until(following.document.start + 1.2)
    node = world.nodes[members[0]]
    assert len(node.get_diagnostics(DiagnosticKind.COSIGNED)) == 1
    assert node.penalized == [(world.nodes[removed].peer_id, "not_the_author")]


def test_messages_over_the_rate_limit_are_ignored_without_penalty() -> None:
    network = make_network(4)
    world = World(network, alive=[0])
    world.run_until(START + 1)
    for second in (1, 3):
        for number in range(AUTHOR_RATE_MAX + 8):
            world.send(3, pack(make_heartbeat(network, 3, sequence=100 * second + number)))
        world.send(2, pack(make_heartbeat(network, 2, sequence=second)))
        world.run_until(START + second + 2)
    node = world.nodes[0]
    assert node.get_reasons(DiagnosticKind.IGNORED) == ["too_many_messages"] * 16
    assert node.penalized == []
    assert world.get_writers_known_to(0) == {2, 3}


def test_non_members_share_one_rate_limit() -> None:
    world = World(make_network(4), alive=[0])
    for number in range(AUTHOR_RATE_MAX + 8):
        world.give(0, ev.Received(f"non-member {number}", pack()))
    world.run_until(START - 19)
    assert world.nodes[0].get_reasons(DiagnosticKind.IGNORED) == ["too_many_messages"] * 8


def test_replayed_heartbeat_does_not_keep_a_member_alive() -> None:
    network = make_network(4)
    world = World(network, alive=[0, 1])
    world.run_until(START)
    beat = pack(make_heartbeat(network, 3, boot=START * 1000, sequence=5))
    world.send(3, beat)
    world.run_until(START + 1)
    assert world.get_writers_known_to(0) == {1, 3}
    for second in range(2, 2 + HEARTBEAT_MISSED * HEARTBEAT_QUIET_MS // 1000):
        world.send(3, beat)  # a replay needs only the member's transport key
        world.run_until(START + second)
    assert world.get_writers_known_to(0) == {1}


def test_ignores_a_heartbeat_from_an_earlier_boot() -> None:
    network = make_network(4)
    world = World(network, alive=[0, 1])
    world.run_until(START)
    newest = make_heartbeat(network, 3, boot=2_000, sequence=1)
    world.send(3, pack(newest))
    old = make_heartbeat(network, 3, boot=1_000, sequence=999, store=b"x" * 32)
    world.send(3, pack(old))
    world.run_until(START + 1)
    assert world.get_writers_known_to(0) == {1, 3}
    assert world.nodes[0].penalized == []


def test_rejects_a_heartbeat_sent_by_another_member() -> None:
    network = make_network(4)
    world = World(network, alive=[0, 1])
    world.run_until(START)
    world.send(2, pack(make_heartbeat(network, 3)))
    world.run_until(START + 1)
    assert world.get_writers_known_to(0) == {1}
    assert world.nodes[0].penalized == [(network.document.members[2].peer_id, "not_the_author")]
    assert world.nodes[0].stepper.machine.get_writers(STORE, world.mono_ms)


def test_repeated_proposal_causes_only_one_vote() -> None:
    network = make_network(4)
    first, *honest = get_leaders(network, 0)
    world = World(network, alive=honest[:1])
    world.run_until(START + 1)
    data = pack(network.signed(members=(first,)))
    for _ in range(1_000):
        world.send(first, data)
    world.run_until(START + 14)
    node = world.nodes[honest[0]]
    assert sum(carries_votes(sent) for sent in node.published) == 1
    assert len(node.get_diagnostics(DiagnosticKind.COSIGNED)) == 2


def test_unproven_reports_are_discarded_after_their_round() -> None:
    network = make_network(4)
    world = World(network, alive=[0])
    for index in range(20):
        world.run_until(network.round(index) + 1)
        world.send(3, pack(network.signed(index, members=(3,))))
    world.run_until(network.round(20))
    node = world.nodes[0]
    assert len(node.get_diagnostics(DiagnosticKind.COSIGNED)) >= 20
    # Only the current round and those that ended within the skew plus the grace period remain.
    assert len(node.stepper.machine._reports) <= 4
