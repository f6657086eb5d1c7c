"""Retention on a real Postgres: wrong clocks, interruptions and changed settings.

The job uses the earlier of two clocks, and these tests run in the past. `wall_s` therefore stands
for a clock that the node and the database share.
"""

# ruff: noqa: S608  # statements are built from test constants

from __future__ import annotations

import asyncio

import pytest

from gossip_price.adapters.postgres import retention
from gossip_price.adapters.postgres.maintenance import Maintenance, Outcome, Policy
from gossip_price.cli import run
from gossip_price.network.document import DAY_S
from support.postgres.stored_history import maintain, store_rows
from support.protocol.networks import make_network

START = 19_000 * DAY_S
#: The longest interval gives the fewest rows that have no gap.
DAILY = make_network(1, interval=DAY_S, start=START)
HOURLY = make_network(1, interval=3_600, start=START)
RETENTION_S = 8 * DAY_S


async def store_days(url, first, count):
    await store_rows(url, [DAILY.document], DAILY.many_rows(count, first=first))


async def run_on(url, day, retention_s=RETENTION_S, **options):
    """Run a new job at noon of a day, as after a restart."""
    now_s = START + day * DAY_S + DAY_S // 2
    policy = Policy(None, retention_s)
    job = Maintenance(lambda: url, policy, rest=0, check_s=0, wall_s=lambda: now_s, **options)
    assert await job.run_pass() is Outcome.DONE
    assert job.status.repairs == {}
    return job.status


