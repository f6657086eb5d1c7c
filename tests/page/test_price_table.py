"""Tests the table of settled prices and the trusted hash."""

from __future__ import annotations

import pytest
from playwright.async_api import Page, expect

from page.checks import expect_no_overflow, expect_text
from page.chromium import OpenPage
from support.api.fake_node import INTERVAL_S, FakeNode

pytestmark = [pytest.mark.slow, pytest.mark.asyncio(loop_scope="session")]

ROUNDS = "#prices td.when"


async def settle_more(node: FakeNode, page: Page, count: int) -> None:
    """Add settled prices, and wait until the chart shows that the page has received them."""
    for later in range(count):
        node.add_price(node.round_index + later)
    node.advance(count * INTERVAL_S)
    async with page.expect_request(lambda one: "/candles" in one.url):
        node.emit("gap", {})


async def test_open_proof_stays_until_the_table_is_resumed(
    node: FakeNode, open_page: OpenPage
) -> None:
    page = await open_page(node.url)
    await expect_text(page, "#chart-summary", "Last")
    await page.locator("[data-verify]").nth(11).click()
    await expect_text(page, ".proof", "Proven")
    before = await page.locator(ROUNDS).all_text_contents()
    await settle_more(node, page, 13)
    assert await page.locator(ROUNDS).all_text_contents() == before
    await expect(page.locator(".proof")).to_be_in_viewport()

    await page.get_by_role("button", name="Resume updates").click()
    await expect(page.locator(ROUNDS).first).to_have_text("17:23:00")
    await expect(page.locator(".proof")).to_have_count(0)
    await expect(page.locator("#verify-all")).to_be_focused()


async def test_summary_describes_only_the_rows_below_it(
    node: FakeNode, open_page: OpenPage
) -> None:
    page = await open_page(node.url)
    await expect_text(page, "#chart-summary", "Last")
    await expect(page.locator("[data-verify]")).to_have_count(12)
    await page.locator("#verify-all").click()
    await expect_text(page, "#verify-summary", "All 12 prices are proven")
    await settle_more(node, page, 1)
    assert await page.locator("[data-verify]").all_text_contents() == ["Proven"] * 12

    node.prices[1]["price"] += "1"
    node.emit("gap", {})
    await expect_text(page, "#verify-summary", "1 of 12 prices is NOT PROVEN")
    await page.get_by_role("button", name="Show older prices").click()
    await expect(page.locator("#verify-summary")).to_have_text("Checked 12 of 36 prices.")
    await page.get_by_role("button", name="Resume updates").click()
    await expect(page.locator("#verify-summary")).to_be_empty()


async def test_one_row_stands_for_each_period_without_a_price(
    node: FakeNode, open_page: OpenPage, expected_errors: list[str]
) -> None:
    expected_errors.append("404")
    complete = node.prices
    node.prices = [complete[0], complete[2], *complete[20:]]
    page = await open_page(node.url)
    gaps = page.locator(".gap-row")
    await expect(gaps).to_have_text(
        [
            "17:19:00This node has no price from this round until 17:19:15.",
            "17:14:30This node has no price from this round until 17:18:45.",
        ]
    )
    await expect_no_overflow(page)
    await gaps.last.get_by_role("link").click()
    await expect_text(page, "#evidence-title", "ETH-USD at 17:14:30 UTC")
    await page.keyboard.press("Escape")

    # The node catches up with more prices than fit on a page.
    node.prices = complete
    node.emit("gap", {})
    await expect(gaps).to_have_count(0)
    await page.get_by_role("button", name="Show older prices").click()
    await expect(page.locator("[data-verify]")).to_have_count(36)
    await expect(gaps).to_have_count(0)

    # Each case has the round, interval and epoch start of the older and then the newer price.
    found = await page.evaluate(
        """async (cases) => {
      const { findRoundBetween } = await import("./page/model.js");
      const make = ([round, interval, start]) =>
        ({ report: { round }, document: { interval, start } });
      return cases.map((prices) => findRoundBetween({}, ...prices.map(make)));
    }""",
        [
            [[600, 600, 0], [1200, 5, 1200]],
            [[600, 600, 0], [710, 5, 700]],
            [[595, 5, 0], [600, 600, 600]],
            [[590, 5, 0], [600, 600, 600]],
        ],
    )
    assert found == [None, 700, None, 595]


