"""Probe failures reach the conditions, but not during a normal start."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from gossip_price_operator.cluster import kube as k
from gossip_price_operator.model import names
from gossip_price_operator.model.conditions import format_time
from support.kube.fake_api_server import FakeCluster
from support.kube.operator_cases import make_health

GETENV = "Startup probe failed: psql:/etc/postgres/roles.sql:8: error: invalid command \\getenv\n"
NO_SERVER = (
    'Startup probe failed: psql: error: connection to server on socket "/var/run/postgresql/'
    '.s.PGSQL.5432" failed: No such file or directory\n\tIs the server running locally and'
    " accepting connections on that socket?\n"
)
REFUSED = (
    'Startup probe failed: Get "http://10.0.0.1:8080/livez": dial tcp 10.0.0.1:8080: connect:'
    " connection refused"
)


@pytest.fixture
async def cluster() -> FakeCluster:
    made = FakeCluster()
    await made.start()
    return made


def fail(cluster: FakeCluster, workload: str, age_s: int, *messages: str, **container: Any) -> None:
    """Make a workload's pod unready since `age_s`, with one event per message, oldest first."""
    cluster.down.add(workload)
    cluster.settle()
    component = workload.split("-")[1]
    since = format_time(cluster.now_s - age_s)
    status = {"name": component, "state": {"running": {"startedAt": since}}, **container}
    labels = names.make_selector("eth", component)
    pod = cluster.server.change(
        k.POD,
        f"{workload}-pod",
        metadata={"name": f"{workload}-pod", "labels": labels},
        spec={},
        status={
            "conditions": [{"type": "Ready", "status": "False", "lastTransitionTime": since}],
            "containerStatuses": [status],
        },
    )
    about = {"uid": pod["metadata"]["uid"], "fieldPath": f"spec.containers{{{component}}}"}
    for at, message in enumerate(messages):
        last = format_time(cluster.now_s - len(messages) + at)
        cluster.server.change(
            k.EVENT, f"{workload}.{at}", involvedObject=about, message=message, lastTimestamp=last
        )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("age_s", "messages", "reason", "text"),
    [
        (10, [GETENV], "Starting", "the database is starting"),
        (40, [NO_SERVER, GETENV], "NotReady", "invalid command \\getenv); remedy: delete"),
        (40, [f"(combined from similar events): {GETENV}"], "NotReady", "ready (Startup probe"),
        (100, [NO_SERVER], "Starting", "the database is starting"),
        (130, [NO_SERVER], "NotReady", "No such file or directory"),
        (130, [], "Starting", "the database is starting"),
        (40, ["Startup probe failed: LINE 1: PASSWORD 'hunter2' x"], "NotReady", "WORD '***' x"),
    ],
)
async def test_database_reports_its_probe_after_a_grace_period(
    cluster: FakeCluster, age_s: int, messages: list[str], reason: str, text: str
) -> None:
    fail(cluster, "eth-postgres", age_s, *messages)
    await cluster.reconcile()
    assert cluster.conditions["PostgresReady"]["reason"] == reason
    assert text in cluster.conditions["PostgresReady"]["message"]


async def test_message_is_stable_while_the_kubelet_restarts_the_container(
    cluster: FakeCluster,
) -> None:
    killed = {"restartCount": 1, "lastState": {"terminated": {"exitCode": 137, "reason": "Error"}}}
    messages = set()
    for state in ({}, killed, {**killed, "state": {"waiting": {"reason": "CrashLoopBackOff"}}}):
        fail(cluster, "eth-bootstrap", 700, REFUSED, **state)
        await cluster.reconcile()
        messages.add(cluster.conditions["BootstrapReady"]["message"])
    (message,) = messages
    assert '/livez": connect: connection refused' in message


async def test_crash_says_more_than_the_probe(cluster: FakeCluster) -> None:
    ended = {"exitCode": 137, "reason": "OOMKilled"}
    fail(cluster, "eth-bootstrap", 700, REFUSED, restartCount=3, lastState={"terminated": ended})
    await cluster.reconcile()
    assert "OOMKilled" in cluster.conditions["BootstrapReady"]["message"]


async def test_node_is_explained_by_its_probe_unless_it_reports_a_problem(
    cluster: FakeCluster,
) -> None:
    fail(cluster, "eth-node-1", 200, REFUSED)
    await cluster.reconcile()
    message = cluster.conditions["NodesReady"]["message"]
    assert 'node 1: Startup probe failed: Get "http://POD:8080/livez"' in message
    cluster.health[1] = replace(make_health(cluster.now_s), ready=False, problems={"clock": "skew"})
    await cluster.reconcile()
    assert "node 1: skew" in cluster.conditions["NodesReady"]["message"]


async def test_events_cost_at_most_one_request(
    cluster: FakeCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    requests = []
    listed = cluster.server.list

    async def record(kind: k.Kind, namespace: str, labels: str = "", fields: str = "") -> Any:
        if "Unhealthy" in fields:
            requests.append(fields)
        return await listed(kind, namespace, labels, fields)

    monkeypatch.setattr(cluster.server, "list", record)
    fail(cluster, "eth-node-0", 10, REFUSED)
    await cluster.reconcile()
    assert requests == []
    for number in range(4):
        fail(cluster, f"eth-node-{number}", 200, REFUSED)
    await cluster.reconcile()
    assert requests == ["involvedObject.kind=Pod,reason=Unhealthy"]
