"""Query one price source, with batched requests and retries of transient failures.

The client remembers which pairs the source does not list and stays within its rate limit.
Comparing prices across sources is left to `pricing`.
"""

from __future__ import annotations

import asyncio
import re
from collections import Counter
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import count
from typing import Final

import httpx

from gossip_price.adapters.sources.credentials import hide_keys, read_credentials
from gossip_price.adapters.sources.fetch import fetch
from gossip_price.adapters.sources.late_requests import LateRequests
from gossip_price.adapters.sources.response import ParsedResponse, show
from gossip_price.adapters.sources.retries import TRANSIENT, Retries
from gossip_price.adapters.sources.stream import StreamClient, StreamRequest
from gossip_price.adapters.sources.table import Table, find_table
from gossip_price.adapters.sources.throttle import Throttle
from gossip_price.markets.price_policy import UNBOUNDED, PriceBounds
from gossip_price.markets.sources import Request, Source
from gossip_price.ports import Clock
from gossip_price.pricing.dead_markets import Freshness
from gossip_price.pricing.quotes import Quote, QuoteResult, SourceError

#: Maximum concurrent requests to one source, which matters when each pair has its own URL.
REQUESTS_MAX: Final = 16
#: How long to remember that a source does not list a pair before checking again.
UNLISTED_MS: Final = 3_600_000
#: If a source also rejects the request for all its markets, it is overloaded or blocking this node.
#: That request is then not repeated for this long.
ALL_MARKETS_PAUSE_MS: Final = 60_000
#: An error body with status 200 may also be a wrong path, which must not use up the rate limit in
#: short rounds. It is not retried if the previous observation ended with one this recently.
BUSY_MS: Final = 30_000
#: Failure reasons that may mean that the source does not list one of the requested pairs.
_POSSIBLY_UNLISTED: Final = frozenset({"http_4xx", "missing_path", "not_a_number"})
#: Number of bytes at the start of a body that are searched for a known error.
_ERROR_BYTES: Final = 512

GOOD: Final = "ok"


