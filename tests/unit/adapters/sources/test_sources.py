from __future__ import annotations

import asyncio
import gzip
import json
import zlib
from collections.abc import AsyncIterator
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from email.utils import format_datetime

import pytest
from hypothesis import given
from hypothesis import strategies as st

from gossip_price.adapters.http_body import BODY_BYTES_MAX
from gossip_price.adapters.sources.fetch import fetch, make_client
from gossip_price.adapters.sources.query_context import REQUESTS_MAX
from gossip_price.adapters.sources.response import ParsedResponse
from gossip_price.adapters.sources.unlisted import UNLISTED_MS
from gossip_price.markets import sources
from gossip_price.markets.presets import PRESETS, make_coinbase_like
from gossip_price.markets.price_policy import PriceBounds
from gossip_price.markets.source_syntax import Credential
from gossip_price.markets.sources import Reading, Source
from gossip_price.pricing.quotes import SourceError
from gossip_price.proofs.types import PRICE_MAX, SourcePrice
from support.sources.canned_server import CannedServer, ManualClock, make_response
from support.sources.price_observer import (
    NOW_S,
    ONE,
    PAIR,
    Pauses,
    at,
    make_observer,
    observe,
    observe_all,
    priced,
)

READING = Reading(PAIR, ("price",), (), ())


@pytest.fixture
async def server() -> AsyncIterator[CannedServer]:
    async with CannedServer.start() as canned:
        yield canned


# --- many pairs in one request ---------------------------------------------------------------


async def test_200_usd_pairs_take_one_request_to_a_coinbase_like_source(
    server: CannedServer,
) -> None:
    wanted = {f"C{number:03}-USD": Decimal(number + 1) / 8 for number in range(200)}
    rates = {pair[:4]: f"{1 / price:.16f}" for pair, price in wanted.items()}
    body = json.dumps({"data": {"currency": "USD", "rates": rates}})
    server.serve("/v2/exchange-rates?currency=USD", make_response(body))
    source = make_coinbase_like("coinbase", server.url)
    prices, requests, _ = await observe_all(source, pairs=list(wanted))
    assert {pair: price.price for pair, price in prices.items()} == {
        pair: int(price * ONE) for pair, price in wanted.items()
    }
    assert len(server.heads) == 1
    assert requests == {("coinbase", "ok"): 1}


@given(st.decimals("1e-10", "1e9", allow_nan=False, places=14).filter(bool))
def test_inverted_rate_is_accurate_to_twelve_digits(rate: Decimal) -> None:
    body = f'{{"price": "{rate:f}"}}'.encode()
    price = ParsedResponse(body).read_quote(READING._replace(is_inverted=True), "s").price
    assert abs(price * rate - 1) < Decimal("1e-12")


async def test_pairs_with_the_same_url_share_a_request_and_fail_independently(
    server: CannedServer,
) -> None:
    body = '{"BTC": {"USD": 60001, "EUR": "much"}, "ETH": {"USD": 3000}}'
    source = Source("all", server.serve("/all", make_response(body)), ("{base}", "{quote}"))
    pairs = ["BTC-EUR", "BTC-USD", "ETH-USD", "SOL-USD"]
    prices, requests, answers = await observe_all(source, pairs=pairs)
    assert [price.price for price in prices.values()] == [0, 60_001 * ONE, 3_000 * ONE, 0]
    assert [price.reason for price in prices.values()] == ["not_a_number", "", "", "unlisted"]
    assert requests == {("all", "ok"): 1}
    assert answers == {("all", "ok"): 2, ("all", "not_a_number"): 1, ("all", "unlisted"): 1}


async def test_unlisted_pair_is_omitted_from_batches_for_an_hour(
    server: CannedServer,
) -> None:
    refusal = make_response('{"code":-1121,"msg":"Invalid symbol."}', status="400 Bad Request")
    btc = '{"s": "BTCUSD", "p": 60000}'
    eth = '{"s": "ETHUSD", "p": 3000}'
    server.serve("/t?x=1&s=BTCUSD,ETHUSD,FOOUSD", refusal)
    others = ", ".join(btc.replace("USD", quote) for quote in ("EUR", "GBP", "JPY"))
    server.serve("/t?x=1", make_response(f"[{btc}, {eth}, {others}]"))
    server.serve("/t?x=1&s=BTCUSD,ETHUSD", make_response(f"[{eth}, {btc}]"))
    url = server.url + "/t?x=1&s={pairs}"
    source = Source("lists", url, ("s={base}{quote}", "p"), each="{base}{quote}")
    clock = ManualClock(NOW_S * 1_000)
    observer = make_observer(source, clock=clock)
    for mono_ms, request_count in [(0, 2), (0, 4), (UNLISTED_MS - 1, 5), (UNLISTED_MS, 7)]:
        clock.mono_ms = mono_ms
        prices = await observer.observe(["BTC-USD", "ETH-USD", "FOO-USD"], 5)
        assert [price.price for price in prices] == [60_000 * ONE, 3_000 * ONE, 0]
        assert prices[2].reason == "unlisted"
        assert len(server.heads) == request_count
    await observer.aclose()


