"""The week for a bare price, and the file that keeps the timers. tests/property combines them."""

from __future__ import annotations

import asyncio
import json
import os
import subprocess
import sys
import zlib

import pytest

from gossip_price.adapters.sources.unchanged_file import UnchangedFile
from gossip_price.markets.price_bounds import find_bounds_problems, format_bounds, parse_bounds
from gossip_price.pricing.dead_markets import summarise_table
from gossip_price.pricing.unchanged import Unchanged
from support.sources.exchanges import Exchanges
from support.sources.preset_world import Member, World
from support.sources.rpc_provider import Provider, make_chain_source, make_market

DAY_S = 86_400
DAYS = 12
PAIR = "ACME-USD"
TABLE = {"name": "table", "url": "https://table/?token=hunter2", "path": ["{base}"]}
DATED = TABLE | {"timePath": ["time"]}


@pytest.fixture
def servers(monkeypatch):
    return Exchanges(monkeypatch)


def serve_moving_table(servers, **rows):
    def reply(_url):
        now_s = servers.clock.wall_ms // 1_000
        return {"BUSY": now_s, "time": now_s, "volume": None, **rows}

    servers.reply = reply


async def count_priced_days(servers, node, pair=PAIR):
    priced = 0
    for _ in range(DAYS):
        priced += bool((await node.observe([pair], 20))[0].price)
        servers.advance(DAY_S)
    return priced


async def poll(file):
    others = asyncio.all_tasks()
    file.poll()
    await asyncio.gather(*asyncio.all_tasks() - others)


@pytest.mark.parametrize(
    ("source", "price", "own_limit", "priced_days"),
    [
        (TABLE, "0.42", None, 8),
        (DATED, "0.42", None, 8),
        (TABLE | {"volumePath": ["volume"]}, "0.42", None, 8),
        (TABLE | {"staleAfter": "2d"}, "0.42", None, 8),
        (TABLE | {"staleAfter": "9d"}, "0.42", None, 10),
        (DATED | {"maxAge": "9d"}, "0.42", None, 10),
        (TABLE | {"staleAfter": "never"}, "0.42", None, DAYS),
        (TABLE | {"simulated": True}, "0.42", None, DAYS),
        (TABLE | {"volumePath": ["BUSY"]}, "0.42", "2d", DAYS),
        (TABLE, "1.005", None, DAYS),
        (TABLE, "0.995", "2d", DAYS),
        (TABLE, "1.006", None, 8),
        (TABLE | {"staleAfter": "never"}, "0.42", "2d", 3),
        (TABLE, "0.42", "9d", 10),
        (TABLE, "0.42", "never", DAYS),
    ],
)
async def test_frozen_row_of_a_moving_table(servers, source, price, own_limit, priced_days):
    serve_moving_table(servers, ACME=price)
    bounds = parse_bounds({PAIR: {"staleAfter": own_limit}} if own_limit else {})
    node = servers.start_node(source, bounds=bounds)
    assert await count_priced_days(servers, node) == priced_days


async def test_error_names_the_remedy_and_a_change_ends_it(servers):
    serve_moving_table(servers, ACME="0.42")
    node = servers.start_node(TABLE)
    await count_priced_days(servers, node)
    assert "set a longer staleAfter on ACME-USD" in node.describe_rejected()["table"]
    serve_moving_table(servers, ACME="0.43")
    assert (await node.observe([PAIR], 20))[0].price


async def test_pairs_limit_leaves_the_rule_for_a_whole_response(servers):
    servers.reply = lambda _url: {"ACME": "0.42"}
    node = servers.start_node(TABLE, bounds=parse_bounds({PAIR: {"staleAfter": "never"}}))
    assert await count_priced_days(servers, node) == 1


@pytest.mark.parametrize(("limits", "days"), [({}, 8), ({"staleAfter": "never"}, DAYS)])
async def test_pegged_conversion_rate_has_its_own_limit(servers, limits, days):
    serve_moving_table(servers, AED="0.2723")
    in_dirham = TABLE | {"name": "dubai", "quotes": {"USD": "AED"}}
    bounds = {"BUSY-USD": {"sources": ["dubai"]}, "AED-USD": {"sources": ["table"], **limits}}
    node = servers.start_node(TABLE, in_dirham, bounds=parse_bounds(bounds))
    assert await count_priced_days(servers, node, "BUSY-USD") == days


def test_pool_is_frozen_after_a_week_but_a_call_is_not(monkeypatch):
    monkeypatch.setattr("support.sources.rpc_provider._count_ticks", lambda *_: 9_000_000)
    world = World(lambda *_: {}, DAY_S)
    world.providers = {"rpc": Provider()}
    markets = [make_market(0, "POOL-USD", is_pool=True), make_market(1, "RATE-USD")]
    member = Member([make_chain_source("rpc", markets)])
    world.run([member], ["POOL-USD", "RATE-USD"], 9 * DAY_S)
    days = list(member.rounds.values())
    assert all(days[5].prices.values())
    assert days[-1].results["rpc", "POOL-USD"].reason == "stale"
    assert days[-1].prices["RATE-USD"]


