"""A managed database's versions, crashes and pod template."""

from __future__ import annotations

import base64
import re
from dataclasses import replace
from typing import Any

import pytest

from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.workloads import find_pod_problem
from gossip_price_operator.model import names
from gossip_price_operator.model.database_roles import ROLES, make_roles_script
from gossip_price_operator.model.postgres_log import find_crash_cause
from gossip_price_operator.model.postgres_versions import (
    find_major,
    find_version_problem,
    read_major,
)
from gossip_price_operator.resources.postgres import make_managed_database, make_postgres
from support.kube.fake_api_server import FakeCluster
from support.kube.operator_cases import DEFAULTS, make_inputs

NAME = "eth-postgres"
OTHER_MAJOR = (
    "2027-01-15 08:00:01.512 UTC [1] FATAL:  database files are incompatible with server\n"
    "2027-01-15 08:00:01.512 UTC [1] DETAIL:  The data directory was initialized by PostgreSQL"
    " version 17, which is not compatible with this version 18.1.\n"
)


def get_container(cluster: FakeCluster) -> dict[str, Any]:
    template = cluster.server.objects[k.STATEFUL_SET, NAME]["spec"]["template"]
    container: dict[str, Any] = template["spec"]["containers"][0]
    return container


def set_image(cluster: FakeCluster, image: str) -> None:
    cluster.server.change(k.NETWORK, "eth", spec={"postgres": {"managed": {"image": image}}})


def crash(cluster: FakeCluster, log: str) -> None:
    cluster.down = {NAME}
    cluster.settle()
    container = {
        "name": "postgres",
        "restartCount": 2,
        "state": {"waiting": {"reason": "CrashLoopBackOff"}},
        "lastState": {"terminated": {"exitCode": 1, "reason": "Error", "message": log}},
    }
    metadata = {"name": f"{NAME}-0", "labels": names.make_selector("eth", names.POSTGRES)}
    cluster.server.change(
        k.POD, f"{NAME}-0", metadata=metadata, spec={}, status={"containerStatuses": [container]}
    )


def make_released(cluster: FakeCluster) -> None:
    """Give the database the kind of template and script that earlier releases wrote."""
    del get_container(cluster)["terminationMessagePolicy"]
    data = cluster.server.objects[k.SECRET, NAME]["data"]
    script = base64.b64decode(data["roles.sql"]) + b"\\getenv owner PRICES_OWNER_PASSWORD\n"
    data["roles.sql"] = base64.b64encode(script).decode()
    inputs = make_inputs(cluster.server.objects[k.NETWORK, "eth"]["spec"])
    database = make_managed_database("eth", {"data": data}, None, None)
    released = make_postgres(replace(inputs, database=database), inputs.spec.postgres.managed)
    cluster.server.put(released)


@pytest.mark.parametrize(
    ("image", "major"),
    [("postgres:17", "17"), ("r:5000/postgres:16.2-bookworm", "16"), ("postgres", None),
     ("postgres:latest", None), ("postgres:17@sha256:ab", "17"), ("host:5000/postgres", None),
     ("postgres@sha256:17", None), ("host:80/postgres", None), ("postgres:19beta1", "19"),
     ("postgres:9.6", "9"), ("postgis/postgis:17-3.5", "17"), ("pgvector/pgvector:pg16", "16"),
     ("timescale/timescaledb:2.17.2-pg16-oss", "16"), ("our/postgres:1.4.0", None),
     ("our/postgres:20270115", None)],
)  # fmt: skip
def test_major_version_is_parsed_from_image_tag(image: str, major: str | None) -> None:
    assert find_major(image) == major


@pytest.mark.parametrize(
    ("image", "recorded", "reason"),
    [
        ("postgres:18", "17", "PostgresVersionDiffers"),
        ("postgres:16", "17", "PostgresVersionDiffers"),
        ("postgres:17.5", "17", None),
        ("postgres:latest", "17", None),
        ("postgres:12", None, "PostgresVersionUnsupported"),
        ("postgres:13", None, None),
        ("our/database:12", None, None),
        ("timescale/timescaledb:2.17.2-pg16", "2", None),
    ],
)
def test_image_is_checked_against_volume_and_minimum(
    image: str, recorded: str | None, reason: str | None
) -> None:
    problem = find_version_problem(image, NAME, read_major(recorded))
    assert (problem and problem.reason) == reason


def test_roles_script_uses_only_commands_of_psql_13() -> None:
    commands = set(re.findall(r"\\(\w+)", make_roles_script(dict.fromkeys(ROLES, "x"))))
    assert commands <= {"set", "if", "else", "endif", "gset", "gexec", "connect", "warn"}


