"""Tests the API reference at `/docs` in a browser."""

from __future__ import annotations

import re
from collections.abc import AsyncIterator

import pytest
import pytest_asyncio
from playwright.async_api import expect
from starlette.routing import Mount

from gossip_price.api import AppServer, make_app, make_docs_routes, make_page_routes
from page.chromium import OpenPage

pytestmark = [pytest.mark.slow, pytest.mark.asyncio(loop_scope="session")]

#: The dashboard's backgrounds.
GROUNDS = {"light": "rgb(245, 244, 240)", "dark": "rgb(17, 19, 22)"}
#: Lists the elements that extend past the viewport, even inside an area that scrolls.
CUT_OFF = """() => [...document.querySelectorAll("body *")]
  .filter((one) => one.getBoundingClientRect().right > innerWidth)
  .map((one) => one.outerHTML.slice(0, 120))"""


@pytest_asyncio.fixture(loop_scope="session")
async def url() -> AsyncIterator[str]:
    """The page's URL behind a proxy's path prefix."""
    mount = Mount("/oracle", routes=[*make_docs_routes(), *make_page_routes()])
    server = AppServer("127.0.0.1:0", make_app([mount]))
    await server.start()
    yield f"{server.url}/oracle/docs"
    await server.aclose()


async def test_nothing_is_cut_off(url: str, open_page: OpenPage) -> None:
    page = await open_page(url)
    for width in (320, 360, 768, 1280):
        await page.set_viewport_size({"width": width, "height": 740})
        assert await page.evaluate(CUT_OFF) == [], width
        assert await page.evaluate("document.documentElement.scrollWidth") == width


@pytest.mark.parametrize(("system", "saved"), [("light", "dark"), ("dark", "light")])
async def test_theme_follows_the_system_unless_the_dashboard_saved_another(
    url: str, open_page: OpenPage, system: str, saved: str
) -> None:
    page = await open_page(url, color_scheme=system)
    body = page.locator("body")
    await expect(body).to_have_css("background-color", GROUNDS[system])
    await page.evaluate("(theme) => localStorage.setItem('theme', theme)", saved)
    await page.reload()
    await expect(body).to_have_css("background-color", GROUNDS[saved])
    await page.get_by_role("button", name=f"Theme: {saved}").click()
    await expect(body).to_have_css("background-color", GROUNDS[system])


async def test_reference_cites_no_file_of_the_repository(url: str, open_page: OpenPage) -> None:
    page = await open_page(url)
    openapi = await page.request.get(url.removesuffix("docs") + "openapi.json")
    for text in (await page.inner_text("body"), await openapi.text()):
        assert re.findall(r"[\w/-]+\.(?:md|py|sol)\b", text) == []
