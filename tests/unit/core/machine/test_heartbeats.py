"""Member presence and connectivity, as each node of a network derives them from heartbeats."""

from __future__ import annotations

from itertools import pairwise

import msgspec
import pytest

from gossip_price.core import events as ev
from gossip_price.core import heartbeats
from gossip_price.core.limits import HEARTBEAT_EARLY_MS, HEARTBEAT_MS, HEARTBEAT_SHARE_MS
from gossip_price.core.reachability import (
    MemberPresence,
    State,
    compute_state,
    find_deaf,
    find_isolated,
)
from gossip_price.core.sync import reqresp
from gossip_price.core.wire import decode, decode_view, encode_heard
from support.protocol.crafted import make_heartbeat, pack
from support.protocol.networks import START, SampleNetwork, make_network
from support.protocol.prior_history import (
    NEXT_DAY,
    get_proven_signers,
    make_history,
    start_with_history,
)
from support.protocol.world import STORE, World


def describe(world: World, index: int) -> tuple[MemberPresence, ...]:
    node = world.nodes[index]
    return node.stepper.machine.describe_presence(world.now(node))


def get_states(world: World, index: int) -> list[State]:
    return [compute_state(one) for one in describe(world, index)]


def name(world: World, *indices: int) -> list[bytes]:
    return [world.network.document.addresses[index] for index in indices]


def test_heartbeats_carry_counts_and_connections() -> None:
    network = make_network(4)
    world = World(network)
    world.run_until(START + 25)
    beat = [beat for data in world.nodes[1].published for beat in decode(data).heartbeats][-1]
    view = decode_view(beat, network.document)
    assert view.connected == 0b1101
    assert view.heard[1] == 0
    assert all(view.heard[other] >= 4 for other in (0, 2, 3))


def test_all_nodes_report_the_same_view_of_a_healthy_network() -> None:
    network = make_network(4)
    world = World(network)
    world.run_until(START + 40)
    for index in range(4):
        presences = describe(world, index)
        assert [one.member for one in presences] == list(network.document.addresses)
        assert [one.is_me for one in presences] == [other == index for other in range(4)]
        assert get_states(world, index) == [State.ALIVE] * 4
        assert find_isolated(presences) == []
        assert find_deaf(presences) == {}
        for one in presences:
            assert one.version == "test"
            assert one.store == STORE
            assert one.connected == set(network.document.addresses) - {one.member}


def test_stopped_member_becomes_late_then_silent_and_isolated() -> None:
    world = World(make_network(4))
    world.run_until(START + 40)
    world.kill(3)
    seen = []
    for second in range(40, 70):
        world.run_until(START + second)
        state = get_states(world, 0)[3]
        if state not in seen:
            seen.append(state)
    assert seen == [State.ALIVE, State.LATE, State.SILENT]
    for index in range(3):
        assert find_isolated(describe(world, index)) == name(world, 3)
        assert find_deaf(describe(world, index)) == {}
    world.begin(3)
    world.run_until(START + 100)
    assert get_states(world, 0) == [State.ALIVE] * 4
    assert find_isolated(describe(world, 0)) == []


def test_member_outage_does_not_make_others_appear_deaf() -> None:
    world = World(make_network(4))
    world.run_until(START + 40)
    for begin_s, end_s in ((40, 80), (80, 120)):
        (world.kill if begin_s == 40 else world.begin)(3)
        for second in range(begin_s, end_s):
            world.run_until(START + second)
            for index in range(3 if begin_s == 40 else 4):
                assert find_deaf(describe(world, index)) == {}
                assert set(find_isolated(describe(world, index))) <= set(name(world, 3))


def test_one_way_loss_marks_the_receiver_deaf_and_no_member_isolated() -> None:
    world = World(make_network(4))
    world.drops = lambda sender, receiver, data: (sender, receiver) == (1, 3)
    world.run_until(START + 120)
    for index in range(4):
        assert find_deaf(describe(world, index)) == {name(world, 3)[0]: name(world, 1)}
        assert find_isolated(describe(world, index)) == []


