"""A managed database's parameters and shared memory."""

from __future__ import annotations

from typing import Any

import pytest

from gossip_price.spec.parse import SpecError
from gossip_price_operator.cluster import kube as k
from gossip_price_operator.model import names
from gossip_price_operator.model.values import Database
from gossip_price_operator.resources.metadata import get_template_hash
from gossip_price_operator.resources.monitoring import make_scope
from gossip_price_operator.resources.postgres import make_postgres
from gossip_price_operator.status.storage import check_storage
from support.kube.fake_api_server import FakeCluster
from support.kube.operator_cases import make_inputs
from support.protocol.spec_cases import parse_yaml

NAME = "eth-postgres"
HEAD = "apiVersion: gossip-price.io/v1alpha1\nkind: PriceNetwork\nmetadata: {name: eth}\n"


def make_pod(**managed: Any) -> Any:
    database = Database(NAME, has_shared_memory=True)
    inputs = make_inputs({"postgres": {"managed": managed}}, database=database)
    return make_postgres(inputs, inputs.spec.postgres.managed)["spec"]["template"]["spec"]


def list_memory_volumes(pod: Any) -> list[str]:
    found = (one.get("emptyDir", {}) for one in pod["volumes"])
    return [one["sizeLimit"] for one in found if one.get("medium") == "Memory"]


def test_values_are_read_as_postgres_users_write_them() -> None:
    given = "{jit: off, huge_pages: try, TimeZone: UTC, random_page_cost: 1.1, geqo: on, a.b: -1}"
    spec = parse_yaml(f"{HEAD}spec: {{postgres: {{managed: {{parameters: {given}}}}}}}").spec
    assert [f"{name}={value}" for name, value in spec.postgres.managed.parameters.items()] == [
        "a.b=-1", "geqo=on", "huge_pages=try", "jit=off", "random_page_cost=1.1", "timezone=UTC",
    ]  # fmt: skip


def test_value_stays_one_argument_that_kubernetes_does_not_expand() -> None:
    pod = make_pod(parameters={"log_line_prefix": "$(POSTGRES_PASSWORD) ' -c fsync=off"})
    option = "--log_line_prefix=$$(POSTGRES_PASSWORD) ' -c fsync=off"
    assert pod["containers"][0]["args"] == ["postgres", option]
    assert pod["initContainers"][0]["command"][-1] == option


@pytest.mark.parametrize(
    ("parameters", "expected"),
    [
        ({"port": 1}, "'port' cannot be set, because nodes and probes"),
        ({"FSync": False}, "because stored prices could be lost"),
        ({"hba-file": "/a"}, "is not a parameter name"),
        ({"fsync=off --jit": "on"}, "is not a parameter name"),
        ({"fsync\n": "off"}, "is not a parameter name"),
        ({"jit": True, "JIT": False}, "is set twice"),
        *(({"work_mem": bad}, "one line") for bad in ("1\nfsync=off", "1" * 1025, [1], None)),
    ],
)
def test_invalid_parameters(parameters: dict[str, object], expected: str) -> None:
    with pytest.raises(SpecError, match=expected):
        make_pod(parameters=parameters)


@pytest.mark.parametrize(
    ("resources", "size"),
    [
        ({}, "512Mi"),
        ({"limits": {"memory": "300Mi"}}, "150Mi"),
        ({"requests": {"memory": "8Gi"}}, "4096Mi"),
        ({"requests": {"cpu": 1}}, "512Mi"),
    ],
)
def test_shared_memory_is_half_of_the_memory(resources: dict[str, Any], size: str) -> None:
    assert list_memory_volumes(make_pod(resources=resources)) == [size]


def test_own_shared_memory_volume_is_kept() -> None:
    mount = {"name": "own", "mountPath": "/dev/shm"}  # noqa: S108  # a path in the pod
    server = {"name": "postgres", "volumeMounts": [mount]}
    volume = {"name": "own", "emptyDir": {"medium": "Memory", "sizeLimit": "3Gi"}}
    pod = make_pod(podTemplate={"spec": {"containers": [server], "volumes": [volume]}})
    assert list_memory_volumes(pod) == ["3Gi"]


