"""Fixtures for dashboard tests: one shared Chromium, and a new context and fake node per test.

An unexpected console error or warning fails the test.
"""

from __future__ import annotations

from collections.abc import AsyncIterator

import pytest
import pytest_asyncio
from playwright.async_api import Browser

from page.chromium import OpenPage, launch_chromium, open_pages
from support.api.fake_bootstrap import FakeBootstrap
from support.api.fake_node import FakeNode


@pytest_asyncio.fixture(scope="session", loop_scope="session")
async def browser() -> AsyncIterator[Browser]:
    async with launch_chromium() as browser:
        yield browser


@pytest_asyncio.fixture(loop_scope="session")
async def node(request: pytest.FixtureRequest) -> AsyncIterator[FakeNode]:
    """A running fake node. Indirect parameters are passed to its constructor."""
    node = await FakeNode(**getattr(request, "param", {})).start()
    yield node
    await node.stop()


@pytest_asyncio.fixture(loop_scope="session")
async def bootstrap() -> AsyncIterator[FakeBootstrap]:
    bootstrap = await FakeBootstrap().start()
    yield bootstrap
    await bootstrap.stop()


@pytest.fixture
def console_errors() -> list[str]:
    """The errors and warnings that the test's pages have logged."""
    return []


@pytest.fixture
def expected_errors() -> list[str]:
    """Substrings of console errors that the test causes on purpose and that must not fail it."""
    return []


@pytest_asyncio.fixture(loop_scope="session")
async def open_page(
    browser: Browser,
    console_errors: list[str],
    expected_errors: list[str],
    request: pytest.FixtureRequest,
) -> AsyncIterator[OpenPage]:
    """Open a URL in a new browser context, and check for console errors after the test.

    If the test has a fake node, the browser's clock is set to the node's.
    """

    def now_ms() -> float:
        node: FakeNode = request.getfixturevalue("node")
        return node.now_ms()

    clock = now_ms if "node" in request.fixturenames else None
    async with open_pages(browser, console_errors, clock) as open_page:
        yield open_page
    assert [
        text
        for text in console_errors
        if not any(substring in text for substring in expected_errors)
    ] == []
