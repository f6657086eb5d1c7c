"""Tests the latest price: when it appears, its verdict, and its agreement with the other panels."""

from __future__ import annotations

import pytest
from playwright.async_api import Page, expect
from starlette.responses import JSONResponse

from gossip_price import crypto
from gossip_price.proofs.handover import Handover, compute_handover_digest
from page.checks import MARKUP, expect_no_overflow, expect_text
from page.chromium import OpenPage
from support.api.fake_history import make_problem
from support.api.fake_node import INTERVAL_S, SETTLE_S, FakeNode, Json, format_ms
from support.api.response_json import make_epochs
from support.protocol.networks import SampleNetwork

pytestmark = [pytest.mark.slow, pytest.mark.asyncio(loop_scope="session")]

VERDICT = "#newest-verdict"
ROW_PRICE = "[data-pair='ETH-USD'] td >> nth=0"
#: Records each kind of verdict that the headline shows, however briefly.
RECORD_VERDICTS = """() => {
  const headline = document.getElementById("headline");
  globalThis.verdicts = [];
  new MutationObserver(() => verdicts.push(headline.dataset.verdict))
    .observe(headline, { attributeFilter: ["data-verdict"] });
}"""


async def expect_price(page: Page, price: Json, verdict: str = "Verified in your browser") -> None:
    await expect(page.locator("#price data")).to_have_attribute("value", price["price"])
    await expect_text(page, VERDICT, verdict)
    is_green = await page.locator(VERDICT).get_attribute("data-good") == "true"
    assert is_green == verdict.startswith("Verified")


async def announce(node: FakeNode, page: Page) -> None:
    """Make the page request the latest price, and wait for the response."""
    async with page.expect_request_finished(lambda one: "/prices/latest" in one.url):
        node.emit("proven", {})


async def advance(node: FakeNode, page: Page, seconds: float) -> None:
    """Move the clocks of the node and the browser forward."""
    node.advance(seconds)
    node.emit("gap", {})
    await page.evaluate(f"clockOffsetMs += {1000 * seconds}")


def sign_handover(old: SampleNetwork, new: SampleNetwork) -> Handover:
    digest = compute_handover_digest(old.document, new.document)
    return tuple((crypto.get_address(key), crypto.sign(key, digest)) for key in old.signing_secrets)


async def test_recovers_from_a_clock_that_was_ahead(node: FakeNode, open_page: OpenPage) -> None:
    page = await open_page(node.url)
    rounds = await page.evaluate(
        """async () => {
      const model = await import("./page/model.js");
      const state = model.makeState({});
      const make = (round) => ({ id: `${round}`, pair: "ETH-USD", report: { round } });
      const read = () => [model.findQuotable(state, "ETH-USD"), state.prices[0]];
      model.setClock(state, "1970-01-01T08:00:00Z");
      state.signed.set("ETH-USD", make(28_800));
      model.addNewest(state, { prices: [make(28_800), make(10)] });
      const before = read();
      model.setClock(state, "1970-01-01T00:00:20Z");
      model.addNewest(state, { prices: [make(20), make(10)] });
      return [...before, ...read()].map((price) => price?.report.round ?? null);
    }"""
    )
    assert rounds == [28_800, 28_800, None, 20]


async def test_follows_a_price_from_proven_to_stored(node: FakeNode, open_page: OpenPage) -> None:
    page = await open_page("about:blank")
    streams: list[str] = []
    page.on("request", lambda one: one.resource_type == "eventsource" and streams.append(one.url))
    await page.goto(node.url)
    await expect_price(page, node.proven[0], "Verified in your browser as a current price")
    await expect_text(page, "#price-facts", "ago, round 17:19:45 UTC, proven, not yet settled")
    await expect(page.locator("#notices > *")).to_have_count(0)
    await page.evaluate(RECORD_VERDICTS)

    record = node.begin_round(node.round_index)
    for member in range(4):
        node.observe(record, member)
    node.propose(record, 0)
    for member in (1, 2):
        node.sign(record, member)
    price = node.proven[0]
    await expect_price(page, price)
    signers = "Median of 4 observations. Signed by 3 of 4 members (3 required)."
    await expect_text(page, "#price-signers", signers)
    await expect(page.locator(ROW_PRICE)).to_have_attribute("title", price["price"])
    await expect_text(page, "#chart-summary", f"Last {float(price['price']):,.2f}")
    await expect_text(page, "#prices tbody tr >> nth=0", "17:19:15")
    assert price["price"].startswith((await page.title()).split(" ")[0].replace(",", ""))
    node.sign(record, 3)
    await expect(page.locator("#price-signers li")).to_have_count(4)
    node.store(record)
    await expect_text(page, "#price-facts", "round 17:20:00 UTC, stored")
    assert set(await page.evaluate("verdicts")) == {"current"}
    assert len(streams) == 1, "browsers allow only six connections per origin for all tabs"