class SourceClient:
    """Queries one price source. `requests` counts the requests by outcome.

    `max_age_s` is as in `Freshness`. Each attempt takes at most `timeout_s`, and `sleep` waits for
    the rate limit. Pairs for which `stream` has a current price need no request.
    """

    def __init__(
        self,
        source: Source,
        client: httpx.AsyncClient,
        stream: StreamClient | None,
        *,
        bounds: Mapping[str, PriceBounds],
        max_age_s: float,
        timeout_s: float,
        clock: Clock,
        sleep: Callable[[float], Awaitable[None]],
    ) -> None:
        self.source = source
        self.requests: Counter[str] = Counter()
        #: Latency of the most recent successful request.
        self.latency_ms = 0
        #: The pairs whose most recent quote came from the stream.
        self.streamed: set[str] = set()
        self._client = client
        self._late = LateRequests()
        self._stream = stream
        self._bounds = bounds
        self._freshness = Freshness(source, max_age_s)
        self._timeout_s = timeout_s
        self._clock = clock
        self._sleep = sleep
        #: For each pair that the source does not list, the error and its expiry time (monotonic).
        self._unlisted: dict[str, tuple[SourceError, int]] = {}
        #: Earliest time (monotonic) for the next fallback request for all markets.
        self._all_markets_from_ms = 0
        #: When each URL's last attempt (monotonic) returned an error body with status 200.
        self._busy_ms: dict[str, int] = {}
        self._throttle = Throttle(source.limit, clock)
        #: Each pair's result from the last response, and that response's origin time (monotonic).
        self._recent: dict[str, tuple[QuoteResult, int]] = {}
        #: The table of each request for the current pairs, by URL.
        self._tables: dict[str, tuple[Request, Table | None]] = {}
        #: The pairs of the last query.
        self._pairs: tuple[str, ...] = ()

    async def aclose(self) -> None:
        """Cancel late requests and close the HTTP client."""
        await self._late.aclose()
        await self._client.aclose()

    async def query(
        self, pairs: Sequence[str], results: dict[str, QuoteResult], retries: Retries
    ) -> None:
        """Query the source for `pairs` and add each result to `results` as it arrives."""
        now_ms = self._clock.now().mono_ms
        self._freshness.start_query(now_ms)
        self._unlisted = {
            pair: (result, until_ms)
            for pair, (result, until_ms) in self._unlisted.items()
            if now_ms < until_ms
        }
        self._busy_ms = {url: ms for url, ms in self._busy_ms.items() if now_ms - ms < BUSY_MS}
        if tuple(pairs) != self._pairs:
            self._pairs = tuple(pairs)
            self._recent = {pair: self._recent[pair] for pair in pairs if pair in self._recent}
            self._freshness.keep(pairs)
            self._tables.clear()
        if unlisted := self._unlisted:
            results.update({pair: unlisted[pair][0] for pair in pairs if pair in unlisted})
        try:
            headers = read_credentials(self.source.headers)
            query = read_credentials(self.source.query)
        except SourceError as error:
            results.update({pair: error for pair in pairs if pair not in self._unlisted})
            return
        context = _QueryContext(self.source.url, headers, query, results, retries)
        self._record_streamed(pairs, context)
        self.streamed = context.streamed
        if not self.source.is_narrowed(pairs):
            planned = self.source.plan(pairs)
            # A request for unlisted pairs alone is repeated only if there is nothing else to send.
            useful = [
                request
                for request in planned
                if any(one.pair not in self._unlisted for one in request.readings)
            ]
            await self._send_all(useful or planned[:1], context)
            return
        # One unlisted pair can fail a whole batch, so omit those unless it is the only pair.
        listed = [pair for pair in pairs if pair not in self._unlisted or len(pairs) == 1]
        requests = self.source.plan(listed)
        await self._send_all(requests, context)
        has_all_markets = not self.source.listing.needs_id
        if has_all_markets and any(_is_refused(request, context) for request in requests):
            await self._request_all_markets(pairs, context)

    async def _request_all_markets(self, pairs: Sequence[str], context: _QueryContext) -> None:
        """Request all of the source's markets to find out which of `pairs` it does not list.

        If this request is rejected too, it is not repeated for `ALL_MARKETS_PAUSE_MS`.
        """
        now_ms = self._clock.now().mono_ms
        if now_ms < self._all_markets_from_ms:
            return
        unavailable = [pair for pair in pairs if isinstance(context.results[pair], SourceError)]
        # Include the streamed pairs: a response with no known pair could be mistaken for an error
        # body.
        request = self.source.make_all_markets_request([*unavailable, *context.streamed])
        await self._send(request, context)
        if _is_refused(request, context):
            self._all_markets_from_ms = now_ms + ALL_MARKETS_PAUSE_MS

    def _record_streamed(self, pairs: Sequence[str], context: _QueryContext) -> None:
        """Record the stream's valid quotes, leaving the other pairs to be requested over HTTP."""
        if self._stream is None:
            return
        quotes = self._stream.get_quotes()
        # Do not open a stream during a pause, or if the source lists none of the pairs.
        if quotes or not (self._throttle.get_pause_s() or self._unlisted.keys() >= set(pairs)):
            self._stream.want(StreamRequest(tuple(pairs), context.headers, context.query))
        now = self._clock.now()
        valid = {
            pair: self._freshness.date(pair, quotes[pair], 0, now)
            for pair in quotes.keys() & pairs
            if isinstance(self._freshness.recheck(pair, quotes[pair], 0, now), Quote)
        }
        self._update_unlisted(context, valid)
        self._record(context, valid)
        context.streamed.update(valid)

    def _record(self, context: _QueryContext, updates: Mapping[str, QuoteResult]) -> None:
        """Add results to the observation.

        Streamed quotes are never overwritten. A pair that is cached as unlisted keeps that reason
        even if the request fails in another way.
        """
        for pair, result in updates.items():
            if pair not in context.streamed:
                context.results[pair] = (
                    self._unlisted[pair][0] if pair in self._unlisted else result
                )

    def _update_unlisted(self, context: _QueryContext, results: Mapping[str, QuoteResult]) -> None:
        until_ms = self._clock.now().mono_ms + UNLISTED_MS
        for pair, result in results.items():
            if isinstance(result, Quote):
                self._unlisted.pop(pair, None)
            elif result.reason == "unlisted" and pair not in context.streamed:
                self._unlisted[pair] = result, until_ms

    async def _send_all(self, requests: Sequence[Request], context: _QueryContext) -> None:
        await asyncio.gather(*(self._send(request, context) for request in requests))

    async def _send(self, request: Request, context: _QueryContext) -> None:
        """Send a request and retry transient failures for as long as that is useful."""
        pairs = [one.pair for one in request.readings if one.pair not in context.streamed]
        if context.streamed and all(pair in self._unlisted for pair in pairs):
            return
        was_busy = request.url in self._busy_ms
        for attempt in count(1):
            # A request that waits for its retry holds no slot, so it delays no other pair.
            async with context.slots:
                if (
                    attempt == 1
                    and not self._throttle.get_pause_s()
                    and self._reuse(pairs, context)
                ):
                    return
                if refusal := await self._await_budget():
                    if attempt == 1:  # otherwise the previous attempt's error is the cause
                        self._record(context, dict.fromkeys(pairs, refusal))
                    return
                sent_ms = self._clock.now().mono_ms
                results, outcome = await self._late.run(self._send_once(request, context))
            self._record(context, results)
            if outcome == "busy":
                self._busy_ms[request.url] = sent_ms
            else:
                self._busy_ms.pop(request.url, None)
            is_transient = not was_busy if outcome == "busy" else outcome in TRANSIENT
            listed = [pair for pair in pairs if pair not in self._unlisted]
            pause_s = max(self._throttle.get_pause_s(), self._throttle.get_delay_s())
            if not (is_transient and await context.retries.wait(listed, attempt, sent_ms, pause_s)):
                return

    def _reuse(self, pairs: Sequence[str], context: _QueryContext) -> bool:
        """Record the previous response's results if they are recent and the budget is scarce."""
        if not pairs or not all(map(self._recent.__contains__, pairs)):
            return False
        now = self._clock.now()
        age_ms = now.mono_ms - min([self._recent[pair][1] for pair in pairs])
        if age_ms > self._freshness.max_age_ms or not self._throttle.is_scarce(age_ms):
            return False
        recent = {
            pair: self._freshness.recheck(pair, self._recent[pair][0], age_ms, now)
            for pair in pairs
        }
        self._record(context, recent)
        return True

    async def _await_budget(self) -> SourceError | None:
        """Wait until a request may be sent, or return why none may be sent in time."""
        if not self._throttle.get_pause_s():
            delay_s = self._throttle.get_delay_s()
            if delay_s > self._timeout_s:
                detail = (
                    f"this node's share of the source's rate limit allows no request for"
                    f" {delay_s:.0f} s; use longer rounds or take fewer pairs from this source"
                )
                return SourceError("rate_limit", detail)
            if self._throttle.reserve():
                await self._sleep(delay_s)
        return self._throttle.pause_error if self._throttle.get_pause_s() else None

    async def _send_once(
        self, request: Request, context: _QueryContext
    ) -> tuple[dict[str, QuoteResult], str]:
        """Send a request once and return each pair's result and the request's outcome.

        This may outlast the observation, so it must not change `context`.
        """
        start_ms = self._clock.now().mono_ms
        outcome = "timeout"
        try:
            body, age_s = await fetch(
                self._client,
                request.url,
                self._timeout_s,
                headers=context.headers,
                query=context.query,
            )
            excerpt = body[:_ERROR_BYTES].decode(errors="replace")
            if self._throttle.is_signal(excerpt):
                raise SourceError("throttled", show(body))
            parsed = ParsedResponse(body)
            outcome = GOOD
        except SourceError as error:
            outcome = self._classify(error, request)
            detail = context.hide(error.detail)
            failure = SourceError(outcome, detail, retry_after_s=error.retry_after_s)
            shown = self._throttle.record_failure(failure)
            refused: dict[str, QuoteResult] = {one.pair: shown for one in request.readings}
            self._update_unlisted(context, refused)
            return refused, "busy" if outcome == "invalid_json" else outcome
        finally:
            self.requests[outcome] += 1
        self._throttle.record_success()
        self.latency_ms = self._clock.now().mono_ms - start_ms
        by_pair = self._read(parsed, request, age_s * 1_000, context)
        if not (parsed.lists_many or any(isinstance(one, Quote) for one in by_pair.values())):
            # An error object with several fields looks like a market list that lacks these pairs,
            # so do not conclude that they are unlisted.
            by_pair = {pair: _downgrade_unlisted(one) for pair, one in by_pair.items()}
        is_all_missing = all(
            isinstance(one, SourceError) and one.reason == "missing_path"
            for one in by_pair.values()
        )
        if is_all_missing:
            # An overloaded server may return an error body with status 200.
            return by_pair, outcome if self._is_unknown_market(excerpt) else "busy"
        by_pair |= self._find_frozen(parsed, request, by_pair)
        self._update_unlisted(context, by_pair)
        if self.source.limit is not None:
            # A late response is as old as its request, and may have been overtaken.
            origin_ms = start_ms - age_s * 1_000
            self._recent |= {
                pair: (result, origin_ms)
                for pair, result in by_pair.items()
                if pair not in self._recent or self._recent[pair][1] <= origin_ms
            }
        return by_pair, outcome

    def _classify(self, error: SourceError, request: Request) -> str:
        """Return a failed request's reason, refined by the source's known errors."""
        if error.reason != "http_429" and self._throttle.is_signal(error.detail):
            return "throttled"
        is_one_market = len({reading.path for reading in request.readings}) == 1
        if error.reason == "http_4xx" and is_one_market and self._is_unknown_market(error.detail):
            return "unlisted"
        return error.reason

    def _is_unknown_market(self, text: str) -> bool:
        pattern = self.source.listing.unknown
        return bool(pattern and re.search(pattern, text))

    def _read(
        self,
        parsed: ParsedResponse,
        request: Request,
        cached_ms: int,
        context: _QueryContext,
    ) -> dict[str, QuoteResult]:
        now, time_unit = self._clock.now(), self.source.time_unit
        readings, table = request.readings, self._find_table(request)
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
        limit_s, first = self.source.get_stale_after_s(request), request.readings[0]
        if limit_s is None or (prices := parsed.hash_prices(first)) is None:
            return {}
        mono_ms = self._clock.now().mono_ms
        return self._freshness.find_frozen(first.pair, prices, results, limit_s, mono_ms)

    def _find_table(self, request: Request) -> Table | None:
        if self.source.is_narrowed(self._pairs):
            return None  # the URLs change with the unlisted pairs, so they cannot all be kept
        known = self._tables.get(request.url)
        if known is None or known[0] is not request:
            known = self._tables[request.url] = request, find_table(request.readings)
        return known[1]


