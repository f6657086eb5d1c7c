"""Tests the dialog that explains a round."""

from __future__ import annotations

from typing import Any
from urllib.parse import quote

import msgspec
import pytest
from playwright.async_api import expect

from gossip_price.formats.evidence import (
    NO_EVIDENCE,
    NOTICE,
    PATH,
    Evidence,
    EvidenceMember,
    EvidenceObservation,
    EvidenceQuote,
    EvidenceStep,
)
from page.checks import MARKUP, expect_no_overflow, expect_text
from page.chromium import OpenPage
from support.api.fake_node import INTERVAL_S, FakeNode

pytestmark = [pytest.mark.slow, pytest.mark.asyncio(loop_scope="session")]


def make_evidence(round_: int) -> Evidence:
    quotes = [
        EvidenceQuote("okx", counted=True, quoted="3000", rate="USDT-USD", price="2997", bid="29"),
        EvidenceQuote("bybit", counted=False, reason="http_4xx", detail=MARKUP),
        EvidenceQuote("gemini", counted=False, reason="unlisted", detail="no data[0].last"),
    ]
    cause = "1 of 2 required sources (gemini: unlisted: no data[0].last)"
    return Evidence(
        notice=NOTICE,
        summary="No price",
        named_summary=f"No price: {MARKUP}",
        network_id="0x" + "0" * 64,
        member=0,
        members=4,
        pair="ETH-USD",
        round=round_,
        interval=INTERVAL_S,
        needed=3,
        max_deviation=100,
        outcome="unpriced",
        reason=None,
        price=None,
        confidence=None,
        signers=[0, 1, 2],
        observations=[EvidenceObservation(0, None, used=True)],
        steps=[EvidenceStep("ETH-USD", "price", None, "too_few", cause, quotes)],
    )


async def test_chosen_round_shows_its_evidence_or_why_there_is_none(
    node: FakeNode, open_page: OpenPage, expected_errors: list[str]
) -> None:
    expected_errors.append("404")
    response: dict[str, Any] = {"json": msgspec.to_builtins(make_evidence(node.rounds[1]["round"]))}
    page = await open_page(node.url)
    await page.route(f"**{PATH}?*", lambda route: route.fulfill(**response))
    link = page.get_by_role("link", name="17:19:30")
    await link.press("Enter")
    await expect_text(page, "#evidence-summary", MARKUP)
    assert page.url.endswith("?pair=ETH-USD&round=2027-01-16T17%3A19%3A30Z")
    await expect(page.locator("#evidence section tbody tr")).to_contain_text(
        ["3,0002,997via USDT-USDbid 29yes", f"no: {MARKUP}", "no: not listed"]
    )
    await expect_text(page, "#evidence-body", "Outcome: no price for this pair")
    await expect(page.locator("#evidence p.off")).to_have_text("1 of 2 required sources")
    await expect_no_overflow(page)

    response.update(status=404, json={"detail": f"{NO_EVIDENCE} of that round"})
    await page.locator("#round-older").press("Enter")
    await expect_text(page, "#evidence-problem", "no evidence of that round")
    await expect_text(page, "#evidence-title", "ETH-USD at 17:19:15 UTC")
    await expect(page.locator("#evidence-body")).to_be_empty()
    response["json"] = {"detail": "not found"}
    await page.go_back()
    await expect_text(page, "#evidence-problem", "does not publish")

    # The link gets the focus back, although a new round has moved it.
    node.observe(node.begin_round(node.round_index), 0)
    await expect_text(page, "#now-time", "17:20:00")
    await page.keyboard.press("Escape")
    await expect(page).to_have_url(node.url + "?pair=ETH-USD")
    await expect(link).to_be_focused()


async def test_link_to_an_old_round_verifies_its_price_without_evidence(
    node: FakeNode, open_page: OpenPage, expected_errors: list[str]
) -> None:
    expected_errors.append("404")
    page = await open_page(node.url + "?round=2027-01-16 18:05:07+01")
    await expect_text(page, "#evidence-title", "ETH-USD at 17:05:00 UTC")
    await expect_text(page, "#round-proof summary", "Proven in your browser")
    await page.locator("#round-proof summary").click()
    await expect_text(page, "#round-proof", node.prices[-21]["id"])
    await expect_no_overflow(page)
    node.prices[-20]["price"] += "1"
    await page.locator("#round-older").click()
    await expect_text(page, "#round-proof", "NOT PROVEN")

    await page.goto(f"{node.url}?round={quote(MARKUP)}")
    await expect_text(page, "#notices", f"Unreadable time. Cannot open the round “{MARKUP}”")


async def test_members_have_the_names_and_addresses_of_the_rounds_own_epoch(
    node: FakeNode, open_page: OpenPage
) -> None:
    evidence = make_evidence(node.rounds[1]["round"])
    evidence.named_summary = f"No price: nothing from {MARKUP} reached Globex."
    for digit, name in zip("1234", ("Globex", MARKUP, None, "W" * 63), strict=True):
        evidence.roster.append(EvidenceMember("0x" + digit * 40, name))
    response = msgspec.to_builtins(evidence)
    page = await open_page(node.url)
    await page.route(f"**{PATH}?*", lambda route: route.fulfill(json=response))
    await page.get_by_role("link", name="17:19:30").press("Enter")
    await expect_text(page, "#evidence-summary", evidence.named_summary)
    members = page.locator('#evidence td[data-label="Member"]')
    await expect(members).to_have_text(
        ["Globex 0x1111…1111 (this node)", f"{MARKUP} 0x2222…2222", "2", "W" * 63 + " 0x4444…4444"]
    )
    await expect(members.get_by_title("0x" + "1" * 40)).to_be_visible()
    await expect_no_overflow(page)
