from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import msgspec
import pytest

from gossip_price.network.status_response import Disagreement
from gossip_price_operator.model.conditions import MESSAGE_LENGTH_MAX
from gossip_price_operator.model.values import (
    Blocker,
    JobState,
    MemberProblem,
    Observed,
    Plan,
    Wait,
    Workload,
)
from gossip_price_operator.plan.planner import make_plan
from gossip_price_operator.status.summary import View, compute_status
from support.api.disagreement import DISAGREEMENT, ETH, OBSERVATIONS
from support.kube.operator_cases import (
    START,
    make_desired,
    make_failing,
    make_health,
    make_inputs,
    make_ready,
    observe_running,
)

NOW = START + 100
ALL = {
    "Ready", "Reconciling", "Stalled", "PostgresReady", "BootstrapReady", "NodesReady",
    "PeersConnected", "PricesFlowing", "Degraded", "StorageSufficient",
    "ClaimsIntact", "HistoryIntact",
}  # fmt: skip
DESIRED = make_desired(make_inputs())


def view(observed: Observed, *, generation: int = 1, created: int = START - 9_000) -> View:
    plan = make_plan(DESIRED, observed, NOW)
    return View(
        "eth", generation, created, DESIRED.spec, observed, plan, identities=DESIRED.inputs.nodes
    )


def make_status(observed: Observed, now: int = NOW, **more: Any) -> dict[str, Any]:
    return compute_status(view(observed, **more), now)


def find(status: Mapping[str, Any], name: str) -> dict[str, Any]:
    (found,) = (item for item in status["conditions"] if item["type"] == name)
    return dict(found)


def get_state(status: Mapping[str, Any], name: str) -> tuple[str, str]:
    condition = find(status, name)
    return condition["status"], condition["reason"]


def test_running_network_is_ready_and_reports_its_fields() -> None:
    status = make_status(observe_running(DESIRED), generation=7)
    assert get_state(status, "Ready") == ("True", "Ready")
    assert get_state(status, "Reconciling") == ("False", "Reconciled")
    assert get_state(status, "Stalled") == ("False", "NotStalled")
    assert {item["type"] for item in status["conditions"]} == ALL
    assert {item["observedGeneration"] for item in status["conditions"]} == {7}
    assert status["observedGeneration"] == 7
    assert (status["nodes"], status["readyNodes"], status["minimumSigners"]) == (4, 4, 3)
    assert status["selector"] == (
        "app.kubernetes.io/component=node,app.kubernetes.io/instance=eth,"
        "app.kubernetes.io/name=gossip-price"
    )
    assert (status["epoch"]["number"], status["epoch"]["members"]) == (1, 4)
    assert status["epoch"]["start"] == "2027-01-15T08:00:00Z"
    price = status["lastPrice"]
    assert (price["pair"], price["price"], price["signers"]) == ("ETH-USD", "3001.12345678", 4)
    assert price["time"] == "2027-01-15T08:00:02Z"


def test_summary_does_not_list_the_reasons_of_other_conditions() -> None:
    starting = Workload("x")
    status = make_status(observe_running(DESIRED, postgres=starting, bootstrap=starting))
    assert get_state(status, "BootstrapReady") == ("False", "NotReady")
    assert find(status, "Ready")["message"] == find(status, "PostgresReady")["message"]


def test_status_of_unchanged_network_is_stable_over_time() -> None:
    observed = observe_running(DESIRED)
    first = make_status(observed)
    assert compute_status(view(observed), NOW + 300, first) == first


def test_transition_time_changes_only_with_condition_status() -> None:
    observed = observe_running(DESIRED)
    first = make_status(observed)
    down = replace(observed, nodes={**observed.nodes, 2: Workload("x", problem="OOMKilled")})
    second = compute_status(view(down), NOW + 10, first)
    third = compute_status(view(observed), NOW + 20, second)
    times = [find(status, "NodesReady")["lastTransitionTime"] for status in (first, second, third)]
    assert len(set(times)) == 3
    same = [find(status, "PostgresReady")["lastTransitionTime"] for status in (first, third)]
    assert same[0] == same[1]
    assert "node 2: OOMKilled" in find(second, "NodesReady")["message"]


def test_last_price_is_updated_once_per_round() -> None:
    observed = observe_running(DESIRED)
    three = {n: make_health(NOW) for n in range(4)}
    for number, health in three.items():
        three[number] = replace(health, prices=(replace(health.prices[0], signers=3),))
    first = make_status(replace(observed, health=three))
    assert first["lastPrice"]["signers"] == 3
    assert compute_status(view(observed), NOW + 5, first) == first
    later = {n: make_health(NOW + 600) for n in range(4)}
    next_round = compute_status(view(replace(observed, health=later)), NOW + 600, first)
    assert next_round["lastPrice"]["round"] == first["lastPrice"]["round"] + 600