@pytest.mark.parametrize("node", [{"pairs": 2}], indirect=True)
async def test_never_moves_back_and_recovers_from_a_forgery(
    node: FakeNode, open_page: OpenPage
) -> None:
    honest = node.proven[0]
    page = await open_page(node.url)
    await expect_price(page, honest)
    node.proven.clear()  # as after a restart
    await announce(node, page)
    await page.get_by_role("link", name="BTC-USD").press("Enter")
    await expect_text(page, "#price", "No price yet")
    await expect_text(page, "#price-facts", "once it is signed by 3 members")
    await expect(page.locator(VERDICT)).to_be_empty()
    await expect(page.locator(ROW_PRICE)).to_have_attribute("title", honest["price"])
    await page.go_back()
    await expect_price(page, honest)

    future = node.add_price(node.round_index + 1000, stored=None)
    node.rounds.pop(0)
    for forged, reason in ((future, "from_future"), (future | {"price": "1"}, "wrong_root")):
        node.proven = [forged | {"state": "proven"}]
        await announce(node, page)
        await expect_price(page, forged, f"Refused ({reason})")
        await expect_text(page, "#price-facts", "UTC, refused")
        await expect(page.locator("#price-signers")).to_be_empty()
        await expect(page.locator(ROW_PRICE)).to_have_attribute("title", honest["price"])
        await expect_text(page, "#chart-summary", f"Last {float(honest['price']):,.2f}")
        await expect(page).to_have_title("ETH-USD · gossip-price")
    node.proven.clear()
    price = node.add_price(node.round_index, stored=None)
    await announce(node, page)
    await expect_price(page, price)


@pytest.mark.parametrize("node", [{"band": True, "pairs": 2}], indirect=True)
async def test_shows_a_band_as_verified_only_if_it_is(node: FakeNode, open_page: OpenPage) -> None:
    honest = node.proven[0]
    settled = node.prices[0]["band"]
    node.prices[1]["band"] = None
    del node.prices[2]["band"]
    node.prices[3]["band"] = settled
    page = await open_page(node.url)
    shown, verified = page.locator("#price-band"), page.locator("#price-band [data-verified]")
    await expect_price(page, honest, "Verified in your browser as a current price with its band")
    band = honest["band"]
    low, high = float(band["low"]["price"]), float(band["high"]["price"])
    text = f"Confidence ± {float(band['confidence']):.2f} (0.06 %) Band {low:,.2f} to {high:,.2f}"
    await expect(verified).to_have_text(text)

    await expect(page.locator("[data-verify]")).to_have_count(12)
    await expect(page.locator("#prices [data-verified]")).to_have_count(0)
    await page.locator("#verify-all").dispatch_event("click")
    await expect_text(page, "#verify-summary", "1 of 12 prices is NOT PROVEN")
    await expect_text(page, ".proof", "wrong_band")
    await expect(page.locator("#prices [data-verified]")).to_have_count(9)
    missing = ["No band in this report", "No band: this node did not send it"]
    await expect(page.locator("#prices .off")).to_have_text(missing)
    for row in (0, 1):
        await page.locator("[data-verify]").nth(row).dispatch_event("click")
    await expect_text(page, ".proof >> nth=0", f"confidence is ± {settled['confidence']}.")
    await expect_text(page, ".proof >> nth=1", "in this report. Only the price is proven.")

    without = "Verified in your browser as a current price, against"
    for changed, verdict, text in (
        (honest | {"band": None}, without, missing[0]),
        ({name: one for name, one in honest.items() if name != "band"}, without, missing[1]),
        (honest | {"band": band | {"confidence": "0.5"}}, "Refused (wrong_band)", "± 0.50"),
        (honest | {"band": band | {"low": band["high"]}}, "Refused (wrong_band)", "± 1.76"),
        (honest | {"band": MARKUP}, "Undecided", "Unreadable band"),
    ):
        node.proven = [changed]
        await announce(node, page)
        await expect_text(page, "#price-band", text)
        await expect_price(page, honest, verdict)
        await expect(verified).to_have_count(0)
    await page.get_by_role("link", name="BTC-USD").press("Enter")
    await expect(shown).to_be_empty()

    # Each case is the price, the low edge, the high edge and the confidence.
    cases = {
        "0.0000123 0.00001228 0.00001231 0.00000002": (
            "± 0.000000020 (0.16 %) 0.000012280 to 0.000012310"
        ),
        "1 0.99999 1.00001 0.00001": "± 0.000010 (<0.01 %) 0.999990 to 1.000010",
        "2 2 2 0": "± 0.00 (<0.01 %) 2.00 to 2.00",
        "3000 0.004 9000 6000": "± 6,000.0000 (200.00 %) 0.0040 to 9,000.0000",
        "98765432109876543 98000000000000001 99000000000000001 765432109876542": (
            "± 765,432,109,876,542 (0.78 %) 98,000,000,000,000,001 to 99,000,000,000,000,001"
        ),
    }
    drawn = await page.evaluate(
        """async (cases) => {
      const { drawBand } = await import("./page/band.js");
      return cases.map((one) => one.split(" ")).map(([price, low, high, confidence]) =>
        drawBand({ price }, { low, high, confidence }).textContent.replace(/Confidence|Band/g, ""));
    }""",
        list(cases),
    )
    assert [" ".join(text.split()) for text in drawn] == list(cases.values())