async def test_trusted_hash_applies_to_every_tab(node: FakeNode, open_page: OpenPage) -> None:
    page = await open_page(node.url)
    await page.locator("#trusted").fill("0x" + "ab" * 32)
    await page.reload()
    await expect_text(page, "#newest-verdict", "Refused (epoch_untrusted)")
    await page.goto("about:blank")
    await page.go_back()
    await expect_text(page, "#newest-verdict", "Refused (epoch_untrusted)")
    other = await page.context.new_page()
    await other.goto(node.url)
    await expect_text(other, "#newest-verdict", "Refused (epoch_untrusted)")
    await expect_text(other, "#newest-verdict", "This browser has a trusted hash")
    await page.locator("#trusted").clear()
    await expect_text(other, "#newest-verdict", "Verified")
    await page.reload()
    await expect_text(page, "#newest-verdict", "Verified")


async def test_refusal_does_not_make_an_earlier_price_stale(
    node: FakeNode, open_page: OpenPage
) -> None:
    page = await open_page(node.url)
    await expect_text(page, "#newest-verdict", "Verified")
    await page.locator("#trusted").fill("0x" + "ab" * 32)
    node.overdue_age_s = 10
    node.simulated = True
    async with page.expect_request_finished(lambda one: "/pairs" in one.url):
        node.emit("gap", {})
        node.emit("settled", {})
    await expect_text(page, "#notices", "Simulated prices.")
    await expect_text(page, "#newest-verdict", "Refused (epoch_untrusted)")
    await expect(page.locator("#notices strong")).to_have_text(["Simulated prices."])


async def test_failing_list_shows_an_error_until_it_loads(
    node: FakeNode, open_page: OpenPage, expected_errors: list[str]
) -> None:
    expected_errors.append("502")
    page = await open_page("about:blank")
    await page.clock.install(time=node.now_ms() / 1000)
    await page.route("**/prices?*", lambda route: route.fulfill(status=502, body="Bad Gateway"))
    await page.goto(node.url)
    labels = page.locator(".outdated-label:visible")
    await expect(labels).to_contain_text(["HTTP 502"])
    await page.unroute("**/prices?*")
    await page.clock.fast_forward(10_000)
    await expect(page.locator("[data-verify]")).to_have_count(12)
    await expect(labels).to_have_count(0)


async def test_source_outage_shows_in_every_panel_while_it_lasts(
    node: FakeNode, open_page: OpenPage, expected_errors: list[str]
) -> None:
    expected_errors.append("404")
    node.proven.clear()
    del node.rounds[:2]
    record = node.begin_round(node.round_index)
    record["observed"] = [{"member": member, "price": None} for member in node.addresses]
    node.add_source_result("kraken", reason="http_5xx", detail="status 500")
    node.overdue_age_s = 40
    node.stopped[node.pair] = 90
    page = await open_page(node.url)
    await expect_text(page, "#now-stage", "No ETH-USD price: no member observed one")
    await expect_text(page, "#now-cause", "kraken: status 500")
    await expect(page.locator("#now-chips .unpriced")).to_have_count(4)
    await expect(page.locator("#pairs [data-stale]")).to_have_count(1)
    await expect(page.locator("#notices strong")).to_have_text(["Price overdue."])
    row = page.locator("#prices tbody tr").first
    await expect(row).to_contain_text("No price since 17:19:30 UTC.")
    await expect_no_overflow(page)
    await row.get_by_role("link").click()
    await expect_text(page, "#evidence-title", "ETH-USD at 17:19:30 UTC")
    await expect_text(page, "#round-proof", "no settled ETH-USD price of this round")
