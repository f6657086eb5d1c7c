"""The managed database's scripts, verified TLS and a full volume, against a real server.

POSTGRES_BINARIES lists the `bin` directories of the Postgres versions to test, separated by colons.
"""

from __future__ import annotations

import asyncio
import base64
import shutil
import subprocess
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager
from pathlib import Path

import asyncpg
import pytest

from faults.pod_postgres import PodPostgres, list_installations, make_pod
from faults.privileges import require_root
from faults.test_disk import fill, small_disk
from gossip_price.adapters.postgres.connection import ConnectError
from gossip_price.adapters.postgres.migrate import migrate
from gossip_price.adapters.postgres.store import PostgresStore
from gossip_price.ports import StoreUnavailableError
from gossip_price_operator.model.postgres_log import (
    BAD_PARAMETER,
    DISK_FULL,
    OTHER_MAJOR,
    find_crash_cause,
)
from gossip_price_operator.resources.database_secret import DATABASE_PATH, make_connection_secret
from support.kube.operator_cases import make_inputs
from support.protocol.networks import make_network
from support.sources.certificates import make_private_ca_certificates

NETWORK = make_network(4)
SCRIPT = Path(__file__).parents[2] / "deploy" / "roles.sql"


@pytest.fixture(params=list_installations(), ids=str)
def programs(request: pytest.FixtureRequest) -> Path:
    return Path(request.param)


@pytest.fixture
def server(programs: Path, work_dir: Path) -> Iterator[PodPostgres]:
    made = PodPostgres(programs, work_dir, work_dir)
    made.initialize()
    try:
        assert made.start(), made.log.read_text()
        yield made
    finally:
        made.stop()


@asynccontextmanager
async def open_store(url: str) -> AsyncIterator[tuple[PostgresStore, list[str]]]:
    """Yield a node's store and its states so far: `up`, or the reason why it is down."""
    states: list[str] = []
    store = PostgresStore(lambda: url, jitter=lambda: 0.5, backoff_s=(0.05, 0.1))
    store.set_epochs([NETWORK.document])
    await store.start(lambda _: states.append("up"), states.append)
    try:
        yield store, states
    finally:
        await store.aclose()


async def wait_for(states: list[str], check: Callable[[str], object]) -> None:
    for _ in range(6000):
        await asyncio.sleep(0.01)
        if states and check(states[-1]):
            return
    pytest.fail(f"the store's states were {states}")


async def check_roles(server: PodPostgres) -> None:
    """Migrate as the owner, insert as the writer and read as the reader."""
    assert (await migrate(server.get_url("owner"))).roles == ("prices_reader", "prices_writer")
    async with open_store(server.get_url("writer")) as (store, states):
        await wait_for(states, "up".__eq__)
        inserted = await store.insert(NETWORK.rows(NETWORK.signed()))
    reader = await asyncpg.connect(server.get_url("reader"))
    assert await reader.fetchval("SELECT count(*) FROM prices") == len(inserted) > 0
    with pytest.raises(asyncpg.InsufficientPrivilegeError):
        await reader.execute("CREATE TABLE mine ()")
    await reader.close()


async def test_pod_starts_and_its_roles_work(server: PodPostgres) -> None:
    for reports_log in (True, False):
        done = server.probe("startupProbe", reports_log=reports_log)
        assert done.returncode == 0, done.stderr
    assert server.probe("readinessProbe").returncode == 0
    await check_roles(server)
    with pytest.raises(asyncpg.InvalidPasswordError):
        await asyncpg.connect(f"postgresql://postgres:superuser@127.0.0.1:{server.port}/postgres")

    # A Secret of an earlier release.
    server.script.write_text("\\getenv owner PRICES_OWNER_PASSWORD\n" + server.script.read_text())
    assert server.probe("startupProbe", needs_script_filter=True).returncode == 0

    server.script.write_text("ALTER ROLE absent PASSWORD 'hunter2';")
    assert server.probe("startupProbe", reports_log=True, needs_script_filter=True).returncode != 0
    assert "hunter2" not in server.log.read_text()

    def check(**parameters: object) -> str:
        done = server.run(*make_pod(parameters)["initContainers"][0]["command"])
        return find_crash_cause(done.stderr) if done.returncode else "accepted"

    assert check(jit=False, random_page_cost=1.1, cluster_name="a 'b' --port=x") == "accepted"
    assert check(work_men="8MB") == 'unrecognized configuration parameter "work_men"'
    for value in ("8mb", 1, True):
        assert BAD_PARAMETER.search(check(work_mem=value))

    server.stop()
    logged = {"log_statement": "all", "log_min_duration_statement": 0}
    assert server.start(*(f"{name}={value}" for name, value in logged.items()))
    server.script.write_text("ALTER ROLE prices_reader PASSWORD 'hunter2';")
    assert server.probe("startupProbe", parameters=logged).returncode == 0
    assert "hunter2" not in server.log.read_text()

    server.stop()
    (server.data / "PG_VERSION").write_text("12\n")
    assert not server.start()
    assert OTHER_MAJOR.findall(find_crash_cause(server.log.read_text())) == ["12"]


