"""Query one price source, with batched requests and retries of transient failures.

The client remembers which pairs the source does not list and stays within its rate limit.
Comparing prices across sources is left to `pricing`.
"""

from __future__ import annotations

import asyncio
import re
from collections import Counter
from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import count
from math import ceil, inf
from typing import Final

import httpx

from gossip_price.adapters.sources.credentials import hide_keys, read_credentials
from gossip_price.adapters.sources.fetch import fetch
from gossip_price.adapters.sources.late_requests import LateRequests
from gossip_price.adapters.sources.response import ParsedResponse, show
from gossip_price.adapters.sources.retries import TRANSIENT, Retries
from gossip_price.adapters.sources.schedule import (
    Misfit,
    Observation,
    Timing,
    Turns,
    explain_limited,
    explain_slow,
    take_turns,
)
from gossip_price.adapters.sources.stream import StreamClient, StreamRequest, compute_pairs_max
from gossip_price.adapters.sources.table import Table, find_table
from gossip_price.adapters.sources.throttle import Throttle
from gossip_price.adapters.sources.unlisted import Unlisted
from gossip_price.markets.price_policy import UNBOUNDED, PriceBounds
from gossip_price.markets.sources import Request, Source
from gossip_price.ports import Clock
from gossip_price.pricing.dead_markets import Freshness
from gossip_price.pricing.quotes import Quote, QuoteResult, SourceError, get_quote

