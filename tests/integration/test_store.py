"""Writing prices to a real Postgres."""

from __future__ import annotations

import asyncio
import json
import os
import re
import signal
from collections.abc import AsyncIterator, Callable
from decimal import Decimal
from pathlib import Path
from typing import Any

import asyncpg
import pytest
from msgspec.structs import replace

from gossip_price.adapters.postgres.migrate import migrate
from gossip_price.adapters.postgres.read import read_epochs
from gossip_price.adapters.postgres.store import PostgresStore
from gossip_price.localnet.postgres import EmbeddedPostgres
from gossip_price.network.keys import format_address
from gossip_price.ports import StoreRefusedError, StoreUnavailableError
from support.protocol.networks import make_network

NETWORK = make_network(4)


class StoreEvents:
    """Queues a store's `up` and `down` callbacks so that a test can await them in order."""

    def __init__(self) -> None:
        self.queue: asyncio.Queue[tuple[str, Any]] = asyncio.Queue()

    def up(self, store_id: bytes) -> None:
        self.queue.put_nowait(("up", store_id))

    def down(self, reason: str) -> None:
        self.queue.put_nowait(("down", reason))

    async def next(self) -> tuple[str, Any]:
        async with asyncio.timeout(20):
            return await self.queue.get()


Open = Callable[..., Any]


@pytest.fixture
async def open_store() -> AsyncIterator[Open]:
    """Open stores with a very short reconnect backoff, and close them after the test."""
    stores: list[PostgresStore] = []

    async def open_(
        url: str | Callable[[], str], **options: Any
    ) -> tuple[PostgresStore, StoreEvents]:
        events = StoreEvents()
        get_url = url if callable(url) else lambda: url
        store = PostgresStore(get_url, jitter=lambda: 0.5, backoff_s=(0.01, 0.02), **options)
        stores.append(store)
        store.set_epochs([NETWORK.document])
        await store.start(events.up, events.down)
        return store, events

    yield open_
    for store in stores:
        await store.aclose()


async def test_insert_fills_every_column(
    postgres_url: str, sql: asyncpg.Connection, open_store: Open
) -> None:
    network = make_network(4, pairs=("BTC-USD", "ETH-USD", "SHIB-USD"))
    prices = (2**96 - 1, 2_499_123_456_780_000_000_000, 1)
    store, events = await open_store(postgres_url)
    assert (await events.next())[0] == "up"
    rows = network.rows(network.signed(2, prices=prices, observers=(0, 3)), writer=1)

    assert set(await store.insert(rows)) == {row.id for row in rows}

    row = rows[1]
    stored = dict((await sql.fetchrow("SELECT * FROM prices WHERE pair = 'ETH-USD'")) or {})
    addresses = [format_address(address) for address, _ in row.signatures]
    assert stored["id"] == "0x" + row.id.hex()
    assert stored["price"] == Decimal("2499.12345678")
    assert stored["first_signer"] == format_address(row.first_signer)
    signatures = json.loads(stored["sign_data"])
    assert [item["signer"] for item in signatures] == addresses
    assert [item["signature"] for item in signatures] == ["0x" + s.hex() for _, s in row.signatures]
    assert stored["lastsigned_time"].timestamp() * 1000 == row.last_signed_ms
    assert stored["created_time"].tzinfo is not None
    assert stored["epoch"] == "0x" + network.document.hash.hex()
    assert stored["round"] == network.round(2)
    assert stored["prices"] == "0x" + row.report.prices.hex()
    assert stored["proof"] == ["0x" + one.hex() for one in row.proof]
    assert json.loads(stored["observed"]) == [
        {"member": format_address(network.document.addresses[index]), "price": "2499.12345678"}
        for index in (0, 3)
    ]
    assert stored["writer"] == format_address(network.document.addresses[1])
    extremes = await sql.fetch("SELECT price::text FROM prices ORDER BY price")
    assert [row["price"] for row in (extremes[0], extremes[-1])] == [
        "0.000000000000000001",
        "79228162514.264337593543950335",
    ]


