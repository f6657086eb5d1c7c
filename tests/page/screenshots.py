"""Takes the dashboard screenshots for the documentation (`make screenshots`).

The fake node starts at a fixed time, so runs differ only in the elapsed times that they show.
"""

from __future__ import annotations

import asyncio
import io
import sys
from collections.abc import Awaitable, Callable, Mapping
from pathlib import Path
from types import MappingProxyType
from typing import Any, NamedTuple

sys.path[:0] = [str(Path(__file__).parents[1]), str(Path(__file__).parents[2] / "node")]

from PIL import Image
from playwright.async_api import Browser, Page, expect

from gossip_price import __version__
from page.chromium import TIMEOUT_MS, launch_chromium, make_clock_script
from support.api.fake_node import INTERVAL_S, INTO_ROUND_MS, UNSETTLED, FakeNode, format_ms

WIDE = {"width": 1200, "height": 900}
NARROW = {"width": 360, "height": 900}
#: Returns the page's height down to the middle of the gap below an element.
HEIGHT_THROUGH = "(element) => Math.round(element.getBoundingClientRect().bottom) + 8"


async def begin_round(node: FakeNode, page: Page) -> None:
    """Advance a new round until two of four members have signed."""
    record = node.begin_round(node.round_index)
    for member in range(4):
        node.observe(record, member)
    node.propose(record, 1)
    node.sign(record, 2)
    await expect(page.locator("#now-stage")).to_contain_text("2 of 4 signed")


async def reach_quorum(node: FakeNode, page: Page) -> None:
    """Advance a round to its quorum, which makes its price the latest."""
    await begin_round(node, page)
    node.sign(node.rounds[0], 0)
    await expect(page.locator("#now-stage")).to_contain_text("Quorum")
    await expect(page.locator("#price-facts")).to_contain_text("17:20:00")


async def silence_member(node: FakeNode, page: Page) -> None:
    """Make member 3 silent and start a round without it."""
    gone = node.addresses[3]
    for missed in node.rounds[:UNSETTLED]:
        missed["observed"] = [
            observation for observation in missed["observed"] if observation["member"] != gone
        ]
        for report in missed["reports"]:
            report["signers"].remove(gone)
    for price in node.proven:
        price["observed"] = [one for one in price["observed"] if one["member"] != gone]
        price["signatures"] = [one for one in price["signatures"] if one["signer"] != gone]
    node.silence(3, UNSETTLED * 1000 * INTERVAL_S + INTO_ROUND_MS)
    await page.reload()
    await expect(page.locator("[data-verify]")).to_have_count(12)
    record = node.begin_round(node.round_index)
    for member in range(3):
        node.observe(record, member)
    node.propose(record, 0)
    node.sign(record, 2)
    await expect(page.locator("#matrix-verdict")).to_contain_text("is silent")


async def stop_pair(node: FakeNode, page: Page) -> None:
    """Stop a member and a pair that is not selected, with long names and extreme prices."""
    node.names = {index: f"prices-production-europe-west-node-{index}" for index in range(3)}
    node.names[3] = "Globex Market Data Services International"
    node.history.prices |= {"BTC-USD": 100_000, "SHIB-USD": 0.000000001}
    node.stopped["SOL-USD"] = 360
    node.overdue_age_s = 300
    node.history.quotes["SOL-USD"] = {"time": format_ms(node.now_ms() - 360_000)}
    await silence_member(node, page)


async def verify_all(node: FakeNode, page: Page) -> None:
    """Verify all prices, one of which has been tampered with."""
    await page.get_by_role("button", name="Verify all shown").click()
    await expect(page.locator("#verify-summary")).to_contain_text("NOT PROVEN")
    await page.locator("[data-verify]").first.click()
    await expect(page.locator(".proof")).to_have_count(2)


class Screenshot(NamedTuple):
    """A screenshot's name, setup steps, theme, viewport, element, network and URL query."""

    name: str
    prepare: Callable[[FakeNode, Page], Awaitable[None]]
    theme: str = "light"
    size: dict[str, int] = WIDE
    selector: str | None = None
    deviations: Mapping[int, float] = MappingProxyType({})
    pairs: int = 1
    query: str = ""
    #: The lowest element in a screenshot of the page.
    last: str = "#network"


SCREENSHOTS = (
    Screenshot("light", begin_round, pairs=200, query="?range=1d", last="#lead"),
    Screenshot("dark", reach_quorum, theme="dark", deviations={3: 0.05}),
    Screenshot("narrow", reach_quorum, size=NARROW, pairs=200, query="?range=1y", last="#headline"),
    Screenshot("node-down", silence_member),
    Screenshot("faults", stop_pair, size={"width": 1366, "height": 900}, pairs=50, last="#lead"),
    Screenshot("faults-narrow", stop_pair, size=NARROW, pairs=50, last="#headline"),
    Screenshot("proof", verify_all, selector=".proofs"),
)


async def capture(browser: Browser, shot: Screenshot, directory: Path) -> None:
    """Take one screenshot and save it in `directory`."""
    node = FakeNode(deviations=shot.deviations, pairs=shot.pairs)
    node.simulated = True
    node.names = dict(enumerate(("Acme", "Globex", "Initech", "Umbrella")))
    node.versions = [__version__] * len(node.versions)
    node.prices[2]["price"] += "1"
    node.add_source_result("coinbase", "2934.31", ratio=0.0, latencyMs=84)
    node.add_source_result("kraken", "2934.6", ratio=0.0001, latencyMs=102)
    node.add_source_result("binance", "2933.87", ratio=-0.0002, market="ETH-USDT", latencyMs=61)
    blocked = "status 451: 'Service unavailable from a restricted location'"
    since = "2027-01-16T09:12:00.000Z"
    node.add_source_result("bybit", reason="http_4xx", detail=blocked, failingSince=since)
    node.history.quotes[node.pair] = {"sources": 3}
    await node.start()
    options: dict[str, Any] = {"viewport": shot.size, "color_scheme": shot.theme}
    context = await browser.new_context(reduced_motion="reduce", **options)
    await context.add_init_script(make_clock_script(node.now_ms()))
    page = await context.new_page()
    await page.goto(node.url + shot.query)
    await expect(page.locator("[data-verify]")).to_have_count(12)
    await shot.prepare(node, page)
    await expect(page.locator("#newest-verdict")).to_contain_text("Verified")
    await expect(page.locator("#chart canvas")).to_be_visible()
    await page.evaluate("scrollTo(0, 0), document.fonts.ready")
    height = await page.locator(shot.last).evaluate(HEIGHT_THROUGH)
    await page.set_viewport_size({"width": shot.size["width"], "height": height})
    target = page if shot.selector is None else page.locator(shot.selector)
    path = directory / f"live-page-{shot.name}.png"
    save_small(await target.screenshot(), path)
    print(f"{path}: {path.stat().st_size // 1000} kB")
    await context.close()
    await node.stop()


def save_small(png: bytes, path: Path) -> None:
    """Save a PNG with a 256-colour palette, which reduces it to about a third of its size."""
    with Image.open(io.BytesIO(png)) as image:
        quantized = image.convert("RGB").quantize(256, dither=Image.Dither.NONE)
        quantized.save(path, optimize=True)


async def main(directory: Path) -> None:
    """Take all screenshots."""
    expect.set_options(timeout=TIMEOUT_MS)
    async with launch_chromium() as browser:
        for shot in SCREENSHOTS:
            await capture(browser, shot, directory)


if __name__ == "__main__":
    asyncio.run(main(Path(sys.argv[1])))