def test_limit_reaches_nodes_only_if_set_and_not_for_a_derived_pair():
    for limits in ({"maxPrice": "9"}, {"staleAfter": "never"}, {"staleAfter": 9 * DAY_S}):
        assert json.loads(format_bounds(parse_bounds({PAIR: limits}))) == {PAIR: limits}
    bounds = parse_bounds({PAIR: {"staleAfter": "9d"}})
    (problem,) = find_bounds_problems(bounds, [], {PAIR: ("ACME-ETH", "ETH-USD")})
    assert "set staleAfter on its components" in problem


@pytest.mark.parametrize("count", [3, 600])
def test_summary_of_a_table_is_the_same_in_every_process(count):
    code = (
        "from gossip_price.pricing.dead_markets import summarise_table;"
        f"print(summarise_table(list(map(str, range({count})))))"
    )
    environment = os.environ | {"PYTHONHASHSEED": "random"}
    output = subprocess.check_output([sys.executable, "-c", code], env=environment, text=True)
    assert output.strip() == str(summarise_table(list(map(str, range(count)))))


@pytest.mark.parametrize("count", [3, 600])
async def test_reordered_table_is_frozen_until_any_price_changes(servers, count):
    rows = [{"id": f"C{number}", "usd": 2 + number} for number in range(count)]
    servers.reply = lambda _url: rows
    node = servers.start_node(TABLE | {"path": ["id={base}", "usd"]})
    assert (await node.observe(["C1-USD"], 20))[0].price
    servers.advance(3_601)
    rows.reverse()
    assert (await node.observe(["C1-USD"], 20))[0].reason == "stale"
    rows[0]["usd"] = "\ud800"
    assert (await node.observe(["C1-USD"], 20))[0].price


async def test_market_that_returns_with_another_price_moves_its_table(servers):
    node = servers.start_node(TABLE)
    for step in range(12):
        rows = {"PEG": 1, "ACME": 2 + step} if step % 2 else {"PEG": 1}
        servers.reply = lambda _url, rows=rows: rows
        assert (await node.observe(["PEG-USD"], 20))[0].price
        servers.advance(900)


async def test_pair_that_joins_a_frozen_table_is_stale_at_once(servers):
    servers.reply = lambda _url: {"ACME": 2, "BETA": 3}
    record = Unchanged()
    await servers.start_node(TABLE, unchanged=record).observe(["BETA-USD"], 20)
    servers.advance(3_601)
    (seen,) = await servers.start_node(TABLE, unchanged=record).observe([PAIR], 20)
    assert seen.reason == "stale"


async def test_file_is_written_every_ten_minutes_and_at_shutdown(servers, tmp_path):
    path = tmp_path / "record"
    file = UnchangedFile(path, servers.clock)
    written = []
    for minute in range(25):
        await poll(file)
        if path.exists():
            written.append(minute)
            path.unlink()
        servers.advance(60)
    assert written == [0, 10, 20]
    await file.aclose()
    assert path.exists()


async def test_file_has_no_url_and_forgets_what_was_removed(servers, tmp_path):
    path = tmp_path / "record"
    file = UnchangedFile(path, servers.clock)
    serve_moving_table(servers, ACME="0.42")
    await servers.start_node(TABLE, unchanged=file.record).observe([PAIR], 20)
    await poll(file)
    assert PAIR.encode() in zlib.decompress(path.read_bytes())
    assert b"hunter2" not in zlib.decompress(path.read_bytes())
    servers.advance(91 * DAY_S)
    await poll(file)
    assert UnchangedFile(path, servers.clock).record == Unchanged()


@pytest.mark.parametrize("downtime_days", [-30, 0, 30])
async def test_timers_pause_while_the_node_is_down(servers, tmp_path, downtime_days):
    file = UnchangedFile(tmp_path / "record", servers.clock)
    serve_moving_table(servers, ACME="0.42")
    await servers.start_node(TABLE, unchanged=file.record).observe([PAIR], 20)
    servers.advance(5 * DAY_S)
    await file.aclose()
    servers.clock.wall_ms += downtime_days * DAY_S * 1_000
    servers.clock.mono_ms = 0
    record = UnchangedFile(tmp_path / "record", servers.clock).record
    assert await count_priced_days(servers, servers.start_node(TABLE, unchanged=record)) == 3


async def test_unwritable_file_is_logged_once_and_retried(servers, tmp_path, caplog):
    path = tmp_path / "missing" / "record"
    file = UnchangedFile(path, servers.clock)
    for _ in range(3):
        await poll(file)
        servers.advance(600)
    assert [record.message for record in caplog.records] == ["frozen_timers_not_kept"]
    path.parent.mkdir()
    await file.aclose()
    assert path.exists()
