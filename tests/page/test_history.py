"""Tests the price history chart. Playwright's clock skips the waits between requests."""

from __future__ import annotations

import asyncio
from datetime import datetime
from itertools import pairwise, product
from urllib.parse import parse_qs, urlsplit

import pytest
import pytest_asyncio
from playwright.async_api import Page, expect

from page.checks import MANY_PAIRS, MARKUP, expect_text
from page.chromium import OpenPage
from support.api.fake_history import DAY_S, STEPS_S, make_problem
from support.api.fake_node import FakeNode

pytestmark = [pytest.mark.slow, pytest.mark.asyncio(loop_scope="session")]

#: Returns whether the price line crosses the plot at each of the given fractions of its width.
HAS_LINE = """(fractions) => {
  const canvas = document.querySelector("#chart canvas");
  const plot = document.querySelector("#chart .u-over");
  const { width, height } = canvas;
  const { data } = canvas.getContext("2d").getImageData(0, 0, width, height);
  return fractions.map((fraction) => {
    const x = Math.round(plot.offsetLeft + fraction * plot.offsetWidth);
    const column = Array.from({ length: plot.offsetHeight }, (_, y) => 4 * (y * width + x));
    return column.some((at) => data[at] < 50 && data[at + 3] > 200);
  });
}"""
#: Draws a new chart and returns the text that it paints. No other drawing can run in between.
DRAW_FLAT_CHART = """async ({ toS, rangeName, ageS, price }) => {
  const directory = document.querySelector("script[type=module]").src;
  const { drawChart } = await import(new URL("chart.js", directory));
  const { RANGES } = await import(new URL("candles.js", directory));
  const { spanS, stepS } = RANGES.get(rangeName);
  const findStart = (timeS) => Math.floor(timeS / stepS) * stepS;
  const startS = findStart(toS - Math.min(ageS, spanS));
  const candles = [{ startS, open: price, close: price, low: price, high: price }];
  const loaded = { candles, isComplete: true, fromS: findStart(toS - spanS), toS };
  drawChart(null);
  drawChart({ ...loaded, runs: [candles], gaps: [], stepS, tip: null });
  const labels = { time: [], price: [] };
  const context = document.querySelector("#chart canvas").getContext("2d");
  context.fillText = (text, x) => {
    const isTime = context.textAlign === "center";
    const isClipped = !isTime && x + context.measureText(text).width > context.canvas.width;
    labels[isTime ? "time" : "price"].push(isClipped ? "clipped" : text);
  };
  await new Promise(queueMicrotask); // uPlot paints in a microtask
  return structuredClone(labels);
}"""
YEAR_S = 365 * DAY_S


async def choose_range(page: Page, name: str) -> None:
    await page.get_by_role("button", name=f"last {name}").press("Enter")


async def test_each_range_loads_candles_and_only_the_listed_proofs(
    node: FakeNode, open_page: OpenPage
) -> None:
    page = await open_page("about:blank")
    urls: list[str] = []
    page.on("request", lambda request: urls.append(request.url))
    await page.goto(node.url)
    for name, days in (("hour", 1 / 24), ("day", 1), ("week", 7), ("month", 30), ("year", 365)):
        await choose_range(page, name)
        await expect(page.locator("[aria-pressed=true]")).to_have_accessible_name(
            f"1{'M' if name == 'month' else name[0]}: last {name}"
        )
        await expect_text(page, "#chart-summary", "Last 2,934.55")
        query = node.history.requests[-1]
        from_s = int(datetime.fromisoformat(query["from"]).timestamp())
        excess_s = node.now_ms() / 1000 - from_s - days * DAY_S
        assert 0 <= excess_s < 2 * STEPS_S[query["resolution"]]
        candles = node.history.describe_candles(node.pair, query["resolution"], from_s)["candles"]
        assert len(candles) <= 500, "the default limit would cut off the start of the range"
        low = min(float(one["low"]) for one in candles)
        low = min(low, float(node.proven[0]["price"]))
        await expect_text(page, "#chart-summary", f"Low {low:,.2f}")
        await expect(page.locator("#chart-coverage")).to_be_empty()
    await expect(page.locator("[data-verify]")).to_have_count(12)
    proofs = [parse_qs(urlsplit(url).query)["limit"] for url in urls if "/v1/prices?" in url]
    assert proofs == [["12"]]