async def test_rejected_batch_does_not_affect_other_batches(
    server: CannedServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sources, "LISTED_MAX", 2)
    refusal = make_response("{}", status="400 Bad Request")
    server.serve("/t?s=BTCUSD,ETHUSD", make_response('{"BTCUSD": 60000, "ETHUSD": 3000}'))
    server.serve("/t?s=FOOUSD,SOLUSD", refusal)
    server.serve("/t", refusal)
    server.serve("/t?s=FOOUSD", refusal)
    server.serve("/t?s=SOLUSD", make_response('{"SOLUSD": 150}'))
    source = Source("lists", server.url + "/t?s={pairs}", ("{base}{quote}",), each="{base}{quote}")
    pairs = ["BTC-USD", "ETH-USD", "FOO-USD", "SOL-USD"]
    prices, _, _ = await observe_all(source, pairs=pairs)
    assert [price.price for price in prices.values()] == [60_000 * ONE, 3_000 * ONE, 0, 150 * ONE]


async def test_source_outage_does_not_mark_pairs_as_unlisted(
    server: CannedServer,
) -> None:
    busy = make_response('{"error":["EService:Unavailable"]}')
    good = make_response('{"result": {"BTCUSD": 60000, "ETHUSD": 3000}}')
    for target in ("/t?s=BTCUSD,ETHUSD", "/t", "/t?s=BTCUSD", "/t?s=ETHUSD"):
        server.serve(target, busy)
    url = server.url + "/t?s={pairs}"
    source = Source("lists", url, ("result", "{base}{quote}"), each="{base}{quote}")
    observer = make_observer(source)
    first = await observer.observe(["BTC-USD", "ETH-USD"], 5)
    server.serve("/t?s=BTCUSD,ETHUSD", good)
    second = await observer.observe(["BTC-USD", "ETH-USD"], 5)
    await observer.aclose()
    assert {price.reason for price in first} == {"missing_path"}
    assert "EService:Unavailable" in first[0].detail
    assert [price.price for price in second] == [60_000 * ONE, 3_000 * ONE]


@pytest.mark.parametrize(
    "body",
    [
        "Service unavailable",
        "<html>" + "We are busy. " * 20 + "</html>",
        "",
        '{"retCode":10016,"retMsg":"Server error.","result":{},"retExtInfo":{},"time":1672211918,'
        '"more":"so that it is long"}',
    ],
)
async def test_error_body_with_status_200_is_retried_in_the_same_round(
    server: CannedServer, body: str
) -> None:
    """The fields of an error object must not be mistaken for a market list that lacks the pair."""
    busy = make_response(body)
    server.serve("/t?s=ETHUSD", busy, make_response('{"ETHUSD": 3000}'))
    lists = Source("lists", server.url + "/t?s={pairs}", ("{base}{quote}",), each="{base}{quote}")
    for source in (lists, at(server, "one", busy, priced("3000"))):
        price, requests, _ = await observe(source)
        assert price.price == 3_000 * ONE, price.detail
        assert sum(requests.values()) == 2


@pytest.mark.parametrize(
    ("header", "reason"),
    [
        ("age: 2147483648", "stale"),
        ("age: 7200, 30", "stale"),
        ("date: Thu, 01 Jan 2015 00:00:00 GMT", "stale"),
        ("age: 5", ""),
        ("date: yesterday", ""),
    ],
)
async def test_age_and_date_headers_determine_staleness(
    server: CannedServer, header: str, reason: str
) -> None:
    response = make_response('{"price": 3000}', extra=f"{header}\r\n")
    price, _, _ = await observe(at(server, "one", response))
    assert price.reason == reason


def test_currency_alias_may_be_non_ascii() -> None:
    source = Source("a", "https://a/{base}", ("{base}",), aliases=(("LIFE", "币安人生"),))
    request = source.expand("LIFE-USD")
    assert request.url == "https://a/%E5%B8%81%E5%AE%89%E4%BA%BA%E7%94%9F"
    assert request.readings[0].path == ("币安人生",)


@pytest.mark.parametrize(
    "fields",
    [
        {"url": "https://key:s3cr3tpw#1@a.example/"},
        {"url": "https://key:s3cr3tpw/1@a.example/"},
        {"url": "https://a.example/{s3cr3tpw}"},
        {"headers": (("X-Key: s3cr3tpw", Credential("env", "KEY")),)},
    ],
)
def test_configuration_errors_omit_possible_passwords(
    fields: dict[str, object],
) -> None:
    good: dict[str, object] = {"name": "a", "url": "https://a/", "path": ("p",)}
    with pytest.raises(ValueError, match=r"^(url|headers): ") as caught:
        Source(**good | fields)  # type: ignore[arg-type]  # one of them is wrong on purpose
    assert "s3cr3t" not in str(caught.value)


# --- invalid responses -----------------------------------------------------------------------


def gzipped(body: bytes) -> bytes:
    return make_response(gzip.compress(body), extra="content-encoding: gzip\r\n")


