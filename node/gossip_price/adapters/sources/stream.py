"""Receive a source's latest prices over a WebSocket, where requests would be slow or too many.

Any pair without a current streamed price is requested over HTTP, so a stream that is down, silent
or lagging is no worse than none.
"""

from __future__ import annotations

import asyncio
import logging
import ssl
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from math import inf
from typing import Any, Final

import httpx
from websockets.asyncio.client import ClientConnection, connect
from websockets.exceptions import InvalidProxy, InvalidStatus, InvalidURI, WebSocketException

from gossip_price.adapters.http_body import USER_AGENT
from gossip_price.adapters.http_client import SOURCE_CA_FIX, suggest_ca
from gossip_price.adapters.sources.bounded_connection import BoundedConnection
from gossip_price.adapters.sources.credentials import Credentials
from gossip_price.adapters.sources.fetch import explain_status
from gossip_price.adapters.sources.response import ParsedResponse, show
from gossip_price.markets.price_policy import UNBOUNDED, PriceBounds
from gossip_price.markets.sources import Reading, Source, Stream
from gossip_price.network.document import DAY_S
from gossip_price.ports import Clock
from gossip_price.pricing.dead_markets import shows_trading
from gossip_price.pricing.quotes import Quote, SourceError
from gossip_price.pricing.reasons import Reason
from gossip_price.proofs.types import Now

#: Streams are used for rounds of up to 30 s. The extra 3 s allow for a round that starts late.
SHORT_ROUND_MS: Final = 33_000
#: If a source's requests do not fit in a round, its stream stays open for the longest interval.
NEEDED_MS: Final = DAY_S * 1_000 + SHORT_ROUND_MS
#: Maximum pairs for streaming. Each streamed pair adds a constant message load, whereas one request
#: covers all pairs (see `make bench-sources`).
PAIRS_MAX: Final = 20
#: Maximum streamed pairs of a source that needs a request for each. Any others are requested.
SEPARATE_PAIRS_MAX: Final = 128
#: If the newest streamed price is older than this, the stream may be dead or lagging, and none of
#: its prices are used.
LAG_MS_MAX: Final = 3_000
#: How fast this node's clock is assumed to drift at most.
_DRIFT: Final = 0.001
#: The connection is closed after this long without a current price.
SILENCE_MS_MAX: Final = 60_000
#: Bounds of the exponential reconnect backoff. Exchanges ban clients that reconnect too often.
PAUSE_MS_MIN: Final = 4_000
PAUSE_MS_MAX: Final = 600_000
#: The backoff is reset once a connection has delivered prices for this long.
STEADY_MS: Final = 60_000
#: Delay between subscription messages. Binance disconnects clients that send more than five
#: messages per second.
SUBSCRIBE_S: Final = 0.3
#: The delay within a stream's `burst`. Four nodes then stay below Coinbase's 100 messages a second.
BURST_SUBSCRIBE_S: Final = 0.05
#: Interval between application-level pings. Exchanges that require them expect one every 30 s.
PING_S: Final = 20
#: A ticker message is about 500 bytes.
MESSAGE_BYTES_MAX: Final = 16 * 1024

log = logging.getLogger(__name__)
#: A disabled logger for websockets, whose log lines would expose secret headers and query values.
_DISABLED_LOGGER: Final = logging.Logger("websockets", logging.CRITICAL + 1)


@dataclass(frozen=True)
class StreamRequest:
    """The pairs and credentials of a connection. Changing either requires a new connection."""

    pairs: tuple[str, ...]
    credentials: Credentials


class _Connect(connect):
    def process_redirect(self, exc: Exception) -> Exception:
        """Refuse redirects, which would send the credentials to another server."""
        return exc


def compute_pairs_max(source: Source, pairs: Sequence[str]) -> int:
    """Return how many of these pairs a source's stream may serve."""
    # A few pairs may share a request because they have the same market.
    needs_request_per_pair = 2 * len(source.plan(pairs)) > len(pairs)
    return SEPARATE_PAIRS_MAX if needs_request_per_pair else PAIRS_MAX


