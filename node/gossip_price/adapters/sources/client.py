"""Query one price source: choose the requests that a round needs, beyond what the stream has.

`sender` sends them, and comparing prices across sources is left to `pricing`.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from math import ceil

import httpx

from gossip_price.adapters.sources.batches import Batches
from gossip_price.adapters.sources.credentials import read_credentials
from gossip_price.adapters.sources.prefetch import Prefetcher
from gossip_price.adapters.sources.query_context import REQUESTS_MAX, QueryContext
from gossip_price.adapters.sources.recent_results import RecentResults
from gossip_price.adapters.sources.schedule import (
    Misfit,
    Observation,
    Timing,
    Turns,
    explain_limited,
    explain_slow,
    take_turns,
)
from gossip_price.adapters.sources.sender import RequestSender
from gossip_price.adapters.sources.stream import StreamClient, StreamRequest, compute_pairs_max
from gossip_price.adapters.sources.throttle import Throttle
from gossip_price.adapters.sources.unlisted import is_refusal
from gossip_price.markets.price_policy import PriceBounds
from gossip_price.markets.source_syntax import PAIRS
from gossip_price.markets.sources import Request, Source
from gossip_price.ports import Clock
from gossip_price.pricing.dead_markets import STREAM, Freshness, summarise_table
from gossip_price.pricing.quotes import Quote, QuoteResult, SourceError
from gossip_price.pricing.reasons import Reason
from gossip_price.pricing.stream_check import StreamCheck
from gossip_price.pricing.unchanged import SourceTimers


class SourceClient:
    """Queries one price source. `requests` counts the requests by outcome.

    `max_age_s` and `timers` are as in `Freshness`. Each attempt takes at most `timeout_s`, and
    `sleep` waits for the rate limit. Pairs for which `stream` has a current price need no request.
    """

    def __init__(
        self,
        source: Source,
        client: httpx.AsyncClient,
        stream: StreamClient | None,
        *,
        bounds: Mapping[str, PriceBounds],
        max_age_s: float,
        timers: SourceTimers,
        timeout_s: float,
        clock: Clock,
        sleep: Callable[[float], Awaitable[None]],
    ) -> None:
        self.source = source
        #: The pairs whose most recent quote came from the stream.
        self.streamed: set[str] = set()
        self._stream = stream
        self._stream_check = StreamCheck(source.name) if stream and source.is_custom else None
        self._clock = clock
        self._freshness = Freshness(source, max_age_s, timers)
        self._throttle = Throttle(source.limit, clock)
        self._recent = RecentResults(source, self._freshness, self._throttle, clock)
        self._unlisted = self._recent.unlisted
        self._sender = RequestSender(
            source,
            client,
            throttle=self._throttle,
            freshness=self._freshness,
            recent=self._recent,
            stream_check=self._stream_check,
            bounds=bounds,
            timeout_s=timeout_s,
            clock=clock,
            sleep=sleep,
        )
        self.requests = self._sender.requests
        self._batches: Batches | None = None
        if PAIRS in source.url and source.is_custom:
            self._batches = Batches(self._sender, self._unlisted, clock)
        self._prefetcher: Prefetcher | None = None
        if stream is not None and not source.poll_interval_s:
            self._prefetcher = Prefetcher(
                self._sender,
                stream,
                recent=self._recent,
                throttle=self._throttle,
                max_age_s=self._freshness.max_age_ms / 1_000,
                clock=clock,
                sleep=sleep,
            )
        #: The pairs of the last query.
        self._pairs: tuple[str, ...] = ()
        #: Its results, which are complete when its observation ends.
        self._results: Mapping[str, QuoteResult] = {}

    @property
    def latency_ms(self) -> int:
        """The latency of the most recent successful request."""
        return self._sender.latency_ms

    async def aclose(self) -> None:
        """Cancel planned and late requests, and close the HTTP client."""
        if self._prefetcher is not None:
            await self._prefetcher.aclose()
        await self._sender.aclose()

    async def query(
        self, pairs: Sequence[str], results: dict[str, QuoteResult], observation: Observation
    ) -> None:
        """Query the source for `pairs` and add each result to `results` as it arrives."""
        try:
            await self._query(pairs, results, observation)
        finally:  # also when the observation's deadline cancels the query
            self._recent.record_failures(results)

    def find_covered(self) -> dict[str, SourceError]:
        """Return the errors of the pairs whose last query reused a quote from before a failure."""
        return self._recent.find_covered(self._results)

    def find_fetched_ms(self, pair: str) -> int | None:
        """Return when a quote that may be reused was fetched (monotonic), or else None."""
        return self._recent.find_fetched_ms(pair)

    def find_stream_warning(self) -> str | None:
        """Return why the stream's prices of some pairs do not count, if so."""
        return self._stream_check.find_warning() if self._stream_check else None

    async def _query(
        self, pairs: Sequence[str], results: dict[str, QuoteResult], observation: Observation
    ) -> None:
        now_ms = self._clock.now().mono_ms
        self._start_query(tuple(pairs), now_ms)
        # A request for all markets can show which pairs the source lacks.
        can_search = self.source.is_narrowed(pairs) and not self.source.listing.needs_id
        rechecks = self._expire_unlisted(now_ms, can_search=can_search)
        context = self._make_context(results, observation)
        if context is None:
            return
        self._record_streamed(observation, context)
        self.streamed = context.streamed
        self._results = results

        if self._batches is not None and len(pairs) > 1:
            await self._batches.send(pairs, context, lambda: self._search(context, may_retry=False))
            await self._batches.recheck(rechecks, context)
            return
        if self._unlisted.is_search_due:
            search = self.source.make_all_markets_request(pairs)
            await self._send_in_turns([search], observation, context)
            return
        requests = self._plan()
        if self._prefetcher is not None and observation.is_repeated:
            self._prefetcher.schedule(requests, observation.timing, context)
        await self._send_in_turns(requests, observation, context)
        is_refused = can_search and any(_is_refused(one, context) for one in requests)
        if is_refused or rechecks:
            await self._search(context)

    def _start_query(self, pairs: tuple[str, ...], now_ms: int) -> None:
        self._freshness.start_query(now_ms)
        self._sender.start_query(pairs, now_ms)
        if pairs != self._pairs:
            self._pairs = pairs
            self._unlisted.is_search_due = False
            self._recent.keep(pairs)

    def _expire_unlisted(self, now_ms: int, *, can_search: bool) -> list[str]:
        """Ask again for the unlisted pairs that are due. Return those that could fail a batch.

        They stay unlisted until a search, or a request of their own, has found them.
        """
        due = self._unlisted.expire(self._pairs, now_ms)
        if not can_search or len(self._pairs) == 1:
            return []
        if self._batches is not None:
            due = {pair: due[pair] for pair in due.keys() & self._batches.rejected}
        self._unlisted.update(due, now_ms)
        return sorted(due)

    def _make_context(
        self, results: dict[str, QuoteResult], observation: Observation
    ) -> QueryContext | None:
        """Record the unlisted pairs and read the credentials. Without those, all pairs fail."""
        unlisted = self._unlisted.errors
        if unlisted:
            results.update({pair: unlisted[pair] for pair in self._pairs if pair in unlisted})
        try:
            credentials = read_credentials(self.source)
        except SourceError as error:
            results.update({pair: error for pair in self._pairs if pair not in unlisted})
            return None
        return QueryContext(self.source.url, credentials, results, observation.retries, unlisted)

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
            if isinstance(result, SourceError) and result.reason is Reason.RATE_LIMIT:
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

    async def _search(
        self, context: QueryContext, *, may_retry: bool = True
    ) -> Mapping[str, QuoteResult]:
        """Request all of the source's markets to find out which pairs it does not list."""
        is_paused = self._clock.now().mono_ms < self._unlisted.search_from_ms
        if is_paused or not self.source.can_read_all_markets:
            return {}
        # Include the quoted pairs: a response with no known pair could be mistaken for an error.
        request = self.source.make_all_markets_request(self._pairs)
        context.keep_quotes(context.results)
        self._unlisted.is_search_due = True
        results = await self._sender.send(request, context, is_extra=True, may_retry=may_retry)
        if _is_refused(request, context):
            self._unlisted.pause_search(self._clock.now().mono_ms)
        return results

    def _record_streamed(self, observation: Observation, context: QueryContext) -> None:
        """Record the stream's valid quotes, leaving the other pairs to be requested over HTTP."""
        if self._stream is None or not observation.is_repeated:
            return
        quotes: Mapping[str, Quote] = self._stream.get_quotes()
        quiet = self._stream.find_quiet()
        pairs = self._pairs
        timing = observation.timing
        # Do not open a stream during a pause, or if the source lists none of the pairs.
        if quotes or not (self._throttle.get_pause_s() or set(self._unlisted.errors) >= set(pairs)):
            self._stream.want(
                StreamRequest(pairs, context.credentials),
                self._unlisted.errors,
                timing.skew_s,
                is_needed=self._find_request_misfit(timing, observation.rates) is not None,
            )
        if self._stream_check is not None:
            quotes = self._stream_check.select(quotes)
        now = self._clock.now()
        if frozen := self._find_frozen(quotes, now.mono_ms):
            # A request has its own timer, so it would accept the frozen price for as long again.
            context.results.update({pair: frozen[pair] for pair in frozen.keys() & pairs})
            context.streamed.update(frozen.keys() & pairs)
            return
        for pair in quotes.keys() & pairs:
            if not isinstance(quote := self._freshness.recheck(pair, quotes[pair], 0, now), Quote):
                continue
            if pair in quiet:
                self._freshness.remember_book(pair, quote, quiet[pair])
            else:
                quote = self._freshness.date(pair, quote, 0, now)
            self._recent.remember({pair: quote}, quiet.get(pair, now.mono_ms))
            context.results[pair] = quote
            (context.kept if pair in quiet else context.streamed).add(pair)

    def _find_frozen(self, quotes: Mapping[str, Quote], mono_ms: int) -> dict[str, QuoteResult]:
        """Return an error for each streamed quote if none of them has changed for too long."""
        limit_s = self.source.get_stream_stale_after_s()
        if limit_s is None or not quotes:
            return {}
        prices = summarise_table([str(quote.price) for quote in quotes.values()])
        return self._freshness.find_frozen([STREAM], prices, quotes, limit_s, mono_ms)

    async def _send_in_turns(
        self, requests: Sequence[Request], observation: Observation, context: QueryContext
    ) -> None:
        """Send the requests that are due, and those that have no results from their last turn."""
        self._throttle.set_aside(len(requests), observation.timing)
        settled = context.streamed | self._unlisted.errors.keys()
        if context.streamed:
            requests = [one for one in requests if _reads_others(one, settled)]
        turns = self._take_turns(requests, observation.timing, observation.rates)
        if self._prefetcher is not None:
            turns = self._prefetcher.reorder(turns, observation.rates)
        poll_s = self.source.poll_interval_s or 0
        if turns.rounds * observation.timing.interval_s <= poll_s:
            # A poll cannot wait for its turn. It is repeated until it has reached every pair.
            context.reuse_ms = self._clock.now().wall_ms % (poll_s * 1_000)
            every = [*turns.due, *turns.waiting]
            turns = Turns(
                sorted(every, key=lambda one: bool(self._recent.reuse(one, context.reuse_ms)))
            )
        sending = [self._sender.send(one, context, is_extra=False) for one in turns.due]
        # Half a round allows for the moment within its round at which a request was sent.
        oldest_ms = (turns.rounds - 0.5) * observation.timing.interval_s * 1_000
        for request in turns.waiting:
            reused = self._recent.reuse(request, oldest_ms)
            if _reads_others(request, settled | reused.keys()):
                sending.append(self._sender.send(request, context, is_extra=True))
            else:
                context.record(reused)
        await asyncio.gather(*sending)


def _reads_others(request: Request, pairs: Collection[str]) -> bool:
    """Return whether a request has a pair that is not among `pairs`."""
    return any(one.pair not in pairs for one in request.readings)


def _is_refused(request: Request, context: QueryContext) -> bool:
    """Return whether every pair of a request failed in a way that suggests an unlisted pair."""
    pairs = {one.pair for one in request.readings} - context.streamed - context.kept
    return is_refusal([context.results[pair] for pair in pairs])
