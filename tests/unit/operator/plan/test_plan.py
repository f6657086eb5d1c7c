from __future__ import annotations

from dataclasses import replace

import pytest

import gossip_price_operator.plan.planner
from gossip_price.network.document import NetworkFile, Peers
from gossip_price.spec.parse import make_network_file
from gossip_price_operator.model import names
from gossip_price_operator.model.values import (
    Blocker,
    JobState,
    NodeHealth,
    Observed,
    Plan,
    Workload,
)
from gossip_price_operator.plan.planner import LEAD_S, Desired, make_plan, replace_peers
from gossip_price_operator.resources.disruption import make_nodes_budget
from support.kube.operator_cases import (
    START,
    make_desired,
    make_health,
    make_inputs,
    make_ready,
    observe_running,
    settle_plan,
)

NOW = START + 100
OTHER = "ghcr.io/gossip-price/node:0.2.0"


def reasons(plan: Plan) -> list[str]:
    return [wait.reason for wait in plan.waits]


def want(spec: dict[str, object] | None = None, identities: int | None = None) -> Desired:
    return make_desired(make_inputs(spec, identities=identities))


def test_new_network_gets_first_epoch_and_all_nodes_together() -> None:
    plan = make_plan(want(), Observed(), NOW)
    assert plan.file is not None
    (document,) = plan.file.epochs
    assert (document.epoch, len(document.members), document.minimum_signers) == (1, 4, 3)
    assert plan.apply == plan.keep == (0, 1, 2, 3)
    assert [address.split("/")[2] for address in plan.file.peers.bootstrap] == [
        "eth-bootstrap-0.eth-bootstrap.prices.svc"
    ]
    assert not plan.is_done


def test_plan_for_converged_network_is_done_and_stable() -> None:
    desired = want()
    plan, again = settle_plan(desired, observe_running(desired), NOW)
    assert plan.is_done
    assert make_plan(desired, again, NOW + 5) == plan


def test_new_network_waits_for_missing_identity() -> None:
    plan = make_plan(want(identities=3), Observed(), NOW)
    assert (plan.file, plan.apply, reasons(plan)) == (None, (), ["IdentitiesMissing"])


def test_new_node_without_identity_does_not_block_other_nodes() -> None:
    observed = observe_running(want())
    nodes = {number: node for number, node in observed.nodes.items() if number != 1}
    desired = want({"nodes": {"count": 5}}, identities=4)
    plan = make_plan(desired, replace(observed, nodes=nodes), NOW)
    assert plan.file == make_plan(want(), observed, NOW).file
    assert 1 in plan.apply
    assert 4 not in plan.apply
    assert "IdentitiesMissing" in reasons(plan)


def test_paused_or_blocked_network_is_not_changed() -> None:
    lost = Blocker("IdentityLost", "node 2: put it back")
    for desired, blockers, reason in (
        (want({"paused": True}), (), "Paused"),
        (want(), (lost,), "IdentityLost"),
    ):
        observed = observe_running(desired, blockers=blockers)
        plan = make_plan(desired, replace(observed, nodes={0: make_ready("old")}), NOW)
        assert (plan.apply, plan.remove, reasons(plan)) == ((), (), [reason])
        assert plan.file == observed.file


# --- Rolling updates ---


def roll(desired: Desired) -> Observed:
    observed = observe_running(desired)
    return replace(observed, nodes=dict.fromkeys(observed.nodes, make_ready("old")))


def test_rollout_updates_one_node_at_a_time() -> None:
    desired = want()
    observed = roll(desired)
    order = []
    for _ in range(4):
        plan = make_plan(desired, observed, NOW)
        (number,) = [n for n in plan.apply if observed.nodes[n].template_hash == "old"]
        order.append(number)
        assert "RollingOut" in reasons(plan)
        half = Workload(desired.templates[number], image=observed.nodes[number].image)
        observed = replace(observed, nodes={**observed.nodes, number: half})
        waiting = make_plan(desired, observed, NOW)
        assert not [n for n in waiting.apply if observed.nodes[n].template_hash == "old"]
        assert f"node {number}" in waiting.waits[0].message
        up = make_ready(desired.templates[number])
        observed = replace(observed, nodes={**observed.nodes, number: up})
    assert order == [0, 1, 2, 3]
    assert make_plan(desired, observed, NOW).is_done