@pytest.mark.parametrize(("size", "reason"), [(1024, "Sufficient"), ("8GB", "VolumeTooSmall")])
def test_write_ahead_log_counts_towards_the_volume(size: object, reason: str) -> None:
    managed = {"parameters": {"max_wal_size": size}}
    spec = {"price": {"interval": "1s"}, "postgres": {"managed": managed}}
    assert check_storage(make_inputs(spec).spec, None).reason == reason


def test_free_space_alert_reserves_the_write_ahead_log() -> None:
    inputs = make_inputs({"postgres": {"managed": {"parameters": {"max_wal_size": "4GB"}}}})
    assert f"{6 * 2**30} - " in make_scope(inputs).database_free


async def test_existing_database_gets_shared_memory_with_its_next_change() -> None:
    cluster = FakeCluster()
    await cluster.start()
    live = cluster.server.objects[k.STATEFUL_SET, NAME]
    assert list_memory_volumes(live["spec"]["template"]["spec"]) == ["512Mi"]
    passwords = live["spec"]["template"]["metadata"]["annotations"][names.PASSWORDS_HASH]
    inputs = make_inputs(database=Database(NAME, roles_hash=passwords))
    released = make_postgres(inputs, inputs.spec.postgres.managed)
    cluster.server.put(released)
    await cluster.reconcile(2)
    assert get_template_hash(live) == get_template_hash(released)
    cluster.server.change(k.NETWORK, "eth", spec={"postgres": {"managed": {"image": "pg:17.9"}}})
    await cluster.reconcile(2)
    assert list_memory_volumes(live["spec"]["template"]["spec"]) == ["512Mi"]


async def test_misspelt_parameter_is_reported_and_its_pod_is_replaced() -> None:
    cluster = FakeCluster({"postgres": {"managed": {"parameters": {"work_men": "8MB"}}}})
    cluster.down = {NAME}
    await cluster.reconcile(2)
    live = cluster.server.objects[k.STATEFUL_SET, NAME]
    log = '2027-01-15 08:00:01.5 GMT [1] FATAL:  unrecognized configuration parameter "work_men"\n'
    check = {
        "name": live["spec"]["template"]["spec"]["initContainers"][0]["name"],
        "state": {"waiting": {"reason": "CrashLoopBackOff"}},
        "lastState": {"terminated": {"exitCode": 1, "message": log}},
    }
    labels = names.make_selector("eth", names.POSTGRES) | {"controller-revision-hash": "1"}
    metadata = {"name": "pod", "labels": labels, "ownerReferences": [live["metadata"]]}
    status = {"initContainerStatuses": [check]}
    cluster.server.change(k.POD, "pod", metadata=metadata, spec={}, status=status)
    await cluster.reconcile()
    assert cluster.conditions["PostgresReady"]["message"] == (
        'Postgres does not start (Error: unrecognized configuration parameter "work_men"); remedy:'
        " correct spec.postgres.managed.parameters"
    )
    live["status"]["updateRevision"] = "2"
    await cluster.reconcile()
    assert "delete Pod pod" in cluster.server.writes


def set_limit(memory: str | None) -> dict[str, Any]:
    container = {"name": "postgres", "resources": {"limits": {"memory": memory}}}
    return {"podTemplate": {"spec": {"containers": [container]}}}


ONE_GIB = ("1GB", " 1024 MB", "1048576kB", "1073741824B", ".0009765625TB", "+1e0GB")


@pytest.mark.parametrize(
    ("value", "managed", "share"),
    [
        *((value, {}, "100%") for value in (*ONE_GIB, 131072, "0x20000", "0400000")),
        ("512MB", {}, None),
        ("plenty", {}, None),
        ("1GB", {"resources": {"limits": {"memory": "4Gi"}}}, None),
        ("1GB", {"resources": {"requests": {"memory": "1Gi"}}}, None),
        ("1GB", set_limit("512Mi"), "200%"),
        ("1GB", set_limit(None), None),
        ("768MB", {"storage": {"size": "1Mi"}}, "75%"),
    ],
)
def test_buffers_above_half_of_the_memory_limit_are_reported(
    value: object, managed: dict[str, Any], share: str | None
) -> None:
    postgres = {"managed": {"parameters": {"Shared_Buffers": value}, **managed}}
    condition = check_storage(make_inputs({"postgres": postgres}).spec, None)
    assert (condition.reason == "Sufficient") == (share is None)
    assert share is None or f"shared_buffers takes {share} of" in condition.message
