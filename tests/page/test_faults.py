"""Each fault of one table shows in `status`, on the dashboard, at the health URL and as an alert.

The network is simulated. The node's routes, the command, the page and the alert rules are real.
"""

from __future__ import annotations

import asyncio
import re
from contextlib import asynccontextmanager
from typing import get_args

import httpx
import pytest
from playwright.async_api import expect

from gossip_price.api import AppServer, make_app
from gossip_price.cli import run
from gossip_price.cli.status import DEGRADED, HEALTHY
from gossip_price.formats.responses.network import FaultKind
from gossip_price.markets.gates import Gates
from gossip_price.markets.hours import Hours
from page.checks import expect_text
from page.chromium import TIMEOUT_MS
from support.monitoring.fault_cases import FAULTS, TOKEN, start_world
from support.monitoring.monitored_world import MonitoredWorld
from support.monitoring.scraped_rules import FIRED, FIRING, check_queries, label_alerts
from support.protocol.networks import PAIR, make_network

pytestmark = [pytest.mark.slow, pytest.mark.asyncio(loop_scope="session")]

#: Long enough for a price to become overdue, and then for the slowest alert to fire.
LASTING_MINUTES = 48


@pytest.fixture
def expected_errors():
    """The simulated node has neither source results nor a history."""
    return ["status of 404", "status of 503"]


@asynccontextmanager
async def serve(site):
    routes = [one for one in site.routes if one.path != "/api/v1/sources"]
    server = AppServer("127.0.0.1:0", make_app(routes))
    await server.start()
    try:
        yield f"http://{server.address}"
    finally:
        await server.aclose()


async def ask_health(url):
    """Return the health URL's response, after checking that HEAD gets the same status."""
    async with httpx.AsyncClient(params={"_": "1798585675"}) as client:
        response = await client.get(f"{url}/api/v1/health")
        assert (await client.head(f"{url}/api/v1/health")).status_code == response.status_code
    assert response.headers["cache-control"] == "no-store"
    return response


async def test_table_has_every_kind_of_fault():
    assert {case.kind for case in FAULTS.values()} == set(get_args(FaultKind)) - {"waiting"}


def list_cases():
    """Return the names of the faults. Each but the first of its kind is marked as long."""
    kinds = set()
    cases = []
    for name, case in FAULTS.items():
        cases.append(pytest.param(name, marks=[pytest.mark.long] if case.kind in kinds else []))
        kinds.add(case.kind)
    return cases


@pytest.mark.parametrize("name", list_cases())
async def test_fault_shows_in_every_view(name, open_page, monkeypatch, capsys, tmp_path):
    case = FAULTS[name]
    monkeypatch.delenv("COLUMNS", raising=False)
    world = start_world(monkeypatch, case.members)
    scraped = [0] if case.is_one_scraped else world.list_running()
    assert world.select(case.seen_by).site.list_faults() == []
    case.cause(world)
    world.run_minutes(LASTING_MINUTES)
    site = world.select(case.seen_by).site
    pattern = re.compile(case.pattern)

    async with serve(site) as url:
        assert await asyncio.to_thread(run, ["status", "--url", url]) == DEGRADED
        reasons = capsys.readouterr().out.partition("\ndegraded\n")[2]
        assert pattern.search(reasons)

        page = await open_page(url)
        await expect(page.locator("#notices")).to_contain_text(pattern, timeout=TIMEOUT_MS)
        published = await (await page.request.get(f"{url}/api/v1/network")).json()
        await page.close()
        health = await ask_health(url)
    assert health.status_code == 503
    assert health.json()["detail"] == "; ".join(one["text"] for one in published["faults"])
    assert len(published["faults"]) == len(reasons.splitlines())
    assert case.kind in {one["kind"] for one in published["faults"] if pattern.search(one["text"])}
    assert ".internal" not in str(published), "the names of the database and sources are private"

    alerts = label_alerts(case.alerts)
    check_queries(world, scraped, {FIRING: alerts, FIRED: alerts}, tmp_path)


async def test_sole_member_is_healthy_in_every_view(open_page, monkeypatch, capsys, tmp_path):
    world = start_world(monkeypatch, members=1, interval=60)
    world.split(0)
    world.run_minutes(LASTING_MINUTES)
    async with serve(world.select(0).site) as url:
        assert await asyncio.to_thread(run, ["status", "--url", url]) == HEALTHY
        assert "1 of 1 member online" in capsys.readouterr().out
        assert (await ask_health(url)).json() == {"health": "healthy"}
        page = await open_page(url)
        await expect_text(page, "body", "1 of 1 alive")
        await expect(page.locator("#matrix")).to_be_hidden()
        await expect(page.locator("#members")).not_to_contain_text("0 of 0")
        await expect(page.locator("#notices > *, .off")).to_have_count(0)
        await page.close()
    check_queries(world, [0], {FIRED: []}, tmp_path)


async def test_matrix_does_not_count_a_silent_member_as_reporting(open_page, monkeypatch):
    world = start_world(monkeypatch)
    async with serve(world.select(0).site) as url:
        page = await open_page(url)
        await expect_text(page, "#matrix-aside", "4 of 4 reporting")
        world.kill(3)
        await page.evaluate("dispatchEvent(new Event('online'))")
        await expect_text(page, "#matrix-verdict", "is disconnected.")
        await expect_text(page, "#members-aside", "3 of 4 alive")
        world.run_minutes(5)
        await page.evaluate("dispatchEvent(new Event('online'))")
        await expect_text(page, "#matrix-verdict", "is silent.")
        await expect_text(page, "#members-aside", "3 of 4 alive")
        await expect_text(page, "#matrix-aside", "3 of 4 reporting")
        await page.close()


async def test_first_price_shows_as_waiting_until_it_settles(open_page, monkeypatch):
    world = MonitoredWorld(make_network(4, interval=600), monkeypatch)
    world.run_minutes(1)
    async with serve(world.select(0).site) as url:
        page = await open_page(url)
        await expect_text(page, "#notices .note", "Waiting for the first price.")
        await expect(page.locator("#notices > *")).to_have_count(1)
        world.run_minutes(2)
        await expect(page.locator("#notices > *")).to_have_count(0, timeout=TIMEOUT_MS)
        await page.close()


async def test_idle_pairs_are_named_and_no_fault(open_page, monkeypatch, capsys):
    monkeypatch.delenv("COLUMNS", raising=False)
    world = start_world(monkeypatch)
    world.drop_idle_prices()
    gates = Gates.of([TOKEN], {PAIR: Hours("UTC", ("Mon-Fri",))})
    world.gates.update(dict.fromkeys(range(4), gates))
    world.run_minutes(LASTING_MINUTES)
    async with serve(world.select(0).site) as url:
        assert await asyncio.to_thread(run, ["status", "--url", url]) == HEALTHY
        printed = capsys.readouterr().out
        assert f"{PAIR} is closed; the market opens at 2027-01-18T00:00:00Z" in printed
        assert f"{TOKEN} is halted; to resume" in printed

        page = await open_page(url)
        await expect_text(page, "#notices .note", f"The market of {PAIR} opens at 2027-01-18 00:00")
        await expect_text(page, "#notices .warn", f"To resume, set “halted: false” for {TOKEN}")
        await expect_text(page, "#now-stage", f"No {PAIR} price: closed")
        await expect(page.locator("#notices > *")).to_have_count(2)
        await page.close()
