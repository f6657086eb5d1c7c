"""Lifetimes, ETags and compression of price responses, and the node's own cache of them."""

from __future__ import annotations

import asyncio
import gzip
import os
from collections.abc import AsyncIterator, Iterator
from pathlib import Path

import httpx
import pytest
from msgspec import json, structs

from gossip_price.api.http import body_cache, cacheable
from gossip_price.api.http.body_cache import BodyCache, Built
from gossip_price.api.http.cacheable import CURRENT, make_body
from gossip_price.api.routes.price_list import encode_price, encode_prices
from gossip_price.formats.rfc3339 import format_s
from gossip_price.proofs.proof import make_rows
from gossip_price.proofs.types import make_price_tree
from gossip_price.readmodel.archive import SettledReport
from support.api.api_node import ApiNode, connect
from support.api.summary_node import SummaryNode
from support.protocol.networks import make_network

NETWORK = make_network(4, pairs=("BTC-USD", "ETH-USD", "SOL-USD"))
FIRST = NETWORK.signed(0, prices=(1, 2, 3))
SECOND = NETWORK.signed(1, prices=(4, 5, 6))
BY_ID = f"prices/0x{NETWORK.rows(FIRST)[0].id.hex()}"
AT = f"prices/at?pair=ETH-USD&time={format_s(NETWORK.round(0))}"
IDENTITY = {"accept-encoding": "identity"}


@pytest.fixture
def node(tmp_path: Path) -> Iterator[ApiNode]:
    node = ApiNode(NETWORK, tmp_path)
    node.settle(FIRST)
    yield node
    node.journal.close()


@pytest.fixture
async def client(node: ApiNode) -> AsyncIterator[httpx.AsyncClient]:
    async with connect(node.make_app(cors_origins=["https://app.example"])) as client:
        client.base_url = httpx.URL("http://node/api/v1/")
        yield client


async def get_lifetime(client: httpx.AsyncClient, path: str) -> str:
    return (await client.get(path)).headers["cache-control"]


async def get_rounds(client: httpx.AsyncClient, path: str) -> set[int]:
    return {one["report"]["round"] for one in (await client.get(path)).json()["prices"]}


async def test_only_stored_final_prices_live_longer_than_a_second(
    node: ApiNode, client: httpx.AsyncClient
) -> None:
    not_final = f"prices/at?pair=ETH-USD&time={format_s(NETWORK.round(1))}"
    for path in (BY_ID, AT):
        assert await get_lifetime(client, path) == CURRENT
    node.settle(FIRST, stored=True)
    for path in (BY_ID, AT):
        assert await get_lifetime(client, path) == "max-age=3600"
    for path in ("prices", "prices/latest", not_final):
        assert await get_lifetime(client, path) == CURRENT
    assert await get_lifetime(client, "epochs") == "no-cache"
    for path in ("rounds", "prices/latest?pair=NO-PAIR", f"prices/0x{'0' * 64}"):
        assert await get_lifetime(client, path) == "no-store"


@pytest.mark.parametrize("path", ["prices", "prices/latest", BY_ID, AT, "epochs"])
async def test_head_and_304_have_the_headers_of_the_response(
    client: httpx.AsyncClient, path: str
) -> None:
    full = await client.get(path)
    assert (await client.head(path)).headers == full.headers
    again = await client.get(path, headers={"if-none-match": f'"x", W/{full.headers["etag"]}'})
    assert (again.status_code, again.content) == (304, b"")
    for name in ("etag", "cache-control", "vary"):
        assert again.headers[name] == full.headers[name]
    assert "accept-encoding, origin" in full.headers["vary"]


