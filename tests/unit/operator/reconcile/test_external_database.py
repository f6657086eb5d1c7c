"""External databases and CloudNativePG Clusters: which URLs and CA the pods get."""

from __future__ import annotations

import base64
from pathlib import Path
from typing import Any

import pytest

from gossip_price.parsing.database_url import DatabaseUrl, set_options
from gossip_price_operator.cluster import kube as k
from gossip_price_operator.cluster.kube import RefusedError
from support.kube.fake_api_server import FakeCluster
from support.kube.operator_cases import make_health
from support.sources.certificates import make_certificate

CONNECTION = "eth-postgres-connection"
VERIFIED = "sslmode=verify-full&sslrootcert=/etc/gossip-price/database/ca.crt"
SERVER = "pg-rw.prices.svc:5432"
CLUSTER = {"postgres": {"cloudNativePG": {"clusterName": "pg"}}}
WRITER = {"name": "app_writer", "login": True, "passwordSecret": {"name": "writer"}}


@pytest.fixture
def pem(tmp_path: Path) -> str:
    """A certificate followed by its private key."""
    return make_certificate(tmp_path).read_text()


def put_secret(cluster: FakeCluster, name: str, data: dict[str, str]) -> None:
    encoded = {key: base64.b64encode(text.encode()).decode() for key, text in data.items()}
    cluster.server.change(k.SECRET, name, data=encoded)


def put_cluster(cluster: FakeCluster, **fields: Any) -> None:
    cluster.server.change(
        k.CLUSTER_PG, "pg", metadata={"name": "pg", "namespace": "prices"}, **fields
    )


def make_cluster(pem: str, **spec: Any) -> FakeCluster:
    cluster = FakeCluster(CLUSTER)
    put_cluster(cluster, spec=spec)
    uri = "postgresql://app:generated@pg-rw.prices:5432/app"
    put_secret(cluster, "pg-app", {"username": "app", "password": "generated", "uri": uri})
    put_secret(cluster, "pg-ca", {"ca.crt": pem, "ca.key": "private"})
    put_secret(cluster, "writer", {"username": "app_writer", "password": "w"})
    return cluster


def read_files(cluster: FakeCluster, kind: k.Kind = k.DEPLOYMENT) -> dict[str, str]:
    """Return the files in the database volume of the first node or of the migration Job."""
    live = cluster.server.objects[kind, min(cluster.server.find(kind))]
    volumes = live["spec"]["template"]["spec"]["volumes"]
    (source,) = (one["secret"] for one in volumes if one["name"] == "database")
    data = cluster.server.objects.get((k.SECRET, source["secretName"]), {}).get("data", {})
    return {
        item["path"]: base64.b64decode(data[item["key"]]).decode()
        for item in source["items"]
        if item["key"] in data
    }


def list_restarts(cluster: FakeCluster) -> list[str]:
    return [write for write in cluster.server.writes if " Deployment " in write]


@pytest.mark.parametrize("method", ["initdb", "recovery", "pg_basebackup"])
async def test_bootstrap_secret_database_and_owner_are_followed(pem: str, method: str) -> None:
    bootstrap = {"database": "my prices", "owner": "boss", "secret": {"name": "own"}}
    cluster = make_cluster(pem, bootstrap={method: bootstrap})
    del cluster.server.objects[k.SECRET, "pg-app"]
    put_secret(cluster, "own", {"username": "boss", "password": 'a/b@c?d#e "%'})
    await cluster.start()
    url = DatabaseUrl.parse(read_files(cluster, k.JOB)["url"])
    assert (url.user, url.password, url.name) == ("boss", 'a/b@c?d#e "%', "my prices")
    assert url.hosts == (("pg-rw.prices.svc", 5432),)
    assert "add my prices_writer with login" in cluster.conditions["PostgresReady"]["message"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("role", "user"),
    [
        (WRITER, "app_writer:w"),
        ({**WRITER, "name": "nodes", "inRoles": ["app_writer"]}, "app_writer:w"),
        ({**WRITER, "name": "grafana"}, "app:generated"),
        ({**WRITER, "ensure": "absent"}, "app:generated"),
        ({**WRITER, "login": False}, "app:generated"),
    ],
)
async def test_nodes_get_the_managed_writer_and_migrations_the_owner(
    pem: str, role: dict[str, Any], user: str
) -> None:
    cluster = make_cluster(pem, managed={"roles": [role]})
    await cluster.start()
    files = read_files(cluster)
    assert files["url"] == f"postgresql://{user}@{SERVER}/app?{VERIFIED}"
    assert files["ca.crt"] == pem.partition("-----BEGIN PRIVATE")[0]
    owner_url = f"postgresql://app:generated@{SERVER}/app?{VERIFIED}"
    assert read_files(cluster, k.JOB) == {**files, "url": owner_url}
    assert ("warning" in cluster.conditions["PostgresReady"]["message"]) == user.startswith("app:")
    await cluster.reconcile(2)
    assert cluster.server.writes == []