async def test_observed_is_null_without_observations(
    postgres_url: str, sql: asyncpg.Connection, open_store: Open
) -> None:
    store, events = await open_store(postgres_url)
    await events.next()
    await store.insert(NETWORK.rows(NETWORK.signed(observers=())))
    assert await sql.fetchval("SELECT observed IS NULL FROM prices")


async def test_connecting_reports_the_store_id_and_writes_the_epoch(
    postgres_url: str, sql: asyncpg.Connection, open_store: Open
) -> None:
    _, events = await open_store(postgres_url)
    store_id = await sql.fetchval("SELECT store_id FROM meta")
    assert await events.next() == ("up", store_id)
    epoch = dict((await sql.fetchrow("SELECT * FROM epochs")) or {})
    assert epoch["hash"] == "0x" + NETWORK.document.hash.hex()
    assert epoch["document"].encode() == NETWORK.document.canonical
    assert epoch["start_time"].timestamp() == NETWORK.document.start


async def test_a_new_epoch_is_written_before_the_next_row(
    postgres_url: str, sql: asyncpg.Connection, open_store: Open
) -> None:
    store, events = await open_store(postgres_url)
    await events.next()
    following = NETWORK.follow(start_index=10)
    store.set_epochs([NETWORK.document, following.document])
    await store.insert(following.many_rows(1))
    assert await sql.fetchval("SELECT count(*) FROM epochs") == 2


async def test_handover_is_stored_in_the_epoch_row(
    postgres_url: str, sql: asyncpg.Connection, open_store: Open
) -> None:
    store, events = await open_store(postgres_url)
    await events.next()
    signatures = tuple((address, bytes(65)) for address in NETWORK.document.addresses[:3])
    # A malformed value reads as empty, and storing the handover again repairs it.
    for found in (None, "[7]", '[{"signer": "me", "signature": "0x"}]'):
        await sql.execute("UPDATE epochs SET handover = $1", found)
        async with sql.transaction():
            assert await read_epochs(sql) == ({NETWORK.document: ()}, {})
        await store.keep_handover(NETWORK.document.hash, signatures)
        async with sql.transaction():
            assert await read_epochs(sql) == ({NETWORK.document: signatures}, {})


async def test_database_belongs_to_the_first_network_that_connects(
    postgres_url: str, sql: asyncpg.Connection, open_store: Open
) -> None:
    _, events = await open_store(postgres_url)
    assert (await events.next())[0] == "up"
    other = PostgresStore(lambda: postgres_url, jitter=lambda: 0.5)
    other.set_epochs([make_network(4, seed="other").document])
    events = StoreEvents()
    await other.start(events.up, events.down)
    kind, reason = await events.next()
    await other.aclose()
    assert kind == "down"
    assert f"another network ({NETWORK.document.network_id}): use a separate database" in reason
    assert await sql.fetchval("SELECT count(*) FROM epochs") == 1


@pytest.mark.slow
async def test_a_batch_is_one_insert_and_no_select(
    postgres_url: str, sql: asyncpg.Connection, postgres_log: Path, open_store: Open
) -> None:
    database = await sql.fetchval("SELECT current_database()")
    await sql.execute(f"ALTER DATABASE {database} SET log_statement = 'all'")
    store, events = await open_store(postgres_url)
    await events.next()
    before = len(_read_statements(postgres_log, database))

    assert len(await store.insert(NETWORK.many_rows(100))) == 100
    assert len(await store.insert(NETWORK.many_rows(100, first=50))) == 50

    statements = _read_statements(postgres_log, database)
    assert statements[before:] == ["INSERT INTO prices", "INSERT INTO prices"]
    # Connecting runs one check, claims the database for the network and inserts the epochs.
    assert [word for word in statements[:before] if "current_database" not in word] == [
        "SELECT (SELECT version_num",
        "UPDATE meta SET",
        "INSERT INTO epochs",
    ]


def _read_statements(log: Path, database: str) -> list[str]:
    """Return the beginning of each statement that the server executed for `database`."""
    # Continuation lines of a log message start with a tab.
    text = log.read_text().replace("\n\t", " ")
    found = re.findall(rf"^\[{database}\] LOG:  (?:execute [^:]*|statement): +(.*)$", text, re.M)
    return [" ".join(statement.split()[:3]) for statement in found]