async def endless(writer: asyncio.StreamWriter) -> None:
    writer.write(b"HTTP/1.1 200 OK\r\ncontent-type: application/json\r\n\r\n")
    while True:  # ends only when the client closes the connection
        writer.write(b" " * 65_536)
        await writer.drain()


async def silent(writer: asyncio.StreamWriter) -> None:
    await asyncio.Event().wait()


async def dripping(writer: asyncio.StreamWriter) -> None:
    writer.write(b"HTTP/1.1 200 OK\r\ncontent-type: application/json\r\n\r\n")
    while True:
        writer.write(b" ")
        await writer.drain()
        await asyncio.sleep(0.005)  # simulates a slow server


async def hang_up(writer: asyncio.StreamWriter) -> None:
    writer.write(b"HTTP/1.1 200 OK\r\ncontent-length: 100\r\n\r\n{")


WRONG: dict[str, tuple[object, str]] = {
    "HTML": (make_response("<html>busy</html>", kind="text/html"), "invalid_json"),
    "a picture": (make_response(b"\x89PNG", kind="image/png"), "invalid_json"),
    "429": (make_response("{}", status="429 Too Many Requests"), "http_429"),
    "403": (make_response("{}", status="403 Forbidden"), "http_4xx"),
    "503": (make_response("{}", status="503 Unavailable"), "http_5xx"),
    "204": (make_response("", status="204 No Content"), "http_2xx"),
    "redirect to elsewhere": (
        make_response("", status="302 Found", extra="location: http://127.0.0.1:9/price\r\n"),
        "redirect",
    ),
    "NaN": (priced("NaN"), "not_finite"),
    "NaN as text": (priced('"NaN"'), "not_finite"),
    "Infinity": (priced("Infinity"), "not_finite"),
    "minus infinity as text": (priced('"-inf"'), "not_finite"),
    "negative": (priced('"-3000.00"'), "negative"),
    "zero": (priced('"0.00"'), "zero"),
    "rounds to zero": (priced('"0.0000000000000000005"'), "out_of_range"),
    "a word": (priced('"three thousand"'), "not_a_number"),
    "empty text": (priced('""'), "not_a_number"),
    "a newline after": (priced('"3000\\n"'), "not_a_number"),
    "thousands' commas": (priced('"3,000.00"'), "not_a_number"),
    "underscores": (priced('"3_000"'), "not_a_number"),
    "other scripts' digits": (priced('"\u0663\u0660\u0660\u0660"'), "not_a_number"),
    "hexadecimal": (priced('"0x0bb8"'), "not_a_number"),
    "huge exponent": (priced("1e999999999"), "out_of_range"),
    "tiny exponent": (priced("1e-999999999"), "out_of_range"),
    "endless exponent": (priced("1e" + "9" * 90), "not_a_number"),
    "true": (priced("true"), "not_a_number"),
    "null": (priced("null"), "not_a_number"),
    "nested object": (priced('{"usd": "3000"}'), "not_a_number"),
    "list": (priced('["3000"]'), "not_a_number"),
    "40 digits": (priced("3" * 40), "out_of_range"),
    "60 000 digits": (priced("3" * 60_000), "too_long"),
    "above 2^96": (priced('"79228162514.264337593543950336"'), "out_of_range"),
    "missing path": (make_response('{"prices": 3000}'), "missing_path"),
    "a list instead": (make_response("[3000]"), "missing_path"),
    "only a number": (make_response("3000"), "missing_path"),
    "cut JSON": (make_response('{"price": "30'), "invalid_json"),
    "two JSON values": (make_response('{"price":1}{"price":2}'), "invalid_json"),
    "empty body": (make_response(""), "invalid_json"),
    "not UTF-8": (make_response(b'{"price": "\xff"}'), "invalid_json"),
    "deep nesting": (make_response("[" * 60_000), "invalid_json"),
    "too large": (make_response(b'{"price": 3000}' + b" " * BODY_BYTES_MAX), "too_large"),
    "a gigabyte": (endless, "too_large"),
    "a gigabyte in gzip": (gzipped(b'{"price": 3000}' + b" " * 30_000_000), "too_large"),
    "broken gzip": (make_response("{}", extra="content-encoding: gzip\r\n"), "encoding"),
    "half a gzip": (
        make_response(gzip.compress(b'{"price":3000}')[:-9], extra="content-encoding: gzip\r\n"),
        "encoding",
    ),
    "another encoding": (
        make_response(b"\x8b\0\x80{}\3", extra="content-encoding: br\r\n"),
        "encoding",
    ),
    "not HTTP": (b"SSH-2.0-OpenSSH_9.2\r\n\r\n", "protocol"),
    "hangs up": (hang_up, "protocol"),
    "endless headers": (b"HTTP/1.1 200 OK\r\nx: " + b"x" * 200_000, "protocol"),
}


@pytest.mark.parametrize("case", WRONG)
async def test_invalid_response_gives_a_reason_and_no_price(
    server: CannedServer, case: str
) -> None:
    response, reason = WRONG[case]
    price, _, answers = await observe(at(server, "one", response))
    assert (price.price, price.reason) == (0, reason)
    assert answers == {("one", reason): 1}
    assert len(price.detail) < 400, "untrusted text must not flood the log"