async def test_new_default_of_another_major_keeps_the_running_image() -> None:
    cluster = FakeCluster()
    await cluster.start()
    image = get_container(cluster)["image"]
    vars(cluster.reconciler)["_defaults"] = replace(DEFAULTS, postgres_image="postgres:18")
    assert (await cluster.reconcile(3)).is_ready
    assert f"apply StatefulSet {NAME}" not in cluster.server.writes
    assert f"warning: the database keeps {image}" in cluster.conditions["PostgresReady"]["message"]
    vars(cluster.reconciler)["_defaults"] = replace(DEFAULTS, postgres_image="postgres:17.9")
    await cluster.reconcile(2)
    assert get_container(cluster)["image"] == "postgres:17.9"


async def test_version_of_an_image_that_never_ran_is_not_recorded() -> None:
    cluster = FakeCluster({"postgres": {"managed": {"image": "postgres@sha256:ab"}}})
    await cluster.start()
    set_image(cluster, "postgres:18")
    # The old pod is still ready when the operator next reads the StatefulSet.
    for _ in range(2):
        await cluster.reconciler.reconcile("prices", "eth", cluster.memory, cluster)  # type: ignore[arg-type]  # the fake is its own slot
    crash(cluster, OTHER_MAJOR)
    await cluster.reconcile()
    condition = cluster.conditions["PostgresReady"]
    assert condition["reason"] == "PostgresVersionDiffers"
    assert "set spec.postgres.managed.image to a Postgres 17 image" in condition["message"]
    cluster.down = set()
    set_image(cluster, "postgres:17")
    assert (await cluster.reconcile(3)).is_ready


async def test_released_database_gets_a_new_template_only_if_it_crashes() -> None:
    cluster = FakeCluster()
    await cluster.start()
    make_released(cluster)
    await cluster.reconcile(2)
    container = get_container(cluster)
    assert "terminationMessagePolicy" not in container
    assert container["startupProbe"]["exec"]["command"][-3:] == [
        "--set=ON_ERROR_STOP=1",
        "--command=ALTER ROLE postgres PASSWORD NULL",
        "--file=/etc/postgres/roles.sql",
    ]
    crash(cluster, "")
    await cluster.reconcile()
    del cluster.server.objects[k.POD, f"{NAME}-0"]
    await cluster.reconcile(2)
    assert get_container(cluster)["terminationMessagePolicy"] == "FallbackToLogsOnError"


async def test_released_script_is_filtered_for_postgres_14() -> None:
    cluster = FakeCluster({"postgres": {"managed": {"image": "postgres:14"}}})
    await cluster.start()
    assert get_container(cluster)["startupProbe"]["exec"]["command"][0] == "psql"
    make_released(cluster)
    await cluster.reconcile()
    assert "grep -vF '\\getenv'" in get_container(cluster)["startupProbe"]["exec"]["command"][2]


async def test_crash_on_a_full_volume_gives_the_remedy() -> None:
    cluster = FakeCluster()
    await cluster.start()
    crash(cluster, 'PANIC:  could not write to file "pg_wal/xlogtemp.31": No space left on device')
    await cluster.reconcile()
    for name in ("PostgresReady", "StorageSufficient"):
        assert cluster.conditions[name]["reason"] == "VolumeFull"
        assert "raise spec.postgres.managed.storage.size" in cluster.conditions[name]["message"]


@pytest.mark.parametrize(
    ("log", "cause"),
    [
        ("[1] FATAL:  bad setting\n[9] FATAL:  the database system is in recovery", "bad setting"),
        ("initdb: error: cannot create directory\ninitdb: removing", "cannot create directory"),
        ("[7] STATEMENT:  ALTER ROLE x PASSWORD 'a FATAL: b'\n[1] LOG:  shut down", ""),
    ],
)
def test_crash_cause_omits_statements_and_rejected_clients(log: str, cause: str) -> None:
    assert find_crash_cause(log) == cause


def test_long_migration_error_is_cut_between_words() -> None:
    cause = (
        "certificate verify failed: Hostname mismatch, certificate is not valid for"
        " 'prices-db.db-cnpg.svc'; use a host name that the certificate lists"
    )
    log = f"gossip-price migrate: Postgres at prices-db.db-cnpg.svc:5432: {cause}\n"
    container = {"name": "migrate", "state": {"terminated": {"exitCode": 1, "message": log}}}
    assert find_pod_problem({"status": {"containerStatuses": [container]}}) == f"Error: … {cause}"


async def test_deleted_format1_secret_leaves_the_server_running() -> None:
    cluster = FakeCluster()
    await cluster.start()
    secret = cluster.server.objects[k.SECRET, NAME]
    secret["data"] = dict.fromkeys(("username", "password", "database", "url"), "eA==")
    await cluster.start()
    del cluster.server.objects[k.SECRET, NAME]
    await cluster.reconcile()
    assert cluster.conditions["Stalled"]["reason"] == "DatabaseSecretMissing"
    assert {write.split()[-2] for write in cluster.server.writes} == {"Event", "PriceNetwork"}
    cluster.server.put(secret)
    assert (await cluster.reconcile()).is_ready
