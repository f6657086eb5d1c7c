"""Sending, reloading and redacting the credentials of price sources."""

from __future__ import annotations

import html
import json
import logging
from collections.abc import AsyncIterator, Callable
from pathlib import Path
from urllib.parse import quote

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from gossip_price.adapters.sources.credentials import hide_keys
from gossip_price.adapters.sources.response import show
from gossip_price.markets.presets import PRESETS
from gossip_price.markets.source_syntax import Credential
from gossip_price.markets.sources import Source
from support.sources.canned_server import CannedServer, make_response
from support.sources.price_observer import ONE, PAIR, make_observer, observe, priced

SECRET = "s3cr3t/K+y'42"


@pytest.fixture
async def server() -> AsyncIterator[CannedServer]:
    async with CannedServer.start() as canned:
        yield canned


@pytest.fixture
def source(server: CannedServer, monkeypatch: pytest.MonkeyPatch) -> Source:
    """A source that needs a key in its header and in its URL."""
    monkeypatch.setenv("PAID_KEY", f"{SECRET}\n")  # as `echo` writes it into a Secret
    monkeypatch.setenv("PAID_TOKEN", f"Bearer {SECRET}")
    return Source(
        "paid",
        server.url + "/price?pair={pair}",
        ("price",),
        headers=(("authorization", Credential("env", "PAID_TOKEN")),),
        query=(("key", Credential("env", "PAID_KEY")),),
    )


REQUEST_PATH = f"/price?pair=ETH-USD&key={quote(SECRET, safe='')}"


async def test_key_is_sent_in_the_configured_header_and_query(
    server: CannedServer, source: Source
) -> None:
    server.serve(REQUEST_PATH, priced("3000"))
    price, _, _ = await observe(source)
    assert price.price == 3_000 * ONE
    assert f"authorization: Bearer {SECRET}\r\n" in server.heads[0]


@pytest.mark.parametrize("status", ["200 OK", "403 Forbidden", "503 Unavailable"])
@pytest.mark.parametrize(
    "body",
    [
        json.dumps({"error": f"bad key {SECRET}"}),
        json.dumps({"error": f"bad key {SECRET}"}).replace("/", r"\/"),
        f"no such page: {REQUEST_PATH}",
        "x" * 90 + SECRET,
        json.dumps({"price": SECRET}),
        json.dumps({"price": "9" * 90 + SECRET}),
    ],
)
async def test_key_echoed_in_an_error_response_is_redacted(
    server: CannedServer,
    source: Source,
    status: str,
    body: str,
    caplog: pytest.LogCaptureFixture,
) -> None:
    caplog.set_level(logging.DEBUG, "gossip_price")
    server.serve(REQUEST_PATH, make_response(body, status=status))
    observer = make_observer(source)
    prices = await observer.observe([PAIR], 5)
    await observer.aclose()
    logged = repr((prices, observer.describe(), observer.get_counters(), source, observer))
    ours = "".join(record.getMessage() for record in caplog.records if "gossip" in record.name)
    assert prices[0].price == 0
    assert "s3cr3t"[:4] not in logged + ours


@pytest.mark.parametrize("key", ["Key+abc/def==", "a%2Fb%c0123", "x&y&z0123456", r"d\\e\f01234"])
@pytest.mark.parametrize(
    "write",
    [
        str,
        quote,
        lambda key: quote(key, ""),
        html.escape,
        lambda key: "".join(f"&#{ord(letter)};" for letter in key),
        lambda key: "".join(f"&#x{ord(letter):X};" for letter in key),
        json.dumps,
    ],
)
def test_key_is_redacted_in_every_escaped_form(key: str, write: Callable[[str], str]) -> None:
    hidden = hide_keys(f"bad key {write(key)}!", [], [key]).replace('"', "")
    assert hidden == "bad key ***!"


def test_backslashes_cause_no_catastrophic_backtracking() -> None:
    """If the regex could match each backslash in two ways, sixty would never finish."""
    text = "ab" + "\\" * 60 + "x"
    assert hide_keys(text, [], [r"ab\cdefg1"]) == text


@pytest.mark.parametrize(
    ("path", "key"),
    [
        ("/price?type=MINI&key=s3cr3tkey", "s3cr3tkey"),
        ("/v1/zqxj/price", "zqxj"),
        ("/price?key=zqxjzqxjzqxj", "xjzqxjzq"),
        ("/v1/0a1b2c3d4e5f6a7b8c9d/price", "0a1b2c3d4e5f6a7b8c9d"),
    ],
)
async def test_key_embedded_in_the_url_is_redacted(
    server: CannedServer, path: str, key: str
) -> None:
    refusal = make_response(f"unknown: {key}", status="403 Forbidden")
    price, _, _ = await observe(Source("paid", server.serve(path, refusal), ("price",)))
    assert "unknown: ***" in price.detail


async def test_quoted_response_is_redacted_but_the_explanation_is_not(server: CannedServer) -> None:
    url = server.serve("/price?key=zqxj", make_response('{"error": "zqxj"}'))
    price, _, _ = await observe(Source("paid", url, ("price",)))
    assert "price" in price.detail
    assert '"error": "***"' in price.detail


def test_words_of_a_presets_url_are_not_secret() -> None:
    assert hide_keys("Invalid ticker", [PRESETS["binance"].url], []) == "Invalid ticker"


async def test_changed_key_file_is_used_in_the_next_round(
    server: CannedServer, tmp_path: Path
) -> None:
    file = tmp_path / "key"
    where = Credential("file", str(file))
    source = Source(
        "paid", server.serve("/p", priced("1")), ("price",), headers=(("x-key", where),)
    )
    observer = make_observer(source)
    (missing,) = await observer.observe([PAIR], 5)
    for key in ("first", "second"):
        file.write_text(key + "\n")
        await observer.observe([PAIR], 5)
    await observer.aclose()
    assert missing.reason == "credential"
    assert str(file) in missing.detail
    assert ["x-key: first\r\n" in server.heads[0], "x-key: second\r\n" in server.heads[1]] == [
        True
    ] * 2


@given(
    st.text(st.characters(min_codepoint=33, max_codepoint=126), min_size=8, max_size=150),
    st.integers(0, 120),
)
@example("000000\\\\", 0)
def test_truncated_text_leaks_no_prefix_of_a_secret(secret: str, before: int) -> None:
    shown = hide_keys(show(" " * before + secret), [], [secret])
    assert secret[:4] not in shown
