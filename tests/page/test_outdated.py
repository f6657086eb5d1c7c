"""Tests that the page does not look current when it cannot reach its node or load its scripts."""

from __future__ import annotations

import asyncio

import pytest
from playwright.async_api import Route, expect

from page.checks import expect_text
from page.chromium import TIMEOUT_MS, OpenPage
from support.api.fake_bootstrap import FakeBootstrap
from support.api.fake_node import FakeNode

pytestmark = [pytest.mark.slow, pytest.mark.asyncio(loop_scope="session")]

PHONE = {"width": 360, "height": 740}
SET_HIDDEN = """(value) => {
  Object.defineProperty(document, "hidden", { value, configurable: true });
  document.dispatchEvent(new Event("visibilitychange"));
}"""


async def test_every_panel_is_out_of_date_while_the_node_is_down(
    node: FakeNode, open_page: OpenPage, expected_errors: list[str]
) -> None:
    expected_errors.append("net::ERR_")
    node.add_source_result("kraken", "2935.1", ratio=0.0)
    page = await open_page(node.url, viewport=PHONE)
    await expect_text(page, "#newest-verdict", "Verified")
    await expect(page.locator("[data-verify]")).to_have_count(12)
    await expect(page.locator("#sources")).to_be_visible()
    address = node.address
    await node.stop()
    await expect_text(page, "#newest-verdict", "Out of date: the signatures are valid")
    await expect(page.locator("[data-good=true]:visible")).to_have_count(0)
    await expect(page).to_have_title("ETH-USD · gossip-price")
    for claim in ("4 of 4 alive", "No connectivity problems"):
        await expect(page.get_by_text(claim)).to_be_hidden()
    labels = page.get_by_text("Out of date: last update at 17:2").filter(visible=True)
    await expect(labels).to_have_count(await page.locator("main .card:visible").count())
    await page.locator("[data-verify]").last.scroll_into_view_if_needed()
    await expect(labels.last).to_be_in_viewport()

    await node.start(address)
    await page.evaluate("dispatchEvent(new Event('online'))")
    await expect_text(page, "#newest-verdict", "Verified")
    await expect(labels).to_have_count(0)
    await expect(page.get_by_text("4 of 4 alive")).to_be_visible()


async def test_polls_every_panel_if_only_the_event_stream_is_refused(
    node: FakeNode, open_page: OpenPage, expected_errors: list[str]
) -> None:
    expected_errors.append("503")
    page = await open_page("about:blank")
    await page.clock.install()
    await page.route("**/events?*", lambda route: route.fulfill(status=503))
    await page.goto(node.url)
    await expect_text(page, "#link", "Disconnected")
    await expect_text(page, "#pairs", "ETH-USD2,9")
    await page.clock.fast_forward(10_000)
    await expect(page.locator("[data-verify]")).to_have_count(12)
    await expect_text(page, "#newest-verdict", "Verified")
    await expect(page.locator(".outdated-label:visible")).to_have_count(0)


async def test_proxy_that_answers_for_a_stopped_node_is_no_connection(
    bootstrap: FakeBootstrap, open_page: OpenPage, expected_errors: list[str]
) -> None:
    expected_errors.append("502")
    page = await open_page("about:blank")
    await page.clock.install()
    await page.goto(bootstrap.url)
    await expect_text(page, "#link", "Live")
    await page.route("**/api/**", lambda route: route.fulfill(status=502, body="Bad Gateway"))
    await page.clock.fast_forward(10_000)
    await expect_text(page, "#link", "Disconnected")
    await expect(page.get_by_text("Out of date").filter(visible=True)).to_have_count(1)


async def test_says_so_if_a_script_fails_to_load(
    node: FakeNode, open_page: OpenPage, expected_errors: list[str]
) -> None:
    expected_errors.append("net::ERR_FAILED")
    page = await open_page("about:blank")
    await page.route("**/model.js", lambda route: route.abort())
    await page.goto(node.url)
    await page.evaluate("document.getAnimations().forEach((delay) => delay.finish())")
    notice = page.get_by_text("scripts have not loaded")
    await expect(notice).to_be_visible()
    await expect(page.get_by_text("Connecting")).to_have_count(0)
    await page.unroute("**/model.js")
    await page.reload()
    await expect_text(page, "#link", "Live")
    await expect(notice).to_have_count(0)


async def test_hidden_tab_is_out_of_date_until_the_node_responds(
    node: FakeNode, open_page: OpenPage
) -> None:
    node.silence(3)
    page = await open_page(node.url)
    await expect_text(page, "#newest-verdict", "Verified")
    await page.evaluate(SET_HIDDEN, True)
    await expect(page).to_have_title("ETH-USD · gossip-price")
    released = asyncio.Event()

    async def hold(route: Route) -> None:
        await released.wait()
        await route.continue_()

    await page.route("**/api/v1/network", hold)
    await page.evaluate(SET_HIDDEN, False)
    assert "Out of date" in await page.locator("#newest-verdict").inner_text()
    assert await page.locator("#link").inner_text() == "Connecting…"
    assert await page.locator("#notices > *").count() == 0
    released.set()
    await expect_text(page, "#link", "Live")
    await expect_text(page, "#notices", "is silent")
    await page.unroute_all(behavior="ignoreErrors")


async def test_table_advances_if_the_event_stream_stays_silent(
    node: FakeNode, open_page: OpenPage
) -> None:
    page = await open_page("about:blank")
    await page.clock.install()
    await page.goto(node.url)
    await expect_text(page, "#link", "Live")
    await expect(page.locator("[data-verify]")).to_have_count(12)
    newest = page.locator("#prices td.when").first
    before = await newest.text_content()

    node.add_price(node.round_index)
    async with asyncio.timeout(TIMEOUT_MS / 1000):
        while await newest.text_content() == before:
            async with page.expect_request_finished(lambda one: "/prices/latest" in one.url):
                await page.clock.fast_forward(10_000)
