"""Reading failure causes and pod placement from Kubernetes objects."""

from __future__ import annotations

from typing import Any

import pytest

from gossip_price_operator.cluster.workloads import (
    find_migration_problem,
    find_workload_problem,
    read_workload,
)

REFUSED = {"exitCode": 2, "message": "gossip-price migrate:\n password refused\n"}
NO_IMAGE = (
    'Back-off pulling image "x:9": ErrImagePull: failed to pull and unpack image "docker.io/x:9":'
    ' failed to resolve reference "docker.io/x:9": pull access denied'
)
OLD = "2026-12-24T10:00:00Z"
NEW = "2026-12-24T10:05:00Z"


def make_pod(
    *, job: str = "migrate-1", created: str = NEW, labels: dict[str, str] | None = None,
    spec: dict[str, Any] | None = None, conditions: tuple[dict[str, Any], ...] = (),
    deleted: str | None = None, **container: Any,
) -> dict[str, Any]:  # fmt: skip
    named = {"batch.kubernetes.io/job-name": job} if labels is None else labels
    return {
        "metadata": {"labels": named, "creationTimestamp": created, "deletionTimestamp": deleted},
        "spec": {"nodeName": "machine-1"} if spec is None else spec,
        "status": {"containerStatuses": [container], "conditions": list(conditions)},
    }


@pytest.mark.parametrize(
    ("pod", "expected"),
    [
        (make_pod(lastState={"terminated": REFUSED}), "gossip-price migrate: password refused"),
        (make_pod(state={"terminated": REFUSED}), "gossip-price migrate: password refused"),
        (make_pod(state={"waiting": {"reason": "ErrImagePull", "message": NO_IMAGE}}), "denied"),
        (make_pod(job="migrate-0", state={"terminated": REFUSED}), None),
        (make_pod(state={"terminated": {"exitCode": 0, "message": "made the schema"}}), None),
        (make_pod(state={"running": {}}), None),
        (make_pod(state={"waiting": {"reason": "ContainerCreating"}}), None),
    ],
)
def test_reports_why_migration_is_failing(pod: dict[str, Any], expected: str | None) -> None:
    reported = find_migration_problem("migrate-1", [pod])
    assert reported is None if expected is None else expected in (reported or "")


@pytest.mark.parametrize(
    ("reason", "code", "detail"),
    [
        ("OOMKilled", 137, "exit code 137"),
        ("Error", 139, "exit code 139"),
        ("Unknown", 255, "exit code 255"),
        ("Error", 2, "last line"),
        ("StartError", 128, "last line"),
    ],
)
def test_log_of_a_killed_node_is_not_quoted(reason: str, code: int, detail: str) -> None:
    ended = {"exitCode": code, "reason": reason, "message": "last line"}
    pod = make_pod(name="node", lastState={"terminated": ended})
    assert find_workload_problem({}, [pod]) == f"{reason}: {detail}"


def test_ignores_migration_failures_from_before_database_was_ready() -> None:
    ready = {"type": "Ready", "status": "True", "lastTransitionTime": "2026-12-24T10:03:00Z"}
    database = make_pod(labels={"app.kubernetes.io/component": "postgres"}, conditions=(ready,))
    early = make_pod(lastState={"terminated": {**REFUSED, "startedAt": OLD}})
    late = make_pod(lastState={"terminated": {**REFUSED, "startedAt": NEW}})
    assert find_migration_problem("migrate-1", [early, database]) is None
    assert find_migration_problem("migrate-1", [late, database]) is not None


def list_pull_errors() -> list[dict[str, Any]]:
    reported = [("ErrImagePull", NO_IMAGE.partition("Pull: ")[2]), ("ImagePullBackOff", NO_IMAGE)]
    return [{"waiting": {"reason": reason, "message": message}} for reason, message in reported]


def test_both_image_pull_reasons_yield_the_same_message() -> None:
    observed = {
        find_workload_problem({}, [make_pod(state=state, image="x:9")])
        for state in list_pull_errors()
    }
    assert observed == {"ImagePullBackOff: x:9: pull access denied"}


@pytest.mark.parametrize(
    ("pod", "problem"),
    [
        (make_pod(state={"terminated": {"exitCode": 137, "reason": "OOMKilled"}}),
         "OOMKilled: exit code 137"),
        # In a crash loop, the termination message is more useful than "back-off".
        (make_pod(state={"waiting": {"reason": "CrashLoopBackOff", "message": "back-off 5m0s"}},
                  lastState={"terminated": {"exitCode": 1, "message": "no such file"}}),
         "Error: no such file"),
        (make_pod(conditions=({"type": "PodScheduled", "status": "False", "reason": "Unschedulable",
                               "message": "0/3 nodes: no room. preemption: 0/3 nodes: no help"},)),
         "Unschedulable: 0/3 nodes: no room."),
        (make_pod(ready=True, lastState={"terminated": REFUSED}), None),
        (make_pod(deleted=NEW, state={"terminated": REFUSED}), None),
    ],
)  # fmt: skip
def test_pod_failure_is_summarised_in_one_line(pod: dict[str, Any], problem: str | None) -> None:
    assert find_workload_problem({}, [pod]) == problem


def test_unreachable_kubernetes_node_is_reported_for_terminating_pod() -> None:
    """The node controller sets Ready to False and leaves the rest of the pod status as is."""
    conditions = (
        {"type": "Ready", "status": "False"},
        {"type": "ContainersReady", "status": "True"},
    )
    lost = make_pod(conditions=conditions, deleted=NEW, born=OLD, ready=True)
    waiting = make_pod(
        spec={"nodeName": "machine-2"}, state={"waiting": {"reason": "PodInitializing"}}
    )
    container = {"image": "x"}
    live = {"metadata": {}, "spec": {"template": {"spec": {"containers": [container]}}}}
    workload = read_workload(live, [lost, waiting])
    assert (workload.machine, workload.lost_machine) == ("machine-2", "machine-1")
    assert workload.problem == "Kubernetes node machine-1 is unreachable"
    assert read_workload(live, [waiting]).lost_machine is None
