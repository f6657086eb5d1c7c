"""Deprecated response fields, and requests for the rounds and events of all pairs."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from msgspec import to_builtins

from gossip_price.api.openapi.document import make_openapi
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
    assert latest["prices"][0]["observedAt"] == latest["prices"][0]["time"]


def test_deprecated_fields_are_optional_in_the_schema() -> None:
    is_required = {
        name: name in schema["required"]
        for schema in make_openapi()["components"]["schemas"].values()
        for name, field in schema.get("properties", {}).items()
        if field.get("deprecated")
    }
    names = ("observedAt", "observations", "proposals", "mode", "decimals")
    assert is_required == dict.fromkeys(names, False)


async def test_rounds_without_a_pair_list_every_pair(node: ApiNode) -> None:
    btc, eth = (await get(node, "rounds"))["rounds"]
    assert (btc["pair"], btc["observations"], btc["proposals"]) == ("BTC-USD", [], [])
    assert (eth["pair"], eth["observations"]) == ("ETH-USD", [{"member": MEMBER, "price": "2500"}])
    assert eth["proposals"] == [eth["reports"][0] | {"proposer": MEMBER, "needed": 3}]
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


def test_member_observations_list_only_priced_pairs(node: ApiNode) -> None:
    observed, silent = map(node.board.describe_observations, DOCUMENT.addresses[:2])
    assert to_builtins(observed) == [{"pair": "ETH-USD", "round": DOCUMENT.start, "price": "2500"}]
    assert silent == []
