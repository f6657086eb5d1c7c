"""Tests the dashboard in a browser, and compares the conditions with the nodes' API."""

from __future__ import annotations

import asyncio
import json
from decimal import Decimal
from typing import Final

import pytest
from playwright.async_api import Page, expect

from e2e.api import Object
from e2e.artefacts import DIRECTORY
from e2e.network import Network
from e2e.port_forward import PortForward
from e2e.waiting import eventually
from page.chromium import launch_chromium, open_pages

#: Covers several 15-second rounds, so that a lost round does not fail the test.
TIMEOUT_MS: Final = 90_000


async def test_dashboard_shows_live_prices_and_verifies_one(main_network: Network) -> None:
    pod = main_network.find_node_pods()[0]["metadata"]["name"]
    forward = PortForward(main_network.cluster, main_network.namespace, f"pod/{pod}", 8080)
    expect.set_options(timeout=TIMEOUT_MS)
    errors: list[str] = []
    async with launch_chromium() as browser, open_pages(browser, errors) as open_page:
        page = await open_page(f"http://127.0.0.1:{await asyncio.to_thread(forward.open)}/")
        await expect(page.locator("#link")).to_contain_text("Live")
        await expect(page.locator("#members tbody tr")).to_have_count(4)
        await expect(page.locator("#members")).to_contain_text(f"{main_network.name}-node-2")
        await expect(page.locator("#notices")).to_contain_text("Simulated prices.")
        await expect(page.locator("#matrix-verdict")).to_have_text(
            "No connectivity problems detected."
        )

        # The next price arrives without a reload, is stored, and verifies in the browser.
        before = await read_round(page)
        await expect(page.locator("#price-facts time")).not_to_have_attribute("datetime", before)
        await expect(page.locator("#newest-verdict")).to_contain_text("Verified in your browser")
        await expect(page.locator("#prices")).to_contain_text("stored")
        assert await read_round(page) > before
        newest = await page.locator("[data-verify]").first.get_attribute("data-verify")
        button = page.locator(f"[data-verify='{newest}']")  # stable when newer prices arrive
        await button.click()
        await expect(button).to_have_text("Proven")
        DIRECTORY.mkdir(parents=True, exist_ok=True)
        await page.screenshot(path=DIRECTORY / "live-page.png", full_page=True)
    assert errors == []


async def read_round(page: Page) -> str:
    shown = page.locator("#price-facts time")
    await expect(shown).to_be_visible()
    return await shown.get_attribute("datetime") or ""


@pytest.mark.long
def test_conditions_match_peers_and_prices_in_node_api(main_network: Network) -> None:
    pods = [pod["metadata"]["name"] for pod in main_network.find_node_pods().values()]
    networks = [fetch_json(main_network, pod, "network") for pod in pods]
    assert all(network["connections"]["members"] > 0 for network in networks)
    assert all(network["problems"] == {} for network in networks)
    assert [network["quorum"]["alive"] for network in networks] == [len(pods)] * len(pods)
    connected = main_network.wait_condition("PeersConnected", "True")
    assert connected["reason"] == "Connected"

    flowing = main_network.wait_condition("PricesFlowing", "True")
    assert flowing["reason"] == "Flowing"
    last_price: Object = main_network.get()["status"]["lastPrice"]

    def find_stored() -> Object | None:
        # The operator may have read the price from another node, so wait until this node has it.
        listed = fetch_json(main_network, pods[0], "prices?limit=50")["prices"]
        rounds = {int(price["report"]["round"]): price for price in listed}
        found = rounds.get(last_price["round"])
        return found if found and found["state"] == "stored" else None

    price = eventually("the node lists the operator's last price as stored", find_stored)
    assert price["pair"] == last_price["pair"]
    assert Decimal(price["price"]) == Decimal(last_price["price"])
    assert len(price["signatures"]) >= last_price["signers"]
    proven = fetch_json(main_network, pods[-1], f"prices/{price['id']}")
    assert proven["verified"] is True


@pytest.mark.long
def test_rename_reaches_every_node_without_a_restart_or_an_epoch(main_network: Network) -> None:
    def list_pods() -> set[str]:
        return {pod["metadata"]["name"] for pod in main_network.find_node_pods().values()}

    def is_renamed() -> bool:
        members = [fetch_json(main_network, pod, "network")["members"][0] for pod in pods]
        return all(member["name"] == "Globex" for member in members)

    pods = list_pods()
    document = main_network.get_document()
    address = fetch_json(main_network, min(pods), "network")["members"][0]["address"]
    main_network.patch_spec(memberNames={address.lower(): "Globex"})
    try:
        eventually("every node has the new name", is_renamed, deadline_s=300)
    finally:
        main_network.patch_spec(memberNames=None)
    main_network.wait()
    assert list_pods() == pods
    assert main_network.get_document() == document


def fetch_json(network: Network, pod: str, path: str) -> Object:
    """Return the JSON response of a node's API endpoint."""
    response: Object = json.loads(network.fetch(pod, f"/api/v1/{path}"))
    return response