@pytest.mark.parametrize(
    ("written", "units"),
    [
        ("1.2e-05", 12 * 10**12),
        ('"1.527E-07"', 1527 * 10**8),
        ("3e3", 3_000 * ONE),
        ('"+3000."', 3_000 * ONE),
        ('".5"', ONE // 2),
        ("135000000", 135_000_000 * ONE),
        ('"3000.' + "1" * 40 + '"', 3_000 * ONE + int("1" * 18)),
        ("0.0000000000000000025", 2),
        ('"79228162514.264337593543950335"', PRICE_MAX),
    ],
)
async def test_price_is_accepted_in_any_numeric_notation(
    server: CannedServer, written: str, units: int
) -> None:
    price, _, _ = await observe(at(server, "one", priced(written)))
    assert price.price == units


@pytest.mark.parametrize(
    "response",
    [
        make_response('{"price": 3000}', kind="application/javascript"),
        make_response('{"price": 3000}', kind="application/octet-stream; charset=utf-8"),
        make_response(b"\xef\xbb\xbf" + b'{"price": 3000}'),
        make_response('{"price": 3000}'.encode("utf-16")),
    ],
)
async def test_json_is_parsed_regardless_of_content_type_and_encoding(
    server: CannedServer, response: bytes
) -> None:
    price, _, _ = await observe(at(server, "one", response))
    assert price.price == 3_000 * ONE


async def test_http_error_detail_quotes_the_response_body(server: CannedServer) -> None:
    body = '{"code":0,"msg":"Service unavailable from a restricted location"}'
    blocked = make_response(body, status="451 Unavailable For Legal Reasons")
    price, _, _ = await observe(at(server, "one", blocked))
    assert price.reason == "http_4xx"
    assert f"one: http_4xx: status 451: '{body}'" in price.detail


async def test_deeply_nested_json_fails_cleanly(server: CannedServer) -> None:
    body = '{"price":' * 5_000 + "1" + "}" * 5_000
    price, _, _ = await observe(at(server, "one", make_response(body)))
    assert price.reason in ("invalid_json", "not_a_number")


@pytest.mark.parametrize("response", [silent, dripping])
async def test_timeout_covers_the_whole_response(server: CannedServer, response: object) -> None:
    price, requests, _ = await observe(at(server, "slow", response, priced("3")), timeout_s=0.3)
    assert price.price == 3 * ONE
    assert list(requests) == [("slow", "timeout"), ("slow", "ok")]


async def test_closed_port_is_a_connection_failure() -> None:
    async with CannedServer.start() as gone:
        source = at(gone, "gone", b"")
    price, requests, _ = await observe(source)
    assert price.reason == "connection"
    assert f"('127.0.0.1', {gone.url.rpartition(':')[2]})" in price.detail, "address is missing"
    assert list(requests) == [("gone", "connection")]


async def test_observation_deadline_overrides_the_request_timeout(
    server: CannedServer,
) -> None:
    price, _, _ = await observe(at(server, "slow", silent), timeout_s=600, deadline_s=0.05)
    assert (price.price, price.reason) == (0, "timeout")
    assert "slow: timeout: no response within 0.05 s" in price.detail


async def test_deadline_is_doubled_while_there_is_no_price(server: CannedServer) -> None:
    async def late(writer: asyncio.StreamWriter) -> None:
        await asyncio.sleep(0.6)  # simulates a slow server
        writer.write(priced("3000"))

    price, _, _ = await observe(at(server, "late", late), deadline_s=0.5)
    assert price.price == 3_000 * ONE


async def test_quotes_received_by_the_deadline_are_used(server: CannedServer) -> None:
    sources = [at(server, "quick", priced("3000")), at(server, "slow", silent)]
    bounds = {PAIR: PriceBounds(min_sources=1)}
    price, requests, answers = await observe(*sources, bounds=bounds, timeout_s=600, deadline_s=0.2)
    assert (price.price, price.sources) == (3_000 * ONE, ("quick",))
    assert requests == answers == {("quick", "ok"): 1, ("slow", "timeout"): 1}


async def test_deadline_between_attempts_reports_the_last_failure(
    server: CannedServer,
) -> None:
    busy = make_response("{}", status="503 Unavailable")
    never = asyncio.Event()
    source = at(server, "busy", busy)
    price, _, _ = await observe(source, deadline_s=0.2, sleep=lambda _: never.wait())
    assert price.reason == "http_5xx"


@pytest.mark.slow
@given(st.binary(max_size=200) | st.text(max_size=200).map(str.encode))
def test_arbitrary_bytes_give_a_price_or_a_source_error(body: bytes) -> None:
    try:
        price = ParsedResponse(body).read_quote(READING, "s").price
    except SourceError:
        return
    assert price > 0


@given(st.integers(1, 10**17), st.integers(7, 18))
def test_price_is_parsed_without_losing_digits(units: int, decimals: int) -> None:
    written = Decimal(units).scaleb(-decimals)
    body = f'{{"price": "{written:f}"}}'.encode()
    assert ParsedResponse(body).read_quote(READING, "s").price == written


# --- retries ---------------------------------------------------------------------------------


async def test_transient_failure_is_retried_with_exponential_backoff(
    server: CannedServer,
) -> None:
    busy = make_response("{}", status="503 Service Unavailable")
    pauses = Pauses()
    source = at(server, "busy", busy, busy, priced("3000"))
    price, requests, answers = await observe(source, sleep=pauses)
    assert price.price == 3_000 * ONE
    assert pauses.taken == [0.25, 0.5]
    assert requests == {("busy", "http_5xx"): 2, ("busy", "ok"): 1}
    assert answers == {("busy", "ok"): 1}


async def test_invalid_price_is_not_retried(server: CannedServer) -> None:
    await observe(at(server, "wrong", priced('"-1"'), priced("3000")))
    assert server.count("/wrong") == 1


async def test_slow_source_is_not_retried_once_there_are_enough_quotes(
    server: CannedServer,
) -> None:
    quick = [at(server, name, priced("3000")) for name in "ab"]
    price, requests, _ = await observe(*quick, at(server, "slow", silent), timeout_s=0.2)
    assert price.sources == ("a", "b")
    assert requests[("slow", "timeout")] == 1


BUSY = make_response('{"error":["EService:Unavailable"]}')


@pytest.mark.parametrize("query", ["", "?pair={pairs}"])
async def test_busy_response_is_retried_and_counted_as_a_successful_request(
    server: CannedServer, query: str
) -> None:
    good = make_response('{"error":[],"result":{"ETHUSD":{"c":["3000","1"]}}}')
    server.serve("/t" + query.replace("{pairs}", "ETHUSD"), BUSY, good)
    path = ("result", "{base}{quote}", "c", "0")
    source = Source("busy", f"{server.url}/t{query}", path, each="{base}{quote}")
    price, requests, answers = await observe(source)
    assert price.price == 3_000 * ONE
    assert requests == {("busy", "ok"): 2}
    assert answers == {("busy", "ok"): 1}


async def test_persistently_busy_source_is_not_retried_in_the_next_round(
    server: CannedServer,
) -> None:
    good = priced("3000")
    observer = make_observer(at(server, "busy", *[BUSY] * 9, good, BUSY, good))
    request_count = []
    for _ in range(4):
        seen = await observer.observe([PAIR], 5)
        request_count.append((len(server.heads), bool(seen[0].price)))
    await observer.aclose()
    assert request_count == [(8, False), (9, False), (10, True), (12, True)]


def refuse(status: str, retry_after: str) -> bytes:
    return make_response(
        '{"msg":"slow down"}', status=status, extra=f"retry-after: {retry_after}\r\n"
    )


@pytest.mark.parametrize(
    ("header", "retry_after_s"),
    [
        ("30.5", 31),
        ("99999999999", 86_400),
        ("Fri Jan  1 00:00:00 2100", 86_400),
        ("-5", 0),
        ("soon", 0),
    ],
)
async def test_retry_after_is_parsed_in_every_format(
    server: CannedServer, header: str, retry_after_s: int
) -> None:
    url = server.serve("/busy", refuse("429 Too Many", header))
    async with make_client() as client:
        with pytest.raises(SourceError) as caught:
            await fetch(client, url, 5)
    assert caught.value.retry_after_s == retry_after_s


@pytest.mark.parametrize(
    ("status", "reason"),
    [("429 Too Many", "http_429"), ("418 Teapot", "http_429"), ("503 Away", "http_5xx")],
)
@pytest.mark.parametrize("is_date", [False, True])
async def test_no_request_is_sent_until_retry_after_has_passed(
    server: CannedServer, status: str, reason: str, is_date: bool
) -> None:
    # An HTTP date has whole seconds and the response takes time, so the delay is just under 60 s.
    until = format_datetime(datetime.now(UTC) + timedelta(seconds=60), usegmt=True)
    source = at(server, "one", refuse(status, until if is_date else "60"), priced("3000"))
    clock = ManualClock(NOW_S * 1_000)
    observer = make_observer(source, clock=clock)
    for mono_ms, request_count in [(0, 1), (10_000, 1), (30_000, 1), (60_000, 2)]:
        clock.mono_ms = mono_ms
        (price,) = await observer.observe([PAIR], 5)
        assert len(server.heads) == request_count
        if request_count == 1:
            assert price.reason == reason
            assert "slow down" in price.detail
            assert "; requests are paused until 2023-11-14 22:1" in price.detail
    assert price.price == 3_000 * ONE
    await observer.aclose()


async def test_short_retry_after_is_awaited_in_the_same_round(
    server: CannedServer,
) -> None:
    clock = ManualClock(NOW_S * 1_000)
    pauses = Pauses(clock)
    source = at(server, "one", refuse("429 Too Many", "1"), priced("3000"))
    price, _, _ = await observe(source, clock=clock, sleep=pauses)
    assert price.price == 3_000 * ONE
    assert pauses.taken == [1]


async def test_retry_after_also_stops_queued_requests(
    server: CannedServer,
) -> None:
    pairs = [f"C{number:02}-USD" for number in range(60)]
    for pair in pairs:
        server.serve(f"/{pair}", refuse("429 Too Many", "60"))
    source = Source("one", server.url + "/{pair}", ("price",))
    prices, _, _ = await observe_all(source, pairs=pairs)
    assert {price.reason for price in prices.values()} == {"http_429"}
    assert len(server.heads) <= REQUESTS_MAX


@pytest.mark.parametrize(("age", "reason"), [("7200", "stale"), ("30", "ok"), ("soon", "ok")])
async def test_response_with_a_large_age_header_is_stale(
    server: CannedServer, age: str, reason: str
) -> None:
    cached = make_response('{"price": 3000}', extra=f"age: {age}\r\n")
    _, _, answers = await observe(at(server, "one", cached))
    assert answers == {("one", reason): 1}


async def test_unlisted_pair_keeps_its_reason_during_other_failures(
    server: CannedServer,
) -> None:
    table = make_response(json.dumps({f"C{number}": 1 for number in range(40)} | {"ETH": 3_000}))
    away = make_response("{}", status="404 Not Found")
    source = Source("all", server.serve("/all", table, table, away, away, table), ("{base}",))
    source = replace(source, stale_after_s=86_400)
    clock = ManualClock(NOW_S * 1_000)
    observer = make_observer(source, clock=clock)
    reasons = []
    for mono_ms in (0, 0, UNLISTED_MS - 1, UNLISTED_MS, UNLISTED_MS + 1):
        clock.mono_ms = mono_ms
        seen = await observer.observe([PAIR, "FOO-USD"], 5)
        reasons.append([price.reason for price in seen])
    await observer.aclose()
    believed = ["http_4xx", "unlisted"]
    assert reasons[1:] == [["", "unlisted"], believed, ["http_4xx", "http_4xx"], ["", "unlisted"]]


async def test_currency_aliases_apply_to_the_request_and_the_response(
    server: CannedServer,
) -> None:
    body = '{"shiba-inu": {"usd": 1.2e-05}, "bitcoin": {"usd": 60000}}'
    server.serve("/price?ids=shiba-inu,bitcoin&vs=usd", make_response(body))
    source = Source(
        "by-name",
        server.url + "/price?ids={pairs}&vs=usd",
        ("{base}", "usd"),
        each="{base}",
        aliases=(("SHIB", "shiba-inu"), ("BTC", "bitcoin")),
    )
    prices, _, _ = await observe_all(source, pairs=["SHIB-USD", "BTC-USD"])
    assert [price.price for price in prices.values()] == [12 * 10**12, 60_000 * ONE]


# --- several sources -------------------------------------------------------------------------


async def test_the_price_is_the_median_of_all_sources_with_their_spread(
    server: CannedServer,
) -> None:
    sources = [at(server, name, priced(f'"{price}"')) for name, price in
               [("a", "3000.00"), ("b", "3003.00"), ("c", "3001.00")]]  # fmt: skip
    price, _, _ = await observe(*sources, min_sources=3)
    assert price == SourcePrice(PAIR, 3_001 * ONE, 10, ("a", "b", "c"))


async def test_median_of_an_even_count_is_averaged_before_rounding(server: CannedServer) -> None:
    # Rounding half to even first would give 2 and 3 units, whose mean rounds to 2.
    sources = [at(server, "a", priced("2.5e-18")), at(server, "b", priced("2.7e-18"))]
    price, _, _ = await observe(*sources)
    assert price.price == 3


@pytest.mark.parametrize("outlier", ["30.00", "3200.00", "2800.00", "90000.00"])
async def test_one_outlier_among_three_sources_is_reported_and_outvoted(
    server: CannedServer, outlier: str
) -> None:
    sources = [at(server, "a", priced("3000")), at(server, "b", priced("3002")),
               at(server, "bad", priced(outlier))]  # fmt: skip
    price, requests, answers = await observe(*sources, min_sources=2)
    assert price.price in (3_000 * ONE, 3_002 * ONE)
    assert price.sources == ("a", "b", "bad")
    assert (requests[("bad", "ok")], answers[("bad", "outlier")]) == (1, 1)


def trade(server: CannedServer, name: str, price: str, volume: str) -> Source:
    url = server.serve(f"/{name}", make_response(f'{{"p": {price}, "v": {volume}}}'))
    return Source(name, url, ("p",), volume_path=("v",))


@pytest.mark.parametrize(
    ("trades", "plain", "weighted"),
    [
        # Each tuple is a source's price and volume.
        ([("3000", "1"), ("3010", "1"), ("3020", "8")], 3_010, 3_020),
        ([("3000", "1"), ("3010", "3"), ("3020", "2")], 3_010, 3_010),
        ([("3000", "2"), ("3010", "2")], 3_005, 3_005),
        ([("3000", "null"), ("3010", "5"), ("3020", "9")], 3_010, 3_010),
        # An outlier has no weight even if it has 90% of the volume.
        ([("3000", "1"), ("3010", "1"), ("4000", "18")], 3_010, 3_005),
        # If all quotes are outliers, none has a weight.
        ([("2000", "1"), ("2500", "9"), ("3500", "1"), ("4000", "1")], 3_000, 3_000),
        # A price with zero 24-hour volume is stale.
        ([("3000", "0"), ("3010", "5"), ("3010", "1"), ("3020", "0.0")], 3_010, 3_010),
    ],
)
async def test_median_is_weighted_by_volume_when_configured(
    server: CannedServer, trades: list[tuple[str, str]], plain: int, weighted: int
) -> None:
    sources = [trade(server, f"s{place}", *one) for place, one in enumerate(trades)]
    for is_weighted, expected in [(False, plain), (True, weighted)]:
        price, _, _ = await observe(*sources, is_weighted=is_weighted)
        assert price.price == expected * ONE


async def test_equal_prices_with_and_without_a_timestamp_are_aggregated(
    server: CannedServer,
) -> None:
    timed = server.serve("/timed", make_response(f'{{"p": 3000, "t": {NOW_S}}}'))
    price, _, _ = await observe(at(server, "a", priced("3000")), Source("b", timed, ("p",), ("t",)))
    assert price.price == 3_000 * ONE


async def test_two_conflicting_sources_give_no_price(server: CannedServer) -> None:
    price, _, _ = await observe(at(server, "a", priced("3000")), at(server, "b", priced("4000")))
    assert price.reason == "outlier"


async def test_too_few_sources_error_lists_each_failure(server: CannedServer) -> None:
    sources = [at(server, "a", priced("3000")), at(server, "b", priced("0")),
               at(server, "c", priced("true"))]  # fmt: skip
    price, _, _ = await observe(*sources, min_sources=2)
    assert price.reason == "too_few_sources"
    assert "1 of 2" in price.detail
    assert "b: zero" in price.detail
    assert "c: not_a_number" in price.detail


# --- timestamps and pair checks --------------------------------------------------------------


@pytest.mark.parametrize(
    ("unit", "written", "reason"),
    [
        ("s", f"{NOW_S}", "ok"),
        ("s", f'"{NOW_S}.5"', "ok"),
        ("s", f"{NOW_S:e}", "ok"),
        ("ms", f"{NOW_S * 1000}", "ok"),
        ("us", f"{NOW_S * 10**6}", "ok"),
        ("ns", f"{NOW_S * 10**9}", "ok"),
        ("rfc3339", '"2023-11-14T22:13:20.123Z"', "ok"),
        ("s", f"{NOW_S - 61}", "stale"),
        ("s", f"{NOW_S + 62}", "ahead"),
        ("s", f"{NOW_S * 1000}", "ahead"),
        ("rfc3339", '"2023-11-14T22:00:00Z"', "stale"),
        ("rfc3339", '"2023-11-14T22:13:20"', "bad_time"),
        ("rfc3339", '"2023-11-14"', "stale"),
        ("rfc3339", '"2023-11-15"', "ahead"),
        ("rfc3339", '"2023-11-31"', "bad_time"),
        ("rfc3339", '"yesterday"', "bad_time"),
        ("rfc3339", '"0001-01-01T00:00:00+01:00"', "bad_time"),
        ("s", '"NaN"', "bad_time"),
        ("s", "null", "bad_time"),
        ("s", "9" * 41, "bad_time"),
    ],
)
async def test_source_timestamp_is_parsed_and_checked(
    server: CannedServer, unit: str, written: str, reason: str
) -> None:
    url = server.serve("/timed", make_response(f'{{"p": "3000", "t": {written}}}'))
    source = Source("timed", url, ("p",), ("t",), time_unit=unit)
    _, _, answers = await observe(source)
    assert answers == {("timed", reason): 1}


async def test_response_for_another_pair_is_rejected(server: CannedServer) -> None:
    body = '{"data":{"currency":"USD","rates":{"USD":"1.0"}}}'
    server.serve("/v2/exchange-rates?currency=ETH", make_response(body))
    price, _, _ = await observe(make_coinbase_like("coinbase", server.url))
    assert price.reason == "wrong_pair"


# --- HTTP client behaviour -------------------------------------------------------------------


async def test_no_proxy_is_taken_from_the_environment(
    server: CannedServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name in ("http_proxy", "HTTP_PROXY", "ALL_PROXY"):
        monkeypatch.setenv(name, "http://127.0.0.1:9")
    _, requests, _ = await observe(at(server, "one", priced("3000")))
    assert requests == {("one", "ok"): 1}


async def test_compressed_responses_are_decoded(server: CannedServer) -> None:
    deflated = make_response(
        zlib.compress(b'{"price":"3000"}'), extra="content-encoding: deflate\r\n"
    )
    for response in (gzipped(b'{"price": "3000"}'), deflated):
        price, _, _ = await observe(at(server, "one", response))
        assert price.price == 3_000 * ONE


async def test_cookies_are_not_kept(server: CannedServer) -> None:
    cookie = "set-cookie: a=b\r\nconnection: close\r\n"
    source = at(server, "one", make_response('{"price": 1}', extra=cookie))
    observer = make_observer(source)
    for _ in range(2):
        await observer.observe([PAIR], 5)
    await observer.aclose()
    assert [head for head in server.heads if "cookie" in head.lower()] == []
    assert len(server.heads) == 2


# --- configuration errors --------------------------------------------------------------------


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({"name": "Coin Base"}, "name: got 'Coin Base', expected 1 to 32 lower-case"),
        ({"url": "ftp://a/b"}, "expected http:// or https://"),
        ({"url": "https://{base}.example/x"}, "a fixed host"),
        (
            {"url": "https://a/{symbol}"},
            r"unknown placeholder \{symbol\}; expected one of base, quote",
        ),
        ({"url": "https://a/{base.__class__}"}, "unknown placeholder"),
        ({"url": "https://a/{base"}, "unmatched brace"),
        ({"url": "https://a/ b"}, "without spaces"),
        ({"url": "https://a/{pairs}/{base}"}, "cannot be combined with other placeholders"),
        ({"path": ("{pairs}",)}, "path: unknown placeholder"),
        ({"each": "{symbol}"}, "each: unknown placeholder"),
        ({"url": "https://a:99999/"}, "a fixed host, with a valid port number"),
        ({"path": ()}, r"path: got \(\), expected 1 to 16 keys"),
        ({"path": ("a", "")}, "keys of 1 to 1024 characters"),
        ({"time_path": ("{now}",)}, "time_path: unknown placeholder"),
        ({"time_unit": "min"}, "time_unit: got 'min', expected one of s, ms"),
        ({"aliases": (("USD", " U"),)}, "aliases: got 'USD' = ' U'"),
    ],
)
def test_invalid_source_error_names_the_field_and_allowed_values(
    fields: dict[str, object], message: str
) -> None:
    good: dict[str, object] = {"name": "a", "url": "https://a/{base}", "path": ("p",)}
    with pytest.raises(ValueError, match=message):
        Source(**(good | fields))  # type: ignore[arg-type]  # wrong on purpose