def test_stuck_rollout_names_the_node_and_accepts_a_corrected_spec() -> None:
    desired = want()
    observed = roll(desired)
    stuck = Workload(desired.templates[0], problem="ImagePullBackOff: no such image")
    plan = make_plan(desired, replace(observed, nodes={**observed.nodes, 0: stuck}), NOW)
    assert plan.apply == (0,)  # already up to date, so this apply changes nothing
    assert "node 0: ImagePullBackOff: no such image" in plan.waits[0].message
    corrected = make_desired(make_inputs({"nodes": {"image": OTHER}}))
    plan = make_plan(corrected, replace(observed, nodes={**observed.nodes, 0: stuck}), NOW)
    assert plan.apply == (0,)
    assert reasons(plan)[-1] == "RolloutWaiting"


def test_node_that_reports_unready_is_replaced_first() -> None:
    desired = want()
    observed = roll(desired)
    unready = make_health(NOW, ready=False, problems={"clock": "27 s behind"})
    observed = replace(observed, health={**observed.health, 2: unready})
    plan = make_plan(desired, observed, NOW)
    assert plan.apply == (2,)
    assert "node 2: 27 s behind" in plan.waits[0].message


def test_rollout_without_spare_member_waits_for_settlement() -> None:
    desired = want({"nodes": {"count": 3}})
    observed = roll(desired)
    before = {n: make_health(NOW, settled_round=START - 600) for n in range(3)}
    plan = make_plan(desired, replace(observed, health=before), NOW)
    assert (plan.apply, reasons(plan)) == ((), ["RollingWithoutSpare"])
    plan = make_plan(desired, observed, NOW)
    assert (plan.apply, reasons(plan)) == ((0,), ["RollingWithoutSpare"])


def test_rollout_does_not_wait_for_settlement_without_prices() -> None:
    desired = want({"nodes": {"count": 3}})
    dry = {n: make_health(NOW, settled_round=None) for n in range(3)}
    assert make_plan(desired, replace(roll(desired), health=dry), NOW).apply == (0,)


@pytest.mark.parametrize(
    ("state", "reason", "applied"),
    [
        (JobState.RUNNING, "Migrating", ()),
        (JobState.DONE, "RollingOut", (0,)),
    ],
)
def test_new_image_waits_for_migration(
    state: JobState, reason: str, applied: tuple[int, ...]
) -> None:
    desired = make_desired(make_inputs({"nodes": {"image": OTHER}}))
    plan = make_plan(desired, replace(roll(desired), migration=state), NOW)
    assert (plan.apply, reasons(plan)) == (applied, [reason])


def test_drift_on_all_nodes_is_reverted_one_node_at_a_time() -> None:
    desired = want()
    observed = observe_running(desired)
    edited = {n: replace(load, is_drifted=True) for n, load in observed.nodes.items()}
    assert make_plan(desired, replace(observed, nodes=edited), NOW).apply == (0,)


# --- Scaling and epochs ---


def test_scale_up_admits_then_waits_for_ready_then_activates() -> None:
    desired = want({"nodes": {"count": 5}})
    small = observe_running(want())
    plan, observed = settle_plan(desired, small, NOW)
    assert plan.file is not None
    assert small.file is not None
    assert plan.file.epochs == small.file.epochs
    newcomer = desired.inputs.nodes[4]
    assert plan.file.peers.admitted == (newcomer.peer_id,)
    assert 4 in plan.apply
    assert "NewNodesNotReady" in reasons(plan)
    observed = replace(
        observed,
        nodes={**observed.nodes, 4: make_ready(desired.templates[4])},
        health={**observed.health, 4: make_health(NOW)},
    )
    plan, observed = settle_plan(desired, observed, NOW)
    assert plan.file is not None
    first, second = plan.file.epochs
    assert newcomer.member in second.members
    assert second.start >= NOW + LEAD_S
    assert second.previous == "0x" + first.hash.hex()
    assert "EpochStarting" in reasons(plan)
    assert make_plan(desired, observed, NOW + 10).file == plan.file
    active = replace(
        observed, health={n: make_health(second.start, proven_epoch=2) for n in range(5)}
    )
    assert make_plan(desired, active, second.start + 60).is_done