class StreamClient:
    """Keeps a source's WebSocket open while it is wanted, and caches the latest quotes.

    A quote is valid for `max_age_s` after it arrives. Connecting takes at most `timeout_s`, and
    `proxy` is a URL. Internal times are monotonic unless noted. Call `aclose` when done.
    """

    def __init__(
        self,
        source: Source,
        stream: Stream,
        *,
        bounds: Mapping[str, PriceBounds],
        max_age_s: float,
        timeout_s: float,
        clock: Clock,
        tls: ssl.SSLContext,
        proxy: str | None,
    ) -> None:
        self._source = source
        self._stream = stream
        self._lacks_book = bool(source.bid_path and not stream.bid_path)
        self._bounds = bounds
        self._max_age_ms = int(max_age_s * 1_000)
        self._clock = clock
        self._connect_options: dict[str, Any] = {
            "proxy": proxy,
            "open_timeout": timeout_s,
        }
        if stream.url.lower().startswith("wss:"):
            self._connect_options["ssl"] = tls
        if proxy is not None and proxy.startswith("https:"):
            self._connect_options["proxy_ssl"] = tls
        self._task: asyncio.Task[None] | None = None
        self._wanted: StreamRequest | None = None
        #: The markets for which this connection has received a price.
        self._active: set[str] = set()
        #: When `want` was last called, and how many consecutive calls were at most a short round
        #: apart.
        self._wanted_ms = 0
        self._short_rounds = 0
        #: Until when the stream is kept open, and reopened, without another call of `want`.
        self._needed_until_ms = 0
        #: How wrong this node's clock may be, and the last message's lag.
        self._skew_ms = self._lag_ms = 0
        #: How far the clock can be ahead of the source's, and when that was estimated. It outlasts
        #: a connection, because the next one may be behind from its start.
        self._lead_ms = inf
        self._estimated_ms = 0
        #: The latest quote and its arrival time, by pair.
        self._quotes: dict[str, tuple[Quote, int]] = {}
        #: When the newest quote was produced: its arrival time minus the lag that its timestamp
        #: shows.
        self._newest_ms = 0
        #: The latest source timestamp (wall time) received on this connection, by pair.
        self._dated_ms: dict[str, int] = {}
        #: The latest quote by pair, for a stream that lacks its source's book.
        self._traded: dict[str, Quote] = {}
        #: The last JSON message without a usable price. It may explain why no prices arrive.
        self._last_message = b""
        self._pause_ms = 0
        self._paused_until_ms = 0
        #: The reason of the ongoing failure if it has been logged, otherwise "".
        self._logged_reason = ""

    @property
    def is_failing(self) -> bool:
        """Whether the stream has failed repeatedly and not recovered."""
        return bool(self._logged_reason)

    def get_quotes(self) -> dict[str, Quote]:
        """Return the unexpired quotes by pair, or none at all if the stream is lagging.

        Lag is measured across all pairs, because a ticker sends nothing while a price is unchanged.
        """
        now_ms = self._clock.now().mono_ms
        if now_ms - self._newest_ms > LAG_MS_MAX:
            return {}
        oldest_ms = now_ms - self._max_age_ms
        return {pair: quote for pair, (quote, ms) in self._quotes.items() if ms >= oldest_ms}

    def find_quiet(self) -> dict[str, int]:
        """Return the arrival time of each quote whose book may have moved without a message."""
        if not (self._lacks_book or self._source.is_dated_by_book):
            return {}
        oldest_ms = self._clock.now().mono_ms - LAG_MS_MAX
        return {pair: ms for pair, (_, ms) in self._quotes.items() if ms < oldest_ms}

    def want(
        self, wanted: StreamRequest, unlisted: Collection[str], skew_s: int, *, is_needed: bool
    ) -> None:
        """Record that an observation needs these pairs. Connect if `is_needed` or rounds are short.

        This never blocks. If the pairs or credentials have changed, the connection is replaced.
        The source is known not to list the `unlisted` pairs, and `skew_s` is how wrong this node's
        clock may be.
        """
        now_ms = self._clock.now().mono_ms
        self._skew_ms = skew_s * 1_000
        if is_needed:
            self._needed_until_ms = now_ms + NEEDED_MS
        self._short_rounds = (
            self._short_rounds + 1 if now_ms - self._wanted_ms <= SHORT_ROUND_MS else 1
        )
        self._wanted_ms = now_ms
        if self._task is not None and not self._task.done():
            if wanted == self._wanted:
                return
            self._quotes.clear()
            self._wanted = None
            self._task.cancel()
        # Two close calls do not imply short rounds: a node observes at startup, and a long round
        # may begin right afterwards.
        if (
            (is_needed or self._short_rounds > 2)
            and now_ms >= self._paused_until_ms
            and (chosen := self._choose_pairs(wanted.pairs, unlisted))
        ):
            self._wanted = wanted
            self._task = asyncio.create_task(
                self._run(wanted, chosen), name=f"stream {self._source.name}"
            )

    async def aclose(self) -> None:
        """Close the connection, if there is one."""
        if self._task is not None:
            self._wanted = None
            self._task.cancel()
            await asyncio.wait([self._task])

    def _choose_pairs(self, pairs: Sequence[str], unlisted: Collection[str]) -> list[str]:
        """Return the pairs to subscribe to, in order, or none if a request serves them better."""
        listed = [pair for pair in pairs if pair not in unlisted]
        ordered = listed + [pair for pair in pairs if pair in unlisted]
        if compute_pairs_max(self._source, pairs) == SEPARATE_PAIRS_MAX:
            return ordered  # `_subscribe` stops at the limit
        return ordered[:PAIRS_MAX] if len(listed) <= PAIRS_MAX else []

    async def _run(self, wanted: StreamRequest, pairs: Sequence[str]) -> None:
        """Run a connection until it is unwanted or fails. A needed one reopens after its pause."""
        while True:
            try:
                await self._follow(wanted, pairs)
            except* (WebSocketException, OSError, SourceError) as errors:
                self._pause(_explain(errors.exceptions[0]), wanted)
            except* Exception as errors:  # noqa: BLE001  # a bug here must stop only the stream
                # Log only the type, because a library's message may include input such as a proxy
                # password.
                self._pause(
                    SourceError(Reason.REQUEST, type(errors.exceptions[0]).__name__), wanted
                )
            # A task group drops a cancellation that coincides with a failure.
            now_ms = self._clock.now().mono_ms
            if wanted is not self._wanted or now_ms >= self._needed_until_ms:
                return
            await asyncio.sleep((self._paused_until_ms - now_ms) / 1_000)

    async def _follow(self, wanted: StreamRequest, pairs: Sequence[str]) -> None:
        subscriptions = [self._stream.expand(self._source, pair) for pair in pairs]
        readings: dict[str, list[Reading]] = {}
        for one in subscriptions:  # ETH-USD and ETH-USDT may map to the same market
            readings.setdefault(one.market, []).append(one.reading)
        messages = list(dict.fromkeys(one.message for one in subscriptions))
        url = wanted.credentials.fill_url(self._stream.url)
        query = wanted.credentials.query
        markets = min(len(readings), SEPARATE_PAIRS_MAX)
        bounded = partial(BoundedConnection, clock=self._clock, markets=markets)
        options: dict[str, Any] = {**self._connect_options, "create_connection": bounded}
        socket = await _Connect(
            str(httpx.URL(url).copy_merge_params(query)) if query else url,
            additional_headers=wanted.credentials.headers,
            user_agent_header=USER_AGENT,
            compression=None,
            max_size=MESSAGE_BYTES_MAX,
            ping_interval=None,  # some exchanges ignore pings; prices show liveness
            logger=_DISABLED_LOGGER,
            **options,
        )
        try:
            async with asyncio.TaskGroup() as tasks:
                subscribing = tasks.create_task(self._subscribe(socket, messages))
                pinging = tasks.create_task(self._ping(socket))
                await self._receive(socket, readings)
                subscribing.cancel()
                pinging.cancel()
        except ExceptionGroup:
            if isinstance(socket, BoundedConnection) and socket.flood:
                raise SourceError(Reason.FLOOD, socket.flood) from None
            raise
        finally:
            self._quotes.clear()
            self._dated_ms.clear()
            self._traded.clear()
            self._active.clear()
            socket.transport.abort()  # a closing handshake would delay the round or shutdown

    async def _subscribe(self, socket: ClientConnection, messages: list[str]) -> None:
        """Send the subscriptions until enough markets respond. An unlisted one never does."""
        for number, message in enumerate(messages):
            if len(self._active) >= SEPARATE_PAIRS_MAX:
                return
            await socket.send(message)
            await asyncio.sleep(BURST_SUBSCRIBE_S if number < self._stream.burst else SUBSCRIBE_S)

    async def _ping(self, socket: ClientConnection) -> None:
        while self._stream.ping:
            await asyncio.sleep(PING_S)
            await socket.send(self._stream.ping)

    async def _receive(
        self, socket: ClientConnection, readings: Mapping[str, list[Reading]]
    ) -> None:
        """Process messages while they are wanted. Raises `SourceError` if prices stop."""
        opened_ms = now_ms = self._clock.now().mono_ms
        self._newest_ms = opened_ms - LAG_MS_MAX - 1
        self._last_message = b""
        while now_ms <= max(self._wanted_ms + SHORT_ROUND_MS, self._needed_until_ms):
            try:
                async with asyncio.timeout(SILENCE_MS_MAX / 1_000):
                    self._handle_message(await socket.recv(decode=False), readings)
            except TimeoutError:
                raise self._explain_silence() from None
            now_ms = self._clock.now().mono_ms
            if now_ms - max(opened_ms, self._newest_ms) > SILENCE_MS_MAX:
                raise self._explain_silence()
            if self._pause_ms and self._newest_ms - opened_ms >= STEADY_MS:
                self._recover()

    def _handle_message(self, message: bytes, readings: Mapping[str, list[Reading]]) -> None:
        """Cache the quote in a message. An invalid price for a known market clears its quote."""
        try:
            parsed = ParsedResponse(message)
        except SourceError:
            return  # not JSON, for example `pong`
        market = parsed.find_text(self._stream.market_path)
        found = readings.get(market, ())
        now = self._clock.now()
        heartbeat = self._stream.heartbeat
        if heartbeat is not None and parsed.find_text(heartbeat[0]) == heartbeat[1]:
            # The server has nothing newer to send. A heartbeat has no timestamp, so it may be as
            # late as the message before it, and proves nothing after a silence.
            if self.get_quotes():
                self._newest_ms = max(self._newest_ms, now.mono_ms - self._lag_ms)
        elif not found:
            self._last_message = message
        for reading in found:
            try:
                bounds = self._bounds.get(reading.pair, UNBOUNDED)
                quote = parsed.read_quote(reading, self._source.time_unit, bounds)
            except SourceError:
                self._last_message = message
                self._quotes.pop(reading.pair, None)
                continue
            self._active.add(market)
            if self._is_current(reading, quote):
                self._keep(reading.pair, quote, now)

    def _keep(self, pair: str, quote: Quote, now: Now) -> None:
        """Cache a quote. If it is late, out of order or from the future, leave its pair to HTTP.

        Lateness allows for a clock that is ahead by up to the permitted skew, unless earlier
        messages have ruled that out. A lag within the skew can therefore go unnoticed if it began
        before the node started, or if the clock is behind. While a lag lasts, the allowance also
        grows by `_DRIFT`, up to the skew.
        """
        self._quotes.pop(pair, None)
        if quote.time_ms is not None:
            apparent_ms = now.wall_ms - quote.time_ms
            if apparent_ms < -self._skew_ms or quote.time_ms < self._dated_ms.get(pair, 0):
                return
            # No message arrives before it is sent, so the fastest one bounds the clock's lead.
            drifted_ms = self._lead_ms + (now.mono_ms - self._estimated_ms) * _DRIFT
            self._lead_ms = max(0, min(drifted_ms, apparent_ms, self._skew_ms))
            self._dated_ms[pair] = quote.time_ms
            self._estimated_ms = now.mono_ms
            self._lag_ms = max(0, round(apparent_ms - self._lead_ms))
        if self._lag_ms <= LAG_MS_MAX:
            self._quotes[pair] = quote, now.mono_ms
            self._newest_ms = max(self._newest_ms, now.mono_ms - self._lag_ms)

    def _is_current(self, reading: Reading, quote: Quote) -> bool:
        """Return whether a streamed quote is as reliable as a response with a book.

        Without a book, only a sign of trading shows that the last trade is recent.
        """
        if not self._lacks_book:
            return True
        before = self._traded.get(reading.pair, quote)
        self._traded[reading.pair] = quote
        return shows_trading(before, quote)

    def _explain_silence(self) -> SourceError:
        excerpt = f"; last message: {show(self._last_message)}" if self._last_message else ""
        return SourceError(
            Reason.SILENT, f"no current price for {SILENCE_MS_MAX // 1_000} s{excerpt}"
        )

    def _pause(self, error: SourceError, wanted: StreamRequest) -> None:
        """Increase the reconnect backoff, and log the failure unless its reason is already
        logged.
        """
        # Exchanges close every connection eventually, so the first failure is logged only if it has
        # a Retry-After delay.
        if (self._pause_ms or error.retry_after_s) and error.reason != self._logged_reason:
            self._logged_reason = error.reason
            cause = wanted.credentials.hide(error.detail, self._stream.url, self._source.url)
            detail = f"{cause}; falling back to HTTP requests"
            fields = {"source": self._source.name, "reason": error.reason, "detail": detail}
            log.warning("stream_failing", extra=fields)
        self._pause_ms = min(max(PAUSE_MS_MIN, 2 * self._pause_ms), PAUSE_MS_MAX)
        pause_ms = max(self._pause_ms, error.retry_after_s * 1_000)
        self._paused_until_ms = self._clock.now().mono_ms + pause_ms

    def _recover(self) -> None:
        if self._logged_reason:
            log.info("stream_recovered", extra={"source": self._source.name})
        self._pause_ms = 0
        self._logged_reason = ""


def _explain(error: Exception) -> SourceError:
    """Convert a connection failure to an error with a reason code and the underlying message."""
    if isinstance(error, SourceError):
        return error
    if isinstance(error, InvalidStatus):
        response = error.response
        retry_after = next(iter(response.headers.get_all("retry-after")), "")
        return explain_status(response.status_code, bytes(response.body), retry_after)
    if isinstance(error, InvalidProxy | InvalidURI):  # str(error) would include the URL
        return SourceError(Reason.REQUEST, f"{type(error).__name__}: {error.msg}")
    return SourceError(
        Reason.CONNECTION,
        f"{type(error).__name__}: {show(str(error))}{suggest_ca(error, SOURCE_CA_FIX)}",
    )