async def test_repeated_insert_changes_nothing_and_returns_no_ids(
    postgres_url: str, sql: asyncpg.Connection, open_store: Open
) -> None:
    store, events = await open_store(postgres_url)
    await events.next()
    rows = NETWORK.many_rows(5)
    assert set(await store.insert(rows)) == {row.id for row in rows}
    first = await sql.fetch("SELECT * FROM prices ORDER BY id")
    assert await store.insert(rows) == ()
    assert await sql.fetch("SELECT * FROM prices ORDER BY id") == first


async def test_two_writers_of_the_same_rows_get_each_id_once(
    postgres_url: str, open_store: Open
) -> None:
    one, events_one = await open_store(postgres_url)
    other, events_other = await open_store(postgres_url)
    await events_one.next()
    await events_other.next()
    rows = NETWORK.many_rows(200)
    # With opposite orders, the writers would deadlock if the statement did not sort the rows.
    got = await asyncio.gather(one.insert(rows), other.insert(rows[::-1]))
    assert sorted(got[0] + got[1]) == sorted(row.id for row in rows)


async def test_poison_row_fails_its_batch_but_not_later_batches(
    postgres_url: str, sql: asyncpg.Connection, open_store: Open
) -> None:
    store, events = await open_store(postgres_url)
    await events.next()
    rows = NETWORK.many_rows(3)
    await sql.execute(f"ALTER TABLE prices ADD CHECK (round <> {rows[1].report.round})")

    with pytest.raises(StoreRefusedError, match="23514"):
        await store.insert(rows)
    assert await sql.fetchval("SELECT count(*) FROM prices") == 0
    assert len(await store.insert([rows[0], rows[2]])) == 2
    assert events.queue.empty()


async def test_invalid_values_are_rejected_permanently(postgres_url: str, open_store: Open) -> None:
    store, events = await open_store(postgres_url)
    await events.next()
    good = NETWORK.many_rows(1)[0]
    for bad in (replace(good, pair="a\0b"), replace(good, last_signed_ms=2**62),
                replace(good, pair="\ud800"), replace(good, price=0)):  # fmt: skip
        with pytest.raises(StoreRefusedError):
            await store.insert([bad])
    assert await store.insert([good]) == (good.id,)


async def test_disconnect_is_reported_once_and_the_store_reconnects(
    postgres_url: str, sql: asyncpg.Connection, open_store: Open
) -> None:
    store, events = await open_store(postgres_url)
    _, store_id = await events.next()
    await _disconnect(sql)
    assert (await events.next())[0] == "down"
    assert await events.next() == ("up", store_id)
    assert len(await store.insert(NETWORK.many_rows(2))) == 2
    assert events.queue.empty()


async def test_disconnect_during_a_batch_is_retryable(
    postgres_url: str, sql: asyncpg.Connection, open_store: Open
) -> None:
    store, events = await open_store(postgres_url)
    await events.next()
    rows = NETWORK.many_rows(2)
    async with sql.transaction():
        await sql.execute("LOCK TABLE prices")
        insert = asyncio.create_task(store.insert(rows))
        await _wait_for_lock(sql)
        await _disconnect(sql)
        with pytest.raises(StoreUnavailableError):
            await insert
    assert (await events.next())[0] == "down"
    assert (await events.next())[0] == "up"
    assert len(await store.insert(rows)) == 2


async def test_blocked_insert_times_out(
    postgres_url: str, sql: asyncpg.Connection, open_store: Open
) -> None:
    store, events = await open_store(postgres_url, command_timeout_s=0.2)
    await events.next()
    rows = NETWORK.many_rows(1)
    async with sql.transaction():
        await sql.execute("LOCK TABLE prices")
        with pytest.raises(StoreUnavailableError, match="in time"):
            await store.insert(rows)
    assert await events.next() == ("down", "the database did not respond in time")
    assert (await events.next())[0] == "up"
    assert len(await store.insert(rows)) == 1


