"""What the API serves when a fallback leader proves a round after its successor."""

from __future__ import annotations

import json

import httpx
import pytest

from gossip_price.formats.rfc3339 import format_s
from gossip_price.parsing.pyth_feeds import make_pyth_feed
from support.api.api_node import ApiNode, connect
from support.protocol.networks import PRICE, START, make_network

NETWORK = make_network(4, interval=1, pairs=("ETH-USD", "ETH-USDHIGH", "ETH-USDLOW"))
PRICES = "/api/v1/prices"
PAIR = "pair=ETH-USD"
HERMES = "/hermes/v2/updates/price"
FEED = f"ids[]={make_pyth_feed('ETH-USD').id.hex()}"


def sign(index):
    return NETWORK.signed(index, prices=(PRICE, PRICE + 10**18, PRICE - 10**18))


def list_rounds(body):
    if "parsed" in body:
        return [one["price"]["publish_time"] - START for one in body["parsed"]]
    return [one["report"]["round"] - START for one in body.get("prices", [body])]


@pytest.fixture
def node(tmp_path):
    """A node that has stored rounds 0 and 2."""
    node = ApiNode(NETWORK, tmp_path)
    node.settle(sign(0), sign(2), stored=True)
    yield node
    node.journal.close()


async def test_gap_is_neither_final_nor_cached_and_is_filled_later(node):
    at = f"{PRICES}/at?{PAIR}&time={format_s(START + 1)}"
    hermes = f"{HERMES}/{START + 1}?{FEED}"
    async with connect(node.make_app()) as client:
        before = await client.get(at)
        missing = await client.get(hermes)
        assert (list_rounds(before.json()), before.json()["final"]) == ([0], False)
        assert "max-age=1" in before.headers["cache-control"].split(", ")
        assert (missing.status_code, missing.headers["cache-control"]) == (404, "no-store")
        assert list_rounds((await client.get(f"{PRICES}?{PAIR}")).json()) == [2, 0]
        node.settle(sign(1), stored=True)
        assert (await client.get(at)).json()["final"]
        for path, rounds in {
            at: [1],
            hermes: [1],
            f"{PRICES}?{PAIR}": [2, 1, 0],
            f"{PRICES}/latest?{PAIR}": [2],
            f"{PRICES}/latest?{PAIR}&state=proven": [2],
            f"{HERMES}/latest?{FEED}": [2],
        }.items():
            assert list_rounds((await client.get(path)).json()) == rounds, path


@pytest.mark.parametrize("path", [f"{PRICES}/stream?{PAIR}", f"{HERMES}/stream?{FEED}"])
async def test_stream_never_goes_back(node, path):
    async with (
        node.serve() as url,
        httpx.AsyncClient(timeout=60, trust_env=False) as client,
        client.stream("GET", url + path) as response,
    ):
        events = (
            list_rounds(json.loads(line.removeprefix("data:")))
            async for line in response.aiter_lines()
            if line.startswith("data:")
        )
        assert await anext(events) == [2]
        node.prove(sign(1))
        await client.get(f"{url}{PRICES}/latest")  # Gives the stream time to send it.
        node.prove(sign(3))
        assert await anext(events) == [3]
        node.proven.close()
        assert [one async for one in events] == []