@pytest.mark.parametrize(("count", "asked"), [(8, 6), (8, 7), (10, 9)])
def test_threshold_is_kept_while_new_nodes_start(count: int, asked: int) -> None:
    running = observe_running(want({"nodes": {"count": 7}, "consensus": {"minimumSigners": 6}}))
    desired = want({"nodes": {"count": count}, "consensus": {"minimumSigners": asked}})
    plan = make_plan(desired, running, NOW)
    assert "NewNodesNotReady" in reasons(plan)
    assert plan.file is not None
    assert [(one.minimum_signers, len(one.members)) for one in plan.file.epochs] == [(6, 7)]


def test_scale_down_deactivates_then_drains_then_deletes() -> None:
    five = want({"nodes": {"count": 5}})
    desired = make_desired(make_inputs(identities=5))
    leaving = desired.inputs.nodes[4]
    plan, observed = settle_plan(desired, observe_running(five), NOW)
    assert plan.file is not None
    second = plan.file.epochs[-1]
    assert leaving.member not in second.members
    assert leaving.peer_id in plan.file.peers.admitted
    assert (plan.remove, plan.keep) == ((), (0, 1, 2, 3, 4))
    assert "NodeLeaving" in reasons(make_plan(desired, observed, second.start - 1))
    at = second.start + 10
    read = {n: make_health(at, known_epoch=2) for n in observed.health}
    plan, observed = settle_plan(desired, replace(observed, health=read), at)
    assert (plan.remove, reasons(plan)) == ((), ["NodeDraining"])
    proven = replace(observed, health={n: make_health(at, proven_epoch=2) for n in observed.health})
    assert make_plan(desired, proven, at).remove == ()
    settled = second.start + second.settle_cap + second.skew
    plan = make_plan(desired, proven, settled)
    assert (plan.remove, plan.keep) == ((4,), (0, 1, 2, 3))
    assert plan.file is not None
    assert plan.file.peers.admitted == ()


def test_node_that_never_was_a_member_is_removed_immediately() -> None:
    desired = make_desired(make_inputs(identities=5))
    observed = observe_running(desired)
    late = replace(observed, nodes={**observed.nodes, 4: Workload("x")})
    assert make_plan(desired, late, NOW).remove == (4,)


def make_unproven_health(known: dict[int, int]) -> dict[int, NodeHealth]:
    """Return the health of nodes without a proven round, given each one's known epoch."""
    return {n: make_health(NOW, proven_epoch=None, known_epoch=k) for n, k in known.items()}


def test_unproven_first_epoch_can_be_replaced_immediately() -> None:
    mistyped = observe_running(want({"pairs": ["ETH-UDS"]}))
    for health in (make_unproven_health(dict.fromkeys(range(4), 1)), {}):
        # A node does not start if no source has any of its pairs.
        crashing = {n: replace(one, ready=0, problem="Error") for n, one in mistyped.nodes.items()}
        for nodes in (mistyped.nodes, crashing):
            observed = replace(mistyped, nodes=nodes, health=health)
            plan = make_plan(want(), observed, NOW)
            assert plan.file is not None
            assert [document.pairs for document in plan.file.epochs] == [("ETH-UDS",), ("ETH-USD",)]


