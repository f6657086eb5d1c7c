"""Tests the table of pairs, and the view that the URL keeps."""

from __future__ import annotations

import asyncio
import re
from urllib.parse import quote

import pytest
from playwright.async_api import Locator, Page, expect
from starlette.routing import Mount

from gossip_price.api import AppServer, make_app
from gossip_price.api.dashboard import make_page_routes
from page.checks import MANY_PAIRS, MARKUP, expect_no_overflow, expect_text
from page.chromium import OpenPage
from support.api.fake_history import make_problem
from support.api.fake_node import FakeNode

pytestmark = [pytest.mark.slow, pytest.mark.asyncio(loop_scope="session")]

NAMES = "#pairs tbody th"
SELECTED = "#pairs [aria-current=true]"
NO_PRICE = dict.fromkeys(("price", "time", "previous", "previousTime", "sources"))


def find_cells(page: Page, pair: str) -> Locator:
    return page.locator(f"[data-pair='{pair}'] td")


async def expect_view(page: Page, pair: str, range_: str, search: str) -> None:
    await expect(page.locator("#chart-title")).to_have_text(f"{pair} price history")
    await expect(page.locator("#ranges [aria-pressed=true]")).to_have_text(range_)
    await expect(page.locator("#search")).to_have_value(search)


@MANY_PAIRS
async def test_lists_searches_sorts_and_updates_pairs(
    node: FakeNode, open_page: OpenPage, expected_errors: list[str]
) -> None:
    quotes = node.history.quotes
    quotes["BTC-USD"] = {"price": "110000", "previous": "100000", "sources": 9, "confidence": "55"}
    quotes["ADA-USD"] = {"price": "0.99999", "previous": "1"}
    quotes["SOL-USD"] = NO_PRICE
    quotes["XRP-USD"] = {"price": "1", "previous": "2", "time": "2027-01-16T14:00:00Z"}
    page = await open_page(node.url)
    await expect_text(page, "#pairs-count", "200 in total")
    await expect(find_cells(page, "BTC-USD")).to_contain_text(
        ["110,000.00", "±0.05 %", "+10.0 %", " s", "9"]
    )
    await expect(find_cells(page, "SOL-USD")).to_have_text(["no price", *"\N{EN DASH}" * 4])
    await expect(page.locator("[data-pair=ADA-USD] .minor").nth(1)).to_have_text("0.00 %")
    change = page.get_by_title("Change over 20\u00a0h")
    await expect(change).to_have_text("\N{MINUS SIGN}50.0 %*")
    await expect(page.locator("#pairs-note")).to_be_visible()
    await expect(page.get_by_title("Stale price")).to_have_text("3 h")

    for text, found in (("btc", ["BTC-USD", "ETH-BTC"]), ("eth/btc", ["ETH-BTC"]), (".*", [])):
        await page.get_by_label("Search pairs").fill(text)
        await expect(page.locator(NAMES)).to_have_text(found)
        await expect(page.locator("#pairs-count")).to_have_text(f"{len(found)} of 200")
    await expect_text(page, "#pairs-empty", "No pair matches “.*”.")
    await page.get_by_label("Search pairs").fill("")

    # A pair without a value is last in both directions.
    for column, order, first in (
        ("Pair", "ascending", "AAA-USD"),
        ("Price", "ascending", "SHIB-USD"),
        ("Price", "descending", "BTC-USD"),
        ("Age", "ascending", "ETH-USD"),
        ("Age", "descending", "XRP-USD"),
        ("24 h change", "ascending", "XRP-USD"),
        ("24 h change", "descending", "BTC-USD"),
    ):
        await page.get_by_role("button", name=column, exact=True).press("Enter")
        await expect(page.locator(f"#pairs [aria-sort={order}]")).to_have_accessible_name(column)
        await expect(page.locator(NAMES).first).to_have_text(first)

    # An update reorders the rows, and the focus stays on its pair.
    await page.get_by_role("link", name="BTC-USD").focus()
    quotes["BTC-USD"]["price"] = "1000"
    quotes["SOL-USD"] = {"price": "300", "previous": "100"}
    node.emit("settled", {})
    await expect(page.locator(NAMES).first).to_have_text("SOL-USD")
    await expect(page.locator(NAMES).last).to_have_text("BTC-USD")
    await expect(page.get_by_role("link", name="BTC-USD")).to_be_focused()

    node.history.problems["pairs"] = make_problem(500, MARKUP)
    node.emit("settled", {})
    await expect_text(page, ".pairs .outdated-label", f"Failed to load: {MARKUP}")
    expected_errors.append("500")


@pytest.mark.parametrize("node", [{"pairs": 2000}], indirect=True)
async def test_keyboard_and_scrolling_reach_every_pair_with_few_rows_drawn(
    node: FakeNode, open_page: OpenPage
) -> None:
    page = await open_page(f"{node.url}?pair={node.pairs[1500]}")
    await expect(page.locator(SELECTED)).to_be_in_viewport(ratio=1)
    await expect(page.locator("#pairs")).to_have_attribute("aria-rowcount", "2001")
    await page.get_by_label("Search pairs").focus()
    for key, index in (("ArrowDown", 0), ("ArrowDown", 1), ("End", 1999), ("ArrowUp", 1998)):
        await page.keyboard.press(key)
        await expect(page.locator(":focus")).to_have_text(node.pairs[index])
        await expect(page.locator(":focus")).to_be_in_viewport(ratio=1)
    await expect(page.locator("tr:has(:focus)")).to_have_attribute("aria-rowindex", "2000")
    await page.keyboard.press("Enter")
    await expect(page.locator(SELECTED)).to_have_text(node.pairs[1998])
    await page.evaluate("document.getElementById('pair-scroll').scrollTop = 36 * 1000")
    await expect(page.get_by_role("link", name=node.pairs[1003])).to_be_in_viewport()
    assert await page.locator(NAMES).count() < 50
    await expect_no_overflow(page)