async def test_published_script_works_without_a_superuser(server: PodPostgres) -> None:
    shutil.copy(SCRIPT, server.script)
    server.run("createuser", "--username=postgres", "--createrole", "--createdb", "clerk")
    command = ("psql", "--username=clerk", "--dbname=postgres", f"--file={server.script}")
    environ = {f"PRICES_{r.upper()}_PASSWORD": f"{r}-password" for r in ("owner", "writer")}
    done = server.run(*command, environ=environ)
    assert done.returncode != 0
    assert "and PRICES_READER_PASSWORD" in done.stderr
    odd = 'a\'b \\n "$HOME" `id` %s :x '
    for password in (odd, "reader-password"):
        done = server.run(*command, environ={**environ, "PRICES_READER_PASSWORD": password})
        assert done.returncode == 0, done.stderr
        await (await asyncpg.connect(server.get_url("reader"), password=password)).close()

    # Before version 15, only a superuser can take away everyone's right to create tables.
    is_old = int((server.data / "PG_VERSION").read_text()) < 15
    assert ("every role can create tables" in done.stderr) == is_old
    if is_old:
        server.run("psql", "--username=postgres", "-c", done.stderr.splitlines()[-1], "prices")
    await check_roles(server)


async def test_connection_secret_verifies_the_ca_and_host_name_and_is_reread(
    server: PodPostgres, tmp_path: Path
) -> None:
    def make_url(role: str, host: str = "127.0.0.1") -> str:
        given = f"{server.get_url(role, host)}?sslmode=prefer"
        data = make_connection_secret(make_inputs(), given, given, "")["data"]
        return base64.b64decode(data["url"]).decode().replace(DATABASE_PATH, str(tmp_path))

    assert server.probe("startupProbe").returncode == 0
    right, certificate = make_private_ca_certificates(server.directory)
    wrong, _ = make_private_ca_certificates(tmp_path)
    mounted = shutil.copy(right, tmp_path / "ca.crt")
    with pytest.raises(ConnectError, match="rejected SSL upgrade"):
        await migrate(make_url("owner"))

    server.stop()
    certificate.chmod(0o600)
    server.give(certificate)
    assert server.start("ssl=on", f"ssl_cert_file={certificate}", f"ssl_key_file={certificate}")
    with pytest.raises(ConnectError, match=r"not valid for 'localhost'; use a host name that"):
        await migrate(make_url("owner", "localhost"))
    await migrate(make_url("owner"))

    shutil.copy(wrong, mounted)
    with pytest.raises(ConnectError, match=r"verify failed: .*; check the server's certificate"):
        await migrate(make_url("owner"))
    async with open_store(make_url("writer")) as (store, states):
        await wait_for(states, lambda state: "certificate verify failed" in state)
        shutil.copy(right, mounted)
        await wait_for(states, "up".__eq__)
        assert await store.insert(NETWORK.rows(NETWORK.signed()))


async def test_outage_is_reported_again_when_a_new_role_lacks_privileges(
    server: PodPostgres,
) -> None:
    """CloudNativePG may create the writer after the migration, which must then run again."""
    assert server.probe("startupProbe").returncode == 0
    server.run("dropuser", "--username=postgres", "prices_writer")
    await migrate(server.get_url("owner"))
    async with open_store(server.get_url("writer")) as (_, states):
        await wait_for(states, lambda state: "password authentication failed" in state)
        assert server.probe("startupProbe").returncode == 0
        await wait_for(states, lambda state: "run gossip-price migrate" in state)
        await migrate(server.get_url("owner"))
        await wait_for(states, "up".__eq__)


async def test_full_volume_is_recognised_and_recovers_after_growth(
    programs: Path, work_dir: Path
) -> None:
    def resize(size: str) -> None:
        subprocess.run(["mount", "-o", f"remount,size={size}", volume], check=True)

    require_root("mount a tmpfs")
    with small_disk(work_dir / "volume") as volume:
        resize("80m")
        server = PodPostgres(programs, work_dir, volume)
        server.initialize()
        try:
            assert server.start()
            assert server.probe("startupProbe").returncode == 0
            await migrate(server.get_url("owner"))
            rows = NETWORK.rows(NETWORK.signed())
            async with open_store(server.get_url("writer")) as (store, states):
                await wait_for(states, "up".__eq__)
                fill(volume / "filler")
                with pytest.raises(StoreUnavailableError, match=DISK_FULL):
                    await store.insert(rows)
                await wait_for(states, lambda _: any(map(DISK_FULL.search, states)))

                server.stop()
                fill(volume / "rest")
                assert not server.start()
                assert DISK_FULL.search(find_crash_cause(server.log.read_text()))

                resize("160m")
                states.clear()
                assert server.start()
                await wait_for(states, "up".__eq__)
                assert len(await store.insert(rows)) == len(rows)
        finally:
            server.stop()
