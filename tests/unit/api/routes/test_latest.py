"""Latest prices, the price at a time, and the bounds on searches for rarely priced pairs."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import httpx
import pytest
from msgspec.structs import replace

from gossip_price.api.routes import prices as routes_prices
from gossip_price.formats.rfc3339 import format_ms, format_s
from gossip_price.network.epochs import EpochChain
from gossip_price.proofs.proof import format_price
from gossip_price.proofs.types import make_price_tree
from gossip_price.readmodel.archive import archive, latest, recent
from gossip_price.verifier import verify
from support.api.api_node import ApiNode, connect
from support.protocol.networks import SampleNetwork, make_network

NETWORK = make_network(4, pairs=("BTC-USD", "NEW-USD"))
LOOK = 8
Start = Callable[[SampleNetwork], ApiNode]


@pytest.fixture
def start(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Start]:
    monkeypatch.setattr(recent, "LOOK_MAX", LOOK)
    monkeypatch.setattr(recent, "LATEST_LOOK", 4)
    monkeypatch.setattr(recent, "_BATCH", 3)
    nodes = []

    def start_node(network: SampleNetwork) -> ApiNode:
        nodes.append(ApiNode(network, tmp_path))
        return nodes[-1]

    yield start_node
    for node in nodes:
        node.journal.close()


def make_wide(count: int) -> SampleNetwork:
    return make_network(4, pairs=tuple(f"P{number:04}-USD" for number in range(count)))


def fill(node: ApiNode, rounds: int, *priced: int) -> None:
    """Store rounds in which NEW-USD has a price only at the indices `priced`, and restart."""
    prices = [(1, index + 1 if index in priced else 0) for index in range(rounds)]
    reports = [NETWORK.signed(i, prices=one, observers=()) for i, one in enumerate(prices)]
    node.settle(*reports, stored=True)
    restart(node)


def restart(node: ApiNode) -> None:
    node.wall_ms += 1_000
    node.restart()


def lose_journal(node: ApiNode, directory: Path, index: int) -> None:
    """Restart the node with a new journal at round `index`."""
    node.journal.close()
    (directory / "journal.db").unlink()
    node.wall_ms = node.network.round(index) * 1000
    node.start()


def count_reads(node: ApiNode, monkeypatch: pytest.MonkeyPatch) -> list[object]:
    """Return a list that collects the reports which the node reads from its journal in order."""
    read_newest = node.journal.read_newest
    seen = list[object]()

    def read(*values: Any) -> Any:
        seen.extend(rows := read_newest(*values))
        return rows

    monkeypatch.setattr(node.journal, "read_newest", read)
    return seen


async def get(node: ApiNode, path: str = "", **parameters: Any) -> httpx.Response:
    return await connect(node.make_app()).get(f"/api/v1/prices{path}", params=parameters)


def list_indices(*prices: Any) -> list[int]:
    return [(one["report"]["round"] - NETWORK.round(0)) // 15 for one in prices]


@pytest.mark.parametrize("priced", [(), (2,)], ids=["unpriced", "delisted"])
async def test_no_search_reads_the_whole_journal(
    start: Start, monkeypatch: pytest.MonkeyPatch, priced: tuple[int, ...]
) -> None:
    node = start(NETWORK)
    fill(node, 5 * LOOK, *priced)
    seen = count_reads(node, monkeypatch)
    assert len(node.recent.list_latest(NETWORK.document.pairs)) == 1 + len(priced)
    assert len(seen) < 2 * LOOK
    now = format_ms(node.wall_ms)
    for path, more in (("", {}), ("/latest", {}), ("/at", {"time": now})):
        seen.clear()
        body = (await get(node, path, pair="NEW-USD", **more)).json()
        found = body.get("prices", [body] if "report" in body else [])
        assert (list_indices(*found), body.get("next")) == (list(priced), None)
        assert len(seen) < 2 * LOOK


@pytest.mark.parametrize("is_up", [True, False], ids=["database up", "database down"])
async def test_short_pages_of_a_rarely_priced_pair_have_no_gaps(start: Start, is_up: bool) -> None:
    node = start(NETWORK)
    fill(node, 30, 0, 1, 20, 26, 29)
    node.table.is_up = is_up
    pages: list[list[int]] = []
    cursor: dict[str, str] = {}
    while not pages or cursor["cursor"]:
        body = (await get(node, pair="NEW-USD", limit=2, **cursor)).json()
        pages.append(list_indices(*body["prices"]))
        cursor = {"cursor": body["next"]}
    assert [index for page in pages for index in page] == [29, 26, 20, 1, 0]
    assert [] in pages[:-1]


async def test_latest_names_a_missing_pair_and_why(start: Start, tmp_path: Path) -> None:
    node = start(NETWORK)
    lose_journal(node, tmp_path, 10)
    node.settle(NETWORK.signed(10, prices=(1, 0)))

    async def read_missing() -> Any:
        body = (await get(node, "/latest")).json()
        assert body["prices"][0]["pair"] == "BTC-USD"
        return body.get("missing")

    assert await read_missing() == [{"pair": "NEW-USD", "reason": "no_price"}]
    node.table.is_up = False
    assert await read_missing() == [{"pair": "NEW-USD", "reason": "unavailable"}]
    assert (await get(node, "/latest", pair="NEW-USD")).status_code == 503
    node.table.is_up = True
    node.table.add(*NETWORK.rows(NETWORK.signed(3)))
    assert await read_missing() is None


async def test_latest_skips_an_unsettled_price_of_a_rarely_priced_pair(start: Start) -> None:
    node = start(NETWORK)
    fill(node, 10, 1)
    node.prove(NETWORK.signed(10))
    assert list_indices(*(await get(node, "/latest")).json()["prices"]) == [9, 1]


async def test_latest_prices_of_many_pairs_need_one_tree_and_no_database(start: Start) -> None:
    network = make_wide(200)
    node = start(network)
    node.settle(network.signed(prices=(0, *range(1, 200))))
    node.table.is_up = False
    make_price_tree.cache_clear()
    response = await get(node, "/latest", encoding="evm")
    assert make_price_tree.cache_info().misses == 1
    assert int(response.headers["content-length"]) == response.num_bytes_downloaded
    body = response.json()
    assert [one["pair"] for one in body["prices"]] == list(network.document.pairs[1:])
    assert body["missing"] == [{"pair": "P0000-USD", "reason": "no_price"}]
    assert len(body["calldata"]) == 2
    verify(body["prices"][-1], "0x" + network.document.hash.hex())


async def test_latest_reads_rounds_missed_during_downtime_in_one_query(start: Start) -> None:
    network = make_wide(30)
    node = start(network)
    node.settle(network.signed(0), stored=True)
    node.table.add(*network.rows(network.signed(5)))
    node.wall_ms = network.round(6) * 1000
    node.restart()
    assert list_indices(*(await get(node, "/latest")).json()["prices"]) == [5] * 30
    assert node.table.reads == 1


@pytest.mark.parametrize("limit", ["trees", "bytes"])
async def test_latest_names_the_pairs_beyond_its_limits(
    start: Start, monkeypatch: pytest.MonkeyPatch, limit: str
) -> None:
    node = start(NETWORK)
    fill(node, 3, 0)
    if limit == "trees":
        monkeypatch.setattr(latest, "LEAVES_MAX", 2)
    else:
        monkeypatch.setattr(routes_prices, "DOCUMENT_BYTES_MAX", len(NETWORK.document.canonical))
    body = (await get(node, "/latest")).json()
    assert body["missing"] == [{"pair": "NEW-USD", "reason": "limit"}]
    assert (await get(node, "/latest", pair="NEW-USD")).status_code == 200


async def test_page_of_one_pair_is_limited_by_the_size_of_its_trees(
    start: Start, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(archive, "LEAVES_MAX", 6)
    node = start(NETWORK)
    fill(node, 5)
    body = (await get(node, pair="BTC-USD")).json()
    assert list_indices(*body["prices"]) == [4, 3, 2]
    assert body["next"] is not None


async def test_price_at_is_the_newest_at_or_before_the_time(start: Start) -> None:
    node = start(NETWORK)
    fill(node, 20, 1, 2, 19)
    round_ms = NETWORK.round(2) * 1000
    # The last time is further from its price than the journal is searched.
    for time_ms, index in ((round_ms, 2), (round_ms - 1, 1), (NETWORK.round(18) * 1000, 2)):
        body = (await get(node, "/at", pair="NEW-USD", time=format_ms(time_ms))).json()
        assert (list_indices(body), body["price"]) == ([index], format_price(index + 1))
        verify(body, "0x" + NETWORK.document.hash.hex())
    for time in (format_s(NETWORK.round(0)), "0001-01-01T00:00:00Z"):
        assert (await get(node, "/at", pair="NEW-USD", time=time)).status_code == 404


async def is_final(node: ApiNode, time_s: int, pair: str = "BTC-USD") -> Any:
    return (await get(node, "/at", pair=pair, time=format_s(time_s))).json()["final"]


async def test_price_at_is_final_only_from_the_last_scheduled_round(start: Start) -> None:
    node = start(NETWORK)
    node.settle(NETWORK.signed(0), NETWORK.signed(1, prices=(1, 0)))
    # Round 2 is lost, and round 3 has not settled.
    node.prove(NETWORK.signed(3))
    times = (NETWORK.round(1), NETWORK.round(2) - 1, NETWORK.round(2), NETWORK.round(3))
    assert [await is_final(node, time) for time in times] == [True, True, False, False]
    assert await is_final(node, NETWORK.round(1), "NEW-USD") is False
    node.settle(NETWORK.signed(3))
    assert await is_final(node, NETWORK.round(3)) is True
    assert await is_final(node, NETWORK.round(3) + 1) is False, "that time is in the future"


@pytest.mark.parametrize("is_in_file", [True, False], ids=["network file", "database"])
async def test_final_price_follows_the_schedule_of_the_active_epoch(
    start: Start, tmp_path: Path, is_in_file: bool
) -> None:
    documents = [NETWORK.document]
    for epoch, offset, interval in ((2, 30, 5), (3, 60, 60), (4, 600, 15)):
        previous = "0x" + documents[-1].hash.hex()
        changes = {"epoch": epoch, "previous": previous, "interval": interval}
        documents.append(replace(documents[0], start=NETWORK.round(0) + offset, **changes))
    first, fast, slow, _ = (SampleNetwork(one, NETWORK.signing_secrets, ()) for one in documents)
    node = start(NETWORK)
    node.chain = EpochChain(documents if is_in_file else documents[-1:])
    node.table.epochs = dict.fromkeys(documents, ())
    lose_journal(node, tmp_path, 100)
    # Members on the outdated first epoch prove the round at 45 s.
    for network, index in ((first, 1), (fast, 1), (first, 3), (slow, 0)):
        node.table.add(*network.rows(network.signed(index)))
    finals = {29: True, 30: False, 39: True, 40: False, 45: False, 119: True, 120: False}
    assert {at: await is_final(node, NETWORK.round(0) + at) for at in finals} == finals


@pytest.mark.parametrize("count", [2, 10], ids=["pair by pair", "in one query"])
async def test_database_rows_that_are_ahead_are_skipped(
    start: Start, tmp_path: Path, count: int
) -> None:
    network = make_wide(count)
    node = start(network)
    lose_journal(node, tmp_path, 2)
    for index in (1, 5):
        node.table.add(*network.rows(network.signed(index)))
    for path in ("", "/latest"):
        assert list_indices(*(await get(node, path)).json()["prices"]) == [1] * count
    body = (await get(node, "/at", pair="P0000-USD", time=format_s(network.round(5)))).json()
    assert (list_indices(body), body["final"]) == ([1], False)


async def test_price_at_never_substitutes_an_older_price(start: Start, tmp_path: Path) -> None:
    node = start(NETWORK)
    lose_journal(node, tmp_path, 10)
    node.table.add(*NETWORK.rows(NETWORK.signed(1)))
    node.table.add(*NETWORK.rows(NETWORK.signed(2)), price="1")
    asked = {"pair": "NEW-USD", "time": format_s(NETWORK.round(3))}
    assert (await get(node, "/at", **asked)).status_code == 502
    node.table.is_up = False
    assert (await get(node, "/at", **asked)).status_code == 503


@pytest.mark.parametrize(
    ("given", "message"),
    [
        ({"time": "2027-01-16T00:00:00Z"}, "pair: missing parameter"),
        ({"pair": "P0000-USD"}, "time: missing parameter"),
        ({"pair": "P0000-USD", "time": "1800057600"}, "expected RFC 3339"),
        ({"pair": "X"}, "P0019-USD and 10 more"),
    ],
)
async def test_price_at_explains_bad_parameters(
    start: Start, given: dict[str, str], message: str
) -> None:
    response = await get(start(make_wide(30)), "/at", **given)
    assert response.status_code == 400
    assert message in response.json()["detail"]
