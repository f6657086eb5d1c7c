"""Tests that no price is wrapped or clipped, because a part of one reads as another price."""

from __future__ import annotations

import msgspec
import pytest
from playwright.async_api import Page, expect

from gossip_price.formats.evidence import PATH
from page.checks import WIDTHS, expect_no_overflow, expect_text
from page.chromium import OpenPage
from page.test_evidence import make_evidence
from support.api.fake_node import FakeNode

pytestmark = [pytest.mark.slow, pytest.mark.asyncio(loop_scope="session")]

#: Lists the decimal numbers that take several lines or extend past the box that holds them.
BROKEN_NUMBERS = """() => {
  const broken = [];
  const check = (range, box) => {
    const parts = [...range.getClientRects()];
    const end = box.getBoundingClientRect().right + 1;
    const isBroken = parts.some((part) => part.top > parts[0].top + 4 || part.right > end);
    if (isBroken) broken.push(`${range} in #${box.closest("[id]").id}`);
  };
  const range = new Range();
  range.selectNode(document.querySelector("#price data"));
  check(range, document.querySelector("#price"));
  const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  while (walker.nextNode()) {
    const text = walker.currentNode;
    for (const match of text.data.matchAll(/[\\d,]+\\.\\d+/g)) {
      range.setStart(text, match.index);
      range.setEnd(text, match.index + match[0].length);
      check(range, text.parentElement.closest("td, li, p, div"));
    }
  }
  return broken;
}"""
MARKETS = [
    {"price": price, "decimals": 18, "pairs": 2, "band": True, "deviations": {3: 0.05}}
    for price in (1.2e-14, 104_166.05, 7e10)
]


async def expect_whole_numbers(page: Page) -> None:
    for width in WIDTHS:
        await expect_no_overflow(page, (width,))
        assert await page.evaluate(BROKEN_NUMBERS) == [], width


@pytest.mark.parametrize("node", MARKETS, indirect=True, ids=lambda market: str(market["price"]))
async def test_every_panel_shows_whole_prices(node: FakeNode, open_page: OpenPage) -> None:
    price = node.prices[0]["price"]
    node.names = {0: "W" * 63}
    node.history.prices[node.pair] = float(price)
    node.add_source_result("kraken", price, ratio=0.0)
    page = await open_page(node.url)
    await expect(page.locator("[data-verify]")).to_have_count(12)
    await expect_text(page, "#newest-verdict", "Verified")
    await expect_text(page, "#chart-summary", "Last")
    await expect_whole_numbers(page)

    evidence = msgspec.to_builtins(make_evidence(node.rounds[0]["round"]))
    evidence["observations"][0]["price"] = price
    evidence["steps"][0]["quotes"][0].update(quoted=price, price=price, bid=price[:20])
    await page.route(f"**{PATH}?*", lambda route: route.fulfill(json=evidence))
    await page.locator("#now-time").click()
    await expect_text(page, "#evidence-body", "okx")
    await expect_whole_numbers(page)


async def test_headline_fits_the_extreme_prices(node: FakeNode, open_page: OpenPage) -> None:
    page = await open_page(node.url)
    for price, shown in (
        ("0.000000000000000001", "0.000000000000000001"),
        ("0.000017980364", "0.000017980364"),
        ("1.000000000001", "1.000000…"),
        ("79228162514.264337593543950335", "79,228,162,514.264337…"),
    ):
        node.proven[0]["price"] = price
        node.emit("proven", {})
        await expect(page.locator("#price data")).to_have_attribute("value", price)
        await expect(page.locator("#price data")).to_have_text(shown)
        await page.locator("#price .unit").evaluate("(unit) => unit.textContent = 'W'.repeat(12)")
        await expect_whole_numbers(page)