async def test_shows_gaps_and_incomplete_history(node: FakeNode, open_page: OpenPage) -> None:
    node.history.gaps = [(DAY_S, 3000), (1800, 1200)]
    page = await open_page(node.url)
    await expect(page.locator("#chart-coverage")).to_have_text(
        "No prices before 16:30 UTC. 1 gap (10 min)."
    )
    plot = page.locator("#chart .u-over")
    await plot.hover()
    await expect(page.locator("#readout")).to_have_text("No prices at this time")
    assert await page.evaluate(HAS_LINE, [0.2, 0.5, 0.8]) == [True, False, True]
    await plot.hover(position={"x": 900, "y": 50})
    await expect_text(page, "#readout", "4 prices")

    node.history.complete = False
    await choose_range(page, "day")
    await expect_text(page, "#chart-problem", "History is incomplete: the database is unavailable.")
    node.history.complete = True
    node.history.gaps = [(8 * DAY_S, -1)]
    await choose_range(page, "week")
    await expect_text(page, "#chart-empty", "No settled prices in the last week")
    await expect(page.locator("#chart canvas")).to_have_count(0)
    await expect(page.locator("#chart-problem")).to_be_empty()
    await choose_range(page, "year")
    await expect_text(page, "#chart-coverage", "1 gap (7 d 17 h).")


async def test_open_candle_runs_up_to_now_if_it_loads_before_the_list_of_prices(
    node: FakeNode, open_page: OpenPage
) -> None:
    node.history.gaps = [(2 * DAY_S, 3000)]
    page = await open_page("about:blank")
    await page.route("**/prices?*", lambda _route: None)
    await page.goto(node.url + "?range=1d")
    await expect_text(page, "#newest-verdict", "Verified")
    plot = page.locator("#chart .u-over")
    box = await plot.bounding_box()
    assert box is not None
    # About 100 s ago, which is in the open candle and before the latest price.
    await plot.hover(position={"x": box["width"] - 12, "y": 50})
    await expect_text(page, "#readout", "17:15 · ")
    await page.unroute_all(behavior="ignoreErrors")


async def test_reports_failures_and_waits_for_retry_after(
    node: FakeNode, open_page: OpenPage, expected_errors: list[str]
) -> None:
    expected_errors += ["429", "500"]
    history = node.history
    history.problems["candles"] = make_problem(429, "rate limit exceeded", retry_after="600")
    page = await open_page("about:blank")
    await page.clock.install()
    await page.goto(node.url)
    await expect_text(page, "#chart-problem", "History failed to load: rate limit exceeded.")
    await expect(page.locator("[data-verify]")).to_have_count(12)
    history.problems.clear()
    await page.clock.fast_forward(400_000)
    await choose_range(page, "day")
    await expect_text(page, "#chart-period", "15 minutes")
    await expect_text(page, "#chart-problem", "rate limit exceeded")
    assert len(history.requests) == 1
    await page.clock.fast_forward(200_000)
    await expect_text(page, "#chart-summary", "Last")
    await expect(page.locator("#chart-problem")).to_be_empty()

    history.problems["candles"] = make_problem(500, MARKUP)
    await page.clock.fast_forward(60_000)
    await expect_text(page, "#chart-problem", f"History may be out of date: {MARKUP}")
    await expect(page.locator("#chart canvas")).to_be_visible()