def test_unreachable_nodes_yield_unknown_rather_than_false() -> None:
    observed = observe_running(DESIRED, health={})
    status = make_status(observed, now=START + 5_000)
    assert get_state(status, "PeersConnected") == ("Unknown", "NodesNotAsked")
    assert get_state(status, "PricesFlowing") == ("Unknown", "NodesNotAsked")
    assert get_state(status, "NodesReady") == ("True", "Ready")
    assert get_state(status, "Ready")[0] == "Unknown"


@pytest.mark.parametrize(
    ("problems", "expected"),
    [({}, ("True", "SoleMember")), ({"peers": "not connected"}, ("False", "NodesAlone"))],
)
def test_a_sole_member_needs_a_peer_only_if_it_says_so(problems, expected) -> None:
    desired = make_desired(make_inputs({"nodes": {"count": 1}, "consensus": {"minimumSigners": 1}}))
    health = make_health(NOW, peers=0, ready=not problems, problems=problems)
    observed = observe_running(desired, health={0: health})
    plan = make_plan(desired, observed, NOW)
    seen = View("eth", 1, START, desired.spec, observed, plan, identities=desired.inputs.nodes)
    status = compute_status(seen, NOW)
    assert get_state(status, "PeersConnected") == expected
    assert get_state(status, "Ready")[0] == expected[0]


def test_a_node_without_peers_is_named() -> None:
    observed = observe_running(DESIRED)
    alone = {**observed.health, 3: make_health(NOW, peers=0)}
    status = make_status(replace(observed, health=alone))
    assert get_state(status, "PeersConnected") == ("False", "NodesAlone")
    assert "node 3" in find(status, "PeersConnected")["message"]
    assert get_state(status, "Ready")[0] == "False"


@pytest.mark.parametrize(
    ("interval", "age_s", "priced", "expected", "ready"),
    [
        # With long rounds, Ready needs a quorum that can fetch prices, until a price is overdue.
        ("10m", 0, 4, ("Unknown", "FirstPriceDue"), "True"),
        ("10m", 1_200, 3, ("Unknown", "FirstPriceDue"), "True"),
        ("10m", 0, 2, ("Unknown", "Starting"), "Unknown"),
        ("10m", 1_291, 4, ("False", "NoPrices"), "False"),
        # With short rounds, Ready needs the first price.
        ("15s", 20, 4, ("Unknown", "Starting"), "Unknown"),
        ("15s", 121, 4, ("False", "NoPrices"), "False"),
    ],
)
def test_new_network_readiness_depends_on_round_length(
    interval: str, age_s: int, priced: int, expected: tuple[str, str], ready: str
) -> None:
    desired = make_desired(make_inputs({"price": {"interval": interval}}))
    health = {
        n: make_health(NOW, prices=(), proven_epoch=None, priced=1 if n < priced else None)
        for n in range(4)
    }
    observed = observe_running(desired, health=health)
    now = START + age_s
    plan = make_plan(desired, observed, now)
    made = View("eth", 1, START, desired.spec, observed, plan, identities=desired.inputs.nodes)
    status = compute_status(made, now)
    assert get_state(status, "PricesFlowing") == expected
    assert get_state(status, "Ready")[0] == ready
    assert "stored" not in find(status, "Ready")["message"]


def with_failing_sources(count: int) -> dict[int, Any]:
    """Return the health of four nodes, of which the first `count` have failing sources."""
    no: dict[str, Any] = {"priced": 0, "source_problem": "ETH-USD: coinbase: timeout"}
    return {n: make_health(NOW, **(no if n < count else {})) for n in range(4)}


def test_failing_sources_are_reported_before_prices_stop() -> None:
    health = {
        n: replace(one, prices=(), proven_epoch=None) for n, one in with_failing_sources(4).items()
    }
    new = make_status(observe_running(DESIRED, health=health), created=START)
    assert get_state(new, "PricesFlowing") == get_state(new, "Ready") == ("False", "SourcesFailing")
    assert "nodes 0-3: ETH-USD: coinbase: timeout" in find(new, "Ready")["message"]
    later = make_status(observe_running(DESIRED, health=with_failing_sources(2)), now=START + 1_291)
    assert get_state(later, "PricesFlowing") == ("False", "SourcesFailing")
    immediate = make_status(observe_running(DESIRED, health=with_failing_sources(2)))
    assert get_state(immediate, "PricesFlowing") == ("True", "SourcesFailing")
    assert "timeout" in find(immediate, "PricesFlowing")["message"]
    assert (
        get_state(
            make_status(observe_running(DESIRED, health=with_failing_sources(1))), "PricesFlowing"
        )[1]
        == "Flowing"
    )