async def test_tells_a_wrong_clock_from_an_old_price(node: FakeNode, open_page: OpenPage) -> None:
    price = node.proven[0]
    page = await open_page(node.url)
    await expect_price(page, price)
    for hours, side in ((3, "ahead of"), (-6, "behind")):
        await page.evaluate(f"clockOffsetMs += {hours} * 3_600_000")
        await expect_price(page, price, f"{side} the node\N{RIGHT SINGLE QUOTATION MARK}s. Check")
        await expect(page.locator("#notices > *")).to_have_count(0)
    await expect_no_overflow(page)
    # The price is old by the node's clock, and the slow device must not hide that.
    await advance(node, page, 80)
    await expect_price(page, price, "Too old")
    await expect_text(page, "#notices", "Price is stale.")
    await expect(page.get_by_title("Stale price")).to_have_count(1)


@pytest.mark.parametrize("node", [{"pairs": 3}], indirect=True)
async def test_every_pair_is_overdue_by_the_nodes_limit(
    node: FakeNode, open_page: OpenPage
) -> None:
    price = node.proven[0]
    # The rounds go on for the other pairs.
    for later in range(3):
        record = node.begin_round(node.round_index + later)
        record["reports"].append(node.rounds[-1]["reports"][0] | {"price": None})
        record["state"] = "proven"
    node.history.quotes["SOL-USD"] = {"time": format_ms(node.now_ms() + 3_600_000)}
    page = await open_page(node.url)
    await expect_price(page, price)
    await expect_text(page, "[data-pair='BTC-USD']", "104,211")
    await expect(page.locator("#pairs .stale")).to_have_count(0)

    # Clients still accept the proven price, which is 19 s old. The settled ones are 49 s old.
    node.overdue_age_s = SETTLE_S + INTERVAL_S
    node.emit("gap", {})
    await expect_price(page, price, "Overdue: the signatures are valid")
    await expect(page.locator("#pairs tr:has(.stale) th")).to_have_text(["ETH-USD", "BTC-USD"])


@pytest.mark.parametrize("is_trusted", [False, True], ids=["node's list", "trusted hash"])
async def test_epoch_change_raises_no_alarm_but_retired_keys_do(
    node: FakeNode, open_page: OpenPage, is_trusted: bool
) -> None:
    old = node.network
    last = node.proven[0]
    new = old.follow(start_index=node.round_index + 1, members=5)
    forged = node.make_price(node.round_index + 4, dict.fromkeys(range(4), 10**18), [0, 1, 2])
    page = await open_page(node.url)
    if is_trusted:
        await page.locator("#trusted").fill("0x" + old.document.hash.hex())
    await expect_price(page, last)
    await page.evaluate(RECORD_VERDICTS)

    node.network, node.document = new, new.document
    node.epochs[new.document] = None
    await advance(node, page, INTERVAL_S)
    if not is_trusted:
        await expect_price(page, last, "Epoch 2 has started. Waiting for its first price")
    first = node.add_price(0, stored=None)
    await announce(node, page)
    if is_trusted:
        await expect_price(page, first, "waiting for the handover to epoch 2")
        node.epochs[old.document] = sign_handover(old, new)
        node.emit("gap", {})
    await expect_price(page, first)
    # The jump of the browser's clock counts as time without a response from the node.
    assert set(await page.evaluate("verdicts")) <= {"current", "waiting", "outdated"}

    node.proven = [forged | {"state": "proven"}]
    await announce(node, page)
    await expect_price(page, forged, "Retired epoch: epoch 1 signed this price")
    await expect(page.locator(ROW_PRICE)).to_have_attribute("title", first["price"])


async def test_outages_do_not_look_like_forgeries(
    node: FakeNode, open_page: OpenPage, expected_errors: list[str]
) -> None:
    expected_errors.append("503")
    node.responses = dict.fromkeys(("latest", "epochs"), make_problem(503, MARKUP, "1"))
    page = await open_page(node.url)
    await expect_text(page, "#price", "Price unavailable")
    await expect_text(page, "#headline .outdated-label", MARKUP)
    del node.responses["latest"]
    await announce(node, page)
    await expect_price(page, node.proven[0])
    # Only the epoch list can show whether a trusted hash is still current.
    await page.locator("#trusted").fill("0x" + node.document.hash.hex())
    await expect_price(page, node.proven[0], f"Not checked: cannot load the epoch list: {MARKUP}")
    node.responses["epochs"] = JSONResponse(make_epochs(node.epochs) | {"partial": True})
    await expect_text(page, VERDICT, "current price, against your trusted hash")
    await page.locator("#trusted").fill("0x" + "ab" * 32)
    await expect_price(page, node.proven[0], "Not checked: cannot load the epoch list: the oldest")
    await page.locator("[data-verify]").first.press("Enter")
    await expect(page.locator("[data-verify]").first).to_have_text("Not checked")
