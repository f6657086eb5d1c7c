"""Requests for the rounds and events of all pairs."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from gossip_price.core.events import Diagnostic, DiagnosticKind
from support.api.api_node import ApiNode, connect
from support.protocol.networks import PRICE, make_network

NETWORK = make_network(4, pairs=("BTC-USD", "ETH-USD"))
DOCUMENT = NETWORK.document
MEMBER = DOCUMENT.members[0].address
#: BTC-USD has no price in this round.
PRICES = (0, PRICE)


@pytest.fixture
def node(tmp_path: Path) -> Iterator[ApiNode]:
    node = ApiNode(NETWORK, tmp_path)
    member = DOCUMENT.addresses[0]
    node.observe(
        Diagnostic(DiagnosticKind.OBSERVED, round=DOCUMENT.start, member=member, prices=PRICES)
    )
    node.settle(NETWORK.signed(prices=PRICES))
    yield node
    node.journal.close()


async def get(node: ApiNode, path: str) -> Any:
    return (await connect(node.make_app()).get(f"/api/v1/{path}")).raise_for_status().json()


def read_events(node: ApiNode, after: int) -> list[tuple[int, str, Any]]:
    text = (node.ring.join(None, after).take() or b"").decode()
    found = re.findall(r"id: \d+-(\d+)\nevent: (\w+)\ndata: (.*)\n\n", text)
    return [(int(number), name, json.loads(data)) for number, name, data in found]


async def test_latest_prices_have_no_top_level_price(node: ApiNode) -> None:
    assert list(await get(node, "prices/latest")) == ["prices", "missing"]
    latest = await get(node, "prices/latest?pair=ETH-USD")
    assert list(latest) == ["prices"]


async def test_rounds_without_a_pair_list_every_pair(node: ApiNode) -> None:
    btc, eth = (await get(node, "rounds"))["rounds"]
    assert (btc["pair"], btc["observed"]) == ("BTC-USD", [{"member": MEMBER, "price": None}])
    assert (eth["pair"], eth["observed"]) == ("ETH-USD", [{"member": MEMBER, "price": "2500"}])
    assert [one["reports"][0]["price"] for one in (btc, eth)] == [None, "2500"]
    assert (await get(node, "rounds?limit=1"))["rounds"] == [btc]


async def test_events_without_a_pair_cover_every_pair(node: ApiNode) -> None:
    client = connect(node.make_app())
    for accept, status in (("text/event-stream", 200), ("*/*", 400)):
        response = await client.head("/api/v1/events", headers={"accept": accept})
        assert response.status_code == status
    node.board.publish_network_change()
    events = read_events(node, 0)
    settled = [data for _, name, data in events if name == "settled"]
    assert [(one["pair"], one["price"], one["proposer"]) for one in settled] == [
        ("BTC-USD", None, MEMBER),
        ("ETH-USD", "2500", MEMBER),
    ]
    assert [name for _, name, _ in events].count("network") == 1


def test_resuming_after_any_event_misses_none(node: ApiNode) -> None:
    events = read_events(node, 0)
    assert len(events) == 8
    for position, (number, _, _) in enumerate(events):
        assert read_events(node, number) in (events[position:], events[position + 1 :])
