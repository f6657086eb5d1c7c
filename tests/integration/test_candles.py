"""Candles and earlier prices from a real Postgres, compared with a plain computation."""

from __future__ import annotations

import asyncio
import random
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import asyncpg
import pytest

from gossip_price.adapters.postgres import candle_scan, retention, summaries
from gossip_price.adapters.postgres.candles import refresh_candles
from gossip_price.proofs.types import PRICE_MAX, SignedReport, unpack_prices
from gossip_price.readmodel.candles import RESOLUTIONS, CandleQuery, StoredCandles
from support.api.summary_node import SummaryNode, compute_candles, format_time, format_units
from support.postgres.stored_history import maintain, store_rows
from support.protocol.networks import SampleNetwork, make_network

DAY = 86_400
#: 2023-12-20, so that the history includes a new year and a leap day.
START = 19_711 * DAY
END = START + 80 * DAY
ETH = "ETH-USD"
SPARSE = "XRP-USD"
ADDED = "ADA-USD"
FIRST = make_network(1, interval=5, pairs=(ETH, SPARSE), start=START)
#: The new pair moves the other two to different places in a report.
SECOND = make_network(
    1,
    interval=5,
    pairs=(ADDED, ETH, SPARSE),
    epoch=2,
    previous="0x" + FIRST.document.hash.hex(),
    start=START + 40 * DAY + 450,
)


def find_network(round_: int) -> SampleNetwork:
    return SECOND if round_ >= SECOND.document.start else FIRST


