"""Drives the Chromium that scripts/check-browser finds, through Playwright."""

from __future__ import annotations

import os
import subprocess
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any, Final

from playwright.async_api import Browser, ConsoleMessage, Page, async_playwright

CHECK_BROWSER: Final = Path(__file__).parents[2] / "scripts" / "check-browser"
#: Generous, because a loaded host is slow and a broken page fails at any timeout.
TIMEOUT_MS: Final = 60_000
#: Chromium aborts all requests when a network interface is added or removed, for example by an
#: unrelated container. A page load that fails with this error is retried.
INTERRUPTED: Final = "net::ERR_NETWORK_CHANGED"

OpenPage = Callable[..., Awaitable[Page]]


def find_chromium() -> str:
    """Return the browser's path. Raises FileNotFoundError."""
    found = subprocess.run([CHECK_BROWSER, "--find"], capture_output=True, text=True, check=False)
    if found.returncode:
        raise FileNotFoundError("no usable Chromium: run scripts/check-browser to install one")
    return found.stdout.strip()


@asynccontextmanager
async def launch_chromium() -> AsyncIterator[Browser]:
    """Launch headless Chromium. Raises FileNotFoundError if it is not installed."""
    path = find_chromium()
    # Chromium's sandbox does not work as root. The browser opens only this project's pages.
    options = ["--no-sandbox"] if os.geteuid() == 0 else []
    async with async_playwright() as driver:
        browser = await driver.chromium.launch(executable_path=path, args=options)
        try:
            yield browser
        finally:
            await browser.close()


def make_clock_script(now_ms: float) -> str:
    """Return a script that sets a page's wall clock. Its timers keep running in real time."""
    return f"""{{
      const now = Date.now;
      globalThis.clockOffsetMs = {round(now_ms - 1000 * time.time())};
      Date.now = () => now() + clockOffsetMs;
    }}"""


def _is_missing_price(message: ConsoleMessage) -> bool:
    """Return whether Chromium logged the API's regular response for a pair without a price."""
    return "status of 404" in message.text and "/prices/latest?" in message.location["url"]


@asynccontextmanager
async def open_pages(
    browser: Browser, console_errors: list[str], now_ms: Callable[[], float] | None = None
) -> AsyncIterator[OpenPage]:
    """Yield a function that opens a URL in a new browser context with Playwright's options.

    Console errors, console warnings and uncaught exceptions are appended to `console_errors`.
    `now_ms` sets the pages' clock, which is otherwise the host's.
    """
    contexts = []
    interrupted = []

    def on_console(message: ConsoleMessage) -> None:
        if INTERRUPTED in message.text:
            interrupted.append(message.text)
        elif message.type in ("error", "warning") and not _is_missing_price(message):
            console_errors.append(f"{message.type}: {message.text}")

    async def open_url(url: str, **options: Any) -> Page:
        context = await browser.new_context(
            **{"viewport": {"width": 1200, "height": 900}, "reduced_motion": "reduce"} | options
        )
        contexts.append(context)
        context.set_default_timeout(TIMEOUT_MS)
        if now_ms is not None:
            await context.add_init_script(make_clock_script(now_ms()))
        page = await context.new_page()
        page.on("console", on_console)
        page.on("pageerror", lambda error: console_errors.append(f"uncaught: {error}"))
        await page.goto(url)
        while interrupted:
            interrupted.clear()
            await page.reload()
        return page

    try:
        yield open_url
    finally:
        for context in contexts:
            await context.close()