async def test_outage_is_reported_once_and_ends_when_the_url_is_fixed(
    postgres_url: str, tmp_path: Path, open_store: Open
) -> None:
    url_fixed = asyncio.Event()
    urls = [f"postgresql://postgres@/x?host={tmp_path}"] * 5

    def get_url() -> str:
        if urls:
            return urls.pop()
        url_fixed.set()
        return postgres_url

    store, events = await open_store(get_url)
    with pytest.raises(StoreUnavailableError):
        await store.insert(NETWORK.many_rows(1))
    assert (await events.next())[0] == "down"
    assert (await events.next())[0] == "up"
    assert url_fixed.is_set()
    assert len(await store.insert(NETWORK.many_rows(1))) == 1


async def test_invalid_url_is_reported_without_its_password(
    open_store: Open,
) -> None:
    for url in ("postgresql://u:pa/ss@h/d", "mysql://u:pass@h/d", "postgresql://u:p@ss@h:1/d"):
        _, events = await open_store(url)
        kind, reason = await events.next()
        assert kind == "down"
        assert "ss" not in reason.replace("password", "")


async def test_store_waits_until_the_schema_is_migrated(empty_url: str, open_store: Open) -> None:
    _, events = await open_store(empty_url)
    kind, reason = await events.next()
    assert kind == "down"
    assert "gossip-price migrate" in reason
    await migrate(empty_url)
    assert (await events.next())[0] == "up"


@pytest.mark.parametrize(
    ("revision", "remedy"),
    [
        ("r0000", "run gossip-price migrate"),
        ("0002", "(format 1, see UPGRADING.md): run gossip-price migrate"),
        ("ae1027a6acf7", "use an empty database"),
    ],
)
async def test_unusable_schema_is_reported_with_its_revision_and_remedy(
    revision: str, remedy: str, postgres_url: str, sql: asyncpg.Connection, open_store: Open
) -> None:
    await sql.execute("UPDATE alembic_version SET version_num = $1", revision)
    await sql.execute("ALTER TABLE meta DROP COLUMN network_id")
    _, events = await open_store(postgres_url)
    kind, reason = await events.next()
    assert (kind, revision in reason, remedy in reason) == ("down", True, True)


async def test_store_writes_to_a_newer_schema(
    postgres_url: str, sql: asyncpg.Connection, open_store: Open
) -> None:
    await sql.execute("ALTER TABLE prices ADD COLUMN later text")
    await sql.execute("UPDATE alembic_version SET version_num = 'r9999'")
    store, events = await open_store(postgres_url)
    assert (await events.next())[0] == "up"
    assert len(await store.insert(NETWORK.many_rows(1))) == 1


async def test_read_only_database_is_reported_as_down(
    postgres_url: str, sql: asyncpg.Connection, open_store: Open
) -> None:
    database = await sql.fetchval("SELECT current_database()")
    await sql.execute(f"ALTER DATABASE {database} SET default_transaction_read_only = on")
    _, events = await open_store(postgres_url)
    kind, reason = await events.next()
    assert kind == "down"
    assert "read-only" in reason


async def test_a_database_that_lost_its_table_is_unavailable(
    postgres_url: str, sql: asyncpg.Connection, open_store: Open
) -> None:
    store, events = await open_store(postgres_url)
    await events.next()
    await sql.execute("DROP TABLE prices")
    with pytest.raises(StoreUnavailableError, match="42P01"):
        await store.insert(NETWORK.many_rows(1))


async def test_idle_connection_is_health_checked(
    postgres_url: str, sql: asyncpg.Connection, open_store: Open
) -> None:
    store, events = await open_store(postgres_url, probe_s=0.01)
    await events.next()
    before = await _read_state_change(sql)
    await _poll(sql, f"SELECT state_change > $1 {_STORE_SESSIONS}", before)
    assert len(await store.insert(NETWORK.many_rows(1))) == 1
    assert events.queue.empty()