async def test_summaries_are_cacheable_except_for_the_time_and_errors(tmp_path: Path) -> None:
    node = SummaryNode([NETWORK], tmp_path, None)
    node.settle(FIRST)
    history = f"udf/history?symbol=ETH-USD&resolution=1&from=0&to={NETWORK.round(9)}"
    for path in ("pairs", "candles?pair=ETH-USD", history):
        headers = (await node.client.get(f"/api/v1/{path}")).headers
        assert headers["cache-control"] == CURRENT
        again = await node.client.get(f"/api/v1/{path}", headers={"if-none-match": headers["etag"]})
        assert again.status_code == 304
    for path in ("udf/time", "udf/symbols?symbol=NO-PAIR"):
        assert await get_lifetime(node.client, f"/api/v1/{path}") == "no-store"
    await node.aclose()


async def test_compresses_by_weight_with_an_etag_for_each_encoding(
    client: httpx.AsyncClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(cacheable, "_JOINED_BYTES_MAX", 0)
    monkeypatch.setattr(cacheable, "_CHUNK_BYTES", 1_000)
    plain = await client.get("prices/latest", headers=IDENTITY)
    assert int(plain.headers["content-length"]) == len(plain.content)
    for accepted, encoding in (("br, GZIP;q=0.1", "gzip"), ("gzip; Q=0.0", None), ("br", None)):
        response = await client.get("prices/latest", headers={"accept-encoding": accepted})
        assert response.headers.get("content-encoding") == encoding
        assert (response.headers["etag"] == plain.headers["etag"]) == (encoding is None)
        assert response.json() == plain.json()


async def test_every_change_is_served_within_the_same_millisecond(
    node: ApiNode, client: httpx.AsyncClient
) -> None:
    node.wall_ms = NETWORK.round(1) * 1000
    proven = "prices/latest?state=proven"
    for path in (proven, "prices/latest", "prices?limit=3"):
        assert await get_rounds(client, path) == {NETWORK.round(0)}
    node.prove(SECOND)
    assert await get_rounds(client, proven) == {NETWORK.round(1)}
    assert await get_rounds(client, "prices/latest") == {NETWORK.round(0)}
    node.settle(SECOND)
    for path in ("prices/latest", "prices?limit=3"):
        assert await get_rounds(client, path) == {NETWORK.round(1)}


async def test_follows_a_corrected_clock_and_varies_on_prefer(
    node: ApiNode, client: httpx.AsyncClient
) -> None:
    node.settle(NETWORK.signed(100))
    paths = ("prices/latest?state=proven", "prices/latest", "prices?limit=3")
    for index in (100, 0):
        node.wall_ms = NETWORK.round(index) * 1000
        for path in paths:
            assert await get_rounds(client, path) == {NETWORK.round(index)}
    client.headers["prefer"] = "include-future"
    assert await get_rounds(client, paths[-1]) == {NETWORK.round(100)}
    assert "prefer" in (await client.get(paths[-1])).headers["vary"]


async def test_no_cache_can_serve_a_price_beyond_max_age(
    node: ApiNode, client: httpx.AsyncClient
) -> None:
    path = "prices/latest?maxAge=10.5"
    limit_ms = NETWORK.round(0) * 1000 + 10_500
    node.wall_ms = limit_ms - 5_000
    headers = (await client.get(path)).headers
    assert headers["cache-control"] == "max-age=1, stale-while-revalidate=0, must-revalidate"
    for node.wall_ms in (limit_ms - 4_999, limit_ms):
        response = await client.get(path, headers={"if-none-match": headers["etag"]})
        assert (response.status_code, response.headers["cache-control"]) == (200, "no-store")
    node.wall_ms += 1
    assert (await client.get(path)).status_code == 404


async def test_page_of_one_pair_builds_each_tree_once(
    node: ApiNode, client: httpx.AsyncClient
) -> None:
    node.settle(*(NETWORK.signed(i, 7_000 + i, observers=()) for i in range(1, 50)))
    first = await client.get("prices?pair=ETH-USD")
    make_price_tree.cache_clear()
    assert (await client.get("prices?pair=ETH-USD&limit=50")).content == first.content
    assert make_price_tree.cache_info().misses == 0


async def test_rows_of_one_report_are_each_verified(node: ApiNode) -> None:
    valid, wrong_first, unsigned = NETWORK.rows(SECOND)
    node.table.add(valid)
    node.table.add(wrong_first, first_signer="0x" + "11" * 20)
    node.table.add(unsigned, signatures="[]")
    node.wall_ms = NETWORK.round(2) * 1000
    node.restart()
    async with connect(node.make_app()) as client:
        page = (await client.get("/api/v1/prices?limit=3")).json()
    assert ([one["pair"] for one in page["prices"]], page["unproven"]) == ([valid.pair], 2)


@pytest.mark.parametrize("count", [1, 2, 7])
def test_shortcuts_give_the_same_rows_and_json(count: int) -> None:
    network = make_network(4, pairs=tuple(f"P{number}-USD" for number in range(count + 1)))
    record = network.record(network.signed(members=(3, 1, 2), prices=tuple(range(count + 1))))
    prices = SettledReport(record, network.document, False, None).list_prices(
        network.document.pairs
    )
    assert tuple(one.row for one in prices) == make_rows(record, network.document, b"")
    # The database rows of one report can have different writers and signatures.
    last = prices[-1]
    for changes in ({"writer": bytes(20)}, {"signatures": ()}, {"last_signed_ms": 1}):
        prices += [structs.replace(last, row=structs.replace(last.row, **changes)), last]
    prices += [structs.replace(last, is_stored=True), last, structs.replace(last, stored_ms=1)]
    for is_brief in (False, True):
        alone = [encode_price(one, is_brief=is_brief) for one in prices]
        assert list(encode_prices(prices, is_brief=is_brief)) == alone


class Builder:
    """Builds bodies of `size` bytes while `may_finish` is set, and counts its calls."""

    def __init__(self, size: int = 10) -> None:
        self.size = size
        self.calls = 0
        self.may_finish = asyncio.Event()
        self.may_finish.set()

    async def __call__(self) -> Built:
        self.calls += 1
        await self.may_finish.wait()
        return Built(await make_body([bytes(self.size)]))


async def test_concurrent_misses_share_a_build_and_equal_content_shares_a_body() -> None:
    cache = BodyCache(100_000)
    build = Builder()
    found = await asyncio.gather(*(cache.get(b"", one, build) for one in (1, 1, 1, 2, 2)))
    assert build.calls == 2
    assert all(one is found[0] for one in found)


async def test_stalled_or_cancelled_build_does_not_block_others(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    cache = BodyCache(100_000)
    stalled = Builder()
    build = Builder()
    stalled.may_finish.clear()
    first = asyncio.create_task(cache.get(b"", 1, stalled))
    second = asyncio.create_task(cache.get(b"", 1, build))
    await asyncio.sleep(0)
    monkeypatch.setattr(body_cache, "WAIT_S", 0)
    await cache.get(b"", 1, build)
    first.cancel()
    await second
    assert (stalled.calls, build.calls) == (1, 2)


async def test_varied_queries_neither_grow_the_cache_nor_evict_a_body_in_demand() -> None:
    cache = BodyCache(100_000)
    hot = Builder()
    for number in range(100):
        await cache.get(b"hot", 1, hot)
        await cache.get(b"%d" % number, 1, Builder(number * 700))
        assert cache.size <= 100_000
    assert hot.calls == 1


async def test_large_body_shares_its_repeated_parts_and_is_compressed_once_in_steps() -> None:
    document = os.urandom(10_000)
    parts = [part for number in range(300) for part in (json.encode([number] * 99), document)]
    body = await make_body(parts)
    assert body.memory < body.size // 10
    tasks = [asyncio.create_task(body.compress()) for _ in range(2)]
    steps = 0
    while not tasks[0].done():
        steps += 1
        await asyncio.sleep(0)
    one, other = await asyncio.gather(*tasks)
    assert steps > 40
    assert one is other
    assert gzip.decompress(one or b"") == b"".join(parts)
    # A part beyond gzip's window would make the encoding as large as the body.
    assert await (await make_body([os.urandom(40_000)] * 100)).compress() is None
