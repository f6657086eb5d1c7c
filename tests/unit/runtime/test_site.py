"""The status that a member's fully wired HTTP routes return right after startup."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from gossip_price.api import NetworkPage, make_app
from gossip_price.core.sync.missed_rounds import Completeness, Gap
from gossip_price.network.status_response import StatusDegraded
from gossip_price.runtime import node_site
from gossip_price.runtime import site as common_site
from support.api.api_node import ApiNode, connect
from support.api.wired_node import make_site
from support.protocol.networks import PAIR, make_network

NETWORK = make_network(4)
REPORTS = [NETWORK.signed(index) for index in range(4)]
SETTLE_S = NETWORK.document.settle


@pytest.fixture(autouse=True)
def clock(monkeypatch: pytest.MonkeyPatch) -> None:
    for module in (node_site, common_site):
        monkeypatch.setattr(module, "read_wall_ms", lambda: NETWORK.round(4) * 1000)


async def read_status_prices(node: ApiNode) -> list[dict[str, Any]]:
    site = make_site(node, lambda: pytest.fail("the status route must not query the database"))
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
    (price,) = await read_status_prices(node)
    (row,) = NETWORK.rows(REPORTS[2])
    assert price == {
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
    assert await read_status_prices(node) == []
    node.journal.close()


async def test_status_reports_a_fork_before_it_advises_an_edit_of_the_manifest(
    tmp_path, monkeypatch
):
    fork = {"member": "0x01", "problem": "has a different epoch", "detail": ""}
    monkeypatch.setattr(NetworkPage, "find_degraded", lambda _page: [StatusDegraded(**fork)])
    node = ApiNode(NETWORK, tmp_path)
    site = make_site(node, pytest.fail, own_problems=[("has no rules", "")])
    response = await connect(make_app(site.routes)).get("/api/v1/status")
    await site.aclose()
    node.journal.close()
    problems = [one["problem"] for one in response.json()["degraded"]]
    assert problems == ["has a different epoch", "has no rules"]


async def test_status_lists_the_gaps_in_the_history(tmp_path):
    gaps = (Gap(15, 30, is_fetching=False), Gap(60, 90, is_fetching=True))
    node = ApiNode(NETWORK, tmp_path)
    site = make_site(node, pytest.fail, completeness=Completeness(gaps, 60))
    response = await connect(make_app(site.routes)).get("/api/v1/status")
    await site.aclose()
    node.journal.close()
    assert response.json()["catchingUpFrom"] == 60
    assert response.json()["gaps"] == [
        {"start": 15, "end": 30, "fetching": False},
        {"start": 60, "end": 90, "fetching": True},
    ]