async def test_store_reconnects_after_earlier_health_checks(
    postgres_url: str, sql: asyncpg.Connection, open_store: Open
) -> None:
    """A successful health check must not stop the monitoring of the connection."""
    store, events = await open_store(postgres_url, probe_s=0.01)
    await events.next()
    for _ in range(3):
        before = await _read_state_change(sql)
        await _poll(sql, f"SELECT state_change > $1 {_STORE_SESSIONS}", before)
    await _disconnect(sql)
    assert (await events.next())[0] == "down"
    assert (await events.next())[0] == "up"
    assert len(await store.insert(NETWORK.many_rows(1))) == 1


async def test_store_reconnects_after_a_bug_in_connection_monitoring(
    postgres_url: str, open_store: Open, monkeypatch: pytest.MonkeyPatch
) -> None:
    watch = PostgresStore._watch
    failures = [AttributeError("simulated bug")]

    async def fail_once(store: PostgresStore, *arguments: Any) -> str:
        if failures:
            raise failures.pop()
        return await watch(store, *arguments)

    monkeypatch.setattr(PostgresStore, "_watch", fail_once)
    store, events = await open_store(postgres_url)
    assert (await events.next())[0] == "up"
    assert await events.next() == ("down", "simulated bug")
    assert (await events.next())[0] == "up"
    assert len(await store.insert(NETWORK.many_rows(1))) == 1


async def test_health_check_detects_a_database_replaced_in_place(
    postgres_url: str, sql: asyncpg.Connection, open_store: Open
) -> None:
    _, events = await open_store(postgres_url, probe_s=0.01)
    await events.next()
    await sql.execute("UPDATE meta SET store_id = $1", bytes(32))
    assert await events.next() == ("down", "the database was replaced by another")
    assert await events.next() == ("up", bytes(32))


async def test_health_check_detects_a_frozen_server(
    postgres_url: str, sql: asyncpg.Connection, open_store: Open
) -> None:
    _, events = await open_store(postgres_url, probe_s=0.05, connect_timeout_s=0.5)
    await events.next()
    frozen = await sql.fetchval(f"SELECT pid {_STORE_SESSIONS}")
    os.kill(frozen, signal.SIGSTOP)
    try:
        assert await events.next() == ("down", "the database did not respond in time")
        assert (await events.next())[0] == "up"
    finally:
        os.kill(frozen, signal.SIGCONT)


@pytest.mark.slow
async def test_frozen_server_is_detected_after_a_read_has_timed_out(
    postgres_url: str, sql: asyncpg.Connection, open_store: Open
) -> None:
    store, events = await open_store(postgres_url, command_timeout_s=2)
    await events.next()
    frozen = await sql.fetchval(f"SELECT pid {_STORE_SESSIONS}")
    os.kill(frozen, signal.SIGSTOP)
    try:
        async with asyncio.timeout(30):
            read = store.read_handovers([bytes(32)])
            for statement in (read, store.insert(NETWORK.many_rows(1))):
                with pytest.raises(StoreUnavailableError):
                    await statement
        assert (await events.next())[0] == "down"
        assert (await events.next())[0] == "up"
    finally:
        os.kill(frozen, signal.SIGCONT)


@pytest.fixture
async def silent_port() -> AsyncIterator[int]:
    """A port that accepts connections but never responds."""
    held = []
    server = await asyncio.start_server(lambda _, writer: held.append(writer), "127.0.0.1", 0)
    yield server.sockets[0].getsockname()[1]
    server.close()
    for writer in held:
        writer.close()


async def test_connecting_to_an_unresponsive_host_times_out(
    silent_port: int, open_store: Open
) -> None:
    _, events = await open_store(f"postgresql://u@127.0.0.1:{silent_port}/d", connect_timeout_s=0.2)
    event, message = await events.next()
    assert event == "down"
    assert f"127.0.0.1:{silent_port} did not respond within 0.2 s" in message


async def test_unresponsive_host_fails_over_to_the_next_host(
    silent_port: int, postgres_url: str, open_store: Open
) -> None:
    hosts = postgres_url.replace("host=", "host=127.0.0.1,") + f"&port={silent_port},5432"
    _, events = await open_store(hosts, connect_timeout_s=0.5)
    assert (await events.next())[0] == "up"