def lose(observed: Observed, *numbers: int, machine: str = "machine-7") -> Observed:
    problem = f"Kubernetes node {machine} is unreachable"
    lost = Workload("x", problem=problem, machine=machine, lost_machine=machine)
    health = {n: one for n, one in observed.health.items() if n not in numbers}
    return replace(
        observed, nodes={**observed.nodes, **dict.fromkeys(numbers, lost)}, health=health
    )


def test_lost_quorum_names_the_kubernetes_node_and_a_remedy() -> None:
    observed = observe_running(DESIRED)
    one = make_status(lose(observed, 1))
    assert get_state(one, "PricesFlowing") == ("True", "Flowing")
    assert get_state(one, "Ready")[1] == "NotReady"
    database = Workload(
        "p", problem="Kubernetes node machine-7 is unreachable", lost_machine="machine-7"
    )
    two = make_status(replace(lose(observed, 1, 2), postgres=database))
    assert get_state(two, "PricesFlowing") == get_state(two, "Ready") == ("False", "QuorumLost")
    message = find(two, "Ready")["message"]
    assert "2 of 4 members are available but the quorum is 3" in message
    assert "nodes 1, 2: Kubernetes node machine-7 is unreachable" in message
    assert "kubectl delete node machine-7" in message
    assert "kubectl delete node machine-7" in find(two, "PostgresReady")["message"]


def test_lost_quorum_is_reported_before_first_price_and_while_stalled() -> None:
    nodes = observe_running(DESIRED).nodes
    unschedulable = make_failing("Unschedulable: 3 had volume node affinity conflict")
    new = Observed(
        nodes={0: nodes[0], 1: unschedulable, 2: unschedulable, 3: nodes[3]},
        file=observe_running(DESIRED).file,
    )
    late = START + 3_000
    status = make_status(new, late)
    assert get_state(status, "Ready") == ("False", "QuorumLost")
    assert "kubectl delete pvc" in find(status, "Ready")["message"]
    wait = Wait("Refused", "PodMonitor eth: remedy: x", is_stalled=True)
    stalled = compute_status(replace(view(new), plan=Plan(new.file, waits=(wait,))), late)
    assert get_state(stalled, "Ready") == ("False", "QuorumLost")
    assert get_state(stalled, "Stalled") == ("True", "Refused")


def test_starting_nodes_do_not_count_as_lost_quorum() -> None:
    observed = observe_running(DESIRED)
    starting = {**observed.nodes, 1: Workload("x"), 2: Workload("x")}
    status = make_status(replace(observed, nodes=starting))
    assert get_state(status, "PricesFlowing") == ("True", "Flowing")


@pytest.mark.parametrize(
    ("machines", "reason"),
    [("aabc", "MachineHoldsTooMany"), ("abcd", "Ready"), ("aaaa", "MachineHoldsTooMany")],
)
def test_reports_kubernetes_node_that_hosts_too_many_members(machines: str, reason: str) -> None:
    observed = observe_running(DESIRED)
    nodes = {n: replace(observed.nodes[n], machine=machine) for n, machine in enumerate(machines)}
    status = make_status(replace(observed, nodes=nodes))
    assert get_state(status, "NodesReady") == ("True", reason)
    assert get_state(status, "Ready")[0] == "True"


def accuse(problem: str, by: tuple[int, ...], of: int) -> dict[int, Any]:
    address = DESIRED.inputs.nodes[of].address
    return {
        n: make_health(NOW, degraded=(MemberProblem(address, problem),) if n in by else ())
        for n in range(4)
    }


@pytest.mark.parametrize(
    ("problem", "by", "is_degraded"),
    [
        ("has a skewed clock", (0, 1, 3), True),
        ("has a skewed clock", (0,), False),  # a single reporter may itself be wrong
        ("has a duplicate instance", (2,), True),  # only the node itself can detect this
        ("observes deviating prices", (0, 1), True),
    ],
)
def test_degraded_requires_self_report_or_majority(
    problem: str, by: tuple[int, ...], *, is_degraded: bool
) -> None:
    status = make_status(observe_running(DESIRED, health=accuse(problem, by, of=2)))
    reason = "MembersDegraded" if is_degraded else "MembersAgree"
    assert get_state(status, "Degraded") == (str(is_degraded), reason)
    assert get_state(status, "Ready") == ("True", "Degraded" if is_degraded else "Ready")
    assert (f"node 2 {problem}" in find(status, "Ready")["message"]) == is_degraded