@MANY_PAIRS
async def test_never_shows_a_response_for_a_previous_selection(
    node: FakeNode, open_page: OpenPage
) -> None:
    release = asyncio.Event()
    node.history.delays = {("ETH-USD", "1d"): release, ("BTC-USD", "1d"): release}
    page = await open_page("about:blank")
    # A response can arrive before the abort takes effect, so the test must not rely on aborting.
    await page.add_init_script("AbortController.prototype.abort = () => {}")
    await page.goto(node.url)
    await expect_text(page, "#chart-summary", "Last 2,934.55")
    await choose_range(page, "year")
    await expect_text(page, "#chart-empty", "Loading…")
    await expect(page.locator("#chart canvas")).to_have_count(0)
    await page.get_by_role("link", name="BTC-USD").press("Enter")
    await expect_text(page, "#chart-title", "BTC-USD")
    await choose_range(page, "day")
    await expect_text(page, "#chart-summary", "Last 104,211.38")
    shown = await page.locator("#chart-summary").inner_text()
    async with (
        page.expect_request_finished(lambda one: "ETH-USD&resolution=1d" in one.url),
        page.expect_request_finished(lambda one: "BTC-USD&resolution=1d" in one.url),
    ):
        release.set()
    await page.get_by_label("Search pairs").fill("btc")  # waits for a redraw
    await expect_text(page, "#pairs-count", "2 of 200")
    assert await page.locator("#chart-summary").inner_text() == shown


@pytest_asyncio.fixture(loop_scope="session")
async def chart_page(node: FakeNode, open_page: OpenPage) -> Page:
    """A page with a chart, in a time zone that has daylight saving time."""
    page = await open_page(node.url, timezone_id="Europe/Berlin")
    await expect(page.locator("#chart canvas")).to_be_visible()
    return page


async def draw_flat_chart(
    page: Page,
    range_name: str = "1h",
    age_s: int = 0,
    price: str = "3000",
    now: str = "2027-01-16T17:20:20Z",
) -> dict[str, list[str]]:
    """Draw a constant price that began `age_s` ago, and return the "time" and "price" labels."""
    now_s = datetime.fromisoformat(now).timestamp()
    history = {"toS": now_s, "rangeName": range_name, "ageS": age_s, "price": price}
    labels: dict[str, list[str]] = await page.evaluate(DRAW_FLAT_CHART, history)
    return labels


async def test_new_network_has_one_label_per_minute(chart_page: Page) -> None:
    labels = await draw_flat_chart(chart_page)
    assert labels["time"] == ["17:15", "17:16", "17:17", "17:18", "17:19", "17:20"]


async def test_long_ranges_show_utc_dates_after_a_clock_change(chart_page: Page) -> None:
    # Berlin's clocks go back on 25 October, when the month's range starts.
    now = "2026-11-24T05:00:00Z"
    month = await draw_flat_chart(chart_page, "1M", YEAR_S, now=now)
    assert month["time"][:3] == ["26 Oct", "28 Oct", "30 Oct"]
    year = await draw_flat_chart(chart_page, "1y", YEAR_S, now=now)
    assert year["time"][:3] == ["Dec", "2026", "Feb"]


async def test_price_labels_are_not_rounded(chart_page: Page) -> None:
    labels = await draw_flat_chart(chart_page, price="12340")
    assert labels["price"] == ["12,339.50", "12,339.75", "12,340.00", "12,340.25", "12,340.50"]


async def test_axes_always_have_labels_and_never_repeat_or_clip_one(chart_page: Page) -> None:
    ranges = ("1h", "1d", "1w", "1M", "1y")
    prices = ("3000", "0.000012417", "0.0000000012", "0.000000000000000008", "79228162514")
    for width in (260, 360, 1920):
        await chart_page.set_viewport_size({"width": width, "height": 900})
        for case in product(ranges, (0, YEAR_S), prices):
            axes = await draw_flat_chart(chart_page, *case)
            for labels in axes.values():
                assert labels, (width, case, axes)
                assert "clipped" not in labels, (width, case, axes)
                assert all(left != right for left, right in pairwise(labels)), (width, case, axes)