def test_disconnected_member_reports_that_it_receives_from_no_peer() -> None:
    world = World(make_network(4))
    world.drops = lambda sender, receiver, data: 2 in (sender, receiver)
    # The member has no open reports, so it uses the quiet heartbeat interval.
    world.run_until(START + 420)
    assert find_deaf(describe(world, 2)) == {name(world, 2)[0]: name(world, 0, 1, 3)}
    assert find_isolated(describe(world, 2)) == []  # one reporter is not enough
    assert find_isolated(describe(world, 0)) == name(world, 2)


def test_distinguishes_a_never_seen_member_from_a_silent_one() -> None:
    world = World(make_network(4), alive=[0, 1, 2])
    world.run_until(START + 60)
    assert get_states(world, 0) == [State.ALIVE] * 3 + [State.NEVER]
    assert describe(world, 0)[3].received is None
    assert find_isolated(describe(world, 0)) == name(world, 3)


@pytest.mark.parametrize(("interval", "minutes"), [(15, 6), (600, 31)])
def test_members_stay_alive_at_the_quiet_interval(interval: int, minutes: int) -> None:
    world = World(make_network(4, interval=interval))
    for minute in range(1, minutes):
        world.run_until(START + 60 * minute)
        for index in range(4):
            assert get_states(world, index) == [State.ALIVE] * 4
            assert find_isolated(describe(world, index)) == []


def test_extra_heartbeats_from_a_flapping_database_make_no_member_late() -> None:
    world = World(make_network(4, interval=600))
    world.run_until(START + 300)
    for second in range(300, 400, 3):
        world.give(0, ev.StoreDown("flapping"))
        world.notify_store_up(0, STORE)
        world.run_until(START + second)
        assert get_states(world, 0) == [State.ALIVE] * 4


def test_restart_with_unsettled_reports_marks_no_member_silent() -> None:
    world = World(make_network(4, interval=600))
    world.run_until(START + 5)
    world.restart(0)
    for second in range(5, 180):
        world.run_until(START + second)
        assert set(get_states(world, 0)) <= {State.ALIVE, State.LATE, State.NEVER}


def test_silence_is_detected_after_a_restart_while_one_member_never_signs() -> None:
    """Some report always awaits a signer, and the first of them is restored from the journal."""
    world = World(make_network(5), alive=[0, 1, 2, 3])
    world.run_until(START + 40)
    world.restart(0)
    # The quorum ends with this member, so the network is busy only until this round settles.
    world.run_until(START + 121)
    world.kill(3)
    world.run_until(START + 150)
    assert get_states(world, 0)[3] is State.SILENT