async def list_days(sql):
    rounds = await sql.fetch("SELECT DISTINCT round FROM price_history ORDER BY round")
    return [(round_ - START) // DAY_S for (round_,) in rounds]


@pytest.mark.slow
@pytest.mark.parametrize(("jump", "has_run_before"), [(400, False), (3, True)])
async def test_clock_jump_deletes_nothing_early(postgres_url, sql, jump, has_run_before):
    await store_days(postgres_url, 0, 11)
    if has_run_before:
        await run_on(postgres_url, 10)
    for _ in range(2):
        status = await run_on(postgres_url, 10 + jump)
        assert await list_days(sql) == list(range(2, 11))
    assert (status.retention_held_s, status.retention_lag_s) == (jump * DAY_S, 0)

    # Members sign under the wrong clock, and old prices expire as real days pass.
    await store_days(postgres_url, 10 + jump, 5)
    for _ in range(2):
        await run_on(postgres_url, 14 + jump)
        assert (await list_days(sql))[0] == 6

    # The clock is corrected.
    await store_days(postgres_url, 11, 5)
    assert (await run_on(postgres_url, 15)).retention_held_s == 0
    assert (await list_days(sql))[:9] == list(range(7, 16))
    assert await sql.fetchval(f"SELECT count(*) FROM candles WHERE start = {DAILY.round(15)}") == 2


async def test_network_younger_than_the_retention_survives_a_jump(postgres_url, sql):
    await store_days(postgres_url, 0, 2)
    await store_days(postgres_url, 400, 2)
    await run_on(postgres_url, 401)
    assert await list_days(sql) == [0, 1, 400, 401]
    assert await sql.fetchval("SELECT expired_before FROM maintenance") == 0


async def test_daily_weekly_and_monthly_runs_are_not_held_back(postgres_url, sql):
    stored = 0
    for day in (8, 9, 16):
        await store_days(postgres_url, stored, day + 1 - stored)
        stored = day + 1
        assert (await run_on(postgres_url, day)).retention_held_s == 0
        assert await list_days(sql) == list(range(day - 8, day + 1))
    await store_days(postgres_url, stored, 31)
    assert await retention.find_horizon(sql, DAILY.round(47) + 60, RETENTION_S) == DAILY.round(39)


async def test_held_back_prices_are_reported_until_the_clock_is_confirmed(
    postgres_url, sql, capsys, caplog
):
    await store_days(postgres_url, 0, 2)
    job = Maintenance(lambda: postgres_url, Policy(None, RETENTION_S), rest=0)
    for _ in range(2):
        await job._run_logged_pass()
    [record] = [one for one in caplog.records if one.message == "retention_held_back"]
    assert "--trust-clock" in record.detail
    arguments = ["compact", "--database", postgres_url, "--retention", "8d"]
    assert await asyncio.to_thread(run, arguments) == 0
    assert "--trust-clock" in capsys.readouterr().err
    assert await list_days(sql) == [0, 1]
    assert await asyncio.to_thread(run, [*arguments, "--trust-clock"]) == 0
    assert (capsys.readouterr().err, await list_days(sql)) == ("", [])


async def test_raised_retention_keeps_prices_before_the_old_horizon(postgres_url, sql):
    await store_days(postgres_url, 0, 13)
    await run_on(postgres_url, 12)
    await store_days(postgres_url, 1, 2)
    await run_on(postgres_url, 12, 10 * DAY_S, trusts_clock=True)
    assert (await list_days(sql))[:2] == [2, 4]


async def test_slow_clock_does_not_expose_the_daily_candles_of_expired_days(postgres_url, sql):
    await store_days(postgres_url, 0, 13)
    await run_on(postgres_url, 12)
    await maintain(postgres_url, START + 2 * DAY_S, None, RETENTION_S)
    assert await sql.fetchval("SELECT expired_before FROM maintenance") == DAILY.round(4)
    assert await sql.fetchval(f"SELECT count(*) FROM candles WHERE seconds = {DAY_S}") == 13


async def test_day_with_stale_candles_does_not_expire(postgres_url, sql):
    await store_days(postgres_url, 0, 1)
    await maintain(postgres_url, DAILY.round(20))
    await store_days(postgres_url, 1, 2)
    while await retention.expire_batch(sql, DAILY.round(10)):
        pass
    assert await list_days(sql) == [1, 2]


async def test_wrong_candles_are_repaired_before_their_prices_expire(postgres_url, sql):
    await store_rows(postgres_url, [HOURLY.document], HOURLY.many_rows(3))
    await maintain(postgres_url, START + DAY_S)
    daily = await sql.fetch(f"SELECT * FROM candles WHERE seconds = {DAY_S}")
    await sql.execute("UPDATE candles SET high = 1e6")
    job = Maintenance(
        lambda: postgres_url, Policy(None, RETENTION_S), rest=0, trusts_clock=True, check_s=0
    )
    await job.run_pass()
    assert (await list_days(sql), await sql.fetch("SELECT * FROM candles")) == ([], daily)


async def test_every_batch_leaves_the_newest_prices_and_an_exact_marker(
    postgres_url, sql, monkeypatch
):
    await store_rows(postgres_url, [HOURLY.document], HOURLY.many_rows(8, first=20))
    await maintain(postgres_url, HOURLY.round(24), 3_600)
    rounds = [HOURLY.round(index) for index in range(20, 28)]
    await maintain(postgres_url, HOURLY.round(30))
    daily = await sql.fetch(f"SELECT * FROM candles WHERE seconds = {DAY_S} ORDER BY start")
    monkeypatch.setattr(retention, "BATCH_ROWS", 1)
    counts = []
    while True:
        async with sql.transaction():
            await sql.execute("SET LOCAL gossip_price.maintenance = 'on'")
            if not await retention.expire_batch(sql, START + 2 * DAY_S):
                break
        # The job is interrupted here, and continues without retention.
        await maintain(postgres_url, HOURLY.round(30))
        expired = await sql.fetchval("SELECT expired_before FROM maintenance")
        kept = [one for (one,) in await sql.fetch("SELECT round FROM price_history ORDER BY 1")]
        assert kept == [one for one in rounds if one >= expired]
        counts.append(len(kept))
        monkeypatch.setattr(retention, "BATCH_ROWS", 1 if kept else 100)
    assert counts[:4] == [6, 3, 1, 0]
    assert await sql.fetch("SELECT * FROM candles ORDER BY start") == daily
