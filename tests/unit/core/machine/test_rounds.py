"""The steps of a round: observing, proposing, signing, settling and storing."""

from __future__ import annotations

from collections.abc import Sequence

import pytest

from gossip_price import crypto
from gossip_price.core import events as ev
from gossip_price.core.events import DiagnosticKind
from gossip_price.core.machine import Machine
from gossip_price.core.wire import decode
from gossip_price.proofs.types import Now, Observation, SignedReport, SourcePrice, unpack_prices
from support.protocol.crafted import carries_proposals, carries_votes, get_leaders, pack
from support.protocol.networks import PAIR, START, SampleNetwork, make_network
from support.protocol.world import PRICE, Node, World

BOTH = ("BTC-USD", "ETH-USD")
NETWORK = make_network(4)
#: The default for 15-second rounds.
DELAY_S = NETWORK.document.fallback_delay


def name(network: SampleNetwork, index: int) -> bytes:
    return network.document.addresses[index]


def list_observations(node: Node) -> list[tuple[int, ...]]:
    """Return the prices of each observation that the node has published, in order."""
    return [
        unpack_prices(observation.prices)
        for data in node.published
        for observation in decode(data).observations
    ]


def carries_nothing_of_rounds(data: bytes) -> bool:
    envelope = decode(data)
    return not (envelope.observations or envelope.proposals or envelope.votes)


class Stopwatch:
    """Measures when a diagnostic first occurs, in milliseconds after the first round starts."""

    def __init__(self, world: World) -> None:
        self._world = world

    def run_until(self, node: Node, kind: DiagnosticKind, limit_s: float = 15) -> int:
        while not node.get_diagnostics(kind):
            self._world.run_until_ms(self._world.true_ms + 10)
            assert self._world.true_ms < (START + limit_s) * 1000, f"no {kind.value} diagnostic"
        return self._world.true_ms - START * 1000


def test_healthy_round_stores_one_fully_signed_row_per_pair() -> None:
    network = make_network(4, pairs=BOTH)
    world = World(network)
    world.run_rounds(3)
    rows = world.get_rows()
    assert [(row.report.round, row.pair) for row in rows] == [
        (network.round(index), pair) for index in range(3) for pair in BOTH
    ]
    for row in rows:
        assert row.price == PRICE
        assert row.observed == tuple((one, PRICE) for one in network.document.addresses)
        assert [signer for signer, _ in row.signatures] == sorted(network.document.addresses)
        id_ = row.report.compute_id(network.document.separator)
        assert all(
            crypto.recover(id_, signature) == address for address, signature in row.signatures
        )
    for index in range(3):
        first = name(network, get_leaders(network, index)[0])
        assert {row.first_signer for row in rows[2 * index : 2 * index + 2]} == {first}
    # All prices of a round are written in one statement.
    assert world.table.statements == 3


def test_round_sends_n_observations_one_proposal_and_the_remaining_votes() -> None:
    world = World(make_network(7))
    world.run_rounds(3)
    sent = [decode(data) for node in world.nodes for data in node.published]
    parts = [(len(one.observations), len(one.proposals), len(one.votes)) for one in sent]
    rounds = len(world.nodes[0].journal.votes)
    assert [sum(kind) for kind in zip(*parts, strict=True)] == [7 * rounds, rounds, 6 * rounds]


# --- observe ----------------------------------------------------------------------------------


def test_fetch_carries_the_epochs_max_deviation(monkeypatch: pytest.MonkeyPatch) -> None:
    world = World(make_network(4, max_deviation=150))
    fetches = []
    monkeypatch.setattr(world, "_fetch", lambda _node, effect, _moment: fetches.append(effect))
    world.run_until(START + 1)
    assert [one.max_deviation_bp for one in fetches] == 4 * [150]


