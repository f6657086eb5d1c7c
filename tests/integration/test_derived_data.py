"""Damaged derived tables on a real Postgres: `verify` reports them and maintenance repairs them."""

# ruff: noqa: S608  # statements are built from test constants

from __future__ import annotations

import asyncio
import json
import math

import asyncpg
import pytest

from gossip_price.adapters.postgres import packed_history, retention
from gossip_price.adapters.postgres.derived import ids, sweep
from gossip_price.adapters.postgres.history import PostgresHistory
from gossip_price.adapters.postgres.maintenance import Maintenance, Outcome, Policy
from gossip_price.cli import run
from gossip_price.cli.verify.database import open_snapshot
from gossip_price.cli.verify.stored import Selection
from gossip_price.cli.verify.trust import Trust
from gossip_price.network.document import DAY_S, INTEGER_MAX
from support.postgres.stored_history import maintain, store_rows
from support.protocol.networks import make_network

START = 19_000 * DAY_S
#: The first day has expired, the second is packed, and the last is in `prices`.
PACKED, RECENT, EMPTY = START + DAY_S, START + 2 * DAY_S, START + 3 * DAY_S
NETWORK = make_network(1, interval=600, pairs=("BTC-USD", "ETH-USD"), start=START)
ROWS = [
    row
    for index in (0, 1, 2, 144, 145, 146, 150, 288, 289, 290)
    for row in NETWORK.rows(NETWORK.signed(index, prices=(60_000 + index, 2_500 - index)))
]
DAILY = f"seconds = {DAY_S}"
BUCKET = "seconds = 900"
FORGE = "INSERT INTO candles VALUES ({}, {}, 1, 'ETH-USD', 1, 1, 1, 1)"
DAMAGE = {
    "candles": [
        f"DELETE FROM candles WHERE {BUCKET}",
        f"DELETE FROM candles WHERE {DAILY} AND start = {RECENT} AND pair = 'ETH-USD'",
        f"UPDATE candles SET low = 0 WHERE {BUCKET} AND start = {PACKED + 3_600}",
        f"UPDATE candles SET count = count + 1 WHERE {DAILY} AND start = {PACKED}",
        FORGE.format(PACKED + 1_800, 900),
        FORGE.format(EMPTY, DAY_S),
        ";".join(
            FORGE.format(*period)
            for period in (
                (START + 1, DAY_S),
                (PACKED + 1, 900),
                (EMPTY, 60),
                (-(2**63), 900),
                (2**63 - 1, 900),
            )
        ),
    ],
    "packed_pairs": [
        "UPDATE packed_pairs SET place = 1 - place",
        "DELETE FROM packed_pairs",
        "INSERT INTO packed_pairs SELECT epoch, 0, 'FAKE-USD' FROM packed_pairs LIMIT 1",
        "INSERT INTO packed_pairs VALUES ('unknown', 0, 'ETH-USD')",
    ],
    "packed_ids": [
        "DELETE FROM packed_ids",
        "UPDATE packed_ids SET entries = set_byte(entries, 3, 200)",
        f"INSERT INTO packed_ids VALUES ({PACKED // DAY_S}, -1, 'extra'), (2147483647, 7, 'extra')",
    ],
    "maintenance": [
        "UPDATE maintenance SET expired_before = 0",
        f"UPDATE maintenance SET expired_before = {2**63 - 1}",
    ],
}
STATE = (
    "SELECT * FROM candles ORDER BY pair, seconds, start",
    "SELECT * FROM packed_pairs ORDER BY pair",
    "SELECT day, bucket, substr(entries, at, 5) FROM packed_ids,"
    " generate_series(1, length(entries), 5) AS at ORDER BY 1, 2, 3",
    "SELECT expired_before FROM maintenance",
    "SELECT * FROM price_history ORDER BY round, pair",
)


@pytest.fixture
async def url(postgres_url):
    await store_rows(postgres_url, [NETWORK.document], ROWS)
    await maintain(postgres_url, PACKED + 8 * DAY_S, 7 * DAY_S, 8 * DAY_S)
    return postgres_url


async def read_state(sql):
    return [await sql.fetch(query) for query in STATE]


async def repair(url):
    job = Maintenance(lambda: url, Policy(), rest=0, check_s=math.inf)
    assert await job.run_pass() is Outcome.DONE
    return job.status.repairs


async def call(capsys, *arguments):
    code = await asyncio.to_thread(run, list(arguments))
    return code, capsys.readouterr().out


async def verify(url, capsys, *options):
    options = (*options, "--trust", NETWORK.document.hash.hex())
    code, out = await call(capsys, "verify", "--database", url, "--json", "--jobs=1", *options)
    return code, json.loads(out)