class History:
    """Seeded prices in a database, with a copy in `points`."""

    def __init__(self, node: SummaryNode, url: str) -> None:
        self.node = node
        self.url = url
        self.random = random.Random(7)  # noqa: S311  # seeded test data
        self.points: dict[str, set[tuple[int, int]]] = {ETH: set(), SPARSE: set(), ADDED: set()}

    def make(self, round_: int, *, unpriced: str = "") -> SignedReport:
        network = find_network(round_)
        draw = self.random
        pairs = network.document.pairs
        prices = tuple(
            draw.choice((draw.randint(1, PRICE_MAX), draw.randint(1, 99) * 10**17, 1, PRICE_MAX))
            * (pair != unpriced and (pair != SPARSE or draw.random() < 0.15))
            for pair in pairs
        )
        index = (round_ - network.document.start) // 5
        signed = network.signed(index, prices=prices, observers=())
        for pair, price in zip(pairs, unpack_prices(signed.prices), strict=True):
            if price:
                self.points[pair].add((round_, price))
        return signed

    def draw_rounds(self, count: int) -> list[int]:
        """Return clusters of rounds around the boundaries of periods, some of them repeated."""
        draw = self.random
        centres = [draw.randrange(START + DAY, END - DAY, DAY) for _ in range(count // 10)]
        centres += [SECOND.document.start, START + 12 * DAY, START + 72 * DAY]
        spreads = (20, 1_000, 20_000)
        return [
            draw.choice(centres) + draw.randrange(-(one := draw.choice(spreads)), one, 5)
            for _ in range(count)
        ]

    async def store(self, reports: list[SignedReport]) -> None:
        rows = [row for one in reports for row in find_network(one.report.round).rows(one)]
        await store_rows(self.url, [FIRST.document, SECOND.document], rows)

    async def add(self, rounds: list[int]) -> None:
        await self.store([self.make(round_) for round_ in rounds])

    def forget(self, begin: int, end: int) -> None:
        for points in self.points.values():
            points -= {point for point in points if begin <= point[0] < end}

    async def check(self, resolutions: tuple[str, ...] = tuple(RESOLUTIONS)) -> None:
        """Compare the whole history of a pair, and a random part of another's."""
        draw = self.random
        for name in resolutions:
            body = await self.node.get("candles", pair=ETH, resolution=name, limit=1000)
            assert body["candles"] == compute_candles(self.points[ETH], name), name
            assert body["complete"]
            pair = draw.choice(list(self.points))
            limit = draw.choice((1, 2, 7))
            near = sorted(draw.sample(sorted(self.points[ETH]), 2))
            begin, end = (format_time(round_) for round_, _ in near)
            body = await self.node.get(
                "candles", pair=pair, resolution=name, limit=limit, begin=begin, to=end
            )
            expected = compute_candles(self.points[pair], name)
            assert (
                body["candles"] == [one for one in expected if begin <= one["time"] < end][-limit:]
            )


@pytest.fixture
async def history(
    postgres_url: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> AsyncIterator[History]:
    monkeypatch.setattr(candle_scan, "SCAN_S", 60)
    node = SummaryNode([FIRST, SECOND], tmp_path, postgres_url)
    node.wall_s = END
    yield History(node, postgres_url)
    await node.aclose()


async def refresh(sql: asyncpg.Connection, before: int, buckets_max: int) -> int:
    async with sql.transaction(isolation="repeatable_read"):
        return await refresh_candles(sql, before, buckets_max)


async def downgrade(sql: asyncpg.Connection) -> None:
    """Drop everything that revision r0002 added for candles."""
    await sql.execute(
        "DROP TABLE packed_reports, packed_pairs, candles, stale_candles, maintenance CASCADE;"
        " DROP FUNCTION mark_stale_candles, skip_packed_price CASCADE"
    )


async def test_stored_candles_omit_rounds_that_are_ahead(
    history: History, sql: asyncpg.Connection
) -> None:
    now = history.node.wall_s = START + DAY + 1_000
    await history.add([now + ahead for ahead in (-DAY, -500, -5, 30, 35, 900, 8 * 3_600, 40 * DAY)])
    history.forget(now + 31, END)
    await history.check()
    await refresh(sql, END, 100)
    assert await sql.fetchval("SELECT count(*) FROM stale_candles") == 0
    await history.check()


@pytest.mark.slow
async def test_candles_equal_a_plain_computation_in_every_state(
    history: History, sql: asyncpg.Connection, monkeypatch: pytest.MonkeyPatch
) -> None:
    # Small steps split days, weeks and months, as a real history does.
    monkeypatch.setattr(candle_scan, "STEP_ROUNDS", 30)
    await history.add(history.draw_rounds(150))
    await history.check()

    assert await refresh(sql, START + 60 * DAY + 900, 25) == 25
    await history.check()

    await maintain(history.url, END, compact_after_s=30 * DAY)
    assert await sql.fetchval("SELECT count(DISTINCT epoch) FROM packed_reports") == 2
    assert await sql.fetchval("SELECT count(*) FROM stale_candles") == 0
    await history.check()

    await history.add(history.draw_rounds(30))
    for begin, end in ((START + 12 * DAY - 500, START + 13 * DAY), (END - 9 * DAY, END - 7 * DAY)):
        for table in ("prices", "packed_reports"):
            statement = f"DELETE FROM {table} WHERE round >= $1 AND round < $2"  # noqa: S608
            await sql.execute(statement, begin, end)
        history.forget(begin, end)
    await history.check()

    while await refresh(sql, END, 7):
        pass
    assert await sql.fetchval("SELECT count(*) FROM stale_candles") == 0
    await history.check()


async def test_database_at_the_first_revision(
    history: History, sql: asyncpg.Connection, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(candle_scan, "STEP_ROUNDS", 30)
    await history.add(history.draw_rounds(80))
    await downgrade(sql)
    await history.check()
    first = min(history.points[ETH])
    history.node.settle(history.make(first[0] + DAY))
    history.node.wall_s = first[0] + DAY
    assert (await read_pairs(history.node))[ETH]["previous"] == format_units(first[1])


async def test_retention_leaves_daily_candles(history: History, sql: asyncpg.Connection) -> None:
    await history.add(history.draw_rounds(60))
    await maintain(history.url, END, retention_s=30 * DAY)
    # A late row must not replace the candle of an expired day with its own.
    late = FIRST.signed((min(history.points[ETH])[0] - START) // 5 + 1, observers=())
    await history.store([late])
    await history.check(("1d", "1w", "1M"))
    assert await refresh(sql, END, 10) == 0
    assert await sql.fetchval("SELECT count(*) FROM stale_candles") == 0
    await history.check(("1d",))
    history.forget(START, END - 30 * DAY)
    await history.check(("1m", "15m", "4h"))


async def test_months_are_in_utc_whatever_the_time_zone_of_the_session(
    history: History, sql: asyncpg.Connection
) -> None:
    database = await sql.fetchval("SELECT current_database()")
    await sql.execute(f"ALTER DATABASE {database} SET timezone = 'Pacific/Auckland'")
    new_year = START + 12 * DAY
    await history.add([new_year - 5, new_year, new_year + 5])
    await history.check(("1M",))


async def test_scan_reads_one_snapshot(
    history: History, sql: asyncpg.Connection, monkeypatch: pytest.MonkeyPatch
) -> None:
    await history.add([START, START + 900])
    expected = compute_candles(history.points[ETH], "1h")
    find_top = candle_scan._Scan._find_top

    async def expire_everything_first(scan: Any) -> int | None:
        await sql.execute("DELETE FROM prices")
        return await find_top(scan)

    monkeypatch.setattr(candle_scan._Scan, "_find_top", expire_everything_first)
    assert (await history.node.get("candles", pair=ETH))["candles"] == expected


async def test_mark_inside_a_bucket_stands_for_the_whole_bucket(
    history: History, sql: asyncpg.Connection
) -> None:
    await history.add([START + 300 * index for index in range(9)])
    await refresh(sql, END, 10)
    await sql.execute("INSERT INTO stale_candles VALUES ($1)", START + 1_000)
    await history.check(("15m",))
    await maintain(history.url, END)
    await history.check(("15m", "1d"))


async def test_interrupted_retention_shows_no_partial_candle(
    history: History, sql: asyncpg.Connection, monkeypatch: pytest.MonkeyPatch
) -> None:
    await history.add([START + 600 * index for index in range(20)])
    await maintain(history.url, END)
    monkeypatch.setattr(retention, "BATCH_ROWS", 2)
    await retention.expire_batch(sql, START + DAY)
    assert START < await sql.fetchval("SELECT min(round) FROM prices") < START + 3_600
    await maintain(history.url, END)
    await history.check(("1d",))
    history.forget(START, START + 3_600)
    await history.check(("1h",))


async def test_price_in_both_tiers_counts_once(history: History, sql: asyncpg.Connection) -> None:
    reports = [history.make(START + 5 * index) for index in range(20)]
    await history.store(reports)
    await maintain(history.url, END, compact_after_s=DAY)
    await sql.execute("ALTER TABLE prices DISABLE TRIGGER skip_packed")
    await history.store(reports[:9])
    assert await sql.fetchval("SELECT count(*) FROM prices") >= 9
    await history.check(("1m", "1d"))
    assert await refresh(sql, END, 10) == 1
    await history.check(("15m", "1d"))


async def test_refresh_skips_open_buckets_and_keeps_concurrent_marks(
    history: History, sql: asyncpg.Connection
) -> None:
    await history.add([START, START + 900, START + 1_800])
    async with sql.transaction(isolation="repeatable_read"):
        await sql.fetchval("SELECT count(*) FROM prices")
        await history.add([START + 905])
        assert await refresh_candles(sql, START + 2_699, 1) == 1
    marks = await sql.fetch("SELECT start FROM stale_candles ORDER BY start")
    assert [mark["start"] - START for mark in marks] == [0, 900, 1_800]
    await history.check(("15m", "1d"))


async def test_rolled_up_candles_are_served_without_reading_prices(
    history: History, sql: asyncpg.Connection
) -> None:
    await history.add(history.draw_rounds(40))
    await refresh(sql, END, 100)
    await sql.execute("DROP VIEW price_history")
    await history.check(("15m", "4h", "1d", "1M"))


async def test_work_limit_gives_whole_candles_and_a_way_to_continue(
    history: History, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(candle_scan, "STEP_ROUNDS", 5)
    monkeypatch.setattr(summaries, "SHORT_STEPS", 1)
    monkeypatch.setattr(summaries, "STEPS_MAX", 2)
    await history.add([START + 600 * index for index in range(40)])
    pages: list[Any] = []
    to = format_time(END)
    while not pages or not pages[-1]["complete"]:
        pages.append(await history.node.get("candles", pair=ETH, resolution="1h", to=to))
        to = pages[-1].get("detail", "").rpartition("to=")[2]
    assert len(pages) > 2
    found = [candle for page in reversed(pages) for candle in page["candles"]]
    assert found == compute_candles(history.points[ETH], "1h")

    day = await history.node.get("candles", pair=ETH, resolution="1d")
    assert (day["candles"], day["complete"]) == ([], False)
    query = f"symbol={ETH}&resolution=1D&to={END}&countback=1"
    response = await history.node.client.get(f"/api/v1/udf/history?{query}")
    assert (response.status_code, response.json()["s"]) == (503, "error")


async def test_burst_of_requests_is_not_mistaken_for_an_outage(history: History) -> None:
    await history.add([START])
    charts = await asyncio.gather(*(history.node.get("candles", pair=ETH) for _ in range(40)))
    assert all(chart["complete"] for chart in charts)


async def test_long_scan_does_not_block_short_ones(
    history: History, monkeypatch: pytest.MonkeyPatch
) -> None:
    entered = asyncio.Event()
    released = asyncio.Event()

    async def scan(connection: Any, query: CandleQuery, steps_max: int) -> StoredCandles:
        if steps_max == summaries.STEPS_MAX:
            entered.set()
            await released.wait()
        return await candle_scan.scan_candles(connection, query, steps_max)

    monkeypatch.setattr(summaries, "scan_candles", scan)
    monkeypatch.setattr(summaries, "WAIT_S", 0)
    monkeypatch.setattr(candle_scan, "STEP_ROUNDS", 1)
    await history.add([START + 900 * index for index in range(20)])
    node = history.node
    first = asyncio.create_task(node.get("candles", pair=ETH, resolution="1m"))
    await entered.wait()
    second = await node.client.get(f"/api/v1/candles?pair={ETH}&resolution=1m")
    assert (second.status_code, second.headers["retry-after"]) == (503, "5")
    assert (await node.get("candles", pair=ETH, resolution="1m", limit=1))["complete"]
    released.set()
    assert (await first)["candles"] == compute_candles(history.points[ETH], "1m")


async def test_unstored_prices_extend_the_stored_ones(history: History) -> None:
    reports = [history.make(START + DAY - 500 + 25 * index) for index in range(40)]
    await history.store(reports[:15])
    history.node.settle(*reports[10:])
    await history.check()
    await history.store(reports[15:])
    await history.check(("1m", "1d"))


async def test_udf_reports_gaps_and_the_end_of_history(history: History) -> None:
    await history.add([START + 65, START + 9 * DAY])

    async def get(begin: int, to: int) -> Any:
        return await history.node.get("udf/history", symbol=ETH, resolution=1, begin=begin, to=to)

    gap = await get(START + DAY, START + 9 * DAY)
    assert gap == {"s": "no_data", "complete": True, "nextTime": (START + 60) * 1000}
    assert await get(-DAY, START + 60) == {"s": "no_data", "complete": True}
    assert (await get(START + 60, START + 61))["t"] == [START + 60]


async def read_pairs(node: SummaryNode) -> dict[str, Any]:
    return {one["pair"]: one for one in (await node.get("pairs"))["pairs"]}


@pytest.mark.parametrize("compact_after_s", [None, 3_600])
async def test_previous_price_is_the_first_of_the_past_day(
    history: History, sql: asyncpg.Connection, compact_after_s: int | None
) -> None:
    since = END - DAY
    node = history.node
    early = [history.make(since + offset, unpriced=ADDED) for offset in (-5, 10, 15)]
    await history.store([*early, history.make(since + 1_800), history.make(END - 60)])
    await maintain(history.url, END, compact_after_s)
    node.settle(history.make(END))
    pairs = await read_pairs(node)
    for pair in (ETH, ADDED):
        first = min(point for point in history.points[pair] if point[0] >= since)
        assert pairs[pair]["previousTime"] == format_time(first[0])
        assert pairs[pair]["previous"] == format_units(first[1])

    await history.add([since + 5])
    assert await read_pairs(node) == pairs  # cached
    await sql.execute("DROP TABLE prices CASCADE")
    node.wall_s += 60
    assert await read_pairs(node) == pairs  # kept while the database fails
