"""Rounds that a node missed are served from its database, and lost rounds cost few queries."""

from __future__ import annotations

import asyncio
from dataclasses import replace

import httpx
import pytest
from msgspec import structs

from gossip_price.core.events import Diagnostic, DiagnosticKind
from gossip_price.formats.rfc3339 import format_s
from gossip_price.network.epochs import EpochChain
from gossip_price.parsing.pyth_feeds import make_pyth_feed
from gossip_price.readmodel.archive import gaps, latest
from support.api.api_node import ApiNode, connect
from support.protocol.networks import PAIR, PRICE, START, make_network

NETWORK = make_network(1, interval=10, settle=2, pairs=(PAIR, f"{PAIR}HIGH", f"{PAIR}LOW"))
REPORTS = [NETWORK.signed(index, prices=(PRICE, 2 * PRICE, PRICE // 2)) for index in range(8)]
ALL = [70, 60, 50, 40, 30, 20, 10, 0]
URL = "/api/v1/prices"
HERMES = f"/hermes/v2/updates/price/{{}}?ids[]={make_pyth_feed(PAIR).id.hex()}"


@pytest.fixture
def node(tmp_path):
    node = ApiNode(NETWORK, tmp_path)
    yield node
    node.journal.close()


def play(node, pattern):
    """Run rounds that the node has (+), that only the database has (d) or that are lost (-)."""
    for signed, kind in zip(REPORTS, pattern, strict=False):
        if kind == "+":
            node.settle(signed, stored=True)
        elif kind == "d":
            node.table.add(*NETWORK.rows(signed))
        node.wall_ms = (signed.report.round + 9) * 1000


async def get(node, path, **query):
    return await connect(node.make_app()).get(path, params=query or None)


async def list_rounds(node, path=URL, **query):
    """Return the rounds of all pages in seconds since START, followed by any error status."""
    rounds = []
    while (response := await get(node, path, **query)).is_success:
        rounds += [one["report"]["round"] - START for one in response.json()["prices"]]
        query["cursor"] = response.json().get("next")
        if query["cursor"] is None:
            return rounds
    return [*rounds, str(response.status_code)]


@pytest.mark.parametrize("pattern", ["dd++++++", "+++dd+++", "++++++dd", "d+d+d+d+", "dddddddd"])
async def test_every_route_serves_missed_rounds(node, pattern):
    play(node, pattern)
    assert await list_rounds(node) == await list_rounds(node, pair=PAIR, limit=3) == ALL
    for state in ("settled", "proven"):
        assert await list_rounds(node, f"{URL}/latest", state=state) == [70]
    missed = NETWORK.round(pattern.index("d"))
    price = (await get(node, f"{URL}/at", pair=PAIR, time=format_s(missed + 1))).json()
    assert (price["report"]["round"], price["final"]) == (missed, True)
    for time, round_ in ((missed, missed), ("latest", START + 70)):
        (update,) = (await get(node, HERMES.format(time))).json()["parsed"]
        assert update["price"]["publish_time"] == round_


async def test_a_page_can_end_within_a_missed_round(node):
    play(node, "+d+")
    first = await node.archive.read_page(None, (START + 30, b""), 0, 4, has_edges=True)
    second = await node.archive.read_page(None, first.next, 0, 3, has_edges=True)
    assert [price.key[0] - START for price in second.prices] == [10, 10, 0]


async def test_a_stream_starts_with_a_missed_round(node):
    play(node, "+d")
    async with (
        node.serve() as url,
        httpx.AsyncClient(trust_env=False, timeout=60) as client,
        client.stream("GET", f"{url}{URL}/stream") as stream,
    ):
        event = await anext(line async for line in stream.aiter_lines() if "data:" in line)
    assert f'"round":{START + 10}' in event


@pytest.mark.parametrize(("interval", "settle"), [(1, 1), (5, 30), (20, 2)])
async def test_each_epoch_has_its_own_schedule(node, interval, settle):
    later = NETWORK.follow(start_index=2)
    timing = {"interval": interval, "settle": settle, "settle_cap": settle}
    later = replace(later, document=structs.replace(later.document, **timing))
    node.chain = EpochChain([NETWORK.document, later.document])
    play(node, "+d")
    node.wall_ms = later.round(0) * 1000
    assert await list_rounds(node) == [10, 0]
    node.settle(REPORTS[1], later.signed(0), later.signed(2))
    node.wall_ms += settle * 1000
    assert node.gaps.list_due() == [range(later.round(1), later.round(1) + 1)]


async def test_a_report_of_an_outdated_epoch_does_not_hide_the_scheduled_one(node):
    later = NETWORK.follow(start_index=1)
    node.chain = EpochChain([NETWORK.document, later.document])
    node.table.add(*later.many_rows(1))
    play(node, "++")
    node.wall_ms += later.document.settle * 1000
    assert await list_rounds(node) == [10, 10, 0]


async def test_invalid_rows_of_a_missed_round_are_not_served(node):
    play(node, "+-")
    node.table.add(*NETWORK.rows(REPORTS[1]), price="1")
    assert await list_rounds(node) == await list_rounds(node, f"{URL}/latest") == [0]
    assert (await get(node, URL, pair=PAIR)).json()["unproven"] == 1


async def test_no_query_is_made_while_nothing_is_missing(node):
    for second in range(20):
        node.wall_ms = (START + second) * 1000
        if step := {1: node.prove, 4: node.settle}.get(second % 10):
            step(REPORTS[second // 10])
        await list_rounds(node)
        await list_rounds(node, f"{URL}/latest")
    assert node.table.reads == 0


async def test_lost_rounds_share_one_query_whose_result_expires(node):
    play(node, "+-+-++++")
    await get(node, URL, limit=4)
    assert node.table.reads == 0
    await asyncio.gather(*(list_rounds(node, limit=limit) for limit in (2, 7, 8)))
    assert node.table.reads == 1
    # A fallback leader rescues a recent round, and a writer's backlog has an old one.
    node.table.add(*NETWORK.rows(REPORTS[3]))
    node.wall_ms += gaps.REUSE_RECENT_MS
    assert 30 in await list_rounds(node)
    node.wall_ms, reads = node.wall_ms + gaps.REUSE_MS - 1, node.table.reads
    assert (await list_rounds(node, to=format_s(START + 20)), node.table.reads) == ([0], reads)
    node.table.add(*NETWORK.rows(REPORTS[1]))
    node.wall_ms += 1
    assert await list_rounds(node, to=format_s(START + 20)) == [10, 0]


async def test_the_rest_of_a_partly_recovered_gap_is_served(node):
    play(node, "+dd+")
    assert await list_rounds(node) == ALL[4:]
    node.settle(REPORTS[1])
    assert await list_rounds(node) == ALL[4:]


@pytest.mark.parametrize(("proven_s", "now_s"), [(10, 19), (15, 15)])
async def test_a_stored_round_is_served_while_it_settles_late(node, proven_s, now_s):
    play(node, "+d")
    node.wall_ms = (START + proven_s) * 1000
    node.prove(REPORTS[1])
    node.wall_ms = (START + now_s) * 1000
    assert await list_rounds(node) == [10, 0]


async def test_a_round_that_arrives_during_a_request_is_served(node):
    play(node, "+++d+")
    page = asyncio.create_task(node.archive.read_page(PAIR, (START + 50, b""), 0, 9))
    await asyncio.sleep(0)
    node.settle(REPORTS[3])
    assert len((await page).prices) == 5


async def test_rounds_that_a_failing_journal_lost_are_served(node, monkeypatch):
    monkeypatch.setattr(node.journal, "write", lambda records: None)
    node.observe(Diagnostic(DiagnosticKind.JOURNAL_FAILED))
    play(node, "++")
    node.memory.clear()
    assert await list_rounds(node) == [10, 0]


async def test_the_limit_on_gaps_hides_no_round(node, monkeypatch):
    monkeypatch.setattr(gaps, "GAPS_MAX", 2)
    node.restart()
    play(node, "d+d+d+d+")
    assert (len(node.gaps.list_due()), await list_rounds(node)) == (1, ALL)


@pytest.mark.parametrize("restarts", [False, True])
async def test_history_ends_at_a_gap_while_the_database_is_down(node, restarts):
    play(node, "++d++")
    if restarts:
        node.restart()
    node.table.is_up = False
    node.wall_ms += 10_000  # A fallback leads the next round, which is no reason to fail.
    assert await list_rounds(node) == [40, 30, "503"]
    assert await list_rounds(node, to=format_s(START + 20)) == [10, 0]
    for path in (f"{URL}/at?pair={PAIR}&time={format_s(START + 20)}", HERMES.format(START + 20)):
        response = await get(node, path)
        assert (response.status_code, response.headers["cache-control"]) == (503, "no-store")
    node.wall_ms += 100_000
    assert await list_rounds(node) == ["503"]
    assert await list_rounds(node, f"{URL}/latest") == [40]
    node.table.is_up = True
    node.wall_ms += gaps.REUSE_RECENT_MS
    assert await list_rounds(node, to=format_s(START + 30)) == [20, 10, 0]


async def test_latest_prices_are_served_while_the_database_hangs(node, monkeypatch):
    monkeypatch.setattr(latest, "GAPS_WAIT_S", 0.01)
    response = asyncio.get_running_loop().create_future()
    node.table.select_stored = lambda ranges: response
    node.restart()
    play(node, "+d")
    assert await list_rounds(node, f"{URL}/latest") == [0]
    response.set_result(node.gaps.list_due())
    assert await list_rounds(node) == [10, 0]


async def test_a_node_without_a_database_serves_what_it_has(node):
    node.has_database = node.table.is_up = False
    node.restart()
    play(node, "-+-+-")
    assert (await list_rounds(node), node.table.reads) == ([30, 10], 0)