@MANY_PAIRS
async def test_url_keeps_the_view_behind_a_path_prefix(node: FakeNode, open_page: OpenPage) -> None:
    mount = Mount("/oracle/eu", routes=[*make_page_routes(), *node.make_routes()])
    proxy = AppServer("127.0.0.1:0", make_app([mount]))
    await proxy.start()
    try:
        url = f"http://{proxy.address}/oracle/eu/"
        page = await open_page(url)
        await expect_text(page, "#now-stage", "Quorum reached")
        await page.get_by_label("Search pairs").press_sequentially("btc")
        await find_cells(page, "BTC-USD").first.click()
        await expect_text(page, "#price", "No price yet")
        await expect_text(page, "#now-stage", "Waiting for the first round")
        await page.get_by_role("button", name="last month").click()
        await expect(page).to_have_url(url + "?pair=BTC-USD&q=btc&range=1M")
        await page.reload()
        await expect_view(page, "BTC-USD", "1M", "btc")
        await expect(page.locator("#chart canvas")).to_be_visible()
        for view in (("BTC-USD", "1h", "btc"), ("ETH-USD", "1h", "btc"), ("ETH-USD", "1h", "")):
            await page.go_back()
            await expect_view(page, *view)
        await expect_text(page, "#price-facts", "ETH-USD")
        await page.go_forward()
        await expect(page.locator(NAMES)).to_have_text(["BTC-USD", "ETH-BTC"])
        await page.goto("about:blank")
    finally:
        await proxy.aclose()


@MANY_PAIRS
async def test_invalid_url_values_fall_back_and_stay_text(
    node: FakeNode, open_page: OpenPage
) -> None:
    text = quote(MARKUP)
    page = await open_page(f"{node.url}?pair={text}&q={text}&range=constructor&sort=__proto__#%")
    await expect_view(page, "ETH-USD", "1h", MARKUP)
    await expect_text(page, "#notices", f"no pair “{MARKUP}”. Showing ETH-USD instead.")
    await expect_text(page, "#pairs-empty", MARKUP)
    assert await page.locator("#injected").count() == 0
    await page.goto(f"{node.url}?pair=sol-usd&range=%ff&q={'x' * 5000}")
    await expect_view(page, "SOL-USD", "1h", "x" * 64)
    await expect_no_overflow(page)
    assert {one["pair"] for one in node.history.requests} == {"ETH-USD", "SOL-USD"}


@MANY_PAIRS
async def test_skip_link_keeps_the_pair_of_a_fragment_link(
    node: FakeNode, open_page: OpenPage
) -> None:
    page = await open_page(node.url + "#BTC-USD")
    await expect(page.locator(SELECTED)).to_have_text("BTC-USD")
    await page.get_by_role("link", name="Skip to prices").press("Enter")
    await expect(page.locator("main")).to_be_focused()
    await page.get_by_role("button", name="last day").click()
    await expect(page).to_have_url(node.url + "?pair=BTC-USD&range=1d")
    await expect_view(page, "BTC-USD", "1d", "")


@pytest.mark.parametrize("node", [{"pairs": 200}], indirect=True)
async def test_late_prices_keep_the_focused_row_in_view(
    node: FakeNode, open_page: OpenPage
) -> None:
    page = await open_page("about:blank")
    released = asyncio.Event()

    async def hold(route) -> None:
        await released.wait()
        await route.continue_()

    await page.route("**/api/v1/pairs", hold)
    await page.goto(f"{node.url}?pair={node.pairs[150]}")
    await expect(page.locator(SELECTED)).to_be_in_viewport(ratio=1)
    await page.get_by_label("Search pairs").press("ArrowDown")
    released.set()
    await expect(page.locator("#pairs tr:focus-within td").first).to_contain_text(re.compile(r"\d"))
    await expect(page.locator(":focus")).to_be_in_viewport(ratio=1)


async def test_link_keeps_its_pair_and_search_prefers_the_exact_one(
    node: FakeNode, open_page: OpenPage
) -> None:
    page = await open_page(node.url)
    await expect(page).to_have_url(node.url + "?pair=ETH-USD")
    node.pairs = ["AAVE-USD", "CBETH-USD", "ETH-USD"]
    node.emit("network", {})
    await expect(page.locator(NAMES)).to_have_text(node.pairs)
    await expect(page.locator(SELECTED)).to_have_text("ETH-USD")
    for pair in ("AAVE-USD", "ETH-USD"):
        await page.get_by_label("Search pairs").fill(pair)
        await page.keyboard.press("Enter")
        await expect(page.locator(SELECTED)).to_have_text(pair)
