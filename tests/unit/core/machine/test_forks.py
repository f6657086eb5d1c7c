"""Members with old or different network files: what they report, and which handovers they sign."""

from __future__ import annotations

import pytest

from gossip_price.core import events as ev
from gossip_price.core.events import DiagnosticKind
from gossip_price.core.wire import encode_handovers
from gossip_price.network.epochs import EpochChain
from gossip_price.network.status_response import PROBLEM_CHARS_MAX
from gossip_price.proofs.handover import compute_handover_digest, is_handed_over
from gossip_price.readmodel.network_view import NetworkFacts
from support.api.response_json import describe_network, find_degraded
from support.protocol.crafted import hand_over, make_heartbeat, pack
from support.protocol.networks import PAIR, START, make_network
from support.protocol.world import World

FIRST = make_network(4)
#: Both start at START + 300.
KEPT = FIRST.follow(start_index=20, pairs=("BTC-USD", PAIR))
RIVAL = FIRST.follow(start_index=20, pairs=(PAIR, "SOL-USD"))
UNKNOWN = b"\x07" * 32


def make_chain(*networks):
    return EpochChain(one.document for one in networks)


def adopt(world, indices, *networks):
    for index in indices:
        world.nodes[index].chain = make_chain(*networks)
        world.give(index, ev.NetworkChanged(make_chain(*networks)))


def restore(world, indices, *networks, lost_volume=True):
    """Restart members with this network file."""
    world.chain = make_chain(*networks)
    for index in indices:
        world.kill(index)
        world.restart(index, lost_volume=lost_volume)


def store(world, before, after, signatures=None):
    world.table.epochs.add(after.document)
    world.table.handovers[before.document.hash] = signatures or hand_over(before, after, range(3))


def describe(world, index, **more):
    """Return the member's `/api/v1/network` response."""
    node = world.nodes[index]
    now = world.now(node)
    machine = node.stepper.machine
    presences = machine.describe_presence(now)
    adoption = machine.describe_adoption(presences, now)
    is_active = adoption.newest.start * 1000 <= now.wall_ms
    document = adoption.newest if is_active else world.network.document
    facts = NetworkFacts(now, document, machine.me, presences=presences, adoption=adoption, **more)
    return describe_network(facts)


def read(world, index, field):
    return describe(world, index)["networkFile"][field]


def list_problems(world, index):
    addresses = [member.address for member in world.network.document.members]
    degraded = find_degraded(describe(world, index))
    return [(addresses.index(one["member"]), one["problem"]) for one in degraded]


def list_signers(world, after, before=FIRST):
    digest = compute_handover_digest(before.document, after.document)
    return [node.index for node in world.nodes if digest in node.signer.signed]


def start(network=FIRST, **options):
    world = World(network, **options)
    world.run_until(START + 50)
    return world


def wait(world, seconds):
    world.run_until_ms(world.true_ms + 1000 * seconds)


def test_every_member_sees_who_has_adopted_a_pending_epoch():
    world = start()
    assert read(world, 0, "summary") is None
    adopt(world, (0,), FIRST, RIVAL)
    adopt(world, (1, 2), FIRST, KEPT)
    wait(world, 1)
    assert read(world, 1, "summary") == (
        "epoch 2 starts in 4m: adopted by 1 and 2, different at 0, missing at 3"
    )
    members = FIRST.document.members
    names = {members[0].address: "Acme", members[1].address: "Globex"}
    assert describe(world, 1, names=names)["networkFile"]["namedSummary"] == (
        "epoch 2 starts in 4m: adopted by Globex and member 2, different at Acme,"
        " missing at member 3"
    )
    assert list_problems(world, 1) == [(0, "has a different epoch in its network file")]
    assert read(world, 1, "problem") is None
    assert "split: epoch 2 in this node's network file is not that of members 1 and 2" in read(
        world, 0, "problem"
    )
    assert read(world, 3, "summary") == (
        "members 0, 1 and 2 signed a handover to an epoch that this node does not know"
    )
    assert [read(world, index, "missedFrom") for index in range(4)] == [None] * 4


def test_silent_and_joining_members_are_unknown():
    world = start()
    larger = FIRST.follow(start_index=40, members=5)
    adopt(world, range(4), FIRST, larger)
    wait(world, 1)
    world.kill(3)
    wait(world, 60)
    assert "adopted by 0, 1 and 2, unknown at 3, unknown at the joining 0x" in read(
        world, 0, "summary"
    )