def test_each_member_fetches_all_pairs_once_at_the_round_start(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    network = make_network(4, pairs=BOTH)
    world = World(network)
    fetches: list[tuple[int, int, tuple[str, ...], int]] = []
    observe = world.market.observe

    def watch(member: int, pairs: tuple[str, ...], true_ms: int, *timeouts_ms: int) -> object:
        fetches.append((member, true_ms, pairs, timeouts_ms[0]))
        return observe(member, pairs, true_ms, *timeouts_ms)

    monkeypatch.setattr(world.market, "observe", watch)
    world.run_until(START + 14)
    assert sorted(fetches) == [(member, START * 1000, BOTH, DELAY_S * 500) for member in range(4)]


def test_observation_has_zero_for_a_pair_without_a_price() -> None:
    world = World(make_network(4, pairs=BOTH))
    world.market.price_by_pair[0, "BTC-USD"] = None
    world.run_until(START + 1)
    assert list_observations(world.nodes[0]) == [(0, PRICE)]
    assert list_observations(world.nodes[1]) == [(PRICE, PRICE)]
    (reported,) = world.nodes[0].get_diagnostics(DiagnosticKind.NOT_OBSERVED)
    assert (reported.pair, reported.reason) == ("BTC-USD", "timeout")


@pytest.mark.parametrize(
    ("interval", "delay_s", "last_s"), [(600, 10, 18), (15, 3, 5.4), (3, 2, 3), (1, 2, 2)]
)
def test_empty_observation_is_sent_at_the_last_deadline(
    interval: int, delay_s: int, last_s: float
) -> None:
    world = World(make_network(4, interval=interval, fallback_delay=delay_s))
    world.fetch_ms_by_member[0] = 60_000
    world.run_until(START + last_s - 0.01)
    assert list_observations(world.nodes[0]) == []
    world.run_until(START + last_s + 0.01)
    assert list_observations(world.nodes[0]) == [(0,)]


def test_member_resuming_after_the_fetch_deadline_skips_the_observation() -> None:
    world = World(NETWORK)
    world.run_until(START - 1)
    world.stop(0)
    world.run_until(START + 2)
    world.cont(0)
    world.run_until(START + 16)
    assert list_observations(world.nodes[0]) == [(PRICE,)]
    assert list_observations(world.nodes[1]) == [(PRICE,)] * 2


def test_fetch_result_after_the_round_ends_is_not_published() -> None:
    world = World(NETWORK, alive=[0])
    world.run_until(START + 21)
    before = list_observations(world.nodes[0])
    seen = (SourcePrice(PAIR, PRICE),)
    world.give(0, ev.Observed(NETWORK.document.hash, START, seen))
    world.run_until(START + 22)
    assert list_observations(world.nodes[0]) == before


def test_first_of_two_observations_counts_and_causes_no_penalty() -> None:
    """Observations are not binding, so a second one is not equivocation."""
    first, other, early, _ = get_leaders(NETWORK, 0)
    world = World(NETWORK, alive=[first])
    world.run_until(START + 1)
    for price in (PRICE + 2, PRICE + 4):
        world.send(other, pack(NETWORK.observation(other, price=price)))
    # A second observation inside a proposal does not count either.
    world.send(early, pack(NETWORK.signed(price=PRICE + 6, members=(early,))))
    world.run_until(START + 2)
    node = world.nodes[first]
    taken = [diagnostic.prices for diagnostic in node.get_diagnostics(DiagnosticKind.OBSERVED)]
    assert taken == [(PRICE,), (PRICE + 2,), (PRICE + 6,), (PRICE + 6,)]
    assert node.penalized == []


def test_closing_member_neither_observes_nor_votes() -> None:
    world = World(NETWORK)
    world.run_until(START + 0.02)
    world.close(0)
    world.run_until(START + 14)
    assert list_observations(world.nodes[0]) == []
    assert world.nodes[0].journal.votes == {}
    assert len(world.nodes[1].journal.votes) == 1


def test_observation_is_not_journaled() -> None:
    world = World(NETWORK, alive=[0], fetch_ms=500)
    world.run_until(START + 0.4)
    before = world.nodes[0].journal.transactions
    world.run_until(START + 14)
    assert list_observations(world.nodes[0]) == [(PRICE,)]
    assert world.nodes[0].journal.transactions == before


# --- propose ----------------------------------------------------------------------------------


@pytest.mark.parametrize("price", [PRICE, None])
def test_leader_proposes_as_soon_as_all_members_have_observed(price) -> None:
    network = make_network(4, pairs=BOTH)
    first, *_, slow = get_leaders(network, 0)
    world = World(network)
    for member in range(4):
        world.market.price_by_pair[member, "BTC-USD"] = price
    world.fetch_ms_by_member[slow] = 200
    world.fetch_ms_by_member[first] = 150
    # A quorum has observed at 150 ms, so the leader would wait until 300 ms at least.
    assert 210 <= Stopwatch(world).run_until(world.nodes[first], DiagnosticKind.PROPOSED) <= 220


@pytest.mark.parametrize(("received_ms", "proposed_ms"), [(410, 820), (1_800, DELAY_S * 1000)])
def test_leader_waits_twice_the_time_to_quorum_up_to_the_fallback_delay(
    received_ms: int, proposed_ms: int
) -> None:
    first, *_, dead = get_leaders(NETWORK, 0)
    alive = [one for one in range(4) if one != dead]
    world = World(NETWORK, fetch_ms=400, latency_ms=received_ms - 400, alive=alive)
    at_ms = Stopwatch(world).run_until(world.nodes[first], DiagnosticKind.PROPOSED)
    assert proposed_ms <= at_ms <= proposed_ms + 20


def test_leader_waits_one_fallback_delay_for_a_pair_without_a_price() -> None:
    network = make_network(4, pairs=BOTH)
    first, *_, dead = get_leaders(network, 0)
    world = World(network, alive=[one for one in range(4) if one != dead])
    world.market.price_by_pair[first, "BTC-USD"] = None
    proposed_ms = Stopwatch(world).run_until(world.nodes[first], DiagnosticKind.PROPOSED)
    assert DELAY_S * 1000 <= proposed_ms <= DELAY_S * 1000 + 20
    (proposed,) = world.nodes[first].get_diagnostics(DiagnosticKind.PROPOSED)
    assert proposed.prices == (0, PRICE)


def test_leader_proposes_after_its_delay_once_an_observation_allows_it() -> None:
    first, second, third, fourth = get_leaders(NETWORK, 0)
    world = World(NETWORK, alive=[first])
    world.run_until(START + 1)
    world.send(second, pack(NETWORK.observation(second)))
    world.send(third, pack(NETWORK.observation(third, price=2 * PRICE)))
    world.run_until(START + DELAY_S + 1)
    assert len(world.nodes[first].get_diagnostics(DiagnosticKind.OBSERVED)) == 3
    assert not world.nodes[first].get_diagnostics(DiagnosticKind.PROPOSED)
    world.send(fourth, pack(NETWORK.observation(fourth)))
    world.run_until(START + DELAY_S + 1.1)
    assert world.nodes[first].get_diagnostics(DiagnosticKind.PROPOSED)


@pytest.mark.parametrize("dead", [1, 2, 3])
def test_fallback_leader_proposes_at_its_slot_when_earlier_leaders_are_down(dead: int) -> None:
    network = make_network(7, minimum_signers=4, faulty=0, interval=60, fallback_delay=4)
    leaders = get_leaders(network, 0)
    world = World(network, alive=leaders[dead:])
    next_ = world.nodes[leaders[dead]]
    slot_ms = (dead + 1) * 4_000
    assert slot_ms <= Stopwatch(world).run_until(next_, DiagnosticKind.PROPOSED, 60) <= slot_ms + 20
    world.run_until(START + 59)
    assert sum(len(node.get_diagnostics(DiagnosticKind.PROPOSED)) for node in world.nodes) == 1
    (row,) = world.get_rows()
    assert row.first_signer == name(network, next_.index)


@pytest.mark.parametrize(("voters", "proposes"), [(1, True), (2, False)])
def test_fallback_does_not_propose_if_more_than_f_voted_for_another_report(
    voters: int, proposes: bool
) -> None:
    """At least one of the voters is honest, so the report exists and can be requested."""
    first, second, third, fourth = get_leaders(NETWORK, 0)
    world = World(NETWORK, alive=[second])
    world.run_until(START + 1)
    for member in (first, third, fourth):
        world.send(member, pack(NETWORK.observation(member)))
    for member in (first, third)[:voters]:
        world.send(member, pack(NETWORK.vote(NETWORK.report(price=PRICE + 1), member)))
    world.run_until(START + 14)
    assert bool(world.nodes[second].get_diagnostics(DiagnosticKind.PROPOSED)) is proposes


@pytest.mark.parametrize(
    ("faulty", "kind"), [(1, DiagnosticKind.PROPOSED), (0, DiagnosticKind.SIGNED)]
)
def test_leader_follows_an_early_proposal_only_if_it_has_more_than_f_signers(faulty, kind) -> None:
    network = make_network(4, faulty=faulty, minimum_signers=3)
    first, second, *_ = get_leaders(network, 0)
    world = World(network, alive=[first])
    world.run_until(START + 1)
    early = network.signed(members=(second,), price=PRICE + 1)
    world.send(second, pack(early))
    world.run_until(START + 2)
    assert world.nodes[first].get_diagnostics(kind)


def test_member_that_has_voted_does_not_wake_for_its_own_slot() -> None:
    network = make_network(4, interval=600, fallback_delay=50)
    leaders = get_leaders(network, 0)
    world = World(network)
    for slot in (1, 2, 3):
        node = world.nodes[leaders[slot]]
        slot_s = START + (slot + 1) * 50
        world.run_until(slot_s - 0.1)
        before = node.iterations_run
        world.run_until(slot_s + 0.1)
        assert node.iterations_run == before
    assert sum(len(node.get_diagnostics(DiagnosticKind.PROPOSED)) for node in world.nodes) == 1


def test_member_skips_the_round_in_which_it_starts() -> None:
    """It is too late to observe, and the member may have missed an earlier proposal."""
    first, *others = get_leaders(NETWORK, 0)
    world = World(NETWORK, start_s=START + 1, fetch_ms=10)
    for member in others:
        world.send(member, pack(NETWORK.observation(member)), [first])
    world.run_until(START + 14)
    assert [list_observations(node) for node in world.nodes] == [[]] * 4
    assert not [
        diagnostic
        for node in world.nodes
        for diagnostic in node.get_diagnostics(DiagnosticKind.PROPOSED)
    ]
    world.run_until(START + 80)
    assert world.get_rows()[0].report.round == NETWORK.round(1)
    assert not [
        diagnostic
        for node in world.nodes
        for diagnostic in node.get_diagnostics(DiagnosticKind.ROUND_LOST)
    ]


# --- sign -------------------------------------------------------------------------------------


def test_early_proposal_is_not_signed_until_the_proposers_slot() -> None:
    _, second, third, fourth = get_leaders(NETWORK, 0)
    world = World(NETWORK, alive=[third, fourth])
    world.run_until(START + 1)
    world.send(second, pack(NETWORK.signed(members=(second,))))
    world.run_until(START + 2 * DELAY_S - 0.1)
    assert not world.nodes[third].get_diagnostics(DiagnosticKind.SIGNED)
    world.run_until(START + 2 * DELAY_S + 0.1)
    assert world.nodes[third].get_diagnostics(DiagnosticKind.SIGNED)
    assert world.nodes[third].penalized == []


def test_report_is_signed_once_any_signers_slot_has_started() -> None:
    first, _, third, fourth = get_leaders(NETWORK, 0)
    world = World(NETWORK, alive=[fourth])
    world.run_until(START + 1)
    proposal = NETWORK.signed(members=(third,))
    world.send(third, pack(proposal))
    world.run_until(START + 2)
    assert not world.nodes[fourth].get_diagnostics(DiagnosticKind.SIGNED)
    world.send(first, pack(NETWORK.vote(proposal.report, first)))
    world.run_until(START + 2.1)
    assert world.nodes[fourth].get_diagnostics(DiagnosticKind.SIGNED)


def test_signs_the_eligible_report_with_the_earliest_slot() -> None:
    """Arrival order is irrelevant, so members choose the same report and avoid a split vote."""
    first, second, third, fourth = get_leaders(NETWORK, 0)
    world = World(NETWORK, alive=[fourth])
    world.run_until(START + 4 * DELAY_S - 1)
    node = world.nodes[fourth]
    received = [
        ev.Received(
            NETWORK.document.members[member].peer_id,
            pack(NETWORK.signed(members=(member,), price=price)),
        )
        for member, price in ((third, PRICE + 2), (first, PRICE), (second, PRICE + 1))
    ]
    diagnostics = [
        one
        for one in node.stepper.take(received, world.now(node))
        if isinstance(one, ev.Diagnostic)
    ]
    (signed,) = [
        diagnostic for diagnostic in diagnostics if diagnostic.kind is DiagnosticKind.SIGNED
    ]
    assert signed.prices == (PRICE,)
    withheld = [
        diagnostic.reason
        for diagnostic in diagnostics
        if diagnostic.kind is DiagnosticKind.WITHHELD
    ]
    assert withheld == ["voted", "voted"]


@pytest.mark.parametrize("fetch_ms", [50, 1_400], ids=["before the proposal", "after the quorum"])
def test_deviating_member_signs_the_report_and_emits_a_diagnostic(fetch_ms: int) -> None:
    """A vote depends on the proposal's observations, not on the voter's own sources."""
    network = make_network(4, pairs=BOTH)
    first, *_, deviating = get_leaders(network, 0)
    world = World(network)
    world.fetch_ms_by_member[deviating] = fetch_ms
    world.market.price_by_pair[deviating, "ETH-USD"] = PRICE * 102 // 100
    world.run_until(START + 14)
    node = world.nodes[deviating]
    assert len(node.get_diagnostics(DiagnosticKind.SIGNED)) == 1
    (reported,) = node.get_diagnostics(DiagnosticKind.DEVIATION)
    assert (reported.pair, reported.detail, reported.prices) == (
        "ETH-USD", str(PRICE * 102 // 100), (PRICE, PRICE),
    )  # fmt: skip
    assert reported.member == name(network, deviating)
    assert not world.nodes[first].get_diagnostics(DiagnosticKind.DEVIATION)


def test_member_without_prices_still_signs() -> None:
    blind = get_leaders(NETWORK, 0)[2]
    world = World(NETWORK, price=lambda member, unix_s: None if member == blind else PRICE)
    world.run_rounds(1)
    assert world.nodes[blind].get_diagnostics(DiagnosticKind.SIGNED)
    assert not world.nodes[blind].get_diagnostics(DiagnosticKind.DEVIATION)
    (row, *_) = world.get_rows()
    assert len(row.signatures) == 4
    assert dict(row.observed or ())[name(NETWORK, blind)] == 0


def test_votes_before_the_proposal_count_once_it_arrives() -> None:
    first, second, third, fourth = get_leaders(NETWORK, 0)
    world = World(NETWORK, alive=[fourth])
    node = world.nodes[fourth]
    world.run_until(START + 1)
    proposal = NETWORK.signed(members=(first,))
    for member in (second, third):
        world.send(member, pack(NETWORK.vote(proposal.report, member)))
    world.run_until(START + 1.4)
    assert [diagnostic.count for diagnostic in node.get_diagnostics(DiagnosticKind.COSIGNED)] == [
        1,
        2,
    ]
    assert not node.get_diagnostics(DiagnosticKind.SIGNED), "the proposal has not arrived yet"
    world.send(first, pack(proposal))
    world.run_until(START + 1.5)
    assert node.get_diagnostics(DiagnosticKind.SIGNED)
    assert [diagnostic.count for diagnostic in node.get_diagnostics(DiagnosticKind.PROVEN)] == [3]


def test_quorum_of_votes_proves_a_report_only_once_its_prices_arrive() -> None:
    first, *others = get_leaders(NETWORK, 0)
    world = World(NETWORK)
    listener = world.add_listener(crypto.keccak256(b"listener key"))
    # The listener receives only votes, so it has to request the report from a voter.
    world.drops = lambda sender, receiver, data: (
        receiver == listener.index and (sender == first or not carries_votes(data))
    )
    world.run_until(START + 0.4)
    assert listener.get_diagnostics(DiagnosticKind.COSIGNED)[-1].count == 3
    assert not listener.get_diagnostics(DiagnosticKind.PROVEN)
    world.run_until(START + 1)
    (peer_id,) = {peer for peer, _ in listener.sent_requests}
    assert peer_id in {world.nodes[other].peer_id for other in others}
    assert listener.get_diagnostics(DiagnosticKind.PROVEN)


def test_identical_proposals_from_two_leaders_are_one_report() -> None:
    """Delayed messages cannot split the vote if both leaders have the same observations."""
    first, second, *others = get_leaders(NETWORK, 0)
    world = World(NETWORK)
    # The second leader receives no proposals or votes before its own slot.
    world.drops = lambda sender, receiver, data: (
        receiver == second and (carries_proposals(data) or carries_votes(data))
        and world.true_ms < (START + 2 * DELAY_S) * 1000
    )  # fmt: skip
    world.connected = lambda requester, fetches: False
    world.run_until(START + 14)
    proposed = [node.index for node in world.nodes if node.get_diagnostics(DiagnosticKind.PROPOSED)]
    assert sorted(proposed) == sorted((first, second))
    for index in (first, *others):
        (proven,) = world.nodes[index].get_diagnostics(DiagnosticKind.PROVEN)
        assert world.nodes[index].get_diagnostics(DiagnosticKind.COSIGNED)[-1].count == 4
        assert not world.nodes[index].get_diagnostics(DiagnosticKind.EQUIVOCATION)
        assert proven.id in {vote.id for vote in world.nodes[second].past_votes}


# --- settle -----------------------------------------------------------------------------------


def test_report_is_stored_30_to_31_seconds_after_its_last_new_signer() -> None:
    world = World(make_network(7), latency_ms=300)
    world.run_rounds(4)
    assert len(world.get_rows()) == 4
    for row in world.get_rows():
        assert len(row.signatures) == 7
        assert 30_000 <= world.table.written_ms[row.id] - row.last_signed_ms <= 31_000


def test_nothing_is_stored_below_minimum_signers() -> None:
    world = World(NETWORK, alive=[0, 1])
    world.run_rounds(8)
    assert world.get_rows() == []
    assert world.table.statements == 0


def test_late_signers_extend_settling_only_until_the_cap() -> None:
    network = make_network(9, interval=600, minimum_signers=6, settle=10, settle_cap=20)
    leaders = get_leaders(network, 0)
    world = World(network, alive=leaders[:6])
    world.run_until(START + 8)
    # Six members prove the report early. Each later vote arrives 8 s after the previous one.
    for late_s, late in zip((9, 17, 25), leaders[6:], strict=True):
        world.run_until(START + late_s)
        world.send(late, pack(network.vote(network.report(), late)))
    world.run_until(START + 60)
    (row,) = world.get_rows()
    assert len(row.signatures) == 8
    assert 20_000 <= world.table.written_ms[row.id] - START * 1000 <= 24_500
    for node in [world.nodes[one] for one in leaders[:6]]:
        signers = [
            diagnostic.member for diagnostic in node.get_diagnostics(DiagnosticKind.COSIGNED)
        ]
        assert name(network, leaders[7]) in signers
        assert name(network, leaders[8]) not in signers
        assert node.penalized == []


def test_vote_counts_after_the_round_ends_until_the_report_settles() -> None:
    *others, late = get_leaders(NETWORK, 0)
    world = World(NETWORK, alive=others)
    world.run_until(START + 15 + NETWORK.document.skew + 2)
    world.send(late, pack(NETWORK.vote(NETWORK.report(), late)))
    world.run_until(START + 60)
    assert len(world.get_rows()[0].signatures) == 4


@pytest.mark.parametrize("kind", ["vote", "proposal"])
def test_report_stored_before_a_restart_is_not_reopened(kind: str) -> None:
    network = make_network(4, interval=600)
    *others, late = get_leaders(network, 0)
    world = World(network, alive=others)
    world.run_until(START + 200)
    node = world.nodes[others[0]]
    assert node.journal.stored
    world.kill(node.index)
    world.restart(node.index)
    signed = network.signed(members=(late,))
    world.send(late, pack(signed if kind == "proposal" else network.vote(signed.report, late)))
    world.run_until(START + 210)
    assert len(node.stepper.machine._reports) == 0
    assert node.sent_requests == []


def test_proven_report_is_signed_only_once_its_observations_arrive() -> None:
    network = make_network(4, pairs=BOTH)
    first, *others, last = get_leaders(network, 0)
    world = World(network, alive=[last])
    node = world.nodes[last]
    world.run_until(START + 1)
    world.offer(
        others[0], network.signed(members=(first, *others), prices=(0, PRICE), observers=())
    )
    world.run_until(START + 4)
    assert node.get_diagnostics(DiagnosticKind.PROVEN)
    assert not node.get_diagnostics(DiagnosticKind.SIGNED)
    assert not node.get_diagnostics(DiagnosticKind.UNPRICED), (
        "the reason is unknown without observations"
    )
    world.send(first, pack(network.signed(prices=(0, PRICE), members=(first,))))
    world.run_until(START + 5)
    assert node.get_diagnostics(DiagnosticKind.SIGNED)


def test_postponed_settle_time_causes_no_extra_wakeup() -> None:
    world = World(make_network(7, interval=600), store_up=False)
    # Signatures arrive 100 ms apart, and heartbeats and receipts are dropped.
    world.latency = lambda sender, receiver: 100 * sender + 10
    world.drops = lambda sender, receiver, data: carries_nothing_of_rounds(data)
    world.run_until(START + 20)
    node = world.nodes[0]
    (proven,) = node.get_diagnostics(DiagnosticKind.PROVEN)
    assert proven.count < node.get_diagnostics(DiagnosticKind.COSIGNED)[-1].count == 7
    iterations = node.iterations_run
    beats = len(node.published)
    world.run_until(START + 40)
    assert len(node.get_diagnostics(DiagnosticKind.SETTLED)) == 1
    assert node.iterations_run - iterations == len(node.published) - beats + 1


# --- missing prices and lost rounds ------------------------------------------------------------


def agree(member: int, unix_s: int) -> int:
    return PRICE


def disagree(member: int, unix_s: int) -> int:
    return PRICE * (100 + 3 * member) // 100


@pytest.mark.parametrize(
    ("seen_by", "reason", "count"),
    [(2, "too_few", 2), (4, "too_far_apart", 4)],
)
def test_unpriced_pair_is_reported_with_its_reason(seen_by: int, reason: str, count: int) -> None:
    network = make_network(4, pairs=BOTH)
    world = World(network)
    for member in range(4):
        price = disagree(member, 0) if member < seen_by else None
        world.market.price_by_pair[member, "BTC-USD"] = price
    world.run_until(START + 14)
    for node in world.nodes:
        (reported,) = node.get_diagnostics(DiagnosticKind.UNPRICED)
        assert (reported.pair, reported.reason, reported.count) == ("BTC-USD", reason, count)
        assert not node.get_diagnostics(DiagnosticKind.DEVIATION)
    world.run_until(START + 40)
    assert {row.pair for row in world.get_rows()} == {"ETH-USD"}


#: With this delay, the last leader's slot starts after the round has ended.
SLOW = make_network(4, fallback_delay=7)
*OTHERS, LAST = get_leaders(SLOW, 0)

LOSSES: dict[str, tuple[Sequence[Observation | SignedReport], int]] = {
    "too_few_observations": ([SLOW.observation(OTHERS[0])], 0),
    "no_price": ([SLOW.observation(one, price=disagree(one, 0)) for one in OTHERS], 0),
    "no_proposal": ([SLOW.observation(one) for one in OTHERS], 0),
    "too_few_signers": ([SLOW.signed(members=(OTHERS[0],))], 2),
    "split": ([SLOW.signed(members=(one,), price=PRICE + one) for one in OTHERS[:2]], 2),
}


@pytest.mark.parametrize("reason", LOSSES)
def test_lost_round_is_reported_with_its_reason(reason: str) -> None:
    received, count = LOSSES[reason]
    world = World(SLOW, alive=[LAST], price=disagree if reason == "no_price" else agree)
    world.run_until(START + 1)
    for part in received:
        author = part.member if isinstance(part, Observation) else part.signatures[0].member
        world.send(author, pack(part))
    world.run_until(START + 60)
    (lost, *_) = world.nodes[LAST].get_diagnostics(DiagnosticKind.ROUND_LOST)
    assert (lost.round, lost.reason, lost.count, lost.needed) == (START, reason, count, 3)


# --- listeners and event batching --------------------------------------------------------------


def test_listener_follows_rounds_but_never_signs_or_writes() -> None:
    world = World(NETWORK)
    listener = world.add_listener(crypto.keccak256(b"listener key"))
    world.run_rounds(3)
    assert listener.signer.signed == []
    assert listener.published == []
    assert len(listener.get_diagnostics(DiagnosticKind.SETTLED)) == 3
    assert not listener.get_diagnostics(DiagnosticKind.WITHHELD)
    assert len(world.get_rows()) == 3
    assert listener.index not in world.server.writers
    # The reports are marked as left to others, so that the journal can prune them.
    assert listener.journal.left == {
        diagnostic.id for diagnostic in listener.get_diagnostics(DiagnosticKind.SETTLED)
    }


def test_listener_accumulates_no_backlog_after_a_restart() -> None:
    world = World(NETWORK)
    listener = world.add_listener(crypto.keccak256(b"listener key"))
    world.run_rounds(3)
    world.restart(listener.index)
    end = START + 300
    world.run_until(end)
    assert listener.index not in world.server.writers
    assert not listener.journal.stored
    waiting = listener.journal.proven.keys() - listener.journal.left
    assert all(listener.journal.proven[id_].signed.report.round > end - 60 for id_ in waiting)


def test_due_work_runs_once_per_batch_of_events(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    network = make_network(7)
    first, own, *others, _ = get_leaders(network, 0)
    world = World(network, alive=[own])
    world.run_until(START + 1)
    node = world.nodes[own]
    proposal = network.signed(members=(first,))
    passes: list[Now] = []
    advance = Machine._advance

    def count_pass(machine: Machine, now: Now) -> None:
        passes.append(now)
        advance(machine, now)

    monkeypatch.setattr(Machine, "_advance", count_pass)
    votes = [network.vote(proposal.report, one) for one in others]
    messages = [pack(proposal), *map(pack, votes)]
    peers = [network.document.members[one].peer_id for one in (first, *others)]
    outward = node.stepper.take(list(map(ev.Received, peers, messages)), world.now(node))
    assert len([one for one in outward if isinstance(one, ev.Publish)]) == 1
    assert len(passes) == 1, "publishing the signed vote needs no second pass"