def test_a_url_with_a_password_is_refused_without_repeating_it() -> None:
    with pytest.raises(ValueError, match="must not contain a user name or password") as caught:
        Source("a", "https://me:hunter2@a/", ("p",))
    assert "hunter2" not in str(caught.value)


@pytest.mark.parametrize("min_sources", [0, 2])
def test_min_sources_out_of_range_is_rejected(min_sources: int) -> None:
    with pytest.raises(ValueError, match="min_sources"):
        make_observer(PRESETS["coinbase"], min_sources=min_sources)


async def test_describe_shows_each_source_result_and_failure(
    server: CannedServer,
) -> None:
    blocked = make_response('{"msg": "not in your country"}', status="451 Unavailable")
    clock = ManualClock(NOW_S * 1_000)
    observer = make_observer(
        at(server, "a", priced("3000")),
        at(server, "b", priced("3003")),
        at(server, "c", priced("6448.22")),
        at(server, "d", blocked),
        clock=clock,
    )
    await observer.observe([PAIR], 20)
    clock.wall_ms += 15_000
    await observer.observe([PAIR], 20)
    answers = {one.source: one for one in observer.describe(PAIR)}
    assert observer.describe() == tuple(answers.values())
    await observer.aclose()
    assert {(one.pair, one.market) for one in answers.values()} == {(PAIR, PAIR)}
    assert (answers["a"].price, answers["a"].deviation_bp, answers["a"].since_ms) == (
        3000 * ONE,
        -10,
        None,
    )
    off = answers["c"]
    assert (off.price, off.deviation_bp, off.reason) == (644822 * ONE // 100, 11473, "outlier")
    assert (answers["d"].price, answers["d"].reason) == (0, "http_4xx")
    assert "not in your country" in answers["d"].detail
    assert off.since_ms == answers["d"].since_ms == NOW_S * 1_000, "time of the first failure"


async def test_describe_shows_the_deviation_of_conflicting_sources(
    server: CannedServer,
) -> None:
    observer = make_observer(at(server, "a", priced("1")), at(server, "b", priced("3")))
    await observer.observe([PAIR], 20)
    assert [one.deviation_bp for one in observer.describe(PAIR)] == [-5000, 5000]
    await observer.aclose()


async def test_describe_includes_the_conversion_rate(server: CannedServer) -> None:
    tether = Source("a", server.serve("/a", priced("3001")), ("price",), quotes=(("USD", "USDT"),))
    dollars = Source("b", server.serve("/b", make_response('{"USDT": 1}')), ("{base}",))
    observer = make_observer(tether, dollars, bounds={PAIR: PriceBounds(sources=("a", "b"))})
    await observer.observe([PAIR], 20)
    answers = [(one.source, one.pair, one.market) for one in observer.describe(PAIR)]
    assert answers == [
        ("a", PAIR, "ETH-USDT"),
        ("b", PAIR, PAIR),
        ("b", "USDT-USD", "USDT-USD"),
    ]
    await observer.aclose()