@dataclass(frozen=True)
class _QueryContext:
    """State shared by all requests to one source during one observation."""

    url: str = field(repr=False)
    headers: Mapping[str, str] = field(repr=False)
    query: Mapping[str, str] = field(repr=False)
    results: dict[str, QuoteResult]
    retries: Retries
    #: The pairs for which the stream supplied a quote.
    streamed: set[str] = field(default_factory=set)
    slots: asyncio.Semaphore = field(default_factory=lambda: asyncio.Semaphore(REQUESTS_MAX))

    def hide(self, text: str) -> str:
        """Return `text` with credentials redacted, since servers may echo them in errors."""
        return hide_keys(text, [self.url], [*self.headers.values(), *self.query.values()])

    def hide_quoted(self, error: SourceError) -> SourceError:
        """Redact a quoted response, but not the words before it, which the URL may also contain."""
        hidden = re.sub(r"""(?s)(?<!\w)['"].*""", lambda found: self.hide(found[0]), error.detail)
        return SourceError(
            error.reason, hidden, retry_after_s=error.retry_after_s, quote=error.quote
        )


def _downgrade_unlisted(result: QuoteResult) -> QuoteResult:
    """Change the reason `unlisted` to `missing_path`; return other results unchanged."""
    if isinstance(result, SourceError) and result.reason == "unlisted":
        return SourceError("missing_path", result.detail)
    return result


def _is_refused(request: Request, context: _QueryContext) -> bool:
    """Return whether every pair of a request failed in a way that suggests an unlisted pair."""
    pairs = [one.pair for one in request.readings if one.pair not in context.streamed]
    return bool(pairs) and all(
        isinstance(one, SourceError) and one.reason in _POSSIBLY_UNLISTED
        for one in map(context.results.__getitem__, pairs)
    )