@pytest.mark.slow
async def test_promoted_standby_is_found_through_the_same_url(
    place: Path, open_store: Open
) -> None:
    settings = {"wal_level": "replica", "max_wal_senders": "2", "fsync": "off"}
    primary = EmbeddedPostgres(place / "primary", settings=settings)
    sockets = primary.start().partition("host=")[2]
    primary.stop()
    # Preserve ownership: when tests run as root, the server runs as another user.
    copy = await asyncio.create_subprocess_exec("cp", "-a", primary.directory, place / "standby")
    assert await copy.wait() == 0
    (place / "standby" / "data" / "standby.signal").touch()
    settings["primary_conninfo"] = f"host={sockets} user=postgres"
    standby = EmbeddedPostgres(place / "standby", settings=settings)
    try:
        primary_url = primary.start()
        standby_url = standby.start()
        hosts = standby_url + "," + primary_url.partition("host=")[2]
        url = f"{hosts}&target_session_attrs=read-write"
        store_id = (await migrate(url)).store_id
        store, events = await open_store(url)
        assert await events.next() == ("up", store_id)
        (row,) = NETWORK.many_rows(1)
        assert await store.insert([row]) == (row.id,)

        sql = await asyncpg.connect(standby_url)
        await _poll(sql, "SELECT to_regclass('prices') IS NOT NULL")
        await _poll(sql, "SELECT count(*) = 1 FROM prices")
        primary.stop()
        assert (await events.next())[0] == "down"
        await sql.execute("SELECT pg_promote()")
        await sql.close()
        assert await events.next() == ("up", store_id)
        assert await store.insert([row]) == ()
    finally:
        standby.stop()
        primary.stop()


async def test_a_closed_store_leaves_no_connection(
    postgres_url: str, sql: asyncpg.Connection, open_store: Open
) -> None:
    store, events = await open_store(postgres_url)
    await events.next()
    await store.aclose()
    await _poll(sql, f"SELECT count(*) = 0 {_STORE_SESSIONS}")
    with pytest.raises(StoreUnavailableError, match="closed"):
        await store.insert(NETWORK.many_rows(1))


_STORE_SESSIONS = (
    "FROM pg_stat_activity WHERE datname = current_database()"
    " AND application_name ^@ 'gossip-price'"
)


async def _disconnect(sql: asyncpg.Connection) -> None:
    assert await sql.fetchval(f"SELECT count(pg_terminate_backend(pid)) {_STORE_SESSIONS}") >= 1


async def _wait_for_lock(sql: asyncpg.Connection) -> None:
    await _poll(sql, f"SELECT count(*) = 1 {_STORE_SESSIONS} AND wait_event_type = 'Lock'")


async def _poll(sql: asyncpg.Connection, query: str, *values: Any) -> None:
    """Repeat a query until it returns true, to wait for another database session."""
    async with asyncio.timeout(10):
        # there is no event to wait for
        while not await sql.fetchval(query, *values):  # noqa: ASYNC110
            await asyncio.sleep(0.01)


async def _read_state_change(sql: asyncpg.Connection) -> Any:
    return await sql.fetchval(f"SELECT state_change {_STORE_SESSIONS}")


async def test_reads_only_the_successors_that_the_network_file_lacks(
    postgres_url: str, sql: asyncpg.Connection, open_store: Open
) -> None:
    store, events = await open_store(postgres_url)
    await events.next()
    first, second = NETWORK.document, NETWORK.follow(start_index=4).document
    signatures = tuple((address, bytes(65)) for address in first.addresses[:3])
    store.set_epochs([first, second])
    assert await store.read_handovers([first.hash]) == ()
    await store.keep_handover(first.hash, signatures)
    assert await store.read_handovers([first.hash]) == ((second, signatures),)
    assert await store.read_handovers([first.hash, second.hash]) == ()
    await sql.execute("UPDATE epochs SET document = '{}' WHERE epoch = 2")
    assert await store.read_handovers([first.hash]) == ()
