"""Assertions and inputs that the dashboard tests share."""

from __future__ import annotations

import pytest
from playwright.async_api import Page, expect

from page.chromium import TIMEOUT_MS

expect.set_options(timeout=TIMEOUT_MS)

MARKUP = '<img id="injected" src="x" onerror="alert(1)">'
#: The narrowest viewport of each layout, and two common ones.
WIDTHS = (320, 360, 621, 801, 861, 981, 1080, 1366)
MANY_PAIRS = pytest.mark.parametrize("node", [{"pairs": 200}], indirect=True, ids=["200 pairs"])
#: Lists elements that extend past their card's content box, except in scrollable areas.
OVERFLOWING = """() => {
  const end = (card) =>
    card.getBoundingClientRect().right - parseFloat(getComputedStyle(card).paddingRight);
  return [...document.querySelectorAll(".card *:not(.scroll *, .chart, .chart *)")]
    .filter((one) => one.getClientRects().length > 0 && !one.closest(".hidden, thead"))
    .filter((one) => one.getBoundingClientRect().right > end(one.closest(".card")) + 0.5)
    .map((one) => one.outerHTML.slice(0, 120));
}"""
#: Returns as soon as an element has a text, or after a second. Playwright's assertions retry only
#: every 500 ms after the first few attempts, so they oversleep most updates.
_WAIT_FOR_TEXT = """([selector, text]) => new Promise((resolve) => {
  const squeeze = (one) => one.replace(/\\s+/g, " ");
  const finish = () => resolve(observer.disconnect());
  const read = () => document.querySelector(selector)?.textContent ?? "";
  const check = () => squeeze(read()).includes(squeeze(text)) && finish();
  const observer = new MutationObserver(check);
  observer.observe(document, { subtree: true, childList: true, characterData: true });
  setTimeout(finish, 1000);
  check();
})"""


async def expect_no_overflow(page: Page, widths: tuple[int, ...] = (360, 1280)) -> None:
    for width in widths:
        await page.set_viewport_size({"width": width, "height": 740})
        overflowing = await page.evaluate(OVERFLOWING)
        assert overflowing == [], (width, overflowing)
        measured = await page.evaluate("[document.documentElement.scrollWidth, innerWidth]")
        assert measured == [width, width], measured


async def expect_text(page: Page, selector: str, text: str) -> None:
    if ">>" not in selector:
        await page.evaluate(_WAIT_FOR_TEXT, [selector, text])
    await expect(page.locator(selector)).to_contain_text(text)