def test_catching_up_on_fully_signed_reports_marks_no_member_silent(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The peers have no open reports, so they use the quiet heartbeat interval."""
    monkeypatch.setattr(reqresp, "REQUEST_IDS_MAX", 4)
    network = make_network(4, interval=600)
    past = list(make_history(network, range(80), (0, 1, 2, 3)).values())
    world = start_with_history(network, {0: past, 1: past, 2: past, 3: []})
    world.latency = lambda sender, receiver: 2_000 if 3 in (sender, receiver) else 10
    world.run_until(NEXT_DAY + 60)
    known = set()
    for second in range(60, 300, 5):
        world.run_until(NEXT_DAY + second)
        assert State.SILENT not in get_states(world, 3)
        known.add(len(get_proven_signers(world, 3)))
    assert max(known) >= 80
    assert len(known) >= 12  # catch-up outlasts the silence threshold


def test_long_process_pause_marks_no_member_silent() -> None:
    world = World(make_network(4))
    world.run_until(START + 40)
    world.stop(0)
    world.run_until(START + 400)
    world.cont(0)
    assert set(get_states(world, 0)) <= {State.ALIVE, State.LATE}
    assert find_isolated(describe(world, 0)) == []


def test_listener_sees_all_members_and_is_not_listed() -> None:
    world = World(make_network(4))
    listener = world.add_listener(b"l" * 32)
    world.run_until(START + 40)
    presences = describe(world, listener.index)
    assert [one.is_me for one in presences] == [False] * 4
    assert get_states(world, listener.index) == [State.ALIVE] * 4
    assert find_isolated(presences) == []


def test_counts_every_message_from_members_and_none_from_non_members() -> None:
    network = make_network(4)
    world = World(network, alive=[0])
    world.run_until(START + 1)
    for data in (b"noise", pack(), msgspec.msgpack.encode([9, "another version"])):
        world.give(0, ev.Received(network.document.members[1].peer_id, data))
        world.give(0, ev.Received("non-member", data))
    world.run_until(START + 2)
    assert describe(world, 0)[0].heard == dict(
        zip(network.document.addresses, (0, 3, 0, 0), strict=True)
    )


def test_count_ages_reset_when_a_member_restarts() -> None:
    network = make_network(4)
    world = World(network, alive=[0, 2, 3])
    world.run_until(START + 40)

    def send_heartbeat(boot: int, sequence: int, counts: list[int], clock_ms: int = 0) -> None:
        heartbeat = make_heartbeat(
            network, 1, boot=boot, sequence=sequence, heard=encode_heard(counts), clock_ms=clock_ms
        )
        world.send(1, pack(heartbeat))
        world.run_until_ms(world.true_ms + 100)

    send_heartbeat(1, 1, [5, 0, 5, 5])
    world.run_until(START + 70)
    send_heartbeat(1, 2, [5, 0, 9, 9])
    unheard = describe(world, 0)[1].unheard
    first, _, third, fourth = network.document.addresses
    assert unheard[first] > 3
    assert unheard[third] == unheard[fourth] == 0
    send_heartbeat(2, 1, [5, 0, 9, 9])
    assert set(describe(world, 0)[1].unheard.values()) == {0}
    # A count of zero after an hour of uptime is stale immediately.
    send_heartbeat(3, 1, [0, 0, 9, 9], clock_ms=3_600_000)
    assert describe(world, 0)[1].unheard[first] > 3


def test_heartbeat_is_decoded_with_the_roster_of_its_own_epoch() -> None:
    network = make_network(4)
    following: SampleNetwork = network.follow(start_index=4, members=5)
    world = World(network)
    world.run_until(START + 40)
    chain = type(world.chain)([network.document, following.document])
    world.chain = chain
    for node in world.nodes:
        world.give(node.index, ev.NetworkChanged(chain))
    world.run_until(START + 100)
    presences = describe(world, 0)
    assert [one.member for one in presences] == list(following.document.addresses)
    both = set(network.document.addresses) & set(following.document.addresses)
    assert {one.member for one in presences if one.epoch == following.document.hash} == both
    for one in presences:
        if one.member in both:
            assert one.connected == both - {one.member}


@pytest.mark.slow
@pytest.mark.parametrize("is_one_dead", [True, False])
def test_nearly_due_heartbeat_shares_an_outgoing_envelope(
    is_one_dead: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    """With all members up, the heartbeat follows the round, so there is no envelope to share."""
    messages = []
    beats = []
    for early_ms in (0, HEARTBEAT_EARLY_MS):
        monkeypatch.setattr(heartbeats, "HEARTBEAT_EARLY_MS", early_ms)
        world = World(make_network(4), alive=range(3 if is_one_dead else 4))
        world.run_until(START + 300)
        sent = [decode(data) for node in world.nodes for data in node.published]
        messages.append(len(sent))
        beats.append(sum(len(one.heartbeats) for one in sent))
    assert (messages[1] < messages[0]) is is_one_dead
    assert beats[1] == beats[0]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("interval", "settle", "is_shared"),
    [(5, 30, True), (2, 30, True), (10, 30, False), (5, 8, False)],
)
def test_heartbeat_waits_for_an_observation_only_if_peers_can_still_repair(
    interval: int, settle: int, is_shared: bool
) -> None:
    world = World(make_network(4, interval=interval, settle=settle))
    world.run_until(START + 40)
    before = [len(node.published) for node in world.nodes]
    world.run_until(START + 70)
    for node, count in zip(world.nodes, before, strict=True):
        envelopes = [one for one in map(decode, node.published[count:]) if one.heartbeats]
        assert len(envelopes) >= 2
        assert all(one.observations for one in envelopes) == is_shared
        if is_shared:
            times = [one.heartbeats[0].clock_ms for one in envelopes]
            assert max(b - a for a, b in pairwise(times)) <= HEARTBEAT_MS + HEARTBEAT_SHARE_MS
