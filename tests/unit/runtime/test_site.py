"""The status that a member's fully wired HTTP routes return right after startup."""

from __future__ import annotations

from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from gossip_price.api import make_app
from gossip_price.network.presets import PRESETS
from gossip_price.readmodel.status import Self
from gossip_price.runtime.node_site import NodeSite
from gossip_price.runtime.site import NodeContext
from support.api.api_node import ApiNode, connect, make_source
from support.protocol.networks import PAIR, make_network

NETWORK = make_network(4)
REPORTS = [NETWORK.signed(index) for index in range(4)]
SETTLE_S = NETWORK.document.settle


def make_site(node: ApiNode) -> NodeSite:
    transport: Any = SimpleNamespace(get_peers=tuple, get_connections=tuple)
    machine: Any = SimpleNamespace(
        find_proven=node.find_proven,
        find_settled=node.find_settled,
        get_handover=node.handovers.get,
        describe_presence=lambda now: (),
    )
    return NodeSite(
        NodeContext(
            Self(False, "16Uiu2", None, "0.1.0"),
            get_chain=lambda: node.chain,
            transport=transport,
            find_problems=dict,
        ),
        machine=machine,
        journal=node.journal,
        restored=node.journal.load(),
        database_url=lambda: pytest.fail("the status route must not query the database"),
        source=make_source(PRESETS["coinbase"]),
    )


async def read_status_prices(site: NodeSite) -> list[dict[str, Any]]:
    response = await connect(make_app(site.routes)).get("/api/v1/status")
    await site.aclose()
    prices: list[dict[str, Any]] = response.json()["prices"]
    return prices


async def test_status_after_restart_shows_newest_settled_price_from_journal(
    tmp_path: Path,
) -> None:
    node = ApiNode(NETWORK, tmp_path)
    node.settle(*REPORTS[:3], stored=True)
    node.prove(REPORTS[3])
    node.restart()
    (price,) = await read_status_prices(make_site(node))
    (row,) = NETWORK.rows(REPORTS[2])
    assert price == {
        "decimals": 0,
        "pair": PAIR,
        "round": row.report.round,
        "price": "2500",
        "signers": len(row.signatures),
        "time": row.last_signed_ms // 1000 + SETTLE_S,
        "id": "0x" + row.id.hex(),
    }
    node.journal.close()


async def test_status_shows_no_price_with_an_empty_journal(tmp_path: Path) -> None:
    node = ApiNode(NETWORK, tmp_path)
    assert await read_status_prices(make_site(node)) == []
    node.journal.close()
