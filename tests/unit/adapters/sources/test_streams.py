"""WebSocket streams save requests in short rounds, and their failures never cost a round."""

from __future__ import annotations

import asyncio
import json
import logging
import ssl
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from websockets.asyncio.server import ServerConnection, serve
from websockets.exceptions import ConnectionClosed

from gossip_price.adapters.sources import bounded_connection, stream
from gossip_price.markets.price_bounds import parse_bounds
from gossip_price.markets.source_syntax import Credential
from gossip_price.markets.sources import Source, Stream
from gossip_price.network.bands import name_edges
from support.sources.canned_server import CannedServer, ManualClock, make_response
from support.sources.certificates import make_private_ca_certificates
from support.sources.price_observer import NOW_S, ONE, make_observer

REQUESTED = 3000
STREAMED = 3001
PAIRS = ("ETH-USD", "BTC-USD")
TABLE = json.dumps(dict.fromkeys([*PAIRS, "ETH-USDT"], REQUESTED) | {"USDT-USD": 1})


@pytest.fixture(autouse=True)
def unpaced(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(stream, "SUBSCRIBE_S", 0)


def list_streams() -> list[asyncio.Task[None]]:
    return [task for task in asyncio.all_tasks() if task.get_name() == "stream venue"]


async def wait_for_end() -> None:
    for task in list_streams():
        await asyncio.wait([task])


def list_logged(caplog: pytest.LogCaptureFixture) -> list[str]:
    """Return each stream log record as its event, reason and detail."""
    logged = [vars(record) for record in caplog.records if record.name == stream.__name__]
    return [
        " ".join(one[key] for key in ("msg", "reason", "detail") if key in one) for one in logged
    ]


class Venue:
    """A fake exchange with HTTP and WebSocket endpoints, and an observer with a manual clock."""

    socket: ServerConnection

    def __init__(
        self, http: CannedServer, sockets: asyncio.Queue[ServerConnection], url: str
    ) -> None:
        self.http = http
        self.clock = ManualClock(NOW_S * 1_000, 1_000_000)
        self.stream = Stream(url, '{"to": "{pair}"}', ("s",), ("p",), time_path=("t",), ping="ping")
        self.source = Source("venue", http.serve("/all", make_response(TABLE)), ("{pair}",))
        self._sockets = sockets

    def start(self, *others: Source, **options: Any) -> None:
        source = replace(self.source, stream=self.stream)
        self.node = make_observer(source, *others, clock=self.clock, **options)

    def advance(self, seconds: int) -> None:
        self.clock.wall_ms += seconds * 1_000
        self.clock.mono_ms += seconds * 1_000

    async def observe(self, pairs: Sequence[str] = PAIRS, after_s: int = 0) -> list[int]:
        self.advance(after_s)
        return [one.price // ONE for one in await self.node.observe(pairs, 20)]

    async def connect(self, pairs: Sequence[str] = PAIRS) -> None:
        """Run short rounds until the observer opens its stream."""
        while not list_streams():
            await self.observe(pairs, after_s=5)
        self.socket = await self._sockets.get()

    async def tick(self, *markets: str, price: object = STREAMED, age_s: int = 0) -> None:
        for market in markets:
            time_s = self.clock.wall_ms // 1_000 - age_s
            await self.send(json.dumps({"s": market, "p": price, "t": time_s}))

    async def send(self, message: str | bytes) -> None:
        """Send a message and wait until the observer has read it or disconnected."""
        with suppress(ConnectionClosed):
            await self.socket.send(message)
            await (await self.socket.ping())


@asynccontextmanager
async def open_venue(tls: ssl.SSLContext | None = None) -> AsyncIterator[Venue]:
    sockets: asyncio.Queue[ServerConnection] = asyncio.Queue()

    async def accept(socket: ServerConnection) -> None:
        sockets.put_nowait(socket)
        await socket.wait_closed()

    async with CannedServer.start() as http, serve(accept, "127.0.0.1", 0, ssl=tls) as server:
        port = next(iter(server.sockets)).getsockname()[1]
        venue = Venue(http, sockets, f"{'wss' if tls else 'ws'}://127.0.0.1:{port}")
        try:
            async with asyncio.timeout(60):
                yield venue
        finally:
            await venue.node.aclose()
        assert not list_streams()


async def test_band_comes_from_the_streamed_book() -> None:
    pairs = ("ETH-USD", *name_edges("ETH-USD"))
    async with open_venue() as venue:
        venue.stream = venue.stream._replace(bid_path=("b",), ask_path=("a",))
        venue.start()
        await venue.connect(pairs)
        assert await venue.socket.recv() == '{"to": "ETH-USD"}'
        now_s = venue.clock.wall_ms // 1_000
        await venue.send(
            json.dumps({"s": "ETH-USD", "p": STREAMED, "b": 2990, "a": 3020, "t": now_s})
        )
        assert await venue.observe(pairs) == [STREAMED, 2990, 3020]


async def test_streamed_prices_are_not_requested() -> None:
    async with open_venue() as venue:
        venue.start()
        await venue.connect()
        assert [await venue.socket.recv() for _ in PAIRS] == [f'{{"to": "{one}"}}' for one in PAIRS]
        await venue.tick("ETH-USD")
        assert await venue.observe() == [STREAMED, REQUESTED]
        assert [one.latency_ms for one in venue.node.describe()] == [None, 0]
        await venue.tick("BTC-USD")
        requests = venue.http.count("/all")
        assert await venue.observe() == [STREAMED, STREAMED]
        assert venue.http.count("/all") == requests


async def test_stream_counts_for_a_pair_once_it_has_agreed_with_a_request(caplog) -> None:
    async with open_venue() as venue:
        venue.start()
        await venue.connect()
        for wrong in (3151, 6000):
            await venue.tick("ETH-USD", price=wrong)
            await venue.tick("BTC-USD", price=3150)
            assert await venue.observe() == [REQUESTED, 3150]
        (warning,) = venue.node.warnings
        assert "gave 3151 for ETH-USD, but a request gave 3000" in warning
        assert caplog.messages.count("stream_differs") == 1

        await venue.tick("ETH-USD")
        assert await venue.observe() == [STREAMED, 3150]
        assert not venue.node.warnings
        await venue.tick("ETH-USD", price=1000)
        assert await venue.observe() == [1000, 3150], "it then follows a crash"


async def test_market_that_moves_before_the_stream_opens_is_no_difference() -> None:
    async with open_venue() as venue:
        venue.start()
        await venue.connect()
        venue.http.serve("/all", make_response(json.dumps(dict.fromkeys(PAIRS, 2000))))
        await venue.tick(*PAIRS, price=2001)
        assert await venue.observe() == [2000, 2000]
        assert not venue.node.warnings
        assert await venue.observe() == [2001, 2001]


async def test_stream_counts_if_no_request_has_priced_the_pair() -> None:
    async with open_venue() as venue:
        venue.http.serve("/all", make_response("", status=403))
        venue.start()
        await venue.connect()
        await venue.tick(*PAIRS, price=7)
        assert await venue.observe() == [7, 7]


async def test_failed_request_does_not_discard_streamed_prices() -> None:
    async with open_venue() as venue:
        venue.start()
        await venue.connect()
        await venue.tick("ETH-USD")
        venue.http.serve("/all", make_response("", status="503 No"))
        assert await venue.observe() == [STREAMED, 0]


@pytest.mark.parametrize(("listing", "requests"), [("", 3 + 1), ("?of={pairs}", 2 + 1)])
async def test_unlisted_pair_is_requested_once_per_hour(listing: str, requests: int) -> None:
    pairs = ("ETH-USD", "NOPE-USD")
    async with open_venue() as venue:
        venue.source = replace(venue.source, url=venue.source.url + listing)
        venue.http.serve("/all?of=ETH-USD", make_response(TABLE))
        venue.http.serve("/all?of=ETH-USD,NOPE-USD", make_response("", status="400 No"))
        venue.start()
        await venue.connect(pairs)
        for _ in range(125):  # just over an hour, so that the unlisted cache expires
            venue.advance(30)
            await venue.tick("ETH-USD")
            assert (await venue.observe(pairs))[1] == 0
            assert venue.node.seen[1].reason == "unlisted"
        assert venue.http.count("/all") == requests


async def test_a_streamed_price_in_tether_is_converted() -> None:
    pairs = ("ETH-USD", "ETH-USDT")
    async with open_venue() as venue:
        venue.source = replace(venue.source, quotes=(("USD", "USDT"),))
        rates = venue.http.serve("/rates", make_response('{"USDT-USD": 0.9}'))
        venue.start(Source("rates", rates, ("{pair}",), exclude=("ETH",)))
        await venue.connect(pairs)
        await venue.tick("ETH-USDT", price=3100)
        assert await venue.observe(pairs) == [2790, 3100]


@pytest.mark.parametrize(
    ("gaps_s", "count", "may_stream", "is_opened"),
    [
        ((0, 30, 30), 20, True, True),
        ((0, 30, 30), 21, True, False),
        ((0, 30, 30), 1, False, False),
        ((0, 12, 600, 600), 1, True, False),
        ((0, 12, 45), 1, True, False),
    ],
)
async def test_stream_opens_only_for_few_pairs_in_short_rounds(
    gaps_s: Sequence[int], count: int, may_stream: bool, is_opened: bool
) -> None:
    pairs = ["ETH-USD", *(f"C{number}-USD" for number in range(1, count))]
    table = json.dumps(dict.fromkeys(pairs, REQUESTED))
    pairs += ["UNLISTED-USD"]
    async with open_venue() as venue:
        venue.http.serve("/all", make_response(table))
        venue.start(may_stream=may_stream)
        for gap_s in gaps_s:
            assert not list_streams()
            await venue.observe(pairs, gap_s)
        assert bool(list_streams()) == is_opened


async def test_stream_closes_when_rounds_become_long() -> None:
    async with open_venue() as venue:
        venue.start()
        await venue.connect()
        await venue.tick("ETH-USD")
        venue.advance(40)
        await venue.tick("ETH-USD")
        await venue.socket.wait_closed()


async def test_silent_or_lagging_stream_is_not_used() -> None:
    async with open_venue() as venue:
        venue.start()
        await venue.connect()
        await venue.tick(*PAIRS, age_s=9)
        assert await venue.observe() == [REQUESTED, REQUESTED]
        await venue.tick(*PAIRS)
        assert await venue.observe(after_s=3) == [STREAMED, STREAMED]
        await venue.send('{"channel": "heartbeat"}')
        await venue.tick("BTC-USD", age_s=-9_999)
        assert await venue.observe(after_s=1) == [REQUESTED, REQUESTED]


async def test_unchanged_price_is_used_until_it_expires() -> None:
    async with open_venue() as venue:
        venue.stream = venue.stream._replace(time_path=None)
        venue.start()
        await venue.connect()
        await venue.tick("BTC-USD")
        for resting in (STREAMED, STREAMED, REQUESTED):
            venue.advance(25)
            await venue.tick("ETH-USD")
            assert await venue.observe() == [STREAMED, resting]


@pytest.mark.parametrize(
    "wrong", [{"price": 0}, {"price": None}, {"price": "1e30"}, {"age_s": 2}, {"age_s": -6}]
)
async def test_invalid_price_clears_the_previous_quote(wrong: dict[str, Any]) -> None:
    async with open_venue() as venue:
        venue.start()
        await venue.connect()
        await venue.tick(*PAIRS)
        for _ in range(2):
            await venue.tick("BTC-USD", **wrong)
            assert await venue.observe() == [STREAMED, REQUESTED]
        await venue.tick("BTC-USD")
        assert await venue.observe() == [STREAMED, STREAMED]


async def test_unrelated_messages_are_ignored() -> None:
    async with open_venue() as venue:
        venue.start()
        await venue.connect()
        await venue.tick(*PAIRS)
        for message in ("pong", "", "[]", "7", '{"s": []}', "[" * 9_000):
            await venue.send(message)
        await venue.send(b"\xff\x00\xfe")
        await venue.tick("SOL-USD", price=1)
        assert await venue.observe() == [STREAMED, STREAMED]


@pytest.mark.parametrize(
    ("how", "expected"),
    [
        ("close", "maintenance"),
        ("large", "message too big"),
        ("pings", "flood more than 1080 frames per second"),
        ("bytes", "flood more than 552960 bytes per second"),
        (
            "error",
            'silent no current price for 60 s; last message: \'{"error": "no such channel"}\'',
        ),
    ],
)
async def test_repeated_stream_failure_is_logged_once_and_costs_no_round(
    how: str, expected: str, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.INFO)
    async with open_venue() as venue:
        venue.start()
        for logged in (0, 1, 1):
            await venue.connect()
            await venue.tick(*PAIRS)
            if how == "close":
                await venue.socket.close(1001, "maintenance")
            elif how == "large":
                await venue.send("x" * 20_000)
            elif how == "pings":
                venue.socket.transport.write(b"\x89\x00" * 10_000)
            elif how == "bytes":
                for _ in range(180):
                    await venue.send("x" * 16_000)
            else:
                for _ in range(3):
                    await venue.observe(after_s=25)
                    await venue.send('{"error": "no such channel"}')
            await wait_for_end()
            assert await venue.observe() == [REQUESTED, REQUESTED]
            assert [expected in line for line in list_logged(caplog)] == [True] * logged
        await venue.connect()
        for _ in range(3):
            await venue.tick(*PAIRS)
            await venue.observe(after_s=30)
        assert list_logged(caplog)[1:] == ["stream_recovered"]


async def test_burst_of_a_crash_is_no_flood() -> None:
    async with open_venue() as venue:
        venue.start()
        await venue.connect()
        ticker = {"s": "ETH-USD", "p": STREAMED, "t": venue.clock.wall_ms // 1_000, "x": "x" * 400}
        for _ in range(3_000):
            await venue.socket.send(json.dumps(ticker))
        await venue.tick(*PAIRS)
        assert await venue.observe() == [STREAMED, STREAMED]


async def test_server_that_pings_but_never_reads_is_disconnected(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The rate limits are lifted, because filling the socket buffers would otherwise take
    minutes.
    """
    monkeypatch.setattr(bounded_connection, "BASE_FRAMES_PER_S", 10**9)
    async with open_venue() as venue:
        venue.start()
        await venue.connect()
        await venue.tick(*PAIRS)
        venue.socket.transport.pause_reading()
        venue.socket.transport.write((b"\x89\x7d" + b"x" * 125) * 400_000)
        await wait_for_end()
        venue.socket.transport.abort()


async def test_silent_connection_is_closed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(stream, "SILENCE_MS_MAX", 1)
    async with open_venue() as venue:
        venue.start()
        for _ in range(3):
            await venue.observe()
        await wait_for_end()


async def test_application_level_pings_are_sent(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(stream, "PING_S", 0.01)
    async with open_venue() as venue:
        venue.start()
        await venue.connect()
        assert [await venue.socket.recv() for _ in range(4)][2:] == ["ping", "ping"]


@pytest.mark.parametrize(
    ("status", "extra", "tries", "reason"),
    [
        ("401 No", "", 6, "http_4xx"),
        ("429 No", "retry-after: 3600\r\n", 1, "http_429"),
        ("302 Found", "location: /elsewhere\r\n", 6, "redirect"),
    ],
)
async def test_rejected_handshake_is_retried_with_backoff_and_leaks_no_key(
    status: str,
    extra: str,
    tries: int,
    reason: str,
    monkeypatch: pytest.MonkeyPatch,
    caplog: pytest.LogCaptureFixture,
) -> None:
    caplog.set_level(logging.DEBUG, "websockets")
    monkeypatch.setenv("KEY", "hunter2")
    async with open_venue() as venue:
        url = venue.http.serve("/ws", make_response("not hunter2", status=status, extra=extra))
        venue.stream = venue.stream._replace(url=url.replace("http", "ws"))
        venue.source = replace(venue.source, headers=(("x-key", Credential("env", "KEY")),))
        venue.start()
        for _ in range(40):
            assert await venue.observe(after_s=5) == [REQUESTED, REQUESTED]
            await wait_for_end()
        assert (venue.http.count("/ws"), venue.http.count("/elsewhere")) == (tries, 0)
    (logged,) = list_logged(caplog)
    assert logged.startswith(f"stream_failing {reason} status {status[:3]}")
    assert "hunter2" not in logged + caplog.text


async def test_no_stream_is_opened_during_a_retry_after_delay() -> None:
    async with open_venue() as venue:
        venue.http.serve("/all", make_response("", status="418 No", extra="retry-after: 99\r\n"))
        venue.start()
        for _ in range(5):
            await venue.observe(after_s=5)
        assert not list_streams()


async def test_changed_key_opens_a_new_connection(monkeypatch: pytest.MonkeyPatch) -> None:
    given = (("key", Credential("env", "KEY")),)
    async with open_venue() as venue:
        venue.source = replace(venue.source, headers=given, query=given)
        venue.start()
        for key in ("old", "new"):
            monkeypatch.setenv("KEY", key)
            venue.http.serve(f"/all?key={key}", make_response(TABLE))
            await venue.observe()
            await venue.connect()
            request = venue.socket.request
            assert request is not None
            assert (request.path, request.headers["key"]) == (f"/?key={key}", key)


async def test_changed_key_in_the_path_opens_a_new_connection(monkeypatch) -> None:
    async with open_venue() as venue:
        stream = venue.stream._replace(url=venue.stream.url + "/v2/{key}")
        venue.stream = stream
        venue.source = replace(venue.source, stream=stream, url_key=Credential("env", "KEY"))
        venue.start()
        for key in ("old", "new"):
            monkeypatch.setenv("KEY", key)
            await venue.observe()
            await venue.connect()
            assert venue.socket.request.path == f"/v2/{key}"


@pytest.mark.parametrize("is_tls", [False, True])
async def test_stream_connects_through_the_proxy(tmp_path: Path, is_tls: bool) -> None:
    authority, certificate = make_private_ca_certificates(tmp_path)
    # The node closes first. Otherwise the proxy waits 30 s for its idle TLS connection to end.
    async with CannedServer.start(certificate if is_tls else None) as proxy, open_venue() as venue:
        target = venue.stream.url.removeprefix("ws://")
        proxy.serve(venue.source.url, make_response(TABLE))
        proxy.serve(target, make_response("", status="403 Forbidden"))
        venue.start(proxy=proxy.url.replace("//", "//me:a%40b@"), ca_file=authority)
        for _ in range(3):
            assert await venue.observe() == [REQUESTED, REQUESTED]
        await wait_for_end()
        assert proxy.count(target) == 1
        assert all("Basic bWU6YUBi" in head for head in proxy.heads), "me:a@b"


async def test_stream_trusts_a_private_ca_and_ignores_proxy_variables(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("https_proxy", "http://127.0.0.1:1")
    monkeypatch.setenv("no_proxy", "")
    authority, certificate = make_private_ca_certificates(tmp_path)
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    tls.load_cert_chain(certificate)
    async with open_venue(tls) as venue:
        venue.start(ca_file=authority)
        await venue.connect()
        await venue.tick(*PAIRS)
        assert await venue.observe() == [STREAMED, STREAMED]


async def test_heartbeats_keep_a_quiet_stream_current_until_its_price_expires() -> None:
    async with open_venue() as venue:
        venue.stream = venue.stream._replace(time_path=None, heartbeat=(("channel",), "heartbeat"))
        venue.start()
        await venue.connect(["ETH-USD"])
        await venue.tick("ETH-USD")
        seen = []
        for _ in range(4):
            for _ in range(10):
                venue.advance(2)
                await venue.send('{"channel": "heartbeat"}')
            seen += await venue.observe(["ETH-USD"])
        assert seen == [STREAMED, STREAMED, STREAMED, REQUESTED]


async def test_stream_without_its_sources_book_counts_only_after_a_new_trade() -> None:
    async with open_venue() as venue:
        venue.source = replace(venue.source, bid_path=("bid",), ask_path=("ask",))
        venue.start()
        await venue.connect(["ETH-USD"])
        await venue.tick("ETH-USD", "ETH-USD", price=1)
        assert await venue.observe(["ETH-USD"]) == [REQUESTED]
        await venue.tick("ETH-USD")
        assert await venue.observe(["ETH-USD"]) == [STREAMED]


@pytest.mark.parametrize(("volume", "price"), [(9, REQUESTED), (11, STREAMED)])
async def test_falling_volume_is_no_sign_of_a_trade(volume: int, price: int) -> None:
    async with open_venue() as venue:
        venue.source = replace(venue.source, bid_path=("bid",), ask_path=("ask",))
        venue.stream = venue.stream._replace(time_path=None, volume_path=("v",))
        venue.start()
        await venue.connect(["ETH-USD"])
        for one in (10, volume):
            await venue.send(json.dumps({"s": "ETH-USD", "p": STREAMED, "v": one}))
        assert await venue.observe(["ETH-USD"]) == [price]


async def test_spread_limit_of_a_pair_applies_to_its_stream() -> None:
    async with open_venue() as venue:
        venue.stream = venue.stream._replace(time_path=None, bid_path=("b",), ask_path=("a",))
        venue.start(bounds=parse_bounds({"ETH-USD": {"maxSpread": "1%"}}))
        await venue.connect()
        for pair in PAIRS:
            book = {"b": STREAMED, "a": STREAMED * 1.02}
            await venue.send(json.dumps({"s": pair, "p": STREAMED, **book}))
        assert await venue.observe() == [REQUESTED, STREAMED]


@pytest.mark.parametrize("lead_s", [0, 5])
async def test_lag_of_one_market_is_told_from_a_wrong_clock(lead_s: int) -> None:
    async with open_venue() as venue:
        venue.start()
        await venue.connect()
        await venue.tick(*PAIRS, age_s=lead_s)
        assert await venue.observe(after_s=1) == [STREAMED, STREAMED]
        venue.advance(5)
        await venue.tick("ETH-USD", age_s=lead_s)
        await venue.tick("BTC-USD", age_s=lead_s + 4)
        assert await venue.observe() == [STREAMED, REQUESTED]


@pytest.mark.parametrize("is_silent", [True, False])
async def test_heartbeat_does_not_vouch_for_a_stream_that_is_behind(is_silent: bool) -> None:
    async with open_venue() as venue:
        venue.stream = venue.stream._replace(heartbeat=(("channel",), "heartbeat"))
        venue.start()
        await venue.connect()
        await venue.tick(*PAIRS)
        for behind_s in range(1, 6):
            venue.advance(1)
            if not is_silent:
                await venue.tick("ETH-USD", age_s=behind_s)
                await venue.send('{"channel": "heartbeat"}')
        await venue.send('{"channel": "heartbeat"}')
        assert await venue.observe() == [REQUESTED, REQUESTED]


async def test_message_from_the_near_future_does_not_make_the_others_late() -> None:
    async with open_venue() as venue:
        venue.start()
        await venue.connect()
        await venue.tick("ETH-USD", age_s=-5)
        await venue.tick("BTC-USD")
        assert await venue.observe() == [STREAMED, STREAMED]


@pytest.mark.parametrize(
    ("step", "time_path", "expected"),
    [(0, None, 0), (1, None, STREAMED + 124), (0, ("t",), STREAMED)],
)
async def test_stream_that_repeats_an_undated_price_for_an_hour_stops_counting(
    step: int, time_path: tuple[str] | None, expected: int
) -> None:
    async with open_venue() as venue:
        venue.stream = venue.stream._replace(time_path=time_path)
        venue.start()
        await venue.connect()
        prices = []
        for number in range(125):
            venue.advance(30)
            await venue.tick(*PAIRS, price=STREAMED + step * number)
            prices.append((await venue.observe())[0])
    assert min(prices[:121]) == STREAMED
    assert prices[-1] == expected


async def test_streamed_price_that_is_frozen_beside_a_moving_one_stops_counting() -> None:
    async with open_venue() as venue:
        venue.start(bounds=parse_bounds({pair: {"staleAfter": "2m"} for pair in PAIRS}))
        await venue.connect()
        prices = []
        for number in range(6):
            venue.advance(30)
            await venue.tick(PAIRS[0])
            await venue.tick(PAIRS[1], price=STREAMED + number)
            prices.append(await venue.observe())
    assert prices[4:] == [[STREAMED, STREAMED + 4], [0, STREAMED + 5]]
