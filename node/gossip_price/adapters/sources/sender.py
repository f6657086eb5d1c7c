"""Send a request to a price source within its rate limit, retry it, and read the response.

Which requests a round needs is decided by `client`.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Awaitable, Callable, Mapping, Sequence
from itertools import count
from typing import Final, NamedTuple
from zlib import crc32

import httpx

from gossip_price.adapters.sources.fetch import fetch
from gossip_price.adapters.sources.late_requests import LateRequests
from gossip_price.adapters.sources.query_context import QueryContext
from gossip_price.adapters.sources.recent_results import RecentResults
from gossip_price.adapters.sources.response import ParsedResponse, show, show_body
from gossip_price.adapters.sources.retries import TRANSIENT
from gossip_price.adapters.sources.shared_entries import find_shared_entries
from gossip_price.adapters.sources.table import Table, find_table
from gossip_price.adapters.sources.throttle import Throttle
from gossip_price.markets.price_policy import UNBOUNDED, PriceBounds
from gossip_price.markets.source_syntax import PAIRS
from gossip_price.markets.sources import Request, Source
from gossip_price.ports import Clock
from gossip_price.pricing.dead_markets import Freshness, summarise_table
from gossip_price.pricing.quotes import Quote, QuoteResult, SourceError
from gossip_price.pricing.reasons import Reason
from gossip_price.pricing.stream_check import StreamCheck

#: An error body with status 200 may also be a wrong path, which must not use up the rate limit in
#: short rounds. It is not retried if the previous observation ended with one this recently.
BUSY_MS: Final = 30_000
#: Number of bytes at the start of a body that are searched for a known error.
_ERROR_BYTES: Final = 512

GOOD: Final = "ok"
_BUSY: Final = "busy"
#: Precedes the start of the body in the error for a missing path.
BODY_INTRO: Final = "; the response was "


class _Attempt(NamedTuple):
    """Each pair's result from one request, and the outcome that decides whether to retry."""

    results: dict[str, QuoteResult]
    outcome: str


