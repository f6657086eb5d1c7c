"""Tests how the dashboard identifies members."""

from __future__ import annotations

import re

import pytest
from playwright.async_api import expect

from page.checks import MARKUP, WIDTHS, expect_no_overflow, expect_text
from page.chromium import OpenPage
from support.api.fake_node import FakeNode

pytestmark = [pytest.mark.slow, pytest.mark.asyncio(loop_scope="session")]

PLACES = ("#price-signers", "#now-chips", "#members", "#matrix", ".proof .signed", "#about")
ARABIC = "شركة الأسعار"


async def test_every_place_follows_a_name_without_a_reload(
    node: FakeNode, open_page: OpenPage
) -> None:
    page = await open_page(node.url, viewport={"width": 360, "height": 740})
    await page.locator("[data-verify]").first.click()
    await expect_text(page, "#about", "Served by member 0 (0x44a0…4a14)")
    for name in ("Globex", MARKUP):
        node.names[0] = name
        node.emit("network", {})
        for place in PLACES:
            await expect(page.locator(place).get_by_text(name)).to_be_visible()
            await expect(page.locator(place).get_by_text("0x44a0")).to_be_visible()
    await expect(page.locator("#injected")).to_have_count(0)
    await expect_text(page, ".proof", "Only the addresses are proven.")

    node.names.clear()
    node.emit("network", {})
    await expect(page.get_by_text(MARKUP)).to_have_count(0)
    await expect_text(page, "#price-signers", "Member 0 0x44a0…4a14")
    await expect_text(page, "#now-chips", "Member 0 0x44a0…4a14")


@pytest.mark.parametrize("node", [{"members": 4}, {"members": 25}], indirect=True, ids=str)
async def test_long_and_right_to_left_names_keep_the_layout(
    node: FakeNode, open_page: OpenPage
) -> None:
    node.names = {0: "W" * 63, 1: "価" * 63, 2: ARABIC}
    node.silence(2)
    node.silence(3)
    page = await open_page(node.url)
    await page.locator("[data-verify]").first.click()
    await expect_text(page, ".proof", ARABIC)
    await expect_text(page, "#matrix-verdict", f"\u2068{ARABIC}\u2069 (0x")
    await expect_text(page, "#matrix-verdict", ") and member 3 (0x")
    await expect_no_overflow(page, WIDTHS)


async def test_epoch_change_names_the_members(node: FakeNode, open_page: OpenPage) -> None:
    node.network_file = dict.fromkeys(("problem", "missedFrom", "superseded")) | {
        "summary": "epoch 2 starts in 4m: adopted by 0",
        "namedSummary": f"epoch 2 starts in 4m: adopted by {MARKUP}",
        "awaitsDatabase": False,
    }
    page = await open_page(node.url)
    await expect_text(page, "#notices", f"Epoch 2 starts in 4m: adopted by {MARKUP}.")


@pytest.mark.parametrize("node", [{"members": 1}], indirect=True)
async def test_sole_member_is_singular(node: FakeNode, open_page: OpenPage) -> None:
    del node.prices[1:]
    node.observe(node.begin_round(node.round_index), 0)
    page = await open_page(node.url)
    await page.locator("[data-verify]").click()
    await expect_text(page, ".proof", "Proven")
    await expect_text(page, "#price-signers", "Signed by")
    await expect_text(page, "#now-stage", "received")
    plural = re.compile(r"\b1 (distinct )?(member|price|signature|observation)s")
    await expect(page.locator("main")).not_to_contain_text(plural)
    await page.locator("#verify-all").click()
    await expect_text(page, "#verify-summary", "The price is proven")
    await expect(page.locator("main")).not_to_contain_text(plural)