def test_stale_prices_are_reported_with_their_pairs() -> None:
    status = make_status(observe_running(DESIRED), now=START + 1_291)
    assert get_state(status, "PricesFlowing") == ("False", "NoPrices")
    assert "ETH-USD" in find(status, "PricesFlowing")["message"]


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({"postgres": None}, ("False", "Creating")),
        ({"postgres": Workload("p", problem="Pending: no volume")}, ("False", "NotReady")),
        ({"migration": JobState.RUNNING}, ("False", "Migrating")),
        (
            {"migration": JobState.RUNNING, "migration_problem": "password refused"},
            ("False", "MigrationFailing"),
        ),
        ({"health": {0: make_health(NOW, store_up=False)}}, ("False", "NotReachable")),
        (
            {"health": {0: make_health(NOW, store_up=False), 1: make_health(NOW)}},
            ("True", "PartlyReachable"),
        ),
        ({"health": {}}, ("True", "Running")),
        ({}, ("True", "Reachable")),
    ],
)
def test_postgres_ready_reflects_database_state(
    changes: dict[str, Any], expected: tuple[str, str]
) -> None:
    assert get_state(make_status(observe_running(DESIRED, **changes)), "PostgresReady") == expected


def test_unreachable_database_reports_cause_and_unstored_prices() -> None:
    silent = make_health(NOW, store_up=False, store_problem="SQLSTATE 28P01: password")
    status = make_status(observe_running(DESIRED, health=dict.fromkeys(range(4), silent)))
    assert get_state(status, "PostgresReady") == ("False", "NotReachable")
    assert "(SQLSTATE 28P01: password)" in find(status, "PostgresReady")["message"]
    assert get_state(status, "PricesFlowing") == ("False", "NotStored")
    assert get_state(status, "NodesReady") == ("True", "Ready")
    failing = observe_running(DESIRED, migration=JobState.RUNNING, migration_problem="refused")
    assert "(refused)" in find(make_status(failing), "PostgresReady")["message"]


def test_external_database_is_unknown_without_node_responses() -> None:
    desired = make_desired(make_inputs({"postgres": {"external": {"secretName": "url"}}}))
    observed = observe_running(desired, health={})
    plan = make_plan(desired, observed, NOW)
    status = compute_status(View("eth", 1, START, desired.spec, observed, plan), NOW)
    assert get_state(status, "PostgresReady") == ("Unknown", "NodesNotAsked")


def test_unready_bootstrap_is_reported_with_its_cause() -> None:
    status = make_status(observe_running(DESIRED, bootstrap=Workload("b", problem="ErrImagePull")))
    assert get_state(status, "BootstrapReady") == ("False", "NotReady")
    assert (
        "0 of 1 bootstrap nodes are ready (ErrImagePull)"
        in find(status, "BootstrapReady")["message"]
    )


def test_a_rollout_is_reconciling_and_not_ready() -> None:
    observed = observe_running(DESIRED)
    old = dict.fromkeys(observed.nodes, make_ready("old"))
    status = make_status(replace(observed, nodes=old))
    assert get_state(status, "Reconciling") == ("True", "RollingOut")
    assert get_state(status, "Ready") == ("False", "RollingOut")
    assert get_state(status, "Stalled")[0] == "False"


def test_blocking_problem_is_stalled_with_its_remedy() -> None:
    lost = Blocker("IdentityLost", "Secret eth-node-2 is gone; remedy: restore it")
    status = make_status(observe_running(DESIRED, blockers=(lost,)))
    assert get_state(status, "Stalled") == ("True", "IdentityLost")
    assert "restore it" in find(status, "Stalled")["message"]
    assert get_state(status, "Ready") == ("False", "IdentityLost")
    assert get_state(status, "Reconciling") == ("False", "IdentityLost")
    assert "matches its spec" not in find(status, "Reconciling")["message"]


def follow(*steps: tuple[int, View]) -> tuple[list[str], dict[str, Any]]:
    """Return the True summary condition for each (seconds, view), and the final status."""
    status: dict[str, Any] = {}
    true = []
    for after_s, seen in steps:
        status = compute_status(seen, NOW + after_s, status)
        true += [
            n for n in ("Ready", "Reconciling", "Stalled") if get_state(status, n)[0] == "True"
        ]
    return true, status