class RequestSender:
    """Sends one source's requests. `requests` counts them by outcome.

    Each attempt takes at most `timeout_s`, and `sleep` waits for the rate limit.
    """

    def __init__(
        self,
        source: Source,
        client: httpx.AsyncClient,
        *,
        throttle: Throttle,
        freshness: Freshness,
        recent: RecentResults,
        stream_check: StreamCheck | None,
        bounds: Mapping[str, PriceBounds],
        timeout_s: float,
        clock: Clock,
        sleep: Callable[[float], Awaitable[None]],
    ) -> None:
        self.source = source
        self.requests: Counter[str] = Counter()
        #: Latency of the most recent successful request.
        self.latency_ms = 0
        self._client = client
        self._throttle = throttle
        self._freshness = freshness
        self._recent = recent
        self._stream_check = stream_check
        self._bounds = bounds
        self._timeout_s = timeout_s
        self._clock = clock
        self._sleep = sleep
        self._late = LateRequests()
        #: When each URL's last attempt (monotonic) returned an error body with status 200.
        self._busy_ms: dict[str, int] = {}
        #: The pairs of the current query, and the table of each request for them, by URL.
        self._pairs: Sequence[str] = ()
        self._tables: dict[str, tuple[Request, Table | None]] = {}

    async def aclose(self) -> None:
        """Cancel late requests and close the HTTP client."""
        await self._late.aclose()
        await self._client.aclose()

    def start_query(self, pairs: tuple[str, ...], now_ms: int) -> None:
        """Forget what earlier queries have left that does not apply to one for `pairs`."""
        self._busy_ms = {url: ms for url, ms in self._busy_ms.items() if now_ms - ms < BUSY_MS}
        if pairs != self._pairs:
            self._pairs = pairs
            self._tables.clear()

    async def send(
        self,
        request: Request,
        context: QueryContext,
        *,
        is_extra: bool,
        may_retry: bool = True,
        retry_error_body: bool = True,
    ) -> Mapping[str, QuoteResult]:
        """Send a request, retry transient failures while that is useful, and record the results.

        Returns those of the last attempt, or the reason why none was made. Without
        `retry_error_body`, a JSON response that has status 200 but no price is final.
        """
        pairs = [one.pair for one in request.readings if one.pair not in context.streamed]
        was_busy = request.url in self._busy_ms
        throttle = self._throttle
        results: Mapping[str, QuoteResult] = {}
        for attempt in count(1):
            # A request that waits for its retry holds no slot, so it delays no other pair.
            async with context.slots:
                # For a retry, `Retries` has already weighed the deadline.
                in_time_s = context.retries.get_left_s() - throttle.get_latency_s()
                limit_s = in_time_s if attempt == 1 else self._timeout_s
                if refusal := await self._await_budget(limit_s, is_extra=is_extra or attempt > 1):
                    # For a retry, the previous attempt's error is the cause.
                    return results or self._skip(request, refusal, context)
                sent_ms = self._clock.now().mono_ms
                self._recent.unlisted.is_search_due = False
                results, outcome = await self._late.run(self._send_once(request, context))
            context.record(results)
            if not may_retry or (not retry_error_body and all(map(is_missing, results.values()))):
                break
            if outcome == _BUSY:
                self._busy_ms[request.url] = sent_ms
                is_transient = not was_busy
            else:
                self._busy_ms.pop(request.url, None)
                is_transient = outcome in TRANSIENT
            listed = [pair for pair in pairs if pair not in context.unlisted]
            pause_s = max(throttle.get_pause_s(), throttle.get_delay_s(is_extra=True))
            if not (is_transient and await context.retries.wait(listed, attempt, sent_ms, pause_s)):
                break
        return results

    def _skip(
        self, request: Request, refusal: SourceError, context: QueryContext
    ) -> Mapping[str, QuoteResult]:
        """Record the earlier results of a request that cannot be sent, and return why it cannot."""
        refused = {reading.pair: refusal for reading in request.readings}
        context.record(refused | self._recent.reuse(request, context.reuse_ms))
        return refused

    async def _await_budget(self, limit_s: float, *, is_extra: bool) -> SourceError | None:
        """Wait less than `limit_s` until a request may be sent, or return why none may be."""
        if not self._throttle.get_pause_s():
            delay_s = self._throttle.get_delay_s(is_extra=is_extra)
            if delay_s and delay_s >= limit_s:
                detail = (
                    f"this node's share of the source's rate limit allows no request for"
                    f" {delay_s:.0f} s; use longer rounds or take fewer pairs from this source"
                )
                return SourceError(Reason.RATE_LIMIT, detail)
            self._throttle.reserve(delay_s, is_extra=is_extra)
            if delay_s:
                await self._sleep(delay_s)
        return self._throttle.pause_error if self._throttle.get_pause_s() else None

    async def _send_once(self, request: Request, context: QueryContext) -> _Attempt:
        """Send a request once. It may outlast the observation, so it must not change `context`."""
        start_ms = self._clock.now().mono_ms
        outcome: str = Reason.TIMEOUT
        try:
            body, age_s = await fetch(
                self._client,
                context.credentials.fill_url(request.url),
                self._timeout_s,
                headers=context.credentials.headers,
                query=context.credentials.query,
            )
            excerpt = body[:_ERROR_BYTES].decode(errors="replace")
            if self._throttle.is_signal(excerpt):
                raise SourceError(Reason.THROTTLED, show(body))
            parsed = ParsedResponse(body)
            outcome = GOOD
        except SourceError as error:
            outcome = reason = self._classify(error, request)
            detail = context.hide(error.detail)
            failure = SourceError(
                reason, detail, retry_after_s=error.retry_after_s, status=error.status
            )
            shown = self._throttle.record_failure(failure)
            refused: dict[str, QuoteResult] = {one.pair: shown for one in request.readings}
            if reason is Reason.UNLISTED:
                self._remember(refused, start_ms, context)
            return _Attempt(refused, _BUSY if reason is Reason.INVALID_JSON else reason)
        finally:
            self.requests[outcome] += 1
        self._throttle.record_success()
        self.latency_ms = self._clock.now().mono_ms - start_ms
        self._throttle.latencies_ms.append(self.latency_ms)

        results = self._read(parsed, request, age_s * 1_000, context)
        has_quote = any(isinstance(result, Quote) for result in results.values())
        if not (parsed.lists_many or has_quote):
            # An error object with several fields looks like a market list that lacks these pairs,
            # so do not conclude that they are unlisted.
            results = {pair: _downgrade_unlisted(result) for pair, result in results.items()}
        results |= _quote_body(body, results, context)
        if all(map(is_missing, results.values())):
            # An overloaded server may return an error body with status 200.
            return _Attempt(results, GOOD if self._is_unknown_market(excerpt) else _BUSY)
        results |= find_shared_entries(self.source, parsed, request, results)
        results |= self._find_frozen(parsed, request, results)
        if self._stream_check is not None:
            self._stream_check.record(results)
        self._remember(results, start_ms - age_s * 1_000, context)
        return _Attempt(results, GOOD)

    def _remember(
        self, results: Mapping[str, QuoteResult], origin_ms: int, context: QueryContext
    ) -> None:
        if streamed := context.streamed:
            results = {pair: one for pair, one in results.items() if pair not in streamed}
        self._recent.remember(results, origin_ms)

    def _classify(self, error: SourceError, request: Request) -> Reason:
        """Return a failed request's reason, refined by the source's known errors."""
        if error.reason is not Reason.HTTP_429 and self._throttle.is_signal(error.detail):
            return Reason.THROTTLED
        is_one_market = len({reading.path for reading in request.readings}) == 1
        is_refused = error.reason is Reason.HTTP_4XX
        if is_refused and is_one_market and self._is_unknown_market(error.detail):
            return Reason.UNLISTED
        return error.reason

    def _is_unknown_market(self, text: str) -> bool:
        pattern = self.source.listing.unknown
        return bool(pattern and re.search(pattern, text))

    def _read(
        self,
        parsed: ParsedResponse,
        request: Request,
        cached_ms: int,
        context: QueryContext,
    ) -> dict[str, QuoteResult]:
        now = self._clock.now()
        time_unit = self.source.time_unit
        readings = request.readings
        table = self._find_table(request)
        results: dict[str, QuoteResult] = {}
        if table is not None and cached_ms <= self._freshness.max_age_ms:
            results.update(parsed.read_table(table))
        if len(results) == len(readings):
            return results
        for reading in readings:
            if (pair := reading.pair) in results:
                continue
            bounds = self._bounds.get(pair, UNBOUNDED)
            try:
                quote = parsed.read_quote(reading, time_unit, bounds)
                results[pair] = quote = self._freshness.date(pair, quote, cached_ms, now)
                self._freshness.check(pair, quote, cached_ms, now)
            except SourceError as error:
                results[pair] = self._freshness.recheck(
                    pair, context.hide_quoted(error), cached_ms, now
                )
        return results

    def _find_frozen(
        self, parsed: ParsedResponse, request: Request, results: Mapping[str, QuoteResult]
    ) -> dict[str, QuoteResult]:
        """Return an error for each quote if no price in the response has changed for too long."""
        limit_s = self.source.get_stale_after_s(request)
        if limit_s is None or not (prices := parsed.list_prices(request.readings)):
            return {}
        names = self._name_table(request)
        mono_ms = self._clock.now().mono_ms
        return self._freshness.find_frozen(
            names, summarise_table(prices), results, limit_s, mono_ms
        )

    def _name_table(self, request: Request) -> list[str]:
        """Return names under which a request's table is found again after a pair was added."""
        if PAIRS in self.source.url:
            return [reading.pair for reading in request.readings]
        # The name is stored, and a URL may contain a secret.
        return [f"{crc32(request.url.encode()):08x}"]

    def _find_table(self, request: Request) -> Table | None:
        if self.source.is_narrowed(self._pairs):
            return None  # the URLs change with the unlisted pairs, so they cannot all be kept
        known = self._tables.get(request.url)
        if known is None or known[0] is not request:
            known = self._tables[request.url] = request, find_table(request.readings)
        return known[1]


def _downgrade_unlisted(result: QuoteResult) -> QuoteResult:
    """Change the reason `unlisted` to `missing_path`; return other results unchanged."""
    if isinstance(result, SourceError) and result.reason is Reason.UNLISTED:
        return SourceError(Reason.MISSING_PATH, result.detail)
    return result


def _quote_body(
    body: bytes, results: Mapping[str, QuoteResult], context: QueryContext
) -> dict[str, QuoteResult]:
    """Return the errors for missing paths with the start of the body, which may name the cause."""
    missing = {
        pair: result
        for pair, result in results.items()
        if isinstance(result, SourceError) and is_missing(result)
    }
    if not missing:
        return {}
    quoted = BODY_INTRO + context.hide(show_body(body))
    return {pair: SourceError(one.reason, one.detail + quoted) for pair, one in missing.items()}


def is_missing(result: QuoteResult) -> bool:
    """Return whether a response lacks a pair's path, as an error body does."""
    return isinstance(result, SourceError) and result.reason is Reason.MISSING_PATH
