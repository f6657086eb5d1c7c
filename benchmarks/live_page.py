"""Measure the dashboard's download size and load time: `make bench-page`.

Chromium loads the dashboard with an empty cache from the fake node that the browser tests use. It
runs once unthrottled and once throttled like a phone: 1.6 Mbit/s, 150 ms of latency and a four
times slower CPU.
"""

from __future__ import annotations

import asyncio
import sys
from pathlib import Path
from statistics import median
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[1]
sys.path[:0] = [str(ROOT / "tests"), str(ROOT / "node")]

from playwright.async_api import Browser, CDPSession, expect

from page.chromium import launch_chromium, make_clock_script
from support.api.fake_node import FakeNode

VISITS = 5
#: Chromium's "slow 4G" profile. Throughput is in bytes per second and latency in milliseconds.
SLOW_NETWORK = {"offline": False, "latency": 150, "downloadThroughput": 200_000}
SLOW_NETWORK |= {"uploadThroughput": 93_750}
SLOW_CPU = {"rate": 4}

READ = """() => ({
  paint: performance.getEntriesByName("first-contentful-paint")[0].startTime,
  files: performance.getEntriesByType("resource").filter((one) => !one.name.includes("/api/")),
})"""


class Visit(NamedTuple):
    """The static files transferred in one page load, and the times to each stage."""

    requests: int
    kilobytes: float
    paint_ms: float
    price_ms: float
    verified_ms: float


async def visit(browser: Browser, node: FakeNode, *, is_slow: bool) -> Visit:
    """Load the dashboard once with an empty cache and return the measurements."""
    context = await browser.new_context(viewport={"width": 1200, "height": 900})
    await context.add_init_script(make_clock_script(node.now_ms()))
    page = await context.new_page()
    session: CDPSession = await context.new_cdp_session(page)
    if is_slow:
        await session.send("Network.enable")
        await session.send("Network.emulateNetworkConditions", SLOW_NETWORK)
        await session.send("Emulation.setCPUThrottlingRate", SLOW_CPU)
    await page.goto(node.url)
    await expect(page.locator("#price data")).to_be_visible(timeout=60_000)
    price_ms = await page.evaluate("performance.now()")
    await page.wait_for_selector("#headline[data-verdict=current]", timeout=60_000)
    verified_ms = await page.evaluate("performance.now()")
    read = await page.evaluate(READ)
    files = read["files"]
    index = await page.evaluate("performance.getEntriesByType('navigation')[0].transferSize")
    kilobytes = (index + sum(one["transferSize"] for one in files)) / 1000
    await context.close()
    return Visit(1 + len(files), kilobytes, read["paint"], price_ms, verified_ms)


async def main() -> None:
    """Print the median of several visits for each profile."""
    node = await FakeNode().start()
    async with launch_chromium() as browser:
        print("|  | requests | kB | first paint | price shown | price verified |")
        print("|---|---|---|---|---|---|")
        for name, is_slow in (("local", False), ("throttled", True)):
            visits = [await visit(browser, node, is_slow=is_slow) for _ in range(VISITS)]
            medians = Visit(*(median(values) for values in zip(*visits, strict=True)))
            print(
                f"| {name} | {medians.requests:.0f} | {medians.kilobytes:.0f} |"
                f" {medians.paint_ms:.0f} ms | {medians.price_ms:.0f} ms |"
                f" {medians.verified_ms:.0f} ms |"
            )
    await node.stop()


if __name__ == "__main__":
    asyncio.run(main())