@pytest.mark.slow
@pytest.mark.parametrize("table", DAMAGE)
async def test_damage_is_reported_and_repaired(url, sql, capsys, caplog, table):
    state = await read_state(sql)
    for damage in DAMAGE[table]:
        await sql.execute(damage)
        code, out = await call(capsys, "verify", "--database", url, "--jobs=1")
        assert (code, out.split()[:3]) == (1, ["WRONG", table, "derived_data:"]), damage
        caplog.clear()
        assert table in await repair(url), damage
        assert (caplog.records[0].message, caplog.records[0].table) == (
            "derived_data_repaired",
            table,
        )
        assert await read_state(sql) == state, damage
    assert (await verify(url, capsys))[0] == 0
    kept = "SELECT found->>'close' FROM quarantine WHERE id = $1"
    close = await sql.fetchval(kept, f"candle ETH-USD {EMPTY}")
    assert close == ("1" if table == "candles" else None)


@pytest.mark.slow
async def test_verify_names_the_command_that_repairs(url, sql, capsys):
    await sql.execute("DELETE FROM packed_ids")
    code, out = await call(capsys, "verify", "--database", url, "--jobs=1")
    assert (code, "gossip-price compact --check-all" in out, "all proven" in out) == (
        1,
        True,
        False,
    )
    assert (await verify(url, capsys, "--since", "2022-01-10"))[0] == 0
    code, out = await call(capsys, "compact", "--database", url, "--check-all")
    assert (code, "repaired packed_ids: the index of price IDs for 2022-01-09" in out) == (0, True)

    await sql.execute("REVOKE SELECT ON candles FROM migrated_template_writer")
    code, result = await verify(url, capsys)
    assert (code, result["warnings"]) == (
        0,
        ["derived data was not checked; grant SELECT on candles"],
    )


async def test_small_steps_find_the_same_faults(url, sql, monkeypatch):
    monkeypatch.setattr(sweep, "STEP_REPORTS", 1)
    monkeypatch.setattr(sweep, "STEP_PRICES", 2)
    monkeypatch.setattr(ids, "ENTRIES_MAX", 4)
    monkeypatch.setattr(ids, "STEP_ENTRIES", 400)
    state = await read_state(sql)
    assert await repair(url) == {}
    await sql.execute(f"DELETE FROM packed_ids; UPDATE candles SET low = 0 WHERE {BUCKET}")
    repairs = await repair(url)
    assert (repairs["packed_ids"], await read_state(sql)) == (1, state)
    assert repairs["candles"] > 2


@pytest.mark.slow
async def test_node_continues_its_check_in_the_next_pass(url, sql, monkeypatch):
    state = await read_state(sql)
    await sql.execute(f"UPDATE candles SET low = 0 WHERE start >= {PACKED}")
    ticks = iter(range(10**6))
    monkeypatch.setattr("gossip_price.adapters.postgres.maintenance.monotonic", ticks.__next__)
    job = Maintenance(lambda: url, Policy(), rest=0, check_s=2)
    await job.run_pass()
    assert not job.has_checked_all
    assert await read_state(sql) != state
    for _ in range(5):
        await job.run_pass()
    assert await read_state(sql) == state


async def test_ids_packed_between_two_steps_are_kept(url, sql, monkeypatch):
    monkeypatch.setattr(sweep, "STEP_REPORTS", 1)
    check = sweep.Sweep(PACKED, RECENT - 1, lambda: asyncio.sleep(0), repairs=True)
    late = NETWORK.rows(NETWORK.signed(147))
    while check._ids is None or check._ids._position <= NETWORK.round(147):
        async with sql.transaction():
            assert await check.take_step(sql) == []
        monkeypatch.setattr(ids, "STEP_ENTRIES", 600)
    await store_rows(url, [NETWORK.document], late)
    await maintain(url, RECENT + DAY_S, DAY_S)
    state = await read_state(sql)
    while not check.is_done:
        async with sql.transaction():
            assert await check.take_step(sql) == []
    assert await read_state(sql) == state


async def test_invalid_report_and_missing_document_keep_their_derived_rows(url, sql):
    _, pairs, entries, *_ = await read_state(sql)
    for damage in (
        f"UPDATE packed_reports SET prices = set_byte(prices, 0, 3) WHERE round = {PACKED}",
        "DELETE FROM epochs",
    ):
        await sql.execute(damage)
        assert await repair(url) == {}
        assert (await read_state(sql))[1:3] == [pairs, entries]


@pytest.mark.slow
async def test_partly_expired_day_keeps_its_candle_when_the_marker_is_lost(url, sql, monkeypatch):
    daily = f"SELECT * FROM candles WHERE {DAILY} ORDER BY start, pair"
    candles = await sql.fetch(daily)
    monkeypatch.setattr(retention, "BATCH_ROWS", 2)
    async with sql.transaction():
        await sql.execute("SET LOCAL gossip_price.maintenance = 'on'")
        await retention.expire_batch(sql, RECENT)
    for marker in (0, RECENT):
        await sql.execute(f"UPDATE maintenance SET expired_before = {marker}")
        await repair(url)
        assert await sql.fetch(daily) == candles