#: Maximum concurrent requests to one source, which matters when each pair has its own URL.
REQUESTS_MAX: Final = 16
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
        self._unlisted = Unlisted()
        #: Whether a search for unlisted pairs is waiting for the rate limit. It gets the next turn.
        self._is_search_due = False
        #: When each URL's last attempt (monotonic) returned an error body with status 200.
        self._busy_ms: dict[str, int] = {}
        self._throttle = Throttle(source.limit, clock)
        #: Each pair's last result from a response or the stream, and when it was read (monotonic).
        self._recent: dict[str, tuple[QuoteResult, int]] = {}
        #: The table of each request for the current pairs, by URL.
        self._tables: dict[str, tuple[Request, Table | None]] = {}
        #: The pairs of the last query.
        self._pairs: tuple[str, ...] = ()
        #: Its results, which are complete when its observation ends.
        self._results: Mapping[str, QuoteResult] = {}

    async def aclose(self) -> None:
        """Cancel late requests and close the HTTP client."""
        await self._late.aclose()
        await self._client.aclose()

    async def query(
        self, pairs: Sequence[str], results: dict[str, QuoteResult], observation: Observation
    ) -> None:
        """Query the source for `pairs` and add each result to `results` as it arrives."""
        now_ms = self._clock.now().mono_ms
        self._freshness.start_query(now_ms)
        missing = self._unlisted.expire(pairs, now_ms)
        can_search = self.source.is_narrowed(pairs) and not self.source.listing.needs_id
        # A missing pair could fail the batch, so a preset looks for it among all markets instead.
        if is_recheck := bool(missing and can_search and self.source.limit and len(pairs) > 1):
            self._unlisted.update(missing, now_ms)
        self._busy_ms = {url: ms for url, ms in self._busy_ms.items() if now_ms - ms < BUSY_MS}
        if tuple(pairs) != self._pairs:
            self._pairs = tuple(pairs)
            self._is_search_due = False
            self._recent = {pair: self._recent[pair] for pair in pairs if pair in self._recent}
            self._freshness.keep(pairs)
            self._tables.clear()
        if unlisted := self._unlisted.errors:
            results.update({pair: unlisted[pair] for pair in pairs if pair in unlisted})
        try:
            headers = read_credentials(self.source.headers)
            query = read_credentials(self.source.query)
        except SourceError as error:
            results.update({pair: error for pair in pairs if pair not in unlisted})
            return
        context = _QueryContext(self.source.url, headers, query, results, observation.retries)
        self._record_streamed(observation, context)
        self.streamed = context.streamed
        self._results = results
        is_search = self._is_search_due
        requests = [self.source.make_all_markets_request(pairs)] if is_search else self._plan()
        await self._send_in_turns(requests, observation, context)
        is_refused = can_search and any(_is_refused(one, context) for one in requests)
        if (is_refused or is_recheck) and not is_search:
            await self._search(context)

    def find_misfit(self, timing: Timing, rates: Collection[str]) -> Misfit | None:
        """Return why the last query's pairs cannot all have a new quote in each round, if so."""
        return None if self._is_stream_enough() else self._find_request_misfit(timing, rates)

    def _is_stream_enough(self) -> bool:
        if self._stream is None or self._stream.is_failing:
            return False
        # A market that rarely trades needs requests although it is streamed.
        expired = self._stream.find_quiet().keys() - self._stream.get_quotes().keys()
        for pair in expired:
            result = self._results.get(pair)
            if isinstance(result, SourceError) and result.reason == "rate_limit":
                return False
        listed = set(self._pairs).difference(self._unlisted.errors)
        return len(listed) <= compute_pairs_max(self.source, self._pairs)

    def _find_request_misfit(self, timing: Timing, rates: Collection[str]) -> Misfit | None:
        requests = self._plan()
        due, _, rounds = self._take_turns(requests, timing, rates)
        trips = max(1, ceil(len(due) / REQUESTS_MAX))
        if trips * self._throttle.get_latency_s() > timing.deadline_s:
            return explain_slow(self.source, timing)
        if rounds * timing.interval_s <= max(timing.interval_s, self.source.poll_interval_s or 0):
            return None
        max_age_s = self._freshness.max_age_ms // 1_000
        return explain_limited(self.source, timing, requests, rounds, max_age_s)

    def _plan(self) -> Sequence[Request]:
        """Return the requests that a round needs without the stream."""
        pairs = self._pairs
        unlisted = self._unlisted.errors
        if self.source.is_narrowed(pairs):
            # One unlisted pair can fail a whole batch, so omit those unless it is the only pair.
            listed = [pair for pair in pairs if pair not in unlisted or len(pairs) == 1]
            return self.source.plan(listed)
        planned = self.source.plan(pairs)
        # A request for unlisted pairs alone is repeated only if there is nothing else to send.
        return [one for one in planned if _reads_others(one, unlisted)] or planned[:1]

    def _take_turns(
        self, requests: Sequence[Request], timing: Timing, rates: Collection[str]
    ) -> Turns:
        number = self._clock.now().wall_ms // 1_000 // timing.interval_s
        return take_turns(requests, rates, self._throttle.compute_capacity(timing), number)

    async def _search(self, context: _QueryContext) -> None:
        """Request all of the source's markets to find out which pairs it does not list."""
        if self._clock.now().mono_ms < self._unlisted.search_from_ms:
            return
        # Include the quoted pairs: a response with no known pair could be mistaken for an error.
        request = self.source.make_all_markets_request(self._pairs)
        context.kept.update(pair for pair, one in context.results.items() if get_quote(one))
        self._is_search_due = True
        await self._send(request, context, is_extra=True)
        if _is_refused(request, context):
            self._unlisted.pause_search(self._clock.now().mono_ms)

    def _record_streamed(self, observation: Observation, context: _QueryContext) -> None:
        """Record the stream's valid quotes, leaving the other pairs to be requested over HTTP."""
        if self._stream is None or not observation.is_repeated:
            return
        quotes = self._stream.get_quotes()
        quiet = self._stream.find_quiet()
        pairs = self._pairs
        timing = observation.timing
        # Do not open a stream during a pause, or if the source lists none of the pairs.
        if quotes or not (self._throttle.get_pause_s() or set(self._unlisted.errors) >= set(pairs)):
            self._stream.want(
                StreamRequest(pairs, context.headers, context.query),
                self._unlisted.errors,
                timing.skew_s,
                is_needed=self._find_request_misfit(timing, observation.rates) is not None,
            )
        now = self._clock.now()
        for pair in quotes.keys() & pairs:
            if not isinstance(quote := self._freshness.recheck(pair, quotes[pair], 0, now), Quote):
                continue
            if pair not in quiet:
                quote = self._freshness.date(pair, quote, 0, now)
            self._remember({pair: quote}, quiet.get(pair, now.mono_ms), context)
            context.results[pair] = quote
            (context.kept if pair in quiet else context.streamed).add(pair)

    def _record(self, context: _QueryContext, updates: Mapping[str, QuoteResult]) -> None:
        """Add results to the observation.

        Streamed quotes are never overwritten. A pair that is cached as unlisted keeps that reason
        even if the request fails in another way.
        """
        for pair, result in updates.items():
            if pair not in context.streamed and (pair not in context.kept or get_quote(result)):
                context.results[pair] = self._unlisted.errors.get(pair, result)

    def _remember(
        self, results: Mapping[str, QuoteResult], origin_ms: int, context: _QueryContext
    ) -> None:
        """Keep what the source said at `origin_ms` for later rounds."""
        results = {pair: one for pair, one in results.items() if pair not in context.streamed}
        self._unlisted.update(results, self._clock.now().mono_ms)
        if self.source.limit is not None:
            # A late response may have been overtaken.
            self._recent |= {
                pair: (result, origin_ms)
                for pair, result in results.items()
                if pair not in self._recent or self._recent[pair][1] <= origin_ms
            }

    async def _send_in_turns(
        self, requests: Sequence[Request], observation: Observation, context: _QueryContext
    ) -> None:
        """Send the requests that are due, and those that have no results from their last turn."""
        self._throttle.set_aside(len(requests), observation.timing)
        settled = context.streamed | self._unlisted.errors.keys()
        if context.streamed:
            requests = [one for one in requests if _reads_others(one, settled)]
        turns = self._take_turns(requests, observation.timing, observation.rates)
        poll_s = self.source.poll_interval_s or 0
        if turns.rounds * observation.timing.interval_s <= poll_s:
            # A poll cannot wait for its turn. It is repeated until it has reached every pair.
            context.reuse_ms = self._clock.now().wall_ms % (poll_s * 1_000)
            every = [*turns.due, *turns.waiting]
            turns = Turns(sorted(every, key=lambda one: bool(self._reuse(one, context.reuse_ms))))
        sending = [self._send(one, context, is_extra=False) for one in turns.due]
        # Half a round allows for the moment within its round at which a request was sent.
        oldest_ms = (turns.rounds - 0.5) * observation.timing.interval_s * 1_000
        for request in turns.waiting:
            reused = self._reuse(request, oldest_ms)
            if _reads_others(request, settled | reused.keys()):
                sending.append(self._send(request, context, is_extra=True))
            else:
                self._record(context, reused)
        await asyncio.gather(*sending)

    async def _send(self, request: Request, context: _QueryContext, *, is_extra: bool) -> None:
        """Send a request and retry transient failures for as long as that is useful."""
        pairs = [one.pair for one in request.readings if one.pair not in context.streamed]
        was_busy = request.url in self._busy_ms
        throttle = self._throttle
        for attempt in count(1):
            # A request that waits for its retry holds no slot, so it delays no other pair.
            async with context.slots:
                # For a retry, `Retries` has already weighed the deadline.
                in_time_s = context.retries.get_left_s() - throttle.get_latency_s()
                limit_s = in_time_s if attempt == 1 else self._timeout_s
                if refusal := await self._await_budget(limit_s, is_extra=is_extra or attempt > 1):
                    if attempt == 1:  # otherwise the previous attempt's error is the cause
                        reused = self._reuse(request, context.reuse_ms)
                        self._record(context, dict.fromkeys(pairs, refusal) | reused)
                    return
                sent_ms = self._clock.now().mono_ms
                self._is_search_due = False
                results, outcome = await self._late.run(self._send_once(request, context))
            self._record(context, results)
            if outcome == "busy":
                self._busy_ms[request.url] = sent_ms
            else:
                self._busy_ms.pop(request.url, None)
            is_transient = not was_busy if outcome == "busy" else outcome in TRANSIENT
            listed = [pair for pair in pairs if pair not in self._unlisted.errors]
            pause_s = max(throttle.get_pause_s(), throttle.get_delay_s(is_extra=True))
            if not (is_transient and await context.retries.wait(listed, attempt, sent_ms, pause_s)):
                return

    def _reuse(self, request: Request, oldest_ms: float) -> dict[str, QuoteResult]:
        """Return the earlier results for a request's pairs, up to that age and `maxAge`."""
        if self._throttle.get_pause_s():
            return {}  # the pause must show as the source's failure
        now = self._clock.now()
        reused = {}
        for pair in self._recent.keys() & {one.pair for one in request.readings}:
            result, origin_ms = self._recent[pair]
            if (age_ms := now.mono_ms - origin_ms) <= min(oldest_ms, self._freshness.max_age_ms):
                reused[pair] = self._freshness.recheck(pair, result, age_ms, now)
        return reused

    async def _await_budget(self, limit_s: float, *, is_extra: bool) -> SourceError | None:
        """Wait less than `limit_s` until a request may be sent, or return why none may be."""
        if not self._throttle.get_pause_s():
            delay_s = self._throttle.get_delay_s(is_extra=is_extra)
            if delay_s and delay_s >= limit_s:
                detail = (
                    f"this node's share of the source's rate limit allows no request for"
                    f" {delay_s:.0f} s; use longer rounds or take fewer pairs from this source"
                )
                return SourceError("rate_limit", detail)
            self._throttle.reserve(delay_s, is_extra=is_extra)
            if delay_s:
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
            if outcome == "unlisted":
                self._remember(refused, start_ms, context)
            return refused, "busy" if outcome == "invalid_json" else outcome
        finally:
            self.requests[outcome] += 1
        self._throttle.record_success()
        self.latency_ms = self._clock.now().mono_ms - start_ms
        self._throttle.latencies_ms.append(self.latency_ms)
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
        self._remember(by_pair, start_ms - age_s * 1_000, context)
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
        first = request.readings[0]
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


@dataclass
class _QueryContext:
    """State shared by all requests to one source during one observation."""

    url: str = field(repr=False)
    headers: Mapping[str, str] = field(repr=False)
    query: Mapping[str, str] = field(repr=False)
    results: dict[str, QuoteResult]
    retries: Retries
    #: The pairs for which the stream supplied a quote.
    streamed: set[str] = field(default_factory=set)
    #: The pairs that are requested although they have a quote, which a failure must not replace.
    kept: set[str] = field(default_factory=set)
    #: The age up to which results are reused if the budget allows no request.
    reuse_ms: float = inf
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


def _reads_others(request: Request, pairs: Collection[str]) -> bool:
    """Return whether a request has a pair that is not among `pairs`."""
    return any(one.pair not in pairs for one in request.readings)


def _is_refused(request: Request, context: _QueryContext) -> bool:
    """Return whether every pair of a request failed in a way that suggests an unlisted pair."""
    pairs = {one.pair for one in request.readings} - context.streamed - context.kept
    return bool(pairs) and all(
        isinstance(one, SourceError) and one.reason in _POSSIBLY_UNLISTED
        for one in map(context.results.__getitem__, pairs)
    )