async def test_migration_runs_again_once_the_writer_role_exists(pem: str) -> None:
    cluster = make_cluster(pem, managed={"roles": [WRITER]})
    await cluster.start()
    jobs = cluster.server.find(k.JOB)
    put_cluster(
        cluster, status={"managedRolesStatus": {"byStatus": {"reconciled": ["app_writer"]}}}
    )
    await cluster.reconcile(2)
    assert cluster.server.find(k.JOB).isdisjoint(jobs)
    assert list_restarts(cluster) == []


async def test_new_password_and_ca_reach_pods_without_a_restart(pem: str, tmp_path: Path) -> None:
    cluster = make_cluster(pem, managed={"roles": [WRITER]})
    await cluster.start()
    renewed = make_certificate(tmp_path).read_text().partition("-----BEGIN PRIVATE")[0]
    put_secret(cluster, "own-ca", {"ca.crt": renewed})
    put_cluster(cluster, spec={"certificates": {"serverCASecret": "own-ca"}})
    put_secret(cluster, "writer", {"password": "new"})
    await cluster.reconcile(2)
    url = f"postgresql://app_writer:new@{SERVER}/app?{VERIFIED}"
    assert read_files(cluster) == {"url": url, "ca.crt": renewed}
    assert list_restarts(cluster) == []


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kind", "name", "message"),
    [
        (k.CLUSTER_PG, "pg", "Cluster pg does not exist; remedy: install CloudNativePG"),
        (k.SECRET, "pg-app", "Secret pg-app does not exist (Cluster pg uses it for the owner)"),
        (k.SECRET, "writer", "Secret writer does not exist (Cluster pg uses it for the writer"),
        (k.SECRET, "pg-ca", "Secret pg-ca does not exist"),
    ],
)
async def test_lost_object_stalls_and_leaves_pods_their_credentials(
    pem: str, kind: k.Kind, name: str, message: str
) -> None:
    cluster = make_cluster(pem, managed={"roles": [WRITER]})
    await cluster.start()
    files = read_files(cluster)
    del cluster.server.objects[kind, name]
    await cluster.reconcile(2)
    assert cluster.conditions["Stalled"]["reason"] == "DatabaseSecretMissing"
    assert message in cluster.conditions["Stalled"]["message"]
    assert (read_files(cluster), list_restarts(cluster)) == (files, [])