RUNNING = observe_running(DESIRED)
NO_PRICES = replace(
    RUNNING, health={n: replace(one, prices=()) for n, one in with_failing_sources(4).items()}
)
NO_IMAGE = Workload("x", problem="InvalidImageName")


@pytest.mark.parametrize(
    ("broken", "expected"),
    [
        (NO_PRICES, "spec.pairs"),
        (replace(RUNNING, postgres=NO_IMAGE), "InvalidImageName"),
        (replace(RUNNING, bootstrap=NO_IMAGE), "InvalidImageName"),
        (replace(RUNNING, nodes={**RUNNING.nodes, 2: NO_IMAGE}), "node 2: InvalidImageName"),
    ],
)
def test_ten_minute_failure_stalls_until_recovery_or_spec_change(
    broken: Observed, expected: str
) -> None:
    steps = [(after_s, view(broken)) for after_s in (0, 599, 600, 610)]
    true, status = follow(*steps)
    assert true == ["Reconciling", "Reconciling", "Stalled", "Stalled"]
    assert status == follow(*steps[:3])[1], "the status must not change during the stall"
    assert expected in find(status, "Stalled")["message"]
    assert find(status, "Stalled")["message"].count("remedy:") == 1
    assert follow(*steps, (620, view(RUNNING)))[0][4:] == ["Ready"]
    changed = [(after_s, view(broken, generation=2)) for after_s in (620, 1_219, 1_220)]
    assert follow(*steps, *changed)[0][4:] == ["Reconciling", "Reconciling", "Stalled"]


def test_long_rollout_with_recent_failure_is_not_stalled() -> None:
    rolling = replace(RUNNING, nodes={**RUNNING.nodes, 2: Workload("x")})
    late = replace(rolling, postgres=NO_IMAGE)
    steps = (0, view(rolling)), (700, view(rolling)), (710, view(late)), (720, view(late))
    assert follow(*steps)[0] == ["Reconciling"] * 4


def test_corrected_pair_is_not_stalled_before_its_epoch_starts() -> None:
    corrected = make_desired(make_inputs({"pairs": ["BTC-USD"]}))
    waiting = replace(NO_PRICES, file=make_plan(corrected, NO_PRICES, NOW + 490).file)
    assert follow((0, view(waiting)), (700, view(waiting)))[0] == ["Reconciling"] * 2


def test_invalid_spec_is_stalled_and_keeps_previous_status_fields() -> None:
    before = make_status(observe_running(DESIRED))
    wrong = Blocker("InvalidSpec", "spec.nodes.count: 2 given, allowed: at least 3")
    status = compute_status(View("eth", 2, START, None, Observed(), None, (wrong,)), NOW, before)
    assert get_state(status, "Stalled") == ("True", "InvalidSpec")
    assert get_state(status, "Ready") == ("False", "InvalidSpec")
    assert "at least 3" in find(status, "Ready")["message"]
    assert {item["observedGeneration"] for item in status["conditions"]} == {2}
    assert (status["readyNodes"], status["lastPrice"]) == (4, before["lastPrice"])


def test_condition_messages_are_truncated() -> None:
    long = Blocker("Long", "x" * 50_000)
    status = make_status(observe_running(DESIRED, blockers=(long,)))
    assert all(len(item["message"]) <= MESSAGE_LENGTH_MAX for item in status["conditions"])


@pytest.mark.parametrize(
    ("now", "pair", "expected"),
    [
        (NOW, "ETH-USD", ("True", "ObservationsDisagree")),
        (START + 1_291, "ETH-USD", ("False", "ObservationsDisagree")),
        (START + 1_291, "BTC-USD", ("False", "NoPrices")),  # not the pair that is late
    ],
)
def test_disagreement_gives_the_spread_and_the_allowed_deviation(
    now: int, pair: str, expected: tuple[str, str]
) -> None:
    disagreement = msgspec.convert(DISAGREEMENT | {"pairs": [ETH | {"pair": pair}]}, Disagreement)
    health = {n: make_health(NOW, disagreement=disagreement) for n in range(4)}
    status = make_status(observe_running(DESIRED, health=health), now=now)
    assert get_state(status, "PricesFlowing") == expected
    message = find(status, "PricesFlowing")["message"]
    assert (f"{OBSERVATIONS}; remedy: run gossip-price sources" in message) == (pair == "ETH-USD")
