"""Tests the download of the chart's data."""

from __future__ import annotations

import asyncio
import csv
import io
import re
from datetime import datetime

import pytest
from playwright.async_api import Page, expect
from starlette.responses import JSONResponse
from starlette.routing import Mount

from gossip_price.api import AppServer, make_app
from gossip_price.api.dashboard import make_page_routes
from page.checks import MANY_PAIRS, expect_text
from page.chromium import OpenPage
from support.api.fake_history import DAY_S
from support.api.fake_node import FakeNode

pytestmark = [pytest.mark.slow, pytest.mark.asyncio(loop_scope="session")]

#: Clicks twice within a frame, so the page has not yet disabled the button.
SELECT_AND_DOWNLOAD = """() => {
  document.querySelector("[data-pair='BTC-USD'] a").click();
  document.querySelector("#download").click();
}"""


async def download(page: Page) -> tuple[str, list[dict[str, str]]]:
    """Return the file's name and rows."""
    async with page.expect_download() as started:
        await page.get_by_role("button", name="Download CSV").click()
    file = await started.value
    path = await file.path()
    return file.suggested_filename, list(csv.DictReader(io.StringIO(path.read_text())))


async def test_saves_the_exact_candles_in_utc_behind_a_path_prefix(
    node: FakeNode, open_page: OpenPage
) -> None:
    mount = Mount("/oracle/eu", routes=[*make_page_routes(), *node.make_routes()])
    proxy = AppServer("127.0.0.1:0", make_app([mount]))
    await proxy.start()
    try:
        page = await open_page(
            f"{proxy.url}/oracle/eu/?range=1w", timezone_id="Europe/Berlin", locale="de-DE"
        )
        name, rows = await download(page)
        await expect_text(page, "#download-note", "gossip-price export")
        await page.close()
    finally:
        await proxy.aclose()
    assert re.fullmatch(r"ETH-USD-last-week-20270116T17\d{4}Z\.csv", name)
    from_s = int(datetime.fromisoformat("2027-01-09T17:00:00Z").timestamp())
    candles = node.history.describe_candles(node.pair, "1h", from_s)["candles"]
    assert rows == [candle | {"pair": "ETH-USD", "count": "240"} for candle in candles]


@MANY_PAIRS
async def test_saves_nothing_until_the_selection_has_prices(
    node: FakeNode, open_page: OpenPage
) -> None:
    release = node.history.delays["BTC-USD", "1m"] = asyncio.Event()
    page = await open_page(node.url)
    saved: list[str] = []
    page.on("download", lambda file: saved.append(file.suggested_filename))
    await expect(page.locator("#download")).to_be_enabled()
    await page.evaluate(SELECT_AND_DOWNLOAD)
    await expect(page.locator("#download")).to_be_disabled()
    release.set()
    name, rows = await download(page)
    assert saved == [name]
    assert (rows[-1]["pair"], rows[-1]["close"][:9]) == ("BTC-USD", "104211.38")

    node.history.gaps = [(2 * DAY_S, -1)]
    await page.get_by_role("button", name="last day").click()
    await expect_text(page, "#chart-empty", "No settled prices")
    await expect(page.locator("#download")).to_be_disabled()


async def test_marks_incomplete_data_and_never_saves_a_formula(
    node: FakeNode, open_page: OpenPage
) -> None:
    node.history.complete = False
    body = node.history.describe_candles(node.pair, "1m", node.document.start)
    texts = ["=1+1", "-1", "@A1", '1",\n=2']
    for candle, text in zip(body["candles"], texts, strict=False):
        candle["count"] = text
    node.history.problems["candles"] = JSONResponse(body)
    name, rows = await download(await open_page(node.url))
    assert name.endswith("-incomplete.csv")
    assert [row["count"] for row in rows[:4]] == [f"'{text}" for text in texts]