def test_member_that_missed_the_file_does_not_blame_the_others():
    world = start()
    world.server.unreachable.add(3)
    adopt(world, range(3), FIRST, KEPT)
    for _ in range(30):  # Its heartbeats are slower than theirs, which must not show.
        world.run_until(max(START + 400, world.true_ms // 1000 + 7))
        assert list_problems(world, 0) == [(3, "has an outdated network file")]
    assert read(world, 0, "summary") == "epoch 2 has started: adopted by 0, 1 and 2, missing at 3"
    assert "outdated: members 0, 1 and 2 moved on" in read(world, 3, "problem")
    assert START + 285 < read(world, 3, "missedFrom") <= START + 300
    assert {problem for _, problem in list_problems(world, 3)} == {
        "is in an epoch that this node does not know"
    }
    adopt(world, (3,), FIRST, KEPT)
    wait(world, 40)
    for index in range(4):
        assert not any(describe(world, index)["networkFile"].values())
        assert list_problems(world, index) == []


def test_claims_of_stopped_members_expire():
    world = start(store_up=False)
    for index in (1, 2):
        world.kill(index)
        world.send(index, pack(make_heartbeat(FIRST, index, boot=world.true_ms, epoch=UNKNOWN)))
    wait(world, 170)
    assert read(world, 0, "problem")
    wait(world, 20)
    assert read(world, 0, "problem") is None


def test_one_claim_is_shown_but_not_believed_and_two_stop_no_vote():
    world = start()
    claim = encode_handovers([(FIRST.document.hash, bytes(65))])
    for index in (3, 2):
        assert read(world, 0, "problem") is None
        beat = make_heartbeat(FIRST, index, boot=world.true_ms, handovers=claim)
        world.send(index, pack(beat), to=(0,))
        wait(world, 1)
        assert f"{index} " in read(world, 0, "summary")
    assert read(world, 0, "problem")
    wait(world, 10)
    assert START + 60 in world.nodes[0].journal.votes


@pytest.mark.parametrize("forgery", ["key", "author", "handovers"])
def test_forged_heartbeats_of_an_unknown_epoch_are_not_believed(forgery):
    world = start()
    for member in (1, 2):
        beat = make_heartbeat(
            FIRST,
            member,
            boot=world.true_ms,
            epoch=UNKNOWN,
            signer=3 if forgery == "key" else None,
            handovers=b"short" if forgery == "handovers" else b"",
        )
        world.send(3 if forgery == "author" else member, pack(beat))
    wait(world, 1)
    assert read(world, 0, "summary") is None
    assert world.nodes[0].penalized == []


def test_replayed_claim_does_not_return():
    world = start()
    for member in (1, 2):
        world.send(member, pack(make_heartbeat(FIRST, member, boot=1, epoch=UNKNOWN)))
    wait(world, 1)
    assert read(world, 0, "summary") is None


def test_side_with_a_quorum_does_not_doubt_its_file():
    six = make_network(6)
    world = start(six)
    adopt(world, range(4), six, six.follow(start_index=20))
    adopt(world, (4, 5), six, six.follow(start_index=21))
    wait(world, 1)
    assert read(world, 0, "problem") is None
    assert "has split" in read(world, 5, "problem")


def test_texts_of_the_largest_network_fit_the_status():
    large = make_network(256)
    world = World(large, alive=(0,))
    claim = encode_handovers([(large.document.hash, bytes(65))])
    for member in range(1, 256):
        world.send(member, pack(make_heartbeat(large, member, handovers=claim)), to=(0,))
    wait(world, 1)
    assert "(and 247 more)" in read(world, 0, "problem")
    assert len(read(world, 0, "problem")) < PROBLEM_CHARS_MAX


@pytest.mark.parametrize("abandoning", [(3,), (2, 3)], ids=["3:1", "2:2"])
def test_split_is_repaired_by_replacing_the_journals_of_one_side(abandoning):
    world = start()
    adopt(world, range(abandoning[0]), FIRST, KEPT)
    adopt(world, abandoning, FIRST, RIVAL)
    world.run_until(START + 400)
    assert "has split" in read(world, 3, "problem")
    assert read(world, 3, "missedFrom") <= START + 300
    restore(world, abandoning, FIRST, KEPT)
    wait(world, 90)
    stored = world.table.handovers[FIRST.document.hash]
    assert is_handed_over(FIRST.document, KEPT.document, stored)
    assert list_signers(world, KEPT) == [0, 1, 2, 3]
    assert len(world.get_rows()[-1].signatures) == 4
    assert not any(any(describe(world, index)["networkFile"].values()) for index in range(4))


def test_replacing_the_journals_of_the_wrong_side_signs_no_second_handover():
    world = start()
    adopt(world, range(3), FIRST, KEPT)
    adopt(world, (3,), FIRST, RIVAL)
    wait(world, 10)
    restore(world, range(3), FIRST, RIVAL)
    world.run_until(START + 400)
    assert list_signers(world, RIVAL) == [3]
    assert f"quorum's handover to epoch 2 (0x{KEPT.document.hash.hex()})" in read(
        world, 0, "problem"
    )
    assert read(world, 0, "superseded") == f"0x{FIRST.document.hash.hex()}"
    assert len(world.nodes[0].get_diagnostics(DiagnosticKind.FILE_OUTDATED)) == 1
    # HAND-3 still holds.
    assert world.get_rows()[-1].report.epoch == RIVAL.document.hash


def test_member_with_an_intact_journal_reads_the_database_before_it_signs():
    world = start()
    store(world, FIRST, KEPT)
    adopt(world, (0,), FIRST, RIVAL)
    restore(world, (1,), FIRST, RIVAL, lost_volume=False)
    wait(world, 5)
    assert list_signers(world, RIVAL) == []


def test_handover_that_is_stored_later_is_noticed():
    world = start()
    store(world, FIRST, KEPT)
    wait(world, 60)
    assert "outdated" in read(world, 0, "problem")
    assert read(world, 0, "missedFrom") is None
    world.run_until(START + 310)
    assert read(world, 0, "missedFrom") == START + 300
    adopt(world, (0,), FIRST, KEPT)
    wait(world, 1)
    assert (read(world, 0, "problem"), list_signers(world, KEPT)) == (None, [0])


@pytest.mark.parametrize("is_reported", [True, False], ids=["down", "failing"])
def test_database_outage_does_not_delay_an_intact_journal(is_reported):
    world = start()
    world.table.up = False
    if is_reported:
        world.server.stop()
    adopt(world, range(4), FIRST, KEPT)
    wait(world, 1)
    assert list_signers(world, KEPT) == [0, 1, 2, 3]


def test_new_journal_waits_for_the_database_across_restarts():
    world = start()
    world.server.stop()
    for lost_volume in (True, False):
        restore(world, range(4), FIRST, KEPT, lost_volume=lost_volume)
        world.server.stop()
        wait(world, 40)
        assert list_signers(world, KEPT) == []
    assert read(world, 0, "awaitsDatabase")
    assert "no handover until it has read its database" in read(world, 0, "summary")
    assert world.nodes[0].journal.votes
    world.server.start()
    wait(world, 1)
    assert list_signers(world, KEPT) == [0, 1, 2, 3]
    assert not world.nodes[0].journal.is_new


def test_database_does_not_release_a_handover_that_is_not_journaled():
    world = start()
    world.nodes[0].journal.full = True
    adopt(world, (0,), FIRST, KEPT)
    wait(world, 40)
    assert list_signers(world, KEPT) == []
    world.nodes[0].journal.full = False
    wait(world, 20)
    assert list_signers(world, KEPT) == [0]


@pytest.mark.parametrize(
    "signatures",
    [
        hand_over(FIRST, KEPT, range(2)),
        hand_over(FIRST, KEPT, (0, 1, 1)),
        hand_over(FIRST, RIVAL, range(3)),
        hand_over(make_network(4, seed="other"), KEPT, range(3)),
    ],
    ids=["too few", "repeated", "another successor", "other keys"],
)
def test_stored_handover_without_a_valid_quorum_is_ignored(signatures):
    world = start()
    store(world, FIRST, KEPT, signatures)
    adopt(world, (0,), FIRST, RIVAL)
    wait(world, 1)
    assert (read(world, 0, "problem"), list_signers(world, RIVAL)) == (None, [0])


def test_rival_from_an_older_epoch_is_ignored():
    world = start()
    third = KEPT.follow(start_index=4)
    world.run_until(START + 400)
    store(world, FIRST, RIVAL)
    restore(world, (0,), FIRST, KEPT, third)
    wait(world, 1)
    assert read(world, 0, "superseded") is None
    assert (list_signers(world, KEPT), list_signers(world, third, KEPT)) == ([], [0])


@pytest.mark.parametrize("is_up", [True, False])
def test_override_applies_to_one_epoch(is_up):
    world = start()
    store(world, FIRST, KEPT)
    world.table.up = is_up
    world.nodes[0].forced_handover = FIRST.document.hash
    world.nodes[1].forced_handover = UNKNOWN
    restore(world, (0, 1), FIRST, RIVAL)
    wait(world, 1)
    assert list_signers(world, RIVAL) == [0]
    assert (read(world, 0, "superseded"), read(world, 0, "awaitsDatabase")) == (None, False)


def test_audit_keeps_the_rows_of_the_missing_epoch():
    world = World(FIRST, start_s=START + 400)
    store(world, FIRST, KEPT)
    genuine = KEPT.rows(KEPT.signed(1))
    earlier = make_network(4, seed="forger")
    forged = earlier.rows(earlier.signed(1))
    wait(world, 60)
    world.table.insert((*genuine, *forged), world.true_ms)
    world.server.start()
    wait(world, 120)
    kept = world.table.rows.keys()
    assert ({row.id for row in genuine} <= kept, forged[0].id in kept) == (True, False)