async def test_day_that_an_older_release_began_to_delete_stays_expired(url, sql):
    daily = f"SELECT * FROM candles WHERE {DAILY} ORDER BY start, pair"
    candles = await sql.fetch(daily)
    await sql.execute(
        "SET LOCAL gossip_price.maintenance = 'on';"
        f" UPDATE maintenance SET expired_before = {RECENT};"
        f" DELETE FROM packed_reports WHERE round = {PACKED}"
    )
    assert (await repair(url), await sql.fetch(daily)) == ({}, candles)


async def expire_all(sql, marker):
    """Leave the daily candles as the only copy."""
    await sql.execute(
        "SET LOCAL gossip_price.maintenance = 'on'; DELETE FROM prices; DELETE FROM packed_reports;"
        f" DELETE FROM packed_ids; DELETE FROM candles WHERE {BUCKET};"
        f" UPDATE maintenance SET expired_before = {marker}"
    )
    return await sql.fetch("SELECT * FROM candles ORDER BY start, pair")


@pytest.mark.slow
async def test_recent_days_that_a_wrong_clock_expired_keep_their_candles(url, sql):
    candles = await expire_all(sql, START)
    job = Maintenance(lambda: url, Policy(), rest=0, check_s=math.inf, wall_s=lambda: EMPTY + 9)
    await job.run_pass()
    assert await sql.fetch("SELECT * FROM candles ORDER BY start, pair") == candles


@pytest.mark.slow
async def test_late_write_does_not_expose_later_expired_days(url, sql):
    candles = await expire_all(sql, 0)
    await store_rows(url, [NETWORK.document], ROWS[2:4])
    await repair(url)
    assert await sql.fetch(f"SELECT * FROM candles WHERE {DAILY} ORDER BY start, pair") == candles


async def test_altered_candle_of_the_oldest_day_does_not_pass_for_expired(url, sql):
    state = await read_state(sql)
    await sql.execute(
        f"UPDATE candles SET open = 1, count = count + 1 WHERE {DAILY} AND start = {PACKED}"
    )
    assert (await repair(url), await read_state(sql)) == ({"candles": 1}, state)


async def test_pairs_that_are_lost_later_are_restored_before_any_candle(url, sql):
    state = await read_state(sql)
    await sql.execute("DELETE FROM packed_pairs")
    await Maintenance(lambda: url, Policy(), rest=0, check_s=0).run_pass()
    assert await read_state(sql) == state
    check = sweep.Sweep(PACKED, RECENT - 1, lambda: asyncio.sleep(0), repairs=True)
    async with sql.transaction():
        assert await check.check_pairs(sql) == []
    await sql.execute("DELETE FROM packed_pairs")
    async with sql.transaction():
        assert [fault.table for fault in await check.take_step(sql)] == ["packed_pairs"]
    assert await read_state(sql) == state


async def test_repair_that_is_rolled_back_is_repeated(url, sql, monkeypatch):
    state = await read_state(sql)
    await sql.execute(f"UPDATE candles SET low = 0 WHERE {BUCKET}")
    check_buckets = sweep.check_buckets

    async def conflict_once(*given, **options):
        await check_buckets(*given, **options)
        monkeypatch.setattr(sweep, "check_buckets", check_buckets)
        raise asyncpg.SerializationError("conflict")

    monkeypatch.setattr(sweep, "check_buckets", conflict_once)
    job = Maintenance(lambda: url, Policy(), rest=0, check_s=math.inf)
    assert [await job.run_pass(), await job.run_pass()] == [Outcome.BUSY, Outcome.DONE]
    assert (job.has_checked_all, await read_state(sql)) == (True, state)


async def test_owner_restores_the_row_of_markers(url, sql, capsys):
    state = await read_state(sql)
    await sql.execute("DELETE FROM maintenance")
    assert "only its owner" in (await verify(url, capsys))[1]["failures"][0]["detail"]
    await repair(url.replace("migrated_template_writer@", "postgres@"))
    assert await read_state(sql) == state


@pytest.mark.parametrize("direct_reports", [packed_history.DIRECT_REPORTS, 1])
async def test_pages_need_candles_only_beyond_the_direct_range(
    url, sql, monkeypatch, direct_reports
):
    monkeypatch.setattr(packed_history, "DIRECT_REPORTS", direct_reports)
    await sql.execute(f"DELETE FROM candles WHERE start >= {PACKED + 900 * (direct_reports == 1)}")
    reader = PostgresHistory(lambda: url)
    page = await reader.read_page("ETH-USD", (INTEGER_MAX, b""), 0, 100)
    await reader.aclose()
    assert [row.id for row in page] == [row.id for row in ROWS[:5:-1] if row.pair == "ETH-USD"]


async def test_verify_reads_one_snapshot(url, sql):
    loop = asyncio.get_running_loop()

    def count_rows():
        with open_snapshot(url, Trust({}, None)) as snapshot:
            asyncio.run_coroutine_threadsafe(sql.execute("DELETE FROM prices"), loop).result()
            return len(list(snapshot.read(Selection(RECENT))))

    assert await asyncio.to_thread(count_rows) == 6