async def test_forbidden_cluster_and_wrong_username_are_explained(
    pem: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    cluster = make_cluster(pem, bootstrap={"initdb": {"database": "prices"}})
    await cluster.reconcile(2)
    assert "Secret pg-app is not prices, the owner" in cluster.conditions["Stalled"]["message"]
    get = cluster.server.get

    async def refuse(kind: k.Kind, namespace: str, name: str) -> Any:
        if kind == k.CLUSTER_PG:
            raise RefusedError("get", 403, "403 forbidden")
        return await get(kind, namespace, name)

    monkeypatch.setattr(cluster.server, "get", refuse)
    await cluster.reconcile()
    assert "RBAC rules" in cluster.conditions["Stalled"]["message"]


async def test_network_of_an_earlier_release_changes_only_on_request(pem: str) -> None:
    # This renders the same Deployments as an earlier release did for the Cluster.
    cluster = make_cluster(pem, managed={"roles": [WRITER]})
    spec = cluster.server.objects[k.NETWORK, "eth"]["spec"]
    spec["postgres"] = {"external": {"secretName": "pg-app", "key": "uri"}}
    await cluster.start()
    files = read_files(cluster)
    jobs = cluster.server.find(k.JOB)
    spec["postgres"] = {"cloudNativePG": {"clusterName": "pg"}}
    assert (await cluster.reconcile(3)).is_ready
    assert (list_restarts(cluster), cluster.server.find(k.JOB)) == ([], jobs)
    assert "do not verify the server; remedy: set" in cluster.conditions["PostgresReady"]["message"]
    events = (one for (kind, _), one in cluster.server.objects.items() if kind == k.EVENT)
    assert [one["type"] for one in events if one["reason"] == "DatabaseWarning"] == ["Warning"]

    spec["postgres"]["cloudNativePG"]["writerSecretName"] = "mistyped"
    assert (await cluster.reconcile(3)).is_stalled
    assert (read_files(cluster), list_restarts(cluster)) == (files, [])

    spec["postgres"]["cloudNativePG"]["writerSecretName"] = "writer"
    assert (await cluster.reconcile(8)).is_ready
    assert read_files(cluster)["url"] == f"postgresql://app_writer:w@{SERVER}/app?{VERIFIED}"


async def test_external_ca_overrides_sslmode_and_is_required(pem: str) -> None:
    cluster = FakeCluster({"postgres": {"external": {"secretName": "db", "ca": {"name": "ca"}}}})
    urls = {"url": "postgresql://w@pool:6432/p?sslmode=disable\n", "owner-url": "postgres://o@db/p"}
    put_secret(cluster, "db", urls)
    await cluster.reconcile(2)
    assert "ConfigMap ca does not exist" in cluster.conditions["Stalled"]["message"]
    cluster.server.change(k.CONFIG_MAP, "ca", data={"ca.crt": pem.replace("M", "A", 1)})
    await cluster.reconcile(2)
    assert cluster.conditions["Stalled"]["reason"] == "DatabaseSecretInvalid"
    assert read_files(cluster) == {}

    cluster.server.writes.clear()
    cluster.server.change(k.CONFIG_MAP, "ca", data={"ca.crt": f"# Société\r\n{pem}"})
    assert (await cluster.reconcile(3)).is_ready
    assert read_files(cluster)["url"] == f"postgresql://w@pool:6432/p?{VERIFIED}"
    assert read_files(cluster, k.JOB)["url"] == f"postgres://o@db/p?{VERIFIED}"
    assert list_restarts(cluster) == []
    (rule, *_) = cluster.server.objects[k.NETWORK_POLICY, "eth-allow-postgres"]["spec"]["egress"]
    assert [port["port"] for port in rule["ports"]] == [5432, 6432]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "mode"),
    [
        ("sslmode=verify-ca", "verify-ca"),
        ("sslmode=verify-ca&channel_binding=prefer&sslrootcert=system", "verify-ca"),
        ("sslmode=verify-ca&sslmode=require", "verify-full"),
        ("sslmode=verify-ca&port=invalid", "verify-full"),
    ],
)
async def test_external_ca_keeps_an_explicit_verify_ca(pem: str, options: str, mode: str) -> None:
    cluster = FakeCluster({"postgres": {"external": {"secretName": "db", "ca": {"name": "ca"}}}})
    put_secret(cluster, "db", {"url": f"postgres://w@db/p?{options}", "owner-url": "postgres://db"})
    cluster.server.change(k.CONFIG_MAP, "ca", data={"ca.crt": pem})
    await cluster.reconcile(3)
    url = read_files(cluster)["url"]
    assert url.endswith(VERIFIED.replace("verify-full", mode))
    assert url.count("sslmode") == 1
    assert read_files(cluster, k.JOB)["url"] == f"postgres://db?{VERIFIED}"


async def test_users_secret_with_the_connection_name_is_not_overwritten(pem: str) -> None:
    cluster = make_cluster(pem)
    put_secret(cluster, CONNECTION, {"mine": "x"})
    await cluster.reconcile(2)
    assert cluster.conditions["Stalled"]["reason"] == "NameTaken"
    assert cluster.server.objects[k.SECRET, CONNECTION]["data"].keys() == {"mine"}


def test_options_replace_only_those_of_the_same_name() -> None:
    url = set_options("postgres://u@a,b/p?ssl%6dode=allow&options=-c%20x%3D1", {"sslmode": "x"})
    assert url == "postgres://u@a,b/p?options=-c%20x%3D1&sslmode=x"


def connect(cluster: FakeCluster, *numbers: int, store: str = "0x01") -> None:
    """Have these nodes report a connection with the URL that is now in their Secret."""
    location = DatabaseUrl.parse(read_files(cluster)["url"]).compute_location()
    health = make_health(cluster.now_s, store_location=location, store_id=store)
    cluster.health |= dict.fromkeys(numbers, health)


async def start_connected(cluster: FakeCluster) -> None:
    await cluster.start()
    connect(cluster, 0, 1, 2, 3)
    assert (await cluster.reconcile()).is_ready


