"""Writers, readers and maintenance follow a changed URL while the previous database still runs."""

import asyncio
import time

import asyncpg
import pytest

from gossip_price.adapters.postgres.connection import MOVED
from gossip_price.adapters.postgres.history import POOL_MAX, PostgresHistory
from gossip_price.adapters.postgres.maintenance import Maintenance, Outcome, Policy
from gossip_price.adapters.postgres.store import PostgresStore
from gossip_price.parsing.database_url import DatabaseUrl, set_options
from gossip_price.ports import StoreUnavailableError
from support.postgres.stored_history import maintain
from support.protocol.networks import make_network

NETWORK = make_network(4, start=20_000 * 86_400)  # in the past, so that its prices can expire


class MountedUrl:
    def __init__(self, url):
        self.url = url

    def __call__(self):
        if self.url is None:
            raise StoreUnavailableError("the file does not exist")
        return self.url


@pytest.fixture
def mounted(postgres_url):
    return MountedUrl(postgres_url)


@pytest.fixture
async def connect(mounted):
    """Connect a store, and return it with a function that awaits its next change of state."""
    stores = []

    async def connect_(**options):
        events = asyncio.Queue()
        store = PostgresStore(mounted, jitter=lambda: 0.0, backoff_s=(0.01, 0.02), **options)
        stores.append(store)
        store.set_epochs([NETWORK.document])
        await store.start(lambda _: events.put_nowait("up"), events.put_nowait)
        assert await asyncio.wait_for(events.get(), 20) == "up"
        return store, lambda: asyncio.wait_for(events.get(), 20)

    yield connect_
    for store in stores:
        await store.aclose()


async def count_prices(url):
    connection = await asyncpg.connect(url)
    try:
        return await connection.fetchval("SELECT count(*) FROM prices")
    finally:
        await connection.close()


async def test_no_row_goes_to_the_previous_database(connect, mounted, postgres_url, copy_url):
    store, next_event = await connect(probe_s=3600)
    mounted.url = copy_url
    with pytest.raises(StoreUnavailableError, match=MOVED):
        await store.insert(NETWORK.many_rows(2))
    assert [await next_event(), await next_event()] == [MOVED, "up"]

    await store.insert(NETWORK.many_rows(2))
    assert await count_prices(postgres_url) == 0
    assert await count_prices(copy_url) == 2


@pytest.mark.parametrize("is_writer", [True, False])
async def test_idle_store_follows_and_reports_its_location(connect, mounted, copy_url, is_writer):
    store, next_event = await connect(probe_s=0.01, is_writer=is_writer)
    mounted.url = copy_url
    assert [await next_event(), await next_event()] == [MOVED, "up"]
    assert store.get_location() == DatabaseUrl.parse(copy_url).compute_location()


async def test_failure_at_the_new_address_is_reported(connect, mounted, tmp_path):
    store, next_event = await connect(probe_s=0.01)
    mounted.url = f"postgresql://postgres@/prices?host={tmp_path}"
    assert await next_event() == MOVED
    assert str(tmp_path) in await next_event()
    assert store.get_location() is None


async def test_connection_outlasts_an_unreadable_url_and_a_new_password(connect, mounted):
    store, _ = await connect()
    urls = [None, "", "postgres", set_options(mounted.url, {"password": "rotated"})]
    for mounted.url, row in zip(urls, NETWORK.many_rows(len(urls)), strict=True):
        assert await store.insert([row]) == (row.id,)


async def test_every_pooled_reader_follows(mounted, postgres_url, copy_url):
    history = PostgresHistory(mounted)

    async def read_name():
        return await history.read(lambda one: one.fetchval("SELECT current_database()"))

    try:
        for mounted.url in (postgres_url, copy_url, postgres_url):
            names = await asyncio.gather(*(read_name() for _ in range(3 * POOL_MAX)))
            assert set(names) == {DatabaseUrl.parse(mounted.url).name}
    finally:
        await history.aclose()


async def test_maintenance_deletes_nothing_more_from_the_previous_database(
    connect, mounted, postgres_url, copy_url
):
    store, _ = await connect()
    await store.insert(NETWORK.many_rows(3))

    def move():
        mounted.url = copy_url

    job = Maintenance(mounted, Policy(retention_s=1), rest=0, trusts_clock=True, on_step=move)
    with pytest.raises(StoreUnavailableError, match=MOVED):
        await job.run_pass()
    assert await count_prices(postgres_url) == 3
    assert await job.run_pass() is Outcome.DONE

    await maintain(postgres_url, time.time(), retention_s=1)
    assert await count_prices(postgres_url) == 0


@pytest.mark.parametrize(
    ("other", "is_same"),
    [
        ("postgres://reader:other@db:5432/prices?sslmode=verify-full\n", True),
        ("postgresql://writer@/other?host=db&dbname=prices", True),
        ("postgresql://prices@db", True),
        ("postgresql://writer@db", False),
        ("postgresql://writer@db2/prices", False),
        ("postgresql://writer@db:5433/prices", False),
        ("postgresql://writer@db/prices?port=5433", False),
        ("postgresql://writer@db,db2/prices", False),
        ("postgresql://writer@db/app", False),
    ],
)
def test_location_depends_only_on_hosts_ports_and_database(other, is_same):
    location = DatabaseUrl.parse("postgresql://writer:secret@db/prices").compute_location()
    assert (DatabaseUrl.parse(other).compute_location() == location) is is_same
