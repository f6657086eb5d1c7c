"""Tests the dashboard against `gossip-price up`, with real processes, libp2p and Postgres.

The network is slow to start, so one test covers verification, a stopped member and a restart of the
node that serves the dashboard.
"""

from __future__ import annotations

import asyncio
import re
import signal
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.async_api import Page, expect

from page.chromium import OpenPage
from support.localnet.live_network import DEADLINE_S, LiveNetwork, find_free_ports

pytestmark = [pytest.mark.slow, pytest.mark.asyncio(loop_scope="session")]
TIMEOUT_MS = 1000 * DEADLINE_S
MANIFEST = """
apiVersion: gossip-price.io/v1alpha1
kind: PriceNetwork
metadata: {name: banded}
spec: {pairs: [{name: ETH-USD, band: true}]}
"""


@pytest.fixture
def network() -> Iterator[LiveNetwork]:
    port = find_free_ports(5)
    with tempfile.TemporaryDirectory(prefix="gp-page-") as directory:
        options = ("--interval", "5s", "--settle", "4s", "--data", str(Path(directory) / "data"))
        manifest = Path(directory) / "network.yaml"
        manifest.write_text(MANIFEST)
        with LiveNetwork("-f", str(manifest), *options, "--port", str(port), port=port) as network:
            yield network


async def expect_another_price(page: Page) -> None:
    """Wait until the dashboard shows a price from a different round."""
    shown = page.locator("#price-facts time")
    await expect(shown).not_to_have_attribute(
        "datetime", await shown.get_attribute("datetime") or ""
    )


@pytest.mark.long
async def test_dashboard_follows_real_network_through_failures(
    network: LiveNetwork, open_page: OpenPage, console_errors: list[str], expected_errors: list[str]
) -> None:
    expect.set_options(timeout=TIMEOUT_MS)
    await asyncio.to_thread(network.wait_for_event, "proven")
    bootstrap = await open_page(f"http://127.0.0.1:{network.port}/")
    await expect(bootstrap.locator("#notices")).to_contain_text("This is the bootstrap node.")
    page = await open_page(f"http://127.0.0.1:{network.port + 1}/")

    # The headline shows a verified price before it settles.
    await expect(page.locator("#price-facts")).to_contain_text("proven, not yet settled")
    await expect(page.locator("#newest-verdict")).to_contain_text("current price with its band")
    await expect(page.locator("#pyth-id")).to_have_text(f"0x{b'ETH-USD'.hex():0<64}")

    # A stored price arrives without a reload, and the browser verifies it.
    await asyncio.to_thread(network.wait_for_event, "stored")
    newest, *_ = await asyncio.to_thread(network.list_prices, 1, 1)
    row = page.locator(f"[data-verify='{newest}']")
    await row.click()
    await expect(row).to_have_text("Proven")
    await expect(page.locator(".proof")).to_contain_text("The recomputed confidence is")
    await expect(page.locator("#pairs tbody th")).to_have_text(["ETH-USD"])
    await expect(page.locator("body")).not_to_contain_text(re.compile("USD(LOW|HIGH)"))
    await expect(page.locator("#notices")).to_contain_text("Simulated prices.")
    await expect(page.locator("#matrix-verdict")).to_have_text("No connectivity problems detected.")
    await expect(page.locator("#members tbody tr")).to_have_count(4)
    await expect_another_price(page)
    await expect(page.locator("#pairs tbody td").nth(4)).to_have_text(re.compile(r"^\d+$"))
    for name in ("year", "hour"):
        await page.get_by_role("button", name=f"last {name}").click()
        await expect(page.locator("#chart-summary")).to_contain_text("Last")
    # History requests can return 503 until the database is ready.
    assert all("503" in text for text in console_errors), console_errors
    console_errors.clear()

    # Suspend a member to simulate a hung host.
    stopped = network.find_node(3)
    stopped.send_signal(signal.SIGSTOP)
    address = network.get_member(3)
    short = f"{address[:6]}…{address[-4:]}"
    try:
        await expect(page.locator("#matrix-verdict")).to_contain_text(f"({short}) is silent.")
        await expect(page.locator("#notices")).to_contain_text("Quorum at risk.")
    finally:
        stopped.send_signal(signal.SIGCONT)
    assert console_errors == []

    # Kill the node that serves the dashboard. `up` restarts it.
    network.find_node(1).send_signal(signal.SIGKILL)
    await expect(page.locator("#link")).to_contain_text("Disconnected")
    await expect(page.locator("#link")).to_contain_text("Live")
    await expect_another_price(page)
    await expect(page.locator("#newest-verdict")).to_contain_text("Verified in your browser")
    expected_errors.append("net::ERR_")