def test_unproven_epoch_is_replaced_once_enough_members_have_loaded_it() -> None:
    plan, observed = settle_plan(want({"pairs": ["ETH-UDS"]}), observe_running(want()), NOW)
    assert plan.file is not None
    at = plan.file.epochs[-1].start + 60
    few = replace(observed, health=make_unproven_health({0: 2, 1: 2, 2: 1}))
    plan = make_plan(want(), few, at)
    assert plan.file == few.file
    assert reasons(plan) == ["EpochNotTakenUp", "EpochNotRead"]
    assert plan.waits[1].message.startswith("node 2: epoch 2 is not loaded yet")
    enough = replace(observed, health=make_unproven_health({0: 2, 1: 2, 2: 2}))
    plan = make_plan(want(), enough, at)
    assert plan.file is not None
    assert [document.pairs[0] for document in plan.file.epochs] == ["ETH-USD", "ETH-UDS", "ETH-USD"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("wrong_count", "running", "count"), [(7, 4, 4), (10, 6, 4), (40, 8, 4), (7, 5, 5)]
)
def test_mistyped_node_count_can_be_corrected(wrong_count: int, running: int, count: int) -> None:
    """Nodes that were never scheduled cannot sign in any epoch, so they do not block it."""
    observed = observe_running(want({"nodes": {"count": wrong_count}}))
    nodes = {
        n: one if n < running else Workload("x", is_placed=False)
        for n, one in observed.nodes.items()
    }
    wanted = make_desired(make_inputs({"nodes": {"count": count}}, identities=wrong_count))
    observed = replace(observed, nodes=nodes)
    now = NOW
    for _ in range(200):
        assert observed.file is not None
        known = observed.file.epochs[-1].epoch
        health = {n: make_health(now, proven_epoch=None, known_epoch=known) for n in range(running)}
        seen = replace(observed, health=health, is_file_published=True)
        _, observed = settle_plan(wanted, seen, now)
        now += 60
    assert observed.file is not None
    newest = observed.file.epochs[-1]
    assert (len(newest.members), newest.minimum_signers) == (count, count * 2 // 3 + 1)


def test_removing_document_ref_keeps_external_members() -> None:
    observed = observe_running(want({"nodes": {"count": 5}}))
    inputs = replace(make_inputs({"nodes": {"count": 3}}), has_supplied=True)
    assert observed.file is not None
    peers = Peers(bootstrap=("/dns/theirs.example/tcp/8000/p2p/x",), listeners=("theirs",))
    observed = replace(observed, file=replace_peers(observed.file, peers))
    plan = make_plan(make_desired(inputs), observed, NOW)
    assert plan.file is not None
    assert observed.file is not None
    assert plan.file.epochs == observed.file.epochs
    assert peers.bootstrap[0] in plan.file.peers.bootstrap
    assert plan.file.peers.listeners == peers.listeners
    assert next((wait.reason, wait.is_stalled) for wait in plan.waits) == ("DocumentMissing", True)


def test_unreachable_members_are_reported_with_a_remedy() -> None:
    _, observed = settle_plan(want({"pairs": ["ETH-UDS"]}), observe_running(want()), NOW)
    silent = replace(observed, health={})
    plan = make_plan(want(), silent, NOW + 1_500)
    assert [(wait.reason, wait.is_stalled) for wait in plan.waits] == [("EpochNotTakenUp", True)]
    assert "remedy: allow the operator to reach the pods on port 8080" in plan.waits[0].message
    # If the resource is recreated a day later, its starting nodes do not stall it.
    plan = make_plan(want(), replace(silent, nodes={}), NOW + 86_400)
    assert (plan.apply, any(wait.is_stalled for wait in plan.waits)) == ((0, 1, 2, 3), False)


def test_proven_epoch_can_be_followed_while_members_are_unavailable() -> None:
    _, observed = settle_plan(want({"pairs": ["BTC-USD"]}), observe_running(want()), NOW)
    two = {n: make_health(NOW, proven_epoch=2) for n in range(2)}
    plan = make_plan(want(), replace(observed, health=two), NOW + 1_500)
    assert plan.file is not None
    assert len(plan.file.epochs) == 3


def test_node_without_the_upcoming_epoch_is_reported() -> None:
    plan, observed = settle_plan(want({"pairs": ["BTC-USD"]}), observe_running(want()), NOW)
    assert plan.file is not None
    start = plan.file.epochs[-1].start
    late = replace(observed, health=make_unproven_health({0: 2, 1: 2, 2: 2, 3: 1}))
    early = make_plan(want({"pairs": ["BTC-USD"]}), late, start - 50)
    assert (reasons(early), early.remind, early.recheck_s) == (["EpochStarting"], (3,), 5)
    plan = make_plan(want({"pairs": ["BTC-USD"]}), late, start - 10)
    assert reasons(plan) == ["EpochStarting", "EpochNotRead"]
    assert plan.waits[1].message == "node 3: epoch 2 is not loaded yet"
    plan = make_plan(want({"pairs": ["BTC-USD"]}), late, start + 300)
    assert [(wait.reason, wait.is_stalled) for wait in plan.waits] == [("EpochNotRead", True)]
    assert (plan.remind, plan.recheck_s) == ((), None)


def test_multi_epoch_transition_reports_its_end_time() -> None:
    seven = observe_running(want({"price": {"interval": "7m"}}))
    plan, observed = settle_plan(want({"price": {"interval": "10m"}}), seven, NOW)
    assert plan.file is not None
    assert [document.interval for document in plan.file.epochs] == [420, 60]
    assert "; 1 more will follow, the last at 2027-01-15T08:" in plan.waits[0].message
    later = make_plan(want({"price": {"interval": "10m"}}), observed, NOW + 10)
    assert later.waits == plan.waits


def test_disruption_budget_changes_when_the_next_epoch_starts() -> None:
    three = observe_running(want({"nodes": {"count": 3}}))
    desired = want()
    plan, _ = settle_plan(desired, replace(three, nodes=observe_running(desired).nodes), NOW)
    assert plan.file is not None
    start = plan.file.epochs[-1].start
    assert plan.recheck_s is not None
    assert plan.recheck_s <= start - NOW

    def get_spare(now: int) -> int:
        assert plan.file is not None
        spare: int = make_nodes_budget(desired.inputs, plan.file, now)["spec"]["maxUnavailable"]
        return spare

    assert (get_spare(start - 1), get_spare(start)) == (0, 1)


def test_disruption_budget_excludes_nodes_that_are_not_yet_members() -> None:
    desired = want({"nodes": {"count": 5}})
    file = observe_running(want()).file
    assert file is not None
    (expression,) = make_nodes_budget(desired.inputs, file, NOW)["spec"]["selector"][
        "matchExpressions"
    ]
    assert (expression["key"], expression["values"]) == (names.NODE_LABEL, ["0", "1", "2", "3"])


def test_rollout_skips_lost_kubernetes_node_if_quorum_allows() -> None:
    for count, chosen in ((7, [0]), (4, [])):
        desired = want({"nodes": {"count": count}})
        observed = roll(desired)
        gone = Workload(
            desired.templates[3], lost_machine="a", problem="Kubernetes node a is unreachable"
        )
        observed = replace(observed, nodes={**observed.nodes, 3: gone})
        plan = make_plan(desired, observed, NOW)
        assert [n for n in plan.apply if observed.nodes[n].template_hash == "old"] == chosen


def test_epoch_that_exceeds_configmap_limit_is_not_created(monkeypatch: pytest.MonkeyPatch) -> None:
    desired = want({"pairs": ["BTC-USD"]})
    observed = observe_running(want())
    assert observed.file is not None
    monkeypatch.setattr(
        gossip_price_operator.plan.planner, "FILE_BYTES_MAX", len(observed.file.encode())
    )
    plan = make_plan(desired, observed, NOW)
    assert plan.file is not None
    assert len(plan.file.epochs) == 1
    assert (reasons(plan), plan.waits[0].is_stalled) == (["RecordFull"], True)


def test_unready_new_nodes_do_not_block_other_changes() -> None:
    desired = want({"nodes": {"count": 7}, "pairs": ["BTC-USD"]})
    plan = make_plan(desired, observe_running(want()), NOW)
    assert plan.file is not None
    newest = plan.file.epochs[-1]
    assert (newest.pairs, len(newest.members)) == (("BTC-USD",), 4)


def test_wait_messages_do_not_change_over_time() -> None:
    desired = want({"pairs": ["BTC-USD"]})
    plan, observed = settle_plan(desired, observe_running(want()), NOW)
    later = make_plan(desired, observed, NOW + 7)
    assert later.waits == plan.waits


# --- Supplied documents ---


def supply(spec: dict[str, object] | None = None) -> tuple[Desired, NetworkFile]:
    inputs = make_inputs({"documentRef": {"name": "shared"}, **(spec or {})})
    members = [make_inputs(identities=6).nodes[number].member for number in range(6)]
    file = make_network_file(inputs.spec, members, network_id=bytes(32), start=START)
    return make_desired(inputs, file), file


def test_supplied_epochs_are_used_unchanged_with_local_peers_added() -> None:
    desired, file = supply()
    plan = make_plan(desired, Observed(), NOW)
    assert plan.file is not None
    assert plan.file.epochs == file.epochs
    assert len(plan.file.peers.bootstrap) == 1


def test_rejects_supplied_document_that_lacks_existing_epochs() -> None:
    desired, _ = supply()
    running = observe_running(want())
    plan = make_plan(desired, running, NOW)
    assert plan.file is not None
    assert running.file is not None
    assert plan.file.epochs == running.file.epochs
    assert (reasons(plan), plan.waits[0].is_stalled) == (["DocumentDiffers"], True)
    missing = make_plan(replace(desired, supplied=None), Observed(), NOW)
    assert (missing.file, reasons(missing)) == (None, ["DocumentMissing"])
