"""Tests the card that shows a pair's feed ID and Hermes URL."""

from __future__ import annotations

import pytest
from playwright.async_api import expect
from starlette.routing import Mount

from gossip_price.api import AppServer, make_app
from gossip_price.api.dashboard import make_page_routes
from page.checks import MARKUP, expect_no_overflow, expect_text
from page.chromium import OpenPage
from support.api.fake_node import FakeNode

pytestmark = [pytest.mark.slow, pytest.mark.asyncio(loop_scope="session")]


@pytest.mark.parametrize("node", [{"band": True, "pairs": 2}], indirect=True)
async def test_shows_the_feed_of_a_pair_with_a_band_behind_a_path_prefix(
    node: FakeNode, open_page: OpenPage, expected_errors: list[str]
) -> None:
    mount = Mount("/oracle/eu", routes=[*make_page_routes(), *node.make_routes()])
    proxy = AppServer("127.0.0.1:0", make_app([mount]))
    await proxy.start()
    try:
        page = await open_page(f"{proxy.url}/oracle/eu/?range=1d")
        await expect_text(page, "#pyth-id", "0x" + "ab" * 32)
        await expect(page.locator("#pyth-url")).to_have_text(f"{proxy.url}/oracle/eu/hermes")
        for price, is_small in (("0.0000099", True), ("0.00099", True), ("0.001", False)):
            node.proven[0]["price"] = price
            node.emit("proven", {})
            await expect(page.locator("#price data")).to_have_attribute("value", price)
            warning = await page.locator("#pyth-problem").inner_text()
            assert warning.startswith("Rounding to 6 decimals") == is_small
            assert ("skips" in warning) == (price == "0.0000099")
        await expect_no_overflow(page)
        await page.locator("[data-pair='BTC-USD'] td").first.click()
        await expect(page.locator("#pyth")).to_be_hidden()

        expected_errors.append("403")
        await page.route(
            "**/hermes/**", lambda route: route.fulfill(status=403, json={"detail": MARKUP})
        )
        await page.go_back()
        await expect_text(page, "#pyth-problem", MARKUP)
        await expect(page.locator("#pyth-url")).to_be_hidden()
        await page.close()
    finally:
        await proxy.aclose()