async def check_ready_awaits_every_node(cluster: FakeCluster, target: str, times: int = 2) -> None:
    jobs = cluster.server.find(k.JOB)
    for _ in range(times):
        assert not (await cluster.reconcile()).is_ready
    assert cluster.server.find(k.JOB).isdisjoint(jobs)
    connect(cluster, 0, 1, 2)
    await cluster.reconcile()
    for name in ("Ready", "PostgresReady"):
        condition = cluster.conditions[name]
        assert (condition["status"], condition["reason"]) == ("False", "DatabaseDiffers")
        assert condition["message"].startswith("node 3: ")
        assert f"({target})" in condition["message"]
    connect(cluster, 3)
    assert (await cluster.reconcile()).is_ready
    assert cluster.conditions["HistoryIntact"]["status"] == "True"


@pytest.mark.slow
@pytest.mark.parametrize("ca", [{}, {"ca": {"name": "ca"}}], ids=["plain", "verified"])
async def test_ready_awaits_a_changed_host_port_or_name(pem: str, ca: dict[str, Any]) -> None:
    cluster = FakeCluster({"postgres": {"external": {"secretName": "db", **ca}}})
    cluster.server.change(k.CONFIG_MAP, "ca", data={"ca.crt": pem})
    put_secret(cluster, "db", {"url": "postgres://w:x@a/p", "owner-url": "postgres://o@direct/p"})
    await start_connected(cluster)
    put_secret(cluster, "db", {"url": "postgres://other:y@a:5432/p?connect_timeout=3"})
    assert (await cluster.reconcile(2)).is_ready

    for server, name in (("b:5432", "p"), ("b:6432", "p"), ("b:6432", "q")):
        put_secret(cluster, "db", {"url": f"postgres://w:x@{server}/{name}"})
        await check_ready_awaits_every_node(cluster, f"{name} at {server}")
    (rule, *_) = cluster.server.objects[k.NETWORK_POLICY, "eth-allow-postgres"]["spec"]["egress"]
    assert [port["port"] for port in rule["ports"]] == [5432, 6432]
    assert list_restarts(cluster) == []

    put_secret(cluster, "db", {"url": "postgres://w:pass/word@c/q"})
    assert not (await cluster.reconcile(2)).is_ready
    assert "(an invalid URL); remedy: correct" in cluster.conditions["Ready"]["message"]


@pytest.mark.slow
async def test_ready_awaits_the_generated_secret_and_a_managed_database(pem: str) -> None:
    cluster = make_cluster(pem)
    spec = cluster.server.objects[k.NETWORK, "eth"]["spec"]
    spec["postgres"] = {"external": {"secretName": "pg-app", "key": "uri"}}
    await start_connected(cluster)
    spec["postgres"] = CLUSTER["postgres"]
    put_secret(cluster, "pg-app", {"uri": "postgresql://app:x@pg-rw.prices/other"})
    await check_ready_awaits_every_node(cluster, "other at pg-rw.prices:5432")
    spec["postgres"] = {"managed": {}}
    await check_ready_awaits_every_node(cluster, "prices at eth-postgres.prices.svc:5432", times=6)


async def test_lost_history_asks_for_the_name_of_the_recovered_database_first(pem: str) -> None:
    cluster = make_cluster(pem, bootstrap={"initdb": {"database": "prices", "owner": "app"}})
    await start_connected(cluster)
    put_cluster(cluster, spec={"bootstrap": {"recovery": {"source": "origin"}}})
    await cluster.reconcile()
    connect(cluster, 0, 1, 2, 3, store="0x02")
    assert (await cluster.reconcile()).is_history_lost
    first_step = cluster.conditions["HistoryIntact"]["message"].partition("restore the data")[0]
    assert f"app at {SERVER}" in first_step
    assert "bootstrap.recovery" in first_step

    put_cluster(cluster, spec={"bootstrap": {"recovery": {"database": "prices", "owner": "app"}}})
    await check_ready_awaits_every_node(cluster, f"prices at {SERVER}")


@pytest.mark.parametrize(
    ("pod", "is_ready"),
    [
        ({"volumes": [{"name": "database", "secret": {"secretName": "proxy"}}]}, True),
        (
            {
                "containers": [
                    {"name": "node", "env": [{"name": "GP_DATABASEURL_FILE", "value": "/a"}]}
                ]
            },
            True,
        ),
        ({"nodeSelector": {"near": "database"}}, False),
    ],
)
async def test_url_that_a_pod_template_replaces_is_not_compared(pod, is_ready) -> None:
    cluster = FakeCluster({"nodes": {"podTemplate": {"spec": pod}}})
    await cluster.start()
    cluster.health |= dict.fromkeys(range(4), make_health(cluster.now_s, store_location="0x01"))
    assert (await cluster.reconcile()).is_ready is is_ready
